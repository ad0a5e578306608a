package oracle

import (
	"strings"
	"testing"
	"time"
)

// Eventually polls cond until it returns true. The condition must be certain to occur: the timeout exists only to end a
// failing test. The description appears in the failure message.
func Eventually(t testing.TB, description string, cond func() bool) {
	t.Helper()
	const limit = time.Minute
	for start := time.Now(); time.Since(start) < limit; time.Sleep(5 * time.Millisecond) {
		if cond() {
			return
		}
	}
	t.Fatalf("timed out after %v waiting for: %s", limit, description)
}

// Info returns the value of an INFO field, or "" if the field is absent.
func (c *Client) Info(t testing.TB, field string) string {
	t.Helper()
	for line := range strings.Lines(string(c.Must(t, "INFO", "everything").Text)) {
		if value, ok := strings.CutPrefix(line, field+":"); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
