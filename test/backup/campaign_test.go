package backup

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

const (
	// fullPositions is the number of positions that each campaign restores at full size.
	fullPositions = 200
	// standardPositions is that number at less than full size, at most. The usual fifth would take too long.
	standardPositions = 12
)

func TestSentinel(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) { playCampaign(t, tooltest.Ours(t), startPair, inDirectory(t)) })
}

func TestRaftGroup(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		playCampaign(t, tooltest.Ours(t), startGroup, inDirectory(t).encrypted())
	})
}

func TestRedis8(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	playCampaign(t, oracle.Newer(t, oracletest.Redis8), startPair, inDirectory(t).encrypted())
}

func TestValkey9(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	playCampaign(t, oracle.Newer(t, oracletest.Valkey9), startPair, inDirectory(t))
}

// A history is the state of a campaign.
type history struct {
	t        *testing.T
	rng      *rand.Rand
	source   source
	workload workload
	repo     *repository
	programs []*program
	viewer   *viewer

	checkpoints []checkpoint // not yet restored
	old         []checkpoint // restored before
	batch       int          // the number of checkpoints in a call of write
	restored    map[position]bool
	refused     int

	lost string // a timeline of which the last event has lost recorded writes
}

func playCampaign(t *testing.T, bin oracle.Binary, start func(*testing.T, oracle.Binary) source, repo *repository) {
	h := &history{
		t: t, rng: rand.New(rand.NewPCG(campaign.Seed(t), 0)), source: start(t, bin), repo: repo,
		viewer: newViewer(t, bin), batch: 4, restored: map[position]bool{},
	}
	h.workload = coreTypes(h.rng)
	if bin.IsOurs {
		h.workload = allTypes(t, h.viewer.Server, h.rng)
	}
	positions := campaign.Size(t, fullPositions)
	if positions < fullPositions {
		positions, h.batch = min(positions, standardPositions), 1
	}
	h.checkpoint(h.workload()) // for the first base
	h.programs = []*program{repo.follow(h.source.address(), busyFlags...)}
	repo.awaitBase(1)

	events := []func(){h.killProgram, h.failOver, h.breakStore, h.runTwo, h.loseWrites, h.prune}
	events = append(events, h.forgetOptions, h.addSecondDataset, h.rollBack, h.correctClock)
	for len(h.restored) < positions {
		for _, event := range events {
			event()
			h.restoreLatest(h.awaitStored())
			h.restoreCheckpoints()
		}
		h.rng.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
	}
	h.programs[0].stop()
	h.restoreOfferedTimes()
	repo.must("verify")
	t.Logf("%d positions restored; %d restores of pruned or abandoned positions refused", len(h.restored), h.refused)
}

// checkpoint sends commands to the master and returns a checkpoint of the result.
func (h *history) checkpoint(commands [][]string) checkpoint {
	m, err := writeCheckpoint(h.t, h.source.master(), commands)
	check(h.t, err)
	return m
}

// write adds checkpoints. Some are at a random byte inside a transaction, where the state is that before the
// transaction.
func (h *history) write() {
	for range h.batch {
		m := h.checkpoint(h.workload())
		if h.rng.IntN(4) == 0 {
			m = h.checkpointInTransaction(m)
		}
		h.checkpoints = append(h.checkpoints, m)
		time.Sleep(time.Duration(h.rng.IntN(200)) * time.Millisecond) // vary where segments end
	}
}

// checkpointInTransaction sends a transaction, and moves m, the latest checkpoint, into it.
func (h *history) checkpointInTransaction(m checkpoint) checkpoint {
	c, err := h.source.master().Dial()
	check(h.t, err)
	defer c.Close()
	if reply, err := pipeline(c, largeTransaction...); err != nil || len(reply.Elems) == 0 {
		return m
	}
	if info, err := c.Do("INFO", "replication"); err == nil {
		quarter := (positionIn(info).offset - m.offset) / 4
		m.offset += quarter + h.rng.Int64N(2*quarter)
	}
	return m
}

// awaitStored waits until all writes so far are in the repository, and returns the checkpoint after them.
func (h *history) awaitStored() checkpoint {
	end := h.checkpoint([][]string{{"INCR", "stored"}})
	h.repo.awaitStored(end.position)
	// A new base may be stored before the log that leads up to it.
	for _, m := range h.checkpoints {
		if m.optional || m.id != end.id {
			continue
		}
		covers := func(r timeRange) bool {
			return r.Last.id == m.id && r.Last.offset >= m.offset && (r.First.id != m.id || r.First.offset <= m.offset)
		}
		h.repo.await("the log up to "+m.position.String(), func(l listing) bool {
			return slices.ContainsFunc(l.Ranges, covers)
		})
	}
	return end
}

