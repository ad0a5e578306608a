package json

import (
	"cmp"
	"slices"
)

// Merge applies a JSON merge patch (RFC 7396) to v and appends the result to b. If the patch is an object, its members
// are merged into v, and its null members are removed from v. Any other patch replaces v.
func (v Value) Merge(b []byte, patch Value) []byte {
	if patch.Kind() != Object {
		return append(b, patch[:patch.Size()]...)
	}
	from, n := len(b), 0
	b = append(b, 0, 0)
	add := func(key []byte, old, patch Value) {
		b = appendText(b, key)
		if patch == nil {
			b = append(b, old[:old.Size()]...)
		} else {
			b = old.Merge(b, patch)
		}
		n++
	}
	if v.Kind() != Object {
		v = Value{tagObject8, 0}
	}
	patchMember, originalMember := patch.members(), v.members()
	it := v.Elements()
	for it.Next() {
		if memberPatch, ok := patchMember(it.Key); !ok {
			add(it.Key, it.Value, nil)
		} else if memberPatch.Kind() != Null {
			add(it.Key, it.Value, memberPatch)
		}
	}
	it = patch.Elements()
	for it.Next() {
		if _, ok := originalMember(it.Key); !ok && it.Value.Kind() != Null {
			add(it.Key, Value{tagNull}, it.Value)
		}
	}
	return closeContainer(b, from, tagObject8, n)
}

// copiedBytes is the number of bytes that can be copied in the time it takes to find and edit one member of a large
// object. If a patch has more than one member per copiedBytes of the object, rewriting the whole object is faster.
const copiedBytes = 16 << 10

// Merge applies a merge patch to node i, like Value.Merge. In a large object, it rewrites only the patched members.
func (e *Editor) Merge(i int, patch Value) {
	v := e.Node(i)
	if patch.Kind() != Object || v.Kind() != Object || v.width() != chunked || patch.Len() > v.Size()/copiedBytes {
		e.Replace(i, v.Merge(nil, patch))
		return
	}
	var existing []Elements // members of the patch that also exist in the object
	it := patch.Elements()
	for it.Next() {
		if _, ok := e.Node(i).Member(it.Key); ok {
			existing = append(existing, it)
		} else if it.Value.Kind() != Null {
			e.Add(i, it.Key, Value{tagNull}.Merge(nil, it.Value))
		}
	}
	e.splitLarge(e.found[i].valueOff)
	first := len(e.found)
	patches := map[int]Value{} // keyed by the offset of the member
	for _, memberPatch := range existing {
		it, at := e.Node(i).Elements(), e.found[i].valueOff
		it.find(memberPatch.Key)
		patches[at+it.valueOff] = memberPatch.Value
		e.found = append(e.found, Match{it.Value, location{at + it.keyOff, at + it.valueOff, e.asParent(i, it.chunk)}})
	}
	slices.SortFunc(e.found[first:], func(a, b Match) int { return cmp.Compare(b.valueOff, a.valueOff) })
	for k := first; k < first+len(existing); k++ {
		if memberPatch := patches[e.found[k].valueOff]; memberPatch.Kind() == Null {
			e.Remove(k)
		} else {
			e.Merge(k, memberPatch)
		}
	}
	e.found = e.found[:first]
}
