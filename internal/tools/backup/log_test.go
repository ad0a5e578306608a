package backup

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/store"
)

// The log has a command that was executed just before it started, and stored just after.
func TestLogWaitsForRunningBackup(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const command = "*1\r\n$8\r\nFLUSHALL\r\n"
		id, start := strings.Repeat("a", 40), time.Now()
		w := repository.NewWriter(store.NewDir(dir))
		base := repository.Base{Shard: repository.Single, Position: repository.Position{ID: id}, Time: start}
		if _, err := w.PutBase(t.Context(), base, strings.NewReader("unread")); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, func() {
			s := repository.Segment{Shard: base.Shard, ID: id, End: int64(len(command)), From: start, To: time.Now()}
			if _, err := w.PutSegment(t.Context(), s, strings.NewReader(command)); err != nil {
				t.Error(err)
			}
		})
		for _, pause := range []time.Duration{time.Millisecond, time.Second} { // the second time, nothing follows
			time.Sleep(pause)
			var out strings.Builder
			c := (&invocation{stdout: &out, log: slog.New(slog.DiscardHandler)}).logCommand()
			c.SetArgs([]string{dir})
			if err := c.ExecuteContext(t.Context()); err != nil || !strings.Contains(out.String(), "FLUSHALL") {
				t.Errorf("got %q, %v", &out, err)
			}
		}
	})
}
