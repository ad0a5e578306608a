package netpoll

import "slices"

// maxSpareInput is the total capacity of the spare input buffers of a loop, in bytes.
const maxSpareInput = 16 << 20

// spareBuffers holds the large input buffers that connections have released since the loop's last tick. The zero value
// is empty.
//
// The length of a command with many arguments is not known in advance, so its buffer grows in several steps. Unless the
// buffers of all steps are reused, each command leaves several times its length in garbage. The heap is small, because
// the data lives outside of it, so the garbage collector would then run every few commands.
type spareBuffers struct {
	list [][]byte // oldest first
	size int      // total capacity of the buffers in list
}

// take returns an empty buffer with a capacity of at least n bytes, which it allocates if no spare one fits. It does
// not reuse a much larger buffer, because the whole capacity counts as the memory of the client, which could then be
// evicted.
func (s *spareBuffers) take(n int) []byte {
	for i, b := range slices.Backward(s.list) { // the newest is the most likely to be in the CPU cache
		if n <= cap(b) && cap(b) <= n+n/2 {
			s.remove(i)
			return b[:0]
		}
	}
	return make([]byte, 0, n)
}

// put keeps b for reuse, and drops the oldest buffers to stay within maxSpareInput. The caller must not use the array
// of b afterwards.
func (s *spareBuffers) put(b []byte) {
	if cap(b) > maxSpareInput {
		return
	}
	s.list = append(s.list, b)
	s.size += cap(b)
	for s.size > maxSpareInput {
		s.remove(0)
	}
}

func (s *spareBuffers) remove(i int) {
	s.size -= cap(s.list[i])
	s.list = slices.Delete(s.list, i, i+1)
}
