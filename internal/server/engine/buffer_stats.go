package engine

// queryBuffer simulates the size of Redis's per-client query buffer, for the qbuf-free field of CLIENT LIST. Redis
// allocates that buffer when a command arrives incomplete, and frees it when the client is idle. Here clients share
// their loop's buffer, so the simulation uses no memory.
type queryBuffer struct{ size, peak int }

const (
	minQueryBuffer             = 16 << 10
	queryBufferShrinkThreshold = 32 << 10 // a larger buffer shrinks when commands become small
	minQueryBufferWaste        = 4 << 10  // less free space than this is never reclaimed
	queryIdleMs                = 2000
)

// record records n bytes of unparsed input.
func (r *queryBuffer) record(n int) {
	r.size = max(r.size, n, minQueryBuffer)
	r.peak = max(r.peak, n)
}

// resize shrinks the buffer, as Redis does: completely if the client is idle, and otherwise if it is more than twice
// the recent peak. unread is the size of the incomplete command, and want is the size needed for its next argument. It
// is called on every tick.
func (r *queryBuffer) resize(idleMs int64, unread, want int) {
	if r.size-unread > minQueryBufferWaste {
		switch {
		case idleMs > queryIdleMs:
			r.size = unread
		case r.size > queryBufferShrinkThreshold && r.size/2 > r.peak:
			r.size = max(unread, r.peak, want)
		}
	}
	r.peak = max(unread, want)
}

// replyBuffer simulates the size and peak use of Redis's per-client reply buffer, for the rbs and rbp fields of CLIENT
// LIST. Operators and tests use them to see how large a client's replies are. Here clients share their loop's buffer,
// so the simulation uses no memory.
type replyBuffer struct {
	size, peak int
	since      int64 // when peak was last reset, in Unix ms
}

const (
	minReplyBuffer = 1 << 10
	maxReplyBuffer = 16 << 10
	replyBlock     = 20 << 10 // see limitedOutput

	// DefaultPeakReset is the interval in ms at which the peak is reset. DEBUG REPLYBUFFER changes it.
	DefaultPeakReset = 5000
)

// limitedOutput returns how much of unsent bytes counts toward client-output-buffer-limit. As in Redis, the first
// maxReplyBuffer bytes are free, so that a client can still raise a tiny limit, and the rest is rounded up to whole
// blocks.
func limitedOutput(unsent int) int64 {
	over := max(0, int64(unsent)-maxReplyBuffer)
	return (over + replyBlock - 1) / replyBlock * replyBlock
}

func newReplyBuffer(nowMs int64) replyBuffer {
	return replyBuffer{size: maxReplyBuffer, peak: maxReplyBuffer, since: nowMs}
}

// record records a turn with n bytes of output.
func (r *replyBuffer) record(n int) { r.peak = max(r.peak, min(n, r.size)) }

// resize shrinks the buffer if the recent peak is less than half of it, and grows it if the peak filled it. waiting is
// the amount of unsent output. It is called on every tick.
func (r *replyBuffer) resize(l *Loop, nowMs int64, waiting int) {
	set := &l.Engine.Debug
	if set.NoReplyBufferResize {
		return
	}
	switch half := r.size / 2; {
	case half >= minReplyBuffer && r.peak < half:
		r.size = max(minReplyBuffer, r.peak+1)
		l.Count.ReplyShrinks++
	case r.size < maxReplyBuffer && r.peak == r.size:
		r.size = min(2*r.size, maxReplyBuffer)
		l.Count.ReplyExpands++
	}
	if set.PeakResetMs >= 0 && nowMs-r.since > set.PeakResetMs {
		r.peak, r.since = min(waiting, r.size), nowMs
	}
}
