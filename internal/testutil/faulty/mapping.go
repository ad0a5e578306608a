package faulty

import (
	"math/rand/v2"
	"syscall"

	"vermilion/internal/base/fsys"
)

const (
	sectorSize = 512
	// One in writebackOdds stores is followed by the writeback of a sector that it has touched.
	writebackOdds = 4
)

// mapping implements fsys.Mapping. The file grows only as it is used, so a store can find the disk full, as on a
// copy-on-write file system.
type mapping struct {
	*file
	size int64
}

func (f *file) Map(size int64) (fsys.Mapping, error) {
	crashing, err := f.begin(Allocate)
	if err != nil {
		return nil, err
	}
	defer f.fs.mu.Unlock()
	if crashing {
		return nil, pathError("mmap", f.name, ErrCrashed)
	}
	return mapping{f, size}, nil
}

func (m mapping) Store(offset int64, p []byte) error {
	if offset+int64(len(p)) > m.size {
		panic("faulty: a store beyond the mapping")
	}
	crashing, err := m.begin(Store)
	if err != nil {
		return err
	}
	defer m.fs.mu.Unlock()
	n, rng := m.node, m.fs.rng
	if free := m.fs.free(); free >= 0 && offset+int64(len(p)) > n.data.size()+free {
		return pathError("store", m.name, syscall.EIO)
	}
	if crashing {
		p, err = p[:rng.IntN(len(p)+1)], ErrCrashed
	}
	n.isMapped = true
	n.data.apply(edit{off: offset, data: p})
	if len(p) != 0 && rng.IntN(writebackOdds) == 0 {
		n.writeBack(offset + rng.Int64N(int64(len(p))))
	}
	return pathError("store", m.name, err)
}

// writeBack makes the sector at an offset durable.
func (n *node) writeBack(offset int64) {
	from := offset - offset%sectorSize
	n.disk.apply(edit{off: from, data: n.data.bytes[from:min(from+sectorSize, n.data.size())]})
}

// tearMapped decides which sectors of a mapped file a crash leaves in an earlier version.
func (n *node) tearMapped(rng *rand.Rand) {
	staleOdds := []int{1, 2, 8, 1000}[rng.IntN(4)]
	for offset := int64(0); offset < n.data.size(); offset += sectorSize {
		if rng.IntN(staleOdds) != 0 {
			n.writeBack(offset)
		}
	}
}
