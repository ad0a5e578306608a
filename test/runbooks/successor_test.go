package runbooks

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strconv"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// In the runbooks of this file, the master crashes and a failover is impossible, slow or pointless. Redis serves again
// at once.

func TestCrashWithReplicaOfPriorityZero(t *testing.T) {
	compare(t, func(s *site) {
		master, _ := s.monitoredPair("replica-priority 0")
		s.fillBeyondSnapshot()
		master.crash()
	})
}

// A liveness probe restarts a server that has not answered PING for a while.
func TestCrashWithLivenessProbe(t *testing.T) {
	compare(t, func(s *site) {
		master, _ := s.monitoredPair("replica-priority 0")
		s.fillBeyondSnapshot()
		ping := func() error {
			_, err := master.try("PING")
			return err
		}
		for range 3 {
			master.crash()
			time.Sleep(2 * time.Second) // the probe's initial delay
			if within(40*time.Second, ping) == nil {
				break
			}
		}
	})
}

func TestCrashAfterSentinelsWereRemoved(t *testing.T) {
	compare(t, func(s *site) {
		master, _ := s.monitoredPair()
		s.fillBeyondSnapshot()
		for _, sentinel := range s.sentinels {
			sentinel.do("SENTINEL REMOVE m")
		}
		time.Sleep(2 * time.Second)
		master.crash()
	})
}

func TestCrashWithoutQuorum(t *testing.T) {
	compare(t, func(s *site) {
		master, _ := s.monitoredPair()
		s.fillBeyondSnapshot()
		s.sentinels[1].kill()
		s.sentinels[2].kill()
		master.crash()
	})
}

// In the redis-ha chart, each start of a pod writes sentinel.conf again, so the Sentinels forget the replicas.
func TestCrashWhileSentinelsRestartFromTemplate(t *testing.T) {
	compare(t, func(s *site) {
		master, _ := s.monitoredPair()
		s.fillBeyondSnapshot()
		master.kill()
		for _, sentinel := range s.sentinels {
			sentinel.kill()
			sentinel.resetConfig()
		}
		start(s.sentinels...)
		master.start()
	})
}

// A minute is the default of Bitnami's chart.
func TestCrashUnderPatientRedisSentinels(t *testing.T) {
	compare(t, func(s *site) {
		master := s.server()
		s.replica(master)
		s.program = s.redis
		s.monitor(master, "sentinel down-after-milliseconds m 60000")
		s.fillBeyondSnapshot()
		master.crash()
	})
}

// A copy of the replica, which has taken test writes, is attached to an idle master that has lost nothing.
func TestCrashBeforeCloneAttaches(t *testing.T) {
	compare(t, func(s *site) {
		master, replica := s.monitoredPair()
		s.fillWithAllTypes()
		master.do("SAVE")
		s.replicate()
		clone := s.newServer()
		s.restore(clone, s.backUp(replica, rdbFile))
		clone.start()
		clone.do("SET {b}test 1", "SET {b}price test")
		clone.stop()

		master.crash()
		clone.resetConfig("replicaof " + master.hostPort())
		clone.start()
	})
}

// The master loses nothing. But the tool's offset counts messages that are not in the AOF, so it seems to be ahead.
func TestCrashWithChangeCaptureTool(t *testing.T) {
	compare(t, func(s *site) {
		master, _ := s.monitoredPair(withAOF, "appendfsync always")
		tool := &changeCapture{id: "?", offset: -2}
		go tool.follow(s.t.Context(), master)
		master.awaitInfo("replication", "slave1", "state=online")
		s.fillWithAllTypes()
		time.Sleep(3 * time.Second)
		master.crash()
	})
}

// A changeCapture reads the replication stream as a library such as redis-replicator does, and resumes at its offset.
type changeCapture struct {
	id     string
	offset int
}

func (c *changeCapture) follow(ctx context.Context, master *node) {
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		if conn, err := master.dial(patience); err == nil {
			_ = c.stream(conn) // the tool reconnects after any error
			conn.Close()
		}
	}
}

func (c *changeCapture) stream(conn *oracle.Client) error {
	if _, err := exchange(conn, []string{"REPLCONF", "listening-port", "9"}); err != nil {
		return err
	}
	if err := conn.Send("PSYNC", c.id, strconv.Itoa(c.offset+1)); err != nil {
		return err
	}
	r := bufio.NewReader(conn.Conn)
	var status string
	if _, err := fmt.Fscan(r, &status); err != nil {
		return err
	}
	if err := c.skipToCommands(r, status); err != nil {
		return err
	}
	for buffer := make([]byte, 64<<10); ; {
		if err := conn.Send("REPLCONF", "ACK", strconv.Itoa(c.offset)); err != nil {
			return err
		}
		n, err := r.Read(buffer)
		c.offset += n
		if err != nil {
			return err
		}
	}
}

// skipToCommands reads the rest of the reply to PSYNC, and the snapshot if there is one.
func (c *changeCapture) skipToCommands(r *bufio.Reader, status string) error {
	size := "$0"
	if status == "+FULLRESYNC" {
		if _, err := fmt.Fscan(r, &c.id, &c.offset, &size); err != nil {
			return err
		}
	} else if status != "+CONTINUE" {
		return fmt.Errorf("PSYNC: %s", status)
	}
	length, err := strconv.ParseInt(size[1:], 10, 64)
	if err != nil {
		return err
	}
	if _, err := r.ReadString('\n'); err != nil {
		return err
	}
	_, err = io.CopyN(io.Discard, r, length)
	return err
}
