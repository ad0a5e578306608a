package types

import (
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// A consumer group refers to an entry while the entry is in the group's pending entries list (PEL). XDELEX, XACKDEL and
// trimming have options to check or remove these references. There is no index from entries to groups, because every
// delivery and acknowledgment would have to maintain it. Instead, each group's PEL is searched. One search takes under
// a microsecond, even with a million pending entries.

// RefPolicy specifies what happens when an entry to be deleted is still referenced by consumer groups.
type RefPolicy uint8

// The reference policies.
const (
	KeepRefs     RefPolicy = iota // KEEPREF: the deleted entry stays in the PELs
	DropRefs                      // DELREF: the entry is removed from all PELs
	RequireAcked                  // ACKED: the entry is deleted only if every group has read and acknowledged it
)

// PrepareDelete reports whether the policy allows deleting entry id. With DropRefs, it also removes the entry from all
// PELs. The entry does not have to exist.
func (s Stream) PrepareDelete(id StreamID, refs RefPolicy) bool {
	if refs == KeepRefs {
		return true
	}
	return s.root().groups.Walk(s.a, func(it tree.Item) bool {
		g := Group{s, it.Ref}
		if refs == RequireAcked && g.Last().Less(id) {
			return false
		}
		p := g.Pending(id)
		if !p.IsNil() && refs == DropRefs {
			g.Acknowledge(p)
		}
		return p.IsNil() || refs == DropRefs
	})
}

// readByAll returns the ID up to which every group has read: the minimum of the groups' last delivered IDs.
func (s Stream) readByAll() StreamID {
	last := streampack.MaxID
	s.root().groups.Walk(s.a, func(it tree.Item) bool {
		if l := groupAt(s.a, it.Ref).lastID; l.Less(last) {
			last = l
		}
		return true
	})
	return last
}
