package differential

import (
	"fmt"
	"testing"

	"vermilion/test/oracle"
)

// Random replies cannot be compared directly, so these tests check their statistical properties on both servers.

// TestRandomFields samples many fields from a small and a large hash. All fields must be about equally frequent, and
// sampling without replacement must not return duplicates.
func TestRandomFields(t *testing.T) {
	const fields, draws = 100, 20_000 // 200 draws per field, with a standard deviation of 14
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		for _, encoding := range []string{"listpack", "hashtable"} {
			long := map[string]string{"listpack": "v", "hashtable": fmt.Sprintf("%065d", 0)}[encoding]
			for f := range fields {
				c.Must(t, "HSET", encoding, fmt.Sprint("field", f), long)
			}
			if got := string(c.Must(t, "OBJECT", "ENCODING", encoding).Text); got != encoding {
				t.Fatalf("%s: the hash is a %s, not a %s", sideNames[i], got, encoding)
			}
			name := sideNames[i] + ", " + encoding
			checkFair(t, name+", one by one", count(drawOne(t, c, draws, "HRANDFIELD", encoding)), fields)
			checkFair(t, name+", in one reply", count(c.Must(t, "HRANDFIELD", encoding, fmt.Sprint(-draws)).Elems), fields)
			for _, n := range []int{1, 2, 30, 60, 99, 100, 101} {
				got := c.Must(t, "HRANDFIELD", encoding, fmt.Sprint(n)).Elems
				if distinct := len(count(got)); distinct != min(n, fields) || len(got) != distinct {
					t.Errorf("%s: %d different fields: %d came, %d different", name, n, len(got), distinct)
				}
			}
			several := count(nil)
			for range draws / 50 {
				for f, n := range count(c.Must(t, "HRANDFIELD", encoding, "50").Elems) {
					several[f] += n
				}
			}
			checkFair(t, name+", fifty at a time", several, fields)
		}
	}
}

// TestRandomKey checks the distribution of random keys in the same way.
func TestRandomKey(t *testing.T) {
	const keys, draws = 50, 10_000
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		for k := range keys {
			c.Must(t, "SET", fmt.Sprint("key", k), "v")
		}
		checkFair(t, sideNames[i]+", RANDOMKEY", count(drawOne(t, c, draws, "RANDOMKEY")), keys)
	}
}

func drawOne(t *testing.T, c *oracle.Client, times int, argv ...string) []oracle.Reply {
	t.Helper()
	commands := make([][]string, times)
	for i := range commands {
		commands[i] = argv
	}
	replies, err := pipeline(c, commands...)
	if err != nil {
		t.Fatal(err)
	}
	return replies
}

func count(list []oracle.Reply) map[string]int {
	m := map[string]int{}
	for _, r := range list {
		m[string(r.Text)]++
	}
	return m
}

// checkFair applies a loose test of uniformity: each element must appear, and none five times more often than expected.
// Redis's own sampling from a hash table is not exactly uniform either.
func checkFair(t *testing.T, what string, seen map[string]int, n int) {
	t.Helper()
	total := 0
	for _, times := range seen {
		total += times
	}
	if len(seen) != n {
		t.Errorf("%s: %d of %d came in %d draws", what, len(seen), n, total)
	}
	for name, times := range seen {
		if even := total / n; times > 5*even {
			t.Errorf("%s: %s came %d times where %d would be even", what, name, times, even)
		}
	}
}
