package listpack

import (
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/num"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// The RDB types that contain listpacks, and the container type of a listpack node in a list.
const (
	rdbHashListpack   = 16
	rdbListQuicklist2 = 18
	quicklistPacked   = 2
)

// dumpReader parses a DUMP payload.
type dumpReader struct {
	t *testing.T
	s string
}

func (d *dumpReader) take(n int) string {
	if n > len(d.s) {
		d.t.Fatalf("payload ends %d bytes early", n-len(d.s))
	}
	head := d.s[:n]
	d.s = d.s[n:]
	return head
}

// length reads an RDB length: 6 bits, 14 bits, or 32 bits after the byte 0x80.
func (d *dumpReader) length() int {
	c := d.take(1)[0]
	switch c >> 6 {
	case 0:
		return int(c)
	case 1:
		return int(c&0x3F)<<8 | int(d.take(1)[0])
	}
	if c != 0x80 {
		d.t.Fatalf("unexpected length byte %#x", c)
	}
	return int(binary.BigEndian.Uint32([]byte(d.take(4))))
}

func (d *dumpReader) string() string { return d.take(d.length()) }

// oracleListpack returns the single listpack in which Redis stores the value of key.
func oracleListpack(t *testing.T, redis *oracletest.Server, key string, rdbType byte) string {
	t.Helper()
	d := &dumpReader{t, redis.Do("DUMP", key).Text}
	if got := d.take(1)[0]; got != rdbType {
		t.Fatalf("%s is of RDB type %d, not %d", key, got, rdbType)
	}
	if rdbType == rdbListQuicklist2 {
		if nodes, container := d.length(), d.length(); nodes != 1 || container != quicklistPacked {
			t.Fatalf("%d nodes, container %d: not one listpack", nodes, container)
		}
	}
	return d.string()
}

func startOracle(t *testing.T) *oracletest.Server {
	return oracletest.Start(t, "--rdbcompression", "no", "--list-max-listpack-size", "-5", "--hash-max-listpack-value", "4000000")
}

func randomValue(r *rand.Rand) string {
	switch r.IntN(6) {
	case 0:
		return edges[r.IntN(len(edges))]
	case 1:
		return strconv.FormatInt(int64(r.Uint64())>>r.IntN(64), 10)
	case 2:
		return strconv.Itoa(r.IntN(200) - 20)
	}
	raw := make([]byte, r.IntN(100))
	for i := range raw {
		raw[i] = byte(r.Uint32())
	}
	return string(raw)
}

// TestEntriesOracle compares every boundary value with Redis's encoding. It uses one hash per value, because lists
// store large values outside their listpacks.
func TestEntriesOracle(t *testing.T) {
	redis := startOracle(t)
	vals := append([]string{}, edges...)
	for _, n := range []int{5000, 16377, 16378, 16379, 16380, 70000, 2097145, 2097146, 2097147, 2097148, 3000000} {
		vals = append(vals, strings.Repeat("v", n))
	}
	for _, val := range vals {
		redis.Do("DEL", "h")
		redis.Do("HSET", "h", "field", val)
		want := oracleListpack(t, redis, "h", rdbHashListpack)
		if got := Append(Append(New(nil), []byte("field")), []byte(val)); string(got) != want {
			t.Errorf("%.40q of %d bytes differs", val, len(val))
		}
		if err := Validate([]byte(want), true); err != nil {
			t.Errorf("%.40q of %d bytes: %v", val, len(val), err)
		}
	}
}

// TestListOracle applies the same edits to a Redis list and to a listpack.
func TestListOracle(t *testing.T) {
	redis := startOracle(t)
	r := rand.New(rand.NewPCG(campaign.Seed(t)+10, 11))
	for range 10 {
		redis.Do("DEL", "l")
		redis.Do("RPUSH", "l", "first")
		b := Append(New(nil), []byte("first"))
		for range 150 {
			b = editBoth(r, redis, b)
			if IsEmpty(b) {
				redis.Do("RPUSH", "l", "again")
				b = Append(b, []byte("again"))
			}
			if want := oracleListpack(t, redis, "l", rdbListQuicklist2); string(b) != want {
				t.Fatalf("ours %x\nRedis %x", b, want)
			}
		}
	}
}

// editBoth applies one edit to both. The list stays within one 64 KiB node.
func editBoth(r *rand.Rand, redis *oracletest.Server, b []byte) []byte {
	val := randomValue(r)
	n := NumElements(b)
	i := r.IntN(n)
	pos := Seek(b, i)
	if len(b) > 20000 {
		redis.Do("LTRIM", "l", "0", strconv.Itoa(n/2))
		return DeleteRange(b, n/2+1, n)
	}
	switch r.IntN(7) {
	case 0:
		redis.Do("RPUSH", "l", val)
		return Append(b, []byte(val))
	case 1:
		redis.Do("LPUSH", "l", val)
		return Prepend(b, []byte(val))
	case 2:
		redis.Do("LSET", "l", strconv.Itoa(i), val)
		return Replace(b, pos, []byte(val))
	case 3: // the pivot is the first of equal elements
		pivot := GetBytes(b, pos, nil)
		redis.Do("LINSERT", "l", "BEFORE", string(pivot), val)
		return Insert(b, Find(b, First(b), pivot, 0), []byte(val))
	case 4:
		pivot := GetBytes(b, pos, nil)
		redis.Do("LINSERT", "l", "AFTER", string(pivot), val)
		return InsertAfter(b, Find(b, First(b), pivot, 0), []byte(val))
	case 5:
		removed := GetBytes(b, pos, nil)
		redis.Do("LREM", "l", "1", string(removed))
		b, _ = Delete(b, Find(b, First(b), removed, 0))
		return b
	}
	keep := n - r.IntN(min(3, n))
	redis.Do("LTRIM", "l", "0", strconv.Itoa(keep-1))
	return DeleteRange(b, keep-n, n-keep)
}

// TestHashOracle sets and deletes fields, which Redis looks up by value.
func TestHashOracle(t *testing.T) {
	redis := startOracle(t)
	r := rand.New(rand.NewPCG(campaign.Seed(t)+12, 13))
	b := New(nil)
	for range 1500 {
		field, val := randomValue(r), randomValue(r)
		if n := NumElements(b) / 2; n > 0 && r.IntN(2) == 0 {
			field = string(GetBytes(b, Seek(b, 2*r.IntN(n)), nil))
		}
		pos := Find(b, First(b), []byte(field), 1)
		switch {
		case pos == End:
			redis.Do("HSET", "h", field, val)
			b = Append(Append(b, []byte(field)), []byte(val))
		case r.IntN(3) == 0 || NumElements(b) > 200:
			redis.Do("HDEL", "h", field)
			b, _ = DeleteFrom(b, pos, 2)
		default:
			redis.Do("HSET", "h", field, val)
			b = Replace(b, Next(b, pos), []byte(val))
		}
		if IsEmpty(b) {
			continue
		}
		if want := oracleListpack(t, redis, "h", rdbHashListpack); string(b) != want {
			t.Fatalf("ours %x\nRedis %x", b, want)
		}
	}
}

// TestValidateOracle compares Validate with the deep validation of RESTORE on corrupt listpacks.
func TestValidateOracle(t *testing.T) {
	redis := oracletest.Start(t, "--rdbcompression", "no", "--sanitize-dump-payload", "yes", "--hash-max-listpack-entries", "100000")
	r := rand.New(rand.NewPCG(campaign.Seed(t)+14, 15))
	accepted := 0
	for range 5000 {
		b := New(nil)
		for i := range 1 + r.IntN(4) {
			b = AppendInt(b, int64(i)<<r.IntN(40)) // RESTORE also checks that fields are distinct
			b = Append(b, []byte(randomValue(r)))
		}
		for range r.IntN(3) {
			b[r.IntN(len(b))] = byte([]uint32{0, 0x80, 0xE0, 0xF0, 0xF3, 0xFF, r.Uint32()}[r.IntN(7)])
		}
		redis.Do("DEL", "h")
		reply := redis.Do("RESTORE", "h", "0", restorePayload(b))
		err := Validate(b, true)
		// RESTORE also requires field-value pairs with distinct fields.
		wellFormed := err == nil && isHash(b)
		if wellFormed != (reply.Kind == '+') {
			t.Fatalf("%v, Redis: %s; %x", err, reply.Text, b)
		}
		if wellFormed {
			accepted++
		}
	}
	if accepted < 1000 || accepted > 4500 {
		t.Errorf("%d payloads accepted; the test needs both valid and invalid ones", accepted)
	}
}

func isHash(b []byte) bool {
	seen := map[string]bool{}
	for pos := First(b); pos != End; pos = Next(b, pos) {
		field := string(GetBytes(b, pos, nil))
		pos = Next(b, pos)
		if seen[field] || pos == End {
			return false
		}
		seen[field] = true
	}
	return len(seen) > 0
}

// restorePayload wraps b as a hash of RDB version 10.
func restorePayload(b []byte) string {
	s := []byte{rdbHashListpack, 0x80}
	s = binary.BigEndian.AppendUint32(s, uint32(len(b)))
	s = append(s, b...)
	s = append(s, 10, 0)
	return string(binary.LittleEndian.AppendUint64(s, crc.CRC64(0, s)))
}

// TestIntegersOracle checks that Redis stores as integers exactly the strings that num.ParseInt accepts.
func TestIntegersOracle(t *testing.T) {
	redis := startOracle(t)
	for _, val := range []string{"0", "-0", "00", "+1", "1.0", "1e3", " 1", "9223372036854775807", "9223372036854775808", "-9223372036854775808", "-9223372036854775809", "00000000000000000000000000000001"} {
		redis.Do("DEL", "l")
		redis.Do("RPUSH", "l", val)
		b := []byte(oracleListpack(t, redis, "l", rdbListQuicklist2))
		_, _, isInt := Get(b, First(b))
		if _, want := num.ParseInt([]byte(val)); isInt != want {
			t.Errorf("%q: an integer for Redis: %v", val, isInt)
		}
	}
}
