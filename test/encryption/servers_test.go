package encryption

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/testutil/certtest"
	"vermilion/test/oracle"
)

// eachPair runs a scenario for combinations of Vermilion and Redis in the two roles.
func eachPair(t *testing.T, scenario func(t *testing.T, from, to oracle.Binary)) {
	bins := []oracle.Binary{oracle.Ours(t), oracle.Real(t)}
	for _, from := range bins {
		for _, to := range bins {
			t.Run(from.Name+" to "+to.Name, func(t *testing.T) { scenario(t, from, to) })
		}
	}
}

// TestReplication runs a disk-based and a diskless full synchronization over TLS, followed by streaming replication.
func TestReplication(t *testing.T) {
	eachPair(t, func(t *testing.T, from, to oracle.Binary) {
		a := certtest.NewAuthority(t)
		replication := []string{"--tls-replication", "yes", "--repl-diskless-sync-delay", "0"}
		master := start(t, from, a, replication...)
		// The master accepts only the replica's client certificate.
		client := a.Issue("client")
		replica := start(t, to, a, append(replication, "--tls-client-cert-file", client.Cert, "--tls-client-key-file", client.Key)...)
		m, r := master.Client(t), replica.Client(t)
		m.Must(t, "DEBUG", "POPULATE", "20000", "key", "300")
		for _, diskless := range []string{"no", "yes"} {
			m.Must(t, "CONFIG", "SET", "repl-diskless-sync", diskless)
			r.Must(t, "REPLICAOF", "127.0.0.1", fmt.Sprint(master.port))
			same := func() bool {
				return r.Info(t, "master_link_status") == "up" && r.Info(t, "master_repl_offset") == m.Info(t, "master_repl_offset")
			}
			oracle.Eventually(t, "the replica follows", same)
			m.Must(t, "SET", "big", strings.Repeat("x", 1<<20))
			for i := range 100 {
				m.Must(t, "SET", fmt.Sprint("after", i), diskless)
			}
			oracle.Eventually(t, "the replica has what came later", same)
			if got, want := r.Digest(t), m.Digest(t); got != want {
				t.Errorf("diskless %s: the replica has %s, the master %s", diskless, got, want)
			}
			if line := m.Info(t, "slave0"); !strings.Contains(line, fmt.Sprintf("port=%d,", replica.port)) {
				t.Errorf("the replica is known as %s, its port is %d", line, replica.port)
			}
			r.Must(t, "REPLICAOF", "NO", "ONE")
			r.Must(t, "FLUSHALL")
		}
	})
}

// TestMigrate runs MIGRATE, which uses TLS if tls-cluster is set.
func TestMigrate(t *testing.T) {
	eachPair(t, func(t *testing.T, from, to oracle.Binary) {
		a := certtest.NewAuthority(t)
		source, target := start(t, from, a, "--tls-cluster", "yes"), start(t, to, a)
		s := source.Client(t)
		s.Must(t, "SET", "k", "v")
		s.Must(t, "MIGRATE", "127.0.0.1", fmt.Sprint(target.port), "k", "0", "9000")
		if r := target.Client(t).Must(t, "GET", "k"); string(r.Text) != "v" {
			t.Errorf("the target has %s", r)
		}
	})
}
