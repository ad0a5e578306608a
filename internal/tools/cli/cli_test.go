package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/shell"
)

func TestNumbers(t *testing.T) {
	for text, want := range map[string]int{"": 0, "12": 12, " \t-7x": -7, "+3": 3, "x": 0, "-": 0, "99999999999999999999": -1,
		"4294967297": 1, "1.9": 1} {
		if got := atoi(text); got != want {
			t.Errorf("atoi(%q) = %d, want %d", text, got, want)
		}
	}
	if micros(math.Inf(1)) != math.MaxInt64 || micros(-1) != -1e6 {
		t.Error("micros is wrong for infinity or -1")
	}
	rapid.Check(t, func(t *rapid.T) {
		n, tail := rapid.Int64().Draw(t, "n"), rapid.StringMatching(`([^0-9].*)?`).Draw(t, "tail")
		if got, rest, inRange := scanInt(strconv.FormatInt(n, 10) + tail); got != n || rest != tail || !inRange {
			t.Errorf("%d%q: %d, %q, %v", n, tail, got, rest, inRange)
		}
	})
}

// replies generates replies of any shape.
func replies() *rapid.Generator[resp.Value] {
	return rapid.Custom(func(t *rapid.T) resp.Value { return reply(t, 3) })
}

func reply(t *rapid.T, depth int) resp.Value {
	kinds := []resp.Type{resp.TypeInt, resp.TypeBulk, resp.TypeStatus, resp.TypeNull, resp.TypeBool, resp.TypeArray, resp.TypeMap}
	v := resp.Value{Type: rapid.SampledFrom(kinds[:len(kinds)-2*min(1, max(0, 1-depth))]).Draw(t, "type")}
	switch v.Type {
	case resp.TypeInt:
		v.Int = int64(rapid.Int16().Draw(t, "int"))
	case resp.TypeBulk, resp.TypeStatus:
		v.Str = rapid.StringMatching(`[ -~\n\t]*`).Draw(t, "text")
	case resp.TypeNull:
		v.Null = true
	case resp.TypeBool:
		v.Int = int64(rapid.IntRange(0, 1).Draw(t, "bool"))
	case resp.TypeArray:
		for range rapid.IntRange(0, 12).Draw(t, "n") {
			v.Elems = append(v.Elems, reply(t, depth-1))
		}
	case resp.TypeMap:
		for i := range rapid.IntRange(0, 4).Draw(t, "n") {
			v.Elems = append(v.Elems, resp.Value{Type: resp.TypeBulk, Str: strconv.Itoa(i)}, reply(t, depth-1))
		}
	}
	return v
}

// plain returns the value that encoding/json should decode for a reply.
func plain(v resp.Value) any {
	switch {
	case v.Null:
		return nil
	case v.Type == resp.TypeInt:
		return float64(v.Int)
	case v.Type == resp.TypeBool:
		return v.Int == 1
	case v.Type == resp.TypeArray:
		list := []any{}
		for _, e := range v.Elems {
			list = append(list, plain(e))
		}
		return list
	case v.Type == resp.TypeMap:
		m := map[string]any{}
		for i := 0; i < len(v.Elems); i += 2 {
			m[v.Elems[i].Str] = plain(v.Elems[i+1])
		}
		return m
	}
	return v.Str
}

// TestJSONIsJSON checks that JSON output decodes back to the reply.
func TestJSONIsJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := replies().Draw(t, "reply")
		var got any
		text := appendJSON(nil, &v, false)
		if err := json.Unmarshal(text, &got); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		again, _ := json.Marshal(got)
		want, _ := json.Marshal(plain(v))
		if !bytes.Equal(again, want) {
			t.Errorf("%s reads as %s, want %s", text, again, want)
		}
	})
}

