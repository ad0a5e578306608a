package progress

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestBar checks that a short job shows no bar, and that a bar grows and is erased before other output and at the end.
func TestBar(t *testing.T) {
	for _, c := range []struct {
		unit  string
		total int64
		want  string // expected text of the bar
	}{
		{"keys", 1000, " 30% [============                            ] (300/1000, "},
		{Bytes, 1000, " 30% [============                            ] (300 B/1.0 kB, "},
		{"keys", 0, "(300, "},
		{"keys", 200, " 99% "}, // the total was an underestimate
	} {
		t.Run(fmt.Sprint(c.unit, c.total), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var screen strings.Builder
				var b Bar
				out := b.Wrap(&screen)
				b.start(&screen, c.unit, c.total)
				step := func(done int64) string {
					time.Sleep(redrawInterval / 2)
					screen.Reset()
					b.Set(done)
					return screen.String()
				}
				if got := step(100); got != "" {
					t.Errorf("short job printed %q, want no output", got)
				}
				if got := step(300); !strings.Contains(got, c.want) {
					t.Errorf("got %q, want it to contain %q", got, c.want)
				}
				screen.Reset()
				fmt.Fprint(out, "line\n")
				if got := screen.String(); got != "\x1b[2K\rline\n" {
					t.Errorf("got %q, want the bar erased before the line", got)
				}
				b.End()
				screen.Reset()
				b.Set(400)
				fmt.Fprint(out, "line\n")
				if got := screen.String(); got != "line\n" {
					t.Errorf("after the end: %q", got)
				}
			})
		})
	}
}
