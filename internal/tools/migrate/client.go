package migrate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
)

// client runs commands where the keys are, on a server or the masters of a cluster. What a server cannot do now it
// tries again, also after the connection was cut or another server has taken over. It serves one goroutine.
type client struct {
	site     *Site
	name     string        // of its connections, so that a successor can end them; "": none
	patience time.Duration // for how long nothing may get on
	say      func(format string, args ...any)

	owned  func() error // if set: fails after a cut if the target has lost data or another process has taken over
	strict bool         // no server may be restarted, or replaced after a cut: it might have lost keys

	conns  map[string]*conn
	slots  []string          // the address of each slot's master; nil: no cluster
	host   string            // where there is no cluster
	target                   // what the servers can take
	runs   map[string]string // the run_id of each server
}

// retryAfter is the time between two attempts.
const retryAfter = 200 * time.Millisecond

// errRestarted says that a server which had keys may have lost some.
var errRestarted = errors.New("a server of the target was restarted or replaced")

// unit is commands that belong together: their keys are in one slot, and they are repeated together.
type unit struct {
	slot int
	text []byte // the commands, in RESP
	n    int    // how many

	// once says that the unit must not run twice: it is a transaction that sets this key to this value. After a cut the
	// client looks whether it did.
	once *stamp

	replies []resp.Value // all of them, if keep is set, else those with an error
	at      []int        // the number of the command of each of replies
	keep    bool

	doubt bool   // it was sent, and may have run or not
	host  string // the server that is to run it, whichever has the slot; "": the one that has it
	ask   bool   // host gets the slot just now, and has to be asked (ASKING)
}

type stamp struct{ key, value string }

