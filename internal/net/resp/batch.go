package resp

import "encoding/binary"

// ParsedCommand describes one command that ParseBatch has parsed.
type ParsedCommand struct {
	// ArgsEnd is the index just past the command's arguments in the slice that ParseBatch returns. The arguments start
	// where those of the previous command end.
	ArgsEnd  int
	End      int  // offset in buf just past the command
	SameName bool // the command has the same name as the previous one
}

// ParseBatch is the stateless fast path for pipelines. It parses the complete, well-formed commands at the start of
// buf, under the limits for an authenticated client. It describes each command in an element of cmds, and appends the
// arguments, which are slices of buf, to args. It stops when cmds is full or args has reached its capacity, and returns
// the number of commands and the extended args. The remaining input, including any malformed command, is left to
// Parser.Next.
func ParseBatch(cmds []ParsedCommand, args [][]byte, buf []byte, lim *Limits) (n int, _ [][]byte) {
	slots := args[:cap(args)]
	used := len(args)
	pos := 0
	var last prefix
	for n < len(cmds) {
		begin := loadWord(buf, pos)
		from := pos
		first := 0
		samePrefix := begin == last.begin && last.matchesEnd(buf[pos:])
		if samePrefix {
			first, pos = 1, pos+last.size
		} else {
			count, size := shortHeader(begin)
			if count == 0 || byte(begin) != '*' || count > lim.MaxMultibulk || size > len(buf)-pos {
				break
			}
			last, pos = prefix{begin: begin, count: int(count)}, pos+size
		}
		if last.count > len(slots)-used {
			break
		}
		cmdArgs := slots[used : used+last.count]
		if samePrefix {
			cmdArgs[0] = last.name
		}
		for i := first; i < len(cmdArgs); i++ {
			line := loadWord(buf, pos)
			size, header := shortHeader(line)
			if header == 0 {
				size, header = longHeader(buf[pos:])
			}
			start := pos + header
			if header == 0 || byte(line) != '$' || size > lim.MaxBulkLen || size > int64(len(buf)-start-2) {
				return n, slots[:used]
			}
			end := start + int(size)
			if !isCRLF(buf, end) {
				return n, slots[:used]
			}
			cmdArgs[i] = buf[start:end:end]
			pos = end + 2
			if i == 0 {
				last.set(buf[from:pos], cmdArgs[0])
			}
		}
		used += len(cmdArgs)
		cmds[n] = ParsedCommand{used, pos, samePrefix}
		n++
	}
	return n, slots[:used]
}

// prefix caches the bytes of the previous command up to and including its name, such as "*2\r\n$3\r\nGET\r\n".
// Pipelines often repeat these bytes, and comparing is cheaper than parsing.
type prefix struct {
	begin, end uint64 // first and last eight bytes
	// length of the prefix in bytes; 0 if the prefix is not cached because it is not 8 to 16 bytes long
	size  int
	count int // number of arguments, including the name
	name  []byte
}

// set caches b as the prefix, if its size allows.
func (l *prefix) set(b, name []byte) {
	if len(b) >= 8 && len(b) <= 16 {
		l.size = len(b)
		l.end = binary.LittleEndian.Uint64(b[len(b)-8:])
		l.name = name
	}
}

// matchesEnd reports whether buf, whose first eight bytes match the prefix, also matches its last eight.
func (l *prefix) matchesEnd(buf []byte) bool {
	return l.size != 0 && len(buf) >= l.size && binary.LittleEndian.Uint64(buf[l.size-8:]) == l.end
}

// loadWord returns the eight bytes of buf at pos, padded with zeros.
func loadWord(buf []byte, pos int) uint64 {
	if pos <= len(buf)-8 {
		return binary.LittleEndian.Uint64(buf[pos:])
	}
	return lastWord(buf, pos)
}

func lastWord(buf []byte, pos int) uint64 {
	var b [8]byte
	copy(b[:], buf[pos:])
	return binary.LittleEndian.Uint64(b[:])
}

// shortHeader is like longHeader, but handles only integers of one or two digits. line holds the first eight bytes of
// the line. The function contains no loop, so that it can be inlined.
func shortHeader(line uint64) (n int64, size int) {
	first, second := int64(line>>8&0xff)-'0', int64(line>>16&0xff)-'0'
	if uint64(first) <= 9 && uint16(line>>16) == crlf {
		return first, len("$1\r\n")
	}
	if uint64(first-1) <= 8 && uint64(second) <= 9 && uint16(line>>24) == crlf {
		return first*10 + second, len("$10\r\n")
	}
	return 0, 0
}

// longHeader parses a line that consists of a type byte and an unsigned integer. It returns the integer and the length
// of the line, or a length of 0 if the line is malformed or incomplete.
func longHeader(line []byte) (n int64, size int) {
	const maxDigits = 18 // more might not fit in an int64
	i := 1
	for ; i < len(line) && i <= maxDigits; i++ {
		d := line[i] - '0'
		if d > 9 {
			break
		}
		n = n*10 + int64(d)
	}
	if i == 1 || i+1 >= len(line) || !isCRLF(line, i) || (line[1] == '0' && i > 2) {
		return 0, 0
	}
	return n, i + 2
}
