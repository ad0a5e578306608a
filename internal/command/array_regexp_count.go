package command

import (
	"bytes"
	"regexp/syntax"
	"unicode/utf8"

	"vermilion/internal/base/budget"
)

// ARGREP charges regular expression matching to the command's CPU budget, and fails if the budget is exceeded. Package
// regexp cannot be interrupted and does not report how much work it has done, so each call to it must be charged at the
// worst-case cost. At that cost, even harmless long patterns, such as an alternation of a hundred words, would exceed
// the budget. Long patterns therefore run on the NFA simulation in this file (Thompson's algorithm), which counts the
// instructions that it executes.

// instructionsPerStep is the number of regexp instructions that are charged as one budget step.
const instructionsPerStep = 4

// threads holds the state of the NFA simulation. A thread is one active NFA state, represented by the index of an
// instruction.
type threads struct {
	pending []uint32 // instructions to execute at the current position
	waiting []uint32 // instructions that were reached at the current position and need the next character
	visited []uint64 // for each instruction, the last round in which it was executed
	// incremented for each text position; it is never reset, so visited need not be cleared between texts
	round uint64
}

// analyzeStart sets x.anchored and x.prefix, the literal bytes that every match starts with. matchCounting uses these
// fields to reject most texts early.
func (x *byteRegexp) analyzeStart() {
	x.anchored = x.program.StartCond()&syntax.EmptyBeginText != 0
	prefix, _ := x.program.Prefix()
	// Stop at the first non-ASCII character. The pattern stores such a byte as a private-use character (see runeOf), so
	// it would not compare equal to the raw byte in the text.
	for i := 0; i < len(prefix) && prefix[i] < utf8.RuneSelf; i++ {
		x.prefix = append(x.prefix, prefix[i])
	}
}

// matchCounting is like match, but charges b for the instructions that it executes. It returns false if the budget is
// exceeded.
func (x *byteRegexp) matchCounting(text []byte, b *budget.Budget) bool {
	if !bytes.Contains(text, x.prefix) {
		return false
	}
	t, program := &x.threads, x.program
	if t.visited == nil {
		t.visited = make([]uint64, len(program.Inst))
	}
	t.pending = t.pending[:0]
	prevRune, executed := rune(-1), 0
	for i := 0; i <= len(text); i++ {
		r := rune(-1)
		if i < len(text) {
			r = runeOf(text[i])
		}
		if i == 0 || !x.anchored {
			t.pending = append(t.pending, uint32(program.Start))
		}
		matched, n := t.advance(program, syntax.EmptyOpContext(prevRune, r))
		executed += n
		if !b.Step(executed / instructionsPerStep) {
			return false
		}
		executed %= instructionsPerStep
		if matched || (x.anchored && len(t.waiting) == 0) {
			return matched
		}
		for _, pc := range t.waiting {
			if inst := &program.Inst[pc]; inst.MatchRune(r) {
				t.pending = append(t.pending, inst.Out)
			}
		}
		prevRune = r
	}
	return false
}

// advance executes the pending instructions until every thread needs a character. It reports whether the pattern has
// matched and returns the number of instructions executed.
func (t *threads) advance(program *syntax.Prog, context syntax.EmptyOp) (matched bool, executed int) {
	t.round++
	t.waiting = t.waiting[:0]
	for len(t.pending) > 0 {
		last := len(t.pending) - 1
		pc := t.pending[last]
		t.pending = t.pending[:last]
		if t.visited[pc] == t.round {
			continue
		}
		t.visited[pc] = t.round
		executed++
		switch inst := &program.Inst[pc]; inst.Op {
		case syntax.InstMatch:
			return true, executed
		case syntax.InstFail:
		case syntax.InstAlt, syntax.InstAltMatch:
			t.pending = append(t.pending, inst.Out, inst.Arg)
		case syntax.InstCapture, syntax.InstNop:
			t.pending = append(t.pending, inst.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(inst.Arg)&^context == 0 {
				t.pending = append(t.pending, inst.Out)
			}
		default:
			t.waiting = append(t.waiting, pc)
		}
	}
	return false, executed
}
