package master_test

import (
	"bufio"
	"bytes"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

const spooledKeys = 2000

// startLargeMaster starts a server whose snapshot is much larger than the buffers of a socket.
func startLargeMaster(t *testing.T, disk *faulty.FS) (*servertest.Server, *servertest.Client) {
	ts := servertest.Start(t, 2, func(s *server.Server) {
		s.FS, s.Cfg.Save = disk, nil
		s.Cfg.Host.Getwd = func() (string, error) { return "/", nil }
	})
	c := ts.Dial()
	c.Want("config set repl-diskless-sync-delay 0 rdbcompression no repl-ping-replica-period 3600", "OK")
	c.Want("debug populate 2000 key 2000", "OK")
	return ts, c
}

// requestDiskless requests a diskless transfer and reads nothing.
func requestDiskless(ts *servertest.Server) (f fakeReplica) {
	f.Client = ts.Dial()
	f.in = bufio.NewReader(f.Conn)
	f.Reader = resp.NewReader(f.in)
	f.Want("replconf capa rdb-99 capa eof", "OK")
	f.Send("PSYNC", "?", "-1")
	return f
}

// endMarker waits until the transfer begins, and returns the marker that will end it.
func (f fakeReplica) endMarker() []byte {
	f.T.Helper()
	for {
		line, err := f.in.ReadString('\n')
		if err != nil {
			f.T.Fatal(err)
		}
		if marker, ok := strings.CutPrefix(line, "$EOF:"); ok {
			return []byte(strings.TrimSpace(marker))
		}
	}
}

// wantSnapshot reads the rest of a transfer, and checks its keys and its checksum.
func (f fakeReplica) wantSnapshot(marker []byte) {
	f.T.Helper()
	var data []byte
	for buf := make([]byte, 64<<10); !bytes.HasSuffix(data, marker); {
		n, err := f.in.Read(buf)
		if err != nil {
			f.T.Fatal(err)
		}
		data = append(data, buf[:n]...)
	}
	r := rdb.NewReader(bytes.NewReader(data), rdb.ReadOptions{})
	for keys := 0; ; {
		switch record, err := r.Next(); {
		case err != nil:
			f.T.Fatal(err)
		case record.Kind == rdb.RecordKey:
			keys++
		case record.Kind == rdb.RecordEnd:
			if keys != spooledKeys {
				f.T.Errorf("the snapshot has %d keys, want %d", keys, spooledKeys)
			}
			return
		}
	}
}

func TestSlowReplicaDoesNotBlockSnapshots(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, c := startLargeMaster(t, faulty.New(1))
		slow := requestDiskless(ts)
		marker := slow.endMarker()
		c.Want("set later 1", "OK")
		c.Want("bgrewriteaof", "Background append only file rewriting scheduled")
		c.AwaitField("aof_rewrites", "1")
		c.Want("bgsave", "Background saving started") // its file must not be sent to the replica
		c.AwaitField("rdb_bgsave_in_progress", "0")
		slow.wantSnapshot(marker)
		slow.Send("REPLCONF", "ACK", "0")
		slow.wantStream("*[$SELECT $0 ]", "*[$set $later $1 ]")
	})
}

// When the old values no longer fit in memory, the snapshot ends without waiting for the replica.
func TestSlowReplicaDoesNotPaceWriters(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, c := startLargeMaster(t, faulty.New(1))
		c.Want("flushall", "OK")
		c.Want("debug populate 2000 key 10000", "OK")
		slow := requestDiskless(ts)
		marker := slow.endMarker()
		c.Want("config set maxmemory 1", "OK")
		for i := range spooledKeys {
			c.Want("del key:"+strconv.Itoa(i), "1")
		}
		c.AwaitField("rdb_bgsave_in_progress", "0")
		slow.wantSnapshot(marker)
	})
}

func TestNumberOfSpoolsIsBounded(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, c := startLargeMaster(t, faulty.New(1))
		first := requestDiskless(ts)
		firstMarker := first.endMarker()
		requestDiskless(ts).endMarker()
		third := requestDiskless(ts)
		c.Want("bgrewriteaof", "Background append only file rewriting scheduled")
		c.AwaitField("aof_rewrites", "1")
		if state := c.InfoField("slave2"); !strings.Contains(state, "wait_bgsave") {
			t.Errorf("the third replica is %s", state)
		}
		c.Want("bgsave", "Background saving started") // so the third transfer has not begun
		first.wantSnapshot(firstMarker)
		third.wantSnapshot(third.endMarker())
	})
}

// A transfer survives a disk that is full from the start, or that fills up later.
func TestSpoolOnFullDisk(t *testing.T) {
	for _, goodWrites := range []int{0, 2} {
		t.Run(strconv.Itoa(goodWrites), func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				var writes atomic.Int32
				disk := faulty.New(1)
				disk.SetHook(func(op faulty.Op, name string) error {
					if op == faulty.Write && strings.Contains(name, "spool") && int(writes.Add(1)) > goodWrites {
						return syscall.ENOSPC
					}
					return nil
				})
				ts, c := startLargeMaster(t, disk)
				first := requestDiskless(ts)
				marker := first.endMarker()
				second := requestDiskless(ts)
				c.Await("a failed write", func() bool { return int(writes.Load()) > goodWrites })
				first.wantSnapshot(marker)
				second.wantSnapshot(second.endMarker())
				if files, err := disk.ReadDir("/"); len(files) != 0 || err != nil {
					t.Errorf("the directory holds %v (error %v)", files, err)
				}
			})
		})
	}
}

// Without a spool, writers stop waiting for good, and not just until the replica has caught up a little.
func TestSlowReplicaDoesNotPaceWritersWithoutDisk(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		disk.SetHook(func(_ faulty.Op, name string) error {
			if strings.Contains(name, "spool") {
				return syscall.EROFS
			}
			return nil
		})
		ts, c := startLargeMaster(t, disk)
		c.Want("flushall", "OK")
		c.Want("debug populate 2000 key 10000", "OK")
		slow := requestDiskless(ts)
		marker := slow.endMarker()
		c.Want("config set maxmemory 1", "OK")
		for i := range spooledKeys {
			c.Want("del key:"+strconv.Itoa(i), "1")
		}
		c.Await("the release of the writers", func() (released bool) {
			_ = ts.WithGate(func(*keyspace.Worker) {
				ts.Space.SnapshotOverloaded(func() int64 { return math.MaxInt64 }) // as if it had caught up
				released = !ts.SnapshotOverloaded()
				if !released {
					ts.Space.AwaitSnapshot(0, func() {})
				}
			})
			return released
		})
		slow.wantSnapshot(marker)
	})
}
