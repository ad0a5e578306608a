package acl

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/base/words"
	"vermilion/internal/cmdtable"
)

func TestCommentsAndSpacesInFile(t *testing.T) {
	us := NewUsers(cmdtable.ServerTable(), false)
	_, err := us.Replace("f", "# the shop\n  #user former on nopass\nuser  shop \t on  >word\n")
	if err != nil || len(us.All()) != 2 || !us.Get("shop").Accepts([]byte("word")) {
		t.Errorf("got %v and the users\n%s", err, us.Text())
	}
	if _, err := us.Replace("f", "user\u00a0shop on"); err == nil || !strings.Contains(err.Error(), "no-break space") {
		t.Errorf("got %v, want the character to be named", err)
	}
	for _, line := range []string{"user\tshop\ton", "user shop\ton", "user shop on\t>word"} {
		if _, err := us.Replace("f", line); err == nil || !strings.Contains(err.Error(), "spaces, not tabs") {
			t.Errorf("%q: got %v, want the tab to be named", line, err)
		}
	}
}

func TestFirstArgumentIsOneWord(t *testing.T) {
	for _, rule := range []string{"+select|0 1", "+select|0\nmaxmemory 1", "+select|0\x00", `("+select|0\r")`} {
		if err := NewUsers(cmdtable.ServerTable(), false).Set("app", []string{rule}); err == nil {
			t.Errorf("%q is accepted, but no file can hold it", rule)
		}
	}
}

func TestSavedUserIsReadBack(t *testing.T) {
	cases := [][]string{{"", "on"}, {"app", "~a", "%RW~*", "~b"}}
	for _, odd := range []string{`"`, `'`, `a"b"`, `\`, `\x41`, ")", "(", "#", "\u00a0", "\u0085", "\ufeff", "\xff"} {
		cases = append(cases, []string{odd, "on"})
		for _, prefix := range []string{"~", "%R~", "&", "+select|"} {
			quoted := string(words.AppendQuoted(nil, prefix+odd))
			cases = append(cases, []string{"app", prefix + odd}, []string{"app", "(" + quoted + " +get)"})
		}
	}
	for _, c := range cases {
		saved, loaded := NewUsers(cmdtable.ServerTable(), false), NewUsers(cmdtable.ServerTable(), false)
		if err := saved.Set(c[0], c[1:]); err != nil {
			t.Fatalf("%q: %v", c, err)
		}
		_, err := loaded.Replace("f", saved.Text())
		if err != nil || !slices.Equal(loaded.Get(c[0]).Definition(), saved.Get(c[0]).Definition()) {
			t.Errorf("%q is saved as %q, and read back as %q: %v", c, saved.Text(), loaded.Text(), err)
		}
	}
}
