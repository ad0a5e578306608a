package aof

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

const (
	ping = "*1\r\n$4\r\nPING\r\n"
	set  = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3\r\nval\r\n"
	unit = "*1\r\n$5\r\nMULTI\r\n" + set + "*1\r\n$4\r\nexec\r\n"
	rdb  = "REDIS0010\xff\x00\x00\x00\x00\x00\x00\x00\x00"
)

// run describes one invocation: its files, its arguments and its standard input.
type run struct {
	files map[string]string
	args  []string
	stdin string
}

func file(text string, args ...string) run {
	return run{map[string]string{"f": text}, append(args, "f"), "y\n"}
}

func multi(manifest, base, incr1, incr2 string, args ...string) run {
	return run{map[string]string{"d/m": manifest, "d/base": base, "d/i1": incr1, "d/i2": incr2}, append(args, "d/m"), "yes\n"}
}

const manifest = "file base seq 1 type b\nfile i1 seq 1 type i\nfile i2 seq 2 type i\n"

func runs() []run {
	stamped := "#TS:100\r\n" + set + "#TS:200\r\n" + unit + "#TS:300\r\n" + set
	list := []run{
		{}, {args: []string{"--fix"}}, {args: []string{"a", "b"}}, {args: []string{"--truncate-to-timestamp", "1"}},
		{args: []string{"--fix", "a", "b"}}, {args: []string{"a", "b", "c", "d"}},
		{args: []string{"--truncate-to-timestamp", "1x", "f"}}, {args: []string{"--truncate-to-timestamp", "99999999999999999999", "f"}},
		{args: []string{"missing"}}, {args: []string{"."}},
		file(""), file(ping), file(stamped), file(set + unit + ping), file("#\r\n"), file("# no newline"),
		file("x"), file(ping + "x"), file("\x00"), file("*0\r\n"), file("*-1\r\n" + ping), file("*1\n$4\r\nPING\r\n"),
		file("*1\r\n$4\r\nPINGxy"), file("*1\r\n$4\r\nPING\xff\xfe"), file("*1\r\n:4\r\nPING\r\n"), file("*1\r\n\x00"),
		file("*1\r\n$-1\r\n"), file("*1\r\n$9223372036854775807\r\n"), file("*1\r\n$99999999999999999999\r\n"),
		file("*1\r\n$+4\r\nPING\r\n"), file("*1\r\n$ 4\r\nPING\r\n"), file("*1\r\n$x\r\nPING\r\n"), file("*"), file("*1"), file("*1\r\n"),
		file("*1\r\n$4\r\nPI"), file("*1\r\n$4\r\nPING"), file("*1\r\n$4\r\nPING\r"), file("*2\r\n$4\r\nPING\r\n"),
		file("*1\r\n$5\r\nMULTI\r\n" + ping), file("*1\r\n$5\r\nMULTI\r\n" + "*1"), file("*1\r\n$4\r\nEXEC\r\n"),
		file("*1\r\n$5\r\nMULTI\r\n*1\r\n$5\r\nmulti\r\n"), file("*1\r\n$6\r\nMULTI\x00\r\n" + ping), file(unit + "x"),
		file("*1\r\n$5\r\nMULTI\r\nx"), file("*" + strings.Repeat("1", 200) + "\r\n"), file("#" + strings.Repeat("x", 3000) + "\r\n"),
		file(set+"*2\r\n", "--fix"), file(set, "--fix"), file(unit+"*1\r\n$5\r\nMULTI\r\n"+set, "--fix"),
		{map[string]string{"f": set + "*2\r\n"}, []string{"--fix", "f"}, "n\n"},
		{map[string]string{"f": set + "*2\r\n"}, []string{"--fix", "f"}, ""},
		file("fil" + ping), file(ping + "file x"), file("#\nfile x"), file("*1\r\n$6\r\nfile x\r\n"), file("REDIS"),
		file("#TS:x\r\n"+ping, "--truncate-to-timestamp", "5"), file("#TS:5\n"+ping, "--truncate-to-timestamp", "5"),
		file("#TS:\r\n"+ping, "--truncate-to-timestamp", "5"), file(stamped, "--truncate-to-timestamp", "0"),
		file(stamped, "--truncate-to-timestamp", ""), file("#TS:99999999999999999999\r\n", "--truncate-to-timestamp", "5"),
		file(stamped+"x", "--truncate-to-timestamp", "400"), file("", "--truncate-to-timestamp", "400"),
		file(rdb), file(rdb + set), file(rdb + "*2\r\n"), file(rdb+stamped+"*1", "--fix"),
		multi(manifest, rdb, set, unit), multi(manifest, set, "", "#TS:1\r\n"), multi(manifest, "", "", ""),
		multi(manifest, rdb, set+"*1", unit), multi(manifest, rdb, set+"*1", unit, "--fix"), multi(manifest, rdb, set, unit+"*1\r\n", "--fix"),
		multi("file base seq 1 type b\n", set+"*1", "", "", "--fix"), multi("file i1 seq 1 type i\n", "", set, ""),
		multi("file nope seq 1 type b\n", "", "", ""), multi("file base seq 1 type b\nfile nope seq 1 type i\n", "", "", ""),
		multi("file base seq 1 type x\n", "", "", ""), multi("file base seq 1 type b", "", "", ""), multi("# c\nfile base seq 1 type h\n", "", "", ""),
		{map[string]string{"file": "file x seq 1 type b\n", "x": set}, []string{"file"}, ""},
	}
	for _, until := range []string{"99", "100", "199", "200", "250", "300", "1000"} {
		list = append(list, file(stamped, "--truncate-to-timestamp", until),
			multi(manifest, rdb, stamped, stamped, "--truncate-to-timestamp", until),
			multi(manifest, rdb, set, stamped, "--truncate-to-timestamp", until))
	}
	return append(list, damaged()...)
}