// restoreCheckpoints restores the new checkpoints, and some old ones, whose segments may have been merged or pruned
// since.
func (h *history) restoreCheckpoints() {
	checkpoints := h.checkpoints
	if len(h.old) > 0 && h.batch > 1 {
		checkpoints = append(checkpoints, h.old[h.rng.IntN(len(h.old))], h.old[h.rng.IntN(len(h.old))])
	}
	for _, m := range checkpoints {
		h.restore(m)
	}
	h.old, h.checkpoints = append(h.old, h.checkpoints...), nil
}

func (h *history) restore(m checkpoint) {
	switch err := h.viewer.restoreCheckpoint(h.repo, m); {
	case err == nil:
		h.restored[m.position] = true
	case m.optional && isRefusal(err):
		h.refused++
	default:
		h.t.Fatalf("%v\nlisting: %+v\nobjects: %q", err, h.repo.list(), h.repo.objects())
	}
}

// killProgram kills the program twice, the second time while it starts or catches up.
func (h *history) killProgram() {
	p := h.programs[0]
	h.write()
	p.kill()
	h.write()
	p.start()
	time.Sleep(time.Duration(h.rng.IntN(1200)) * time.Millisecond)
	p.kill()
	p.start()
}

// breakStore makes the store fail for a while. The program is killed meanwhile, with data in its spool.
func (h *history) breakStore() {
	p := h.programs[0]
	logged := len(p.log())
	h.repo.setBroken(true)
	h.write()
	tooltest.Eventually(h.t, "that the program reports the failure", func() bool {
		return storeFailure.MatchString(p.log()[logged:])
	})
	p.kill()
	p.start()
	h.write()
	h.repo.setBroken(false)
}

// runTwo runs a second program for a while. It has its own spool, as on another machine.
func (h *history) runTwo() {
	if len(h.programs) == 1 {
		h.programs = append(h.programs, h.repo.follow(h.source.address(), busyFlags...))
	}
	first, second := h.programs[0], h.programs[1]
	second.start()
	h.write()
	h.awaitStored()
	first.kill()
	h.write()
	h.awaitStored() // by the second alone
	first.start()
	h.write()
	second.kill()
}

// failOver fails over without losing writes. The program may be behind, and may be down.
func (h *history) failOver() {
	h.source.awaitHealthy()
	h.awaitStored() // the replica's backlog may begin only here
	p := h.programs[0]
	if h.rng.IntN(2) == 0 {
		p.kill()
	}
	h.write()
	h.source.awaitHealthy()
	h.source.failOver()
	p.start()
	h.awaitStored() // if the program has received a ping that the replica has not, it needs a new base
	h.write()
}

// loseWrites fails over to a replica that is behind, so that the old and the new timeline have different writes at the
// same offsets. A group loses no writes.
func (h *history) loseWrites() {
	p, ok := h.source.(*pair)
	if !ok {
		h.failOver()
		return
	}
	p.awaitHealthy()
	h.awaitStored()
	p.detachReplica()
	h.write()
	if p.master().IsOurs {
		h.lost = h.awaitStored().id
	} else { // the program may follow the replica
		for i := range h.checkpoints {
			h.checkpoints[i].optional = true
		}
	}
	p.failOver()
	h.awaitStored()
	h.write()
}

// prune runs the program with a retention that ends in the middle of the checkpoints, until it has deleted a base.
func (h *history) prune() {
	p := h.programs[0]
	h.write()
	first := h.repo.bases()
	h.awaitMerge()
	tooltest.Eventually(h.t, "a new base", func() bool { return hasOthers(h.repo.bases(), first) })
	based := time.Now()
	h.write()
	h.awaitStored()
	h.write()
	p.kill()
	retention := time.Since(based)
	logged := len(p.log())
	p.start("--retain", retention.String(), "--merge-interval", "200ms")
	tooltest.Eventually(h.t, "that a base is pruned", func() bool {
		return strings.Contains(p.log()[logged:], "pruned") && hasOthers(first, h.repo.bases())
	})
	p.kill()
	horizon := time.Now().Add(-retention)
	p.start()
	for _, checkpoints := range [][]checkpoint{h.old, h.checkpoints} {
		for i, m := range checkpoints {
			checkpoints[i].optional = m.optional || m.at.Before(horizon)
		}
	}
}

// awaitMerge waits until an object disappears. Without pruning, only merging does that.
func (h *history) awaitMerge() {
	var objects []string
	tooltest.Eventually(h.t, "that segments are merged", func() bool {
		time.Sleep(50 * time.Millisecond)
		before := objects
		objects = h.repo.objects()
		return hasOthers(before, objects)
	})
}

// hasOthers reports whether names has an element that known lacks.
func hasOthers(names, known []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(known, name) })
}