// FuzzFormats checks that every output format can handle any valid reply.
func FuzzFormats(f *testing.F) {
	f.Add([]byte("*2\r\n%1\r\n$1\r\nk\r\n~1\r\n:1\r\n=7\r\ntxt:a\nb\r\n"))
	f.Add([]byte(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n"))
	f.Add([]byte("%2\r\n*0\r\n_\r\n,inf\r\n(123456789012345678901234567890\r\n"))
	f.Add([]byte("|1\r\n+a\r\n+b\r\n!5\r\nERR x\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		v, err := resp.NewReader(bytes.NewReader(data)).Read()
		if err != nil {
			return
		}
		c := &CLI{opt: Options{ElementDelimiter: ",", ReplyDelimiter: ";"}}
		for c.output = Standard; c.output <= QuotedJSON; c.output++ {
			out := c.format(v, false)
			if c.output != Raw && !bytes.HasSuffix(out, []byte("\n")) {
				t.Errorf("%q does not end in a newline", out)
			}
		}
		if isInvalidation(v) {
			appendInvalidation(nil, v)
		}
		shell.NewHelp(v)
	})
}

// FuzzOptions checks that any command line yields either options or an error.
func FuzzOptions(f *testing.F) {
	f.Add("-u redis://u%41:p@h:1/2 -n 5 --json get k")
	f.Add("--quoted-pattern \"x -r -1 -i 0.5")
	f.Fuzz(func(t *testing.T, line string) {
		o, rest, err := parseOptions(append([]string{"redis-cli"}, strings.Fields(line)...), false, io.Discard)
		if err == nil && len(rest) > 0 && len(rest[0]) > 0 && rest[0][0] == '-' {
			t.Errorf("option %q was parsed as a command", rest[0])
		}
		if o.RESP2 && o.RESP3 == 1 && err == nil {
			t.Error("-2 and -3 were accepted together, want an error")
		}
	})
}

// TestReceive checks that a snapshot is received completely and without its EOF mark, for any read size.
func TestReceive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mark := []byte(strings.Repeat("m", eofMarkLen-1) + "!")
		// The data resembles the mark.
		data := []byte(rapid.StringMatching(`[m!]{0,200}`).Draw(t, "data"))
		if bytes.Contains(append(slices.Clone(data), mark[:eofMarkLen-1]...), mark) {
			t.Skip("the mark is in the data")
		}
		for _, s := range []snapshot{{size: -1, mark: mark}, {size: int64(len(data))}} {
			stream := append(slices.Clone(data), s.mark...)
			var got bytes.Buffer
			n, err := s.receive(iotest.OneByteReader(bytes.NewReader(stream)), &got, func(int64) {})
			if err != nil || n != int64(len(data)) || !bytes.Equal(got.Bytes(), data) {
				t.Fatalf("%q, %d, %v instead of %q", got.Bytes(), n, err, data)
			}
			if len(stream) > 0 {
				if _, err := s.receive(bytes.NewReader(stream[:len(stream)-1]), io.Discard, func(int64) {}); err == nil {
					t.Fatal("receiving a truncated snapshot succeeded, want an error")
				}
			}
		}
	})
}

// TestHotPool checks that the pool holds the same counts as a full sort would.
func TestHotPool(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		counts := rapid.SliceOf(rapid.Int64Range(0, 255)).Draw(t, "counts")
		var pool hotPool
		for i, n := range counts {
			pool.tryInsert(strconv.Itoa(i), n)
		}
		var got []int64
		for _, e := range pool {
			if e.count > 0 {
				got = append(got, e.count)
			}
		}
		slices.Sort(counts)
		counts = slices.DeleteFunc(counts, func(n int64) bool { return n == 0 })
		if want := counts[max(0, len(counts)-len(pool)):]; !slices.Equal(got, want) {
			t.Errorf("%d, want %d", got, want)
		}
	})
}

// TestPowerLaw checks that 20% of the keys get about 80% of the requests.
func TestPowerLaw(t *testing.T) {
	rng, few := rand.New(rand.NewPCG(1, 2)), 0
	for range 10_000 {
		n := powerLaw(rng.Float64(), 1, 1000, 6.2)
		if n < 1 || n > 1000 {
			t.Fatal(n)
		}
		if n <= 200 {
			few++
		}
	}
	if few < 7500 || few > 8500 {
		t.Errorf("got %d of 10000 draws among the most frequent keys, want about 8000", few)
	}
}

