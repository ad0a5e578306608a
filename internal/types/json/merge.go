package json

import (
	"cmp"
	"slices"
)

// Merge appends what becomes of v by a patch as RFC 7396 has it: objects get the patch's members and lose those that
// are null there, everything else is replaced.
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
	patched, had := patch.members(), v.members()
	for it := v.Elements(); it.Next(); {
		if with, ok := patched(it.Key); !ok {
			add(it.Key, it.Value, nil)
		} else if with.Kind() != Null {
			add(it.Key, it.Value, with)
		}
	}
	for it := patch.Elements(); it.Next(); {
		if _, ok := had(it.Key); !ok && it.Value.Kind() != Null {
			add(it.Key, Value{tagNull}, it.Value)
		}
	}
	return closeContainer(b, from, tagObject8, n)
}

// copiedBytes can be copied in the time in which one member of a large object is found and changed.
const copiedBytes = 16 << 10

// Merge changes part i by a patch, as Value.Merge does. Of a large object only the members change that the patch has.
func (e *Editor) Merge(i int, patch Value) {
	v := e.Part(i)
	if patch.Kind() != Object || v.Kind() != Object || v.width() != inRuns || patch.Len() > v.Size()/copiedBytes {
		e.Replace(i, v.Merge(nil, patch))
		return
	}
	var there []Elements // members of the patch that the object has, too
	for it := patch.Elements(); it.Next(); {
		if _, ok := e.Part(i).Member(it.Key); ok {
			there = append(there, it)
		} else if it.Value.Kind() != Null {
			e.Add(i, it.Key, Value{tagNull}.Merge(nil, it.Value))
		}
	}
	e.divide(e.found[i].at)
	first := len(e.found)
	patches := map[int]Value{} // by where the member lies
	for _, with := range there {
		it, at := e.Part(i).Elements(), e.found[i].at
		it.find(with.Key)
		patches[at+it.at] = with.Value
		e.found = append(e.found, Match{it.Value, place{at + it.from, at + it.at, e.within(i, it.run)}})
	}
	slices.SortFunc(e.found[first:], func(a, b Match) int { return cmp.Compare(b.at, a.at) })
	for k := first; k < first+len(there); k++ {
		if with := patches[e.found[k].at]; with.Kind() == Null {
			e.Remove(k)
		} else {
			e.Merge(k, with)
		}
	}
	e.found = e.found[:first]
}
