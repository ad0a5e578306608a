package json

import (
	"cmp"
	"slices"
)

// splice replaces the n bytes at offset off with data. parent is the 1-based index in e.ancestors of the enclosing
// container or chunk, whose element count changes by countDelta.
func (e *Editor) splice(off, n int, data []byte, parent, countDelta int) {
	e.move(off, n, len(data), parent)
	copy(e.doc[off:], data)
	e.resize(parent, len(data)-n, countDelta)
}

// move resizes the oldSize bytes at offset off to n bytes. It shifts the following bytes, up to the end of the
// innermost enclosing chunk. If there is no such chunk, it shifts the rest of the document.
func (e *Editor) move(off, oldSize, n, parent int) {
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
		from := e.ancestors[parent-1].offset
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
		e.BeforeWrite(off, off+n)
		return
	}
	e.BeforeWrite(off, max(end, end+delta))
	copy(e.doc[off+n:end+delta], e.doc[off+oldSize:end])
}

// enlarge grows a chunk by at least n bytes. It takes free space from a nearby later chunk if possible. Otherwise it
// shifts everything after the chunk, and adds extra space for future edits.
func (e *Editor) enlarge(parent, n int) {
	c := e.ancestors[parent-1]
	from := c.offset + chunk(e.doc[c.offset:]).size()
	maxDistance := max(64<<10, (e.size-from)/64)
	gained := e.stealSpace(from, maxDistance, c.parent, n)
	if gained == 0 {
		gained = n + maxDistance/16
		e.move(from, 0, gained, c.parent)
		e.resize(c.parent, gained, 0)
		e.freed += gained
	}
	e.BeforeWrite(c.offset, c.offset+chunkHeader)
	r := chunk(e.doc[c.offset:])
	r.setSize(r.size() + gained)
}

