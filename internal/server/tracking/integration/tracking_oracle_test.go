package integration_test

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

// trackingScenes holds scenarios as lines of "connection: command; command ...", with one write per line. $a is the ID
// of connection a. Each scenario has its own connections a, b and w; a and w use RESP3. Tracking clients flush inside a
// transaction, because otherwise Redis flushes in the background and replies after the invalidations.
var trackingScenes = map[string]string{
	"modes": `
		a: CLIENT TRACKING on; SET k 1; GET k; CLIENT TRACKINGINFO; CLIENT GETREDIR
		w: SET k 2; SET k 3
		a: GET k; SET k 4; GET k; CLIENT TRACKING off; CLIENT TRACKINGINFO; CLIENT GETREDIR
		w: SET k 5
		a: CLIENT TRACKING on
		w: SET k 6
		a: GET k; CLIENT TRACKING off; CLIENT TRACKING on BCAST
		w: SET k 7
		a: CLIENT TRACKING off; CLIENT TRACKING on NOLOOP; GET k; SET k 8; MULTI; FLUSHALL; EXEC; GET k
		w: SET k 9`,
	"what changes a key": `
		a: CLIENT TRACKING on; MSET s 1 t 2; RPUSH l a; SADD u a; HSET h f v
		a: MGET s t; RENAME s t; GET t; COPY t c; GET c; UNLINK c nothing; DEL c
		a: LRANGE l 0 -1; LPUSH l b; LLEN l; LPOP l; LLEN l; LPOP l 0; LREM l 0 nothing
		a: SMEMBERS u; SADD u a; SADD u b; SCARD u; SREM u nothing; SREM u a b; SCARD u; SADD u a
		a: HGETALL h; HSET h f v; HGET h f; HDEL h nothing; HDEL h f; HLEN h; HSET h f v
		a: GET t; EXPIRE t 100; TTL t; PERSIST t; TTL t; PERSIST t; TYPE t; MOVE t 1; EXISTS t; EXPIRE t 10
		a: SORT_RO u BY nosort; SORT u STORE d; GETEX d; LRANGE s 0 -1; LLEN d; RPUSH d x; GETSET s 1; GETDEL s; STRLEN s; APPEND s 1
		w: MSET t 1 d 2 s 3`,
	"flush": `
		a: CLIENT TRACKING on; SET k 1; GET k
		b: CLIENT TRACKING on REDIRECT $a
		w: FLUSHDB; FLUSHALL; FLUSHALL ASYNC; INFO nothing; FLUSHDB
		a: GET k; MULTI; FLUSHDB; EXEC; PING; MULTI; SET k 1; GET k; SET k 2; FLUSHDB; FLUSHALL; PING; EXEC; PING`,
	"transactions": `
		a: CLIENT TRACKING on; MULTI; GET k; GET j; EXEC; MULTI; SET k 1; SET j 1; GET k; SET k 2; EXEC; PING
		w: MULTI; SET k 3; SET k 4; FLUSHDB; EXEC
		a: MULTI; GET k; SET k 1; CLIENT TRACKING off; EXEC; GET k; SET k 2; PING; CLIENT TRACKING on; MULTI; GET k; DISCARD
		a: MULTI; GET k; NOSUCH x; EXEC; SET k 3`,
	"optin": `
		a: CLIENT CACHING yes; CLIENT TRACKING on OPTIN; GET k; CLIENT CACHING no; CLIENT CACHING bad; CLIENT CACHING yes; GET j; GET i
		w: MSET k 1 j 2 i 3
		a: CLIENT CACHING yes; CLIENT ID; CLIENT TRACKINGINFO; GET k; CLIENT TRACKINGINFO
		w: SET k 2
		a: CLIENT CACHING yes; CLIENT NOSUCH; GET k; CLIENT CACHING yes; CLIENT GETNAME x; GET j; CLIENT CACHING yes; GET; GET i
		w: MSET k 1 j 2 i 3
		a: CLIENT CACHING yes; MULTI; GET k; GET j; EXEC; GET i; MULTI; CLIENT CACHING yes; GET i; EXEC; GET x
		w: MSET k 1 j 2 i 3 x 4
		a: CLIENT TRACKING on OPTOUT; CLIENT TRACKING on; CLIENT TRACKING on OPTOUT; CLIENT CACHING yes; CLIENT CACHING no; GET k; GET j
		w: MSET k 1 j 2
		a: CLIENT CACHING no; CLIENT TRACKINGINFO; CLIENT TRACKING off; CLIENT CACHING no`,
	"errors": `
		a: CLIENT TRACKING; CLIENT TRACKING bad; CLIENT TRACKING bad PREFIX; CLIENT TRACKING on PREFIX; CLIENT TRACKING on REDIRECT
		a: CLIENT TRACKING on REDIRECT 0; CLIENT TRACKING on REDIRECT -1; CLIENT TRACKING on REDIRECT x; CLIENT TRACKING off REDIRECT 99999
		a: CLIENT TRACKING on REDIRECT $b REDIRECT $b; CLIENT TRACKING bad BAD; CLIENT TRACKING off BAD; CLIENT TRACKING off PREFIX x
		a: CLIENT TRACKING on PREFIX x; CLIENT TRACKING on BCAST OPTIN; CLIENT TRACKING on BCAST OPTOUT NOLOOP; CLIENT TRACKING on OPTIN OPTOUT
		a: CLIENT TRACKING on BCAST PREFIX ab PREFIX a; CLIENT TRACKING on BCAST PREFIX a PREFIX a PREFIX b; CLIENT TRACKINGINFO
		a: CLIENT TRACKING on bcast prefix foo prefix bar; CLIENT TRACKINGINFO; CLIENT TRACKING on BCAST PREFIX fo; CLIENT TRACKING on BCAST PREFIX barb
		a: CLIENT TRACKING on BCAST PREFIX x; CLIENT TRACKINGINFO; CLIENT TRACKING on BCAST; CLIENT TRACKINGINFO; CLIENT TRACKING on BCAST PREFIX y
		a: CLIENT TRACKING on; CLIENT TRACKING off; CLIENT TRACKINGINFO; CLIENT TRACKING on OPTOUT; CLIENT TRACKING on OPTIN; CLIENT TRACKING on BCAST
		a: CLIENT GETREDIR x; CLIENT TRACKINGINFO x; CLIENT CACHING; CLIENT CACHING yes no`,
	"bcast": `
		w: DEBUG SET-ACTIVE-EXPIRE 0
		a: CLIENT TRACKING on BCAST PREFIX a PREFIX b PREFIX long
		w: SET a2 1; SET a1 1; SET b 1; SET c 1; SET a2 2; SET lon 1; SET longer 1; PING
		w: MULTI; SET a 1; DEL a1; FLUSHDB; SET bb 1; EXEC
		a: SET a 1; MULTI; FLUSHDB; EXEC; PING
		a: CLIENT TRACKING off; SET a 1; CLIENT TRACKING on BCAST; SET b 1; CLIENT TRACKING off; PING
		a: CLIENT TRACKING on BCAST NOLOOP; SET a 1; SET b 1
		w: SET a 1
		a: MULTI; SET e v PX 1; DEBUG SLEEP 0.01; GET e; EXEC; DEBUG SLEEP 0.01; GET e; PING
		b: CLIENT TRACKING on BCAST REDIRECT $w
		w: MSET b 1 a 2; DEBUG SET-ACTIVE-EXPIRE 1; PING`,
	"redirect": `
		a: CLIENT TRACKING on REDIRECT $b; CLIENT GETREDIR; GET k; SET k 1; GET k
		b: SUBSCRIBE anything
		w: SET k 2; FLUSHALL
		a: GET k; SET k 3; HELLO 2; GET k
		w: SET k 4; FLUSHALL
		b: UNSUBSCRIBE; HELLO 3
		a: GET k
		w: SET k 5; FLUSHALL
		a: GET k
		b: SET k 6; PING
		a: HELLO 3; GET k
		b: MULTI; PING; SET k 7; PING; EXEC
		a: CLIENT TRACKING on REDIRECT $a; GET k; SET k 8; PING
		b: RESET; CLIENT TRACKING on REDIRECT $w; GET k
		w: CLIENT TRACKING on REDIRECT $b; GET k; SET k 9; PING
		b: RESET; SUBSCRIBE __redis__:invalidate
		a: CLIENT TRACKING on REDIRECT $b BCAST
		a: CLIENT TRACKING off; CLIENT TRACKING on REDIRECT $b BCAST PREFIX p; SET p1 1; SET p2 2`,
	"broken": `
		a: CLIENT TRACKING on REDIRECT $b; GET k; GET j
		w: CLIENT KILL ID $b; SET k 1; SET i 1
		a: CLIENT TRACKINGINFO; SET j 1; PING; MULTI; FLUSHALL; EXEC; PING
		a: CLIENT TRACKING on; CLIENT TRACKINGINFO; CLIENT TRACKING on REDIRECT $b
		a: HELLO 2; CLIENT TRACKING on REDIRECT $w; CLIENT TRACKINGINFO; RESET; CLIENT TRACKINGINFO; HELLO 3; GET k
		w: SET k 1`,
	"replies off": `
		a: CLIENT TRACKING on; GET k; CLIENT REPLY OFF; SET k 1; GET k; SET k 2; GET k; FLUSHALL; CLIENT REPLY ON; PING
		a: GET k; CLIENT REPLY SKIP; SET k 3; MULTI; GET k; SET k 4; CLIENT REPLY OFF; EXEC; CLIENT REPLY ON; PING`,
}

