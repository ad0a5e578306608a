package console

import (
	"bytes"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// document is the initial value in TestJSON.
const document = `{"user":{"name":"Ada"},"age":36,"id":12345678901234567891,"sum":1.10}`

// recorded holds the replies of Valkey 9.1 with valkey-json to path updates, as Lua scripts for a server that stores
// the document as a string. RedisJSON instead replies null if a path cannot be set.
var recorded = map[string]string{
	`JSON.SET doc $.no.where 1`:     `return redis.error_reply('NONEXISTENT JSON path does not exist')`,
	`JSON.SET doc $.neither.here 1`: `return false`,
	`JSON.SET doc $.age 37`:         `return redis.call('SET', 'doc', '{"user":{"name":"Ada"},"age":37}')`,
	`JSON.DEL doc $.nothing`:        `return 0`,
	`JSON.DEL doc $.user`:           `redis.call('SET', 'doc', '{"age":37}') return 1`,
}

// serveJSON starts a proxy that presents the strings of s as JSON documents, and returns its address.
func serveJSON(t *testing.T, s *oracle.Server) (address string) {
	t.Helper()
	return proxy(t, s, func(server *oracle.Client, words []string) ([]byte, error) {
		script, known := recorded[strings.Join(words, " ")]
		switch {
		case known:
			words = []string{"EVAL", script, "0"}
		case words[0] == "JSON.GET":
			words[0] = "GET"
		case len(words) > 3 && words[0] == "JSON.SET" && words[2] == "$":
			words = append([]string{"SET", words[1]}, words[3:]...)
		case strings.HasPrefix(words[0], "JSON."): // permission checks
			words = []string{"PING"}
		}
		reply, err := server.Do(words...)
		return bytes.ReplaceAll(reply.Raw, []byte("+string\r\n"), []byte("+ReJSON-RL\r\n")), err
	})
}

// JSON documents are displayed and can be edited by path.
func TestJSON(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true})
	c := s.Client(t)
	c.Must(t, "SET", "doc", document)
	p := visit(t, start(t, serveJSON(t, s))+"#/keys/doc")
	p.sees("12345678901234567891")
	p.sees("sum: 1.10")
	p.checkViewports("json-document")

	set := func(path, value string) {
		t.Helper()
		p.click("Set path")
		p.fill("dialog input", path)
		p.fill("dialog textarea", value)
		p.press("dialog .primary")
	}
	set("$.no.where", "1")
	p.sees("JSON path does not exist")
	p.click("Cancel")
	set("$.neither.here", "1")
	p.sees("No value at $.neither.here.")
	p.click("Cancel")
	set("$.age", "37")
	p.sees("age: 37")
	remove := func(path string) {
		t.Helper()
		p.click("Delete path")
		p.fill("dialog input", path)
		p.press("dialog .primary")
	}
	remove("$.nothing")
	p.sees("No value at $.nothing.")
	p.click("Cancel")
	remove("$.user")
	p.sees("{1 field}")

	p.click("New key")
	p.fill("dialog input", "new")
	p.choose("dialog select", "JSON")
	p.click("Next")
	p.fill("dialog textarea", "[1, null]")
	p.click("Create")
	p.sees("[2 elements]")
	p.sees("null")
}

// Another client changes a document while the user edits it.
func TestJSONConcurrentChange(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "doc", `{"user":{"name":"Ada"},"age":36}`)
	p := visit(t, start(t, serveJSON(t, s))+"#/keys/doc")
	p.sees("{2 fields}")
	p.press("details details summary")
	p.sees(`"Ada"`)
	p.checkViewports("json-type")
	p.click("Set path")
	p.fill("dialog textarea", `{"age":37}`)
	c.Must(t, "SET", "doc", `{"age":99}`)
	p.press("dialog button.primary")
	p.sees("The value has changed")
	p.sees(`{"age":99}`)
	p.click("Apply anyway")
	p.sees("age: 37")
	if got := string(c.Must(t, "GET", "doc").Text); got != `{"age":37}` {
		t.Error(got)
	}
}
