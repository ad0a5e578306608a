// Package arguments goes through the options of commands on indexes, one by one. What is wrong is told with the words
// of Redis.
package arguments

import (
	"errors"
	"strings"

	"vermilion/internal/base/num"
)

// Reader goes through arguments.
type Reader struct {
	Args   [][]byte
	Pos    int   // the next one
	MaxInt int64 // the largest number that Integer takes
}

// Remaining is how many arguments there are from the next one on.
func (r *Reader) Remaining() int { return len(r.Args) - r.Pos }

// Next returns the next argument, of which there must be one.
func (r *Reader) Next() []byte {
	r.Pos++
	return r.Args[r.Pos-1]
}

// Accept passes over the next argument if it is a word, in any case, and says whether it was.
func (r *Reader) Accept(word string) bool {
	if r.Remaining() == 0 || len(r.Args[r.Pos]) != len(word) || !strings.EqualFold(string(r.Args[r.Pos]), word) {
		return false
	}
	r.Pos++
	return true
}

// Why an argument is of no use.
const (
	ReasonMissing = "Expected an argument, but none provided"
	ReasonType    = "Could not convert argument to expected type"
	ReasonBounds  = "Value is outside acceptable bounds"
)

// BadArgs is the error for the arguments of an option.
func BadArgs(option, reason string) error {
	return errors.New("SEARCH_PARSE_ARGS Bad arguments for " + option + ": " + reason)
}

// Text returns the next argument, which belongs to an option.
func (r *Reader) Text(option string) ([]byte, error) {
	if r.Remaining() == 0 {
		return nil, BadArgs(option, ReasonMissing)
	}
	return r.Next(), nil
}

// Integer returns the next argument as a number from least to Most.
func (r *Reader) Integer(option string, least int) (int, error) {
	text, err := r.Text(option)
	if err != nil {
		return 0, err
	}
	n, ok := num.ParseInt(text)
	switch {
	case !ok:
		return 0, BadArgs(option, ReasonType)
	case n < int64(least) || n > r.MaxInt:
		return 0, BadArgs(option, ReasonBounds)
	}
	return int(n), nil
}

// List reads a number and as many arguments, which it returns.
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
