package lifecycle

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"vermilion/test/oracle"
)

// kept returns the name of the only preserved file or directory. The server preserves files that it has never loaded or
// whose data it is about to lose.
func kept(t *testing.T, dir, name string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, name+".kept-[0-9]*"))
	if err != nil || len(found) != 1 {
		t.Fatalf("%d files %s.kept-* are there, want 1", len(found), name)
	}
	return filepath.Base(found[0])
}

// populated returns a stopped server whose directory contains data.
func populated(t *testing.T, args ...string) *subject {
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

// An operator copies a backup into a running server's directory and restarts the server. The restored file must survive.
func TestRestoredFileIsNotReplaced(t *testing.T) {
	backup := populated(t)
	s := &subject{t: t, dir: t.TempDir(), args: []string{"--save", "3600 1"}}
	s.fill()
	s.restore(backup)
	s.end(syscall.SIGTERM)
	s.keys, s.args = backup.keys, []string{"--dbfilename", kept(t, s.dir, "dump.rdb")}
	s.start()
	s.verify()
}

// An operator moves a backup into the directory of a stopped server that has an AOF.
func TestRestoredFileWinsAgainstAppendOnlyFile(t *testing.T) {
	backup := populated(t)
	s := &subject{t: t, dir: t.TempDir(), args: []string{"--appendonly", "yes", "--save", "3600 1"}}
	s.fill()
	s.end(syscall.SIGTERM)
	// The file keeps its times, which are older than those of the AOF.
	if err := os.Rename(filepath.Join(backup.dir, "dump.rdb"), filepath.Join(s.dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	s.keys = backup.keys
	s.start()
	s.verify()
	kept(t, s.dir, "appendonlydir")
}

// A preserved file does not overwrite a file that was preserved just before.
func TestKeptFilesAreNotOverwritten(t *testing.T) {
	backup := populated(t)
	s := &subject{t: t, dir: t.TempDir()}
	s.fill()
	c := s.client()
	defer c.Close()
	for range 2 {
		s.restore(backup)
		c.Must(t, "SAVE")
	}
	if found, _ := filepath.Glob(filepath.Join(s.dir, "dump.rdb.kept-*")); len(found) != 2 {
		t.Errorf("2 files were restored, and kept are %q", found)
	}
}

// A server that had an RDB file is restarted with appendonly yes.
func TestFirstAppendOnlyFileHasTheDataOfTheRDBFile(t *testing.T) {
	s := populated(t)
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

// An operator forgets appendonly yes, notices that the data is missing, and enables the option at run time.
func TestAppendOnlyFileThatWasNotLoadedIsKept(t *testing.T) {
	s := populated(t, "--appendonly", "yes")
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

// Files preserved within the same second get distinct names.
func TestKeptNamesDiffer(t *testing.T) {
	s := populated(t)
	s.args = nil
	const times = 2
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

// The manifest is lost, or was not copied along with the files that it lists.
func TestAppendOnlyFileWithoutManifestIsKept(t *testing.T) {
	s := populated(t, "--appendonly", "yes")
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

// A replica that has discarded its data and cannot load its master's data does not save. If it is promoted, it
// preserves the file with its old data.
func TestPromotedEmptyReplicaKeepsOldFile(t *testing.T) {
	for file, args := range map[string][]string{"dump.rdb": nil, "appendonlydir": {"--appendonly", "yes"}} {
		t.Run(file, func(t *testing.T) {
			noCopy := []string{"--save", "3600 1", "--repl-rollback-protection", "no"}
			c := &cell{subject: &subject{t: t, dir: t.TempDir(), keys: 300, tcp: true, args: append(args, noCopy...)}}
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
