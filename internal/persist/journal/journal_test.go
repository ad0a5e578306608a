package journal

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/base/fsys"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/testutil/faulty"
)

var start = Position{ID: 0xabc, Part: 9}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newWriter(files Files) *Writer { return NewWriter(files, start, 0, Options{Notify: func() {}}) }

func set(key string) []byte { return resp.AppendCommand(nil, "SET", key) }

// write writes a journal with the commands "SET key", and a new part in place of each "|".
func write(t *testing.T, keys ...string) (Files, *faulty.FS) {
	t.Helper()
	disk := faulty.New(1)
	files := Files{disk, "/dump.rdb"}
	w := newWriter(files)
	for _, key := range keys {
		if key == "|" {
			w.Cut()
			continue
		}
		w.Append(false, set(key))
		w.AwaitWritten()
	}
	check(t, w.Close())
	return files, disk
}

func replay(t *testing.T, files Files, from Position) (keys []string) {
	t.Helper()
	parts, err := files.Find(from, math.MaxInt64)
	check(t, err)
	for _, part := range parts {
		check(t, files.Replay(part, &aof.Handler{
			Progress: func(int64) {},
			Command: func(args [][]byte) error {
				keys = append(keys, string(args[1]))
				return nil
			},
		}))
	}
	return keys
}

func TestReplayFromEachPart(t *testing.T) {
	long := strings.Repeat("x", 3<<20)
	files, _ := write(t, "a", long, "|", "|", "b", "|", "c", "|")
	for i, want := range [][]string{{"a", long, "b", "c"}, {"b", "c"}, {"b", "c"}, {"c"}, nil, nil} {
		if got := replay(t, files, Position{start.ID, start.Part + int64(i)}); !slices.Equal(got, want) {
			t.Errorf("from part %d: got %.10q, want %.10q", i, got, want)
		}
	}
	if got := replay(t, files, Position{start.ID + 1, start.Part}); got != nil {
		t.Errorf("another journal has the commands %.10q", got)
	}
	if parts, err := files.Find(start, start.Part+1); err != nil || len(parts) != 2 {
		t.Errorf("up to the second part: got %v, %v", parts, err)
	}
}

// Whatever a power failure does to a part, no later write may be replayed without it.
func TestDamageAtEveryByteLeavesAPrefix(t *testing.T) {
	all := []string{"a", "b", "c", "d"}
	files, disk := write(t, "a", "b", "c", "|", "d")
	path := files.Path(start.Part)
	intact, err := fsys.ReadFile(disk, path)
	check(t, err)
	for i := range intact {
		zeroed := slices.Clone(intact)
		zeroed[i] = 0
		for _, damaged := range [][]byte{intact[:i], zeroed} {
			check(t, disk.WriteFile(path, damaged))
			// Each whole command before the damage must be there.
			want := all[:strings.Count(string(intact[:i]), "$1\r\n")]
			if got := replay(t, files, start); len(got) > 2 || len(got) < len(want)-1 || !slices.Equal(got, all[:len(got)]) {
				t.Fatalf("%q gives %q", damaged, got)
			}
		}
	}
}

// framed returns a journal whose only part has frames with separate checksums, as in version 1.
func framed(t *testing.T, frames ...string) Files {
	t.Helper()
	disk := faulty.New(1)
	files := Files{disk, "/dump.rdb"}
	var data []byte
	for _, frame := range frames {
		data = fmt.Appendf(data, "#CRC:%x %x\r\n%s", len(frame), crc32.Checksum([]byte(frame), castagnoli), frame)
	}
	check(t, disk.WriteFile(files.Path(start.Part), data))
	return files
}

func TestFirstVersionIsReplayedAndContinued(t *testing.T) {
	frames := []string{"#JOURNAL:1 abc 0\r\n" + string(set("a")), string(set("b"))}
	files := framed(t, frames...)
	w := NewWriter(files, Position{start.ID, start.Part + 1}, int64(len(frames[0]+frames[1])), Options{Notify: func() {}})
	w.Append(false, set("c"))
	check(t, w.Close())
	wantKeys(t, files, "a", "b", "c")
}

func TestLaterVersionIsRefused(t *testing.T) {
	files := framed(t, "#JOURNAL:99 in another form\r\n")
	if _, err := files.Find(start, math.MaxInt64); err == nil || !strings.Contains(err.Error(), "newer") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyPartsAreListed(t *testing.T) {
	files, disk := write(t, "a", "|", "b")
	for _, name := range []string{"dump.rdb.journal.3.kept-17", "other.rdb.journal.4", "dump.rdb.journal.05", "dump.rdb.6"} {
		check(t, disk.WriteFile(name, nil))
	}
	check(t, disk.WriteFile(files.BasePath(10), nil))
	check(t, disk.WriteFile(files.ringPath(10), nil))
	want := []string{files.Path(9), files.BasePath(10), files.Path(10), files.ringPath(10)}
	if paths, err := files.List(0, 11); err != nil || !slices.Equal(paths, want) {
		t.Errorf("got %v, %v", paths, err)
	}
}
