package integration_test

import (
	"os"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// With hide-user-data-from-log, the log contains no client names, user names or client input. For crash reports, see
// TestCrashReport.
func TestHideUserDataFromLog(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, redact := range []string{"no", "yes"} {
			ts := servertest.Start(t, 1)
			c := ts.Dial()
			c.Want("config set loglevel verbose", "OK")
			c.Want("config set hide-user-data-from-log "+redact, "OK")
			c.Want("acl setuser wendy on nopass +@all ~*", "OK")
			c.Want("auth wendy x", "OK")
			c.Want("client setname wendy", "OK")
			c.Want("replicaof no one", "OK")
			c.Want("replicaof 127.0.0.1 1", "OK")
			broken := ts.Dial()
			if _, err := broken.Conn.Write([]byte("*1\r\nwendy\r\n")); err != nil {
				t.Fatal(err)
			}
			broken.Receive()
			text, err := os.ReadFile(ts.LogFile)
			if err != nil {
				t.Fatal(err)
			}
			n, told := strings.Count(string(text), "wendy"), strings.Contains(string(text), "Protocol error")
			if (n == 0) != (redact == "yes") || !told {
				t.Errorf("hide %s: %d times in\n%s", redact, n, text)
			}
		}
	})
}
