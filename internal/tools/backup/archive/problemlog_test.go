package archive

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProblemLogReportsNewCauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var output strings.Builder
		problems := problemLog{log: slog.New(slog.NewTextHandler(&output, nil))}
		wantLines := func(want int) {
			t.Helper()
			if got := strings.Count(output.String(), "\n"); got != want {
				t.Fatalf("the log has %d lines, want %d:\n%s", got, want, &output)
			}
		}
		for range 3 {
			problems.warn("cannot connect", io.EOF)
			problems.warn("cannot connect", errors.New("wrong password"))
		}
		wantLines(2)
		for port := range 100 {
			problems.warn("cannot connect", fmt.Errorf("read from port %d: connection reset", port))
		}
		wantLines(5)
		time.Sleep(time.Minute)
		problems.warn("cannot connect", io.EOF)
		wantLines(6)
	})
}
