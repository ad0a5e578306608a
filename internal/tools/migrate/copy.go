package migrate

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/remote"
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
	shard      shard // the origin of a snapshot
	report     *report
	search     *searchCopier // nil if another copier copies the search definitions
	limit      *limiter      // limits keys per second
	readLimit  *limiter      // limits bytes per second read with DUMP
	overwrites bool          // the target may already have the keys
	keepsKeys  bool          // a key that the target has is left alone, and passed to report.keyExists
	stagesKeys bool          // a value that takes several commands is built under another name; see copyStaged
	onlyKeys   bool          // skip functions, search definitions and expired keys
	mayImport  bool          // the copy may still put the target in import-mode; see keepOverdueKeys

	usedDBs map[int]bool // see migration.usedDBs
	overdue overdueKeys

	compresses atomic.Bool // the target has turned on value-compression since the workers connected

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

	requests []request // only memory, which the next use of the batch takes over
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
			w := c.newWriter(to)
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

func (c *copier) newWriter(to *client) *writer {
	return &writer{capabilities: to.capabilities, overwrites: c.overwrites, keepsKeys: c.keepsKeys}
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
	if !ok || !c.scope.includes(r.Name) || !c.scope.includesKind(r.Type.Kind()) || c.shard.isFromOtherShard(r.Name) {
		return nil
	}
	c.overdue.note(int(r.DB), r.Name, r.Expire)
	c.limit.wait(1)
	inChunks := r.Streamed
	if c.stagesKeys && c.isSplittableStream(r) {
		inChunks, readValue = true, decoderOf(r)
	}
	if inChunks {
		defer c.report.keys.Add(1)
		if c.stagesKeys {
			return c.copyStaged(c.clients[0], db, r, readValue)
		}
		marker := c.state.chunkMarker(c.clients[0].slot(r.Name), c.clients[0].isCluster())
		_, err := c.copyLarge(c.clients[0], db, r, readValue, marker)
		return err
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
	w.compresses = w.compresses || c.compresses.Load()
	n := p.keys.Len()
	p.requests = append(p.requests[:0], make([]request, n)...)
	reqs, all := p.requests, make([]*request, 0, n)
	w.script.Buf = slices.Grow(w.script.Buf[:0], p.keys.Bytes()+64*n)
	kept, err := c.keptKeys(to, p)
	if err != nil {
		return err
	}
	for i := range n {
		r := p.keys.Record(i)
		if kept[string(r.Name)].exists {
			continue
		}
		checkLinks(r, c.scope, to, c.report)
		if req := &reqs[i]; c.encode(to, w, r, req) {
			all = append(all, req)
		}
	}
	if err := to.do(p.db, all...); err != nil {
		return err
	}
	for i := range n {
		if len(reqs[i].replies) == 0 || isExpired(&reqs[i]) {
			continue
		}
		if remote.ReplyError(reqs[i].replies[0].Str).HasCode("BUSYKEY") {
			if !reqs[i].repeated { // otherwise the earlier attempt may have created it
				c.report.keyExists(p.db, string(p.keys.Record(i).Name))
			}
			continue
		}
		if err := c.retry(to, w, p, i, firstError(&reqs[i])); err != nil {
			return err
		}
	}
	c.report.keys.Add(int64(n))
	c.report.bytes.Add(int64(p.keys.Bytes()))
	return nil
}

// keptKeys returns the keys of a batch that must not be written. That saves sending their values.
func (c *copier) keptKeys(to *client, p *keyBatch) (map[string]Fingerprint, error) {
	// In a database that was empty, a conflict is rare enough to be left to RESTORE.
	asks := c.usedDBs[p.db]
	for i, w := 0, c.newWriter(to); i < p.keys.Len() && !asks; i++ {
		asks = !w.restorable(p.keys.Record(i).Type)
	}
	if !c.keepsKeys || !asks {
		return nil, nil
	}
	if !c.onlyKeys {
		return c.report.checkBatch(to, p.db, &p.keys)
	}
	names := make([]string, p.keys.Len())
	for i := range names {
		names[i] = string(p.keys.Record(i).Name)
	}
	return c.countExisting(to, p.db, names...)
}

// countExisting returns the keys that the target has, and counts each whatever its value, as --missing-keys does.
func (c *copier) countExisting(to *client, db int, names ...string) (map[string]Fingerprint, error) {
	existing, err := to.findExisting(db, names)
	kept := map[string]Fingerprint{}
	for name := range existing {
		kept[name] = Fingerprint{exists: true}
		c.report.keyExists(db, name)
	}
	return kept, err
}

// isExpired reports whether the first error in writing a key is that BLESS or RENAMENX, at the end, found it expired.
func isExpired(req *request) bool {
	return req.replyIndexes[0] == req.n-1 && firstError(req) == string(errNoKey)
}

// firstError returns the first error reply to a request, which may be inside the reply to EXEC.
func firstError(req *request) string {
	for _, v := range req.replies[0].Elems {
		if v.IsError() {
			return v.Str
		}
	}
	return req.replies[0].Str
}

// encode fills in req with the commands that write a key, and reports whether it succeeded.
func (c *copier) encode(to *client, w *writer, r *rdb.Record, req *request) bool {
	from, count := len(w.script.Buf), w.script.N
	name, isStaged := r.Name, c.keepsKeys && !w.canRestore(r)
	if isStaged { // unlike RESTORE, ordinary commands would change a key that a client has just created
		r = stagedRecord(r, "") // the transaction keeps other runs out
		w.script.Add("MULTI")
	}
	err := w.record(r)
	if err != nil && !errors.Is(err, rdb.ReasonEmptyKey) {
		c.report.problem("%.100q was not copied: %v", name, err)
	}
	if err != nil {
		w.script.Buf, w.script.N = w.script.Buf[:from], count
		return false
	}
	w.protect(r)
	if isStaged {
		w.script.Add("RENAMENX", r.Name, name)
		w.script.Add("DEL", r.Name)
		w.script.Add("EXEC")
	}
	req.slot = to.slot(r.Name)
	req.text = w.script.Buf[from:]
	req.n = w.script.N - count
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
		if len(req.replies) == 0 || isExpired(req) {
			return nil
		}
		reason = firstError(req)
	}
	c.report.problem("%.100q was not copied: %s", r.Name, reason)
	return nil
}

