package migrate

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
)

// copier writes keys with their values. Several workers, each with its own connections, encode and send what one
// goroutine cuts from a snapshot, or reads with DUMP.
//
//	rdb.Reader ──Record──> parcel of 1000 keys ──> worker: commands ──> target
//	          └──too large to be held─────────────────── parts ──────────^
type copier struct {
	to     []*client // of the workers; the first is for large values, which do not go through a worker
	notes  notes
	scope  *Scope
	report *report
	limit  *limiter // of keys
	read   *limiter // of bytes that DUMP returns
	hold   bool     // keys get the grace

	parcels chan *parcel
	used    sync.Pool // of parcels, whose memory serves again
	current *parcel
	workers sync.WaitGroup
	mu      sync.Mutex
	err     error // of the first worker that has failed
}

// parcel is keys for one database.
type parcel struct {
	db   int
	keys rdb.Batch
}

const (
	parcelBytes = 128 << 10
	parcelKeys  = 1000
)

// start begins to copy; end must follow.
func (c *copier) start() {
	c.parcels, c.current = make(chan *parcel, len(c.to)), &parcel{}
	c.used.New = func() any { return &parcel{} }
	for _, to := range c.to[1:] {
		c.workers.Go(func() {
			w := &writer{target: to.target}
			for p := range c.parcels {
				if c.failed() == nil { // else the sender is to be freed
					c.fail(c.write(to, w, p))
				}
				p.keys.Reset()
				c.used.Put(p)
			}
			w.tell(c.report)
		})
	}
}

// end waits until all is written.
func (c *copier) end() error {
	c.pass()
	close(c.parcels)
	c.workers.Wait()
	return c.failed()
}

func (c *copier) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
}

func (c *copier) failed() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// add has a key written, or if it is Streamed writes what read decodes.
func (c *copier) add(r *rdb.Record, read func(rdb.Visitor) error) error {
	db, ok := c.scope.db(int(r.DB))
	if !ok || !c.scope.wants(r.Name) || !c.scope.wantsKind(r.Type.Kind()) {
		return nil
	}
	c.limit.wait(1)
	if r.Expire >= 0 && c.hold {
		r.Expire += grace.Milliseconds()
	}
	if r.Streamed {
		return c.large(db, r, read)
	}
	if db != c.current.db {
		c.pass()
		c.current.db = db
	}
	c.current.keys.Add(r)
	if c.current.keys.Bytes() >= parcelBytes || c.current.keys.Len() >= parcelKeys {
		c.pass()
	}
	return c.failed()
}

// pass gives the parcel to a worker.
func (c *copier) pass() {
	if c.current.keys.Len() > 0 {
		db := c.current.db
		c.parcels <- c.current
		c.current = c.used.Get().(*parcel)
		c.current.db = db
	}
}

func (c *copier) write(to *client, w *writer, p *parcel) error {
	n := p.keys.Len()
	units, all := make([]unit, n), make([]*unit, 0, n)
	w.script.Buf = make([]byte, 0, p.keys.Bytes()+64*n)
	for i := range n {
		if u := &units[i]; c.encode(to, w, p.keys.Record(i), u) {
			all = append(all, u)
		}
	}
	if err := to.do(p.db, all...); err != nil {
		return err
	}
	for i := range n {
		if len(units[i].replies) == 0 {
			continue
		}
		if err := c.retry(to, w, p, i, units[i].replies[0].Str); err != nil {
			return err
		}
	}
	c.report.keys.Add(int64(n))
	c.report.bytes.Add(int64(p.keys.Bytes()))
	return nil
}

// encode makes a unit of a key, and says whether that was possible.
func (c *copier) encode(to *client, w *writer, r *rdb.Record, u *unit) bool {
	from, count := len(w.script.Buf), w.script.N
	err := w.record(r)
	if err != nil && !errors.Is(err, rdb.ReasonEmptyKey) {
		c.report.problem("%.100q was not copied: %v", r.Name, err)
	}
	if err != nil {
		w.script.Buf, w.script.N = w.script.Buf[:from], count
		return false
	}
	u.slot, u.text, u.n = to.slot(r.Name), w.script.Buf[from:], w.script.N-count
	return true
}

// retry writes a key by ordinary commands that the target did not want to RESTORE.
func (c *copier) retry(to *client, w *writer, p *parcel, i int, reason string) error {
	r := p.keys.Record(i)
	if strings.Contains(reason, "DUMP payload version") || strings.Contains(reason, "Bad data format") {
		w.plain = true
		u := &unit{}
		ok := c.encode(to, w, r, u)
		w.plain = false
		if !ok {
			return nil
		}
		if err := to.do(p.db, u); err != nil {
			return err
		}
		if len(u.replies) == 0 {
			return nil
		}
		reason = u.replies[0].Str
	}
	c.report.problem("%.100q was not copied: %s", r.Name, reason)
	return nil
}

