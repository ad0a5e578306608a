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
	randInt = "__rand_int__" // twelve digits, drawn anew wherever it stands when there is a key space (-r)
	dataArg = "__data__"     // a value; one of several sizes only as a whole argument
	slotTag = "{tag}"        // in cluster mode: a hash tag of a slot of the node
)

// placeholders for numbers. What the others stand for is the same wherever they stand in a command.
var placeholders = [...]string{
	randInt, "__rand_1st__", "__rand_2nd__", "__rand_3rd__", "__rand_4th__",
	"__rand_5th__", "__rand_6th__", "__rand_7th__", "__rand_8th__", "__rand_9th__",
}

// number is a place for a number.
type number struct {
	at    int   // of its first byte
	which uint8 // index in placeholders
	again bool  // it has the value that the placeholder has before in the same command
}

// nextNumber finds the first placeholder for a number from a place on; at is -1 if there is none. met says which ones
// the command has had.
func nextNumber(b []byte, from int, met *[len(placeholders)]bool) (n number) {
	for n.at = from; ; n.at++ {
		i := bytes.Index(b[n.at:], []byte("__rand_"))
		n.at += i
		if i < 0 || n.at+len(randInt) > len(b) {
			return number{at: -1}
		}
		if which := slices.Index(placeholders[:], string(b[n.at:n.at+len(randInt)])); which >= 0 {
			n.which, n.again = uint8(which), which != 0 && met[which]
			met[which] = true
			return n
		}
	}
}

// command is one command line of a load, or a sequence of them.
type command struct {
	args   []string
	then   [][]string // the command lines behind it in a sequence
	inline bool       // send args[0] as it is
	kind   string     // what a report of a mixed load calls it
	weight int        // its share in a mixed load
}

// source makes the requests of one test. It is read-only while connections use it.
type source struct {
	commands []command
	pipeline int
	random   bool // replace placeholders for numbers
	keys     distribution
	data     []byte // the value, of a range of sizes the largest; nil: __data__ is nothing special
	dataMin  int    // smallest size of a value; len(data) if all are the same
	mixed    bool   // requests are put together one by one: several commands, or values of several sizes

	counters *[len(placeholders)]atomic.Uint64 // of the placeholders, if they count up; nil: numbers are drawn
}

// lines are all command lines of a sequence.
func (c *command) lines() [][]string { return append([][]string{c.args}, c.then...) }

// firstWrite is the name of the first command that changes data, "" if there is none.
func (s *source) firstWrite() string {
	for _, c := range s.commands {
		for _, line := range c.lines() {
			if row := cmdtable.Lookup([]byte(line[0])); row != nil && row.Flags&cmdtable.Write != 0 {
				return strings.ToUpper(line[0])
			}
		}
	}
	return ""
}

// batch is the number of requests that are sent together. Of a sequence each command line is one.
func (s *source) batch() int { return s.pipeline * (1 + len(s.commands[0].then)) }

