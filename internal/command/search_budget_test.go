package command

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/base/budget"
)

func TestArrayGrepBudget(t *testing.T) {
	r := smallRunner(t)
	long := strings.Repeat("a", 20_000)
	r.accepts("ARSET", "a", "0", long)
	r.refuses(budget.ErrSteps, "ARGREP", "a", "-", "+", "RE", "(a{1,100}){1,10}b")
	r.refuses(budget.ErrSteps, "ARGREP", "a", "-", "+", "GLOB", "*"+long[:10_000]+"b")
	r.refuses(budget.ErrMemory, "ARGREP", "a", "-", "+", "RE", strings.Repeat("(a{100}){10}", 150))

	// A long pattern is allowed if it executes few instructions.
	var words []string
	for i := range 100 {
		words = append(words, fmt.Sprintf("%c%dwordwordword", 'a'+i%26, i))
	}
	r.accepts("ARSET", "a", "1", strings.Repeat("some text ", 10_000)+words[99])
	if got := r.do("ARGREP", "a", "-", "+", "RE", strings.Join(words, "|")); got != "*1\r\n:1\r\n" {
		t.Errorf("100 words: %q", got)
	}

	// A quadratic algorithm would take minutes here.
	long = strings.Repeat("a", 1<<20)
	r.accepts("ARSET", "b", "0", long+"B")
	if got := r.do("ARGREP", "b", "-", "+", "MATCH", long[:1<<19]+"b", "NOCASE"); got != "*1\r\n:0\r\n" {
		t.Errorf("MATCH NOCASE: %q", got)
	}
}

func TestMatchCountingAgreesWithRegexp(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	join := func(worst int, pieces ...string) (text []byte) {
		for range r.IntN(worst) {
			text = append(text, pieces[r.IntN(len(pieces))]...)
		}
		return text
	}
	pieces := []string{"a", "B", "\xff", ".", "*", "+", "?", "|", "(a|b)", "()", "^", "$", `\b`, `\B`, "[^a]", "{2}"}
	for range 3000 {
		pattern := join(7, pieces...)
		x, err := compileByteRegexp(pattern, r.IntN(2) == 0, nil)
		for i := 0; err == nil && i < 10; i++ {
			text := join(6, "a", "b", "B", " ", "\n", "\xff")
			if got := x.matchCounting(text, nil); got != x.match(text) {
				t.Fatalf("%q matches %q: %v", pattern, text, got)
			}
		}
	}
}

func TestSuggestionBudget(t *testing.T) {
	r := smallRunner(t)
	long := strings.Repeat("x", 200_000)
	for i := range 10 {
		r.accepts("FT.SUGADD", "s", fmt.Sprint("x", i), "1", "PAYLOAD", long)
	}
	r.accepts("FT.SUGGET", "s", "x", "MAX", "2", "WITHPAYLOADS")
	r.refuses(budget.ErrReply, "FT.SUGGET", "s", "x", "MAX", "10", "WITHPAYLOADS")
}
