package integration_test

import (
	"io"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

func TestPreAuthLimitsApplyAfterReset(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		ts.Dial().Want("config set requirepass pw", "OK")
		command := func(args ...string) string { return string(resp.AppendCommand(nil, args...)) }
		const (
			tooMany = "-ERR Protocol error: unauthenticated multibulk length"
			tooLong = "-ERR Protocol error: unauthenticated bulk length"
		)
		many := command(strings.Fields("exists 1 2 3 4 5 6 7 8 9 10 11")...)
		for _, test := range []struct{ input, want string }{
			{many, tooMany},
			{"*1000000\r\n", tooMany},
			{"*2\r\n$4\r\necho\r\n$100000000\r\n", tooLong},
			{command("auth", "pw") + many, "+OK :0"},
			{"\r\n" + command("ping"), "-NOAUTH Authentication required."},
		} {
			c := ts.Dial()
			c.Want("auth pw", "OK")
			if _, err := io.WriteString(c.Conn, command("reset")+test.input); err != nil {
				t.Fatal(err)
			}
			got, want := servertest.Flat(c.Receive()), "+RESET "+test.want
			for len(got) < len(want) && strings.HasPrefix(want, got) {
				got += " " + servertest.Flat(c.Receive())
			}
			if got != want {
				t.Errorf("%q: got %s, want %s", test.input, got, want)
			}
		}
	})
}

// The conditions of EXEC read the database that is selected before the queued commands run.
func TestExecConditionsObeyDatabaseRule(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("set k secret", "OK")
		c.Want("acl setuser u on nopass ~* +@all db=1", "OK")
		c.Want("auth u x", "OK")
		for _, test := range []struct{ exec, want string }{
			{"exec ifeq k secret",
				"-EXECABORT Transaction discarded because of: NOPERM No permissions to access database"},
			{"exec", "*[+OK ]"},
		} {
			c.Want("multi", "OK")
			c.Want("select 1", "QUEUED")
			c.Want(test.exec, test.want)
		}
	})
}