// copyLarge writes a large value in chunks. Each chunk must be applied exactly once, because repeating a command such
// as RPUSH would duplicate elements. A chunk is therefore a transaction that also sets a marker key, which shows after
// a lost connection whether the chunk was applied. copyLarge reports whether the target has accepted all chunks.
func (c *copier) copyLarge(
	to *client, db int, r *rdb.Record, readValue func(rdb.Visitor) error, markerKey string,
) (bool, error) {
	w := c.newWriter(to)
	if r.Expire >= 0 && r.Expire <= time.Now().UnixMilli() {
		w.overwrites = false // BLESS would fail, because the key will not exist
	}
	slot := to.slot(r.Name)
	name, rejection := string(r.Name), ""
	witness := []byte(name)
	if hasElementTTLs(r.Type) { // the key does not exist while all elements so far have expired
		witness = []byte(markerKey)
	}
	err := w.writeStreamed(r, readValue, func() error {
		req := &request{slot: slot, n: w.script.N + 3, marker: &marker{markerKey, newToken()}}
		req.text = append(resp.AppendCommand(nil, "MULTI"), w.script.Buf...)
		req.text = resp.AppendCommand(req.text, "SET", req.marker.key, req.marker.value)
		req.text = resp.AppendCommand(req.text, "EXEC")
		c.report.bytes.Add(int64(len(w.script.Buf)))
		w.script.Buf, w.script.N = w.script.Buf[:0], 0
		if c.stagesKeys { // the next chunk fails if the key has been evicted or flushed in between
			w.script.Add("RENAME", witness, witness)
		}
		if c.stagesKeys && rejection != "" {
			return nil
		}
		if err := to.do(db, req); err != nil {
			return err
		}
		if len(req.replies) > 0 && rejection == "" {
			rejection = firstError(req)
		}
		return nil
	})
	if c.stagesKeys && rejection == string(errNoKey) {
		rejection = lostOnTheWay
	}
	if rejection != "" {
		c.report.problem("%.100q was not copied: %.300s", name, rejection)
	}
	w.reportLosses(c.report)
	if errors.Is(err, rdb.ReasonEmptyKey) {
		err = nil
	}
	if err != nil {
		return false, err
	}
	return rejection == "", to.remove(db, []string{markerKey})
}

// copyOptions are the options for reading an RDB file whose keys are copied. A module value can be written only with
// RESTORE, so it is buffered up to the default of proto-max-bulk-len, the size of the largest payload.
var copyOptions = rdb.ReadOptions{MaxBufferedModule: 512 << 20}

// errCommandAmongKeys rejects an RDB file that contains commands. A Valkey 9.2 replica receives such a file from a
// master that saves without forking.
var errCommandAmongKeys = errors.New("the RDB file contains commands: load it into a server and save it again")

// copySnapshot copies all keys, functions and search definitions of an RDB file.
func (c *copier) copySnapshot(in *rdb.Reader) error {
	search := newDefinitions() // those that have not been copied yet
	for {
		r, err := in.Next()
		if err != nil {
			return err
		}
		if (r.Kind == rdb.RecordKey || r.Kind == rdb.RecordEnd) && !search.isEmpty() {
			if err := c.search.add(c.clients[0], search, false); err != nil {
				return err
			}
			search = newDefinitions()
		}
		switch r.Kind {
		case rdb.RecordKey:
			c.mayImport = false // the workers are now using their connections
			// A key that has expired is not missing, and an expiry stream would report it again.
			if !c.onlyKeys || r.Expire < 0 || r.Expire >= time.Now().UnixMilli() {
				err = c.add(r, in.Value)
			}
		case rdb.RecordAux, rdb.RecordModuleAux:
			if isCompressionField(r) {
				err = c.enableCompression()
			} else if r.Kind == rdb.RecordAux && string(r.Name) == rdb.AuxExpiryStreams {
				err = c.keepOverdueKeys()
			} else if c.search != nil && !c.onlyKeys {
				c.search.read(search, in, r)
			}
		case rdb.RecordFunction:
			if !c.onlyKeys {
				err = c.copyLibrary(string(r.Aux))
			}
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

// close closes the connections.
func (c *copier) close() {
	for _, to := range c.clients {
		to.close()
	}
}
