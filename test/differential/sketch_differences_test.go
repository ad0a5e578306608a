package differential

import (
	"strings"
	"testing"
)

// A Top-K sketch keeps items with NUL bytes whole, and TOPK.INCRBY replies for every item.
func TestDiffTopKItems(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "TOPK.RESERVE", "k", "3")
	r, err := c.Do("TOPK.INCRBY", "k", "a\x00b", "1", "c", "-1", "d", "1")
	if err != nil || len(r.Elems) != 3 {
		t.Errorf("TOPK.INCRBY: %s, %v", r, err)
	}
	c.Must(t, "RESTORE", "copy", "0", string(c.Must(t, "DUMP", "k").Text))
	if r := c.Must(t, "TOPK.LIST", "copy"); len(r.Elems) != 1 || string(r.Elems[0].Text) != "a\x00b" {
		t.Errorf("TOPK.LIST: %s", r)
	}
}

// A copy of a Top-K sketch makes the same random choices as the original.
func TestDiffTopKDeterministic(t *testing.T) {
	c := dialOurs(t)
	items := strings.Fields(strings.Repeat("a b c d e a b a ", 20))
	c.Must(t, "TOPK.RESERVE", "k", "3", "2", "2", "0.9")
	c.Must(t, append([]string{"TOPK.ADD", "k"}, items...)...)
	c.Must(t, "RESTORE", "restored", "0", string(c.Must(t, "DUMP", "k").Text))
	c.Must(t, "COPY", "k", "copied")
	payloads := map[string]bool{}
	for _, key := range []string{"k", "restored", "copied"} {
		c.Must(t, append([]string{"TOPK.ADD", key}, items...)...)
		payloads[c.Must(t, "DUMP", key).String()] = true
	}
	if len(payloads) != 1 {
		t.Errorf("the copies differ: %v", payloads)
	}
}

// Saving and loading a t-digest does not compress it, so a single observation survives.
func TestDiffTDigestReload(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "TDIGEST.CREATE", "k")
	c.Must(t, "TDIGEST.ADD", "k", "5")
	c.Must(t, "DEBUG", "RELOAD")
	c.Must(t, "TDIGEST.ADD", "k", "7")
	if r := c.Must(t, "TDIGEST.TRIMMED_MEAN", "k", "0", "1"); string(r.Text) != "6" {
		t.Errorf("TDIGEST.TRIMMED_MEAN: %s", r)
	}
}

// Very large Top-K sketches and t-payloads are rejected at creation.
func TestDiffTopKAndTDigestSize(t *testing.T) {
	c := dialOurs(t)
	for line, want := range map[string]string{
		"TOPK.RESERVE k 1 300000000 1 0.9":    "-ERR Insufficient memory to create topk data structure",
		"TDIGEST.CREATE k COMPRESSION 100001": "-ERR T-Digest: allocation failed",
	} {
		if r, err := c.Do(strings.Fields(line)...); err != nil || r.String() != want {
			t.Errorf("%s: %s, %v", line, r, err)
		}
	}
}
