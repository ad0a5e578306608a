package migrate

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"vermilion/test/tooltest"
)

// readerLogin precedes an address, to log in as the user that createReader creates.
const readerLogin = "redis://migrate:a-long-password@"

// createReader returns the command with which the reference creates the tool's user, with further rules.
func createReader(t *testing.T, rules ...string) []string {
	t.Helper()
	return append(fromReference(t, `ACL SETUSER migrate .*`), rules...)
}

// cutoverRules returns the rules that the reference adds for the cutover.
func cutoverRules(t *testing.T) []string { return fromReference(t, `\+config\|get .*`) }

// fromReference returns the words of the first match in the reference.
func fromReference(t *testing.T, pattern string) []string {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/redis-migrate.md")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(regexp.MustCompile(pattern).FindString(string(page)))
}

// asReader returns the address of a source. If that is Vermilion, the address has the documented user.
func (s site) asReader(t *testing.T) string {
	t.Helper()
	if s[0].Name != "ours" {
		return s.address()
	}
	for _, server := range s {
		server.Client(t).Must(t, createReader(t, cutoverRules(t)...)...)
	}
	return readerLogin + s.address()
}

// With the rights of a reader, the tool does not count as a replica. With those of a replica, it does, as on Redis.
func TestRightsOfTheTool(t *testing.T) {
	t.Parallel()
	for rules, wantReplicas := range map[string]string{"+replread": "0", "-replread +psync +replconf": "1"} {
		tooltest.Case(t, rules, func(t *testing.T) {
			source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
			from, c := source.asReader(t), source[0].Client(t)
			c.Must(t, strings.Fields("ACL SETUSER migrate "+rules)...)
			c.Must(t, "FT.CREATE", "all", "SCHEMA", "t", "TEXT")
			fill(t, source[0], 100)
			start(t, "--dry-run", from, target.address()).awaitExit(0)
			r := start(t, from, target.address())
			r.awaitOutput("replicating changes")
			c.Must(t, "SELECT", "1")
			c.Must(t, "SET", "k", "v")
			c.Must(t, "CLIENT", "KILL", "TYPE", "replica")
			r.awaitOutput("reconnected and resumed")
			if got := c.Info(t, "connected_slaves"); got != wantReplicas {
				t.Errorf("connected_slaves is %s, want %s", got, wantReplicas)
			}
			r.cutOver()
			same(t, source, target)
		})
	}
}

// The user may not ask for json-auto-create-deep-paths, and need not: Vermilion propagates the results.
func TestReaderCopiesDeepPaths(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t), "--json-auto-create-deep-paths", "yes").session(t)
		target := serve(t, tooltest.Ours(t)).session(t)
		source.run(t, `JSON.SET doc $ {"a":{"n":1},"b":{}}`)
		from := source.asReader(t)
		source.run(t, "ACL SETUSER migrate -config")
		r := start(t, "--close-source=false", from, target.address())
		r.awaitOutput("replicating changes")
		source.run(t, "JSON.NUMINCRBY doc $.*.n 2") // succeeds on both servers, with different effects
		r.cutOver()
		if got, want := target.run(t, "JSON.GET doc")[0], source.run(t, "JSON.GET doc")[0]; got != want {
			t.Errorf("the target has %s, want %s", got, want)
		}
	})
}

// SCAN leaves out the keys that a user may not access. The tool must not take the rest for the whole.
func TestUserWithSomeKeys(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, tooltest.Ours(t)).session(t)
		from := source.asReader(t)
		source.run(t, "MSET shop:1 v other:1 v; ACL SETUSER migrate resetkeys %R~shop:*")
		r := start(t, "--scan", "--once", from, target.address())
		r.awaitOutput("The result would be incomplete")
		r.awaitExit(1)

		target.run(t, "FLUSHALL")
		start(t, "--scan", "--once", "--match", "shop:*", from, target.address()).awaitExit(0)
		target.site[0].Client(t).Must(t, "RENAME", "shop:1", "other:2")

		target.run(t, "ACL SETUSER migrate on >a-long-password ~shop:* ~redis-migrate* +@all")
		r = start(t, "--scan", "--once", "--match", "shop:*", from, readerLogin+target.address())
		r.awaitOutput("the target has keys")
		r.awaitExit(1)
	})
}
