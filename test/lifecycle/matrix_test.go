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

// cell is one event in one state: a server, those around it, and what the event may have done to the data.
type cell struct {
	*subject
	aof     bool // appendonly yes, appendfsync always; otherwise save rules
	control *oracle.Client
	master  *subject // that the server follows; nil: none
	replica *subject // that follows it; nil: none
	halves  bool     // a script writes two keys
	later   []func() // what to wait for when the server has been let go

	noDisk   bool // nothing can be written
	unsaved  bool // changes since the last save may be lost: SHUTDOWN NOSAVE, a kill
	unlogged bool // changes since then are not in the append-only file: it was turned off
	empties  bool // the event removes data
	emptied  bool // the event has removed the data
	hollow   bool // a replica has given up its data: should it become a master, it begins without
	foreign  bool // the server has taken over the data of another master, whose counter is another
	killed   bool
	fails    bool // the process may end with exit code 1: by a second signal, for want of a file
}

// TestMatrix has each event happen in each state. The scale says how many of the cells are visited and the seed says
// which, so each full run visits others.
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

// visit is one cell of the matrix.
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
	if aof { // the data is in its base, which is an RDB file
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
	case <-time.After(50 * time.Millisecond): // it waits for the end of the state
	}
	time.Sleep(10 * time.Millisecond) // for the reader and the writer to meet it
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
		c.endAndCompare()
	}
}

// over says that the process has ended.
func (c *cell) over() bool {
	select {
	case <-c.srv.Exited():
		return true
	default:
		return false
	}
}

// run sends a command from a client of its own, and says whether it has succeeded.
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

// clients connects again and again, as clients do, and has f called, until stop is closed or the process has ended.
func (c *cell) clients(stop chan struct{}, f func(*oracle.Client) error) (done chan struct{}) {
	done = make(chan struct{})
	go func() {
		defer close(done)
		for !c.over() {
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

// read looks at a key that is there all the time.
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

// beginsLog says whether an append-only file is being written anew. If it is the first one with the data of a master,
// as after a promotion, a kill loses what was acknowledged since: the file that is in force has the data from before.
func (c *cell) beginsLog() bool {
	client, err := c.srv.Dial()
	if err != nil {
		return false
	}
	defer client.Close()
	client.Timeout = time.Minute
	r, _ := client.Do("INFO", "persistence") // the process may have ended
	return strings.Contains(string(r.Text), "aof_rewrite_in_progress:1") || strings.Contains(string(r.Text), "aof_rewrite_scheduled:1")
}

// endAndCompare ends the server, starts it again, and looks at what is there.
func (c *cell) endAndCompare() {
	t := c.t
	how := syscall.SIGTERM
	if c.aof && c.acked%2 == 0 && !c.beginsLog() { // whatever was acknowledged is on disk
		how = syscall.SIGKILL
	}
	code := c.end(how)
	fatal := strings.Contains(c.srv.Log.String(), "Can't recover from AOF write error")
	if ok := code == 0 || code == -1 && (c.killed || how == syscall.SIGKILL) || code == 1 && (c.fails || fatal); !ok {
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
