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

// copier writes keys to the target. One goroutine reads keys from a snapshot or with DUMP. A pool of workers, each with
// its own connections, encodes and sends them.
//
//	rdb.Reader ──Record──> keyBatch of 1000 keys ──> worker: commands ──> target
//	          └──value too large to buffer─────────────── chunks ──────────^
type copier struct {
	// clients[0] is used by the reading goroutine, as for large values; each worker uses one of the others
	clients    []*client
	state      stateKeys
	scope      *Scope
	report     *report
	limit      *limiter // limits keys per second
	readLimit  *limiter // limits bytes per second read with DUMP
	extendTTLs bool     // add ttlExtension to expiration times

	batches chan *keyBatch
	pool    sync.Pool // reusable batches
	current *keyBatch
	workers sync.WaitGroup
	mu      sync.Mutex
	err     error // the first worker error
}

// keyBatch is a batch of keys for one database.
type keyBatch struct {
	db   int
	keys rdb.Batch
}

const (
	keyBatchBytes = 128 << 10
	keyBatchKeys  = 1000
)

// start starts the workers. The caller must call finish.
func (c *copier) start() {
	c.batches, c.current = make(chan *keyBatch, len(c.clients)), &keyBatch{}
	c.pool.New = func() any { return &keyBatch{} }
	for _, to := range c.clients[1:] {
		c.workers.Go(func() {
			w := &writer{capabilities: to.capabilities}
			for p := range c.batches {
				if c.firstError() == nil { // after a failure, keep draining the channel so that dispatch does not block
					c.fail(c.write(to, w, p))
				}
				p.keys.Reset()
				c.pool.Put(p)
			}
			w.reportLosses(c.report)
		})
	}
}

// finish waits until all keys are written, and returns the first error.
func (c *copier) finish() error {
	c.dispatch()
	close(c.batches)
	c.workers.Wait()
	return c.firstError()
}

func (c *copier) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
}

func (c *copier) firstError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// add queues a key for writing. A value that is too large to buffer (r.Streamed) is instead decoded with readValue and
// written immediately.
func (c *copier) add(r *rdb.Record, readValue func(rdb.Visitor) error) error {
	db, ok := c.scope.db(int(r.DB))
	if !ok || !c.scope.includes(r.Name) || !c.scope.includesKind(r.Type.Kind()) {
		return nil
	}
	c.limit.wait(1)
	if r.Expire >= 0 && c.extendTTLs {
		r.Expire += ttlExtension.Milliseconds()
	}
	if r.Streamed {
		return c.copyLarge(db, r, readValue)
	}
	if db != c.current.db {
		c.dispatch()
		c.current.db = db
	}
	c.current.keys.Add(r)
	if c.current.keys.Bytes() >= keyBatchBytes || c.current.keys.Len() >= keyBatchKeys {
		c.dispatch()
	}
	return c.firstError()
}

// dispatch passes the current batch to a worker.
func (c *copier) dispatch() {
	if c.current.keys.Len() > 0 {
		db := c.current.db
		c.batches <- c.current
		c.current = c.pool.Get().(*keyBatch)
		c.current.db = db
	}
}

// write sends a batch of keys to the target, and retries those that the target rejects.
func (c *copier) write(to *client, w *writer, p *keyBatch) error {
	n := p.keys.Len()
	reqs, all := make([]request, n), make([]*request, 0, n)
	w.script.Buf = make([]byte, 0, p.keys.Bytes()+64*n)
	for i := range n {
		if req := &reqs[i]; c.encode(to, w, p.keys.Record(i), req) {
			all = append(all, req)
		}
	}
	if err := to.do(p.db, all...); err != nil {
		return err
	}
	for i := range n {
		if len(reqs[i].replies) == 0 {
			continue
		}
		if err := c.retry(to, w, p, i, reqs[i].replies[0].Str); err != nil {
			return err
		}
	}
	c.report.keys.Add(int64(n))
	c.report.bytes.Add(int64(p.keys.Bytes()))
	return nil
}

// encode fills in req with the commands that write a key, and reports whether it succeeded.
func (c *copier) encode(to *client, w *writer, r *rdb.Record, req *request) bool {
	from, count := len(w.script.Buf), w.script.N
	err := w.record(r)
	if err != nil && !errors.Is(err, rdb.ReasonEmptyKey) {
		c.report.problem("%.100q was not copied: %v", r.Name, err)
	}
	if err != nil {
		w.script.Buf, w.script.N = w.script.Buf[:from], count
		return false
	}
	req.slot, req.text, req.n = to.slot(r.Name), w.script.Buf[from:], w.script.N-count
	return true
}

// retry handles a key that the target rejected. If RESTORE rejected the payload format, it writes the key with ordinary
// commands; otherwise it reports a problem.
func (c *copier) retry(to *client, w *writer, p *keyBatch, i int, reason string) error {
	r := p.keys.Record(i)
	if strings.Contains(reason, "DUMP payload version") || strings.Contains(reason, "Bad data format") {
		w.avoidRestore = true
		req := &request{}
		ok := c.encode(to, w, r, req)
		w.avoidRestore = false
		if !ok {
			return nil
		}
		if err := to.do(p.db, req); err != nil {
			return err
		}
		if len(req.replies) == 0 {
			return nil
		}
		reason = req.replies[0].Str
	}
	c.report.problem("%.100q was not copied: %s", r.Name, reason)
	return nil
}

