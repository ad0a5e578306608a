package num

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// batch is the number of commands sent between replies.
const batch = 200

// floatTexts holds edge cases of the syntax of strtod and Redis.
var floatTexts = []string{
	"", " ", "+", "-", ".", "+.", "e", "e1", ".e1", "1e", "1e+", "1e-", "1e1.", "1e 1", "--1", "+-1", "1-", "1+", "1..", "1.2.3",
	" 1", "1 ", "\t1", "\n1", "1\n", "1\x00", "\x001", "1\x002", "1_000", "0x1_0", "1,5", "1d", "1f", "1L", "0b1", "0o7", "०",
	"0", "-0", "+0", "0.0", "-0.0", ".0", "0.", "00", "-00.00", "0e5", "0e-99999", "0e99999", "-0e1", "0e99999999999999999999",
	"1", "+1", "-1", "01", "007", "1.", ".5", "-.5", "+.5", "5.e1", "1e5", "1E5", "1e+5", "1e-5", "1e05", "1e0000000000000000000005",
	"inf", "+inf", "-inf", "INF", "Inf", "iNf", "infinity", "-INFINITY", "infinit", "infx", "in", "i", "inf ", "infinityy", "inf1",
	"nan", "NaN", "-nan", "nan(1)", "nan()", "nanx",
	"0x", "0X", "0x.", "0xp1", "0x.p1", "0x1", "0X1", "-0x1", "0x1p", "0x1p+", "0x1p4", "0x1P-4", "0x1.8", "0x.8", "0x1.", "0x1.p1", "0xg",
	"0x1e5", "0xAbCdEf", "x1", "0x0", "-0x0", "0x0p5", "0x0.0p-99999", "0x0p99999999999999999999", "0x 1", "0x+1", "0x1p 1", "0x1p1.",
	"0x1p1023", "0x1p1024", "0x1.fffffffffffff7p1023", "0x1.fffffffffffff8p1023", "0x1p-1074", "0x1p-1075", "0x1.8p-1075", "0x3p-1076",
	"0x1.00000000000008p0", "0x1.000000000000080000000000000000000000001p0", "0x1.00000000000018p0", "0x0.00000000000000000000000000000000001p140",
	"0x1.8p-1074", "0x2.8p-1074", "0x1.fffffffffffffp-1023", "0x1.fffffffffffffffp-1023", "0x123456789abcdef0123456789abcdef0123456789abcdefp0",
	"0x1p16383", "0x1p16384", "0x1.fffffffffffffffep16383", "0x1.ffffffffffffffffp16383", "0x1p-16445", "0x1p-16446", "0x1.8p-16446",
	"1.7976931348623157e308", "1.7976931348623158e308", "1.7976931348623159e308", "1e308", "1e309", "-1e309", "1e400", "1e4932", "1e4933",
	"1.18973149535723176502e4932", "1.18973149535723176509e4932", "-1.2e4932", "3.64519953188247460253e-4951", "1.8e-4951", "1.9e-4951", "1e-4951",
	"4.9406564584124654e-324", "2.4703282292062327e-324", "2.4703282292062328e-324", "5e-324", "3e-324", "2e-324", "1e-323", "1e-400", "1e-4950", "1e-99999",
	"2.2250738585072014e-308", "2.2250738585072011e-308", "2.2250738585072009e-308", "1e99999999999999999999", "1e-99999999999999999999",
	"9007199254740993", "9007199254740992.5", "9007199254740993.0000000000000000000000000000001", "18446744073709551615", "18446744073709551616",
	"18446744073709551617", "36893488147419103231.5", "0.1", "0.2", "0.3", "3.0e3", "123456789012345678901234567890", "1e22", "1e23", "100000000000000000", "1e16", "1e17",
	"0.1000000000000000055511151231257827021181583404541015625", "179769313486231580793728971405301e276", "0.00000000000000001", "0.000000000000000005", "0.0000000000000000049",
	"0.000000000000000015", "-0.000000000000000005", "-0.000000000000000004", "0.5", "1.5", "0.99999999999999999", "0.999999999999999995", "0.9999999999999999949",
}

// longTexts returns very long floats, with more digits than the exponent range.
func longTexts() []string {
	zeros := func(n int) string { return strings.Repeat("0", n) }
	return []string{
		zeros(4000) + "1", "1" + zeros(4000) + "e-4000", "0." + zeros(4000) + "1e4001", "0." + zeros(4300) + "123e4299",
		"1" + zeros(5118), "1" + zeros(5119), "0." + zeros(5110) + "1e5111", zeros(5119) + "7", zeros(5120) + "7",
		"0." + zeros(12000) + "15e12001", "12" + zeros(12000) + "e-12000", "0x0." + zeros(3000) + "8p12000", "0x8" + zeros(3000) + "p-12000",
		"1." + strings.Repeat("9", 900), "9007199254740993." + zeros(900) + "1", "1" + zeros(300) + "." + zeros(5000) + "1",
		"0." + strings.Repeat("3", 4900), strings.Repeat("7", 4800) + "e-4790",
	}
}

