package acl

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
)

// withRoles are users and roles made by lines "name: rules" and "role name: rules".
func withRoles(t *testing.T, lines ...string) *Users {
	t.Helper()
	us := NewUsers(cmdtable.ServerTable(), false)
	for _, line := range lines {
		change(t, us, line)
	}
	return us
}

func change(t *testing.T, us *Users, line string) {
	t.Helper()
	name, rules, _ := strings.Cut(line, ": ")
	set := us.Set
	if role, ok := strings.CutPrefix(name, "role "); ok {
		name, set = role, us.SetRole
	}
	if err := set(name, strings.Fields(rules)); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
}

func TestCheckRoles(t *testing.T) {
	us := withRoles(t, "role reader: +get ~a* (+set ~b*)", "role writer: +set ~c*", "role all: +@all ~* &*",
		"role news: +subscribe &news:*", "role first: db=0 ~* +get",
		"reader: role=reader", "both: role=reader,writer", "more: role=reader +del ~a*", "less: role=all -@admin",
		"news: role=news", "first: role=first")
	for _, c := range []struct {
		user, line string
		want       Verdict
	}{
		{"reader", "get a", Allowed},
		{"reader", "get b", DeniedKey},
		{"reader", "set b x", Allowed},
		{"reader", "set a x", DeniedKey},
		{"reader", "del a", DeniedCommand},
		{"both", "set c x", Allowed},
		{"both", "get c", DeniedKey},
		{"more", "get a", Allowed},
		{"more", "del a", Allowed},
		{"more", "del b", DeniedKey},
		{"less", "config get x", Allowed},
		{"news", "subscribe news:a", Allowed},
		{"news", "subscribe b", DeniedChannel},
		{"first", "get a", Allowed},
		{"first", "select 1", DeniedCommand},
	} {
		if got := may(us.Get(c.user), c.line); got != c.want {
			t.Errorf("%s: %s: %d, want %d", c.user, c.line, got, c.want)
		}
	}
}

// A session's user reflects each change to its roles.
func TestRolesChange(t *testing.T) {
	us := withRoles(t, "role reader: +get ~*", "bob: role=reader")
	bob := us.Get("bob")
	for _, c := range []struct {
		line string
		want Verdict
	}{
		{"role reader: resetkeys ~a", DeniedKey},
		{"role reader: ~k", Allowed},
		{"bob: resetroles", DeniedCommand},
		{"role reader: +@all", DeniedCommand},
		{"bob: role=reader", Allowed},
		{"bob: reset", DeniedCommand},
	} {
		change(t, us, c.line)
		if may(bob, "get k") != c.want {
			t.Errorf("after %s: %d, want %d", c.line, may(bob, "get k"), c.want)
		}
	}
	if _, err := us.Replace("f", "user bob role=other\nrole other ~k +get\nuser default on"); err != nil {
		t.Fatal(err)
	}
	if may(bob, "get k") != Allowed || us.GetRole("reader") != nil {
		t.Error("the roles do not match the file")
	}
	change(t, us, "role other: -get")
	if may(bob, "get k") != DeniedCommand {
		t.Error("changing a role loaded from the file did not affect its user")
	}
}