// wireClient collects everything that a connection receives.
type wireClient struct {
	conn net.Conn
	in   *bufio.Reader
	got  bytes.Buffer
	id   string
	gone bool
}

func dialWire(t *testing.T, socket string) *wireClient {
	t.Helper()
	conn, err := net.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	return &wireClient{conn: conn, in: bufio.NewReader(conn)}
}

// play sends commands and an ECHO of word in one write, and reads until the echo arrives or the connection closes.
func (c *wireClient) play(t *testing.T, lines []string, word string) {
	t.Helper()
	var out []byte
	for _, line := range append(lines, "PING "+word) {
		out = resp.AppendCommand(out, strings.Fields(line)...)
	}
	if _, err := c.conn.Write(out); err != nil {
		c.gone = true
		return
	}
	for {
		line, err := c.in.ReadString('\n')
		c.got.WriteString(line)
		if err != nil {
			c.gone = true
			return
		}
		if strings.TrimSpace(line) == word {
			return
		}
	}
}

// hello is what differs between servers in the reply of HELLO: the version, and the modules.
var hello = regexp.MustCompile(`(?s)\$7\r\nversion\r\n\$\d+\r\n[\d.]+\r\n|` +
	`\$7\r\nmodules\r\n\*\d\r\n((%4|\*8)\r\n\$4\r\nname\r\n.*?args\r\n\*0\r\n)*`)

