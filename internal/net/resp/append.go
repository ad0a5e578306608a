package resp

import (
	"encoding/binary"
	"strconv"
)

// smallInts is the number of integers, starting at 0, whose encoding is precomputed in smallLines.
const smallInts = 1024

// smallLines[n] packs the RESP line for the integer n, such as ":5\r\n", into a little-endian uint64. The lowest byte
// is left zero, so that the type byte can be ORed in. The highest byte holds the length of the line.
var smallLines = func() (lines [smallInts]uint64) {
	for n := range lines {
		var word [8]byte
		text := append(strconv.AppendInt(word[:1], int64(n), 10), "\r\n"...)
		word[7] = byte(len(text))
		lines[n] = binary.LittleEndian.Uint64(word[:])
	}
	return lines
}()

// appendLine appends the line that consists of a type byte and an integer: ":5\r\n", "$16\r\n", "*3\r\n".
func appendLine(dst []byte, kind byte, n int64) []byte {
	if uint64(n) < smallInts {
		word := smallLines[n]
		end := len(dst) + int(word>>56)
		return binary.LittleEndian.AppendUint64(dst, word|uint64(kind))[:end]
	}
	dst = append(dst, kind)
	dst = strconv.AppendInt(dst, n, 10)
	return append(dst, '\r', '\n')
}

// AppendInt appends n as an integer reply.
func AppendInt(dst []byte, n int64) []byte { return appendLine(dst, ':', n) }

// AppendArray appends the header of an array of n elements.
func AppendArray(dst []byte, n int) []byte { return appendLine(dst, '*', int64(n)) }

// AppendBulk appends b as a bulk string.
func AppendBulk(dst, b []byte) []byte {
	dst = appendLine(dst, '$', int64(len(b)))
	dst = append(dst, b...)
	return append(dst, '\r', '\n')
}

// AppendBulkString appends s as a bulk string.
func AppendBulkString(dst []byte, s string) []byte {
	dst = appendLine(dst, '$', int64(len(s)))
	dst = append(dst, s...)
	return append(dst, '\r', '\n')
}

// AppendBulkInt appends the decimal text of n as a bulk string.
func AppendBulkInt(dst []byte, n int64) []byte {
	var text [20]byte
	return AppendBulk(dst, strconv.AppendInt(text[:0], n, 10))
}

// AppendCommand appends a request: an array of bulk strings.
func AppendCommand(dst []byte, args ...string) []byte {
	dst = AppendArray(dst, len(args))
	for _, arg := range args {
		dst = AppendBulkString(dst, arg)
	}
	return dst
}

// AppendCommandArgs is like AppendCommand for byte slices.
func AppendCommandArgs(dst []byte, args [][]byte) []byte {
	dst = AppendArray(dst, len(args))
	for _, arg := range args {
		dst = AppendBulk(dst, arg)
	}
	return dst
}

// Args converts strings to the arguments of a command. Each argument is a separate allocation.
func Args(words ...string) (argv [][]byte) {
	for _, w := range words {
		argv = append(argv, []byte(w))
	}
	return argv
}
