package arena

import "math/bits"

const (
	unitShift = 16
	unitSize  = 1 << unitShift

	maxSmall      = 64 << 10 // larger blocks are huge blocks, which occupy runs of units
	oneUnitMax    = 8 << 10  // blocks up to this size use single-unit slabs
	wideSlabUnits = 8
	numClasses    = 16 + 8*9
)

// class describes one size class.
type class struct {
	size     uint32 // block size, in bytes
	granules uint16 // block size, in granules
	blocks   uint16 // blocks per slab
	units    uint8  // units per slab
}

var classes = makeClasses(minGranule)

// makeClasses computes the size classes. granule is the allocation granularity in bytes.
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

// classBytes returns the block size of class i, before rounding to granules.
func classBytes(i int) int {
	if i < 16 {
		return (i + 1) * 8
	}
	i -= 16
	base := 128 << (i / 8)
	return base + base/8*(i%8+1)
}

// classOf returns the smallest class that holds size bytes, for 0 < size <= maxSmall.
func classOf(size int) int {
	if size <= 128 {
		return (size - 1) >> 3
	}
	log := bits.Len32(uint32(size-1)) - 1 // 128 <= 1<<log < size
	return 16 + (log-7)*8 + (size-1-1<<log)>>(log-3)
}

// RoundUp returns the size of the block that Alloc(size) allocates.
func RoundUp(size int) int {
	if size <= maxSmall {
		return int(classes[classOf(size)].size)
	}
	return hugeSize(pagesOf(size))
}
