package console

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

const keyIsGone = "The key was deleted or has a new type, so nothing was changed."

type point struct{ x, y float64 }

// buttonNamed returns JavaScript that finds a button by its label's beginning, in the top dialog or else the view.
func buttonNamed(label string) string {
	return fmt.Sprintf(`[...([...document.querySelectorAll('dialog[open]')].at(-1) ?? document.querySelector('main'))
		.querySelectorAll('button:enabled:not(th *, [aria-disabled])')]
		.find((el) => el.checkVisibility() && (el.ariaLabel ?? (el.title || el.textContent)).startsWith(%q))`, label)
}

func (p *page) mouse(event input.DispatchMouseEventParams) {
	p.t.Helper()
	if _, err := chromedp.Call(p.ctx, input.DispatchMouseEvent, event); err != nil {
		p.t.Fatal(err)
	}
}

// pointAt moves the mouse to a button.
func (p *page) pointAt(label string) (at point) {
	p.t.Helper()
	p.mouse(input.DispatchMouseEventParams{Type: "mouseMoved", X: 1, Y: 1})
	p.await(buttonNamed(label), `el.scrollIntoView({ block: 'center' }); window.box = el.getBoundingClientRect()`)
	center := p.eval(`[box.x + box.width / 2, box.y + box.height / 2].join(' ')`)
	if _, err := fmt.Sscan(center, &at.x, &at.y); err != nil {
		p.t.Fatal(err)
	}
	p.mouse(input.DispatchMouseEventParams{Type: "mouseMoved", X: at.x, Y: at.y})
	return at
}

// clickAt sends the nth click of a series.
func (p *page) clickAt(at point, n int64) {
	p.t.Helper()
	p.mouse(input.DispatchMouseEventParams{Type: "mousePressed", X: at.x, Y: at.y, Button: "left", ClickCount: n})
	p.mouse(input.DispatchMouseEventParams{Type: "mouseReleased", X: at.x, Y: at.y, Button: "left", ClickCount: n})
}

// connector is a server or a node of a group.
type connector interface {
	Client(testing.TB) *oracle.Client
}

// calls returns how often a server has run a command.
func calls(t *testing.T, s connector, command string) int {
	t.Helper()
	var stats []byte
	oracle.Eventually(t, "the statistics", func() bool { // a node that hands over disconnects its clients
		c := s.Client(t)
		defer c.Close()
		reply, err := c.Do("INFO", "commandstats")
		stats = reply.Text
		return err == nil
	})
	match := regexp.MustCompile(`(?i)cmdstat_` + regexp.QuoteMeta(command) + `:calls=(\d+)`).FindSubmatch(stats)
	if match == nil {
		return 0
	}
	n, _ := strconv.Atoi(string(match[1]))
	return n
}

// writeOnce goes through steps, separated by " > ", and checks that the server runs a command once. A step is the label
// of a button, which is clicked twice, or "selector = text" for a field. The last button gets a third click after
// the page has shown the result, when another one may be in its place.
func (p *page) writeOnce(s connector, command, steps string) {
	p.t.Helper()
	p.await(visible(".view"), "") // the login has tested the RAFT commands by running them
	before := calls(p.t, s, command)
	var at point
	for step := range strings.SplitSeq(steps, " > ") {
		p.awaitNone("loading")
		// An action may read before it opens its dialog, and the page may have a button with the same label.
		p.await(`document.querySelector('dialog[open]') || !document.querySelector('[aria-disabled]')`, "")
		switch selector, text, isField := strings.Cut(step, " = "); {
		case strings.Contains(selector, "select"):
			p.choose(selector, text)
		case isField:
			p.paste(selector, text)
		default:
			at = p.pointAt(step)
			p.clickAt(at, 1)
			p.clickAt(at, 2)
		}
	}
	oracle.Eventually(p.t, command+" after "+steps, func() bool { return calls(p.t, s, command) > before })
	const isIdle = `!document.querySelector('[aria-disabled], dialog')`
	p.await(isIdle, "")
	p.clickAt(at, 3)
	p.await(isIdle, "")
	if n := calls(p.t, s, command) - before; n != 1 {
		p.t.Errorf("%s: %s ran %d times", steps, command, n)
	}
	if wrong := p.eval(`document.querySelector('.notice.bad')?.textContent ?? ''`); wrong != "" {
		p.t.Fatalf("%s: %s", steps, wrong)
	}
}

