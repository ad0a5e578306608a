package benchmark

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
)

func TestReplies(t *testing.T) {
	for _, c := range []struct {
		name, in string
		n        int
		err      string // text of an error reply
	}{
		{"statuses", "+OK\r\n+PONG\r\n", 2, ""},
		{"bulks", "$3\r\nabc\r\n$-1\r\n$0\r\n\r\n", 3, ""},
		{"line ends in a bulk", "$4\r\n\r\n\r\n\r\n:1\r\n", 2, ""},
		{"arrays", "*2\r\n$1\r\na\r\n*1\r\n:5\r\n*0\r\n*-1\r\n", 3, ""},
		{"RESP3", "%1\r\n+k\r\n~2\r\n#t\r\n,1.5\r\n_\r\n(123\r\n=5\r\ntxt:a\r\n", 4, ""},
		{"push", ">2\r\n+invalidate\r\n*1\r\n+k\r\n+OK\r\n", 1, ""},
		{"attribute", "|1\r\n+a\r\n:1\r\n*1\r\n:2\r\n:3\r\n", 2, ""},
		{"error", "-ERR no\r\n+OK\r\n", 2, "ERR no"},
		{"error inside", "*1\r\n-ERR no\r\n", 1, ""},
		{"long error", "!5\r\nERR x\r\n", 1, "(bulk error)"},
		{"incomplete", "+OK\r\n$5\r\nabc", 1, ""},
	} {
		for piece := 1; piece <= len(c.in); piece++ {
			var r replyCounter
			n := 0
			for in := []byte(c.in); len(in) > 0; {
				k := min(piece, len(in))
				got, err := r.feed(in[:k])
				if err != nil {
					t.Fatalf("%s in pieces of %d: %v", c.name, piece, err)
				}
				n, in = n+got, in[k:]
			}
			if n != c.n || r.err != c.err {
				t.Errorf("%s in pieces of %d: %d replies and error %q, want %d and %q", c.name, piece, n, r.err, c.n, c.err)
			}
		}
	}
}

func TestRepliesRejectInvalidInput(t *testing.T) {
	for _, in := range []string{
		"HTTP/1.1 400 Bad Request\r\n", "+OK\n", "\r\n", "$x\r\n", "$-2\r\n", "$99999999999999999999\r\n", "*1.5\r\n", "@1\r\n",
		strings.Repeat("x", maxReplyLine+1),
	} {
		var r replyCounter
		if _, err := r.feed([]byte(in)); err == nil {
			t.Errorf("feed(%.40q) succeeded, want an error", in)
		}
	}
}

// FuzzReplies checks that replyCounter counts as many replies as resp.Reader decodes, for any split of the input.
func FuzzReplies(f *testing.F) {
	for _, seed := range []string{
		"+OK\r\n-ERR x\r\n:1\r\n", "*2\r\n$1\r\na\r\n%1\r\n+k\r\n_\r\n", ">1\r\n+x\r\n", ">1\r\n>1\r\n+x\r\n", "|1\r\n+a\r\n:1\r\n:2\r\n", "$5\r\nab",
	} {
		f.Add([]byte(seed), uint64(1))
	}
	f.Fuzz(func(t *testing.T, in []byte, seed uint64) {
		want, whole := 0, false
		for r := resp.NewReader(bytes.NewReader(in)); ; {
			v, err := r.Read()
			if err != nil {
				whole = errors.Is(err, io.EOF)
				break
			}
			if v.Type != resp.TypePush {
				want++
			}
		}
		var r replyCounter
		n, rng := 0, rand.New(rand.NewPCG(seed, 0))
		var err error
		for rest := in; len(rest) > 0 && err == nil; {
			k := 1 + rng.IntN(len(rest))
			var got int
			got, err = r.feed(rest[:k])
			n, rest = n+got, rest[k:]
		}
		if n < want || (whole && (n != want || err != nil)) {
			t.Errorf("%q: %d replies and %v, the reader saw %d (whole: %v)", in, n, err, want, whole)
		}
	})
}

func BenchmarkReplies(b *testing.B) {
	for _, c := range []struct{ name, reply string }{
		{"OK", "+OK\r\n"}, {"bulk", "$3\r\nVXK\r\n"}, {"array100", "*100\r\n" + strings.Repeat("$3\r\nVXK\r\n", 100)},
	} {
		b.Run(c.name, func(b *testing.B) {
			var r replyCounter
			in := []byte(strings.Repeat(c.reply, 16))
			b.SetBytes(int64(len(in)))
			b.ReportAllocs()
			for b.Loop() {
				if n, err := r.feed(in); n != 16 || err != nil {
					b.Fatal(n, err)
				}
			}
		})
	}
}