func newClient(site *Site, name string, patience time.Duration, say func(string, ...any)) (*client, error) {
	c := &client{site: site, name: name, patience: patience, say: say, conns: map[string]*conn{}, runs: map[string]string{}}
	if err := c.locate(); err != nil {
		return nil, err
	}
	for _, host := range c.masters() {
		if _, err := c.conn(host, 0); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// locate learns where keys are.
func (c *client) locate() error {
	ranges, err := c.site.layout()
	if err != nil {
		return err
	}
	if ranges == nil {
		c.host, err = c.site.Resolve()
		return err
	}
	c.slots = make([]string, crc.Slots)
	for _, r := range ranges {
		for slot := r.first; slot <= r.last; slot++ {
			c.slots[slot] = r.host
		}
	}
	return nil
}

// cluster says whether keys are in slots.
func (c *client) cluster() bool { return c.slots != nil }

// slot returns where a key is, 0 outside of clusters.
func (c *client) slot(key []byte) int {
	if c.slots == nil {
		return 0
	}
	return crc.Slot(key)
}

// masters returns the addresses of all servers.
func (c *client) masters() []string {
	if c.slots == nil {
		return []string{c.host}
	}
	all := map[string]bool{}
	for _, host := range c.slots {
		if host != "" {
			all[host] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func (c *client) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
	clear(c.conns)
}

// conn returns a connection to a server in a database.
func (c *client) conn(host string, db int) (*conn, error) {
	to := c.conns[host]
	if to == nil {
		var err error
		if to, err = c.site.dial(host); err != nil {
			return nil, err
		}
		if err = c.greet(host, to); err != nil {
			to.Close()
			return nil, err
		}
		c.conns[host] = to
	}
	if to.db != db {
		if _, err := to.ask("SELECT", strconv.Itoa(db)); err != nil {
			return nil, err
		}
		to.db = db
	}
	return to, nil
}

// greet begins a connection to a server.
func (c *client) greet(host string, to *conn) error {
	if c.name != "" {
		err := to.succeed(c.name)
		var refused replyError
		switch {
		case errors.As(err, &refused):
			c.say("%s does not let connections of an earlier run be ended: wait some seconds before you start again after a crash (%v)", host, err)
			c.name = ""
		case err != nil:
			return err
		}
	}
	info, err := to.info("server")
	if err != nil {
		return err
	}
	if c.strict && c.runs[host] != info["run_id"] {
		return fmt.Errorf("%w: %s", errRestarted, host)
	}
	c.runs[host] = info["run_id"]
	// The version number does not tell whether members can expire.
	known, err := to.ask("COMMAND", "INFO", "SPEXPIREAT")
	if refused := (replyError)(""); err != nil && !errors.As(err, &refused) {
		return err
	}
	members := len(known.Elems) == 1 && !known.Elems[0].Null
	if c.format == 0 {
		c.target = target{formatOf(info), members}
	} else {
		c.target = target{min(c.format, formatOf(info)), c.members && members}
	}
	return nil
}

// succeed ends the connections that have the name, also with "/..." behind it, and takes it. Otherwise the server might
// still find commands on one that was cut, or whose process was killed, after this one has looked how far it got.
func (c *conn) succeed(name string) error {
	v, err := c.ask("CLIENT", "LIST")
	if err != nil {
		return err
	}
	for line := range strings.Lines(v.Str) {
		id, fields, _ := strings.Cut(strings.TrimPrefix(line, "id="), " ")
		if !strings.Contains(fields, " name="+name+" ") && !strings.Contains(fields, " name="+name+"/") {
			continue
		}
		if _, err := c.ask("CLIENT", "KILL", "ID", id); err != nil && !strings.Contains(err.Error(), "No such client") {
			return err
		}
	}
	_, err = c.ask("CLIENT", "SETNAME", name)
	return err
}

// forget closes a connection after which nothing is certain.
func (c *client) forget(host string) {
	if conn := c.conns[host]; conn != nil {
		conn.Close()
		delete(c.conns, host)
	}
}

// do runs units in a database. It returns when all have run, or with an error that waiting does not cure. Error replies
// that concern a unit alone are in its replies.
func (c *client) do(db int, units ...*unit) error {
	progress, said := time.Now(), false
	for {
		left, why := c.try(db, units)
		if len(left) == 0 {
			return nil
		}
		if len(left) < len(units) {
			progress = time.Now()
		}
		units = left
		var reply replyError
		answered := errors.As(why, &reply)
		redirected := answered && reply.is("MOVED", "ASK")
		switch {
		case errors.Is(why, errRestarted) || answered && !reply.passes() && !(reply.is("READONLY") && c.site.Master != ""):
			return why
		case time.Since(progress) > c.patience:
			return fmt.Errorf("gave up after %v: %w", c.patience, why)
		case !redirected:
			if !said {
				c.say("waiting: %v", why)
				said = true
			}
			time.Sleep(retryAfter)
		case reply.is("MOVED"):
			time.Sleep(retryAfter / 20) // the nodes hear of it one after the other
		}
		if !reply.is("ASK") {
			c.locate() // as long as that fails, the old places are as good as any
		}
		if c.owned != nil && slices.ContainsFunc(units, func(u *unit) bool { return u.doubt }) {
			if err := c.owned(); err != nil {
				return err
			}
		}
	}
}

// passes says whether the error is one that may be gone later, or elsewhere.
func (e replyError) passes() bool {
	return e.is("MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "BUSY", "MASTERDOWN", "OOM", "MISCONF", "NOREPLICAS")
}

// hopeless says whether no command will succeed before an operator removes the cause.
func (e replyError) hopeless() bool { return e.is("READONLY", "NOAUTH", "NOPERM", "WRONGPASS") }

// try runs units and returns those that have to run again, and why.
func (c *client) try(db int, units []*unit) (left []*unit, why error) {
	var hosts []string
	queues := map[string][]*unit{}
	for _, u := range units {
		host := c.host
		if c.slots != nil {
			host = c.slots[u.slot]
		}
		if u.host != "" {
			host = u.host
		}
		if queues[host] == nil {
			hosts = append(hosts, host)
		}
		queues[host] = append(queues[host], u)
	}
	fail := func(host string, units []*unit, err error) {
		left, why = append(left, units...), err
		c.forget(host)
	}
	for _, host := range hosts {
		sent, err := c.send(host, db, queues[host])
		if err != nil {
			fail(host, queues[host], err)
		}
		queues[host] = sent
	}
	for _, host := range hosts {
		for i, u := range queues[host] {
			err := c.conns[host].receive(u)
			var reply replyError
			if err != nil && !errors.As(err, &reply) {
				for _, u := range queues[host][i:] {
					u.doubt = true
				}
				fail(host, queues[host][i:], err)
				break
			}
			if err != nil {
				left, why = append(left, u), err
				if u.ask {
					u.ask, u.host = false, ""
				}
				if reply.is("ASK") {
					u.ask, u.host = true, string(reply)[strings.LastIndexByte(string(reply), ' ')+1:]
				}
			}
		}
	}
	return left, why
}

// send sends units to a server, leaves out the ones that have run already, and returns the others.
func (c *client) send(host string, db int, units []*unit) (sent []*unit, err error) {
	to, err := c.conn(host, db)
	if err != nil {
		return nil, err
	}
	for _, u := range units {
		if u.doubt && u.once != nil {
			v, err := to.ask("GET", u.once.key)
			if err != nil {
				return nil, err
			}
			if v.Str == u.once.value {
				continue
			}
		}
		sent = append(sent, u)
	}
	for _, u := range sent {
		u.replies, u.at, u.doubt = nil, nil, false
		if u.ask {
			to.send("ASKING")
		}
		to.out = append(to.out, u.text...)
	}
	if err := to.flush(); err != nil {
		for _, u := range sent {
			u.doubt = true
		}
		return nil, err
	}
	return sent, nil
}

// receive reads the replies to a unit. A replyError says that it has to run again.
func (c *conn) receive(u *unit) error {
	if u.ask {
		if _, err := c.replies.Read(); err != nil {
			return err
		}
	}
	var again error
	for i := range u.n {
		v, err := c.replies.Read()
		if err != nil {
			return err
		}
		failed := v.IsError()
		if failed {
			text := v.Str
			if _, cause, ok := strings.Cut(text, "EXECABORT Transaction discarded because of: "); ok {
				text = cause
			}
			if e := replyError(text); again == nil && (e.passes() || e.hopeless()) {
				again = e
			}
		}
		if u.keep || failed || slices.ContainsFunc(v.Elems, resp.Value.IsError) {
			u.replies, u.at = append(u.replies, v), append(u.at, i)
		}
	}
	return again
}

// command is a unit of one command, whose reply is kept. Its first key, if it has one, says where it runs.
func (c *client) command(key string, args ...string) *unit {
	u := &unit{text: resp.AppendCommand(nil, args...), n: 1, keep: true}
	if key != "" {
		u.slot = c.slot([]byte(key))
	}
	return u
}

// run runs one command on the server that has a key. An error reply is a replyError.
func (c *client) run(db int, key string, args ...string) (v resp.Value, err error) {
	u := c.command(key, args...)
	if err := c.do(db, u); err != nil {
		return v, err
	}
	v = u.replies[0]
	if v.IsError() {
		err = replyError(v.Str)
	}
	return v, err
}

// info returns the fields of INFO, or of a section of it, of one of the servers.
func (c *client) info(host string, section ...string) (fields, error) {
	u := c.command("", append([]string{"INFO"}, section...)...)
	u.host = host
	if err := c.do(0, u); err != nil {
		return nil, err
	}
	return readInfo(u.replies[0].Str), nil
}

// everywhere runs a command on all servers, one after the other.
func (c *client) everywhere(db int, args ...string) error {
	for _, host := range c.masters() {
		u := c.command("", args...)
		u.host = host
		if err := c.do(db, u); err != nil {
			return err
		}
		if v := u.replies[0]; v.IsError() {
			return replyError(v.Str)
		}
	}
	return nil
}

// scan passes on the names of all keys of a database, some of them more than once.
func (c *client) scan(db int, pattern string, each func(keys []string) error) error {
	args := []string{"SCAN", "0", "COUNT", "1000"}
	if pattern != "" {
		args = append(args, "MATCH", pattern)
	}
	for _, host := range c.masters() {
		for args[1] = "0"; ; {
			u := c.command("", args...)
			u.host = host
			if err := c.do(db, u); err != nil {
				return err
			}
			v := u.replies[0]
			if v.IsError() {
				return replyError(v.Str)
			}
			keys := make([]string, len(v.Elems[1].Elems))
			for i, e := range v.Elems[1].Elems {
				keys[i] = e.Str
			}
			if err := each(keys); err != nil {
				return err
			}
			args[1] = v.Elems[0].Str
			if args[1] == "0" {
				break
			}
		}
	}
	return nil
}

// population is how many keys a database has, and how many of them expire.
type population struct{ keys, expires int64 }

// databases returns the databases that have keys.
func (c *client) databases() (map[int]population, error) {
	dbs := map[int]population{}
	for _, host := range c.masters() {
		u := c.command("", "INFO", "keyspace")
		u.host = host
		if err := c.do(0, u); err != nil {
			return nil, err
		}
		for line := range strings.Lines(u.replies[0].Str) {
			var db int
			var p population
			if n, _ := fmt.Sscanf(line, "db%d:keys=%d,expires=%d", &db, &p.keys, &p.expires); n == 3 {
				dbs[db] = population{dbs[db].keys + p.keys, dbs[db].expires + p.expires}
			}
		}
	}
	return dbs, nil
}

// remove deletes keys.
func (c *client) remove(db int, keys []string) error {
	word := "UNLINK"
	if c.format < 8 {
		word = "DEL"
	}
	units := make([]*unit, len(keys))
	for i, key := range keys {
		units[i] = c.command(key, word, key)
	}
	if len(units) == 0 {
		return nil
	}
	return c.do(db, units...)
}
