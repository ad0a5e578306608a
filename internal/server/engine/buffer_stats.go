package engine

// queryBuffer is the size of the buffer into which a client's commands would be read if it had one of its own, which it
// has in Redis from the first command that does not arrive as a whole until it is idle: CLIENT LIST shows what of it is
// free as qbuf-free. Here clients share their loop's buffer again after each command, so no memory follows from it, as
// from replyBuffer.
type queryBuffer struct{ size, peak int }

const (
	minQueryBuffer             = 16 << 10
	queryBufferShrinkThreshold = 32 << 10 // a larger one shrinks when commands became small
	minQueryBufferWaste        = 4 << 10  // less than this is never given up
	queryIdleMs                = 2000
)

// record takes notice of n bytes to be understood.
func (r *queryBuffer) record(n int) {
	r.size = max(r.size, n, minQueryBuffer)
	r.peak = max(r.peak, n)
}

// resize gives up what is not needed: everything when the client is idle, else what is more than twice the recent peak.
// unread is what of a command has arrived, want how long its next argument will be. The session's loop calls it at each
// tick.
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

// replyBuffer is how much of its loop's output buffer a client is expected to use in a turn: what CLIENT LIST shows as
// rbs and rbp. Replies of all clients of a loop share one buffer, so no memory follows from it; operators and tests
// read in these figures how large a client's replies are, and they move as those of a server with a buffer per client
// do.
type replyBuffer struct {
	size, peak int
	since      int64 // Unix ms at which peak began
}

const (
	minReplyBuffer = 1 << 10
	maxReplyBuffer = 16 << 10
	replyBlock     = 20 << 10 // see limitedOutput

	// DefaultPeakReset is how long a peak counts, in ms; DEBUG REPLYBUFFER changes it.
	DefaultPeakReset = 5000
)

// limitedOutput is how much client-output-buffer-limit counts of so many bytes that wait for a client. Replies first
// fill a buffer that every client of Redis has, which does not count: with the smallest limit a client can still set
// another one. What does not fit lies in blocks, which count as a whole.
func limitedOutput(unsent int) int64 {
	over := max(0, int64(unsent)-maxReplyBuffer)
	return (over + replyBlock - 1) / replyBlock * replyBlock
}

func newReplyBuffer(nowMs int64) replyBuffer {
	return replyBuffer{size: maxReplyBuffer, peak: maxReplyBuffer, since: nowMs}
}

// record takes notice of a turn with n bytes of output.
func (r *replyBuffer) record(n int) { r.peak = max(r.peak, min(n, r.size)) }

// resize follows the recent peak: down when it needs less than half of the room, up when it needed all of it. waiting
// is what is still to be sent. The session's loop calls it at each tick.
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
