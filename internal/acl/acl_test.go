package acl

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
	"vermilion/internal/testutil/campaign"
)

// may returns the verdict for a command line.
func may(u *User, line string) Verdict {
	var argv [][]byte
	for _, w := range strings.Fields(line) {
		argv = append(argv, []byte(w))
	}
	v, _ := u.Check(cmdtable.ServerTable().Resolve(argv), argv, 0)
	return v
}

func userOf(t *testing.T, rules string) *User {
	t.Helper()
	us := NewUsers(cmdtable.ServerTable(), false)
	if err := us.Set("bob", strings.Fields(rules)); err != nil {
		t.Fatalf("%s: %v", rules, err)
	}
	return us.Get("bob")
}

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		rules, line string
		want        Verdict
	}{
		{"", "get a", DeniedCommand},
		{"+@all", "get a", DeniedKey},
		{"+@all ~*", "get a", Allowed},
		{"+@all ~*", "publish c m", DeniedChannel},
		{"+@all ~* &c*", "publish c m", Allowed},
		{"+@all ~* &c*", "subscribe c d", DeniedChannel},
		{"+@all ~* &c*", "psubscribe c*", Allowed},
		{"+@all ~* &c*", "psubscribe cc*", DeniedChannel},
		{"+@all ~* &c*", "unsubscribe d", Allowed},
		{"+@read ~a*", "get a1", Allowed},
		{"+@read ~a*", "get b1", DeniedKey},
		{"+@read ~a*", "set a1 x", DeniedCommand},
		{"+@all -@write ~*", "set a x", DeniedCommand},
		{"+@all -config|set ~*", "config get x", Allowed},
		{"+@all -config|set ~*", "config set x y", DeniedCommand},
		{"+config|get", "config get x", Allowed},
		{"+config|get", "config set x y", DeniedCommand},
		{"+select|0", "select 0", Allowed},
		{"+select|0", "select 1", DeniedCommand},
		{"+@all %R~r* %W~w*", "get r", Allowed},
		{"+@all %R~r* %W~w*", "set r x", DeniedKey},
		{"+@all %R~r* %W~w*", "copy r w", Allowed},
		{"+@all %R~r* %W~w*", "copy w r", DeniedKey},
		{"+@all %RW~x*", "getset x y", Allowed},
		{"+get ~a (+set ~b)", "get a", Allowed},
		{"+get ~a (+set ~b)", "set b x", Allowed},
		{"+get ~a (+set ~b)", "set a x", DeniedKey},
		{"+get ~a (+set ~b)", "get b", DeniedKey},
		{"+get ~a (+set ~b) clearselectors", "set b x", DeniedCommand},
		{"", "auth x", Allowed},
	} {
		if got := may(userOf(t, c.rules), c.line); got != c.want {
			t.Errorf("%q: %s: %d, want %d", c.rules, c.line, got, c.want)
		}
	}
}

// TestCheckSeesWhatHandlersUse has lines with repeated options or misleading arguments, and commands that reach other
// databases than the selected one, which is 0.
func TestCheckSeesWhatHandlersUse(t *testing.T) {
	for _, c := range []struct {
		rules, line string
		want        Verdict
	}{
		{"~a*", "georadius a 0 0 1 m store a1 store a2", Allowed},
		{"~a*", "georadius a 0 0 1 m store a1 store b", DeniedKey},
		{"~a*", "georadius a 0 0 1 m storedist a1 storedist b", DeniedKey},
		{"~a*", "georadius a 0 0 1 m store b storedist a1", DeniedKey}, // as in Redis, although b is not written
		{"~a*", "georadiusbymember a m 1 m store a1 store b", DeniedKey},
		{"~a* ~by", "sort a store by store b", DeniedKey},
		{"~a* ~streams ~noack", "xreadgroup noack group g streams noack streams b >", DeniedKey},
		{"~a*", "migrate h 1 b 0 1 auth keys a", DeniedKey},
		{"~* db=0,1", "copy a b db 1 db 0", Allowed},
		{"~* db=0,1", "copy a b db 1 db 2", DeniedDatabase},
		{"~* db=0", "cluster flushslot 1", DeniedDatabase},
		{"~* db=0", "trimslots ranges 1 0 1", DeniedDatabase},
		{"~* db=0", "psync ? -1", DeniedDatabase},
		{"~* db=0", "debug digest", DeniedDatabase},
		{"~* db=1", "cluster getkeysinslot 1 1", DeniedDatabase},
		{"~* db=1", "cluster countkeysinslot 1", DeniedDatabase},
		{"~* db=1", "bless scan 0 no-evict", DeniedDatabase},
		{"~* db=1", "ft.create i schema t text", DeniedDatabase},
		{"~* db=1", "exec", Allowed},
		{"~* db=1", "exec xx a", DeniedDatabase},
	} {
		if got := may(userOf(t, "+@all "+c.rules), c.line); got != c.want {
			t.Errorf("%q: %s: %d, want %d", c.rules, c.line, got, c.want)
		}
	}
}

