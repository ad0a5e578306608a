package ft_test

import (
	"os"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// TestPage: the examples for redis-cli in the page about searches are true, one after the other.
func TestPage(t *testing.T) {
	page, err := os.ReadFile("../../../docs/search.md")
	if err != nil {
		t.Fatal(err)
	}
	s := servertest.Start(t, 1)
	c, watcher := s.Dial(), s.Dial()
	var told []string // what the watcher shall have heard at the end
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
			shown = append(shown, l)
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
			shown, told = shown[:1], shown[1:]
			if got := flat(watcher.Do(args...)); got != shown[0] {
				t.Errorf("%s\n%s\nwant %s", line, got, shown[0])
			}
			continue
		}
		if got := flat(c.Do(args...)); got != strings.Join(shown, " ") {
			t.Errorf("%s\n%s\nwant %s", line, got, strings.Join(shown, " "))
		}
	}
	for len(told) >= 3 {
		if got, want := flat(watcher.Receive()), strings.Join(told[:3], " "); got != want {
			t.Errorf("the watcher hears %s, not %s", got, want)
		}
		told = told[3:]
	}
}
