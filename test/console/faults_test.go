package console

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// proxy starts a proxy for s and returns its address. answer returns the reply to a command. server is the connection
// that belongs to the client's.
func proxy(t *testing.T, s *oracle.Server, answer func(server *oracle.Client, words []string) ([]byte, error)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	relay := func(client *oracle.Client) {
		defer client.Close()
		server, err := s.Dial()
		if err != nil {
			return
		}
		defer server.Close()
		client.Timeout = time.Hour // the connection may be idle
		for {
			request, err := client.Read()
			if err != nil {
				return
			}
			var words []string
			for _, word := range request.Elems {
				words = append(words, string(word.Text))
			}
			if reply, err := answer(server, words); err != nil || client.Write(reply) != nil {
				return
			}
		}
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go relay(oracle.NewClient(conn))
		}
	}()
	return l.Addr().String()
}

// faults makes one command fail. It ignores the console's own handshakes and checks of permissions.
type faults struct {
	mu      sync.Mutex
	name    string // of the command that fails
	failure string
	counts  map[string]int // of the commands since the last call of set
	inMulti map[*oracle.Client]bool
}

func serveFaults(t *testing.T, s *oracle.Server) (f *faults, address string) {
	t.Helper()
	f = &faults{counts: map[string]int{}, inMulti: map[*oracle.Client]bool{}}
	return f, start(t, proxy(t, s, func(server *oracle.Client, words []string) ([]byte, error) {
		if failure := f.failureOf(server, words); failure != "" {
			return []byte("-" + failure + "\r\n"), nil
		}
		reply, err := server.Do(words...)
		return reply.Raw, err
	}))
}

func (f *faults) failureOf(server *oracle.Client, words []string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	name := words[0]
	if slices.Contains(strings.Fields("ACL CLIENT CLUSTER CONFIG LATENCY PUBSUB SLOWLOG XINFO"), name) {
		name += " " + words[1]
	}
	switch name {
	case "MULTI", "DISCARD", "EXEC":
		f.inMulti[server] = name == "MULTI"
	case "HELLO", "PING", "CLIENT SETINFO", "CLIENT SETNAME":
	default:
		if !f.inMulti[server] {
			f.counts[name]++
			if name == f.name {
				return f.failure
			}
		}
	}
	return ""
}

func (f *faults) set(name, failure string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.name, f.failure = name, failure
	clear(f.counts)
}

func (f *faults) seen() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(maps.Keys(f.counts))
}

// awaitNone waits until no panel is in one of the states.
func (p *page) awaitNone(states ...string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`![...document.querySelectorAll('.status')].some((el) => %q.includes(el.dataset.state))`,
		strings.Join(states, " ")), "")
}

// shownAsData is JavaScript that returns the lines of the page that betray a mishandled failure: the injected error
// outside the places for errors, another error in those places, or a missing value.
const shownAsData = `(() => {
	const places = '.status:is([data-state=failed], [data-state=stale]), .error, .notice';
	const reports = [...document.querySelectorAll(places)].map((el) => el.innerText).filter(Boolean);
	const values = [...document.querySelectorAll('input, textarea')].map((el) => el.value);
	const all = [document.body.innerText, ...values].join('\n');
	const rest = reports.reduce((text, report) => text.replace(report, ''), all);
	return [
		...rest.split('\n').filter((line) => /injected|undefined|NaN|\[object/.test(line)),
		...reports.filter((report) => !report.includes('injected')),
	].join('\n');
})()`

