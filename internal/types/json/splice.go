package json

import (
	"cmp"
	"slices"
)

// splice replaces the n bytes at offset at with data. parent is the enclosing entry of e.ancestors, whose element count
// changes by countDelta.
func (e *Editor) splice(at, n int, data []byte, parent, countDelta int) {
	e.move(at, n, len(data), parent)
	copy(e.doc[at:], data)
	e.resize(parent, len(data)-n, countDelta)
}

// move resizes the oldSize bytes at offset at to n bytes. It shifts the following bytes up to the end of the innermost
// enclosing chunk, or of the document if there is no such chunk.
func (e *Editor) move(at, oldSize, n, parent int) {
	for parent != 0 && !e.ancestors[parent-1].chunk {
		parent = e.ancestors[parent-1].parent
	}
	end, delta := e.size, n-oldSize
	if parent == 0 {
		e.size += delta
		if e.size > len(e.doc) {
			e.doc = e.Grow(e.size)
		}
	} else {
		from := e.ancestors[parent-1].at
		if available := chunk(e.doc[from:]).spare(); delta > available {
			e.enlarge(parent, delta-available)
		}
		r := chunk(e.doc[from:])
		end = from + r.end()
		e.BeforeWrite(from, from+chunkHeader)
		r.setEnd(r.end() + delta)
		e.freed -= delta
	}
	if delta == 0 {
		e.BeforeWrite(at, at+n)
		return
	}
	e.BeforeWrite(at, max(end, end+delta))
	copy(e.doc[at+n:end+delta], e.doc[at+oldSize:end])
}

// enlarge grows a chunk by at least n bytes. It takes free space from a nearby later chunk if possible. Otherwise it
// shifts everything after the chunk, and adds extra space for future edits.
func (e *Editor) enlarge(parent, n int) {
	c := e.ancestors[parent-1]
	from := c.at + chunk(e.doc[c.at:]).size()
	reach := max(64<<10, (e.size-from)/64)
	got := e.stealSpace(from, reach, c.parent, n)
	if got == 0 {
		got = n + reach/16
		e.move(from, 0, got, c.parent)
		e.resize(c.parent, got, 0)
		e.freed += got
	}
	e.BeforeWrite(c.at, c.at+chunkHeader)
	r := chunk(e.doc[c.at:])
	r.setSize(r.size() + got)
}

// stealSpace looks for a chunk that starts within reach bytes of offset from and has at least 2n bytes free. It moves
// half of that free space to offset from, and returns the number of bytes moved, or 0.
func (e *Editor) stealSpace(from, reach, parent, n int) (got int) {
	large := e.ancestors[parent-1].at
	last := min(from+reach, large+Value(e.doc[large:]).Size())
	for at := from; at < last; {
		r := chunk(e.doc[at:])
		size, end := r.size(), at+r.end()
		got = r.spare() / 2
		if got >= n {
			e.BeforeWrite(from, end+got)
			r.setSize(size - got)
			copy(e.doc[from+got:end+got], e.doc[from:end])
			return got
		}
		at += size
	}
	return 0
}

// resize updates the headers of the enclosing containers, up to the innermost chunk. Their sizes change by delta bytes,
// and the element count of the innermost container changes by countDelta.
func (e *Editor) resize(parent, delta, countDelta int) {
	for ; parent != 0; parent = e.ancestors[parent-1].parent {
		c := e.ancestors[parent-1]
		if !c.chunk {
			delta += e.resizeContainer(parent, delta, countDelta)
			countDelta = 0
			continue
		}
		r, large := chunk(e.doc[c.at:]), e.ancestors[c.parent-1].at
		v := Value(e.doc[large:])
		if countDelta != 0 {
			e.BeforeWrite(c.at, c.at+chunkHeader)
			r.setLen(r.len() + countDelta)
			e.BeforeWrite(large, large+headerSize[chunked])
			v.setLen(v.Len() + countDelta)
		}
		if r.isLarge(chunkSize(v.Size())) {
			e.noteLarge(parent)
		}
		return
	}
}

// resizeContainer updates the header of one container and returns the number of bytes by which the header grew.
func (e *Editor) resizeContainer(parent, delta, countDelta int) (extra int) {
	c := e.ancestors[parent-1]
	v := Value(e.doc[c.at:])
	baseTag, old := v.baseTag(), v.width()
	begin, size := v.content()
	size += delta
	width, n := max(old, widthFor(size)), 0
	extra = headerSize[width] - headerSize[old]
	if extra > 0 {
		e.move(c.at+begin, 0, extra, c.parent)
		e.shiftOffsets(c.at, extra)
	}
	v = Value(e.doc[c.at:])
	if old >= width32 {
		n = v.Len() + countDelta
	} else if width == width32 {
		it := Elements{object: baseTag == tagObject8, rest: v[headerSize[width32] : headerSize[width32]+size]}
		for it.Next() {
			n++
		}
	}
	if width == width32 {
		e.noteLarge(parent)
	}
	e.BeforeWrite(c.at, c.at+headerSize[width])
	putHeader(v, baseTag, width, size, n)
	return extra
}

