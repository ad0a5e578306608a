package remote

import (
	"errors"
	"testing"
)

func TestParseURI(t *testing.T) {
	for _, c := range []struct {
		text                          string
		at                            AtSign
		user, password, address, path string
		err                           error
	}{
		{text: "redis://"},
		{text: "redis://u:p%41@h:1/2", user: "u", password: "pA", address: "h:1", path: "2"},
		{text: "redis://p/?#@h", password: "p/?#", address: "h"},
		{text: "redis://a@b@h", at: FirstAt, password: "a", address: "b@h"},
		{text: "redis://a@b@h", at: LastAt, password: "a@b", address: "h"},
		{text: "redis://a%4@h", address: "h", err: ErrIncompleteEscape},
		{text: "redis://a%+4:p@h", address: "h", err: ErrIllegalEscape},
	} {
		u, err := ParseURI(c.text, c.at)
		if err != nil {
			t.Fatalf("%s: %v", c.text, err)
		}
		user, password, err := u.Credentials()
		if user != c.user || password != c.password || u.Address != c.address || u.Path != c.path ||
			!errors.Is(err, c.err) {
			t.Errorf("%s: %+v, user %q, password %q, error %v", c.text, u, user, password, err)
		}
	}
	if _, err := ParseURI("host:1", FirstAt); !errors.Is(err, ErrScheme) {
		t.Errorf("without a scheme: %v", err)
	}
}
