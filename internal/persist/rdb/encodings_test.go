package rdb

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// encodings has a hand-built value of every type, with its expected content.
var encodings = []struct {
	version string
	typ     byte
	build   func(f *fileBuilder)
	want    []string
}{
	{"REDIS0001", 0, func(f *fileBuilder) { f.text("hello") }, []string{"hello"}},
	{"REDIS0001", 0, func(f *fileBuilder) { f.raw(0xC0, 0xFF) }, []string{"-1"}},
	{"REDIS0002", 0, func(f *fileBuilder) { f.raw(0xC1, 0x00, 0x80) }, []string{"-32768"}},
	{"REDIS0003", 0, func(f *fileBuilder) { f.raw(0xC2, 0xFF, 0xFF, 0xFF, 0x7F) }, []string{"2147483647"}},
	{"REDIS0010", 0, func(f *fileBuilder) { f.raw(0xC3, 5, 10).raw(0, 'a', 0xE0, 0, 0) }, []string{strings.Repeat("a", 10)}},
	{"REDIS0001", 1, func(f *fileBuilder) { f.len(2).text("b").raw(0xC0, 7) }, []string{"b", "7"}},
	{"REDIS0001", 2, func(f *fileBuilder) { f.len(2).text("b").text("a") }, []string{"a", "b"}},
	{"REDIS0001", 3, func(f *fileBuilder) {
		f.len(4).text("b").raw(3).raw([]byte("1.5")...).text("a").raw(254).text("c").raw(255).text("d").raw(4).raw([]byte("-1e3")...)
	}, []string{"a=+Inf", "b=1.5", "c=-Inf", "d=-1000"}},
	{"REDIS0001", 4, func(f *fileBuilder) { f.len(2).text("x").text("y").text("a").raw(0xC0, 1) }, []string{"a=1", "x=y"}},
	{"REDIS0008", 5, func(f *fileBuilder) { f.len(2).text("b").double(2.5).text("a").double(math.Inf(-1)) }, []string{"a=-Inf", "b=2.5"}},
	{"REDIS0008", 7, func(f *fileBuilder) {
		f.len(1<<10|1).len(moduleUint).len(7).len(moduleSint).len(1<<40).len(moduleString).text("s").len(moduleFloat).raw(1, 2, 3, 4).len(moduleDouble).double(1).len(moduleEOF)
	}, []string{"AAAAAAAAB"}},
	{"REDIS0001", 9, func(f *fileBuilder) { f.text("\x02\x01a\x02\x00bc\x03foo\x01\x02xzz\xff") }, []string{"a=bc", "foo=x"}},
	{"REDIS0001", 9, func(f *fileBuilder) {
		f.text("\xfe\x01a\xfe\x2c\x01\x00\x00\x00" + strings.Repeat("x", 300) + "\xff")
	}, []string{"a=" + strings.Repeat("x", 300)}},
	{"REDIS0002", 10, func(f *fileBuilder) {
		f.text(zip(zipText("a"), "\xc0\x00\x80", "\xd0\x00\x00\x00\x80", "\xe0\x00\x00\x00\x00\x00\x00\x00\x80", "\xf0\x00\x00\x80", "\xfe\xff", "\xf1", "\xfd",
			zipText(strings.Repeat("x", 300)), zipText(strings.Repeat("y", 20000)), zipText("z")))
	}, []string{"a", "-32768", "-2147483648", "-9223372036854775808", "-8388608", "-1", "0", "12", strings.Repeat("x", 300), strings.Repeat("y", 20000), "z"}},
	{"REDIS0002", 11, func(f *fileBuilder) { f.text(ints(2, -5, 3)) }, []string{"-5", "3"}},
	{"REDIS0002", 11, func(f *fileBuilder) { f.text(ints(8, math.MinInt64, 3)) }, []string{"-9223372036854775808", "3"}},
	{"REDIS0002", 12, func(f *fileBuilder) {
		f.text(zip(zipText("b"), "\xf3", zipText("a"), zipText("3.5"), zipText("c"), zipText("inf")))
	}, []string{"a=3.5", "b=2", "c=+Inf"}},
	{"REDIS0004", 13, func(f *fileBuilder) { f.text(zip(zipText("b"), "\xf3", zipText("a"), zipText("3.5"))) }, []string{"a=3.5", "b=2"}},
	{"REDIS0007", 14, func(f *fileBuilder) { f.len(3).text(zip(zipText("b"), "\xf3")).text(zip()).text(zip(zipText("c"))) }, []string{"b", "2", "c"}},
	{"REDIS0009", 15, func(f *fileBuilder) { streamValue(f, 1) }, streamWant(1)},
	{"REDIS0010", 16, func(f *fileBuilder) { f.text(pack("b", "2", "a", "x")) }, []string{"a=x", "b=2"}},
	{"REDIS0010", 17, func(f *fileBuilder) { f.text(pack("b", "2", "a", "2.5", "c", "inf")) }, []string{"a=2.5", "b=2", "c=+Inf"}},
	{"REDIS0010", 18, func(f *fileBuilder) { f.len(3).len(2).text(pack("b", "2")).len(1).text("plain").len(2).text(pack("c")) }, []string{"b", "2", "plain", "c"}},
	{"REDIS0010", 19, func(f *fileBuilder) { streamValue(f, 2) }, streamWant(2)},
	{"REDIS0011", 20, func(f *fileBuilder) { f.text(pack("b", "2", "a")) }, []string{"2", "a", "b"}},
	{"REDIS0011", 21, func(f *fileBuilder) { streamValue(f, 3) }, streamWant(3)},
	{"REDIS0013", 26, func(f *fileBuilder) { streamValue(f, 4) }, streamWant(4)},
	{"REDIS0014", 27, func(f *fileBuilder) { streamValue(f, 5) }, streamWant(5)},
	{"REDIS0012", 22, func(f *fileBuilder) { f.len(2).len(0).text("a").text("1").len(1000).text("b").text("2") }, []string{"a=1", "b=2@1000"}},
	{"REDIS0012", 23, func(f *fileBuilder) { f.text(pack("a", "1", "0", "b", "2", "1000")) }, []string{"a=1", "b=2@1000"}},
	{"REDIS0012", 24, func(f *fileBuilder) {
		f.u64(1000).len(3).len(0).text("a").text("1").len(1).text("b").text("2").len(6).text("c").text("3")
	}, []string{"a=1", "b=2@1000", "c=3@1005"}},
	{"REDIS0012", 25, func(f *fileBuilder) { f.u64(1000).text(pack("a", "1", "0", "b", "2", "1000")) }, []string{"a=1", "b=2@1000"}},
	{"REDIS0015", 29, func(f *fileBuilder) {
		f.len(1).len(2).text("a").text("bc").text(pack("7", "1", "x"))
	}, []string{"a=1", "bc=x"}},
	{"REDIS0015", 29, func(f *fileBuilder) { f.len(0).text(pack("a", "1")).text(pack("7", "1", "x")) }, []string{"1=x", "a=1"}},
	{"REDIS0015", 31, func(f *fileBuilder) { f.len(1).len(2).text("a").text("bc").text("1").text("x") }, []string{"a=1", "bc=x"}},
	{"REDIS0014", 28, func(f *fileBuilder) {
		f.len(5).len(1).len(9).len(1).len(arrayInteger).u64(1<<64 - 5).len(1 << 40).len(arrayFloat).double(0.5)
		f.len(3).len(arrayShort).text("x").len(4).len(arrayText).text("long text").len(5).len(arrayShort).text("")
	}, []string{"1099511627776: 0.5", "1: -5", "3: x", "4: long text", "5: ", "last 9"}},
	{"REDIS0014", 28, func(f *fileBuilder) { f.len(1).len(0).len(0).len(arrayShort).text("x") },
		[]string{"0: x", "last 18446744073709551615"}},
	{"REDIS0014", 34, func(f *fileBuilder) { f.u64(1000).text(pack("b", "1000", "a", "0")) }, []string{"a=", "b=@1000"}},
	{"REDIS0014", 35, func(f *fileBuilder) { f.u64(1000).len(2).len(6).text("b").len(0).text("a") }, []string{"a=", "b=@1005"}},
	// Output of the RoaringBitmap reference library.
	{"REDIS0017", 33, func(f *fileBuilder) { f.len(0).text(roaring("0000000000000000")) }, []string{""}},
	{"REDIS0017", 33, func(f *fileBuilder) {
		f.len(8193).text(roaring("0100000000000000000000003a30000002000000000002000100" +
			"0000180000001e0000000000070008000300"))
	}, []string{"\x81\x80" + strings.Repeat("\x00", 8190) + "\x10"}},
	{"REDIS0017", 33, func(f *fileBuilder) {
		f.len(26).text(roaring("0100000000000000000000003b300000010000bd0001000a00bd00"))
	}, []string{"\x00\x3f" + strings.Repeat("\xff", 23) + "\x00"}},
	{"REDIS0017", 33, func(f *fileBuilder) {
		f.len(3000).text(roaring("0100000000000000000000003a3000000100000000000f2710000000") +
			strings.Repeat("\x55", 2500) + strings.Repeat("\x00", 8192-2500))
	}, []string{strings.Repeat("\xaa", 2500) + strings.Repeat("\x00", 500)}},
	{"REDIS0017", 33, func(f *fileBuilder) {
		f.len(4*8192 + 5).text(roaring("0100000000000000000000003b3004001f00002400010024000200240003002400040024" +
			"002d00000033000000390000003f00000045000000010003002400010003002400010003002400010003002400010003002400"))
	}, []string{strings.Repeat("\x1f\xff\xff\xff\xff"+strings.Repeat("\x00", 8187), 4) + "\x1f\xff\xff\xff\xff"}},
	{"VALKEY080", 22, func(f *fileBuilder) { f.len(1).text("a").text("1").u64(math.MaxInt64) }, []string{"a=1@70368744177663"}},
	{"VALKEY080", 22, func(f *fileBuilder) { f.len(2).text("a").text("1").u64(math.MaxUint64).text("b").text("2").u64(1000) }, []string{"a=1", "b=2@1000"}},
	{"VALKEY080", 16, func(f *fileBuilder) { f.text(pack("b", "2", "a", "x")) }, []string{"a=x", "b=2"}},
}

