package budget

import "math"

// Limits of evaluation.
const (
	baseSteps = 1 << 22 // that every command has
	// StepsPerByte is how many more steps a command has for each byte of a value that it reads.
	StepsPerByte = 16
	// StepsPerItem is how many more steps it has for each document, row or element that it goes through.
	StepsPerItem = 1024

	minMemory     = 32 << 20  // however small maxmemory is: a server that is full must still answer
	fixedMemory   = 512 << 20 // the default of proto-max-bulk-len
	minOutput     = 64 << 10  // replies that fit the static buffer do not count against client-output-buffer-limit
	memoryPerByte = 4         // the text of a value may be longer than the value

	// maxDepth lets a path descend through the deepest JSON document several times, on some tens of megabytes of stack.
	maxDepth = 50_000

	bytesPerStep     = 32
	treeBytesPerByte = 64
)

// Limits of syntax. They do not depend on the configuration, so that what one server has parsed, such as the
// definition of an index, can be parsed by its replicas and after a restart.
const (
	// MaxPathFilters is how deep the filters and parentheses of a JSONPath may be nested.
	MaxPathFilters = 1000
	// MaxPathNesting is the same for a JSONPath with calculations or functions.
	MaxPathNesting = 128
	// MaxQueryNesting is how deep a search query may be nested.
	MaxQueryNesting = 250
	// MaxQueryParts is how many terms and operators a search query may have.
	MaxQueryParts = 1_000_000
	// MaxQueryExpansion is how many bytes a search query may gain by using parameters more than once.
	MaxQueryExpansion = 32 << 20
	// MaxExpressionNesting is how deep an expression of APPLY or FILTER may be nested.
	MaxExpressionNesting = 200
	// MaxParts is how many operands such an expression may have, how many fields RETURN may name, and how many steps,
	// fields and reducers an aggregation may have in all.
	MaxParts = 10_000
	// MaxText is the length of the longest text that the function format of an expression may return.
	MaxText = 1 << 20
)

// Settings are the parameters of the server from which the limits follow, in bytes.
type Settings struct {
	MaxMemory    uint64 // maxmemory; 0: none
	MaxBulkLen   uint64 // proto-max-bulk-len
	OutputBuffer uint64 // the hard client-output-buffer-limit of normal clients; 0: none
}

// New returns the budget of one command. Its memory is proto-max-bulk-len, which also bounds what SETRANGE or LCS may
// allocate. With maxmemory it is no more than that, and no less than a quarter of it.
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
