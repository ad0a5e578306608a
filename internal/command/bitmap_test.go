package command

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func TestBitmaps(t *testing.T) {
	session(newRunner(t),
		"SETBIT b 7 1", ":0|", "SETBIT b 7 1", ":1|", "SETBIT b 100 0", ":0|", "STRLEN b", ":13|", "GETBIT b 7", ":1|",
		"GETBIT b 1000", ":0|", "GETBIT none 5", ":0|", "SET n 1", "+OK|", "GETBIT n 2", ":1|",
		"SETBIT b -1 1", "-"+errBitOffset+"|", "SETBIT b 1 2", "-"+errBit+"|",
		"SET f foobar", "+OK|", "BITCOUNT f", ":26|", "BITCOUNT f 0 0", ":4|", "BITCOUNT f 5 30 BIT", ":17|",
		"BITCOUNT f -6 -7 x", "-ERR syntax error|", "BITCOUNT f 0 1 x", "-ERR syntax error|",
		"BITCOUNT f 0", "-ERR syntax error|",
		"BITCOUNT none 0", "-ERR syntax error|", "BITCOUNT f 9223372036854775807 -1", ":0|",
		"BITPOS none 1", ":-1|", "BITPOS none 0 x y z", "-ERR value is not an integer or out of range|",
		"BITPOS f 2", "-ERR The bit argument must be 1 or 0.|",
		"BITFIELD full SET i16 0 -1", "*1|:0|", "BITPOS full 0", ":16|", "BITPOS full 0 0 -1", ":-1|", "BITPOS full 0 2", ":-1|",
		"BITPOS full 1 3 9 BIT", ":3|", "BITPOS full 1 -1 0 BIT", ":-1|", "BITPOS full 1 0 1 x", "-ERR syntax error|",
		"BITOP not x a b", "-ERR BITOP NOT must be called with a single source key.|", "BITOP nor x a", "-ERR syntax error|",
		"BITOP AND f f n", ":6|", "GET f", "$6| \x00\x00\x00\x00\x00|", "BITOP XOR f none", ":0|", "GET f", "$-1|",
		"SET old abc EX 10", "+OK|", "SET s xyz", "+OK|", "BITOP OR old s", ":3|", "GETEX old PERSIST", "$3|xyz|",
	)
}

func TestBitrangeintarray(t *testing.T) {
	r := newRunner(t)
	session(r,
		"SETBIT b 1 1", ":0|", "SETBIT b 7 1", ":0|", "SETBIT b 9 1", ":0|", "SETBIT b 30 1", ":0|",
		"BITRANGEINTARRAY b 0 -1", "*4|:1|:7|:9|:30|", "BITRANGEINTARRAY b 1 -1 BYTE", "*2|:9|:30|",
		"BITRANGEINTARRAY b 5 10 BIT", "*2|:7|:9|", "BITRANGEINTARRAY b -1 -1 ZEROS BIT", "*1|:31|",
		"BITRANGEINTARRAY b 28 100 BIT ZEROS", "*3|:28|:29|:31|", "BITRANGEINTARRAY b 0 -1 BIT LIMIT 1", "*1|:1|",
		"BITRANGEINTARRAY b 0 -1 LIMIT 1", "*2|:1|:7|", "BITRANGEINTARRAY b 1 -1 LIMIT 1", "*1|:9|",
		"BITRANGEINTARRAY b 0 -1 LIMIT 0", "*0|", "BITRANGEINTARRAY b 0 -1 LIMIT 5 LIMIT 3 BYTE BIT", "*3|:1|:7|:9|",
		"BITRANGEINTARRAY b 3 2", "*0|", "BITRANGEINTARRAY b 50 60", "*0|", "BITRANGEINTARRAY none 0 -1 ZEROS", "*0|",
		"SET n 1", "+OK|", "BITRANGEINTARRAY n 0 -1", "*3|:2|:3|:7|",
		"BITRANGEINTARRAY none 0 x", "-"+ErrNotInteger+"|",
		"BITRANGEINTARRAY none 0 -1 LIMIT -1", "-"+ErrNotPositive+"|",
		"BITRANGEINTARRAY none 0 -1 LIMIT", "-"+ErrSyntax+"|", "BITRANGEINTARRAY none 0 -1 x", "-"+ErrSyntax+"|",
	)
}

