package rdbimport

import (
	"bytes"
	"encoding/binary"
	"errors"

	"vermilion/internal/net/resp"
)

// DictionariesType is the module type name under which RediSearch saves the dictionaries of FT.DICTADD. The layout is:
//
//	number of dictionaries; for each: name, number of words; for each word: the word, a double (ignored)
//
// Names and words are NUL-terminated. An RDB file contains this aux data twice, and the first occurrence is empty.
const DictionariesType = "scdtype00"

// readDictionaries converts aux data of DictionariesType to one RESP-encoded FT.DICTADD command per non-empty
// dictionary.
//
// Each call of nextValue must return the next value of the module data, with ok false after the last value. It must
// encode a number as eight little-endian bytes.
func readDictionaries(nextValue func() (value []byte, ok bool, err error)) (definitions []string, err error) {
	r := valueReader{next: nextValue}
	n := r.count()
	if errors.Is(r.err, errTruncated) {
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

var errTruncated = errors.New("RediSearch dictionaries: truncated data")

// valueReader reads the values of module data. After the first error, all reads return zero values.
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
