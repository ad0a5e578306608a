package backup

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"filippo.io/age"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/s3test"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/tooltest"
)

func inFake(t *testing.T, rules s3test.Rules) (*repository, *s3test.Fake) {
	fake := s3test.StartFake(t, rules)
	location := fake.URL + "/prefix"
	return &repository{t: t, writeTo: location, readFrom: location, writeEnv: fake.Env, readEnv: fake.Env}, fake
}

func basesIn(fake *s3test.Fake) []string {
	return slices.DeleteFunc(fake.Keys(), func(key string) bool { return !strings.Contains(key, "/base/") })
}

// hiccups returns faults for the first requests of each kind. The first has its effect, but its response is lost. The
// others are more than the library would try.
func hiccups() func(operation, key string) s3test.Fault {
	requests := map[string]int{}
	return func(operation, key string) s3test.Fault {
		if operation == "put" && !strings.Contains(key, "/log/") {
			operation = "put of another object"
		}
		switch requests[operation]++; {
		case requests[operation] == 1:
			return s3test.Fault{Executed: true}
		case requests[operation] <= 6:
			return s3test.Fault{Status: http.StatusServiceUnavailable, Code: "SlowDown"}
		}
		return s3test.Fault{}
	}
}

// Under each rule that a store publishes, and with faults, the program stores bases of several parts with one snapshot
// each, prunes, and restores.
func TestRulesOfStores(t *testing.T) {
	testclock.Real(t)
	for name, c := range map[string]struct {
		rules     s3test.Rules
		hasFaults bool
	}{
		"virtual host":         {rules: s3test.Rules{VirtualHost: true}},
		"delete markers":       {rules: s3test.Rules{Versioned: true}},
		"locks":                {rules: s3test.Rules{Lock: true}},
		"all, and with faults": {s3test.Rules{VirtualHost: true, Versioned: true, Lock: true}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, fake := inFake(t, c.rules)
			if c.hasFaults {
				fake.Inject(hiccups())
			}
			s := serve(t, tooltest.Ours(t))
			client, value := s.Client(t), make([]byte, 1<<17) // a checkpoint deletes large values
			for i := range 140 {
				rand.Read(value)
				client.Must(t, "SET", strconv.Itoa(i), string(value))
			}
			p := r.follow(s.Addr, "--upload-interval", "100ms", "--merge-interval", "200ms")
			p.awaitLog("stored a base", 1)
			r.record(s, "SET k 1")
			p.stop()
			first := basesIn(fake)
			if out, err := r.once("base", s.Addr); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			p.start()
			m := r.record(s, "SET k 2")
			p.stop()
			if sizes, _ := fake.Uploads(); len(sizes) != 2 || client.Info(t, "sync_full") != "2" {
				t.Errorf("%s snapshots have led to %d uploads in parts", client.Info(t, "sync_full"), len(sizes))
			}
			if !c.hasFaults && strings.Contains(p.log(), "WARN") {
				t.Error("the program complains")
			}
			retention := []string{"--retain", "1ms", "--keep-daily", "0", "--keep-monthly", "0"}
			if c.rules.Lock {
				_, err := r.do("prune", retention...)
				wantRefusalWith(t, err, "the retention must be longer than the lock")
				fake.Unlock()
			}
			r.must("prune", retention...)
			if left := basesIn(fake); len(left) != 1 || left[0] == first[0] {
				t.Errorf("pruning leaves the bases %q", left)
			}
			newViewer(t, tooltest.Ours(t)).wantLatest(r, m)
		})
	}
}

// claimingMemory returns the address of a relay that replaces used-mem in the snapshots of a server. The header of a
// snapshot is not split between reads, because the server writes it at once.
func claimingMemory(t *testing.T, address, used string) string {
	const field, int32Tag = "used-mem", "\xc2"
	return tooltest.Relay(t, address, func(program, server net.Conn) {
		go io.Copy(server, program)
		buffer := make([]byte, 1<<20)
		for n, err := server.Read(buffer); err == nil; n, err = server.Read(buffer) {
			data := buffer[:n]
			if before, after, ok := bytes.Cut(data, []byte(field+int32Tag)); ok {
				data = slices.Concat(before, []byte(field), []byte{byte(len(used))}, []byte(used), after[4:])
			}
			program.Write(data)
		}
	})
}

// The parts of a base are large enough for the memory that the source reports.
func TestPartsFitTheSource(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	r, fake := inFake(t, s3test.Rules{})
	const claimed = 10e9
	s := serve(t, tooltest.Ours(t))
	value := make([]byte, 24<<20)
	rand.Read(value)
	s.Client(t).Must(t, "SET", "k", string(value))
	r.follow(claimingMemory(t, s.Addr, strconv.FormatInt(claimed, 10))).awaitLog("stored a base", 1)
	if sizes, _ := fake.Uploads(); len(sizes) == 0 || int64(sizes[0])*1000 < 2*claimed {
		t.Errorf("the parts have %d bytes", sizes)
	}
}

func TestKeysAreTriedFirst(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t).encrypted(), serve(t, tooltest.Ours(t))
		p := r.follow(s.Addr)
		r.awaitBase(1)
		p.stop()
		before := r.must("configure")
		postQuantum, err := age.GenerateHybridIdentity()
		check(t, err)
		_, err = r.do("configure", "--recipient", r.recipient, "--recipient", postQuantum.Recipient().String())
		wantRefusalWith(t, err, "cannot encrypt to the recipients")
		if after := r.must("configure"); string(after) != string(before) {
			t.Errorf("the configuration has become %s", after)
		}
	})
}

// The program has connected before the certificates and the password change, and must connect again.
func TestRotatedCredentials(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		ca, cert, key, password := fileWith(t, ""), fileWith(t, ""), fileWith(t, ""), fileWith(t, "first")
		issue := func() {
			authority := certtest.NewAuthority(t)
			pair := authority.IssueForHosts(serverName)
			check(t, os.Rename(authority.File, ca))
			check(t, os.Rename(pair.Cert, cert))
			check(t, os.Rename(pair.Key, key))
		}
		issue()
		port := tooltest.FreePort(t)
		s := serve(t, tooltest.Ours(t), "--tls-port", port, "--tls-ca-cert-file", ca, "--tls-cert-file", cert,
			"--tls-key-file", key)
		c := s.Client(t)
		c.Must(t, "ACL", "SETUSER", "backup", "on", ">first", "+@all")
		r := inDirectory(t)
		r.follow("rediss://"+s.Node.IP()+":"+port, "--cacert", ca, "--cert", cert, "--key", key, "--sni", serverName,
			"--user", "backup", "--password-file", password)
		r.awaitBase(1)

		issue()
		check(t, os.WriteFile(password, []byte("second"), 0o600))
		c.Must(t, "CONFIG", "SET", "tls-cert-file", cert, "tls-key-file", key)
		c.Must(t, "ACL", "SETUSER", "backup", "resetpass", ">second")
		c.Must(t, "CLIENT", "KILL", "USER", "backup")
		r.record(s, "SET k 1")
	})
}
