package intset

import (
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

const rdbSetIntset = 11

// payload wraps a set of fewer than 16384 bytes in the DUMP format of Redis 8.0: type, one- or two-byte length, data,
// version and checksum.
func payload(b []byte) string {
	s := []byte{rdbSetIntset}
	if len(b) < 64 {
		s = append(s, byte(len(b)))
	} else {
		s = append(s, 0x40|byte(len(b)>>8), byte(len(b)))
	}
	s = append(s, b...)
	s = append(s, 12, 0)
	return string(binary.LittleEndian.AppendUint64(s, crc.CRC64(0, s)))
}

// TestOracle applies the same changes to a Redis set and to an intset, and compares their bytes.
func TestOracle(t *testing.T) {
	redis := oracletest.Start(t, "--rdbcompression", "no")
	r := rand.New(rand.NewPCG(campaign.Seed(t)+20, 21))
	for range 30 {
		redis.Do("DEL", "s")
		b := New(nil)
		maxBits := 1 + r.IntN(64)
		for range 100 {
			n := int64(r.Uint64()) >> (64 - 1 - r.IntN(maxBits))
			command, edit := "SADD", add
			if r.IntN(4) == 0 {
				command, edit = "SREM", remove
				if size := Len(b); size > 0 && r.IntN(3) > 0 {
					n = Get(b, r.IntN(size))
				}
			}
			changed := false
			b, changed = edit(b, n)
			if reply := redis.Do(command, "s", strconv.FormatInt(n, 10)); (reply.Text == "1") != changed {
				t.Fatalf("%s %d: %v; Redis: %s", command, n, changed, reply.Text)
			}
			if Len(b) == 0 {
				b = New(b) // Redis deletes the key, which resets the width
				continue
			}
			if want := redis.Do("DUMP", "s").Text; payload(b) != want {
				t.Fatalf("after %s %d\nours  %x\nRedis %x", command, n, payload(b), want)
			}
		}
	}
}

// TestValidateOracle compares Validate with the deep validation of RESTORE on corrupt sets.
func TestValidateOracle(t *testing.T) {
	redis := oracletest.Start(t, "--sanitize-dump-payload", "yes")
	r := rand.New(rand.NewPCG(campaign.Seed(t)+22, 23))
	accepted := 0
	for range 3000 {
		b := New(nil)
		for range r.IntN(6) {
			b, _ = add(b, int64(r.Uint64())>>r.IntN(64))
		}
		for range r.IntN(3) {
			b[r.IntN(len(b))] = byte([]uint32{0, 2, 4, 8, 0xFF, r.Uint32()}[r.IntN(6)])
		}
		b = b[:len(b)-r.IntN(2)*r.IntN(3)]
		redis.Do("DEL", "s")
		reply := redis.Do("RESTORE", "s", "0", payload(b))
		if err := Validate(b, true); (err == nil) != (reply.Kind == '+') {
			t.Fatalf("%x: %v; Redis: %s", b, err, reply.Text)
		}
		if reply.Kind == '+' {
			accepted++
		}
	}
	if accepted < 500 || accepted > 2500 {
		t.Errorf("%d payloads accepted; the test needs both valid and invalid ones", accepted)
	}
}
