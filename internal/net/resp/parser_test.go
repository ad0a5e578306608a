package resp

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
)

// parsed is the result of one call of Next.
type parsed struct {
	n    int
	ok   bool
	err  string
	args string // quoted
}

// commandReader is a Parser with the arguments of its last command.
type commandReader struct {
	Parser
	Args [][]byte
}

func (r *commandReader) Next(buf []byte, lim *Limits, authenticated bool) (n int, ok bool, err error) {
	r.Args, n, ok, err = r.Parser.Next(r.Args[:0], buf, lim, authenticated)
	return n, ok, err
}

func outcome(args [][]byte, n int, ok bool, err error) parsed {
	out := parsed{n: n, ok: ok}
	if err != nil {
		out.err = err.Error()
	}
	if ok {
		out.args = fmt.Sprintf("%q", args)
	}
	return out
}

func TestParserCommands(t *testing.T) {
	long := strings.Repeat("x", 70_000)
	for _, test := range []struct {
		name, in string
		n        int // length of the first command in the input
		args     []string
	}{
		{"array", "*2\r\n$3\r\nGET\r\n$1\r\nk\r\nrest", 20, []string{"GET", "k"}},
		{"empty argument", "*2\r\n$3\r\nGET\r\n$0\r\n\r\n", 19, []string{"GET", ""}},
		{"binary argument", "*1\r\n$4\r\n\r\n\x00*\r\n", 14, []string{"\r\n\x00*"}},
		{"big argument", "*1\r\n$70000\r\n" + long + "\r\n", 70_014, []string{long}},
		{"empty array", "*0\r\n*1", 4, nil},
		{"negative array", "*-5\r\nPING\r\n", 5, nil},
		{"smallest array", "*-9223372036854775808\r\n", 23, nil},
		{"inline", "SET  k\tv \r\nrest", 11, []string{"SET", "k", "v"}},
		{"inline, bare newline", "PING\n", 5, []string{"PING"}},
		{"inline, one CR is stripped and more are space", "PING\r\r\n", 7, []string{"PING"}},
		{"inline, empty line", "\r\nPING\r\n", 2, nil},
		{"inline, spaces only", "  \t\n", 4, nil},
		{"inline, quotes", `SET "a b" 'c d'` + "\r\n", 17, []string{"SET", "a b", "c d"}},
		{"inline, longer than the limit but whole", "ECHO " + long + "\r\n", 70_007, []string{"ECHO", long}},
	} {
		t.Run(test.name, func(t *testing.T) {
			lim := DefaultLimits()
			var p commandReader
			n, ok, err := p.Next([]byte(test.in), &lim, true)
			var want [][]byte
			for _, arg := range test.args {
				want = append(want, []byte(arg))
			}
			got, expected := outcome(p.Args, n, ok, err), outcome(want, test.n, true, nil)
			if got != expected {
				t.Fatalf("got  %.300v\nwant %.300v", got, expected)
			}
			if p.Inline != (test.in[0] != '*') {
				t.Errorf("Inline is %v", p.Inline)
			}
		})
	}
}

