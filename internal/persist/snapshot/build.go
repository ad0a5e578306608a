package snapshot

import (
	"errors"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/types"
)

// ErrUnsupported is the reason for which a file is refused that has a value of a type which this version has not.
var ErrUnsupported = errors.New("this version can't load it")

// ErrFull is the reason for which a value is refused that has no room in its shard.
var ErrFull = errors.New("there is no room for a value in its shard")

// builder is a Visitor that makes a value in an arena of what a decoder finds. It is used for one value after the
// other:
//
//	begin, the decoder's calls, then add or drop
//
// Each kind of value has its own state; the one in use is not nil or empty.
type builder struct {
	cfg    *config.Config
	budget *budget.Budget // of RESTORE; nil: no limits

	a    *arena.Arena
	kind rdb.Kind
	text []byte // string: valid until the decoder goes on
	enc  entry.Encoding
	root arena.Ref // a value that is complete; 0: not yet
	hash *types.TempHash
	set  *types.TempSet
	zset *types.TempZSet
	list *types.ListBuilder

	stream  *types.TempStream
	array   *types.TempArray
	vectors *types.TempVectorSet
	old     bool // the stream was written by Redis 5 or 6

	object entry.Type // of a value that came as that of a module

	kept struct { // what these point to: so a small collection costs the collector nothing
		hash types.TempHash
		set  types.TempSet
		zset types.TempZSet
		list types.ListBuilder

		stream types.TempStream
		array  types.TempArray
	}
}

// begin readies the builder for a value in the arena a.
func (b *builder) begin(a *arena.Arena, kind rdb.Kind) {
	*b = builder{cfg: b.cfg, a: a, kind: kind}
}

// drop frees what was built.
func (b *builder) drop() {
	switch {
	case b.root != 0:
		b.a.Free(b.root)
	case b.hash != nil:
		b.hash.Free()
	case b.set != nil:
		b.set.Free()
	case b.zset != nil:
		b.zset.Free()
	case b.list != nil:
		b.list.Free()
	case b.stream != nil:
		b.stream.Free()
	case b.array != nil:
		b.array.Free()
	case b.vectors != nil:
		b.vectors.Free()
	}
}

// room is ErrFull if the shard has no room for size more bytes.
func (b *builder) room(size int) error {
	if size <= entry.MaxLen && b.a.CanAllocFromReserve(size) {
		return nil
	}
	return ErrFull
}

// add makes the value that of k, which must not exist, and returns the entry.
func (b *builder) add(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) entry.Entry {
	switch {
	case b.kind == rdb.KindString:
		return db.SetString(w, k, b.text, keyspace.NoExpiry)
	case b.hash != nil:
		b.enc, b.root = b.hash.Take()
	case b.set != nil:
		b.enc, b.root = b.set.Take()
	case b.zset != nil:
		b.enc, b.root = b.zset.Take(b.zsetLimits())
	case b.list != nil:
		b.root = b.list.Take()
		b.enc = types.ListEncoding(b.a, b.root, types.ListFill(b.cfg.ListMaxListpackSize))
	case b.stream != nil:
		b.enc, b.root = b.stream.Take()
	case b.array != nil:
		b.enc, b.root = b.array.Take()
	case b.vectors != nil:
		b.object = entry.VectorSet
		b.enc, b.root = b.vectors.Take()
	}
	t := entryTypes[b.kind]
	if b.kind == rdb.KindModule {
		t = b.object
	}
	e := db.Add(w, k, t, b.enc, b.root)
	if b.list != nil {
		types.ListOf(b.a, e).AfterBuild(types.ListFill(b.cfg.ListMaxListpackSize))
	}
	return e
}

// entryTypes are the data types that the kinds of values in a file become. Of a module's value its name tells: see
// builder.Module.
var entryTypes = func() (all [rdb.Kinds]entry.Type) {
	for t, f := range formats {
		if f.ways != nil {
			all[f.kind] = entry.Type(t)
		}
	}
	return all
}()

func (b *builder) hashLimits() types.HashLimits {
	return types.HashLimits{Entries: b.cfg.HashMaxListpackEntries, Value: b.cfg.HashMaxListpackValue}
}

func (b *builder) setLimits() types.SetLimits {
	return types.SetLimits{
		Ints: b.cfg.SetMaxIntsetEntries, Entries: b.cfg.SetMaxListpackEntries, Value: b.cfg.SetMaxListpackValue,
	}
}

func (b *builder) zsetLimits() types.ZSetLimits {
	return types.ZSetLimits{Entries: b.cfg.ZsetMaxListpackEntries, Value: b.cfg.ZsetMaxListpackValue}
}

// Text implements rdb.Visitor.
func (b *builder) Text(text []byte) error {
	b.text = text
	return b.room(len(text))
}

// Listpack implements rdb.Visitor. What has more elements than the configuration allows is not kept as it is.
func (b *builder) Listpack(pack []byte) error {
	if err := b.room(len(pack)); err != nil {
		return err
	}
	switch b.kind {
	case rdb.KindList:
		b.listToBuild().AppendPack(pack)
	case rdb.KindHash:
		if listpack.NumElements(pack)/2 > b.cfg.HashMaxListpackEntries {
			return eachPair(pack, func(name, value []byte) error { return b.Field(name, value, 0) })
		}
		b.enc, b.root = entry.Listpack, types.NewPacked(b.a, pack)
	case rdb.KindSet:
		if listpack.NumElements(pack) > b.cfg.SetMaxListpackEntries {
			b.newSet(entry.HashTable)
			return eachElement(pack, b.Element)
		}
		b.enc, b.root = entry.Listpack, types.NewPacked(b.a, pack)
	case rdb.KindZSet:
		if listpack.NumElements(pack)/2 > b.cfg.ZsetMaxListpackEntries {
			return eachPair(pack, func(member, text []byte) error {
				score, _ := num.ParseFloat(text)
				return b.Member(member, score)
			})
		}
		b.enc, b.root = entry.Listpack, types.NewPacked(b.a, pack)
	}
	return nil
}

