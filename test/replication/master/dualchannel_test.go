package master

import (
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// TestDualChannel tests dual-channel replication with both Redis's and Valkey's protocol. It uses a password and
// continuous writes, while connections break and the replica is reconfigured.
func TestDualChannel(t *testing.T) {
	redis, valkey := []string{"--repl-rdb-channel", "yes"}, []string{"--dual-channel-replication-enabled", "yes"}
	const ours = "ours"
	for name, c := range map[string]struct {
		master, replica string
		args            []string
	}{
		"alone":                 {ours, ours, redis},
		"alone in Valkey's way": {ours, ours, append([]string{"--repl-rdb-channel", "no"}, valkey...)},
		"redis8 follows":        {ours, oracletest.Redis8, redis},
		"redis8 leads":          {oracletest.Redis8, ours, redis},
		"valkey9 follows":       {ours, oracletest.Valkey9, valkey},
		"valkey9 leads":         {oracletest.Valkey9, ours, valkey},
	} {
		t.Run(name, func(t *testing.T) {
			args := append([]string{"--repl-diskless-sync-delay", "0", "--proto-max-bulk-len", "1mb"}, c.args...)
			master := start(t, oracle.Named(t, c.master), args...)
			m := master.Client(t)
			m.Must(t, "DEBUG", "POPULATE", "2000", "many", "100")
			m.Must(t, "CONFIG", "SET", "rdb-key-save-delay", "1500") // 3 s, in which the test must see the snapshot
			m.Must(t, "ACL", "SETUSER", "replica", "on", ">secret", "+ping", "+replconf", "+psync", "+sync")
			replica := start(t, oracle.Named(t, c.replica),
				append([]string{"--masteruser", "replica", "--masterauth", "secret"}, c.args...)...)
			r := replica.Client(t)
			stop := load(t, master, 2, replica)
			follow := append([]string{"REPLICAOF"}, strings.Fields(master.HostPort())...)
			beside := func() bool {
				list := string(m.Must(t, "INFO", "replication").Text)
				return strings.Contains(list, "state=send_bulk_and_stream") || strings.Contains(list, "state=bg_transfer")
			}
			r.Must(t, follow...)
			for _, scene := range [][]string{
				{"CLIENT", "KILL", "TYPE", "replica"}, {"first"}, {"last"}, {"REPLICAOF", "NO", "ONE"},
			} {
				oracle.Eventually(t, "that snapshot and stream come beside each other", beside)
				switch scene[0] {
				case "CLIENT":
					m.Must(t, scene...)
				case "REPLICAOF":
					r.Must(t, scene...)
					r.Must(t, follow...)
				default:
					list := strings.Split(strings.TrimSpace(string(m.Must(t, "CLIENT", "LIST", "TYPE", "replica").Text)), "\n")
					one := list[0]
					if scene[0] == "last" {
						one = list[len(list)-1]
					}
					id, _, _ := strings.Cut(one, " ")
					// The connection may already be closed.
					_, _ = m.Do("CLIENT", "KILL", "ID", strings.TrimPrefix(id, "id="))
				}
			}
			m.Must(t, "CONFIG", "SET", "rdb-key-save-delay", "0")
			oracle.Eventually(t, "that the link is up", func() bool { return r.Info(t, "master_link_status") == "up" })
			stop()
			sameData(t, m, r)
			if t.Failed() {
				t.Logf("the master's log:\n%s\nthe replica's log:\n%s", master.Log, replica.Log)
			}
		})
	}
}
