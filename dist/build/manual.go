package main

import (
	"bytes"
	"fmt"
	"go/doc"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"vermilion/internal/cmdtable"
)

// manuals returns the manual pages of all programs, keyed by file name. The pages are generated from each program's
// help output, so manuals compiles and runs the programs for the platform host.
func (b *builder) manuals(host platform) (map[string][]byte, error) {
	dir, err := b.compile(host)
	if err != nil {
		return nil, err
	}
	names, err := b.programNames()
	if err != nil {
		return nil, err
	}
	pages := map[string][]byte{}
	for _, name := range names {
		summary, err := b.summary(name)
		if err != nil {
			return nil, err
		}
		pages[name+".1"] = b.manual(name, summary, fullHelp(dir, name))
	}
	return pages, nil
}

// summary returns the first sentence of a program's doc comment, without the prefix "Command NAME".
func (b *builder) summary(name string) (string, error) {
	path := filepath.Join(b.root, "cmd", name, "main.go")
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.PackageClauseOnly)
	if err != nil {
		return "", err
	}
	text := new(doc.Package).Synopsis(file.Doc.Text())
	text, ok := strings.CutPrefix(text, "Command "+name+" ")
	if !ok {
		return "", fmt.Errorf("%s: the doc comment does not begin with %q", path, "Command "+name)
	}
	return strings.TrimSuffix(strings.TrimPrefix(text, "is "), "."), nil
}

// subcommandLine matches a line of redis-backup's usage text that names a subcommand.
var subcommandLine = regexp.MustCompile(`(?m)^  ([a-z]+) +[A-Z]`)

// fullHelp returns the usage text of a program, followed by those of its subcommands.
func fullHelp(dir, name string) string {
	text := help(dir, name)
	if name == "redis-backup" {
		for _, match := range subcommandLine.FindAllStringSubmatch(text, -1) {
			if match[1] != "completion" {
				text += "\n" + help(dir, name, match[1])
			}
		}
	}
	return text
}

// help returns the usage text of a program or of its subcommand. The redis-check tools treat every argument as a file
// name, so they are run without arguments.
func help(dir, name string, subcommand ...string) string {
	cmd := exec.Command("./"+name, subcommand...)
	if !strings.HasPrefix(name, "redis-check-") {
		cmd.Args = append(cmd.Args, "--help")
	}
	cmd.Dir = dir
	text, _ := cmd.CombinedOutput() // some programs exit with an error after printing their usage
	return strings.ReplaceAll(string(text), "./"+name, name)
}

func (b *builder) manual(name, summary, help string) []byte {
	var page bytes.Buffer
	fmt.Fprintf(&page, ".TH %s 1 %s \"Vermilion %s\"\n", strings.ToUpper(name), b.time.Format("2006-01-02"), b.version)
	fmt.Fprintf(&page, ".SH NAME\n%s \\- %s\n.SH SYNOPSIS\n.nf\n", name, roff(summary))
	for line := range strings.Lines(help) {
		page.WriteString(`\&` + roff(line)) // \& prevents roff from reading a leading dot as a request
	}
	page.WriteString(".fi\n.SH FILES\nThe documentation is in /usr/share/doc/vermilion.\n")
	return page.Bytes()
}

var roff = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`).Replace

// completion returns a program's bash completion script. The programs that use cobra generate theirs. For the others,
// it completes the options, and the commands of redis-cli.
func completion(program string) []byte {
	switch program {
	case "redis-backup", "redis-console", "redis-migrate", "redis-pod", "redis-relay":
		return fmt.Appendf(nil, "source <(%s completion bash)\n", program)
	}
	var commands []string
	for _, row := range cmdtable.GroupTable().All() {
		if !strings.Contains(row.FullName(), "|") {
			commands = append(commands, row.FullName())
		}
	}
	return fmt.Appendf(nil, `_vermilion() {
	local program=${1##*/} word=$2 words= earlier
	if [[ $word == -* ]]; then
		words=$("$1" --help 2>&1 | grep -oE -- '(^|[ ,])--?[a-z0-9][a-z0-9-]*')
	elif [[ $program == redis-cli ]]; then
		words='%s'
		for earlier in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
			[[ " $words " != *" $earlier "* ]] || return
		done
	fi
	mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _vermilion %s
`, strings.Join(commands, " "), program)
}
