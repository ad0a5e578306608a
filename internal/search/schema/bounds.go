package schema

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"vermilion/internal/search/arguments"
)

// Upper bounds of numeric options. Other integers of a definition end at math.MaxInt32, and neither memory nor time
// grows with them without limit.
const (
	maxLinks   = 1024           // M: each vector takes 8*M bytes for its links, however small it is
	maxWeight  = math.MaxUint32 // of a TEXT field: weighted term frequencies have 32 bits
	maxEpsilon = math.MaxFloat32
)

// Clamp replaces the values in args that exceed their bounds with those bounds, so that Parse accepts a definition that
// an earlier version, or Redis, has accepted. It returns a description of each change. Other errors are left to Parse.
func Clamp(args [][]byte) (changes []string) {
	p := parser{Reader: arguments.Reader{Args: args}, clamps: true}
	_, _ = p.schema()
	return p.clamped
}

// ClampExtension is Clamp for the arguments of Extend.
func (s *Schema) ClampExtension(args [][]byte) (changes []string) {
	p := parser{Reader: arguments.Reader{Args: args}, clamps: true}
	_, _ = p.extension(s)
	return p.clamped
}

// extension reads further fields into a copy of s.
func (p *parser) extension(s *Schema) (*Schema, error) {
	more := *s
	more.Fields = slices.Clone(s.Fields)
	return &more, p.fields(&more)
}

// bound checks the magnitude of the value of an option, which is the argument that was just read. It returns the
// reason for refusing the value, or "" if it is within the limit or was clamped to it.
func (p *parser) bound(option string, value, limit float64) (reason string) {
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

// checkFieldFlags refuses MAXTEXTFIELDS together with NOFIELDS, as Redis 8.8 does. Earlier versions accepted the two,
// so Clamp drops MAXTEXTFIELDS instead, by overwriting it with another NOFIELDS.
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
