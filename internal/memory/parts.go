package memory

// A Part is a fraction of the limit that a subsystem uses as a threshold.
type Part int

// The parts.
const (
	// CompressReserve and SpillReserve are kept free for writes, by compressing and by spilling values.
	CompressReserve Part = iota
	SpillReserve
	// SpillWait is the least that must be left to spill for writers to wait for the tier, and SpillSearch the least for
	// which the tier searches. Those values are sought among all keys, so this bounds the cost of each byte.
	SpillWait
	SpillSearch
	// ResumeReserve must be free before the writers that wait for the tier go on.
	ResumeReserve
	// CompressSlack is the excess that is admitted while compression searches, so that no command searches for long.
	CompressSlack
	// HotValues may be decompressed in each round of compression, even while memory is short.
	HotValues
	// Tolerance is the excess that is normal for a full cache. More means that eviction does not keep up.
	Tolerance
	// EvictionMargin is what a busy event loop frees beyond its excess, so that its next writes need no eviction.
	EvictionMargin
	// BlessedExcess is the excess that is admitted if eviction finds only blessed keys.
	BlessedExcess
	// ReaderState is for each kind of state that read-only commands leave behind, such as cursors; see MayRetain.
	ReaderState
	// ReaderGrace is for slow readers beside protected keys, as far as the capacity allows.
	ReaderGrace
	// ReadAhead is for the cold values that are being read.
	ReadAhead
	// BackupBacklog is the least replication backlog of a server with a continuous backup.
	BackupBacklog

	// IndexReserve is the free memory below which the search indexes release their garbage early.
	IndexReserve
	// IndexBuffer is the size of one index's write buffer, and IndexGarbage that of the deleted documents in it.
	IndexBuffer
	IndexGarbage
	// IndexSegment is the size of a merged segment.
	IndexSegment
	// IndexBacklog is for what waits for a flush or merge, in all indexes.
	IndexBacklog
	// IndexBuffers is the size of all write buffers at which a write flushes one. IdleIndexBuffers is that at which the
	// periodic maintenance does. It is lower, so that idle indexes flush first and leave the memory to busy ones.
	IndexBuffers
	IdleIndexBuffers
)

// minIndexLimit is the least limit from which the parts of the indexes follow. Below it, each few documents would
// become a segment that is never merged, which costs more memory than it saves, and makes indexing quadratic.
const minIndexLimit = 512 << 10

var parts = [...]struct{ divisor, min, max int64 }{
	CompressReserve: {10, 0, unlimited},
	SpillReserve:    {20, 0, unlimited},
	SpillWait:       {100, 0, unlimited},
	SpillSearch:     {200, 0, unlimited},
	ResumeReserve:   {100, 0, 256 << 10},
	CompressSlack:   {50, 0, unlimited},
	HotValues:       {100, 0, unlimited},
	Tolerance:       {20, 0, unlimited},
	EvictionMargin:  {8192, 0, 8 << 10},
	BlessedExcess:   {4, 0, unlimited},
	ReaderState:     {10, 1 << 20, unlimited},
	ReaderGrace:     {4, 32 << 20, unlimited},
	ReadAhead:       {16, 256 << 10, 1 << 30},
	BackupBacklog:   {16, 0, 64 << 20},

	IndexReserve:     {8, 0, unlimited},
	IndexBuffer:      {32, minIndexLimit / 32, unlimited},
	IndexGarbage:     {64, minIndexLimit / 64, unlimited},
	IndexSegment:     {16, minIndexLimit / 16, unlimited},
	IndexBacklog:     {12, minIndexLimit / 12, unlimited},
	IndexBuffers:     {8, minIndexLimit / 8, unlimited},
	IdleIndexBuffers: {16, minIndexLimit / 16, unlimited},
}

// Of returns the size of a part in bytes. Without a limit, that is more than any server has, or the part's maximum.
func (l Limit) Of(p Part) int64 {
	return min(max(l.orUnlimited()/parts[p].divisor, parts[p].min), parts[p].max)
}

// MayDefer reports whether a writer whose time is up may leave an excess to background eviction, although it has not
// yet made room for owed bytes of its own. Protected data that outran the eviction of a cache would stay above the
// limit for good, so beside such data the writers have to keep pace.
func (l Limit) MayDefer(excess, owed int64) bool {
	return l.eviction != EvictSome || owed <= 0 || excess <= l.Of(Tolerance)
}

// MayRetain limits one kind of state that read-only commands leave behind. It reports whether the state, which now has
// held of the used bytes, may grow by extra bytes. It may have the part ReaderState of what an empty server, which uses
// startup bytes, has free. It may have more as long as it leaves as much free as it uses. Readers therefore cannot
// displace most of the data.
func (l Limit) MayRetain(used func() int64, startup, held, extra int64) bool {
	total := held + extra
	return total <= l.Less(startup).Of(ReaderState) || total <= l.Free(used())-extra
}