// noteLarge marks a container or a chunk as a candidate for splitting.
func (e *Editor) noteLarge(parent int) {
	noted := func(other int) bool { return e.ancestors[other-1].at == e.ancestors[parent-1].at }
	if !slices.ContainsFunc(e.large, noted) {
		e.large = append(e.large, parent)
	}
}

// pending lists the matches and containers that the edits have not passed yet, as indexes into found and ancestors that
// are sorted by offset.
type pending struct{ matches, parents []int }

// sortedBy returns the integers from 0 to n-1, sorted by position.
func sortedBy(n int, position func(i int) int) []int {
	order := make([]int, n)
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(position(a), position(b)) })
	return order
}

// shiftOffsets updates the recorded offsets after a container header has grown by delta bytes. header is the offset of
// that container. Edits proceed from the end of the document to its start, so only the offsets between the header and
// the last edit are still needed. Updating all offsets would take quadratic time when many containers grow.
func (e *Editor) shiftOffsets(header, delta int) {
	matchAt := func(i int) int { return e.found[i].at }
	parentAt := func(i int) int { return e.ancestors[i].at }
	if e.pending == nil {
		e.pending = &pending{sortedBy(e.matches, matchAt), sortedBy(e.parents, parentAt)}
	}
	moveMatch := func(i int) {
		e.found[i].from += delta
		e.found[i].at += delta
	}
	moveParent := func(i int) { e.ancestors[i].at += delta }
	e.pending.matches = e.movePending(e.pending.matches, header, matchAt, moveMatch)
	e.pending.parents = e.movePending(e.pending.parents, header, parentAt, moveParent)
	for i := e.matches; i < len(e.found); i++ { // matches added by Merge
		if matchAt(i) > header {
			moveMatch(i)
		}
	}
	for i := e.parents; i < len(e.ancestors); i++ { // entries added by asParent
		if parentAt(i) > header {
			moveParent(i)
		}
	}
	if e.lastEdit > header {
		e.lastEdit += delta
	}
}

// movePending removes the entries after the last edit from a sorted list, calls move for the remaining entries after
// header, and returns the shortened list.
func (e *Editor) movePending(list []int, header int, position func(i int) int, move func(i int)) []int {
	for len(list) > 0 && position(list[len(list)-1]) > e.lastEdit {
		list = list[:len(list)-1]
	}
	for k := len(list) - 1; k >= 0 && position(list[k]) > header; k-- {
		move(list[k])
	}
	return list
}

// splitLarge splits the oversized containers and chunks that start at or after offset from. They must not contain any
// node that is still to be edited.
func (e *Editor) splitLarge(from int) {
	for len(e.large) > 0 {
		last := 0
		for i, parent := range e.large {
			if e.ancestors[parent-1].at > e.ancestors[e.large[last]-1].at {
				last = i
			}
		}
		parent := e.large[last]
		if e.ancestors[parent-1].at < from {
			return
		}
		e.large = slices.Delete(e.large, last, last+1)
		if e.ancestors[parent-1].chunk {
			e.splitChunk(parent)
		} else {
			e.splitContainer(parent)
		}
	}
}

// splitContainer converts a flat container into a chunked container.
func (e *Editor) splitContainer(parent int) {
	c := e.ancestors[parent-1]
	v := Value(e.doc[c.at:])
	if !v.isContainer() || v.width() != width32 {
		return
	}
	at, size := v.content()
	split := closeContainer(append([]byte{0, 0}, v[at:at+size]...), 0, v.baseTag(), v.Len())
	e.splice(c.at, at+size, split, c.parent, 0)
}

// splitChunk splits a chunk into several. The last of them gets all the free space.
func (e *Editor) splitChunk(parent int) {
	c := e.ancestors[parent-1]
	r, v := chunk(e.doc[c.at:]), Value(e.doc[e.ancestors[c.parent-1].at:])
	maxSize := chunkSize(v.Size())
	if !r.isLarge(maxSize) {
		return
	}
	last := 0 // offset of the last chunk
	none := func(int) int { return 0 }
	chunks := putInChunks(slices.Clone(r.elements()), 0, v.baseTag() == tagObject8, maxSize, none)
	if extra := len(chunks) - r.size(); extra > 0 {
		e.enlarge(parent, extra)
		r = chunk(e.doc[c.at:])
	}
	for next := 0; next < len(chunks); next += chunk(chunks[next:]).size() {
		last = next
	}
	chunk(chunks[last:]).setSize(r.size() - last)
	e.BeforeWrite(c.at, c.at+len(chunks))
	copy(r, chunks)
}

// Done finishes the edits. It splits oversized containers, and compacts the document if over half of it is free space.
func (e *Editor) Done() {
	e.splitLarge(0)
	v := Value(e.doc)
	if e.freed == 0 || !v.isContainer() || v.width() != chunked {
		return
	}
	free := max(v.free()+e.freed, 0)
	e.freed = 0
	if free > e.size/2 {
		e.splice(0, e.size, v.compact(nil), 0, 0)
		return
	}
	e.BeforeWrite(0, headerSize[chunked])
	v.setFree(free)
}
