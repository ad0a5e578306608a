package ft

import (
	"encoding/binary"
	"maps"
	"math"

	"vermilion/internal/base/crc"
	"vermilion/internal/cluster"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/query"
)

// This file is a master's side of the protocol that coverage.go describes.

// ownership is which slots this node has documents of. It is replaced, never changed.
type ownership struct {
	master    bool
	owned     cluster.SlotSet // without those whose owner is in doubt
	leaving   map[int]string  // the IDs of the targets of owned slots that migrate key by key
	importing cluster.SlotSet // key by key
	hidden    cluster.SlotSet // being imported atomically, or being trimmed
	shards    int             // masters with slots

	exclusive bool // all keys of this node are in owned slots, and none is about to come or go
}

// readOwnership returns the present ownership, without the field exclusive. Inside the gate.
func (s *Search) readOwnership() *ownership {
	m := s.Slots
	o := &ownership{master: !s.IsReplica(), hidden: m.Hidden}
	owners := map[string]bool{}
	for slot := 0; slot < cluster.Slots; slot++ {
		owner, last := m.Owner[slot], m.LastOfOwner(slot)
		if owner != nil {
			owners[owner.ID] = true
		}
		for ; o.master && owner == m.Self && slot <= last; slot++ {
			o.owned.Add(slot)
		}
		slot = last
	}
	o.shards = len(owners)
	o.owned.RemoveAll(&m.Uncertain)
	for slot, move := range m.Moves {
		switch {
		case move.To != nil && o.owned.Has(slot):
			if o.leaving == nil {
				o.leaving = map[int]string{}
			}
			o.leaving[slot] = move.To.ID
		case move.To == nil && o.master:
			o.importing.Add(slot)
		}
	}
	return o
}

// slotsChanged updates s.ownership; the gate must be closed.
func (s *Search) slotsChanged() {
	before, now := s.ownership, s.readOwnership()
	if before != nil && before.equal(now) {
		return
	}
	now.exclusive = len(now.leaving) == 0 && now.importing == cluster.SlotSet{} && now.hidden == cluster.SlotSet{}
	for slot := 0; now.exclusive && slot < cluster.Slots; slot++ {
		now.exclusive = now.owned.Has(slot) || s.Space.DB(0).SlotLen(slot) == 0
	}
	s.ownership = now
	s.followOwnership(before, now)
	if before == nil || before.losesKeys(now) {
		s.Departures.Record(func() {}) // they are deleted at any time from now on
	}
}

// losesKeys reports whether keys go with the change to another ownership. Those of slots that were leaving have gone
// before, by MIGRATE.
func (o *ownership) losesKeys(next *ownership) bool {
	lost := o.owned
	lost.RemoveAll(&next.owned)
	for slot := range o.leaving {
		lost.Remove(slot)
	}
	return lost != cluster.SlotSet{} || o.master && !next.master
}

// gainsSlots reports whether another ownership has slots that this one lacks.
func (o *ownership) gainsSlots(next *ownership) bool {
	gained := next.owned
	gained.RemoveAll(&o.owned)
	return gained != cluster.SlotSet{}
}

func (o *ownership) equal(other *ownership) bool {
	return o.master == other.master && o.owned == other.owned && o.importing == other.importing &&
		o.hidden == other.hidden && o.shards == other.shards && maps.Equal(o.leaving, other.leaving)
}

// currentOwnership is s.ownership, also before the slots have changed for the first time. Inside the gate.
func (s *Search) currentOwnership() *ownership {
	if s.ownership == nil {
		return s.readOwnership()
	}
	return s.ownership
}

// scope is what a coordinator asks for after its first round. A nil scope asks for all slots.
type scope struct {
	wanted    cluster.SlotSet
	remainder cluster.SlotSet // wanted slots for which the source of their migration has answered
	counted   []string        // the keys of these that it has counted
	hold      bool            // make MIGRATE wait during the search: it has invalidated an earlier one
}

// encode returns the scope as an argument: empty for nil, else a byte for hold, both sets, and each key after its
// length.
func (sc *scope) encode() []byte {
	if sc == nil {
		return []byte{}
	}
	b := []byte{0}
	if sc.hold {
		b[0] = 1
	}
	b = append(append(b, sc.wanted[:]...), sc.remainder[:]...)
	for _, key := range sc.counted {
		b = append(binary.AppendUvarint(b, uint64(len(key))), key...)
	}
	return b
}

func decodeScope(b []byte) (sc *scope, ok bool) {
	if len(b) == 0 {
		return nil, true
	}
	sc = &scope{hold: b[0] != 0}
	b = b[1:]
	if len(b) < len(sc.wanted)+len(sc.remainder) {
		return nil, false
	}
	b = b[copy(sc.wanted[:], b):]
	b = b[copy(sc.remainder[:], b):]
	for len(b) != 0 {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return nil, false
		}
		sc.counted = append(sc.counted, string(b[n:n+int(size)]))
		b = b[n+int(size):]
	}
	return sc, true
}

// report says which documents a partial result stands for.
type report struct {
	flags   int64
	epoch   int64 // the node's configuration epoch
	covered cluster.SlotSet
	leaving map[int]string // the IDs of the targets of covered slots that migrate key by key
	counted []string       // the keys of these slots that the search has seen
}

// The flags of a report.
const (
	reportMaster    = 1 << iota // the node is a master
	reportAnswered              // the payload is to be used
	reportInvalid               // keys have left or arrived during the search
	reportWholeNode             // the payload is about all of the node's index, whichever slots are covered
)

