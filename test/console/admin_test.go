package console

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/docs"
	"vermilion/internal/config"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

func TestSlowlog(t *testing.T) {
	t.Parallel()
	s := serve(t, "--slowlog-log-slower-than", "0")
	c := s.Client(t)
	c.Must(t, "CLIENT", "SETNAME", "billing")
	c.Must(t, "SET", "greeting", "good morning")
	c.Must(t, "SET", "story", strings.Repeat("Once upon a time ", 7), "EX", "100000000")
	c.Must(t, "RPUSH", "list", strings.Repeat("a", 100), strings.Repeat("b", 100), strings.Repeat("c", 100))
	p := open(t, s, "#/slowlog")
	p.sees(`SET greeting "good morning"`)
	p.sees("billing")
	if label := p.eval(`document.querySelector('td.number').dataset.title`); label != "Duration" {
		t.Errorf("on a phone, the duration has the label %q", label)
	}
	p.checkViewports("slowlog")
	p.click("Change threshold")
	p.fill("dialog input", "20000000") // no command may exceed it, even on a busy machine
	p.press("dialog button.primary")
	p.sees("Threshold: 20 s.")
	p.click("Reset")
	p.press("dialog button.danger")
	p.sees("The log is empty.")
}

func TestClients(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "CLIENT", "SETNAME", "billing")
	c.Must(t, "GET", "invoice")
	p := open(t, s, "#/clients")
	p.sees("billing")
	p.checkViewports("clients")
	p.press(`[aria-label="Disconnect billing"]`)
	p.press("dialog button.danger")
	p.sees("billing was disconnected.")
	if _, err := c.Do("PING"); err == nil {
		t.Error("the client is still connected")
	}
}

func TestLatency(t *testing.T) {
	t.Parallel()
	s := serve(t, "--latency-monitor-threshold", "5")
	c := s.Client(t)
	c.Must(t, "DEBUG", "SLEEP", "0.02")
	for range 100 {
		c.Must(t, "SET", "greeting", "hello")
	}
	p := open(t, s, "#/latency")
	p.sees("max ") // at least 20 ms
	p.await(`Date.parse(document.querySelector('.axis time')?.dateTime) > performance.timeOrigin - 86_400_000`, "")
	p.checkViewports("latency")
	p.click("SET")
	p.sees("Latency of SET")
	p.sees("up to ")
}

// maxmemoryDescription is the start of the text that the configuration view takes from docs/reference/configuration.md.
var maxmemoryDescription = regexp.MustCompile("(?m)^\\| `maxmemory` .*\\| ([\\w ]+)[^|]*\\|$").
	FindStringSubmatch(docs.Configuration)[1]

func TestConfig(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "CONFIG", "SET", "maxmemory", "123456789")
	p := open(t, s, "#/config")
	p.sees(maxmemoryDescription)
	p.fill("input[type=search]", "maxmemory")
	p.sees("123456789")
	p.checkViewports("config")
	p.press(`[aria-label="Change maxmemory-policy"]`)
	p.eval(`document.querySelector('dialog select').value = 'allkeys-lru'; ''`)
	p.press("dialog button.primary")
	oracle.Eventually(t, "that the policy is changed", func() bool {
		return strings.Contains(c.Must(t, "CONFIG", "GET", "maxmemory-policy").String(), "allkeys-lru")
	})
}

// listedParameters returns the names in the configuration view, from top to bottom.
func (p *page) listedParameters() []string {
	p.t.Helper()
	return strings.Fields(p.eval(`[...document.querySelectorAll('td:first-child > code')]
		.map((el) => el.textContent).join(' ')`))
}

