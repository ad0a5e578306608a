package ft_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

const (
	noIndexPermission    = "-NOPERM User does not have the required permissions to query the index"
	noDatabasePermission = "-NOPERM No permissions to access database"
)

// secretIndex creates the index sec with the single document secret:1, and returns an administrator's connection.
func secretIndex(ts *servertest.Server) *servertest.Client {
	c := ts.Dial()
	c.Want("ft.create sec prefix 1 secret: schema pw tag", "OK")
	c.Want("hset secret:1 pw hunter2", "1")
	return c
}

// dialAs returns a connection authenticated as a user with the given ACL rules.
func dialAs(ts *servertest.Server, rules string) *servertest.Client {
	c := ts.Dial()
	c.Want("acl setuser u reset on nopass "+rules, "OK")
	c.Want("auth u x", "OK")
	return c
}

func TestSearchObeysSelectors(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		secretIndex(ts)
		const hit = "*[:1 $secret:1 ]"
		for _, test := range []struct{ rules, line, want string }{
			{"+@all ~shop:* (~* +exists)", "ft.search sec * nocontent", noIndexPermission},
			{"+@all ~shop:*", "_ft.catalog definitions", noIndexPermission},
			{"+@all ~shop:* (~* +@all db=1)", "ft.search sec * nocontent", noIndexPermission},
			{"+@all ~shop:* (%R~secret:* +ft.search)", "ft.search sec * nocontent", hit},
			{"+@all ~shop:* (%R~secret:* +ft.search)", "ft.aggregate sec *", noIndexPermission},
			{"+@all %R~* (%W~* +@all)", "ft.dropindex sec dd", noIndexPermission},
			{"+@all ~shop:*", "ft.create spy prefix 1 secret: schema pw tag", noIndexPermission},
			{"+@all ~shop:*", "ft._createifnx spy prefix 2 shop: secret: schema pw tag", noIndexPermission},
			{"+@all ~shop:*", "ft.create spy prefix 1 shop: prefix 1 secret: schema pw tag", noIndexPermission},
			{"+@all ~shop:*", "ft.create spy schema pw tag", noIndexPermission},
			{"+@all ~shop:* (~* +exists)", "ft.create spy schema pw tag", noIndexPermission},
			{"+@all ~shop:*", "ft.create own prefix 1 shop:a schema pw tag", "OK"},
			{"+@all ~shop:*", "ft.create own replace prefix 1 secret: schema pw tag", noIndexPermission},
		} {
			dialAs(ts, test.rules).Want(test.line, test.want)
		}
	})
}

func TestSearchObeysDatabaseRule(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		secretIndex(ts)
		c := dialAs(ts, "+@all ~* db=1")
		c.Want("ft.create all schema pw tag", noDatabasePermission)
		c.Want("select 1", "OK")
		for _, line := range []string{
			"ft.search sec *", "ft.aggregate sec *", "ft.info sec", "ft.tagvals sec pw", "ft.spellcheck sec hunter",
			"ft.watch sec *", "ft.get sec secret:1", "ft.alter sec schema add n numeric", "ft.aliasadd a sec",
			"ft.dictadd d word", "ft._list", "ft.dropindex sec dd",
		} {
			c.Want(line, noDatabasePermission)
		}
		c.Want("ft.sugadd s word 1", "1") // an ordinary key of the selected database
	})
}

func TestCursorOfOthersCannotBeDeleted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		admin := secretIndex(ts)
		admin.Want("hset secret:2 pw other", "1")
		id := admin.Line("ft.aggregate sec * load 1 @pw withcursor count 1").Elems[1].Int
		c := dialAs(ts, "+@all ~shop:*")
		c.Want("ft.create own prefix 1 shop: schema pw tag", "OK")
		c.Want(fmt.Sprint("ft.cursor del own ", id), "-Cursor does not exist")
		admin.Want(fmt.Sprint("ft.cursor del sec ", id), "OK")
	})
}

