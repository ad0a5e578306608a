package integration_test

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"testing"

	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
)

// A client that does not read the snapshot it has requested cannot keep the node from compacting its log.
func TestSlowDownloadDoesNotStopCompaction(t *testing.T) {
	g := group(servertest.StartGroup(t, func(_ int, srv *server.Server) {
		srv.Cfg.ReplDisklessSyncDelay, srv.Cfg.Rdbcompression, srv.Cfg.ReplTimeout = 0, false, 3600
	}))
	g.awaitReady()
	for i := range 32 {
		g.set(t, fmt.Sprint(i), strings.Repeat("v", 64<<10))
	}
	node := g.leader()
	written := func() int {
		log, err := os.ReadFile(node.LogFile)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(log), "Raft snapshot written")
	}
	download := node.Dial()
	download.Want("replconf capa eof rdb-only 1", "OK")
	download.Send("SYNC")
	if _, err := bufio.NewReader(download.Conn).ReadString('$'); err != nil {
		t.Fatal(err)
	}
	before := written()
	c := node.Dial()
	c.Want("raft snapshot", "OK")
	c.Await("a Raft snapshot", func() bool { return written() > before })
}
