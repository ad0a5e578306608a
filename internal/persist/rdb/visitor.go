package rdb

import "vermilion/internal/storage/streampack"

// Visitor receives one value, piece by piece. Slices are valid only during the call. A Visitor that stores a
// string should copy it with offheap.Move, so that a long string is never in memory twice.
//
// If a method returns an error, or a later piece of the value is corrupt, decoding stops and the Visitor must discard
// what it has built. If a method returns ErrDuplicate or a Reason, Decoder and Reader convert that error to an *Error
// with the corresponding reason.
//
// Embed Ignore to implement only some of the methods.
type Visitor interface {
	// Text receives a string value. If b has at most MaxShortText bytes, it stays valid until the next value is read.
	Text(b []byte) error

	// Listpack receives a non-empty listpack that holds one of the following:
	//   - a whole hash, as alternating fields and values;
	//   - a whole set;
	//   - a whole sorted set, as alternating members and scores in sorted order;
	//   - one node of a list.
	Listpack(pack []byte) error

	// ExpiringPack receives a whole hash with field expiry, as a listpack of (field, value, expiry) tuples ordered by
	// expiry. Expiry times are in Unix ms, and 0 means none. Use EachExpiring to iterate over the tuples.
	ExpiringPack(pack []byte) error

	// Intset receives a whole set of integers.
	Intset(set []byte) error

	// Elements is called before a sequence of list elements, set or sorted set members, or hash fields. n is only a
	// size hint: the count stated in the input, capped by the size of the available input. It is 0 if the input states
	// no count.
	Elements(n int) error

	// Element receives a list element or a set member. The decoder does not detect duplicate set members, so the
	// Visitor must detect them and return ErrDuplicate. Member and Field must detect duplicates in the same way.
	Element(b []byte) error

	// Member receives a member of a sorted set. The score is never NaN. Members may arrive in any order.
	Member(member []byte, score float64) error

	// Field receives a hash field and its expiry time in Unix ms, or 0 for none. If the members of a set have expiry
	// times, Field also receives those members; name is then the member, and value is nil.
	Field(name, value []byte, expireMs int64) error

	StreamVisitor
	ArrayVisitor

	// Module receives a value of a module type. Fields that it does not read are skipped.
	Module(m *Module) error
}

// MaxShortText is a length in bytes; see Visitor.Text.
const MaxShortText = windowSize

// StreamID is the ID of a stream entry.
type StreamID = streampack.ID

// StreamInfo is the metadata of a stream.
type StreamInfo struct {
	Length uint64 // number of entries
	Last   StreamID
	// the stream was written by Redis 5 or 6, so First, MaxDeleted, Added and StreamGroup.Read are not set
	Old        bool
	First      StreamID
	MaxDeleted StreamID
	Added      uint64 // entries ever added
}

// StreamGroup is a consumer group.
type StreamGroup struct {
	Name []byte
	Last StreamID // the last delivered ID
	Read uint64   // number of entries read; math.MaxUint64 if unknown
}

// StreamConsumer is a consumer of a group.
type StreamConsumer struct {
	Name     []byte
	SeenMs   int64 // Unix ms
	ActiveMs int64 // Unix ms; set to SeenMs for files from before Redis 7.2
}

// StreamIdempotency is a stream's idempotent producer (IDMP) state.
type StreamIdempotency struct {
	Seconds    int // how long records are retained
	Entries    int // maximum number of records per producer
	Records    []ProducerRecord
	Added      uint64 // entries ever added with an idempotent ID
	Duplicates uint64 // additions that were rejected as duplicates
}

// ProducerRecord maps a producer's idempotent ID to a stream entry. The records of one producer are consecutive, oldest
// first.
type ProducerRecord struct {
	Producer, IID []byte
	ID            StreamID
}

// StreamVisitor receives a stream, in this order:
//
//	StreamPack ... StreamInfo
//	{StreamGroup StreamPending ... {StreamConsumer StreamOwned ...} ... StreamReleased ...} ...
//	StreamIdempotency
type StreamVisitor interface {
	// StreamPack receives a listpack of entries whose IDs are stored relative to the given master ID. The listpacks
	// arrive in ascending order of master ID.
	StreamPack(master StreamID, pack []byte) error
	StreamInfo(info StreamInfo) error
	StreamGroup(g StreamGroup) error
	// StreamPending receives an entry of the group's pending entries list (PEL), with its last delivery time in Unix ms
	// and its delivery count.
	StreamPending(id StreamID, deliveredMs int64, count uint64) error
	StreamConsumer(c StreamConsumer) error
	// StreamOwned receives a PEL entry that belongs to the current consumer.
	StreamOwned(id StreamID) error
	// StreamReleased receives a PEL entry that was released with XNACK and so belongs to no consumer. Entries arrive in
	// the order of their release.
	StreamReleased(id StreamID) error
	// StreamIdempotency is not called for streams written before Redis 8.6. The Visitor may retain i.
	StreamIdempotency(i StreamIdempotency) error
}

// Ignore is a Visitor whose methods do nothing.
type Ignore struct{}

var _ Visitor = Ignore{}

// Text does nothing.
func (Ignore) Text([]byte) error { return nil }

// Listpack does nothing.
func (Ignore) Listpack([]byte) error { return nil }

// ExpiringPack does nothing.
func (Ignore) ExpiringPack([]byte) error { return nil }

// Intset does nothing.
func (Ignore) Intset([]byte) error { return nil }

// Elements does nothing.
func (Ignore) Elements(int) error { return nil }

// Element does nothing.
func (Ignore) Element([]byte) error { return nil }

// Member does nothing.
func (Ignore) Member([]byte, float64) error { return nil }

// Field does nothing.
func (Ignore) Field([]byte, []byte, int64) error { return nil }

// Module does nothing.
func (Ignore) Module(*Module) error { return nil }

// StreamPack does nothing.
func (Ignore) StreamPack(StreamID, []byte) error { return nil }

// StreamInfo does nothing.
func (Ignore) StreamInfo(StreamInfo) error { return nil }

// StreamGroup does nothing.
func (Ignore) StreamGroup(StreamGroup) error { return nil }

// StreamPending does nothing.
func (Ignore) StreamPending(StreamID, int64, uint64) error { return nil }

// StreamConsumer does nothing.
func (Ignore) StreamConsumer(StreamConsumer) error { return nil }

// StreamOwned does nothing.
func (Ignore) StreamOwned(StreamID) error { return nil }

// StreamReleased does nothing.
func (Ignore) StreamReleased(StreamID) error { return nil }

// StreamIdempotency does nothing.
func (Ignore) StreamIdempotency(StreamIdempotency) error { return nil }