// protocolErrors lists invalid requests, each cut off at the first byte that makes it invalid.
var protocolErrors = []struct {
	name, in string
	unauth   bool // refused only before authentication
	text     string
}{
	{"multibulk length missing", "*\r\n", false, "invalid multibulk length"},
	{"multibulk length with zeros", "*00\r\n", false, "invalid multibulk length"},
	{"multibulk length minus zero", "*-0\r\n", false, "invalid multibulk length"},
	{"multibulk length with plus", "*+1\r\n", false, "invalid multibulk length"},
	{"multibulk length with space", "*1 \r\n", false, "invalid multibulk length"},
	{"multibulk length too large", "*2147483648\r\n", false, "invalid multibulk length"},
	{"multibulk length overflow", "*-9223372036854775809\r\n", false, "invalid multibulk length"},
	{"bulk length negative", "*1\r\n$-1\r\n", false, "invalid bulk length"},
	{"bulk length no number", "*1\r\n$blabla\r\n", false, "invalid bulk length"},
	{"bulk length missing", "*1\r\n$\r\n", false, "invalid bulk length"},
	{"bulk length too large", "*1\r\n$536870913\r\n", false, "invalid bulk length"},
	{"second bulk length", "*2\r\n$1\r\nx\r\n$01\r\n", false, "invalid bulk length"},
	{"no bulk", "*1\r\nfoo\r\n", false, "expected '$', got 'f'"},
	{"no bulk after a bulk", "*3\r\n$3\r\nSET\r\n$1\r\nx\r\nfooz\r\n", false, "expected '$', got 'f'"},
	{"CR for a bulk", "*1\r\n\ra", false, "expected '$', got ' '"},
	{"LF for a bulk", "*1\r\n\n\r\n", false, "expected '$', got ' '"},
	{"high byte for a bulk", "*1\r\n\xff\r\n", false, "expected '$', got '\xff'"},
	{"quotes open", "ECHO \"abc\n", false, "unbalanced quotes in request"},
	{"quotes followed by a letter", "ECHO \"abc\"d\n", false, "unbalanced quotes in request"},
	{"inline too long", strings.Repeat("a", 65_537), false, "too big inline request"},
	{"inline with NUL", "\x00" + strings.Repeat("\n", 65_536), false, "too big inline request"},
	{"multibulk line too long", "*" + strings.Repeat("1", 65_536), false, "too big mbulk count string"},
	{"multibulk line with NUL", "*\x00" + strings.Repeat("\n", 65_535), false, "too big mbulk count string"},
	{"bulk line too long", "*1\r\n$" + strings.Repeat("1", 65_536), false, "too big bulk count string"},
	{"bulk line with NUL", "*1\r\n\x00" + strings.Repeat("b", 65_536), false, "too big bulk count string"},
	{"unauthenticated arguments", "*11\r\n", true, "unauthenticated multibulk length"},
	{"unauthenticated argument", "*1\r\n$16385\r\n", true, "unauthenticated bulk length"},
}

// TestParserErrors feeds each request byte by byte. It must be rejected at its last byte, and not earlier.
func TestParserErrors(t *testing.T) {
	for _, test := range protocolErrors {
		t.Run(test.name, func(t *testing.T) {
			lim := DefaultLimits()
			var whole, stepwise commandReader
			// Alternate between two copies, because the input may move between calls.
			copies := [2][]byte{[]byte(test.in), []byte(test.in)}
			for end := range len(test.in) {
				_, ok, err := stepwise.Next(copies[end%2][:end:end], &lim, !test.unauth)
				if ok || err != nil {
					t.Fatalf("after %d of %d bytes: ok=%v, %v", end, len(test.in), ok, err)
				}
			}
			for _, p := range []*commandReader{&whole, &stepwise} {
				n, ok, err := p.Next([]byte(test.in), &lim, !test.unauth)
				var protoErr *ProtocolError
				if !errors.As(err, &protoErr) || protoErr.Text != "Protocol error: "+test.text {
					t.Errorf("n=%d ok=%v err=%q, want %q", n, ok, err, test.text)
				}
			}
			if test.unauth {
				var p commandReader
				if _, _, err := p.Next([]byte(test.in), &lim, true); err != nil {
					t.Errorf("refused after authentication: %v", err)
				}
			}
		})
	}
}

func TestParserUnauthenticatedAllows(t *testing.T) {
	lim := DefaultLimits()
	args := slices.Repeat([]string{strings.Repeat("x", 16_384)}, 10)
	in := AppendCommand(nil, args...)
	var p commandReader
	if n, ok, err := p.Next(in, &lim, false); n != len(in) || !ok || err != nil {
		t.Fatal(n, ok, err)
	}
}

