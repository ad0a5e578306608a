package console

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// apiClient is an HTTP client without a browser, which can send arbitrary requests.
type apiClient struct {
	t             *testing.T
	address       string
	cookie, token string
	host, origin  string // empty for the correct values
}

// request builds a POST request, or a GET request if body is empty.
func (v apiClient) request(ctx context.Context, path, body string) *http.Request {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	r, err := http.NewRequestWithContext(ctx, method, v.address+path, strings.NewReader(body))
	if err != nil {
		panic(err) // the tests use only valid URLs
	}
	r.Host = v.host
	for name, value := range map[string]string{"Cookie": v.cookie, "X-Console-Token": v.token, "Origin": v.origin} {
		if value != "" {
			r.Header.Set(name, value)
		}
	}
	return r
}

// send sends a request and returns the status and body of the response.
func (v apiClient) send(path, body string) (status int, response string) {
	v.t.Helper()
	w, err := http.DefaultTransport.RoundTrip(v.request(v.t.Context(), path, body))
	if err != nil {
		v.t.Fatal(err)
	}
	defer w.Body.Close()
	text, err := io.ReadAll(w.Body)
	if err != nil {
		v.t.Fatal(err)
	}
	return w.StatusCode, string(text)
}

// login returns a logged-in client.
func login(t *testing.T, address, user, password string) apiClient {
	t.Helper()
	body := `{"user":"` + user + `","password":"` + password + `"}`
	r, err := http.Post(address+"api/login", "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("login: %s %s %v", r.Status, text, err)
	}
	cookie, _, _ := strings.Cut(r.Header.Get("Set-Cookie"), ";")
	for _, want := range []string{"HttpOnly", "SameSite=Strict"} {
		if !strings.Contains(r.Header.Get("Set-Cookie"), want) {
			t.Errorf("the cookie lacks %s: %s", want, r.Header.Get("Set-Cookie"))
		}
	}
	_, rest, _ := strings.Cut(string(text), `"token":"`)
	token, _, _ := strings.Cut(rest, `"`)
	return apiClient{t: t, address: address, cookie: cookie, token: token}
}

const write = `{"commands":[["SET","stolen","1"]]}`

// Requests need a valid cookie, CSRF token, origin and host name.
func TestUnauthorizedRequests(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "secret", "treasure")
	address := start(t, s.Addr)
	good := login(t, address, "", "")
	for name, change := range map[string]func(*apiClient){
		"nobody":                   func(v *apiClient) { v.cookie, v.token = "", "" },
		"a token without a cookie": func(v *apiClient) { v.cookie = "" },
		"another cookie":           func(v *apiClient) { v.cookie += "A" },
		"a cookie without a token": func(v *apiClient) { v.token = "" },
		"another token":            func(v *apiClient) { v.token = strings.Repeat("A", len(v.token)) },
		"a foreign origin":         func(v *apiClient) { v.origin = "https://evil.example" },
		"an opaque origin":         func(v *apiClient) { v.origin = "null" },
		"a rebound host name":      func(v *apiClient) { v.host = "evil.example" },
	} {
		bad := good
		change(&bad)
		for path, body := range map[string]string{
			"api/command": write,
			"api/line":    `{"id":"1","line":"SET stolen 1"}`,
			"api/stream":  `{"command":["MONITOR"]}`,
			"api/each":    `{"nodes":[""],"commands":[["SET","stolen","1"]]}`,
			"api/cluster": `{"action":"fix"}`,
			"api/logout":  "{}",
			"api/scan":    `{"cursor":"0","pattern":"*"}`,
			"api/export":  `{"keys":["secret"]}`,
			"api/decode":  `{"value":"x"}`,
			"api/reading": `{"on":true}`,

			"api/import?db=0": "SET stolen 1",
		} {
			if status, response := bad.send(path, body); status < 400 {
				t.Errorf("%s: %s: %d %s", name, path, status, response)
			}
		}
	}
	evil := good
	evil.host = "evil.example"
	if status, response := evil.send("api/session", "{}"); status < 400 || strings.Contains(response, good.token) {
		t.Errorf("a rebound host name reads the token: %d %s", status, response)
	}
	if got := c.Must(t, "EXISTS", "stolen"); string(got.Text) != "0" {
		t.Error("an unauthorized request wrote a key")
	}
	status, response := good.send("api/command", `{"commands":[["GET","secret"]]}`)
	if status != http.StatusOK || response != `{"replies":["treasure"]}` {
		t.Errorf("the logged-in client gets %d %s", status, response)
	}
	good.send("api/logout", "{}")
	if status, response := good.send("api/command", write); status != http.StatusUnauthorized {
		t.Errorf("after the logout: %d %s", status, response)
	}
}

