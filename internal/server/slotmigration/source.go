package slotmigration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/server/engine"
)

const (
	copyStep       = 64          // keys that are read under one lock
	chunkBytes     = 64 << 10    // that are collected before they are sent
	maxWrite       = 1 << 20     // bytes that have to be written within the link's timeout
	maxUnanswered  = 64          // PINGs, one after each chunk, that are sent before a reply is read
	patience       = time.Minute // for the target to delete what it has of the slots from before
	progressPeriod = 200 * time.Millisecond
)

// job is a task at its source. It is a keyspace.Listener that hears when the data is replaced.
type job struct {
	h      *Handover
	task   *task
	ctx    context.Context
	quit   context.CancelCauseFunc
	answer func(reply []byte) // to the target, if an operator has asked that; or nil

	// The goroutine's.
	link       link
	stream     slotStream
	snapshot   *keyspace.SlotSnapshot
	spare      []byte    // the buffer that was sent last
	unanswered int       // PINGs
	began      time.Time // the snapshot
	spoke      time.Time // when something was sent last
	reported   time.Time // when the progress was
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
	h.jobs = slices.Delete(h.jobs, 0, 1)
	if len(h.jobs) == 0 {
		return nil
	}
	return h.jobs[0]
}

// finish notes how a job has ended, and tells the target if that has asked for the slots.
func (j *job) finish(err error) {
	if cause := context.Cause(j.ctx); err != nil && cause != nil && !j.task.given {
		err = cause
	}
	reply := resp.Writer{Proto: 2}
	if err != nil {
		j.h.end(j.task, err)
		reply.Error("ERR " + err.Error())
	} else {
		j.h.enter(j.task, succeeded, "")
		reply.OK()
	}
	if j.answer != nil {
		j.answer(reply.Buf)
	}
	j.quit(nil)
}

