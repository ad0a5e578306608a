package compatibility

import (
	"os"
	"strings"
	"testing"

	"vermilion/internal/base/words"
	"vermilion/test/oracle"
)

// The scripts of a release, and the values of PART in them.
const (
	dataScript     = "data.txt"
	settingsScript = "settings.txt"
	cacheScript    = "cache.txt" // settings that a cluster refuses

	snapshotPart = "snapshot"
	logPart      = "log"
)

// standaloneSettings returns the scripts with the settings of a server or group that is not a part of a cluster.
func (r release) standaloneSettings() []string {
	if _, err := os.Stat(r.file(cacheScript)); err != nil {
		return []string{settingsScript}
	}
	return []string{settingsScript, cacheScript}
}

// A target is a connection to a server, or a Raft group.
type target interface {
	oracle.Doer
	Must(t testing.TB, argv ...string) oracle.Reply
}

// A query is a command line with its expected reply.
type query struct{ line, reply string }

// check sends the query. The fixtures of some releases have an empty text in place of a null.
func (q query) check(t *testing.T, to target) {
	t.Helper()
	if part, isPart := strings.CutPrefix(q.reply, "... "); isPart {
		oracle.WantPart(t, to, part, split(t, q.line)...)
	} else if got := send(t, to, q.line); got != q.reply && strings.ReplaceAll(got, oracle.Null, "") != q.reply {
		t.Errorf("%s: got %q, want %q", q.line, got, q.reply)
	}
}

func (r release) parse(t *testing.T, part string, scripts []string) (writes []string, queries []query) {
	t.Helper()
	for _, script := range scripts {
		text := strings.ReplaceAll(read(t, r.file(script)), "PART", part)
		for line := range strings.SplitSeq(text, "\n") {
			if line == "" || line[0] == '#' {
				continue
			}
			if command, reply, isQuery := strings.Cut(line, " => "); isQuery {
				queries = append(queries, query{command, reply})
			} else {
				writes = append(writes, line)
			}
		}
	}
	return writes, queries
}

// write sends the writes of one part.
func (r release) write(t *testing.T, to target, part string, scripts ...string) {
	t.Helper()
	writes, _ := r.parse(t, part, scripts)
	for _, line := range writes {
		send(t, to, line)
	}
}

// check sends the queries of both parts.
func (r release) check(t *testing.T, to target, scripts ...string) {
	t.Helper()
	for _, part := range []string{snapshotPart, logPart} {
		_, queries := r.parse(t, part, scripts)
		for _, q := range queries {
			q.check(t, to)
		}
	}
}

// send runs a command line, and returns the texts in its reply.
func send(t *testing.T, to target, line string) string {
	t.Helper()
	return to.Must(t, split(t, line)...).Flat()
}

// split returns the words of a command line, which is quoted as for redis-cli.
func split(t *testing.T, line string) []string {
	t.Helper()
	args, _, ok := words.Split(nil, []byte(line), nil)
	if !ok {
		t.Fatalf("unbalanced quotes: %s", line)
	}
	var argv []string
	for _, arg := range args {
		argv = append(argv, string(arg))
	}
	return argv
}
