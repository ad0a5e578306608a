package aof

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/testutil/faulty"
)

// fixture returns an in-memory Set with the given files.
func fixture(t *testing.T, files map[string]string) *testLog {
	t.Helper()
	d := &testLog{t: t, fs: faulty.New(1)}
	if err := d.fs.Mkdir("d", 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		f, err := d.fs.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(f, text); err != nil {
			t.Fatal(err)
		}
	}
	set, err := OpenSet(d.options())
	if err != nil {
		t.Fatal(err)
	}
	d.set = set
	return d
}

// withPreamble returns a handler that loads the fake RDB format of these tests: "REDIS", followed by the value of the
// key "rdb".
func withPreamble(s *store) *Handler {
	h := s.handler()
	h.Preamble = func(name string, r io.Reader) (int64, error) {
		var b [6]byte
		if _, err := io.ReadFull(r, b[:]); err != nil {
			return 0, err
		}
		_, _ = io.ReadAll(r) // a Preamble function may read past the end of the preamble
		s.keys["0:rdb"] = string(b[5:])
		return int64(len(b)), nil
	}
	return h
}

func TestLoadPreamble(t *testing.T) {
	set := string(command("SET", "k", "v"))
	base := "file a.1.base.rdb seq 1 type b\nfile a.1.incr.aof seq 1 type i\n"
	for _, c := range []struct {
		name  string
		files map[string]string
		keys  map[string]string
		log   string
	}{
		{"base file", map[string]string{"d/a.manifest": base, "d/a.1.base.rdb": "REDIS1", "d/a.1.incr.aof": set},
			map[string]string{"0:rdb": "1", "0:k": "v"}, "Reading RDB base file on AOF loading..."},
		{"compressed base", map[string]string{"d/a.manifest": base, "d/a.1.base.rdb": "VCS\x01\x021", "d/a.1.incr.aof": set},
			map[string]string{"0:rdb": "1", "0:k": "v"}, "Reading RDB base file on AOF loading..."},
		{"old file", map[string]string{"a": "REDIS1" + set},
			map[string]string{"0:rdb": "1", "0:k": "v"}, "Reading the remaining AOF tail..."},
		{"short file", map[string]string{"a": "REDI"}, nil,
			"Bad file format reading the append only file a at offset 0. make a backup of your AOF file, then use " +
				"./redis-check-aof --fix <filename.manifest>. Alternatively you can set the 'aof-load-corrupt-tail-max-size' " +
				"configuration option to 5 and restart the server."},
		{"damaged base", map[string]string{"d/a.manifest": base, "d/a.1.base.rdb": "REDIS", "d/a.1.incr.aof": set},
			nil, "Error reading the RDB base file a.1.base.rdb, AOF loading aborted"},
		{"damaged preamble", map[string]string{"a": "REDIS"},
			nil, "Error reading the RDB preamble of the AOF file a, AOF loading aborted"},
	} {
		d := fixture(t, c.files)
		s := newStore()
		outcome := d.set.Load(withPreamble(s), true)
		if c.keys == nil {
			if outcome != Failed {
				t.Errorf("%s: unexpected load outcome %d", c.name, outcome)
			}
		} else if outcome != Loaded || !maps.Equal(s.keys, c.keys) {
			t.Errorf("%s: outcome %d, keys %v", c.name, outcome, s.keys)
		}
		if !d.logged(c.log) {
			t.Errorf("%s: expected message is missing from log %q", c.name, d.text)
		}
	}
}

// TestTruncationOffset checks incomplete tails for which Redis would truncate too little or too much.
func TestTruncationOffset(t *testing.T) {
	set := string(command("SET", "k", "v"))
	begun := string(command("MULTI")) + set
	for _, c := range []struct{ good, torn string }{
		{set, begun},
		{set, begun + "*1\r\n$3\r\nSE"}, // Redis leaves the transaction open
		{set, "#TS:12"},                 // Redis appends to the incomplete annotation
		{set, "#TS:1\r\n*1"},
		{"REDIS1", "*3\r\n$3"}, // Redis truncates the RDB preamble
		{"REDIS1" + set, begun},
	} {
		d := fixture(t, map[string]string{"a": c.good + c.torn})
		if outcome := d.set.Load(withPreamble(newStore()), true); outcome != Truncated {
			t.Errorf("%q: outcome %d, log %q", c.torn, outcome, d.text)
		}
		d.wantFile("a", c.good)
	}
}

