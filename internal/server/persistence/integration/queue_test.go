package integration_test

import (
	"os"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// Snapshots start in the order of their requests, and without the help of the cron.
func TestSnapshotQueue(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Want("debug pause-cron 1", "OK")
		c.Want("set k v", "OK")
		c.Want("config set rdb-key-save-delay 100000000", "OK")
		c.Want("bgsave", "Background saving started")
		c.Want("bgrewriteaof", "Background append only file rewriting scheduled")
		c.Want("bgsave cancel", "Background saving cancelled")
		c.AwaitField("aof_rewrite_in_progress", "1")
		c.Want("bgsave schedule", "Background saving scheduled")
		c.Want("config set appendonly yes", "OK")
		c.Want("config set rdb-key-save-delay 0", "OK")
		c.AwaitField("aof_rewrites", "2")
		log, err := os.ReadFile(ts.LogFile)
		if err != nil {
			t.Fatal(err)
		}
		saved := strings.Index(string(log), "Background saving terminated with success")
		if saved < 0 || saved > strings.LastIndex(string(log), "rewriting started") {
			t.Errorf("the second rewrite has overtaken the save:\n%s", log)
		}
	})
}
