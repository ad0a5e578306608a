package migrate

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
)

// flush sends the queued changes and saves the checkpoint, unless the stream is inside a transaction.
func (f *follower) flush() error {
	if f.inTx {
		return nil
	}
	return f.send()
}

// flushEarlier is like flush for the changes before the current command, but splits a transaction if necessary. A
// command that affects whole databases needs the target to be up to date.
func (f *follower) flushEarlier() error {
	f.checkpoint.Offset, f.checkpoint.DB = f.cmdStart, f.db
	return f.send()
}

// send sends the queued changes and saves the checkpoint.
func (f *follower) send() error {
	if f.checkpoint.Offset == f.saved {
		return nil
	}
	if f.link != nil {
		f.checkpoint.ID, _ = f.link.position()
	}
	if !f.target.isCluster() && f.queues[0] == nil {
		f.queues[0], f.order = &slotQueue{}, []int{0} // send an empty transaction, which only saves the checkpoint
	}
	for len(f.order) > 0 {
		batches := make([]*batch, len(f.order))
		reqs := make([]*request, len(f.order))
		for i, slot := range f.order {
			batches[i] = f.newBatch(slot, f.queues[slot])
			reqs[i] = &batches[i].request
		}
		if err := f.target.do(0, reqs...); err != nil {
			return err
		}
		f.report.changes.Add(int64(f.count))
		clear(f.queues)
		f.order = f.order[:0]
		f.bytes = 0
		f.count = 0
		for _, b := range batches {
			f.acked[b.marker.key] = b.marker.value
			if err := f.handleRejections(b); err != nil {
				return err
			}
		}
	}
	if f.target.isCluster() || f.checkpoint.Problems != f.report.problemCount() {
		if err := f.saveCheckpoint(); err != nil {
			return err
		}
	}
	f.saved = f.checkpoint.Offset
	if f.link != nil {
		f.link.setApplied(f.saved)
		if f.ackRequested {
			f.ackRequested = false
			f.link.ack()
		}
	}
	return nil
}

// saveCheckpoint writes the global checkpoint outside any transaction.
func (f *follower) saveCheckpoint() error {
	f.checkpoint.Problems = f.report.problemCount()
	key, value := f.state.checkpoint(), f.checkpoint.String()
	_, err := f.target.run(0, key, "SET", key, value)
	f.acked[key] = value
	return err
}

// verifyTarget returns an error if another process has taken over the migration or the target has lost acknowledged
// writes. Writes are lost when a server restarts from older data or fails over to a lagging replica.
//
// A standalone target reverts its checkpoint together with its data, so the migration can resume from that checkpoint.
// In a cluster, only one master has lost writes and the others are ahead of it, so the copy must start over.
func (f *follower) verifyTarget() error {
	f.target.verify = nil
	defer func() { f.target.verify = f.verifyTarget }()
	keys := slices.Collect(maps.Keys(f.acked))
	reqs := make([]*request, len(keys))
	for i, key := range keys {
		reqs[i] = f.target.command(key, "GET", key)
	}
	if err := f.target.do(0, reqs...); err != nil {
		return err
	}
	lost := false
	for i, key := range keys {
		now := reqs[i].replies[0].Str
		if p, ok := parseCheckpoint(now); ok && p.Owner != f.checkpoint.Owner {
			return errTakenOver
		}
		lost = lost || parseSeq(now) < parseSeq(f.acked[key])
	}
	if !lost {
		return nil
	}
	if f.target.isCluster() {
		f.checkpoint.Copied = false
		if err := f.saveCheckpoint(); err != nil {
			return err
		}
	}
	return errRestarted
}

// batch is a slotQueue encoded as a transaction.
type batch struct {
	request
	queue *slotQueue
	// for each command of the transaction, its index in queue.changes, or -1 if newBatch added it (such as MULTI)
	changeIndexes []int
}

