package journal

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/faulty"
)

// begin starts a Writer, and waits until it has its files.
func begin(t *testing.T, disk *faulty.FS) *Writer {
	w := newWriter(Files{disk, "/dump.rdb"})
	t.Cleanup(func() { w.Close() })
	w.AwaitWritten()
	return w
}

func store(w *Writer) (isSafe bool) {
	if store := w.Store(); store != nil {
		store()
	}
	return w.Safe() >= w.End()
}

// after returns the files that a crash of one kind would leave now.
func after(crash func(*faulty.FS), disk *faulty.FS) Files {
	disk = disk.Clone()
	crash(disk)
	return Files{disk, "/dump.rdb"}
}

func wantKeys(t *testing.T, files Files, want ...string) {
	t.Helper()
	if got := replay(t, files, start); !slices.Equal(got, want) {
		t.Fatalf("got %.10q, want %.10q", got, want)
	}
}

func TestStoreAloneSurvivesAKill(t *testing.T) {
	disk := faulty.New(1)
	w := begin(t, disk)
	disk.SetHook(func(op faulty.Op, name string) error {
		if op != faulty.Store {
			t.Errorf("%s of %s", op, name)
		}
		return nil
	})
	defer disk.SetHook(nil)
	w.Append(false, set("a"))
	if !store(w) {
		t.Fatal("the write is not safe")
	}
	files := after((*faulty.FS).Kill, disk)
	wantKeys(t, files, "a")
	check(t, files.Settle(0, math.MaxInt64))
	if paths, _ := files.List(0, math.MaxInt64); !slices.Equal(paths, []string{files.Path(start.Part)}) {
		t.Errorf("the files are %q", paths)
	}
	wantKeys(t, files, "a")
}

func TestUnfinishedFramesCountOnlyWithTheirEnd(t *testing.T) {
	disk := faulty.New(1)
	w := begin(t, disk)
	w.Append(false, set("a"))
	w.Append(true, set("b"))
	w.AwaitWritten()
	files := after((*faulty.FS).Kill, disk)
	wantKeys(t, files, "a")

	parts, err := files.Find(start, math.MaxInt64)
	check(t, err)
	next := NewWriter(files, Position{start.ID, start.Part + 1}, parts[0].Length, Options{Notify: func() {}})
	next.Append(false, set("after"))
	check(t, next.Close())
	wantKeys(t, files, "a", "after")

	w.Append(false, set("c"))
	store(w)
	wantKeys(t, after((*faulty.FS).Kill, disk), "a", "b", "c")
}

// Equal frames whose size divides that of the ring put a valid one of an earlier lap wherever the part ends.
func TestEarlierLapIsNotReplayed(t *testing.T) {
	const frameSize = 64 << 10
	disk := faulty.New(1)
	w := begin(t, disk)
	key := strings.Repeat("x", frameSize-len("#CRC:ffff 12345678\r\n*2\r\n$3\r\nSET\r\n$12345\r\n\r\n"))
	for n := 1; n < ringSize/frameSize+4; n++ {
		w.Append(false, set(key))
		store(w)
		w.AwaitWritten()
		if n >= ringSize/frameSize {
			wantKeys(t, after((*faulty.FS).Kill, disk), slices.Repeat([]string{key}, n)...)
		}
	}
}

// The writes have all sizes, and take the ring through several laps and parts.
func TestCrashesLeaveAPrefix(t *testing.T) {
	for seed := range campaign.Seeds(t, 20) {
		rng, disk := rand.New(rand.NewPCG(seed, 0)), faulty.New(seed)
		w := begin(t, disk)
		var keys []string
		for w.End() < 3*ringSize {
			keys = append(keys, fmt.Sprint(len(keys), strings.Repeat("x", rng.IntN(1<<rng.IntN(20)))))
			w.Append(false, set(keys[len(keys)-1]))
			if !store(w) || rng.IntN(20) == 0 {
				w.AwaitWritten()
			}
			switch rng.IntN(100) {
			case 0:
				w.Cut()
			case 1, 2, 3:
				wantKeys(t, after((*faulty.FS).Kill, disk), keys...)
			case 4, 5, 6:
				files := after((*faulty.FS).Restart, disk)
				got := replay(t, files, start)
				check(t, files.Settle(0, math.MaxInt64))
				wantKeys(t, files, keys[:len(got)]...)
			}
		}
	}
}

func TestJournalWorksWithoutItsRing(t *testing.T) {
	for _, failing := range []faulty.Op{faulty.Allocate, faulty.Store} {
		disk := faulty.New(1)
		disk.SetHook(func(op faulty.Op, _ string) error {
			if op == failing {
				return syscall.EIO
			}
			return nil
		})
		w := begin(t, disk)
		w.Append(false, set("a"))
		if store(w) {
			t.Errorf("%s has failed, but the write counts as safe", failing)
		}
		w.AwaitWritten()
		check(t, w.Err())
		wantKeys(t, after((*faulty.FS).Kill, disk), "a")
	}
}

func TestRingOutlastsAFailedWrite(t *testing.T) {
	disk := faulty.New(1)
	w := begin(t, disk)
	w.Append(false, set("a"))
	store(w)
	disk.SetCapacity(0)
	if w.Close() == nil {
		t.Fatal("the write has succeeded")
	}
	wantKeys(t, after((*faulty.FS).Kill, disk), "a")
}

func TestBacklogIsBounded(t *testing.T) {
	for delay, wantErr := range map[time.Duration]error{stallTime / 2: nil, time.Hour: errTooSlow} {
		synctest.Test(t, func(t *testing.T) {
			disk := faulty.New(1)
			w := begin(t, disk)
			disk.SetHook(func(op faulty.Op, _ string) error {
				if op == faulty.Write {
					time.Sleep(delay)
				}
				return nil
			})
			w.Append(false, set(strings.Repeat("x", 2*ringSize)))
			if w.Memory() > blockSize || !errors.Is(w.Err(), wantErr) {
				t.Errorf("writes of %v: %d bytes wait beyond the limit, and the error is %v", delay, w.Memory(), w.Err())
			}
		})
	}
}

func TestRingRestsLongerIfItKeepsBlocking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, faulty.New(1))
		rest := func() time.Duration {
			began := time.Now()
			w.AvoidRing()
			for w.Append(false, set("a")); w.Store() == nil; w.Append(false, set("a")) {
				time.Sleep(minRest / 2)
				w.Tick(time.Now(), minRest/2)
				synctest.Wait()
			}
			return time.Since(began)
		}
		first, second := rest(), rest()
		time.Sleep(time.Minute)
		if later := rest(); second < 2*first || later != first {
			t.Errorf("the ring rests for %v, then for %v, and much later for %v", first, second, later)
		}
	})
}

// Other programs do not know the mark of an unfinished frame, and would continue its transaction with the next part.
func TestSettleRemovesUnfinishedFrames(t *testing.T) {
	disk := faulty.New(1)
	w := begin(t, disk)
	w.Append(false, set("whole"))
	w.Append(true, set("unfinished"))
	w.AwaitWritten()
	files := after((*faulty.FS).Kill, disk)
	check(t, files.Settle(0, math.MaxInt64))
	text, err := fsys.ReadFile(files.FS, files.Path(start.Part))
	check(t, err)
	if !strings.HasSuffix(string(text), string(set("whole"))) {
		t.Errorf("the part is %q", text)
	}
}
