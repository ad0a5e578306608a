package compatibility

import (
	"net"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// writeRelayedGroup stores a group whose log has the receipts of a pipeline and of a blocked command.
func writeRelayedGroup(t *testing.T, _ release, dir string) {
	options := groupOptions
	options.ClientPorts = true
	g := grouptest.New(t, options)
	useRecordedHost(g)
	leader, err := g.Launch()
	must(t, err)
	dial := func() *oracle.Client {
		_, port, _ := net.SplitHostPort(g.Others(leader)[0].ProxyAddr)
		conn, err := g.Dial(net.JoinHostPort(recordedHost, port))
		must(t, err)
		t.Cleanup(func() { conn.Close() })
		c := oracle.NewClient(conn)
		c.Must(t, "AUTH", options.Password)
		return c
	}
	c, worker := dial(), dial()
	must(t, worker.Send("BLMOVE", "jobs", "taken", "LEFT", "LEFT", "0"))
	oracle.AwaitPart(t, g, "blocked_clients:1", "INFO", "clients")
	must(t, c.Write([]byte("GET n\nINCR n\nRPUSH jobs job\nPUBLISH news text\nSELECT 1\nSET k v\n")))
	for range 6 {
		_, err := c.Read()
		must(t, err)
	}
	oracle.Want(t, worker.Next(), "job")
	storeGroup(t, g, dir)
}

func checkRelayedGroup(t *testing.T, _ release, dir string) {
	g := grouptest.New(t, groupOptions)
	loadGroup(t, g, dir)
	g.AwaitHealthy(t)
	oracle.Want(t, g, "1", "GET", "n")
	oracle.Want(t, g, "job", "LRANGE", "taken", "0", "-1")
	oracle.WantPart(t, g, "db1:keys=1", "INFO", "keyspace")
	checkNodes(t, g)
}
