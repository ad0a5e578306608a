package migrate

import (
	"errors"
	"slices"
	"sort"
	"strconv"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/persist/commands"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/tools/remote"
)

// writer generates the commands that recreate a key. Strings use SET, unless the target compresses values, which it
// does at once only for RESTORE. Other types use RESTORE with the source's payload if the target supports that
// encoding, and ordinary commands otherwise. A writer is not safe for concurrent use.
type writer struct {
	capabilities      // the features that the target supports
	avoidRestore bool // never use RESTORE
	overwrites   bool // the target may already have the keys
	keepsKeys    bool // use RESTORE without REPLACE wherever possible, even for strings

	script  commands.Buffer
	value   commands.Value
	dec     rdb.Decoder
	key     []byte
	expire  int64
	kind    rdb.Kind
	stream  rdb.StreamInfo
	idle    bool // the current consumer has been counted in losses.consumers
	pending map[rdb.StreamID]delivery
	spans   []idSpan     // the runs of entries in the current stream that have not been deleted
	spill   func() error // if not nil, called to send and reset the buffered commands when they reach spillSize

	losses // data that the target cannot represent
}

// losses counts the data that was dropped because the target does not support it.
type losses struct {
	fields      int64 // expiration times of hash fields
	members     int64 // expiration times of set members
	released    int64 // pending stream entries without a consumer (released by XNACK)
	dangling    int64 // pending stream entries whose messages have been deleted
	consumers   int64 // stream consumers without pending entries
	producers   int64 // idempotent IDs of stream producers
	settings    int64 // streams with settings for idempotent IDs
	protections int64 // exemptions from eviction
}

// reportLosses reports a problem for each kind of dropped data.
func (l *losses) reportLosses(r *report) {
	for _, part := range []struct {
		count int64
		text  string
	}{
		{l.fields, "%d hash fields will not expire: the target does not support field TTLs"},
		{l.members, "%d set members will not expire: the target does not support member TTLs"},
		{l.released, "%d pending stream entries had no consumer: in the target, they belong to one with an empty name"},
		{l.dangling, "%d pending stream entries are lost: commands cannot recreate those of deleted messages"},
		{l.consumers, "%d stream consumers without pending entries are lost: the target is older than Redis 7.0"},
		{l.producers, "%d idempotent IDs of streams are lost: the target will accept these entries a second time"},
		{l.settings, "%d streams lose their IDMP settings: the target does not support XCFGSET"},
		{l.protections, "%d keys can be evicted: the target does not support BLESS"},
	} {
		if part.count > 0 {
			r.problem(part.text, part.count)
		}
	}
}

// delivery holds the last delivery time and the delivery count of a pending stream entry.
type delivery struct {
	ms    int64
	count uint64
}

// idSpan is a range of stream IDs, including both ends.
type idSpan struct{ first, last rdb.StreamID }

// spillSize is the chunk size for large values, in bytes.
const spillSize = 1 << 20

// rdbVersionOf returns the RDB version that a server supports, derived from the version in INFO.
func rdbVersionOf(info remote.Fields) int {
	if major, _ := versionOf(info["valkey_version"]); major >= 9 {
		return rdb.VersionValkey
	}
	switch major, minor := versionOf(info["redis_version"]); {
	case major > 8 || (major == 8 && minor >= 8):
		return 14
	case major == 8 && minor >= 6:
		return 13
	case major > 7 || (major == 7 && minor >= 4):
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
		parts[i], _ = strconv.Atoi(digits[:end]) // 0 if there are no digits
		digits = digits[min(end+1, len(digits)):]
	}
	return parts[0], parts[1]
}

// minRestoreVersion is the oldest RDB version for which RESTORE is used. Before Redis 3.2, not every server supports
// RESTORE with REPLACE.
const minRestoreVersion = 7

// restorable reports whether the target can RESTORE a payload of type t.
func (w *writer) restorable(t rdb.Type) bool {
	if hasElementTTLs(t) && t.Kind() == rdb.KindSet && !w.memberTTLs {
		return false
	}
	return !w.avoidRestore && w.rdbVersion >= minRestoreVersion && t.In(w.rdbVersion)
}

// canRestore is like restorable, but also looks at the value. Some releases of Redis and Valkey crash on a listpack
// entry whose backlen they do not expect, and their version numbers do not tell which.
func (w *writer) canRestore(r *rdb.Record) bool {
	return w.restorable(r.Type) && (w.vermilion || !hasAmbiguousEntry(&w.dec, r))
}

// hasAmbiguousEntry is listpack.HasAmbiguousEntry for all listpacks of a buffered record.
func hasAmbiguousEntry(dec *rdb.Decoder, r *rdb.Record) bool {
	return r.Type.Kind() != rdb.KindString && errors.Is(dec.Record(r, ambiguityFinder{}), errAmbiguous)
}

var errAmbiguous = errors.New("an entry has an ambiguous backlen")