// newBatch encodes a queue as a transaction. The transaction starts and ends in database 0, which holds the checkpoint
// keys.
func (f *follower) newBatch(slot int, l *slotQueue) *batch {
	b := &batch{queue: l}
	add := func(change int, text []byte) {
		b.text = append(b.text, text...)
		b.changeIndexes = append(b.changeIndexes, change)
		b.n++
	}
	add(-1, resp.AppendCommand(nil, "MULTI"))
	db, at := 0, 0
	for i, c := range l.changes {
		if c.db != db {
			db = c.db
			add(-1, resp.AppendCommand(nil, "SELECT", strconv.Itoa(db)))
		}
		add(i, l.text[at:at+c.size])
		b.keepReplies = b.keepReplies || c.mayCreatePath || c.check != nil
		at += c.size
	}
	if db != 0 {
		add(-1, resp.AppendCommand(nil, "SELECT", "0"))
	}
	f.checkpoint.Seq++
	f.checkpoint.Problems = f.report.problemCount()
	b.slot, b.marker = slot, &marker{f.state.checkpoint(), f.checkpoint.String()}
	if f.target.isCluster() {
		b.marker = &marker{f.state.slot(slot),
			fmt.Sprint(f.checkpoint.Copy, " ", f.checkpoint.Offset, " ", f.checkpoint.Seq)}
	}
	add(-1, resp.AppendCommand(nil, "SET", b.marker.key, b.marker.value))
	add(-1, resp.AppendCommand(nil, "EXEC"))
	return b
}

// handleRejections marks the keys of rejected changes as dirty, so that they are copied again at the end. If a
// rejection aborted the whole transaction, the other changes are queued again.
func (f *follower) handleRejections(b *batch) (err error) {
	failed := map[int]string{}
	aborted := ""
	doubtful := map[string]bool{}
	entry := func(reply int, v resp.Value) {
		text, rejected := findError(v)
		i := b.changeIndexes[reply]
		if i >= 0 && b.queue.changes[i].check != nil && v.Str != "QUEUED" {
			c := b.queue.changes[i]
			for _, key := range c.check.written {
				entry := dirtyEntry(c.srcDB, []byte(key))
				doubtful[entry] = doubtful[entry] || !c.check.passes(v)
			}
		}
		switch {
		case rejected:
			failed[i] = text
		case i >= 0 && b.queue.changes[i].mayCreatePath && matchedNothing(v):
			failed[i] = "the path does not exist in the target"
		}
	}
	for i, v := range b.replies {
		switch {
		case b.replyIndexes[i] < b.n-1:
			entry(b.replyIndexes[i], v)
		case v.IsError():
			aborted = v.Str
		default:
			for j, e := range v.Elems {
				entry(j+1, e)
			}
		}
	}
	if text, addedFailed := failed[-1]; addedFailed || (aborted != "" && len(failed) == 0) {
		return fmt.Errorf("the target rejected a transaction: %s%s", text, aborted)
	}
	if aborted == "" { // otherwise the keys stay in the dirty set
		defer func() { err = cmp.Or(err, f.settleChecks(doubtful)) }()
	}
	if len(failed) == 0 {
		return nil
	}
	savedDB, at := f.db, 0
	defer func() { f.db = savedDB }()
	for i, c := range b.queue.changes {
		text := b.queue.text[at : at+c.size]
		at += c.size
		reason, bad := failed[i]
		if !bad && aborted == "" {
			continue
		}
		args, err := aof.NewReader(bytes.NewReader(text), 0).Next()
		if err != nil {
			return err
		}
		f.db = c.srcDB
		if !bad {
			f.add(b.slot, c.db, args)
			continue
		}
		row := rowOf(args)
		keys := keysOf(row, args, nil)
		if len(keys) == 0 { // it is not known which keys to copy again
			f.report.problem("%s: %s", args[0], reason)
			continue
		}
		key := args[keys[0].Pos]
		if bytes.HasPrefix(key, []byte(stateKeyPrefix)) {
			return fmt.Errorf("the target rejected %s %s: %s", args[0], key, reason)
		}
		f.report.notice("%s %.100q: %s; the key will be copied again", args[0], key, reason)
		f.markDirty(row, args)
	}
	return nil
}
