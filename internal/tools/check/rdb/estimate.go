package rdb

import (
	"bytes"

	file "vermilion/internal/persist/rdb"
	"vermilion/internal/storage/compress"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/types"
	"vermilion/internal/types/json"
)

// The first exactBytes of values are all compressed. Of the others, one in sampleEvery stands for that many, so that
// the estimate adds little to the time for reading a large file.
const (
	exactBytes  = 32 << 20
	sampleEvery = 16
)

// saving is an estimate of what value-compression does to a dataset once all of its keys are idle. Its fields are
// named after those of INFO.
type saving struct {
	Values          int64 `json:"compressed_values"`
	PlainBytes      int64 `json:"compressed_values_plain_bytes"`
	Bytes           int64 `json:"compressed_values_bytes"`
	DictionaryBytes int64 `json:"compression_dictionary_bytes"`
	SavedBytes      int64 `json:"compression_saved_bytes"`
}

type weighted struct {
	value  []byte
	weight int64
}

// An estimator compresses values as a server would, and keeps only their sizes.
type estimator struct {
	saving
	trainer    compress.Trainer
	dictionary *compress.Dictionary // nil until the first training
	waiting    []weighted           // the values before the first training
	seenBytes  int64
	skipped    int // values since the last one that was compressed
	frame      []byte

	untrained *compress.Dictionary // for nodes
	// The current key:
	fields   []byte // a listpack of a hash's fields so far; nil if it has become too large
	nodes    int
	lastNode []byte
}

func newEstimator() *estimator { return &estimator{untrained: compress.Untrained()} }

// weight returns how many values the given one stands for, which is 0 if it is left out.
func (e *estimator) weight(value []byte) int64 {
	if len(value) < compress.MinLen || len(value) > compress.MaxLen {
		return 0
	}
	e.seenBytes += int64(len(value))
	switch {
	case e.seenBytes <= exactBytes:
		return 1
	case e.skipped < sampleEvery-1:
		e.skipped++
		return 0
	}
	e.skipped = 0
	return sampleEvery
}

// add counts a string, the listpack of a hash, or a JSON document.
func (e *estimator) add(value []byte) {
	weight, stored := e.weight(value), len(value)
	switch {
	case weight == 0:
		return
	case e.dictionary == nil:
		e.waiting = append(e.waiting, weighted{bytes.Clone(value), weight})
	default:
		stored = e.compress(e.dictionary, value, weight)
	}
	if e.trainer.Observe(value, stored) {
		e.train()
	}
}

// addNode takes the next node of a list or stream. That shows that the previous one was not the last.
func (e *estimator) addNode(pack []byte) {
	if e.nodes >= 2 {
		if weight := e.weight(e.lastNode); weight != 0 {
			e.compress(e.untrained, e.lastNode, weight)
		}
	}
	e.nodes++
	e.lastNode = append(e.lastNode[:0], pack[:min(len(pack), compress.MaxLen+1)]...)
}

// addField takes the next field of a hash that is not stored as a listpack. index counts them from 0.
func (e *estimator) addField(index uint64, name, value []byte, expiry int64) {
	if index == 0 {
		e.fields = listpack.New(make([]byte, 0, 1<<10))
	}
	if e.fields == nil || index == types.MaxCompressedFields || len(e.fields)+len(name)+len(value) > compress.MaxLen {
		e.fields = nil
		return
	}
	e.fields = listpack.Append(listpack.Append(e.fields, name), value)
	if expiry != 0 {
		e.fields = listpack.AppendInt(e.fields, expiry)
	}
}

// addModule counts a value of a module type, if it is a JSON document that is stored as text.
func (e *estimator) addModule(m *file.Module) error {
	if name, version := m.Type(); name != entry.JSON.String() || version < 2 {
		return nil
	}
	text, err := m.Text()
	if err != nil || len(text) > 2*compress.MaxLen {
		return err
	}
	if doc, err := json.Parse(nil, text, json.MaxStoredDepth); err == nil {
		e.add(doc)
	}
	return nil
}

func (e *estimator) endKey() {
	e.add(e.fields)
	e.fields, e.nodes = nil, 0
}

// compress counts value weight times, and returns the bytes that it would take.
func (e *estimator) compress(d *compress.Dictionary, value []byte, weight int64) int {
	var ok bool
	if e.frame, ok = d.Compress(e.frame[:0], value); !ok {
		return len(value)
	}
	e.Values += weight
	e.PlainBytes += weight * int64(len(value))
	e.Bytes += weight * int64(len(e.frame))
	return len(e.frame)
}

func (e *estimator) train() {
	if e.dictionary == nil {
		e.dictionary = e.untrained
	}
	if next := e.trainer.Train(e.dictionary); next != e.dictionary {
		e.dictionary = next
		e.DictionaryBytes += next.Memory()
	}
	for _, w := range e.waiting {
		e.compress(e.dictionary, w.value, w.weight)
	}
	e.waiting = nil
}

// finish returns the estimate for the values that were added.
func (e *estimator) finish() saving {
	if e.dictionary == nil {
		e.train()
	}
	e.SavedBytes = e.PlainBytes - e.Bytes - e.DictionaryBytes
	return e.saving
}