// ambiguityFinder is an rdb.Visitor that fails with errAmbiguous.
type ambiguityFinder struct{ rdb.Ignore }

// Listpack implements rdb.Visitor.
func (ambiguityFinder) Listpack(pack []byte) error {
	if listpack.HasAmbiguousEntry(pack) {
		return errAmbiguous
	}
	return nil
}

// ExpiringPack implements rdb.Visitor.
func (f ambiguityFinder) ExpiringPack(pack []byte) error { return f.Listpack(pack) }

// StreamPack implements rdb.Visitor.
func (f ambiguityFinder) StreamPack(_ rdb.StreamID, pack []byte) error { return f.Listpack(pack) }

// record appends the commands for a key to w.script. It is safe to repeat the whole sequence, because the commands
// replace any existing value, or with keepsKeys fail with BUSYKEY.
func (w *writer) record(r *rdb.Record) error {
	w.begin(r)
	isString := r.Type.Kind() == rdb.KindString
	restores := w.restorable(r.Type) && (!isString || w.keepsKeys || w.compresses)
	// The payload gets a new checksum, and Redis by default takes its structure on trust.
	if restores && !isString {
		var check rdb.Visitor = ambiguityFinder{}
		if w.vermilion {
			check = rdb.Ignore{}
		}
		if err := w.dec.Record(r, check); errors.Is(err, errAmbiguous) {
			restores = false
		} else if err != nil {
			return err
		}
	}
	if !restores {
		w.clear()
		if err := w.dec.Record(r, (*visitor)(w)); err != nil {
			return err
		}
		w.end()
		return nil
	}
	payload := append(make([]byte, 0, len(r.Raw)+11), r.Type.Byte())
	payload = rdb.AppendFooter(append(payload, r.Raw...), 0, max(r.Type.Since(), minRestoreVersion-1))
	args := append(make([][]byte, 0, 5), r.Name, []byte("0"), payload)
	if !w.keepsKeys {
		args = append(args, []byte("REPLACE"))
	}
	switch {
	case r.Expire < 0:
		w.script.Add("RESTORE", args...)
	case w.rdbVersion >= 9:
		args[1] = num.AppendInt(nil, r.Expire)
		w.script.Add("RESTORE", append(args, []byte("ABSTTL"))...)
	default:
		w.script.Add("RESTORE", args...)
		w.end()
	}
	return nil
}

// protect appends the command that gives a key the record's exemption from eviction, or removes an earlier one.
func (w *writer) protect(r *rdb.Record) {
	switch {
	case !r.NoEvict && w.noEvict && w.overwrites: // overwriting a key does not remove its exemption
		w.script.Add("BLESS", []byte("CLEAR"), r.Name, []byte("NO-EVICT"))
	case !r.NoEvict:
	case w.noEvict:
		w.script.Add("BLESS", []byte("SET"), r.Name, []byte("NO-EVICT"))
	default:
		w.protections++
	}
}

// writeStreamed encodes a value that is too large to buffer. It decodes the value with readValue, and calls sendChunk
// for each chunk of commands.
func (w *writer) writeStreamed(r *rdb.Record, readValue func(rdb.Visitor) error, sendChunk func() error) error {
	w.begin(r)
	w.clear()
	w.spill = sendChunk
	defer func() { w.spill = nil }()
	if err := readValue((*visitor)(w)); err != nil {
		return err
	}
	w.end()
	w.protect(r)
	return sendChunk()
}

func (w *writer) begin(r *rdb.Record) {
	w.key = append(w.key[:0], r.Name...)
	w.kind = r.Type.Kind()
	w.expire = r.Expire
	w.pending, w.spans = nil, nil
	w.value.BeforeRedis7, w.value.NoXNACK = w.rdbVersion < 10, w.rdbVersion < rdb.TypeStream5.Since() ||
		w.rdbVersion >= rdb.VersionValkey
	w.value.Begin(&w.script, w.key, w.kind)
}

// clear appends a DEL, because the commands that follow would add to an existing value.
func (w *writer) clear() {
	if w.kind != rdb.KindString {
		w.script.Add("DEL", w.key)
	}
}

// end appends the commands for any elements that are still buffered, and the command that sets the key's expiration
// time.
func (w *writer) end() {
	w.value.End()
	if w.expire >= 0 {
		w.script.Add("PEXPIREAT", w.key, num.AppendInt(nil, w.expire))
	}
}

// visitor adapts writer to rdb.Visitor.
type visitor writer

func (v *visitor) spillIfFull() error {
	if v.spill == nil || len(v.script.Buf) < spillSize {
		return nil
	}
	return v.spill()
}

