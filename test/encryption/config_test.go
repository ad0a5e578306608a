package encryption

import (
	"crypto/tls"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// TestClientAdmission changes TLS parameters at run time, and checks which kinds of client can connect.
func TestClientAdmission(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := start(t, bin, certtest.NewAuthority(t))
		control := s.Client(t)
		own := s.client(t)
		nobody := own.Clone()
		nobody.Certificates = nil
		stranger := (&server{authority: certtest.NewAuthority(t)}).client(t)
		stranger.VerifyConnection = nil
		old := own.Clone()
		old.MaxVersion = tls.VersionTLS12
		weak := old.Clone()
		weak.CipherSuites = []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA256}
		for _, step := range []struct {
			set                                      string
			own, nobody, stranger, old, weak, nonTLS bool
		}{
			// Go's default cipher list has no weak ciphers.
			{set: "tls-auth-clients yes", own: true, old: true, weak: bin.Name == "real"},
			{set: "tls-auth-clients optional tls-ciphers DEFAULT", own: true, nobody: true, old: true, weak: true},
			{set: "tls-auth-clients no", own: true, nobody: true, stranger: true, old: true, weak: true},
			{set: "tls-ciphers DEFAULT:-AES128-SHA256", own: true, nobody: true, stranger: true, old: true},
			{set: "tls-protocols TLSv1.3 tls-auth-clients yes", own: true},
			{set: "tls-protocols TLSv1.2", own: true, old: true},
			{set: "tls-port 0 port @", nonTLS: true},
			{set: "port 0", own: false},
			{set: "tls-port @", own: true, old: true},
		} {
			words := strings.Fields(strings.ReplaceAll(step.set, "@", fmt.Sprint(s.port)))
			control.Must(t, append([]string{"CONFIG", "SET"}, words...)...)
			for _, c := range []struct {
				who    string
				config *tls.Config
				want   bool
			}{
				{"own", own, step.own}, {"nobody", nobody, step.nobody}, {"stranger", stranger, step.stranger}, {"old", old, step.old},
				{"weak", weak, step.weak}, {"without TLS", nil, step.nonTLS},
			} {
				if step.nonTLS && c.config != nil {
					continue // a plaintext port would parse the ClientHello as the start of a command
				}
				if _, err := s.ping(t, c.config); (err == nil) != c.want {
					t.Errorf("%s, client %s: %v, want %v", step.set, c.who, err, c.want)
				}
			}
		}
	})
}

// TestRotation replaces the server's certificate. New clients see the new certificate, and existing clients stay
// connected.
func TestRotation(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		a := certtest.NewAuthority(t)
		s := start(t, bin, a)
		control, config := s.Client(t), s.client(t)
		conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", s.port), config)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		before := oracle.NewClient(conn)
		before.Must(t, "SET", "k", "v")
		next := a.Issue("next")
		control.Must(t, "CONFIG", "SET", "tls-cert-file", next.Cert, "tls-key-file", next.Key)
		if state, err := s.ping(t, config); err != nil || state.PeerCertificates[0].Subject.CommonName != "next" {
			t.Errorf("the server shows %v, %v", state.PeerCertificates, err)
		}
		if r := before.Must(t, "GET", "k"); string(r.Text) != "v" {
			t.Errorf("the old connection replies %s", r)
		}
	})
}

// A rejected CONFIG SET leaves the configuration unchanged.
func TestRefusedChanges(t *testing.T) {
	openssl := oracletest.Program(t, "openssl")
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		a := certtest.NewAuthority(t)
		s := start(t, bin, a)
		control, config := s.Client(t), s.client(t)
		key := string(control.Must(t, "CONFIG", "GET", "tls-key-file").Elems[1].Text)
		locked := filepath.Join(t.TempDir(), "locked.key")
		if out, err := exec.Command(openssl, "rsa", "-aes256", "-in", key, "-out", locked, "-passout", "pass:1234").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		for _, set := range []string{
			"tls-cert-file /none", "tls-key-file /none", "tls-key-file " + locked, "tls-key-file " + a.IssueRSA("other").Key,
			"tls-ca-cert-file /none", "tls-ca-cert-file", "tls-ciphers nosuch", "tls-ciphersuites nosuch", "tls-protocols SSLv3",
			"tls-dh-params-file /none", "tls-cert-file", "tls-client-cert-file /none tls-client-key-file /none",
		} {
			words := append(strings.Split(set, " "), "")[:(len(strings.Split(set, " "))+1)/2*2]
			r, err := control.Do(append([]string{"CONFIG", "SET"}, words...)...)
			want := "-ERR CONFIG SET failed (possibly related to argument '" + words[0] +
				"') - Unable to update TLS configuration. Check server logs."
			if err != nil || r.String() != want {
				t.Errorf("%s: %s, %v", set, r, err)
			}
			if got := string(control.Must(t, "CONFIG", "GET", "tls-key-file").Elems[1].Text); got != key {
				t.Errorf("after %s the key is %s", set, got)
			}
			if _, err := s.ping(t, config); err != nil {
				t.Errorf("after %s: %v", set, err)
			}
		}
		control.Must(t, "CONFIG", "SET", "tls-key-file-pass", "1234")
		control.Must(t, "CONFIG", "SET", "tls-key-file", locked)
		if _, err := s.ping(t, config); err != nil {
			t.Errorf("with an encrypted key: %v", err)
		}
	})
}

