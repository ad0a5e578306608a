package migrate

import (
	"errors"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/persist/commands"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/listpack"
)

// writer makes the commands that write a key. Strings are SET. Other values are RESTORE with what the source has
// written, if the target's version knows that encoding, else they are made by ordinary commands. It serves one
// goroutine.
type writer struct {
	target      // where the keys go
	plain  bool // ordinary commands for all

	script  commands.Buffer
	value   commands.Value
	dec     rdb.Decoder
	key     []byte
	expire  int64
	kind    rdb.Kind
	old     bool // the stream was written by Redis 5 or 6
	pending map[rdb.StreamID]delivery
	spill   func() error // if set: takes what is in the script, which has become large

	lost // what the target cannot take
}

// target is what servers can take. In a cluster that is what all of them can.
type target struct {
	format  int  // the version of RDB payloads
	members bool // members of sets can expire
}

// lost counts what was left out because the target is too old.
type lost struct {
	fields   int64 // times at which fields of hashes expire
	members  int64 // times at which members of sets expire
	released int64 // pending entries without a consumer
}

func (l *lost) tell(r *report) {
	for _, part := range []struct {
		count int64
		text  string
	}{
		{l.fields, "%d fields of hashes will not expire: the target has no such fields"},
		{l.members, "%d members of sets will not expire: the target has no such members"},
		{l.released, "%d pending entries of streams were nobody's: the target has a consumer without a name for them"},
	} {
		if part.count > 0 {
			r.problem(part.text, part.count)
		}
	}
}

type delivery struct {
	ms    int64
	count uint64
}

// spillSize is how much of a large value is gathered before it is sent.
const spillSize = 1 << 20

// formatOf is the version of payloads that a server of a version takes, as INFO has it.
func formatOf(info fields) int {
	if major, _ := versionOf(info["valkey_version"]); major >= 9 {
		return rdb.VersionValkey
	}
	switch major, minor := versionOf(info["redis_version"]); {
	case major > 8 || major == 8 && minor >= 8:
		return 14
	case major == 8 && minor >= 6:
		return 13
	case major > 7 || major == 7 && minor >= 4:
		return 12
	case major == 7 && minor >= 2:
		return 11
	case major == 7:
		return 10
	case major >= 5:
		return 9
	case major == 4:
		return 8
	case major == 3 && minor >= 2:
		return 7
	}
	return 6
}

func versionOf(text string) (major, minor int) {
	var parts [2]int
	for i, digits := 0, text; i < len(parts) && digits != ""; i++ {
		end := 0
		for end < len(digits) && digits[end] >= '0' && digits[end] <= '9' {
			end++
		}
		parts[i], _ = strconv.Atoi(digits[:end]) // no digits: 0
		digits = digits[min(end+1, len(digits)):]
	}
	return parts[0], parts[1]
}

// payloadMin is the version of the oldest payloads that are restored. Before Redis 3.2 not every server can replace a
// key.
const payloadMin = 7

// restorable says whether the target understands a type in a payload.
func (w *writer) restorable(t rdb.Type) bool {
	expiring := t == rdb.TypeSetTTL || t == rdb.TypeSetPackTTL
	return !w.plain && w.format >= payloadMin && t.In(w.format) && (w.target.members || !expiring)
}

// record appends the commands for a key to the script. With whole set they may be repeated: they replace what there is.
func (w *writer) record(r *rdb.Record) error {
	w.begin(r)
	if r.Type.Kind() == rdb.KindString || !w.restorable(r.Type) {
		w.clear()
		if err := w.dec.Record(r, (*visitor)(w)); err != nil {
			return err
		}
		w.end()
		return nil
	}
	payload := append(make([]byte, 0, len(r.Raw)+11), r.Type.Byte())
	payload = rdb.AppendFooter(append(payload, r.Raw...), 0, max(r.Type.Since(), payloadMin-1))
	switch {
	case r.Expire < 0:
		w.script.Add("RESTORE", r.Name, []byte("0"), payload, []byte("REPLACE"))
	case w.format >= 9:
		w.script.Add("RESTORE", r.Name, num.AppendInt(nil, r.Expire), payload, []byte("REPLACE"), []byte("ABSTTL"))
	default:
		w.script.Add("RESTORE", r.Name, []byte("0"), payload, []byte("REPLACE"))
		w.end()
	}
	return nil
}

// streamed writes a value that is too large to be held, which read decodes. It is passed to spill in parts.
func (w *writer) streamed(r *rdb.Record, read func(rdb.Visitor) error, spill func() error) error {
	w.begin(r)
	w.clear()
	w.spill = spill
	defer func() { w.spill = nil }()
	if err := read((*visitor)(w)); err != nil {
		return err
	}
	w.end()
	return spill()
}

func (w *writer) begin(r *rdb.Record) {
	w.key, w.kind, w.expire = append(w.key[:0], r.Name...), r.Type.Kind(), r.Expire
	w.pending = nil
	w.value.Old, w.value.NoRelease = w.format < 10, w.format < rdb.TypeStream5.Since() || w.format >= rdb.VersionValkey
	w.value.Begin(&w.script, w.key, w.kind)
}