// eachElement calls visit for each element of a listpack.
func eachElement(pack []byte, visit func(e []byte) error) error {
	var digits [20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		if err := visit(listpack.GetBytes(pack, pos, digits[:])); err != nil {
			return err
		}
	}
	return nil
}

// eachPair calls visit for each two elements of a listpack.
func eachPair(pack []byte, visit func(x, y []byte) error) error {
	var xDigits, yDigits [20]byte
	for pos := listpack.First(pack); pos != listpack.End; {
		x := listpack.GetBytes(pack, pos, xDigits[:])
		pos = listpack.Next(pack, pos)
		y := listpack.GetBytes(pack, pos, yDigits[:])
		pos = listpack.Next(pack, pos)
		if err := visit(x, y); err != nil {
			return err
		}
	}
	return nil
}

// ExpiringPack implements rdb.Visitor.
func (b *builder) ExpiringPack(pack []byte) error {
	if err := b.room(len(pack)); err != nil {
		return err
	}
	if listpack.NumElements(pack)/3 > b.cfg.HashMaxListpackEntries {
		return rdb.EachExpiring(pack, b.Field)
	}
	b.enc, b.root = entry.ListpackEx, types.NewPacked(b.a, pack)
	return nil
}

// Intset implements rdb.Visitor.
func (b *builder) Intset(set []byte) error {
	if err := b.room(len(set)); err != nil {
		return err
	}
	if intset.Len(set) <= b.cfg.SetMaxIntsetEntries {
		b.enc, b.root = entry.IntSet, types.NewPacked(b.a, set)
		return nil
	}
	b.newSet(entry.HashTable)
	for i := range intset.Len(set) {
		if err := b.Element(num.AppendInt(nil, intset.Get(set, i))); err != nil {
			return err
		}
	}
	return nil
}

// Elements implements rdb.Visitor. A set that could be too large for an intset is a hashtable, whatever its members
// are.
func (b *builder) Elements(n int) error {
	switch {
	case b.kind != rdb.KindSet:
	case n > b.cfg.SetMaxIntsetEntries:
		b.newSet(entry.HashTable)
	default:
		b.newSet(entry.IntSet)
	}
	return nil
}

func (b *builder) newSet(enc entry.Encoding) {
	b.kept.set = types.NewTempSet(b.a, enc)
	b.set = &b.kept.set
}

// Element implements rdb.Visitor.
func (b *builder) Element(e []byte) error {
	if err := b.room(len(e)); err != nil {
		return err
	}
	if b.kind == rdb.KindList {
		b.listToBuild().Append(e)
		return nil
	}
	if !b.set.Add(e, b.setLimits()) {
		return rdb.ErrDuplicate
	}
	return nil
}

func (b *builder) listToBuild() *types.ListBuilder {
	if b.list == nil {
		b.kept.list = types.NewListBuilder(b.a, types.ListFill(b.cfg.ListMaxListpackSize))
		b.list = &b.kept.list
	}
	return b.list
}

// Member implements rdb.Visitor.
func (b *builder) Member(member []byte, score float64) error {
	if err := b.room(len(member)); err != nil {
		return err
	}
	if b.zset == nil {
		b.kept.zset = types.NewTempZSet(b.a)
		b.zset = &b.kept.zset
	}
	if !b.zset.AppendNew(member, score) {
		return rdb.ErrDuplicate
	}
	return nil
}

// Field implements rdb.Visitor.
func (b *builder) Field(name, value []byte, expireMs int64) error {
	if err := b.room(len(name) + len(value)); err != nil {
		return err
	}
	if b.kind == rdb.KindSet {
		if !b.set.AddWithExpiry(name, expireMs, b.setLimits()) {
			return rdb.ErrDuplicate
		}
		return nil
	}
	if b.hash == nil {
		b.kept.hash = types.NewTempHash(b.a)
		b.hash = &b.kept.hash
	}
	pair := [2][]byte{name, value}
	b.hash.Prepare(pair[:], b.hashLimits())
	if !b.hash.SetWithExpiry(name, value, expireMs, b.hashLimits()) {
		return rdb.ErrDuplicate
	}
	return nil
}

// Restored is a value that was made of a payload of DUMP and belongs to no key yet. It ends with Add or Drop.
type Restored struct {
	build   builder
	decoder rdb.Decoder
}

// Restore makes a value in the arena a, whose shard must be locked, of what rdb.VerifyPayload returned. longestBitmap
// is that of [rdb.Decoder]. b is charged for values that take much more memory than their payload.
func Restore(
	a *arena.Arena, cfg *config.Config, value []byte, version, longestBitmap int, b *budget.Budget,
) (*Restored, error) {
	t, err := rdb.PayloadType(value, version)
	if err != nil {
		return nil, err
	}
	r := &Restored{decoder: rdb.Decoder{Deep: true, LongestBitmap: longestBitmap}, build: builder{cfg: cfg}}
	r.build.begin(a, t.Kind())
	r.build.budget = b
	if err := r.decoder.Payload(value, version, &r.build); err != nil {
		r.build.drop()
		return nil, err
	}
	return r, nil
}

// Add makes the value that of k, which must not exist, and returns the entry.
func (r *Restored) Add(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) entry.Entry {
	return r.build.add(w, db, k)
}

// Drop frees the value.
func (r *Restored) Drop() { r.build.drop() }

// Sanitized is the number of blobs in the value that were walked from end to end.
func (r *Restored) Sanitized() int64 { return r.decoder.Sanitized }
