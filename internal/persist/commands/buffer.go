package commands

import (
	"cmp"

	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
	"vermilion/internal/storage/object"
)

// flushSize is the number of bytes at which a Buffer that has an output is flushed.
const flushSize = 64 << 10

// Buffer is a sequence of RESP-encoded commands.
type Buffer struct {
	Buf []byte
	N   int // number of commands added
	// Out is optional. While it is set, Buf is flushed to it whenever Buf is full, even in the middle of an argument.
	Out func(b []byte) error

	err error // the first error from Out or from the producer of an argument
}

// Add appends a command.
func (s *Buffer) Add(name string, args ...[]byte) {
	s.begin(name, len(args))
	for _, a := range args {
		s.addArg(a)
	}
}

// begin starts a command with numArgs arguments after its name.
func (s *Buffer) begin(name string, numArgs int) {
	s.Buf = resp.AppendArray(s.Buf, 1+numArgs)
	s.Buf = resp.AppendBulkString(s.Buf, name)
	s.N++
}

func isLong(arg []byte) bool { return len(arg) > flushSize }

func (s *Buffer) addArg(arg []byte) {
	if s.Out != nil && isLong(arg) {
		s.beginArg(int64(len(arg)))
		s.appendInParts(arg)
		s.endArg()
		return
	}
	s.Buf = resp.AppendBulk(s.Buf, arg)
	if s.Out != nil && len(s.Buf) >= flushSize {
		_ = s.Flush() // the error is sticky
	}
}

// addLongArg adds an argument whose size must be known. Out must be set.
func (s *Buffer) addLongArg(arg object.LongText) {
	s.beginArg(arg.Size)
	err := arg.Produce(argWriter{s})
	s.err = cmp.Or(s.err, err)
	s.endArg()
}

func (s *Buffer) beginArg(size int64) {
	s.Buf = append(num.AppendInt(append(s.Buf, '$'), size), "\r\n"...)
}

func (s *Buffer) endArg() { s.Buf = append(s.Buf, "\r\n"...) }

// appendInParts appends b in parts of bounded size, and flushes after each.
func (s *Buffer) appendInParts(b []byte) {
	for len(b) > 0 && s.err == nil {
		n := min(len(b), flushSize)
		s.Buf = append(s.Buf, b[:n]...)
		b = b[n:]
		_ = s.Flush() // the error is sticky
	}
}

// argWriter is an io.Writer that appends to the current argument.
type argWriter struct{ s *Buffer }

func (w argWriter) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, w.s.Flush()
	}
	w.s.appendInParts(b)
	return len(b), w.s.err
}

// Flush passes Buf to Out, even if it is empty, and returns the first error. Nothing is written after an error.
func (s *Buffer) Flush() error {
	if s.err == nil {
		s.err = s.Out(s.Buf)
	}
	s.Buf = s.Buf[:0]
	return s.err
}
