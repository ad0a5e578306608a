package integration_test

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// preloading returns an option that sets preload-file.
func preloading(file string, logged bool) func(*config.Config) {
	return func(cfg *config.Config) { cfg.PreloadFile, cfg.Appendonly = file, logged }
}

// notLoaded returns a server that is configured to start from a backup but has not called LoadData yet.
func notLoaded(t *testing.T, disk *faulty.FS, file string) *servertest.Server {
	t.Helper()
	return servertest.StartEmpty(t, 2, preloading(file, true), func(s *server.Server) {
		s.FS, s.Cfg.Host.Getwd = disk, func() (string, error) { return "/", nil }
	})
}

// writeFile creates a file and its directory on disk.
func writeFile(t *testing.T, disk *faulty.FS, dir, name, content string) {
	t.Helper()
	_ = disk.Mkdir(dir, 0o755) // the directory may already exist
	f, err := disk.OpenFile(dir+"/"+name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err == nil {
		_, err = f.Write([]byte(content))
	}
	if err != nil || f.Close() != nil {
		t.Fatal(err)
	}
}

// countPreserved counts the preserved copies of name in the root directory.
func countPreserved(disk *faulty.FS, name string) (n int) {
	entries, _ := disk.ReadDir("/")
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), name+".kept-") {
			n++
		}
	}
	return n
}

const setA = "*3\r\n$3\r\nset\r\n$1\r\na\r\n$1\r\n1\r\n"

// TestPreloadFile starts servers from every kind of backup, while their own files hold other data or are corrupt. The
// server must have the backup's data, also after a restart without preload-file. Its own files must be preserved, and
// the backup must be unchanged.
func TestPreloadFile(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]string{
		"sealed backup": "aof:/backupdir/appendonly.aof.manifest",
		"its base":      "rdb:/backupdir/appendonly.aof.1.base.rdb",
		"single file":   "aof:/old/appendonly.aof",
		"torn file":     "aof:/old/torn.aof",
	} {
		for _, own := range []string{"other data", "damaged", "none"} {
			t.Run(name+", "+own, func(t *testing.T) {
				servertest.Run(t, func(t *testing.T) {
					disk := faulty.New(1)
					ts := servertest.StartWithAOF(t, disk)
					c := ts.Dial()
					c.Want("set a 1", "OK")
					c.Want("backup start", "OK")
					awaitBackup(c, "incrementing")
					c.Want("backup seal", "OK")
					want := c.Digest()
					c.Want("mset b 2 c 3", "OK")
					ts.Stop()
					disk.Kill()
					writeFile(t, disk, "/old", "appendonly.aof", setA)
					writeFile(t, disk, "/old", "torn.aof", setA+"*3\r\n$3\r\nset")
					wantKept := 1
					switch own {
					case "damaged":
						writeFile(t, disk, "/appendonlydir", "appendonly.aof.manifest", "no manifest\n")
					case "none":
						if err := disk.Rename("/appendonlydir", "/elsewhere"); err != nil {
							t.Fatal(err)
						}
						wantKept = 0
					}
					ts = servertest.StartWithAOF(t, disk, preloading(file, true))
					c = ts.Dial()
					if got := c.Digest(); got != want {
						t.Errorf("%s after the start, the backup has %s", got, want)
					}
					if n := countPreserved(disk, "appendonlydir"); n != wantKept {
						t.Errorf("%d directories kept, want %d", n, wantKept)
					}
					if torn, err := disk.Stat("/old/torn.aof"); err != nil || torn.Size() == int64(len(setA)) {
						t.Errorf("the backup was changed: %v", err)
					}
					c.Want("incr a", "2")
					want = c.Digest()
					if got := afterRestart(t, disk, ts); got != want {
						t.Errorf("%s after a start without preload-file, %s before", got, want)
					}
				})
			})
		}
	}
}

// TestPreloadOwnLog checks that a server whose preload-file is its own AOF manifest keeps using that AOF.
func TestPreloadOwnLog(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		ts.Dial().Want("set a 1", "OK")
		for _, want := range []string{"2", "3"} {
			ts.StopAfterAOFWrite()
			disk.Kill()
			ts = servertest.StartWithAOF(t, disk, preloading("aof:/appendonlydir/appendonly.aof.manifest", true))
			ts.Dial().Want("incr a", want)
		}
		if n := countPreserved(disk, "appendonlydir"); n != 0 {
			t.Errorf("got %d preserved directories, want 0", n)
		}
	})
}

// TestPreloadFails checks that a server does not start, and modifies no files, if preload-file cannot be loaded.
func TestPreloadFails(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		ts.Dial().Want("set a 1", "OK")
		ts.StopAfterAOFWrite()
		disk.Kill()
		writeFile(t, disk, "/old", "empty.aof", "")
		writeFile(t, disk, "/old", "lost.manifest", "file gone.rdb seq 1 type b\n")
		writeFile(t, disk, "/old", "damaged.aof", "nonsense")
		for _, file := range []string{
			"rdb:/old/missing.rdb", "aof:/old/missing.aof", "aof:/old/missing.manifest",
			"rdb:/old/empty.aof", "aof:/old/empty.aof", "aof:/old/lost.manifest", "aof:/old/damaged.aof",
		} {
			if notLoaded(t, disk, file).LoadData() == nil {
				t.Errorf("loading %s succeeded, want an error", file)
			}
		}
		if n := countPreserved(disk, "appendonlydir"); n != 0 {
			t.Errorf("got %d preserved directories, want 0", n)
		}
		servertest.StartWithAOF(t, disk).Dial().Want("get a", "1")
	})
}

