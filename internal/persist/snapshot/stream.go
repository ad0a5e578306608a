package snapshot

import (
	"vermilion/internal/config"
	"vermilion/internal/persist/commands"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/types"
)

// StreamPack writes entries.
func (v valueWriter) StreamPack(master types.StreamID, pack []byte) { v.w.PackedEntries(master, pack) }

// StreamInfo writes what the stream knows of its entries.
func (v valueWriter) StreamInfo(i types.StreamInfo, groups int) {
	v.w.Len(i.Length)
	v.lenID(i.Last)
	v.lenID(i.First)
	v.lenID(i.MaxDeleted)
	v.w.Len(i.Added)
	v.w.Len(uint64(groups))
}

func (v valueWriter) lenID(id types.StreamID) {
	v.w.Len(id.Ms)
	v.w.Len(id.Seq)
}

// StreamGroup begins a group.
func (v valueWriter) StreamGroup(g types.GroupInfo) {
	v.w.String(g.Name)
	v.lenID(g.Last)
	v.w.Len(uint64(g.Read))
	v.w.Len(uint64(g.Pending))
}

// StreamPending writes a pending entry of the group.
func (v valueWriter) StreamPending(p types.Delivery) {
	v.w.ID(p.ID)
	v.w.TimeMs(p.DeliveredMs)
	v.w.Len(p.Count)
}

// StreamConsumers writes the number of the group's consumers.
func (v valueWriter) StreamConsumers(n int) { v.w.Len(uint64(n)) }

// StreamConsumer begins a consumer.
func (v valueWriter) StreamConsumer(c types.ConsumerInfo) {
	v.w.String(c.Name)
	v.w.TimeMs(c.SeenMs)
	if v.as != rdb.TypeStream2 {
		v.w.TimeMs(c.ActiveMs)
	}
	v.w.Len(uint64(c.Pending))
}

// StreamOwned writes a pending entry of the consumer.
func (v valueWriter) StreamOwned(p types.Delivery) { v.w.ID(p.ID) }

// StreamReleased writes which pending entries belong to no consumer. Types without a place for them are not used if
// there are any.
func (v valueWriter) StreamReleased(all []types.Delivery) {
	if v.as != rdb.TypeStream5 {
		return
	}
	v.w.Len(uint64(len(all)))
	for _, p := range all {
		v.w.ID(p.ID)
	}
}

// StreamIdempotency writes what the stream remembers of producers. Types without a place for it are not used if there
// were any.
func (v valueWriter) StreamIdempotency(i types.Idempotency) {
	if v.as != rdb.TypeStream5 && v.as != rdb.TypeStream4 {
		return
	}
	v.w.Len(uint64(i.Seconds))
	v.w.Len(uint64(i.Entries))
	v.w.Len(uint64(len(i.Producers)))
	for _, p := range i.Producers {
		v.w.String(p.Name)
		v.w.Len(uint64(len(p.Records)))
		for _, r := range p.Records {
			v.w.String(r.IID)
			v.lenID(r.ID)
		}
	}
	v.w.Len(i.Added)
	v.w.Len(i.Duplicates)
}

// valueScript writes a value as the commands that make it. It is a types.Visitor.
type valueScript struct {
	*commands.Value
	usual types.IdempotencySettings // which streams have without a command
}

// StreamPack adds entries.
func (v valueScript) StreamPack(master types.StreamID, pack []byte) { v.Entries(master, pack) }

// StreamInfo writes what the stream knows of its entries.
func (v valueScript) StreamInfo(i types.StreamInfo, _ int) {
	v.Info(rdb.StreamInfo{Length: i.Length, Last: i.Last, First: i.First, MaxDeleted: i.MaxDeleted, Added: i.Added})
}

// StreamGroup makes a group.
func (v valueScript) StreamGroup(g types.GroupInfo) {
	v.Group(rdb.StreamGroup{Name: g.Name, Last: g.Last, Read: uint64(g.Read)}, false)
}

// StreamPending does nothing: each pending entry comes once more, with its consumer.
func (v valueScript) StreamPending(types.Delivery) {}

// StreamConsumers does nothing.
func (v valueScript) StreamConsumers(int) {}

// StreamConsumer makes a consumer.
func (v valueScript) StreamConsumer(c types.ConsumerInfo) { v.Consumer(c.Name, c.Pending != 0) }