// writes lists the buttons that write on a single server: the view, the command, and the steps for writeOnce.
var writes = [][3]string{
	{"keys", "set", "New key > dialog input = new > Next > dialog textarea = v > Create"},
	{"keys/new", "set", "textarea = edited > Save"},
	{"keys/new", "pexpire", "Time to live > dialog input = 5000 > Set"},
	{"keys/new", "setbit", "select[name=as] = Bits > bit 0"},
	{"keys/new", "setrange", "select[name=as] = Bytes > Change bytes > [name=data] = 41 > Save"},
	{"keys/new", "renamenx", "Rename > dialog input = newer > Rename"},
	{"keys/newer", "del", "Delete > Delete"},
	{"keys/visitors", "pfadd", "Add element > dialog input = bob > Add"},
	{"keys/visitors", "pfmerge", "Merge > dialog input = visitors > Add"},
	{"keys/hash", "hset", "Add field > dialog input = f > Save"},
	{"keys/hash", "hsetex", "Edit > dialog textarea = v > Save"},
	{"keys/hash", "hexpire", "Expire > dialog input = 5000 > Set"},
	{"keys/hash", "hdel", "Delete customer > Delete"},
	{"keys/list", "lpushx", "Add at the head > Add"},
	{"keys/list", "rpushx", "Add at the tail > dialog textarea = v > Add"},
	{"keys/list", "lset", "Edit 1 > dialog textarea = w > Save"},
	{"keys/list", "lrem", "Delete 2 > Delete"},
	{"keys/set", "sadd", "Add member > dialog textarea = v > Add"},
	{"keys/set", "srem", "Delete v > Delete"},
	{"keys/zset", "zadd", "Add member > dialog textarea = v > Save"},
	{"keys/zset", "zadd", "Edit v > dialog input = 7 > Save"},
	{"keys/zset", "zrem", "Delete v > Delete"},
	{"keys/array", "arinsert", "Add value > Save"},
	{"keys/array", "arset", "Edit 1 > dialog textarea = v > Save"},
	{"keys/array", "ardel", "Delete 1 > Delete"},
	{"keys/vectors", "vadd", "Add element > dialog textarea = v > [name=vector] = 1 2 3 > Add"},
	{"keys/vectors", "vsetattr", "Edit v > dialog textarea = {} > Save"},
	{"keys/vectors", "vrem", "Delete v > Delete"},
	{"keys/series", "ts.add", "Add sample > [name=value] = 1 > Add"},
	{"keys/json", "json.set", "Change name > dialog input = 1 > Save"},
	{"keys/json", "json.set", "Set path > dialog input = $.n > dialog textarea = 1 > Save"},
	{"keys/json", "json.del", "Delete path > dialog input = $.n > Save"},
	{"keys/bloom", "bf.insert", "[name=item] = v > Add"},
	{"keys/cuckoo", "cf.insert", "[name=item] = v > Add"},
	{"keys/cuckoo", "cf.del", "[name=item] = v > Remove"},
	{"keys/sketch", "cms.incrby", "[name=item] = v > Add"},
	{"keys/topk", "topk.add", "[name=item] = v > Add"},
	{"keys/digest", "tdigest.add", "[name=item] = 1 > Add"},
	{"keys/stream", "xack", "billing > Acknowledge"},
	{"keys/stream", "xclaim", "Reassign > dialog input = other > Reassign"},
	{"keys/stream", "xgroup|delconsumer", "Delete other > Delete"},
	{"keys/stream", "xgroup|destroy", "Delete billing > Delete"},
	{"keys/stream", "xgroup|create", "Add group > dialog input = g > Create"},
	{"keys/stream", "xadd", "Add entry > [name=name1] = f > Add"},
	{"keys/stream", "xdel", "Delete 1 > Delete"},
	{"keys", "unlink", "Bulk actions > [name=keys] = string > Count > Delete 1 key > Delete"},
	{"search", "ft.create", "New index > [name=name] = more > [name=prefix] = hash > Next > Create"},
	{"search/more", "ft.dropindex", "Delete index > Delete"},
	{"messages", "publish", "[name=channel] = news > Publish"},
	{"memory", "hotkeys|start", "Sample"},
	{"slowlog", "slowlog|reset", "Reset > Reset"},
	{"slowlog", "config|set", "Change threshold > Change"},
	{"latency", "latency|reset", "Reset > Reset"},
	{"latency", "config|set", "Change threshold > Change"},
	{"clients", "client|kill", "Disconnect billing > Disconnect"},
	{"config", "config|set", "Change timeout > dialog input = 7000 > Change"},
	{"config", "config|rewrite", "Save to file > Save"},
	{"users", "acl|setuser", "New user > [name=user] = ada > select[name=login] = none > Create"},
	{"users", "acl|setuser", "Edit ada > Apply"},
	{"users", "config|rewrite", "Save to file > Save"},
	{"users", "acl|deluser", "Delete ada > Delete"},
}

