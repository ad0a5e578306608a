package repository

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"
)

func nearest(seconds ...int) string {
	var times []string
	for _, second := range seconds {
		times = append(times, formatTime(at(second)))
	}
	return " " + strings.Join(times, " and ")
}

func TestTimesAndGaps(t *testing.T) {
	f := newFixture(t)
	f.wantError(Target{}, "no backup")
	w := f.writer()
	w.base("a", 5, 10)
	w.log("a", 5, 15, 10)
	w.late = true
	w.log("a", 15, 20, 30)
	w.late = false
	w.base("b", 2, 50)
	w.log("b", 2, 4, 50)

	f.want(Target{Timeline: "b"}, after("b", 4))
	f.want(Target{Time: at(10)}, after("a", 5))
	if p := f.want(Target{Time: at(14).Add(-1)}, after("a", 8)); p.Inexact {
		t.Error("a time at which the writer followed is inexact")
	}
	if p := f.want(Target{Time: at(25)}, after("a", 15)); !p.Inexact || !p.Time.Equal(at(20)) {
		t.Errorf("a time at which the writer was away: %+v", p)
	}
	if p := f.want(Target{Position: after("a", 7)}, after("a", 7)); !p.Time.Equal(at(12)) {
		t.Errorf("the time of a position is %v", p.Time)
	}
	f.wantError(Target{Time: at(9)}, nearest(10))
	f.wantError(Target{Time: at(40)}, "gap", nearest(35, 50))
	f.wantError(Target{Time: at(60)}, "ends", nearest(52))
	f.wantError(Target{Position: after("a", 21)}, "missing")
	f.wantError(Target{Position: after("a", 4)}, "no usable base")
	f.wantError(Target{Position: after("c", 0)}, "no timeline")

	c := f.catalog()
	if got, want := c.Gaps(), []Gap{{Single, Period{at(35), at(50)}}}; !slices.Equal(got, want) {
		t.Errorf("Gaps = %v; want %v", got, want)
	}
	if r := c.Ranges(); len(r) != 2 || !slices.Equal(r[0].Inexact, []Period{{at(20), at(35)}}) {
		t.Errorf("Ranges = %+v", r)
	}
}

func TestFailover(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	w.log("a", 0, 10, 0)
	f.writer().log("a", 8, 20, 8) // follows the deposed master
	w.fork("b", "a", 10, 12)
	w.log("b", 10, 15, 12)

	f.wantChoice(Target{}, "a", "b")
	f.want(Target{Timeline: "b"}, after("b", 15))
	f.want(Target{Timeline: "b", Time: at(4)}, after("a", 4))
	f.want(Target{Time: at(14)}, after("b", 12))
	f.want(Target{Position: after("a", 20)}, after("a", 20))
	f.want(Target{Position: after("b", 3)}, after("b", 3))
	c := f.catalog()
	if r := c.Ranges(); len(r) != 2 || !r[0].Abandoned || r[1].Parent != after("a", 10) || len(c.Gaps()) > 0 {
		t.Errorf("Ranges = %+v, Gaps = %v", r, c.Gaps())
	}
	if tip, ok := c.Tip(t.Context(), "b"); !ok || tip.Position != after("b", 15) {
		t.Errorf("Tip = %+v, %v", tip, ok)
	}
}

func TestForkAheadOfTheWriter(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	w.log("a", 0, 5, 0)
	f.streams["b"] = bytes.Clone(f.stream("a", 8))
	o, err := w.w.PutFork(t.Context(), Fork{Single, "b", after("a", 5), at(10), after("a", 8).Offset, 0})
	f.must(err)
	f.must(f.repo().Check(t.Context(), o))
	f.want(Target{}, after("b", 5))
	w.log("b", 5, 12, 10)
	f.want(Target{Time: at(11)}, after("b", 6))
	f.want(Target{Position: after("a", 8)}, after("a", 8))
	f.wantError(Target{Position: after("a", 9)})
}