// StreamOwned has the consumer claim a pending entry.
func (v valueScript) StreamOwned(p types.Delivery) { v.Owned(p.ID, p.DeliveredMs, p.Count) }

// StreamReleased releases pending entries.
func (v valueScript) StreamReleased(all []types.Delivery) {
	for _, p := range all {
		v.Released(p.ID, p.Count)
	}
}

// StreamIdempotency has the stream remember what it does. An entry that is no more can't be named.
func (v valueScript) StreamIdempotency(i types.Idempotency) {
	if i.IdempotencySettings != v.usual {
		v.Idempotency(i.Seconds, i.Entries)
	}
	for _, p := range i.Producers {
		for _, r := range p.Records {
			if !r.Deleted {
				v.Record(p.Name, r.IID, r.ID)
			}
		}
	}
}

// Text sets a string.
func (v valueScript) Text(text []byte) { v.Set(text) }

// Element adds a member of a set.
func (v valueScript) Element(member []byte, expiry int64) { v.Value.Element(member, expiry) }

// Field adds a field of a hash.
func (v valueScript) Field(name, value []byte, expiry int64) { v.Value.Field(name, value, expiry) }

// Block adds the elements of a listpack to a list.
func (v valueScript) Block(pack []byte) {
	var digits [20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		v.Part(listpack.GetBytes(pack, pos, digits[:]))
	}
}

// usualIdempotency is what streams remember that were not told otherwise.
func usualIdempotency(cfg *config.Config) types.IdempotencySettings {
	return types.IdempotencySettings{Seconds: cfg.StreamIdmpDuration, Entries: cfg.StreamIdmpMaxsize}
}

func (b *builder) streamToBuild() *types.TempStream {
	if b.stream == nil {
		b.kept.stream = types.NewTempStream(b.a)
		b.stream = &b.kept.stream
		b.stream.SetIdempotency(usualIdempotency(b.cfg))
	}
	return b.stream
}

// StreamPack implements rdb.Visitor.
func (b *builder) StreamPack(master rdb.StreamID, pack []byte) error {
	if err := b.room(len(pack)); err != nil {
		return err
	}
	if !b.streamToBuild().AppendPack(master, pack) {
		return rdb.ReasonStreamListpack
	}
	return nil
}

// StreamInfo implements rdb.Visitor. How many entries there are, and which is the first, was seen in the packs.
func (b *builder) StreamInfo(i rdb.StreamInfo) error {
	s := b.streamToBuild()
	b.old = i.Old
	if b.old {
		i.Added = s.Info().Length
	}
	if i.Length != s.Info().Length {
		return rdb.ReasonStreamLength
	}
	if !s.Finish(i.Last, i.MaxDeleted, i.Added) {
		return rdb.ReasonStreamInfo
	}
	return nil
}

// StreamGroup implements rdb.Visitor.
func (b *builder) StreamGroup(g rdb.StreamGroup) error {
	read := int64(g.Read)
	if b.old {
		read = b.stream.Position(g.Last)
	}
	b.stream.AddGroup(g.Name, g.Last, read)
	return nil
}

// StreamPending implements rdb.Visitor.
func (b *builder) StreamPending(id rdb.StreamID, deliveredMs int64, count uint64) error {
	b.stream.AddPending(types.Delivery{ID: id, DeliveredMs: deliveredMs, Count: count})
	return nil
}

// StreamConsumer implements rdb.Visitor.
func (b *builder) StreamConsumer(c rdb.StreamConsumer) error {
	b.stream.AddConsumer(c.Name, c.SeenMs, c.ActiveMs)
	return nil
}

// StreamOwned implements rdb.Visitor.
func (b *builder) StreamOwned(id rdb.StreamID) error {
	b.stream.Own(id)
	return nil
}

// StreamReleased implements rdb.Visitor.
func (b *builder) StreamReleased(id rdb.StreamID) error {
	b.stream.Release(id)
	return nil
}

// StreamIdempotency implements rdb.Visitor.
func (b *builder) StreamIdempotency(i rdb.StreamIdempotency) error {
	b.stream.SetIdempotency(types.IdempotencySettings{Seconds: i.Seconds, Entries: i.Entries})
	for _, r := range i.Records {
		b.stream.AddRecord(r.Producer, r.IID, r.ID)
	}
	b.stream.SetIdempotencyCounts(i.Added, i.Duplicates)
	return nil
}