// A double click on a button that writes sends one command.
func TestDoubleClicks(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, ConfigFile: "latency-monitor-threshold 1\n"})
	c := s.Client(t)
	fillShop(t, c)
	c.Must(t, "PFADD", "visitors", "ada")
	c.Must(t, "DEBUG", "SLEEP", "0.01")
	s.Client(t).Must(t, "CLIENT", "SETNAME", "billing")
	p := open(t, s, "#/keys")
	p.sees("shop:")
	for _, write := range writes {
		p.goTo(write[0])
		p.writeOnce(s, write[1], write[2])
	}

	file := filepath.Join(t.TempDir(), "keys.redis")
	if err := os.WriteFile(file, []byte(login(t, start(t, s.Addr), "", "").export("list")), 0o600); err != nil {
		t.Fatal(err)
	}
	p.goTo("keys")
	p.click("Bulk actions")
	p.do("choose a file", chromedp.SetUploadFiles("input[type=file]", []string{file}))
	p.press("[name=replace]")
	p.writeOnce(s, "restore", "Import")
}

func TestDoubleClicksInTopologies(t *testing.T) {
	t.Parallel()
	t.Run("replication", func(t *testing.T) {
		master := startMaster(t)
		replica := startReplica(t, master)
		master.Client(t).Must(t, "ACL", "SETUSER", "ada")
		p := open(t, master, "#/users")
		p.writeOnce(replica, "acl|setuser", "Copy ada > Copy")
		p.goTo("topology")
		p.writeOnce(master, "failover", "Fail over > Fail over")
		p.sees("Done: ")
		p.writeOnce(master, "replicaof", "Change master > Apply")
	})
	t.Run("group", func(t *testing.T) {
		g, leader := startGroup(t)
		added := g.Prepare(t)
		p := visit(t, start(t, leader.Addr)+"#/topology")
		p.writeOnce(leader, "raft|add", "Add a node > dialog input = "+added.Entry+" > Add")
		p.sees("not connected")
		p.writeOnce(leader, "raft|remove", "Remove a node > Remove")
		p.goTo("topology")
		p.writeOnce(leader, "raft|transfer", "Transfer leadership > Transfer")
	})
	t.Run("Sentinel", func(t *testing.T) {
		master := startMaster(t)
		startReplica(t, master)
		p, _ := visitSentinels(t, master)
		p.writeOnce(master, "failover", "Fail over > Fail over")
	})
	t.Run("cluster", func(t *testing.T) {
		nodes, added := cluster(t, 3), clusterNode(t)
		p := open(t, nodes[0], "#/topology")
		p.writeOnce(added, "cluster|meet", "Add a node > dialog input = "+added.Addr+" > dialog select = "+
			nodeID(t, nodes[1])+" > Review plan > Apply")
		p.acceptPlans()
		p.sees("up to date")
		p.writeOnce(added, "cluster|failover", "Fail over > Fail over")
		p.sees("is the master.")
		p.goTo("topology")
		p.sees("up to date")
		p.writeOnce(nodes[0], "cluster|forget", "Remove a node > dialog select = "+nodes[1].Addr+" > Review plan > Apply")
	})
}

