package repository

import "hash/crc32"

// MaxTailLength is the most bytes that a Tail covers. The pings of an idle source take a day to fill them.
const MaxTailLength = 128 << 10

// A Tail identifies the bytes that precede an offset of a stream. A writer that resumes there asks the source for these
// bytes again, to see that it still has the recorded history. There are several lengths, longest first, because the
// source's backlog may not reach far back. The zero Tail covers nothing.
type Tail [3]Checksum

// A Checksum identifies the last bytes of a stream.
type Checksum struct {
	Length int    `json:"length"`
	Lines  uint32 `json:"lines"` // of the places of the line feeds, which show the lengths of all arguments
	// Bytes is 0 in an encrypted repository, where it would let a reader confirm a guess of the data.
	Bytes uint32 `json:"bytes,omitempty"`
}

// TailOf returns the tail of a stream that ends with data.
func TailOf(data []byte) (t Tail) {
	const ratio = 16
	length := min(len(data), MaxTailLength)
	for i := range t {
		t[i] = checksumOf(data[len(data)-length:])
		length /= ratio
	}
	return t
}

func checksumOf(data []byte) Checksum {
	isLineFeed := make([]byte, len(data))
	for i, c := range data {
		if c == '\n' {
			isLineFeed[i] = 1
		}
	}
	return Checksum{Length: len(data), Lines: crc32.ChecksumIEEE(isLineFeed), Bytes: crc32.ChecksumIEEE(data)}
}

// Within returns the longest checksum that covers at most limit bytes, which may be none.
func (t Tail) Within(limit int64) Checksum {
	for _, c := range t {
		if c.Length >= 0 && int64(c.Length) <= min(limit, MaxTailLength) {
			return c
		}
	}
	return Checksum{}
}

// conceal removes what depends on keys and values.
func (t *Tail) conceal() {
	for i := range t {
		t[i].Bytes = 0
	}
}

// Matches reports whether c is the checksum of data.
func (c Checksum) Matches(data []byte) bool {
	actual := checksumOf(data)
	if c.Bytes == 0 {
		actual.Bytes = 0
	}
	return actual == c
}
