package world

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/crash"
)

// A failed test prints this many of the last events and of each node's last log lines.
const shownEvents, shownLogLines = 100, 60

// A transcript records the events of a world and the logs of its nodes, in the order of their time.
type transcript struct {
	title string

	mu      sync.Mutex
	began   time.Time
	entries []entry
}

type entry struct {
	at   time.Duration // since the world began
	node string        // "" for an event
	text string
}

// start starts the transcript's clock. It must be called inside the bubble.
func (tr *transcript) start() {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.began = time.Now()
}

func (tr *transcript) add(node, text string) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.entries = append(tr.entries, entry{time.Since(tr.began), node, text})
}

// count returns the number of log lines that contain a text.
func (tr *transcript) count(text string) (n int) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	for _, e := range tr.entries {
		if e.node != "" && strings.Contains(e.text, text) {
			n++
		}
	}
	return n
}

// reportsBug matches the first log line about a panic, even one from which the server recovers.
var reportsBug = regexp.MustCompile(`BUG REPORT START|lease report this bug|contradicts the protocol`)

// fullReplica is in the one report that is no bug: as in Redis, a replica panics if it cannot write its AOF.
const fullReplica = "Replica was unable to write command to disk"

// bugReport returns the beginning of the first report of a panic in the logs of a node, or "".
func (tr *transcript) bugReport(node string) string {
	const reportLines = 6 // a stack trace counts as one
	tr.mu.Lock()
	defer tr.mu.Unlock()
	var lines []string
	for _, e := range tr.entries {
		if e.node == node {
			lines = append(lines, e.text)
		}
	}
	for i, line := range lines {
		if !reportsBug.MatchString(line) {
			continue
		}
		report := strings.Join(lines[i:min(i+reportLines, len(lines))], "")
		if !strings.Contains(report, fullReplica) {
			return report
		}
	}
	return ""
}

// logPrefix matches the process ID and the time of a log line, and captures the role between them.
var logPrefix = regexp.MustCompile(`^\d+:(\w) \d\d \w+ \d+ [\d:.]+`)

// format returns the last entries, up to a number of events and a number of lines for each node.
func (tr *transcript) format(events, logLines int) string {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	var lines []string
	shown := map[string]int{} // by node
	for _, e := range slices.Backward(tr.entries) {
		switch {
		case e.node == "" && events > 0:
			events--
			lines = append(lines, fmt.Sprintf("%9.4f === %s", e.at.Seconds(), e.text))
		case e.node != "" && shown[e.node] < logLines:
			shown[e.node]++
			text := logPrefix.ReplaceAllString(strings.TrimSpace(e.text), "$1")
			lines = append(lines, fmt.Sprintf("%9.4f %s: %s", e.at.Seconds(), e.node, text))
		}
	}
	slices.Reverse(lines)
	return fmt.Sprintf("%s; seconds, events and logs:\n%s\n", tr.title, strings.Join(lines, "\n"))
}

// report prints the end of the transcript, and saves all of it among the test's artifacts.
func (tr *transcript) report(t *testing.T) {
	t.Log(tr.format(shownEvents, shownLogLines))
	const all = 1 << 30
	name := filepath.Join(t.ArtifactDir(), "world.log")
	if err := os.WriteFile(name, []byte(tr.format(all, all)), 0o600); err != nil {
		t.Log(err)
	}
}

// print shows the end of the transcript when the test process is about to end.
func (tr *transcript) print() { fmt.Fprint(os.Stderr, tr.format(shownEvents, shownLogLines)) }

// running holds the transcripts of the worlds that have not ended, as keys.
var running sync.Map

// A panic of a server's goroutine ends the test process, and nothing tells to which world the goroutine belongs.
func init() {
	crash.SetReporter(func(p *crash.Panic) {
		for tr := range running.Range {
			tr.(*transcript).print()
		}
		fmt.Fprintf(os.Stderr, "panic: %v\n\n%s", p.Reason, p.Stack)
		os.Exit(2)
	})
}
