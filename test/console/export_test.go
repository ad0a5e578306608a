package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// Keys of every type are identical after an export from one server and an import into another.
func TestExportImport(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		from, to := oracle.Start(t, bin, oracle.Options{TCP: true}), oracle.Start(t, bin, oracle.Options{TCP: true})
		c := from.Client(t)
		c.Must(t, "SET", "text", "two\nlines and \"quotes\"", "EX", "1000")
		c.Must(t, "SET", "\xff bytes", "\x00\xff")
		c.Must(t, "SET", "", "")
		for i := range 1200 {
			c.Must(t, "RPUSH", "list", fmt.Sprint(i))
			c.Must(t, "HSET", "hash", fmt.Sprint(i), "v")
			c.Must(t, "SADD", "set", fmt.Sprint("m", i))
			c.Must(t, "ZADD", "zset", fmt.Sprint(i), fmt.Sprint(i, ".5"))
			c.Must(t, "XADD", "stream", fmt.Sprint(i+1, "-0"), "field", "value")
		}
		c.Must(t, "XADD", "read", "*", "field", "value")
		c.Must(t, "XGROUP", "CREATE", "read", "readers", "0")
		out := login(t, start(t, from.Addr), "", "")
		status, file := out.send("api/export", `{"keys":["text",{"bytes":"/yBieXRlcw=="},"","list","hash","set","zset","stream","read","gone"]}`)
		if status != 200 || !strings.Contains(file, `SET text "two\nlines and \"quotes\""`+"\n") {
			t.Fatalf("%d %.1000s", status, file)
		}
		into := login(t, start(t, to.Addr), "", "")
		to.Client(t).Must(t, "SET", "text", "other")
		if _, response := into.send("api/import?db=0", file); response != `{"keys":8,"skipped":1,"errors":[]}`+"\n" {
			t.Error(response)
		}
		if got := string(to.Client(t).Must(t, "GET", "text").Text); got != "other" {
			t.Errorf("a key that existed is %q", got)
		}
		if _, response := into.send("api/import?db=0&replace=1", file); response != `{"keys":9,"skipped":0,"errors":[]}`+"\n" {
			t.Error(response)
		}
		if was, is := digest(t, from), digest(t, to); was != is {
			t.Errorf("the data have another digest:\n%s\n%s", was, is)
		}
		if ttl, _ := to.Client(t).Must(t, "TTL", "text").Int(); ttl < 900 {
			t.Errorf("the time to live is %d", ttl)
		}
		if _, response := into.send("api/import?db=0", "FLUSHALL ASYNC x\nSET \"a\n"); !strings.Contains(response, "not allowed in an import") ||
			!strings.Contains(response, "line 2: unbalanced quotes") || string(to.Client(t).Must(t, "EXISTS", "list").Text) != "1" {
			t.Error(response)
		}
	})
}

func digest(t *testing.T, s *oracle.Server) string {
	t.Helper()
	return string(s.Client(t).Must(t, "DEBUG", "DIGEST").Text)
}

// A user views one key as commands, exports the keys that match a pattern, and imports a file.
func TestImportFile(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "user:1", "Ada")
	c.Must(t, "HSET", "user:2", "name", "Grace")
	p := open(t, s, "#/keys/user%3A2")
	p.click("As commands")
	p.sees("HSET user:2 name Grace")
	p.checkViewports("commands")
	p.click("Cancel")
	p.click("Bulk actions")
	p.fill("input[name=keys]", "user:*\r")
	p.click("Export 2 keys")
	p.sees("2 keys exported")
	p.checkViewports("many")
	c.Must(t, "DEL", "user:2")
	file := filepath.Join(t.TempDir(), "keys.redis")
	if err := os.WriteFile(file, []byte("SET user:1 Alan\nHSET user:2 name Grace\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.do("choose a file", chromedp.SetUploadFiles("input[type=file]", []string{file}))
	p.press(".import button")
	p.sees("1 key imported. 1 existing key skipped.")
	if got := string(c.Must(t, "GET", "user:1").Text); got != "Ada" {
		t.Errorf("the key that existed is %s", got)
	}
}

// Keys can be sorted by size and by TTL.
func TestKeyOrder(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "a:small", "1")
	c.Must(t, "SET", "a:large", strings.Repeat("x", 10_000), "EX", "2000")
	c.Must(t, "SET", "b", strings.Repeat("x", 1000), "EX", "1000")
	p := open(t, s, "#/keys")
	for order, want := range map[string]string{
		"Largest first": "a:large,b,a:small", "Expiring first": "b,a:large,a:small", "By name": "a:,b",
	} {
		p.choose("select[name=order]", order)
		oracle.Eventually(t, order, func() bool {
			return p.eval(`[...document.querySelectorAll('.row .name')].map((el) => el.textContent).join()`) == want
		})
	}
}
