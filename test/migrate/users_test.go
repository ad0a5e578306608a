package migrate

import (
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// The users go to another kind of server and back, as they are at the cutover.
func TestUsers(t *testing.T) {
	t.Parallel()
	servers := []string{"ours", oracletest.Redis88, oracletest.Valkey9}
	tooltest.OnEach(t, servers, func(t *testing.T, bin oracle.Binary) {
		first, second := serve(t, tooltest.Ours(t)).session(t), serve(t, bin)
		first.run(t, "ACL SETROLE reader %R~price:* +get; ACL SETUSER gone on >secret; "+
			"ACL SETUSER app on >secret ~shop:* +@all -@admin -spexpireat (~log +append) role=reader")
		r := start(t, "--users", "--pause", "1s", first.address(), second.address())
		r.awaitOutput("replicating changes")
		first.run(t, "ACL DELUSER gone")
		r.cutOver()
		third := serve(t, tooltest.Ours(t))
		start(t, "--users", "--once", second.address(), third.address()).awaitExit(0)
		start(t, "--reopen", second.address()).awaitExit(0)
		for _, s := range []site{second, third} {
			c := s[0].Client(t)
			oracle.WantError(t, c, "WRONGPASS", "AUTH", "gone", "secret")
			c.Must(t, "AUTH", "app", "secret")
			c.Must(t, "SET", "shop:1", "v")
			c.Must(t, "APPEND", "log", "v")
			c.Must(t, "GET", "price:1")
			oracle.WantError(t, c, "NOPERM", "SET", "price:1", "v")
			oracle.WantError(t, c, "NOPERM", "CONFIG", "GET", "dir")
		}
	})
}

func TestDryRunComparesUsersAndSettings(t *testing.T) {
	t.Parallel()
	source := serve(t, tooltest.Ours(t), "--maxmemory-policy", "allkeys-lru", "--json-auto-create-deep-paths", "yes")
	target := serve(t, oracle.Named(t, "real"))
	source.session(t).run(t, "ACL SETUSER app on >secret")
	r := start(t, "--dry-run", source.address(), target.address())
	r.awaitExit(0)
	for _, text := range []string{
		`maxmemory-policy: "allkeys-lru" in the source, "noeviction" in the target`,
		`json-auto-create-deep-paths: "yes" in the source, but the target lacks it`, "app. --users copies them",
	} {
		if !strings.Contains(r.output(), text) {
			t.Errorf("the report lacks %q", text)
		}
	}
	start(t, "--dry-run", "--users", source.address(), target.address()).awaitExit(0)
	oracle.Want(t, target[0].Client(t), "default", "ACL", "USERS")
}

func TestUsersOfEveryMaster(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		masters, target := cluster(t, tooltest.Ours(t), 2), serve(t, tooltest.Ours(t))
		masters[0].Client(t).Must(t, "ACL", "SETUSER", "first")
		masters[1].Client(t).Must(t, "ACL", "SETUSER", "second")
		start(t, "--users", "--once", masters.address(), target.address()).awaitExit(0)
		oracle.Want(t, target[0].Client(t), "default first second", "ACL", "USERS")
	})
}

// Taking either definition could bring back a revoked password.
func TestUserThatMastersDefineDifferently(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		masters, target := cluster(t, tooltest.Ours(t), 2), serve(t, tooltest.Ours(t))
		masters[0].Client(t).Must(t, "ACL", "SETUSER", "app", "on", ">new")
		masters[1].Client(t).Must(t, "ACL", "SETUSER", "app", "on", ">old")
		run := start(t, "--users", "--once", masters.address(), target.address())
		run.awaitExit(1)
		run.awaitOutput(`the user "app" cannot be copied: the masters of the source define it differently`)
		oracle.Want(t, target[0].Client(t), "default", "ACL", "USERS")
	})
}

func TestRoleThatMastersDefineDifferently(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		masters, target := cluster(t, tooltest.Ours(t), 2), serve(t, tooltest.Ours(t))
		masters[0].Client(t).Must(t, "ACL", "SETROLE", "unused", "+get")
		masters[1].Client(t).Must(t, "ACL", "SETROLE", "unused", "+@all")
		run := start(t, "--users", "--once", masters.address(), target.address())
		run.awaitExit(0)
		run.awaitOutput(`the role "unused" is not copied`)
		oracle.Want(t, target[0].Client(t), "", "ACL", "ROLES")
	})
}
