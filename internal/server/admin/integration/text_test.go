package integration_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/texttest"
)

func TestACLFileAsSaved(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const want = "*[$default $shop $store ]"
		texttest.Check(t, "user shop on >word\n# other\nuser store on\n", want, func(path string) (string, error) {
			ts := servertest.StartConfigured(t, 1, func(c *config.Config) { c.Aclfile = path })
			defer ts.Stop()
			c := ts.Dial()
			if reply := c.Line("acl load"); reply.IsError() {
				return "", errors.New(reply.Str)
			}
			return servertest.Flat(c.Line("acl users")), nil
		})
	})
}

func TestRewrittenUsersAreReadBack(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "redis.conf")
		c := servertest.StartConfigured(t, 1, func(c *config.Config) { c.ConfigFile = path }).Dial()
		c.Do("ACL", "SETUSER", "", "on")
		c.Want("config rewrite", "OK")
		if text, err := os.ReadFile(path); err != nil || !strings.Contains(string(text), `user "" on `) {
			t.Errorf("the empty name is missing (%v):\n%s", err, text)
		}
	})
}

// An argument is binary, so a mark that redis-cli -x has taken from a file reaches the server.
func TestByteOrderMarkInArgumentIsNamed(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for command, text := range map[string]string{
			"JSON.SET k $": "{}\n", "FUNCTION LOAD": "#!lua name=a\n", "SCRIPT LOAD": "return 1\n",
		} {
			for _, form := range texttest.Forms(text)[:3] {
				if reply := c.Do(append(strings.Fields(command), form.Data)...); !strings.Contains(reply.Str, "byte order mark") {
					t.Errorf("%s with %s: %q", command, form.Name, reply.Str)
				}
			}
		}
	})
}
