package json

import (
	"cmp"
	"slices"
)

// splice puts bytes in the place of n others, in a container that has so many elements more then.
func (e *Editor) splice(at, n int, with []byte, in, more int) {
	e.move(at, n, len(with), in)
	copy(e.doc[at:], with)
	e.resize(in, len(with)-n, more)
}

// move makes room for n bytes in the place of others, which lie in a container. What is behind them moves, up to the
// end of the innermost run.
func (e *Editor) move(at, others, n, in int) {
	for in != 0 && !e.around[in-1].run {
		in = e.around[in-1].in
	}
	end, by := e.size, n-others
	if in == 0 {
		e.size += by
		if e.size > len(e.doc) {
			e.doc = e.Room(e.size)
		}
	} else {
		from := e.around[in-1].at
		if room := run(e.doc[from:]).room(); by > room {
			e.enlarge(in, by-room)
		}
		r := run(e.doc[from:])
		end = from + r.end()
		e.Changing(from, from+runHeader)
		r.setEnd(r.end() + by)
		e.freed -= by
	}
	if by == 0 {
		e.Changing(at, at+n)
		return
	}
	e.Changing(at, max(end, end+by))
	copy(e.doc[at+n:end+by], e.doc[at+others:end])
}

// enlarge gives a run at least n bytes more: from a run that is not far behind it or, if none has enough, by moving all
// that is behind. Then there is some room for the next changes, too.
func (e *Editor) enlarge(in, n int) {
	c := e.around[in-1]
	from := c.at + run(e.doc[c.at:]).size()
	reach := max(64<<10, (e.size-from)/64)
	got := e.takeRoom(from, reach, c.in, n)
	if got == 0 {
		got = n + reach/16
		e.move(from, 0, got, c.in)
		e.resize(c.in, got, 0)
		e.freed += got
	}
	e.Changing(c.at, c.at+runHeader)
	r := run(e.doc[c.at:])
	r.setSize(r.size() + got)
}

// takeRoom takes half the room of a run, if that is at least n bytes, for what lies in front of the run at a place. It
// tries runs that begin within reach, and returns how many bytes it has got.
func (e *Editor) takeRoom(from, reach, in, n int) (got int) {
	large := e.around[in-1].at
	last := min(from+reach, large+Value(e.doc[large:]).Size())
	for at := from; at < last; {
		r := run(e.doc[at:])
		size, end := r.size(), at+r.end()
		got = r.room() / 2
		if got >= n {
			e.Changing(from, end+got)
			r.setSize(size - got)
			copy(e.doc[from+got:end+got], e.doc[from:end])
			return got
		}
		at += size
	}
	return 0
}

// resize corrects the headers around a place, up to the innermost run: containers have got so many bytes more, and the
// innermost one so many elements.
func (e *Editor) resize(in, by, more int) {
	for ; in != 0; in = e.around[in-1].in {
		c := e.around[in-1]
		if !c.run {
			by += e.resizeContainer(in, by, more)
			more = 0
			continue
		}
		r, large := run(e.doc[c.at:]), e.around[c.in-1].at
		v := Value(e.doc[large:])
		if more != 0 {
			e.Changing(c.at, c.at+runHeader)
			r.setLen(r.len() + more)
			e.Changing(large, large+header[inRuns])
			v.setLen(v.Len() + more)
		}
		if r.isLarge(runSize(v.Size())) {
			e.noteLarge(in)
		}
		return
	}
}

// resizeContainer corrects the header of a container and returns how many bytes the header has got.
func (e *Editor) resizeContainer(in, by, more int) (extra int) {
	c := e.around[in-1]
	v := Value(e.doc[c.at:])
	first, old := v.smallest(), v.width()
	begin, size := v.content()
	size += by
	width, n := max(old, widthFor(size)), 0
	extra = header[width] - header[old]
	if extra > 0 {
		e.move(c.at+begin, 0, extra, c.in)
		e.moved(c.at, extra)
	}
	v = Value(e.doc[c.at:])
	if old >= width32 {
		n = v.Len() + more
	} else if width == width32 {
		it := Elements{object: first == tagObject8, rest: v[header[width32] : header[width32]+size]}
		for it.Next() {
			n++
		}
	}
	if width == width32 {
		e.noteLarge(in)
	}
	e.Changing(c.at, c.at+header[width])
	putHeader(v, first, width, size, n)
	return extra
}

