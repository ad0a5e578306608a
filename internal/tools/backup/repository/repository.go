package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"vermilion/internal/base/textfile"
	"vermilion/internal/tools/backup/store"
)

// ErrWrongKey is the error for an encrypted object that none of the given private keys opens.
var ErrWrongKey = errors.New("encrypted, and no private key that was given fits")

// ErrNotEncrypted is the error for an object whose content is not encrypted although private keys were given. Reading
// does not go on with another object, because this one may be forged.
var ErrNotEncrypted = errors.New("not encrypted, although --identity was given. It may be forged; " +
	"if it is from a time without encryption, pass --allow-unencrypted")

// An ObjectError says why an object could not be read.
type ObjectError struct {
	Name string
	Err  error // matches ErrDamaged, ErrWrongKey, ErrNotEncrypted or fs.ErrNotExist, or is a failure of the store
}

func (e *ObjectError) Error() string { return fmt.Sprintf("object %s: %v", e.Name, e.Err) }
func (e *ObjectError) Unwrap() error { return e.Err }

// unusable reports whether err is the fault of an object, so that another one may help.
func unusable(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrWrongKey) || errors.Is(err, fs.ErrNotExist)
}

// A Repository reads, merges and prunes the backups in a store. It is safe for concurrent use. It remembers the
// objects that it found unusable, and later catalogs do without them.
type Repository struct {
	// AllowUnencrypted lets a Repository that has private keys also read content that is not encrypted. It must be set
	// before the first use.
	AllowUnencrypted bool

	store      store.Store
	identities []age.Identity

	faults sync.Map                    // object name to *ObjectError
	intact sync.Map                    // the Objects that CheckOnce has checked
	config atomic.Pointer[namedConfig] // the last one that was read

	decoders sync.Pool // not global, because a decoder has channels, which two simulations must not share

	mu       sync.Mutex
	segments map[Object][]Segment // the cache of segmentsIn
}

// Open returns the repository in a store, without accessing it. The files hold age private keys, which only the
// reading of encrypted keys and values needs. A user who has one expects encryption, so plain content is then refused.
// The stored Config has no say in that, because anyone who can write to the store can replace it.
func Open(s store.Store, identityFiles ...string) (*Repository, error) {
	r := &Repository{store: s, segments: map[Object][]Segment{}, decoders: sync.Pool{New: newDecoder}}
	for _, name := range identityFiles {
		text, err := textfile.ReadTrimmed(name)
		if err != nil {
			return nil, fmt.Errorf("read private keys: %w", err)
		}
		identities, err := age.ParseIdentities(strings.NewReader(text))
		if err != nil {
			return nil, fmt.Errorf("read private keys from %s: %w", name, err)
		}
		r.identities = append(r.identities, identities...)
	}
	return r, nil
}

// blame turns an error in reading o into an ObjectError, and remembers it if o is unusable.
func (r *Repository) blame(o Object, err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	fault := &ObjectError{Name: o.Name(), Err: err}
	if unusable(err) {
		r.faults.Store(fault.Name, fault)
	}
	return fault
}

// forgetMissing gives another chance to the objects that were missing: a file system may have been away.
func (r *Repository) forgetMissing() {
	for name, fault := range r.faults.Range {
		if errors.Is(fault.(error), fs.ErrNotExist) {
			r.faults.Delete(name)
		}
	}
}

// scan calls visit for each frame of o, until it returns an error. io.EOF ends the scan successfully.
func (r *Repository) scan(ctx context.Context, o Object, visit func(*frameReader) error) error {
	body, err := r.store.Get(ctx, o.Name())
	if err != nil {
		return r.blame(o, err)
	}
	defer body.Close()
	frames := newFrameReader(o, body)
	for err == nil {
		if err = frames.next(); err == nil {
			err = visit(frames)
		}
	}
	if err == io.EOF {
		return nil
	}
	return r.blame(o, err)
}