func TestLostSegment(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	w.log("a", 0, 5, 0)
	newest := w.log("a", 5, 10, 5)
	w.log("a", 10, 10, 10)
	delete(f.objects, newest.Name())
	f.wantError(Target{}, "missing", nearest(5))
	f.wantError(Target{Time: at(7)}, "gap", nearest(5))
	if c := f.catalog(); len(c.Gaps()) != 1 || c.Restorable(after("a", 10)) {
		t.Errorf("the catalog does not show the loss: Gaps = %v", c.Gaps())
	}
}

func TestEveryDamageIsNoticed(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 2, 0)
	w.log("a", 2, 4, 0)
	w.log("a", 4, 6, 2)
	_, err := f.repo().MergeSpans(t.Context(), at(100), time.Minute, time.Hour)
	f.must(err)
	for _, o := range f.catalog().Objects {
		good := f.objects[o.Name()]
		variants := [][]byte{append(bytes.Clone(good), 0), append(bytes.Clone(good), good...)}
		for i := range good {
			flipped := bytes.Clone(good)
			flipped[i] ^= 4
			variants = append(variants, flipped, good[:i])
		}
		for _, content := range variants {
			f.objects[o.Name()] = content
			if err := f.repo().Check(t.Context(), o); !errors.Is(err, ErrDamaged) {
				t.Fatalf("Check of %q: %v", content, err)
			}
			f.restore(f.catalog(), Target{}) // fails, or is right
		}
		f.objects[o.Name()] = good
		f.must(f.repo().Check(t.Context(), o))
	}
}

func TestObjectUnderWrongName(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	other := w.log("b", 0, 5, 0).Name()
	f.objects[w.log("a", 0, 5, 0).Name()] = f.objects[other]
	delete(f.objects, other)
	f.wantError(Target{}, "damaged", nearest(0))
}

func TestFallback(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	f.damage(w.log("a", 0, 10, 0))
	base := w.base("a", 8, 8)
	f.damage(base)
	other := f.writer()
	other.log("a", 0, 3, 0)
	last := other.log("a", 3, 10, 3)
	if p := f.want(Target{}, after("a", 10)); p.Base.End != 0 {
		t.Errorf("the plan names the base %s", p.Base.Name())
	}
	f.want(Target{Time: at(9)}, after("a", 9))
	f.damage(last)
	delete(f.objects, base.Name())
	if err := f.wantError(Target{}, nearest(3)); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v; want the damage as the cause", err)
	}
}

func TestMergeDuringRestore(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	for n := range 5 {
		w.log("a", n, n+1, n)
	}
	log, err := f.catalog().OpenLog(t.Context(), "a", 0, after("a", 5).Offset)
	f.must(err)
	segments := 0
	log.OnSegment = func(Segment) {
		segments++
		_, err := f.repo().MergeSpans(t.Context(), at(100), time.Minute, time.Hour)
		f.must(err)
	}
	f.must(iotest.TestReader(log, f.stream("a", 5)))
	if segments != 5 || len(f.objects) != 2 {
		t.Errorf("read %d segments, and %d objects remain; want 5 and 2", segments, len(f.objects))
	}
}

func TestSelectedDatabase(t *testing.T) {
	f := newFixture(t)
	commands := []string{
		"*2\r\n$3\r\nDEL\r\n$6\r\nselect\r\n", "*2\r\n$6\r\nSELECT\r\n$2\r\n12\r\n", "*1\r\n$4\r\nPING\r\n",
	}
	stream := strings.Join(commands, "")
	s := Segment{Shard: Single, ID: "a", End: int64(len(stream)), DB: 3, EndDB: 12, From: at(0), To: at(1)}
	w := f.writer()
	w.base("a", 0, 0)
	_, err := w.w.PutSegment(t.Context(), s, strings.NewReader(stream))
	f.must(err)
	for i, want := range []int{3, 3, 12} {
		log, err := f.catalog().OpenLog(t.Context(), "a", int64(len(strings.Join(commands[:i], ""))), s.End)
		f.must(err)
		if rest, _ := io.ReadAll(log); log.DB != want || string(rest) != strings.Join(commands[i:], "") {
			t.Errorf("after %d commands: database %d and %q; want database %d", i, log.DB, rest, want)
		}
	}
	if tip, _ := f.catalog().Tip(t.Context(), "a"); tip.DB != 12 {
		t.Errorf("Tip = %+v", tip)
	}
}

