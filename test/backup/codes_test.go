package backup

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
)

// A restore finds the settings that its temporary server needs even if that server logs nothing.
func TestRestoreNeedsNoServerLog(t *testing.T) {
	// Not parallel, because a program cannot be run while a forked process still has it open for writing.
	silent := filepath.Join(t.TempDir(), "silent-server")
	text := fmt.Appendf(nil, "#!/bin/sh\nexec %q \"$@\" >/dev/null\n", oracle.Ours(t).Path)
	check(t, os.WriteFile(silent, text, 0o755))
	wantOneKey := func(t *testing.T, s *script) {
		var r restoreResult
		decode(t, s.must("restore", "--server", silent, "--json", "--output", filepath.Join(t.TempDir(), "rdb")), &r)
		if r.Keys != 1 {
			t.Errorf("got %d keys, want 1", r.Keys)
		}
	}
	for name, commands := range map[string][]string{
		"database in the log": {"SELECT 100", "SET k 1"},
		"newer format":        {"HSET h f 1", "HEXPIRE h 900000 FIELDS 1 f"},
		"missing path":        {"JSON.SET doc $ {}", "JSON.SET doc $.a.b 1"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t, format.Single)
			s.log(format.Single, 1, commands...)
			wantOneKey(t, s)
		})
	}
	t.Run("database in the base", func(t *testing.T) {
		source, s := newScript(t, format.Single), newScript(t)
		source.log(format.Single, 1, "SELECT 100", "SET k 1")
		base := format.Base{Shard: format.Single, Position: format.Position{ID: idOf(format.Single)}, Time: s.start}
		_, err := s.writer.PutBase(t.Context(), base, bytes.NewReader(source.must("restore", "--output", "-")))
		check(t, err)
		wantOneKey(t, s)
	})
	t.Run("key that reads like another failure", func(t *testing.T) {
		s := newScript(t, format.Single)
		s.log(format.Single, 1, "UNKNOWN json-auto-create-deep-paths")
		_, err := s.do("restore", "--output", "-")
		wantRefusalWith(t, err, "the write is at position")
	})
}
