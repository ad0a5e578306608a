package snapshot

import (
	"bytes"
	"io"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

// encoder is implemented by Saver and CommandSaver.
type encoder interface {
	Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry)
	// directKey is like Key, but bypasses the chunks. It must be called within WriteDirect.
	directKey(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry)
	WriteDirect(write func([]byte) error, visit func()) error
	totalQueued() int64
	Drain(write func([]byte) error) error
	End(write func([]byte) error) error
}

const (
	// drainSize is the number of bytes queued between calls to Drain. It amounts to several chunks, so the two
	// goroutines of writeChunked rarely wait for each other.
	drainSize = 512 << 10
	// maxChunkedCost is the highest types.ReadCost of a value that writeAll copies into a chunk.
	maxChunkedCost = 1 << 20
)

// storedKey locates an entry.
type storedKey struct {
	db int
	a  *arena.Arena
	e  entry.Entry
}

// writeAll implements the All method for any encoder. It writes the largest values last, straight from the keyspace.
func writeAll(enc encoder, space *keyspace.Space, w *keyspace.Worker, write func([]byte) error, throttle func()) error {
	large, err := writeChunked(enc, space, w, write, throttle)
	if err != nil {
		return err
	}
	for _, k := range large {
		if err := enc.WriteDirect(write, func() { enc.directKey(w, k.db, k.a, k.e) }); err != nil {
			return err
		}
		throttle()
	}
	return enc.End(write)
}

// writeChunked encodes the keys whose values cost at most maxChunkedCost, and returns the others. The calling goroutine
// reads the keys, while a second goroutine compresses and writes the chunks.
func writeChunked(
	enc encoder, space *keyspace.Space, w *keyspace.Worker, write func([]byte) error, throttle func(),
) (large []storedKey, err error) {
	more, done := make(chan struct{}, 1), make(chan error, 1)
	go func() {
		defer crash.Guard()
		for range more {
			if err := enc.Drain(write); err != nil {
				done <- err
				return
			}
		}
		done <- nil
	}()
	nextDrain := int64(drainSize)
	drainIfDue := func() error {
		throttle()
		if enc.totalQueued() < nextDrain {
			return nil
		}
		nextDrain = enc.totalQueued() + drainSize
		select {
		case more <- struct{}{}:
			return nil
		case err := <-done:
			return err
		}
	}
	if large, err = encodeKeys(enc, space, w, drainIfDue); err != nil {
		return nil, err
	}
	close(more)
	return large, <-done
}

// encodeKeys is the part of writeChunked that reads the keys. It calls afterStep from time to time, until that fails.
func encodeKeys(
	enc encoder, space *keyspace.Space, w *keyspace.Worker, afterStep func() error,
) (large []storedKey, err error) {
	err = space.EachCold(w, func(db int, a *arena.Arena, e entry.Entry) error {
		enc.Key(w, db, a, e)
		return afterStep()
	})
	if err != nil {
		return nil, err
	}
	err = eachBucket(space, func(db int, a *arena.Arena, refs []arena.Ref) error {
		for _, r := range refs {
			e := entry.At(a, r)
			if e.Cold() {
				continue
			}
			if cost, _ := types.ReadCost(a, e); cost > maxChunkedCost {
				large = append(large, storedKey{db, a, e})
			} else {
				enc.Key(w, db, a, e)
			}
		}
		return afterStep()
	})
	return large, err
}

// eachBucket calls visit with the entries of each hash bucket, until visit fails. The gate must be held exclusively.
func eachBucket(space *keyspace.Space, visit func(db int, a *arena.Arena, refs []arena.Ref) error) (err error) {
	var refs []arena.Ref
	for i := range space.Databases() {
		space.DB(i).Tables(func(keys, _ *table.Table, a *arena.Arena) {
			for b := 0; b < keys.Buckets() && err == nil; b++ {
				refs = keys.Bucket(a, b, refs[:0])
				keyspace.PrefetchEntries(a, refs)
				err = visit(i, a, refs)
			}
		})
	}
	return err
}

// objectContent returns the bytes of e's value if that is a single-block object, and nil otherwise.
func objectContent(a *arena.Arena, e entry.Entry) *io.SectionReader {
	if e.Type() == entry.String || !types.IsFlat(e.Type()) {
		return nil
	}
	value := types.Object(a, e)
	return io.NewSectionReader(bytes.NewReader(value), 0, int64(len(value)))
}
