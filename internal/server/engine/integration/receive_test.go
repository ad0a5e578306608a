package integration_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// largeValue returns a value in which no two pages are equal.
func largeValue(size, seed int) string {
	var b []byte
	for i := 0; len(b) < size; i++ {
		b = fmt.Appendf(b, "%d.%d ", seed, i)
	}
	return string(b[:size])
}

// sendHalf sends the first half of the commands, waits until the server has read it, and returns a function that sends
// the rest.
func sendHalf(c, other *servertest.Client, commands []byte) (finish func()) {
	c.T.Helper()
	send := func(part []byte) {
		if _, err := c.Conn.Write(part); err != nil {
			c.T.Fatal(err)
		}
	}
	id, half := strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10), len(commands)/2
	send(commands[:half])
	other.Await("half of the command", func() bool {
		fields := servertest.ClientFields(servertest.Flat(other.Do("CLIENT", "LIST", "ID", id)))
		unread, _ := strconv.Atoi(fields["qbuf"])
		return unread > half-1000
	})
	return func() { send(commands[half:]) }
}

// TestLargeSetWithConcurrentChanges runs other commands while the value of a large SET is being read into its stripe.
func TestLargeSetWithConcurrentChanges(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c, other := ts.Dial(), ts.Dial()
		for i, meanwhile := range []string{
			"ping", "set k other", "flushall", "flushall async", "debug reload", "swapdb 0 1", "bgsave", "memory purge",
			"client pause 50 write", "debug sleep 1.3", "eval 'for i=1,1e6 do end' 1 k",
		} {
			value := largeValue(300_000+i*4093, i)
			commands := resp.AppendCommand(nil, "SET", "k", value, "EX", "1000")
			commands = resp.AppendCommand(commands, "APPEND", "k", "appended")
			finish := sendHalf(c, other, resp.AppendCommand(commands, "GET", "k"))
			other.Line(meanwhile)
			other.Want("ping", "PONG")
			finish()
			set, length, got := servertest.Flat(c.Receive()), c.Receive().Int, servertest.Flat(c.Receive())
			if right := got == "$"+value+"appended"; set != "+OK" || length != int64(len(value)+8) || !right {
				t.Errorf("%s: SET replied %s, APPEND %d; the value is right: %v", meanwhile, set, length, right)
			}
		}
	})
}

// TestLargeSetDuringBusyScript closes the connection, which needs the stripe's lock, while a script holds the gate.
func TestLargeSetDuringBusyScript(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ts := servertest.Start(t, 1)
	c, ending, script, other := ts.Dial(), ts.Dial(), ts.Dial(), ts.Dial()
	other.Want("config set busy-reply-threshold 10", "OK")
	command := resp.AppendCommand(nil, "SET", "k", largeValue(300_000, 0))
	finish := sendHalf(c, other, command)
	sendHalf(ending, other, command)
	script.Send("EVAL", "redis.call('get', KEYS[1]) while true do end", "1", "k")
	other.Await("BUSY", func() bool { return strings.Contains(servertest.Flat(other.Do("GET", "k")), "BUSY") })
	ending.Conn.Close()
	finish()
	if got := servertest.Flat(c.Receive()); !strings.Contains(got, "BUSY") {
		t.Errorf("SET replied %s", got)
	}
	other.Want("script kill", "OK")
	script.Receive()
	other.Want("exists k", "0")
}

// TestLargeSetsOfAllForms includes options and key names that do not fit in the space reserved around the value.
func TestLargeSetsOfAllForms(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		old := largeValue(100_000, 0)
		for i, form := range []string{
			"set k V", "setex k 100 V", "psetex k 100000 V", "getset k V", "set k V get", "set k V ifeq OLD",
			"set " + strings.Repeat("k", 600) + " V", "mset k V",
		} {
			words, value := strings.Fields(form), largeValue(200_000, i+1)
			c.Do("SET", words[1], old)
			for k, w := range words {
				words[k] = strings.NewReplacer("V", value, "OLD", old).Replace(w)
			}
			if got := servertest.Flat(c.Do(words...)); got != "+OK" && got != "$"+old {
				t.Errorf("%.20s: the reply is %.40s", form, got)
			}
			if servertest.Flat(c.Do("GET", words[1])) != "$"+value {
				t.Errorf("%.20s: stored value differs", form)
			}
		}
	})
}

// TestAppendDuringLargeSet covers the input that follows a value. It is in the value's block, where another client's
// APPEND would write.
func TestAppendDuringLargeSet(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 2)
	c, other := ts.Dial(), ts.Dial()
	const rounds = 100
	var appending sync.WaitGroup
	defer appending.Wait()
	appending.Go(func() {
		appends := bytes.Repeat(resp.AppendCommand(nil, "APPEND", "k", strings.Repeat("x", 100)), 20)
		for range 5 * rounds {
			if _, err := other.Conn.Write(appends); err != nil {
				return
			}
			for range 20 {
				_, _ = other.Reader.Read() // the main client detects a crashed server
			}
		}
	})
	commands := resp.AppendCommand(resp.AppendCommand(nil, "SET", "k", largeValue(100_000, 0)), "ECHO", "behind")
	for range rounds {
		if _, err := c.Conn.Write(commands); err != nil {
			t.Fatal(err)
		}
		if set, echo := servertest.Flat(c.Receive()), servertest.Flat(c.Receive()); set != "+OK" || echo != "$behind" {
			t.Fatalf("the replies are %s and %s", set, echo)
		}
	}
}