// The view has every parameter, although CONFIG GET * leaves out Vermilion's own, and does not need INFO for that.
func TestConfigListsOwnParameters(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"redis", "valkey"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--compatibility", mode}})
			c := s.Client(t)
			c.Must(t, "ACL", "SETUSER", "default", "-info")
			p := open(t, s, "#/config")
			p.press(`[aria-label="Change value-compression"]`)
			p.choose("dialog select", "yes")
			p.press("dialog button.primary")
			p.sees("value-compression was changed.")
			// The table is loaded again after the notice has appeared.
			p.await(visible(`tr:has(.changed) [aria-label="Change value-compression"]`), "")
			if value := c.Must(t, "CONFIG", "GET", "value-compression").Elems[1].Text; string(value) != "yes" {
				t.Errorf("value-compression is %s", value)
			}
			p.press("[name=minor]")
			listed := p.listedParameters()
			for _, param := range config.Params() {
				if !slices.Contains(listed, param.Name) {
					t.Errorf("%s is not listed", param.Name)
				}
			}
			modified := strings.Fields(p.eval(`[...document.querySelectorAll('tr:has(.changed) td:first-child > code')]
				.map((el) => el.textContent).join(' ')`))
			dependsOnMode := func(name string) bool { return config.Lookup(name).ValkeyDefault != "" }
			if !slices.Contains(modified, "value-compression") || slices.ContainsFunc(modified, dependsOnMode) {
				t.Errorf("the modified parameters are %s", modified)
			}
		})
	}
}

// A parameter that has no effect or is hidden comes last, and only if it is modified or searched for.
func TestConfigListsMinorParametersLast(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--activerehashing", "no"}})
	p := open(t, s, "#/config")
	p.sees(maxmemoryDescription)
	listed := p.listedParameters()
	if slices.Contains(listed, "jemalloc-bg-thread") || slices.Contains(listed, "clock-offset") {
		t.Errorf("minor parameters with their default values are listed: %s", listed)
	}
	if last := listed[len(listed)-1]; last != "activerehashing" {
		t.Errorf("the last parameter is %s, want activerehashing", last)
	}
	p.fill("input[type=search]", "jemalloc")
	p.sees("jemalloc-bg-thread")
	p.checkViewports("config-minor")
}

func TestRoles(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true})
	c := s.Client(t)
	c.Must(t, "ACL", "SETROLE", "writer", "~mail:*", "+@write")
	c.Must(t, "ACL", "SETUSER", "ada", "on", ">pass", "~news:*", "role=writer")
	p := open(t, s, "#/users")
	p.sees("~mail:*")
	names := p.eval(`[...document.querySelectorAll('td strong')].map((e) => e.textContent).join()`)
	if names != "ada,default,writer" {
		t.Errorf("the tables are about %s", names)
	}
	p.checkViewports("roles")
}

// Servers with COMMANDLOG also log large requests and replies.
func TestCommandlog(t *testing.T) {
	t.Parallel()
	for name, binary := range map[string]oracle.Binary{
		"ours": oracle.Ours(t), "valkey9": oracle.Newer(t, oracletest.Valkey9),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := oracle.Start(t, binary, oracle.Options{TCP: true, Args: []string{"--commandlog-reply-larger-than", "10"}})
			s.Client(t).Must(t, "ECHO", "a reply of some length")
			p := open(t, s, "#/slowlog")
			p.sees("Threshold: 10 ms.")
			p.choose(".tools select", "Large replies")
			p.sees(`ECHO "a reply of some length"`)
		})
	}
}

// A user with read-only permissions is offered no buttons that change the server.
func TestReadOnlyUserHasNoButtons(t *testing.T) {
	t.Parallel()
	s := serve(t, "--slowlog-log-slower-than", "-1")
	s.Client(t).Must(t, "ACL", "SETUSER", "default", "-@all", "+@read", "+info", "+ping", "+hello", "+multi", "+discard",
		"+slowlog|get", "+client|list", "+config|get", "+latency|latest", "+latency|history")
	p := open(t, s, "#/slowlog")
	for view, text := range map[string]string{
		"slowlog": "The log is empty.", "latency": "INFO", "clients": "CLIENT LIST", "config": maxmemoryDescription,
	} {
		p.eval(`location.hash = '#/` + view + `'; ''`)
		p.sees(text)
		if buttons := p.eval(`[...document.querySelectorAll('main button:not(th button)')]
			.filter((el) => el.checkVisibility()).map((el) => el.textContent).join()`); buttons != "" {
			t.Errorf("%s offers %s", view, buttons)
		}
	}
}