func TestBitfields(t *testing.T) {
	session(newRunner(t),
		"BITFIELD k", "*0|", "BITFIELD k GET u8 0", "*1|:0|", "STRLEN k", ":0|",
		"BITFIELD k SET u8 #1 200 GET i8 8 INCRBY u8 8 100", "*3|:0|:-56|:44|",
		"BITFIELD k OVERFLOW SAT INCRBY u8 8 300 OVERFLOW FAIL INCRBY u8 8 1 GET u8 8", "*3|:255|$-1|:255|",
		"BITFIELD k OVERFLOW SAT SET i8 0 -9223372036854775808", "*1|:0|", "BITFIELD_RO k GET i8 0", "*1|:127|",
		"BITFIELD k SET i64 0 -9223372036854775808", "*1|:9223090561878065152|",
		"BITFIELD k OVERFLOW SAT INCRBY i64 0 -1 INCRBY i64 0 1", "*2|:-9223372036854775808|:-9223372036854775807|",
		"BITFIELD k GET u64 0", "-"+errFieldType+"|", "BITFIELD k GET u8 #-1", "-"+errBitOffset+"|",
		"BITFIELD k OVERFLOW x", "-ERR Invalid OVERFLOW type specified|", "BITFIELD k GET u8", "-ERR syntax error|",
		"BITFIELD_RO k SET u8 0 1", "-ERR BITFIELD_RO only supports the GET subcommand|",
		"BITFIELD new OVERFLOW FAIL INCRBY u8 0 300", "*1|$-1|", "STRLEN new", ":1|",
	)
}

// TestBitfieldAlignments stores and loads fields of every width at every alignment and compares all bits with a
// reference.
func TestBitfieldAlignments(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+3, 4))
	b := make([]byte, 24)
	var bits [24 * 8]byte
	for width := uint(1); width <= 64; width++ {
		for range 200 {
			f := bitField{offset: rng.Int64N(int64(len(bits) - int(width) + 1)), width: width, signed: width == 64 || rng.IntN(2) == 0}
			v := f.wrap(int64(rng.Uint64()))
			f.store(b, v)
			for i := range int64(width) {
				bits[f.offset+i] = byte(v >> (int64(width) - 1 - i) & 1)
			}
			if got := f.load(b); got != v {
				t.Fatalf("%+v: loaded %d, stored %d", f, got, v)
			}
			for i, want := range bits {
				if got := b[i/8] >> (7 - i%8) & 1; got != want {
					t.Fatalf("%+v: bit %d is %d after storing %d", f, i, got, v)
				}
			}
		}
	}
}

// TestBitfieldOverflow compares INCRBY with exact arithmetic.
func TestBitfieldOverflow(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+5, 6))
	for range 50_000 {
		width := uint(1 + rng.IntN(64))
		op := fieldOp{verb: fieldIncrby, bitField: bitField{width: width, signed: width == 64 || rng.IntN(2) == 0}}
		old := op.wrap(int64(rng.Uint64()))
		op.operand = int64(rng.Uint64()) >> rng.IntN(64)
		low, high := op.limits()
		sum := new(big.Int).Add(big.NewInt(old), big.NewInt(op.operand))
		over, under := sum.Cmp(big.NewInt(high)) > 0, sum.Cmp(big.NewInt(low)) < 0
		for mode, want := range map[fieldOverflow]int64{overflowSat: old + op.operand, overflowWrap: op.wrap(old + op.operand)} {
			if mode == overflowSat && over {
				want = high
			} else if mode == overflowSat && under {
				want = low
			}
			op.overflow = mode
			if got, ok := op.result(old); !ok || got != want {
				t.Fatalf("%+v on %d: got %d, %v, want %d", op, old, got, ok, want)
			}
		}
		op.overflow = overflowFail
		if _, ok := op.result(old); ok == (over || under) {
			t.Fatalf("%+v on %d: stored %v, but over %v, under %v", op, old, ok, over, under)
		}
	}
}