// TestRefusedStart compares the fatal messages of servers with an invalid TLS configuration.
func TestRefusedStart(t *testing.T) {
	a := certtest.NewAuthority(t)
	p := a.Issue("server")
	good := strings.Join(tlsArgs(a, p), " ") + " --tls-port 1"
	for _, args := range []string{
		"--tls-port 1", "--tls-port 1 --tls-cert-file " + p.Cert, "--tls-port 1 --tls-cert-file " + p.Cert + " --tls-key-file " + p.Key,
		good + " --tls-cert-file /none", good + " --tls-ciphers nosuch", good + " --bind 192.0.2.1",
	} {
		var last [2]string
		for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Real(t)} {
			exit, out, err := oracle.RunToEnd(bin, t.TempDir(), "", append([]string{"--port", "0"}, strings.Fields(args)...)...)
			if err != nil {
				t.Fatal(err)
			}
			lines := strings.Split(strings.TrimSpace(out), "\n")
			_, words, _ := strings.Cut(lines[len(lines)-1], " # ")
			last[i] = fmt.Sprintf("exit %d: %s", exit, words)
		}
		if last[0] != last[1] {
			t.Errorf("%s:\ngot:  %s\nwant: %s", args, last[0], last[1])
		}
	}
}

// Clients beyond maxclients are dropped before the handshake, and clients see accurate information about their
// connection.
func TestLimits(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := start(t, bin, certtest.NewAuthority(t))
		control, config := s.Client(t), s.client(t)
		conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", s.port), config)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		c := oracle.NewClient(conn)
		c.Must(t, "CLIENT", "SETNAME", "me")
		info := string(c.Must(t, "CLIENT", "INFO").Text)
		for _, want := range []string{"name=me ", "addr=" + conn.LocalAddr().String() + " ", "laddr=" + conn.RemoteAddr().String() + " "} {
			if !strings.Contains(info, want) {
				t.Errorf("%s, want %s", info, want)
			}
		}
		if port := control.Info(t, "tcp_port"); port != fmt.Sprint(s.port) {
			t.Errorf("tcp_port:%s", port)
		}
		control.Must(t, "CONFIG", "SET", "maxclients", "2")
		if _, err := s.ping(t, config); err == nil {
			t.Error("a third client was served")
		}
		if n := control.Info(t, "rejected_connections"); n != "1" {
			t.Errorf("rejected_connections:%s", n)
		}
		control.Must(t, "CONFIG", "SET", "maxclients", "100")
		if _, err := s.ping(t, nil); err == nil {
			t.Error("a client without TLS was served")
		}
		oracle.Eventually(t, "the log tells of the failed handshake", func() bool {
			return strings.Contains(s.Log.String(), "Error accepting a client connection: ")
		})
		if n := control.Info(t, "rejected_connections"); n != "1" {
			t.Errorf("after a failed handshake rejected_connections:%s", n)
		}
	})
}

// TestProtectedMode connects from a non-loopback address and expects the refusal to be encrypted.
func TestProtectedMode(t *testing.T) {
	host := ""
	addrs, err := net.InterfaceAddrs()
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && !n.IP.IsLoopback() {
			host = n.IP.String()
		}
	}
	if host == "" {
		t.Skipf("this machine has the loopback interface alone, %v", err)
	}
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := start(t, bin, certtest.NewAuthority(t), "--bind", host)
		conn, err := tls.Dial("tcp", fmt.Sprintf("%s:%d", host, s.port), s.client(t))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if r, err := oracle.NewClient(conn).Read(); err != nil || !strings.HasPrefix(r.String(), "-DENIED Redis is running in protected mode") {
			t.Errorf("%s, %v", r, err)
		}
		if n := s.Client(t).Info(t, "rejected_connections"); n != "1" {
			t.Errorf("rejected_connections:%s", n)
		}
	})
}
