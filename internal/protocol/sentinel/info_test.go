package sentinel

import (
	"slices"
	"testing"
)

func TestReport(t *testing.T) {
	r := report{priority: 100, announced: true}.withInfo("# Server\r\nrun_id:abc\r\n# Replication\r\nrole:master\r\nconnected_slaves:2\r\n" +
		"slave0:ip=10.0.0.2,port=6380,state=online,offset=1,lag=0\r\nslave1:10.0.0.3,6381,online\r\nslave2:nonsense\r\nslave_priority:7\r\n")
	want := []listedReplica{{"10.0.0.2", 6380, true}, {"10.0.0.3", 6381, true}}
	if r.runID != "abc" || r.role != masterKind || !slices.Equal(r.replicas, want) || r.priority != 7 || !r.announced {
		t.Errorf("a master: %+v", r)
	}
	r = r.withInfo("role:slave\r\nmaster_host:h\r\nmaster_port:1\r\nmaster_link_status:down\r\nmaster_link_down_since_seconds:3\r\n" +
		"slave_repl_offset:18446744073709551615\r\nreplica_announced:0\r\n")
	if r.role != replicaKind || r.masterHost != "h" || r.masterPort != 1 || r.linkUp || r.linkDownMs != 3000 || r.offset != 1<<64-1 || r.announced ||
		r.priority != 7 || r.replicas != nil {
		t.Errorf("a replica: %+v", r)
	}
	r = r.withInfo("role:slave\r\nmaster_link_status:up\r\n")
	if !r.linkUp || r.linkDownMs != 0 {
		t.Errorf("its link came back: %+v", r)
	}
}

// The parser accepts or rejects any input, and an accepted hello can be formatted again.
func FuzzHello(f *testing.F) {
	f.Add("127.0.0.1,26379,0123,7,mymaster,127.0.0.1,6379,5")
	f.Add(",,,,,,,")
	f.Fuzz(func(t *testing.T, text string) {
		h, ok := parseHello(text)
		if !ok {
			return
		}
		if again, ok := parseHello(h.String()); !ok || again != h {
			t.Errorf("%q became %q", text, h)
		}
	})
}

func TestBetterReplica(t *testing.T) {
	r := func(priority int, offset uint64, runID string) *instance {
		return &instance{runID: runID, report: report{priority: priority, offset: offset}}
	}
	best := []*instance{r(1, 0, "b"), r(2, 9, "b"), r(2, 8, "A"), r(2, 8, "b"), r(2, 8, "")}
	for i, a := range best {
		for j, b := range best {
			if new(master).prefers(a, b) != (i < j) {
				t.Errorf("%d before %d: %v", i, j, new(master).prefers(a, b))
			}
		}
	}
}
