package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

var failingLogins = []string{
	"auth wrong",
	"auth nobody wrong",
	"auth disabled pw",
	`auth "internal connection" wrong`,
	"auth a b c",
	"hello 3 auth nobody wrong setname new",
	"hello 3 setname new auth nobody wrong",
	`hello 3 auth "internal connection" wrong`,
	`hello 3 auth default admin setname "a b"`,
	"hello 3 auth default admin setname new nonsense",
	"hello 4 auth default admin",
}

func TestFailedLoginChangesNothing(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		secret := ""
		secret = ts.Hooks.ClusterSecret()
		admin := ts.Dial()
		admin.Want("acl setuser limited on >pw +ping", "OK")
		admin.Want("acl setuser disabled off >pw +@all", "OK")
		admin.Want("config set requirepass admin", "OK")
		newestClient := func() string {
			lines := strings.Split(strings.TrimSpace(admin.Line("client list").Str), "\n")
			fields := servertest.ClientFields(lines[len(lines)-1])
			return strings.Join([]string{fields["id"], fields["user"], fields["name"], fields["resp"]}, " ")
		}
		for _, test := range []struct{ login, refusal string }{
			{"reset", "NOAUTH"},
			{"auth limited pw", "NOPERM"},
			{`auth "internal connection" ` + secret, "NOPERM"},
		} {
			c := ts.Dial()
			if v := c.Line(test.login); v.Type == resp.TypeError {
				t.Fatalf("%s: %s", test.login, v)
			}
			before, list := newestClient(), c.Line("_ft.catalog summary").String()
			for _, line := range failingLogins {
				if v := c.Line(line); v.Type != resp.TypeError {
					t.Fatalf("%s: %s", line, v)
				}
				if after := newestClient(); after != before {
					t.Errorf("%s, then %s: the client was %q and is %q", test.login, line, before, after)
				}
				if v := c.Line("config get requirepass"); !strings.HasPrefix(v.Str, test.refusal) {
					t.Errorf("%s, then %s: CONFIG GET replies %s", test.login, line, v)
				}
				if v := c.Line("_ft.catalog summary"); v.String() != list {
					t.Errorf("%s, then %s: _FT.CATALOG replies %s", test.login, line, v)
				}
			}
		}
	})
}

// Commands that were queued before a login with the cluster's secret do not run with more rights.
func TestClusterLoginInTransaction(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		secret := ""
		secret = ts.Hooks.ClusterSecret()
		c := ts.Dial()
		c.Want("multi", "OK")
		c.Want(`auth "internal connection" `+secret, "QUEUED")
		c.Want("config get port", "QUEUED")
		if v := c.Line("exec"); len(v.Elems) != 2 || !strings.HasPrefix(v.Elems[1].Str, "NOPERM") {
			t.Errorf("EXEC: %s", v)
		}
	})
}
