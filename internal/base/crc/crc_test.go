package crc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"math/bits"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

const check = "123456789" // the standard check input of CRC catalogs

func TestCheckValues(t *testing.T) {
	if got := CRC64(0, []byte(check)); got != 0xe9c6d914c4b8d9ca {
		t.Errorf("CRC64 = %x", got)
	}
	if got := CRC16([]byte(check)); got != 0x31c3 {
		t.Errorf("CRC16 = %x", got)
	}
	if CRC64(0, nil) != 0 || CRC16(nil) != 0 {
		t.Error("checksum of empty input is not 0")
	}
}

// slow16 is the bitwise reference implementation.
func slow16(b []byte) (crc uint16) {
	for _, c := range b {
		crc ^= uint16(c) << 8
		for range 8 {
			top := crc >> 15
			crc <<= 1
			if top == 1 {
				crc ^= 0x1021
			}
		}
	}
	return crc
}

func FuzzCRC(f *testing.F) {
	table := crc64.MakeTable(bits.Reverse64(jones64))
	f.Add([]byte(strings.Repeat(check, 5)), 13)
	f.Fuzz(func(t *testing.T, b []byte, cut int) {
		want := ^crc64.Update(^uint64(0), table, b)
		if got := CRC64(0, b); got != want {
			t.Errorf("CRC64(%x) = %x, want %x", b, got, want)
		}
		if cut >= 0 && cut <= len(b) && CRC64(CRC64(0, b[:cut]), b[cut:]) != want {
			t.Errorf("CRC64(%x) in two parts of %d and %d bytes differs", b, cut, len(b)-cut)
		}
		if got := CRC16(b); got != slow16(b) {
			t.Errorf("CRC16(%x) = %x, want %x", b, got, slow16(b))
		}
	})
}

func TestZeros64(t *testing.T) {
	for _, n := range []int{0, 1, 2, 7, 64, 1000, 70_001} {
		const sum = 0x0123456789abcdef
		if got, want := Zeros64(sum, int64(n)), CRC64(sum, make([]byte, n)); got != want {
			t.Errorf("%d zeros: %x, want %x", n, got, want)
		}
	}
}

func TestLengths(t *testing.T) {
	table := crc64.MakeTable(bits.Reverse64(jones64))
	r := rand.New(rand.NewPCG(1, 1))
	b := make([]byte, 700)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	for n := range len(b) {
		if CRC64(0, b[:n]) != ^crc64.Update(^uint64(0), table, b[:n]) {
			t.Errorf("CRC64 of %d bytes is wrong", n)
		}
		if CRC64(CRC64(0, b[:n]), b[n:]) != ^crc64.Update(^uint64(0), table, b) {
			t.Errorf("CRC64 resumed after %d bytes is wrong", n)
		}
		if CRC16(b[:n]) != slow16(b[:n]) {
			t.Errorf("CRC16 of %d bytes is wrong", n)
		}
	}
}

var slotKeys = []string{
	"", "a", "foo", "123456789", "{", "}", "{}", "{}x", "x{}", "{a}", "a{b}c", "{b}", "a{b", "a}b{c}d", "{{b}}", "{b}{c}", "{}{b}", "a{}b{c}", "}{", "{\x00}", "x{}y}",
	"user:{1000}:name", "user:{1000}:mail", strings.Repeat("k", 100), "\xff\xfe{\x80}",
}

func TestSlot(t *testing.T) {
	for key, as := range map[string]string{
		"{user1000}.following": "user1000", "foo{}{bar}": "foo{}{bar}", "foo{{bar}}zap": "{bar", "foo{bar}{zap}": "bar", "foo{bar": "foo{bar", "a}b{c}": "c",
	} {
		if got, want := Slot([]byte(key)), int(slow16([]byte(as))&(Slots-1)); got != want {
			t.Errorf("Slot(%q) = %d, want that of %q, %d", key, got, as, want)
		}
	}
}

// TestSlotOracle compares key slots.
func TestSlotOracle(t *testing.T) {
	redis := oracletest.Start(t, "--cluster-enabled", "yes", "--cluster-port", freePort(t))
	r := rand.New(rand.NewPCG(campaign.Seed(t)+2, 3))
	keys := slotKeys
	for range 1000 {
		b := make([]byte, r.IntN(30))
		for i := range b {
			b[i] = "{}ab\x00\xff"[r.IntN(6)]
		}
		keys = append(keys, string(b))
	}
	for _, key := range keys {
		if got, want := Slot([]byte(key)), redis.Do("CLUSTER", "KEYSLOT", key).Text; strconv.Itoa(got) != want {
			t.Errorf("Slot(%q) = %d; Redis: %s", key, got, want)
		}
	}
}

// freePort returns a port for the cluster bus, which must be configured explicitly.
func freePort(t *testing.T) string {
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(port)
}

// TestDumpOracle compares the checksums at the end of DUMP payloads.
func TestDumpOracle(t *testing.T) {
	redis := oracletest.Start(t)
	for n := range 200 {
		redis.Do("SET", "k", strings.Repeat("v", n))
		dump := []byte(redis.Do("DUMP", "k").Text)
		body, sum := dump[:len(dump)-8], dump[len(dump)-8:]
		if got := CRC64(0, body); got != binary.LittleEndian.Uint64(sum) {
			t.Errorf("CRC64(%x) = %x; Redis: %x", body, got, sum)
		}
	}
}

func BenchmarkCRC64(b *testing.B) {
	for _, n := range []int{16, 1024, 65536} {
		data := bytes.Repeat([]byte{0xA5}, n)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.SetBytes(int64(n))
			for b.Loop() {
				CRC64(0, data)
			}
		})
	}
}

func BenchmarkSlot(b *testing.B) {
	for _, key := range []string{"key:000000000042", "user:{1000}:name", "k"} {
		b.Run(key, func(b *testing.B) {
			k := []byte(key)
			for b.Loop() {
				Slot(k)
			}
		})
	}
}
