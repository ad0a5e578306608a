package slotmigration

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/observe/infotext"
)

// phase is how far a task is.
type phase uint8

const (
	waits phase = iota
	connects
	copies
	follows
	hands
	grants
	succeeded
	failed
	cancelled
)

// phaseNames are the names that Redis and Valkey have for the phases; of the source, where both ends have their own.
var phaseNames = [...]struct{ redis, valkey string }{
	waits: {"none", "connecting"}, connects: {"connecting", "connecting"},
	copies: {"send-bulk-and-stream", "snapshotting"}, follows: {"send-stream", "waiting-to-pause"},
	hands: {"handoff", "failover-paused"}, grants: {"stream-eof", "failover-granted"},
	succeeded: {"completed", "success"}, failed: {"failed", "failed"}, cancelled: {"canceled", "cancelled"},
}

// state is the name of the phase. To Valkey only its user can cancel a task.
func (t *task) state() (redis, valkey string) {
	switch {
	case t.phase == copies && !t.leaves:
		return "accumulate-buffer", "receiving-snapshot"
	case t.phase == follows && !t.leaves:
		return "wait-stream-eof", "waiting-for-paused"
	case t.phase == cancelled && t.problem != errCancelled.Error():
		return phaseNames[cancelled].redis, phaseNames[failed].valkey
	}
	return phaseNames[t.phase].redis, phaseNames[t.phase].valkey
}

// task is a set of slots on its way, as this node knows it. The first fields never change, the others are guarded by
// Handover.mu. given changes only with the gate closed, too.
type task struct {
	id             string
	ranges         []cluster.Range
	slots          cluster.SlotSet
	source, target string // node IDs
	leaves         bool   // this node is the source
	wanted         bool   // an operator wants it here: it begins anew after a failure

	phase                            phase
	given                            bool   // it cannot be cancelled: the slots were offered or accepted
	asks                             bool   // the source was asked for the slots and has not replied
	problem                          string // why it has failed
	retries                          int
	created, started, changed, ended int64 // Unix ms; 0: not yet
	heard                            int64 // when the other side has said something, Unix ms
	paused                           int64 // for how many ms clients of the source could not write
	waiting                          int64 // bytes of the stream that the source has not sent yet
	progress                         progress
}

// progress is how much of a migration is done.
type progress struct {
	keysTotal, keysSent int64 // of the snapshots
	bytesSent           int64 // of the snapshots and the stream
	timeLeft            int64 // an estimate in ms; -1: unknown
}

// command returns the command by which the source tells the target.
func (p progress) command() []string {
	words := order(nil, "PROGRESS")
	for _, n := range p.numbers() {
		words = append(words, strconv.FormatInt(n.value, 10))
	}
	return words
}

func (p progress) numbers() []number {
	return []number{
		{"keys_total", p.keysTotal}, {"keys_sent", p.keysSent}, {"bytes_sent", p.bytesSent},
		{"time_left_ms", p.timeLeft},
	}
}

