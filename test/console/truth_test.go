package console

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// A server that has died is not shown as if it lived, nor one that hangs.
func TestDeadServer(t *testing.T) {
	t.Parallel()
	s := leader(t)
	s.Client(t).Must(t, "SET", "greeting", "hello")
	p := open(t, s, "")
	p.sees("All is well.")
	halt(t, s)
	p.sees(s.Addr + " does not answer.")
	resume(t, s)
	p.sees("All is well.")
	s.Kill()
	p.sees(s.Addr + " does not answer.")
	for _, old := range []string{"All is well.", "With a time to live", "Up for"} {
		if strings.Contains(p.text(), old) {
			t.Errorf("the page still says %q", old)
		}
	}
	p.looks("overview-dead")
}

// Valkey 9 tells that it is a cluster in a field of its own, and one node's keys are not all.
func TestKeysOfCluster(t *testing.T) {
	t.Parallel()
	for name, bin := range map[string]oracle.Binary{
		"ours": oracle.Ours(t), "valkey9": oracle.Newer(t, oracletest.Valkey9),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := clusterOf(t, bin, 2)
			nodes[0].Client(t).Must(t, "SET", "b", "1") // slot 3300
			nodes[1].Client(t).Must(t, "SET", "a", "1") // slot 15495
			p := open(t, nodes[0], "")
			p.sees("cluster: 2 masters, 0 replicas")
			p.sees("db 0 · 2 keys")
		})
	}
}

// What is no trouble yet is told with it, but not that all is well and nothing more.
func TestNoLimitNoPassword(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		p := open(t, s, "")
		p.sees("Memory has no limit.")
		p.sees("No password is needed.")
		s.Client(t).Must(t, "CONFIG", "SET", "maxmemory", "1gb", "requirepass", "secret")
		p = open(t, s, "")
		p.fill("input[name=password]", "secret\r")
		p.sees("Nothing needs your attention.")
	})
}

// Of many keys the biggest are found, also those of which a few elements hold nearly all.
func TestBiggestKeys(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		c := s.Client(t)
		fill := []string{"MSET"}
		for i := range 21_000 {
			fill = append(fill, fmt.Sprintf("user:%d", i), strings.Repeat("x", 100))
		}
		c.Must(t, fill...)
		for i := range 5 {
			hash := []string{"HSET", fmt.Sprintf("big:%d", i), "last", strings.Repeat("x", (i+1)<<20)}
			for field := range 2000 {
				hash = append(hash, fmt.Sprint(field), "small")
			}
			c.Must(t, hash...)
		}
		p := open(t, s, "#/memory")
		p.sees("21,005 keys, all measured.")
		names := p.ask(`[...document.querySelectorAll('[aria-label="Biggest keys"] tbody tr')]
			.map((row) => row.cells[0].textContent).join()`)
		if want := "big:4,big:3,big:2,big:1,big:0,user:"; !strings.HasPrefix(names, want) {
			t.Errorf("the biggest keys are %s, want %s", names, want)
		}
	})
}

// A phone shows the whole name of the server and all columns, and where there are more keys than are shown, a usual
// window still has room for them.
func TestRoom(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "DEBUG", "POPULATE", "20000")
	p := open(t, s, "#/keys")
	p.sees("Read more")
	p.sees("of 20,000")
	height := p.ask(`String(document.querySelector('.names footer').offsetHeight)`)
	if len(height) > 2 {
		t.Errorf("what is below the keys is %s pixels high", height)
	}
	p.looks("keys-many")
	p.emulate(looks[2])
	const cut = `[...document.querySelectorAll('.server strong, .scroll')].filter((el) => el.scrollWidth > el.clientWidth)
		.map((el) => el.textContent.slice(0, 100)).join()`
	for view, text := range map[string]string{
		"clients": "CLIENT LIST", "latency": "INFO", "topology": "runs", "memory": "all measured", "config": "maxmemory",
	} {
		p.ask(`location.hash = '#/` + view + `'; ''`)
		p.sees(text)
		if found := p.ask(cut); found != "" {
			t.Errorf("%s: a phone cuts off %s", view, found)
		}
	}
}