// expand returns a command line with the node's hash tag in it and, where all values have one size, the value.
func (s *source) expand(line []string, tag string) [][]byte {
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

// feeder produces the batches of one connection.
type feeder struct {
	src   *source
	buf   []byte                    // the batch; shared by all connections of a node where nothing in it changes
	keys  []number                  // in buf
	drawn [len(placeholders)]uint64 // latest value of each placeholder

	mix   []pieces // of a mixed load: its commands
	total int      // sum of their weights
	kinds []uint8  // of the last batch of a mixed load: which commands it has
}

// pieces is a command cut where it changes.
type pieces struct {
	weight int
	list   []piece
}

// piece is literal text followed by what is drawn for each request.
type piece struct {
	text []byte
	end  pieceEnd
	key  number // of endKey; at does not matter
}

type pieceEnd uint8

const (
	endNothing pieceEnd = iota
	endKey
	endValue // a whole argument with its header
)

// feeder returns a feeder for a connection to a node with the given hash tag ("" outside clusters).
func (s *source) feeder(tag string) *feeder {
	f := &feeder{src: s}
	if s.mixed {
		for i := range s.commands {
			c := &s.commands[i]
			one, met := pieces{weight: c.weight}, new([len(placeholders)]bool)
			for _, line := range c.lines() {
				one.list = append(one.list, s.cut(s.expand(line, tag), met)...)
			}
			f.mix = append(f.mix, one)
			f.total += c.weight
		}
		f.kinds = make([]uint8, s.pipeline)
		return f
	}
	var one []byte
	if c := &s.commands[0]; c.inline {
		one = []byte(c.args[0])
	} else {
		for _, line := range c.lines() {
			one = resp.AppendCommandArgs(one, s.expand(line, tag))
		}
	}
	f.buf = bytes.Repeat(one, s.pipeline)
	if s.random {
		f.keys = places(one, s.pipeline)
	}
	return f
}

// clone returns a feeder that makes the same requests independently of f.
func (f *feeder) clone() *feeder {
	c := *f
	if len(f.keys) > 0 {
		c.buf = bytes.Clone(f.buf)
	}
	if f.mix != nil {
		c.buf, c.kinds = nil, make([]uint8, len(f.kinds))
	}
	return &c
}

// places returns where numbers are in a command that is repeated some times.
func places(command []byte, times int) (list []number) {
	var met [len(placeholders)]bool
	for n := nextNumber(command, 0, &met); n.at >= 0; n = nextNumber(command, n.at+len(randInt), &met) {
		list = append(list, n)
	}
	once := list
	for i := 1; i < times; i++ {
		for _, n := range once {
			n.at += i * len(command)
			list = append(list, n)
		}
	}
	return list
}

// cut encodes a command line as pieces. met says which placeholders for numbers were in those before it.
func (s *source) cut(args [][]byte, met *[len(placeholders)]bool) (list []piece) {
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
			n := nextNumber(text, at, met)
			if n.at < 0 {
				break
			}
			list = append(list, piece{text[:n.at], endKey, n})
			text, at = text[n.at+len(randInt):], 0
		}
	}
	return append(list, piece{text: text, end: endNothing})
}

// next returns the next batch. It is valid until the next call.
func (f *feeder) next(r *rand.Rand) []byte {
	if f.mix == nil {
		for _, n := range f.keys {
			putKey(f.buf[n.at:], f.value(n, r))
		}
		return f.buf
	}
	f.buf = f.buf[:0]
	for i := range f.kinds {
		k := f.pick(r)
		f.kinds[i] = uint8(k)
		f.append(f.mix[k].list, r)
	}
	return f.buf
}

// value is what stands in the place of a number.
func (f *feeder) value(n number, r *rand.Rand) uint64 {
	switch s := f.src; {
	case n.again:
	case s.counters != nil:
		f.drawn[n.which] = (s.counters[n.which].Add(1) - 1) % s.keys.space
	default:
		f.drawn[n.which] = s.keys.draw(r)
	}
	return f.drawn[n.which]
}

// pick draws a command by its weight.
func (f *feeder) pick(r *rand.Rand) int {
	if len(f.mix) == 1 {
		return 0
	}
	at := r.IntN(f.total)
	for k := range f.mix {
		at -= f.mix[k].weight
		if at < 0 {
			return k
		}
	}
	panic("BUG: loadgen: weights do not add up")
}

func (f *feeder) append(list []piece, r *rand.Rand) {
	for i := range list {
		p := &list[i]
		f.buf = append(f.buf, p.text...)
		switch p.end {
		case endKey:
			f.buf = append(f.buf, randInt...)
			putKey(f.buf[len(f.buf)-len(randInt):], f.value(p.key, r))
		case endValue:
			size := len(f.src.data)
			if smallest := f.src.dataMin; smallest < size {
				size = smallest + r.IntN(size-smallest+1)
			}
			f.buf = append(f.buf, '$')
			f.buf = num.AppendInt(f.buf, int64(size))
			f.buf = append(f.buf, '\r', '\n')
			f.buf = append(f.buf, f.src.data[:size]...)
			f.buf = append(f.buf, '\r', '\n')
		}
	}
}
