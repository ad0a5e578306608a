package main

import (
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/previous"
)

// A section is a measurement that can run by itself.
type section struct {
	name    string
	measure func(*bench) ([]*table, error)
}

// pageSections are the sections of docs/reference/benchmarks.md that run by default.
var pageSections = []section{
	{"memory", measureMemory},
	{"idle", measureIdle},
	{"compression", measureCompression},
	{"commands", measureCommands},
	{"journal", measureJournal},
	{"apps", measureApps},
	{"tls", measureTLS},
	{"snapshot", measureSnapshot},
	{"files", measureFiles},
	{"pauses", measurePauses},
	{"vectors", measureVectors},
	{"durable", measureDurable},
	{"failover", measureFailover},
	{"loss", measureLoss},
	{"restart", measureRestart},
	{"backup", measureBackup},
}

// allSections adds the sections that take too long, that the page only summarizes, or that have nothing to compare with
// in Redis 8.8 and Valkey 9.1 as they are installed.
var allSections = append(slices.Clone(pageSections), section{"scale", measureScale},
	section{"loops", measureLoops}, section{"corners", measureCorners}, section{"long", measureLongCommands},
	section{"search", measureSearch}, section{"resident", measureResident}, section{"sync", measureSync},
	section{"shards", measureShards}, section{"tier", measureTier}, section{"text", measureText},
	section{"features", measureFeatures}, section{"cores", measureCores})

// bench holds what all sections need.
type bench struct {
	servers []oracle.Binary // Vermilion comes first; the names include the versions of the others
	rounds  int
	quick   bool
	page    string // the file to update, or ""

	withPrevious bool // the other server is the previous release
	hasDefaults  bool // see withDefaults
}

// size returns a number of keys or commands, or a duration, reduced for -quick.
func size[T ~int | ~int64](b *bench, full T) T {
	if b.quick {
		return max(full/20, 1)
	}
	return full
}

// newTable returns a table with a column for each server.
func (b *bench) newTable(caption string, args ...any) *table {
	t := &table{caption: fmt.Sprintf(caption, args...)}
	for _, bin := range b.servers {
		t.columns = append(t.columns, bin.Name)
	}
	return t
}

// newCostTable is like newTable for figures of which less is better. The table has a column of ratios.
func (b *bench) newCostTable(caption string, args ...any) *table {
	t := b.newTable(caption, args...)
	t.ratios = len(t.columns) > 1
	if b.hasDefaults {
		t.caption += " Default settings, with snapshots counted. The ratio leaves out the AOF."
		t.beside = 1
	}
	return t
}

// with returns a copy of b without the servers that lack a command.
func (b *bench) with(command string) (*bench, error) {
	servers, err := b.startAll(start, nil)
	if err != nil {
		return nil, err
	}
	defer stopAll(servers...)
	able := *b
	able.servers = nil
	for _, srv := range servers {
		found, err := srv.has(command)
		if err != nil {
			return nil, err
		}
		if found {
			able.servers = append(able.servers, srv.Binary)
		}
	}
	return &able, nil
}

