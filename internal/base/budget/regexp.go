package budget

import "regexp/syntax"

// InstructionBytes is the memory of one instruction of a compiled regular expression, with the state to run it.
const InstructionBytes = 128

// Instructions estimates the number of instructions in the compiled form of re. Neither the recursion nor the result
// can overflow, because the regexp parser limits the depth and size of an expression.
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
