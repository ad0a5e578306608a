package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// showKey opens a key, and waits for a text of its value.
func (p *page) showKey(key, text string) {
	p.t.Helper()
	p.eval(`location.hash = '#/keys/` + key + `'; ''`)
	p.await(fmt.Sprintf(`document.querySelector('.value h2')?.textContent === %q`, key), "")
	p.sees(text)
}

// paste replaces the content of a field as pasting text does.
func (p *page) paste(selector, text string) {
	p.t.Helper()
	p.await(visible(selector), "el.focus(); el.value = ''")
	if _, err := chromedp.Call(p.ctx, input.InsertText, input.InsertTextParams{Text: text}); err != nil {
		p.t.Fatal(err)
	}
}

// Bulk Delete deletes the keys that it has counted for the pattern on the screen, and no others.
func TestBulkDeleteActsOnCountedKeys(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "MSET", "shop:new:1", "1", "shop:old:1", "1", "shop:old:2", "1", "workshop:1", "1")
	p := open(t, s, "#/keys")
	p.fill("input[type=search]", "shop:\r")
	p.click("Bulk actions")
	p.click("Count")
	p.sees(" keys match")
	if !strings.Contains(p.text(), "Delete 3 keys") {
		t.Errorf("the suggested pattern is not shop:*:\n%s", p.text())
	}
	p.fill("input[name=keys]", "shop:old:*")
	if strings.Contains(p.text(), "Delete ") {
		t.Fatalf("the keys of another pattern can be deleted:\n%s", p.text())
	}
	p.click("Count")
	p.click("Delete 2 keys")
	p.sees("The 2 keys counted in db 0 for shop:old:* will be deleted.")
	c.Must(t, "SET", "shop:old:3", "not counted")
	p.press("dialog .danger")
	p.sees("2 keys deleted.")
	holds(t, c, "3", "EXISTS", "shop:new:1", "shop:old:3", "workshop:1")
}

// A bulk delete goes on in its database when the user leaves, and says how far it got when it is stopped.
func TestBulkDeleteSurvivesNavigation(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c, other := s.Client(t), s.Client(t)
	other.Must(t, "SELECT", "1")
	other.Must(t, "DEBUG", "POPULATE", "5000")
	p := open(t, s, "#/keys")
	// The page's deletions wait until the test calls release.
	p.eval(`fetch = ((fetch) => async (url, request) => {
		await (request.body.includes('["UNLINK","key:') && held);
		return fetch(url, request);
	})(fetch); ''`)
	begin := func() {
		c.Must(t, "DEBUG", "POPULATE", "5000")
		p.click("Bulk actions")
		p.fill("input[name=keys]", "key:*\r")
		p.click("Delete 5,000 keys")
		p.eval(`held = new Promise((resolve) => (window.release = resolve)); ''`)
		p.press("dialog .danger")
		p.sees("Deleting 5,000 keys")
	}
	begin()
	p.press("dialog button")
	p.await(`!document.querySelector('dialog')`, "")
	p.eval(`release(); ''`)
	p.sees("Stopped.")
	left, _ := c.Must(t, "DBSIZE").Int()
	p.sees(p.eval(fmt.Sprintf(`(%d).toLocaleString('en')`, 5000-left)) + " of 5,000 keys deleted so far.")

	begin()
	p.eval(`location.hash = '#/1/keys/key:7'; ''`)
	p.sees("value:7")
	p.eval(`release(); ''`)
	p.sees("5,000 keys deleted.")
	holds(t, c, "0", "DBSIZE")
	holds(t, other, "5000", "DBSIZE")
}