func main() {
	if len(os.Args) == 4 && os.Args[1] == probeArg {
		if err := runProbe(os.Args[2], os.Args[3]); err != nil {
			fmt.Fprintln(os.Stderr, "bench: probe client:", err)
			os.Exit(1)
		}
		return
	}
	var b bench
	var others []string
	flag.BoolVar(&b.quick, "quick", false, "use a twentieth of the data, to check that the measurements work")
	flag.IntVar(&b.rounds, "rounds", 3, "number of measurements of which a figure is the median")
	flag.StringVar(&b.page, "out", "", "Markdown `file` in which to replace the measured sections and their charts")
	flag.BoolVar(&b.withPrevious, "previous", false,
		"compare with the previous release, and fail if a cost has grown by a fifth")
	flag.Func("server", "`path` of a server to compare with instead of Redis 8.8 and Valkey 9.1; may be repeated",
		func(path string) error {
			others = append(others, path)
			return nil
		})
	flag.Usage = func() {
		fmt.Fprintf(os.Stderr, "Usage: bench [flags] [section ...]\nDefault sections: %s\nOther sections: %s\n",
			sectionNames(pageSections), sectionNames(allSections[len(pageSections):]))
		flag.PrintDefaults()
	}
	flag.Parse()
	sections, err := selectSections(flag.Args())
	if b.rounds < 1 {
		err = errors.New("-rounds must be at least 1")
	}
	if b.withPrevious && (b.page != "" || len(others) != 0) {
		err = errors.New("-previous cannot be combined with -out or -server")
	}
	if err == nil {
		err = b.run(sections, others)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func sectionNames(sections []section) string {
	var names []string
	for _, s := range sections {
		names = append(names, s.name)
	}
	return strings.Join(names, " ")
}

func selectSections(names []string) (sections []section, err error) {
	if len(names) == 0 {
		return pageSections, nil
	}
	for _, name := range names {
		i := slices.IndexFunc(allSections, func(s section) bool { return s.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown section %q; the sections are: %s", name, sectionNames(allSections))
		}
		sections = append(sections, allSections[i])
	}
	return sections, nil
}

// run builds Vermilion, and compares it with the servers at otherPaths.
func (b *bench) run(sections []section, otherPaths []string) error {
	others, err := findServers(otherPaths)
	pgo := "-pgo=cmd/redis-server/release.pgo" // as in the packages
	if b.withPrevious {
		others, pgo = make([]oracle.Binary, 1), "-pgo=off" // as package previous builds it
		others[0], err = previous.Build()
	}
	if err != nil {
		return err
	}
	progress("building the server")
	ours, err := oracle.BuildOurs(pgo)
	if err != nil {
		return err
	}
	defer oracle.RemoveBuild()
	ours.Name = "Vermilion"
	b.servers = append([]oracle.Binary{ours}, others...)
	flags := os.Args[1 : len(os.Args)-flag.NArg()]
	command := strings.Join(append([]string{"go run -C test ./bench"}, flags...), " ")
	conditions := machine() + "; " + describeBuild(ours)
	return b.runSections(sections, command, conditions)
}

// runSections writes each section as soon as it is done. One that fails does not stop the others.
func (b *bench) runSections(sections []section, command, conditions string) error {
	var failed []section
	for _, s := range sections {
		began := time.Now()
		origin := fmt.Sprintf("`%s %s` on %s; %s.", command, s.name, began.UTC().Format(time.DateOnly), conditions)
		if err := b.runSection(s, origin); err != nil {
			progress("section %s failed: %v", s.name, err)
			failed = append(failed, s)
		}
		progress("section %s took %.0f s", s.name, time.Since(began).Seconds())
	}
	if len(failed) > 0 {
		return fmt.Errorf("these sections failed: %s", sectionNames(failed))
	}
	return nil
}

func (b *bench) runSection(s section, origin string) error {
	tables, err := s.measure(b)
	if err != nil {
		return err
	}
	var text string
	for _, t := range tables {
		text += t.markdown() + "\n"
	}
	text += "<sub>" + origin + "</sub>\n"
	fmt.Printf("## %s\n\n%s\n", s.name, text)
	if b.withPrevious {
		return checkRegressions(tables)
	}
	if b.page == "" {
		return nil
	}
	return updatePage(b.page, s.name, text, tables)
}

var versionPattern = regexp.MustCompile(`^(\S+) server v=(\S+)`)

// findServers returns the servers at the given paths, by default Redis 8.8 and Valkey 9.1, named after their versions.
func findServers(paths []string) (servers []oracle.Binary, err error) {
	if len(paths) == 0 {
		for _, name := range []string{oracletest.Redis88, oracletest.Valkey9} {
			path, err := oracletest.Find(name, "redis-server")
			if err != nil {
				return nil, err
			}
			paths = append(paths, path)
		}
	}
	for _, path := range paths {
		output, err := exec.Command(path, "--version").Output()
		if err != nil {
			return nil, fmt.Errorf("%s --version: %w", path, err)
		}
		match := versionPattern.FindStringSubmatch(string(output))
		if match == nil {
			return nil, fmt.Errorf("%s --version: no version in %q", path, output)
		}
		servers = append(servers, oracle.Binary{Name: match[1] + " " + match[2], Path: path})
	}
	return servers, nil
}

// describeBuild returns the commit that is checked out, and how the server was compiled.
func describeBuild(ours oracle.Binary) string {
	text := "unknown commit"
	if commit, err := exec.Command("git", "rev-parse", "--short", "HEAD").Output(); err == nil {
		text = "commit " + strings.TrimSpace(string(commit))
	}
	info, err := buildinfo.ReadFile(ours.Path)
	if err != nil {
		return text
	}
	text += ", " + info.GoVersion
	for _, setting := range info.Settings {
		if setting.Key == "-pgo" {
			return text + ", PGO"
		}
	}
	return text + ", no PGO"
}

func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s "+format+"\n", append([]any{time.Now().Format(time.TimeOnly)}, args...)...)
}
