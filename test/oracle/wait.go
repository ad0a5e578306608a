package oracle

import (
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

// Eventually polls cond until it returns true; see [oracletest.Eventually].
func Eventually(t testing.TB, description string, cond func() bool) {
	t.Helper()
	oracletest.Eventually(t, description, cond)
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
