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

// CommandSaver encodes a snapshot as the commands that recreate it. This is the format of an AOF base file when
// aof-use-rdb-preamble is "no".
//
// As with Saver, any goroutine that holds a stripe's lock may call Key. Large values and the output are handled only by
// the walker, which is the goroutine that traverses the keyspace.
type CommandSaver struct {
	valueCommands // encodes the current large value; used only by the walker

	space   *keyspace.Space
	total   int64
	stripes []stripeCommands
	blessed keyspace.BlessedKeys // keys exempt from eviction (BLESS), as of the start of the snapshot
	chunkQueue
	largeValues atomic.Int64 // number of large values written

	// Used only by the walker.
	main         commands.Buffer
	db           int    // the database selected in the output, or -1
	inLargeValue bool   // a large value is being written
	key          []byte // key of the large value
	expiry       int64

	payload *rdb.Writer // DUMP payload built so far, if the large value has a module type and arrives in parts
}

// stripeCommands encodes the keys of one stripe.
type stripeCommands struct {
	commands.Buffer
	chunkState
	value valueCommands
}

// SetVersion does nothing, because commands have no format version.
func (s *CommandSaver) SetVersion(rdb.WrittenFile) error { return nil }

// NewCommandSaver returns a CommandSaver. Its output starts with prologue, the RESP-encoded commands that recreate the
// state outside the keys. If aof-timestamp-enabled is set, a timestamp annotation precedes them. w must hold the gate
// exclusively.
func NewCommandSaver(space *keyspace.Space, w *keyspace.Worker, cfg *config.Config, prologue []byte) *CommandSaver {
	s := &CommandSaver{
		space: space, stripes: make([]stripeCommands, space.Stripes()), blessed: space.BlessedKeys(), db: -1,
	}
	s.Value = &commands.Value{}
	s.defaults = defaultIdempotency(cfg)
	for i := range s.stripes {
		s.stripes[i].firstDB = -1
		s.stripes[i].value = valueCommands{&commands.Value{}, s.defaults}
	}
	if cfg.AofTimestampEnabled {
		s.main.Buf = append(num.AppendInt([]byte("#TS:"), w.Now/1000), "\r\n"...)
	}
	s.main.Buf = append(s.main.Buf, prologue...)
	for i := range space.Databases() {
		s.total += int64(space.DB(i).Len())
	}
	return s
}

// Total returns the number of keys at the start of the snapshot.
func (s *CommandSaver) Total() int64 { return s.total }

// Written returns the number of keys encoded so far. Any goroutine may call it.
func (s *CommandSaver) Written() int64 {
	n := s.largeValues.Load()
	for i := range s.stripes {
		n += s.stripes[i].numKeys.Load()
	}
	return n
}

func selectDB(to *commands.Buffer, db int) { to.Add("SELECT", num.AppendInt(nil, int64(db))) }

func expire(to *commands.Buffer, key []byte, ms int64) {
	to.Add("PEXPIREAT", key, num.AppendInt(nil, ms))
}

func bless(to *commands.Buffer, key []byte) { to.Add("BLESS", []byte("SET"), key, []byte("NO-EVICT")) }

// Key encodes a key and its value, which must not change during the call.
func (s *CommandSaver) Key(_ *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	defer crash.GuardKey(e.Key())
	k := s.space.Key(e.Key())
	to := &s.stripes[s.space.StripeOf(k)]
	if to.add(db) {
		selectDB(&to.Buffer, db)
	}
	to.value.Begin(&to.Buffer, k.Name, formatOf(e.Type()).kind)
	types.Visit(a, e, to.value)
	to.value.End()
	s.addAttributes(&to.Buffer, db, e)
	if len(to.Buf) >= chunkSize {
		s.chunkQueue.push(to.finish(rdb.Fragment{Text: to.Buf}))
		to.Buf = s.chunkQueue.spareFragment().Text[:0]
	}
}

func (s *CommandSaver) directKey(_ *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	defer crash.GuardKey(e.Key())
	s.selectDB(db)
	s.Begin(&s.main, e.Key(), formatOf(e.Type()).kind)
	if content := objectContent(a, e); content != nil {
		s.Flat(e.Type(), content)
	} else {
		types.Visit(a, e, s.valueCommands)
	}
	s.Value.End()
	s.addAttributes(&s.main, db, e)
	s.largeValues.Add(1)
}

// addAttributes adds the commands that restore a key's expiry and its exemption from eviction.
func (s *CommandSaver) addAttributes(to *commands.Buffer, db int, e entry.Entry) {
	if ms, ok := e.Expiry(); ok {
		expire(to, e.Key(), ms)
	}
	if s.blessed.Has(db, e.Key()) {
		bless(to, e.Key())
	}
}

// BeginLarge starts a value that is too large to encode under a single acquisition of its stripe's lock. The content
// arrives in parts, through the types.LongVisitor methods.
func (s *CommandSaver) BeginLarge(db int, f *types.Frozen) {
	s.inLargeValue = true
	s.selectDB(db)
	s.key = append(s.key[:0], f.Key()...)
	s.expiry = -1
	if ms, ok := f.Expiry(); ok {
		s.expiry = ms
	}
	if formatOf(f.Type()).kind == rdb.KindModule && !types.IsFlat(f.Type()) {
		s.beginPayload(f.Type())
	}
	s.Begin(&s.main, s.key, formatOf(f.Type()).kind)
}

// EndLarge ends a large value.
func (s *CommandSaver) EndLarge() {
	if s.payload != nil {
		s.endPayload()
	}
	s.Value.End()
	if s.expiry >= 0 {
		expire(&s.main, s.key, s.expiry)
	}
	if s.blessed.Has(s.db, s.key) {
		bless(&s.main, s.key)
	}
	s.inLargeValue = false
	s.largeValues.Add(1)
}

// selectDB selects db for the following commands, if necessary.
func (s *CommandSaver) selectDB(db int) {
	if s.db != db {
		s.db = db
		selectDB(&s.main, db)
	}
}

// All writes all keys and ends the output; see [Saver.All].
func (s *CommandSaver) All(w *keyspace.Worker, write func([]byte) error, throttle func()) error {
	return writeAll(s, s.space, w, write, throttle)
}

// NewCompressor is like [Saver.NewCompressor], but commands are not compressed.
func (s *CommandSaver) NewCompressor() (compress func() bool) { return func() bool { return false } }

// End writes all remaining data; see [Saver.End].
func (s *CommandSaver) End(write func([]byte) error) error {
	for i := range s.stripes {
		if to := &s.stripes[i]; len(to.Buf) != 0 {
			s.chunkQueue.push(to.finish(rdb.Fragment{Text: to.Buf}))
			to.Buf = nil
		}
	}
	return s.Drain(write)
}

// Drain calls write with the data encoded since the previous Drain; see [Saver.Drain].
func (s *CommandSaver) Drain(write func([]byte) error) error {
	if err := s.drainMain(write); err != nil || s.inLargeValue {
		return err
	}
	for {
		p, ok := s.chunkQueue.pop()
		if !ok {
			return nil
		}
		s.selectDB(p.firstDB)
		if err := s.drainMain(write); err != nil {
			return err
		}
		if err := write(p.Text); err != nil {
			return err
		}
		s.db = p.lastDB
		s.chunkQueue.recycle(p.Fragment)
	}
}

func (s *CommandSaver) drainMain(write func([]byte) error) (err error) {
	if len(s.main.Buf) != 0 {
		err = write(s.main.Buf)
		s.main.Buf = s.main.Buf[:0]
	}
	return err
}