// Every view is opened while each of its commands fails in turn, for a while or for good, and then recovers.
func TestFailingCommands(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{
		"--latency-monitor-threshold", "1", "--maxmemory-policy", "allkeys-lfu", "--save", "",
	}})
	c := s.Client(t)
	fillShop(t, c)
	c.Must(t, "PFADD", "visitors", "ada")
	c.Must(t, "PFCOUNT", "visitors") // the first call counts as a change
	c.Must(t, "DEBUG", "SLEEP", "0.01")
	s.Client(t).Must(t, "SUBSCRIBE", "news")
	changes := c.Info(t, "rdb_changes_since_last_save")
	f, address := serveFaults(t, s)
	p := visit(t, address+"#/keys/stream")
	p.click("billing") // the group stays open
	tried := map[string]bool{}
	for _, view := range [][2]string{
		{"overview", "Uptime"}, {"topology", "online"}, {"keys", "shop:"}, {"keys/string", "long description"},
		{"keys/visitors", "distinct"}, {"keys/hash", "40 fields"}, {"keys/list", "40 elements"},
		{"keys/set", "40 members"}, {"keys/zset", "40 members"}, {"keys/array", "40 values"},
		{"keys/vectors", "40 elements"}, {"keys/series", "40 samples\n"}, {"keys/json", "jacket"},
		{"keys/bloom", "Fill level"}, {"keys/cuckoo", "Bucket size"}, {"keys/sketch", "Overestimate"},
		{"keys/topk", "Estimated count"}, {"keys/digest", "Median"}, {"keys/stream", "20 messages"},
		{"search/products", "model 1"}, {"memory", "all measured"}, {"messages", "news"}, {"cli", "Press Tab"},
		{"slowlog", "Threshold"}, {"latency", "Threshold"}, {"clients", "CLIENT LIST"},
		{"config", maxmemoryDescription}, {"users", "billing-service"},
	} {
		f.set("", "")
		p.goTo(view[0])
		p.sees(view[1])
		p.awaitNone("loading", "failed", "stale")
		section, _, _ := strings.Cut(view[0], "/")
		for _, name := range f.seen() {
			if !tried[section+name] {
				tried[section+name] = true
				p.openFailing(f, view[0], name, "NOPERM injected")
				p.openFailing(f, view[0], name, "LOADING injected")
				f.set("", "")
				p.inModule("refresh.js", "m.refreshNow()") // instead of waiting for the next attempt
				p.sees(view[1])
				p.awaitNone("loading", "failed", "stale")
			}
		}
	}
	if now := c.Info(t, "rdb_changes_since_last_save"); now != changes {
		t.Errorf("the number of changes went from %s to %s", changes, now)
	}
	t.Logf("%d pairs of view and command", len(tried))
}

// openFailing opens a view while a command fails, and checks what it shows.
func (p *page) openFailing(f *faults, view, name, failure string) {
	p.t.Helper()
	f.set(name, failure)
	p.goTo(view)
	p.awaitNone("loading")
	if wrong := p.eval(shownAsData); wrong != "" {
		p.t.Errorf("%s, while %s fails with %s, shows:\n%s", view, name, failure, wrong)
	}
}

// A string that the user may not read is not offered for editing.
func TestRefusalIsNoValue(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "greeting", "hello")
	c.Must(t, "ACL", "SETUSER", "default", "-getrange")
	p := open(t, s, "#/keys/greeting")
	p.sees("NOPERM")
	if p.eval(`String(document.querySelector('textarea'))`) != "null" {
		t.Errorf("there is an editor:\n%s", p.text())
	}
}

// Without any help, the panels recover from a failure and follow their key.
func TestPanelsRecover(t *testing.T) {
	t.Parallel()
	s := serveOurs(t)
	c := s.Client(t)
	f, address := serveFaults(t, s)
	p := visit(t, address+"#/keys/doc")
	p.sees("This key does not exist.")
	c.Must(t, "JSON.SET", "doc", "$", `{"stock":10}`)
	p.sees("stock: 10")
	c.Must(t, "JSON.NUMINCRBY", "doc", "$.stock", "-3")
	p.sees("stock: 7")

	f.set("TYPE", "LOADING injected")
	p.sees("Not updated since")
	p.click("Refresh")
	p.sees("Loading failed: LOADING injected")
	f.set("MEMORY", "BUSY injected")
	p.click("Memory")
	p.sees("Loading failed: BUSY injected")
	p.lacks("measured")
	f.set("", "")
	p.sees("1 key, all measured.")
}

// A long search in a hash shows its progress instead of the old rows.
func TestSearchProgress(t *testing.T) {
	t.Parallel()
	s := serve(t)
	s.Client(t).Must(t, "EVAL", `for i = 1, 5000 do redis.call('HSET', 'h', 'field' .. i, 'old row') end`, "0")
	p := open(t, s, "#/keys/h")
	p.sees("old row")
	p.eval(`fetch = ((fetch, n) => async (url, request) => {
		await (request.body.includes('*needle*') && n++ === 2 && new Promise((resolve) => (window.release = resolve)));
		return fetch(url, request);
	})(fetch, 0); ''`)
	p.fill(".value input[type=search]", "needle\r")
	p.sees("Searching: 0 fields after 2 steps")
	p.lacks("old row")
	p.eval(`release(); ''`)
	p.sees("No entries.")
}

// A subscription that is killed says why, and is renewed.
func TestKilledSubscription(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	p := open(t, s, "#/messages")
	p.click("Listen")
	holds(t, c, "1", "CLIENT", "KILL", "TYPE", "pubsub")
	p.sees("may be missing: The connection to the server was closed")
	holds(t, c, "1", "PUBLISH", "news", "back again")
	p.sees("back again")
}
