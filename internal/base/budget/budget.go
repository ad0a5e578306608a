// Package budget bounds what one command may consume: the size of its reply, its memory, its recursion depth and the
// number of steps it takes. JSON, search, vector-set and sketch commands use it, because a short request to them can
// cause a huge amount of work. Examples are a JSONPath with many unions, a long INDENT string in JSON.GET, and a chain
// of APPLY steps in FT.AGGREGATE.
//
// A command gets a Budget and passes it to the code that does the work. That code charges the budget before each piece
// of work and each allocation. Once a charge fails, all later charges fail too. Loops and recursions can therefore
// unwind without passing errors around, and the command replies with Err. A write command must make all its charges
// before it changes anything, so that a failed charge cannot leave the write half done.
//
// Work that is proportional to the data is legitimate however large the data is. Callers therefore raise the limits in
// proportion to what a command reads (AllowInput), so that only superlinear work exceeds them.
//
// Steps are counted, not timed, so that the same command on the same data always has the same outcome.
//
// A nil *Budget has no limits. Commands from a master or from the append-only file run with a nil budget: they have
// already been accepted once, perhaps under another configuration, and refusing them would lose data.
//
// docs/reference/limits.md describes the limits for operators.
//
// # Limits and rare cases
//
//   - Beyond the base limit, a command gets 16 steps for each byte that it reads, and 1,024 for each document or
//     vector. Phrases and scorers may read about 4 million term positions per document. ARGREP always has enough steps
//     for expressions of up to 128 instructions, and only client-output-buffer-limit limits its reply.
//   - Parsing counts 64 bytes for each byte of a path, query or expression, which can thus have 8 MB by default.
//   - All cursors together must fit in the limit of one FT.AGGREGATE. All sessions of SCRIPT DEBUG YES must fit in that
//     of one command, each with a copy of the data plus 8 MB, which used_memory leaves out. Without maxmemory, one such
//     session is always allowed.
//   - Live queries, cursors, tracked keys and cached scripts may each use at least 1 MB. They may exceed a tenth of
//     maxmemory as long as they leave as much free as they use.
//   - The live queries of an index that need over 16,000 steps share about 4 million per write. search-timeout limits
//     the first run of one.
//   - A command that makes a filter grow also gets four times the size of a Bloom filter, or 4 bytes for each item in a
//     cuckoo filter. Steps run out only with about a thousand sub-filters, or a very high MAXITERATIONS. Only the items
//     that succeed are propagated. The compaction of a cuckoo filter ends early, without an error, when its steps are
//     used up.
//   - A long query of a time series continues in the background, on a copy of its chunks. A late sample also costs its
//     bucket in each compaction rule. TS.MADD may decode 65,536 more samples for each that it adds, and the rules 16
//     million plus four times the series.
//   - In indexing, an extracted value counts as its text plus 8 bytes, and long names of synonym groups count several
//     times. Servers can disagree about a document that is very close to the budget. After any other error in a FILTER,
//     the document is left out without a report.
package budget

import (
	"errors"
	"math"
)

// The errors of an exceeded budget. Their texts are replies to clients.
var (
	ErrReply = errors.New("ERR reply too large: it exceeds the limit set by client-output-buffer-limit, " +
		"maxmemory and proto-max-bulk-len")
	ErrMemory = errors.New("ERR command needs too much memory: it exceeds the limit set by maxmemory and " +
		"proto-max-bulk-len")
	ErrSteps = errors.New("ERR command takes too many steps for the amount of data it reads")
	ErrDepth = errors.New("ERR recursion limit exceeded")
)

// Budget tracks the resources that a command may still consume. It is not safe for concurrent use.
type Budget struct {
	output int // hard limit on the reply size, from client-output-buffer-limit; AllowInput does not raise it
	memory int // limit on the allocated bytes; the reply size must not exceed this number either
	used   int // allocated bytes
	steps  int // remaining steps
	depth  int
	err    error
}

