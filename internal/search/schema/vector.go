package schema

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/search/arguments"
)

// integer consumes an integer from minValue to math.MaxInt32. On failure it returns the reason and consumes nothing.
func (p *parser) integer(minValue int) (n int, reason string) {
	if p.Remaining() == 0 {
		return 0, arguments.ReasonMissing
	}
	i, ok := num.ParseInt(p.Args[p.Pos])
	switch {
	case !ok:
		return 0, arguments.ReasonType
	case i < int64(minValue) || i > math.MaxInt32:
		return 0, arguments.ReasonBounds
	}
	p.Pos++
	return int(i), ""
}

// ignoredSize consumes the value of a size option that has no effect. The value must be at least minValue, and has no
// upper bound.
func (p *parser) ignoredSize(minValue int) (reason string) {
	if p.Remaining() != 0 {
		if n, ok := num.ParseInt(p.Args[p.Pos]); ok && n > math.MaxInt32 {
			p.Pos++
			return ""
		}
	}
	_, reason = p.integer(minValue)
	return reason
}

// number consumes a floating-point number. On failure it returns the reason.
func (p *parser) number() (f float64, reason string) {
	if p.Remaining() == 0 {
		return 0, arguments.ReasonMissing
	}
	f, ok := num.ParseFloat(p.Args[p.Pos])
	if !ok || f != f {
		return 0, arguments.ReasonType
	}
	p.Pos++
	return f, ""
}

// choice consumes an argument that equals one of words, ignoring case, and returns that word.
func (p *parser) choice(words ...string) (word, reason string) {
	if p.Remaining() == 0 {
		return "", arguments.ReasonMissing
	}
	given := string(p.Args[p.Pos])
	i := slices.IndexFunc(words, func(word string) bool { return strings.EqualFold(word, given) })
	if i < 0 {
		return "", reasonUnknown
	}
	p.Pos++
	return words[i], ""
}

// vector parses the options of a VECTOR field: the algorithm, an argument count, and name-value pairs.
func (p *parser) vector() (*Vector, error) {
	v := &Vector{}
	var reason string
	v.Algorithm, reason = p.choice("FLAT", "HNSW", "SVS-VAMANA")
	if reason != "" {
		return nil, arguments.BadArgs("vector similarity algorithm", reason)
	}
	n, reason := p.integer(0)
	switch {
	case reason != "":
		return nil, arguments.BadArgs("vector similarity number of parameters", reason)
	case v.Algorithm == "HNSW" && n > p.Remaining():
		return nil, errors.New("SEARCH_PARSE_ARGS Bad arguments for vector similarity: not enough arguments")
	case n%2 != 0:
		return nil, fmt.Errorf("SEARCH_PARSE_ARGS Bad number of arguments for vector similarity index: got %d but "+
			"expected even number "+
			"as algorithm parameters (should be submitted as named arguments)", n)
	}
	for read := 0; read < n; read += 2 {
		if p.Remaining() == 0 {
			return nil, fmt.Errorf("SEARCH_PARSE_ARGS Expected %d parameters but got %d", n, read)
		}
		if err := p.vectorOption(v); err != nil {
			return nil, err
		}
	}
	for _, required := range []struct {
		name string
		has  bool
	}{{"TYPE", v.Type != ""}, {"DIM", v.Dim != 0}, {"DISTANCE_METRIC", v.Metric != ""}} {
		if !required.has {
			return nil, fmt.Errorf("SEARCH_PARSE_ARGS Missing mandatory parameter: cannot create %s index without "+
				"specifying %s argument",
				v.Algorithm, required.name)
		}
	}
	if err := v.checkCompression(); err != nil {
		return nil, err
	}
	if v.Size() > maxVectorSize {
		return nil, fmt.Errorf("SEARCH_LIMIT_OVER Vector index element size %d exceeded maximum size allowed by "+
			"server limit which is %d", v.Size(), maxVectorSize)
	}
	return v, nil
}