// The second half of a double click on a dialog's button selects no text behind it, which would pause the updates.
func TestDoubleClickSelectsNothing(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t), "#/slowlog")
	p.click("Reset")
	p.eval(`Object.defineProperty(Event.prototype, 'timeStamp', { value: performance.now() + 1e6 }); ''`)
	at := p.pointAt("Reset")
	p.clickAt(at, 1)
	p.sees("The entries were deleted.")
	p.eval(`document.body.insertAdjacentHTML('beforeend', '<p id=behind>' + 'word'.repeat(400));
		behind.style.cssText = 'position: fixed; inset: 0; margin: 0; font-size: 90px; word-break: break-all'; ''`)
	p.clickAt(at, 2)
	if selected := p.eval(`String(getSelection())`); selected != "" {
		t.Errorf("%.20q is selected", selected)
	}
}

// A click does not go to a row that has just taken the place of the one at which the user has aimed.
func TestMovedRow(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	fillJobs(t, c)
	p := open(t, s, "#/keys/jobs")
	p.click("workers")
	p.awaitNone("loading")
	at := p.pointAt("Acknowledge 1-0")
	// However slow the machine is, the page sees the click at the time of the move.
	p.eval(`Object.defineProperty(Event.prototype, 'timeStamp', { value: performance.now() }); ''`)
	c.Must(t, "XACK", "jobs", "workers", "1-0")
	p.sees("2 messages")
	p.clickAt(at, 1)
	p.sees("the click was ignored")
	if n := calls(t, s, "xack"); n != 1 {
		t.Errorf("XACK ran %d times", n)
	}
}

// fillJobs writes a stream with three pending entries.
func fillJobs(t *testing.T, c *oracle.Client) {
	t.Helper()
	for i := 1; i <= 3; i++ {
		c.Must(t, "XADD", "jobs", fmt.Sprint(i, "-0"), "task", fmt.Sprint("invoice ", i))
	}
	c.Must(t, "XGROUP", "CREATE", "jobs", "workers", "0")
	c.Must(t, "XREADGROUP", "GROUP", "workers", "ann", "STREAMS", "jobs", ">")
}

// An edit of one JSON value keeps what another client has changed elsewhere, in a document and in a string.
func TestJSONEditKeepsOtherChanges(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	const name = `"a \"b\".\\[c]\n'é"`
	value := func(text string, stock int) string { return fmt.Sprintf(`{%s:%q,"stock":%d}`, name, text, stock) }
	c.Must(t, "JSON.SET", "doc", "$", value("Tent", 10))
	c.Must(t, "SET", "text", value("Tent", 10))
	p := s.open(t, "#/keys/doc")
	p.click(`"Tent"`)
	c.Must(t, "JSON.NUMINCRBY", "doc", "$.stock", "-3")
	p.fill("dialog input", "\"Tarp\"\r")
	holds(t, c, value("Tarp", 7), "JSON.GET", "doc")

	p.goTo("keys/text")
	p.choose("select[name=as]", "JSON")
	p.click(`"Tent"`)
	c.Must(t, "SET", "text", value("Tent", 7))
	p.fill("dialog input", "\"Tarp\"\r")
	holds(t, c, value("Tarp", 7), "GET", "text")
}

// An edit does not go to the element of an array that has moved into the place of the edited one.
func TestJSONEditOfMovedElement(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	const rest = `[{"n":"y","q":1}]`
	c.Must(t, "JSON.SET", "doc", "$", `[{"n":"x","q":1},{"n":"y","q":1}]`)
	c.Must(t, "SET", "text", `[{"n":"x","q":1},{"n":"y","q":1}]`)
	p := s.open(t, "#/keys/doc")
	edit := func(meanwhile ...string) {
		p.press("details.json details summary")
		p.press(`[aria-label="Change q: 1"]`)
		c.Must(t, meanwhile...)
		p.fill("dialog input", "99\r")
	}
	edit("JSON.ARRPOP", "doc", "$", "0")
	p.sees("The value has changed")
	holds(t, c, rest, "JSON.GET", "doc")

	p.goTo("keys/text")
	p.choose("select[name=as]", "JSON")
	edit("SET", "text", rest)
	p.sees("Another client has changed")
	holds(t, c, rest, "GET", "text")
}

func TestEditOfMovedListElement(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "RPUSH", "queue", "a", "b")
	p := open(t, s, "#/keys/queue")
	p.press(`[aria-label="Edit 1"]`)
	p.fill("dialog textarea", "B")
	c.Must(t, "LPUSH", "queue", "z")
	p.press("dialog button.primary")
	p.sees("Another element has this index now")
	oracle.Want(t, c, "z a b", "LRANGE", "queue", "0", "-1")
}

