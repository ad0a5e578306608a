package snapshot

import (
	"io"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
)

// WriteDirect calls visit, which may call the methods of types.LongVisitor, and passes their output straight to write.
// Some calls of write may have no data; they allow write to slow the work down or to cancel it. Only the walker may
// call WriteDirect, and it must hold no stripe locks.
func (s *Saver) WriteDirect(write func([]byte) error, visit func()) error {
	if err := s.versionErr.Load(); err != nil {
		return err
	}
	if err := s.out.begin(write); err != nil {
		return err
	}
	defer s.out.end()
	visit()
	return s.main.Err()
}

// Flat writes a string, or a single-block object without its end marker.
func (v valueWriter) Flat(t entry.Type, content *io.SectionReader) {
	if t == entry.String {
		_ = v.w.LongString(object.Section(content, 0, content.Size())) // the error is sticky
		return
	}
	v.w.LongModulePart(func(to object.LongWriter) error {
		start := make([]byte, min(object.VersionPrefix, content.Size()))
		if _, err := content.ReadAt(start, 0); err != nil {
			return err
		}
		v.w.BeginModule(t.String(), types.FlatVersion(t, start))
		return types.SaveLargeObject(t, content, to)
	})
}

// flatObject writes a single-block object as an RDB module value.
func (v valueWriter) flatObject(t entry.Type, content *io.SectionReader) {
	v.Flat(t, content)
	v.w.EndModule()
}

// ListElement writes a list node with one long element.
func (v valueWriter) ListElement(text []byte) { v.w.PlainNode(text) }

// ArrayText writes a long array element.
func (v valueWriter) ArrayText(i uint64, text []byte) { v.w.ArrayText(i, text) }

// WriteDirect is like [Saver.WriteDirect].
func (s *CommandSaver) WriteDirect(write func([]byte) error, visit func()) error {
	s.main.Out = write
	defer func() { s.main.Out = nil }()
	visit()
	return s.main.Flush()
}

// Flat adds the SET command for a string, or the RESTORE command for a single-block object.
func (s *CommandSaver) Flat(t entry.Type, content *io.SectionReader) {
	if t == entry.String {
		s.SetLong(object.Section(content, 0, content.Size()))
		return
	}
	writePayload := func(out io.Writer) error {
		w := rdb.NewWriter(out, rdb.WriteOptions{})
		w.Type(rdb.TypeModule2)
		valueWriter{w: w}.flatObject(t, content)
		return w.EndPayload(rdb.VersionMin)
	}
	counter := byteCounter{afterWrite: s.main.Flush}
	_ = writePayload(&counter) // an error is sticky in s.main, or recurs below
	s.RestoreLong(object.LongText{Size: counter.n, Produce: writePayload})
}

// byteCounter is an io.Writer that only counts the bytes.
type byteCounter struct {
	n          int64
	afterWrite func() error
}

func (c *byteCounter) Write(b []byte) (int, error) {
	c.n += int64(len(b))
	return len(b), c.afterWrite()
}

// ListElement adds a long element to a list.
func (v valueCommands) ListElement(text []byte) { v.AddElement(text) }

// ArrayText adds a long array element.
func (v valueCommands) ArrayText(i uint64, text []byte) { v.Item(i, text) }
