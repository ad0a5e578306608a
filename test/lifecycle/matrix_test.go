package lifecycle

import (
	"hash/fnv"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

// cell is one combination of state and event. It holds the server, its master and replica, and the effects that the
// event is permitted to have on the data.
type cell struct {
	*subject
	aof     bool // appendonly yes, appendfsync always; otherwise save rules
	control *oracle.Client
	master  *subject // the server's master, or nil
	replica *subject // the server's replica, or nil
	halves  bool     // a script writes two keys
	later   []func() // conditions to wait for after the state is released

	noDisk    bool // the disk is not writable
	unsaved   bool // changes since the last save may be lost, as after SHUTDOWN NOSAVE or a kill
	unlogged  bool // AOF was disabled, so later changes are not logged
	empties   bool // the event removes data
	emptied   bool // the event has removed the data
	discarded bool // a replica has discarded its data, and would be empty if promoted
	foreign   bool // the server has synchronized with another master, which has a different counter
	killed    bool
	fails     bool // the process may exit with code 1, after a second signal or if a file is missing
}

// TestMatrix applies each event in each state. The scale determines how many cells are visited and the seed determines
// which, so each full run covers different cells.
func TestMatrix(t *testing.T) {
	const fullSize = 200 // cells
	all := 2 * len(states) * len(events)
	every := uint64(max(1, all/campaign.Size(t, fullSize)))
	seed := campaign.Seed(t)
	for _, persistence := range []string{"RDB", "AOF"} {
		for _, state := range states {
			for _, event := range events {
				name := persistence + "/" + state.name + "/" + event.name
				h := fnv.New64a()
				h.Write([]byte(name))
				if (h.Sum64()+seed)%every != 0 || !state.possible(persistence == "AOF") {
					continue
				}
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					visit(t, persistence == "AOF", state, event)
				})
			}
		}
	}
}

// visit tests one cell of the matrix.
func visit(t *testing.T, aof bool, state state, event event) {
	c := &cell{subject: &subject{t: t, dir: t.TempDir(), keys: 300, tcp: true}, aof: aof}
	c.args = []string{"--save", "3600 1", "--shutdown-timeout", "5", "--repl-diskless-sync-delay", "0", "--repl-timeout", "10"}
	if aof {
		c.args = append(c.args, "--appendonly", "yes", "--appendfsync", "always")
	}
	c.fill()
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the last log:\n%s", c.srv.Log)
		}
	})
	c.control = c.client()
	if aof { // the data is in the AOF's base file, which is in RDB format
		c.control.Must(t, "BGREWRITEAOF")
		c.await("aof_rewrite_in_progress", "0")
	}
	release := state.enter(c)
	stop := make(chan struct{})
	reader, writer := c.read(stop), c.write(stop)

	happened := make(chan struct{})
	go func() {
		defer close(happened)
		event.do(c)
	}()
	select {
	case <-happened:
	case <-time.After(50 * time.Millisecond): // the event is blocked until the state is released
	}
	time.Sleep(10 * time.Millisecond) // give the reader and the writer time to run in this state
	release()
	<-happened
	for _, f := range c.later {
		f()
	}
	close(stop)
	<-reader
	<-writer
	c.control.Close()
	if !t.Failed() {
		c.restartAndVerify()
	}
}

// hasExited reports whether the process has exited.
func (c *cell) hasExited() bool {
	select {
	case <-c.srv.Exited():
		return true
	default:
		return false
	}
}

// run sends a command on a new connection and reports whether it succeeded.
func (c *cell) run(argv ...string) bool {
	client, err := c.srv.Dial()
	if err != nil {
		return false
	}
	defer client.Close()
	client.Timeout = time.Minute
	r, err := client.Do(argv...)
	return err == nil && !r.IsError()
}

// clients repeatedly connects and calls f, until stop is closed or the process exits.
func (c *cell) clients(stop chan struct{}, f func(*oracle.Client) error) (done chan struct{}) {
	done = make(chan struct{})
	go func() {
		defer close(done)
		for !c.hasExited() {
			client, err := c.srv.Dial()
			if err != nil {
				return
			}
			client.Timeout = 5 * time.Second
			for err == nil {
				select {
				case <-stop:
					client.Close()
					return
				default:
					err = f(client)
				}
			}
			client.Close()
		}
	}()
	return done
}

// read repeatedly reads a key that must always exist.
func (c *cell) read(stop chan struct{}) (done chan struct{}) {
	i := 0
	return c.clients(stop, func(client *oracle.Client) error {
		i = (i + 1) % c.keys
		r, err := client.Do("GET", keyName(i))
		if err == nil && string(r.Text) != keyValue(i) && !refused(r) && !c.empties && !c.t.Failed() {
			c.t.Errorf("GET %s: %s", keyName(i), r)
		}
		return err
	})
}

// write increments the counter.
func (c *cell) write(stop chan struct{}) (done chan struct{}) {
	return c.clients(stop, func(client *oracle.Client) error {
		c.sent++
		r, err := client.Do("INCR", counter)
		if err != nil {
			return err
		}
		if n, ok := r.Int(); ok {
			c.acked = n
		} else if refused(r) || strings.HasPrefix(string(r.Text), "UNBLOCKED") {
			c.sent--
		} else {
			c.t.Errorf("INCR: %s", r)
		}
		time.Sleep(100 * time.Microsecond)
		return nil
	})
}

// isRewritingAOF reports whether a new AOF is being written. If it is the first AOF with a master's data, as after a
// promotion, a kill loses the writes acknowledged since then, because the active AOF still holds the earlier data.
func (c *cell) isRewritingAOF() bool {
	client, err := c.srv.Dial()
	if err != nil {
		return false
	}
	defer client.Close()
	client.Timeout = time.Minute
	r, _ := client.Do("INFO", "persistence") // the process may have exited
	return strings.Contains(string(r.Text), "aof_rewrite_in_progress:1") || strings.Contains(string(r.Text), "aof_rewrite_scheduled:1")
}

// restartAndVerify stops the server, starts it again and checks the data.
func (c *cell) restartAndVerify() {
	t := c.t
	how := syscall.SIGTERM
	if c.aof && c.acked%2 == 0 && !c.isRewritingAOF() { // all acknowledged writes are on disk
		how = syscall.SIGKILL
	}
	code := c.end(how)
	fatal := strings.Contains(c.srv.Log.String(), "Can't recover from AOF write error")
	if ok := code == 0 || (code == -1 && (c.killed || how == syscall.SIGKILL)) || (code == 1 && (c.fails || fatal)); !ok {
		t.Errorf("exit code %d; its log:\n%s", code, c.srv.Log)
	}
	before := c.srv.Log
	switch {
	case c.foreign:
		c.acked, c.sent = 0, c.sent+1<<32
	case c.aof && c.unlogged, !c.aof && c.unsaved:
		c.acked = 0
	}
	c.start()
	client := c.client()
	defer client.Close()
	if c.emptied {
		if r := c.get(client, "EXISTS", keyName(0)); string(r.Text) != "0" {
			t.Errorf("what FLUSHALL has removed is there again; the log before:\n%s", before)
		}
	} else {
		c.verifyBy(client)
	}
	if one, two := c.get(client, "EXISTS", "half:1"), c.get(client, "EXISTS", "half:2"); string(one.Text) != string(two.Text) {
		t.Errorf("half of a script is there; the log before:\n%s", before)
	}
	if t.Failed() {
		t.Logf("the log before:\n%s", before)
	}
	c.end(syscall.SIGTERM)
}