// Deleting a consumer or a group drops no message that the question has not counted.
func TestDeletingWhatHasReceivedAJob(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	fillJobs(t, c)
	c.Must(t, "XGROUP", "CREATECONSUMER", "jobs", "workers", "bob")
	p := open(t, s, "#/keys/jobs")
	p.click("workers")
	for i, step := range [][2]string{{"bob", "0 pending messages"}, {"workers", "4 pending messages"}} {
		p.press(`[aria-label="Delete ` + step[0] + `"]`)
		p.sees(step[1])
		id := fmt.Sprint(4+i, "-0")
		c.Must(t, "XADD", "jobs", id, "task", "new")
		c.Must(t, "XREADGROUP", "GROUP", "workers", "bob", "STREAMS", "jobs", ">")
		p.press("dialog button.danger")
		p.sees("The message " + id + " is pending.")
		p.click("Cancel")
	}
	oracle.WantPart(t, c, "5 1-0 5-0", "XPENDING", "jobs", "workers")
}

// No dialog recreates a key that is deleted while it is open.
func TestNothingIsRecreated(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	p := s.open(t, "#/keys")
	p.sees("0 keys")
	for _, test := range []struct{ create, button, field, text string }{
		{"HSET k f v", "Add field", "input", "g"},
		{"HSET k f v", "Edit", "textarea", "w"},
		{"RPUSH k v", "Add at the tail", "textarea", "w"},
		{"SADD k v", "Add member", "textarea", "w"},
		{"ZADD k 1 v", "Add member", "textarea", "w"},
		{"XADD k * f v", "Add entry", "input", "g"},
		{"ARSET k 1 v", "Add value", "textarea", "w"},
		{"PFADD k v", "Add element", "input", "w"},
		{"VADD k VALUES 2 1 2 v", "Add element", "[name=vector]", "1 3"},
		{"TS.ADD k 1 1", "Add sample", "[name=value]", "2"},
		{"JSON.SET k $ {}", "Set path", "textarea", "[]"},
	} {
		c.Must(t, strings.Fields(test.create)...)
		p.goTo("keys/k")
		p.click(test.button)
		p.paste("dialog "+test.field, test.text)
		c.Must(t, "DEL", "k")
		p.press("dialog .primary")
		p.await(visible("dialog .error"), "")
		p.lacks("Apply anyway")
		holds(t, c, "0", "EXISTS", "k")
	}
}

// The panel shows the key that the user has just created or renamed, with its unsaved text, whatever the search.
func TestSelectionFollowsUser(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	c.Must(t, "SET", "customer:42", "Ada")
	p := s.open(t, "#/keys")
	p.fill("input[type=search]", "customer:42\r")
	p.sees("Ada")
	selected := func(hash string) {
		t.Helper()
		p.await(fmt.Sprintf(`decodeURIComponent(location.hash) === %q`, hash), "")
		p.await(`document.querySelector('.names footer').innerText.startsWith('1 key')`, "")
		p.awaitNone("loading")
		p.lacks("Ada")
	}
	p.click("New key")
	p.fill("dialog input", "{c}:99999\r")
	p.fill("dialog textarea", "Grace")
	p.click("Create")
	selected("#/keys/{c}:99999")
	p.fill("textarea", "Linus")
	p.click("Rename")
	p.fill("dialog input", "{c}:7\r")
	selected("#/keys/{c}:7")
	p.click("Save")
	holds(t, c, "Linus", "GET", "{c}:7")
	p.click("Delete")
	p.press("dialog .danger")
	selected("#/keys")
}

// Ctrl+C also discards what was typed during SUBSCRIBE, and a switch of sites needs a confirmation.
func TestInterruptDiscardsLines(t *testing.T) {
	t.Parallel()
	s := serve(t)
	p := open(t, s, "#/cli")
	p.fill("#line", "SUBSCRIBE news\r")
	p.sees(`"subscribe"`)
	p.fill("#line", "SET k 1\r")
	p.click("Stop")
	p.sees("(not run) SET k 1")
	holds(t, s.Client(t), "0", "DBSIZE")
	p.fill("#line", "RAFT SWITCH a:1\r")
	p.sees("Run this command?")
}
