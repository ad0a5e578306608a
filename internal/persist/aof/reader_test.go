package aof

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"vermilion/internal/testutil/campaign"
)

// readAll returns the commands of a file, formatted as words in brackets, and the final error.
func readAll(r *Reader) (commands string, err error) {
	var b strings.Builder
	for {
		args, err := r.Next()
		if err != nil {
			return b.String(), err
		}
		fmt.Fprintf(&b, "%q@%d", args, r.Offset())
	}
}

func TestReader(t *testing.T) {
	const ping = "*1\r\n$4\r\nPING\r\n"
	for _, c := range []struct {
		in, commands string
		err          error
	}{
		{"", "", io.EOF},
		{ping, `["PING"]@14`, io.EOF},
		{"*2\r\n$1\r\na\r\n$0\r\n\r\n" + ping, `["a" ""]@17["PING"]@31`, io.EOF},
		{"#TS:1\r\n" + ping + "#TS:2\r\n", `["PING"]@21`, io.EOF},
		{"*1\n$4x\nPING__", `["PING"]@13`, io.EOF},
		{"*+1\r\n$ 4\r\nPING\r\n", `["PING"]@16`, io.EOF},
		{ping + "*", `["PING"]@14`, ErrTruncated},
		{ping + "*1", `["PING"]@14`, ErrTruncated},
		{ping + "*1\r\n$", `["PING"]@14`, ErrTruncated},
		{ping + "*1\r\n$4\r\nPIN", `["PING"]@14`, ErrTruncated},
		{ping + "*1\r\n$4\r\nPING\r", `["PING"]@14`, ErrTruncated},
		{ping + "#TS:12", `["PING"]@14`, ErrTruncated},
		{ping + "PING\r\n", `["PING"]@14`, ErrFormat},
		{ping + "P", `["PING"]@14`, ErrFormat},
		{ping + "*0\r\n", `["PING"]@14`, ErrFormat},
		{ping + "*-1\r\n", `["PING"]@14`, ErrFormat},
		{ping + "*x\r\n", `["PING"]@14`, ErrFormat},
		{ping + "*99999999999\r\n$1\r\na\r\n", `["PING"]@14`, ErrFormat},
		{ping + "*1\r\n:4\r\n", `["PING"]@14`, ErrFormat},
		{ping + "*1\r\n*", `["PING"]@14`, ErrFormat},
		{ping + "*1\r\n$-1\r\n", `["PING"]@14`, ErrFormat},
		{ping + "*1\r\n$99999999999999999999\r\n", `["PING"]@14`, ErrFormat},
		{ping + "#" + strings.Repeat("x", 2000) + "\r\n", `["PING"]@14`, ErrFormat},
	} {
		commands, err := readAll(NewReader(strings.NewReader(c.in), 0))
		if commands != c.commands || !errors.Is(err, c.err) {
			t.Errorf("%q: read %s, %v; want %s, %v", c.in, commands, err, c.commands, c.err)
		}
	}
}

func TestReaderPassesOnErrors(t *testing.T) {
	broken := errors.New("broken")
	r := NewReader(io.MultiReader(strings.NewReader("*1\r\n$1\r\na\r\n*1"), iotest.ErrReader(broken)), 100)
	if commands, err := readAll(r); commands != `["a"]@111` || !errors.Is(err, broken) {
		t.Errorf("got commands %s and error %v, want one command and the read error", commands, err)
	}
}

// TestReaderLongCommands reads random commands of about the buffer's size, delivered in small pieces.
func TestReaderLongCommands(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	var file []byte
	var want [][][]byte
	for range 60 {
		command := make([][]byte, 1+rng.IntN(4))
		file = fmt.Appendf(file, "*%d\r\n", len(command))
		for i := range command {
			command[i] = bytes.Repeat([]byte{byte(rng.Uint32())}, rng.IntN(1<<(2+rng.IntN(17))))
			file = fmt.Appendf(file, "$%d\r\n%s\r\n", len(command[i]), command[i])
		}
		want = append(want, command)
	}
	r := NewReader(iotest.HalfReader(bytes.NewReader(file)), 0)
	for i := range want {
		args, err := r.Next()
		if err != nil || !slices.EqualFunc(args, want[i], bytes.Equal) {
			t.Fatalf("command %d is wrong, %v", i, err)
		}
	}
	if _, err := r.Next(); err != io.EOF {
		t.Errorf("Next at the end = %v, want io.EOF", err)
	}
}

// TestReaderMemory checks that huge stated lengths without data cause no large allocation.
func TestReaderMemory(t *testing.T) {
	in := "*2000000000\r\n$1000000000000\r\n" + strings.Repeat("x", 1<<20)
	r := NewReader(strings.NewReader(in), 0)
	if _, err := r.Next(); !errors.Is(err, ErrTruncated) {
		t.Errorf("unexpected error %v", err)
	}
	if len(r.buf) > 4*len(in) {
		t.Errorf("buffer has %d bytes for an input of %d, want at most 4 times as many", len(r.buf), len(in))
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte("#TS:1\r\n*2\r\n$3\r\nGET\r\n$1\r\nx\r\n*1\r\n$4\r\nEXEC\r\n"))
	f.Add([]byte("*1000000\r\n$1000000000\r\nabc"))
	f.Fuzz(func(t *testing.T, file []byte) {
		whole := NewReader(bytes.NewReader(file), 0)
		commands, err := readAll(whole)
		pieces, pieceErr := readAll(NewReader(iotest.OneByteReader(bytes.NewReader(file)), 0))
		if commands != pieces || !errors.Is(err, pieceErr) {
			t.Fatalf("whole: %s, %v; in pieces: %s, %v", commands, err, pieces, pieceErr)
		}
		if err != io.EOF && err != ErrTruncated && err != ErrFormat {
			t.Fatalf("unexpected error %v", err)
		}
		// The input up to the last complete command is a valid file.
		valid := whole.Offset()
		again, err := readAll(NewReader(bytes.NewReader(file[:valid]), 0))
		if again != commands || err != io.EOF {
			t.Fatalf("cut at %d: %s, %v; want %s", valid, again, err, commands)
		}
	})
}

func BenchmarkReader(b *testing.B) {
	file := bytes.Repeat([]byte("*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000001\r\n$32\r\n"+strings.Repeat("x", 32)+"\r\n"), 10000)
	b.SetBytes(int64(len(file)))
	b.ReportAllocs()
	for b.Loop() {
		r := NewReader(bytes.NewReader(file), 0)
		for {
			if _, err := r.Next(); err != nil {
				break
			}
		}
	}
}