// randomFloatText draws texts of all lengths and magnitudes, nearly all well formed.
func randomFloatText(r *rand.Rand) string {
	sign := []string{"", "", "", "-", "+"}[r.IntN(5)]
	switch r.IntN(10) {
	case 0: // any double
		return strconv.FormatFloat(math.Float64frombits(r.Uint64()), 'g', 17, 64)
	case 1: // halfway between two doubles, or near it
		f := math.Float64frombits(r.Uint64() & (1<<63 - 1))
		x := strconv.FormatFloat(f, 'e', 40, 64)
		return sign + strings.Replace(x, "e", []string{"5e", "499e", "e"}[r.IntN(3)], 1)
	case 2: // hexadecimal
		return fmt.Sprintf("%s0x%x.%xp%d", sign, r.Uint64()>>r.IntN(64), r.Uint64(), r.IntN(40000)-20000)
	case 3:
		return fmt.Sprintf("%s0x%xp%d", sign, r.Uint64()>>r.IntN(64), r.IntN(128)-64)
	case 4: // money
		return fmt.Sprintf("%s%d.%02d", sign, r.IntN(1000000), r.IntN(100))
	case 5: // any long double
		return fmt.Sprintf("%s%d%019de%d", sign, r.IntN(1000), r.Uint64(), r.IntN(10000)-5000)
	case 6: // integers
		return strconv.FormatInt(int64(r.Uint64())>>r.IntN(64), 10)
	}
	digits := make([]byte, 1+r.IntN(1+r.IntN(60)))
	for i := range digits {
		digits[i] = byte('0' + r.IntN(10))
	}
	if r.IntN(4) > 0 {
		digits[r.IntN(len(digits))] = '.'
	}
	text := sign + string(digits)
	if r.IntN(3) == 0 {
		text += fmt.Sprintf("e%d", r.IntN(60)-30)
	}
	return text
}

func testTexts(seed uint64, random int) []string {
	r := rand.New(rand.NewPCG(seed+7, 15))
	texts := append(longTexts(), floatTexts...)
	for range random {
		texts = append(texts, randomFloatText(r))
	}
	return texts
}

const notAFloat = "ERR value is not a valid float"

// TestFloatOracle compares with Redis which scores are accepted and how they are formatted in replies.
func TestFloatOracle(t *testing.T) {
	// Not a listpack, because that turns -0 into 0.
	redis := oracletest.Start(t, "--zset-max-listpack-entries", "0")
	texts := testTexts(campaign.Seed(t), 6000)
	for len(texts) > 0 {
		now := texts[:min(batch, len(texts))]
		texts = texts[len(now):]
		for _, text := range now {
			redis.Send("DEL", "z")
			redis.Send("ZADD", "z", text, "m")
			redis.Send("ZSCORE", "z", "m")
		}
		for _, text := range now {
			redis.Receive()
			added, score := redis.Receive(), redis.Receive()
			f, ok := ParseFloat([]byte(text))
			switch {
			case ok != (added.Kind == ':'):
				t.Errorf("ParseFloat(%.100q) = %v, %v; Redis says %q", text, f, ok, added.Text)
			case !ok && added.Text != notAFloat:
				t.Errorf("%.100q: Redis says %q", text, added.Text)
			case ok && string(AppendDouble(nil, f)) != score.Text:
				t.Errorf("%.100q prints as %q; Redis: %q", text, AppendDouble(nil, f), score.Text)
			}
		}
	}
}

// TestScoreOracle compares scores inside a sorted set's listpack, taken from DUMP:
// integers as such, everything else as text.
func TestScoreOracle(t *testing.T) {
	redis := oracletest.Start(t, "--rdbcompression", "no")
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	for i := range 2000 {
		f := randomScore(r, i)
		if f != f {
			continue
		}
		redis.Do("DEL", "z")
		redis.Do("ZADD", "z", strconv.FormatFloat(f, 'x', -1, 64), "member")
		text := string(AppendDouble(nil, f))
		if f == 0 {
			text = "0" // also for -0
		}
		redis.Do("RPUSH", "l", "member", text)
		zset, list := redis.Do("DUMP", "z").Text, redis.Do("DUMP", "l").Text
		redis.Do("DEL", "l")
		// Both payloads consist of a type, lengths, a listpack, and a 10-byte version and checksum. A list encodes
		// integers in the same way as a sorted set.
		from := strings.Index(zset, "member")
		if !strings.HasSuffix(list[:len(list)-10], zset[from:len(zset)-10]) {
			t.Fatalf("score %v as %q is %q; Redis: %q", f, text, list, zset)
		}
	}
}

