package main

import (
	"cmp"
	"embed"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
)

//go:embed notes
var notes embed.FS

// layout lists the pages in the order of the index. A page has the commands whose names begin with one of its prefixes.
// A command that matches no prefix is on the page of its group in COMMAND DOCS.
var layout = []struct{ name, group, prefixes string }{
	{"keys", "generic", ""},
	{"strings", "string", ""},
	{"bitmaps", "bitmap", ""},
	{"hashes", "hash", ""},
	{"lists", "list", ""},
	{"sets", "set", ""},
	{"sorted-sets", "sorted-set", ""},
	{"arrays", "array", ""},
	{"streams", "stream", ""},
	{"geo", "geo", ""},
	{"hyperloglog", "hyperloglog", ""},
	{"json", "", "JSON."},
	{"search", "", "FT. _FT."},
	{"vector-sets", "", "V"},
	{"timeseries", "", "TS. TIMESERIES."},
	{"probabilistic", "", "BF. CF. CMS. TOPK. TDIGEST."},
	{"pubsub", "pubsub", ""},
	{"transactions", "transactions", ""},
	{"scripting", "scripting", ""},
	{"connection", "connection", ""},
	{"acl", "", "ACL"},
	{"server", "server", ""},
	{"cluster", "cluster", ""},
	{"sentinel", "sentinel", ""},
	{"raft", "", "RAFT"},
}

// A family is the content of one page.
type family struct {
	file         string
	title        string
	introduction string
	commands     []*command // sorted by name
}

// A command is one entry of the reference.
type command struct {
	row    *cmdtable.Row
	name   string // as it is typed, such as "CLIENT LIST"
	file   string
	syntax string
	notes  []string // handwritten Markdown
	availability
}

// omittedByRedis has the arguments and complexities that the command table lacks because its COMMAND DOCS must have the
// same fields as in Redis.
var omittedByRedis = map[string]struct{ syntax, complexity string }{
	"DEBUG":    {syntax: "subcommand [argument]...", complexity: "Depends on the subcommand"},
	"LOLWUT":   {complexity: "O(1)"},
	"MONITOR":  {complexity: "O(1), and then additional work for each command that the server runs"},
	"PSYNC":    {complexity: "O(N), N keys of a full synchronization or N bytes of a partial one"},
	"REPLCONF": {syntax: "[setting: option value]..."},
	"SYNC":     {complexity: "O(N), N keys"},
}

func newCommand(original *cmdtable.Row) *command {
	row := *original
	name := strings.ToUpper(strings.Replace(row.FullName(), "|", " ", 1))
	row.ReplacedBy = strings.Replace(row.ReplacedBy, "`!", "`", 1) // markup of Redis's website, as in `!GET`
	row.Syntax = cmp.Or(omittedByRedis[name].syntax, row.Syntax)
	row.Complexity = cmp.Or(omittedByRedis[name].complexity, row.Complexity)
	return &command{row: &row, name: name, syntax: formatSyntax(name, row.Args()), availability: availabilityOf(&row)}
}

// allCommands returns the commands and subcommands of all modes, sorted by name. It leaves out containers such as
// CLIENT, which do nothing without a subcommand.
func allCommands() (commands []*command) {
	seen := map[int]bool{}
	// The order matters, because the later tables have reduced copies of some rows.
	for _, r := range slices.Concat(cmdtable.All(), cmdtable.SentinelTable().All(), cmdtable.GroupTable().All()) {
		if seen[r.ID] {
			continue
		}
		seen[r.ID] = true
		if r.Sub == nil || r.ArityOK(1) {
			commands = append(commands, newCommand(r))
		}
		for _, sub := range r.Sub {
			commands = append(commands, newCommand(sub))
		}
	}
	slices.SortFunc(commands, byName)
	return commands
}

func byName(a, b *command) int { return strings.Compare(a.name, b.name) }

// pageOf returns the index in layout of the page that has a command, or -1.
func pageOf(c *command) int {
	page := -1
	for i, p := range layout {
		for prefix := range strings.FieldsSeq(p.prefixes) {
			if strings.HasPrefix(c.name, prefix) {
				return i
			}
		}
		if p.group == c.row.Group {
			page = i
		}
	}
	return page
}

func loadFamilies() ([]*family, error) {
	var families []*family
	for _, p := range layout {
		families = append(families, &family{file: p.name + ".md"})
	}
	for _, c := range allCommands() {
		i := pageOf(c)
		if i < 0 {
			return nil, fmt.Errorf("no page in the layout has %s", c.name)
		}
		c.file = families[i].file
		families[i].commands = append(families[i].commands, c)
	}
	for _, f := range families {
		if err := f.readNotes(); err != nil {
			return nil, err
		}
	}
	return families, nil
}

func (f *family) readNotes() error {
	text, err := notes.ReadFile("notes/" + f.file)
	if err != nil {
		return err
	}
	sections := strings.Split(string(text), "\n## ")
	title, introduction, _ := strings.Cut(sections[0], "\n")
	f.title, f.introduction = strings.TrimPrefix(title, "# "), strings.TrimSpace(introduction)
	for _, section := range sections[1:] {
		names, body, _ := strings.Cut(section, "\n")
		for name := range strings.SplitSeq(names, ", ") {
			i := slices.IndexFunc(f.commands, func(c *command) bool { return c.name == name })
			if i < 0 {
				return fmt.Errorf("notes/%s describes %s, which is not a command of that page", f.file, name)
			}
			f.commands[i].notes = append(f.commands[i].notes, strings.TrimSpace(body))
		}
	}
	return nil
}
