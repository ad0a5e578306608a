package raftrewind

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types/timeseries"
)

// maxRounds is the number of requests after which a node gives up, because the doubt spreads as fast as it is removed.
const maxRounds = 5

// A Rewind tracks the doubtful keys of a deposed leader. It is safe for concurrent use.
type Rewind struct {
	service *Service

	mu       sync.Mutex // taken after the gate
	doubtful doubtfulKeys
	replaced int   // the number of keys that have been replaced
	err      error // why the dataset has to be reloaded
}

// Begin returns the Rewind for the RESP-encoded commands of a lost tail, or the reason why the dataset has to be
// reloaded. The caller must pass it the rest of the log, and call Run. w must hold the gate exclusively.
func (s *Service) Begin(w *keyspace.Worker, tail [][]byte) (*Rewind, error) {
	r := &Rewind{service: s, doubtful: doubtfulKeys{names: map[string]struct{}{}}}
	for _, commands := range tail {
		if err := r.doubtful.addLost(commands); err != nil {
			return nil, err
		}
	}
	return r, checkLinks(w)
}

// checkLinks returns an error if the dataset has had a compaction rule, through which a command uses keys that it does
// not name; see cmdtable.FollowsLinks. w must hold the gate exclusively.
func checkLinks(w *keyspace.Worker) (err error) {
	space := w.Space()
	for i := range space.Databases() {
		for stripe := range space.Stripes() {
			space.DB(i).ReadIndex(w, stripe, entry.TimeSeries, func(ix object.Index) {
				if ix.(*timeseries.Index).HasSeenLinks() {
					err = errors.New("the dataset has had time series with compaction rules")
				}
			})
		}
	}
	return err
}

// Skips is called with each command of the log, and reports whether the node must not run it. row is nil for an unknown
// command.
func (r *Rewind) Skips(row *cmdtable.Row, argv [][]byte) bool {
	if row != nil && changesNothing(row, argv) { // even after an error, a transaction has to end
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	isDoubtful := false
	if r.err == nil && len(r.doubtful.names) != 0 {
		isDoubtful, r.err = r.doubtful.spread(row, argv)
	}
	return isDoubtful || r.err != nil
}

// ApplyRecord is called with each record of the kind RecordKind, whichever node has asked for it. It replaces the
// doubtful keys among those of the record. w must hold the gate exclusively.
func (r *Rewind) ApplyRecord(w *keyspace.Worker, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err == nil && len(r.doubtful.names) != 0 {
		r.err = r.replaceKeys(w, data)
	}
}

func (r *Rewind) replaceKeys(w *keyspace.Worker, data []byte) error {
	var values record
	if err := json.Unmarshal(data, &values); err != nil {
		return fmt.Errorf("decoding the leader's values: %w", err)
	}
	defer w.Unlock() // compresses the new values, and counts their memory
	w.NoEvents = true
	defer func() { w.NoEvents = false }()
	dbs := usedDatabases(w.Space())
	for _, k := range values.Keys {
		if !r.doubtful.has(k.Name) {
			continue
		}
		r.service.host.AddHolders(values.Holders)
		if err := replaceKey(r.service.engine, w, dbs, k); err != nil {
			return err
		}
		r.doubtful.remove(k.Name)
		r.replaced++
	}
	if len(r.doubtful.names) != 0 {
		return nil
	}
	return checkLinks(w) // a rule may have arrived in the log or in a record
}

// Run asks the leader for the doubtful keys until there are none, and returns the number of keys that it has replaced.
// The dataset is then as the log says. After an error, it has to be reloaded.
func (r *Rewind) Run(ctx context.Context, leader raftbus.Target) (replaced int, err error) {
	for round := 0; ; round++ {
		names, replaced, err := r.progress()
		switch {
		case err != nil || len(names) == 0:
			return replaced, err
		case round == maxRounds:
			return 0, fmt.Errorf("%d keys are still doubtful after %d requests to the leader", len(names), round)
		}
		offset, err := r.service.request(ctx, leader, names)
		if err != nil {
			return 0, fmt.Errorf("asking the leader for %d keys: %w", len(names), err)
		}
		for r.service.engine.Changes.Offsets().Stream < offset && !r.hasEnded() {
			select {
			case <-ctx.Done():
				return 0, ctx.Err()
			case <-time.After(time.Millisecond):
			}
		}
	}
}

func (r *Rewind) progress() (doubtful [][]byte, replaced int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name := range r.doubtful.names {
		doubtful = append(doubtful, []byte(name))
	}
	return doubtful, r.replaced, r.err
}

func (r *Rewind) hasEnded() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err != nil || len(r.doubtful.names) == 0
}

// request makes the leader log the values of keys, and returns a replication offset after them.
func (s *Service) request(ctx context.Context, leader raftbus.Target, names [][]byte) (offset int64, err error) {
	c, err := s.bus.Dial(ctx, leader, busService, nil)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	if err := c.WriteJSON(names); err != nil {
		return 0, err
	}
	var a answer
	if err := c.ReadJSON(&a); err != nil {
		return 0, err
	}
	if a.Error != "" {
		return 0, errors.New(raftbus.Printable(a.Error))
	}
	return a.Offset, nil
}
