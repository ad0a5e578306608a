package suggest

import (
	"bytes"
	"errors"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// Type is the data type of suggestion dictionaries. Its RDB encoding is compatible with RediSearch.
var Type = object.Type{Version: 1, Save: save, Load: load}

// save writes the number of entries, followed by the string, score and payload of each. Strings and payloads are
// NUL-terminated.
func save(value []byte, to object.Writer) {
	d := Dictionary(value)
	to.Uint(uint64(d.Len()))
	d.all(func(s Suggestion) {
		to.Text(append(bytes.Clone(s.Text), 0))
		to.Float(float64(s.Score))
		to.Text(append(bytes.Clone(s.Payload), 0))
	})
}

var errCorrupt = errors.New("corrupt suggestion dictionary")

// load is the inverse of save. Version 0 of the encoding has no payloads.
func load(from object.Reader, version int, buf *offheap.Buffer) ([]byte, error) {
	n, err := from.Uint()
	e := newEditor(0)
	e.Resize = func(size int) []byte { return offheap.Grow(buf, e.Dictionary, size-len(e.Dictionary))[:size] }
	for ; n > 0 && err == nil; n-- {
		var text, payload []byte
		var score float64
		if text, err = readText(from); err != nil {
			return nil, err
		}
		text = bytes.Clone(text)
		if score, err = from.Float(); err != nil {
			return nil, err
		}
		if version > 0 {
			if payload, err = readText(from); err != nil {
				return nil, err
			}
		}
		if !e.Add(text, float32(score), false, payload) {
			return nil, errCorrupt
		}
	}
	return e.Dictionary[:e.Size()], err
}

func readText(from object.Reader) ([]byte, error) {
	text, err := from.Text()
	if err == nil && len(text) == 0 {
		err = errCorrupt
	}
	if err != nil {
		return nil, err
	}
	return text[:len(text)-1], nil
}
