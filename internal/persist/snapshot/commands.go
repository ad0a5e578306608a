package snapshot

import (
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/commands"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// Script writes keys as the commands that make them, the base of an AOF with aof-use-rdb-preamble no. It does for
// commands what Saver does for an RDB stream, by the same rules.
type Script struct {
	valueScript // the large value that is being written; the walker's

	space   *keyspace.Space
	total   int64
	shards  []shardScript
	blessed keyspace.BlessedKeys // at the start
	pieces
	bigs atomic.Int64 // large values written

	// The walker's.
	main   commands.Script
	db     int    // that the script has selected; -1: none yet
	big    bool   // a large value is being written
	key    []byte // its key,
	expiry int64
	text   []byte // what has come of it, if it is flat
	flat   entry.Type

	payload *rdb.Writer // what has come of it, if it is a large object in parts
}

// shardScript writes the keys of one shard.
type shardScript struct {
	commands.Script
	progress
	value valueScript
}

// SetVersion does nothing: commands have no version.
func (s *Script) SetVersion(rdb.WrittenFile) error { return nil }

// NewScript begins a script with the libraries of functions and the commands that make search indexes; the gate must be
// closed by w. With aof-timestamp-enabled it says when.
func NewScript(
	space *keyspace.Space, w *keyspace.Worker, cfg *config.Config, libraries, indexes []string,
) *Script {
	s := &Script{space: space, shards: make([]shardScript, space.Shards()), blessed: space.BlessedKeys(), db: -1}
	s.Value = &commands.Value{}
	s.usual = usualIdempotency(cfg)
	for i := range s.shards {
		s.shards[i].first = -1
		s.shards[i].value = valueScript{&commands.Value{}, s.usual}
	}
	if cfg.AofTimestampEnabled {
		s.main.Buf = append(num.AppendInt([]byte("#TS:"), w.Now/1000), "\r\n"...)
	}
	for _, code := range libraries {
		s.main.Add("FUNCTION", []byte("LOAD"), []byte(code))
	}
	for _, commands := range indexes {
		s.main.Buf = append(s.main.Buf, commands...)
	}
	for i := range space.Databases() {
		s.total += int64(space.DB(i).Len(w))
	}
	return s
}

// Total is the number of keys at the start.
func (s *Script) Total() int64 { return s.total }

// Written is the number of keys in the script so far. Any goroutine may call it.
func (s *Script) Written() int64 {
	n := s.bigs.Load()
	for i := range s.shards {
		n += s.shards[i].keys.Load()
	}
	return n
}

func selectDB(to *commands.Script, db int) { to.Add("SELECT", num.AppendInt(nil, int64(db))) }

func expire(to *commands.Script, key []byte, ms int64) {
	to.Add("PEXPIREAT", key, num.AppendInt(nil, ms))
}

func bless(to *commands.Script, key []byte) { to.Add("BLESS", []byte("SET"), key, []byte("NO-EVICT")) }

// Key writes a key with its value, which must not change meanwhile.
func (s *Script) Key(_ *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	defer crash.GuardKey(e.Key())
	k := s.space.Key(e.Key())
	to := &s.shards[s.space.ShardOf(k)]
	if to.add(db) {
		selectDB(&to.Script, db)
	}
	key := k.Name
	to.value.Begin(&to.Script, key, formatOf(e.Type()).kind)
	types.Visit(a, e, to.value)
	to.value.End()
	if ms, ok := e.Expiry(); ok {
		expire(&to.Script, key, ms)
	}
	if s.blessed.Has(db, key) {
		bless(&to.Script, key)
	}
	if len(to.Buf) >= pieceSize {
		s.pieces.pass(to.finish(rdb.Draft{Text: to.Buf}))
		to.Buf = s.pieces.used().Text[:0]
	}
}

// AppendCommands appends the commands that make the value of an entry under its key, which must not exist. They do not
// set its expiry.
func AppendCommands(dst []byte, cfg *config.Config, a *arena.Arena, e entry.Entry) []byte {
	script := commands.Script{Buf: dst}
	value := valueScript{&commands.Value{}, usualIdempotency(cfg)}
	value.Begin(&script, e.Key(), formatOf(e.Type()).kind)
	types.Visit(a, e, value)
	value.End()
	return script.Buf
}

// Big begins a large value.
func (s *Script) Big(db int, f *types.Frozen) {
	s.big = true
	s.selectDB(db)
	s.key = append(s.key[:0], f.Key()...)
	s.expiry = -1
	if ms, ok := f.Expiry(); ok {
		s.expiry = ms
	}
	s.flat = f.Type()
	if types.IsFlat(s.flat) {
		s.text = make([]byte, 0, f.Len())
	} else if formatOf(f.Type()).kind == rdb.KindModule {
		s.beginParts(f.Type())
	}
	s.Begin(&s.main, s.key, formatOf(f.Type()).kind)
}

// Text takes a part of a large string or object.
func (s *Script) Text(chunk []byte) { s.text = append(s.text, chunk...) }

// BigDone ends a large value.
func (s *Script) BigDone() {
	if s.text != nil {
		types.VisitFlat(s.flat, s.text, s.valueScript)
		s.text = nil
	} else if s.payload != nil {
		s.endParts()
	}
	s.Value.End()
	if s.expiry >= 0 {
		expire(&s.main, s.key, s.expiry)
	}
	if s.blessed.Has(s.db, s.key) {
		bless(&s.main, s.key)
	}
	s.big = false
	s.bigs.Add(1)
}

// selectDB is for what comes next in the script.
func (s *Script) selectDB(db int) {
	if s.db != db {
		s.db = db
		selectDB(&s.main, db)
	}
}

// All is Saver.All.
func (s *Script) All(w *keyspace.Worker, write func([]byte) error, pace func()) error {
	return all(s, s.space, w, write, pace)
}

// End is Saver.End.
func (s *Script) End(write func([]byte) error) error {
	for i := range s.shards {
		if to := &s.shards[i]; len(to.Buf) != 0 {
			s.pieces.pass(to.finish(rdb.Draft{Text: to.Buf}))
			to.Buf = nil
		}
	}
	return s.Drain(write)
}

// Drain is Saver.Drain.
func (s *Script) Drain(write func([]byte) error) error {
	if err := s.drainMain(write); err != nil || s.big {
		return err
	}
	for {
		p, ok := s.pieces.next()
		if !ok {
			return nil
		}
		s.selectDB(p.first)
		if err := s.drainMain(write); err != nil {
			return err
		}
		if err := write(p.Text); err != nil {
			return err
		}
		s.db = p.last
		s.pieces.recycle(p.Draft)
	}
}

func (s *Script) drainMain(write func([]byte) error) (err error) {
	if len(s.main.Buf) != 0 {
		err = write(s.main.Buf)
		s.main.Buf = s.main.Buf[:0]
	}
	return err
}
