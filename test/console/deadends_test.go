package console

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// A part of a name is taken literally, among keys and among fields.
func TestLiteralSearch(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	for _, name := range []string{`x App\Models\User`, "x cart[7] y", "x cart7 y", "x why? y", "x whys y"} {
		c.Must(t, "SET", name, "1")
		c.Must(t, "HSET", "h", name, "1")
	}
	p := s.open(t, "#/keys/h")
	for _, part := range []string{`App\Models`, "cart[7]", "why?"} {
		for input, rows := range map[string]string{".find input": ".tree .row", ".filter input": ".value tbody tr"} {
			p.fill(input, part+"\r")
			p.await(fmt.Sprintf(`((rows) => rows.length === 1 && rows[0].textContent.includes(%q))
				(document.querySelectorAll(%q))`, part, rows), "")
		}
	}
}

// Text that is cut can be opened, and no other text is hidden, even on a phone.
func TestTextInFull(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	c.Must(t, "SET", "novel", strings.Repeat("日本語", 36_000)+"おわり")
	c.Must(t, "HSET", "h", "note", strings.Repeat("long words ", 17))
	p := s.open(t, "#/keys/novel")
	p.sees("日本語日本語")
	p.click("Open")
	p.click("Next")
	p.sees("おわり")

	p.goTo("keys/h")
	p.emulate(viewports[2])
	p.await(`[...document.querySelectorAll('td .long')]
		.filter((el) => el.scrollHeight <= el.clientHeight).length === 2`, "")
	p.emulate(viewports[0])

	p.goTo("messages")
	p.click("Listen")
	oracle.Eventually(t, "that a message arrives", func() bool {
		c.Must(t, "PUBLISH", "news", "1\n2\n3\n4\nfifth line")
		return strings.Contains(p.text(), "Open")
	})
	p.click("Open")
	p.sees("fifth line")
	p.click("Close")
	c.Must(t, "PUBLISH", "large", strings.Repeat("x ", 1_500_000))
	p.sees("large")
	if n := len(p.text()); n > 100_000 {
		t.Errorf("the page has %d bytes of text", n)
	}
}

func TestPendingContent(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	fillJobs(t, c)
	c.Must(t, "XDEL", "jobs", "3-0")
	p := s.open(t, "#/keys/jobs")
	p.click("workers")
	p.await(`/1-0.*invoice 1.*3-0deleted/.test(document.querySelector('[aria-label=messages]')?.textContent)`, "")
}

// The proposed index takes all documents of the sample, and each of its vector fields can be compared.
func TestProposedIndex(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	const vectors = `"text":[1,2,3,4,5,6,7,8],"image":[8,7,6,5,4,3,2,1,0]`
	for i, fields := range []string{
		`"zip":"10115","sizes":[1,2],"id":7,"at":"500,600","tags":"a","a":{"b":1},"a_b":true,"extra":{"n":1}`,
		`"zip":"80331","sizes":[1,2,3,4,5,6,7,8,9],"id":"x7","at":"1,2","tags":["a","b"],"a_b":"no","extra":3`,
	} {
		c.Must(t, "JSON.SET", fmt.Sprint("doc:", i), "$", "{"+fields+","+vectors+"}")
	}
	p := s.open(t, "#/search")
	p.click("New index")
	p.fill("dialog [name=name]", "docs")
	p.fill("dialog [name=prefix]", "doc:\r")
	p.click("Create")
	p.sees("2 documents")
	p.sees("Queries use DIALECT 3")
	p.click("Similar by image")
	p.sees(", by image.")
	c.Must(t, "JSON.SET", "doc:2", "$", `{"sizes":"large"}`)
	p.sees("Last failure: ")
}

// Going back closes a dialog, which belongs to the page that was left.
func TestBackClosesDialog(t *testing.T) {
	t.Parallel()
	s := serve(t)
	s.Client(t).Must(t, "HSET", "user", "name", "Ada")
	p := open(t, s, "#/clients")
	p.sees("CLIENT LIST")
	p.showKey("user", "Ada")
	p.click("Add field")
	p.sees("New field")
	p.eval(`history.back(); ''`)
	p.await(`!document.querySelector('dialog')`, "")
}

func TestHistogramAfterReset(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "k", "v")
	p := open(t, s, "#/latency")
	p.await(buttonNamed("SET"), "window.old = el")
	c.Must(t, "CONFIG", "RESETSTAT")
	p.eval(`old.click(); ''`)
	p.sees("SET has no latencies")
}

// A user starts in a database that they may use.
func TestUserOfOneDatabase(t *testing.T) {
	t.Parallel()
	s := serveOurs(t)
	c := s.Client(t)
	c.Must(t, "SELECT", "2")
	c.Must(t, "SET", "greeting", "hello")
	c.Must(t, "ACL", "SETUSER", "default", "db=2")
	p := open(t, s, "#/keys/greeting")
	p.sees("hello")
	p.sees("Save")
}

// The size of the keys that match a pattern says when it comes from a sample.
func TestBulkSize(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "DEBUG", "POPULATE", "2000", "many")
	c.Must(t, "DEBUG", "POPULATE", "300", "few")
	c.Must(t, "SET", "few:large", strings.Repeat("x", 6<<20-100))
	p := open(t, s, "#/keys")
	p.click("Bulk actions")
	p.fill("[name=keys]", "few:*\r")
	p.sees("301 keys match, using about 6.0 MB.")
	p.fill("[name=keys]", "many:*\r")
	p.sees("estimated from a sample of 1,000.")
}
