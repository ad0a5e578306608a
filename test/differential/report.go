package differential

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// String formats the difference as a script, with the two replies as comments.
func (d Difference) String() string {
	var b strings.Builder
	maxSteps := 60
	if d.Flaky {
		maxSteps = 10 // the cause is unknown, so more steps would not help
	}
	for i, s := range d.Steps {
		if len(d.Steps) > maxSteps && i >= maxSteps/2 && i < len(d.Steps)-maxSteps/2 {
			if i == maxSteps/2 {
				fmt.Fprintf(&b, "# ... %d more steps\n", len(d.Steps)-maxSteps)
			}
			continue
		}
		b.WriteString(s.String() + "\n")
	}
	prefix := ""
	if d.State {
		prefix = "stored "
	}
	if d.Flaky {
		fmt.Fprintf(&b, "# seen once; not reproduced in %d replays\n", replays)
	}
	for i, text := range [sides]string{ours: d.Ours, real: d.Real} {
		text = strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n#      ")
		fmt.Fprintf(&b, "#   %s%s: %s\n", prefix, sideNames[i], text)
	}
	return b.String()
}

// collected holds the differences from all tests in the run, for the report file.
var collected struct {
	sync.Mutex
	list []string
}

// Report fails the test with the differences, shortest first. replayCommand tells the reader how to reproduce them.
func Report(t testing.TB, found []Difference, replayCommand string) {
	t.Helper()
	slices.SortStableFunc(found, func(a, b Difference) int { return len(a.Steps) - len(b.Steps) })
	for _, d := range found {
		text := fmt.Sprintf("%s, reproduce with: %s\n%s", t.Name(), replayCommand, d)
		collected.Lock()
		collected.list = append(collected.list, "# "+text)
		collected.Unlock()
		t.Error(text)
	}
}

// writeReport appends all differences of the run to a file, shortest first.
func writeReport(path string) error {
	collected.Lock()
	defer collected.Unlock()
	slices.SortStableFunc(collected.list, func(a, b string) int { return len(a) - len(b) })
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	fmt.Fprintf(w, "\n===== %s: %d differences =====\n\n", time.Now().Format("2006-01-02 15:04:05"),
		len(collected.list))
	for _, text := range collected.list {
		fmt.Fprintln(w, text)
	}
	return errors.Join(w.Flush(), f.Close())
}
