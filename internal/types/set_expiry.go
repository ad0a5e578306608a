package types

import (
	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// This file implements set member expiration; see expiry.go for the encoding. A set with expiring members is always a
// hashtable.

// AsOf returns a handle that hides the members that expired before nowMs, a Unix time in milliseconds. The members
// remain stored until Expire removes them.
func (s Set) AsOf(nowMs int64) Set {
	if first, ok := NextExpiry(s.a, s.e); ok && first < nowMs {
		s.nowMs = nowMs
	}
	return s
}

// Expiring reports whether the set has an encoding that supports member expiration.
func (s Set) Expiring() bool { return s.e.Encoding().Expiring() }

// isHidden reports whether the member in block r has expired. It is called only if s.nowMs is not 0.
func (s Set) isHidden(r arena.Ref) bool {
	ms := expiryAt(s.a, r)
	return ms != 0 && ms < s.nowMs
}

// nthLive returns the block of the unexpired member with index n in iteration order. It takes linear time, which is
// acceptable because it is used only while the set contains expired members.
func (s Set) nthLive(n int) arena.Ref {
	it := s.Members()
	for ; n >= 0; n-- {
		it.Next()
	}
	return it.ref(it.next - 1)
}

func (s Set) allowExpiry() {
	if s.e.Encoding().Packed() {
		s.convert()
	}
	if s.e.Encoding() == entry.HashTable {
		convertToExpiring(s.a, s.e)
	}
}

// setExpiry sets the expiry of an existing member, in Unix ms. An expiry of 0 makes the member persistent.
func (s Set) setExpiry(member []byte, ms int64) {
	sum := hashMember(member)
	p, _ := s.find(sum, member)
	setElements.setExpiry(s.a, s.e, sum, p, ms)
}

// AddWithExpiry is like Add, but also sets the expiry of the member, whether new or not. The expiry is a Unix time in
// milliseconds, or 0 for no expiry.
func (s Set) AddWithExpiry(member []byte, ms int64, l SetLimits) (created bool) {
	if ms != 0 {
		s.allowExpiry()
	}
	if !s.Expiring() {
		return s.Add(member, l)
	}
	sum := hashMember(member)
	if p, found := s.find(sum, member); found {
		setElements.setExpiry(s.a, s.e, sum, p, ms)
		return false
	}
	if s.e.Frozen() {
		excludeElement(s.a, s.e, sum, member)
	}
	r := newExpiringMember(s.a, member, nil, ms)
	s.table().Insert(s.a, sum, table.TagOf(sum), r, hashMemberAt)
	if ms != 0 {
		setElements.schedule(s.a, expiringRootAt(s.a, s.e.Root()), r)
	}
	return true
}

// expiry returns the expiry of member, or 0 if it does not expire. ok is false if the member does not exist.
func (s Set) expiry(member []byte) (ms int64, ok bool) {
	if !s.e.Encoding().Expiring() {
		return 0, s.Has(member)
	}
	p, ok := s.find(hashMember(member), member)
	if !ok {
		return 0, false
	}
	return expiryAt(s.a, p.Ref()), true
}

// newExpiringMember allocates a member with an expiry in Unix ms, or without an expiry if ms is 0.
func newExpiringMember(a *arena.Arena, member, _ []byte, ms int64) arena.Ref {
	if ms == 0 {
		return newMember(a, member)
	}
	r := a.Alloc(expiryHeaderSize + len(member))
	b := a.View(r, expiryHeaderSize+len(member))
	offheap.Move(b[putExpiryHeader(b, len(member), ms):], member)
	return r
}

func visitExpiringSet(a *arena.Arena, e entry.Entry, v Visitor) {
	t := rootTable(a, e.Root())
	var refs [64]arena.Ref
	for b := range t.Buckets() {
		for _, r := range t.Bucket(a, b, refs[:0]) {
			v.Element(memberAt(a, r), expiryAt(a, r))
		}
	}
}
