package repository

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"vermilion/internal/tools/backup/store"
)

const windowSize = 1 << 20 // of zstd

var encoders = sync.Pool{New: func() any {
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(windowSize)) // the options are valid
	return e
}}

// A Writer adds objects to a store. Its methods are safe for concurrent use, and return the object that they stored.
type Writer struct {
	store      store.Store
	source     string
	id         string
	recipients []age.Recipient
	slotsTime  atomic.Int64 // of the newest slot map, which segments mention so that its loss is noticed
}

// NewWriter returns a Writer for the backups of source, which is a name that stays the same when the program or the
// servers restart, such as the address that the user gave. If there are recipients, keys and values are encrypted to
// them. Each is an age public key or the name of a file of such keys.
func NewWriter(s store.Store, source string, recipients []string) (*Writer, error) {
	w := &Writer{store: s, source: hashSource(source), id: strings.ToLower(rand.Text()[:10])}
	for _, recipient := range recipients {
		if strings.HasPrefix(recipient, "AGE-SECRET-KEY-") {
			return nil, fmt.Errorf("a recipient is a private key; use its public key, which starts with %q", "age1")
		}
		text := []byte(recipient)
		if !strings.HasPrefix(recipient, "age1") {
			var err error
			if text, err = os.ReadFile(recipient); err != nil {
				return nil, fmt.Errorf("the recipient is neither an age public key nor a file: %w", err)
			}
		}
		//nolint:staticcheck // the age-keygen of Debian 12 makes only X25519 keys
		parsed, err := age.ParseRecipients(strings.NewReader(string(text)))
		if err != nil {
			return nil, fmt.Errorf("recipient %s: %w", recipient, err)
		}
		w.recipients = append(w.recipients, parsed...)
	}
	return w, nil
}

// PutBase stores the RDB file that rdb yields. If reading fails, nothing is stored.
func (w *Writer) PutBase(ctx context.Context, b Base, rdb io.Reader) (Object, error) {
	offset := b.Position.Offset
	o := Object{Kind: KindBase, Shard: b.Shard, ID: b.Position.ID, Start: offset, End: offset, From: b.Time, To: b.Time}
	o.Keys = b.Keys
	return w.put(ctx, o, header{Initial: b.Initial, EndDB: b.DB}, rdb)
}

// PutSegment stores a segment. Data must yield exactly s.End-s.Start bytes, and may be nil if that is zero.
func (w *Writer) PutSegment(ctx context.Context, s Segment, data io.Reader) (Object, error) {
	o := Object{Kind: KindSegment, Shard: s.Shard, ID: s.ID, Start: s.Start, End: s.End, From: s.From, To: s.To}
	o.CatchUp = s.CatchUp
	if o.To.UnixNano() < o.From.UnixNano() { // the clock was set back
		o.To = o.From
	}
	h := header{DB: s.DB, EndDB: s.EndDB, Keys: s.Keys, SlotsTime: w.slotsTime.Load()}
	previous := Mark{s.Start, s.From}
	for _, m := range s.Marks {
		if m.Offset < previous.Offset || m.Offset > s.End {
			return o, fmt.Errorf("segment %s has a misplaced mark at offset %d", o.Name(), m.Offset)
		}
		h.Marks = append(h.Marks, [2]int64{m.Offset - previous.Offset, m.Time.UnixNano() - previous.Time.UnixNano()})
		previous = m
	}
	if s.Start == s.End {
		data = nil
	} else if data == nil {
		return o, fmt.Errorf("segment %s has no data", o.Name())
	}
	return w.put(ctx, o, h, data)
}

// PutFork stores a fork. It is needed whenever a source continues a stream under a new replication ID.
func (w *Writer) PutFork(ctx context.Context, f Fork) (Object, error) {
	offset := f.Parent.Offset
	o := Object{Kind: KindFork, Shard: f.Shard, ID: f.ID, Start: offset, End: offset, From: f.Time, To: f.Time}
	o.End = max(offset, f.Equal)
	o.Parent = f.Parent.ID
	return w.put(ctx, o, header{}, nil)
}

// PutSlotMap stores the slot map of a cluster. It is needed at the start and after each change.
func (w *Writer) PutSlotMap(ctx context.Context, m SlotMap) (Object, error) {
	o := Object{Kind: KindSlots, Shard: "all", ID: "-", From: m.Since, To: m.Time}
	if m.Since.IsZero() || m.Since.UnixNano() > m.Time.UnixNano() {
		o.From = m.Time
	}
	o, err := w.put(ctx, o, header{Slots: &m}, nil)
	if err == nil {
		w.slotsTime.Store(m.Time.UnixNano())
	}
	return o, err
}

func (w *Writer) put(ctx context.Context, o Object, h header, content io.Reader) (Object, error) {
	o.Source = w.source
	o.Writer = w.id
	h.Name = o.Name()
	h.Encrypted = content != nil && len(w.recipients) > 0
	o, ok := ParseName(h.Name)
	if !ok {
		return o, fmt.Errorf("%q is not a valid name for an object", h.Name)
	}
	var err error
	o.Size, err = putStream(ctx, w.store, h.Name, func(out io.Writer) error {
		blocks, err := beginFrame(out, h)
		if err == nil && content != nil {
			err = w.encode(blocks, o, content)
		}
		if err != nil {
			return err
		}
		return blocks.block(nil)
	})
	return o, err
}

// encode compresses and encrypts the content of o.
func (w *Writer) encode(out io.Writer, o Object, content io.Reader) error {
	finish := func() error { return nil }
	if len(w.recipients) > 0 {
		encrypter, err := age.Encrypt(out, w.recipients...)
		if err != nil {
			return err
		}
		out, finish = encrypter, encrypter.Close
	}
	encoder := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(encoder)
	encoder.Reset(out)
	n, err := encoder.ReadFrom(content)
	if err != nil {
		return fmt.Errorf("store %s: %w", o.Name(), err)
	}
	if o.Kind == KindSegment && n != o.End-o.Start {
		return fmt.Errorf("segment %s has %d bytes", o.Name(), n)
	}
	if err := encoder.Close(); err != nil {
		return err
	}
	return finish()
}

// putStream stores what produce writes, unless it fails, and returns the size.
func putStream(ctx context.Context, s store.Store, name string, produce func(io.Writer) error) (int64, error) {
	r, w := io.Pipe()
	stored := make(chan error, 1)
	go func() {
		err := s.Put(ctx, name, r)
		r.CloseWithError(err)
		stored <- err
	}()
	counter := &countingWriter{w: w}
	buffered := bufio.NewWriterSize(counter, 32<<10)
	err := produce(buffered)
	if err == nil {
		err = buffered.Flush()
	}
	w.CloseWithError(err)
	if storeErr := <-stored; err == nil {
		err = storeErr
	}
	return counter.n, err
}

type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}
