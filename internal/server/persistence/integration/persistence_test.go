package integration_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
)

// dataDir is the data directory of a server on a simulated file system.
const dataDir = "/data"

// onFaulty returns an in-memory file system and an option that makes a server use it.
func onFaulty(t testing.TB) (*faulty.FS, func(*server.Server)) {
	t.Helper()
	files := faulty.New(1)
	if err := files.Mkdir(dataDir, 0o755); err != nil {
		t.Fatal(err)
	}
	return files, func(s *server.Server) {
		s.FS = files
		s.Cfg.Host.Getwd = func() (string, error) { return dataDir, nil }
	}
}

// names returns the names of the existing files.
func names(t testing.TB, files fsys.FS) (list []string) {
	t.Helper()
	entries, err := files.ReadDir(dataDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		list = append(list, e.Name())
	}
	return list
}

func TestSaveCountsAndRepliesAsRedis(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		files, data := onFaulty(t)
		c := servertest.Start(t, 2, data, servertest.WithoutJournal).Dial() // it would add files
		c.Want("set a 1", "OK")
		c.Want("set b 2", "OK")
		if got := c.InfoField("rdb_changes_since_last_save"); got != "2" {
			t.Errorf("rdb_changes_since_last_save = %s, want 2", got)
		}
		c.Want("save", "OK")
		if got := c.InfoField("rdb_changes_since_last_save"); got != "0" {
			t.Errorf("rdb_changes_since_last_save = %s after SAVE, want 0", got)
		}
		c.Want("bgsave", "Background saving started")
		c.AwaitField("rdb_bgsave_in_progress", "0")
		c.Want("bgsave x", "-ERR syntax error")
		c.Want("bgsave schedule x", "-ERR syntax error")
		c.Want("bgsave schedule", "Background saving started")
		c.AwaitField("rdb_bgsave_in_progress", "0")
		c.AwaitField("rdb_saves", "3")
		if got := names(t, files); fmt.Sprint(got) != "[dump.rdb]" {
			t.Errorf("unexpected files: %v", got)
		}
		c.Want("multi", "OK")
		c.Want("bgsave", "QUEUED")
		if got := servertest.Flat(c.Line("exec")); got != "*[+Background saving scheduled ]" {
			t.Errorf("BGSAVE in a transaction: %s", got)
		}
		c.AwaitField("rdb_saves", "4")
		c.AwaitField("rdb_bgsave_in_progress", "0")
		c.Want("flushall", "OK")
		c.Want("config set save \"3600 100\"", "OK")
		c.Want("set a 1", "OK")
		c.Want("flushall", "OK")
		c.AwaitField("rdb_changes_since_last_save", "0")
	})
}

// TestBlessedKeysAreKept checks that the no-evict flag of keys survives in RDB files and in command-format AOFs.
func TestBlessedKeysAreKept(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.StartWithAOF(t, faulty.New(1)).Dial()
		c.Want("config set aof-use-rdb-preamble no", "OK")
		c.Want("set small 1 ex 1000", "OK")
		c.Want("setrange large 3000000 x", "3000001")
		c.Want("set plain 1", "OK")
		c.Want("bless set small no-evict", "1")
		c.Want("bless set large no-evict", "1")
		for _, reload := range []string{"debug reload", "bgrewriteaof", "debug loadaof"} {
			if reload == "debug loadaof" {
				c.AwaitField("aof_rewrite_in_progress", "0")
			}
			if v := c.Line(reload); v.IsError() {
				t.Error(v.Str)
			}
			c.Want("bless get small", "*[$NO-EVICT ]")
			c.Want("bless get large", "*[$NO-EVICT ]")
			c.Want("bless get plain", "*[]")
			if n := c.InfoField("blessed_keys"); n != "2" {
				t.Errorf("after %s: blessed_keys = %s, want 2", reload, n)
			}
		}
	})
}