// An edit in a JSON tree changes only that value, and one that was canceled is not written later.
func TestJSONEditChangesOneValue(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	const text = "{ \"2\": \"b\",\n\t\"1\" : \"a\", \"\\u00e9\": [ 1.10, {\"x\": \"\\/]\\\"\"} ], \"n\": 1 }"
	c.Must(t, "SET", "text", text)
	c.Must(t, "JSON.SET", "doc", "$", `{"2":"b","1":"a","n":1}`)
	p := s.open(t, "#/keys/text")
	p.choose("select[name=as]", "JSON")
	p.press(`[aria-label="Change n: 1"]`)
	p.fill("dialog input", "2\r")
	p.sees("Saved.")
	if got, want := string(c.Must(t, "GET", "text").Text), strings.Replace(text, ": 1 }", ": 2 }", 1); got != want {
		t.Errorf("%s, want %s", got, want)
	}

	p.showKey("doc", "{3 fields}")
	p.press(`[aria-label='Change 1: "a"']`)
	c.Must(t, "JSON.SET", "doc", `$["1"]`, "7")
	p.fill("dialog input", "\"canceled\"\r")
	p.sees("The value has changed")
	p.click("Cancel")
	p.sees(`"canceled"`)
	p.click("Cancel")
	c.Must(t, "JSON.SET", "doc", `$["1"]`, `"a"`)
	p.press(`[aria-label="Change n: 1"]`)
	p.fill("dialog input", "2, \"m\": 3\r")
	p.await(visible("dialog [role=alert]"), "")
	p.fill("dialog input", "2\r")
	holds(t, c, `{"2":"b","1":"a","n":2}`, "JSON.GET", "doc")

	p.sees("n: 2")
	p.click("Delete path")
	p.fill("dialog input", "$.*\r")
	p.sees("The path $.* matches 3 values")
}

// Pasted lines are separate commands. Those after a declined one do not run.
func TestPastedLines(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	p := open(t, s, "#/cli")
	p.paste("#line", fmt.Sprint("RPUSH l a b\r\nPEXPIREAT l ", farDeadline, "\nFLUSHALL\nRPUSH l c\n"))
	p.do("Enter", chromedp.KeyEvent("\r"))
	p.sees("(integer) 2")
	p.click("Cancel")
	p.sees("(not run) RPUSH l c")
	holds(t, c, "2", "LLEN", "l")
	holds(t, c, fmt.Sprint(farDeadline), "PEXPIRETIME", "l")
}

// The pasted lines after one that fails do not run, because they may depend on it.
func TestPastedLinesStopAtFailure(t *testing.T) {
	t.Parallel()
	s := serve(t)
	p := open(t, s, "#/cli")
	for i, lines := range []string{"SELECT 99", `SET text "two`, "CLIENT KILL TYPE normal SKIPME no\nMULTI"} {
		p.paste("#line", fmt.Sprint(lines, "\nSET k ", i))
		p.do("Enter", chromedp.KeyEvent("\r"))
		p.sees(fmt.Sprint("SET k ", i, "\n"))
		if !strings.Contains(p.text(), fmt.Sprint("(not run) SET k ", i)) {
			t.Errorf("the line after %q has run:\n%s", lines, p.text())
		}
	}
	holds(t, s.Client(t), "0", "DBSIZE")
}

// A count that may have missed keys offers no export and no deletion.
func TestBulkCountDuringSlotMove(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	from, to := nodes[0].Client(t), nodes[1].Client(t) // from owns the slot of b
	from.Must(t, "MSET", "b", "1", "{b}stays", "2")
	slot := string(from.Must(t, "CLUSTER", "KEYSLOT", "b").Text)
	to.Must(t, "CLUSTER", "SETSLOT", slot, "IMPORTING", string(from.Must(t, "CLUSTER", "MYID").Text))
	from.Must(t, "CLUSTER", "SETSLOT", slot, "MIGRATING", string(to.Must(t, "CLUSTER", "MYID").Text))
	p := open(t, nodes[0], "#/keys")
	p.countDuring(func() {
		host, port, _ := strings.Cut(nodes[1].Addr, ":")
		from.Must(t, "MIGRATE", host, port, "b", "0", "5000")
	})
	p.sees("Export 2 keys")
}

// A count must not span a change of leader, because a cursor belongs to one node.
func TestBulkCountDuringFailover(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	leader.Client(t).Must(t, "SET", "b", "1")
	p := visit(t, start(t, g.Others(leader)[0].Addr)+"#/keys")
	p.countDuring(func() {
		leader.Kill(t)
		g.AwaitLeader(t)
	})
	p.sees("Export 1 key")
}

// countDuring makes a change in the middle of a count, expects that count to be refused, and counts again.
func (p *page) countDuring(change func()) {
	p.t.Helper()
	p.click("Bulk actions")
	p.eval(`held = new Promise((resolve) => (window.release = resolve));
		fetch = ((fetch) => async (url, request) => {
			await (request.body.includes('"pattern":"*b*"') && (window.isHeld = held));
			return fetch(url, request);
		})(fetch); ''`)
	p.fill("input[name=keys]", "*b*\r")
	p.await("window.isHeld", "")
	change()
	p.eval(`release(); ''`)
	p.await(`/Count again|Export \d/.test(document.body.innerText)`, "")
	if !strings.Contains(p.text(), "Count again") {
		p.t.Errorf("the count is not refused:\n%s", p.text())
	}
	p.click("Count")
}

