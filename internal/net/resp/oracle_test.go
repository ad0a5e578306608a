package resp

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// oracle exchanges raw bytes with a real Redis server.
type oracle struct {
	t      *testing.T
	server *oracletest.Server
	socket string
}

func startOracle(t *testing.T, args ...string) *oracle {
	server := oracletest.Start(t, args...)
	return &oracle{t, server, server.Do("CONFIG", "GET", "unixsocket").Elems[1].Text}
}

// raw sends a request on a new connection and returns all output until Redis closes it. Redis may drop unwritten
// replies when it reads the end of the stream.
func (o *oracle) raw(request []byte) string {
	o.t.Helper()
	return o.exchange(request, true)
}

// replies is like raw for complete commands. It appends QUIT, so that Redis writes all replies before it closes.
func (o *oracle) replies(commands []byte) string {
	o.t.Helper()
	return o.exchange(AppendCommand(commands, "QUIT"), false)
}

func (o *oracle) exchange(request []byte, end bool) string {
	o.t.Helper()
	conn, err := net.Dial("unix", o.socket)
	if err != nil {
		o.t.Fatal(err)
	}
	defer conn.Close()
	// Redis may close before it has read everything. Ignore I/O errors and keep the output so far.
	conn.Write(request)
	if end {
		conn.(*net.UnixConn).CloseWrite()
	}
	reply, _ := io.ReadAll(conn)
	return string(reply)
}

// expectedReply returns Redis's reply to a request, assuming that Redis parses it as Parser does. The commands must be
// unknown to Redis, so that its error echoes the arguments.
func expectedReply(request []byte, authenticated bool) string {
	lim := DefaultLimits()
	w := Writer{Proto: 2}
	var p commandReader
	for {
		n, ok, err := p.Next(request, &lim, authenticated)
		switch {
		case err != nil:
			w.Error("ERR " + err.Error())
			return string(w.Buf)
		case !ok:
			return string(w.Buf)
		}
		request = request[n:]
		switch {
		case len(p.Args) == 0:
		case !authenticated:
			w.Error("NOAUTH Authentication required.")
		default:
			w.Error(unknownCommand(p.Args))
		}
	}
}

// unknownCommand builds Redis's error text for an unknown command, with the first arguments as C's printf formats them.
func unknownCommand(args [][]byte) string {
	show := func(b []byte, maxLen int) []byte {
		b, _, _ = bytes.Cut(b, []byte{0})
		return b[:min(len(b), maxLen)]
	}
	var rest strings.Builder
	for _, arg := range args[1:] {
		if rest.Len() >= 128 {
			break
		}
		fmt.Fprintf(&rest, "'%s' ", show(arg, 128-rest.Len()))
	}
	return fmt.Sprintf("ERR unknown command '%s', with args beginning with: %s", show(args[0], 128), &rest)
}

func TestOracleProtocolErrors(t *testing.T) {
	redis := startOracle(t)
	compare := func(name, in string, authenticated bool) {
		t.Helper()
		if got, want := redis.raw([]byte(in)), expectedReply([]byte(in), authenticated); got != want {
			t.Errorf("%s: redis replies %.200q, we would %.200q", name, got, want)
		}
	}
	for _, test := range protocolErrors {
		if !test.unauth {
			compare(test.name, test.in, true)
			compare(test.name+", less a byte", test.in[:len(test.in)-1], true)
		}
	}
	redis.server.Do("CONFIG", "SET", "requirepass", "secret")
	for _, test := range protocolErrors {
		compare(test.name+" without authentication", test.in, false)
	}
}

// TestOracleRandomRequests sends corrupted requests.
func TestOracleRandomRequests(t *testing.T) {
	redis := startOracle(t)
	for seed := range campaign.Seeds(t, 15_000) {
		rng := rand.New(rand.NewPCG(seed, 2))
		// Ensure that the command is unknown.
		request := append([]byte("no_such "), randomRequests(rng)...)
		if rng.IntN(2) == 0 {
			request = request[len("no_such "):]
		}
		want := expectedReply(request, true)
		if strings.Contains(want, errCRLF.Text) { // Redis does not check; see TestWrongLength
			continue
		}
		if got := redis.raw(request); got != want {
			t.Fatalf("seed %d: %q: redis replies %q, we would %q", seed, request, got, want)
		}
	}
}

