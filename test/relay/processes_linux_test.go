package relay

import (
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/net/tlsconf"
	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

func TestProcessWithTLSAndUnixSocket(t *testing.T) {
	authority := certtest.NewAuthority(t)
	node := authority.Issue("node")
	options := grouptest.Options{Password: "secret", ElectionTimeout: grouptest.SteadyTimeout, Args: []string{
		"--port", "0", "--tls-replication", "yes", "--io-threads", "2",
		"--tls-cert-file", node.Cert, "--tls-key-file", node.Key, "--tls-ca-cert-file", authority.File,
	}}
	g := grouptest.New(t, options)
	for _, n := range g.Nodes {
		n.Args = []string{"--tls-port", n.Port}
		n.Start(t)
	}
	g.AwaitHealthy(t)
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	address, socket := "127.0.0.1:"+strconv.Itoa(port), filepath.Join(t.TempDir(), "s")
	cmd := oracle.ToolCommand(t, "redis-relay", "--listen", address, "--listen", socket, "--threads", "2",
		"--listen-cert", node.Cert, "--listen-key", node.Key, "--cacert", authority.File, "--cert", node.Cert,
		"--key", node.Key, "rediss://:secret@"+g.Nodes[0].Addr)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	var local net.Conn
	oracle.Eventually(t, "the socket", func() bool {
		local, err = net.Dial("unix", socket)
		return err == nil
	})
	defer local.Close()
	config, _ := (&tlsconf.Client{CACert: authority.File}).Config()
	secured, err := tls.Dial("tcp", address, config)
	if err != nil {
		t.Fatal(err)
	}
	defer secured.Close()
	clients, value := []*oracle.Client{oracle.NewClient(local), oracle.NewClient(secured)}, strings.Repeat("v", 3<<20)
	for _, c := range clients {
		c.Must(t, "AUTH", "secret")
		c.Must(t, "SET", "large", value)
	}
	g.AwaitLeader(t).Kill(t)
	for i, c := range clients {
		oracle.Want(t, c, strconv.Itoa(i+1), "INCR", "n")
		send(t, c, "GET large")
		closeWrite(c)
		wantReplies(t, c, value)
		wantClosed(t, c)
	}
	cmd.Process.Signal(syscall.SIGTERM)
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func closeWrite(c *oracle.Client) { c.Conn.(interface{ CloseWrite() error }).CloseWrite() }

func TestMistakesInTheCommandLine(t *testing.T) {
	testclock.Real(t)
	file := filepath.Join(t.TempDir(), "data")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	node := "127.0.0.1:" + strconv.Itoa(port)
	for line, want := range map[string]string{
		"":                              "expected NODES",
		"redis://" + node + "/1":        "can't name a database",
		"--max-memory much " + node:     "is not a size",
		"--listen-cert file " + node:    "need each other",
		"--listen " + file + " " + node: "is not a socket",
	} {
		output, err := oracle.ToolCommand(t, "redis-relay", strings.Fields(line)...).CombinedOutput()
		if err == nil || !strings.Contains(string(output), want) {
			t.Errorf("%q: %v, %s; want %q", line, err, output, want)
		}
	}
}
