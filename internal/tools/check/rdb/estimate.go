package rdb

import (
	"bytes"

	"vermilion/internal/storage/compress"
)

// The first exactBytes of strings are all compressed. Of the others, one in sampleEvery stands for that many, so that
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

// An estimator compresses strings as a server would, and keeps only their sizes.
type estimator struct {
	saving
	trainer    compress.Trainer
	dictionary *compress.Dictionary // nil until the first training
	waiting    [][]byte             // the strings before the first training
	seenBytes  int64
	skipped    int // strings since the last one that was compressed
	frame      []byte
}

// add counts a string value.
func (e *estimator) add(value []byte) {
	if len(value) < compress.MinLen || len(value) > compress.MaxLen {
		return
	}
	e.seenBytes += int64(len(value))
	stored := len(value)
	switch {
	case e.dictionary == nil:
		e.waiting = append(e.waiting, bytes.Clone(value))
	case e.seenBytes <= exactBytes:
		stored = e.compress(value, 1)
	case e.skipped < sampleEvery-1:
		e.skipped++
		return
	default:
		e.skipped = 0
		stored = e.compress(value, sampleEvery)
	}
	if e.trainer.Observe(value, stored) {
		e.train()
	}
}

// compress counts value weight times, and returns the bytes that it would take.
func (e *estimator) compress(value []byte, weight int64) int {
	var ok bool
	if e.frame, ok = e.dictionary.Compress(e.frame[:0], value); !ok {
		return len(value)
	}
	e.Values += weight
	e.PlainBytes += weight * int64(len(value))
	e.Bytes += weight * int64(len(e.frame))
	return len(e.frame)
}

func (e *estimator) train() {
	if e.dictionary == nil {
		e.dictionary = compress.Untrained()
	}
	if next := e.trainer.Train(e.dictionary); next != e.dictionary {
		e.dictionary = next
		e.DictionaryBytes += next.Memory()
	}
	for _, value := range e.waiting {
		e.compress(value, 1)
	}
	e.waiting = nil
}

// finish returns the estimate for the strings that were added.
func (e *estimator) finish() saving {
	if e.dictionary == nil {
		e.train()
	}
	e.SavedBytes = e.PlainBytes - e.Bytes - e.DictionaryBytes
	return e.saving
}