func TestSensitiveCommands(t *testing.T) {
	for line, want := range map[string]bool{
		"auth x": true, "AUTH u x": true, "acl setuser a >x": true, "acl list": false, "config set requirepass x": true,
		"config set maxmemory 1 masterauth x": true, "config set maxmemory 1": false, "config get requirepass": false,
		"config set raft-join-token x": true, "acl dryrun u auth x": true, "sentinel set m auth-pass x": true, "": false,
		"hello 3 auth u p": true, "hello 3 setname auth": false, "hello 3": false, "get auth": false,
		"migrate h 1 k 0 5 auth p": true, "migrate h 1 '' 0 5 copy auth2 u p keys a": true, "migrate h 1 '' 0 5 keys auth": false,
	} {
		if got := isSensitive(strings.Fields(line)); got != want {
			t.Errorf("%s: %v", line, got)
		}
	}
}

// TestHelpWithoutServer checks that the built-in help table is used when there is no server.
func TestHelpWithoutServer(t *testing.T) {
	c := &CLI{out: bufio.NewWriter(io.Discard), help: shell.BuiltinHelp(), hints: true}
	for line, want := range map[string]string{
		"get":        " key",
		"get ":       "key",
		"get k":      " ",
		"config set": " parameter value [parameter value ...]",
		"set k": " value [NX|XX|IFEQ ifeq-value|IFNE ifne-value|IFDEQ ifdeq-digest|IFDNE ifdne-digest] [GET] " +
			"[EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL]",
		"nosuch":       "",
		"":             "",
		"get \"":       "",
		"object freq ": "key",
	} {
		got := c.hint(line)
		if strings.TrimRight(got, " ") != strings.TrimRight(want, " ") {
			t.Errorf("hint of %q is %q, want %q", line, got, want)
		}
	}
	for line, want := range map[string]string{"hge": "HGET", "config g": "CONFIG GET", "help @hyp": "help @hyperloglog", "set k v ke": "set k v KEEPTTL"} {
		if got := c.completions(line); !slices.Contains(got, want) {
			t.Errorf("completions of %q are %q, want %q", line, got, want)
		}
	}
	if got := c.completions("nosuch x"); got != nil {
		t.Errorf("got completions %q for an unknown command, want none", got)
	}
}

func TestNoColor(t *testing.T) {
	for setting, want := range map[string]string{"": "\x1b[1mGET\x1b[0m \x1b[90mkey\x1b[0m\r\n", "1": "  GET key\r\n"} {
		t.Setenv("NO_COLOR", setting)
		var out bytes.Buffer
		c := &CLI{out: bufio.NewWriter(&out), help: ownHelp()}
		c.printHelp([]string{"get"})
		c.out.Flush()
		if got := out.String(); !strings.Contains(got, want) {
			t.Errorf("NO_COLOR=%s: %q", setting, got)
		}
	}
}

// TestURI checks URI parsing, including that an empty user or password clears an earlier option.
func TestURI(t *testing.T) {
	before := Options{Host: "h", Port: 1, User: "u", HasUser: true, Pass: "p", HasPass: true}
	for uri, want := range map[string]Options{
		"redis://":               before,
		"redis://:new@x":         {Host: "x", Port: 1, Pass: "new", HasPass: true},
		"redis://@x:2":           {Host: "x", Port: 2, User: "u", HasUser: true},
		"redis://a:@[::1]:2/3":   {Host: "::1", Port: 2, DB: 3, User: "a", HasUser: true},
		"valkey://a:b@[fe80::1]": {Host: "fe80::1", Port: 1, User: "a", HasUser: true, Pass: "b", HasPass: true},
	} {
		got := before
		if err := got.parseURI(uri); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v, want %+v", uri, got, err, want)
		}
	}
}
