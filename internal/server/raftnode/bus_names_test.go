package raftnode

import (
	"errors"
	"net/netip"
	"testing"
)

func TestLinkEndsOnlyWhenItsNameLeadsElsewhere(t *testing.T) {
	own, other := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	answers := [][]netip.Addr{{own}, nil, {other, netip.MustParseAddr("::ffff:10.0.0.1")}, {other}}
	lookUp := func() ([]netip.Addr, error) {
		answer := answers[0]
		answers = answers[1:]
		if answer == nil {
			return nil, errors.New("timeout")
		}
		return answer, nil
	}
	if !awaitOtherIP(t.Context(), 0, lookUp, own) || len(answers) != 0 {
		t.Errorf("the link has ended %d answers too early", len(answers))
	}
}