// A visitor who knows a name need not wait until all keys were looked at, nor open folders.
func TestFindByName(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "user:7:name", "Ada")
	c.Must(t, "SET", "\xff\x01", "binary key")
	p := open(t, s, "#/keys")
	p.sees("2 keys")
	p.fill("input[type=search]", "user:7:name\r")
	p.sees("Ada")
	p.fill("input[type=search]", `\xff\x01`+"\r")
	p.sees("binary key")
}

// A user of whom only +@read is known, since MULTI is refused, is offered nothing that changes the server.
func TestOnlyReading(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		c := s.Client(t)
		c.Must(t, "SET", "greeting", "hello")
		c.Must(t, "HSET", "user", "name", "Ada")
		c.Must(t, "ACL", "SETUSER", "reader", "on", ">pass", "~*", "+@read")
		c.Must(t, "CONFIG", "SET", "requirepass", "secret")
		p := open(t, s, "#/keys/greeting")
		p.fill("input[name=user]", "reader")
		p.fill("input[name=password]", "pass\r")
		p.sees("hello")
		p.sees("2 keys")
		none := func() {
			t.Helper()
			text := p.text()
			for _, offer := range []string{"Save", "Delete", "delete", "Rename", "New key", "Edit", "Import", "Configuration", "false"} {
				if strings.Contains(text, offer) {
					t.Errorf("a reader is offered %s:\n%s", offer, text)
				}
			}
		}
		none()
		p.click("user")
		p.sees("Ada")
		none()
		p.click("Many keys")
		p.fill("input[name=keys]", "*\r")
		p.sees("Export 2 keys")
		none()
	})
}

// A user who may change some keys only is offered changes of those.
func TestRightsOnKeys(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		c := s.Client(t)
		c.Must(t, "SET", "shop:greeting", "hello")
		c.Must(t, "SET", "own:greeting", "good morning")
		c.Must(t, "ACL", "SETUSER", "ada", "on", ">pass", "%R~*", "~own:*", "+@all")
		c.Must(t, "CONFIG", "SET", "requirepass", "secret")
		p := open(t, s, "#/keys/own:greeting")
		p.fill("input[name=user]", "ada")
		p.fill("input[name=password]", "pass\r")
		p.sees("good morning")
		value := func() string { return p.ask(`document.querySelector('section.value').innerText`) }
		changes := []string{"Save", "Delete", "Rename", "Time to live"}
		for _, offer := range changes {
			if !strings.Contains(value(), offer) {
				t.Errorf("%s is not offered for a key that the user may change:\n%s", offer, value())
			}
		}
		p.ask(`location.hash = '#/keys/shop:greeting'; ''`)
		p.sees("hello")
		for _, offer := range changes {
			if strings.Contains(value(), offer) {
				t.Errorf("%s is offered for a key that the user may only read:\n%s", offer, value())
			}
		}
	})
}

// The user that the documentation recommends for those who only look sees all of it, and is offered no change.
func TestReaderOfDocs(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/console.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile(`(?m)^ACL SETUSER reader .*$`).FindString(string(text))
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		c := s.Client(t)
		c.Must(t, "SET", "greeting", "hello")
		c.Must(t, strings.Fields(recipe)...)
		c.Must(t, "CONFIG", "SET", "requirepass", "secret")
		p := open(t, s, "")
		p.fill("input[name=user]", "reader")
		p.fill("input[name=password]", "password\r")
		for _, view := range []struct{ address, shows string }{
			{"overview", "All is well."}, {"topology", "runs"}, {"keys/greeting", "hello"}, {"memory", "1 key, all measured."},
			{"slowlog", "Kept from 10 ms on."}, {"latency", "What held up"}, {"clients", "reader"}, {"config", "most memory for data"},
		} {
			p.ask(`location.hash = '#/` + view.address + `'; ''`)
			p.sees(view.shows)
			if wrong := p.ask(`document.querySelector('.notice.bad')?.textContent ?? ''`); wrong != "" {
				t.Errorf("%s: %s", view.address, wrong)
			}
			if strings.Contains(p.text(), "Delete") || strings.Contains(p.text(), "Change") {
				t.Errorf("%s: a reader is offered a change:\n%s", view.address, p.text())
			}
		}
	})
}

