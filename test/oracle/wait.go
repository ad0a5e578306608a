package oracle

import (
	"fmt"
	"regexp"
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

// AwaitAccepted is like Must, but sends the command again while the server refuses it with an error that matches the
// regular expression notYet. Any other error fails the test at once.
func (c *Client) AwaitAccepted(t testing.TB, notYet string, argv ...string) (reply Reply) {
	t.Helper()
	refusal := regexp.MustCompile(notYet)
	Eventually(t, fmt.Sprintf("%q is no longer refused with %s", argv, notYet), func() bool {
		var err error
		reply, err = c.Do(argv...)
		if err != nil || (reply.IsError() && !refusal.Match(reply.Text)) {
			t.Fatalf("%q: %s, %v", argv, reply, err)
		}
		return !reply.IsError()
	})
	return reply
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