// TestBitRanges compares BITCOUNT and BITPOS with a bit-by-bit scan.
func TestBitRanges(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+7, 8))
	for range 20_000 {
		b := bytes.Repeat([]byte{byte(rng.IntN(2)) * 0xFF}, 1+rng.IntN(1+rng.IntN(5*len(clearBlock))))
		for range rng.IntN(3) {
			b[rng.IntN(len(b))] ^= 1 << rng.IntN(8)
		}
		from := rng.Int64N(int64(len(b)) * 8)
		to := from + rng.Int64N(int64(len(b))*8-from)
		one := rng.IntN(2) == 0
		ones, pos := int64(0), int64(-1)
		for i := to; i >= from; i-- {
			bit := b[i/8]>>(7-i%8)&1 == 1
			if bit {
				ones++
			}
			if bit == one {
				pos = i
			}
		}
		if got := onesBetween(b, from, to, true); got != ones {
			t.Fatalf("%x: %d ones in %d..%d, want %d", b, got, from, to, ones)
		}
		if got := findBit(b, from, to, one); got != pos {
			t.Fatalf("%x: first %v in %d..%d is %d, want %d", b, one, from, to, got, pos)
		}
	}
}

// TestBitopModel compares BITOP with a byte-by-byte loop, including when the destination is also a source.
func TestBitopModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+9, 10))
	r := newRunner(t)
	for range 300 {
		model := map[string][]byte{}
		for _, k := range []string{"a", "b", "c"} {
			v := make([]byte, rng.IntN(1<<rng.IntN(17)))
			for i := range v {
				v[i] = byte(rng.Uint32())
			}
			model[k] = v
			r.do("SET", k, string(v))
		}
		op := []string{"AND", "OR", "XOR", "NOT"}[rng.IntN(4)]
		line := []string{"BITOP", op, []string{"a", "d"}[rng.IntN(2)], "a", "b", "none", "c"}[:4+rng.IntN(4)]
		if op == "NOT" {
			line = line[:4]
		}
		want := bitopModel(op, line[3:], model)
		if got := r.do(line...); got != ":"+string(intText(int64(len(want))))+"\r\n" {
			t.Fatalf("%q: reply %q for %d bytes", line, got, len(want))
		}
		if got := r.do("GETRANGE", line[2], "0", "-1"); got != wireBulk(string(want)) {
			t.Fatalf("%q: wrong result of %d bytes", line, len(want))
		}
	}
}

func bitopModel(op string, keys []string, values map[string][]byte) []byte {
	n := 0
	for _, k := range keys {
		n = max(n, len(values[k]))
	}
	out := make([]byte, n)
	for i := range out {
		for j, k := range keys {
			x := byte(0)
			if i < len(values[k]) {
				x = values[k][i]
			}
			switch {
			case op == "NOT":
				out[i] = ^x
			case j == 0:
				out[i] = x
			case op == "AND":
				out[i] &= x
			case op == "OR":
				out[i] |= x
			default:
				out[i] ^= x
			}
		}
	}
	return out
}

// BenchmarkFindBit searches for a bit behind gaps of various lengths.
func BenchmarkFindBit(b *testing.B) {
	for _, gap := range []int64{4, 100, 400, 5000, 2 << 20} {
		b.Run(fmt.Sprintf("gap=%d", gap), func(b *testing.B) {
			bitmap := bytes.Repeat([]byte{0}, 4<<20)
			bitmap[gap] = 0x80
			for b.Loop() {
				if findBit(bitmap, 0, int64(len(bitmap))*8-1, true) != gap*8 {
					b.Fatal("wrong position")
				}
			}
		})
	}
}
