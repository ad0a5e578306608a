//go:build unix

package cli

import (
	"strings"
	"testing"
)

// requests returns what a fakeNode has answered.
func requests(seen <-chan string) string {
	var all []string
	for len(seen) > 0 {
		all = append(all, <-seen)
	}
	return strings.Join(all, "; ")
}

func TestFailedSetupRunsNoCommand(t *testing.T) {
	for options, setup := range map[string]string{
		"-n 16": "SELECT 16", "-a wrong": "AUTH wrong", "--user app": "AUTH app ", "-3": "HELLO 3",
		"--name x": "CLIENT SETNAME x",
	} {
		for mode, input := range map[string]string{
			"flushdb": "", "": "flushdb\nping\n", "-e": "", "--pipe": "flushdb\n", "--scan": "", "--latency": "",
		} {
			port, seen := fakeNode(t, "-ERR no\r\n", "+OK\r\n")
			got := cli(t, input, strings.Fields("-p "+port+" "+options+" "+mode)...)
			if sent := requests(seen); got.Status != 1 || sent != setup || !strings.Contains(got.Err, "failed: ERR no") {
				t.Errorf("%s %s: got %+v after the requests %q", options, mode, got, sent)
			}
		}
	}
}

func TestLoginCompletesSetup(t *testing.T) {
	port, seen := fakeNode(t, "-NOAUTH x\r\n", "+OK\r\n", "+OK\r\n", "+PONG\r\n")
	got := cli(t, "auth pw\nping\n", "-p", port, "-n", "3")
	if sent := requests(seen); got.Status != 0 || sent != "SELECT 3; auth pw; SELECT 3; ping" {
		t.Errorf("got %+v after the requests %q", got, sent)
	}
	port, seen = fakeNode(t, "-WRONGPASS x\r\n", "-WRONGPASS x\r\n", "+PONG\r\n")
	got = cli(t, "auth pw\nping\n", "-p", port, "-a", "wrong")
	if sent := requests(seen); got.Status != 1 || sent != "AUTH wrong; auth pw" {
		t.Errorf("got %+v after the requests %q", got, sent)
	}
	port, _ = fakeNode(t, "+PONG\r\n")
	check(t, cli(t, "", "-p", port, "--no-auth-warning", "-a", "", "ping"), transcript{Out: "PONG\n"})
}

func TestUnreadableOptionsRunNoCommand(t *testing.T) {
	port, seen := fakeNode(t, "+OK\r\n")
	url := "redis://127.0.0.1:" + port
	for _, option := range [][2]string{
		{"-n", ""}, {"-n", "one"}, {"-n", "1x"}, {"-n", "4294967296"}, {"-p", port + "x"}, {"-p", "65536"}, {"-r", "x"},
		{"-i", "1s"}, {"--count", "1k"}, {"--cluster-replicas", ""}, {"--cluster-threshold", "5%"},
		{"-u", url + "?db=3"}, {"-u", url + "/db3"}, {"-u", url + "/0?db=3"}, {"-u", "redis://?db=3"},
	} {
		got := cli(t, "", "-p", port, option[0], option[1], "flushdb")
		if sent := requests(seen); got.Status != 1 || sent != "" || !strings.HasPrefix(got.Err, "Invalid ") {
			t.Errorf("%q: got %+v after the requests %q", option, got, sent)
		}
	}
}

func TestAddressesMayHaveBrackets(t *testing.T) {
	for _, options := range []string{"-h [::1] -p 7000", "-u redis://[::1]:7000", "-p 7000 -u redis://[::1]"} {
		o, _, err := parseOptions(strings.Fields("redis-cli "+options), false, nil)
		if err != nil || o.Host != "::1" || o.Port != 7000 {
			t.Errorf("%s: got %q, %d, %v", options, o.Host, o.Port, err)
		}
	}
	port, seen := fakeNode(t, "-ERR no\r\n")
	if got := cli(t, "", "--cluster", "check", "[127.0.0.1]:"+port); requests(seen) == "" {
		t.Errorf("the node was not reached: %+v", got)
	}
}

