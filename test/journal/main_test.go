package journal

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
	"vermilion/test/world"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// A server is a node with shorthands for stories about its files.
type server struct {
	*world.Node
	t *testing.T
}

// play runs a story about a server that has started with the given options.
func play(t *testing.T, options string, story func(s server, w *world.World)) {
	t.Helper()
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		story(server{w.Start("server", words(options)...), t}, w)
	})
}

// words splits a command line at spaces. A pair of quotes is the empty word.
func words(line string) []string {
	fields := strings.Fields(line)
	for i, field := range fields {
		if field == `""` {
			fields[i] = ""
		}
	}
	return fields
}

// do runs commands that must succeed, on one connection.
func (s server) do(commands ...string) {
	s.t.Helper()
	c := s.Client()
	defer c.Close()
	for _, command := range commands {
		c.Must(s.t, words(command)...)
	}
}

// set writes keys.
func (s server) set(keys ...string) {
	s.t.Helper()
	for _, key := range keys {
		s.Must("SET", key, "value")
	}
}

// fill overwrites one key until about the given number of bytes has been written.
func (s server) fill(bytes int) {
	s.t.Helper()
	for range bytes >> 10 {
		s.Must("SET", "filler", strings.Repeat("x", 1<<10))
	}
}

// wantKeys expects exactly these keys.
func (s server) wantKeys(want ...string) {
	s.t.Helper()
	var got []string
	for _, key := range s.Must("KEYS", "*").Elems {
		got = append(got, string(key.Text))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		s.t.Fatalf("the server has the keys %q, want %q", got, want)
	}
}

// wantFiles expects a number of files that match a pattern.
func (s server) wantFiles(pattern string, count int) []string {
	s.t.Helper()
	names := s.Glob(pattern)
	if len(names) != count {
		s.t.Fatalf("want %d files like %s, but the directory has %q", count, pattern, s.Glob("*"))
	}
	return names
}

func (s server) wantInfo(field, want string) {
	s.t.Helper()
	if got := s.Info(field); got != want {
		s.t.Fatalf("INFO has %s:%s, want %s", field, got, want)
	}
}

func (s server) crash() {
	s.t.Helper()
	s.Kill()
	s.Start()
}

func (s server) restart() {
	s.t.Helper()
	s.Stop()
	s.Start()
}

// startWith starts the server with other options from now on.
func (s server) startWith(options string) {
	s.t.Helper()
	s.Args = words(options)
	s.Start()
}

func (s server) shutdown(options ...string) {
	s.t.Helper()
	_, _ = s.Do(append([]string{"SHUTDOWN"}, options...)...) // there is no reply
	if status := s.AwaitExit(); status != 0 {
		s.t.Fatalf("the exit status is %d", status)
	}
}

func (s server) awaitSnapshots() {
	s.t.Helper()
	for _, field := range []string{"aof_rewrite_scheduled", "aof_rewrite_in_progress", "rdb_bgsave_in_progress"} {
		s.AwaitInfo(field, "0")
	}
}

// A backup is a copy of some files.
type backup map[string]string

func (s server) backUp(patterns ...string) backup {
	s.t.Helper()
	b := backup{}
	for _, pattern := range patterns {
		for _, name := range s.Glob(pattern) {
			b[name] = s.ReadFile(name)
		}
	}
	return b
}

// restore writes the files as cp does, a moment later.
func (s server) restore(b backup) {
	s.t.Helper()
	time.Sleep(time.Second)
	for name, content := range b {
		s.WriteFile(name, content)
	}
}

// copyDirectory replaces all files with copies, as moving them to another machine does.
func (s server) copyDirectory() {
	s.t.Helper()
	b := s.backUp("dump.rdb*", "appendonlydir/*")
	s.Wipe()
	s.restore(b)
}

// wantKept expects one file like dump.rdb.kept-TIME, with the given keys.
func (s server) wantKept(w *world.World, keys ...string) {
	s.t.Helper()
	reader := server{w.NewNode(fmt.Sprint("reader", len(w.Others()))), s.t}
	reader.WriteFile("dump.rdb", s.ReadFile(s.wantFiles("dump.rdb.kept-*", 1)[0]))
	reader.Start()
	reader.wantKeys(keys...)
}