// checkFrames verifies the checksums of o, which needs no key.
func (r *Repository) checkFrames(ctx context.Context, o Object) error {
	return r.scan(ctx, o, func(*frameReader) error { return nil })
}

// CheckOnce verifies the checksums of o, unless it has done so before and the size is still the same. It needs no key.
func (r *Repository) CheckOnce(ctx context.Context, o Object) error {
	if _, ok := r.intact.Load(o); ok {
		return nil
	}
	if err := r.checkFrames(ctx, o); err != nil {
		return err
	}
	r.intact.Store(o, true)
	return nil
}

// segmentsIn describes the frames of a segment. Planning asks for the same few objects many times.
func (r *Repository) segmentsIn(ctx context.Context, o Object) ([]Segment, error) {
	const maxCached = 64
	r.mu.Lock()
	defer r.mu.Unlock()
	if segments, ok := r.segments[o]; ok {
		return segments, nil
	}
	var segments []Segment
	err := r.scan(ctx, o, func(f *frameReader) error {
		segments = append(segments, f.segment())
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(r.segments) == maxCached {
		clear(r.segments)
	}
	r.segments[o] = segments
	return segments, nil
}

// deleteAll deletes objects in the given order, and returns those that it has deleted.
func (r *Repository) deleteAll(ctx context.Context, objects []Object) ([]Object, error) {
	for i, o := range objects {
		if err := r.store.Delete(ctx, o.Name()); err != nil {
			return objects[:i], err
		}
	}
	return objects, nil
}

// Check reads, decrypts and decompresses all of an object. Its error is an *ObjectError. An object that a running
// writer has merged or pruned since the listing gives fs.ErrNotExist.
func (r *Repository) Check(ctx context.Context, o Object) error {
	return r.scan(ctx, o, func(f *frameReader) error {
		if o.Kind != KindBase && (o.Kind != KindSegment || f.frame.Start == f.frame.End) {
			return nil
		}
		c, err := r.openContent(f)
		if err != nil {
			return err
		}
		defer c.close()
		_, err = io.Copy(io.Discard, c)
		return err
	})
}

func newDecoder() any {
	d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1),
		zstd.WithDecoderMaxWindow(8*windowSize)) // the options are valid
	return d
}

// A content reads the decrypted and decompressed payload of a frame.
type content struct {
	frames  *frameReader
	decoder *zstd.Decoder
	pool    *sync.Pool // takes the decoder back
	size    int64      // so far
}

func (r *Repository) openContent(f *frameReader) (*content, error) {
	c := &content{frames: f, pool: &r.decoders}
	var payload io.Reader = f
	if f.header.Encrypted {
		if len(r.identities) == 0 {
			return nil, ErrWrongKey
		}
		var err error
		payload, err = age.Decrypt(f, r.identities...)
		if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
			return nil, ErrWrongKey
		}
		if err != nil {
			return nil, c.explain(err)
		}
	} else if len(r.identities) > 0 && !r.AllowUnencrypted {
		return nil, ErrNotEncrypted
	}
	c.decoder = c.pool.Get().(*zstd.Decoder)
	return c, c.decoder.Reset(payload)
}

// explain returns the cause of an error of age or zstd.
func (c *content) explain(err error) error {
	if cause := c.frames.err; cause != nil && cause != io.EOF {
		return cause
	}
	return damaged("%v", err)
}

func (c *content) Read(p []byte) (int, error) {
	n, err := c.decoder.Read(p)
	c.size += int64(n)
	frame := c.frames.frame
	want := frame.End - frame.Start
	if frame.Kind == KindSegment && (c.size > want || (err == io.EOF && c.size < want)) {
		return 0, damaged("a segment has the wrong length")
	}
	if err != nil && err != io.EOF {
		return 0, c.explain(err)
	}
	return n, err
}

func (c *content) close() {
	_ = c.decoder.Reset(nil) // only releases the input
	c.pool.Put(c.decoder)
}
