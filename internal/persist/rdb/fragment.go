package rdb

import "unsafe"

// Fragment is a section of an RDB file whose strings have not been compressed yet. Compression accounts for most of the
// encoding cost. Values are therefore encoded as fragments while their stripe is locked, and another Writer compresses
// the fragments after the lock is released.
type Fragment struct {
	Text        []byte
	longStrings []longString
}

// Memory returns the size of the Fragment's buffers in bytes.
func (f Fragment) Memory() int {
	return cap(f.Text) + cap(f.longStrings)*int(unsafe.Sizeof(longString{}))
}

// NeedsCompression reports whether f has strings that WriteFragment would try to compress.
func (f Fragment) NeedsCompression() bool { return len(f.longStrings) != 0 }

// longString locates a string that is to be compressed. In the Fragment, its length prefix is Text[prefix:start], and
// its content is Text[start:end].
type longString struct{ prefix, start, end int }

// NewFragmentWriter returns a Writer that defers compression. Use TakeFragment to obtain its output.
func NewFragmentWriter(o WriteOptions) *Writer { return &Writer{opt: o, deferCompression: true} }

// TakeFragment returns the data written since the previous call. The Writer reuses the buffers of the argument for its
// later output, so pass a Fragment that is no longer needed, or the zero Fragment.
func (w *Writer) TakeFragment(recycled Fragment) Fragment {
	f := Fragment{w.buf, w.longStrings}
	w.buf, w.longStrings = recycled.Text[:0], recycled.longStrings[:0]
	return f
}

// WriteFragment writes f, compressing its strings where that saves space.
func (w *Writer) WriteFragment(f Fragment) {
	done := 0
	for _, s := range f.longStrings {
		w.buf = append(w.buf, f.Text[done:s.prefix]...)
		w.Blob(f.Text[s.start:s.end])
		done = s.end
	}
	w.buf = append(w.buf, f.Text[done:]...)
	w.flushIfFull()
}

// CompressFragment does the compression of WriteFragment in advance, and returns a Fragment that needs none. It takes
// over the buffers of f. It is for a Writer whose io.Writer is nil.
func (w *Writer) CompressFragment(f Fragment) Fragment {
	w.WriteFragment(f)
	return w.TakeFragment(f)
}