// TestParserLimits checks that a lowered limit applies to the next command, on both the fast and the slow path.
func TestParserLimits(t *testing.T) {
	lim := Limits{MaxBulkLen: 3, MaxInline: 10, MaxMultibulk: 2}
	for in, want := range map[string]string{
		"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n": "<nil>",
		"*1\r\n$4\r\nPING\r\n":           "Protocol error: invalid bulk length",
		"*2\r\n":                         "<nil>",
		"*3\r\n":                         "Protocol error: invalid multibulk length",
		"*1\r\n$3\r\n":                   "<nil>",
		"12345678901":                    "Protocol error: too big inline request",
		"1234567890":                     "<nil>",
	} {
		var p commandReader
		if _, _, err := p.Next([]byte(in), &lim, true); fmt.Sprint(err) != want {
			t.Errorf("%q: %v, want %s", in, err, want)
		}
	}
	master := Limits{MaxBulkLen: math.MaxInt64, MaxInline: 10, MaxMultibulk: 2}
	var p commandReader
	_, ok, err := p.Next([]byte("*1\r\n$9223372036854775807\r\nabc"), &master, true)
	if ok || err != nil || p.Want() != 0 {
		t.Errorf("largest bulk: ok=%v, %v, want %d", ok, err, p.Want())
	}
}

func TestParserWantAndPending(t *testing.T) {
	const in = "*3\r\n$3\r\nSET\r\n$2\r\nkk\r\n$40000\r\n"
	lim := DefaultLimits()
	for _, test := range []struct{ length, want, args, bytes, understood int }{
		{0, 0, 0, 0, 0}, {3, 0, 0, 0, 0}, {6, 0, 0, 0, 4}, {8, 13, 0, 0, 8}, {12, 13, 0, 0, 8},
		{13, 0, 1, 3, 13}, {17, 21, 1, 3, 17}, {21, 0, 2, 5, 21}, {29, 40_031, 2, 5, 29},
	} {
		var p commandReader
		_, ok, err := p.Next([]byte(in[:test.length]), &lim, true)
		args, bytes := p.Pending()
		if ok || err != nil || p.Want() != test.want || args != test.args || bytes != test.bytes ||
			p.Parsed() != test.understood {
			t.Errorf("%q: ok=%v %v, want %d, pending %d %d, understood %d; expected %+v",
				in[:test.length], ok, err, p.Want(), args, bytes, p.Parsed(), test)
		}
	}
	var p commandReader
	p.Next([]byte(in), &lim, true)
	full := in + strings.Repeat("v", 40_000) + "\r\n"
	if n, ok, err := p.Next([]byte(full), &lim, true); n != len(full) || !ok || err != nil {
		t.Fatal(n, ok, err)
	}
	if args, bytes := p.Pending(); p.Want() != 0 || args != 0 || bytes != 0 || p.Parsed() != 0 {
		t.Errorf("after the command: want %d, pending %d %d, understood %d", p.Want(), args, bytes, p.Parsed())
	}
}

