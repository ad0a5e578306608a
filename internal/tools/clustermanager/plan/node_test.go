package plan

import (
	"slices"
	"strings"
	"testing"
)

const nodesReply = `07c3 127.0.0.1:30004@31004,host4 slave e7d1 0 1426238317239 4 connected
67ed 127.0.0.1:30002@31002,host2 master,fail? - 0 1426238316232 2 disconnected 5461-10922
e7d1 ::1:30001@40001 myself,master - 0 0 1 connected 0-5460 6000 [93->-292f] [77->-292f] [16000-<-67ed]
824f :0@0 slave,noaddr - 1426238318243 1426238317741 6 connected
`

func TestParse(t *testing.T) {
	nodes, myself, err := Parse(nodesReply)
	if err != nil || len(nodes) != 4 || myself != nodes[2] {
		t.Fatal(nodes, myself, err)
	}
	replica, other, unknown := nodes[0], nodes[1], nodes[3]
	if replica.Addr() != "127.0.0.1:30004" || replica.BusPort != 31004 || replica.Master != "e7d1" || !replica.Linked {
		t.Errorf("%+v", replica)
	}
	if other.IsReplica() || other.Linked || !other.HasFlag("fail?") || other.Slots.Len() != 5462 || other.Epoch != 2 {
		t.Errorf("%+v", other)
	}
	if myself.Host != "::1" || !slices.Equal(myself.Flags, []string{"master"}) || myself.Slots.String() != "[0-5460],[6000]" {
		t.Errorf("%+v", myself)
	}
	if !slices.Equal(myself.Migrating, []OpenSlot{{93, "292f"}, {77, "292f"}}) || !slices.Equal(myself.Importing, []OpenSlot{{16000, "67ed"}}) {
		t.Errorf("%v %v", myself.Migrating, myself.Importing)
	}
	if unknown.Host != "" || unknown.Port != 0 {
		t.Errorf("%+v", unknown)
	}
	if open := Open(nodes); !slices.Equal(open, []int{77, 93, 16000}) {
		t.Error(open)
	}
}

func TestParseRefuses(t *testing.T) {
	line := strings.Split(nodesReply, "\n")[2]
	for _, bad := range []string{
		"", "OK", strings.Replace(line, "myself,", "", 1), strings.Replace(line, "::1:30001@40001", "here", 1),
		line + " x", line + " 16384", line + " 3-16384", line + " -1", line + " [5]", line + " [16384->-292f]", line + " [x-<-292f]",
	} {
		if nodes, _, err := Parse(bad); err == nil {
			t.Errorf("%q: %v", bad, nodes)
		}
	}
}

func TestSignature(t *testing.T) {
	view := func(lines ...string) string {
		nodes, _, err := Parse(strings.Join(lines, "\n"))
		if err != nil {
			t.Fatal(err)
		}
		return Signature(nodes)
	}
	a, b := "a h:1@2 myself,master - 0 0 1 connected 0-9 12", "b h:2@3 master - 0 0 1 connected 10"
	same := view(strings.Replace(a, "0-9 12", "12 0-4 5-9 [10-<-b]", 1), "c h:3@4 slave b 0 0 1 connected", b)
	if same != view(b, a) {
		t.Error("order, open slots and replicas matter")
	}
	if view(a, b) == view(a, strings.Replace(b, "10", "11", 1)) {
		t.Error("slots do not matter")
	}
}

func TestSlotsAsText(t *testing.T) {
	var s Slots
	for _, slot := range []int{0, 5, 6, 7, 63, 64, 16383} {
		s.Add(slot)
	}
	if got, want := s.String(), "[0],[5-7],[63-64],[16383]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := s.JSON(), "[0],[5,7],[63,64],[16383]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	s.Remove(6)
	if s.Len() != 6 || slices.Collect(s.All())[2] != 7 {
		t.Error(s.String())
	}
}