// backedUp returns a disk with a sealed backup that has a=1, and an append-only file that has a=2.
func backedUp(t *testing.T, seed uint64) *faulty.FS {
	t.Helper()
	disk := faulty.New(seed)
	ts := servertest.StartWithAOF(t, disk)
	c := ts.Dial()
	c.Want("set a 1", "OK")
	c.Want("backup start", "OK")
	awaitBackup(c, "incrementing")
	c.Want("backup seal", "OK")
	c.Want("config set appendfsync always", "OK") // so that these writes survive a machine crash
	c.Want("incr a", "2")
	ts.Stop()
	disk.Kill()
	return disk
}

const sealed = "aof:/backupdir/appendonly.aof.manifest"

// TestPreloadInterrupted interrupts a startup with preload-file at each step, with a disk error, kill -9 or a machine
// crash. The next startup, without the parameter, must have either the old data or the backup's data.
func TestPreloadInterrupted(t *testing.T) {
	servertest.NeedSimulated(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	for name, end := range map[string]func(disk *faulty.FS){
		"error": func(disk *faulty.FS) { disk.SetHook(nil) }, "kill": (*faulty.FS).Kill, "crash": (*faulty.FS).Restart,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			found := map[string]int{}
			for step, done := 1, false; !done && !t.Failed(); step++ {
				t.Run(fmt.Sprint(step), func(t *testing.T) {
					servertest.Run(t, func(t *testing.T) {
						disk := backedUp(t, uint64(step))
						if name == "error" {
							failAt(disk, step)
						} else {
							disk.CrashAt(step)
						}
						before := disk.Ops()
						ts := notLoaded(t, disk, sealed)
						done = ts.LoadData() == nil && disk.Ops() < before+step
						end(disk)
						got := servertest.StartWithAOF(t, disk).Dial().Line("get a").Str
						found[got]++
						if got != "1" && got != "2" {
							t.Errorf("a = %s, want 1 or 2", got)
						}
					})
				})
			}
			if found["1"] == 0 || found["2"] == 0 {
				t.Errorf("got outcomes %v, want both 1 and 2", found)
			}
		})
	}
}

// failAt makes the n-th disk operation from now fail, if that operation modifies the disk.
func failAt(disk *faulty.FS, n int) {
	var count atomic.Int64
	disk.SetHook(func(op faulty.Op, _ string) error {
		if count.Add(1) != int64(n) {
			return nil
		}
		switch op {
		case faulty.Write, faulty.Sync, faulty.Rename, faulty.Mkdir, faulty.SyncDir:
			return syscall.ENOSPC
		}
		return nil
	})
}

// TestPreloadAgain restarts a killed server with the same parameters, as a supervisor would. Writes acknowledged since
// the first start must survive, even if the AOF was enabled later. After one start without preload-file, the backup can
// be loaded again.
func TestPreloadAgain(t *testing.T) {
	for _, logged := range []bool{true, false} {
		t.Run(fmt.Sprint(logged), func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := backedUp(t, 1)
				ts := servertest.StartWithAOF(t, disk, preloading(sealed, logged))
				c := ts.Dial()
				if !logged {
					c.Want("config set appendonly yes", "OK")
					c.AwaitField("aof_rewrite_in_progress", "0")
				}
				for _, want := range []string{"2", "3", "4"} {
					c.Want("incr a", want)
					ts.StopAfterAOFWrite()
					disk.Kill()
					ts = servertest.StartWithAOF(t, disk, preloading(sealed, true))
					c = ts.Dial()
				}
				ts.Stop()
				disk.Kill()
				ts = servertest.StartWithAOF(t, disk)
				ts.Dial().Want("get a", "4")
				ts.Stop()
				disk.Kill()
				servertest.StartWithAOF(t, disk, preloading(sealed, true)).Dial().Want("get a", "1")
			})
		})
	}
}

// TestPreloadKeepsRDB checks that only the first save after a start from a backup preserves the existing RDB file.
// Until that save, the backup is the only copy of the data, so CONFIG REWRITE keeps preload-file.
func TestPreloadKeepsRDB(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := backedUp(t, 1)
		ts := servertest.StartWithAOF(t, disk)
		ts.Dial().Want("save", "OK")
		ts.Stop()
		disk.Kill()
		ts = servertest.StartWithAOF(t, disk, preloading(sealed, false))
		c := ts.Dial()
		for _, want := range []string{sealed, ""} {
			if got := c.Do("CONFIG", "GET", "preload-file").Elems[1].Str; got != want {
				t.Errorf("preload-file is %q, want %q", got, want)
			}
			c.Want("save", "OK")
		}
		if n := countPreserved(disk, "dump.rdb"); n != 1 {
			t.Errorf("%d RDB files kept, want 1", n)
		}
	})
}