// Unsaved text outlasts a look at another format and a change of the time to live.
func TestUnsavedTextStays(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "k", "old")
	p := open(t, s, "#/keys/k")
	p.fill("textarea", "new")
	p.choose("[name=as]", "Bytes")
	p.sees("6f 6c 64")
	p.choose("[name=as]", "Text")
	p.click("Time to live")
	p.fill("[name=seconds]", "5000\r")
	p.sees("expires in")
	p.click("Save")
	p.sees("Saved.")
	if got := c.Must(t, "GET", "k").Text; string(got) != "new" {
		t.Errorf("%q was saved", got)
	}
}

// The names and values of a stream entry are written as they were entered.
func TestStreamEntryAsEntered(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	c.Must(t, "XADD", "log", "1-1", "a", "b")
	p := s.open(t, "#/keys/log")
	p.click("Add entry")
	p.fill("[name=name1]", " a=b ")
	p.paste("[name=value1]", " two\nlines=2 ")
	p.click("Another field")
	p.fill("[name=name2]", "empty")
	p.click("Another field")
	p.checkViewports("new-entry")
	p.press("dialog .primary")
	p.sees("2 entries")
	var got []string
	for _, part := range c.Must(t, "XREVRANGE", "log", "+", "-").Elems[0].Elems[1].Elems {
		got = append(got, string(part.Text))
	}
	if want := " a=b | two\nlines=2 |empty|"; strings.Join(got, "|") != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// The switch between text and escapes lets any bytes be entered, and never changes them.
func TestEscapes(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	c.Must(t, "SET", "text", "Привет\r\n  мир")
	c.Must(t, "SADD", "set", "a\x00b")
	p := s.open(t, "#/keys/text")
	p.sees("Привет\\x0d\n  мир")
	p.press(".value [name=escapes]")
	p.sees("cannot be edited as text")
	p.paste("textarea", `\x00\xff\x5cx41\u{200b}é`)
	p.click("Save")
	holds(t, c, "\x00\xff\\x41\u200bé", "GET", "text")

	p.showKey("set", `escapes a\x00b`)
	p.click("Add member")
	p.fill("dialog textarea", `\x00\xff`)
	p.press("dialog [name=escapes]")
	p.sees(`\x5cx00\x5cxff`)
	p.press("dialog .primary")
	holds(t, c, "1", "SISMEMBER", "set", `\x00\xff`)
	p.sees("2 members")
	p.click("Add member")
	p.press("dialog [name=escapes]")
	p.fill("dialog textarea", `\x00\xff`)
	p.checkViewports("escapes")
	p.press("dialog .primary")
	holds(t, c, "1", "SISMEMBER", "set", "\x00\xff")
	p.sees("3 members")
	if n := p.eval(`String(new Set([...document.querySelectorAll('td .long')].map((el) => el.innerText)).size)`); n != "3" {
		t.Errorf("3 members look like %s", n)
	}

	p.click("New key")
	p.press("dialog [name=escapes]")
	p.fill("dialog input", `\xfe\x0a`+"\r")
	p.fill("dialog textarea", "value")
	p.click("Create")
	holds(t, c, "value", "GET", "\xfe\n")
	p.await(`document.querySelector('.value textarea')`, "")
	p.click("Bulk actions")
	p.press(".value [name=escapes]")
	p.fill("input[name=keys]", `\xfe*`+"\r")
	p.sees("1 key matches")
}

// Elements that are too long for a table can be read and deleted, even if they begin alike.
func TestLongElements(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	long := strings.Repeat("é", 5000)
	c.Must(t, "HSET", "hash", long+"1", "a", long+"2", long, "short", "c")
	c.Must(t, "SADD", "set", long+"1", long+"2")
	c.Must(t, "ZADD", "zset", "2", long+"1", "1", long+"2")
	c.Must(t, "RPUSH", "list", long+"1", long+"2", "twice", "between", "twice")
	c.Must(t, "ARSET", "array", "0", long+"1", long+"2")
	p := s.open(t, "#/keys")
	p.showKey("hash", "3 fields")
	p.showKey("set", "2 members")
	remove := func(row string) {
		p.press(row + ` [aria-label^=Delete]`)
		p.press("dialog .danger")
	}
	p.press("tbody tr:last-child .open")
	p.await(visible("dialog pre"), "")
	member := p.eval(`document.querySelector('dialog pre').textContent`)
	holds(t, c, "1", "SISMEMBER", "set", member)
	p.click("Close")
	remove("tbody tr:last-child")
	holds(t, c, "0", "SISMEMBER", "set", member)
	holds(t, c, "1", "SCARD", "set")

	p.showKey("hash", "3 fields")
	remove("tr:has(td:nth-child(2) .open)")
	holds(t, c, "0", "HEXISTS", "hash", long+"2")
	holds(t, c, "2", "HLEN", "hash")
	p.showKey("zset", "2 members")
	remove("tbody tr:last-child")
	holds(t, c, "0", "ZCOUNT", "zset", "1", "1")
	holds(t, c, "1", "ZCARD", "zset")
	p.showKey("array", "2 values")
	remove("tbody tr:last-child")
	holds(t, c, "1", "ARCOUNT", "array")
	p.showKey("list", "5 elements")
	remove("tbody tr:nth-child(2)")
	p.sees("4 elements")
	remove("tbody tr:last-child")
	p.sees("3 elements")
	for i, want := range []string{long + "1", "twice", "between"} {
		holds(t, c, want, "LINDEX", "list", fmt.Sprint(i))
	}
}

// Consumer groups come before the entries, are kept up to date, and stay open.
func TestGroupsRefresh(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	for i := range 300 {
		c.Must(t, "XADD", "jobs", fmt.Sprint(i+1, "-0"), "n", "1")
	}
	c.Must(t, "XGROUP", "CREATE", "jobs", "workers", "0")
	c.Must(t, "XREADGROUP", "GROUP", "workers", "ann", "COUNT", "3", "STREAMS", "jobs", ">")
	p := s.open(t, "#/keys/jobs")
	p.sees("workers\t1\t3\t297")
	p.sees("200 of 300 entries")
	if p.eval(`String(document.querySelector('[aria-label=Groups]').getBoundingClientRect().bottom < innerHeight)`) != "true" {
		t.Error("the groups are out of sight")
	}
	p.click("workers")
	p.press(`[aria-label="Acknowledge 1-0"]`)
	p.sees("workers\t1\t2\t297")
	c.Must(t, "XREADGROUP", "GROUP", "workers", "bob", "COUNT", "7", "STREAMS", "jobs", ">")
	p.sees("workers\t2\t9\t290")
	p.sees("bob\t7")
	p.await(`document.querySelector('[aria-label=Consumers]')`, `el.ariaLabel = 'old'`)
	p.click("Refresh")
	p.await(`document.querySelector('[aria-label=Consumers]')`, "")
}

// A click on a channel listens to that channel, even if its name looks like a pattern.
func TestChannelIsNoPattern(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	s.Client(t).Must(t, "SUBSCRIBE", "room[1]")
	p := open(t, s, "#/messages")
	p.click("room[1]")
	holds(t, c, "2", "PUBLISH", "room[1]", "a\x00b")
	p.sees(`a\x00b`)
}

// A failed save keeps the input and says why, and the rest of the page follows a write.
func TestFailedSave(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "HSET", "user", "name", "Ada")
	c.Must(t, "SADD", "tags", "red")
	p := open(t, s, "#/keys/user")
	p.click("Add field")
	p.fill("dialog input", "name")
	p.fill("dialog textarea", "a long story")
	p.press("dialog .primary")
	p.sees("This field already exists.")
	p.fill("dialog input", "story")
	c.Must(t, "CONFIG", "SET", "min-replicas-to-write", "1")
	p.press("dialog .primary")
	p.sees("NOREPLICAS")
	p.checkViewports("failed-save")
	c.Must(t, "CONFIG", "SET", "min-replicas-to-write", "0")
	p.press("dialog .primary")
	holds(t, c, "a long story", "HGET", "user", "story")
	holds(t, c, "Ada", "HGET", "user", "name")

	p.sees("2 fields")
	p.click("Time to live")
	p.fill("dialog input", "5000\r")
	p.await(`document.querySelector('.row .ttl')`, "")
	p.showKey("tags", "1 member")
	p.click("Add member")
	p.fill("dialog textarea", "red")
	p.press("dialog .primary")
	p.sees("This member already exists.")
	p.click("Cancel")
	p.press(`[aria-label="Delete red"]`)
	p.press("dialog .danger")
	p.sees("db 0 · 1 key")
	p.await(`document.querySelectorAll('.row').length === 1`, "")
}
