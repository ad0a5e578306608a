package command

import (
	"strings"
	"testing"

	"vermilion/internal/base/budget"
)

// TestTopKAnswers compares the replies with those recorded from RedisBloom 8.8.0.
func TestTopKAnswers(t *testing.T) {
	r := newRunner(t)
	for _, test := range []struct{ line, want string }{
		{"TOPK.RESERVE t 3", "+OK|"},
		{"TOPK.INCRBY t zed 7 a 4 bar 4", "*3|$-1|$-1|$-1|"},
		{"TOPK.COUNT t baz c zed b", "*4|:0|:0|:7|:0|"},
		{"TOPK.INCRBY t c 9", "*1|$1|a|"},
		{"TOPK.QUERY t b é baz bar", "*4|:0|:0|:0|:1|"},
		{"TOPK.ADD t a c é zed é", "*5|$3|bar|$-1|$-1|$-1|$-1|"},
		{"TOPK.LIST t WITHCOUNT", "*6|$1|c|:10|$3|zed|:8|$1|a|:5|"},
		{"TOPK.INFO t", "*8|+k|:3|+width|:8|+depth|:7|+decay|$3|0.9|"},
		{"TYPE t", "+TopK-TYPE|"},

		{"TOPK.RESERVE t 3", "-TopK: key already exists|"},
		{"TOPK.RESERVE new 0", "-TopK: invalid k|"},
		{"TOPK.RESERVE new 1 1 4294967296 0.1", "-TopK: invalid depth|"},
		{"TOPK.RESERVE new 1 1 1 0", "-" + errTopKDecay + "|"},
		{"TOPK.RESERVE new 3 2000000000 200000000 1", "-" + errTopKSize + "|"},
		{"TOPK.INCRBY t a 100001", "*1|-" + errTopKIncrement + "|"},
		{"TOPK.LIST t foo", "-WITHCOUNT keyword expected|"},
		{"TOPK.ADD new a", "-TopK: key does not exist|"},
	} {
		r.want(test.line, test.want)
	}
}

// TestTopKPayload restores a payload that was recorded from RedisBloom 8.8.0.
func TestTopKPayload(t *testing.T) {
	const recorded = "07814e8a4af9360f100002030202020304cdccccccccccec3f05c321300b97eddf2a0100000010dea5ae40070317f53cf240" +
		"070097a017c007801701000005c33040480f10dea5ae01000000c02cdc5c587f0000400b40000397eddf2a400b00d0e00617" +
		"0317f53cf2401700c8e00417010000050263000502620005026100000c00c19a2bd162972234"
	r := newRunner(t)
	r.restoreHex("copy", recorded)
	r.want("TOPK.LIST copy WITHCOUNT", "*6|$1|c|:1|$1|b|:1|$1|a|:1|")
	r.want("TOPK.INFO copy", "*8|+k|:3|+width|:2|+depth|:3|+decay|$3|0.9|")
}

// The items before an invalid increment are counted, and the reply has an element for every item.
func TestTopKInvalidIncrement(t *testing.T) {
	r := newRunner(t)
	r.want("TOPK.RESERVE t 3", "+OK|")
	r.logged().want("TOPK.INCRBY t a 2 b x c 1", "*3|$-1|-"+errTopKIncrement+"|-"+errTopKIncrement+"|")
	r.wantLog("TOPK.INCRBY t a 2 b x c 1")
	r.want("TOPK.LIST t", "*1|$1|a|")
}

// The memory of expelled items is released.
func TestTopKShrinks(t *testing.T) {
	r := newRunner(t)
	r.want("TOPK.RESERVE t 1 1 1 1", "+OK|")
	r.accepts("TOPK.ADD", "t", strings.Repeat("x", 100_000))
	for i := range 2000 {
		r.accepts("TOPK.ADD", "t", strings.Repeat("y", 100+i%2))
	}
	if usage := r.usage("t"); usage > 1000 {
		t.Errorf("MEMORY USAGE is %d", usage)
	}
}

func TestTopKBudget(t *testing.T) {
	r := smallRunner(t)
	r.refuses(budget.ErrMemory, "TOPK.RESERVE", "t", "100000000")
	r.want("TOPK.RESERVE deep 1 1 1000 0.99999", "+OK|")
	r.refuses(budget.ErrSteps, "TOPK.INCRBY", "deep", "item", "100000")
	r.want("TOPK.RESERVE usual 100", "+OK|")
	r.accepts(line("TOPK.INCRBY usual", "item 100000", 10_000, "")...)
}

// TestTopKSearchesAreLimited checks that the size of a heap does not buy the steps to search it many times.
func TestTopKSearchesAreLimited(t *testing.T) {
	r := newRunner(t)
	r.do("TOPK.RESERVE", "k", "2000000", "8", "7", "0.9")
	got := r.do(append([]string{"TOPK.ADD", "k"}, strings.Fields(strings.Repeat("item ", 1000))...)...)
	if !strings.Contains(got, "too many steps") {
		t.Errorf("got %.100s, want an error", got)
	}
}
