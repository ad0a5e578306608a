package command

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// TestLCSLength compares the length with a naive recursive solution and validates the text that LCS returns.
func TestLCSLength(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+11, 12))
	word := func() []byte {
		b := make([]byte, 1+rng.IntN(8))
		for i := range b {
			b[i] = 'a' + byte(rng.IntN(3))
		}
		return b
	}
	r := newRunner(t)
	for range 2000 {
		a, b := word(), word()
		want := lcsModel(a, b)
		if got := lcsLength(a, b, nil); got != want {
			t.Fatalf("%s, %s: length %d, want %d", a, b, got, want)
		}
		r.do("MSET", "a", string(a), "b", string(b))
		text := bytes.Split([]byte(r.do("LCS", "a", "b")), []byte("\r\n"))[1]
		if len(text) != want || !isSubsequence(text, a) || !isSubsequence(text, b) {
			t.Fatalf("%s, %s: %q is not a common subsequence of length %d", a, b, text, want)
		}
	}
}

// TestLCSPath compares the length and the traceback with the full table, for strings that span several words.
func TestLCSPath(t *testing.T) {
	for seed := range campaign.Seeds(t, 200) {
		rng := rand.New(rand.NewPCG(seed, 15))
		letters := 1 + rng.IntN(1<<rng.IntN(9))
		a, b := make([]byte, rng.IntN(200)), make([]byte, rng.IntN(200))
		for _, s := range [][]byte{a, b} {
			for i := range s {
				s[i] = byte(rng.IntN(letters))
			}
		}
		path := newLCSPath(a, b)
		length := lcsLength(a, b, &path)
		var table [200][200]int
		for i, x := range a {
			for j, y := range b {
				if x == y {
					table[i+1][j+1] = table[i][j] + 1
					continue
				}
				above, left := table[i][j+1], table[i+1][j]
				table[i+1][j+1] = max(above, left)
				if path.dropA(i, j) != (above > left) {
					t.Fatalf("seed %d: wrong direction at %d, %d", seed, i, j)
				}
			}
		}
		if want := table[len(a)][len(b)]; length != want {
			t.Fatalf("seed %d: length %d, want %d", seed, length, want)
		}
	}
}

func lcsModel(a, b []byte) int {
	switch {
	case len(a) == 0 || len(b) == 0:
		return 0
	case a[0] == b[0]:
		return 1 + lcsModel(a[1:], b[1:])
	default:
		return max(lcsModel(a[1:], b), lcsModel(a, b[1:]))
	}
}

func isSubsequence(s, of []byte) bool {
	for _, c := range of {
		if len(s) > 0 && s[0] == c {
			s = s[1:]
		}
	}
	return len(s) == 0
}

func BenchmarkLCS(b *testing.B) {
	r := newRunner(b)
	rng := rand.New(rand.NewPCG(13, 14))
	for _, k := range []string{"a", "b"} {
		v := make([]byte, 2000)
		for i := range v {
			v[i] = 'a' + byte(rng.IntN(4))
		}
		r.do("SET", k, string(v))
	}
	for _, line := range []string{"LCS a b", "LCS a b LEN"} {
		argv := hotArgs(line)
		b.Run(line, func(b *testing.B) {
			for b.Loop() {
				r.run(argv)
			}
		})
	}
}
