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

// Manager is the subsystem that runs atomic slot migrations, as source or as target.
type Manager struct {
	*engine.Engine
	member   *clusternode.Membership
	replicas *master.Master
	scripts  *scripting.Scripting

	ctx  context.Context // canceled at shutdown
	stop context.CancelCauseFunc
	done sync.WaitGroup // counts the background goroutines

	mu      sync.Mutex   // leaf lock
	tasks   []*task      // in order of creation
	jobs    []*exportJob // exports from this node; the first one runs and the others are queued
	stopped bool         // no more goroutines may be started

	// Written with the gate held exclusively.
	imports       []*importSession
	trimmingSlots cluster.SlotSet // slots whose keys are being trimmed
	announced     announcedState

	trimming atomic.Bool
	trims    trimStats

	// Used only by the cron.
	lastImportCheck time.Time // when the import sessions were last checked
}

// New creates the slot migration subsystem and registers its commands with e.
func New(e *engine.Engine, ms *clusternode.Membership, r *master.Master, s *scripting.Scripting) *Manager {
	h := &Manager{Engine: e, member: ms, replicas: r, scripts: s}
	h.ctx, h.stop = context.WithCancelCause(context.Background())
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, h.tick)
	e.Hooks.AfterStall = append(e.Hooks.AfterStall, h.afterStall)
	e.Bind(h.handlers())
	e.BindSessionless(command.Handlers{"trimslots": h.trimSlots})
	ms.Migrations = h
	return h
}

// Stop cancels all migrations and waits for their goroutines to exit.
func (h *Manager) Stop() {
	h.mu.Lock()
	h.stopped = true
	h.mu.Unlock()
	h.stop(cancelReason("Cancelled due to server shutdown"))
	h.done.Wait()
}

// spawn runs f on a new goroutine, unless the server is shutting down.
func (h *Manager) spawn(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.stopped {
		h.done.Go(crash.Guarded(f))
	}
}

// exclusively calls f with the gate held exclusively, at a moment when no script is suspended. It returns an error if
// the server is shutting down.
func (h *Manager) exclusively(f func(w *keyspace.Worker)) error {
	for {
		done := false
		err := h.WithGate(func(w *keyspace.Worker) {
			w.CloseGate()
			defer w.OpenGate()
			done = !h.Conditions.Any(engine.ScriptBusy)
			if done {
				w.Now = h.Space.Now().UnixMilli()
				f(w)
			}
		})
		if err != nil || done {
			return err
		}
		if err := h.sleep(time.Millisecond); err != nil {
			return err
		}
	}
}

// sleep waits for d. It returns an error early if the server is shutting down.
func (h *Manager) sleep(d time.Duration) error {
	select {
	case <-h.ctx.Done():
		return context.Cause(h.ctx)
	case <-time.After(d):
		return nil
	}
}

// add registers t and returns it. If t has no ID, add generates a random one.
func (h *Manager) add(t *task) *task {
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
	// a task with the same ID is an earlier attempt by the target
	h.tasks = slices.DeleteFunc(h.tasks, func(old *task) bool {
		if old.id == t.id {
			t.retries = old.retries + 1
		}
		return old.id == t.id
	})
	h.tasks = append(h.tasks, t)
	return t
}

// overlapping returns an active task other than except that includes one of the slots, or nil.
func (h *Manager) overlapping(slots *cluster.SlotSet, except *task) *task {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.tasks, func(t *task) bool { return t != except && !t.finished() && t.slots.Overlaps(slots) })
	if i < 0 {
		return nil
	}
	return h.tasks[i]
}

// IsMigrating reports whether slot is part of an active migration.
func (h *Manager) IsMigrating(slot int) bool {
	one := cluster.SetOf([]cluster.Range{{From: slot, To: slot}})
	return h.overlapping(&one, nil) != nil
}

// failureReason is the reason why a migration failed, in the wording of Redis or Valkey.
type failureReason string

func (r failureReason) Error() string { return string(r) }

// cancelReason is the reason why a migration was canceled by another operation on this node or its slots. Unlike a
// failed migration, a canceled one is not retried.
type cancelReason string

func (d cancelReason) Error() string { return string(d) }

const (
	errCanceled = cancelReason("Cancelled due to user request")
	errDemoted  = cancelReason("Cancelled due to failover: this node is a replica now")
)

// endTask marks t as failed or canceled, depending on the type of why.
func (h *Manager) endTask(t *task, why error) {
	p := phaseFailed
	if errors.As(why, new(cancelReason)) {
		p = phaseCanceled
	}
	h.setPhase(t, p, why.Error())
}

// cancel cancels the tasks for which chosen returns true, and returns their number. Once the slots have been offered to
// the target, a task can be canceled only after its export has been in doubt for some time. w holds the gate
// exclusively.
func (h *Manager) cancel(w *keyspace.Worker, chosen func(t *task) bool) (n int) {
	h.mu.Lock()
	tasks := slices.DeleteFunc(slices.Clone(h.tasks), func(t *task) bool { return t.finished() || !chosen(t) })
	h.mu.Unlock()
	var list []*task
	for _, t := range tasks {
		possible := !t.committed
		if t.committed && t.isExport {
			h.member.Node.Apply(w, func(s *cluster.State) { possible = s.ForceExport(t.id) })
		}
		if possible {
			list = append(list, t)
		}
	}
	h.mu.Lock()
	for _, j := range h.jobs {
		if slices.Contains(list, j.task) {
			j.cancel(errCanceled)
		}
	}
	h.mu.Unlock()
	for _, t := range list {
		h.endTask(t, errCanceled)
		h.abortImport(w, t.id, errCanceled)
	}
	return len(list)
}

// tick runs the periodic work for slot migrations.
func (h *Manager) tick(w *keyspace.Worker, now time.Time) {
	if h.member.Node == nil {
		return
	}
	w.Enter()
	var stale cluster.SlotSet
	h.member.Node.Read(func(s *cluster.State) { stale = s.Stale() })
	isReplica := h.IsReplica()
	h.pruneTasks()
	h.cancelInvalidExports()
	if len(h.imports) != 0 && now.Sub(h.lastImportCheck) >= time.Second {
		h.lastImportCheck = now
		h.spawn(func() { _ = h.exclusively(h.abortInvalidImports) }) // fails only at shutdown
	}
	if !isReplica && h.announced.syncs != h.syncs() {
		w.CloseGate()
		h.member.Node.Read(h.notifyReplicas)
		w.OpenGate()
	}
	w.Leave()
	if stale != (cluster.SlotSet{}) && !isReplica && !h.trimming.Swap(true) {
		h.spawn(func() {
			defer h.trimming.Store(false)
			h.trimStaleSlots()
		})
	}
	h.retry(now)
}
