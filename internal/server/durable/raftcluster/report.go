package raftcluster

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/protocol/slottable"
	"vermilion/internal/server/durable/groupstate"
	"vermilion/internal/server/engine"
)

// A report is what a leader tells the other shards. All of it has committed.
type report struct {
	Cluster string
	Shard   slottable.ShardID
	History slottable.History
	Table   *slottable.Table // nil until all nodes of the group have stored a change of the members
	Group   group
	Users   groupstate.Users
	Format  int                 // of the log
	Down    []slottable.ShardID // the shards that do not answer its polls
	// Sums has a checksum for each thing that should be equal on all shards, by its description.
	Sums map[string]uint64
}

// A publication is a report that polls may be answered with.
type publication struct {
	*report                // nil before the first one
	replaced chan struct{} // closed when there is a newer one
}

// keepReport publishes a new report whenever something in it has changed and committed, until the tenure ends.
func (t *tenure) keepReport() {
	var storing storeGoal
	for interval := time.Duration(0); ; {
		select {
		case <-t.ctx.Done():
			return
		case <-t.changed:
		case <-time.After(interval):
		}
		interval = t.timeout / 2
		st, ok := t.publishReport()
		switch {
		case !ok:
		case st.Pending:
			t.note(st, record{Committed: true})
		case !st.Stored && storing.isReached(t.Shard, st.Table):
			t.note(st, record{Stored: true})
		case !st.Stored:
			interval = t.timeout / raftgroup.TicksPerElection
		}
	}
}

// publishReport publishes the current report once it has committed, and returns the state that it shows.
func (t *tenure) publishReport() (st *state, ok bool) {
	current := t.report.Load()
	var next *report
	var awaitCommit func() bool
	t.read(func() {
		if !t.engine.Conditions.Any(engine.ScriptBusy) { // its transaction may have changed users without logging that
			st = t.state.Load()
			next = t.newReport(st, current.report)
			awaitCommit = t.engine.Changes.CommitWaiter()
		}
	})
	if next == nil || next.Group.check() != nil {
		return nil, false
	}
	isNews := !reflect.DeepEqual(next, current.report)
	if (isNews || st.Pending) && !awaitCommit() {
		return nil, false
	}
	if isNews {
		t.report.Store(&publication{next, make(chan struct{})})
		close(current.replaced)
	}
	if next.Table != nil {
		t.contactMembers(next.Table)
	}
	return st, true
}

// note logs what has become known about the table of st, unless there is a newer one.
func (t *tenure) note(st *state, r record) {
	_ = t.update(func(w *keyspace.Worker) error { // fails only when the tenure ends
		if t.state.Load().Table != st.Table {
			return nil
		}
		return t.propose(w, r)
	})
}

// storeGoal is the replication offset that all nodes must have stored to know that a table has committed.
type storeGoal struct {
	table  *slottable.Table
	offset int64
}

// isReached is called again and again after that fact has been logged.
func (g *storeGoal) isReached(s *Shard, table *slottable.Table) bool {
	if g.table != table {
		*g = storeGoal{table, s.engine.Changes.Offsets().Stream}
	}
	status := s.group.Status()
	lags := func(m raftgroup.MemberStatus) bool { return m.ID != 0 && !m.Leader && m.Offset < g.offset }
	return status.Offset >= g.offset && !slices.ContainsFunc(status.Members, lags)
}

// newReport returns the report for a state. previous may be nil. The caller must be inside the gate.
func (s *Shard) newReport(st *state, previous *report) *report {
	self := st.Table.Self
	r := &report{
		Cluster: st.Table.Cluster, Shard: self, History: st.Table.Shards[self].History,
		Group: s.ownGroup(st), Down: st.downShards(), Sums: map[string]uint64{}, Format: s.group.Status().Format,
	}
	if st.mayReveal() {
		r.Table = st.Table
	}
	shared := s.group.Shared
	if previous != nil && maps.Equal(previous.Users.Seen, shared.SeenUserChanges()) {
		r.Users = previous.Users
	} else {
		r.Users = shared.ExportUsers()
	}
	for name, value := range shared.Settings() {
		r.Sums["the setting "+name] = xxh3.HashString(value)
	}
	for _, library := range s.scripts.Lua.All() {
		r.Sums["the function library "+library.Name] = xxh3.HashString(library.Code)
	}
	return r
}

// ownGroup describes this group for the other shards. Any goroutine may call it.
func (s *Shard) ownGroup(st *state) group {
	g := group{Topology: s.group.Topology(), Copy: s.engine.Cfg.RaftCopy}
	g.Term, g.Self = st.Epoch, -1
	for i := range g.Nodes {
		g.Nodes[i].Offset = 0 // each write would be news
	}
	for _, m := range s.group.Status().Members {
		if key := s.bus.MemberKey(m.ID); key != nil {
			g.Keys = append(g.Keys, key)
		}
	}
	return g
}
