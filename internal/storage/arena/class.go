package arena

import "math/bits"

const (
	unitShift = 16
	unitSize  = 1 << unitShift

	maxSmall      = 64 << 10 // larger blocks are runs of units
	oneUnitMax    = 8 << 10  // blocks up to here live in slabs of one unit
	wideSlabUnits = 8
	numClasses    = 16 + 8*9
)

// class describes one size class.
type class struct {
	size     uint32 // of a block, in bytes
	granules uint16 // the same
	blocks   uint16 // in a slab
	units    uint8  // in a slab
}

var classes = makeClasses(leastGranule)

// makeClasses makes the classes for a size of granules, in bytes.
func makeClasses(granule int) (cs [numClasses]class) {
	for i := range cs {
		size := (classBytes(i) + granule - 1) / granule * granule
		units := 1
		if size > oneUnitMax {
			units = wideSlabUnits
		}
		cs[i] = class{
			size: uint32(size), granules: uint16(size / granule),
			blocks: uint16(units * unitSize / size), units: uint8(units),
		}
	}
	return cs
}

func classBytes(i int) int {
	if i < 16 {
		return (i + 1) * 8
	}
	i -= 16
	base := 128 << (i / 8)
	return base + base/8*(i%8+1)
}

// classOf is the smallest class that holds size bytes, 0 < size <= maxSmall.
func classOf(size int) int {
	if size <= 128 {
		return (size - 1) >> 3
	}
	log := bits.Len32(uint32(size-1)) - 1 // 128 <= 1<<log < size
	return 16 + (log-7)*8 + (size-1-1<<log)>>(log-3)
}

// RoundUp is the size of the block that Alloc(size) returns.
func RoundUp(size int) int {
	if size <= maxSmall {
		return int(classes[classOf(size)].size)
	}
	return hugeSize(pagesOf(size))
}
