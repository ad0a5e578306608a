package rdb

// Draft is a section of an RDB file whose strings have not been compressed yet. Compression is most of the encoding
// cost, so values are encoded as drafts under the shard lock, and another Writer compresses them later without the
// lock.
type Draft struct {
	Text []byte
	long []longString
}

// longString locates a string to compress within a Draft. Its length prefix is Text[at:from], and its content is
// Text[from:to].
type longString struct{ at, from, to int }

// NewDraftWriter returns a Writer that defers compression. Use TakeDraft to obtain its output.
func NewDraftWriter(o WriteOptions) *Writer { return &Writer{opt: o, drafting: true} }

// TakeDraft returns the data written since the previous call. The Writer then reuses the memory of used, which is
// either a draft that is no longer needed or the zero Draft.
func (w *Writer) TakeDraft(used Draft) Draft {
	d := Draft{w.buf, w.long}
	w.buf, w.long = used.Text[:0], used.long[:0]
	return d
}

// WriteDraft writes d, compressing its strings where that saves space.
func (w *Writer) WriteDraft(d Draft) {
	done := 0
	for _, s := range d.long {
		w.buf = append(w.buf, d.Text[done:s.at]...)
		w.Blob(d.Text[s.from:s.to])
		done = s.to
	}
	w.buf = append(w.buf, d.Text[done:]...)
	w.flushIfFull()
}
