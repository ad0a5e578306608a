package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/tooltest"
)

// The spool still names the old recipient when the program catches up.
func TestRemovedRecipientReadsNothingNew(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t).encrypted(), serve(t, tooltest.Ours(t))
		p := r.follow(s.Addr)
		r.awaitBase(1)
		r.record(s, "SET a 1")
		p.stop()
		oldKey := r.identity
		r.must("configure", "--recipient", r.encrypted().recipient)
		s.Client(t).Must(t, "SET", "Hn2cLp9d", "1")
		p.options = nil
		p.start()
		r.record(s, "SET b 1")
		p.stop()
		if out := r.must("log", "--identity", oldKey); !bytes.Contains(out, []byte("Hn2cLp9d")) {
			t.Errorf("the write is lost:\n%s", out)
		}
		r.identity = oldKey
		if out, _ := r.do("log"); bytes.Contains(out, []byte("Hn2cLp9d")) {
			t.Error("the removed key reads the write")
		}
	})
}

// The program is killed before the base that an unknown command needs. The next run takes it.
func TestUnknownCommandIsListed(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t), serve(t, tooltest.Ours(t), "--rename-command", "FLUSHDB", "wipe")
		p := r.follow(s.Addr)
		r.awaitBase(1)
		r.record(s, "SET a 1")
		s.Client(t).Must(t, "CONFIG", "SET", "repl-diskless-sync-delay", "1000")
		r.record(s, "wipe")
		between := time.Now()
		r.record(s, "SET b 1")
		p.kill()
		_, err := r.do("restore", append(timeFlag(between), "--dry-run")...)
		wantRefusalWith(t, err, "--rename-command")
		if l := r.list(); l.offers(between) || !l.offers(l.Ranges[0].From) {
			t.Fatalf("the unknown command precedes %v, but got %+v", between, l)
		}
		s.Client(t).Must(t, "CONFIG", "SET", "repl-diskless-sync-delay", "0")
		p.start()
		r.record(s, "SET c 1")
		p.awaitLog("stored a base", 2)
		after := time.Now()
		r.record(s, "SET d 1")
		if l := r.list(); l.offers(between) || !l.offers(after) {
			t.Errorf("only %v should be offered, but got %+v", after, l)
		}
		r.must("restore", append(timeFlag(after), "--dry-run")...)
	})
}

func TestRetentionOptions(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s := newScript(t, format.Single)
		want := func(retention format.Retention) {
			t.Helper()
			var config format.Config
			decode(t, s.must("configure", "--json"), &config)
			if config.Retention != retention {
				t.Errorf("got %+v, want %+v", config.Retention, retention)
			}
		}
		s.must("configure", "--retain", "36h", "--keep-daily", "30", "--keep-monthly", "12")
		for line, text := range map[string]string{
			"configure --retain 6m": "minutes or months",
			"prune --retain 30d":    "expected all of", // an intruder may have stored the other two
		} {
			args := strings.Fields(line)
			if _, err := s.do(args[0], args[1:]...); err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("%s: got %v, want %q", line, err, text)
			}
		}
		want(format.Retention{Period: 36 * time.Hour, Daily: 30, Monthly: 12})
		s.must("prune", "--retain", "48h", "--keep-daily", "7", "--keep-monthly", "3")
		want(format.Retention{Period: 48 * time.Hour, Daily: 7, Monthly: 3})
	})
}

// An intruder has stored a configuration with the last version, so that no other can replace it.
func TestConfigurationWithLastVersion(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s := newScript(t, format.Single)
		names, err := filepath.Glob(filepath.Join(s.dir, "v1", "config", "*"))
		check(t, err)
		check(t, os.Link(names[0], strings.Replace(names[0], "0000000001-", "9999999999-", 1)))
		_, err = s.do("prune", "--retain", "30d", "--keep-daily", "0", "--keep-monthly", "12")
		wantRefusalWith(t, err, "forged")
	})
}