// Text implements rdb.Visitor.
func (v *visitor) Text(b []byte) error {
	if v.expire >= 0 && v.rdbVersion >= 10 {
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
	return v.spillIfFull()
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
	return v.spillIfFull()
}

// ArrayLast implements rdb.Visitor.
func (v *visitor) ArrayLast(i uint64) error {
	if !rdb.TypeArray.In(v.rdbVersion) {
		return errors.New("the target does not support arrays")
	}
	v.value.Last(i)
	return nil
}

// ArrayValue implements rdb.Visitor.
func (v *visitor) ArrayValue(i uint64, value []byte) error {
	v.value.Item(i, value)
	return v.spillIfFull()
}

// Member implements rdb.Visitor.
func (v *visitor) Member(member []byte, score float64) error {
	v.value.Member(member, score)
	return v.spillIfFull()
}

// Field implements rdb.Visitor. The element's expiration time is kept if the target supports it.
func (v *visitor) Field(name, value []byte, expireMs int64) error {
	if v.kind == rdb.KindSet {
		if expireMs != 0 && !v.capabilities.memberTTLs {
			v.losses.members++
			expireMs = 0
		}
		v.value.Element(name, expireMs)
		return v.spillIfFull()
	}
	if expireMs != 0 && !v.hasFieldTTLs() {
		v.fields++
		expireMs = 0
	}
	v.value.Field(name, value, expireMs)
	return v.spillIfFull()
}

// Module implements rdb.Visitor.
func (v *visitor) Module(m *rdb.Module) error {
	name, _ := m.Type()
	return errModule(name)
}

// errModule is the error for a module value, which ordinary commands cannot recreate. It holds the type's name.
type errModule string

func (e errModule) Error() string { return "cannot recreate a value of module type " + string(e) }

// StreamPack implements rdb.Visitor.
func (v *visitor) StreamPack(master rdb.StreamID, pack []byte) error {
	v.value.Entries(master, pack)
	inSpan := false
	it := streampack.Entries(pack, master)
	for ; it.Next(); inSpan = !it.Deleted {
		switch {
		case it.Deleted:
		case inSpan:
			v.spans[len(v.spans)-1].last = it.ID
		default:
			v.spans = append(v.spans, idSpan{it.ID, it.ID})
		}
	}
	return v.spillIfFull()
}

// StreamInfo implements rdb.Visitor.
func (v *visitor) StreamInfo(i rdb.StreamInfo) error {
	v.stream = i
	v.value.Info(i)
	return nil
}

// StreamGroup implements rdb.Visitor.
func (v *visitor) StreamGroup(g rdb.StreamGroup) error {
	v.pending = map[rdb.StreamID]delivery{}
	v.value.Group(g, v.stream.Old)
	return nil
}

// StreamPending implements rdb.Visitor.
func (v *visitor) StreamPending(id rdb.StreamID, deliveredMs int64, count uint64) error {
	v.pending[id] = delivery{deliveredMs, count}
	i := sort.Search(len(v.spans), func(i int) bool { return !v.spans[i].last.Less(id) })
	if i == len(v.spans) || id.Less(v.spans[i].first) {
		v.dangling++
	}
	return nil
}

// StreamConsumer implements rdb.Visitor.
func (v *visitor) StreamConsumer(c rdb.StreamConsumer) error {
	v.value.Consumer(c.Name, false)
	v.idle = v.value.BeforeRedis7
	if v.idle {
		v.consumers++
	}
	return nil
}

// StreamOwned implements rdb.Visitor.
func (v *visitor) StreamOwned(id rdb.StreamID) error {
	if v.idle { // XCLAIM creates the consumer
		v.consumers--
		v.idle = false
	}
	d := v.pending[id]
	v.value.Owned(id, d.ms, d.count)
	return v.spillIfFull()
}

// StreamReleased implements rdb.Visitor.
func (v *visitor) StreamReleased(id rdb.StreamID) error {
	if v.value.NoXNACK {
		v.released++
	}
	v.value.Released(id, v.pending[id].count)
	return v.spillIfFull()
}

// StreamIdempotency implements rdb.Visitor.
func (v *visitor) StreamIdempotency(i rdb.StreamIdempotency) error {
	switch {
	case rdb.TypeStream4.In(v.rdbVersion):
		v.value.Idempotency(i.Seconds, i.Entries)
	case !hasDefaultSettings(i):
		v.settings++
	}
	for _, r := range liveRecords(i, time.Now()) {
		trimmed := v.stream.Length == 0 || r.ID.Less(v.stream.First) // XIDMPRECORD requires the entry
		if !v.idempotency || trimmed {
			v.producers++
			continue
		}
		v.value.Record(r.Producer, r.IID, r.ID)
		if err := v.spillIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// hasDefaultSettings reports whether a stream has the IDMP settings of a server with the default configuration.
func hasDefaultSettings(i rdb.StreamIdempotency) bool { return i.Seconds == 100 && i.Entries == 100 }

// liveRecords returns the idempotent IDs of a stream that have not expired. It modifies i.Records.
func liveRecords(i rdb.StreamIdempotency, now time.Time) []rdb.ProducerRecord {
	expired := uint64(now.UnixMilli() - int64(i.Seconds)*1000)
	return slices.DeleteFunc(i.Records, func(r rdb.ProducerRecord) bool { return r.ID.Ms <= expired })
}
