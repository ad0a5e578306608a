package aof

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/testutil/oracletest"
)

// store is a minimal server that executes the commands used in these tests.
type store struct {
	db      string
	keys    map[string]string // "db:key"
	queue   [][]string
	inMulti bool
}

func newStore() *store { return &store{db: "0", keys: map[string]string{}} }

func (s *store) handler() *Handler {
	return &Handler{
		Start:    func(int64) {},
		File:     func(string) { s.queue, s.inMulti = nil, false },
		Preamble: func(string, io.Reader) (int64, error) { return 0, errors.New("no RDB here") },
		Command: func(args [][]byte) error {
			var words []string
			for _, arg := range args {
				words = append(words, string(arg))
			}
			return s.run(words)
		},
		Progress: func(int64) {},
		Now:      func() time.Time { return time.Unix(0, 0) },
	}
}

func (s *store) run(words []string) error {
	name := strings.ToUpper(words[0])
	switch {
	case name == "MULTI":
		s.inMulti = true
		return nil
	case name == "EXEC":
		s.inMulti = false
		for _, words := range s.queue {
			if err := s.run(words); err != nil {
				return err
			}
		}
		s.queue = nil
		return nil
	case s.inMulti:
		s.queue = append(s.queue, words)
		return nil
	}
	switch name {
	case "SELECT":
		s.db = words[1]
	case "SET":
		s.keys[s.db+":"+words[1]] = words[2]
	case "DEL":
		delete(s.keys, s.db+":"+words[1])
	case "INCR":
		n, err := strconv.Atoi("0" + s.keys[s.db+":"+words[1]])
		if err != nil {
			return err
		}
		s.keys[s.db+":"+words[1]] = strconv.Itoa(n + 1)
	default:
		return ErrUnknownCommand
	}
	return nil
}

// oracleKeys returns the content of a server, in the form of store.keys.
func oracleKeys(s *oracletest.Server) map[string]string {
	keys := map[string]string{}
	for _, db := range []string{"0", "1"} {
		s.Do("SELECT", db)
		for _, key := range s.Do("KEYS", "*").Elems {
			keys[db+":"+key.Text] = s.Do("GET", key.Text).Text
		}
	}
	return keys
}

func osOptions(dir string, lines *[]string) Options {
	return Options{FS: fsys.OS, Dir: dir, DirName: "appendonlydir", FileName: "appendonly.aof",
		Logf: func(level logfile.Level, format string, args ...any) {
			if lines != nil && level >= logfile.Notice {
				*lines = append(*lines, fmt.Sprintf(format, args...))
			}
		}}
}

// TestReadsOracleFiles loads files that a real server wrote, with transactions, several databases, timestamp annotations
// and rewrites.
func TestReadsOracleFiles(t *testing.T) {
	t.Parallel()
	s := oracletest.Start(t, "--appendonly", "yes", "--aof-use-rdb-preamble", "no", "--aof-timestamp-enabled", "yes",
		"--appendfsync", "always")
	fill := func(n int) {
		for i := range 500 {
			s.Do("SELECT", strconv.Itoa(i%2))
			s.Do("SET", fmt.Sprint("key", i), fmt.Sprint("value", i*n))
			s.Do("MULTI")
			s.Do("INCR", "counter")
			s.Do("SET", "binary", "a\r\nb\x00c")
			s.Do("DEL", fmt.Sprint("key", i/2))
			s.Do("EXEC")
		}
	}
	check := func(when string) {
		t.Helper()
		set, err := OpenSet(osOptions(s.Do("CONFIG", "GET", "dir").Elems[1].Text, nil))
		if err != nil {
			t.Fatal(err)
		}
		got := newStore()
		if outcome := set.Load(got.handler(), false); outcome != Loaded {
			t.Fatalf("%s: unexpected load outcome %d", when, outcome)
		}
		if want := oracleKeys(s); !maps.Equal(got.keys, want) {
			t.Errorf("%s: %d keys, redis has %d", when, len(got.keys), len(want))
		}
	}
	fill(1)
	check("before a rewrite")
	s.Do("BGREWRITEAOF")
	fill(2)
	for !strings.Contains(s.Do("INFO", "persistence").Text, "aof_rewrite_in_progress:0") {
		s.Do("PING")
	}
	check("after a rewrite")
}

