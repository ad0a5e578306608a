package integration_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

// logScript lists commands whose propagated form is compared with the AOF of Redis. An expired key stays until a
// command accesses it.
const logScript = `
multi
set a 1
exec
multi
set a 1
incr a
exec
multi
get a
exec
multi
del nosuch
exec
multi
exec
multi
set a x
incr a
sadd a b
exec
multi
set a 1
get a
select 1
set b 2
select 2
get b
set c 3
exec
get c
select 0
watch a
set a 2
multi
set a 3
exec
multi
set a 4
nosuch
exec
multi
set a 5
discard
sadd s x
multi
spop s
set a 6
exec
sadd s 1 2 3
spop s 5
set old 1 px 1
debug sleep 0.002
set old 1
set gone v px 1
debug sleep 0.002
set gone w
set gone v px 1
debug sleep 0.002
get gone
set gone v px 1
debug sleep 0.002
incr gone
set gone v px 1
debug sleep 0.002
multi
get gone
exec
set gone v px 1
debug sleep 0.002
multi
get gone
set a 7
exec
set gone v px 1
debug sleep 0.002
del gone
set gone v px 1
debug sleep 0.002
multi
exists gone
scan 0 match gone
set gone again
exec
set one v px 1
set two v px 1
debug sleep 0.002
mset one 1 two 2
set one v px 1
set two v px 1
debug sleep 0.002
scan 0 match one count 1000
scan 0 match two count 1000
multi
set b 1
flushall
set c 1
exec
flushdb
flushall
set c 1
swapdb 0 1
multi
swapdb 0 1
select 1
set d 1
exec
`

// TestLogAgainstRedis compares the change log with the AOF of Redis. They must have the same records in the same
// order, with the same MULTI and EXEC around them.
func TestLogAgainstRedis(t *testing.T) {
	oracle := oracletest.Start(t, "--appendonly", "yes", "--appendfsync", "no", "--enable-debug-command", "yes")
	var mu sync.Mutex
	var got []string
	ts := servertest.Start(t, 2, func(s *server.Server) {
		s.Cfg.Journal = false // it would replace the hook
		s.Space.Hooks.Log = func(_ *keyspace.Worker, db int, argv ...[]byte) {
			mu.Lock()
			defer mu.Unlock()
			got = append(got, logLine(db, argv))
		}
	})
	ours := ts.Dial()
	both := func(args ...string) {
		oracle.Do(args...)
		ours.Do(args...)
	}
	both("debug", "set-active-expire", "0")
	for line := range strings.Lines(strings.TrimSpace(logScript)) {
		both(strings.Fields(line)...)
	}
	want := readAOF(t, oracle.Do("CONFIG", "GET", "dir").Elems[1].Text)
	mu.Lock()
	defer mu.Unlock()
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// expiryTime matches absolute expiry times, which differ between the servers.
var expiryTime = regexp.MustCompile(` pxat \d+$`)

func logLine(db int, argv [][]byte) string {
	line := strings.ToLower(string(bytes.Join(argv, []byte(" "))))
	if line == "multi" { // the SELECT comes after it
		return line
	}
	return fmt.Sprintf("%d: %s", db, expiryTime.ReplaceAllString(line, " pxat time"))
}

// readAOF returns the records that a Redis server has written since it started.
func readAOF(t *testing.T, dir string) (lines []string) {
	t.Helper()
	f, err := os.Open(filepath.Join(dir, "appendonlydir", "appendonly.aof.1.incr.aof"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	db, r := 0, resp.NewReader(f)
	for {
		v, err := r.Read()
		if errors.Is(err, io.EOF) {
			return lines
		}
		if err != nil {
			t.Fatal(err)
		}
		var argv [][]byte
		for _, e := range v.Elems {
			argv = append(argv, []byte(e.Str))
		}
		if strings.EqualFold(string(argv[0]), "select") {
			db, _ = strconv.Atoi(string(argv[1]))
			continue
		}
		lines = append(lines, logLine(db, argv))
	}
}
