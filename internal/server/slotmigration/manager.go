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
	"vermilion/internal/base/logfile"
	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/changelog"
	"vermilion/internal/server/clusternode"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/master"
	"vermilion/internal/server/scripting"
)

// Manager is the subsystem that runs atomic slot migrations, as source or as target.
type Manager struct {
	engine  *engine.Engine
	cfg     *config.Config
	log     *logfile.Logger
	space   *keyspace.Space
	changes *changelog.Log

	member   *clusternode.Membership
	replicas *master.Master
	scripts  *scripting.Scripting

	ctx  context.Context // canceled at shutdown
	stop context.CancelCauseFunc
	done sync.WaitGroup // counts the background goroutines

	mu      sync.Mutex   // guards the next three fields; a leaf lock
	tasks   []*task      // in order of creation
	jobs    []*exportJob // exports from this node; the first one runs and the others are queued
	stopped bool         // no more goroutines may be started

	// The following fields are written with the gate held exclusively.
	imports       []*importSession
	trimmingSlots cluster.SlotSet // slots whose leftover keys are being deleted (trimmed)
	announced     announcedState

	trimming atomic.Bool
	trims    trimStats

	// Used only by the cron.
	lastImportCheck time.Time // when the import sessions were last checked
}

// New creates the slot migration subsystem and registers its commands with e.
func New(e *engine.Engine, ms *clusternode.Membership, r *master.Master, s *scripting.Scripting) *Manager {
	m := &Manager{
		engine: e, cfg: e.Cfg, log: e.Log, space: e.Space, changes: e.Changes,
		member: ms, replicas: r, scripts: s,
	}
	m.ctx, m.stop = context.WithCancelCause(context.Background())
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, m.tick)
	e.Hooks.AfterStall = append(e.Hooks.AfterStall, m.afterStall)
	e.Bind(m.handlers())
	e.BindSessionless(command.Handlers{"trimslots": m.trimSlots})
	ms.Migrations = m
	return m
}

// Stop cancels all migrations and waits for their goroutines to exit.
func (m *Manager) Stop() {
	m.mu.Lock()
	m.stopped = true
	m.mu.Unlock()
	m.stop(cancelReason("Cancelled due to server shutdown"))
	m.done.Wait()
}

// spawn runs f on a new goroutine, unless the server is shutting down.
func (m *Manager) spawn(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.stopped {
		m.done.Go(crash.Guarded(f))
	}
}

// exclusively calls f with the gate held exclusively, at a moment when no long-running script is in progress. It
// returns an error if the server is shutting down.
func (m *Manager) exclusively(f func(w *keyspace.Worker)) error {
	for {
		done := false
		err := m.engine.WithGate(func(w *keyspace.Worker) {
			w.CloseGate()
			defer w.OpenGate()
			done = !m.engine.Conditions.Any(engine.ScriptBusy)
			if done {
				w.ReadClock()
				f(w)
			}
		})
		if err != nil || done {
			return err
		}
		if err := m.sleep(time.Millisecond); err != nil {
			return err
		}
	}
}

// sleep waits for d. It returns an error early if the server is shutting down.
func (m *Manager) sleep(d time.Duration) error {
	select {
	case <-m.ctx.Done():
		return context.Cause(m.ctx)
	case <-time.After(d):
		return nil
	}
}

// add registers t and returns it. If t has no ID, add generates a random one.
func (m *Manager) add(t *task) *task {
	if t.id == "" {
		var random [20]byte
		rand.Read(random[:])
		t.id = hex.EncodeToString(random[:])
	}
	t.slots = cluster.SetOf(t.ranges)
	t.created = time.Now().UnixMilli()
	t.changed, t.progress.timeLeft = t.created, -1
	m.mu.Lock()
	defer m.mu.Unlock()
	// The target reuses the ID when it retries a migration. Replace the task of the earlier attempt, and count the
	// retry.
	m.tasks = slices.DeleteFunc(m.tasks, func(old *task) bool {
		if old.id == t.id {
			t.retries = old.retries + 1
		}
		return old.id == t.id
	})
	m.tasks = append(m.tasks, t)
	return t
}