// large writes a value in parts, each of them once: some commands would add their elements again.
func (c *copier) large(db int, r *rdb.Record, read func(rdb.Visitor) error) error {
	to := c.to[0]
	w := &writer{target: to.target}
	slot := to.slot(r.Name)
	part := c.notes.part(slot, to.cluster())
	name, refused := string(r.Name), ""
	err := w.streamed(r, read, func() error {
		u := &unit{slot: slot, n: w.script.N + 3, once: &stamp{part, newToken()}}
		u.text = append(resp.AppendCommand(nil, "MULTI"), w.script.Buf...)
		u.text = resp.AppendCommand(u.text, "SET", u.once.key, u.once.value)
		u.text = resp.AppendCommand(u.text, "EXEC")
		c.report.bytes.Add(int64(len(w.script.Buf)))
		w.script.Buf, w.script.N = w.script.Buf[:0], 0
		if err := to.do(db, u); err != nil {
			return err
		}
		if len(u.replies) > 0 && refused == "" {
			refused = u.replies[0].String()
		}
		return nil
	})
	if refused != "" {
		c.report.problem("%.100q was not copied: %.300s", name, refused)
	}
	w.tell(c.report)
	c.report.keys.Add(1)
	if errors.Is(err, rdb.ReasonEmptyKey) {
		err = nil
	}
	if err != nil {
		return err
	}
	return to.remove(db, []string{part})
}

// errCommandAmongKeys refuses a file that a replica of a Valkey 9.2 has received from a master that saves without a
// fork.
var errCommandAmongKeys = errors.New("the file has commands among its keys: load it into a server and save it anew")

// snapshot copies an RDB file up to its end.
func (c *copier) snapshot(in *rdb.Reader) error {
	for {
		r, err := in.Next()
		if err != nil {
			return err
		}
		switch r.Kind {
		case rdb.RecordKey:
			err = c.add(r, in.Value)
		case rdb.RecordFunction:
			err = c.library(string(r.Aux))
		case rdb.RecordCommand:
			err = errCommandAmongKeys
		case rdb.RecordEnd:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// library copies a library of functions.
func (c *copier) library(code string) error {
	if c.to[0].format < 10 {
		c.report.problem("a library of functions was not copied: the target is older than Redis 7.0")
		return nil
	}
	err := c.to[0].everywhere(0, "FUNCTION", "LOAD", "REPLACE", code)
	if reply, ok := err.(replyError); ok && !reply.hopeless() {
		c.report.problem("a library of functions was not copied: %s", reply)
		return nil
	}
	return err
}

// keys copies keys of a database that are read with DUMP. Keys that no longer exist are removed from the target.
func (c *copier) keys(from *client, db int, names []string) error {
	units := make([]*unit, 0, 2*len(names))
	for _, name := range names {
		units = append(units, from.command(name, "DUMP", name), from.command(name, "PTTL", name))
	}
	if len(units) == 0 {
		return nil
	}
	if err := from.do(db, units...); err != nil {
		return err
	}
	now := time.Now().UnixMilli()
	var gone []string
	for i, name := range names {
		payload, ttl := units[2*i].replies[0], units[2*i+1].replies[0]
		switch {
		case payload.IsError():
			return fmt.Errorf("DUMP %.100q: %w", name, replyError(payload.Str))
		case payload.Null || ttl.Int == -2:
			gone = append(gone, name)
			continue
		}
		c.read.wait(len(payload.Str))
		r, err := recordOf(db, name, payload.Str)
		if err != nil {
			c.report.problem("%.100q was not copied: %v", name, err)
			continue
		}
		if ttl.Int >= 0 {
			r.Expire = now + ttl.Int
		}
		if err := c.add(r, nil); err != nil {
			return err
		}
	}
	to, ok := c.scope.db(db)
	if !ok {
		return nil
	}
	return c.to[0].remove(to, gone)
}

// recordOf is a key as DUMP returns its value.
func recordOf(db int, name, payload string) (*rdb.Record, error) {
	value, version, err := rdb.VerifyPayload([]byte(payload), false)
	if err != nil {
		return nil, err
	}
	t, err := rdb.PayloadType(value, version)
	if err != nil {
		return nil, err
	}
	return &rdb.Record{Kind: rdb.RecordKey, DB: uint64(db), Name: []byte(name), Type: t, Raw: value[1:], Expire: -1, Idle: -1, Freq: -1}, nil
}

// close closes the connections.
func (c *copier) close() {
	for _, to := range c.to {
		to.close()
	}
}
