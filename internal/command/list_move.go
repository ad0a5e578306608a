package command

import (
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// listMove is a parsed LMOVEM or BLMOVEM command, which moves elements from one end of c.Keys[0] to one end of
// c.Keys[1].
type listMove struct {
	from, to types.ListEnd
	count    int64
	exactly  bool // EXACTLY: move nothing if there are fewer than count elements
	oneByOne bool // OBO: move one element at a time, which reverses their order if from and to are the same end
}

// parseListMove parses arguments 3 and 4 as LEFT or RIGHT, and the optional clause COUNT|EXACTLY count OBO|BULK
// starting at argument i.
func (c *Ctx) parseListMove(i int) (m listMove, ok bool) {
	m.count = 1
	if m.from, ok = c.endArg(3); !ok {
		return m, false
	}
	if m.to, ok = c.endArg(4); !ok || len(c.Args) == i {
		return m, ok
	}
	if len(c.Args) != i+3 {
		c.Error(ErrSyntax)
		return m, false
	}
	m.exactly, m.oneByOne = c.Is(i, "exactly"), c.Is(i+2, "obo")
	if (!m.exactly && !c.Is(i, "count")) || (!m.oneByOne && !c.Is(i+2, "bulk")) {
		c.Error(ErrSyntax)
		return m, false
	}
	m.count, ok = c.popCount(i + 1)
	return m, ok
}

// lmovem implements LMOVEM source destination LEFT|RIGHT LEFT|RIGHT [COUNT|EXACTLY count OBO|BULK].
func lmovem(c *Ctx) {
	if m, ok := c.parseListMove(5); ok && !m.run(c) {
		c.NullArray()
	}
}

// run moves the elements and replies with them in the order that they have in the destination list. It reports whether
// it has replied, which is false if the source does not exist or has too few elements for EXACTLY.
func (m *listMove) run(c *Ctx) (replied bool) {
	src, ok := c.listToChange(0)
	if !ok || src.IsNil() {
		return !ok
	}
	dst, ok := c.listToChange(1)
	if !ok {
		return true
	}
	size := src.Len()
	if m.exactly && int64(size) < m.count {
		return false
	}
	if !c.allowPlainElements(src, m.from, 0, m.count) {
		return true
	}
	n := int(min(m.count, int64(size)))
	first := 0
	if m.from == types.Tail {
		first = size - n
	}
	// The source and destination may be the same list, so remove the elements before pushing them. Removing the
	// elements frees them, so first copy them to the reply. Then push them onto the destination from the reply buffer.
	c.Array(n)
	it := src.From(first, types.Tail)
	if m.oneByOne && m.from == m.to {
		it = src.From(first+n-1, types.Head)
	}
	var buf [inlineOperands]int
	starts := buf[:0]
	for range n {
		it.Next()
		starts = append(starts, c.Mark())
		c.Writer.Bulk(it.Bytes())
	}
	src.DeleteRange(first, n)
	if dst.IsNil() {
		dst = c.newList(1)
	}
	starts = append(starts, c.Mark())
	for i := range n {
		if m.to == types.Head {
			i = n - 1 - i
		}
		element := bulkText(c.Buf[starts[i]:starts[i+1]])
		dst.Push(m.to, element, dst.BeforeGrow(c.listFill(), element))
	}
	c.Changed(1, config.NotifyList, pushEvents[m.to], 0)
	c.listElementsRemoved(0, src, popEvents[m.from], n)
	return true
}

// blmovem implements BLMOVEM source destination LEFT|RIGHT LEFT|RIGHT timeout [COUNT|EXACTLY count OBO|BULK].
func blmovem(c *Ctx) {
	m, ok := c.parseListMove(6)
	if !ok {
		return
	}
	if deadline, ok := c.timeoutArg(5); ok && !m.runBlocking(c) {
		c.blockOnKeys(1, entry.List, deadline, blmovemServe)
	}
}

func blmovemServe(c *Ctx) {
	if m, ok := c.parseListMove(6); ok {
		m.runBlocking(c)
	}
}

var lmovemWord = []byte("LMOVEM")

// runBlocking runs the move for BLMOVEM and propagates it as LMOVEM, which does not block.
func (m *listMove) runBlocking(c *Ctx) (replied bool) {
	errors := c.Errors
	replied = m.run(c)
	if replied && c.Errors == errors && c.Propagating() {
		argv := append([][]byte{lmovemWord}, c.Args[1:5]...)
		c.Rewrite(append(argv, c.Args[6:]...)...)
	}
	return replied
}