// A writer that is killed before its first segment can continue from its base.
func TestTipOfInitialBase(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	for id, want := range map[string]int{"a": 3, "b": -1} {
		b := Base{Shard: Single, Position: Position{id, 10}, Time: at(0), Initial: id == "a", DB: 3}
		_, err := w.w.PutBase(t.Context(), b, strings.NewReader("REDIS"))
		f.must(err)
		if tip, ok := f.catalog().Tip(t.Context(), id); !ok || tip.DB != want {
			t.Errorf("Tip(%q) = %+v; want database %d", id, tip, want)
		}
	}
}

func TestIncompleteInputStoresNothing(t *testing.T) {
	f := newFixture(t)
	w := f.writer().w
	cut := io.MultiReader(strings.NewReader("REDIS"), iotest.ErrReader(io.ErrUnexpectedEOF))
	_, baseErr := w.PutBase(t.Context(), Base{Shard: Single, Position: after("a", 0), Time: at(0)}, cut)
	short := Segment{Shard: Single, ID: "a", End: 5, From: at(0), To: at(0)}
	_, segmentErr := w.PutSegment(t.Context(), short, strings.NewReader("1234"))
	_, nameErr := w.PutFork(t.Context(), Fork{Shard: Single, ID: "../a", Parent: after("a", 0), Time: at(0)})
	if baseErr == nil || segmentErr == nil || nameErr == nil || len(f.objects) > 0 {
		t.Errorf("errors %v, %v and %v; %d objects", baseErr, segmentErr, nameErr, len(f.objects))
	}
}

func TestEncryption(t *testing.T) {
	f := newFixture(t)
	newKey := func() (file, public string) {
		//nolint:staticcheck // most users have this kind of key
		key, err := age.GenerateX25519Identity()
		f.must(err)
		file = filepath.Join(t.TempDir(), "key")
		f.must(os.WriteFile(file, []byte(key.String()), 0o600))
		return file, key.Recipient().String()
	}
	right, public := newKey()
	wrong, _ := newKey()
	w := f.writer(public)
	w.base("a", 1, 0)
	w.log("a", 1, 2, 0)
	w.log("a", 2, 20000, 1) // several chunks of age
	if n, err := f.repo().MergeSpans(t.Context(), at(1e6), time.Minute, 24*time.Hour); n != 1 || err != nil {
		t.Fatalf("Merge without a key = %d, %v", n, err)
	}
	for name, content := range f.objects {
		if bytes.Contains(content, []byte("INCR")) {
			t.Errorf("%s has plain text", name)
		}
	}
	for _, f.identities = range [][]string{nil, {wrong}} {
		if err := f.wantError(Target{}); !errors.Is(err, ErrWrongKey) {
			t.Errorf("with the keys %q: %v", f.identities, err)
		}
	}
	f.identities = []string{wrong, right}
	f.want(Target{}, after("a", 20000))
}

func TestOtherFiles(t *testing.T) {
	f := newFixture(t)
	name := f.writer().base("a", 0, 0).Name()
	f.objects["v1/notes.txt"] = nil
	f.want(Target{}, after("a", 0))
	f.objects["v2"+name[2:]] = nil
	if _, err := f.repo().Catalog(t.Context()); err == nil {
		t.Error("a newer format is accepted")
	}
}

// Objects from a time when the clock was ahead do not make their timeline look like the current one.
func TestLatestAfterClockWasAhead(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	w.log("a", 0, 10, 0)
	w.log("a", 10, 20, 3600)
	w.log("a", 20, 30, 20)
	w.fork("b", "a", 30, 31)
	w.log("b", 30, 50, 31)
	f.want(Target{}, after("b", 50))
}
