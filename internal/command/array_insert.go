package command

import (
	"bytes"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

const errInsertOverflow = "ERR insert index overflow"

// arinsert implements ARINSERT key value [value ...]. Each value is stored at the index after the previous insertion.
func arinsert(c *Ctx) {
	e, ok := c.Write(0, entry.Array)
	if !ok {
		return
	}
	values := c.Args[2:]
	next := uint64(0)
	if !e.IsNil() {
		next = types.ArrayOf(c.DB.Arena(c.Keys[0]), e).Last() + 1
	}
	last := next + uint64(len(values)) - 1
	if next == types.NoIndex || last < next || last == types.NoIndex {
		c.Error(errInsertOverflow)
		return
	}
	x, _ := c.getOrCreateArray()
	limits := c.arrayLimits()
	for n, v := range values {
		x.Set(next+uint64(n), v, limits)
	}
	x.SetLast(last)
	c.Changed(0, config.NotifyArray, "arinsert", len(values))
	c.replyUint(last)
}

// arring implements ARRING key size value [value ...], which inserts into a ring buffer: the index wraps to 0 after
// size-1.
func arring(c *Ctx) {
	size, ok := c.IntArgOr(2, "ERR invalid size")
	if !ok {
		return
	}
	if size <= 0 {
		c.Error("ERR size must be positive")
		return
	}
	x, ok := c.getOrCreateArray()
	if !ok {
		return
	}
	resizeRing(c, x, uint64(size))
	values := c.Args[3:]
	limits := c.arrayLimits()
	i := uint64(0)
	for _, v := range values {
		i = (x.Last() + 1) % uint64(size)
		x.Set(i, v, limits)
		x.SetLast(i)
	}
	c.Changed(0, config.NotifyArray, "arring", len(values))
	c.replyUint(i)
}

// resizeRing prepares the ring buffer x for a new size. It does nothing unless the ring is shrinking, or is growing and
// has already wrapped around. In those cases it keeps the newest values, at most size of them, and moves them so that
// the oldest kept value is at index 0. It finds these values by going backward from the last insertion and stopping at
// the first empty index. All other values are discarded.
func resizeRing(c *Ctx, x types.Array, size uint64) {
	old, last := x.Len(), x.Last()
	started := last != types.NoIndex
	if old == 0 || size == old || (size > old && (!started || last+1 >= old)) {
		return
	}
	i := old - 1
	if started {
		i = last % old
	}
	var kept [][]byte // newest first
	for uint64(len(kept)) < min(size, old) {
		v := x.Get(i)
		if v.IsNil() {
			break
		}
		var buf [32]byte
		kept = append(kept, bytes.Clone(v.Text(&buf)))
		if i == 0 {
			i = old
		}
		i--
	}
	limits := c.arrayLimits()
	x.DeleteRange(0, types.NoIndex-1, limits)
	for n := range kept {
		x.Set(uint64(n), kept[len(kept)-1-n], limits)
	}
	x.SetLast(uint64(len(kept)) - 1)
}

// arnext implements ARNEXT key. It replies with the index that the next ARINSERT will use, or with null if the previous
// insertion used the highest valid index.
func arnext(c *Ctx) {
	x, found, ok := c.readArray()
	switch {
	case !ok:
	case !found:
		c.Int(0)
	case x.Last() == types.NoIndex-1:
		c.Null()
	default:
		c.replyUint(x.Last() + 1)
	}
}

// arseek implements ARSEEK key index, which sets the index that the next ARINSERT will use. If that index is past the
// highest valid index, ARINSERT will fail with an overflow error.
func arseek(c *Ctx) {
	i, ok := num.ParseUint(c.Args[2])
	if !ok {
		c.Error(errArrayIndex)
		return
	}
	e, ok := c.Write(0, entry.Array)
	switch {
	case !ok:
	case e.IsNil():
		c.Int(0)
	default:
		types.ArrayOf(c.DB.Arena(c.Keys[0]), e).SetLast(i - 1)
		c.Changed(0, config.NotifyArray, "arseek", 1)
		c.Int(1)
	}
}

// arlastitems implements ARLASTITEMS key count [REV]. It replies with the values at count consecutive indexes that end
// at the most recent insertion. If ARINSERT and ARRING have not inserted anything, the indexes end at the last index of
// the array.
func arlastitems(c *Ctx) {
	count, ok := c.IntArgOr(2, "ERR invalid COUNT")
	switch {
	case !ok:
		return
	case count <= 0:
		c.Array(0)
		return
	case len(c.Args) > 4:
		c.wrongArity()
		return
	case len(c.Args) == 4 && !c.Is(3, "rev"):
		c.Error(ErrSyntax)
		return
	}
	x, found, ok := c.readArray()
	if !ok {
		return
	}
	if !found {
		c.Array(0)
		return
	}
	n, length := min(count, int64(x.Count())), x.Len()
	latest := x.Last()
	if latest == types.NoIndex {
		latest = length - 1
	}
	c.Array(int(n))
	for k := range uint64(n) {
		if len(c.Args) == 3 {
			k = uint64(n) - 1 - k // without REV, reply with the oldest value first
		}
		c.replyArrayValue(x.Get(stepBack(latest, k, length)))
	}
}

// stepBack returns the index k steps before i, wrapping around from 0 to length-1.
func stepBack(i, k, length uint64) uint64 {
	if k <= i {
		return i - k
	}
	return length - 1 - (k-i-1)%length
}
