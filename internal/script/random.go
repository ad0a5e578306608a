package script

import (
	"math"

	"vermilion/internal/script/lua"
)

// random is the state of math.random. It is the rand48 linear congruential generator, so a seed yields the same
// sequence as in Redis.
type random uint64

const unseeded random = 0x1234abcd330e

func (r *random) seed(n int32) { *r = random(uint64(uint32(n))<<16 | 0x330e) }

// next returns a number in [0, 2^31).
func (r *random) next() int32 {
	*r = (*r*0x5deece66d + 0xb) & (1<<48 - 1)
	return int32(*r >> 17)
}

var randomFunctions = []libraryFunc{
	{"random", mathRandom},
	{"randomseed", func(c call) int {
		if c.m.run == nil {
			c.Fail("math.randomseed can only be called inside a script invocation")
		}
		c.requireExclusive()
		c.m.random.seed(int32(c.Int32(1)))
		return 0
	}},
}

// mathRandom implements math.random([[low,] high]). Without arguments it returns a number in [0, 1).
func mathRandom(c call) int {
	if c.m.run == nil {
		c.Fail("math.random can only be called inside a script invocation")
	}
	c.requireExclusive()
	const limit = 1<<31 - 1
	fraction := float64(c.m.random.next()%limit) / limit
	low, high := 1, 0
	switch c.Len() {
	case 0:
		return c.ReturnNumber(fraction)
	case 1:
		high = c.Int32(1)
	case 2:
		low, high = c.Int32(1), c.Int32(2)
	default:
		c.Fail("wrong number of arguments")
	}
	if low > high {
		c.FailArg(c.Len(), "interval is empty")
	}
	return c.Return(lua.Number(math.Floor(fraction*float64(int32(high-low+1))) + float64(low)))
}
