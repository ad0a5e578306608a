// Package arguments is a cursor for parsing the arguments of the FT.* commands. Its error messages match RediSearch.
package arguments

import (
	"errors"
	"strings"

	"vermilion/internal/base/num"
)

// Reader consumes a list of arguments from left to right.
type Reader struct {
	Args   [][]byte
	Pos    int   // index of the next argument
	MaxInt int64 // largest value that Integer accepts
}

// Remaining returns the number of unconsumed arguments.
func (r *Reader) Remaining() int { return len(r.Args) - r.Pos }

// Next consumes and returns the next argument, which must exist.
func (r *Reader) Next() []byte {
	r.Pos++
	return r.Args[r.Pos-1]
}

// Accept consumes the next argument if it equals word, ignoring case, and reports whether it did.
func (r *Reader) Accept(word string) bool {
	if r.Remaining() == 0 || len(r.Args[r.Pos]) != len(word) || !strings.EqualFold(string(r.Args[r.Pos]), word) {
		return false
	}
	r.Pos++
	return true
}

// Reasons for rejecting an argument, for use with BadArgs.
const (
	ReasonMissing = "Expected an argument, but none provided"
	ReasonType    = "Could not convert argument to expected type"
	ReasonBounds  = "Value is outside acceptable bounds"
)

// BadArgs returns the error for an option with invalid arguments.
func BadArgs(option, reason string) error {
	return errors.New("SEARCH_PARSE_ARGS Bad arguments for " + option + ": " + reason)
}

// Text consumes and returns the value of an option. It returns an error if no argument remains.
func (r *Reader) Text(option string) ([]byte, error) {
	if r.Remaining() == 0 {
		return nil, BadArgs(option, ReasonMissing)
	}
	return r.Next(), nil
}

// Integer consumes the value of an option as an integer from minValue to r.MaxInt.
func (r *Reader) Integer(option string, minValue int) (int, error) {
	text, err := r.Text(option)
	if err != nil {
		return 0, err
	}
	n, ok := num.ParseInt(text)
	switch {
	case !ok:
		return 0, BadArgs(option, ReasonType)
	case n < int64(minValue) || n > r.MaxInt:
		return 0, BadArgs(option, ReasonBounds)
	}
	return int(n), nil
}

// List consumes a count followed by that many arguments, and returns the arguments.
func (r *Reader) List(option string) ([][]byte, error) {
	n, err := r.Integer(option, 0)
	if err != nil {
		return nil, err
	}
	if n > r.Remaining() {
		return nil, BadArgs(option, ReasonMissing)
	}
	r.Pos += n
	return r.Args[r.Pos-n : r.Pos], nil
}
