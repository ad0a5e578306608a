package command

import "math"

const (
	errCountRange    = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
	errCountOverflow = "ERR value is out of range"
)

// sampleCountArgs parses the count of HRANDFIELD, SRANDMEMBER or ZRANDMEMBER at argument 2. hasOption reports whether
// the count is followed by the given option, such as WITHVALUES. That option doubles the length of the reply, so the
// count is then rejected if doubling it would overflow an int64. On failure sampleCountArgs replies with an error.
func (c *Ctx) sampleCountArgs(option string) (count int64, hasOption, ok bool) {
	if count, ok = c.countArg(2); !ok {
		return 0, false, false
	}
	hasOption = len(c.Args) == 4
	switch {
	case len(c.Args) > 4 || (hasOption && !c.Is(3, option)):
		c.Error(ErrSyntax)
	case hasOption && (count > math.MaxInt64/2 || count < -math.MaxInt64/2):
		c.Error(errCountOverflow)
	default:
		return count, hasOption, true
	}
	return 0, false, false
}
