package console

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// A conditional write runs only if the expected replies still hold, also after a cluster redirection.
func TestCondition(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	single := serve(t)
	single.Client(t).Must(t, "ACL", "SETUSER", "writer", "on", ">pass", "~*", "+@all", "-watch", "-discard")
	here := login(t, start(t, single.Addr), "", "")
	there := login(t, start(t, nodes[1].Addr), "", "") // this node does not own key b
	unsure := login(t, here.address, "writer", "pass")
	const ok = `{"replies":[{"status":"OK"}]}`
	for _, step := range []struct {
		who                        apiClient
		commands, key, seen, reply string
		want                       string
	}{
		{here, `["SET","b","1"]`, `"b"`, `["GET","b"]`, `[null]`, ok},
		{here, `["SET","b","2"]`, `"b"`, `["GET","b"]`, `[null]`, `{"now":["1"]}`},
		{here, `["SET","b","2"]`, `"b"`, `["GET","b"]`, `["1"]`, ok},
		{here, `["SET","b","\u0000"]`, `"b"`, `["STRLEN","b"]`, `["1"]`, ok},
		{here, `["SET","b",{"bytes":"/wA="}]`, `"b"`, `["GET","b"]`, `["\u0000"]`, ok},
		{here, `["DEL","b"]`, `"b"`, `["GET","b"]`, `["\ufffd\u0000"]`, `{"now":[{"bytes":"/wA="}]}`},
		{here, `["DEL","b"],["ZADD","b","1e21","m"]`, `"b"`, `["GET","b"]`, `[{"bytes":"/wA="}]`, `{"replies":[1,1]}`},
		{here, `["ZADD","b","1","m"]`, `"b"`, `["ZSCORE","b","m"]`, `["1000000000000000000000"]`, `{"replies":[0]}`},
		{here, `["SET","b"],["DEL","b"]`, `"b"`, `["TYPE","b"]`, `["zset"]`, `wrong number of arguments`},
		{here, `["DEL","b"]`, `"b"`, `["GET","b"]`, `["1"]`, `{"now":[{"error":"WRONGTYPE`},
		{here, `["CONFIG","SET","hz","11"]`, `null`, `["CONFIG","GET","hz"]`, `["hz","12"]`, `{"now":[{"map":`},
		{here, `["CONFIG","SET","hz","11"]`, `null`, `["CONFIG","GET","hz"]`, `["hz","10"]`, ok},
		{unsure, `["DEL","b"]`, `"b"`, `["TYPE","b"]`, `["zset"]`, `{"unsure":"NOPERM`},
		{here, `["TYPE","b"]`, `"b"`, `["MONITOR"]`, `["OK"]`, `no single reply`},
		{there, `["SET","b","1"]`, `"b"`, `["GET","b"]`, `[null]`, ok},
		{there, `["SET","b","2"]`, `"b"`, `["GET","b"]`, `["7"]`, `{"now":["1"]}`},
	} {
		body := `{"commands":[` + step.commands + `],"if":{"key":` + step.key + `,"seen":[{"command":` + step.seen +
			`,"reply":` + step.reply + `}]}}`
		if _, response := step.who.send("api/command", body); !strings.Contains(response, step.want) {
			t.Errorf("%s: %s, want %s", body, response, step.want)
		}
	}
}

// Of several users who saw the same value, only one can change it. Writes to another field of the key still succeed.
func TestConditionUnderWrites(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "HSET", "k", "count", "0", "name", "Ada")
	v := login(t, start(t, s.Addr), "", "")
	const clients, rounds = 4, 50
	won := make(chan int, clients)
	for range clients {
		go func() {
			all := 0
			for i := range rounds {
				seen := `["` + strconv.Itoa(i) + `"]`
				_, response := v.send("api/command", `{"commands":[["HINCRBY","k","count","1"]],"if":{"key":"k","seen":[`+
					`{"command":["HGET","k","count"],"reply":`+seen+`}]}}`)
				if strings.Contains(response, "replies") {
					all++
				}
			}
			won <- all
		}()
	}
	for range rounds {
		_, response := v.send("api/command", `{"commands":[["HSET","k","name","Ada"]],"if":{"key":"k","seen":[`+
			`{"command":["HGET","k","name"],"reply":["Ada"]}]}}`)
		if response != `{"replies":[0]}` {
			t.Fatal(response)
		}
	}
	all := 0
	for range clients {
		all += <-won
	}
	if n := string(c.Must(t, "HGET", "k", "count").Text); n != strconv.Itoa(all) || all == 0 || all > rounds {
		t.Errorf("the count is %s after %d changes of at most %d", n, all, rounds)
	}
}

