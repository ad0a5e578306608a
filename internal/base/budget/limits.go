package budget

import "math"

// Limits of evaluation.
const (
	baseSteps = 1 << 22 // steps that every command may take
	// StepsPerByte is the number of additional steps allowed for each byte of a value that the command reads.
	StepsPerByte = 16
	// StepsPerItem is the number of additional steps allowed for each document, result row or element that the command
	// processes.
	StepsPerItem = 1024

	minMemory     = 32 << 20  // lower bound of the memory limit, so that a server with a tiny maxmemory can still reply
	fixedMemory   = 512 << 20 // the default of proto-max-bulk-len
	minOutput     = 64 << 10  // replies that fit the static buffer do not count against client-output-buffer-limit
	memoryPerByte = 4         // memory allowed per input byte; a value's text form may be longer than its stored form

	// maxDepth lets a path descend through the deepest JSON document several times, using tens of megabytes of stack.
	maxDepth = 50_000

	bytesPerStep     = 32
	treeBytesPerByte = 64
)

// Limits of syntax. They do not depend on the configuration, so that anything one server has accepted, such as an index
// definition, can also be parsed by its replicas and after a restart.
const (
	// MaxPathFilters is the maximum nesting depth of filters and parentheses in a JSONPath.
	MaxPathFilters = 1000
	// MaxPathNesting is the maximum nesting depth of a JSONPath with arithmetic or functions.
	MaxPathNesting = 128
	// MaxQueryNesting is the maximum nesting depth of a search query.
	MaxQueryNesting = 250
	// MaxQueryNodes is the maximum number of terms and operators in a search query.
	MaxQueryNodes = 1_000_000
	// MaxQueryExpansion is the maximum number of bytes by which repeated parameters may expand a search query.
	MaxQueryExpansion = 32 << 20
	// MaxExpressionNesting is the maximum nesting depth of an APPLY or FILTER expression.
	MaxExpressionNesting = 200
	// MaxElements limits the number of operands in such an expression, the number of fields in RETURN, and the total
	// number of steps, fields and reducers in an aggregation.
	MaxElements = 10_000
	// MaxText is the maximum length of the string that format() may return in an expression.
	MaxText = 1 << 20
)

// Settings holds the configuration parameters from which the limits are derived, in bytes.
type Settings struct {
	MaxMemory    uint64 // maxmemory; 0 means no limit
	MaxBulkLen   uint64 // proto-max-bulk-len
	OutputBuffer uint64 // hard client-output-buffer-limit of normal clients; 0 means no limit
}

// New returns the budget of one command. Its memory limit is proto-max-bulk-len, which also bounds what SETRANGE or LCS
// may allocate. If maxmemory is set, the limit is clamped to between a quarter of maxmemory and maxmemory.
func New(s Settings) Budget {
	memory := s.MaxBulkLen
	if s.MaxMemory != 0 {
		memory = min(max(memory, s.MaxMemory/4), s.MaxMemory)
	}
	b := Budget{output: math.MaxInt, memory: toInt(max(memory, minMemory)), steps: baseSteps}
	if s.OutputBuffer != 0 {
		b.output = toInt(max(s.OutputBuffer, minOutput))
	}
	return b
}

// Fixed returns a budget that does not depend on the configuration. It is for work that must have the same outcome on
// every server, such as indexing a document.
func Fixed() Budget { return New(Settings{MaxBulkLen: fixedMemory}) }

func toInt(n uint64) int { return int(min(n, math.MaxInt)) }