// overlapping returns an active task that includes any of the given slots, or nil. It skips ignoredTask, which may be
// nil.
func (m *Manager) overlapping(slots *cluster.SlotSet, ignoredTask *task) *task {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.tasks, func(t *task) bool {
		return t != ignoredTask && !t.finished() && t.slots.Overlaps(slots)
	})
	if i < 0 {
		return nil
	}
	return m.tasks[i]
}

// IsMigrating reports whether slot is part of an active migration.
func (m *Manager) IsMigrating(slot int) bool {
	slots := cluster.SetOf([]cluster.Range{{From: slot, To: slot}})
	return m.overlapping(&slots, nil) != nil
}

// failureReason is the reason why a migration failed, in the wording of Redis or Valkey.
type failureReason string

func (r failureReason) Error() string { return string(r) }

// cancelReason is the reason why a migration was canceled by an event such as a user request, a failover or shutdown.
// Unlike a failed migration, a canceled one is not retried.
type cancelReason string

func (d cancelReason) Error() string { return string(d) }

const (
	errCanceled = cancelReason("Cancelled due to user request")
	errDemoted  = cancelReason("Cancelled due to failover: this node is a replica now")
)

// endTask marks t as canceled if err is a cancelReason, and as failed otherwise.
func (m *Manager) endTask(t *task, err error) {
	p := phaseFailed
	if errors.As(err, new(cancelReason)) {
		p = phaseCanceled
	}
	m.setPhase(t, p, err.Error())
}

// cancel cancels the tasks for which matchFn returns true, and returns their number. Once the source has asked the
// target to take ownership, the task can be canceled only on the source, and only if the source has been unable to
// learn the outcome for at least the node timeout. w holds the gate exclusively.
func (m *Manager) cancel(w *keyspace.Worker, matchFn func(t *task) bool) (n int) {
	m.mu.Lock()
	tasks := slices.DeleteFunc(slices.Clone(m.tasks), func(t *task) bool { return t.finished() || !matchFn(t) })
	m.mu.Unlock()
	var list []*task
	for _, t := range tasks {
		cancelable := !t.committed
		if t.committed && t.isExport {
			m.member.Node.Apply(w, func(s *cluster.State) { cancelable = s.ForceExport(t.id) })
		}
		if cancelable {
			list = append(list, t)
		}
	}
	m.mu.Lock()
	for _, j := range m.jobs {
		if slices.Contains(list, j.task) {
			j.cancel(errCanceled)
		}
	}
	m.mu.Unlock()
	for _, t := range list {
		m.endTask(t, errCanceled)
		m.abortImport(w, t.id, errCanceled)
	}
	return len(list)
}

// tick runs the periodic work for slot migrations.
func (m *Manager) tick(w *keyspace.Worker, now time.Time) {
	if m.member.Node == nil {
		return
	}
	w.Enter()
	var stale cluster.SlotSet
	m.member.Node.Read(func(s *cluster.State) { stale = s.Stale() })
	isReplica := m.engine.IsReplica()
	m.pruneTasks()
	m.cancelInvalidExports()
	if len(m.imports) != 0 && now.Sub(m.lastImportCheck) >= time.Second {
		m.lastImportCheck = now
		m.spawn(func() { _ = m.exclusively(m.abortInvalidImports) }) // fails only at shutdown
	}
	if !isReplica && m.announced.numSyncs != m.numSyncs() {
		w.CloseGate()
		m.member.Node.Read(m.notifyReplicas)
		w.OpenGate()
	}
	w.Leave()
	if stale != (cluster.SlotSet{}) && !isReplica && !m.trimming.Swap(true) {
		m.spawn(func() {
			defer m.trimming.Store(false)
			m.trimStaleSlots()
		})
	}
	m.retry(now)
}
