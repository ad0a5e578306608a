package acl

import (
	"bytes"
	"testing"

	"vermilion/internal/cmdtable"
)

func TestDefinitionRecreatesTheUser(t *testing.T) {
	for _, rules := range [][]string{
		{},
		{"on", "nopass", "allkeys", "allchannels", "+@all", "-@dangerous", "+config|get", "skip-sanitize-payload"},
		{"on", ">a", ">b", "%R~*", "%W~*", "~x", "~", "&news", "db=1,2", "+select|a"},
		{"resetdbs", `(+get "~a)" "~b\"")`, "(+set ~\xff)"},
	} {
		source, target := NewUsers(cmdtable.ServerTable(), false), NewUsers(cmdtable.ServerTable(), true)
		if err := source.Set("u", rules); err != nil {
			t.Fatal(err)
		}
		if err := target.DefineUser("u", source.Get("u").Definition()); err != nil {
			t.Errorf("%q: %v", rules, err)
		}
		if got, want := target.Text(), source.Text(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDefinitionOfAnotherVersion(t *testing.T) {
	for rule, want := range map[string]Verdict{
		"+newcommand": Allowed, "-newcommand": Allowed, "+@new": Allowed, "-@new": DeniedCommand, "new": DeniedCommand,
		"+select|a b": Allowed,
	} {
		us := NewUsers(cmdtable.ServerTable(), false)
		if us.DefineUser("u", []string{"on", "+@all", rule, "allkeys"}) == nil {
			t.Errorf("%s is not reported", rule)
		}
		if got, _ := us.Get("u").Check(cmdtable.Lookup([]byte("get")), bytes.Fields([]byte("get k")), 0); got != want {
			t.Errorf("%s: got the verdict %v, want %v", rule, got, want)
		}
	}
}
