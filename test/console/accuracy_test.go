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

// A server that is frozen or dead is not shown as healthy.
func TestDeadServer(t *testing.T) {
	t.Parallel()
	s := startMaster(t)
	s.Client(t).Must(t, "SET", "greeting", "hello")
	p := open(t, s, "")
	p.sees("Healthy")
	halt(t, s)
	p.sees(s.Addr + " is not responding.")
	s.Resume()
	p.sees("Healthy")
	s.Kill()
	p.sees(s.Addr + " is not responding.")
	for _, old := range []string{"Healthy", "Keys with TTL", "Uptime"} {
		if strings.Contains(p.text(), old) {
			t.Errorf("the page still says %q", old)
		}
	}
	p.checkViewports("overview-dead")
}

// The key count covers all masters. Valkey 9 reports cluster mode in a different INFO field.
func TestClusterKeyCount(t *testing.T) {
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

// A healthy server without a memory limit or a password gets recommendations.
func TestRecommendations(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		p := open(t, s, "")
		p.sees("Healthy, with 2 recommendations")
		p.sees("No memory limit is set.")
		p.sees("No password is required.")
		s.Client(t).Must(t, "CONFIG", "SET", "maxmemory", "1gb", "requirepass", "secret")
		p = open(t, s, "")
		p.fill("input[name=password]", "secret\r")
		p.sees("Healthy. No problems found.")
	})
}

// The biggest keys are found among many, including keys whose size is dominated by one element.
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
		names := p.eval(`[...document.querySelectorAll('[aria-label="Biggest keys"] tbody tr')]
			.map((row) => row.cells[0].textContent).join()`)
		if want := "big:4,big:3,big:2,big:1,big:0,user:"; !strings.HasPrefix(names, want) {
			t.Errorf("the biggest keys are %s, want %s", names, want)
		}
	})
}

// The footer of a long key list stays compact, and on a phone neither the server name nor any table is cut off.
func TestLayoutFits(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "DEBUG", "POPULATE", "20000")
	p := open(t, s, "#/keys")
	p.sees("Load more")
	p.sees("of 20,000")
	height := p.eval(`String(document.querySelector('.names footer').offsetHeight)`)
	if len(height) > 2 {
		t.Errorf("the footer of the key list is %s pixels high", height)
	}
	p.checkViewports("keys-many")
	p.emulate(viewports[2])
	const cut = `[...document.querySelectorAll('.server strong, .scroll')].filter((el) => el.scrollWidth > el.clientWidth)
		.map((el) => el.textContent.slice(0, 100)).join()`
	for view, text := range map[string]string{
		"clients": "CLIENT LIST", "latency": "INFO", "topology": "online", "memory": "all measured", "config": "maxmemory",
	} {
		p.eval(`location.hash = '#/` + view + `'; ''`)
		p.sees(text)
		if found := p.eval(cut); found != "" {
			t.Errorf("%s: a phone cuts off %s", view, found)
		}
	}
}

// Typing an exact key name opens the key without waiting for the scan or expanding folders.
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

// A +@read user, whose permissions cannot be probed with MULTI, is offered no write actions.
func TestUserWithoutMulti(t *testing.T) {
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
		p.click("Bulk actions")
		p.fill("input[name=keys]", "*\r")
		p.sees("Export 2 keys")
		none()
	})
}

// Write actions are offered only for the keys that the user may write.
func TestKeyPermissions(t *testing.T) {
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
		value := func() string { return p.eval(`document.querySelector('section.value').innerText`) }
		changes := []string{"Save", "Delete", "Rename", "Time to live"}
		for _, offer := range changes {
			if !strings.Contains(value(), offer) {
				t.Errorf("%s is not offered for a key that the user may change:\n%s", offer, value())
			}
		}
		p.eval(`location.hash = '#/keys/shop:greeting'; ''`)
		p.sees("hello")
		for _, offer := range changes {
			if strings.Contains(value(), offer) {
				t.Errorf("%s is offered for a key that the user may only read:\n%s", offer, value())
			}
		}
	})
}

// The read-only user that the documentation recommends, with the commands for monitoring, can use these views and is
// offered no write actions.
func TestDocumentedReadOnlyUser(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/operations/console.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile(`(?m)^ACL SETUSER reader .*$`).FindString(string(text))
	recipe += " " + regexp.MustCompile("administrative commands: `(.*)`").FindStringSubmatch(string(text))[1]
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
			{"overview", "Healthy"}, {"topology", "online"}, {"keys/greeting", "hello"}, {"memory", "1 key, all measured."},
			{"slowlog", "Threshold: 10 ms."}, {"latency", "Latency events"}, {"clients", "reader"}, {"config", maxmemoryDescription},
		} {
			p.eval(`location.hash = '#/` + view.address + `'; ''`)
			p.sees(view.shows)
			if wrong := p.eval(`document.querySelector('.notice.bad')?.textContent ?? ''`); wrong != "" {
				t.Errorf("%s: %s", view.address, wrong)
			}
			if strings.Contains(p.text(), "Delete") || strings.Contains(p.text(), "Change") {
				t.Errorf("%s: a reader is offered a change:\n%s", view.address, p.text())
			}
		}
	})
}

// Key names that differ only in invisible characters are displayed differently.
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
	different := p.eval(`String(new Set([...document.querySelectorAll('.row .name')].map((el) => el.innerText)).size)`)
	if different != fmt.Sprint(len(names)) {
		t.Errorf("%d names look like %s", len(names), different)
	}
	p.click(`admin\u{200b}`)
	p.sees(`"admin\u200b"`)
	p.click("Delete")
	p.sees(`admin\u{200b} and its value will be deleted`)
}

// Notes that apply only to Vermilion are not shown for other servers.
func TestVermilionOnlyNotes(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		p := open(t, s, "#/config")
		p.sees(maxmemoryDescription)
		p.fill("input[type=search]", "jemalloc")
		p.sees("jemalloc-bg-thread")
		if shown, isOurs := strings.Contains(p.text(), "No effect"), strings.HasSuffix(t.Name(), "ours"); shown != isOurs {
			t.Errorf("the page says of some parameters that they have no effect: %t", shown)
		}
	})
}

// Long elements are truncated, because a few of them could exhaust the browser's memory. Package resp tests that the
// skipped bytes do not count toward the reply limits; that would take minutes here on a busy machine.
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
	p.sees("2.0 MB in total")
	p.press(`[aria-label="Edit film 0"]`)
	p.sees("too long to edit here")
	p.press(`[aria-label="Edit short"]`)
	p.sees(strings.Repeat("y", 20_000))
	p.fill("dialog textarea", "short now")
	p.press("dialog .primary")
	p.sees("short now")
	p.press(`[aria-label="Delete film 0"]`)
	p.press("dialog .danger")
	p.sees("4 fields")
	p.eval(`location.hash = '#/keys/pictures'; ''`)
	p.sees("picture 199 ")
}

// A displayed value refreshes when another client changes or deletes it.
func TestValuesRefresh(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	c.Must(t, "HSET", "user", "name", "Ada")
	c.Must(t, "SET", "greeting", "hello")
	p := s.open(t, "#/keys/user")
	p.sees("Ada")
	c.Must(t, "HSET", "user", "name", "Grace")
	p.sees("Grace")
	c.Must(t, "DEL", "user")
	p.sees("This key does not exist.")
	p.eval(`location.hash = '#/keys/greeting'; ''`)
	p.sees("hello")
	c.Must(t, "SET", "greeting", "good morning")
	p.sees("good morning")
}