// update calls f, which changes a task, under the lock.
func (h *Handover) update(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (t *task) over() bool { return t.phase >= succeeded && !(t.wanted && t.phase == failed) }

// enter notes that a task has got further. What is over remains so.
func (h *Handover) enter(t *task, p phase, problem string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t.over() && !(t.phase == failed && p == cancelled) {
		return
	}
	now := time.Now().UnixMilli()
	t.phase, t.changed = p, now
	if t.started == 0 && p > waits {
		t.started = now
	}
	if problem != "" {
		t.problem = problem
	}
	switch p {
	case succeeded:
		t.problem = ""
		h.Log.Noticef("Slot migration %s is complete: slots %s are served by node %s.", t.id, t.text(), t.target)
	case failed, cancelled:
		h.Log.Warningf("Slot migration %s has ended, slots %s stay with node %s: %s", t.id, t.text(), t.source, problem)
	}
	if p >= succeeded {
		t.ended, t.progress.timeLeft = now, 0
	}
}

// forgetOld drops the oldest tasks that are over. Inside the gate.
func (h *Handover) forgetOld() {
	most, over := h.Cfg.ClusterSlotMigrationMaxArchivedTasks, 0
	if h.Cfg.Compatibility == config.ValkeyCompatible {
		most = h.Cfg.ClusterSlotMigrationLogMaxLen
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := len(h.tasks) - 1; i >= 0; i-- {
		if h.tasks[i].over() {
			over++
			if over > most {
				h.tasks = slices.Delete(h.tasks, i, i+1)
			}
		}
	}
}

// text are the ranges of slots as both kinds of servers show them.
func (t *task) text() string {
	words := make([]string, len(t.ranges))
	for i, r := range t.ranges {
		words[i] = fmt.Sprintf("%d-%d", r.From, r.To)
	}
	return strings.Join(words, " ")
}

// find is the task of an ID, or nil; under the lock.
func (h *Handover) find(id string) *task {
	if i := slices.IndexFunc(h.tasks, func(t *task) bool { return t.id == id }); i >= 0 {
		return h.tasks[i]
	}
	return nil
}

// listed are the tasks in the order in which they are shown: those that go on, then the others, the newest first.
func (h *Handover) listed() (list []*task) {
	for _, over := range []bool{false, true} {
		for i := range h.tasks {
			t := h.tasks[i]
			if over {
				t = h.tasks[len(h.tasks)-1-i]
			}
			if t.over() == over {
				list = append(list, t)
			}
		}
	}
	return list
}

// Inform implements member.Migrations: as Redis does, it tells whether slots are on their way, and whether keys are
// being deleted that don't count any more.
func (h *Handover) Inform(i *infotext.Writer, s *cluster.State) {
	h.mu.Lock()
	defer h.mu.Unlock()
	active, stale := 0, s.Hidden()
	for _, t := range h.tasks {
		if !t.over() {
			active++
			stale.RemoveAll(&t.slots)
		}
	}
	i.Num("cluster_slot_migration_active_tasks", int64(active))
	i.Num("cluster_slot_migration_active_trim_running", infotext.Flag(stale != cluster.SlotSet{}))
	h.sweeps.inform(i)
}

// show replies a task as Redis does.
func (t *task) show(c *command.Ctx) {
	operation := "import"
	if t.leaves {
		operation = "migrate"
	}
	state, _ := t.state()
	c.Map(16)
	for _, pair := range [][2]string{
		{"id", t.id}, {"slots", t.text()}, {"source", t.source}, {"dest", t.target}, {"operation", operation},
		{"state", state}, {"last_error", t.problem},
	} {
		c.BulkString(pair[0])
		c.BulkString(pair[1])
	}
	showNumbers(c, []number{
		{"retries", int64(t.retries)}, {"create_time", t.created}, {"start_time", t.started}, {"end_time", t.ended},
		{"write_pause_ms", t.paused},
	})
	showNumbers(c, t.progress.numbers())
}

type number struct {
	name  string
	value int64
}

func showNumbers(c *command.Ctx, list []number) {
	for _, n := range list {
		c.BulkString(n.name)
		c.Int(n.value)
	}
}

// showAsJob replies a task as Valkey does.
func (t *task) showAsJob(c *command.Ctx) {
	operation := "IMPORT"
	if t.leaves {
		operation = "EXPORT"
	}
	c.Map(16)
	words := func(pairs ...string) {
		for _, word := range pairs {
			c.BulkString(word)
		}
	}
	words("name", t.id, "operation", operation, "slot_ranges", t.text(), "target_node", t.target,
		"source_node", t.source)
	showNumbers(c, []number{
		{"create_time", t.created / 1000}, {"last_update_time", t.changed / 1000}, {"last_ack_time", t.heard / 1000},
	})
	_, state := t.state()
	words("state", state, "message", t.problem)
	showNumbers(c, []number{{"cow_size", 0}, {"remaining_repl_size", t.waiting}})
	showNumbers(c, t.progress.numbers())
}