func TestRestoreWithNoEvictIsReplayed(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.StartWithAOF(t, faulty.New(1)).Dial()
		c.Want("set plain 1", "OK")
		payload := c.Line("dump plain").Str
		if v := c.Do("restore", "copy", "1000000", payload, "no-evict", "replace"); v.IsError() {
			t.Fatal(v.Str)
		}
		expiry := c.Line("pexpiretime copy").Int
		c.Want("debug loadaof", "OK")
		c.Want("bless get copy", "*[$NO-EVICT ]")
		c.Want("pexpiretime copy", fmt.Sprint(expiry))
	})
}

func TestSaveRule(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		files, data := onFaulty(t)
		c := servertest.Start(t, 1, data, servertest.WithoutJournal).Dial() // it would add files
		c.Want("config set save \"1 3\"", "OK")
		for _, k := range []string{"a", "b", "c"} {
			c.Want("set "+k+" 1", "OK")
		}
		c.AwaitField("rdb_changes_since_last_save", "0")
		if got := names(t, files); fmt.Sprint(got) != "[dump.rdb]" {
			t.Errorf("unexpected files: %v", got)
		}
	})
}

// A disk failure makes BGSAVE fail, and writes are refused until a save succeeds. No temporary file remains, and the
// old RDB file is unchanged.
func TestFailedSaves(t *testing.T) {
	failing := func(op faulty.Op) func(*faulty.FS) {
		return func(f *faulty.FS) {
			f.SetHook(func(o faulty.Op, name string) error {
				if o == op && (op != faulty.Open || strings.Contains(name, "temp-")) {
					return syscall.EIO
				}
				return nil
			})
		}
	}
	for name, c := range map[string]struct {
		fail func(*faulty.FS)
		line string
	}{
		"full":      {func(f *faulty.FS) { f.SetCapacity(180) }, "Write error saving DB on disk(rdbSaveRio): No space left on device"},
		"read-only": {func(f *faulty.FS) { f.SetReadOnly(true) }, "Failed opening the temp RDB file temp-"},
		"open":      {failing(faulty.Open), "Failed opening the temp RDB file temp-"},
		"write":     {failing(faulty.Write), "Write error saving DB on disk(rdbSaveRio): Input/output error"},
		"sync":      {failing(faulty.Sync), "Write error saving DB on disk(fsync): Input/output error"},
		"rename":    {failing(faulty.Rename), "Error moving temp DB file temp-"},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				files, data := onFaulty(t)
				ts := servertest.Start(t, 1, data, servertest.WithoutJournal) // it would add files
				cl := ts.Dial()
				cl.Want("set a 1", "OK")
				cl.Want("save", "OK")
				before := content(t, files, "dump.rdb")
				cl.Want("config set save \"3600 1000\"", "OK")
				cl.Want("set b 2", "OK")
				c.fail(files)
				cl.Want("save", "-ERR")
				cl.Want("set c 3", "OK") // a failed SAVE alone does not block writes
				cl.Want("bgsave", "Background saving started")
				cl.AwaitField("rdb_last_bgsave_status", "err")
				refusedForSave(t, cl)
				if got := content(t, files, "dump.rdb"); got != before {
					t.Error("the old file has changed")
				}
				files.SetHook(nil)
				files.SetCapacity(-1)
				files.SetReadOnly(false)
				cl.Want("bgsave", "Background saving started")
				cl.AwaitField("rdb_last_bgsave_status", "ok")
				cl.Want("set c 3", "OK")
				if got := names(t, files); fmt.Sprint(got) != "[dump.rdb]" {
					t.Errorf("unexpected files: %v", got)
				}
				if log, _ := os.ReadFile(ts.LogFile); !strings.Contains(string(log), c.line) || !strings.Contains(string(log), "Background saving error") {
					t.Errorf("log does not contain %q:\n%s", c.line, log)
				}
			})
		})
	}
}