// TestParserArgsAreViews checks that arguments are slices of the buffer, and that appending to one does not overwrite
// the next.
func TestParserArgsAreViews(t *testing.T) {
	lim := DefaultLimits()
	buf := []byte("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
	for name, split := range map[string]int{"whole": 0, "pieces": 10} {
		var p commandReader
		p.Next(bytes.Clone(buf[:split]), &lim, true)
		p.Next(buf, &lim, true)
		if &p.Args[0][0] != &buf[8] || &p.Args[1][0] != &buf[17] {
			t.Errorf("%s: arguments are not slices of the buffer", name)
		}
		if cap(p.Args[0]) != 3 || cap(p.Args[1]) != 1 {
			t.Errorf("%s: arguments have spare capacity: %d, %d", name, cap(p.Args[0]), cap(p.Args[1]))
		}
	}
}

func TestParserReleasesMemory(t *testing.T) {
	lim := DefaultLimits()
	big := AppendCommand(nil, slices.Repeat([]string{"x"}, 10_000)...)
	quoted := []byte("ECHO '" + strings.Repeat("x", 5_000) + "'\r\n")
	var p commandReader
	feed := func(in []byte) {
		t.Helper()
		p.Next(in[:len(in)/2], &lim, true)
		if n, ok, err := p.Next(in, &lim, true); n != len(in) || !ok || err != nil {
			t.Fatal(n, ok, err)
		}
	}
	feed(big)
	before := cap(p.args)
	feed(big)
	if cap(p.args) != before {
		t.Error("a second large command allocated again")
	}
	feed(getCommand)
	feed(getCommand)
	if cap(p.args) > keepArgs {
		t.Errorf("small commands did not free a large one's memory: %d", cap(p.args))
	}
	feed(quoted)
	feed(getCommand)
	if cap(p.words) != 0 {
		t.Errorf("a long quoted line's memory was kept: %d", cap(p.words))
	}
	feed(big)
	p.Release()
	if cap(p.args) != 0 {
		t.Error("Release kept memory")
	}
	p.Next(big[:len(big)/2], &lim, true)
	p.Release()
	feed(big)
	p.Next(big[:len(big)/2], &lim, true)
	p.Reset()
	feed(getCommand)
}

// TestParserAllocs checks that a warmed-up parser does not allocate for whole, fragmented or inline commands.
func TestParserAllocs(t *testing.T) {
	lim := DefaultLimits()
	for name, in := range map[string][]byte{
		"array":  setCommand,
		"inline": []byte("SET k v\r\n"),
		"quoted": []byte("SET k 'a b'\r\n"),
		"large":  AppendCommand(nil, slices.Repeat([]string{"x"}, 2*keepArgs)...),
	} {
		for _, split := range []int{0, len(in) / 2} {
			var p commandReader
			allocs := testing.AllocsPerRun(10, func() {
				p.Next(in[:split], &lim, true)
				if _, ok, _ := p.Next(in, &lim, true); !ok {
					t.Fatal("not parsed")
				}
			})
			if allocs != 0 {
				t.Errorf("%s split at %d: %v allocations", name, split, allocs)
			}
		}
	}
}

// A wrong length or line end is an error on both paths, also in a command that repeats the name of the one before.
func TestWrongLength(t *testing.T) {
	const good = "*2\r\n$4\r\nECHO\r\n$1\r\na\r\n"
	long := strings.Repeat("x", 100)
	for _, bad := range []string{
		"*2\r\n$4\r\nECHO\r\n$10\r\nMalmö city\r\n", "*2\r\n$4\r\nECHO\r\n$2\r\na\r\n", "*2\r\n$4\r\nECHO\r\n$0\r\na\r\n",
		"*2\r\n$4\r\nECHO\r\n$1\r\na\rx", "*2\r\n$4\r\nECHO\r\n$1\r\nax\n", "*2\r\n$4\r\nECHOxx$1\r\na\r\n",
		"*2\rx$4\r\nECHO\r\n$1\r\na\r\n", "*2\r\n$4\r\nECHO\r\n$1\rxa\r\n", "*2\r\n$4\r\nECHO\r\n$10\rx0123456789\r\n",
		"*2\r\n$4\r\nECHO\r\n$100\rx" + long + "\r\n", "*2\r\n$4\r\nECHO\r\n$100\r\n" + long + "x\r\n",
	} {
		lim := DefaultLimits()
		if n, _ := ParseBatch(make([]ParsedCommand, 4), make([][]byte, 0, 16), []byte(good+bad+good), &lim); n != 1 {
			t.Errorf("%q: the batch has %d commands, want only the one before it", bad, n)
		}
		_, _, ok, err := new(Parser).Next(nil, []byte(bad+good), &lim, true)
		if ok || err == nil || err.Error() != "Protocol error: invalid CRLF in request" {
			t.Errorf("%q: got %v, %v", bad, ok, err)
		}
	}
}
