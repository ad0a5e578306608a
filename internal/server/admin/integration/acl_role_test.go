package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

// TestRoleChangeAffectsConnectedClients: a changed role applies at once to clients that are already connected.
func TestRoleChangeAffectsConnectedClients(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		admin, c := ts.Dial(), ts.Dial()
		admin.Want("acl setrole worker ~jobs +blpop +rpush +multi +exec +subscribe &news", "OK")
		admin.Want("acl setuser ann on nopass role=worker", "OK")
		c.Want("auth ann x", "OK")
		c.Want("rpush jobs 1", "1")

		waiting, queued, listening := ts.Dial(), ts.Dial(), ts.Dial()
		for _, client := range []*servertest.Client{waiting, queued, listening} {
			client.Want("auth ann x", "OK")
		}
		c.Want("blpop jobs 0", "*[$jobs $1 ]")
		waiting.Send("blpop", "jobs", "0")
		queued.Want("multi", "OK")
		queued.Want("rpush jobs 2", "QUEUED")
		listening.Want("subscribe news", "*[$subscribe $news :1 ]")
		for !strings.Contains(admin.Line("info clients").Str, "blocked_clients:1\r") {
		}

		admin.Want("acl setrole worker resetkeys resetchannels", "OK")
		c.Want("rpush jobs 3", "-NOPERM No permissions to access a key")
		if got := queued.Line("exec"); !strings.Contains(servertest.Flat(got), "NOPERM ACLs rules changed between the moment") {
			t.Errorf("EXEC: %s", servertest.Flat(got))
		}
		if !listening.Closed() {
			t.Error("a subscriber is still connected after its role lost access to the channel")
		}
		admin.Want("rpush jobs 4", "1")
		if got := servertest.Flat(waiting.Receive()); !strings.HasPrefix(got, "-NOPERM") {
			t.Errorf("BLPOP: %s", got)
		}
		admin.Want("llen jobs", "1")
		admin.Want("acl delrole worker",
			"-ERR Role 'worker' is assigned to one or more users. Remove it from them first.")
		admin.Want("acl deluser ann", "1")
		admin.Want("acl delrole worker none", "1")
		admin.Want("acl roles", "*[]")
	})
}

// In Redis mode, replies mention roles only if roles are used. In Valkey mode they always do.
func TestRoleReplies(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		const rules = "$passwords *[] $commands $+@all $keys $~* $channels $&*"
		// In the documentation of Valkey.
		const digest = "19566a9119379147926cb177af97ea4c8cc6cd5ef252ae6e6a0c587ae174e731"
		for _, line := range []string{
			"acl setrole reader ~app:* +get (+set db=1) | OK",
			"acl getuser default | *[$flags *[$on $nopass $sanitize-payload ] " + rules + " $selectors *[] ]",
			"acl setuser default role=reader | OK",
			"acl getuser default | *[$flags *[$on $nopass $sanitize-payload ] " + rules +
				" $selectors *[] $roles *[$reader ] ]",
			"acl getrole reader | *[$commands $-@all +get $keys $~app:* $channels $ $databases $alldbs " +
				"$selectors *[*[$commands $-@all +set $keys $ $channels $ $databases $db=1 ] ] $users *[$default ] ]",
			"acl list | *[$role reader ~app:* resetchannels -@all +get (resetchannels db=1 -@all +set) " +
				"$user default on nopass sanitize-payload ~* &* +@all role=reader ]",
			"acl getrole none | null",
			"acl setuser default resetroles | OK",
			"acl delrole reader | 1",
			"config set compatibility valkey | OK",
			"acl getuser default | *[$flags *[$on $nopass ] " + rules +
				" $databases $alldbs $selectors *[] $roles *[] ]",
			"acl list | *[$user default on nopass ~* &* +@all ]",
			"acl digest | " + digest,
		} {
			line, want, _ := strings.Cut(line, " | ")
			c.Want(line, want)
		}
		c.Line("hello 3")
		c.Want("acl setrole reader +get", "OK")
		got := c.Line("acl getrole reader")
		if got.Type != resp.TypeMap || got.Elems[len(got.Elems)-1].Type != resp.TypeArray {
			t.Errorf("ACL GETROLE replies %s with RESP3", got)
		}
	})
}

// CONFIG REWRITE leaves roles in the included file that has them, until they change.
func TestRewriteRoles(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		var path string
		const roles = "role reader +get ~app:*\nuser bob on nopass role=reader\n"
		ts := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
			dir := cfg.Dir()
			path = filepath.Join(dir, "redis.conf")
			cfg.ConfigFile = path
			for file, text := range map[string]string{path: "include " + path + ".more\n", path + ".more": roles} {
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
		})
		c := ts.Dial()
		rewritten := func() string {
			c.Want("config rewrite", "OK")
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			return string(text)
		}
		c.Want("acl setrole reader ~app:* +get", "OK")
		c.Want("acl setuser bob on nopass role=reader", "OK")
		if text := rewritten(); !strings.HasPrefix(text, "include") || strings.Contains(text, "role") {
			t.Errorf("the rewritten file repeats a role from its included file:\n%s", text)
		}
		c.Want("acl setrole reader +set", "OK")
		const want = "\nrole reader ~app:* resetchannels -@all +get +set\n"
		text := rewritten()
		if !strings.HasPrefix(text, "# include") || !strings.Contains(text, want) ||
			strings.Count(text, "role r") != 1 {
			t.Errorf("want the changed role exactly once in the rewritten file:\n%s", text)
		}
	})
}
