package resp

import (
	"bytes"
	"math"
	"slices"

	"vermilion/internal/base/num"
)

// Limits bounds what a request may ask for. The server changes them at run time; one Limits may serve all
// parsers that its owner synchronises it with.
type Limits struct {
	MaxBulkLen   int64 // bytes of one argument: proto-max-bulk-len; a link to a master sets math.MaxInt64
	MaxInline    int   // bytes waiting without an end of line before the request is refused
	MaxMultibulk int64 // arguments of one request
}

// DefaultLimits returns the limits of a Redis server that was not configured otherwise.
func DefaultLimits() Limits {
	return Limits{MaxBulkLen: 512 << 20, MaxInline: 64 << 10, MaxMultibulk: math.MaxInt32}
}

// What a connection that has not authenticated may send at most.
const (
	maxMultibulkUnauth = 10
	maxBulkLenUnauth   = 16 << 10
)

// What a parser always keeps of its memory from one command to the next.
const (
	keepArgs  = 64   // arguments
	keepWords = 1024 // bytes of decoded words
)

// Parser cuts the bytes that a client sends into commands. One serves one connection; the zero value is
// ready.
type Parser struct {
	// Inline reports that the last command came as a line of words, not as an array.
	Inline bool

	// The rest describes a command that is not complete yet. All positions count from its first byte.
	state     parseState
	pos       int    // first byte not understood yet: a line or a bulk starts there
	scanned   int    // up to here the line at pos is known to have no end
	argsLeft  int64  // arguments still to come, the one at pos included
	bulkLen   int64  // length of the bulk at pos
	args      []span // arguments so far; between commands those of the last one that came in pieces
	argsBytes int    // their lengths added up

	words []byte // decoded words of the last inline command
}

// parseState says what is expected at pos.
type parseState uint8

const (
	atStart     parseState = iota // any command, nothing of it seen
	atWords                       // an inline command
	atMultibulk                   // the line that gives the number of arguments
	atHeader                      // the line that gives the length of an argument
	atBulk                        // an argument
)

// span is an argument within the bytes of its command.
type span struct{ start, end int }

// Next parses one command from the start of buf and appends its arguments, its name first, to args. They are slices of
// buf, valid as long as that is, or, where a word had quotes, of memory of the parser, valid until Next is called
// again. There are three outcomes:
//
//   - ok: the caller must drop the first n bytes. A request without arguments (an empty line, an array of length 0 or
//     less) is ok, too: nothing to do, nothing to reply.
//   - not ok, err nil: more bytes are needed. The caller calls again with the same bytes and more behind
//     them, in the same memory or elsewhere.
//   - err is a *ProtocolError: the caller replies its text and closes the connection.
//
// Until a connection that must authenticate has done so, authenticated is false and far smaller limits hold.
func (p *Parser) Next(args [][]byte, buf []byte, lim *Limits, authenticated bool) (
	_ [][]byte, n int, ok bool, err error,
) {
	if p.state == atStart {
		if len(buf) == 0 {
			return args, 0, false, nil
		}
		p.shrink()
		p.Inline = buf[0] != '*'
		if p.Inline {
			p.state = atWords
		} else {
			p.state = atMultibulk
		}
	}
	if p.state == atWords {
		return p.nextInline(args, buf, lim)
	}
	return p.nextMultibulk(args, buf, lim, authenticated)
}

// Want returns how many bytes of buf the next call needs at least to make progress, or 0 when that is not
// known. It is known within a bulk, so a reader can size its buffer for a big argument once. The number was
// announced by the peer: up to MaxBulkLen, before any of it has arrived.
func (p *Parser) Want() int {
	if p.state != atBulk || p.bulkLen > int64(math.MaxInt-2-p.pos) {
		return 0
	}
	return p.pos + int(p.bulkLen) + 2
}

// Awaits tells of the incomplete command at the start of buf, while Want is not 0: its first two arguments, as far as
// they have come, and the number and the length in bytes of the argument that has not. That begins at Understood.
func (p *Parser) Awaits(buf []byte) (first [2][]byte, argument, length int) {
	for i, arg := range p.args[:min(len(first), len(p.args))] {
		first[i] = buf[arg.start:arg.end]
	}
	return first, len(p.args), int(p.bulkLen)
}

// Between says that the last command was complete: the next byte begins another one.
func (p *Parser) Between() bool { return p.state == atStart }

// Understood returns how many bytes of the incomplete command need not be looked at again: its headers and whole
// arguments so far. It is 0 between commands.
func (p *Parser) Understood() int { return p.pos }

// Pending returns how many arguments of the incomplete command have been read and their bytes together. Both
// are 0 between commands.
func (p *Parser) Pending() (args int, bytes int) {
	if p.state == atStart {
		return 0, 0
	}
	return len(p.args), p.argsBytes
}

// Release gives back the memory that a large command has left in the parser. A server does so from time to time: if
// only commands follow that Cut finds, Next never does it. Within an incomplete command Release does nothing.
func (p *Parser) Release() {
	if p.state != atStart {
		return
	}
	if cap(p.args) > keepArgs {
		p.args = nil
	}
	if cap(p.words) > keepWords {
		p.words = nil
	}
}

