package integration_test

import (
	"regexp"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// stalledDisk is a disk whose syncs block from the call to stall until release is called or the test ends.
type stalledDisk struct {
	*faulty.FS
	stalled chan struct{} // receives a value when a sync starts to block
	release func()
}

func (d *stalledDisk) stall(t *testing.T) {
	goOn := make(chan struct{})
	d.release = sync.OnceFunc(func() { close(goOn) })
	t.Cleanup(d.release)
	d.SetHook(func(op faulty.Op, _ string) error {
		if op == faulty.Sync || op == faulty.SyncDir {
			select {
			case <-goOn:
			case d.stalled <- struct{}{}:
				<-goOn
			}
		}
		return nil
	})
}

// No client operation on the server's files blocks other clients while the disk is stalled.
func TestStalledDiskDoesNotBlockOtherClients(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		logged         bool // the value of appendonly; the previous server always had it enabled
		before, during string
	}{
		{false, "", "flushall"},
		{false, "bgsave", "flushall"},
		{false, "bgsave", "multi|flushall|exec"},
		{false, "bgsave", `eval "return redis.call('flushall')" 0`},
		{false, "", `eval "redis.call('flushall') for i = 1, 1e7 do end" 0`},
		{false, "bgsave", "bgsave cancel"},
		{false, "bgrewriteaof", "flushall"},
		{false, "", "config set appendonly yes"},
		{true, "", "flushall"},
		{true, "", "bgrewriteaof"},
		{true, "bgrewriteaof", "flushall"},
		{true, "bgrewriteaof", "config set appendonly no"},
		{true, "", "config set appendonly no"},
		{false, "", "backup start"},
	} {
		t.Run(strings.Join([]string{test.before, test.during}, " "), func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := &stalledDisk{FS: faulty.New(1), stalled: make(chan struct{}, 1000)}
				servertest.StartWithAOF(t, disk.FS).Stop()
				ts := servertest.StartWithAOF(t, disk.FS, func(cfg *config.Config) { cfg.Appendonly = test.logged })
				operator, c := ts.Dial(), ts.Dial()
				c.Want(`config set save "3600 1000"`, "OK")
				c.Want("config set busy-reply-threshold 1", "OK")
				c.Want("set k v", "OK")
				disk.stall(t)
				if test.before != "" {
					c.Line(test.before)
					servertest.Await(t, "the disk's turn", disk.stalled)
				}
				lines := strings.Split(test.during, "|")
				for _, line := range lines {
					operator.Send(servertest.Words(line)...)
				}
				name, _, _ := strings.Cut(lines[len(lines)-1], " ")
				flags := ""
				if strings.Contains(test.during, "flushall") { // waits until the empty file has been written
					flags = "b"
				}
				list := regexp.MustCompile(" flags=" + flags + ".* cmd=" + name)
				c.Await(name+" is under way", func() bool { return list.MatchString(c.Do("CLIENT", "LIST").Str) })
				c.Want("set other v", "OK")
				disk.release()
				for range lines {
					operator.Receive()
				}
			})
		})
	}
}

// BGSAVE CANCEL does not cancel the save after FLUSHALL, because the flushed data would return at the next start.
func TestFlushallIsNotCancelled(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := &stalledDisk{FS: faulty.New(1), stalled: make(chan struct{}, 1000)}
		ts := servertest.StartWithAOF(t, disk.FS, func(cfg *config.Config) { cfg.Appendonly = false })
		operator, c := ts.Dial(), ts.Dial()
		c.Want(`config set save "3600 1000"`, "OK")
		c.Want("set k v", "OK")
		c.Want("save", "OK")
		disk.stall(t)
		operator.Send("FLUSHALL")
		servertest.Await(t, "the disk's turn", disk.stalled)
		c.Want("bgsave cancel", "-ERR Background saving is currently not in progress or scheduled")
		disk.release()
		operator.Receive()
		again := servertest.StartWithAOF(t, disk.FS, func(cfg *config.Config) { cfg.Appendonly = false }).Dial()
		again.Want("dbsize", "0")
	})
}
