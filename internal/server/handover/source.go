package handover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/cluster"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/resp"
	"vermilion/internal/storage/entry"
)

const (
	copyStep  = 64          // keys that are read under one lock,
	copyBytes = 64 << 10    // or about as many bytes of them
	ahead     = 8 << 10     // commands that are sent before their replies are read, which the sockets have to hold
	patience  = time.Minute // for the target to delete what it has of the slots from before
)

// job is a task at its source. It is a keyspace.Listener that hears of the keys that change meanwhile.
type job struct {
	h      *Handover
	task   *task
	ctx    context.Context
	quit   context.CancelCauseFunc
	answer func(reply []byte) // to the target, if an operator has asked that; or nil
	link   link

	// The goroutine's.
	out        []byte // commands to be sent, of the database db
	keys       int    // in out, and other commands
	unanswered int    // commands that were sent before
	spoke      time.Time
	db         int
	sent       int64 // bytes
	compress   bool
	policy     config.EvictionPolicy

	mu      sync.Mutex // a leaf
	begun   cluster.SlotSet
	changed []map[string]struct{} // names of keys by database, of slots that were begun
}

// start has the slots of a task leave when the jobs before it are done. answer, if not nil, gets the reply then.
func (h *Handover) start(t *task, answer func(reply []byte)) {
	j := &job{h: h, task: t, answer: answer}
	j.ctx, j.quit = context.WithCancelCause(h.ctx)
	h.mu.Lock()
	h.jobs = append(h.jobs, j)
	first := len(h.jobs) == 1
	h.mu.Unlock()
	if first {
		h.run(func() {
			for ; j != nil; j = h.next() {
				j.finish(j.run())
			}
		})
	}
}

// next takes the first job off the list and returns the one behind it, or nil. That is one step under the lock: start
// begins a new goroutine as soon as it finds the list empty.
func (h *Handover) next() *job {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.jobs = slices.Delete(h.jobs, 0, 1); len(h.jobs) == 0 {
		return nil
	}
	return h.jobs[0]
}

// finish notes how a job has ended, and tells the target if that has asked for the slots.
func (j *job) finish(err error) {
	if cause := context.Cause(j.ctx); err != nil && cause != nil {
		err = cause
	}
	reply := resp.Writer{Proto: 2}
	if err != nil {
		j.h.end(j.task, err)
		reply.Error("ERR " + err.Error())
	} else {
		reply.OK()
	}
	if j.answer != nil {
		j.answer(reply.Buf)
	}
	j.quit(nil)
}

