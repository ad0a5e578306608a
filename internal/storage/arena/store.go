package arena

// streamFrom is the size in bytes from which on Store writes past the processor's caches. Such a value would push much
// else out of them, and an ordinary copy reads each line of the destination from memory before it overwrites the line.
const streamFrom = 256 << 10

// Store returns a new block that begins with a copy of p, which is not empty.
func (a *Arena) Store(p []byte) Ref {
	r := a.Alloc(len(p))
	to, done := a.View(r, len(p)), 0
	if len(p) >= streamFrom {
		done = stream(to, p)
	}
	copy(to[done:], p[done:])
	return r
}
