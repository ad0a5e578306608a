// Package commands turns values into the commands that make them: for the base of an append-only file without RDB
// preamble, and for servers that do not know the encoding of a value.
//
//	RPUSH SADD ZADD HMSET   64 elements each, as Redis does
//	HPEXPIREAT SPEXPIREAT   for each field or member that expires
//	XADD XSETID XGROUP XCLAIM XNACK
//	ARMSET ARSEEK
//	RESTORE                 what was a module's
//
// It sees elements only, so they may come from the keyspace as well as from a file.
package commands

import (
	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/streampack"
)

// perCommand is how many elements one command adds at most, as in Redis.
const perCommand = 64

// Script is commands that follow each other, in RESP.
type Script struct {
	Buf []byte
	N   int // how many were added
}

// Add appends a command.
func (s *Script) Add(word string, args ...[]byte) {
	s.Buf = resp.AppendArray(s.Buf, 1+len(args))
	s.Buf = resp.AppendBulkString(s.Buf, word)
	for _, a := range args {
		s.Buf = resp.AppendBulk(s.Buf, a)
	}
	s.N++
}

// Value writes one value after another into a script: Begin, Part for each element, End; for a stream Entries, Info,
// and for each group Group, for each of its consumers Consumer and Owned, and Released.
type Value struct {
	// Old is for servers before Redis 7.0, which know less about streams.
	Old bool
	// NoRelease is for servers before Redis 8.8, where each pending entry belongs to a consumer.
	NoRelease bool

	to       *Script
	key      []byte
	word     string
	per      int // arguments of an element
	args     [][]byte
	text     []byte // of the elements that wait until there are enough for a command
	ends     []int
	group    []byte
	consumer []byte
	released [][]byte // IDs that wait until there are enough for a command
	count    uint64   // how often these were delivered
	next     []byte   // where insertions into an array go on, until the array is there
}

// Begin readies for the value of a key, which must stay as it is until End.
func (v *Value) Begin(to *Script, key []byte, kind rdb.Kind) {
	v.to, v.key, v.per = to, key, 1
	v.text, v.ends = v.text[:0], v.ends[:0]
	switch kind {
	case rdb.KindList:
		v.word = "RPUSH"
	case rdb.KindSet:
		v.word = "SADD"
	case rdb.KindZSet:
		v.word, v.per = "ZADD", 2
	case rdb.KindHash:
		v.word, v.per = "HMSET", 2
	case rdb.KindArray:
		v.word, v.per = "ARMSET", 2
	}
}

// Set makes a string.
func (v *Value) Set(text []byte) { v.to.Add("SET", v.key, text) }

// Restore makes a value of a payload of DUMP.
func (v *Value) Restore(payload []byte) { v.to.Add("RESTORE", v.key, []byte("0"), payload) }

// Part adds an element: one of a list or set, score and member, or field and value.
func (v *Value) Part(parts ...[]byte) {
	for _, p := range parts {
		v.text = append(v.text, p...)
		v.ends = append(v.ends, len(v.text))
	}
	if len(v.ends) == perCommand*v.per {
		v.End()
	}
}

// Field adds a field of a hash, which expires at a Unix time in ms, or if that is 0 never.
func (v *Value) Field(name, value []byte, expiry int64) {
	v.Part(name, value)
	v.expire("HPEXPIREAT", "FIELDS", name, expiry)
}

// Element adds a member of a set, which expires as a field does.
func (v *Value) Element(member []byte, expiry int64) {
	v.Part(member)
	v.expire("SPEXPIREAT", "MEMBERS", member, expiry)
}

func (v *Value) expire(command, elements string, name []byte, expiry int64) {
	if expiry != 0 {
		v.End()
		v.to.Add(command, v.key, num.AppendInt(nil, expiry), []byte(elements), []byte("1"), name)
	}
}

// Member adds a member of a sorted set.
func (v *Value) Member(member []byte, score float64) {
	var room [32]byte
	v.Part(num.AppendShortest(room[:0], score), member)
}

// End writes the elements that wait.
func (v *Value) End() {
	v.endReleased()
	if len(v.ends) == 0 {
		return
	}
	v.args = append(v.args[:0], v.key)
	from := 0
	for _, end := range v.ends {
		v.args = append(v.args, v.text[from:end])
		from = end
	}
	v.to.Add(v.word, v.args...)
	v.text, v.ends = v.text[:0], v.ends[:0]
	if v.next != nil {
		v.to.Add("ARSEEK", v.key, v.next)
		v.next = nil
	}
}