// run moves the slots.
func (j *job) run() error {
	if j.task.given { // see resumeExport
		return j.resolve(reason("The source has restarted or was replaced"))
	}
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
	if err := j.h.alone(j.attach); err != nil {
		return err
	}
	defer j.h.alone(j.detach)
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
	if _, err := j.link.ask("CLUSTER", "SYNCSLOTS", "COPIED", j.task.id, j.task.source); err != nil {
		return err
	}
	if err := j.catchUp(); err != nil {
		return err
	}
	if _, err := j.link.ask("CLUSTER", "SYNCSLOTS", "SECURE", j.task.id, j.task.source); err != nil {
		return fmt.Errorf("the target can't secure the keys: %w", err)
	}
	return j.cutOver()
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
			payload = rdb.FunctionPayload(codes, rdb.WriteOptions{Compress: j.h.Cfg.Rdbcompression})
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

// attach connects the job to the data and to the log of changes. The gate is closed.
func (j *job) attach(*keyspace.Worker) {
	h := j.h
	j.stream = slotStream{cfg: h.Cfg, commands: h.Commands, copying: -1, overflow: func() { j.quit(errOverflow) }}
	j.snapshot = h.Space.NewSlotSnapshot(j.stream.addKey)
	h.Changes.SetTap(j.stream.addCommand)
	h.Space.Listen(j, true)
	keys := 0
	for slot := range j.task.slots.All() {
		keys += h.Space.SlotLen(slot)
	}
	j.began = time.Now()
	h.update(func() { j.task.progress.keysTotal = int64(keys) })
}

// detach undoes attach. The gate is closed.
func (j *job) detach(*keyspace.Worker) {
	j.snapshot.Close()
	j.h.Changes.SetTap(nil)
	j.h.Space.Listen(j, false)
}

const errOverflow = reason("The changes that wait for the target exceed client-output-buffer-limit for replicas")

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
func (j *job) Changed(*keyspace.Worker, *keyspace.DB, keyspace.Key, bool) {}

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

// copy sends the snapshots of all slots.
func (j *job) copy() error {
	for slot := range j.task.slots.All() {
		if err := j.copySlot(slot); err != nil {
			return err
		}
	}
	j.reported = time.Time{}
	if _, err := j.send(); err != nil {
		return err
	}
	return j.awaitReplies(0)
}

// copySlot takes the snapshot of a slot, and sends what has been collected whenever that is enough.
func (j *job) copySlot(slot int) error {
	for begun, done := false, false; !done; {
		_, before := j.stream.size()
		delay := 0
		err := j.look(func(w *keyspace.Worker) {
			delay = j.h.Cfg.RdbKeySaveDelay
			if !begun && j.h.Conditions.Any(engine.IsBusy) { // a script has changed keys and not yet logged that
				return
			}
			w.LockSlot(slot)
			defer w.Unlock()
			if !begun {
				j.snapshot.Begin(slot)
				j.stream.beginSlot(slot)
				begun = true
			}
			done = j.snapshot.Step(w, copyStep)
			if done {
				j.stream.endSlot()
			}
		})
		if err == nil && !begun {
			err = j.h.rest(time.Millisecond)
		}
		bytes, keys := j.stream.size()
		if err == nil && (bytes >= chunkBytes || !begun) {
			_, err = j.send()
		}
		if err == nil && delay > 0 {
			err = j.dawdle(int(keys - before))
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
			_, err = j.send()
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
		follows = j.h.IsReplica()
		if !follows {
			w.Now = j.h.Space.Now().UnixMilli()
			f(w)
		}
	})
	if err == nil && follows {
		err = errDemoted
	}
	return err
}

// send sends what has been collected, and returns its size. If there was nothing for a second it sends a PING, by which
// both sides know that the other one is still there.
func (j *job) send() (bytes int64, err error) {
	text, keys := j.stream.take(j.spare)
	j.spare, bytes = text, int64(len(text))
	if bytes == 0 && time.Since(j.spoke) < time.Second && !j.reported.IsZero() {
		return 0, nil
	}
	j.spoke = time.Now()
	p := j.noteProgress(keys, bytes)
	if j.spoke.Sub(j.reported) >= progressPeriod && j.link.Until.IsZero() {
		j.reported = j.spoke
		text = resp.AppendCommand(text, p.command()...)
	}
	text = resp.AppendCommand(text, "PING")
	j.unanswered++
	j.spare = text
	if cap(text) > maxWrite { // there was a large value
		j.spare = nil
	}
	for part := range slices.Chunk(text, maxWrite) {
		if err := j.link.Send(part); err != nil {
			return 0, j.link.explained(err)
		}
	}
	return bytes, j.awaitReplies(maxUnanswered)
}

// noteProgress updates and returns the progress of the task. keys were copied in all, and bytes more are being sent.
func (j *job) noteProgress(keys, bytes int64) progress {
	j.h.mu.Lock()
	defer j.h.mu.Unlock()
	p := &j.task.progress
	p.keysSent, p.keysTotal = keys, max(p.keysTotal, keys)
	p.bytesSent += bytes
	if keys != 0 {
		perKey := float64(time.Since(j.began).Milliseconds()) / float64(keys)
		p.timeLeft = int64(perKey * float64(p.keysTotal-keys))
	}
	return *p
}

// awaitReplies waits until the target has applied all chunks but the last ones.
func (j *job) awaitReplies(but int) error {
	for j.unanswered > but {
		reply, err := j.link.receive()
		if errors.As(err, new(refusal)) {
			return fmt.Errorf("the target can't take a key: %w", err)
		} else if err != nil {
			return err
		}
		if reply.Str == "PONG" {
			j.unanswered--
			j.h.update(func() { j.task.heard = time.Now().UnixMilli() })
		}
	}
	return nil
}

// catchUp sends the stream until the target is close enough for writes to be paused.
func (j *job) catchUp() error {
	for began := time.Now(); ; {
		if _, err := j.send(); err != nil {
			return err
		}
		if err := j.awaitReplies(0); err != nil {
			return err
		}
		lag, _ := j.stream.size()
		j.h.update(func() { j.task.waiting = int64(lag) })
		var held, near, late bool
		err := j.look(func(*keyspace.Worker) {
			cfg := j.h.Cfg
			held, near = j.h.Debug.SlotsFollow, int64(lag) <= int64(cfg.ClusterSlotMigrationHandoffMaxLagBytes)
			late = time.Since(began).Milliseconds() > cfg.ClusterSlotMigrationSyncBufferDrainTimeout
		})
		switch {
		case err != nil:
			return err
		case held:
			time.Sleep(10 * time.Millisecond)
			began = time.Now()
		case near:
			return nil
		case late:
			return reason("Sync buffer drain timeout: keys change faster than they can be sent")
		}
	}
}