// Password guessing is rate limited, without locking out other addresses.
func TestLoginRateLimit(t *testing.T) {
	t.Parallel()
	address := start(t, serve(t, "--requirepass", "secret").Addr)
	elsewhere := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	guesser := http.Client{Transport: &http.Transport{DialContext: elsewhere.DialContext}}
	defer guesser.CloseIdleConnections()
	guess := func() int {
		r, err := guesser.Post(address+"api/login", "application/json", strings.NewReader(`{"password":"guess"}`))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		return r.StatusCode
	}
	tries := 1
	for ; guess() == http.StatusUnauthorized; tries++ {
		if tries == 50 {
			t.Fatal("the console lets an address guess without end")
		}
	}
	if status := guess(); status != http.StatusTooManyRequests {
		t.Errorf("after %d guesses: %d", tries, status)
	}
	login(t, address, "", "secret")
}

// A login that fails because the server is at maxclients does not count toward the rate limit.
func TestLoginToFullServer(t *testing.T) {
	t.Parallel()
	s := serve(t, "--requirepass", "secret")
	c := clientAs(t, s, "default", "secret")
	address := start(t, s.Addr)
	c.Must(t, "CONFIG", "SET", "maxclients", "1")
	v := apiClient{t: t, address: address}
	for range 20 {
		if status, response := v.send("api/login", `{"password":"secret"}`); !strings.Contains(response, "max number of clients") {
			t.Fatalf("%d %s", status, response)
		}
	}
	c.Must(t, "CONFIG", "SET", "maxclients", "100")
	login(t, address, "", "secret")
}

// Only the page's files are served, whatever the path.
func TestPaths(t *testing.T) {
	t.Parallel()
	v := apiClient{t: t, address: start(t, serve(t).Addr)}
	for _, path := range []string{
		"../doc.go", "%2e%2e/doc.go", "..%2fdoc.go", "views/../../doc.go", "views/", "page/index.html", "api/",
	} {
		if status, response := v.send(path, ""); status < 300 || strings.Contains(response, "package console") {
			t.Errorf("%s: %d %.100s", path, status, response)
		}
	}
}

// The console connects only to servers in the same cluster or replication group.
func TestOtherServers(t *testing.T) {
	t.Parallel()
	s, other := serve(t), serve(t)
	v := login(t, start(t, s.Addr), "", "")
	ask := `{"node":"` + other.Addr + `","commands":[["PING"]]}`
	if status, response := v.send("api/command", ask); status != http.StatusBadRequest {
		t.Errorf("a server that does not belong to it: %d %s", status, response)
	}
	host, port, _ := strings.Cut(other.Addr, ":")
	s.Client(t).Must(t, "REPLICAOF", host, port)
	if status, response := v.send("api/command", ask); status != http.StatusOK {
		t.Errorf("its master: %d %s", status, response)
	}
}

// Key names and values are never interpreted as HTML.
func TestNamesAreText(t *testing.T) {
	t.Parallel()
	s := serve(t)
	const evil = `<img src=x onerror="document.title='run'"><script>document.title='run'</script>`
	c := s.Client(t)
	c.Must(t, "HSET", evil, evil, evil)
	p := open(t, s, "#/keys")
	p.click("<img")
	p.sees("1 field")
	p.sees(evil)
	if n := p.eval(`String(document.querySelectorAll('img, body script').length)`); n != "0" {
		t.Errorf("%s elements were made of a key", n)
	}
}

// The page offers only the actions that the user's ACL allows.
func TestRestrictedUser(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "ACL", "SETUSER", "reader", "on", ">pass", "~*", "+@read", "+scan", "+multi", "+discard", "-memory|usage")
	c.Must(t, "ACL", "SETUSER", "default", "off", "resetpass")
	c.Must(t, "ACL", "SETUSER", "root", "on", ">root", "~*", "&*", "+@all")
	clientAs(t, s, "root", "root").Must(t, "SET", "greeting", "hello")
	p := open(t, s, "")
	p.fill("input[name=user]", "reader")
	p.fill("input[name=password]", "wrong\r")
	p.sees("Invalid user name or password.")
	p.checkViewports("login")
	p.fill("input[name=password]", "pass\r")
	p.click("greeting")
	p.sees("hello")
	p.do("reload", chromedp.Reload()) // the session survives a reload
	p.sees("hello")
	for _, text := range []string{"Delete", "delete", "Save", "New key", "Overview", "Publish"} {
		if strings.Contains(p.text(), text) {
			t.Errorf("a reader is offered %s", text)
		}
	}
}

// Windows of a browser share the cookie. When another window logs in, this window continues in the new session.
func TestTwoWindows(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t, "--slowlog-log-slower-than", "-1"), "#/keys")
	p.sees("New key")
	p.eval(`fetch('/api/login', { method: 'POST', body: '{}' }).then(() => '')`)
	p.click("Slow log")
	p.sees("The log is empty.")
	if text := p.text(); strings.Contains(text, "token") {
		t.Errorf("the page says %s", text)
	}
}

// clientAs returns a Redis client authenticated as user.
func clientAs(t *testing.T, s *oracle.Server, user, password string) *oracle.Client {
	t.Helper()
	c := s.Client(t)
	c.Must(t, "AUTH", user, password)
	return c
}