func TestLoadReportsProgress(t *testing.T) {
	file := strings.Repeat(string(command("INCR", "n")), 5000)
	d := fixture(t, map[string]string{"a": "REDIS1" + file})
	h := withPreamble(newStore())
	var total, loaded int64
	calls := 0
	h.Start = func(bytes int64) { total = bytes }
	h.Progress = func(bytes int64) { loaded += bytes; calls++ }
	if outcome := d.set.Load(h, true); outcome != Loaded || loaded != total || total != int64(6+len(file)) || calls < 5 {
		t.Errorf("outcome %d, %d of %d bytes in %d steps", outcome, loaded, total, calls)
	}
}

func TestLoadFailures(t *testing.T) {
	for _, c := range []struct {
		op   faulty.Op
		name string
		err  error
		want Outcome
		log  string
	}{
		{faulty.Open, "d/a.1.incr.aof", syscall.EACCES, OpenError,
			"Fatal error: can't open the append log file a.1.incr.aof for reading: Permission denied"},
		{faulty.Stat, "d/a.1.base.rdb", syscall.EACCES, OpenError,
			"Unable to obtain the AOF file a.1.base.rdb length. stat: Permission denied"},
		{faulty.Read, "d/a.1.incr.aof", syscall.EIO, Failed,
			"Unrecoverable error reading the append only file a.1.incr.aof: Input/output error"},
		{faulty.Truncate, "d/a.1.incr.aof", syscall.EROFS, Failed,
			"Error truncating the AOF file a.1.incr.aof: Read-only file system"},
	} {
		d := fixture(t, map[string]string{
			"d/a.manifest":   "file a.1.base.rdb seq 1 type b\nfile a.1.incr.aof seq 1 type i\n",
			"d/a.1.base.rdb": "REDIS1", "d/a.1.incr.aof": "*1\r\n",
		})
		d.fs.SetHook(func(op faulty.Op, name string) error {
			if op == c.op && name == c.name {
				return c.err
			}
			return nil
		})
		if outcome := d.set.Load(withPreamble(newStore()), true); outcome != c.want || !d.logged(c.log) {
			t.Errorf("%s of %s: outcome %d, log %q", c.op, c.name, outcome, d.text)
		}
	}
}

// A sufficiently short corrupt tail is truncated, together with its enclosing transaction.
func TestCorruptTail(t *testing.T) {
	good := string(command("SET", "k", "v"))
	tail := string(command("MULTI")) + string(command("SET", "k", "w")) + "corruption"
	for _, c := range []struct {
		maxTail int
		want    Outcome
		log     string
	}{
		{0, Failed, "Bad file format reading the append only file a at offset "},
		{len(tail), Failed, "'aof-load-corrupt-tail-max-size' configuration option to "},
		{len(tail) + 1, Truncated, "AOF a loaded anyway because aof-load-corrupt-tail-max-size is enabled"},
	} {
		d := fixture(t, map[string]string{"a": good + tail})
		h := newStore().handler()
		h.MaxCorruptTail = int64(c.maxTail)
		outcome := d.set.Load(h, true)
		if outcome != c.want || !strings.Contains(fmt.Sprint(d.text), c.log) {
			t.Errorf("up to %d bytes: outcome %d, log %q", c.maxTail, outcome, d.text)
		}
		if outcome == Truncated && d.set.Load(newStore().handler(), false) != Loaded {
			t.Error("second Load failed, want the truncated file to load")
		}
	}
}

func TestHandlerEndsLoading(t *testing.T) {
	d := fixture(t, map[string]string{"a": string(command("SET", "k", "v"))})
	h := newStore().handler()
	h.Command = func([][]byte) error { return errors.New("no thanks") }
	if outcome := d.set.Load(h, true); outcome != Failed ||
		!d.logged("Unrecoverable error reading the append only file a: no thanks") {
		t.Errorf("unexpected load outcome %d or log %q", outcome, d.text)
	}
}

func TestBadManifestRefusesToStart(t *testing.T) {
	d := fixture(t, nil)
	f, err := d.fs.OpenFile("d/a.manifest", os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(f, "file a seq 1 type x\n")
	var bad *ManifestError
	if _, err := OpenSet(d.options()); !errors.As(err, &bad) || bad.Line != 1 || !d.logged("Unknown AOF file type\n") {
		t.Errorf("unexpected error %v or log %q", err, d.text)
	}
	d.fs.SetHook(func(op faulty.Op, name string) error {
		if op == faulty.Open {
			return syscall.EACCES
		}
		return nil
	})
	if _, err := OpenSet(d.options()); !errors.Is(err, syscall.EACCES) ||
		!d.logged("Fatal error: can't open the AOF manifest file d/a.manifest for reading: Permission denied") {
		t.Errorf("unexpected error %v or log %q", err, d.text)
	}
}