// refusedForSave checks which commands are refused after a failed BGSAVE.
func refusedForSave(t *testing.T, c *servertest.Client) {
	t.Helper()
	for _, line := range []string{"set a 2", "del a", "ping"} {
		if v := c.Line(line); !strings.HasPrefix(v.Str, "MISCONF Redis is configured to save RDB snapshots, but") {
			t.Errorf("%s: %s", line, v.Str)
		}
	}
	c.Want("get a", "1")
	c.Want("multi", "OK")
	if v := c.Line("set a 2"); !strings.HasPrefix(v.Str, "MISCONF ") {
		t.Errorf("SET in MULTI = %s, want MISCONF", v.Str)
	}
	if v := c.Line("exec"); !strings.HasPrefix(v.Str, "EXECABORT ") {
		t.Errorf("EXEC = %s, want EXECABORT", v.Str)
	}
	c.Want("config set stop-writes-on-bgsave-error no", "OK")
	c.Want("set a 1", "OK")
	c.Want("multi", "OK")
	c.Want("set a 2", "QUEUED")
	c.Want("config set stop-writes-on-bgsave-error yes", "QUEUED")
	c.Line("exec")
	if v := c.Line("set a 3"); !strings.HasPrefix(v.Str, "MISCONF ") {
		t.Errorf("second SET = %s, want MISCONF", v.Str)
	}
}

func content(t testing.TB, files fsys.FS, name string) string {
	t.Helper()
	f, err := files.OpenFile(filepath.Join(dataDir, name), os.O_RDONLY, 0)
	if err != nil {
		return err.Error()
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// FLUSHALL cancels a BGSAVE, which leaves no files and does not count as a failure.
func TestFlushAllEndsBgsave(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		files, data := onFaulty(t)
		ts := servertest.Start(t, 2, data, func(s *server.Server) {
			s.Cfg.Save = nil // with save rules, there would be a journal, and FLUSHALL would save
		})
		c := ts.Dial()
		c.Line("debug populate 2000")
		c.Want("config set rdb-key-save-delay 100000", "OK")
		c.Want("bgsave", "Background saving started")
		c.Want("bgsave", "-ERR Background save already in progress")
		c.Want("save", "-ERR Background save already in progress")
		if got := c.InfoField("current_save_keys_total"); got != "2000" {
			t.Errorf("current_save_keys_total = %s, want 2000", got)
		}
		c.Want("flushall", "OK")
		c.AwaitField("rdb_bgsave_in_progress", "0")
		c.AwaitField("rdb_last_bgsave_status", "ok")
		if got := names(t, files); len(got) != 0 {
			t.Errorf("unexpected files: %v", got)
		}
		log, _ := os.ReadFile(ts.LogFile)
		if !strings.Contains(string(log), "Background saving terminated by signal 10") {
			t.Errorf("cancellation message is missing from log:\n%s", log)
		}
	})
}

// INFO reports the progress and the copy-on-write size of a BGSAVE.
func TestBgsaveProgress(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		_, data := onFaulty(t)
		c := servertest.Start(t, 1, data).Dial()
		c.Line("debug populate 3000 key 500")
		c.Want("config set rdb-key-save-delay 100000", "OK")
		c.Want("bgsave", "Background saving started")
		value := strings.Repeat("x", 500)
		for copied, i := 0, 0; copied < 4096; i++ {
			c.Do("SET", "key:"+strconv.Itoa(i), value)
			copied, _ = strconv.Atoi(c.InfoField("current_cow_size"))
			if i == 3000 {
				t.Fatalf("timed out with a copy-on-write size of only %d bytes", copied)
			}
		}
		c.Await("a key is saved", func() bool { return c.InfoField("current_fork_perc") != "0.00" })
		c.Want("config set rdb-key-save-delay 0", "OK")
		c.AwaitField("rdb_bgsave_in_progress", "0")
		if copied, _ := strconv.Atoi(c.InfoField("rdb_last_cow_size")); copied < 4096 {
			t.Errorf("rdb_last_cow_size = %d, want at least 4096", copied)
		}
	})
}