// Last says which index of an array an insertion has written last: rdb.NoIndex if there was none.
func (v *Value) Last(i uint64) {
	if i != rdb.NoIndex {
		v.next = num.AppendUint(nil, i+1)
	}
}

// Item adds a value of an array.
func (v *Value) Item(i uint64, value []byte) {
	var digits [20]byte
	v.Part(num.AppendUint(digits[:0], i), value)
}

func idText(id rdb.StreamID) []byte { return id.AppendText(nil) }

// Entries adds the entries of a pack of a stream.
func (v *Value) Entries(master rdb.StreamID, pack []byte) {
	for it := streampack.Entries(pack, master); it.Next(); {
		if it.Deleted {
			continue
		}
		v.args = append(v.args[:0], v.key, idText(it.ID))
		for p := it.Pairs(); p.Next(); {
			v.args = append(v.args, append([]byte(nil), p.Name()...), append([]byte(nil), p.Value()...))
		}
		v.to.Add("XADD", v.args...)
	}
}

// Info makes the stream, if it has no entries, and sets what it knows of them.
func (v *Value) Info(i rdb.StreamInfo) {
	if i.Length == 0 { // an entry that is trimmed at once
		v.to.Add("XADD", v.key, []byte("MAXLEN"), []byte("0"), []byte("0-1"), []byte("x"), []byte("y"))
	}
	args := [][]byte{v.key, idText(i.Last)}
	if !v.Old && !i.Old {
		args = append(args, []byte("ENTRIESADDED"), num.AppendUint(nil, i.Added), []byte("MAXDELETEDID"), idText(i.MaxDeleted))
	}
	v.to.Add("XSETID", args...)
}

// Group makes a consumer group. Its Read is not known if it is the largest number, and of no meaning for groups of old
// streams.
func (v *Value) Group(g rdb.StreamGroup, old bool) {
	v.endReleased()
	v.group = append(v.group[:0], g.Name...)
	args := [][]byte{[]byte("CREATE"), v.key, v.group, idText(g.Last)}
	if !v.Old && !old {
		args = append(args, []byte("ENTRIESREAD"), num.AppendInt(nil, int64(g.Read)))
	}
	v.to.Add("XGROUP", args...)
}

// Consumer makes a consumer of the group. One that has pending entries comes to be with the first of them.
func (v *Value) Consumer(name []byte, pending bool) {
	v.consumer = append(v.consumer[:0], name...)
	if !pending && !v.Old {
		v.to.Add("XGROUP", []byte("CREATECONSUMER"), v.key, v.group, v.consumer)
	}
}

// Owned has the consumer claim a pending entry.
func (v *Value) Owned(id rdb.StreamID, deliveredMs int64, count uint64) {
	v.to.Add("XCLAIM", v.key, v.group, v.consumer, []byte("0"), idText(id), []byte("TIME"), num.AppendInt(nil, deliveredMs),
		[]byte("RETRYCOUNT"), num.AppendUint(nil, count), []byte("JUSTID"), []byte("FORCE"))
}

// Released makes an entry pending that belongs to no consumer; with NoRelease it goes to a consumer without a name,
// which has had it since 1970, so that others can claim it.
func (v *Value) Released(id rdb.StreamID, count uint64) {
	if v.NoRelease {
		v.consumer = v.consumer[:0]
		v.Owned(id, 0, count)
		return
	}
	if count != v.count || len(v.released) == perCommand {
		v.endReleased()
	}
	v.count, v.released = count, append(v.released, idText(id))
}

// endReleased writes the released entries that wait.
func (v *Value) endReleased() {
	if len(v.released) == 0 {
		return
	}
	args := [][]byte{v.key, v.group, []byte("FAIL"), []byte("IDS"), num.AppendInt(nil, int64(len(v.released)))}
	args = append(args, v.released...)
	v.to.Add("XNACK", append(args, []byte("RETRYCOUNT"), num.AppendUint(nil, v.count), []byte("FORCE"))...)
	v.released = v.released[:0]
}

// Idempotency sets what a stream remembers of its producers.
func (v *Value) Idempotency(seconds, entries int) {
	v.endReleased()
	v.to.Add("XCFGSET", v.key, []byte("IDMP-DURATION"), num.AppendInt(nil, int64(seconds)),
		[]byte("IDMP-MAXSIZE"), num.AppendInt(nil, int64(entries)))
}

// Record has a stream remember that a producer has added an entry with an idempotent ID.
func (v *Value) Record(producer, iid []byte, id rdb.StreamID) {
	v.endReleased()
	v.to.Add("XIDMPRECORD", v.key, producer, iid, idText(id))
}
