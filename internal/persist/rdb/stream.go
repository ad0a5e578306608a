package rdb

import (
	"bytes"
	"encoding/binary"
	"math"

	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/streampack"
)

// truncated returns err. If err reports the end of the input (ReasonEOF), truncated first sets its reason to r, which
// identifies the section of the value that is incomplete.
func (d *Decoder) truncated(err error, r Reason) error {
	if e, ok := err.(*Error); ok && e.Reason == ReasonEOF {
		e.Reason = r
	}
	return err
}

// numbers reads one number into each element of dst. If the input is truncated, the returned error has the reason r.
func (d *Decoder) numbers(r Reason, dst ...*uint64) error {
	for _, p := range dst {
		n, err := d.src.number()
		if err != nil {
			return d.truncated(err, r)
		}
		*p = n
	}
	return nil
}

func (d *Decoder) count(r Reason) (uint64, error) {
	n, err := d.src.count()
	return n, d.truncated(err, r)
}

func (d *Decoder) timeMs(r Reason) (int64, error) {
	u, err := d.src.uint64()
	return int64(u), d.truncated(err, r)
}

// stream decodes a stream: its entries, metadata, consumer groups and idempotent producer state.
func (d *Decoder) stream(t Type, v Visitor) error {
	packs, err := d.streamPacks(v)
	if err != nil {
		return err
	}
	info := StreamInfo{Old: t == TypeStream}
	err = d.numbers(ReasonStreamInfo, &info.Length, &info.Last.Ms, &info.Last.Seq)
	if err == nil && !info.Old {
		err = d.numbers(ReasonStreamInfo, &info.First.Ms, &info.First.Seq, &info.MaxDeleted.Ms, &info.MaxDeleted.Seq,
			&info.Added)
	}
	if err != nil {
		return err
	}
	if info.Length > 0 && packs == 0 {
		return d.src.fail(ReasonStreamLength)
	}
	if !info.Old && (info.Added > math.MaxInt64 || info.Added < info.Length) {
		return d.src.fail(ReasonStreamAdded)
	}
	if err := v.StreamInfo(info); err != nil {
		return err
	}
	groups, err := d.count(ReasonStreamGroups)
	if err != nil {
		return err
	}
	seenNames := map[string]bool{}
	for ; groups > 0; groups-- {
		if err := d.streamGroup(t, v, seenNames, info.Added); err != nil {
			return err
		}
	}
	if t == TypeStream4 || t == TypeStream5 {
		return d.streamIdempotency(v)
	}
	return nil
}

// streamIdempotency reads a stream's idempotent producer (IDMP) state.
func (d *Decoder) streamIdempotency(v Visitor) error {
	const r, maxSeconds, maxEntries = ReasonStreamProducers, 86400, 10000
	var seconds, entries uint64
	if err := d.numbers(r, &seconds, &entries); err != nil {
		return err
	}
	switch {
	case seconds < 1 || seconds > maxSeconds:
		return d.src.fail(ReasonStreamDuration)
	case entries < 1 || entries > maxEntries:
		return d.src.fail(ReasonStreamRecords)
	}
	i := StreamIdempotency{Seconds: int(seconds), Entries: int(entries)}
	producers, err := d.count(r)
	if err != nil {
		return err
	}
	for ; producers > 0; producers-- {
		if err := d.producer(&i); err != nil {
			return d.truncated(err, r)
		}
	}
	if err := d.numbers(r, &i.Added, &i.Duplicates); err != nil {
		return err
	}
	return v.StreamIdempotency(i)
}

// producer reads the records of one producer and adds them to i.
func (d *Decoder) producer(i *StreamIdempotency) error {
	b, err := d.str()
	if err != nil {
		return err
	}
	name := bytes.Clone(b)
	entries, err := d.src.count()
	if err != nil {
		return err
	}
	for ; entries > 0; entries-- {
		b, err := d.str()
		if err != nil {
			return err
		}
		record := ProducerRecord{Producer: name, IID: bytes.Clone(b)}
		if err := d.numbers(ReasonStreamProducers, &record.ID.Ms, &record.ID.Seq); err != nil {
			return err
		}
		i.Records = append(i.Records, record)
	}
	return nil
}

// hasActiveTime reports whether streams of type t store the active time of each consumer.
func (t Type) hasActiveTime() bool { return t == TypeStream3 || t == TypeStream4 || t == TypeStream5 }

// streamPacks passes the listpacks that hold the entries to v, and returns their number.
func (d *Decoder) streamPacks(v Visitor) (n uint64, err error) {
	if n, err = d.count(ReasonStreamPacks); err != nil {
		return 0, err
	}
	var last StreamID
	for i := range n {
		key, err := d.str()
		if err != nil {
			return 0, d.truncated(err, ReasonStreamID)
		}
		if len(key) != 16 {
			return 0, d.src.fail(ReasonStreamIDSize)
		}
		master := idOf(key)
		pack, err := d.pack()
		if err != nil {
			return 0, d.truncated(err, ReasonStreamPack)
		}
		ok, _ := checkListpack(pack)
		if !ok {
			pack, ok = d.repairElementCount(pack)
		}
		switch {
		case !ok || !streampack.Valid(pack):
			return 0, d.src.fail(ReasonStreamListpack)
		case i > 0 && !last.Less(master):
			return 0, d.src.fail(ReasonStreamDuplicatePack)
		}
		last = master
		if err := v.StreamPack(master, pack); err != nil {
			return 0, err
		}
	}
	return n, nil
}

