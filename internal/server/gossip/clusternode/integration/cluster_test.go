package integration_test

import (
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/protocol/gossip"
	"vermilion/internal/server/servertest"
)

// busAddress returns the address of the server's cluster bus.
func busAddress(ts *servertest.Server) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(ts.Cfg.ClusterPort))
}

// The CLUSTER commands reply as in Redis.
func TestClusterCommands(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		c := ts.Dial()
		id := c.Do("CLUSTER", "MYID").Str
		for _, step := range [][2]string{
			{"cluster addslots 1 2 1", "-ERR Slot 1 specified multiple times"},
			{"cluster addslots 16384", "-ERR Invalid or out of range slot"},
			{"cluster addslotsrange 0 10 12", "-ERR wrong number of arguments for 'cluster|addslotsrange' command"},
			{"cluster addslotsrange 9 1", "-ERR start slot number 9 is greater than end slot number 1"},
			{"cluster addslotsrange 0 10", "OK"},
			{"cluster addslots 10", "-ERR Slot 10 is already busy"},
			{"cluster delslots 11", "-ERR Slot 11 is already unassigned"},
			{"cluster delslotsrange 0 9", "OK"},
			{"cluster replicate " + id, "-ERR Can't replicate myself"},
			{"cluster forget " + id, "-ERR I tried hard but I can't forget myself..."},
			{"cluster forget x", "-ERR Unknown node x"},
			{"cluster failover", "-ERR You should send CLUSTER FAILOVER to a replica"},
			{"cluster failover now", "-ERR syntax error"},
			{"cluster meet here 1", "-ERR Invalid node address specified: here:1"},
			{"cluster meet ::1 x", "-ERR Invalid base port specified: x"},
			{"cluster set-config-epoch -1", "-ERR Invalid config epoch specified: -1"},
			{"cluster set-config-epoch 5", "OK"},
			{"cluster set-config-epoch 6", "-ERR Node config epoch is already non-zero"},
			{"cluster bumpepoch", "STILL 5"},
			{"cluster setslot 10 migrating " + id, "OK"},
			{"cluster setslot 10 importing " + id, "-ERR I'm already the owner of hash slot 10"},
			{"cluster setslot 11 migrating " + id, "-ERR I'm not the owner of hash slot 11"},
			{"cluster setslot 10 stable", "OK"},
			{"cluster setslot 10 away", "-ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"},
			{"cluster keyslot {b}x", "3300"},
			{"cluster getkeysinslot 1 -1", "-ERR Invalid slot or number of keys"},
			{"cluster saveconfig", "OK"},
			{"cluster flushslots", "OK"},
			{"cluster reset hard now", "-ERR unknown subcommand or wrong number of arguments for 'reset'. Try CLUSTER HELP."},
			{"cluster reset hard", "OK"},
		} {
			c.Want(step[0], step[1])
		}
		if again := c.Do("CLUSTER", "MYID").Str; again == id {
			t.Error("a hard reset keeps the ID")
		}
	})
}

// A peer that sends pings and never reads the pongs is disconnected before they fill the memory.
func TestPeerThatNeverReads(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		ts.Ports.Preauth.SetMemoryLimit(1 << 20) // filling the default takes most of a minute on a busy machine
		conn, err := servertest.DialTCP(t, busAddress(ts))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		ping := (&gossip.Message{Type: gossip.Ping, Sender: strings.Repeat("a", 40)}).Encode()
		for end := time.Now().Add(time.Minute); err == nil; _, err = conn.Write(ping) {
			if time.Now().After(end) {
				t.Fatal("the peer is still connected")
			}
		}
	})
}
