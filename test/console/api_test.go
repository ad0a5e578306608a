package console

import (
	"bufio"
	"context"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// Connection state must not leak from one request to the next, and commands without a reply must not hang.
func TestConnections(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	v := login(t, start(t, s.Addr), "", "")
	for _, step := range []struct {
		body, want string
		status     int
	}{
		{`{"db":3,"commands":[["SET","k","three"]]}`, `{"replies":[{"status":"OK"}]}`, 200},
		{`{"commands":[["GET","k"]]}`, `{"replies":[null]}`, 200},
		{`{"commands":[["SELECT","3"],["MULTI"]]}`, `{"replies":[{"status":"OK"},{"status":"OK"}]}`, 200},
		{`{"commands":[["GET","k"]]}`, `{"replies":[null]}`, 200},
		{`{"commands":[["CLIENT","TRACKING","ON"],["GET","k"]]}`, `{"replies":[{"status":"OK"},null]}`, 200},
		{`{"commands":[["SET","k","zero"],["GET","k"]]}`, `{"replies":[{"status":"OK"},"zero"]}`, 200},
		{`{"commands":[["monitor"]]}`, "no single reply", 400},
		{`{"commands":[["client","reply","off"]]}`, "no single reply", 400},
		{`{"commands":[["GET"]]}`, `{"replies":[{"error":"ERR wrong number of arguments for 'get' command"}]}`, 200},
		{`{"commands":[["ECHO",{"bytes":""}]]}`, `{"replies":[""]}`, 200},
		{`{"commands":[["ECHO",{"text":""}]]}`, "invalid command argument", 400},
		{`{"commands":`, "malformed request", 400},
		{`{"db":99,"commands":[["GET","k"]]}`, "out of range", 502},
	} {
		status, response := v.send("api/command", step.body)
		if status != step.status || !strings.Contains(response, step.want) {
			t.Errorf("%s: %d %s, want %d %s", step.body, status, response, step.status, step.want)
		}
	}

	// Canceling a request that is blocked in a command frees its connection.
	ctx, leave := context.WithCancel(t.Context())
	for range 20 {
		go func() {
			r, err := http.DefaultClient.Do(v.request(ctx, "api/command", `{"commands":[["BLPOP","queue","0"]]}`))
			if err == nil {
				r.Body.Close()
			}
		}()
	}
	oracle.Eventually(t, "that clients are blocked", func() bool { return c.Info(t, "blocked_clients") == "8" })
	leave()
	oracle.Eventually(t, "that no client is blocked", func() bool { return c.Info(t, "blocked_clients") == "0" })
	if status, response := v.send("api/command", `{"commands":[["GET","k"]]}`); status != http.StatusOK {
		t.Errorf("after them: %d %s", status, response)
	}
}

func TestStream(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	v := login(t, start(t, s.Addr), "", "")
	r, err := http.DefaultClient.Do(v.request(t.Context(), "api/stream", `{"command":["SUBSCRIBE","news"]}`))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	lines := bufio.NewScanner(r.Body)
	next := func(want string) {
		t.Helper()
		for lines.Scan() && lines.Text() == "" {
		}
		if got := lines.Text(); got != want {
			t.Fatalf("%s, want %s", got, want)
		}
	}
	next(`{"push":["subscribe","news",1]}`)
	c.Must(t, "PUBLISH", "news", "it rains")
	next(`{"push":["message","news","it rains"]}`)
	v.send("api/logout", "{}")
	if lines.Scan() {
		t.Errorf("after the logout: %s", lines.Text())
	}
	oracle.Eventually(t, "that nobody is subscribed", func() bool {
		return len(c.Must(t, "PUBSUB", "CHANNELS").Elems) == 0
	})
}

// Keys of a cluster are reachable from whichever node the console was started with.
func TestCluster(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	v := login(t, start(t, nodes[0].Addr), "", "")
	const body = `{"commands":[["SET","a","1"],["SET","b","2"],["GET","a"],["GET","b"]]}`
	if _, response := v.send("api/command", body); response != `{"replies":[{"status":"OK"},{"status":"OK"},"1","2"]}` {
		t.Error(response)
	}
	for _, s := range nodes {
		s.Client(t).Must(t, "ACL", "SETUSER", "reader", "on", ">pass", "~*", "+@read")
	}
	reader := login(t, v.address, "reader", "pass")
	if _, response := reader.send("api/command", `{"commands":[["GET","a"],["GET","b"]]}`); response != `{"replies":["1","2"]}` {
		t.Errorf("a read-only user gets %s", response)
	}
	_, response := v.send("api/line", `{"id":"1","line":"MGET a"}`)
	_, more := v.send("api/line", `{"id":"1","line":"MGET b"}`)
	response += more
	if strings.Contains(response, "MOVED") || strings.Count(response, "Redirected to "+nodes[1].Addr) != 1 ||
		!strings.Contains(response, `1) \"2\"`) {
		t.Errorf("a command line replies %s", response)
	}
}

// During a slot migration, the console finds keys on both the source and the target node.
func TestMovingSlot(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	from, to := nodes[0].Client(t), nodes[1].Client(t) // from owns the slot of b
	from.Must(t, "MSET", "b", "1", "{b}stays", "2")
	slot := string(from.Must(t, "CLUSTER", "KEYSLOT", "b").Text)
	fromID, toID := string(from.Must(t, "CLUSTER", "MYID").Text), string(to.Must(t, "CLUSTER", "MYID").Text)
	to.Must(t, "CLUSTER", "SETSLOT", slot, "IMPORTING", fromID)
	from.Must(t, "CLUSTER", "SETSLOT", slot, "MIGRATING", toID)
	host, port, _ := strings.Cut(nodes[1].Addr, ":")
	from.Must(t, "MIGRATE", host, port, "b", "0", "5000")
	for i, s := range nodes {
		v := login(t, start(t, s.Addr), "", "")
		value := strconv.Itoa(i + 1)
		for _, step := range []struct{ path, body, want string }{
			{"api/command", `{"commands":[["GET","b"],["GET","{b}stays"],["GET","a"]]}`, `{"replies":["` + value + `","2",null]}`},
			{"api/command", `{"commands":[["INCR","b"]],"if":{"key":"b","seen":[{"command":["GET","b"],"reply":["` + value +
				`"]}]}}`, `{"replies":[` + strconv.Itoa(i+2) + `]}`},
			{"api/line", `{"id":"1","line":"STRLEN b"}`, `(integer) 1`},
			{"api/line", `{"id":"1","line":"GET {b}stays"}`, `\"2\"`},
		} {
			if _, response := v.send(step.path, step.body); !strings.Contains(response, step.want) {
				t.Errorf("at node %d, %s: %s, want %s", i, step.body, response, step.want)
			}
		}
	}
}
