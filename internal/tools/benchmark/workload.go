package benchmark

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
)

// Placeholders in commands.
const (
	randInt = "__rand_int__" // replaced by 12 random digits at each occurrence if -r is set
	// replaced by the generated value; if value sizes vary, this placeholder must be a whole argument
	dataArg = "__data__"
	// in cluster mode, replaced by a hash tag whose slot belongs to the node that receives the command
	slotTag = "{tag}"
)

// placeholders lists the numeric placeholders. Each occurrence of randInt gets a new number. For any other placeholder,
// all occurrences within one command get the same number.
var placeholders = [...]string{
	randInt, "__rand_1st__", "__rand_2nd__", "__rand_3rd__", "__rand_4th__",
	"__rand_5th__", "__rand_6th__", "__rand_7th__", "__rand_8th__", "__rand_9th__",
}

// placeholderRef is an occurrence of a numeric placeholder in an encoded command.
type placeholderRef struct {
	offset int   // byte offset
	index  uint8 // index in placeholders
	repeat bool  // reuse the value of an earlier occurrence in the same command
}

// nextPlaceholder returns the first numeric placeholder in b[start:]. If there is none, the result's offset is -1. The
// seen array records which placeholders have already occurred in the command.
func nextPlaceholder(b []byte, start int, seen *[len(placeholders)]bool) (n placeholderRef) {
	for n.offset = start; ; n.offset++ {
		i := bytes.Index(b[n.offset:], []byte("__rand_"))
		n.offset += i
		if i < 0 || n.offset+len(randInt) > len(b) {
			return placeholderRef{offset: -1}
		}
		if which := slices.Index(placeholders[:], string(b[n.offset:n.offset+len(randInt)])); which >= 0 {
			n.index, n.repeat = uint8(which), which != 0 && seen[which]
			seen[which] = true
			return n
		}
	}
}

// command is one command of a workload, or a sequence of commands.
type command struct {
	args   []string
	rest   [][]string // the remaining commands of a sequence
	inline bool       // send args[0] verbatim, as an inline command
	label  string     // label in the report of a mixed workload
	weight int        // relative frequency in a mixed workload
}

// workload describes the requests of one test. It is read-only while connections use it.
type workload struct {
	commands []command
	pipeline int
	random   bool // substitute numeric placeholders
	keys     distribution
	data     []byte // the value that replaces __data__, at its maximum size; if nil, __data__ is sent literally
	dataMin  int    // minimum value size; len(data) if the size is fixed
	mixed    bool   // each request is assembled separately, because commands or value sizes vary

	counters *[len(placeholders)]atomic.Uint64 // per-placeholder counters for --sequential; nil for random numbers
}

// lines returns the arguments of each command in the sequence.
func (c *command) lines() [][]string { return append([][]string{c.args}, c.rest...) }

// firstWrite returns the name of the first write command, or "" if there is none.
func (s *workload) firstWrite() string {
	for _, c := range s.commands {
		for _, line := range c.lines() {
			if row := cmdtable.Lookup([]byte(line[0])); row != nil && row.Flags&cmdtable.Write != 0 {
				return strings.ToUpper(line[0])
			}
		}
	}
	return ""
}

// batch returns the number of requests that are sent together. Each command of a sequence counts as one request.
func (s *workload) batch() int { return s.pipeline * (1 + len(s.commands[0].rest)) }

// expand replaces {tag} in a command with the node's hash tag. If values have a fixed size, it also replaces __data__.
func (s *workload) expand(line []string, tag string) [][]byte {
	args := make([][]byte, len(line))
	for i, a := range line {
		if tag != "" {
			a = strings.ReplaceAll(a, slotTag, tag)
		}
		args[i] = []byte(a)
		if s.data != nil && s.dataMin == len(s.data) {
			args[i] = bytes.ReplaceAll(args[i], []byte(dataArg), s.data)
		}
	}
	return args
}

// generator produces the request batches of one connection.
type generator struct {
	src *workload
	// the encoded batch; if all batches are identical, the connections to a node share this buffer
	buf   []byte
	keys  []placeholderRef          // the numeric placeholders in buf
	drawn [len(placeholders)]uint64 // latest value of each placeholder

	mix            []template // the commands of a mixed workload
	total          int        // sum of the weights in mix
	commandIndexes []uint8    // index in mix of each command in the last batch
}

// template is an encoded command, split at its variable parts.
type template struct {
	weight int
	pieces []piece
}

// piece is literal text followed by an optional part that is generated for each request.
type piece struct {
	text []byte
	end  pieceEnd
	key  placeholderRef // used if end is endKey; key.offset is ignored
}

// pieceEnd is the kind of generated part that follows the literal text of a piece.
type pieceEnd uint8

const (
	endNothing pieceEnd = iota
	endKey
	endValue // a whole bulk string, including its header
)

