package console

import (
	"fmt"
	"testing"

	"vermilion/test/oracle"
)

func TestKeys(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	for i := range 50 {
		key, seconds := fmt.Sprintf("session:%d", i), fmt.Sprint(100*i+1000)
		c.Must(t, "SET", key, `{"user":7,"roles":["admin","editor"]}`, "EX", seconds)
	}
	c.Must(t, "HSET", "user:7:profile", "name", "Ada", "mail", "ada@example.com", "bytes", "\xff\x00")
	c.Must(t, "SET", "\xff\x01{a}", "binary key")
	p := s.open(t, "#/keys")
	p.sees("52 keys")

	p.click("user:")
	p.click("7:")
	p.click("profile")
	p.sees("ada@example.com")
	p.sees(`\xff\x00`)
	p.checkViewports("hash")
	p.press(`[aria-label="Edit name"]`)
	p.fill("dialog textarea", "Grace")
	p.press("dialog button.primary")
	oracle.Eventually(t, "that the field is changed", func() bool {
		return string(c.Must(t, "HGET", "user:7:profile", "name").Text) == "Grace"
	})

	p.fill("input[type=search]", "session:4\r")
	p.sees("11 keys")
	p.click("session:")
	p.click("44")
	p.sees(`"roles"`)
	p.checkViewports("string")
	p.click("Format JSON")
	p.click("Save")
	p.sees("Saved.")
	if ttl, _ := c.Must(t, "TTL", "session:44").Int(); ttl < 4000 {
		t.Errorf("the time to live is %d after a change of the value", ttl)
	}
	p.click("Delete")
	p.press("dialog button.danger")
	p.sees("10 keys")

	p.fill("input[type=search]", "\r")
	p.sees("51 keys")
	p.click("session:") // collapse the folder to reveal the rows below
	p.click(`\xff\x01`)
	p.sees("binary key")
	p.click("Rename")
	p.fill("dialog input", `\xff\x02{a}`+"\r")
	oracle.Eventually(t, "that the key has another name", func() bool {
		return string(c.Must(t, "GET", "\xff\x02{a}").Text) == "binary key"
	})
}

// A key name with newlines can be edited in a single-line field, and is preserved if left unchanged.
func TestRenameMultilineKey(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "two\nlines", "value")
	p := open(t, s, "#/keys/two%0Alines")
	p.click("Rename")
	p.sees(`two\x0alines`)
	p.press("dialog button.primary")
	p.click("Rename")
	p.fill("dialog input", `three\x0a\x0alines`+"\r")
	oracle.Eventually(t, "that the key has another name", func() bool {
		return string(c.Must(t, "GET", "three\n\nlines").Text) == "value"
	})
}

// Formatting JSON changes only whitespace. It preserves large numbers, field order and string contents.
func TestFormatJSON(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	c.Must(t, "SET", "invoice", `{"id":12345678901234567891,"sum":1.10,"7":[ ],"1":[{"a":"{, \"b: "}, null]}`)
	p := s.open(t, "#/keys/invoice")
	p.choose("select[name=as]", "JSON")
	p.sees("12345678901234567891")
	p.choose("select[name=as]", "Text")
	p.click("Format JSON")
	p.click("Save")
	p.sees("Saved.")
	const want = `{
  "id": 12345678901234567891,
  "sum": 1.10,
  "7": [],
  "1": [
    {
      "a": "{, \"b: "
    },
    null
  ]
}`
	if got := string(c.Must(t, "GET", "invoice").Text); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// The URL records the selected database, which therefore survives a reload.
func TestDatabaseInURL(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "greeting", "hello")
	c.Must(t, "SELECT", "3")
	c.Must(t, "SET", "greeting", "good evening")
	p := open(t, s, "#/keys/greeting")
	p.sees("hello")
	p.choose(`header select[aria-label="Database"]`, "db 3 · 1 key")
	p.sees("good evening")
	if at := p.eval("location.hash"); at != "#/3/keys/greeting" {
		t.Errorf("the address ends with %s", at)
	}
	p.eval(`location.reload(); ''`)
	p.sees("good evening")
	p.eval(`location.hash = '#/keys/greeting'; ''`)
	p.sees("hello")
	p.sees("db 0 · 1 key")
}
