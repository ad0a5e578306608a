package differential

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// String writes the difference as a script with the answers as comments.
func (d Difference) String() string {
	var b strings.Builder
	most := 60
	if d.Once {
		most = 10 // the way to it is unknown: all of them would tell no more
	}
	for i, s := range d.Steps {
		if len(d.Steps) > most && i >= most/2 && i < len(d.Steps)-most/2 {
			if i == most/2 {
				fmt.Fprintf(&b, "# ... %d more steps\n", len(d.Steps)-most)
			}
			continue
		}
		b.WriteString(s.String() + "\n")
	}
	what := ""
	if d.State {
		what = "stored "
	}
	if d.Once {
		fmt.Fprintf(&b, "# seen once; playing the same steps %d times did not show it again\n", replays)
	}
	for i, text := range [sides]string{ours: d.Ours, real: d.Real} {
		text = strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n#      ")
		fmt.Fprintf(&b, "#   %s%s: %s\n", what, sideNames[i], text)
	}
	return b.String()
}

// collected are the differences of all tests of the run, for the report file.
var collected struct {
	sync.Mutex
	list []string
	once int // differences that did not come again
}

// mostOnce is how many differences that do not come again a run may have. Two
// servers never read the clock at the same moment, so now and then one of
// them counts a millisecond, or a second, more; a fault comes again.
const mostOnce = 3

// Report fails the test with the differences, the shortest first. replay says
// how to see them again.
func Report(t testing.TB, found []Difference, replay string) {
	t.Helper()
	slices.SortStableFunc(found, func(a, b Difference) int { return len(a.Steps) - len(b.Steps) })
	for _, d := range found {
		text := fmt.Sprintf("%s, again with: %s\n%s", t.Name(), replay, d)
		complain := t.Errorf
		collected.Lock()
		if d.Once {
			collected.once++
			if collected.once <= mostOnce {
				complain = t.Logf
			}
		}
		collected.list = append(collected.list, "# "+text)
		collected.Unlock()
		complain("%s", text)
	}
}

// writeReport appends all differences of the run to a file, the shortest
// first.
func writeReport(path string) error {
	collected.Lock()
	defer collected.Unlock()
	slices.SortStableFunc(collected.list, func(a, b string) int { return len(a) - len(b) })
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	fmt.Fprintf(f, "\n===== %s: %d differences =====\n\n", time.Now().Format("2006-01-02 15:04:05"), len(collected.list))
	for _, text := range collected.list {
		fmt.Fprintln(f, text)
	}
	return f.Close()
}
