package compress

import (
	"bytes"
	"math"
	"sync"
)

const (
	// A round of sampling ends at maxSamples values or maxSampleBytes, whichever comes first.
	maxSamples     = 4096
	maxSampleBytes = 1 << 20
	maxSampleLen   = 8 << 10 // only the start of a longer value is kept
	minSamples     = 32
	heldOutEvery   = 4 // every fourth sample is not trained on, and judges the result

	// The pause between two rounds, in bytes of values, doubles from minPause to maxPause while training finds nothing
	// better. It ends early if the ratio over driftWindow bytes differs from the last round's by a share of maxDrift.
	minPause    = 1 << 20
	maxPause    = 64 << 20
	driftWindow = 256 << 10
	maxDrift    = 0.15

	// minGain is the share by which a dictionary must beat the current one.
	minGain = 0.1
)

// A Trainer samples values and chooses the dictionary for those that follow. It holds at most about 1 MB of samples,
// and none between two rounds of sampling. The zero value is ready, and a Trainer is safe for concurrent use.
type Trainer struct {
	mu          sync.Mutex
	samples     [][]byte
	sampleBytes int
	seen        tally   // in this round, or in this window of the pause
	ratio       float64 // of the last round; 0 if the dictionary has changed since
	pause       int     // the length of the last pause
	skip        int     // what is left of it
}

// A tally adds up the lengths of values before and after compression.
type tally struct{ plain, stored int }

func (t tally) ratio() float64 {
	return float64(t.stored) / float64(t.plain)
}

// Observe tells t of a value that takes stored bytes with the current dictionary: the length of its frame, or its own
// length if it was not compressed. It copies what it keeps, and reports whether it is time to call [Trainer.Train].
func (t *Trainer) Observe(value []byte, stored int) (due bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.full() || len(value) < MinLen || len(value) > MaxLen {
		return t.full()
	}
	t.seen.plain += len(value)
	t.seen.stored += stored
	if t.skip > 0 {
		t.skip -= len(value)
		if t.seen.plain >= driftWindow {
			if t.drifted() {
				t.skip = 0
			}
			t.seen = tally{}
		}
		return false
	}
	sample := bytes.Clone(value[:min(len(value), maxSampleLen)])
	t.samples = append(t.samples, sample)
	t.sampleBytes += cap(sample)
	return t.full()
}

func (t *Trainer) drifted() bool {
	return t.ratio > 0 && math.Abs(t.seen.ratio()-t.ratio) > maxDrift*t.ratio
}

func (t *Trainer) full() bool {
	return len(t.samples) >= maxSamples || t.sampleBytes >= maxSampleBytes
}

// Ready reports whether t has enough samples for [Trainer.Train]. A caller that has no more values to show can train
// as soon as it has, although the dictionary is better if it waits until training is due.
func (t *Trainer) Ready() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.samples) >= minSamples
}

// TakeSamples replaces t's samples with those of from, which must not be used afterwards. If from is not
// [Trainer.Ready], it does nothing and returns false.
func (t *Trainer) TakeSamples(from *Trainer) bool {
	if !from.Ready() {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.samples, t.sampleBytes = from.samples, from.sampleBytes
	return true
}

// Memory returns the bytes that the samples occupy.
func (t *Trainer) Memory() int64 {
	const sliceHeader = 24
	t.mu.Lock()
	defer t.mu.Unlock()
	return int64(t.sampleBytes + sliceHeader*cap(t.samples))
}

// Train uses up the samples and returns the dictionary to compress with from now on: current, one of the older ones
// that the caller still holds, or a new one. If t is not [Trainer.Ready], it returns current and keeps the samples.
//
// The dictionaries are compared on samples that the new one was not trained on. Another dictionary must make those a
// tenth smaller than current does. A new one must beat the older ones by as much, and must also save its own size on
// as many values as were sampled.
//
// Train takes some tens of milliseconds and a few megabytes, whatever the samples are. It does not block t's other
// methods meanwhile.
func (t *Trainer) Train(current *Dictionary, older ...*Dictionary) *Dictionary {
	samples := t.endRound()
	if samples == nil {
		return current
	}
	chosen := choose(samples, current, older)
	if chosen != current {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.ratio = 0
		t.pause = minPause
		t.skip = minPause
	}
	return chosen
}

// endRound takes the samples, or returns nil if there are too few.
func (t *Trainer) endRound() [][]byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	samples := t.samples
	if len(samples) < minSamples {
		return nil
	}
	if t.seen.plain != 0 { // otherwise the samples are from TakeSamples, and say nothing about new values
		t.startPause()
	}
	t.samples = nil
	t.sampleBytes = 0
	return samples
}

// startPause keeps the ratio of the round, by which Observe notices a new kind of value. t.mu must be held.
func (t *Trainer) startPause() {
	if t.drifted() { // a new kind of value may need several rounds to become a sizable part of the dataset
		t.pause = 0
	}
	t.ratio = t.seen.ratio()
	t.seen = tally{}
	t.pause = min(max(2*t.pause, minPause), maxPause)
	t.skip = min(t.pause, 64*t.sampleBytes) // a short round is weak evidence
}

func choose(samples [][]byte, current *Dictionary, older []*Dictionary) *Dictionary {
	var training, heldOut [][]byte
	for i, sample := range samples {
		// Fibonacci hashing, so that kinds of values that take turns end up on both sides.
		if uint32(i)*0x9e3779b9 < math.MaxUint32/heldOutEvery {
			heldOut = append(heldOut, sample)
		} else {
			training = append(training, sample)
		}
	}
	best := current
	bestSize := current.storedSize(heldOut)
	for _, d := range older {
		if size := d.storedSize(heldOut); beats(size, bestSize) {
			best, bestSize = d, size
		}
	}
	fresh := build(training)
	if fresh == nil {
		return best
	}
	size := fresh.storedSize(heldOut)
	if beats(size, bestSize) && (bestSize-size)*heldOutEvery >= len(fresh.data) {
		return fresh
	}
	return best
}

func beats(size, other int) bool {
	return float64(size) <= (1-minGain)*float64(other)
}

// storedSize returns the bytes that values take with d. It leaves no encoder or decoder behind.
func (d *Dictionary) storedSize(values [][]byte) int {
	trial := newDictionary(d.data)
	var frame []byte
	size := 0
	for _, value := range values {
		var ok bool
		if frame, ok = trial.Compress(frame[:0], value); ok {
			size += len(frame)
		} else {
			size += len(value)
		}
	}
	return size
}
