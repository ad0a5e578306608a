package remote

import (
	"reflect"
	"testing"
)

func TestParseInfo(t *testing.T) {
	f := ParseInfo("# Keyspace\r\ndb0:keys=2,expires=1\r\ndb11:keys=3\r\ndb0_sizes:keys=9\r\n\r\nslave0:ip=::1,port=7\r\n")
	want := map[int]Fields{0: {"keys": "2", "expires": "1"}, 11: {"keys": "3"}}
	if !reflect.DeepEqual(f.Databases(), want) || f.Keys() != 5 || f.Parts("slave0")["ip"] != "::1" {
		t.Errorf("got %v with the databases %v", f, f.Databases())
	}
}

func TestParseNodes(t *testing.T) {
	nodes, myself, err := ParseNodes("a :0@0,shard-id=1 slave,noaddr b 0 0 1 disconnected\n" +
		"b ::1:7@8,name,nodename=x@y myself,master - 0 0 2 connected 0-5 9 [3->-c] [7-<-d]\n")
	if err != nil {
		t.Fatal(err)
	}
	want := []*Node{
		{ID: "a", Flags: []string{"slave", "noaddr"}, Master: "b", Epoch: 1},
		{ID: "b", IP: "::1", Port: 7, BusPort: 8, Hostname: "name", Flags: []string{"myself", "master"}, Master: "-",
			Epoch: 2, Linked: true, Slots: [][2]int{{0, 5}, {9, 9}}, Open: []OpenSlot{{3, "c", false}, {7, "d", true}}},
	}
	if !reflect.DeepEqual(nodes, want) || myself != nodes[1] || myself.NumSlots() != 7 {
		t.Errorf("got %+v and %+v", nodes[0], myself)
	}
}