// Err returns the error of the first charge that did not fit, or nil.
func (b *Budget) Err() error {
	if b == nil {
		return nil
	}
	return b.err
}

// check records err as the budget's error if fits is false and no error has been recorded yet. It reports whether the
// budget still holds, that is, whether all charges so far have succeeded.
func (b *Budget) check(fits bool, err error) bool {
	if !fits && b.err == nil {
		b.err = err
	}
	return b.err == nil
}

// Step charges n steps and reports whether the budget still holds. A step is about as much work as visiting one value:
// some tens of nanoseconds.
func (b *Budget) Step(n int) bool {
	if b == nil {
		return true
	}
	b.steps = max(b.steps-n, -1)
	return b.check(b.steps >= 0, ErrSteps)
}

// Scan charges the steps for reading or copying n bytes, and reports whether the budget still holds. It charges at
// least one step.
func (b *Budget) Scan(n int) bool { return b.Step(1 + n/bytesPerStep) }

// Alloc charges n bytes of memory and reports whether the budget still holds.
func (b *Budget) Alloc(n int) bool {
	if b == nil {
		return true
	}
	b.used = saturatingAdd(b.used, n)
	return b.check(b.used <= b.memory, ErrMemory)
}

// Free refunds n bytes that Alloc has charged.
func (b *Budget) Free(n int) {
	if b != nil {
		b.used -= n
	}
}

// Memory returns the number of bytes currently charged and the memory limit. b must not be nil.
func (b *Budget) Memory() (used, limit int) { return b.used, b.memory }

// TreeBytes returns an estimated upper bound on the memory of the syntax tree for n bytes of source text.
func TreeBytes(n int) int { return Product(n, treeBytesPerByte) }

// Parse checks that there is memory for the syntax tree of a text of n bytes, and reports whether the budget still
// holds. It only checks, and leaves no memory charged.
func (b *Budget) Parse(n int) bool {
	tree := TreeBytes(n)
	defer b.Free(tree)
	return b.Alloc(tree)
}

// MaxReply returns the size of the largest reply that fits.
func (b *Budget) MaxReply() int {
	if b == nil {
		return math.MaxInt
	}
	return min(b.output, b.memory)
}

// Reply checks that a reply of the given total size in bytes fits, and reports whether the budget still holds.
func (b *Budget) Reply(size int) bool { return b == nil || b.check(size <= b.MaxReply(), ErrReply) }

// Enter charges one level of recursion and reports whether the budget still holds. If it does, the caller must call
// Leave when it returns.
func (b *Budget) Enter() bool {
	if b == nil {
		return true
	}
	b.depth++
	return b.check(b.depth <= maxDepth, ErrDepth)
}

// Leave ends a level of recursion.
func (b *Budget) Leave() {
	if b != nil {
		b.depth--
	}
}

// AllowInput raises the limits for a command that reads a value of n bytes.
func (b *Budget) AllowInput(n int) {
	b.AllowSteps(Product(n, StepsPerByte))
	b.AllowMemory(Product(n, memoryPerByte))
}

// AllowSteps raises the limit of steps by n.
func (b *Budget) AllowSteps(n int) {
	if b != nil {
		b.steps = saturatingAdd(b.steps, n)
	}
}

// LimitSteps lowers the number of remaining steps to at most n.
func (b *Budget) LimitSteps(n int) { b.steps = min(b.steps, n) }

// AllowMemory raises the memory limit by n bytes. The reply limit rises too, up to the output buffer limit.
func (b *Budget) AllowMemory(n int) {
	if b != nil {
		b.memory = saturatingAdd(b.memory, n)
	}
}

// Product returns a*b, or math.MaxInt if that overflows. Neither may be negative.
func Product(a, b int) int {
	if b != 0 && a > math.MaxInt/b {
		return math.MaxInt
	}
	return a * b
}

// saturatingAdd returns a+b, or math.MaxInt if that overflows. b must not be negative.
func saturatingAdd(a, b int) int {
	if a > math.MaxInt-b {
		return math.MaxInt
	}
	return a + b
}
