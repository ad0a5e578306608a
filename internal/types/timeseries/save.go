package timeseries

import (
	"bytes"
	"math"
	"sync"

	"vermilion/internal/storage/object"
	"vermilion/internal/storage/tree"
)

// The encoding versions of RedisTimeSeries that changed the format, named after what they introduced.
const (
	versionEncoding    = 1
	versionChunks      = 2 // before, samples were saved one by one
	versionDuplicates  = 3
	versionOverflow    = 4
	versionAlignment   = 6
	versionCarriedLast = 7
	versionIgnore      = 8
	versionNaN         = 9

	currentVersion = versionNaN
)

// The bits of the encoding field.
const (
	encodingUncompressed = 1
	encodingCompressed   = 2
	encodingTruncated    = 1 << 32 // root.truncated; RedisTimeSeries ignores the upper half of the field
)

// description is a copy, on the Go heap, of everything in a series but its chunks.
type description struct {
	settings  Settings
	last      Sample
	samples   int64
	source    []byte
	hasSource bool
	truncated bool
	labels    Labels
	rules     []savedRule
	numChunks int
}

type savedRule struct {
	destinationKey []byte
	ruleState
}

func (s Series) describe() description {
	d := description{settings: s.settings, samples: s.samples, truncated: s.truncated, numChunks: s.NumChunks()}
	d.labels = bytes.Clone(s.Labels())
	d.last, _ = s.Last()
	source, hasSource := s.Source()
	d.source, d.hasSource = bytes.Clone(source), hasSource
	for i := range s.numRules {
		r := s.Rule(i)
		d.rules = append(d.rules, savedRule{bytes.Clone(r.Destination()), *r.ruleState})
	}
	return d
}

// SaveUnlinked serializes the series, under the given key name, without its references to other keys.
func (s Series) SaveUnlinked(key []byte, w object.Writer) {
	d := s.describe()
	d.hasSource, d.rules = false, nil
	d.truncated = false
	w.Text(key)
	s.save(d, w)
}

func (s Series) save(d description, w object.Writer) {
	d.save(w)
	s.chunks.Walk(s.a, func(it tree.Item) bool {
		c := chunkAt(s.a, it.Ref)
		c.save(w)
		return true
	})
}

func saveBool(w object.Writer, b bool) {
	if b {
		w.Uint(1)
	} else {
		w.Uint(0)
	}
}

func (d *description) save(w object.Writer) {
	w.Uint(uint64(d.settings.Retention))
	w.Uint(uint64(d.settings.ChunkSize))
	encoding := uint64(encodingCompressed)
	if d.settings.Uncompressed {
		encoding = encodingUncompressed
	}
	if d.truncated {
		encoding |= encodingTruncated
	}
	w.Uint(encoding)
	w.Uint(uint64(d.last.Time))
	w.Float(d.last.Value)
	w.Uint(uint64(d.samples))
	w.Uint(uint64(d.settings.Duplicates))
	saveBool(w, d.hasSource)
	if d.hasSource {
		w.Text(d.source)
	}
	w.Uint(uint64(d.settings.IgnoreTime))
	w.Float(d.settings.IgnoreValue)
	w.Uint(uint64(d.labels.Len()))
	for name, value := range d.labels.All() {
		w.Text(name)
		w.Text(value)
	}
	w.Uint(uint64(len(d.rules)))
	for i := range d.rules {
		d.rules[i].save(w)
	}
	w.Uint(uint64(d.numChunks))
}

func (r *savedRule) save(w object.Writer) {
	w.Text(r.destinationKey)
	w.Uint(uint64(r.duration))
	w.Uint(uint64(r.alignment))
	w.Uint(uint64(r.accumulator.kind))
	w.Uint(uint64(r.open))
	w.Uint(r.accumulator.samplesFlag())
	r.accumulator.save(w)
}

// refinement returns the part of the state for which the format of RedisTimeSeries has no field, or nil.
func (a *Accumulator) refinement() *float64 {
	switch a.kind {
	case Sum, Avg:
		return &a.total.rest
	case StdP, StdS, VarP, VarS:
		return &a.moments.deviations
	case TWA:
		return &a.area.integral.rest
	}
	return nil
}

// samplesFlag returns the field that is 0 if the open bucket has no samples. RedisTimeSeries writes 0 or 1, and reads
// any other number as 1. That leaves room for the refinement, without which a replica or a restarted server would get
// other results than its master. The bits are inverted, so that only a NaN could be taken for 0 or 1.
func (a *Accumulator) samplesFlag() uint64 {
	if !a.hasSamples {
		return 0
	}
	if x := a.refinement(); x != nil {
		return max(^math.Float64bits(*x), 1)
	}
	return 1
}

func (a *Accumulator) save(w object.Writer) {
	switch a.kind {
	case Min, Max, Spread:
		w.Float(a.max)
		w.Float(a.min)
	case Sum:
		w.Float(a.total.plain)
	case Avg:
		overflowed := !isFinite(a.total.plain)
		if overflowed {
			w.Float(a.Value())
		} else {
			w.Float(a.total.plain)
		}
		w.Float(a.value)
		saveBool(w, overflowed)
	case First:
		w.Float(a.value)
		saveBool(w, !a.hasSamples)
	case StdP, StdS, VarP, VarS:
		w.Float(a.moments.sum / a.moments.savedScale())
		w.Float(a.moments.squares)
		w.Uint(uint64(a.moments.count))
	case TWA:
		a.area.save(w)
	default:
		w.Float(a.value)
	}
}

// savedScale returns the factor between the sum in memory and in a file. The sum of huge values stays scaled down. It
// could overflow otherwise, and RedisTimeSeries has no result for such values anyway.
func (m *moments) savedScale() float64 { return max(m.scale(), 1) }

func (z *trapezoids) save(w object.Writer) {
	w.Float(z.integral.plain)
	w.Uint(uint64(z.previous.Time))
	w.Float(z.previous.Value)
	for _, t := range [...]int64{z.entry, z.exit, z.from, z.to} {
		w.Uint(uint64(t))
	}
	saveBool(w, !z.hasPrevious)
	w.Uint(z.count)
	saveBool(w, false) // samples arrive in ascending order
}

// paddingBuffers holds scratch space in which the data of a chunk is padded to the chunk's size.
var paddingBuffers = sync.Pool{New: func() any { return new([]byte) }}

func (c *chunk) save(w object.Writer) {
	if c.compressed {
		window := c.last
		if c.count == 0 {
			window = initialState(Sample{})
		}
		for _, field := range [...]uint64{
			uint64(c.size), uint64(c.count), uint64(c.bits), math.Float64bits(c.first.Value), uint64(c.first.Time),
			uint64(c.last.time), uint64(c.last.delta), c.last.value, uint64(window.leading), uint64(window.trailing),
		} {
			w.Uint(field)
		}
	} else {
		w.Uint(uint64(c.first.Time))
		w.Uint(uint64(c.count))
		w.Uint(uint64(c.size))
	}
	buffer := paddingBuffers.Get().(*[]byte)
	defer paddingBuffers.Put(buffer)
	used := c.usedBytes()
	*buffer = append(append((*buffer)[:0], c.data[:used]...), make([]byte, int(c.size)-used)...)
	w.Text(*buffer)
}
