package command

import (
	"bytes"
	"regexp/syntax"
	"unicode/utf8"

	"vermilion/internal/base/budget"
)

// Package regexp can't be interrupted and does not say how much work it has done. To charge its worst case would refuse
// harmless long expressions, such as a hundred alternative words. So long ones run here, where each instruction counts.

// instructionsPerStep is how many instructions of a regular expression make a step of the budget.
const instructionsPerStep = 4

// threads is the memory for running a program at all its possible instructions at once.
type threads struct {
	pending []uint32 // instructions to run at the present position
	waiting []uint32 // those that were reached there and need a character
	visited []uint64 // by instruction: the last round in which it ran
	round   uint64   // counts the positions of all texts
}

// findStart notes how all matches begin, so that matchCounting can skip most texts.
func (x *byteExpression) findStart() {
	x.anchored = x.program.StartCond()&syntax.EmptyBeginText != 0
	prefix, _ := x.program.Prefix()
	for i := 0; i < len(prefix) && prefix[i] < utf8.RuneSelf; i++ { // other characters stand for bytes: see runeOf
		x.prefix = append(x.prefix, prefix[i])
	}
}

// matchCounting is match that charges the instructions it runs. It returns false if they exceed the budget.
func (x *byteExpression) matchCounting(text []byte, b *budget.Budget) bool {
	if !bytes.Contains(text, x.prefix) {
		return false
	}
	t, program := &x.threads, x.program
	if t.visited == nil {
		t.visited = make([]uint64, len(program.Inst))
	}
	t.pending = t.pending[:0]
	before, ran := rune(-1), 0
	for i := 0; i <= len(text); i++ {
		r := rune(-1)
		if i < len(text) {
			r = runeOf(text[i])
		}
		if i == 0 || !x.anchored {
			t.pending = append(t.pending, uint32(program.Start))
		}
		matched, n := t.advance(program, syntax.EmptyOpContext(before, r))
		ran += n
		if !b.Step(ran / instructionsPerStep) {
			return false
		}
		ran %= instructionsPerStep
		if matched || x.anchored && len(t.waiting) == 0 {
			return matched
		}
		for _, pc := range t.waiting {
			if in := &program.Inst[pc]; in.MatchRune(r) {
				t.pending = append(t.pending, in.Out)
			}
		}
		before = r
	}
	return false
}

// advance runs the pending instructions up to those that need a character. It returns whether the expression has
// matched, and how many instructions it has run.
func (t *threads) advance(program *syntax.Prog, context syntax.EmptyOp) (matched bool, ran int) {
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
		ran++
		switch in := &program.Inst[pc]; in.Op {
		case syntax.InstMatch:
			return true, ran
		case syntax.InstFail:
		case syntax.InstAlt, syntax.InstAltMatch:
			t.pending = append(t.pending, in.Out, in.Arg)
		case syntax.InstCapture, syntax.InstNop:
			t.pending = append(t.pending, in.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(in.Arg)&^context == 0 {
				t.pending = append(t.pending, in.Out)
			}
		default:
			t.waiting = append(t.waiting, pc)
		}
	}
	return false, ran
}