// TestBgsaveIsPointInTime checks that the file holds the data as of the start of BGSAVE, regardless of later writes.
func TestBgsaveIsPointInTime(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	files, data := onFaulty(t)
	ts := servertest.Start(t, 2, data, servertest.WithoutJournal) // a restart would replay the later writes
	c := ts.Dial()
	c.Line("debug populate 20000 key 50")
	for i := range 5000 { // a value large enough to be saved incrementally
		c.Do("HSET", "h", strconv.Itoa(i), strings.Repeat("v", 30))
	}
	written := make(chan bool, 1)
	files.SetHook(func(op faulty.Op, _ string) error {
		if op == faulty.Rename {
			written <- true
		}
		return nil
	})
	stop := keepWriting(ts)
	defer stop()
	for range 2 {
		c.Want("client pause 60000 write", "OK")
		begun := c.Digest()
		c.Want("config set rdb-key-save-delay 10000", "OK")
		c.Want("bgsave", "Background saving started")
		c.Want("client unpause", "OK")
		c.Await("others change keys", func() bool { return c.InfoField("current_cow_size") != "0" })
		c.Want("config set rdb-key-save-delay 0", "OK")
		servertest.Await(t, "the file", written)
		c.AwaitField("rdb_bgsave_in_progress", "0")
		again := servertest.Start(t, 1, servertest.WithoutJournal, func(s *server.Server) {
			s.FS = files
			s.Cfg.Host.Getwd = func() (string, error) { return dataDir, nil }
		})
		if got, want := again.Dial().Digest(), begun; got != want {
			t.Errorf("loaded digest = %s, want %s as of the start of the save", got, want)
		}
		again.Stop()
	}
}

func TestShutdownEndsBgsave(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, mode := range []string{"shutdown nosave", "shutdown save"} {
			files, data := onFaulty(t)
			asked := make(chan struct{})
			ts := servertest.Start(t, 2, data, func(s *server.Server) { s.Exit = func() { close(asked) } })
			c := ts.Dial()
			c.Line("debug populate 500")
			writes, release := make(chan struct{}), make(chan struct{})
			files.SetHook(func(op faulty.Op, name string) error {
				if op == faulty.Write && strings.Contains(name, "temp-bg-") {
					close(writes)
					<-release
				}
				return nil
			})
			c.Want("bgsave", "Background saving started")
			<-writes
			files.SetHook(nil)
			c.Send(servertest.Words(mode)...)
			<-asked
			close(release)
			want := map[string]string{"shutdown nosave": "[]", "shutdown save": "[dump.rdb]"}[mode]
			if got := names(t, files); fmt.Sprint(got) != want {
				t.Errorf("%s: files %v, want %s", mode, got, want)
			}
			ts.Stop()
		}
	})
}

// The file written at shutdown contains all acknowledged writes, including the very last ones.
func TestFinalSaveHasAllAcknowledgedWrites(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	files, data := onFaulty(t)
	asked := make(chan struct{})
	ts := servertest.Start(t, 3, data, func(s *server.Server) { s.Exit = func() { close(asked) } })
	var acknowledged [6]atomic.Int64
	var wait sync.WaitGroup
	for i := range acknowledged {
		conn := ts.Dial()
		wait.Go(func() {
			for n := int64(1); ; n++ {
				if _, err := conn.Conn.Write(resp.AppendCommand(nil, "SET", fmt.Sprint("k", i), strconv.FormatInt(n, 10))); err != nil {
					return
				}
				if v, err := conn.Reader.Read(); err != nil || v.Str != "OK" {
					return
				}
				acknowledged[i].Store(n)
			}
		})
	}
	for i := range acknowledged {
		for acknowledged[i].Load() < 20 {
			select {
			case <-asked:
				t.Fatal("the operation ended earlier than expected")
			default:
			}
		}
	}
	ts.Cfg.ShutdownOnSigterm = 0
	c := ts.Dial()
	c.Want("config set save \"3600 1\"", "OK")
	ts.ScheduleShutdown(false)
	<-asked
	ts.Stop()
	wait.Wait()
	again := servertest.Start(t, 2, func(s *server.Server) {
		s.FS = files
		s.Cfg.Host.Getwd = func() (string, error) { return dataDir, nil }
	})
	for i := range acknowledged {
		if v := again.Dial().Line(fmt.Sprint("get k", i)); v.Str != strconv.FormatInt(acknowledged[i].Load(), 10) {
			if n, _ := strconv.ParseInt(v.Str, 10, 64); n < acknowledged[i].Load() {
				t.Errorf("k%d = %s, want at least the acknowledged value %d", i, v.Str, acknowledged[i].Load())
			}
		}
	}
}