// copyLarge writes a large value in chunks. Each chunk must be applied exactly once, because repeating a command such
// as RPUSH would duplicate elements. A chunk is therefore a transaction that also sets a marker key, which shows after
// a lost connection whether the chunk was applied.
func (c *copier) copyLarge(db int, r *rdb.Record, readValue func(rdb.Visitor) error) error {
	to := c.clients[0]
	w := &writer{capabilities: to.capabilities}
	slot := to.slot(r.Name)
	markerKey := c.state.chunkMarker(slot, to.isCluster())
	name, rejection := string(r.Name), ""
	err := w.writeStreamed(r, readValue, func() error {
		req := &request{slot: slot, n: w.script.N + 3, marker: &marker{markerKey, newToken()}}
		req.text = append(resp.AppendCommand(nil, "MULTI"), w.script.Buf...)
		req.text = resp.AppendCommand(req.text, "SET", req.marker.key, req.marker.value)
		req.text = resp.AppendCommand(req.text, "EXEC")
		c.report.bytes.Add(int64(len(w.script.Buf)))
		w.script.Buf, w.script.N = w.script.Buf[:0], 0
		if err := to.do(db, req); err != nil {
			return err
		}
		if len(req.replies) > 0 && rejection == "" {
			rejection = req.replies[0].String()
		}
		return nil
	})
	if rejection != "" {
		c.report.problem("%.100q was not copied: %.300s", name, rejection)
	}
	w.reportLosses(c.report)
	c.report.keys.Add(1)
	if errors.Is(err, rdb.ReasonEmptyKey) {
		err = nil
	}
	if err != nil {
		return err
	}
	return to.remove(db, []string{markerKey})
}

// copyOptions are the options for reading an RDB file whose keys are copied. A module value can be written only with
// RESTORE, so it is buffered up to the default of proto-max-bulk-len, the size of the largest payload.
var copyOptions = rdb.ReadOptions{MaxBufferedModule: 512 << 20}

// errCommandAmongKeys rejects an RDB file that contains commands. A Valkey 9.2 replica receives such a file from a
// master that saves without forking.
var errCommandAmongKeys = errors.New("the RDB file contains commands: load it into a server and save it again")

// copySnapshot copies all keys and functions of an RDB file.
func (c *copier) copySnapshot(in *rdb.Reader) error {
	for {
		r, err := in.Next()
		if err != nil {
			return err
		}
		switch r.Kind {
		case rdb.RecordKey:
			err = c.add(r, in.Value)
		case rdb.RecordFunction:
			err = c.copyLibrary(string(r.Aux))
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

// copyLibrary loads a function library into the target.
func (c *copier) copyLibrary(code string) error {
	if c.clients[0].rdbVersion < 10 {
		c.report.problem("a function library was not copied: the target is older than Redis 7.0")
		return nil
	}
	err := c.clients[0].broadcast(0, "FUNCTION", "LOAD", "REPLACE", code)
	if reply, ok := err.(replyError); ok && !reply.isFatal() {
		c.report.problem("a function library was not copied: %s", reply)
		return nil
	}
	return err
}

// copyKeys copies the named keys of a database with DUMP. Keys that no longer exist in the source are deleted from the
// target.
func (c *copier) copyKeys(from *client, db int, names []string) error {
	reqs := make([]*request, 0, 2*len(names))
	for _, name := range names {
		reqs = append(reqs, from.command(name, "DUMP", name), from.command(name, "PTTL", name))
	}
	if len(reqs) == 0 {
		return nil
	}
	if err := from.do(db, reqs...); err != nil {
		return err
	}
	now := time.Now().UnixMilli()
	var deleted []string
	for i, name := range names {
		payload, ttl := reqs[2*i].replies[0], reqs[2*i+1].replies[0]
		switch {
		case payload.IsError():
			return fmt.Errorf("DUMP %.100q: %w", name, replyError(payload.Str))
		case payload.Null || ttl.Int == -2:
			deleted = append(deleted, name)
			continue
		}
		c.readLimit.wait(len(payload.Str))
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
	return c.clients[0].remove(to, deleted)
}

// recordOf converts a DUMP payload to a record.
func recordOf(db int, name, payload string) (*rdb.Record, error) {
	value, version, err := rdb.VerifyPayload([]byte(payload), false)
	if err != nil {
		return nil, err
	}
	t, err := rdb.PayloadType(value, version)
	if err != nil {
		return nil, err
	}
	return &rdb.Record{Kind: rdb.RecordKey, DB: uint64(db), Name: []byte(name), Type: t, Raw: value[1:], Expire: -1,
		Idle: -1, Freq: -1}, nil
}

// close closes the connections.
func (c *copier) close() {
	for _, to := range c.clients {
		to.close()
	}
}