// Apply anyway replaces only the value that the dialog has shown. A value that keeps changing takes a second consent.
func TestChangeBehindDialog(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	c.Must(t, "SET", "greeting", "hello")
	p := s.open(t, "#/keys/greeting")
	p.sees("hello")
	p.fill("textarea", "good evening")
	c.Must(t, "SET", "greeting", "good morning")
	p.click("Save")
	p.sees("good morning")
	c.Must(t, "SET", "greeting", "good day")
	p.click("Apply anyway")
	p.sees("The value keeps changing")
	p.sees("good day")
	oracle.Want(t, c, "good day", "GET", "greeting")
	c.Must(t, "SET", "greeting", "good night")
	p.click("Overwrite")
	p.sees("Saved.")
	oracle.Want(t, c, "good evening", "GET", "greeting")

	c = s.Own(t)
	p.eval(`location.hash = '#/config'; ''`)
	p.press(`[aria-label="Change timeout"]`)
	c.Must(t, "CONFIG", "SET", "timeout", "77")
	p.fill("dialog input", "88")
	p.press("dialog button.primary")
	p.click("Apply anyway") // the reply to compare is a map
	oracle.Eventually(t, "the new timeout", func() bool {
		return strings.Contains(c.Must(t, "CONFIG", "GET", "timeout").String(), "88")
	})
}

// Saving a value that another client has changed shows the current value and lets the user decide.
func TestConcurrentChange(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	const changed = "The value has changed"
	is := func(want string, command ...string) {
		t.Helper()
		oracle.Eventually(t, want+" of "+strings.Join(command, " "), func() bool {
			return strings.Contains(c.Must(t, command...).String(), want)
		})
	}
	c.Must(t, "SET", "greeting", "hello")
	p := s.open(t, "#/keys/greeting")
	p.sees("hello")
	p.fill("textarea", "good evening")
	c.Must(t, "SET", "greeting", "good morning")
	p.click("Save")
	p.sees(changed)
	p.sees("good morning")
	p.checkViewports("changed")
	p.click("Cancel")
	p.sees("good evening") // the input is preserved
	is("good morning", "GET", "greeting")
	p.await(`document.querySelector('textarea')`, `el.className = 'old'`)
	p.click("Save")
	p.click("Apply anyway")
	p.sees("Saved.")
	p.await(`document.querySelector('textarea:not(.old)')`, "") // the value was reloaded
	is("good evening", "GET", "greeting")
	p.fill("textarea", "good night")
	c.Must(t, "DEL", "greeting")
	p.click("Save")
	p.sees(keyIsGone)
	p.click("Refresh")
	p.sees("This key does not exist")

	c.Must(t, "HSET", "user", "name", "Ada")
	p.eval(`location.hash = '#/keys/user'; ''`)
	p.press(`[aria-label="Edit name"]`)
	c.Must(t, "HSET", "user", "name", "Grace")
	p.fill("dialog textarea", "Linus")
	p.press("dialog button.primary")
	p.sees(changed)
	p.click("Show current value")
	p.sees("Grace")
	is("Grace", "HGET", "user", "name")

	p.click("Time to live")
	c.Must(t, "EXPIRE", "user", "5000")
	p.fill("dialog input", "100")
	p.press("dialog button.primary")
	p.sees(changed)
	p.sees("expires at")
	p.click("Cancel")
	p.sees("Seconds") // the dialog comes back with the input
	p.click("Cancel")
	if ttl, _ := c.Must(t, "TTL", "user").Int(); ttl < 4000 {
		t.Errorf("the time to live is %d", ttl)
	}

	p.click("Delete")
	p.sees("1 element")
	c.Must(t, "HSET", "user", "mail", "ada@example.com")
	p.press("dialog button.danger")
	p.sees(changed)
	p.sees("2 elements")
	p.click("Show current value")
	p.sees("ada@example.com")
	p.click("Delete")
	p.sees("2 elements")
	c.Must(t, "DEL", "user")
	p.press("dialog button.danger")
	p.sees("This key does not exist")

	c = s.Own(t)
	p.eval(`location.hash = '#/config'; ''`)
	p.press(`[aria-label="Change timeout"]`)
	c.Must(t, "CONFIG", "SET", "timeout", "77")
	p.fill("dialog input", "88")
	p.press("dialog button.primary")
	p.sees(changed)
	p.click("Show current value")
	p.sees("77")
	is("77", "CONFIG", "GET", "timeout")
}

// The periodic refresh of a key's panel does not discard unsaved text when the key is deleted.
func TestRefreshKeepsUnsavedText(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "greeting", "hello")
	p := open(t, s, "#/keys/greeting")
	p.fill("textarea", "good night")
	c.Must(t, "DEL", "greeting")
	p.sees("Your text is not saved.")
	p.click("Save")
	p.sees(keyIsGone)
	p.sees("good night")
	holds(t, c, "0", "EXISTS", "greeting")
}

// A new time to live is checked against the one that the dialog showed, even if the panel has been refreshed since.
func TestRefreshDoesNotHideConflict(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "greeting", "hello")
	p := open(t, s, "#/keys/greeting")
	p.click("Time to live")
	p.fill("dialog input", "100")
	c.Must(t, "EXPIRE", "greeting", "5000")
	p.await(`document.querySelector('.about').textContent.includes('expires in')`, "")
	p.press("dialog button.primary")
	p.sees("The value has changed")
}
