package differential

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// TestRecorded runs the scripts that have recorded replies. It needs no reference server.
func TestRecorded(t *testing.T) {
	for _, c := range scriptCases(t) {
		path := fmt.Sprintf("%s.resp%d", strings.TrimSuffix(c.file, ".txt"), c.proto)
		_, err := os.Stat(path)
		// A group skips some steps. TestScripts skips them on the reference server too, which a recording cannot do.
		if c.script.Recorded || (err == nil && !grouptest.Requested()) {
			c.run(t, func(t *testing.T) { playRecorded(t, path, c.proto, c.script) })
		}
	}
}

// playRecorded compares with the replies in the file at path, or records them there if -record names a server.
func playRecorded(t *testing.T, path string, proto int, script Script) {
	t.Helper()
	if *recordFlag != "" {
		source := oracle.Binary{Name: "recorded", Path: *recordFlag}
		record(t, path, newProcesses(t, proto, oracle.Ours(t), source, script.nodes(t), script.Logs), script.Steps)
		return
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	if len(lines) != len(script.Steps) {
		t.Fatalf("%s has %d replies to %d steps: record them again (see doc.go)", path, len(lines), len(script.Steps))
	}
	// The reference server is unavailable, so Vermilion runs on both sides and one side is ignored.
	w := newProcesses(t, proto, oracle.Ours(t), oracle.Ours(t), script.nodes(t), script.Logs)
	for i, s := range script.Steps {
		if w.skips(s) {
			continue
		}
		replies, err := w.step(s)
		if err != nil {
			t.Fatalf("line %d: %s: %v", s.Line, s, err)
		}
		want, err := parseRecorded(lines[i])
		if err != nil {
			t.Fatalf("%s:%d: %v", path, i+1, err)
		}
		if got := replies[ours]; !w.same(s, got, want) {
			t.Errorf("line %d: %s\nours:     %s\nrecorded: %s", s.Line, s, got, want)
		}
	}
	if w.group != nil {
		w.group.AwaitSameDigest(t)
	}
}

// record writes one line per step: the quoted bytes of the reply, or a placeholder, for example for a closed
// connection.
func record(t *testing.T, path string, w *Harness, steps []Step) {
	t.Helper()
	var out strings.Builder
	for _, s := range steps {
		replies, err := w.step(s)
		if err != nil {
			t.Fatalf("line %d: %s: %v", s.Line, s, err)
		}
		out.WriteString(strconv.Quote(string(replies[real].Raw)) + "\n")
	}
	if err := os.WriteFile(path, []byte(out.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// parseRecorded converts a line written by record back into a reply.
func parseRecorded(line string) (oracle.Reply, error) {
	raw, err := strconv.Unquote(line)
	if err != nil || raw == "" {
		return oracle.Reply{}, err
	}
	if r, err := oracle.ReadReply(bufio.NewReader(strings.NewReader(raw))); err == nil {
		return r, nil
	}
	return oracle.Reply{Type: '?', Raw: []byte(raw), Text: []byte(raw)}, nil
}