// run moves the slots.
func (j *job) run() error {
	if j.ctx.Err() != nil {
		return j.ctx.Err()
	}
	j.h.enter(j.task, connects, "")
	var err error
	if j.link, err = j.h.dial(j.ctx, j.task.target, "target"); err != nil {
		return err
	}
	defer j.link.Close()
	if err := j.announce(); err != nil {
		return err
	}
	if err := j.listen(true); err != nil {
		return err
	}
	defer j.listen(false)
	j.h.enter(j.task, copies, "")
	if j.answer != nil {
		if err := j.sendLibraries(); err != nil {
			return err
		}
	}
	if err := j.copy(); err != nil {
		return err
	}
	j.h.enter(j.task, follows, "")
	if _, err := j.link.offer("CLUSTER", "SYNCSLOTS", "COPIED", j.task.id, j.task.source); err != nil {
		return err
	}
	for _, step := range []func() error{j.follow, j.secure, j.follow, j.handOver} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// announce tells the target what will come. It may have to delete something first.
func (j *job) announce() error {
	for began := time.Now(); ; {
		_, err := j.link.ask(order(j.task.ranges, "BRING", j.task.id, j.task.source)...)
		switch {
		case err == nil:
			return nil
		case strings.HasPrefix(err.Error(), "TRYAGAIN") && time.Since(began) < patience:
		default:
			return fmt.Errorf("the target refuses the slots: %w", explained(err))
		}
		select {
		case <-j.ctx.Done():
			return j.ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// sendLibraries has the target know the functions of this node. It may be a new one that has none, and the clients who
// follow the slots call them. Redis does so, Valkey does not.
func (j *job) sendLibraries() error {
	var payload []byte
	err := j.look(func(*keyspace.Worker) {
		if codes := j.h.scripts.LibraryCodes(); len(codes) != 0 {
			payload = rdb.FunctionPayload(codes, rdb.WriteOptions{Compress: j.compress})
		}
	})
	if err != nil || payload == nil {
		return err
	}
	no, err := j.link.offer("FUNCTION", "RESTORE", string(payload), "REPLACE")
	if no != "" {
		j.h.Log.Warningf("Slot migration %s: the target does not take this node's functions: %v", j.task.id, no)
	}
	return err
}

// listen begins or ends to hear of changes.
func (j *job) listen(on bool) error {
	return j.h.alone(func(*keyspace.Worker) {
		j.changed = make([]map[string]struct{}, j.h.Space.Databases())
		j.compress, j.policy = j.h.Cfg.Rdbcompression, j.h.Cfg.MaxmemoryPolicy
		j.h.Space.Listen(j, on)
	})
}

// quitVain ends the jobs whose slots will not get to their target any more. Inside the gate.
func (h *Handover) quitVain() {
	h.member.Node.Read(func(s *cluster.State) {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, j := range h.jobs {
			t := j.task
			if err := s.Hinders(&t.slots, t.source, t.target); err != nil && !t.given {
				j.quit(decision("Cancelled due to " + err.Error()))
			}
		}
	})
}

// Changed implements keyspace.Listener.
func (j *job) Changed(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, _ bool) {
	slot := w.Space().SlotOf(k)
	if !j.task.slots.Has(slot) {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.begun.Has(slot) {
		j.note(db.Index, k.Name)
	}
}

// note remembers a key that has to be sent, under the lock.
func (j *job) note(db int, name []byte) {
	names := j.changed[db]
	if names == nil {
		names = map[string]struct{}{}
		j.changed[db] = names
	}
	if _, ok := names[string(name)]; !ok {
		names[string(name)] = struct{}{}
	}
}

// The data was replaced. As Valkey and Redis do, the migration ends.
const (
	errFlushed = decision("Data was flushed")
	errSwapped = decision("Databases were swapped")
	errLoaded  = decision("Data was loaded")
)

// Emptied implements keyspace.Listener.
func (j *job) Emptied(*keyspace.Worker, []*keyspace.DB) { j.quit(errFlushed) }

// Swapped implements keyspace.Listener.
func (j *job) Swapped(*keyspace.Worker, *keyspace.DB, *keyspace.DB) { j.quit(errSwapped) }

// Loaded implements keyspace.Listener.
func (j *job) Loaded(*keyspace.Worker) { j.quit(errLoaded) }

// copy sends all keys.
func (j *job) copy() error {
	for i := range j.changed {
		for slot := range cluster.Slots {
			if !j.task.slots.Has(slot) {
				continue
			}
			j.mu.Lock()
			j.begun.Add(slot)
			j.mu.Unlock()
			if err := j.copySlot(i, slot); err != nil {
				return err
			}
		}
	}
	if err := j.flush(); err != nil {
		return err
	}
	return j.settle(0)
}

// copySlot sends the keys that a database has in a slot.
func (j *job) copySlot(db, slot int) error {
	for place, more := uint64(0), true; more; {
		before, delay := j.keys, 0
		err := j.look(func(w *keyspace.Worker) {
			delay = j.h.Cfg.RdbKeySaveDelay
			d, full, at := j.h.Space.DB(db), len(j.out)+copyBytes, 0
			at, place = d.ScanSlots(w, slot, slot, place, copyStep, func(e entry.Entry) {
				if len(j.out) < full {
					j.add(w, d, e)
					return
				}
				j.mu.Lock()
				j.note(db, e.Key())
				j.mu.Unlock()
			})
			more = at == slot
		})
		keys := j.keys - before
		if err == nil && (len(j.out) >= copyBytes || delay > 0) {
			err = j.flush()
		}
		if err == nil && delay > 0 {
			err = j.dawdle(keys)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dawdle takes as long for some keys as rdb-key-save-delay wants, by which tests see a snapshot, or this, half done.
func (j *job) dawdle(keys int) error {
	const step = 10_000 // µs
	for slept := 0; ; slept += step {
		left := 0
		err := j.look(func(*keyspace.Worker) { left = keys*j.h.Cfg.RdbKeySaveDelay - slept })
		if err == nil && left > 0 {
			err = j.flush()
		}
		if err != nil || left <= 0 {
			return err
		}
		time.Sleep(time.Duration(min(left, step)) * time.Microsecond)
	}
}

// look calls f inside the gate, while this node is the master of the slots.
func (j *job) look(f func(w *keyspace.Worker)) error {
	if j.ctx.Err() != nil {
		return j.ctx.Err()
	}
	follows := false
	err := j.h.Look(func(w *keyspace.Worker) {
		if follows = j.h.IsReplica(); !follows {
			w.Now = j.h.Space.Now().UnixMilli()
			f(w)
		}
	})
	if err == nil && follows {
		err = errDemoted
	}
	return err
}

var (
	restoreWord = []byte("RESTORE")
	replaceWord = []byte("REPLACE")
	absttlWord  = []byte("ABSTTL")
	idleWord    = []byte("IDLETIME")
	freqWord    = []byte("FREQ")
)

// add appends the command that makes a key, whose shard is locked.
func (j *job) add(w *keyspace.Worker, db *keyspace.DB, e entry.Entry) {
	j.selectDB(db.Index)
	k, until := w.Space().Key(e.Key()), int64(0)
	if ms, ok := e.Expiry(); ok {
		until = max(ms, 1) // 0 is none
	}
	payload := snapshot.Dump(db.Arena(k), e, rdb.WriteOptions{Compress: j.compress})
	argv := make([][]byte, 0, 8)
	argv = append(argv, restoreWord, k.Name, num.AppendInt(nil, until), payload, replaceWord, absttlWord)
	switch {
	case j.policy&config.EvictLFU != 0:
		argv = append(argv, freqWord, num.AppendInt(nil, int64(w.Frequency(e))))
	case j.policy&config.EvictLRU != 0:
		argv = append(argv, idleWord, num.AppendInt(nil, w.IdleSeconds(e)))
	}
	j.append(argv...)
	if db.Blessed(k) {
		j.append([]byte("BLESS"), []byte("SET"), k.Name, []byte("NO-EVICT"))
	}
}

func (j *job) append(argv ...[]byte) {
	j.out = resp.AppendCommandArgs(j.out, argv)
	j.keys++
}

// selectDB is for what comes next.
func (j *job) selectDB(db int) {
	if j.db != db {
		j.db = db
		j.append([]byte("SELECT"), num.AppendInt(nil, int64(db)))
	}
}

// flush sends what there is, so that the target always has something to do. If there was nothing for a while, it sends
// a word, by which both sides know that the other one is still there.
func (j *job) flush() error {
	if j.keys == 0 && time.Since(j.spoke) > time.Second {
		j.append([]byte("PING"))
		j.sent -= int64(len(j.out)) // which is no key
	}
	if j.keys == 0 {
		return nil
	}
	j.spoke = time.Now()
	if err := j.link.Send(j.out); err != nil {
		return j.link.explained(err)
	}
	j.sent += int64(len(j.out))
	j.unanswered += j.keys
	j.out, j.keys = j.out[:0], 0
	if cap(j.out) > 16*copyBytes { // there was a large value
		j.out = nil
	}
	return j.settle(ahead)
}

// settle waits until the target has done what was sent, but for the last commands.
func (j *job) settle(but int) error {
	if j.unanswered <= but {
		return nil
	}
	for ; j.unanswered > but; j.unanswered-- {
		_, err := j.link.receive()
		if no := refusal(""); errors.As(err, &no) {
			return fmt.Errorf("the target can't take a key: %w", err)
		} else if err != nil {
			return err
		}
	}
	j.h.mu.Lock()
	j.task.heard = time.Now().UnixMilli()
	j.h.mu.Unlock()
	return nil
}

// sendChanges sends the keys that have changed since the last time, and returns how many bytes they took.
func (j *job) sendChanges() (int64, error) {
	j.mu.Lock()
	changed := j.changed
	j.changed = make([]map[string]struct{}, len(changed))
	j.mu.Unlock()
	before := j.sent
	for db, names := range changed {
		for name := range names {
			if err := j.look(func(w *keyspace.Worker) { j.addNamed(w, j.h.Space.DB(db), []byte(name)) }); err != nil {
				return 0, err
			}
			if len(j.out) >= copyBytes {
				if err := j.flush(); err != nil {
					return 0, err
				}
			}
		}
	}
	if err := j.flush(); err != nil {
		return 0, err
	}
	return j.sent - before, j.settle(0)
}

// addNamed appends what makes the target have a key as it is here.
func (j *job) addNamed(w *keyspace.Worker, db *keyspace.DB, name []byte) {
	k := j.h.Space.Key(name)
	w.Lock(db, []keyspace.Key{k})
	defer w.Unlock()
	if e := db.Peek(k); !e.IsNil() {
		j.add(w, db, e)
		return
	}
	j.selectDB(db.Index)
	j.append([]byte("DEL"), name)
}

// follow sends what has changed, until little is left.
func (j *job) follow() error {
	most, allowed := int64(0), time.Duration(0)
	err := j.look(func(*keyspace.Worker) {
		most = int64(j.h.Cfg.ClusterSlotMigrationHandoffMaxLagBytes)
		allowed = time.Duration(j.h.Cfg.ClusterSlotMigrationSyncBufferDrainTimeout) * time.Millisecond
	})
	for began := time.Now(); err == nil; {
		var sent int64
		if sent, err = j.sendChanges(); err != nil {
			return err
		}
		j.h.mu.Lock()
		j.task.waiting = sent
		j.h.mu.Unlock()
		held := false
		if err = j.look(func(*keyspace.Worker) { held = j.h.Debug.SlotsFollow }); err == nil && sent <= most && !held {
			return nil
		}
		if held {
			time.Sleep(10 * time.Millisecond)
			began = time.Now()
		}
		if time.Since(began) > allowed {
			return reason("Sync buffer drain timeout: keys change faster than they can be sent")
		}
	}
	return err
}

// secure waits until what was sent is also on the target's disk, if it has an append-only file, and on one of its
// replicas: here it will be deleted.
func (j *job) secure() error {
	const most = "10000"                              // ms
	_, err := j.link.offer("WAITAOF", "1", "0", most) // it refuses if it has no such file
	if err == nil {
		err = j.replicated(most)
	}
	return err
}

// replicated waits for a replica of the target, if there is one, but no longer than so many milliseconds.
func (j *job) replicated(most string) error {
	has := false
	err := j.look(func(*keyspace.Worker) {
		j.h.member.Node.Read(func(s *cluster.State) { has = s.HasReplicas(j.task.target) })
	})
	if err != nil || !has {
		return err
	}
	n, err := j.link.ask("WAIT", "1", most)
	if err == nil && n.Int == 0 {
		j.h.Log.Warningf("Slot migration %s: no replica of the target has all keys after %s ms", j.task.id, most)
	}
	return err
}
