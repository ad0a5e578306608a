package integration_test

import (
	"os"
	"path/filepath"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
)

// TestOldestVersion checks that a file declares the oldest format version that can represent its data, so that as many
// servers as possible can read it.
func TestOldestVersion(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		files, data := onFaulty(t)
		s := servertest.Start(t, 2, data, func(s *server.Server) { s.Cfg.Appendonly = true })
		c := s.Dial()
		version := func(name string) string {
			t.Helper()
			f, err := files.OpenFile(filepath.Join(dataDir, name), os.O_RDONLY, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			info, err := f.Stat()
			if err != nil {
				t.Fatal(err)
			}
			text := make([]byte, info.Size())
			if _, err := f.ReadAt(text, 0); err != nil {
				t.Fatal(err)
			}
			if sum := crc.CRC64(0, text); sum != 0 { // the CRC of data followed by its checksum is 0
				t.Errorf("%s has a wrong checksum", name)
			}
			return string(text[:9])
		}
		base := func(name string) {
			t.Helper()
			if got := version("appendonlydir/" + name); got != "REDIS0010" {
				t.Errorf("%s has header %s, want REDIS0010", name, got)
			}
		}
		base("appendonly.aof.1.base.rdb") // written at startup
		for _, step := range []struct{ command, want string }{
			{"sadd s a b", "REDIS0010"},
			{"xgroup create x g 0 mkstream", "REDIS0010"},
			{"xgroup createconsumer x g c", "REDIS0011"},
			{"xcfgset x idmp-maxsize 3", "REDIS0013"},
			{"xcfgset x idmp-maxsize 100", "REDIS0011"},
			{"hset h f v", "REDIS0011"},
			{"hexpire h 1000 fields 1 f", "REDIS0012"},
			{"del x", "REDIS0012"},
			{"hpersist h fields 1 f", "REDIS0010"},
			{"arset a 0 x", "REDIS0014"},
			{"flushall", "REDIS0010"},
		} {
			c.Line(step.command)
			c.Want("save", "OK")
			if got := version("dump.rdb"); got != step.want {
				t.Errorf("after %s the file of SAVE begins with %s, want %s", step.command, got, step.want)
			}
			c.Want("bgsave", "Background saving started")
			c.AwaitField("rdb_bgsave_in_progress", "0")
			if got := version("dump.rdb"); got != step.want {
				t.Errorf("after %s the file of BGSAVE begins with %s, want %s", step.command, got, step.want)
			}
		}
		c.Line("bgrewriteaof")
		c.AwaitField("aof_rewrite_in_progress", "0")
		base("appendonly.aof.2.base.rdb")
		c.Want("config set rdb-version 14", "OK")
		c.Want("save", "OK")
		if got := version("dump.rdb"); got != "REDIS0014" {
			t.Errorf("header with rdb-version 14 = %s, want REDIS0014", got)
		}
	})
}
