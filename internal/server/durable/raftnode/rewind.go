package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/durable/raftrewind"
	"vermilion/internal/server/engine/changelog"
)

// rewinding is a rewind in progress, or one that has failed and whose dataset has not been replaced yet.
type rewinding struct {
	*raftrewind.Rewind
	cancel context.CancelFunc
}

// rewind performs raftgroup.TaskRewind, and calls done with its result. unconfirmed are the last batches of the tenure.
func (m *member) rewind(offset int64, unconfirmed []raftgroup.Batch, done func(offset int64, err error)) {
	g := m.group
	began := time.Now()
	r, err := g.beginRewind(m.ctx, offset, unconfirmed)
	if err != nil {
		done(0, err)
		return
	}
	ctx, cancel := context.WithCancel(m.ctx)
	current := &rewinding{r, cancel}
	g.rewinding.Store(current)
	done(0, nil)
	m.spawn(func() {
		defer cancel()
		s := g.Status()
		replaced, err := r.Run(ctx, raftbus.Target{Address: s.Leader, ID: s.LeaderID})
		m.do(func(n *raftgroup.Node) {
			if ctx.Err() != nil { // the dataset is being replaced
				return
			}
			if err == nil {
				g.rewinding.CompareAndSwap(current, nil)
				g.log.Noticef("Fetched %d keys from the leader: %.3f seconds", replaced, time.Since(began).Seconds())
			}
			n.RewindDone(err)
		})
	})
}

// beginRewind takes the replication stream back to an offset, or returns the reason for a reload.
func (g *Group) beginRewind(
	ctx context.Context, offset int64, unconfirmed []raftgroup.Batch,
) (*raftrewind.Rewind, error) {
	tail, err := lostCommands(unconfirmed, offset, g.changes.Offsets().Stream)
	if err != nil {
		return nil, err
	}
	w := g.worker
	g.engine.CloseGateBetweenScripts(w, ctx)
	defer w.OpenAndLeave()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case g.verifier.Assessment.IsDisputed(): // a reload keeps the evidence
		return nil, errors.New("the group's data is in dispute")
	case g.indexes.SkipsKeys():
		return nil, errors.New("an index with SKIPINITIALSCAN depends on which keys have been written")
	}
	r, err := g.rewinds.Begin(w, tail)
	if err != nil {
		return nil, err
	}
	g.retireDataset()
	g.closeCursors() // they may hold documents of the lost writes
	g.changes.Truncate(offset)
	return r, nil
}

// lostCommands returns the commands of the batches between two replication offsets. It returns an error if they have
// changed any other state.
func lostCommands(batches []raftgroup.Batch, from, to int64) (commands [][]byte, err error) {
	missing := to - from
	for _, b := range batches {
		for rest := b.Data; len(rest) != 0 && b.Offset > from; {
			var r changelog.Record
			if r, rest, err = changelog.CutRecord(rest); err != nil {
				return nil, err
			}
			switch r.Kind {
			case changelog.Commands:
				commands = append(commands, r.Data)
				missing -= int64(len(r.Data))
			case digestKind, raftrewind.RecordKind, changelog.Receipts:
			default:
				return nil, fmt.Errorf("the writes include a change of the %s", r.Kind)
			}
		}
	}
	if missing != 0 {
		return nil, fmt.Errorf("the writes between the offsets %d and %d are not known", from, to)
	}
	return commands, nil
}

// applyValues applies a record of the kind raftrewind.RecordKind.
func (g *Group) applyValues(ctx context.Context, data []byte) {
	r := g.rewinding.Load()
	if r == nil {
		return
	}
	w := g.worker
	g.engine.CloseGateBetweenScripts(w, ctx)
	defer w.OpenAndLeave()
	if ctx.Err() != nil { // the commands before it may not have run
		return
	}
	g.disconnectWaiters() // an invalidation would name the keys of the lost writes
	r.ApplyRecord(w, data)
}

// cancelRewind is called before the dataset is replaced.
func (g *Group) cancelRewind() {
	if r := g.rewinding.Swap(nil); r != nil {
		r.cancel()
	}
}

// rewindHost implements raftrewind.Host.
type rewindHost struct{ verifyHost }

// Holders implements raftrewind.Host.
func (h rewindHost) Holders() []uint64 { return h.verifier.Assessment.Holders() }

// AddHolders implements raftrewind.Host.
func (h rewindHost) AddHolders(ids []uint64) { h.verifier.Assessment.AddHolders(ids) }