// If there is little data to load, commands wait instead of failing with LOADING, even on a slow machine.
func TestCommandsWaitForSmallLoad(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartEmpty(t, 1, func(*config.Config) {}, func(s *server.Server) {
			s.Lifecycle.Loading.Load().Began = time.Now().Add(-time.Hour)
		})
		early := ts.Dial()
		early.Send("get", "a")
		ts.Dial().AwaitField("loading", "1") // the only event loop has received the GET before this INFO
		if err := ts.LoadData(); err != nil {
			t.Fatal(err)
		}
		if v := early.Receive(); v.IsError() {
			t.Errorf("GET before the data is loaded: %s", v.Str)
		}
	})
}

// During loading, clients get LOADING errors and INFO reports the progress.
func TestLoading(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		files, data := onFaulty(t)
		first := servertest.Start(t, 1, data)
		c := first.Dial()
		c.Line("debug populate 300 key 100")
		c.Want("save", "OK")
		first.Stop()
		ts := servertest.StartEmpty(t, 2, func(*config.Config) {}, func(s *server.Server) {
			s.FS, s.Cfg.KeyLoadDelay, s.Cfg.LoadingProcessEventsIntervalBytes = files, 1_000_000, 1024
			s.Cfg.Host.Getwd = func() (string, error) { return dataDir, nil }
		})
		done := make(chan error)
		go func() { done <- ts.LoadData() }()
		c = ts.Dial()
		c.AwaitField("loading", "1")
		for _, line := range []string{"get key:1", "set a 1", "dbsize", "save", "bgsave"} {
			if v := c.Line(line); v.Str != "LOADING Redis is loading the dataset in memory" {
				t.Errorf("%s: %s", line, v.Str)
			}
		}
		c.AwaitField("loading_total_bytes", strconv.Itoa(len(content(t, files, "dump.rdb"))))
		for _, field := range []string{"loading_start_time", "loading_rdb_used_mem", "loading_loaded_bytes", "loading_loaded_perc", "loading_eta_seconds"} {
			if c.InfoField(field) == "" {
				t.Errorf("%s is missing", field)
			}
		}
		c.Want("config set key-load-delay 0", "OK")
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		c.Want("dbsize", "300")
		c.AwaitField("loading", "0")
		c.AwaitField("rdb_last_load_keys_loaded", "300")
		c.AwaitField("rdb_changes_since_last_save", "0")
	})
}

// The AOF is still loaded if appendonly is turned off before or during the load.
func TestAppendonlyNoWhileLoading(t *testing.T) {
	for _, before := range []bool{true, false} {
		t.Run(fmt.Sprint("before=", before), func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) { turnOffWhileLoading(t, before) })
		})
	}
}

func turnOffWhileLoading(t *testing.T, before bool) {
	disk := faulty.New(1)
	ts := servertest.StartWithAOF(t, disk)
	c := ts.Dial()
	for i := range 300 {
		c.Want(fmt.Sprintf("set key:%d x", i), "OK")
	}
	ts.StopAfterAOFWrite()
	ts = servertest.StartEmpty(t, 1, func(cfg *config.Config) {
		cfg.Appendonly, cfg.KeyLoadDelay = true, 1_000_000
		cfg.Host.Getwd = func() (string, error) { return "/", nil }
	}, func(s *server.Server) { s.FS = disk })
	c = ts.Dial()
	if before {
		c.Want("config set appendonly no", "OK")
	}
	done := make(chan error)
	go func() { done <- ts.LoadData() }()
	c.Await("the first key is loaded", func() bool { return c.InfoField("loading_loaded_bytes") != "0" })
	c.Want("config set appendonly no", "OK")
	c.Want("config set key-load-delay 0", "OK")
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	c.Want("dbsize", "300")
	c.AwaitField("aof_enabled", "0")
}