func TestPipedCommandsSetExitStatus(t *testing.T) {
	port, _ := fakeNode(t, "-ERR no\r\n", "+PONG\r\n")
	check(t, cli(t, "incr k\nping\n", "-p", port, "-e"), transcript{Err: "ERR no\n", Status: 1})
	check(t, cli(t, "incr k\nping\n", "-p", port), transcript{Out: "ERR no\n\nPONG\n"})
	check(t, cli(t, "get 'k\nping\n", "-p", port, "-e"), transcript{Err: "Invalid argument(s)\n", Status: 1})
	silent, _ := fakeNode(t)
	check(t, cli(t, "ping\n", "-p", silent), transcript{Err: "Error: Server closed the connection\n", Status: 1})
}

func TestJSONOfOddReplies(t *testing.T) {
	for _, c := range [][3]string{
		{"--json", "*3\r\n,inf\r\n,nan\r\n,1.5\r\n", `["inf","nan",1.5]`},
		{"--json", "-ERR no\r\n", `{"error":"ERR no"}`},
		{"--json", "$1\r\n\xff\r\n", `{"base64":"/w=="}`},
		{"--json", "%2\r\n*1\r\n+a\r\n:1\r\n+\xff\r\n:2\r\n", `{"[\"a\"]":1,"{\"base64\":\"/w==\"}":2}`},
		{"--json", "=8\r\ntxt:a:\r\n\r\n", `"a:\r\n"`},
		{"--quoted-json", "$2\r\n\"\xff\r\n", `"\\\"\\xff"`},
	} {
		port, _ := fakeNode(t, c[1])
		check(t, cli(t, "", "-p", port, "-2", c[0], "info"), transcript{Out: c[2] + "\n"})
	}
}

func TestPipeHoldsBackMalformedCommand(t *testing.T) {
	const ping, set = "*1\r\n$4\r\nPING\r\n", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n"
	for _, bad := range []string{
		"$10\r\nMalmö city\r\n" + ping, "$20\r\nshort", "$9\r\nshort", "$7\r\nshort",
		"$5\r\nabc\r\n", "$4\r\nabc\n", "",
	} {
		var sent strings.Builder
		err := copyWholeCommands(&sent, strings.NewReader(ping+set+bad), 1)
		if sent.String() != ping || err == nil || !strings.HasPrefix(err.Error(), "command 2 is malformed") {
			t.Errorf("%q: sent %q, and got %v", bad, sent.String(), err)
		}
	}
	var sent strings.Builder
	input := strings.Repeat(ping, 10_000) + set + "$200000\r\n" + strings.Repeat("x", 200_000)
	if err := copyWholeCommands(&sent, strings.NewReader(input), 1); err != nil || sent.String() != input+"\r\n" {
		t.Errorf("sent %d of %d bytes, and got %v", sent.Len(), len(input), err)
	}
}

func TestPastedCharactersAreNamed(t *testing.T) {
	port, _ := fakeNode(t, "-ERR syntax error\r\n")
	check(t, cli(t, "set k \"v\"\u00a0\nset k \u201ca b\u201d\n", "-p", port), transcript{
		Out: "Invalid argument(s) (the text has a no-break space)\nERR syntax error\n\n",
		Err: "(the text has the curly quote U+201C)\n",
	})
}

func TestLoginIsRepeatedAfterRedirect(t *testing.T) {
	for _, login := range []string{"AUTH ro p", "hello 2 setname auth auth ro p"} {
		target, seen := fakeNode(t, "+OK\r\n", ":1\r\n")
		port, _ := fakeNode(t, "+OK\r\n", "-WRONGPASS x\r\n", "-MOVED 1 127.0.0.1:"+target+"\r\n")
		got := cli(t, login+"\nauth ro wrong\ndel k\n", "-c", "-p", port)
		if sent := requests(seen); got.Status != 0 || sent != "AUTH ro p; del k" {
			t.Errorf("%s: got %+v after the requests %q", login, got, sent)
		}
	}
	target, seen := fakeNode(t, "-WRONGPASS x\r\n", ":1\r\n")
	port, _ := fakeNode(t, "+OK\r\n", "+QUEUED\r\n", "*1\r\n+OK\r\n", "-MOVED 1 127.0.0.1:"+target+"\r\n")
	got := cli(t, "multi\nAUTH p\nexec\ndel k\n", "-c", "-p", port)
	if sent := requests(seen); got.Status != 1 || sent != "AUTH p" {
		t.Errorf("got %+v after the requests %q", got, sent)
	}
}

