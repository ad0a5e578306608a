package acl

import (
	"errors"
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
)

func TestLimitRules(t *testing.T) {
	us := NewUsers(cmdtable.ServerTable(), false)
	for _, step := range []struct {
		rules string
		want  Limits
		err   error
	}{
		{"on (+get ~a) MAX-Connections=5 max-cpu-percent=250", Limits{5, 250}, nil},
		{"max-connections=7 max-cpu-percent=-1", Limits{5, 250}, errLimit},
		{"max-connections=", Limits{5, 250}, errLimit},
		{"max-connections=1.5", Limits{5, 250}, errLimit},
		{"max-connections=2147483648", Limits{5, 250}, errLimit},
		{"max-memory=1", Limits{5, 250}, ErrSyntax},
		{"(max-connections=1)", Limits{5, 250}, ErrSyntax},
		{"max-connections=0", Limits{0, 250}, nil},
		{"reset", Limits{}, nil},
	} {
		err := us.Set("u", strings.Fields(step.rules))
		u := us.Get("u")
		if !errors.Is(err, step.err) || u.Limits != step.want {
			t.Fatalf("%s: got %v and %v", step.rules, u.Limits, err)
		}
		loaded, defined := NewUsers(cmdtable.ServerTable(), false), NewUsers(cmdtable.ServerTable(), false)
		_, err = loaded.Replace("f", us.Text())
		err = errors.Join(err, defined.DefineUser("u", u.Definition()))
		if err != nil || loaded.Get("u").Limits != u.Limits || defined.Text() != us.Text() {
			t.Errorf("%s: got %v and the copies\n%s%s", step.rules, err, loaded.Text(), defined.Text())
		}
		if has := u.Limits != (Limits{}); strings.Contains(us.Text(), "max-") != has {
			t.Errorf("%s: the users are\n%s", step.rules, us.Text())
		}
	}
	if err := us.SetRole("r", []string{"max-connections=1"}); !errors.Is(err, ErrSyntax) {
		t.Errorf("a role with a limit: got %v", err)
	}
}