func command(words ...string) []byte {
	b := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(word), word)
	}
	return b
}

// TestOracleReadsFiles checks that a real server loads files written during and after a rewrite.
func TestOracleReadsFiles(t *testing.T) {
	t.Parallel()
	for _, commit := range []bool{false, true} {
		dir := shortDir(t)
		want := newStore()
		set, err := OpenSet(osOptions(dir, nil))
		if err != nil {
			t.Fatal(err)
		}
		l, err := set.Open(LogOptions{Settings: Settings{config.FsyncAlways, false, true}, Now: time.Now()}, false,
			func(fsys.File) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		write := func(words ...string) []byte {
			if err := want.run(words); err != nil {
				t.Fatal(err)
			}
			return command(words...)
		}
		fill := func(n int) {
			l.Append(command("SELECT", "0"))
			for i := range 1000 {
				l.Append(write("SET", fmt.Sprint("key", i), fmt.Sprint("value", i*n)))
				unit := slices.Concat(write("MULTI"), write("INCR", "counter"), write("SET", "x", "a\r\nb"), write("EXEC"))
				l.Append(unit)
				l.Flush()
			}
		}
		fill(1)
		r, err := l.BeginRewrite(0)
		if err != nil {
			t.Fatal(err)
		}
		var base bytes.Buffer
		for key, value := range want.keys {
			base.Write(command("SET", strings.TrimPrefix(key, "0:"), value))
		}
		fill(2)
		if commit {
			temp := filepath.Join(dir, "temp-base.aof")
			if err := os.WriteFile(temp, base.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
			if err := r.Commit("temp-base.aof", false); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		s := oracletest.Start(t, "--dir", dir, "--appendonly", "yes")
		if got := oracleKeys(s); !maps.Equal(got, want.keys) {
			t.Errorf("commit %v: redis loads %d keys, want %d", commit, len(got), len(want.keys))
		}
	}
}

func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "aof") // short enough for a Unix socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// TestLoadsAsRedis loads corrupt files twice each with a real server and with Load, and compares the log messages and
// the resulting files.
func TestLoadsAsRedis(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	set := string(command("SET", "k", "v"))
	const (
		both     = "file b seq 1 type b\nfile i1 seq 1 type i\n"
		three    = both + "file i2 seq 2 type i\n"
		manifest = "appendonlydir/appendonly.aof.manifest"
		b        = "appendonlydir/b"
		i1       = "appendonlydir/i1"
		i2       = "appendonlydir/i2"
		old      = "appendonly.aof"
	)
	for name, files := range map[string]map[string]string{
		"nothing":               {},
		"good":                  {manifest: three, b: set, i1: set, i2: set},
		"all empty":             {manifest: both, b: "", i1: ""},
		"empty base":            {manifest: both, b: "", i1: set},
		"empty incr":            {manifest: both, b: set, i1: ""},
		"torn end":              {manifest: both, b: set, i1: set + "*1\r\n$4\r\nPI"},
		"torn number":           {manifest: both, b: set, i1: set + "*"},
		"torn middle":           {manifest: three, b: set, i1: set + "*1\r\n", i2: set},
		"torn base":             {manifest: both, b: set + "*1\r\n", i1: set},
		"open transaction":      {manifest: both, b: set, i1: set + string(command("MULTI")) + set},
		"open transaction, mid": {manifest: three, b: set, i1: string(command("MULTI")) + set, i2: set},
		"bad format":            {manifest: both, b: set, i1: set + "hello\r\n"},
		"bad count":             {manifest: both, b: set, i1: set + "*0\r\n"},
		"bad prefix":            {manifest: both, b: set, i1: set + "*1\r\n:4\r\nPING\r\n"},
		"lenient":               {manifest: both, b: "*1x\n$4 \r\nPINGxx", i1: "#TS:1\r\n" + set + "#anything\r\n"},
		"unknown command":       {manifest: both, b: set, i1: string(command("NOSUCH", "x"))},
		"missing base":          {manifest: both, i1: set},
		"missing incr":          {manifest: both, b: set},
		"old file":              {old: set + set},
		"old torn file":         {old: set + "*3\r\n"},
		"old file, directory":   {old: set, b: set},
		"old file, begun":       {old: set, manifest: "file appendonly.aof seq 1 type b\n"},
		"old file beside new":   {old: set, manifest: both, b: set, i1: set},
	} {
		for _, truncated := range []bool{true, false} {
			t.Run(fmt.Sprint(name, "/", truncated), func(t *testing.T) {
				want := inDir(t, files, func(dir string) []string { return loadWithRedis(t, dir, truncated) })
				got := inDir(t, files, func(dir string) []string { return loadWithPackage(t, dir, truncated) })
				if got != want {
					t.Errorf("got log and files\n%s\nwant, as from Redis,\n%s", got, want)
				}
			})
		}
	}
}

// inDir calls load twice in a new directory with the given files, and returns the log messages and the resulting files
// as text.
func inDir(t *testing.T, files map[string]string, load func(dir string) []string) string {
	t.Helper()
	dir := shortDir(t)
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	lines := append(load(dir), load(dir)...)
	for _, name := range []string{"b", "i1", "i2", "appendonly.aof"} {
		text, err := os.ReadFile(filepath.Join(dir, "appendonlydir", name))
		if err == nil {
			lines = append(lines, fmt.Sprintf("%s: %q", name, text))
		}
	}
	return strings.Join(lines, "\n")
}

func loadWithPackage(t *testing.T, dir string, truncated bool) []string {
	t.Helper()
	var lines []string
	set, err := OpenSet(osOptions(dir, &lines))
	if err != nil {
		t.Fatal(err)
	}
	s := newStore()
	h := s.handler()
	h.Command = func(args [][]byte) error {
		if string(args[0]) == "PING" {
			return nil
		}
		var words []string
		for _, arg := range args {
			words = append(words, string(arg))
		}
		return s.run(words)
	}
	outcome := set.Load(h, truncated)
	for i, line := range lines {
		lines[i] = advice.ReplaceAllString(line, ": make$1")
	}
	return append(lines, fmt.Sprintf("starts: %v", outcome != Failed && outcome != OpenError))
}

var (
	serverLine = regexp.MustCompile(`^\d+:M .{24} [*#] `)
	seconds    = regexp.MustCompile(`\d+\.\d{3} seconds`)
	// The offset and the extra advice that Redis 8 adds to the message.
	advice = regexp.MustCompile(` at offset \d+\. make(.*)\. Alternatively .*`)
	// Server messages that are not part of loading.
	notLoading = regexp.MustCompile(`^(DB loaded from append only file|(Creating|Opening) AOF)`)
)

func loadWithRedis(t *testing.T, dir string, truncated bool) (lines []string) {
	t.Helper()
	yesno := "no"
	if truncated {
		yesno = "yes"
	}
	cmd := oracletest.Command(t, "redis-server", "--port", "0", "--unixsocket", filepath.Join(dir, "s"), "--dir", dir,
		"--appendonly", "yes", "--save", "", "--aof-load-truncated", yesno, "--aof-use-rdb-preamble", "no")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	started, loading := false, false
	for in := bufio.NewScanner(out); !started && in.Scan(); {
		line := in.Text()
		text := serverLine.ReplaceAllString(line, "")
		switch {
		case strings.HasPrefix(text, "Server initialized"):
			loading = true
		case strings.Contains(text, "eady to accept connections"):
			started = true
		case loading && text != line && !notLoading.MatchString(text):
			lines = append(lines, seconds.ReplaceAllString(text, "0.000 seconds"))
		}
	}
	cmd.Process.Kill()
	cmd.Wait()
	lines = slices.DeleteFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "WARNING") || strings.HasPrefix(line, "Ready to accept")
	})
	return append(lines, fmt.Sprintf("starts: %v", started))
}
