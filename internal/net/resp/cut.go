package resp

import "encoding/binary"

// Line is a command line that Cut has found.
type Line struct {
	Args  int  // where its arguments end in args; they begin where those of the line before end
	End   int  // bytes of buf up to and with it
	Again bool // its name is that of the line before
}

// Cut finds the commands at the start of buf that lie there complete, correct and within the limits of a client that
// has logged in, while there is room for them in lines and for their arguments in args. It appends the arguments, which
// are slices of buf, to args and returns the number of lines. What comes behind them is for Parser.Next to judge.
func Cut(lines []Line, args [][]byte, buf []byte, lim *Limits) (n int, _ [][]byte) {
	room, used, pos := args[:cap(args)], len(args), 0
	var last lead
	for n < len(lines) {
		begin, from, first := word(buf, pos), pos, 0
		again := begin == last.begin && last.ends(buf[pos:])
		if again {
			first, pos = 1, pos+last.size
		} else {
			count, size := shortHeader(begin)
			if count == 0 || byte(begin) != '*' || count > lim.MaxMultibulk || size > len(buf)-pos {
				break
			}
			last, pos = lead{begin: begin, count: int(count)}, pos+size
		}
		if last.count > len(room)-used {
			break
		}
		all := room[used : used+last.count]
		if again {
			all[0] = last.name
		}
		for i := first; i < len(all); i++ {
			line := word(buf, pos)
			size, header := shortHeader(line)
			if header == 0 {
				size, header = longHeader(buf[pos:])
			}
			start := pos + header
			if header == 0 || byte(line) != '$' || size > lim.MaxBulkLen || size > int64(len(buf)-start-2) {
				return n, room[:used]
			}
			end := start + int(size)
			all[i] = buf[start:end:end]
			pos = end + 2
			if i == 0 {
				last.note(buf[from:pos], all[0])
			}
		}
		used += len(all)
		lines[n] = Line{used, pos, again}
		n++
	}
	return n, room[:used]
}

// lead is how a command begins, up to its first argument: "*2\r\n$3\r\nGET\r\n". Clients send the same one again and
// again, and to compare it costs less than to parse it.
type lead struct {
	begin, end uint64 // its first and its last eight bytes
	size       int    // 8 to 16 bytes; 0: it has another size, and is not compared
	count      int    // of the command's arguments, with its name
	name       []byte
}

// note takes the bytes of the lead.
func (l *lead) note(b, name []byte) {
	if len(b) >= 8 && len(b) <= 16 {
		l.size, l.end, l.name = len(b), binary.LittleEndian.Uint64(b[len(b)-8:]), name
	}
}

// ends says whether buf, which begins with the lead's first bytes, goes on with its last.
func (l *lead) ends(buf []byte) bool {
	return l.size != 0 && len(buf) >= l.size && binary.LittleEndian.Uint64(buf[l.size-8:]) == l.end
}

// word is the eight bytes of buf at pos, with zeros where it ends.
func word(buf []byte, pos int) uint64 {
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

// shortHeader is longHeader for one or two digits, given the line's first eight bytes. It is a function without a loop
// so that the compiler puts it where it is called.
func shortHeader(line uint64) (n int64, size int) {
	first, second := int64(line>>8&0xff)-'0', int64(line>>16&0xff)-'0'
	if uint64(first) <= 9 && second == '\r'-'0' {
		return first, len("$1\r\n")
	}
	if uint64(first-1) <= 8 && uint64(second) <= 9 && byte(line>>24) == '\r' {
		return first*10 + second, len("$10\r\n")
	}
	return 0, 0
}

// longHeader reads a line of a type byte and an integer without sign, and returns the integer and the line's length; 0
// if the line is anything else or not complete.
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
	if i == 1 || i+1 >= len(line) || line[i] != '\r' || (line[1] == '0' && i > 2) {
		return 0, 0
	}
	return n, i + 2
}
