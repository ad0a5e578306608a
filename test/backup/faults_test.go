package backup

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/test/tooltest"
)

// record runs a command on s, waits until it is stored, and returns the checkpoint after it.
func (r *repository) record(s *tooltest.Server, command string) checkpoint {
	r.t.Helper()
	m, err := writeCheckpoint(r.t, s, [][]string{strings.Fields(command)})
	check(r.t, err)
	r.awaitStored(m.position)
	return m
}

var timeInMessage = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z`)

func wantRefusal(t *testing.T, what string, err error) {
	t.Helper()
	if !isRefusal(err) {
		t.Fatalf("%s: got %v, want exit code 1 and a message", what, err)
	}
}

// wantAlternative expects a refusal that names a time to which the repository can be restored.
func (v *viewer) wantAlternative(r *repository, what string, err error) {
	r.t.Helper()
	wantRefusal(r.t, what, err)
	works := func(at string) bool { return v.restore(r, "--time", at) == nil }
	if !slices.ContainsFunc(timeInMessage.FindAllString(err.Error(), -1), works) {
		r.t.Errorf("%s: the message names no time that can be restored: %v", what, err)
	}
}

// A damaged object makes verify fail, and so does a restore that needs it. What comes before can still be restored. The
// missing segment and base also show that the campaigns' check notices a dropped segment and a base pruned too early.
func TestDamagedObjects(t *testing.T) {
	t.Parallel()
	for name, isEncrypted := range map[string]bool{"plain": false, "encrypted": true} {
		// The writes in this segment are complete and pass their checksums, so a restore may use them.
		tooltest.Case(t, name+" segment without its end checkpoint", func(t *testing.T) {
			r, v, _, middle, last := recordThreeWrites(t, isEncrypted)
			shorten := rewrite(func(data []byte) []byte { return data[:len(data)-1] })
			check(t, shorten(filepath.Join(r.dir, r.segmentBefore(middle.position))))
			if err := v.restoreCheckpoint(r, last); !isRefusal(err) {
				check(t, err)
			}
			_, err := r.do("verify")
			wantRefusal(t, "verify", err)
		})
		for damage, apply := range damages {
			tooltest.Case(t, name+" segment "+damage, func(t *testing.T) {
				r, v, first, middle, last := recordThreeWrites(t, isEncrypted)
				check(t, apply(filepath.Join(r.dir, r.segmentBefore(middle.position))))
				v.wantAlternative(r, "restore", v.restoreCheckpoint(r, last))
				wantRefusal(t, "restore of the latest state", v.restore(r))
				check(t, v.restoreCheckpoint(r, first))
				_, err := r.do("verify")
				wantRefusal(t, "verify", err)
			})
			tooltest.Case(t, name+" base "+damage, func(t *testing.T) {
				r, v, _, _, last := recordThreeWrites(t, isEncrypted)
				check(t, apply(filepath.Join(r.dir, r.bases()[0])))
				wantRefusal(t, "restore", v.restoreCheckpoint(r, last))
				_, err := r.do("verify")
				wantRefusal(t, "verify", err)
			})
		}
	}
}

// recordThreeWrites returns an intact repository with a base, and a segment for each write.
func recordThreeWrites(t *testing.T, isEncrypted bool) (r *repository, v *viewer, first, middle, last checkpoint) {
	r, v = inDirectory(t), newViewer(t, tooltest.Ours(t))
	if isEncrypted {
		r.encrypted()
	}
	s := serve(t, tooltest.Ours(t))
	p := r.follow(s.Addr)
	r.awaitBase(1)
	first = r.record(s, "RPUSH list first")
	middle = r.record(s, "RPUSH list middle")
	last = r.record(s, "RPUSH list last")
	p.stop()
	check(t, v.restoreCheckpoint(r, last))
	r.must("verify")
	return r, v, first, middle, last
}

var damages = map[string]func(path string) error{
	"missing":   os.Remove,
	"truncated": rewrite(func(data []byte) []byte { return data[:len(data)-20] }),
	"altered": rewrite(func(data []byte) []byte {
		data[len(data)-20] ^= 1
		return data
	}),
}

func rewrite(change func([]byte) []byte) func(path string) error {
	return func(path string) error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return errors.Join(os.Remove(path), os.WriteFile(path, change(data), 0o600))
	}
}

// After a failover that loses writes, two timelines have different writes at the same offsets. The campaigns' check
// tells them apart, and redis-backup notices a segment from the wrong one.
func TestWrongTimeline(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, p := inDirectory(t), startPair(t, tooltest.Ours(t)).(*pair)
		program := r.follow(p.address())
		r.awaitBase(1)
		r.record(p.master(), "SET common 1")
		p.awaitHealthy()
		p.detachReplica()
		r.record(p.master(), "SET lost 1")
		lost := r.record(p.master(), "SET padding "+strings.Repeat("x", 100_000))
		p.failOver()
		r.record(p.master(), "SET kept 1")
		kept := r.record(p.master(), "SET kept 2")
		program.stop()
		v := newViewer(t, tooltest.Ours(t))
		check(t, v.restoreCheckpoint(r, lost))
		check(t, v.restoreCheckpoint(r, kept))
		wantRefusalWith(t, v.restore(r), lost.id)
		r.must("retire", "--timeline", lost.id)
		check(t, v.restore(r))
		if got := v.c.Must(t, "MGET", "kept", "lost").Elems; string(got[0].Text) != "2" || !got[1].Null {
			t.Errorf("the latest state is not on the new timeline: %s", got)
		}

		wrong := kept
		wrong.id = lost.id
		if err := v.restoreCheckpoint(r, wrong); !errors.Is(err, errWrongState) {
			t.Errorf("restoring the same offset of the other timeline: got %v, want a difference", err)
		}
		replaced := filepath.Join(r.dir, r.segmentBefore(kept.position))
		check(t, os.Rename(filepath.Join(r.dir, r.segmentBefore(lost.position)), replaced))
		wantRefusal(t, "restore with a segment of the other timeline", v.restoreCheckpoint(r, kept))
	})
}

// The repository has no keys or values in the clear, and only the right key restores it.
func TestKeys(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t).encrypted(), serve(t, tooltest.Ours(t))
		s.Client(t).Must(t, "SET", "Zq8vXw3k", "Jm5tRb7y") // would not be compressed
		p := r.follow(s.Addr)
		r.awaitBase(1)
		m := r.record(s, "SET Hn2cLp9d Wf4gTs6u")
		p.stop()
		for _, name := range r.objects() {
			data, err := os.ReadFile(filepath.Join(r.dir, name))
			check(t, err)
			if text := regexp.MustCompile("Zq8vXw3k|Jm5tRb7y|Hn2cLp9d|Wf4gTs6u").Find(data); text != nil {
				t.Errorf("%s contains %s", name, text)
			}
		}
		v := newViewer(t, tooltest.Ours(t))
		check(t, v.restoreCheckpoint(r, m))
		_, wrongKey := newKeys(t)
		for _, r.identity = range []string{"", wrongKey} {
			err := v.restore(r)
			wantRefusal(t, "restore", err)
			if !regexp.MustCompile("key|identity").MatchString(err.Error()) {
				t.Errorf("the message does not mention the key: %v", err)
			}
			for _, subcommand := range []string{"log", "verify"} {
				_, err := r.do(subcommand)
				wantRefusal(t, subcommand, err)
			}
		}
	})
}

// Another, empty server is backed up to a used repository, which takes an explicit command. Nothing is lost, and
// times outside the ranges are refused.
func TestAnotherDataset(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		var checkpoints []checkpoint
		var idle []time.Time
		var objects []string
		for i, command := range []string{"SET first 1", "SET second 2"} {
			objects = r.objects()
			idle = append(idle, time.Now())
			time.Sleep(timeResolution)
			s := serve(t, tooltest.Ours(t))
			if i > 0 {
				r.wantOtherDataset(s)
				r.must("configure", "--source", s.Addr)
			}
			p := r.follow(s.Addr)
			r.awaitBase(i + 1)
			checkpoints = append(checkpoints, r.record(s, command))
			p.stop()
			time.Sleep(timeResolution)
		}
		for _, name := range objects {
			if !slices.Contains(r.objects(), name) {
				t.Errorf("%s is gone", name)
			}
		}
		for _, m := range checkpoints {
			check(t, v.restoreCheckpoint(r, m))
		}
		if l := r.list(); len(l.Gaps) != 1 {
			t.Errorf("want one gap: %+v", l)
		}
		for i, at := range append(idle, time.Now().Add(time.Hour)) {
			what := []string{"before the first range", "in the gap", "in the future"}[i]
			v.wantAlternative(r, "restore "+what, v.restore(r, timeFlag(at)...))
		}
	})
}

// A FLUSHALL is found and undone. A restore overwrites no file and no key, unless it is told to.
func TestUndoFlushall(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t), serve(t, tooltest.Ours(t))
		c := s.Client(t)
		c.Must(t, "FT.CREATE", "carts", "PREFIX", "1", "cart:", "SCHEMA", "item", "TAG")
		r.follow(s.Addr)
		r.awaitBase(1)
		c.Must(t, "FUNCTION", "LOAD", "#!lua name=f\nredis.register_function('f', function() return 42 end)")
		c.Must(t, "HSET", "cart:1", "item", "book")
		before := r.record(s, "MSET cart:2 old other old")
		c.Must(t, "FLUSHALL")
		r.record(s, "SET cart:2 new")

		var entry struct{ Position position }
		decode(t, r.must("log", "--command", "flushall", "--json"), &entry)
		before.position = entry.Position
		v := newViewer(t, tooltest.Ours(t))
		check(t, v.restoreCheckpoint(r, before))
		tooltest.Eventually(t, "the index", func() bool {
			return strings.Contains(v.c.Must(t, "FT.SEARCH", "carts", "@item:{book}").String(), "cart:1")
		})
		if got := v.c.Must(t, "FCALL", "f", "0").String(); got != ":42" {
			t.Errorf("the function replies %s", got)
		}

		file := fileWith(t, "precious")
		_, err := r.do("restore", "--output", file)
		wantRefusal(t, "restore to an existing file", err)
		if got, _ := os.ReadFile(file); string(got) != "precious" {
			t.Errorf("the file now has %.20q", got)
		}
		r.must("restore", "--output", file, "--replace")

		flags := []string{"--before", entry.Position.String(), "--match", "cart:*", "--target", "redis://" + s.Addr}
		_, err = r.do("restore", flags...)
		wantRefusal(t, "restore over an existing key", err)
		if got := string(c.Must(t, "GET", "cart:2").Text); got != "new" {
			t.Errorf("the key now has %q", got)
		}
		r.must("restore", append(flags, "--replace")...)
		got := []string{
			string(c.Must(t, "HGET", "cart:1", "item").Text), string(c.Must(t, "GET", "cart:2").Text),
			string(c.Must(t, "GET", "other").Text),
		}
		if want := []string{"book", "old", ""}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
