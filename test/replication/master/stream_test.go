package master

import (
	"bufio"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// follower is a minimal replica: a connection that has sent SYNC.
type follower struct {
	t *testing.T
	c *oracle.Client
	r *bufio.Reader
}

// follow sends SYNC and returns once the snapshot has arrived.
func follow(t *testing.T, server *oracle.Server) *follower {
	t.Helper()
	c := server.Client(t)
	f := &follower{t, c, bufio.NewReader(c.Conn)}
	if err := c.Send("SYNC"); err != nil {
		t.Fatal(err)
	}
	if err := c.Conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	line := "\n"
	for line == "\n" {
		var err error
		if line, err = f.r.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	n, err := strconv.Atoi(strings.TrimSpace(strings.TrimPrefix(line, "$")))
	if err != nil {
		t.Fatalf("no snapshot but %q", line)
	}
	if _, err := io.CopyN(io.Discard, f.r, int64(n)); err != nil {
		t.Fatal(err)
	}
	return f
}

// until returns the commands that precede the first command whose last argument is end. It omits commands that only
// maintain the link.
func (f *follower) until(end string) (list []string) {
	f.t.Helper()
	for {
		v, err := oracle.ReadReply(f.r)
		if err != nil {
			f.t.Fatalf("after %q: %v", list, err)
		}
		var argv []string
		for _, e := range v.Elems {
			argv = append(argv, strconv.Quote(string(e.Text)))
		}
		line := strings.Join(argv, " ")
		switch {
		case argv[len(argv)-1] == strconv.Quote(end):
			return list
		case line != `"ping"` && !strings.Contains(line, "GETACK"):
			list = append(list, line)
		}
	}
}

var aTime = regexp.MustCompile(`("PXAT"|"TIME") "\d+"`)

// streamScript contains the commands whose propagated form is compared with Redis's.
const streamScript = `
set a 1
select 3
incr a
publish news hello
get a
select 0
set a 2
multi
set a 2
publish news a-has-changed
select 2
publish news two
set b 1
exec
multi
publish news alone
exec
spublish shard hello
set gone v px 1
debug sleep 0.01
get gone
sadd s 1 2 3
spop s 3
set t v ex 1000000 nx
getex t persist
getdel t
incrbyfloat f 1.5
lpush l 1 2 3
blmove l m left right 0
blpop nosuch l 0
xadd x 1-* f v
xgroup create x g 0
flushdb
flushdb
script flush
client list
debug digest
select 0
swapdb 0 1
flushall
`

// TestStreamAgainstRedis compares Vermilion's replication stream with Redis's.
func TestStreamAgainstRedis(t *testing.T) {
	var streams [2][]string
	for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Real(t)} {
		server := start(t, bin)
		c := server.Client(t)
		f := follow(t, server)
		for line := range strings.Lines(streamScript) {
			argv := strings.Fields(line)
			if len(argv) == 0 || (bin.Name == "ours" && argv[0] == "script") {
				continue
			}
			if _, err := c.Do(argv...); err != nil {
				t.Fatalf("%q: %v", argv, err)
			}
		}
		c.Must(t, "SET", "the", "end")
		for _, line := range f.until("end") {
			streams[i] = append(streams[i], aTime.ReplaceAllString(line, "$1 now"))
		}
	}
	if !slices.Equal(streams[0], streams[1]) {
		t.Errorf("ours:\n%s\nreal:\n%s", strings.Join(streams[0], "\n"), strings.Join(streams[1], "\n"))
	}
}
