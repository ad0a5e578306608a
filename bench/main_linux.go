package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"vermilion/test/oracle"
)

// settings holds the command-line flags.
type settings struct {
	quick   bool
	only    *regexp.Regexp
	rounds  int
	out     string
	against oracle.Binary   // from -against; the zero value selects Redis 7.0
	extra   []oracle.Binary // from -server
}

// parseServer parses a flag value of the form name=path.
func parseServer(text string) (oracle.Binary, error) {
	name, path, _ := strings.Cut(text, "=")
	if name == "" || path == "" {
		return oracle.Binary{}, errors.New("want name=path")
	}
	return oracle.Binary{Name: name, Path: path}, nil
}

// setAgainst handles the flag -against.
func (s *settings) setAgainst(text string) (err error) {
	s.against, err = parseServer(text)
	return err
}

// addServer handles the flag -server.
func (s *settings) addServer(text string) error {
	bin, err := parseServer(text)
	if err != nil {
		return err
	}
	s.extra = append(s.extra, bin)
	return nil
}

// baseline returns the server that every row is compared with.
func (s settings) baseline() (oracle.Binary, error) {
	if s.against.Path != "" {
		return s.against, nil
	}
	return oracle.FindReal()
}

// searchServers returns the servers to measure in the search and vector set rows. They include the baseline only if
// -against chose it, because Redis 7.0 has neither feature.
func (s settings) searchServers(ours oracle.Binary) []oracle.Binary {
	servers := []oracle.Binary{ours}
	if s.against.Path != "" {
		servers = append(servers, s.against)
	}
	return append(servers, s.extra...)
}

// wants reports whether -only selects the named row.
func (s settings) wants(name string) bool { return s.only.MatchString(name) }

func main() {
	if len(os.Args) == 2 && os.Args[1] == floorArg {
		fmt.Fprintln(os.Stderr, "bench: the floor:", serveFloor())
		os.Exit(1)
	}
	if len(os.Args) == 4 && os.Args[1] == urgentArg {
		if err := beUrgent(os.Args[2], os.Args[3]); err != nil {
			fmt.Fprintln(os.Stderr, "bench: the urgent client:", err)
			os.Exit(1)
		}
		return
	}
	quick := flag.Bool("quick", false, "fewer rows, shorter runs, smaller data sets")
	only := flag.String("only", "", "regular `expression` of the rows to measure (CMD/P16/c50, floor/..., dialogs/..., app/..., quiet/..., time/..., values/..., memory/..., loops/..., latency/load, pause/..., large/..., vectors/..., search/..., save/...)")
	rounds := flag.Int("rounds", 0, "rounds per row (default 5, with -quick 2)")
	out := flag.String("out", "", "`file` for the report (default docs/benchmarks.md, only for a complete run)")
	var s settings
	flag.Func("against", "`name=path` of the server to compare with in all rows "+
		"(default: Redis 7.0, found as redis-server in PATH)", s.setAgainst)
	flag.Func("server", "`name=path` of an additional server for the rows app/, values/, vectors/ and search/, "+
		"may be repeated", s.addServer)
	flag.Parse()
	s.quick, s.rounds, s.out = *quick, *rounds, *out
	var err error
	if s.only, err = regexp.Compile(*only); err != nil {
		fmt.Fprintln(os.Stderr, "bench: -only:", err)
		os.Exit(2)
	}
	if s.rounds <= 0 {
		s.rounds = 5
		if s.quick {
			s.rounds = 2
		}
	}
	if s.out == "" && !s.quick && *only == "" {
		s.out = "docs/benchmarks.md"
	}
	if err := run(s); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(s settings) error {
	baseline, err := s.baseline()
	if err != nil {
		return err
	}
	ours, err := oracle.BuildOurs()
	if err != nil {
		return err
	}
	defer oracle.RemoveBuild()
	pair := [2]oracle.Binary{ours, baseline}

	var report bytes.Buffer
	if err := writeHead(&report, append(pair[:], s.extra...)); err != nil {
		return err
	}
	for _, part := range []func(*bytes.Buffer, settings, [2]oracle.Binary) error{
		measureCommands, measureFloor, measureDialogs, measureApps, measureQuiet, measureLoops, measureTimes,
		measureValues, measureMemory, measureLatency, measurePauses, measureLarge, measureVectors, measureSearch,
		measureBackgroundFiles, measureFileSpeed,
	} {
		if err := part(&report, s, pair); err != nil {
			return err
		}
	}
	fmt.Print(report.String())
	if s.out == "" {
		return nil
	}
	return os.WriteFile(s.out, report.Bytes(), 0o644)
}

// writeHead says on what machine, with what, and when.
func writeHead(w *bytes.Buffer, binaries []oracle.Binary) error {
	fmt.Fprintf(w, "# Benchmarks\n\nWritten by `go run %s` on %s.\n\n",
		strings.Join(append([]string{"./bench"}, os.Args[1:]...), " "), time.Now().UTC().Format("2006-01-02 15:04 UTC"))
	fmt.Fprintf(w, "- machine: %s\n", machine())
	for _, bin := range binaries {
		version, err := exec.Command(bin.Path, "--version").Output()
		if err != nil {
			return fmt.Errorf("%s --version: %w", bin.Path, err)
		}
		fmt.Fprintf(w, "- %s: %s\n", bin.Name, bytes.TrimSpace(version))
	}
	return nil
}

func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s "+format+"\n", append([]any{time.Now().Format("15:04:05")}, args...)...)
}