// repairElementCount repairs a listpack whose only defect is a wrong element count in its header. Redis neither uses
// nor checks that count in a stream's listpacks, so it loads such a listpack, and this package must load it too.
func (d *Decoder) repairElementCount(pack []byte) (_ []byte, ok bool) {
	const countOffset, unknownCount = 4, 1<<16 - 1
	if listpack.Validate(pack, false) != nil {
		return pack, false
	}
	d.saved = append(d.saved[:0], pack...)
	binary.LittleEndian.PutUint16(d.saved[countOffset:], unknownCount)
	if ok, _ := checkListpack(d.saved); !ok {
		return pack, false
	}
	binary.LittleEndian.PutUint16(d.saved[countOffset:], uint16(min(listpack.NumElements(d.saved), unknownCount)))
	return d.saved, true
}

// streamGroup decodes a consumer group. seenNames holds the names of the earlier groups, and entriesAdded is the number
// of entries ever added to the stream.
func (d *Decoder) streamGroup(t Type, v Visitor, seenNames map[string]bool, entriesAdded uint64) error {
	b, err := d.str()
	if err != nil {
		return d.truncated(err, ReasonStreamGroupName)
	}
	g := StreamGroup{Name: bytes.Clone(b)}
	if err := d.numbers(ReasonStreamGroupID, &g.Last.Ms, &g.Last.Seq); err != nil {
		return err
	}
	if t != TypeStream {
		if err := d.numbers(ReasonStreamGroupRead, &g.Read); err != nil {
			return err
		}
		switch {
		case g.Read == math.MaxUint64:
		case g.Read > math.MaxInt64:
			return d.src.fail(ReasonStreamRead)
		case g.Read > entriesAdded && !d.KeepEntriesRead:
			// before Redis 8.8, XSETID could leave a group with more entries read than were ever added
			g.Read = entriesAdded
		}
	}
	if seenNames[string(g.Name)] {
		return d.src.failText(ReasonStreamDuplicateGroup, string(g.Name))
	}
	seenNames[string(g.Name)] = true
	if err := v.StreamGroup(g); err != nil {
		return err
	}
	pel := new(pendingList)
	defer pel.buffer.Free()
	if err := d.streamPEL(v, pel); err != nil {
		return err
	}
	consumers, err := d.count(ReasonStreamConsumers)
	if err != nil {
		return err
	}
	consumerNames := map[string]bool{}
	for ; consumers > 0; consumers-- {
		if err := d.streamConsumer(t, v, pel, consumerNames); err != nil {
			return err
		}
	}
	if t == TypeStream5 {
		if err := d.streamReleased(v, pel); err != nil {
			return err
		}
	}
	if pel.numOwned != pel.len() {
		return d.src.fail(ReasonStreamNoOwner)
	}
	return nil
}

// streamReleased reads the pending entries that belong to no consumer (XNACK).
func (d *Decoder) streamReleased(v Visitor, pel *pendingList) error {
	size, err := d.count(ReasonStreamReleasedSize)
	if err != nil {
		return err
	}
	for ; size > 0; size-- {
		id, err := d.streamID()
		if err != nil {
			return d.truncated(err, ReasonStreamReleased)
		}
		switch exists, owned := pel.own(id); {
		case !exists:
			return d.src.fail(ReasonStreamReleasedMissing)
		case owned:
			return d.src.fail(ReasonStreamReleasedOwned)
		}
		if err := v.StreamReleased(id); err != nil {
			return err
		}
	}
	return nil
}

func (d *Decoder) streamPEL(v Visitor, pel *pendingList) error {
	size, err := d.count(ReasonStreamPELSize)
	if err != nil {
		return err
	}
	for ; size > 0; size-- {
		id, err := d.streamID()
		if err != nil {
			return d.truncated(err, ReasonStreamPELID)
		}
		delivered, err := d.timeMs(ReasonStreamPELEntry)
		if err != nil {
			return err
		}
		var count uint64
		if err := d.numbers(ReasonStreamPELEntry, &count); err != nil {
			return err
		}
		if !pel.add(id) {
			return d.src.fail(ReasonStreamDuplicatePEL)
		}
		if err := v.StreamPending(id, delivered, count); err != nil {
			return err
		}
	}
	return nil
}

func (d *Decoder) streamConsumer(t Type, v Visitor, pel *pendingList, seenNames map[string]bool) error {
	b, err := d.str()
	if err != nil {
		return d.truncated(err, ReasonStreamConsumerName)
	}
	if seenNames[string(b)] {
		return d.src.fail(ReasonStreamDuplicateConsumer)
	}
	c := StreamConsumer{Name: bytes.Clone(b)}
	seenNames[string(b)] = true
	if c.SeenMs, err = d.timeMs(ReasonStreamSeenTime); err != nil {
		return err
	}
	c.ActiveMs = c.SeenMs
	if t.hasActiveTime() {
		if c.ActiveMs, err = d.timeMs(ReasonStreamActiveTime); err != nil {
			return err
		}
	}
	if err := v.StreamConsumer(c); err != nil {
		return err
	}
	size, err := d.count(ReasonStreamOwnedSize)
	if err != nil {
		return err
	}
	for ; size > 0; size-- {
		id, err := d.streamID()
		if err != nil {
			return d.truncated(err, ReasonStreamOwned)
		}
		exists, owned := pel.own(id)
		if !exists {
			return d.src.fail(ReasonStreamNotPending)
		}
		if owned {
			return d.src.fail(ReasonStreamOwnedTwice)
		}
		if err := v.StreamOwned(id); err != nil {
			return err
		}
	}
	return nil
}
