package glob

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

func randomText(r *rand.Rand, alphabet string, maxLen int) string {
	b := make([]byte, r.IntN(maxLen+1))
	for i := range b {
		b[i] = alphabet[r.IntN(len(alphabet))]
	}
	return string(b)
}

// TestKeysOracle compares random patterns over random keys with KEYS.
func TestKeysOracle(t *testing.T) {
	redis := oracletest.Start(t)
	seed := campaign.Seed(t)
	r := rand.New(rand.NewPCG(seed+5, 6))
	var keys []string
	for len(keys) < 300 {
		key := randomText(r, "abcABC-]\\^*\x00\x7f\x80\xff", 7)
		if redis.Do("SETNX", key, "").Text == "1" {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	patterns := []string{"**", "", "*?", "[^", "[", "[]", "[^]", `\`, `[\`, `[^\`, "[a-", "[a-]", "[-a]", "[\x80-a]", "[\xff-\x00]", "[a-\\", "*\\"}
	for range 4000 {
		patterns = append(patterns, randomText(r, "aabbABC--[[]]**??\\^\x00\x80\xff", 12))
	}
	matches := 0
	for _, pattern := range patterns {
		if pattern == "*" {
			continue // KEYS special-cases this pattern
		}
		var want, got []string
		for _, elem := range redis.Do("KEYS", pattern).Elems {
			want = append(want, elem.Text)
		}
		slices.Sort(want)
		for _, key := range keys {
			if Match([]byte(pattern), []byte(key), false) {
				got = append(got, key)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("pattern %q matches %q; Redis: %q", pattern, got, want)
		}
		matches += len(want)
	}
	if seed == 0 && matches < 10000 { // checks the generator; the number varies widely with the seed
		t.Errorf("only %d matches, too few for a meaningful test", matches)
	}
}

// TestNocaseOracle compares patterns that ignore case, by way of COMMAND LIST.
func TestNocaseOracle(t *testing.T) {
	redis := oracletest.Start(t)
	r := rand.New(rand.NewPCG(campaign.Seed(t)+8, 9))
	var names []string
	for _, elem := range redis.Do("COMMAND", "LIST").Elems {
		names = append(names, elem.Text)
	}
	slices.Sort(names)
	matches := 0
	for range 6000 { // enough to reach the minimum number of matches with any seed
		pattern := []byte(names[r.IntN(len(names))])
		for range 1 + r.IntN(3) {
			i := r.IntN(len(pattern))
			part := []string{"*", "?", "[A-M]", "[z-A]", "[m-Z]", "[^A-E]", `[\E\t]`, "[ESTADR]", "\\", strings.ToUpper(string(pattern[i:]))}[r.IntN(10)]
			pattern = slices.Concat(pattern[:i], []byte(part), pattern[min(i+max(1, r.IntN(4)), len(pattern)):])
		}
		var want, got []string
		for _, elem := range redis.Do("COMMAND", "LIST", "FILTERBY", "PATTERN", string(pattern)).Elems {
			want = append(want, elem.Text)
		}
		slices.Sort(want)
		for _, name := range names {
			if Match(pattern, []byte(name), true) {
				got = append(got, name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("pattern %q matches %q; Redis: %q", pattern, got, want)
		}
		matches += len(want)
	}
	if matches < 1500 {
		t.Errorf("only %d matches, too few for a meaningful test", matches)
	}
}

// TestStarsOracle compares the limit on the number of '*'.
func TestStarsOracle(t *testing.T) {
	redis := oracletest.Start(t)
	key := strings.Repeat("a", 1500)
	redis.Do("SET", key, "")
	for _, stars := range []int{1, 500, 999, 1000, 1001, 1002, 1400} {
		for _, pattern := range []string{
			strings.Repeat("*a", stars), strings.Repeat("*a", stars) + "*", strings.Repeat("**a", stars), strings.Repeat("*a", stars-1) + "*", strings.Repeat("*a", stars) + "*b",
		} {
			want := len(redis.Do("KEYS", pattern).Elems) == 1
			if got := Match([]byte(pattern), []byte(key), false); got != want && pattern != "*" {
				t.Errorf("%d stars, %q: %v; Redis: %v", stars, pattern[len(pattern)-3:], got, want)
			}
		}
	}
}
