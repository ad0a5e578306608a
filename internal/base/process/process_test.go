package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/base/logfile"
)

// testLog returns a Logger of level debug and a function that returns the texts logged since its last call.
func testLog(t *testing.T) (*logfile.Logger, func() string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "log")
	l := logfile.New()
	l.SetLevel(logfile.Debug)
	l.SetFile(path)
	return l, func() string {
		text, _ := os.ReadFile(path)
		os.Remove(path)
		var lines []string
		for line := range strings.Lines(string(text)) {
			_, after, _ := strings.Cut(line, ":M ")
			lines = append(lines, after[len("02 Jan 2006 15:04:05.000 "):])
		}
		return strings.Join(lines, "")
	}
}

func TestExpandTitle(t *testing.T) {
	vars := func(name string) (string, bool) {
		return "<" + name + ">", name != "unknown"
	}
	for _, test := range []struct {
		template, want string
		ok             bool
	}{
		{"", "", true}, {"plain", "plain", true}, {" {a} ", "<a>", true}, {"{a}{b}x", "<a><b>x", true}, {"{{", "{", true},
		{"{{a}", "{a}", true}, {"{", "", false}, {"x{", "", false}, {"{a", "", false}, {"{unknown}", "", false}, {"{}", "<>", true},
		{"}", "}", true}, {"\t{a}\t", "\t<a>\t", true}, {"{{{a}}", "{<a>}", true},
	} {
		got, ok := ExpandTitle(test.template, vars)
		if got != test.want || ok != test.ok {
			t.Errorf("ExpandTitle(%q) = %q, %v, want %q, %v", test.template, got, ok, test.want, test.ok)
		}
	}
}

func FuzzExpandTitle(f *testing.F) {
	f.Add("{title} {listen-addr} {server-mode}")
	f.Add("{{{x}}}")
	f.Fuzz(func(t *testing.T, template string) {
		title, ok := ExpandTitle(template, func(name string) (string, bool) { return name, true })
		if !ok && title != "" {
			t.Errorf("ExpandTitle(%q) failed with %q", template, title)
		}
		if ok && len(title) > len(template) {
			t.Errorf("ExpandTitle(%q) = %q, longer than the names in it", template, title)
		}
	})
}

func TestPidFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pid")
	if err := WritePidFile(path); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(path); string(text) != fmt.Sprintf("%d\n", os.Getpid()) {
		t.Errorf("pid file holds %q", text)
	}
	if WritePidFile(filepath.Join(path, "no")) == nil {
		t.Error("WritePidFile succeeded although the parent is not a directory")
	}
}

func TestAllowClients(t *testing.T) {
	for _, test := range []struct {
		name           string
		soft, hard     uint64
		getErr         error
		clients, allow int
		err            error
		log            string
	}{
		{name: "enough", soft: 20000, hard: 20000, clients: 10000, allow: 10000},
		{name: "just enough", soft: 132, hard: 132, clients: 100, allow: 100},
		{name: "raised", soft: 1024, hard: 20000, clients: 10000, allow: 10000,
			log: "* Increased maximum number of open files to 10032 (it was originally set to 1024).\n"},
		{name: "reduced", soft: 1024, hard: 2000, clients: 10000, allow: 1968,
			log: "# You requested maxclients of 10000 requiring at least 10032 max file descriptors.\n" +
				"# Server can't set maximum open files to 10032 because of OS error: Operation not permitted.\n" +
				"# Current maximum open files is 2000. maxclients has been reduced to 1968 to compensate for low ulimit. " +
				"If you need higher maxclients increase 'ulimit -n'.\n"},
		{name: "not raised at all", soft: 100, hard: 100, clients: 100, allow: 68,
			log: "# You requested maxclients of 100 requiring at least 132 max file descriptors.\n" +
				"# Server can't set maximum open files to 132 because of OS error: Operation not permitted.\n" +
				"# Current maximum open files is 100. maxclients has been reduced to 68 to compensate for low ulimit. " +
				"If you need higher maxclients increase 'ulimit -n'.\n"},
		{name: "too few", soft: 32, hard: 32, clients: 1, err: ErrOpenFiles,
			log: "# Your current 'ulimit -n' of 32 is not enough for the server to start. Please increase your open file " +
				"limit to at least 33. Exiting.\n"},
		{name: "unknown", getErr: syscall.EPERM, clients: 10000, allow: 992,
			log: "# Unable to obtain the current NOFILE limit (Operation not permitted), assuming 1024 and setting the max " +
				"clients configuration accordingly.\n"},
	} {
		log, logged := testLog(t)
		limit := fileLimit{
			get: func() (uint64, error) { return test.soft, test.getErr },
			set: func(n uint64) error {
				if n > test.hard {
					return syscall.EPERM
				}
				return nil
			},
		}
		got, err := allowClients(test.clients, log, limit)
		if got != test.allow || !errors.Is(err, test.err) {
			t.Errorf("%s: %d clients, %v, want %d, %v", test.name, got, err, test.allow, test.err)
		}
		if text := logged(); text != test.log {
			t.Errorf("%s: logged\n%swant\n%s", test.name, text, test.log)
		}
	}
}

func TestOOMScore(t *testing.T) {
	log, logged := testLog(t)
	path := filepath.Join(t.TempDir(), "oom_score_adj")
	score := func() string {
		// A write replaces the file in /proc, but leaves the tail of a longer value in a regular file.
		text, _ := os.ReadFile(path)
		line, _, _ := strings.Cut(string(text), "\n")
		return line
	}
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	o := &OOMScore{path: path}
	if err := o.Restore(log); err != nil || logged() != "" {
		t.Errorf("Restore without Set: %v", err)
	}
	if o.Set(1, false, log) == nil || logged() != "# Unable to read oom_score_adj: No such file or directory\n" {
		t.Error("Set without the /proc file succeeded or logged the wrong message")
	}
	write("12\n")
	for _, step := range []struct {
		score    int
		relative bool
		want     string
	}{{800, true, "812"}, {30, true, "42"}, {7, false, "7"}, {2000, false, "1000"}, {-2000, true, "-1000"}, {990, true, "1000"}} {
		if err := o.Set(step.score, step.relative, log); err != nil || score() != step.want {
			t.Errorf("Set(%d, %v): %v, score %s, want %s", step.score, step.relative, err, score(), step.want)
		}
	}
	if err := o.Restore(log); err != nil || score() != "12" {
		t.Errorf("Restore: %v, score %s, want 12", err, score())
	}
	write("5\n")
	if err := o.Set(1, true, log); err != nil || score() != "6" {
		t.Errorf("Set after Restore: %v, score %s, want 6: the base is read again", err, score())
	}
	os.Remove(path)
	if o.Set(1, true, log) == nil || logged() != "# Unable to write oom_score_adj: No such file or directory\n" {
		t.Error("Set after the /proc file was removed succeeded or logged the wrong message")
	}
}