// vectorOption parses one name-value pair.
func (p *parser) vectorOption(v *Vector) error {
	name, reason := strings.ToUpper(string(p.Args[p.Pos])), ""
	graph, compressed := v.Algorithm != "FLAT", v.Algorithm == "SVS-VAMANA"
	p.Pos++
	switch {
	case name == "TYPE":
		v.Type, reason = p.choice("FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16", "INT8", "UINT8")
	case name == "DIM":
		v.Dim, reason = p.integer(1)
	case name == "DISTANCE_METRIC":
		v.Metric, reason = p.choice("L2", "IP", "COSINE")
	case name == "INITIAL_CAP":
		reason = p.ignoredSize(0)
	case name == "BLOCK_SIZE" && !graph:
		reason = p.ignoredSize(1)
	case name == "M" && graph, name == "GRAPH_MAX_DEGREE" && graph:
		v.M, reason = p.integer(1)
		if reason == "" {
			reason = p.checkBound(name, float64(v.M), maxM)
		}
	case name == "EF_CONSTRUCTION" && graph, name == "CONSTRUCTION_WINDOW_SIZE" && graph:
		v.EFConstruction, reason = p.integer(1)
	case name == "EF_RUNTIME" && graph, name == "SEARCH_WINDOW_SIZE" && graph:
		v.EFRuntime, reason = p.integer(1)
	case name == "EPSILON" && graph:
		v.Epsilon, reason = p.number()
		if reason == "" && v.Epsilon < 0 {
			reason = arguments.ReasonBounds
		}
		if reason == "" {
			reason = p.checkBound(name, v.Epsilon, maxEpsilon)
		}
	case name == "RERANK" && v.Algorithm == "HNSW": // ignored, because distances in replies are always exact
		_, reason = p.choice("TRUE")
	case name == "COMPRESSION" && v.Algorithm == "HNSW": // ignored: it only trades accuracy for memory
		_, reason = p.choice("SQ8")
	case name == "TRAINING_THRESHOLD" && v.Algorithm == "HNSW":
		reason = p.ignoredSize(0)
	case name == "COMPRESSION" && compressed:
		v.Compression, reason = p.choice("LVQ8", "LVQ4", "LVQ4x4", "LVQ4x8", "LeanVec4x8", "LeanVec8x8")
	case name == "TRAINING_THRESHOLD" && compressed:
		v.TrainingThreshold, reason = p.integer(1)
	case name == "REDUCE" && compressed:
		v.ReducedDim, reason = p.integer(1)
	default:
		return arguments.BadArgs("algorithm "+v.Algorithm, name)
	}
	if reason != "" {
		return fmt.Errorf("SEARCH_PARSE_ARGS Bad arguments for vector similarity %s index `%s`: %s",
			v.Algorithm, name, reason)
	}
	return nil
}

// minTrainingThreshold is the smallest TRAINING_THRESHOLD that Redis accepts. It equals Redis's DEFAULT_BLOCK_SIZE.
const minTrainingThreshold = 1024

// checkCompression rejects inconsistent compression options.
func (v *Vector) checkCompression() error {
	switch {
	case v.TrainingThreshold != 0 && v.TrainingThreshold < minTrainingThreshold:
		return fmt.Errorf("SEARCH_PARSE_ARGS Invalid TRAINING_THRESHOLD: cannot be lower than DEFAULT_BLOCK_SIZE (%d)",
			minTrainingThreshold)
	case v.TrainingThreshold != 0 && v.Compression == "":
		return errors.New("SEARCH_PARSE_ARGS TRAINING_THRESHOLD is irrelevant when compression was not requested")
	case v.ReducedDim != 0 && !strings.HasPrefix(v.Compression, "LeanVec"):
		return errors.New("SEARCH_PARSE_ARGS REDUCE is irrelevant when compression is not of type LeanVec")
	}
	return nil
}

// maxVectorSize is the maximum size of a vector in bytes.
const maxVectorSize = 1 << 20

// Size returns the size of one vector in bytes.
func (v *Vector) Size() int {
	switch v.Type {
	case "FLOAT64":
		return 8 * v.Dim
	case "FLOAT32":
		return 4 * v.Dim
	case "FLOAT16", "BFLOAT16":
		return 2 * v.Dim
	}
	return v.Dim
}