func TestBusyScriptCanBeStopped(t *testing.T) {
	for command, want := range map[string]string{
		"script kill": "; script kill", "FUNCTION KILL": "; FUNCTION KILL", "shutdown nosave": "; shutdown nosave",
		"flushdb": "", "script flush": "",
	} {
		port, seen := fakeNode(t, "-BUSY x\r\n", "+OK\r\n")
		got := cli(t, "", strings.Fields("-n 1 -p "+port+" "+command)...)
		if sent := requests(seen); (got.Status == 0) != (want != "") || sent != "SELECT 1"+want {
			t.Errorf("%s: got %+v after the requests %q", command, got, sent)
		}
	}
	port, seen := fakeNode(t, "-BUSY x\r\n", "+OK\r\n", "+OK\r\n", "+OK\r\n")
	got := cli(t, "script kill\nflushdb\n", "-n", "1", "-p", port)
	if sent := requests(seen); got.Status != 0 || sent != "SELECT 1; script kill; SELECT 1; flushdb" {
		t.Errorf("got %+v after the requests %q", got, sent)
	}
}

func TestClusterModeRefusesDatabase(t *testing.T) {
	port, seen := fakeNode(t, "+OK\r\n")
	for _, option := range []string{"-n 1", "-u redis://127.0.0.1:" + port + "/1"} {
		got := cli(t, "", strings.Fields(option+" --cluster call 127.0.0.1:"+port+" flushdb")...)
		if sent := requests(seen); got.Status != 1 || sent != "" || !strings.Contains(got.Err, "database 0") {
			t.Errorf("%s: got %+v after the requests %q", option, got, sent)
		}
	}
}

func TestClusterCallSetsExitStatus(t *testing.T) {
	nodes := strings.Repeat("a", 40) + " 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-16383"
	for options, want := range map[string]int{"-e": 1, "": 0} {
		port, _ := fakeNode(t, "+cluster_enabled:1\r\n", "+"+nodes+"\r\n", "-ERR no\r\n", "-ERR no\r\n")
		got := cli(t, "", strings.Fields(options+" --cluster call 127.0.0.1:"+port+" nope")...)
		if got.Status != want || !strings.Contains(got.Out, ": ERR no") {
			t.Errorf("%q: got %+v", options, got)
		}
	}
}

func TestErrorInTransactionSetsExitStatus(t *testing.T) {
	port, _ := fakeNode(t, "+OK\r\n", "+QUEUED\r\n", "*1\r\n-ERR no\r\n", "+PONG\r\n")
	check(t, cli(t, "multi\nincr k\nexec\nping\n", "-p", port, "-e"),
		transcript{Out: "OK\nQUEUED\nERR no\n\n", Err: "ERR no\n", Status: 1})
}

func TestScanPrintsJSON(t *testing.T) {
	port, _ := fakeNode(t, "*2\r\n$1\r\n0\r\n*2\r\n$2\r\na\n\r\n$1\r\n\xff\r\n")
	check(t, cli(t, "", "-p", port, "-2", "--json", "--scan"),
		transcript{Out: `"a\n"` + "\n" + `{"base64":"/w=="}` + "\n"})
}

func TestPipeLeavesInlineLimitToServer(t *testing.T) {
	var sent strings.Builder
	input := "*1\r\n$4\r\nPING\r\nSET k " + strings.Repeat("x", 200_000) + "\r\n"
	if err := copyWholeCommands(&sent, strings.NewReader(input), 1); err != nil || sent.String() != input {
		t.Errorf("sent %d of %d bytes, and got %v", sent.Len(), len(input), err)
	}
}