// Names with what cannot be seen do not look like others.
func TestNamesLookDifferent(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	names := []string{"admin", "admin\u200b", "\u202eadmin", "admin ", "admin\x00", "ad\u00admin", "admin\u00a0", "admin\n",
		"admin\xff", `admin\xff`, "admin\u3164", `admin\u{200b}`}
	for _, name := range names {
		c.Must(t, "SET", name, fmt.Sprintf("%q", name))
	}
	p := open(t, s, "#/keys")
	p.sees(`ad\u{ad}min`)
	different := p.ask(`String(new Set([...document.querySelectorAll('.row .name')].map((el) => el.innerText)).size)`)
	if different != fmt.Sprint(len(names)) {
		t.Errorf("%d names look like %s", len(names), different)
	}
	p.click(`admin\u{200b}`)
	p.sees(`"admin\u200b"`)
	p.click("Delete")
	p.sees(`admin\u{200b} and its value will be gone`)
}

// What is true for our server alone is not said about others.
func TestAdviceOfOthers(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		p := open(t, s, "#/config")
		p.sees("most memory for data")
		if told, isOurs := strings.Contains(p.text(), "No effect"), strings.HasSuffix(t.Name(), "ours"); told != isOurs {
			t.Errorf("the page says of some parameters that they have no effect: %t", told)
		}
	})
}

// Long elements are shown by their beginnings: a few of them could fill the memory of a browser. That what is left out
// counts for no limit is tested in package resp; here so many megabytes would take a busy machine minutes.
func TestLargeElements(t *testing.T) {
	t.Parallel()
	s := serve(t, "--save", "")
	c := s.Client(t)
	for i := range 4 {
		c.Must(t, "HSET", "films", fmt.Sprintf("film %d", i), strings.Repeat("x", 2<<20))
	}
	for i := range 200 {
		c.Must(t, "RPUSH", "pictures", fmt.Sprintf("picture %d ", i)+strings.Repeat("x", 34_000))
	}
	c.Must(t, "HSET", "films", "short", strings.Repeat("y", 20_000))
	p := open(t, s, "#/keys/films")
	p.sees("5 fields")
	p.sees("2.0 MB in all")
	p.press(`[aria-label="Edit film 0"]`)
	p.sees("too long to be edited here")
	p.press(`[aria-label="Edit short"]`)
	p.sees(strings.Repeat("y", 20_000))
	p.fill("dialog textarea", "short now")
	p.press("dialog .primary")
	p.sees("short now")
	p.press(`[aria-label="Delete film 0"]`)
	p.press("dialog .danger")
	p.sees("4 fields")
	p.ask(`location.hash = '#/keys/pictures'; ''`)
	p.sees("picture 199 ")
}

// What others write appears by itself, and what the visitor has begun to write stays.
func TestValuesRefresh(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "HSET", "user", "name", "Ada")
	c.Must(t, "SET", "greeting", "hello")
	p := open(t, s, "#/keys/user")
	p.sees("Ada")
	c.Must(t, "HSET", "user", "name", "Grace")
	p.sees("Grace")
	c.Must(t, "DEL", "user")
	p.sees("There is no such key, or no more.")
	p.ask(`location.hash = '#/keys/greeting'; ''`)
	p.sees("hello")
	c.Must(t, "SET", "greeting", "good morning")
	p.sees("good morning")
}
