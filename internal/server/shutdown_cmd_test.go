package server_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
)

// A shutdown requested by a signal can be aborted before it starts.
func TestShutdownAborted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1, inDir(t.TempDir()), func(s *server.Server) { s.Exit = func() { t.Error("it has ended") } })
		c := ts.Dial()
		c.Want("debug pause-cron 1", "OK")
		ts.ScheduleShutdown(false)
		c.Want("shutdown abort", "OK")
		c.Want("shutdown abort", "-ERR No shutdown in progress.")
		c.Want("debug pause-cron 0", "OK")
		c.Want("ping", "PONG")
		if ts.ShutdownScheduled() {
			t.Error("it is still scheduled")
		}
		if log, _ := os.ReadFile(ts.LogFile); !strings.Contains(string(log), "Shutdown manually aborted.") {
			t.Errorf("the log is\n%s", log)
		}
	})
}

// inDir sets the server's data directory.
func inDir(dir string) func(*server.Server) {
	return func(s *server.Server) { s.Cfg.Host.Getwd = func() (string, error) { return dir, nil } }
}

func TestShutdown(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, c := range []struct {
			line, save string
			saved      bool
		}{
			{"shutdown", "", false}, {"shutdown", "900 1", true}, {"shutdown nosave", "900 1", false}, {"shutdown save", "", true},
			{"shutdown now nosave force", "900 1", false}, {"shutdown nosave safe", "900 1", false},
		} {
			asked := make(chan struct{})
			dir := t.TempDir()
			ts := servertest.Start(t, 2, func(s *server.Server) { s.Exit = func() { close(asked) } }, inDir(dir))
			client := ts.Dial()
			client.Do("CONFIG", "SET", "save", c.save)
			client.Send(servertest.Words(c.line)...)
			client.Send("PING")
			<-asked
			go ts.Stop()
			if !client.Closed() {
				t.Errorf("%s: there was a reply", c.line)
			}
			if _, err := os.Stat(filepath.Join(dir, "dump.rdb")); (err == nil) != c.saved {
				t.Errorf("%s, save %q: %v", c.line, c.save, err)
			}
		}
	})
}

func TestShutdownRefused(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		mustNotExit := func(s *server.Server) { s.Exit = func() { t.Error("shutdown was accepted") } }
		ts := servertest.Start(t, 1, mustNotExit, inDir(dir), servertest.WithoutJournal) // it would add files
		c := ts.Dial()
		if err := os.Mkdir(filepath.Join(dir, "dump.rdb"), 0o755); err != nil {
			t.Fatal(err)
		}
		for line, want := range map[string]string{
			"shutdown save":        "ERR Errors trying to SHUTDOWN. Check logs.",
			"shutdown save now":    "ERR Errors trying to SHUTDOWN. Check logs.",
			"shutdown abort":       "ERR No shutdown in progress.",
			"shutdown save nosave": "ERR syntax error",
			"shutdown abort force": "ERR syntax error",
			"shutdown x":           "ERR syntax error",
			"shutdown failover":    "ERR SHUTDOWN FAILOVER is only supported in cluster mode.",
		} {
			if v := c.Line(line); !v.IsError() || v.Str != want {
				t.Errorf("%s: %s", line, v.Str)
			}
		}
		text, _ := os.ReadFile(ts.LogFile)
		if !strings.Contains(string(text), "Error trying to save the DB, can't exit.") {
			t.Errorf("log: %s", text)
		}
		if left, _ := os.ReadDir(dir); len(left) != 1 {
			t.Errorf("%d files are left", len(left))
		}
	})
}

// SHUTDOWN fails while the initial AOF is missing, even if it first waits for a replica.
func TestShutdownBeforeInitialAOF(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1, func(s *server.Server) { s.Exit = func() { t.Error("shutdown was accepted") } }, inDir(t.TempDir()))
		c, replicaConn, client := ts.Dial(), ts.Dial(), ts.Dial()
		replicaConn.Line("psync ? -1")
		c.Want("config set shutdown-timeout 600 rdb-key-save-delay 100000000", "OK")
		c.Want("set k v", "OK")
		client.Send("SHUTDOWN")
		c.Await("the wait for the replica", func() bool { return ts.Lifecycle.ShutdownDeadline.Load() != 0 })
		c.Want("config set appendonly yes", "OK")
		replicaConn.Conn.Close() // ends the wait for the replica
		if v := client.Receive(); v.Str != "ERR Errors trying to SHUTDOWN. Check logs." {
			t.Errorf("reply %q", v.Str)
		}
		c.Want("config set rdb-key-save-delay 0", "OK")
	})
}

// Outside cluster mode there can be no failover, but the server still shuts down.
func TestSignalRequestsFailover(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ended := make(chan struct{}, 1)
		ts := servertest.Start(t, 1, func(s *server.Server) {
			s.Exit = func() { ended <- struct{}{} }
			s.Cfg.ShutdownOnSigterm = config.ShutdownFailover | config.ShutdownNosave
		})
		ts.ScheduleShutdown(false)
		servertest.Await(t, "the end", ended)
	})
}

// SHUTDOWN SAFE refuses to stop a master that owns slots, unless FORCE is given.
func TestSafeShutdownInCluster(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ended := make(chan struct{}, 1)
		c := servertest.StartNode(t, 1, func(s *server.Server) { s.Exit = func() { ended <- struct{}{} } }).Dial()
		c.Want("cluster addslots 1", "OK")
		c.Want("shutdown nosave safe", "-ERR Errors trying to SHUTDOWN. Check logs.")
		c.Want("config set shutdown-on-sigterm safe", "OK")
		c.Want("shutdown nosave save safe", "-ERR syntax error")
		c.Send("shutdown", "nosave", "safe", "force")
		servertest.Await(t, "the end", ended)
	})
}
