package keyspace

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/testutil/campaign"
)

// replacing randomly changes, moves and replaces the data of a keyspace while snapshots start, run and are aborted. One
// goroutine interleaves all of these, so a seed reproduces the order.
type replacing struct {
	t        *testing.T
	s        *Space
	w        *Worker // makes the changes during snapshots
	rng      *rand.Rand
	stagings []*Space // the staging keyspaces being filled

	whole, cut, outlived int // snapshots that finished, were aborted, and ended on replaced data
}

// TestReplacedUnderSnapshots checks that a snapshot delivers the data as of its start, or is aborted, however and
// whenever the data is replaced. Other snapshots may start on the new data.
func TestReplacedUnderSnapshots(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	const scenarios = 60
	complete, cut, outlived := 0, 0, 0
	for seed := range campaign.Seeds(t, scenarios) {
		r := &replacing{t: t, rng: rand.New(rand.NewPCG(seed, 62))}
		if seed%4 == 3 {
			r.s, r.w = newCluster(t)
		} else {
			r.s, r.w = newSpace(t, 1<<(seed%3), 3)
		}
		r.w.Rng = r.rng
		for range 300 {
			r.change(r.s, r.w)
		}
		for range 4 {
			r.snapshot(0)
		}
		r.end()
		complete, cut, outlived = complete+r.whole, cut+r.cut, outlived+r.outlived
	}
	seeds := campaign.Size(t, scenarios)
	if campaign.Representative(t) && (complete < seeds || cut < seeds/2 || outlived < seeds) {
		t.Errorf("%d snapshots completed, %d were aborted, %d ended on replaced data", complete, cut, outlived)
	}
}

// newCluster is newSpace for cluster mode.
func newCluster(t *testing.T) (*Space, *Worker) {
	return openSpace(t, Options{Databases: 1, Stripes: 4, Cluster: true, Config: config.Defaults()})
}

// snapshot runs one snapshot from start to end. others is the number of earlier snapshots that are still running.
func (r *replacing) snapshot(others int) {
	w := r.s.NewWorker()
	w.Now = r.w.Now
	want, got := begin(r.t, r.s, w)
	steps, last := 0, -1
	if r.rng.IntN(3) == 0 {
		last = 1 + r.rng.IntN(40)
	}
	calm := 4 + len(r.s.dbs[0].partitions)/50 // steps between two turns; cluster mode needs one step per slot
	got.pace = func() bool {
		steps++
		if r.rng.IntN(calm) == 0 {
			r.turn(others)
		}
		return steps != last && !r.t.Failed()
	}
	complete := got.snapshot.Walk(w)
	if complete == (steps == last) {
		r.t.Errorf("after step %d (last step %d), Walk = %v", steps, last, complete)
	}
	r.turn(others)
	if !got.snapshot.isCurrent() {
		r.outlived++
	}
	got.snapshot.End(w)
	got.compare(want, complete)
	if complete {
		r.whole++
	} else {
		r.cut++
	}
}

// turn makes random changes between two steps of a snapshot.
func (r *replacing) turn(others int) {
	s, w, db := r.s, r.w, r.s.DB(r.rng.IntN(len(r.s.dbs)))
	lazy := r.rng.IntN(2) == 0
	switch r.rng.IntN(30) {
	case 0:
		exclusively(w, func() { withMuchData(s, func() { s.FlushAll(w, lazy) }) })
	case 1:
		exclusively(w, func() { s.FlushAll(w, lazy) })
	case 2:
		exclusively(w, func() { s.Flush(w, db, lazy) })
	case 3, 4:
		exclusively(w, func() { s.Swap(w, db, s.DB(r.rng.IntN(len(s.dbs)))) })
	case 5, 6:
		r.beginStaging()
	case 7:
		if staging := r.takeStaging(); staging != nil {
			exclusively(w, func() { s.ReplaceWith(w, staging) })
		}
	case 8:
		if staging := r.takeStaging(); staging != nil {
			staging.Discard()
		}
	case 9:
		s.FreeTrash(w)
	case 10, 11:
		if others < 3 && s.snapshot == nil {
			r.snapshot(others + 1)
		}
	case 12:
		if s.cluster {
			exclusively(w, func() { s.EmptySlot(w, s.SlotOf(s.Key([]byte("k"+strconv.Itoa(r.rng.IntN(200))))), true) })
		}
	default:
		for range 5 {
			r.change(s, w)
		}
	}
}

// change applies a random operation to one or two keys.
func (r *replacing) change(s *Space, w *Worker) {
	if r.rng.IntN(20) == 0 {
		disturbBig(w, r.rng, s)
		return
	}
	db, dst := s.DB(r.rng.IntN(len(s.dbs))), s.DB(r.rng.IntN(len(s.dbs)))
	k := s.Key([]byte("k" + strconv.Itoa(r.rng.IntN(200))))
	to := s.Key([]byte("k" + strconv.Itoa(r.rng.IntN(200))))
	on(w, db, func() { change(w, r.rng, db, k, dst, to) }, k, to)
}

// beginStaging starts filling a staging keyspace.
func (r *replacing) beginStaging() {
	var staging *Space
	exclusively(r.w, func() {
		var err error
		if staging, err = r.s.NewStaging(); err != nil {
			r.t.Fatal(err)
		}
	})
	w := staging.NewWorker()
	w.Now, w.Rng = r.w.Now, r.rng
	for range r.rng.IntN(300) {
		r.change(staging, w)
	}
	r.stagings = append(r.stagings, staging)
}

// takeStaging removes and returns one of the staging keyspaces, or nil.
func (r *replacing) takeStaging() (staging *Space) {
	if len(r.stagings) != 0 {
		staging, r.stagings = r.stagings[0], r.stagings[1:]
	}
	return staging
}

// end checks the invariants once no snapshot is running.
func (r *replacing) end() {
	for _, staging := range r.stagings {
		staging.Discard()
	}
	exclusively(r.w, func() {
		if n := frozenValues(r.s); n != 0 {
			r.t.Errorf("%d values are frozen after the snapshots", n)
		}
		if err := audit(r.s); err != nil {
			r.t.Error(err)
		}
		if r.s.snapshot != nil {
			r.t.Error("a snapshot is still running")
		}
	})
}