func TestWatchEndsWithDatabaseRule(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		admin := secretIndex(ts)
		c := dialAs(ts, "+@all ~*")
		if v := c.Line("ft.watch sec *"); v.IsError() {
			t.Fatal(v)
		}
		admin.Want("acl setuser u db=1", "OK")
		if !c.Closed() {
			t.Error("the client still watches database 0")
		}
	})
}

// The coordinator must check the ACL, because the other nodes do not know the user.
func TestClusterChecksDefinitionsBeforeForwarding(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		secretIndex(ts)
		ts.EditSlotMap(func(m *engine.SlotMap) { m.Sharded = true })
		c := dialAs(ts, "+@all ~shop:* (~* +exists)")
		for _, line := range []string{
			"ft.create spy prefix 1 secret: schema pw tag", "ft.create sec replace prefix 1 shop: schema pw tag",
			"ft.dropindex sec", "ft.drop sec", "ft.aliasadd a sec", "ft.search sec *",
		} {
			c.Want(line, noIndexPermission)
		}
		c.Want("ft.dropindex unknown dd", "-SEARCH_INDEX_NOT_FOUND Index not found: unknown")
	})
}

// FLUSHDB replaces all databases at once if it has much to free and the others are empty. The indexes must survive
// that.
func TestFlushOfOtherDatabaseKeepsIndexes(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema t text", "OK")
		c.Want("select 1", "OK")
		c.Do("SET", "large", strings.Repeat("x", 2<<20))
		c.Want("flushdb", "OK")
		c.Want("ft._list", "*[+i ]")
	})
}

// The replies of these writes reveal information about the value, so write access alone is not enough.
func TestWriteOnlyUserCannotRead(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		admin := secretIndex(ts)
		admin.Want("cms.initbydim secret:cms 9 3", "OK")
		admin.Do("JSON.SET", "secret:json", "$", `[{"pin":7}]`)
		c := dialAs(ts, "+@all ~shop:* %W~secret:*")
		c.Want("ft.create own prefix 1 shop: schema pw tag", "OK")
		for _, line := range []string{
			"cms.incrby secret:cms x 0", "json.mset secret:json $[?(@.pin>5)].pin 1",
			"json.numincrby secret:json $..pin 0",
			"ft.add own secret:1 1 replace partial if @pw>'h' fields a b",
			"ft.safeadd own secret:1 1 replace partial if @pw>'h' fields a b",
			"bf.add secret:bloom x", "cf.addnx secret:cuckoo x", "cf.del secret:cuckoo x",
			"ft.sugadd secret:words w 0 incr", "vrem secret:vectors a",
		} {
			if got := c.Do(strings.Fields(line)...); !strings.HasPrefix(got.Str, "NOPERM") {
				t.Errorf("%s: %s", line, got)
			}
		}
	})
}

func TestWatchEndsWithItsUser(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		admin := secretIndex(ts)
		admin.Want("acl setuser low on nopass +@all ~shop:*", "OK")
		for i, login := range []string{"auth low x", "hello 3 auth low x", "hello 2 auth low x", "reset"} {
			c := dialAs(ts, "+@all ~*")
			c.Line("hello 3")
			c.Line("ft.watch sec *")
			c.Want("auth u x", "OK") // neither authenticating again as the same user nor a failed login ends the watch
			c.Line("auth nobody x")
			admin.Want(fmt.Sprintf("hset secret:before%d pw x", i), "1")
			if got := event(c); !strings.HasPrefix(got, "match ") {
				t.Fatalf("before %s: %s", login, got)
			}
			c.Line(login)
			admin.Want(fmt.Sprintf("hset secret:after%d pw x", i), "1")
			if login != "reset" {
				if got := event(c); got != "unwatch The connection has another user" {
					t.Errorf("after %s: %s", login, got)
				}
			}
			c.Want("ping", "PONG")
		}
	})
}
