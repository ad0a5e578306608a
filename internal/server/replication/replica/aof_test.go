package replica_test

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// TestAOFAfterPromotion promotes a replica whose AOF is off because a full synchronization failed. If the AOF cannot be
// created at the promotion, it must be created later.
func TestAOFAfterPromotion(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts, m := servertest.StartWithAOF(t, disk), newFakeMaster(t)
		c := ts.Dial()
		c.Want("set old 1", "OK")
		c.Want("config set repl-diskless-load swapdb", "OK")
		c.Want(m.replicaofCommand(), "OK")
		l := m.accept()
		l.write("+FULLRESYNC " + testID + " 0\r\n$EOF:" + testMark + "\r\nnonsense")
		l.Conn.Close()
		m.accept()
		var fail atomic.Bool
		fail.Store(true)
		disk.SetHook(func(op faulty.Op, name string) error {
			if op == faulty.Open && strings.HasSuffix(name, "temp-appendonly.aof.incr") && fail.Swap(false) {
				return syscall.EMFILE
			}
			return nil
		})
		c.Want("debug pause-cron 1", "OK")
		c.Want("replicaof no one", "OK")
		c.AwaitField("aof_last_bgrewrite_status", "err")
		c.Want("debug pause-cron 0", "OK") // the cron retries
		c.AwaitField("aof_last_bgrewrite_status", "ok")
		c.Want("set new 1", "OK")
		want := c.Digest()
		ts.StopAfterAOFWrite()
		disk.Kill()
		if got := servertest.StartWithAOF(t, disk).Dial().Digest(); got != want {
			t.Errorf("%s after the restart, %s before", got, want)
		}
	})
}