// playScene returns what each connection has received, by name, with IDs as names.
func playScene(t *testing.T, socket, scene string) map[string]string {
	t.Helper()
	conns := map[string]*wireClient{}
	var ids []string
	for _, name := range []string{"a", "b", "w"} {
		c := dialWire(t, socket)
		conns[name] = c
		c.play(t, []string{"CLIENT ID"}, "id")
		c.id = strings.TrimPrefix(strings.Fields(c.got.String())[0], ":")
		c.got.Reset()
		ids = append(ids, "$"+name, c.id)
	}
	names := strings.NewReplacer(ids...)
	for _, name := range []string{"a", "w"} {
		conns[name].play(t, []string{"HELLO 3"}, "hello")
		conns[name].got.Reset()
	}
	for i, line := range strings.Split(strings.TrimSpace(scene), "\n") {
		name, text, _ := strings.Cut(strings.TrimSpace(line), ": ")
		conns[name].play(t, strings.Split(names.Replace(text), "; "), fmt.Sprint("line", i))
	}
	all := map[string]string{}
	for name, c := range conns {
		if !c.gone {
			c.play(t, nil, "last")
		}
		text := hello.ReplaceAllString(c.got.String(), "")
		for other, o := range conns {
			text = strings.ReplaceAll(text, ":"+o.id+"\r\n", ":$"+other+"\r\n")
		}
		all[name] = text
	}
	for _, c := range conns {
		c.conn.Close()
	}
	return all
}

// TestTrackingAgainstRedis compares every byte that the connections of each scene receive, on one loop and on several.
func TestTrackingAgainstRedis(t *testing.T) {
	oracle := oracletest.Start(t, "--enable-debug-command", "yes")
	real := oracle.Do("CONFIG", "GET", "unixsocket").Elems[1].Text
	for range 100 { // so that IDs have three digits on both sides, and are no values that commands reply
		dialWire(t, real).conn.Close()
	}
	ours := map[int]*servertest.Server{}
	for _, loops := range []int{1, 3} {
		ours[loops] = servertest.Start(t, loops)
		for ours[loops].NewClientID() < 100 {
		}
	}
	for name, scene := range trackingScenes {
		oracle.Do("FLUSHALL")
		want := playScene(t, real, scene)
		for loops, ts := range ours {
			ts.Dial().Do("FLUSHALL")
			got := playScene(t, ts.Socket, scene)
			for conn := range want {
				if got[conn] != want[conn] {
					t.Errorf("%s, %d loops: %s receives\n%q\nwant\n%q", name, loops, conn, got[conn], want[conn])
				}
			}
		}
	}
}