// Reset makes the parser forget everything, for its next connection.
func (p *Parser) Reset() {
	*p = Parser{args: p.args, words: p.words}
	p.shrink()
}

// shrink begins a command. It drops the memory of an unusually large one when a much smaller one has followed it: a
// client that goes on sending large ones is spared the allocations.
func (p *Parser) shrink() {
	if cap(p.args) > keepArgs && len(p.args) < cap(p.args)/4 {
		p.args = nil
	}
	p.args = p.args[:0]
	if cap(p.words) > keepWords {
		p.words = nil
	}
}

// nextMultibulk goes on with an incomplete array of bulk strings.
func (p *Parser) nextMultibulk(args [][]byte, buf []byte, lim *Limits, authenticated bool) (
	_ [][]byte, n int, ok bool, err error,
) {
	if p.state == atMultibulk {
		ok, err := p.multibulkLen(buf, lim, authenticated)
		if !ok || err != nil {
			return args, 0, false, err
		}
	}
	for p.argsLeft > 0 {
		if p.state == atHeader {
			ok, err := p.bulkHeader(buf, lim, authenticated)
			if !ok || err != nil {
				return args, 0, false, err
			}
		}
		if int64(len(buf)-p.pos)-2 < p.bulkLen {
			return args, 0, false, nil
		}
		end := p.pos + int(p.bulkLen)
		if len(p.args) == cap(p.args) && len(p.args) >= keepArgs { // append would copy them all far more often
			p.args = slices.Grow(p.args, int(min(p.argsLeft, int64(2*len(p.args)))))
		}
		p.args = append(p.args, span{p.pos, end})
		p.argsBytes += int(p.bulkLen)
		p.argsLeft--
		p.startLine(end + 2)
	}
	args = slices.Grow(args, len(p.args))
	for _, arg := range p.args {
		args = append(args, buf[arg.start:arg.end:arg.end])
	}
	return args, p.finish(), true, nil
}

// multibulkLen reads the first line of an array; ok is false while it is not complete.
func (p *Parser) multibulkLen(buf []byte, lim *Limits, authenticated bool) (ok bool, err error) {
	end, err := p.lineEnd(buf, lim, errBigMultibulkLine)
	if end < 0 {
		return false, err
	}
	count, isInt := num.ParseInt(buf[1:end])
	switch {
	case !isInt || count > lim.MaxMultibulk:
		return false, errMultibulkLen
	case count > maxMultibulkUnauth && !authenticated:
		return false, errMultibulkUnauth
	}
	p.argsLeft = max(count, 0)
	p.startLine(end + 2)
	return true, nil
}

// bulkHeader reads the line before a bulk; ok is false while it is not complete.
func (p *Parser) bulkHeader(buf []byte, lim *Limits, authenticated bool) (ok bool, err error) {
	if line := word(buf, p.pos); byte(line) == '$' && authenticated {
		if size, header := shortHeader(line); header != 0 && header <= len(buf)-p.pos && size <= lim.MaxBulkLen {
			p.pos, p.scanned, p.bulkLen, p.state = p.pos+header, p.pos+header-2, size, atBulk
			return true, nil
		}
	}
	end, err := p.lineEnd(buf, lim, errBigBulkLine)
	if end < 0 {
		return false, err
	}
	if buf[p.pos] != '$' {
		return false, expectedBulk(buf[p.pos])
	}
	size, isInt := num.ParseInt(buf[p.pos+1 : end])
	switch {
	case !isInt || size < 0 || size > lim.MaxBulkLen:
		return false, errBulkLen
	case size > maxBulkLenUnauth && !authenticated:
		return false, errBulkUnauth
	}
	p.pos, p.bulkLen, p.state = end+2, size, atBulk
	return true, nil
}

// lineEnd returns the position of the '\r' that ends the line at pos, or -1 while it or the byte behind it is
// missing. tooBig is the error when too much is waiting without one.
func (p *Parser) lineEnd(buf []byte, lim *Limits, tooBig *ProtocolError) (end int, err error) {
	end, found := p.scan(buf, '\r')
	switch {
	case !found && len(buf)-p.pos > lim.MaxInline:
		return -1, tooBig
	case !found || end+1 >= len(buf):
		return -1, nil
	}
	return end, nil
}

// scan looks for c in the line at pos, going on where it stopped before. A NUL ends the search for good: it
// stays the first byte to be looked at.
func (p *Parser) scan(buf []byte, c byte) (at int, found bool) {
	rest := buf[p.scanned:]
	if len(rest) > 0 && rest[0] == 0 {
		return 0, false
	}
	at = bytes.IndexByte(rest, c)
	if at >= 0 {
		rest = rest[:at]
	}
	if nul := bytes.IndexByte(rest, 0); nul >= 0 {
		p.scanned += nul
		return 0, false
	}
	p.scanned += len(rest)
	return p.scanned, at >= 0
}

// startLine notes that a header line is next and starts at pos.
func (p *Parser) startLine(pos int) {
	p.pos, p.scanned, p.state = pos, pos, atHeader
}

// finish ends the command at pos and returns its length.
func (p *Parser) finish() (n int) {
	n = p.pos
	p.state, p.pos, p.scanned = atStart, 0, 0
	p.argsLeft, p.bulkLen = 0, 0
	p.argsBytes = 0
	return n
}