func TestPatternsThatCoverTheEmptyPrefix(t *testing.T) {
	argv := [][]byte{[]byte("ft.info"), []byte("index")}
	for pattern, want := range map[string]bool{"~*": true, "%R~*": true, "%W~*": false, "%R~a*": false} {
		u := userOf(t, "+@all "+pattern)
		if got := u.AllowsPrefixes(cmdtable.Lookup(argv[0]), argv, 0, []string{""}, Read); got != want {
			t.Errorf("%s: got %t, want %t", pattern, got, want)
		}
	}
}

func TestPasswords(t *testing.T) {
	const rules = "on >one >two"
	for _, c := range []struct {
		rules, password string
		ok              bool
	}{
		{rules, "one", true}, {rules, "two", true}, {rules, "three", false}, {rules + " off", "one", false}, {rules + " <one", "one", false},
		{rules + " nopass", "three", true}, {rules + " resetpass", "one", false}, {rules + " reset on", "one", false}, {"on nopass >x", "y", false},
	} {
		if got := userOf(t, c.rules).Accepts([]byte(c.password)); got != c.ok {
			t.Errorf("rules %q: Accepts(%s) = %v, want the opposite", c.rules, c.password, got)
		}
	}
}

// TestSetIsAtomic checks that an invalid rule leaves the user unchanged.
func TestSetIsAtomic(t *testing.T) {
	us := NewUsers(cmdtable.ServerTable(), false)
	if err := us.Set("bob", []string{"on", "+get", "~a"}); err != nil {
		t.Fatal(err)
	}
	u := us.Get("bob")
	before := u.line(false)
	for _, bad := range []string{"+nosuch", "+@nosuch", "-get|x", "foo", "%~a", "%X~a", "~a b", "#12", "<one", "+config|get|x", "+config|", "+config|nosuch", "(+get", "(+nosuch)"} {
		if err := us.Set("bob", []string{"+set", "off", bad}); err == nil {
			t.Errorf("%q was accepted", bad)
		}
		if u.line(false) != before {
			t.Errorf("invalid rule %q changed the user to %q", bad, u.line(false))
		}
	}
}

// TestRules checks that a user's description round-trips.
func TestRules(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	choices := []string{"+@all", "-@all", "on", "off", "nopass", ">a", ">b", "~a*", "~b", "%R~c", "%W~c", "%W~d", "&x", "&y", "allkeys", "resetkeys", "allchannels",
		"resetchannels", "sanitize-payload", "skip-sanitize-payload", "(+get ~a)", "(+@all ~* &*)", "(+@read %R~x &y)",
		"+select|1", "+select|2", "role=r", "role=s,r", "resetroles"}
	for _, name := range cmdtable.CategoryNames() {
		choices = append(choices, "+@"+name, "-@"+name)
	}
	for row := range rows(cmdtable.ServerTable()) {
		choices = append(choices, "+"+row.FullName(), "-"+row.FullName())
	}
	for range 300 {
		us := NewUsers(cmdtable.ServerTable(), r.IntN(2) == 0)
		for range r.IntN(20) { // some combinations are invalid
			_ = us.Set("bob", []string{choices[r.IntN(len(choices))]})
			_ = us.SetRole("r", []string{choices[r.IntN(len(choices))]})
			_ = us.SetRole("s", []string{choices[r.IntN(len(choices))]})
		}
		if us.Get("bob") == nil {
			continue
		}
		text := us.Text()
		again := NewUsers(cmdtable.ServerTable(), us.allChannels)
		if _, err := again.Replace("file", text); err != nil {
			t.Fatalf("%s\n%v", text, err)
		}
		if got := again.Text(); got != text {
			t.Fatalf("%s\nbecame\n%s", text, got)
		}
		for row := range rows(cmdtable.ServerTable()) {
			a, b := us.Get("bob").selectors, again.Get("bob").selectors
			for i := range a {
				if a[i].commands.has(row.ID) != b[i].commands.has(row.ID) {
					t.Fatalf("%s\npermission for %s differs after reloading", text, row.FullName())
				}
			}
		}
	}
}