// TestOracleReplies compares every reply type with the output of DEBUG PROTOCOL, byte for byte, and parses it back.
func TestOracleReplies(t *testing.T) {
	redis := startOracle(t, "--enable-debug-command", "yes")
	ints := func(w *Writer) {
		for j := range int64(3) {
			w.Int(j)
		}
	}
	replies := map[string]func(w *Writer){
		"string":   func(w *Writer) { w.BulkString("Hello World") },
		"integer":  func(w *Writer) { w.Int(12345) },
		"double":   func(w *Writer) { w.Double(3.141) },
		"bignum":   func(w *Writer) { w.BigNumber("1234567999999999999999999999999999999") },
		"null":     func(w *Writer) { w.Null() },
		"array":    func(w *Writer) { w.Array(3); ints(w) },
		"set":      func(w *Writer) { w.Set(3); ints(w) },
		"true":     func(w *Writer) { w.Bool(true) },
		"false":    func(w *Writer) { w.Bool(false) },
		"verbatim": func(w *Writer) { w.Verbatim("txt", []byte("This is a verbatim\nstring")) },
		"map": func(w *Writer) {
			mark := w.Mark()
			for j := range int64(3) {
				w.Int(j)
				w.Bool(j == 1)
			}
			w.SetMap(mark, 3)
		},
		"attrib": func(w *Writer) {
			if w.Proto == 3 {
				w.Attr(1)
				w.BulkString("key-popularity")
				w.Array(2)
				w.BulkString("key:123")
				w.Int(90)
			}
			w.BulkString("Some real reply following the attribute")
		},
		"push": func(w *Writer) {
			if w.Proto == 2 {
				w.Error("ERR RESP2 is not supported by this command")
				return
			}
			w.BulkString("Some real reply following the push reply")
			w.Push(2)
			w.BulkString("server-cpu-usage")
			w.Int(42)
		},
	}
	for proto := 2; proto <= 3; proto++ {
		hello := AppendCommand(nil, "HELLO", strconv.Itoa(proto))
		for name, write := range replies {
			w := Writer{Proto: proto}
			write(&w)
			got := redis.raw(AppendCommand(hello, "DEBUG", "PROTOCOL", name))
			if !strings.HasSuffix(got, string(w.Buf)) {
				t.Errorf("RESP%d %s: redis replies %q, we %q", proto, name, got, w.Buf)
			}
			reader := NewReader(strings.NewReader(got))
			for {
				v, err := reader.Read()
				if err == io.EOF {
					break
				}
				if err != nil {
					t.Fatalf("RESP%d %s: cannot read %q: %v, %v", proto, name, got, v, err)
				}
			}
		}
	}
	script := AppendCommand(nil, "EVAL", `return redis.error_reply('FOO a\r\nb\r\n')`, "0")
	w := Writer{Proto: 2}
	w.Error("FOO a\r\nb\r\n")
	if got := redis.raw(script); got != string(w.Buf) {
		t.Errorf("error on two lines: redis replies %q, we %q", got, w.Buf)
	}
}

// TestOracleDoubles compares the formatting of random doubles, which are sent to Redis in hexadecimal.
func TestOracleDoubles(t *testing.T) {
	redis := startOracle(t, "--zset-max-listpack-entries", "0") // a listpack loses the sign of -0
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+3, 0))
	numbers := []float64{0, math.Copysign(0, -1), 0.1, 123456.789, 1e15, 1e16, 1e17, -1e17, 99999999999999999,
		1 << 53, 1e-4, 1e-5, math.MaxFloat64, math.SmallestNonzeroFloat64, math.Inf(1), math.Inf(-1)}
	for range 1000 {
		if f := math.Float64frombits(rng.Uint64()); f == f {
			numbers = append(numbers, f)
		}
		numbers = append(numbers, math.Round(rng.NormFloat64()*1e6)/1e3)
		numbers = append(numbers, float64(rng.Int64N(1<<60)>>rng.IntN(60)))
	}
	for proto := 2; proto <= 3; proto++ {
		request := AppendCommand(nil, "HELLO", strconv.Itoa(proto))
		request = AppendCommand(request, "FLUSHALL")
		w := Writer{Proto: proto}
		for i, f := range numbers {
			member := strconv.Itoa(i)
			request = AppendCommand(request, "ZADD", "z", strconv.FormatFloat(f, 'x', -1, 64), member)
			request = AppendCommand(request, "ZSCORE", "z", member)
			w.Double(f)
		}
		reader := NewReader(strings.NewReader(redis.replies(request)))
		ours := NewReader(bytes.NewReader(w.Buf))
		reader.Read() // HELLO
		reader.Read() // FLUSHALL
		for _, f := range numbers {
			reader.Read() // ZADD
			got, err := reader.Read()
			want, _ := ours.Read()
			if err != nil || got.String() != want.String() {
				t.Errorf("RESP%d %x: redis replies %v %v, we %v", proto, f, got, err, want)
			}
		}
	}
}