// Access to Sentinels without authentication requires the REPLICAOF permission on the master.
func TestSentinels(t *testing.T) {
	t.Parallel()
	s := serve(t)
	s.Client(t).Must(t, "ACL", "SETUSER", "reader", "on", ">pass", "~*", "+@all", "-replicaof")
	host, port, _ := strings.Cut(s.Addr, ":")
	guard := sentinel(t, "sentinel monitor main "+host+" "+port+" 1\n")
	address := start(t, "sentinel://"+guard.Addr+"/main")
	ask := `{"node":"` + guard.Addr + `","commands":[["SENTINEL","GET-MASTER-ADDR-BY-NAME","main"]]}`
	if status, response := login(t, address, "", "").send("api/command", ask); status != 200 || !strings.Contains(response, port) {
		t.Errorf("user with all permissions: %d %s", status, response)
	}
	if status, response := login(t, address, "reader", "pass").send("api/command", ask); status != http.StatusBadRequest {
		t.Errorf("user without REPLICAOF: %d %s", status, response)
	}
}

// A permission check must not execute the commands that it checks.
func TestPermissionCheckHasNoEffects(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "key", "1")
	v := login(t, start(t, s.Addr), "", "")
	for _, names := range []string{`"DISCARD","FLUSHALL"`, `"FLUSHALL","exec"`, `"RESET","FLUSHALL"`, `"QUIT","FLUSHALL"`} {
		if status, response := v.send("api/session", `{"commands":[`+names+`]}`); !strings.Contains(response, `"may":[true,true]`) {
			t.Errorf("%s: %d %s", names, status, response)
		}
		if got := c.Must(t, "EXISTS", "key"); string(got.Text) != "1" {
			t.Fatalf("%s has deleted all keys", names)
		}
	}
}

// A script can forge a MOVED reply. The console must not send the user's password to the host that it names.
func TestForgedRedirection(t *testing.T) {
	t.Parallel()
	trap, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer trap.Close()
	caught := make(chan struct{}, 1)
	go func() {
		if c, err := trap.Accept(); err == nil {
			caught <- struct{}{}
			c.Close()
		}
	}()
	v := login(t, start(t, serve(t).Addr), "", "")
	moved := "MOVED 1 " + trap.Addr().String()
	_, response := v.send("api/command", `{"commands":[["EVAL","return redis.error_reply('`+moved+`')","0"]]}`)
	if !strings.Contains(response, moved) {
		t.Errorf("the client receives %s", response)
	}
	select {
	case <-caught:
		t.Error("the console has followed a script")
	default:
	}
}

// The server buffers unread MONITOR output without limit, so the console disconnects a page that stops reading.
func TestSlowStreamConsumer(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	v := login(t, start(t, s.Addr), "", "")
	for path, body := range map[string]string{
		"api/stream": `{"command":["MONITOR"]}`, "api/line": `{"id":"1","line":"MONITOR"}`,
	} {
		r, err := http.DefaultClient.Do(v.request(t.Context(), path, body))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
	}
	watched := func() bool { return strings.Contains(string(c.Must(t, "CLIENT", "LIST").Text), "cmd=monitor") }
	oracle.Eventually(t, "that somebody watches", watched)
	value := strings.Repeat("x", 1<<20)
	for range 100 {
		c.Must(t, "SET", "key", value)
	}
	oracle.Eventually(t, "that nobody watches", func() bool { return !watched() })
}

// A line that was canceled while it waited for the previous line does not run later.
func TestCanceledLine(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	v := login(t, start(t, s.Addr), "", "")
	run := func(line string) (cancelLine func()) {
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			r, err := http.DefaultClient.Do(v.request(ctx, "api/line", `{"id":"1","line":"`+line+`"}`))
			if err == nil {
				io.Copy(io.Discard, r.Body)
				r.Body.Close()
			}
		}()
		return cancel
	}
	blocked := func(n string) func() bool { return func() bool { return c.Info(t, "blocked_clients") == n } }
	first := run("BLPOP queue 0")
	oracle.Eventually(t, "that a line waits", blocked("1"))
	second := run("SET unwanted 1")
	time.Sleep(200 * time.Millisecond) // let the request reach the console
	second()
	time.Sleep(200 * time.Millisecond)
	first()
	oracle.Eventually(t, "that no line waits", blocked("0"))
	time.Sleep(200 * time.Millisecond)
	if got := c.Must(t, "EXISTS", "unwanted"); string(got.Text) != "0" {
		t.Error("the line was run")
	}
}

// A user can log in to a server that is busy with a script, and kill the script.
func TestBusyServer(t *testing.T) {
	t.Parallel()
	s := startKillable(t, oracle.Real(t), oracle.Options{TCP: true, Args: []string{"--busy-reply-threshold", "10"}})
	c := s.Client(t)
	address := start(t, s.Addr)
	go s.Client(t).Do("EVAL", "while true do end", "0")
	oracle.Eventually(t, "that the server is busy", func() bool {
		r, err := c.Do("PING")
		return err == nil && strings.Contains(r.String(), "BUSY")
	})
	_, response := login(t, address, "", "").send("api/line", `{"id":"1","line":"SCRIPT KILL"}`)
	if !strings.Contains(response, "OK") {
		t.Error(response)
	}
}