func TestReplaceRefuses(t *testing.T) {
	us := NewUsers(cmdtable.ServerTable(), false)
	before := us.Text()
	for text, want := range map[string]string{
		"user a on\nuser a off":       "WARNING: Duplicate user 'a' found on line 2. ",
		"usr a on":                    "f:1 should start with user keyword followed by the username. ",
		"\n\nuser a +nosuch +x foo #": "f:3: Error in applying operation '+nosuch': Unknown command or category name in ACL. f:3: Error in applying operation '+x': Unknown command or category name in ACL. f:3: Syntax error. (a comment needs a line of its own) ",
	} {
		_, err := us.Replace("f", text)
		if err == nil || !strings.HasPrefix(err.Error(), want+"WARNING: ACL errors") {
			t.Errorf("%q: %v", text, err)
		}
	}
	if us.Text() != before {
		t.Error("a failed Replace changed the users")
	}
}

// TestReplaceKeepsUsers checks that pointers to users stay valid unless the user is deleted.
func TestReplaceKeepsUsers(t *testing.T) {
	us := NewUsers(cmdtable.ServerTable(), false)
	for _, name := range []string{"stays", "goes"} {
		if err := us.Set(name, []string{"on"}); err != nil {
			t.Fatal(err)
		}
	}
	stays, goes := us.Get("stays"), us.Get("goes")
	deleted, err := us.Replace("f", "user stays off\nuser new on")
	if err != nil || !slices.Equal(deleted, []*User{goes}) {
		t.Fatalf("Replace deleted %v with error %v, want only the user goes", deleted, err)
	}
	if us.Get("stays") != stays || stays.Enabled() {
		t.Error("the existing *User was not updated in place")
	}
	if us.Get("goes") != nil || us.Get("new") == nil || us.Default() == nil {
		t.Error("the users do not match the file")
	}
}

func TestLog(t *testing.T) {
	var l Log
	for i, e := range []Entry{{Object: "a", TimeMs: 1}, {Object: "b", TimeMs: 2}, {Object: "a", TimeMs: 3}, {Object: "a", TimeMs: 70_000}, {Object: "c", TimeMs: 70_001}} {
		l.Add(e, 3)
		if got := l.Latest(1); got[0].Object != e.Object {
			t.Errorf("entry %d: Latest(1) = %+v, want the entry just added", i, got)
		}
	}
	if got := l.Latest(10); len(got) != 3 || got[1].Count != 1 || got[2].Count != 2 {
		t.Errorf("Latest(10) = %+v, want 3 entries, the last two with counts 1 and 2", got)
	}
	l.Reset()
	if got := l.Latest(10); len(got) != 0 {
		t.Errorf("Latest(10) = %+v, want no entries", got)
	}
}

func BenchmarkCheck(b *testing.B) {
	us := NewUsers(cmdtable.ServerTable(), false)
	_ = us.Set("limited", strings.Fields("on +@all -@dangerous ~cache:* ~session:*"))
	_ = us.SetRole("limited", strings.Fields("+@all -@dangerous ~cache:* ~session:*"))
	_ = us.Set("role", strings.Fields("on role=limited"))
	argv := [][]byte{[]byte("get"), []byte("session:12345")}
	row := cmdtable.ServerTable().Resolve(argv)
	for _, name := range []string{"default", "limited", "role"} {
		u := us.Get(name)
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				u.Check(row, argv, 0)
			}
		})
	}
}
