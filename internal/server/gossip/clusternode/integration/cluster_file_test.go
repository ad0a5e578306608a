package integration_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/protocol/gossip"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
)

// A second process must not take the identity of the first.
func TestNodesFileIsLocked(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		cfg := config.Defaults()
		cfg.IoThreads, cfg.ClusterEnabled, cfg.Host.Getwd = 1, true, ts.Cfg.Host.Getwd
		second, err := server.New(cfg, logfile.New())
		if err != nil {
			t.Fatal(err)
		}
		defer second.Release()
		const want = "Sorry, the cluster configuration file nodes.conf is already used " +
			"by a different Redis Cluster node."
		if err := second.Start(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("second server: got error %v", err)
		}
	})
}

// A replaced nodes.conf keeps its permissions, and a symbolic link to it stays a link.
func TestNodesFileKeepsModeAndLink(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		link, file := filepath.Join(dir, "nodes.conf"), filepath.Join(dir, "kept")
		if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Symlink("kept", link)); err != nil {
			t.Fatal(err)
		}
		c := servertest.StartNode(t, 1, func(s *server.Server) { s.Cfg.Host.Getwd = func() (string, error) { return dir, nil } }).Dial()
		c.Want("cluster saveconfig", "OK")
		info, err := os.Stat(file)
		if err != nil || info.Size() == 0 || info.Mode().Perm() != 0o600 {
			t.Errorf("the file has %d bytes and mode %v, %v", info.Size(), info.Mode(), err)
		}
		if to, err := os.Readlink(link); to != "kept" {
			t.Errorf("the link leads to %q, %v", to, err)
		}
	})
}

// A full disk does not stop a node that can do without its file, and does not block operator commands.
func TestNodesFileOnFullDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		c, dir := ts.Dial(), ts.Cfg.Dir()
		away := dir + ".away"
		if err := os.Rename(dir, away); err != nil { // no new file can be made there
			t.Fatal(err)
		}
		defer os.RemoveAll(away)
		c.Want("cluster setslot 1 node "+c.Do("CLUSTER", "MYID").Str, "OK")
		c.Want("cluster addslots 2", "OK")

		crashed := t.TempDir()
		for _, name := range []string{"nodes.conf", "nodes.conf.latest"} {
			content, err := os.ReadFile(filepath.Join(away, name))
			if err == nil {
				err = os.WriteFile(filepath.Join(crashed, name), content, 0o644)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		again := servertest.StartNode(t, 1, func(s *server.Server) { s.Cfg.Host.Getwd = func() (string, error) { return crashed, nil } }).Dial()
		if text := again.Do("CLUSTER", "NODES").Str; !strings.HasSuffix(text, " connected 1-2\n") {
			t.Errorf("after a crash the node would restart with %s", text)
		}

		c.Want("cluster saveconfig", "-ERR error saving the cluster node config: No such file or directory")
		if err := os.Rename(away, dir); err != nil {
			t.Fatal(err)
		}
		c.Await("the slot is in the file", func() bool {
			content, err := os.ReadFile(filepath.Join(dir, "nodes.conf"))
			return err == nil && strings.Contains(string(content), " connected 1-2\n")
		})
	})
}

// stallingDisk is a file system whose syncs of one file can be made to block.
type stallingDisk struct {
	fsys.FS
	name  string
	stall atomic.Pointer[func()]
}

func (d *stallingDisk) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	if err == nil && filepath.Base(name) == d.name {
		f = stallingFile{f, d}
	}
	return f, err
}

type stallingFile struct {
	fsys.File
	disk *stallingDisk
}

func (f stallingFile) Sync() error {
	if stall := f.disk.stall.Load(); stall != nil {
		(*stall)()
	}
	return f.File.Sync()
}

// While the disk stalls, only those replies and messages wait that reveal a change which a crash could undo.
func TestStalledDisk(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := &stallingDisk{FS: fsys.OS, name: "nodes.conf.latest"}
		ts := servertest.StartNode(t, 2, func(s *server.Server) { s.FS = disk })
		stalled, goOn := make(chan struct{}, 10), make(chan struct{})
		release := sync.OnceFunc(func() { close(goOn) })
		t.Cleanup(release)
		stall := func() { stalled <- struct{}{}; <-goOn }
		disk.stall.Store(&stall)
		operator, another, saver, c := ts.Dial(), ts.Dial(), ts.Dial(), ts.Dial()
		operator.Send("CLUSTER", "BUMPEPOCH")
		<-stalled
		another.Want("multi", "OK")
		another.Want("cluster bumpepoch", "QUEUED")
		another.Want("get a", "QUEUED")
		another.Send("EXEC")
		saver.Want("multi", "OK")
		saver.Want("cluster saveconfig", "QUEUED")
		saver.Want("get a", "QUEUED")
		saver.Send("EXEC")
		c.Await("the transactions wait", func() bool { return c.InfoField("blocked_clients") == "3" })

		peer, err := servertest.DialTCP(t, busAddress(ts))
		if err != nil {
			t.Fatal(err)
		}
		defer peer.Close()
		unsent := func() int64 { // includes the link's fixed buffers
			n, _ := strconv.ParseInt(c.InfoField("mem_cluster_links"), 10, 64)
			return n
		}
		c.Await("the link is there", func() bool { return unsent() != 0 })
		idle := unsent()
		if _, err := peer.Write((&gossip.Message{Type: gossip.Ping, Sender: strings.Repeat("a", 40)}).Encode()); err != nil {
			t.Fatal(err)
		}
		c.Await("the pong waits", func() bool { return unsent() > idle })
		c.Want("set a 1", "OK")
		c.Want("publish a 1", "0")
		if info := c.Do("CLUSTER", "INFO").Str; !strings.Contains(info, "cluster_my_epoch:1\r\n") {
			t.Errorf("CLUSTER INFO: %s", info)
		}
		if c.InfoField("blocked_clients") != "3" || unsent() == idle {
			t.Error("another node has learned of the new epoch")
		}

		release()
		if v := operator.Receive(); v.Str != "BUMPED 1" {
			t.Errorf("CLUSTER BUMPEPOCH: %s", v)
		}
		if v := another.Receive(); len(v.Elems) != 2 || v.Elems[0].Str != "STILL 1" || v.Elems[1].Str != "" {
			t.Errorf("EXEC: %s", v)
		}
		another.Want("get a", "1")
		if v := saver.Receive(); len(v.Elems) != 2 || v.Elems[0].Str != "OK" || v.Elems[1].Str != "" {
			t.Errorf("EXEC: %s", v)
		}
		pong := make([]byte, 2256)
		if _, err := peer.Read(pong); err != nil {
			t.Fatal(err)
		}
	})
}
