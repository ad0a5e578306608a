package replica_test

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"testing"
	"time"

	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

// replPosition returns the server's replication ID and offset.
func replPosition(c *servertest.Client) (id string, offset int) {
	c.T.Helper()
	offset, err := strconv.Atoi(c.InfoField("master_repl_offset"))
	if err != nil {
		c.T.Fatal(err)
	}
	return c.InfoField("master_replid"), offset
}

// TestPromotion checks that replicas of the old master resynchronize partially with the promoted server.
func TestPromotion(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, _, l := link(t, 2)
		ping := "*1\r\n$4\r\nPING\r\n"
		l.write(ping)
		l.acked(len(ping))
		c := ts.Dial()
		c.Want("config set repl-ping-replica-period 3600", "OK")
		c.Want("replicaof no one", "OK")
		id, _ := replPosition(c)
		if id == testID {
			t.Error("the promoted replica kept the old master's replication ID")
		}
		sibling := ts.Dial()
		sibling.Want("replconf capa psync2", "OK")
		sibling.Want(fmt.Sprintf("psync %s %d", testID, len(ping)+1), "CONTINUE "+id)
		c.Want("set k v", "OK")
		for _, want := range []string{"*[$SELECT $0 ]", "*[$set $k $v ]"} {
			if got := servertest.Flat(sibling.Receive()); got != want {
				t.Errorf("a replica gets %s, want %s", got, want)
			}
		}
	})
}

// TestDemotedMasterResumes checks that a demoted master requests a partial resynchronization from its own offset.
func TestDemotedMasterResumes(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, m := servertest.Start(t, 2), newFakeMaster(t)
		c, replica := ts.Dial(), ts.Dial()
		replica.Line("psync ? -1")
		c.Want("set k v", "OK")
		replica.Conn.Close()
		c.AwaitField("connected_slaves", "0")
		id, offset := replPosition(c)
		c.Want(m.replicaofCommand(), "OK")
		if got, want := m.accept().psync, fmt.Sprintf("%s %d", id, offset+1); got != want || offset == 0 {
			t.Errorf("replica sent PSYNC %s, want %s", got, want)
		}
	})
}

// TestFailover checks that the master hands over its role only after the replica has caught up. Writes wait in the
// meantime, and then go to the new master.
func TestFailover(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, m := servertest.Start(t, 2), newFakeMaster(t)
		c, replica, writer := ts.Dial(), ts.Dial(), ts.Dial()
		_, port, _ := net.SplitHostPort(m.ln.Addr().String())
		replica.Want("replconf ip-address 127.0.0.1 listening-port "+port, "OK")
		replica.Line("psync ? -1")
		go io.Copy(io.Discard, replica.Conn)
		c.Want("set k v", "OK")
		c.Want("failover", "OK")
		writer.Send("SET", "k", "w")
		id, offset := replPosition(c)
		replica.Send("REPLCONF", "ACK", strconv.Itoa(offset-1))
		time.Sleep(3 * engine.CronPeriod) // gives the cron time to check whether the replica has caught up
		if state := c.InfoField("master_failover_state"); state != "waiting-for-sync" {
			t.Errorf("failover state = %s while the replica lags, want waiting-for-sync", state)
		}
		replica.Send("REPLCONF", "ACK", strconv.Itoa(offset))
		l := m.accept()
		if want := fmt.Sprintf("%s %d", id, offset+1); l.psync != want {
			t.Errorf("replica sent PSYNC %s, want %s", l.psync, want)
		}
		l.write("+CONTINUE " + testID + "\r\n")
		c.AwaitField("master_failover_state", "no-failover")
		if v := writer.Receive(); v.Str != "READONLY You can't write against a read only replica." {
			t.Errorf("paused write got %s, want READONLY", v)
		}
	})
}
