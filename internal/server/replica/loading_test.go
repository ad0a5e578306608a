package replica_test

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
)

var loadModes = []string{"disabled", "flushdb", "swapdb"}

// A streamed snapshot has no announced size, which must not be mistaken for a small one.
func TestLoadingOfStreamedSnapshot(t *testing.T) {
	file := snapshotFile(t)
	for _, mode := range loadModes {
		t.Run(mode, func(t *testing.T) {
			ts := servertest.StartConfigured(t, 1, func(cfg *config.Config) { cfg.LoadingProcessEventsIntervalBytes = 1 })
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
	}
}
