package backup

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/tools/backup/archive"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// stallingRelay relays connections to a server, but delivers nothing more on a connection from a given text on. It
// returns its address and a channel that receives when that happens.
func stallingRelay(t *testing.T, address, text string) (string, <-chan struct{}) {
	stalled := make(chan struct{}, 100)
	return tooltest.Relay(t, address, func(client, server net.Conn) {
		go func() {
			io.Copy(server, client)
			server.Close()
		}()
		var err error
		for buffer := make([]byte, 64<<10); err == nil; {
			var n int
			n, err = server.Read(buffer)
			before, _, found := bytes.Cut(buffer[:n], []byte(text))
			client.Write(before)
			if found {
				stalled <- struct{}{}
				io.Copy(io.Discard, server)
			}
		}
	}), stalled
}

// The link stalls in the middle of a large transaction, and the program is stopped. The transaction is in no restore,
// until the next run has received all of it.
func TestHalfTransaction(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s, v := inDirectory(t), serve(t, tooltest.Ours(t)), newViewer(t, tooltest.Ours(t))
		address, stalled := stallingRelay(t, s.Addr, "~~")
		p := r.follow(address)
		r.awaitBase(1)
		before := r.record(s, "MSET a 1 b 1")
		after, err := writeCheckpoint(t, s, inTransaction([]string{"INCR", "a"},
			[]string{"SET", "large", strings.Repeat("x", 5<<20)}, []string{"SET", "large", "~~~~"},
			[]string{"INCR", "b"}))
		check(t, err)
		tooltest.Eventually(t, "the stall", func() bool { return len(stalled) > 0 })
		p.stop()
		check(t, v.restore(r))
		if got, _ := digestOf(t, v.Server, v.c); got != before.digest {
			t.Errorf("the restore has a part of the transaction: %s", v.c.Must(t, "MGET", "a", "b"))
		}
		r.follow(s.Addr, "--spool", p.spool)
		r.awaitStored(after.position)
		check(t, v.restoreCheckpoint(r, after))
	})
}

// While the store is unreachable, the spool stays within its limit and the server keeps accepting writes. The backup
// goes on when the store returns.
func TestSpoolLimit(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		const limit, valueSize, values = 2 << 20, 100_000, 250
		r, s := inDirectory(t), serve(t, tooltest.Ours(t))
		p := r.follow(s.Addr, "--spool-limit", strconv.Itoa(limit))
		r.awaitBase(1)
		before := r.record(s, "SET before 1")
		r.setBroken(true)
		c, value := s.Client(t), make([]byte, valueSize)
		for i := range values {
			rand.Read(value)
			c.Must(t, "SET", "key"+strconv.Itoa(i%3), string(value))
		}
		tooltest.Eventually(t, "a full spool", func() bool { return spoolFull.MatchString(p.log()) })
		// The segment that reaches the limit is finished.
		if size := oracle.DirSize(p.spool); size > values*valueSize/2 {
			t.Errorf("the spool has %d bytes, with a limit of %d", size, limit)
		}
		r.setBroken(false)
		after := r.record(s, "SET after 1")
		v := newViewer(t, tooltest.Ours(t))
		check(t, v.restoreCheckpoint(r, before))
		check(t, v.restoreCheckpoint(r, after))
	})
}

// serverName is in the certificates of the servers, whose addresses are not known in advance.
const serverName = "server.test"

// The source and the target require client certificates. The backup's user can neither read nor write keys.
func TestTLSAndACL(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		ca := certtest.NewAuthority(t)
		own, client := ca.IssueForHosts(serverName), ca.Issue("client")
		secured := func(user, rules string) (*tooltest.Server, string) {
			port := tooltest.FreePort(t)
			s := serve(t, tooltest.Ours(t), "--tls-port", port, "--tls-ca-cert-file", ca.File,
				"--tls-cert-file", own.Cert, "--tls-key-file", own.Key)
			s.Client(t).Must(t, strings.Fields("ACL SETUSER "+user+" on >secret "+rules)...)
			return s, "rediss://" + user + ":secret@" + s.Node.IP() + ":" + port
		}
		tls := []string{"--cacert", ca.File, "--cert", client.Cert, "--key", client.Key, "--sni", serverName}
		r := inDirectory(t)
		s, address := secured("backup", archive.Privileges)
		p := r.follow(address, tls...)
		r.awaitBase(1)
		m := r.record(s, "SET key value")
		if clients := s.Client(t).Must(t, "CLIENT", "LIST").Text; !bytes.Contains(clients, []byte("user=backup")) {
			t.Errorf("the program has not logged in:\n%s", clients)
		}
		p.stop()
		if strings.Contains(p.log(), "secret") {
			t.Error("the log has the password")
		}

		target, address := secured("restore", "~* +@all -@admin")
		_, err := r.do("restore", append(tls, "--target", strings.Replace(address, "secret", "wrong", 1))...)
		wantRefusal(t, "restore with a wrong password", err)
		r.must("restore", append(tls, "--target", address)...)
		if got, _ := digestOf(t, target, target.Client(t)); got != m.digest {
			t.Errorf("the target has the digest %s, want %s", got, m.digest)
		}
	})
}