func (r *report) write(to *resp.Writer) {
	to.Array(5)
	to.Int(r.flags)
	to.Int(r.epoch)
	to.Bulk(r.covered[:])
	to.Array(2 * len(r.leaving))
	for slot, target := range r.leaving {
		to.Int(int64(slot))
		to.BulkString(target)
	}
	to.Array(len(r.counted))
	for _, key := range r.counted {
		to.BulkString(key)
	}
}

func readReport(v resp.Value) (r report, ok bool) {
	of := v.Elems
	if len(of) != 5 || len(of[2].Str) != len(r.covered) || len(of[3].Elems)%2 != 0 {
		return r, false
	}
	r.flags, r.epoch = of[0].Int, of[1].Int
	copy(r.covered[:], of[2].Str)
	for pairs := of[3].Elems; len(pairs) != 0; pairs = pairs[2:] {
		if pairs[0].Int < 0 || pairs[0].Int >= cluster.Slots {
			return r, false
		}
		if r.leaving == nil {
			r.leaving = map[int]string{}
		}
		r.leaving[int(pairs[0].Int)] = pairs[1].Str
	}
	for _, key := range of[4].Elems {
		r.counted = append(r.counted, key.Str)
	}
	return r, true
}

// newReport returns what this node can cover of a scope.
func (s *Search) newReport(o *ownership, sc *scope) *report {
	r := o.cover(sc)
	s.Parts.Cluster(func(c *cluster.State) { r.epoch = int64(c.Self.ConfigEpoch) })
	return r
}

// cover is newReport without the epoch.
func (o *ownership) cover(sc *scope) *report {
	r := &report{covered: o.owned}
	if sc != nil {
		for slot := range sc.remainder.All() {
			if o.importing.Has(slot) {
				r.covered.Add(slot)
			}
		}
		unwanted := allSlots
		unwanted.RemoveAll(&sc.wanted)
		r.covered.RemoveAll(&unwanted)
	}
	r.leaving = maps.Clone(o.leaving)
	maps.DeleteFunc(r.leaving, func(slot int, _ string) bool { return !r.covered.Has(slot) })
	if o.master {
		r.flags |= reportMaster
	}
	// A master without slots answers once, so that FT.INFO and FT.PROFILE tell of it.
	if r.covered != (cluster.SlotSet{}) || o.master && sc == nil {
		r.flags |= reportAnswered
	}
	return r
}

// keyFilter returns the filter that restricts a search to what the report covers, or nil if none is needed. The filter
// adds to r.counted.
func (r *report) keyFilter(o *ownership, sc *scope) *search.KeyFilter {
	if o.exclusive && r.covered == o.owned && (sc == nil || len(sc.counted) == 0) {
		return nil
	}
	admitted := map[string]bool{} // false for the keys that another node has counted
	if sc != nil {
		for _, key := range sc.counted {
			admitted[key] = false
		}
	}
	admits := func(key []byte) bool {
		slot := crc.Slot(key)
		if !r.covered.Has(slot) {
			return false
		}
		if is, known := admitted[string(key)]; known {
			return is
		}
		if _, leaving := r.leaving[slot]; leaving {
			name := string(key)
			admitted[name] = true
			r.counted = append(r.counted, name)
		}
		return true
	}
	held := o.owned.Len() + o.importing.Len() + o.hidden.Len()
	return &search.KeyFilter{Allows: admits, Selective: 2*r.covered.Len() < held}
}

// writePartialResult writes a report, and what reply writes of the documents that it covers. f is the search that
// reply runs, or nil if reply cannot be restricted to some slots.
func (s *Search) writePartialResult(
	v *visitor, to *resp.Writer, req partRequest, f *find, reply func(*visitor, *resp.Writer),
) {
	if req.scope != nil && req.scope.hold && v.beside {
		release := s.Departures.Hold()
		defer release()
	}
	var o *ownership
	var mark uint64
	v.inside(func() { o, mark = s.currentOwnership(), s.Departures.Mark() })
	r := s.newReport(o, req.scope)
	to.Array(2)
	from := to.Mark()
	if r.flags&reportAnswered == 0 {
		r.write(to)
		to.Null()
		return
	}
	if f == nil {
		r.flags |= reportWholeNode
	} else {
		f.keyFilter = r.keyFilter(o, req.scope)
	}
	own := to.Proto
	to.Proto = req.proto
	reply(v, to)
	to.Proto = own
	v.inside(func() {
		// Without a filter the result may also have keys of an import that has begun meanwhile.
		if f != nil && (s.Departures.Since(mark) || f.keyFilter == nil && s.ownership != o) {
			r.flags |= reportInvalid
		}
	})
	head := resp.Writer{Proto: own}
	r.write(&head)
	to.Insert(from, head.Buf)
}

// A node that has all slots of its cluster answers from its own index. It cannot fetch documents that leave while it
// does so, when a second master gets its first slots.
const errKeysLeft = "TRYAGAIN Documents have moved to another node during the query"

// watchDepartures returns a function that reports whether such a node has lost keys since now, or nil if this is no
// such node. Inside the gate.
func (s *Search) watchDepartures() (keysLeft func() bool) {
	if s.Slots == nil || s.Slots.Shared {
		return nil
	}
	mark := s.Departures.Mark()
	return func() bool { return s.Departures.Since(mark) }
}

// applyShardRatio lowers the K of a KNN query to this node's share, if SHARD_K_RATIO asks for that. All masters
// together still return at least K documents if each has enough. Inside the gate.
func (s *Search) applyShardRatio(root query.Node) {
	near, ok := root.(*query.KNN)
	if !ok || near.ShardRatio == 0 {
		return
	}
	shards := max(s.currentOwnership().shards, 1)
	share := int(math.Ceil(float64(near.K) * near.ShardRatio))
	near.K = min(near.K, max(share, (near.K+shards-1)/shards))
}
