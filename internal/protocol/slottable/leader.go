package slottable

import (
	"fmt"
	"slices"
)

// A Leader runs the protocol for one tenure of a group's leader. It is not safe for concurrent use.
type Leader struct {
	table     *Table
	propose   func(*Table)
	polls     map[ShardID]*Poll  // the only polls whose replies count
	replies   map[ShardID]*Table // the last reply of each shard
	down      map[ShardID]bool   // see MarkDown
	confirmed map[ShardID]bool   // behind the fence: the shards that have replied with the current view
	exports   map[TaskID]*move
	imports   map[TaskID]*move
}

// Lead begins a tenure with the last table in the log. The Leader calls propose with each table that is to be logged,
// possibly before Lead returns.
func Lead(t *Table, propose func(*Table)) *Leader {
	l := &Leader{
		table: t, propose: propose,
		polls: map[ShardID]*Poll{}, replies: map[ShardID]*Table{}, confirmed: map[ShardID]bool{},
		exports: map[TaskID]*move{}, imports: map[TaskID]*move{}, down: map[ShardID]bool{},
	}
	l.advance()
	return l
}

// Table returns the last table that was proposed. It may not have committed yet.
func (l *Leader) Table() *Table { return l.table }

// Meet makes a shard that has polled this one a member, unless it is known. That is how the news of a join begins to
// spread. Nothing else is taken from a poll, because only replies are known to be current.
func (l *Leader) Meet(cluster string, id ShardID, name string) error {
	if cluster != l.table.Cluster {
		return fmt.Errorf("meeting shard %q: %w", name, ErrOtherCluster)
	}
	if id == "" {
		return fmt.Errorf("meeting shard %q: it has no ID", name)
	}
	if _, known := l.table.Shards[id]; known || l.table.CheckMember() != nil {
		return nil
	}
	next := l.table.clone()
	next.Shards[id] = Shard{Name: name}
	l.set(next)
	return nil
}

// A Poll is a request for another shard's table.
type Poll struct {
	shard ShardID
	// Unlisted must be set if the request goes to an address that the shard has not listed as one of its nodes.
	Unlisted bool
}

// BeginPoll must be called before a request is sent. The reply counts only until the next poll of that shard, and only
// in this tenure and phase. A later reply could come from a history that this shard has already reported as replaced.
func (l *Leader) BeginPoll(id ShardID) *Poll {
	l.polls[id] = &Poll{shard: id}
	return l.polls[id]
}

// MarkDown records that a shard has stopped answering at its known addresses with its known history.
func (l *Leader) MarkDown(id ShardID) { l.down[id] = true }

// Admit returns ErrNotDown unless a reply with the given history speaks for the polled shard. One from a new address or
// with a new history does so only while the shard is down. Otherwise it comes from a copy.
func (l *Leader) Admit(p *Poll, history History) error {
	known := l.table.Shards[p.shard].History
	hasKnownHistory := known == "" || known == history
	if (p.Unlisted || !hasKnownHistory) && !l.down[p.shard] {
		return ErrNotDown
	}
	return nil
}

// MarkUp ends MarkDown, once the caller has taken in the addresses and the history of a shard.
func (l *Leader) MarkUp(id ShardID) { delete(l.down, id) }

// Supersede stops this copy of the group for good, because the cluster goes on with another one.
func (l *Leader) Supersede() {
	next := l.table.clone()
	next.Superseded = true
	l.set(next)
}

// Merge takes in the reply to a poll, and makes the decisions that follow from it. After ErrStalePoll the caller polls
// again. ErrOtherHistory can follow the sender's recovery, and then lasts until the sender has polled this shard.
func (l *Leader) Merge(p *Poll, reply *Table) error {
	err := l.checkReply(p, reply)
	if err == nil {
		delete(l.polls, p.shard)
		err = l.merge(reply)
	}
	if err != nil {
		return fmt.Errorf("merging the table of shard %q: %w", reply.name(), err)
	}
	return nil
}

