package replica_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
)

var loadModes = []string{"disabled", "flushdb", "swapdb"}

// A streamed snapshot has no announced size, which must not be mistaken for a small one.
func TestLoadingOfStreamedSnapshot(t *testing.T) {
	for _, mode := range loadModes {
		t.Run(mode, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				file := snapshotFile(t)
				ts := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
					cfg.LoadingProcessEventsIntervalBytes = 1
				})
				m, c := newFakeMaster(t), ts.Dial()
				c.Want("config set key-load-delay 500000 repl-diskless-load "+mode, "OK")
				c.Want(m.replicaofCommand(), "OK")
				l := m.accept()
				l.write("+FULLRESYNC " + testID + " 0\r\n$EOF:" + testMark + "\r\n" + file + testMark)
				c.AwaitField("loading", "1")
				if reply := c.Line("ping"); !strings.HasPrefix(reply.Str, "LOADING") {
					t.Fatalf("PING got %s", reply)
				}
				if total := c.InfoField("loading_total_bytes"); mode == "disabled" && total != strconv.Itoa(len(file)) {
					t.Errorf("loading_total_bytes is %s, want %d", total, len(file))
				}
				c.Want("config set key-load-delay 0", "OK")
				c.AwaitField("master_link_status", "up")
			})
		})
	}
}

func TestFullSyncWakesBlockedReaders(t *testing.T) {
	for _, mode := range loadModes {
		t.Run(mode, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				source := servertest.Start(t, 1)
				writer := source.Dial()
				writer.Want("xadd events 1-1 field news", "1-1")
				writer.Want("save", "OK")
				file, err := os.ReadFile(filepath.Join(source.Cfg.Dir(), source.Cfg.Dbfilename))
				if err != nil {
					t.Fatal(err)
				}
				ts, m := servertest.Start(t, 2), newFakeMaster(t)
				c, reader := ts.Dial(), ts.Dial()
				c.Want("config set repl-diskless-load "+mode, "OK")
				c.Want(m.replicaofCommand(), "OK")
				l := m.accept()
				l.syncAs("8.8.0") // before its first synchronization, a replica refuses to read
				l.Conn.Close()
				l = m.accept()
				reader.Send("XREAD", "BLOCK", "0", "STREAMS", "events", "0")
				c.AwaitField("blocked_clients", "1")
				l.write("+FULLRESYNC " + testID + " 0\r\n$EOF:" + testMark + "\r\n" + string(file) + testMark)
				if reply := servertest.Flat(reader.Receive()); !strings.Contains(reply, "news") {
					t.Errorf("XREAD got %s", reply)
				}
			})
		})
	}
}
