// Package store keeps named, immutable objects in a directory or in an S3 bucket.
//
// Large objects are uploaded to S3 in parts, each with Content-MD5. The parts of a base are equal, and large enough
// that 1,000 of them hold twice the memory of the source, including its tier. If that is more than 16 MiB, the current
// part waits in the spool instead of memory. Downloads use parallel range requests, and resume those that break off.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// A Store holds objects under slash-separated names. It is safe for concurrent use, also by several processes.
type Store interface {
	// Put stores what r yields. The object appears completely or not at all, and is durable when Put returns nil.
	// A failed Put may be repeated with the same content. If the store refuses to replace an object with other content,
	// the error matches fs.ErrExist. Content of more than a few gigabytes must be an *os.File or a Stream.
	Put(ctx context.Context, name string, r io.Reader) error

	// Get opens an object. If there is none, the error matches fs.ErrNotExist.
	Get(ctx context.Context, name string) (io.ReadCloser, error)

	// List returns all objects, in no particular order. Objects that are added or deleted meanwhile may be missing.
	List(ctx context.Context) ([]Entry, error)

	// Delete removes an object. It is not an error if there is none. If the credentials do not allow deleting, the
	// error matches fs.ErrPermission, and if the object is locked, ErrLocked.
	Delete(ctx context.Context, name string) error
}

// ErrLocked means that a rule of the bucket protects an object until it is older.
var ErrLocked = errors.New("the bucket locks the object")

// A Stream is content whose size is not known before its end.
type Stream struct {
	io.Reader
	MaxSize int64  // a generous estimate, in bytes; 0 if there is none
	Dir     string // where a piece that is too large for memory may wait; "" for the temporary directory
}

// AsStream returns r if it is a Stream, and otherwise one that has only r.
func AsStream(r io.Reader) Stream {
	if s, ok := r.(Stream); ok {
		return s
	}
	return Stream{Reader: r}
}

// An Entry describes a stored object.
type Entry struct {
	Name string
	Size int64 // in bytes
}

// Open returns the store at a location, which is a directory or s3://BUCKET/PREFIX. It does not access the store.
func Open(location string) (Store, error) {
	if path, ok := strings.CutPrefix(location, "s3://"); ok {
		return openS3(path)
	}
	if scheme, _, ok := strings.Cut(location, "://"); ok {
		return nil, fmt.Errorf("a repository is a directory or s3://BUCKET/PREFIX, not a %s:// address", scheme)
	}
	if location == "" {
		return nil, errors.New("the name of the repository is empty")
	}
	return NewDir(location), nil
}

// Copy copies an object from one store to another.
func Copy(ctx context.Context, to, from Store, name string) error {
	r, err := from.Get(ctx, name)
	if err != nil {
		return err
	}
	defer r.Close()
	return to.Put(ctx, name, r)
}
