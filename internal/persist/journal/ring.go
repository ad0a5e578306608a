package journal

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"vermilion/internal/base/fsys"
)

const (
	// ringSize is part of the format.
	ringSize = 2 << 20
	// minFreeForRing is the free space below which a part gets no ring, so that the ring never fills the disk.
	minFreeForRing = 8 * ringSize
	// After a store that has taken long, the ring is not used for a time that grows within this range while that keeps
	// happening. It begins short, because the thread may only have waited for a core.
	minRest, maxRest = 250 * time.Millisecond, 16 * time.Second
	// maxSpins is how often a store looks whether that of another goroutine has ended: for some tens of microseconds.
	maxSpins = 20_000
)

// ring is the state of the last part's ring. Writer.mu guards the fields that are not atomic.
type ring struct {
	mapping fsys.Mapping // nil if there is none
	part    int64        // 0 once the file has been removed
	start   int64        // the position of the part
	inUse   fsys.Mapping // that of a store in progress, which also reads the blocks of the queue
	rest    time.Duration
	restsTo time.Time

	isTaken   atomic.Bool // a goroutine is in storeInRing, and owns pieces
	isResting atomic.Bool
	pieces    [][]byte
}

func (r *ring) tick(now time.Time) {
	if r.inUse == nil && now.After(r.restsTo) {
		r.isResting.Store(false)
	}
}

// createRing returns the ring for a new part, or nil. The journal works without one.
func (f Files) createRing(part int64) fsys.Mapping {
	path := f.ringPath(part)
	_ = f.FS.Remove(path) // a crash may have left it without its part
	if free, known := f.FS.Available(filepath.Dir(path)); known && free < minFreeForRing {
		return nil
	}
	file, err := f.FS.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, fsys.DataFileMode)
	if err != nil {
		return nil
	}
	mapping, err := file.Map(ringSize)
	if err != nil {
		_, _ = file.Close(), f.FS.Remove(path) // it is empty
		return nil
	}
	return mapping
}

// dropRing stops using the ring, and may remove its file. The caller must hold mu, which is released meanwhile.
func (w *Writer) dropRing(removes bool) {
	r := &w.ring
	mapping, part := r.mapping, r.part
	r.mapping, r.part = nil, 0
	if mapping == r.inUse {
		mapping = nil // the store closes it
	}
	w.onDisk(func() {
		if mapping != nil {
			_ = mapping.Close() // it promises no durability
		}
		if removes && part != 0 {
			_ = w.files.FS.Remove(w.files.ringPath(part)) // one that stays does no harm
		}
	})
}

// Store returns a function that copies what has been appended into the ring, if it fits, or nil if there is nothing to
// try. Safe then tells the result. The function may wait for the disk. If it does so for long, call AvoidRing.
func (w *Writer) Store() func() {
	if w.kept.Load() >= w.End() || w.ring.isResting.Load() {
		return nil
	}
	return w.store
}

// AvoidRing makes Store return nil for a while.
func (w *Writer) AvoidRing() {
	w.mu.Lock()
	defer w.mu.Unlock()
	r, now := &w.ring, time.Now()
	if r.rest = min(4*r.rest, maxRest); now.Sub(r.restsTo) > time.Second {
		r.rest = minRest
	}
	r.restsTo = now.Add(r.rest)
	r.isResting.Store(true)
}

func (w *Writer) storeInRing() {
	r, goal := &w.ring, w.End()
	for spins := 0; r.isTaken.Load() || r.isTaken.Swap(true); spins++ {
		if spins == maxSpins || w.kept.Load() >= goal {
			return
		}
	}
	defer r.isTaken.Store(false)

	w.mu.Lock()
	mapping, from, to := r.mapping, w.kept.Load(), w.queue.end
	// A store must not overwrite what the part does not have yet.
	if mapping == nil || w.err != nil || len(w.cuts) != 0 || w.queue.size() > ringSize || from >= goal {
		w.mu.Unlock()
		return
	}
	for at := from; at < to; at += int64(len(r.pieces[len(r.pieces)-1])) {
		r.pieces = append(r.pieces, w.queue.slice(at, to))
	}
	r.inUse = mapping
	offset := from - r.start
	w.mu.Unlock()

	err := storeAround(mapping, offset, r.pieces)
	clear(r.pieces)
	r.pieces = r.pieces[:0]

	w.mu.Lock()
	r.inUse = nil
	if err == nil {
		w.keep(to)
	} else if r.mapping == mapping {
		r.mapping = nil
	}
	isDropped := r.mapping != mapping
	w.mu.Unlock()
	if isDropped {
		_ = mapping.Close() // it promises no durability
	}
}

// storeAround stores the bytes that belong at an offset of the part.
func storeAround(mapping fsys.Mapping, offset int64, pieces [][]byte) error {
	for _, p := range pieces {
		for len(p) != 0 {
			n := min(int64(len(p)), ringSize-offset%ringSize)
			if err := mapping.Store(offset%ringSize, p[:n]); err != nil {
				return err
			}
			offset, p = offset+n, p[n:]
		}
	}
	return nil
}

// readRing returns one lap of a part's ring, from an offset of the part on. Only its start can be valid.
func (f Files) readRing(part, offset int64) ([]byte, error) {
	file, err := f.FS.OpenFile(f.ringPath(part), os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // the file is only read
	at := offset % ringSize
	return io.ReadAll(io.MultiReader(io.NewSectionReader(file, at, ringSize-at), io.NewSectionReader(file, 0, at)))
}

// Settle lets other programs read the journal: it appends to each part what only its ring has, cuts off frames that
// were never finished, and removes the ring. It covers the numbers from from up to before to, which no Writer may be
// using. A part whose ring stays because of an error loses nothing.
func (f Files) Settle(from, to int64) error {
	files, err := f.list(from, to)
	for _, file := range files {
		if file.suffix == ringSuffix {
			err = errors.Join(err, f.settle(file.part))
		}
	}
	return err
}

func (f Files) settle(number int64) error {
	part, _, err := f.scan(number)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(part.inRing) != 0 {
		file, err := f.FS.OpenFile(f.Path(number), os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		_, err = file.Write(part.inRing)
		if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
			return err
		}
	}
	if info, err := f.FS.Stat(f.Path(number)); err == nil && !part.Damaged && info.Size() > part.Size {
		if err := f.FS.Truncate(f.Path(number), part.Size); err != nil {
			return err
		}
	}
	return f.FS.Remove(f.ringPath(number))
}
