package command

import (
	"math"

	"vermilion/internal/base/num"
	"vermilion/internal/types"
)

var zpopCommands = [2][]byte{[]byte("ZPOPMIN"), []byte("ZPOPMAX")}

func zpopmin(c *Ctx) { zpop(c, false) }

func zpopmax(c *Ctx) { zpop(c, true) }

// zpop implements ZPOPMIN and ZPOPMAX key [count].
func zpop(c *Ctx, highest bool) {
	if len(c.Args) > 3 {
		c.Error(ErrSyntax)
		return
	}
	count, hasCount := int64(1), len(c.Args) == 3
	if hasCount {
		var ok bool
		if count, ok = num.ParseInt(c.Args[2]); !ok || count < 0 {
			c.Error(ErrNotPositive)
			return
		}
	}
	z, ok := c.zsetToChange(0)
	if !ok {
		return
	}
	if z.IsNil() || count == 0 {
		c.Array(0)
		return
	}
	n := int(min(count, int64(z.Len())))
	nested := hasCount && c.Proto == 3
	if nested {
		c.Array(n)
	} else {
		c.Array(2 * n)
	}
	c.popMembers(0, z, n, highest, nested)
}

// popMembers removes the n lowest or highest members of z, the value of c.Keys[i], and replies with each member and its
// score. If nested is true, each member and its score form a separate two-element array.
func (c *Ctx) popMembers(i int, z types.ZSet, n int, highest, nested bool) {
	from, event := 0, "zpopmin"
	if highest {
		from, event = z.Len()-n, "zpopmax"
	}
	it := z.Range(from, from+n, highest)
	for it.Next() {
		if nested {
			c.Array(2)
		}
		c.Bulk(it.Member())
		c.Double(it.Score())
	}
	c.removeRanks(i, z, from, from+n, event)
}

// zmpop implements ZMPOP numkeys key [key ...] MIN|MAX [COUNT count].
func zmpop(c *Ctx) {
	highest, count, ok := zmpopOptions(c, 1)
	if ok && !zmpopFirst(c, highest, count) {
		c.NullArray()
	}
}

// zmpopFirst pops members from the first existing sorted set in c.Keys and replies with the key and the members. If
// none of the keys exists, it returns false without replying.
func zmpopFirst(c *Ctx, highest bool, count int64) (replied bool) {
	for i, k := range c.Keys {
		z, ok := c.zsetToChange(i)
		if !ok {
			return true
		}
		if z.IsNil() {
			continue
		}
		n := int(min(count, int64(z.Len())))
		c.Array(2)
		c.Bulk(k.Name)
		c.Array(n)
		c.popMembers(i, z, n, highest, true)
		if c.Propagating() {
			c.Rewrite(zpopCommand(highest), k.Name, num.AppendInt(nil, int64(n)))
		}
		return true
	}
	return false
}

// zpopCommand returns the name of the command to propagate: ZPOPMAX if highest is true, and ZPOPMIN otherwise.
func zpopCommand(highest bool) []byte {
	if highest {
		return zpopCommands[1]
	}
	return zpopCommands[0]
}

// zmpopOptions parses the arguments of ZMPOP: numkeys, which is argument i, and the options after the keys. On failure
// it replies with an error.
func zmpopOptions(c *Ctx, i int) (highest bool, count int64, ok bool) {
	numkeys, ok := num.ParseInt(c.Args[i])
	if !ok || numkeys < 1 {
		c.Error(errNumkeys)
		return false, 0, false
	}
	endIndex := i + 1 + int(min(numkeys, math.MaxInt32))
	if endIndex >= len(c.Args) {
		c.Error(ErrSyntax)
		return false, 0, false
	}
	highest = c.Is(endIndex, "max")
	if !highest && !c.Is(endIndex, "min") {
		c.Error(ErrSyntax)
		return false, 0, false
	}
	switch rest := len(c.Args) - endIndex - 1; {
	case rest == 0:
		return highest, 1, true
	case rest == 1 || !c.Is(endIndex+1, "count"):
		c.Error(ErrSyntax)
		return false, 0, false
	}
	count, ok = num.ParseInt(c.Args[endIndex+2])
	switch {
	case !ok || count < 1:
		c.Error(errPopCounts)
		return false, 0, false
	case endIndex+3 < len(c.Args):
		c.Error(ErrSyntax)
		return false, 0, false
	}
	return highest, count, true
}