// damaged returns invocations on files with randomly changed, removed and inserted bytes.
func damaged() (list []run) {
	rng := rand.New(rand.NewPCG(3, 4))
	whole := set + unit + "#TS:100\r\n" + set + ping + unit
	for range 150 {
		text := []byte(whole)
		for range 1 + rng.IntN(2) {
			at := rng.IntN(len(text))
			switch rng.IntN(3) {
			case 0:
				text[at] = "*$#\r\n0123axM"[rng.IntN(12)]
			case 1:
				text = text[:at+1]
			default:
				text = append(text[:at], text[at+1:]...)
				text = append(text, '\n')
			}
		}
		args := []string{}
		if rng.IntN(2) == 0 {
			args = append(args, "--fix")
		}
		list = append(list, file(string(text), args...))
	}
	return list
}

// TestAsRedis compares this program with Redis's redis-check-aof: the output, the exit code and the resulting files.
func TestAsRedis(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for _, r := range runs() {
		want := r.inDir(t, func() (string, int) {
			cmd := exec.Command(oracletest.Need(t, oracletest.Redis8, "redis-check-aof"), r.args...)
			cmd.Args[0] = "redis-check-aof"
			cmd.Stdin = strings.NewReader(r.stdin)
			w, _ := cmd.CombinedOutput()
			return string(w), cmd.ProcessState.ExitCode()
		})
		got := r.inDir(t, func() (string, int) {
			var w strings.Builder
			p := Program{
				Args: append([]string{"redis-check-aof"}, r.args...), In: strings.NewReader(r.stdin), Out: &w,
				CheckPreamble: checkEmptyRDB,
			}
			code := p.Run()
			return w.String(), code
		})
		if got != want {
			t.Errorf("%q, files %q:\n%s\nredis-check-aof:\n%s", r.args, r.files, got, want)
		}
	}
}

var (
	logPrefix = regexp.MustCompile(`(?m)^\d+:C .{24} # `)
	// Redis prints a byte beyond its buffer here.
	beyond = regexp.MustCompile(`got: 00[0-9a-f]+`)
)

// inDir calls f in a new directory with the run's files, and returns a description of the output, exit code and files.
func (r run) inDir(t *testing.T, f func() (w string, code int)) string {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range r.files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	w, code := f()
	w = logPrefix.ReplaceAllString(w, "# ")
	w = beyond.ReplaceAllString(w, "got: 00")
	left := map[string]string{}
	for name := range r.files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		left[name] = string(text)
	}
	return fmt.Sprintf("%s\nexit code %d, files %q", w, code, left)
}

// checkEmptyRDB is a CheckPreamble stub for the only RDB file in these tests.
func checkEmptyRDB(name string, r io.Reader, w io.Writer, _ func(int64)) (int64, error) {
	head := make([]byte, len(rdb))
	if _, err := io.ReadFull(r, head); err != nil || string(head) != rdb {
		return 0, errors.New("another RDB file")
	}
	fmt.Fprintf(w, "[offset 0] Checking RDB file %s\n"+
		"[offset 18] RDB file was saved with checksum disabled: no check performed.\n"+
		"[offset 18] \\o/ RDB looks OK! \\o/\n[info] 0 keys read\n[info] 0 expires\n[info] 0 already expired\n[info] 0 subexpires\n", name)
	return int64(len(rdb)), nil
}

func TestBadPreamble(t *testing.T) {
	r := file("REDIS0010" + set)
	for _, c := range []struct {
		check func(string, io.Reader, io.Writer, func(int64)) (int64, error)
		want  string
	}{
		{checkEmptyRDB, "Start checking Old-Style AOF\nRDB preamble of AOF file is not sane, aborting.\n"},
		{nil, "Start checking Old-Style AOF\nAOF f begins with an RDB file, which this program cannot check\n"},
	} {
		got := r.inDir(t, func() (string, int) {
			var w strings.Builder
			p := Program{Args: []string{"x", "f"}, Out: &w, CheckPreamble: c.check}
			code := p.Run()
			return w.String(), code
		})
		if want := c.want + "\nexit code 1,"; !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzProgram(f *testing.F) {
	for _, r := range runs() {
		f.Add([]byte(r.files["f"]))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		t.Chdir(t.TempDir())
		if err := os.WriteFile("f", text, 0o644); err != nil {
			t.Fatal(err)
		}
		p := Program{Args: []string{"redis-check-aof", "--fix", "f"}, In: strings.NewReader("y"), Out: io.Discard}
		if p.Run() != 0 {
			return
		}
		// A repaired file must be valid.
		var w strings.Builder
		p = Program{Args: []string{"redis-check-aof", "f"}, Out: &w}
		if p.Run() != 0 {
			t.Errorf("after --fix: %s", w.String())
		}
	})
}