// clear removes what the target has under the key, which commands would add to.
func (w *writer) clear() {
	if w.kind != rdb.KindString {
		w.script.Add("DEL", w.key)
	}
}

// end writes what waits, and when the key expires.
func (w *writer) end() {
	w.value.End()
	if w.expire >= 0 {
		w.script.Add("PEXPIREAT", w.key, num.AppendInt(nil, w.expire))
	}
}

// visitor is a writer as it gets the parts of a value.
type visitor writer

func (v *visitor) full() error {
	if v.spill == nil || len(v.script.Buf) < spillSize {
		return nil
	}
	return v.spill()
}

// Text implements rdb.Visitor.
func (v *visitor) Text(b []byte) error {
	if v.expire >= 0 && v.format >= 10 {
		v.script.Add("SET", v.key, b, []byte("PXAT"), num.AppendInt(nil, v.expire))
		v.expire = -1
		return nil
	}
	v.script.Add("SET", v.key, b)
	return nil
}

// Listpack implements rdb.Visitor.
func (v *visitor) Listpack(pack []byte) error {
	var digits [2][20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		first := listpack.GetBytes(pack, pos, digits[0][:])
		if v.kind == rdb.KindList || v.kind == rdb.KindSet {
			v.value.AddElement(first)
			continue
		}
		pos = listpack.Next(pack, pos)
		second := listpack.GetBytes(pack, pos, digits[1][:])
		if v.kind == rdb.KindZSet {
			first, second = second, first
		}
		v.value.AddElement(first, second)
	}
	return v.full()
}

// ExpiringPack implements rdb.Visitor.
func (v *visitor) ExpiringPack(pack []byte) error { return rdb.EachExpiring(pack, v.Field) }

// Intset implements rdb.Visitor.
func (v *visitor) Intset(set []byte) error {
	for i := range intset.Len(set) {
		v.value.AddElement(num.AppendInt(nil, intset.Get(set, i)))
	}
	return nil
}

// Elements implements rdb.Visitor.
func (v *visitor) Elements(int) error { return nil }

// Element implements rdb.Visitor.
func (v *visitor) Element(b []byte) error {
	v.value.AddElement(b)
	return v.full()
}

// ArrayLast implements rdb.Visitor.
func (v *visitor) ArrayLast(i uint64) error {
	if !rdb.TypeArray.In(v.format) {
		return errors.New("the target has no arrays")
	}
	v.value.Last(i)
	return nil
}

// ArrayValue implements rdb.Visitor.
func (v *visitor) ArrayValue(i uint64, value []byte) error {
	v.value.Item(i, value)
	return v.full()
}

// Member implements rdb.Visitor.
func (v *visitor) Member(member []byte, score float64) error {
	v.value.Member(member, score)
	return v.full()
}

// Field implements rdb.Visitor. A target that knows elements which expire gets their time as well.
func (v *visitor) Field(name, value []byte, expireMs int64) error {
	if v.kind == rdb.KindSet {
		if expireMs != 0 && !v.target.members {
			v.lost.members++
			expireMs = 0
		}
		v.value.Element(name, expireMs)
		return v.full()
	}
	if expireMs != 0 && v.format < rdb.TypeHashTTL.Since() {
		v.fields++
		expireMs = 0
	}
	v.value.Field(name, value, expireMs)
	return v.full()
}

// Module implements rdb.Visitor.
func (v *visitor) Module(m *rdb.Module) error {
	name, _ := m.Type()
	return errModule(name)
}

// errModule names the module whose value ordinary commands cannot make.
type errModule string

func (e errModule) Error() string { return "a value of the module " + string(e) }

// StreamPack implements rdb.Visitor.
func (v *visitor) StreamPack(master rdb.StreamID, pack []byte) error {
	v.value.Entries(master, pack)
	return v.full()
}

// StreamInfo implements rdb.Visitor.
func (v *visitor) StreamInfo(i rdb.StreamInfo) error {
	v.old = i.Old
	v.value.Info(i)
	return nil
}

// StreamGroup implements rdb.Visitor.
func (v *visitor) StreamGroup(g rdb.StreamGroup) error {
	v.pending = map[rdb.StreamID]delivery{}
	v.value.Group(g, v.old)
	return nil
}

// StreamPending implements rdb.Visitor.
func (v *visitor) StreamPending(id rdb.StreamID, deliveredMs int64, count uint64) error {
	v.pending[id] = delivery{deliveredMs, count}
	return nil
}

// StreamConsumer implements rdb.Visitor.
func (v *visitor) StreamConsumer(c rdb.StreamConsumer) error {
	v.value.Consumer(c.Name, false)
	return nil
}

// StreamOwned implements rdb.Visitor.
func (v *visitor) StreamOwned(id rdb.StreamID) error {
	d := v.pending[id]
	v.value.Owned(id, d.ms, d.count)
	return v.full()
}

// StreamReleased implements rdb.Visitor.
func (v *visitor) StreamReleased(id rdb.StreamID) error {
	if v.value.NoRelease {
		v.released++
	}
	v.value.Released(id, v.pending[id].count)
	return v.full()
}

// StreamIdempotency implements rdb.Visitor. What a stream remembers of its producers for some seconds only comes along
// in payloads.
func (v *visitor) StreamIdempotency(rdb.StreamIdempotency) error { return nil }
