package oracle

import (
	"strconv"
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

// InfoInt is like Info, for a field that must exist and be an integer.
func (c *Client) InfoInt(t testing.TB, field string) int64 {
	t.Helper()
	n, err := strconv.ParseInt(c.Info(t, field), 10, 64)
	if err != nil {
		t.Fatalf("INFO field %s: %v", field, err)
	}
	return n
}