func TestRolesAreRefused(t *testing.T) {
	us := withRoles(t, "role reader: +get ~*", "bob: role=reader")
	before := us.Text()
	for line, want := range map[string]string{
		"role : +get":              "Role names can't be empty",
		"role a b: +get":           "Role names can only contain printable ASCII characters",
		"role \u00e9: +get":        "Role names can only contain printable ASCII characters",
		"role a,b: +get":           "Role names can't contain commas",
		`role a"b: +get`:           "Role names can't contain quotes or backslashes",
		"role reader: -get on":     "Error in ACL SETROLE modifier 'on': Syntax error",
		"role reader: >p":          "Error in ACL SETROLE modifier '>p': Syntax error",
		"role reader: reset":       "Error in ACL SETROLE modifier 'reset': Syntax error",
		"role reader: role=reader": "Error in ACL SETROLE modifier 'role=reader': Syntax error",
		"role reader: (+get":       "Unmatched parenthesis in acl selector starting at '(+get'.",
		"bob: on role=reader,no":   "Error in ACL SETUSER modifier 'role=reader,no': " + string(ErrNoRole),
		"bob: on role=":            "Error in ACL SETUSER modifier 'role=': Syntax error",
		"bob: on role=reader,":     "Error in ACL SETUSER modifier 'role=reader,': Syntax error",
		"bob: (role=reader)":       "Error in ACL SETUSER modifier '(role=reader)': Syntax error",
	} {
		name, rules, _ := strings.Cut(line, ": ")
		set := us.Set
		if role, ok := strings.CutPrefix(name, "role "); ok {
			name, set = role, us.SetRole
		}
		if err := set(name, strings.Fields(rules)); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
	const inUse = "Role 'reader' is assigned to one or more users. Remove it from them first."
	change(t, us, "role unused: +get")
	if n, err := us.DeleteRoles([]string{"unused", "reader"}); n != 0 || err == nil || err.Error() != inUse {
		t.Errorf("DeleteRoles = %d, %v; want 0 and a role-in-use error", n, err)
	}
	if n, err := us.DeleteRoles([]string{"unused", "none", "unused"}); n != 1 || err != nil {
		t.Errorf("DeleteRoles = %d, %v; want 1, nil", n, err)
	}
	for text, want := range map[string]string{
		"role":                      "f:1: role requires a role name. ",
		"role a,b +get":             "f:1: invalid role name 'a,b': Role names can't contain commas. ",
		"role a\nrole a":            "WARNING: Duplicate role 'a' found on line 2. ",
		"user a role=b\nrole b >p ": "f:2: Error in role declaration: Syntax error. ",
		"user a on role=b":          "f:1: Error in applying operation 'role=b': " + string(ErrNoRole) + ". ",
	} {
		if _, err := us.Replace("f", text); err == nil || !strings.HasPrefix(err.Error(), want+"WARNING: ACL errors") {
			t.Errorf("%q: %v", text, err)
		}
	}
	if us.Text() != before {
		t.Errorf("a failed Replace changed the users: %s", us.Text())
	}
}

func TestLoadRoles(t *testing.T) {
	var declared []Declaration
	us := NewUsers(cmdtable.ServerTable(), false)
	for _, line := range []string{"user bob on nopass role=reader", "role reader ~a +get", "role bob +nosuch"} {
		d, _, err := Declare(declared, strings.Fields(line))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		declared = append(declared, d)
	}
	if _, err := us.Load(declared[:2]); err != nil || may(us.Get("bob"), "get a") != Allowed {
		t.Errorf("%v, %s", err, us.Text())
	}
	const want = "Error loading ACL rule '+nosuch' for the role named 'bob': " +
		"Unknown command or category name in ACL"
	if _, err := us.Load(declared); err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
	for line, want := range map[string]string{
		"role reader +get": "1: Duplicate role found. A role can only be defined once in config files",
		"user bob":         "1: Duplicate user found. A user can only be defined once in config files",
		"role a,b":         "1: Role names can't contain commas",
		"role a +get on":   "3: Syntax error",
	} {
		_, bad, err := Declare(declared, strings.Fields(line))
		if got := string(rune('0'+bad)) + ": " + err.Error(); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

// TestNormalize checks that normalized file lines match the output of Lines.
func TestNormalize(t *testing.T) {
	us := withRoles(t, "role reader: ~a +get", "bob: role=reader on")
	before := us.Text()
	for line, same := range map[string]bool{
		"role reader +get ~a": true, "role reader +get ~b": false,
		"user bob on role=reader": true, "user bob off role=reader": false, "user bob on role=none": false,
	} {
		if got := slices.Contains(us.Lines(false), us.Normalize(strings.Fields(line))); got != same {
			t.Errorf("%s: %v", line, got)
		}
	}
	if us.Text() != before {
		t.Errorf("Normalize changed the users to %s", us.Text())
	}
}

// TestDigest has the checksums that the documentation of Valkey 9.2 shows.
func TestDigest(t *testing.T) {
	us := withRoles(t)
	for _, c := range [][2]string{
		{"default: on", "19566a9119379147926cb177af97ea4c8cc6cd5ef252ae6e6a0c587ae174e731"},
		{"alice: on >alice ~key:* +get", "b7fe19e1064127c9739f0a9cb0efaac7a2e7e7e788ef2f9ff55bf68806ebd43b"},
		{"role reader: ~data:* +get", ""},
		{"bob: on >bob role=reader", "fae16b1655b7c98804f3c98b6e7521bd425bc42dd7fedd8d2490d593609ece3f"},
		{"role reader: +set", "6ea056a39eb57b0bc9a85f0c640913946216f6b44563dba043ab489f81c9d47f"},
	} {
		change(t, us, c[0])
		if c[1] != "" && us.Digest(true) != c[1] {
			t.Errorf("after %s: %s, want %s", c[0], us.Digest(true), c[1])
		}
		us.Delete("alice")
	}
}

// Deleting many roles must not scan all users once per role, because it blocks all clients.
func TestDeleteManyRoles(t *testing.T) {
	us := withRoles(t, "role used: +get", "bob: role=used")
	var names []string
	for i := range 100 {
		names = append(names, "role"+strconv.Itoa(i))
		change(t, us, "role "+names[i]+": +get")
	}
	allocations := func(names ...string) float64 {
		return testing.AllocsPerRun(10, func() {
			if _, err := us.DeleteRoles(names); err == nil {
				t.Fatal("a role that is in use was deleted")
			}
		})
	}
	if one, all := allocations("used"), allocations(append(names, "used")...); all > one {
		t.Errorf("got %v allocations for one role and %v for 101, want no increase", one, all)
	}
}
