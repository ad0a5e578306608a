package slotmigration

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/clusternode"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/master"
	"vermilion/internal/server/scripting"
)

// Handover is the part of a server that moves slots whole.
type Handover struct {
	*engine.Engine
	member   *clusternode.Membership
	replicas *master.Replicas
	scripts  *scripting.Scripting

	ctx  context.Context // done when the server ends
	stop context.CancelCauseFunc
	done sync.WaitGroup // all goroutines

	mu    sync.Mutex // a leaf
	tasks []*task    // in the order in which they were made
	jobs  []*job     // that leave this node: the first one runs, the others wait
	ended bool       // no more goroutines

	// Written with the gate closed.
	arrivals []*arrival
	swept    cluster.SlotSet // slots whose keys are being deleted
	told     told

	sweeping atomic.Bool
	sweeps   sweeps

	// The cron's.
	looked time.Time // when it looked last whether sources are still there
}

// New makes the part for an engine, and binds its commands.
func New(e *engine.Engine, ms *clusternode.Membership, r *master.Replicas, s *scripting.Scripting) *Handover {
	h := &Handover{Engine: e, member: ms, replicas: r, scripts: s}
	h.ctx, h.stop = context.WithCancelCause(context.Background())
	e.Parts.Periodic = append(e.Parts.Periodic, h.tick)
	e.Parts.Woken = append(e.Parts.Woken, h.woken)
	e.Bind(h.handlers())
	e.BindPlain(command.Handlers{"trimslots": h.trimSlots})
	ms.Migrations = h
	return h
}

// Stop ends all migrations.
func (h *Handover) Stop() {
	h.mu.Lock()
	h.ended = true
	h.mu.Unlock()
	h.stop(decision("Cancelled due to server shutdown"))
	h.done.Wait()
}

// run calls f on a goroutine of its own, unless the server ends.
func (h *Handover) run(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.ended {
		h.done.Go(crash.Guarded(f))
	}
}

// alone calls f with the gate closed, at a moment at which no script is in the middle.
func (h *Handover) alone(f func(w *keyspace.Worker)) error {
	for {
		done := false
		err := h.Look(func(w *keyspace.Worker) {
			w.CloseGate()
			defer w.OpenGate()
			done = !h.Conditions.Any(engine.IsBusy)
			if done {
				w.Now = h.Space.Now().UnixMilli()
				f(w)
			}
		})
		if err != nil || done {
			return err
		}
		if err := h.rest(time.Millisecond); err != nil {
			return err
		}
	}
}

// rest waits for some time. It returns why the server ends, if it does.
func (h *Handover) rest(d time.Duration) error {
	select {
	case <-h.ctx.Done():
		return context.Cause(h.ctx)
	case <-time.After(d):
		return nil
	}
}

// add makes a task. An ID of "" is chosen.
func (h *Handover) add(t *task) *task {
	if t.id == "" {
		var random [20]byte
		rand.Read(random[:])
		t.id = hex.EncodeToString(random[:])
	}
	t.slots = cluster.SetOf(t.ranges)
	t.created = time.Now().UnixMilli()
	t.changed, t.progress.timeLeft = t.created, -1
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tasks = slices.DeleteFunc(h.tasks, func(old *task) bool { // the target tries again
		if old.id == t.id {
			t.retries = old.retries + 1
		}
		return old.id == t.id
	})
	h.tasks = append(h.tasks, t)
	return t
}

// overlapping is a task that goes on with one of some slots, or nil.
func (h *Handover) overlapping(slots *cluster.SlotSet, but *task) *task {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.tasks, func(t *task) bool { return t != but && !t.over() && t.slots.Overlaps(slots) })
	if i < 0 {
		return nil
	}
	return h.tasks[i]
}

// Moving implements member.Migrations.
func (h *Handover) Moving(slot int) bool {
	one := cluster.SetOf([]cluster.Range{{From: slot, To: slot}})
	return h.overlapping(&one, nil) != nil
}

// reason is why a migration has failed, in the words of Redis or Valkey.
type reason string

func (r reason) Error() string { return string(r) }

// decision is why a migration ends that has not failed: something else was done to this node or its slots. It does not
// begin anew.
type decision string

func (d decision) Error() string { return string(d) }

const (
	errCancelled = decision("Cancelled due to user request")
	errDemoted   = decision("Cancelled due to failover: this node is a replica now")
)

// end notes why a task is over.
func (h *Handover) end(t *task, why error) {
	p := failed
	if errors.As(why, new(decision)) {
		p = cancelled
	}
	h.enter(t, p, why.Error())
}

// cancel gives up the chosen tasks and says how many. Once the slots have been offered to the target, that is possible
// only when the source has been in doubt for some time. The gate is closed by w.
func (h *Handover) cancel(w *keyspace.Worker, chosen func(t *task) bool) (n int) {
	h.mu.Lock()
	tasks := slices.DeleteFunc(slices.Clone(h.tasks), func(t *task) bool { return t.over() || !chosen(t) })
	h.mu.Unlock()
	var list []*task
	for _, t := range tasks {
		possible := !t.given
		if t.given && t.leaves {
			h.member.Node.Apply(w, func(s *cluster.State) { possible = s.ForceExport(t.id) })
		}
		if possible {
			list = append(list, t)
		}
	}
	h.mu.Lock()
	for _, j := range h.jobs {
		if slices.Contains(list, j.task) {
			j.quit(errCancelled)
		}
	}
	h.mu.Unlock()
	for _, t := range list {
		h.end(t, errCancelled)
		h.drop(w, t.id, errCancelled)
	}
	return len(list)
}

// tick is the part's share of the cron.
func (h *Handover) tick(w *keyspace.Worker, now time.Time) {
	if h.member.Node == nil {
		return
	}
	w.Enter()
	var stale cluster.SlotSet
	h.member.Node.Read(func(s *cluster.State) { stale = s.Stale() })
	follows := h.IsReplica()
	h.forgetOld()
	h.quitVain()
	if len(h.arrivals) != 0 && now.Sub(h.looked) >= time.Second {
		h.looked = now
		h.run(func() { _ = h.alone(h.dropVain) }) // it fails if the server ends
	}
	if !follows && h.told.syncs != h.syncs() {
		w.CloseGate()
		h.member.Node.Read(h.notifyReplicas)
		w.OpenGate()
	}
	w.Leave()
	if stale != (cluster.SlotSet{}) && !follows && !h.sweeping.Swap(true) {
		h.run(func() {
			defer h.sweeping.Store(false)
			h.sweep()
		})
	}
	h.retry(now)
}
