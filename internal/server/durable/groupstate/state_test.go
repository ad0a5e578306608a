package groupstate

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/acl"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/scripting"
)

// testNode is a State without a server. It implements Node and Clients.
type testNode struct {
	*State
	t            testing.TB
	file         string
	history      string
	behind       bool
	disconnected []string
}

func (n *testNode) History() string                                        { return n.history }
func (n *testNode) IsBehind() bool                                         { return n.behind }
func (n *testNode) RefuseChange(*engine.Session) string                    { return "" }
func (n *testNode) DisconnectDeniedSubscribers(*engine.Session, *acl.User) {}

func (n *testNode) DisconnectUser(_ *engine.Session, u *acl.User) {
	n.disconnected = append(n.disconnected, u.Name)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newLeader returns a node whose configuration file has the given parameters.
func newLeader(t testing.TB, lines ...string) *testNode {
	n := &testNode{t: t, file: filepath.Join(t.TempDir(), "redis.conf"), history: "first"}
	n.edit(lines...)
	cfg, err := config.Load([]string{"redis-server", n.file, "--io-threads", "1"}, config.Host{})
	check(t, err)
	e, err := engine.New(cfg, logfile.New())
	check(t, err)
	n.State = New(e, scripting.New(e), n, n)
	n.Init()
	t.Cleanup(func() {
		n.worker.CloseGate()
		e.Space.Release(n.worker)
	})
	return n
}

func newFollower(t testing.TB, lines ...string) *testNode {
	n := newLeader(t, lines...)
	n.engine.Conditions.Set(engine.NotLeader, true)
	return n
}

func (n *testNode) edit(lines ...string) {
	check(n.t, os.WriteFile(n.file, []byte(strings.Join(lines, "\n")), 0o600))
}

// applyFiles executes a request after it has been through its encoding, and returns the changes or the error.
func (n *testNode) applyFiles(items ...string) string {
	files, err := n.ReadFiles(nil)
	if err != nil {
		return err.Error()
	}
	r, err := DecodeRequest(Request{files, items}.Encode())
	check(n.t, err)
	changes, err := n.Execute(n.t.Context(), r)
	if err != nil {
		return err.Error()
	}
	return strings.Join(changes, "; ")
}

// call calls Apply or Restore.
func (n *testNode) call(method func([]byte) error, data []byte) {
	n.t.Helper()
	var err error
	n.worker.Exclusively(func() { err = method(data) })
	check(n.t, err)
}

func (n *testNode) wantPassword(password string) {
	n.t.Helper()
	u := n.engine.Users.Default()
	if n.engine.Cfg.Requirepass != password || !u.Accepts([]byte(password)) || u.AllowsAnonymous() {
		n.t.Errorf("requirepass is %q and the user %q, want %q", n.engine.Cfg.Requirepass, u.Definition(), password)
	}
}

func TestSnapshotOverridesFiles(t *testing.T) {
	leader := newLeader(t)
	leader.edit("requirepass pw", "timeout 5", "role reader +get ~*", "user app on >x role=reader")
	leader.applyFiles(allUsers, allSettings)
	leader.call(leader.scripts.Apply, []byte("Lreturn 1"))
	leader.call(leader.proposers.scriptCache.kind.Apply, []byte("return 2"))

	n := newFollower(t, "maxmemory 10mb")
	check(t, n.engine.Users.Set("local", nil))
	n.call(func(field []byte) error { return n.restore(string(field)) }, []byte(leader.SnapshotField().Value))
	n.wantPassword("pw")
	if !maps.Equal(n.Sums(), leader.Sums()) || n.engine.Users.Text() != leader.engine.Users.Text() {
		t.Errorf("the follower has the sums %v and the users %s", n.Sums(), n.engine.Users.Text())
	}
	if !maps.Equal(settingsOf(n.engine.Cfg), settingsOf(leader.engine.Cfg)) || n.scripts.lua.Count() != 2 {
		t.Errorf("the follower has %d scripts and the settings %v", n.scripts.lua.Count(), settingsOf(n.engine.Cfg))
	}
	if !slices.Contains(n.disconnected, "local") || !slices.Contains(n.disconnected, acl.DefaultName) {
		t.Errorf("only the sessions of %q have ended", n.disconnected)
	}
}

func TestCheckpointOutranksOlderLog(t *testing.T) {
	leader := newLeader(t, "requirepass 0")
	snapshot := leader.users.Snapshot()
	leader.call(leader.users.Restore, snapshot)
	var records [][]byte
	var checkpoint []byte
	for _, password := range []string{"1", "2", "3"} {
		check(t, leader.CheckpointUsers(t.Context(), func(stored []byte) error {
			checkpoint = stored
			return nil
		}))
		leader.edit("requirepass " + password)
		leader.applyFiles(allUsers)
		records = append(records, leader.users.group.access.encode(nil))
	}

	n := newFollower(t, "requirepass file")
	n.call(n.ResumeUsers, checkpoint)
	n.wantPassword("2")
	n.call(n.users.Restore, snapshot)
	for _, record := range records {
		n.wantPassword("2")
		n.call(n.users.Apply, record)
	}
	n.wantPassword("3")
	n.history = "recovered"
	n.call(n.users.Restore, snapshot)
	n.wantPassword("0")
}

func TestSettingsOfOtherVersions(t *testing.T) {
	n := newFollower(t, "timeout 5", "maxclients 50")
	snapshot := (&parameters{"of-a-newer-version": "x", "maxclients": "1", "maxmemory-samples": "9"}).encode(nil)
	n.call(n.settings.Restore, snapshot)
	if cfg := n.engine.Cfg; cfg.Timeout != 0 || cfg.Maxclients != 50 || cfg.MaxmemorySamples != 9 {
		t.Errorf("timeout %d, maxclients %d, maxmemory-samples %d", cfg.Timeout, cfg.Maxclients, cfg.MaxmemorySamples)
	}
	if !bytes.Equal(n.settings.Snapshot(), snapshot) {
		t.Errorf("the node passes on %q", n.settings.Snapshot())
	}
}

func TestScriptsIgnoreWhatOneNodeHasLoaded(t *testing.T) {
	n := newFollower(t)
	empty := n.scripts.Snapshot()
	n.call(n.scripts.Apply, []byte("Lreturn 1"))
	if !n.scripts.lua.IsLoaded([]byte("return 1")) || bytes.Equal(n.scripts.Snapshot(), empty) {
		t.Error("the script is missing")
	}
	n.call(n.scripts.Apply, []byte("F"))
	_, err := n.scripts.lua.Load([]byte("return 2"))
	check(t, err)
	if n.scripts.lua.Count() != 1 || !bytes.Equal(n.scripts.Snapshot(), empty) {
		t.Errorf("the node has %d scripts, and the snapshot %q", n.scripts.lua.Count(), n.scripts.Snapshot())
	}
}

func TestRequests(t *testing.T) {
	n := newLeader(t, "array-sparse-kmax 50", "array-sparse-kmin 40")
	const all = "requirepass pw|timeout 5|role r +get|user app on role=r"
	const unnamed = "existing users change only if you name them, so choose items such as 'settings' or 'users'; " +
		"this node's files would "
	for _, c := range []struct{ lines, items, want string }{
		{all, "user:app timeout", "user app: rule 'role=r'"},
		{all, "port", `"port" is no setting`},
		{all, "user:typo", `"user:typo" is no setting`},
		{all + "|timeout x", "", "configuration line 5"},
		{all + "|aclfile missing", "", "missing is missing"},
		{all, "TIMEOUT", "change timeout from '0' to '5'."},
		{all, "requirepass", "add requirepass; change user:default."},
		{all, "", "add role:r; add user:app; change array-sparse-kmax from '50' to '10'; " +
			"change array-sparse-kmin from '40' to '5'."},
		{all, "", "."},
		{all + "|user default on nopass", "users", "the aclfile or the line"},
		{all + "|requirepass new|user default on >pw", "users", "the aclfile or the line"},
		{"requirepass top secret", "", `configuration line 1 "requirepass ..."`},
		{"timeout 6|requirepass pw|role r +get", "", unnamed + "delete user:app."},
		{all + "|requirepass new", "", unnamed + "change requirepass, change user:default."},
		{"requirepass pw|role r +set|user app on role=r", "", unnamed + "change role:r."},
		{all, "", "."},
		{"timeout 5", "users", "change user:default (will need no password); delete requirepass; delete role:r; " +
			"delete user:app."},
	} {
		n.edit(strings.Split(c.lines, "|")...)
		if got := n.applyFiles(strings.Fields(c.items)...) + "."; !strings.HasPrefix(got, c.want) {
			t.Errorf("%q of %q: got %q, want %q", c.items, c.lines, got, c.want)
		}
	}
}

func TestRequestsWithLabels(t *testing.T) {
	n := newLeader(t, "raft-labels a=1 b=1")
	const all = "raft-labels a=2 c=2|timeout 5|user app on >x|requirepass pw"
	tooMany := "timeout 6|raft-labels"
	var allItems string
	for _, name := range strings.Split("defghijklmnopqr", "") {
		tooMany += " " + name + "=1"
		allItems += " label:" + name
	}
	for _, c := range []struct{ lines, items, want, labels string }{
		{all, "settings label:a=1", `this node's files do not have the label "a=1".`, "a=1 b=1"},
		{all, "users label:b=", `this node's files do not have the label "b=".`, "a=1 b=1"},
		{all, "label:typo", `"label:typo" is no setting`, "a=1 b=1"},
		{all + "|user default on nopass", "users label:a", "the aclfile or the line", "a=1 b=1"},
		{tooMany, "timeout" + allItems, "a group can't have more than 16 labels.", "a=1 b=1"},
		{all, "settings label:a=2", "change label:a=2; change timeout from '0' to '5'.", "a=2 b=1"},
		{all, "users", "add requirepass; add user:app; change user:default.", "a=2 b=1"},
		{all, "label:b", "delete label:b.", "a=2"},
		{all, "", "add label:c=2.", "a=2 c=2"},
		{all, "label:c=2", ".", "a=2 c=2"},
	} {
		n.edit(strings.Split(c.lines, "|")...)
		got := n.applyFiles(strings.Fields(c.items)...) + "."
		if !strings.HasPrefix(got, c.want) || n.Labels().String() != c.labels {
			t.Errorf("%q: got %q and the labels %q, want %q and %q", c.items, got, n.Labels(), c.want, c.labels)
		}
	}
}

// A group that joins a cluster loses its users and settings, so it must not keep the labels that describe them.
func TestNewShardAdoptsLabels(t *testing.T) {
	member, joiner := newLeader(t, "raft-labels a=1"), newLeader(t, "raft-labels a=2 b=2")
	joiner.call(func(template []byte) error { return joiner.Adopt(joiner.worker, template) }, member.Template())
	if got := joiner.Labels().String(); got != "a=1" {
		t.Errorf("the new shard has the labels %q", got)
	}
}

func TestPasswordAloneIgnoresTheUserInTheFiles(t *testing.T) {
	for _, user := range []string{"user default on nopass", "user default on >old"} {
		n := newLeader(t, "requirepass old")
		n.edit("requirepass new", user)
		n.applyFiles("requirepass")
		n.wantPassword("new")
	}
}

func TestLocalRescueLeavesNoTrace(t *testing.T) {
	n := newFollower(t)
	before := n.users.Snapshot()
	for _, password := range []string{"way-in", ""} {
		n.worker.Exclusively(func() { n.SetLocalRescue(password) })
		exists := n.engine.Users.Get(RescueUser) != nil
		if exists != (password != "") || !bytes.Equal(n.users.Snapshot(), before) {
			t.Errorf("with %q, the node has %s, and the group %q", password, n.engine.Users.Text(), n.users.Snapshot())
		}
	}
}

// Data that a kind rejects changes nothing.
func FuzzKinds(f *testing.F) {
	n := newFollower(f)
	for _, p := range n.kinds {
		f.Add(p.kind.Snapshot())
	}
	f.Add([]byte("\x01\x07default\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		n.worker.CloseGate()
		defer n.worker.OpenAndLeave()
		for _, p := range n.kinds {
			for _, method := range []func([]byte) error{p.kind.Apply, p.kind.Restore} {
				before := p.kind.Snapshot()
				if method(data) != nil && !bytes.Equal(p.kind.Snapshot(), before) {
					t.Errorf("rejected data has changed the %s", p.name)
				}
			}
		}
	})
}

func TestGroupStoresOnlyChangedSettings(t *testing.T) {
	n := newLeader(t, "timeout 5", "search-min-prefix 2")
	want := parameters{"timeout": "5", "search-min-prefix": "2", markParameter: ""}
	if !maps.Equal(n.settings.group, want) || n.settings.upgrade() != nil {
		t.Errorf("the group has %v, and would change %v", n.settings.group, n.settings.upgrade())
	}
}

func TestLeaderReplacesFormerDefaults(t *testing.T) {
	n := newLeader(t)
	establish := func() (proposed bool) {
		n.worker.Exclusively(func() { proposed = n.Establish(n.worker) })
		return proposed
	}
	old := parameters{"search-max-prefix-expansions": "200", "search-min-prefix": "3"}
	n.call(n.users.Restore, n.users.Snapshot())
	n.call(n.settings.Restore, old.encode(nil))
	if cfg := n.engine.Cfg; !establish() || cfg.SearchMaxPrefixExpansions != 1<<31-1 || cfg.SearchMinPrefix != 3 {
		t.Errorf("the group has %v", n.settings.group)
	}
	n.call(n.settings.Apply, old.encode(nil))
	if establish() || n.engine.Cfg.SearchMaxPrefixExpansions != 200 {
		t.Errorf("a limit that was set after the upgrade is gone: %v", n.settings.group)
	}
}