func randomScore(r *rand.Rand, i int) float64 {
	switch i % 4 {
	case 0:
		return math.Float64frombits(r.Uint64())
	case 1:
		return float64(int64(r.Uint64())>>r.IntN(64)) * 1.5
	case 2: // around the border between integers in full and exponents
		return math.Ldexp(1+float64(r.IntN(3)-1)*0x1p-52, 58+r.IntN(6))
	}
	special := []float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), 0x1p62, -0x1p62, 0x1p63, 1e17, -1e17, 0.1}
	return special[i/4%len(special)]
}

// TestLongDoubleOracle compares INCRBYFLOAT of random pairs, errors included.
func TestLongDoubleOracle(t *testing.T) {
	redis := oracletest.Start(t)
	seed := campaign.Seed(t)
	texts := testTexts(seed, 8000)
	r := rand.New(rand.NewPCG(seed+3, 4))
	for start := 0; start < len(texts); start += batch {
		now := texts[start:min(start+batch, len(texts))]
		others := make([]string, len(now))
		for i, text := range now {
			others[i] = partner(r, text, texts)
			redis.Send("SET", "f", text)
			redis.Send("INCRBYFLOAT", "f", others[i])
			redis.Send("GET", "f")
		}
		for i, text := range now {
			redis.Receive()
			reply, stored := redis.Receive(), redis.Receive()
			got := incrByFloat(text, others[i])
			if got != reply.Text {
				t.Errorf("%.80q + %.80q = %.80q; Redis: %.80q", text, others[i], got, reply.Text)
			}
			if reply.Kind == '$' && reply.Text != stored.Text {
				t.Errorf("Redis replies %q and stores %q", reply.Text, stored.Text)
			}
		}
	}
}

// partner returns a random second operand: zero, any value, or one that nearly cancels the first.
func partner(r *rand.Rand, text string, texts []string) string {
	switch r.IntN(4) {
	case 0:
		return "0"
	case 1:
		text = strings.TrimLeft(text, "+-")
		if len(text) > 3 && r.IntN(2) == 0 {
			i := 1 + r.IntN(len(text)-1)
			if text[i] >= '1' && text[i] <= '8' {
				text = text[:i] + string(text[i]+1) + text[i+1:]
			}
		}
		return "-" + text
	}
	return texts[r.IntN(len(texts))]
}

// incrByFloat returns the expected reply or error of INCRBYFLOAT.
func incrByFloat(a, b string) string {
	x, ok1 := ParseLongDouble([]byte(a))
	y, ok2 := ParseLongDouble([]byte(b))
	if !ok1 || !ok2 {
		return notAFloat
	}
	sum := x.Add(y)
	if sum.IsNaNOrInf() {
		return "ERR increment would produce NaN or Infinity"
	}
	return string(sum.AppendHuman(nil))
}

// TestUintOracle compares the parsing of stream ID parts.
func TestUintOracle(t *testing.T) {
	redis := oracletest.Start(t)
	for _, text := range []string{
		"0", "5", "+5", " 5", "\t\n\v\f\r5", "05", "005", " +05", "5 ", "", "+", " ", "5x", "x", "5\x00x", "\x005", "- 5", "++5",
		"-5", "-05", " -5", "18446744073709551615", "18446744073709551616", "99999999999999999999", "-18446744073709551615",
		"-18446744073709551616", "9223372036854775808", "00000000000000000000000000000000005", "0x5", "1e3",
	} {
		redis.Do("DEL", "s")
		reply := redis.Do("XADD", "s", "1-"+text, "f", "v")
		u, ok := ParseUint([]byte(text))
		want := "1-" + string(AppendUint(nil, u))
		if !ok {
			want = "ERR Invalid stream ID specified as stream command argument"
		}
		if reply.Text != want {
			t.Errorf("ParseUint(%q): %q; Redis: %q", text, want, reply.Text)
		}
	}
}

// TestMemoryOracle compares memory sizes by way of CONFIG SET.
func TestMemoryOracle(t *testing.T) {
	redis := oracletest.Start(t)
	for _, text := range memoryTexts {
		redis.Do("CONFIG", "SET", "maxmemory", "12345")
		set := redis.Do("CONFIG", "SET", "maxmemory", text)
		got := redis.Do("CONFIG", "GET", "maxmemory").Elems[1].Text
		bytes, ok := ParseMemory([]byte(text))
		if ok != (set.Kind == '+') || (ok && string(AppendUint(nil, bytes)) != got) {
			t.Errorf("ParseMemory(%q) = %d, %v; Redis: %q, %s", text, bytes, ok, set.Text, got)
		}
	}
	redis.Do("CONFIG", "SET", "maxmemory", "0") // so that the server keeps accepting commands
	for _, bytes := range humanSizes {
		redis.Do("CONFIG", "SET", "maxmemory", string(AppendUint(nil, bytes)))
		info := redis.Do("INFO", "memory").Text
		redis.Do("CONFIG", "SET", "maxmemory", "0")
		line := "maxmemory_human:" + string(AppendHumanBytes(nil, bytes)) + "\r\n"
		if !strings.Contains(info, line) {
			t.Errorf("AppendHumanBytes(%d): no %q in INFO", bytes, line)
		}
	}
}
