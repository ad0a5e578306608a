package command

import "math"

const (
	errCountRange  = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
	errCountDouble = "ERR value is out of range"
)

// sampleCountArgs parses the count of HRANDFIELD, SRANDMEMBER or ZRANDMEMBER at argument 2. with reports whether the
// option word, such as WITHVALUES, follows, which doubles the length of the reply. On failure it replies with an error.
func (c *Ctx) sampleCountArgs(word string) (count int64, with, ok bool) {
	if count, ok = c.countArg(2); !ok {
		return 0, false, false
	}
	with = len(c.Args) == 4
	switch {
	case len(c.Args) > 4 || with && !c.Is(3, word):
		c.Error(ErrSyntax)
	case with && (count > math.MaxInt64/2 || count < -math.MaxInt64/2):
		c.Error(errCountDouble)
	default:
		return count, with, true
	}
	return 0, false, false
}
