package rdbimport

import (
	"bytes"
	"encoding/binary"
	"errors"

	"vermilion/internal/net/resp"
)

// DictionariesType is the name of the data that has the words of FT.DICTADD in files of a Redis with the search module:
//
//	number of dictionaries, and for each: name, number of words, and for each: word, a double that means nothing here
//
// Names and words have a NUL behind them. Such data is there twice, the first time without any part.
const DictionariesType = "scdtype00"

// ReadDictionaries returns what makes the dictionaries of such data, each as Restore wants it. next returns the next
// part of the data, of a number its eight bytes; ok is false behind the last one.
func ReadDictionaries(next func() (value []byte, ok bool, err error)) (definitions []string, err error) {
	r := valueReader{next: next}
	n := r.count()
	if r.err == errTruncated {
		return nil, nil
	}
	for ; n > 0 && r.err == nil; n-- {
		argv := [][]byte{[]byte("FT.DICTADD"), r.string()}
		for words := r.count(); words > 0 && r.err == nil; words-- {
			argv = append(argv, r.string())
			r.value()
		}
		if len(argv) > 2 && r.err == nil {
			definitions = append(definitions, string(resp.AppendCommandArgs(nil, argv)))
		}
	}
	return definitions, r.err
}

var errTruncated = errors.New("search dictionaries: the data ends early")

// valueReader reads parts until the first error.
type valueReader struct {
	next func() (value []byte, ok bool, err error)
	err  error
}

func (r *valueReader) value() []byte {
	if r.err != nil {
		return nil
	}
	value, ok, err := r.next()
	if r.err = err; err == nil && !ok {
		r.err = errTruncated
	}
	return bytes.Clone(value)
}

func (r *valueReader) string() []byte { return bytes.TrimSuffix(r.value(), []byte{0}) }

func (r *valueReader) count() uint64 {
	if value := r.value(); len(value) == 8 {
		return binary.LittleEndian.Uint64(value)
	}
	return 0
}
