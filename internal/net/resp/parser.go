package resp

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"unsafe"

	"vermilion/internal/base/num"
)

// Limits bounds the size of requests. The server may change the limits at run time. Parsers may share one Limits if its
// owner synchronizes the changes.
type Limits struct {
	MaxBulkLen   int64 // bytes per argument (proto-max-bulk-len); math.MaxInt64 on the connection to a master
	MaxInline    int   // bytes buffered without a line ending
	MaxMultibulk int64 // arguments per request
}

// DefaultLimits returns the limits of a Redis server with the default configuration.
func DefaultLimits() Limits {
	return Limits{MaxBulkLen: 512 << 20, MaxInline: 64 << 10, MaxMultibulk: math.MaxInt32}
}

// Limits for connections that have not authenticated.
const (
	maxMultibulkUnauth = 10
	maxBulkLenUnauth   = 16 << 10
)

// Buffer capacities that a parser always retains between commands.
const (
	keepArgs  = 64   // arguments
	keepWords = 1024 // bytes of unquoted inline arguments
)

// Parser is an incremental request parser for one connection. The zero value is ready to use.
type Parser struct {
	// Inline reports whether the last command was an inline command.
	Inline bool

	// The remaining fields describe an incomplete command. Positions are offsets from its first byte.
	state     parseState
	pos       int    // first unparsed byte, at the start of a line or a bulk string
	scanned   int    // where the search for the end of the current line resumes
	argsLeft  int64  // remaining arguments, including the one at pos
	bulkLen   int64  // length of the bulk string at pos
	args      []span // arguments so far; between commands, the arguments of the last command
	argsBytes int    // total length of args

	words []byte // arguments of the last inline command, after quotes and escapes were decoded
}

// parseState is what the parser expects at pos.
type parseState uint8

const (
	atStart     parseState = iota // the start of a command
	atWords                       // an inline command
	atMultibulk                   // the line with the number of arguments
	atHeader                      // the line with the length of an argument
	atBulk                        // an argument
)

// span is the position of an argument within its command.
type span struct{ start, end int }

// Next parses one command from the start of buf and appends its name and arguments to args. The arguments are slices of
// buf, except that quoted inline words point into the parser and are valid until the next call. There are three
// outcomes:
//
//   - ok is true: the caller must drop the first n bytes. A request without arguments (an empty line, or an array of
//     length 0 or less) is also ok, and gets no reply.
//   - ok is false and err is nil: more input is needed. The caller calls Next again with the same bytes followed by
//     more. The buffer may have moved.
//   - err is a *ProtocolError: the caller replies with its text and closes the connection.
//
// If authenticated is false, much smaller limits apply.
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

// Want returns the length that the input buffer must reach for Next to make progress, or 0 if that is unknown. The
// length is known inside a bulk string, so the caller can size its buffer for a large argument once. The value comes
// from the peer and may be as large as MaxBulkLen before any of the data has arrived.
func (p *Parser) Want() int {
	if p.state != atBulk || p.bulkLen > int64(math.MaxInt-2-p.pos) {
		return 0
	}
	return p.pos + int(p.bulkLen) + 2
}

// PendingBulk describes the incomplete command at the start of buf. It may be called only while Want is not 0. first
// holds the command name and the next argument; each is nil if it has not fully arrived. argument and length are the
// index and the byte length of the argument being received, which starts at the offset that Parsed returns.
func (p *Parser) PendingBulk(buf []byte) (first [2][]byte, argument, length int) {
	for i, arg := range p.args[:min(len(first), len(p.args))] {
		first[i] = buf[arg.start:arg.end]
	}
	return first, len(p.args), int(p.bulkLen)
}

// BetweenCommands reports whether the next byte starts a new command.
func (p *Parser) BetweenCommands() bool { return p.state == atStart }

// Parsed returns the number of bytes in the headers and complete arguments of the incomplete command. It is 0 between
// commands.
func (p *Parser) Parsed() int { return p.pos }

// Pending returns the number and total length of the complete arguments of the incomplete command. Both are 0 between
// commands.
func (p *Parser) Pending() (args int, bytes int) {
	if p.state == atStart {
		return 0, 0
	}
	return len(p.args), p.argsBytes
}

// Bytes returns the memory that the parser uses for the positions of an incomplete command's arguments.
func (p *Parser) Bytes() int {
	if p.state == atStart {
		return 0
	}
	return cap(p.args) * int(unsafe.Sizeof(span{}))
}

// Release frees the buffers that a large command has left in the parser. Next normally does this, but Next is not
// called as long as ParseBatch handles all commands, so the server calls Release periodically. Release does nothing in
// the middle of a command.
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

// Reset clears the parser's state, so that it can serve another connection.
func (p *Parser) Reset() {
	*p = Parser{args: p.args, words: p.words}
	p.shrink()
}

// shrink prepares for a new command. It drops an unusually large argument buffer only after a much smaller command, so
// that a client that keeps sending large commands causes no allocations.
func (p *Parser) shrink() {
	if cap(p.args) > keepArgs && len(p.args) < cap(p.args)/4 {
		p.args = nil
	}
	p.args = p.args[:0]
	if cap(p.words) > keepWords {
		p.words = nil
	}
}

// nextMultibulk continues parsing an array of bulk strings.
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
		if !isCRLF(buf, end) {
			return args, 0, false, errCRLF
		}
		// Grow explicitly, because append would grow in smaller steps and copy far more often.
		if len(p.args) == cap(p.args) && len(p.args) >= keepArgs {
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

// multibulkLen parses the first line of an array. ok is false if the line is incomplete.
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
	case !isCRLF(buf, end):
		return false, errCRLF
	}
	p.argsLeft = max(count, 0)
	p.startLine(end + 2)
	return true, nil
}

// bulkHeader parses the length line of a bulk string. ok is false if the line is incomplete.
func (p *Parser) bulkHeader(buf []byte, lim *Limits, authenticated bool) (ok bool, err error) {
	if line := loadWord(buf, p.pos); byte(line) == '$' && authenticated {
		if size, header := shortHeader(line); header != 0 && header <= len(buf)-p.pos && size <= lim.MaxBulkLen {
			p.pos += header
			p.scanned = p.pos - 2
			p.bulkLen = size
			p.state = atBulk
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
	case !isCRLF(buf, end):
		return false, errCRLF
	}
	p.pos = end + 2
	p.bulkLen = size
	p.state = atBulk
	return true, nil
}

// lineEnd returns the position of the '\r' that ends the line at pos, or -1 if that byte or the next has not arrived.
// It returns tooBig if the unterminated line exceeds the limit.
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

// crlf is "\r\n" as a little-endian number.
const crlf = '\r' | '\n'<<8

// isCRLF reports whether the two bytes at pos are "\r\n". After an argument, other bytes mean that its length is wrong.
func isCRLF(buf []byte, pos int) bool { return binary.LittleEndian.Uint16(buf[pos:pos+2]) == crlf }

// scan searches the line at pos for c, resuming where the last call stopped. Like the C string search in Redis, it
// never advances past a NUL byte.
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

// startLine sets the parser to expect a length line at pos.
func (p *Parser) startLine(pos int) {
	p.pos = pos
	p.scanned = pos
	p.state = atHeader
}

// finish ends the command at pos and returns its length.
func (p *Parser) finish() (n int) {
	n = p.pos
	p.state = atStart
	p.pos = 0
	p.scanned = 0
	p.argsLeft, p.bulkLen = 0, 0
	p.argsBytes = 0
	return n
}