// newGenerator returns a generator for a connection to a node with the given hash tag ("" outside cluster mode).
func (s *workload) newGenerator(tag string) *generator {
	g := &generator{src: s}
	if s.mixed {
		for i := range s.commands {
			c := &s.commands[i]
			request, seen := template{weight: c.weight}, new([len(placeholders)]bool)
			for _, line := range c.lines() {
				request.pieces = append(request.pieces, s.encodePieces(s.expand(line, tag), seen)...)
			}
			g.mix = append(g.mix, request)
			g.total += c.weight
		}
		g.commandIndexes = make([]uint8, s.pipeline)
		return g
	}
	var request []byte
	if c := &s.commands[0]; c.inline {
		request = []byte(c.args[0])
	} else {
		for _, line := range c.lines() {
			request = resp.AppendCommandArgs(request, s.expand(line, tag))
		}
	}
	g.buf = bytes.Repeat(request, s.pipeline)
	if s.random {
		g.keys = findPlaceholders(request, s.pipeline)
	}
	return g
}

// clone returns an independent generator for the same workload.
func (g *generator) clone() *generator {
	c := *g
	if len(g.keys) > 0 {
		c.buf = bytes.Clone(g.buf)
	}
	if g.mix != nil {
		c.buf, c.commandIndexes = nil, make([]uint8, len(g.commandIndexes))
	}
	return &c
}

// findPlaceholders returns the positions of the numeric placeholders in a batch that consists of the given number of
// copies of an encoded command.
func findPlaceholders(command []byte, copies int) (list []placeholderRef) {
	var seen [len(placeholders)]bool
	for n := nextPlaceholder(command, 0, &seen); n.offset >= 0; n = nextPlaceholder(command, n.offset+len(randInt),
		&seen) {
		list = append(list, n)
	}
	once := list
	for i := 1; i < copies; i++ {
		for _, n := range once {
			n.offset += i * len(command)
			list = append(list, n)
		}
	}
	return list
}

// encodePieces encodes a command and splits it at its variable parts. The seen array records the placeholders that
// occurred in earlier commands of the sequence.
func (s *workload) encodePieces(args [][]byte, seen *[len(placeholders)]bool) (list []piece) {
	text := resp.AppendArray(nil, len(args))
	for _, a := range args {
		if string(a) == dataArg && s.data != nil {
			list = append(list, piece{text: text, end: endValue})
			text = nil
			continue
		}
		at := len(text)
		text = resp.AppendBulk(text, a)
		for s.random {
			n := nextPlaceholder(text, at, seen)
			if n.offset < 0 {
				break
			}
			list = append(list, piece{text[:n.offset], endKey, n})
			text, at = text[n.offset+len(randInt):], 0
		}
	}
	return append(list, piece{text: text, end: endNothing})
}

// next returns the next batch, which is valid until the following call.
func (g *generator) next(r *rand.Rand) []byte {
	if g.mix == nil {
		for _, n := range g.keys {
			putKey(g.buf[n.offset:], g.value(n, r))
		}
		return g.buf
	}
	g.buf = g.buf[:0]
	for i := range g.commandIndexes {
		k := g.pick(r)
		g.commandIndexes[i] = uint8(k)
		g.append(g.mix[k].pieces, r)
	}
	return g.buf
}

// value returns the number to substitute for a placeholder.
func (g *generator) value(n placeholderRef, r *rand.Rand) uint64 {
	switch s := g.src; {
	case n.repeat:
	case s.counters != nil:
		g.drawn[n.index] = (s.counters[n.index].Add(1) - 1) % s.keys.space
	default:
		g.drawn[n.index] = s.keys.draw(r)
	}
	return g.drawn[n.index]
}

// pick returns the index of a random command, chosen in proportion to its weight.
func (g *generator) pick(r *rand.Rand) int {
	if len(g.mix) == 1 {
		return 0
	}
	at := r.IntN(g.total)
	for k := range g.mix {
		at -= g.mix[k].weight
		if at < 0 {
			return k
		}
	}
	panic("BUG: benchmark: weights do not add up")
}

// append adds one request to g.buf, generating its keys and values.
func (g *generator) append(list []piece, r *rand.Rand) {
	for i := range list {
		p := &list[i]
		g.buf = append(g.buf, p.text...)
		switch p.end {
		case endKey:
			g.buf = append(g.buf, randInt...)
			putKey(g.buf[len(g.buf)-len(randInt):], g.value(p.key, r))
		case endValue:
			size := len(g.src.data)
			if smallest := g.src.dataMin; smallest < size {
				size = smallest + r.IntN(size-smallest+1)
			}
			g.buf = append(g.buf, '$')
			g.buf = num.AppendInt(g.buf, int64(size))
			g.buf = append(g.buf, '\r', '\n')
			g.buf = append(g.buf, g.src.data[:size]...)
			g.buf = append(g.buf, '\r', '\n')
		}
	}
}