func (l *Leader) checkReply(p *Poll, reply *Table) error {
	switch t := l.table; {
	case reply.Cluster != t.Cluster || reply.Founder != t.Founder:
		return ErrOtherCluster
	case reply.Self != p.shard:
		return fmt.Errorf("the poll was for shard %q", t.Shards[p.shard].Name)
	case l.polls[p.shard] != p || !t.Polls(p.shard):
		return ErrStalePoll
	case reply.Superseded || t.Superseded:
		return ErrSuperseded
	}
	return l.Admit(p, reply.Shards[reply.Self].History)
}

func (l *Leader) merge(reply *Table) error {
	t := l.table
	self := t.Shards[t.Self]
	if self.Left {
		// No fence waits for a shard that has left, so it must not learn an offer that it could pass on later.
		l.replies[reply.Self] = reply
		return nil
	}
	if reply.knowsDeparture(t.Self) || slices.Contains(reply.Shards[t.Self].Replaced, self.History) {
		l.Supersede()
		return ErrSuperseded
	}
	next, err := t.merge(reply)
	l.set(next)
	if err != nil {
		return err
	}
	l.replies[reply.Self] = reply
	if next.Phase != Active && next.sameView(reply) {
		l.confirmed[reply.Self] = true
	}
	l.advance()
	return nil
}

// Unconfirmed returns the shards for which the fence is waiting, in no particular order.
func (l *Leader) Unconfirmed() []ShardID {
	t := l.table
	if t.Phase == Active {
		return nil
	}
	return slices.DeleteFunc(t.members(), func(id ShardID) bool { return id == t.Self || l.confirmed[id] })
}

// AcceptLoss opens the slots in Table.Missed. Their keys must have been restored, or given up.
func (l *Leader) AcceptLoss() error {
	if err := l.table.CheckActive(); err != nil {
		return err
	}
	next := l.table.clone()
	next.Missed = nil
	l.set(next)
	return nil
}

// Leave removes this shard from the cluster for good. It must go on answering polls until MayStop. Leave fails if the
// shard has slots, or is importing some.
func (l *Leader) Leave() error {
	t := l.table
	if err := t.CheckActive(); err != nil {
		return err
	}
	if row, found := t.Rows.find(allSlots, func(c Assignment) bool { return c.Owner == t.Self }); found {
		return fmt.Errorf("shard %q still owns slots %s", t.name(), row.Range)
	}
	if len(l.imports) > 0 {
		return fmt.Errorf("shard %q is importing slots", t.name())
	}
	self := t.Shards[t.Self]
	self.Left = true
	next := t.clone()
	next.Shards[t.Self] = self
	l.set(next)
	return nil
}

// MayStop reports whether this shard has left, and every remaining member has confirmed that.
func (l *Leader) MayStop() bool {
	waiting := l.table.members()
	for _, reply := range l.replies {
		waiting = slices.DeleteFunc(waiting, func(id ShardID) bool {
			return reply.knowsDeparture(id) || (id == reply.Self && reply.knowsDeparture(l.table.Self))
		})
	}
	return len(waiting) == 0
}

// advance takes the steps that need no further input.
func (l *Leader) advance() {
	for l.table.Phase != Active && len(l.Unconfirmed()) == 0 {
		l.passFence()
	}
	if l.table.CheckActive() == nil {
		l.decideOffers()
	}
}

func (l *Leader) passFence() {
	next := l.table.clone()
	if next.Phase == Joining {
		next.forgetDepartures()
	} else {
		next.keepOwnMissed()
	}
	next.Phase++
	clear(l.polls)
	l.set(next)
}

// set proposes next, unless nothing has changed.
func (l *Leader) set(next *Table) {
	if next.equal(l.table) {
		return
	}
	if next.Phase != l.table.Phase || !next.sameView(l.table) {
		clear(l.confirmed)
	}
	l.table = next
	l.propose(next)
}

func (l *Leader) setRows(rows Rows) {
	if slices.Equal(rows, l.table.Rows) {
		return
	}
	next := l.table.clone()
	next.Rows = rows
	l.set(next)
}