// noteLarge notes a container or a run that may have to be divided, unless it is noted already.
func (e *Editor) noteLarge(in int) {
	noted := func(other int) bool { return e.around[other-1].at == e.around[in-1].at }
	if !slices.ContainsFunc(e.large, noted) {
		e.large = append(e.large, in)
	}
}

// pending are the matches and their containers that changes have not passed yet: indexes into found and around, sorted
// by position.
type pending struct{ matches, parents []int }

// sortedBy returns the numbers below n in the order of their positions.
func sortedBy(n int, position func(i int) int) []int {
	order := make([]int, n)
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(position(a), position(b)) })
	return order
}

// moved corrects the places of all that lies behind a header that has grown and is still needed. Changes go from the
// end of the document to its beginning, so that is only what lies between the header and the last change. Correcting
// all places would take quadratic time when many containers grow.
func (e *Editor) moved(header, by int) {
	matchAt := func(i int) int { return e.found[i].at }
	parentAt := func(i int) int { return e.around[i].at }
	if e.pending == nil {
		e.pending = &pending{sortedBy(e.matches, matchAt), sortedBy(e.parents, parentAt)}
	}
	moveMatch := func(i int) {
		e.found[i].from += by
		e.found[i].at += by
	}
	moveParent := func(i int) { e.around[i].at += by }
	e.pending.matches = e.movePending(e.pending.matches, header, matchAt, moveMatch)
	e.pending.parents = e.movePending(e.pending.parents, header, parentAt, moveParent)
	for i := e.matches; i < len(e.found); i++ { // those that Merge has added
		if matchAt(i) > header {
			moveMatch(i)
		}
	}
	for i := e.parents; i < len(e.around); i++ { // those that within has added
		if parentAt(i) > header {
			moveParent(i)
		}
	}
	if e.edge > header {
		e.edge += by
	}
}

// movePending drops from a sorted list what lies behind the last change, calls move for the rest that lies behind
// header, and returns what is left of the list.
func (e *Editor) movePending(list []int, header int, position func(i int) int, move func(i int)) []int {
	for len(list) > 0 && position(list[len(list)-1]) > e.edge {
		list = list[:len(list)-1]
	}
	for k := len(list) - 1; k >= 0 && position(list[k]) > header; k-- {
		move(list[k])
	}
	return list
}

// divide divides containers and runs that begin at a place or behind it and have become large. No part that lies in
// them may have to change still.
func (e *Editor) divide(from int) {
	for len(e.large) > 0 {
		last := 0
		for i, in := range e.large {
			if e.around[in-1].at > e.around[e.large[last]-1].at {
				last = i
			}
		}
		in := e.large[last]
		if e.around[in-1].at < from {
			return
		}
		e.large = slices.Delete(e.large, last, last+1)
		if e.around[in-1].run {
			e.divideRun(in)
		} else {
			e.divideContainer(in)
		}
	}
}

// divideContainer makes runs of the elements of a container that has none.
func (e *Editor) divideContainer(in int) {
	c := e.around[in-1]
	v := Value(e.doc[c.at:])
	if !v.isContainer() || v.width() != width32 {
		return
	}
	at, size := v.content()
	divided := closeContainer(append([]byte{0, 0}, v[at:at+size]...), 0, v.smallest(), v.Len())
	e.splice(c.at, at+size, divided, c.in, 0)
}

// divideRun makes several runs of one. The last one gets the room.
func (e *Editor) divideRun(in int) {
	c := e.around[in-1]
	r, v := run(e.doc[c.at:]), Value(e.doc[e.around[c.in-1].at:])
	most := runSize(v.Size())
	if !r.isLarge(most) {
		return
	}
	last := 0 // where the last run begins
	none := func(int) int { return 0 }
	runs := putInRuns(slices.Clone(r.elements()), 0, v.smallest() == tagObject8, most, none)
	if more := len(runs) - r.size(); more > 0 {
		e.enlarge(in, more)
		r = run(e.doc[c.at:])
	}
	for next := 0; next < len(runs); next += run(runs[next:]).size() {
		last = next
	}
	run(runs[last:]).setSize(r.size() - last)
	e.Changing(c.at, c.at+len(runs))
	copy(r, runs)
}

// Done ends the changes.
func (e *Editor) Done() {
	e.divide(0)
	v := Value(e.doc)
	if e.freed == 0 || !v.isContainer() || v.width() != inRuns {
		return
	}
	free := max(v.free()+e.freed, 0)
	e.freed = 0
	if free > e.size/2 {
		e.splice(0, e.size, v.compact(nil), 0, 0)
		return
	}
	e.Changing(0, header[inRuns])
	v.setFree(free)
}
