package memory

// Usage is a measurement of the memory in use.
type Usage struct {
	Limit Limit
	Bytes [FreePages]int64 // of each consumer that is measured
}

func (u Usage) total() (n int64) {
	for _, bytes := range u.Bytes {
		n += bytes
	}
	return n
}

// Buffers returns the bytes that do not count toward the limit. Compressing or spilling values loses nothing, so
// they may make room for these too.
func (u Usage) Buffers() int64 { return u.total() - u.Counted() }

// beyondAllowance returns the bytes that a consumer uses in addition to its allowance.
func (u Usage) beyondAllowance(c Consumer) int64 { return max(0, u.Bytes[c]-u.Limit.Allowance(c)) }

// Counted returns the bytes that count toward the limit.
func (u Usage) Counted() (n int64) {
	if u.Limit.includesBuffers() {
		return u.total()
	}
	for c, bytes := range u.Bytes {
		if consumers[c].evicts {
			n += bytes
		}
	}
	// A server that must not evict refuses writes rather than disconnect a slow reader, whose reply may be the only
	// copy of a value. So does one that may evict some keys, but only after these have given up their memory.
	if u.Limit.eviction != EvictAny {
		n += max(0, u.beyondAllowance(Clients)-u.Limit.readerGrace())
	}
	return n
}

// Excess returns the bytes by which the limit is exceeded. It is negative if there is room, or no limit.
func (u Usage) Excess() int64 { return -u.Limit.Free(u.Counted()) }

// FitsWithoutEviction reports whether a write may run although no key can be evicted for it. Without maxmemory, a
// policy must not refuse what noeviction would admit.
func (u Usage) FitsWithoutEviction() bool { return u.total() <= min(u.Limit.hard, u.Limit.ceiling) }

// IsHalfFull reports whether less memory is free than in use.
func (u Usage) IsHalfFull() bool { return -u.Excess() < u.Counted() }

// Exceeding returns the usage in which the data has grown so that Excess returns the given bytes.
func (u Usage) Exceeding(bytes int64) Usage {
	u.Bytes[Data] += bytes - u.Excess()
	return u
}

// Budget returns the bytes that a buffer may have: its allowance, and whatever the data and the other buffers leave
// free below the limit. Deleting a value that a buffer keeps thus never brings the buffer closer to its bound.
func (u Usage) Budget(c Consumer) int64 {
	free := u.Limit.Free(u.Bytes[Data])
	for other := Clients; other < FreePages; other++ {
		if other != c {
			free -= u.beyondAllowance(other)
		}
	}
	return u.Limit.Allowance(c) + max(free, 0)
}

// Endangers reports whether a buffer must be cut back at once, because it exceeds its allowance and the process is
// about to outgrow its capacity.
func (u Usage) Endangers(c Consumer) bool {
	return u.Limit.ceiling != 0 && u.total() > u.Limit.ceiling && u.beyondAllowance(c) > 0
}

// PausesOutput reports whether clients must read their replies before more of their commands run. That begins at half
// of their room, so that the other half remains for writes and for what cannot be paused.
func (u Usage) PausesOutput() bool { return u.Bytes[Clients] > u.Budget(Clients)/2 }

// MayReceive reports whether there is room for a command of the given size beside those that are being received.
func (u Usage) MayReceive(size int64) bool {
	u.Bytes[Clients] += size
	overflows := (u.Limit.includesBuffers() && u.Excess() > 0) || (u.Limit.ceiling != 0 && u.total() > u.Limit.ceiling)
	return !overflows && !u.PausesOutput()
}

// Disconnects reports whether a client with large buffers must go, which is so only if the process is in danger.
// reading is the size of the replies that the client is busy reading. They are no danger, because their memory has been
// spent already, and they cannot grow while the client is paused. A slow replica goes first, because it loses nothing.
func (u Usage) Disconnects(reading int64) bool {
	u.Bytes[Clients] -= reading
	u.Bytes[Replicas] -= u.beyondAllowance(Replicas)
	return u.Endangers(Clients)
}

// Remedies says what could bring the data below the limit.
type Remedies struct {
	Spill    bool // the tier has room, and there are values that can go there
	Compress bool // compression has not finished
	Free     bool // keys may be dropped, as far as the policy allows, and deleted values may be freed
}

// An Outcome is what happens to a write.
type Outcome int

// The outcomes, from the most to the least desirable.
const (
	Admit    Outcome = iota // it runs
	Wait                    // it runs once the tier has made room
	Compress                // it runs once it has compressed values
	Evict                   // it runs once it has freed memory, and is refused if it cannot
	Refuse                  // it gets an OOM error
)

// Decide returns the outcome for a write. No key is evicted while a remedy that loses nothing is left.
func Decide(u Usage, r Remedies) Outcome {
	// Evicting or changing a key adds its value to a snapshot that has stalled. Other buffers have an owner who is
	// disconnected instead.
	rest := u
	rest.Bytes[Clients] -= u.beyondAllowance(Clients)
	rest.Bytes[Replicas] -= u.beyondAllowance(Replicas)
	switch {
	case rest.Endangers(Snapshot):
		return Refuse
	case u.Excess() <= 0:
		return Admit
	case r.Spill:
		return Wait
	case r.Compress:
		return Compress
	case r.Free:
		return Evict
	}
	return Refuse
}
