package compress

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/zstd"
)

const (
	maxContent = 31 << 10 // leaves room for the entropy tables in 32 KB
	segmentLen = 256
	gramLen    = 8
	gramBits   = 19
)

// build returns a dictionary for values like the samples, or nil if the library cannot make one.
func build(samples [][]byte) (d *Dictionary) {
	defer func() {
		if recover() != nil { // degenerate samples must not end the process
			d = nil
		}
	}()
	data, err := zstd.BuildDict(zstd.BuildDictOptions{
		ID:      dictionaryID,
		Level:   level,
		History: commonSegments(samples),
		Offsets: [3]int{1, 4, 8},
		// The library needs some literals, and there are none if all samples are the same.
		Contents: append(slices.Clip(samples), []byte("9876543210fedcba")),
	})
	if err != nil {
		return nil
	}
	return newDictionary(bytes.Clone(data))
}

// commonSegments returns the content of a dictionary: the segments of the samples that cover most of what they have
// in common. It is the method of Liao, Petri, Moffat and Wirth, "Effective Construction of Relative Lempel-Ziv
// Dictionaries" (2016). Unlike the library's builder, it takes linear time and a fixed amount of memory.
func commonSegments(samples [][]byte) []byte {
	text := bytes.Join(samples, nil)
	count := min(maxContent, len(text)/8) / segmentLen
	worth := gramWorth(samples)
	inWindow := make([]uint16, 1<<gramBits)
	var segments [][]byte
	for i := range count {
		part := text[i*len(text)/count : (i+1)*len(text)/count]
		segment := bestSegment(part, worth, inWindow)
		for j := range len(segment) - gramLen + 1 {
			worth[gram(segment[j:])] = 0
		}
		segments = append(segments, segment)
	}
	slices.Reverse(segments) // the first are used most, and offsets near the end take fewer bits
	return bytes.Join(segments, nil)
}

// gram returns the hash of the first gramLen bytes of b.
func gram(b []byte) uint32 {
	return uint32(binary.LittleEndian.Uint64(b) * 0x9e3779b97f4a7c15 >> (64 - gramBits))
}

// gramWorth returns for each gram the number of samples that contain it, not counting the first.
func gramWorth(samples [][]byte) []uint16 {
	worth := make([]uint16, 1<<gramBits)
	lastSample := make([]uint16, 1<<gramBits)
	for i, sample := range samples {
		number := uint16(i + 1)
		for j := range len(sample) - gramLen + 1 {
			g := gram(sample[j:])
			if last := lastSample[g]; last != 0 && last != number {
				worth[g]++
			}
			lastSample[g] = number
		}
	}
	return worth
}

// bestSegment returns the segment of text whose distinct grams are worth most, or nil if none is worth anything.
// inWindow is scratch memory that is all zero before and after.
func bestSegment(text []byte, worth, inWindow []uint16) []byte {
	const window = segmentLen - gramLen + 1
	grams := len(text) - gramLen + 1
	var best []byte
	score, bestScore := 0, 0
	for i := range grams + window {
		if i >= window {
			g := gram(text[i-window:])
			inWindow[g]--
			if inWindow[g] == 0 {
				score -= int(worth[g])
			}
		}
		if i >= grams {
			continue
		}
		g := gram(text[i:])
		if inWindow[g] == 0 {
			score += int(worth[g])
		}
		inWindow[g]++
		if score > bestScore {
			best, bestScore = text[max(0, i+1-window):i+gramLen], score
		}
	}
	return best
}
