package rdb

// Fragment is a section of an RDB file whose strings have not been compressed yet. Compression is most of the encoding
// cost, so values are encoded as fragments under the shard lock, and another Writer compresses them later without the
// lock.
type Fragment struct {
	Text []byte
	long []longString
}

// longString locates a string to compress within a Fragment. Its length prefix is Text[at:from], and its content is
// Text[from:to].
type longString struct{ at, from, to int }

// NewFragmentWriter returns a Writer that defers compression. Use TakeFragment to obtain its output.
func NewFragmentWriter(o WriteOptions) *Writer { return &Writer{opt: o, deferCompression: true} }

// TakeFragment returns the data written since the previous call. The Writer then reuses the memory of used, which is
// either a fragment that is no longer needed or the zero Fragment.
func (w *Writer) TakeFragment(used Fragment) Fragment {
	f := Fragment{w.buf, w.long}
	w.buf, w.long = used.Text[:0], used.long[:0]
	return f
}

// WriteFragment writes f, compressing its strings where that saves space.
func (w *Writer) WriteFragment(f Fragment) {
	done := 0
	for _, s := range f.long {
		w.buf = append(w.buf, f.Text[done:s.at]...)
		w.Blob(f.Text[s.from:s.to])
		done = s.to
	}
	w.buf = append(w.buf, f.Text[done:]...)
	w.flushIfFull()
}
