package memory

import "math"

// unlimited stands for no limit. It is small enough that sums and percentages cannot overflow.
const unlimited = math.MaxInt64 / 8

// Eviction says which keys may be evicted.
type Eviction uint8

// The kinds of Eviction.
const (
	EvictNone Eviction = iota
	EvictSome          // those with a TTL, or those of the cache databases
	EvictAny
)

// Settings are what a Limit follows from. Sizes are in bytes.
type Settings struct {
	Maxmemory uint64 // 0 if it is not set
	Eviction  Eviction
	Capacity  int64 // beyond this, the kernel kills the process; 0 if unknown
	// NearCapacity makes Capacity the limit if Maxmemory is not set; see IsNear.
	NearCapacity bool
}

// IsNear reports whether a server that uses the given bytes could reach its capacity within a few seconds. One that
// could not needs no limit, and saves a check for each command.
func IsNear(used, capacity int64) bool {
	return capacity != 0 && capacity-used < max(capacity/2, 4<<30)
}

// A Limit is the memory that the server may fill with data. The zero value is no limit.
type Limit struct {
	bytes    int64 // 0 for none
	ceiling  int64 // what the measured consumers can use together without being killed; 0 if unknown
	hard     int64 // for an implicit limit with eviction, the one without; see Usage.FitsWithoutEviction
	eviction Eviction
	implicit bool
}

// NewLimit returns the limit for the settings.
func NewLimit(s Settings) Limit {
	capacity := min(s.Capacity, unlimited)
	switch {
	case s.Maxmemory != 0:
	case !s.NearCapacity:
		return Limit{}
	case s.Eviction != EvictNone:
		// A cache always fills its limit, so the buffers need their allowances above it, as with maxmemory.
		bytes := sizingRule.limitWithin(capacity)
		ceiling := max(capacity-unmeasured.of(bytes), bytes)
		hard := NewLimit(Settings{Capacity: s.Capacity, NearCapacity: true}).bytes
		return Limit{bytes: bytes, ceiling: ceiling, hard: hard, eviction: s.Eviction, implicit: true}
	default:
		// Since buffers count toward this limit, only the consumers that are not measured need room above it.
		bytes := allowance{100 + unmeasured.percent, unmeasured.mib}.limitWithin(capacity)
		// Writes are refused before any client is disconnected. Free pages can be released to make room for that.
		return Limit{bytes: bytes, ceiling: bytes + consumers[FreePages].of(bytes), implicit: true}
	}
	l := Limit{bytes: int64(min(s.Maxmemory, unlimited)), eviction: s.Eviction}
	if capacity != 0 { // an operator who sets maxmemory too high for the capacity still gets all allowances
		l.ceiling = max(capacity, l.Needed()) - unmeasured.of(l.bytes)
	}
	return l
}

// IsSet reports whether there is a limit.
func (l Limit) IsSet() bool { return l.bytes != 0 }

// IsImplicit reports whether the limit follows from the capacity, because maxmemory is not set.
func (l Limit) IsImplicit() bool { return l.implicit }

// Evicts reports whether keys may be evicted to keep the limit.
func (l Limit) Evicts() bool { return l.eviction != EvictNone }

// Protecting returns the limit for a server that exempts some keys from its policy.
func (l Limit) Protecting() Limit {
	l.eviction = min(l.eviction, EvictSome)
	return l
}

// includesBuffers reports whether the buffers have no room above the limit.
func (l Limit) includesBuffers() bool { return l.implicit && !l.Evicts() }

// readerGrace returns what clients may have beyond their allowance before the evictable keys have to make room for
// them. It never takes the process beyond its capacity.
func (l Limit) readerGrace() int64 {
	switch {
	case l.eviction != EvictSome:
		return 0
	case l.ceiling == 0:
		return l.Of(ReaderGrace)
	}
	return min(l.Of(ReaderGrace), max(l.ceiling+unmeasured.of(l.bytes)-l.Needed(), 0))
}

// ReportedBytes returns the limit in bytes, or 0 for none. It is for INFO and messages only.
func (l Limit) ReportedBytes() int64 { return l.bytes }

func (l Limit) orUnlimited() int64 {
	if l.bytes == 0 {
		return unlimited
	}
	return l.bytes
}

// Planned returns the limit or, if there is none, half of the given physical memory. It sizes what would otherwise grow
// without bound, but is only kept for speed.
func (l Limit) Planned(physical int64) Limit {
	if l.bytes == 0 {
		return Limit{bytes: min(physical/2, unlimited)}
	}
	return l
}

// Less returns the limit that remains beside bytes that are always in use.
func (l Limit) Less(bytes int64) Limit {
	if l.bytes != 0 {
		l.bytes = max(l.bytes-bytes, 1)
	}
	return l
}

// Allowance returns the bytes that a consumer may use however full the server is.
func (l Limit) Allowance(c Consumer) int64 { return consumers[c].of(l.orUnlimited()) }

// Free returns how much of the limit the given bytes leave. It may be negative.
func (l Limit) Free(used int64) int64 { return l.orUnlimited() - used }

// Percent returns a percentage of maxmemory, or 0 if that is not set. It is for parameters such as maxmemory-clients.
func (l Limit) Percent(percent int64) int64 {
	if l.implicit {
		return 0
	}
	return int64(float64(l.bytes) * float64(percent) / 100)
}

// ForCommand returns the working memory of one command: proto-max-bulk-len, but at least a quarter of maxmemory, and at
// most the limit.
func (l Limit) ForCommand(maxBulkLen int64) int64 {
	return min(max(maxBulkLen, l.Percent(25)), l.orUnlimited())
}

// ResidentTarget returns the resident set size that the garbage collector aims for, or 0 for none. It stops short of
// the allowances, because memory use can rise between two collections.
func (l Limit) ResidentTarget() int64 {
	if l.bytes == 0 {
		return 0
	}
	return l.bytes + l.bytes/100*unmeasured.percent/4*3 + l.Allowance(Program)
}