// roaring decodes a bitmap given in hexadecimal.
func roaring(digits string) string {
	b, err := hex.DecodeString(digits)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// streamPack returns a listpack with two live entries and a deleted one.
func streamPack() string {
	return pack("2", "1", "1", "f", "0",
		"2", "0", "0", "v1", "4",
		"1", "1", "0", "2", "x", "y", "1", "2", "8",
		"2", "5", "1", "v2", "4")
}

func streamValue(f *fileBuilder, version int) {
	f.len(1).raw(16).id(100, 0).text(streamPack()).len(2).len(105).len(1)
	if version > 1 {
		f.len(100).len(0).len(101).len(0).len(3)
	}
	f.len(1).text("g").len(105).len(1)
	if version > 1 {
		f.len(3)
	}
	if version < 5 {
		f.len(1).id(100, 0).u64(1234).len(2)
	} else {
		f.len(2).id(100, 0).u64(1234).len(2).id(105, 1).u64(0).len(1)
	}
	f.len(1).text("c").u64(99)
	if version > 2 {
		f.u64(98)
	}
	f.len(1).id(100, 0)
	if version > 4 {
		f.len(1).id(105, 1)
	}
	if version > 3 {
		f.len(100).len(10).len(1).text("p").len(1).text("i").len(105).len(1).len(7).len(3)
	}
}

func streamWant(version int) []string {
	want := []string{
		"pack {100 0} [2 1 1 f 0 2 0 0 v1 4 1 1 0 2 x y 1 2 8 2 5 1 v2 4]",
		"info {Length:2 Last:{Ms:105 Seq:1} Old:false First:{Ms:100 Seq:0} MaxDeleted:{Ms:101 Seq:0} Added:3}",
		"group g {105 1} 3", "pending {100 0} 1234 2", "consumer c 99 99", "owned {100 0}",
	}
	switch version {
	case 1:
		want[1] = "info {Length:2 Last:{Ms:105 Seq:1} Old:true First:{Ms:0 Seq:0} MaxDeleted:{Ms:0 Seq:0} Added:0}"
		want[2] = "group g {105 1} 0"
	}
	if version > 2 {
		want[4] = "consumer c 99 98"
	}
	if version > 4 {
		want = append(slices.Insert(want, 4, "pending {105 1} 0 1"), "released {105 1}")
	}
	if version > 3 {
		want = append(want, "settings 100 10", "producer p i {105 1}", "produced 7 3")
	}
	return want
}

func TestEncodings(t *testing.T) {
	for i, c := range encodings {
		t.Run(fmt.Sprintf("%s-%d-%d", c.version, c.typ, i), func(t *testing.T) {
			f := newFile(c.version).key(c.typ, "k")
			c.build(f)
			f.key(0, "after").text("a string longer than what is held in one of the ways to read, so that it is streamed")
			keys, _ := readEveryWay(t, f.end())
			if got := fmt.Sprintf("%q", keys["0/k"].value); got != fmt.Sprintf("%q", c.want) {
				t.Errorf("got  %s\nwant %q", got, c.want)
			}
			if len(keys) != 2 {
				t.Errorf("unexpected number of keys: %d", len(keys))
			}
		})
	}
}

// TestTruncated truncates every encoding at every byte.
func TestTruncated(t *testing.T) {
	for _, c := range encodings {
		f := newFile(c.version).key(c.typ, "k")
		c.build(f)
		file := f.end()
		for n := range len(file) - 8 { // files before version 5 have no checksum
			if n > 500 && n%97 != 0 {
				continue // inside long strings
			}
			for _, hold := range []int{0, -1} {
				_, _, err := readAll(bytes.NewReader(file[:n]), ReadOptions{MaxBuffered: hold}, true)
				var e *Error
				if !errors.As(err, &e) {
					t.Fatalf("%s type %d cut at %d of %d: %v", c.version, c.typ, n, len(file), err)
				}
				if e.Offset > int64(n) {
					t.Fatalf("%s type %d cut at %d: error at offset %d: %v", c.version, c.typ, n, e.Offset, err)
				}
			}
		}
	}
}

func TestOpcodes(t *testing.T) {
	f := newFile("REDIS0012").raw(opAux).text("redis-ver").text("7.4.0").raw(opAux).text("n").raw(0xC0, 5)
	f.raw(opFunction).text("#!lua name=l\n...").raw(opFunctionOld).text("old").text("LUA").len(1).text("about").text("code")
	f.raw(opModuleAux).len(7).len(moduleUint).len(1).len(moduleString).text("data").len(moduleEOF)
	f.raw(opSelectDB).len(3).raw(opResizeDB).len(2).len(1).raw(opSlotInfo).len(5).len(2).len(1)
	f.raw(opExpireTimeMs).u64(1234567).raw(opIdle).len(77).key(0, "a").text("1")
	f.raw(opExpireTime).raw(10, 0, 0, 0).raw(opFreq, 200).key(0, "b").text("2").key(0, "c").text("3")
	keys, others := readEveryWay(t, f.end())
	want := "[0 redis-ver 7.4.0 0 n 5 4 n #!lua name=l\n... 4 n #!LUA name=old\ncode 5 0 0 0 1 3 0 0 2 3 2 1 3 3 2 1 7 3 2 1]"
	if got := fmt.Sprint(others); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	for name, want := range map[string][3]int64{"3/a": {1234567, 77, -1}, "3/b": {10000, -1, 200}, "3/c": {-1, -1, -1}} {
		r := keys[name].record
		if got := [3]int64{r.Expire, r.Idle, int64(r.Freq)}; got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

// TestTemplates checks that hashes can refer to earlier templates, and that more templates may be defined later.
func TestTemplates(t *testing.T) {
	f := newFile("REDIS0015").raw(opTemplate).len(5).len(2).text("a").text("bb")
	f.key(30, "pack").text(pack("5", "1", "x")).raw(opTemplate).len(1000).len(1).text("c")
	f.key(32, "each").len(5).text("2").text("y").key(32, "other").len(1000).text("z")
	keys, _ := readEveryWay(t, f.end())
	for name, want := range map[string]string{"0/pack": "[a=1 bb=x]", "0/each": "[a=2 bb=y]", "0/other": "[c=z]"} {
		if got := fmt.Sprint(keys[name].value); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
	for _, typ := range []byte{30, 32} {
		f := newFile("REDIS0015").raw(opTemplate).len(5).len(1).text("a").key(typ, "k")
		if typ == 30 {
			f.text(pack("6", "1"))
		} else {
			f.len(6).text("1")
		}
		if _, _, err := readAll(bytes.NewReader(f.end()), ReadOptions{}, true); !errors.Is(err, ReasonTemplate) {
			t.Errorf("type %d with an undefined template: got %v, want ReasonTemplate", typ, err)
		}
	}
}

// TestKeyMeta checks that unsupported key metadata from Redis 8.6 and 8.12 is skipped.
func TestKeyMeta(t *testing.T) {
	f := newFile("REDIS0017").raw(opNoEvict).raw(opKeyMeta).len(1).raw(1, 2, 3, 4).len(moduleUint).len(7).len(moduleEOF)
	f.key(0, "a").text("1").key(0, "b").text("2")
	if keys, _ := readEveryWay(t, f.end()); len(keys) != 2 {
		t.Errorf("unexpected number of keys: %d", len(keys))
	}
}

func TestValkeySlotImport(t *testing.T) {
	f := newFile("VALKEY080").raw(opSlotImport).text(strings.Repeat("n", 40)).len(2).len(0).len(5).len(7).len(9).key(0, "a").text("1")
	if keys, _ := readEveryWay(t, f.end()); len(keys) != 1 {
		t.Errorf("unexpected number of keys: %d", len(keys))
	}
}

// TestValkeyCommand reads the commands that a forkless Valkey save embeds for keys that it has already written.
func TestValkeyCommand(t *testing.T) {
	f := newFile("VALKEY081").key(0, "a").text("1").raw(opSelectDB).len(3).raw(opCommand)
	f.raw([]byte("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4\r\n\r\n\x00x\r\n")...).key(0, "b").text("2")
	r := NewReader(bytes.NewReader(f.end()), ReadOptions{})
	var got []string
	for rec, err := r.Next(); err != io.EOF; rec, err = r.Next() {
		if err != nil {
			t.Fatal(err)
		}
		if rec.Kind == RecordCommand {
			got = append(got, fmt.Sprintf("%d %q", rec.DB, rec.Args))
		}
	}
	if want := `[3 ["SET" "a" "\r\n\x00x"]]`; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
	for _, bad := range []string{
		"*0\r\n", "*1\n$1\r\na\r\n", "*1\r\n*1\r\na\r\n", "*1\r\n$1\r\nabc", "*-1\r\n", "*99999999999999999999999999",
	} {
		f := newFile("VALKEY081").raw(opCommand).raw([]byte(bad)...).key(0, "b").text("2")
		if _, err := skipAll(f.end()); !errors.Is(err, ReasonCommand) {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

// TestCompressed reads files that are compressed as a whole, and checks that corrupt ones are rejected.
func TestCompressed(t *testing.T) {
	f := newFile("VALKEY081")
	for i := range 1000 {
		f.key(0, fmt.Sprint(i)).text(strings.Repeat("value ", 100))
	}
	plain := f.end()
	var packed, zipped bytes.Buffer
	packed.WriteString(envelopeLZ4)
	zipped.WriteString(envelopeZstd)
	small := lz4.NewWriter(&packed)
	smaller, err := zstd.NewWriter(&zipped)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range []io.WriteCloser{small, smaller} {
		if _, err := w.Write(plain); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for name, file := range map[string][]byte{"lz4": packed.Bytes(), "zstd": zipped.Bytes()} {
		if keys, err := skipAll(file); keys != 1000 || err != nil {
			t.Errorf("%s: got %d keys, %v; want 1000, nil", name, keys, err)
		}
		if _, err := skipAll(file[:len(file)/2]); err == nil {
			t.Errorf("%s: reading a truncated file succeeded", name)
		}
		damaged := bytes.Clone(file)
		damaged[len(file)/2] ^= 1
		if _, err := skipAll(damaged); err == nil {
			t.Errorf("%s: reading a corrupt file succeeded", name)
		}
	}
	greedy := []byte(envelopeZstd + "\x28\xb5\x2f\xfd\x00\x98\x4b\x00\x00R") // requests a 512 MB window
	if _, err := skipAll(greedy); !errors.Is(err, zstd.ErrWindowSizeExceeded) {
		t.Errorf("oversized zstd window: got %v, want ErrWindowSizeExceeded", err)
	}
	if _, err := skipAll([]byte("VCS\x01\x03\x00\x01..")); !errors.Is(err, ReasonCompression) {
		t.Errorf("unknown compression method: got %v, want ReasonCompression", err)
	}
}

// TestUnsupportedTypes checks that the error names the unsupported type and the server that wrote the file.
func TestUnsupportedTypes(t *testing.T) {
	for want, f := range map[string]*fileBuilder{
		"Invalid object type: 23, a path hash of Valkey 9.2: the file was written by Valkey 9.2.1": newFile("VALKEY081").
			raw(opAux).text("valkey-ver").text("9.2.1").key(23, "k").len(1).text("p").len(1).text("f").text("v"),
		"Invalid object type: 36, a GCRA rate limiter of Redis 8.12": newFile("REDIS0017").key(36, "k").len(1),
		"Invalid object type: 99: the file was written by Redis 9.0.0": newFile("REDIS0017").
			raw(opAux).text("redis-ver").text("9.0.0").key(99, "k").len(1),
	} {
		if _, err := skipAll(f.end()); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// hugeLength adds the length of a string that exceeds any memory.
func hugeLength(f *fileBuilder) { f.raw(len64Bit, 0x7F, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF) }

// corruptions lists values that have one defect each.
var corruptions = []struct {
	typ    byte
	build  func(f *fileBuilder)
	reason Reason
}{
	{0, hugeLength, ReasonHugeLength},
	{0, func(f *fileBuilder) { f.raw(len32Bit, 0x7F, 0xFF, 0xFF, 0xFF).raw('a') }, ReasonEOF},
	{0, func(f *fileBuilder) { f.raw(0x82) }, ReasonLength},
	{0, func(f *fileBuilder) { f.raw(0xC4) }, ReasonStringEncoding},
	{0, func(f *fileBuilder) { f.raw(0xC3, 2, 0x80, 0x40, 0, 0, 0).raw(0, 'a') }, ReasonLZF},
	{0, func(f *fileBuilder) { f.raw(0xC3, 2, 2).raw(0, 'a') }, ReasonLZF},
	{1, func(f *fileBuilder) { f.len(1 << 33).text("a") }, ReasonEOF},
	{2, func(f *fileBuilder) { f.len(2).text("a").text("a") }, ReasonDuplicateMember},
	{3, func(f *fileBuilder) { f.len(1).text("a").raw(253) }, ReasonNaN},
	{3, func(f *fileBuilder) { f.len(1).text("a").raw(1, 'x') }, ReasonScore},
	{4, func(f *fileBuilder) { f.len(2).text("a").text("a").text("a").text("b") }, ReasonDuplicateField},
	{5, func(f *fileBuilder) { f.len(2).text("a").double(1).text("a").double(2) }, ReasonDuplicateZSetMember},
	{5, func(f *fileBuilder) { f.len(1).text("a").double(math.NaN()) }, ReasonNaN},
	{6, func(f *fileBuilder) { f.len(1) }, ReasonModulePreGA},
	{7, func(f *fileBuilder) { f.len(1).len(9) }, ReasonModuleOpcode},
	{9, func(f *fileBuilder) { f.text("\x01\x01a\x01\x00") }, ReasonZipmap},
	{9, func(f *fileBuilder) { f.text("\x01\x09a\x01\x00b\xff") }, ReasonZipmap},
	{9, func(f *fileBuilder) { f.text("\x02\x01a\x01\x00b\xff") }, ReasonZipmap},
	{9, func(f *fileBuilder) { f.text("\x01\x01a\xfe\x02\x00\x00\x00\x00bc\xff") }, ReasonZipmap},
	{9, func(f *fileBuilder) { f.text("\x02\x01a\x01\x00b\x01a\x01\x00b\xff") }, ReasonZipmapDuplicate},
	{10, func(f *fileBuilder) { f.text("short") }, ReasonListZiplist},
	{10, func(f *fileBuilder) { f.text(zip("\xff")) }, ReasonListZiplist},
	{11, func(f *fileBuilder) { f.text(ints(3, 1)) }, ReasonIntset},
	{11, func(f *fileBuilder) { f.text(ints(2, 2, 1)) }, ReasonIntset},
	{12, func(f *fileBuilder) { f.text(zip(zipText("a"), zipText("x"))) }, ReasonZSetZiplist},
	{12, func(f *fileBuilder) { f.text(zip(zipText("a"))) }, ReasonZSetZiplist},
	{13, func(f *fileBuilder) { f.text(zip(zipText("a"), "\xf1", zipText("a"), "\xf2")) }, ReasonHashZiplist},
	{14, func(f *fileBuilder) { f.len(1).text(zip(zipText("a"))[1:]) }, ReasonQuicklistZiplist},
	{16, func(f *fileBuilder) { f.text(pack("a", "1", "a", "2")) }, ReasonHashListpack},
	{16, func(f *fileBuilder) { f.text(pack("1", "1", "1", "2")) }, ReasonHashListpack},
	{16, func(f *fileBuilder) { f.text(pack("a", "1", "b")) }, ReasonHashListpack},
	{16, func(f *fileBuilder) { f.text(pack("a", "1") + "x") }, ReasonHashListpack},
	{17, func(f *fileBuilder) { f.text(pack("a", "nan")) }, ReasonZSetListpack},
	{17, func(f *fileBuilder) { f.text(pack("a", "1", "a", "2")) }, ReasonZSetListpack},
	{18, func(f *fileBuilder) { f.len(1).len(3).text("x") }, ReasonQuicklist},
	{18, func(f *fileBuilder) { f.len(1).len(2).text("") }, ReasonEmptyNode},
	{18, func(f *fileBuilder) { f.len(1).len(2).text(strings.Replace(pack("abc"), "\x83", "\x84", 1)) }, ReasonListpack},
	{33, func(f *fileBuilder) { f.len(1 << 40).text(roaring("0000000000000000")) }, ReasonBitmap},
	{33, func(f *fileBuilder) { f.len(1).text(roaring("000000000000000000")) }, ReasonBitmap},
	{33, func(f *fileBuilder) {
		f.len(9).text(roaring("0100000000000000010000003a3000000100000000000000100000000000"))
	}, ReasonBitmap},
	{33, func(f *fileBuilder) {
		f.len(23).text(roaring("0100000000000000000000003b300000010000bd0001000a00bd00"))
	}, ReasonBitmap},
	{33, func(f *fileBuilder) {
		f.len(26).text(roaring("0100000000000000000000003b300000010000bd0001000a00bd"))
	}, ReasonBitmap},
	{19, func(f *fileBuilder) { f.len(1).raw(15).id(1, 1) }, ReasonStreamIDSize},
	{19, func(f *fileBuilder) { f.len(1).raw(16).id(1, 1).text(pack("1")) }, ReasonStreamListpack},
	{19, func(f *fileBuilder) { f.len(1).raw(16).id(1, 1).text(pack()) }, ReasonStreamListpack},
	{19, func(f *fileBuilder) { f.len(2).raw(16).id(1, 1).text(streamPack()).raw(16).id(1, 1).text(streamPack()) }, ReasonStreamDuplicatePack},
	{15, func(f *fileBuilder) { f.len(0).len(1).len(0).len(0) }, ReasonStreamLength},
	{15, func(f *fileBuilder) {
		f.len(0).len(0).len(0).len(0).len(2).text("g").len(0).len(0).len(0).len(0).text("g").len(0).len(0)
	}, ReasonStreamDuplicateGroup},
	{15, func(f *fileBuilder) {
		f.len(0).len(0).len(0).len(0).len(1).text("g").len(0).len(0).len(2).id(1, 1).u64(0).len(0).id(1, 1).u64(0).len(0)
	}, ReasonStreamDuplicatePEL},
	{15, func(f *fileBuilder) {
		f.len(0).len(0).len(0).len(0).len(1).text("g").len(0).len(0).len(0).len(1).text("c").u64(0).len(1).id(1, 1)
	}, ReasonStreamNotPending},
	{15, func(f *fileBuilder) {
		f.len(0).len(0).len(0).len(0).len(1).text("g").len(0).len(0).len(0).len(2).text("c").u64(0).len(0).text("c")
	}, ReasonStreamDuplicateConsumer},
	{15, func(f *fileBuilder) {
		f.len(0).len(0).len(0).len(0).len(1).text("g").len(0).len(0).len(1).id(1, 1).u64(0).len(0).len(0)
	}, ReasonStreamNoOwner},
	{19, func(f *fileBuilder) { emptyStream(f, 1<<63).len(0) }, ReasonStreamAdded},
	{19, func(f *fileBuilder) { emptyStream(f, 0).len(1).text("g").len(0).len(0).len(1 << 63).len(0).len(0) }, ReasonStreamRead},
	{26, func(f *fileBuilder) { emptyStream(f, 0).len(0).len(0).len(1) }, ReasonStreamDuration},
	{26, func(f *fileBuilder) { emptyStream(f, 0).len(0).len(1).len(10001) }, ReasonStreamRecords},
	{27, func(f *fileBuilder) {
		emptyStream(f, 0).len(1).text("g").len(0).len(0).len(0).len(0).len(0).len(1).id(1, 1)
	}, ReasonStreamReleasedMissing},
	{27, func(f *fileBuilder) {
		emptyStream(f, 0).len(1).text("g").len(0).len(0).len(0).len(1).id(1, 1).u64(0).len(0)
		f.len(1).text("c").u64(0).u64(0).len(1).id(1, 1).len(1).id(1, 1)
	}, ReasonStreamReleasedOwned},
	{20, func(f *fileBuilder) { f.text(pack("a", "a")) }, ReasonSetListpack},
	{24, func(f *fileBuilder) { f.u64(1 << 60) }, ReasonFieldExpire},
	{24, func(f *fileBuilder) { f.u64(1 << 47).len(1).len(1 << 48).text("a").text("b") }, ReasonFieldExpire},
}

// emptyStream starts a stream with no entries and the given entries-added counter.
func emptyStream(f *fileBuilder, added uint64) *fileBuilder {
	return f.len(0).len(0).len(0).len(0).len(0).len(0).len(0).len(0).len(added)
}

// TestCorruptValues checks that every reading mode detects each defect and reports the right reason.
func TestCorruptValues(t *testing.T) {
	for i, c := range corruptions {
		f := newFile("REDIS0012").key(c.typ, "k")
		c.build(f)
		for _, hold := range []int{0, -1} {
			_, _, err := readAll(bytes.NewReader(f.b), ReadOptions{MaxBuffered: hold}, true)
			// Splitting may detect truncation before decoding detects the defect.
			if !errors.Is(err, c.reason) && (hold < 0 || !errors.Is(err, ReasonEOF)) {
				t.Errorf("case %d, hold %d: %v, want %v", i, hold, err, c.reason)
			}
		}
	}
}

// TestEmptyValues checks that a value without elements has its own error, after which reading continues.
func TestEmptyValues(t *testing.T) {
	f := newFile("REDIS0010")
	for typ, value := range map[byte]string{
		1: "\x00", 2: "\x00", 3: "\x00", 4: "\x00", 5: "\x00", 10: "\x0b" + zip(), 12: "\x0b" + zip(), 13: "\x0b" + zip(), 14: "\x00", 16: "\x07" + pack(), 17: "\x07" + pack(), 18: "\x01\x02\x07" + pack(),
	} {
		f.key(typ, fmt.Sprint("empty", typ)).raw([]byte(value)...)
	}
	keys, others := readEveryWay(t, f.key(0, "a").text("b").end())
	if len(keys) != 1 || strings.Count(fmt.Sprint(others), "empty empty") != 12 {
		t.Errorf("got %d keys and other records %q, want 1 key and 12 empty keys", len(keys), others)
	}
}

// TestUnordered checks that a sorted set with an unordered listpack is delivered member by member.
func TestUnordered(t *testing.T) {
	for value, blobs := range map[string]int{
		pack("a", "1", "b", "2"): 1, pack("b", "2", "a", "1"): 0, pack("b", "1", "a", "1"): 0, pack("a", "1", "b", "1"): 1, pack("", "1", "a", "1"): 1,
	} {
		f := newFile("REDIS0010").key(17, "k").text(value)
		keys, _, err := readAll(bytes.NewReader(f.end()), ReadOptions{}, false)
		if k := keys["0/k"]; err != nil || k.blobs != blobs || len(k.value) != 2 {
			t.Errorf("%q: %d blobs, %q, %v", value, k.blobs, k.value, err)
		}
	}
}

// TestRepairable checks that repairable defects are accepted in files, but rejected in payloads as in Redis.
// Real servers write a stream node without live entries, so a payload may have one too.
func TestRepairable(t *testing.T) {
	deleted := new(fileBuilder).len(1).raw(16).id(1, 1)
	deleted.text(pack("0", "1", "1", "f", "0", "3", "0", "0", "v", "4"))
	deleted.len(0).len(1).len(1).len(0).len(0).len(1).len(1).len(1).len(0)
	for name, c := range map[string]struct {
		typ    byte
		value  *fileBuilder
		reason error
	}{
		"times out of order":   {23, new(fileBuilder).text(pack("a", "1", "9", "b", "2", "5")), ReasonHashListpack},
		"the last expires":     {23, new(fileBuilder).text(pack("a", "1", "0", "b", "2", "5")), ReasonHashListpack},
		"only deleted entries": {19, deleted, nil},
	} {
		file := newFile("REDIS0012").key(c.typ, "k").raw(c.value.b...)
		if _, _, err := readAll(bytes.NewReader(file.end()), ReadOptions{}, true); err != nil {
			t.Errorf("%s in a file: %v", name, err)
		}
		var d Decoder
		err := d.Payload(append([]byte{c.typ}, c.value.b...), 12, newCollector(Type(c.typ).Kind()))
		if !errors.Is(err, c.reason) {
			t.Errorf("%s in a payload: %v, want %v", name, err, c.reason)
		}
	}
}

func TestHeaders(t *testing.T) {
	for _, c := range []struct {
		head   string
		reason Reason
	}{
		{"REDIS0001", 0}, {"REDIS0014", 0}, {"REDIS0018", ReasonVersion}, {"REDIS0000", ReasonVersion}, {"REDIS-001", ReasonVersion},
		{"REDIS0080", ReasonVersion}, {"VALKEY080", 0}, {"VALKEY082", ReasonVersion}, {"VALKEY011", ReasonVersion},
		{"REDIX0001", ReasonSignature}, {"REDIS", ReasonEOF}, {"REDIS   9", 0},
	} {
		_, err := NewReader(bytes.NewReader(newFile(c.head).end()), ReadOptions{}).Next()
		if c.head == "REDIS" {
			_, err = NewReader(strings.NewReader(c.head), ReadOptions{}).Next()
		}
		if (c.reason == 0 && err != nil) || (c.reason != 0 && !errors.Is(err, c.reason)) {
			t.Errorf("%s: %v, want reason %d", c.head, err, c.reason)
		}
	}
	for head, ok := range map[string]bool{
		"REDIS0018": true, "VALKEY082": true, "REDIS0000": false, "REDIS0080": false, "VALKEY011": false,
	} {
		_, err := NewReader(bytes.NewReader(newFile(head).end()), ReadOptions{AnyVersion: true}).Next()
		if (err == nil) != ok {
			t.Errorf("%s with AnyVersion: unexpected result %v", head, err)
		}
	}
}

// TestRest checks that the input after the end of the file remains readable.
func TestRest(t *testing.T) {
	r := NewReader(io.MultiReader(bytes.NewReader(newFile("REDIS0010").key(0, "k").text("v").end()), strings.NewReader("*1\r\n$4\r\nPING\r\n")), ReadOptions{})
	for {
		if _, err := r.Next(); err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	rest, err := io.ReadAll(r.Rest())
	if err != nil || string(rest) != "*1\r\n$4\r\nPING\r\n" {
		t.Errorf("Rest = %q, %v; want the PING command", rest, err)
	}
}
