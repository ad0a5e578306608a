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
func ReadDictionaries(next func() (part []byte, ok bool, err error)) (texts []string, err error) {
	r := partReader{next: next}
	n := r.count()
	if r.err == errNoPart {
		return nil, nil
	}
	for ; n > 0 && r.err == nil; n-- {
		argv := [][]byte{[]byte("FT.DICTADD"), r.text()}
		for words := r.count(); words > 0 && r.err == nil; words-- {
			argv = append(argv, r.text())
			r.part()
		}
		if len(argv) > 2 && r.err == nil {
			texts = append(texts, string(resp.AppendCommandArgs(nil, argv)))
		}
	}
	return texts, r.err
}

var errNoPart = errors.New("search dictionaries: the data ends early")

// partReader reads parts until the first error.
type partReader struct {
	next func() (part []byte, ok bool, err error)
	err  error
}

func (r *partReader) part() []byte {
	if r.err != nil {
		return nil
	}
	part, ok, err := r.next()
	if r.err = err; err == nil && !ok {
		r.err = errNoPart
	}
	return bytes.Clone(part)
}

func (r *partReader) text() []byte { return bytes.TrimSuffix(r.part(), []byte{0}) }

func (r *partReader) count() uint64 {
	if part := r.part(); len(part) == 8 {
		return binary.LittleEndian.Uint64(part)
	}
	return 0
}