// A forkless Valkey master sends its replicas a file with commands embedded between the keys.
func TestLoadEmbeddedCommands(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		files, _ := onFaulty(t)
		var file strings.Builder
		file.WriteString("VALKEY081\xfe\x02")
		command := func(words ...string) {
			fmt.Fprintf(&file, "\xf2*%d\r\n", len(words))
			for _, word := range words {
				fmt.Fprintf(&file, "$%d\r\n%s\r\n", len(word), word)
			}
		}
		for i := range 300 {
			fmt.Fprintf(&file, "\x00\x04k%03d\x01x", i)
			if i%100 == 0 {
				command("append", fmt.Sprintf("k%03d", i), "y")
			}
		}
		command("multi")
		command("del", "k001")
		command("rpush", "new", "a", "b")
		command("exec")
		file.WriteString("\xff" + strings.Repeat("\x00", 8))
		f, err := files.OpenFile(dataDir+"/dump.rdb", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write([]byte(file.String())); err != nil {
			t.Fatal(err)
		}
		f.Close()
		ts := servertest.StartEmpty(t, 2, func(*config.Config) {}, func(s *server.Server) {
			s.FS = files
			s.Cfg.Host.Getwd = func() (string, error) { return dataDir, nil }
		})
		if err := ts.LoadData(); err != nil {
			t.Fatal(err)
		}
		c := ts.Dial()
		for _, line := range [][2]string{
			{"select 2", "OK"}, {"dbsize", "300"}, {"get k200", "xy"}, {"get k002", "x"}, {"exists k001", "0"}, {"llen new", "2"},
		} {
			c.Want(line[0], line[1])
		}
	})
}

// A file that cannot be loaded is named in the log and left unchanged.
func TestLoadDataRefuses(t *testing.T) {
	for name, tt := range map[string]struct {
		damage func(good string) string
		want   []string
	}{
		"checksum": {
			func(good string) string { return good[:len(good)-1] + string([]byte{good[len(good)-1] ^ 1}) },
			[]string{"RDB CRC error", "Terminating server after rdb file reading failure."},
		},
		"cut": {
			func(good string) string { return good[:len(good)-12] },
			[]string{"Short read or OOM loading DB.", "Unexpected EOF reading RDB file", "Terminating server"},
		},
		"signature": {
			func(string) string { return "REDID0010" },
			[]string{"Wrong signature trying to load DB from file",
				"Fatal error loading the DB: Invalid argument. Exiting."},
		},
		"version": {
			func(string) string { return "REDIS0099" },
			[]string{"Can't handle RDB format version 99", "Fatal error loading the DB: Invalid argument. Exiting."},
		},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				files, data := onFaulty(t)
				first := servertest.Start(t, 1, data)
				c := first.Dial()
				c.Want("set a 1", "OK")
				c.Want("save", "OK")
				damaged := tt.damage(content(t, files, "dump.rdb"))
				first.Stop()
				f, err := files.OpenFile(dataDir+"/dump.rdb", os.O_WRONLY|os.O_TRUNC, 0)
				if err != nil {
					t.Fatal(err)
				}
				if _, err := f.Write([]byte(damaged)); err != nil {
					t.Fatal(err)
				}
				f.Close()
				ts := servertest.StartEmpty(t, 2, func(*config.Config) {}, func(s *server.Server) {
					s.FS = files
					s.Cfg.Host.Getwd = func() (string, error) { return dataDir, nil }
				})
				if ts.LoadData() == nil {
					t.Error("LoadData succeeded, want an error")
				}
				log, _ := os.ReadFile(ts.LogFile)
				for _, line := range tt.want {
					if !strings.Contains(string(log), line) {
						t.Errorf("log does not contain %q:\n%s", line, log)
					}
				}
				if content(t, files, "dump.rdb") != damaged {
					t.Error("the file has changed")
				}
			})
		})
	}
}