// stealSpace looks for a chunk that starts within maxDistance bytes after dstOff and has at least 2n bytes free. It
// moves half of that free space to dstOff by shifting the bytes in between. It returns the amount of space gained, or 0
// if there is no such chunk.
func (e *Editor) stealSpace(dstOff, maxDistance, parent, n int) (gained int) {
	containerOff := e.ancestors[parent-1].offset
	last := min(dstOff+maxDistance, containerOff+Value(e.doc[containerOff:]).Size())
	for at := dstOff; at < last; {
		r := chunk(e.doc[at:])
		size, end := r.size(), at+r.end()
		gained = r.spare() / 2
		if gained >= n {
			e.BeforeWrite(dstOff, end+gained)
			r.setSize(size - gained)
			copy(e.doc[dstOff+gained:end+gained], e.doc[dstOff:end])
			return gained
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
		r, containerOff := chunk(e.doc[c.offset:]), e.ancestors[c.parent-1].offset
		v := Value(e.doc[containerOff:])
		if countDelta != 0 {
			e.BeforeWrite(c.offset, c.offset+chunkHeader)
			r.setLen(r.len() + countDelta)
			e.BeforeWrite(containerOff, containerOff+headerSize[chunked])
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
	v := Value(e.doc[c.offset:])
	baseTag, old := v.baseTag(), v.width()
	begin, size := v.content()
	size += delta
	width, n := max(old, widthFor(size)), 0
	extra = headerSize[width] - headerSize[old]
	if extra > 0 {
		e.move(c.offset+begin, 0, extra, c.parent)
		e.shiftOffsets(c.offset, extra)
	}
	v = Value(e.doc[c.offset:])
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
	e.BeforeWrite(c.offset, c.offset+headerSize[width])
	putHeader(v, baseTag, width, size, n)
	return extra
}

// noteLarge marks a container or a chunk as a candidate for splitting.
func (e *Editor) noteLarge(parent int) {
	noted := func(other int) bool { return e.ancestors[other-1].offset == e.ancestors[parent-1].offset }
	if !slices.ContainsFunc(e.large, noted) {
		e.large = append(e.large, parent)
	}
}

// pending lists the matches and containers whose offsets later edits may still need, namely those that are not after
// the last edit. The entries are indexes into Selection.found and Selection.ancestors, sorted by byte offset.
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

// shiftOffsets updates the recorded offsets after the header of the container at headerOff has grown by delta bytes.
// Edits proceed from the end of the document to its start, so only the offsets between the header and the last edit are
// still needed. Updating all offsets would take quadratic time when many containers grow.
func (e *Editor) shiftOffsets(headerOff, delta int) {
	matchAt := func(i int) int { return e.found[i].valueOff }
	parentAt := func(i int) int { return e.ancestors[i].offset }
	if e.pending == nil {
		e.pending = &pending{sortedBy(e.matches, matchAt), sortedBy(e.parents, parentAt)}
	}
	moveMatch := func(i int) {
		e.found[i].keyOff += delta
		e.found[i].valueOff += delta
	}
	moveParent := func(i int) { e.ancestors[i].offset += delta }
	e.pending.matches = e.movePending(e.pending.matches, headerOff, matchAt, moveMatch)
	e.pending.parents = e.movePending(e.pending.parents, headerOff, parentAt, moveParent)
	for i := e.matches; i < len(e.found); i++ { // matches added by Merge
		if matchAt(i) > headerOff {
			moveMatch(i)
		}
	}
	for i := e.parents; i < len(e.ancestors); i++ { // entries added by asParent
		if parentAt(i) > headerOff {
			moveParent(i)
		}
	}
	if e.lastEdit > headerOff {
		e.lastEdit += delta
	}
}

// movePending takes a list that is sorted by offset and drops the entries that lie after the last edit. It calls
// shiftFn for each remaining entry that lies after headerOff, and returns the shortened list.
func (e *Editor) movePending(list []int, headerOff int, position func(i int) int, shiftFn func(i int)) []int {
	for len(list) > 0 && position(list[len(list)-1]) > e.lastEdit {
		list = list[:len(list)-1]
	}
	for k := len(list) - 1; k >= 0 && position(list[k]) > headerOff; k-- {
		shiftFn(list[k])
	}
	return list
}

// splitLarge splits the oversized containers and chunks that start at or after minOff. They must not contain any node
// that is still to be edited.
func (e *Editor) splitLarge(minOff int) {
	for len(e.large) > 0 {
		last := 0
		for i, parent := range e.large {
			if e.ancestors[parent-1].offset > e.ancestors[e.large[last]-1].offset {
				last = i
			}
		}
		parent := e.large[last]
		if e.ancestors[parent-1].offset < minOff {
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

// splitContainer converts an unchunked container into a chunked container.
func (e *Editor) splitContainer(parent int) {
	c := e.ancestors[parent-1]
	v := Value(e.doc[c.offset:])
	if !v.isContainer() || v.width() != width32 {
		return
	}
	at, size := v.content()
	split := closeContainer(append([]byte{0, 0}, v[at:at+size]...), 0, v.baseTag(), v.Len())
	e.splice(c.offset, at+size, split, c.parent, 0)
}

// splitChunk splits a chunk into several. The last of them gets all the free space.
func (e *Editor) splitChunk(parent int) {
	c := e.ancestors[parent-1]
	r, v := chunk(e.doc[c.offset:]), Value(e.doc[e.ancestors[c.parent-1].offset:])
	maxSize := chunkSize(v.Size())
	if !r.isLarge(maxSize) {
		return
	}
	last := 0 // offset of the last chunk
	none := func(int) int { return 0 }
	chunks := putInChunks(slices.Clone(r.elements()), 0, v.baseTag() == tagObject8, maxSize, none)
	if extra := len(chunks) - r.size(); extra > 0 {
		e.enlarge(parent, extra)
		r = chunk(e.doc[c.offset:])
	}
	for next := 0; next < len(chunks); next += chunk(chunks[next:]).size() {
		last = next
	}
	chunk(chunks[last:]).setSize(r.size() - last)
	e.BeforeWrite(c.offset, c.offset+len(chunks))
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
