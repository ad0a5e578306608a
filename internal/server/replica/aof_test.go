package replica_test

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// TestLogOfANewMaster: a replica has no log when its copy of the master's data has failed. If its files can't be made
// at the moment at which it becomes a master, they are made later.
func TestLogOfANewMaster(t *testing.T) {
	disk := faulty.New(1)
	ts, m := servertest.StartLogged(t, disk), newFakeMaster(t)
	c := ts.Dial()
	c.Want("set old 1", "OK")
	c.Want("config set repl-diskless-load swapdb", "OK")
	c.Want(m.follow(), "OK")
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
	c.Want("debug pause-cron 0", "OK") // it tries again
	c.AwaitField("aof_last_bgrewrite_status", "ok")
	c.Want("set new 1", "OK")
	want := c.Digest()
	ts.Stop()
	disk.Kill()
	if got := servertest.StartLogged(t, disk).Dial().Digest(); got != want {
		t.Errorf("%s after the restart, %s before", got, want)
	}
}
