package rdb

import (
	"bytes"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// compressedMagic starts a file that Valkey 9.2 or later has compressed as a whole. Four bytes follow: a version (1),
// the compression method, a zero, and the content type (1 for RDB). This header is called the envelope. The rest of the
// file is one LZ4 or zstd frame.
const (
	compressedMagic = "VCS"
	envelopeSize    = len(compressedMagic) + 4
	envelopeLZ4     = compressedMagic + "\x01\x01\x00\x01"
	envelopeZstd    = compressedMagic + "\x01\x02\x00\x01"

	// zstdWindow is the largest accepted zstd window size in bytes. It equals the default limit of the zstd tool.
	zstdWindow = 128 << 20
)

// countingReader counts the compressed bytes that the decompressor reads.
type countingReader struct {
	in   io.Reader
	read int64 // in bytes
}

func (p *countingReader) Read(b []byte) (int, error) {
	n, err := p.in.Read(b)
	p.read += int64(n)
	return n, err
}

// decompress switches the Reader to the decompressed content of the file. It disables verification of the RDB checksum,
// which is unreliable in such files. Corruption is detected by the checksums of the compression format instead.
func (r *Reader) decompress() (err error) {
	s := &r.dec.src
	buffered := bytes.NewReader(bytes.Clone(s.buf[envelopeSize:]))
	r.compressed = &countingReader{in: io.MultiReader(buffered, s.in), read: int64(envelopeSize)}
	var in io.Reader
	switch string(s.buf[:envelopeSize]) {
	case envelopeLZ4:
		in = lz4.NewReader(r.compressed)
	case envelopeZstd:
		in, err = zstd.NewReader(r.compressed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(zstdWindow))
		if err != nil {
			return s.readError(err)
		}
	default:
		return s.fail(ReasonCompression)
	}
	*s = source{in: in, keepFrom: -1, limit: s.limit, noSum: true}
	r.opt.NoChecksum = true
	return nil
}
