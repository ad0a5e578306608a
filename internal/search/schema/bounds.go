package schema

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"vermilion/internal/search/arguments"
)

// Upper bounds of numeric options. Integer options that are not listed here may be as large as math.MaxInt32, because
// they cannot cause unbounded memory use or running time.
const (
	maxM       = 1024           // each vector needs 8*M bytes for its HNSW links, regardless of its dimension
	maxWeight  = math.MaxUint32 // for TEXT fields; weighted term frequencies have 32 bits
	maxEpsilon = math.MaxFloat32
)

// Clamp replaces out-of-range values in args, the arguments of FT.CREATE, with their limits. Parse then accepts a
// stored definition that was valid in Redis. Clamp returns a description of each change.
// It leaves other errors for Parse to report.
func Clamp(args [][]byte) (changes []string) {
	p := parser{Reader: arguments.Reader{Args: args}, clamps: true}
	_, _ = p.schema()
	return p.clamped
}

// ClampExtension is like Clamp for the arguments of Extend.
func (s *Schema) ClampExtension(args [][]byte) (changes []string) {
	p := parser{Reader: arguments.Reader{Args: args}, clamps: true}
	_, _ = p.extension(s)
	return p.clamped
}

// extension parses additional fields into a copy of s.
func (p *parser) extension(s *Schema) (*Schema, error) {
	extended := *s
	extended.Fields = slices.Clone(s.Fields)
	return &extended, p.fields(&extended)
}

// checkBound checks the magnitude of the option value that was just parsed. It returns the reason for rejecting the
// value, or "" if the value is within the limit or was clamped to it.
func (p *parser) checkBound(option string, value, limit float64) (reason string) {
	if math.Abs(value) <= limit {
		return ""
	}
	if !p.clamps {
		return arguments.ReasonBounds
	}
	text := strconv.FormatFloat(math.Copysign(limit, value), 'f', -1, 64)
	p.clamped = append(p.clamped, fmt.Sprintf("%s %.40s is out of range, using %s", option, p.Args[p.Pos-1], text))
	p.Args[p.Pos-1] = []byte(text)
	return ""
}

// checkFieldFlags rejects MAXTEXTFIELDS combined with NOFIELDS, as Redis 8.8 does. Earlier versions accepted the
// combination, so a stored definition may have it. When called for Clamp, checkFieldFlags therefore removes
// MAXTEXTFIELDS instead of failing. It overwrites the word with a redundant NOFIELDS, so the number of arguments stays
// the same.
func (p *parser) checkFieldFlags(s *Schema) error {
	if !s.MaxTextFields || !s.NoFields {
		return nil
	}
	if !p.clamps {
		return errors.New("SEARCH_QUERY_BAD MAXTEXTFIELDS cannot be used with NOFIELDS")
	}
	for _, at := range p.maxTextFieldsAt {
		p.Args[at] = []byte("NOFIELDS")
	}
	p.clamped = append(p.clamped, "MAXTEXTFIELDS cannot be used with NOFIELDS, ignoring it")
	return nil
}
