package pod

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/replication"
)

func TestMayStartEmpty(t *testing.T) {
	blank := fields{"master_link_down_since_seconds": "-1"}
	loading := fields{"loading": "1"}
	survivor := fields{"repl_lineage": "abc", "master_link_down_since_seconds": "3"}
	restarted := fields{"repl_lineage": "abc", "master_link_down_since_seconds": "-1"}
	for _, c := range []struct {
		peer             fields
		memoryOnly, want bool
	}{
		{nil, false, false}, {loading, false, false}, {blank, false, true},
		{survivor, false, false}, {restarted, false, false}, {survivor, true, false}, {restarted, true, true},
	} {
		r := replicated{pod: &pod{memoryOnly: c.memoryOnly}}
		if err := r.mayStartEmpty([]fields{blank, c.peer}); (err == nil) != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestReplicaWaitsForItsMaster(t *testing.T) {
	const down = "127.0.0.1:1"
	up, _ := fakeServer(t, "role:master")
	for _, c := range []struct {
		master                     string
		waited                     time.Duration
		hasFile, memoryOnly, start bool
	}{
		{master: down, hasFile: true},
		{master: up, hasFile: true, start: true},
		{master: down, hasFile: true, waited: masterPatience, start: true},
		{master: down, hasFile: true, memoryOnly: true, start: true},
		{master: down, start: true},
	} {
		r := replicated{pod: newVolume(t), started: time.Now().Add(-c.waited)}
		r.memoryOnly = c.memoryOnly
		if c.hasFile {
			writeFiles(t, r.dir, map[string]string{"dump.rdb": ""})
		}
		r.sentinels = []string{serveReplies(t, func(resp.Value) string {
			host, port := split(c.master)
			return fmt.Sprintf("*2\r\n+%s\r\n+%s\r\n", host, port)
		})}
		if _, err := r.prepare(nil); (err == nil) != c.start {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestRestartedMasterIsReadyOnlyIfItServes(t *testing.T) {
	for state, want := range map[replication.GuardState]bool{
		replication.Checking: false, replication.Yielding: false, replication.Settled: true,
	} {
		if err := checkSynced(fields{"role": "master", "repl_rollback_state": state.String()}); (err == nil) != want {
			t.Errorf("%v: got %v", state, err)
		}
	}
}

func TestAgreedMaster(t *testing.T) {
	p := &pod{sentinels: []string{"a:1", "b:1", "c:1"}}
	for masters, want := range map[string]string{"": "", "new": "", "new new": "new", "new old old": ""} {
		var opinions []*opinion
		for master := range strings.FieldsSeq(masters) {
			opinions = append(opinions, &opinion{master: master})
		}
		if got, err := p.agreedMaster(opinions); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v", masters, got, err)
		}
	}
}

// An upgrade removes Sentinels before it restarts the master, which still lists them.
func TestSwitchoverAfterSentinelsWereRemoved(t *testing.T) {
	r := replicated{pod: newVolume(t)}
	r.self, _ = fakeServer(t, "role:master connected_slaves:1")
	host, port := split(r.self)
	var asked atomic.Bool
	r.sentinels = []string{"127.0.0.1:1", "127.0.0.1:2"}
	for _, quorum := range []string{"-NOQUORUM", "+OK"} { // the first one also has the old list
		r.sentinels = append(r.sentinels, serveReplies(t, func(command resp.Value) string {
			switch command.Elems[1].Str {
			case "GET-MASTER-ADDR-BY-NAME":
				return fmt.Sprintf("*2\r\n+%s\r\n+%s\r\n", host, port)
			case "CKQUORUM":
				return quorum + "\r\n"
			case "FAILOVER":
				asked.Store(quorum == "+OK")
			}
			return "*0\r\n"
		}))
	}
	if err := r.leave(time.Minute); !asked.Load() {
		t.Errorf("the master has not asked the Sentinel that can win: %v", err)
	}
}

func TestFindMaster(t *testing.T) {
	servers := []string{"a:1", "b:1", "c:1"}
	replica := fields{"role": "slave", "master_host": "c", "master_port": "1"}
	for want, infos := range map[string][]fields{
		"a:1": {nil, nil, nil}, "b:1": {replica, {"role": "master"}, replica}, "c:1": {replica, nil, nil},
	} {
		if got := findMaster(servers, infos); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	demoted := fields{"role": "slave", "master_host": "a", "master_port": "0"}
	if got := findMaster(servers, []fields{replica, replica, demoted}); got != "c:1" {
		t.Errorf("got %s while c:1 hands over", got)
	}
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// A Sentinel keeps the master and the epochs, but neither its old settings nor its old peers.
func TestSentinelRestart(t *testing.T) {
	t.Setenv("REDISCLI_AUTH", `new "one"`)
	dir := t.TempDir()
	t.Setenv("SHOP", "secret")
	const settings = "user shop >${SHOP}\nsentinel down-after-milliseconds m 1234"
	writeFiles(t, dir, map[string]string{"settings": settings, "sentinel.conf": `
requirepass stale
sentinel monitor m b 1 3
sentinel down-after-milliseconds m 9999
sentinel config-epoch m 5
sentinel leader-epoch m 6
sentinel current-epoch 7
sentinel known-replica m stale 1
sentinel known-sentinel m stale 2 0123
`})
	s := &sentinel{pod: &pod{dir: dir, self: "s:2", sentinels: []string{"s:2"}, servers: []string{"a:1", "b:1"}, masterName: "m"}}
	s.client = direct
	args, err := s.prepare([]string{filepath.Join(dir, "settings")})
	if err != nil {
		t.Fatal(err)
	}
	content, _ := os.ReadFile(args[0])
	file := string(content)
	if got := parseSentinelState(file); got != (sentinelState{"b:1", 7, 5, 6}) {
		t.Errorf("the state is %+v", got)
	}
	for text, want := range map[string]bool{
		"m 1234\n": true, `requirepass "new \"one\""`: true, `known-replica "m" "a"`: true,
		"9999": false, "stale": false, `known-replica "m" "b"`: false, `user shop ">secret"`: true,
	} {
		if strings.Contains(file, text) != want {
			t.Errorf("contains %q: want %v in\n%s", text, want, file)
		}
	}
}
