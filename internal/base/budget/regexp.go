package budget

import "regexp/syntax"

// InstructionBytes is the memory of one instruction of a compiled regular expression, with the state to run it.
const InstructionBytes = 128

// Instructions estimates the length of the program for a regular expression. The parser bounds both the depth of
// the tree and the result.
func Instructions(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += Instructions(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}
