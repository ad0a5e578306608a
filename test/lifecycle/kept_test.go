package lifecycle

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"vermilion/test/oracle"
)

// kept is the name of the only file or directory that was kept because a server had never loaded it, or was about to
// lose what it has.
func kept(t *testing.T, dir, name string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, name+".kept-*"))
	if err != nil || len(found) != 1 {
		t.Fatalf("%d files %s.kept-* are there, want 1", len(found), name)
	}
	return filepath.Base(found[0])
}

// full is a directory with the data of a server that has ended.
func full(t *testing.T, args ...string) *subject {
	s := &subject{t: t, dir: t.TempDir(), keys: 300, args: args}
	s.fill()
	s.end(syscall.SIGTERM)
	return s
}

// restore copies the RDB file of a backup over the server's own.
func (s *subject) restore(backup *subject) {
	s.t.Helper()
	data, err := os.ReadFile(filepath.Join(backup.dir, "dump.rdb"))
	if err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(s.dir, "dump.rdb"), data, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// An operator copies a backup into the directory of a server that runs, and restarts it. Or the server has ended, and
// begins with its append-only file nevertheless.
func TestRestoredFileIsNotReplaced(t *testing.T) {
	backup := full(t)
	for name, args := range map[string][]string{"running": nil, "ended, with an append-only file": {"--appendonly", "yes"}} {
		t.Run(name, func(t *testing.T) {
			s := &subject{t: t, dir: t.TempDir(), args: append(args, "--save", "3600 1")}
			s.fill()
			if args != nil {
				s.end(syscall.SIGTERM)
			}
			s.restore(backup)
			if args != nil {
				s.start()
			}
			s.end(syscall.SIGTERM)
			s.keys, s.args = backup.keys, []string{"--dbfilename", kept(t, s.dir, "dump.rdb")}
			s.start()
			s.verify()
		})
	}
}

// What is kept does not take the place of what was kept a moment before.
func TestKeptFilesAllStay(t *testing.T) {
	backup := full(t)
	s := &subject{t: t, dir: t.TempDir()}
	s.fill()
	c := s.client()
	defer c.Close()
	for range 3 {
		s.restore(backup)
		c.Must(t, "SAVE")
	}
	if found, _ := filepath.Glob(filepath.Join(s.dir, "dump.rdb.kept-*")); len(found) != 3 {
		t.Errorf("3 files were restored, and kept are %q", found)
	}
}

// A server that had an RDB file is restarted with appendonly yes.
func TestFirstAppendOnlyFileHasTheDataOfTheRDBFile(t *testing.T) {
	s := full(t)
	s.args = []string{"--appendonly", "yes"}
	s.start()
	s.verify()
	if err := os.Remove(filepath.Join(s.dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	s.end(syscall.SIGKILL)
	s.start()
	s.verify()
}

// An operator forgets appendonly yes, and sets it when the data is not there.
func TestAppendOnlyFileThatWasNotLoadedIsKept(t *testing.T) {
	s := full(t, "--appendonly", "yes")
	if err := os.Remove(filepath.Join(s.dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	s.args = nil
	s.start()
	c := s.client()
	c.Must(t, "CONFIG", "SET", "appendonly", "yes")
	c.Close()
	s.end(syscall.SIGTERM)
	s.args = []string{"--appendonly", "yes", "--appenddirname", kept(t, s.dir, "appendonlydir")}
	s.start()
	s.verify()
}

// Several things are kept in the same second.
func TestKeptNamesDiffer(t *testing.T) {
	s := full(t)
	s.args = nil
	const times = 3
	for range times + 1 {
		s.start()
		c := s.client()
		c.Must(t, "BGREWRITEAOF")
		oracle.Eventually(t, "the end of the rewrite", func() bool { return c.Info(t, "aof_rewrite_in_progress") == "0" })
		c.Close()
		s.end(syscall.SIGTERM)
	}
	if found, _ := filepath.Glob(filepath.Join(s.dir, "appendonlydir.kept-*")); len(found) != times {
		t.Errorf("%d directories are kept, want %d", len(found), times)
	}
}

// The manifest is lost, or was not copied with the files that it names.
func TestAppendOnlyFileWithoutManifestIsKept(t *testing.T) {
	s := full(t, "--appendonly", "yes")
	manifest := filepath.Join(s.dir, "appendonlydir", "appendonly.aof.manifest")
	names, err := os.ReadFile(manifest)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{manifest, filepath.Join(s.dir, "dump.rdb")} {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	s.start()
	s.end(syscall.SIGTERM)
	dir := kept(t, s.dir, "appendonlydir")
	if err := os.WriteFile(filepath.Join(s.dir, dir, "appendonly.aof.manifest"), names, 0o600); err != nil {
		t.Fatal(err)
	}
	s.args = append(s.args, "--appenddirname", dir)
	s.start()
	s.verify()
}

// A replica that has given up its data, and can't load that of its master, saves nothing; as a master it keeps the file
// of its old data.
func TestReplicaThatBecomesMasterWithoutDataKeepsIts(t *testing.T) {
	for file, args := range map[string][]string{"dump.rdb": nil, "appendonlydir": {"--appendonly", "yes"}} {
		t.Run(file, func(t *testing.T) {
			c := &cell{subject: &subject{t: t, dir: t.TempDir(), keys: 300, tcp: true, args: append(args, "--save", "3600 1")}}
			c.fill()
			c.control = c.client()
			for _, s := range states {
				if s.name == "replica that can't load its master's data" {
					s.enter(c)
				}
			}
			for _, name := range []string{"GET", "SAVE", "BGSAVE", "BGREWRITEAOF"} {
				argv := []string{name, keyName(0)}
				if name != "GET" {
					argv = argv[:1]
				}
				if r := c.ask(c.control, argv...); !refused(r) {
					t.Errorf("%s: %s", name, r)
				}
			}
			c.control.Must(t, "REPLICAOF", "NO", "ONE")
			c.control.Must(t, "SET", "new", "x")
			c.rewritten()
			c.control.Close()
			c.end(syscall.SIGTERM)
			option := "--dbfilename"
			if args != nil {
				option = "--appenddirname"
			}
			c.args = append(args, option, kept(t, c.dir, file))
			c.start()
			c.verify()
		})
	}
}

// A master without persistence begins again, empty, while its replicas have all of its data.
func TestReplicaKeepsWhatAnEmptyMasterHasLost(t *testing.T) {
	for _, how := range []struct{ load, save, log string }{
		{"disabled", "3600 1", "and this replica has 301"},
		{"swapdb", "3600 1", "and this replica has 301"},
		{"disabled", "", "which has much less data"}, // a user saves
	} {
		t.Run("repl-diskless-load "+how.load+", save "+how.save, func(t *testing.T) {
			master := &subject{t: t, dir: t.TempDir(), keys: 300, tcp: true, args: []string{"--repl-diskless-sync-delay", "0"}}
			master.fill()
			replica := &subject{t: t, dir: t.TempDir(), keys: 300, tcp: true, args: []string{
				"--save", how.save, "--repl-diskless-load", how.load, "--replicaof", master.srv.HostPort(),
			}}
			replica.start()
			c := replica.client()
			defer c.Close()
			oracle.Eventually(t, "a link to the master", func() bool { return c.Info(t, "master_link_status") == "up" })
			replica.verify()
			c.Must(t, "SAVE")
			port := master.port()
			master.end(syscall.SIGKILL)
			if err := os.Remove(filepath.Join(master.dir, "dump.rdb")); err != nil {
				t.Fatal(err)
			}
			master.tcp, master.args = false, append(master.args, "--port", port, "--bind", "127.0.0.1")
			master.start()
			for string(replica.ask(c, "DBSIZE").Text) != "0" {
			}
			oracle.Eventually(t, "a line of the log about what is kept", func() bool {
				return strings.Contains(replica.srv.Log.String(), how.log)
			})
			replica.end(syscall.SIGTERM)
			replica.args = []string{"--dbfilename", kept(t, replica.dir, "dump.rdb")}
			replica.start()
			replica.verify()
		})
	}
}
