package ft_test

import (
	"cmp"
	"os"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// TestDocsExamples runs the redis-cli examples of each documentation page in order, and checks their output.
func TestDocsExamples(t *testing.T) {
	pages := []string{
		"guides/search.md", "reference/search.md",
		"guides/json.md", "guides/probabilistic.md", "guides/timeseries.md", "guides/vectors.md",
	}
	for _, name := range pages {
		t.Run(name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) { runDocsExamples(t, name) })
		})
	}
}

func runDocsExamples(t *testing.T, name string) {
	page, err := os.ReadFile("../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	s := servertest.Start(t, 1)
	c, watcher := s.Dial(), s.Dial()
	var wantEvents []string // the events that the watcher must have received by the end
	lines := strings.Split(string(page), "\n")
	for i, line := range lines {
		command, ok := strings.CutPrefix(line, "$ redis-cli ")
		if !ok {
			continue
		}
		var shown []string
		for _, l := range lines[i+1:] {
			if strings.HasPrefix(l, "$ ") || strings.HasPrefix(l, "```") {
				break
			}
			shown = append(shown, cmp.Or(l, "null")) // redis-cli prints a null as an empty line
		}
		var args []string
		for k, partial := range strings.Split(command, "'") {
			if k%2 == 0 {
				args = append(args, strings.Fields(partial)...)
			} else {
				args = append(args, partial)
			}
		}
		if args[0] == "FT.WATCH" {
			shown, wantEvents = shown[:1], shown[1:]
			if got := flat(watcher.Do(args...)); got != shown[0] {
				t.Errorf("%s\n%s\nwant %s", line, got, shown[0])
			}
			continue
		}
		if got := flat(c.Do(args...)); got != strings.Join(shown, " ") {
			t.Errorf("%s\n%s\nwant %s", line, got, strings.Join(shown, " "))
		}
	}
	for len(wantEvents) >= 3 {
		if got, want := flat(watcher.Receive()), strings.Join(wantEvents[:3], " "); got != want {
			t.Errorf("watcher: got event %s, want %s", got, want)
		}
		wantEvents = wantEvents[3:]
	}
}
