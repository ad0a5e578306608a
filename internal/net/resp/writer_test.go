package resp

import (
	"math"
	"strings"
	"testing"
)

func TestWriter(t *testing.T) {
	for _, test := range []struct {
		name         string
		write        func(w *Writer)
		resp2, resp3 string // resp3 is empty if it equals resp2
	}{
		{"status", func(w *Writer) { w.Status("PONG") }, "+PONG\r\n", ""},
		{"status on two lines", func(w *Writer) { w.Status("a\r\nb") }, "+a  b\r\n", ""},
		{"ok", func(w *Writer) { w.OK() }, "+OK\r\n", ""},
		{"error", func(w *Writer) { w.Error("ERR no") }, "-ERR no\r\n", ""},
		{"error on two lines", func(w *Writer) { w.Error("ERR a\nb\r\n\r\n") }, "-ERR a b\r\n", ""},
		{"int", func(w *Writer) { w.Int(0); w.Int(-1); w.Int(1023); w.Int(1024) },
			":0\r\n:-1\r\n:1023\r\n:1024\r\n", ""},
		{"int range", func(w *Writer) { w.Int(math.MinInt64); w.Int(math.MaxInt64) },
			":-9223372036854775808\r\n:9223372036854775807\r\n", ""},
		{"bulk", func(w *Writer) { w.Bulk([]byte("a\r\nb")); w.Bulk(nil) }, "$4\r\na\r\nb\r\n$0\r\n\r\n", ""},
		{"bulk string", func(w *Writer) { w.BulkString("0123456789") }, "$10\r\n0123456789\r\n", ""},
		{"bulk int", func(w *Writer) { w.BulkInt(-42); w.BulkInt(math.MinInt64) },
			"$3\r\n-42\r\n$20\r\n-9223372036854775808\r\n", ""},
		{"null", func(w *Writer) { w.Null() }, "$-1\r\n", "_\r\n"},
		{"null array", func(w *Writer) { w.NullArray() }, "*-1\r\n", "_\r\n"},
		{"array", func(w *Writer) { w.Array(2) }, "*2\r\n", ""},
		{"map", func(w *Writer) { w.Map(2); w.Map(600) }, "*4\r\n*1200\r\n", "%2\r\n%600\r\n"},
		{"set", func(w *Writer) { w.Set(2) }, "*2\r\n", "~2\r\n"},
		{"push", func(w *Writer) { w.Push(3) }, "*3\r\n", ">3\r\n"},
		{"double", func(w *Writer) { w.Double(0.1) },
			"$3\r\n0.1\r\n", ",0.1\r\n"},
		{"infinity", func(w *Writer) { w.Double(math.Inf(1)); w.Double(math.Inf(-1)) },
			"$3\r\ninf\r\n$4\r\n-inf\r\n", ",inf\r\n,-inf\r\n"},
		{"nan", func(w *Writer) { w.Double(math.Copysign(math.NaN(), 1)) }, "$3\r\nnan\r\n", ",nan\r\n"},
		{"longest double", func(w *Writer) { w.Double(-1.2345678901234567e-308) },
			"$24\r\n-1.2345678901234567e-308\r\n", ",-1.2345678901234567e-308\r\n"},
		{"human double", func(w *Writer) { w.HumanDouble([]byte("13.5")) }, "$4\r\n13.5\r\n", ",13.5\r\n"},
		{"bool", func(w *Writer) { w.Bool(true); w.Bool(false) }, ":1\r\n:0\r\n", "#t\r\n#f\r\n"},
		{"big number", func(w *Writer) { w.BigNumber("-123") }, "$4\r\n-123\r\n", "(-123\r\n"},
		{"verbatim", func(w *Writer) { w.Verbatim("txt", []byte("a\nb")) },
			"$3\r\na\nb\r\n", "=7\r\ntxt:a\nb\r\n"},
		{"verbatim, appended", func(w *Writer) {
			w.Int(1)
			mark := w.Mark()
			w.Buf = append(w.Buf, "a\nb"...)
			w.SetVerbatim(mark, "txt")
		}, ":1\r\n$3\r\na\nb\r\n", ":1\r\n=7\r\ntxt:a\nb\r\n"},
		{"verbatim, short", func(w *Writer) { w.Verbatim("md", nil) }, "$0\r\n\r\n", "=4\r\nmd :\r\n"},
		{"verbatim, long", func(w *Writer) { w.Verbatim("html", nil) }, "$0\r\n\r\n", "=4\r\nhtm:\r\n"},
	} {
		for proto, want := range map[int]string{2: test.resp2, 3: test.resp3} {
			if want == "" {
				want = test.resp2
			}
			// Try every spare capacity, to catch bugs that a fresh buffer would hide.
			for spare := range 40 {
				w := Writer{Buf: append(make([]byte, 0, spare+3), "xyz"...), Proto: proto}
				test.write(&w)
				if got := string(w.Buf); got != "xyz"+want {
					t.Fatalf("%s, RESP%d: %q, want %q", test.name, proto, got, want)
				}
			}
		}
	}
}

func TestWriterAttr(t *testing.T) {
	w := Writer{Proto: 3}
	w.Attr(1)
	if string(w.Buf) != "|1\r\n" {
		t.Errorf("%q", w.Buf)
	}
	defer func() {
		if recover() == nil {
			t.Error("attributes in RESP2 did not panic")
		}
	}()
	w = Writer{Proto: 2}
	w.Attr(1)
}

// TestWriterMark nests an array in a map in a set, all with deferred headers, and with enough pairs to need a long
// header.
func TestWriterMark(t *testing.T) {
	for proto, want := range map[int]string{
		2: "+before\r\n*2\r\n*2000\r\n",
		3: "+before\r\n~2\r\n%1000\r\n",
	} {
		w := Writer{Proto: proto}
		w.Status("before")
		set := w.Mark()
		pairs := w.Mark()
		for range 1000 {
			w.Int(7)
			array := w.Mark()
			w.BulkString("x")
			w.SetArray(array, 1)
		}
		w.SetMap(pairs, 1000)
		w.Int(8)
		w.SetSet(set, 2)
		want += strings.Repeat(":7\r\n*1\r\n$1\r\nx\r\n", 1000) + ":8\r\n"
		if string(w.Buf) != want {
			t.Errorf("RESP%d: %.100q, want %.100q", proto, w.Buf, want)
		}
	}
}

func TestAppendCommand(t *testing.T) {
	const want = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$0\r\n\r\n"
	if got := AppendCommand(nil, "SET", "k", ""); string(got) != want {
		t.Errorf("%q", got)
	}
	if got := AppendCommandArgs(nil, [][]byte{[]byte("SET"), []byte("k"), nil}); string(got) != want {
		t.Errorf("%q", got)
	}
	if got := AppendBulkInt(AppendInt(nil, 5), 1234); string(got) != ":5\r\n$4\r\n1234\r\n" {
		t.Errorf("%q", got)
	}
}

func TestWriterAllocs(t *testing.T) {
	w := Writer{Buf: make([]byte, 0, 4096), Proto: 2}
	value := []byte("value")
	allocs := testing.AllocsPerRun(10, func() {
		w.Buf = w.Buf[:0]
		mark := w.Mark()
		w.OK()
		w.Error("ERR no")
		w.Int(math.MaxInt64)
		w.Bulk(value)
		w.BulkInt(math.MaxInt64)
		w.Double(0.1)
		w.Verbatim("txt", value)
		w.SetMap(mark, 3)
	})
	if allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
}
