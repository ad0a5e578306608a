package fsys

import (
	"errors"
	"os"
)

// A Mapping overwrites a file of fixed size, if possible without system calls. What it has stored survives the process,
// but a machine crash may leave any earlier version of each sector. It is not safe for concurrent use.
type Mapping interface {
	// Store copies p into the file at an offset. Usually it only writes memory, but it may wait for the disk as long as
	// Write does. Other goroutines keep running meanwhile.
	Store(offset int64, p []byte) error
	// Close also closes the file.
	Close() error
}

func (f *file) Map(size int64) (Mapping, error) {
	err := allocate(f.File, 0, size)
	if errors.Is(err, errors.ErrUnsupported) {
		err = f.Truncate(size)
	}
	if err != nil {
		return nil, err
	}
	if m, err := mapShared(f.File, size); err == nil {
		return m, nil
	}
	return unmapped{f.File}, nil
}

// unmapped is the Mapping of a file that cannot be mapped safely.
type unmapped struct{ *os.File }

func (u unmapped) Store(offset int64, p []byte) error {
	_, err := u.WriteAt(p, offset)
	return err
}
