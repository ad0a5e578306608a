package json

import (
	"io"

	"vermilion/internal/storage/object"
)

// windowSize is the number of bytes of a large document that are in memory while it is saved.
const windowSize = 32 << 10

func saveLarge(value *io.SectionReader, to object.LongWriter) error {
	p := printer{in: value, window: make([]byte, 0, windowSize)}
	return to.LongText(object.LongText{Size: object.UnknownSize, Produce: p.print})
}

// printer writes an encoded document as compact JSON text, while holding only a window of the document in memory. A
// value that fits in the window is formatted by AppendText. Only longer strings and containers are taken apart.
type printer struct {
	in       *io.SectionReader
	window   []byte
	windowAt int // offset of the window in the document
	out      io.Writer
	text     []byte // output that has not been written yet
	err      error  // the first error from in or out
}

// print writes the whole document to out.
func (p *printer) print(out io.Writer) error {
	p.out = out
	p.value(0)
	p.flush()
	return p.err
}

// view returns the n bytes at offset at, or fewer at the end of the document. n must be at most windowSize. The result
// is valid until the next call. After a read error it holds zeros, which encode null.
func (p *printer) view(at, n int) []byte {
	rest := int(p.in.Size()) - at
	n = min(n, rest)
	if at < p.windowAt || at+n > p.windowAt+len(p.window) {
		p.window, p.windowAt = p.window[:min(windowSize, rest)], at
		if _, err := p.in.ReadAt(p.window, int64(at)); err != nil {
			p.err = err
			clear(p.window)
		}
	}
	return p.window[at-p.windowAt:][:n]
}

// value prints the value at offset at, and returns the offset of its end.
func (p *printer) value(at int) (end int) {
	header := Value(p.view(at, headerSize[chunked]))
	size := header.Size()
	switch {
	case size <= windowSize:
		p.text = Value(p.view(at, size)).AppendText(p.text, &Layout{})
	case header.Kind() == String:
		const longTextHeader = 5
		p.longString(at+longTextHeader, at+size)
	default:
		p.container(header, at)
	}
	p.flushIfFull()
	return at + size
}

// longString prints the bytes from offset at to offset end as a JSON string.
func (p *printer) longString(at, end int) {
	p.text = append(p.text, '"')
	for ; at < end && p.err == nil; at += windowSize {
		p.text = appendEscaped(p.text, p.view(at, min(windowSize, end-at)))
		p.flushIfFull()
	}
	p.text = append(p.text, '"')
}

// container prints the array or object at offset at, which starts with the given header.
func (p *printer) container(header Value, at int) {
	isObject, isChunked := header.Kind() == Object, header.width() == chunked
	offset, size := header.content()
	at, end := at+offset, at+offset+size
	brackets := "[]"
	if isObject {
		brackets = "{}"
	}
	p.text = append(p.text, brackets[0])
	if isChunked {
		for n := 0; at < end && p.err == nil; {
			c := chunk(p.view(at, chunkHeader))
			next := at + c.size()
			n = p.elements(at+c.begin(), at+c.end(), isObject, n)
			at = next
		}
	} else {
		p.elements(at, end, isObject, 0)
	}
	p.text = append(p.text, brackets[1])
}

// elements prints the array elements or object members from offset at to offset end. n is the number of the container's
// elements that have been printed; elements returns the new number.
func (p *printer) elements(at, end int, isObject bool, n int) int {
	for ; at < end && p.err == nil; n++ {
		if n > 0 {
			p.text = append(p.text, ',')
		}
		if isObject {
			at = p.value(at)
			p.text = append(p.text, ':')
		}
		at = p.value(at)
	}
	return n
}

func (p *printer) flushIfFull() {
	if len(p.text) >= windowSize {
		p.flush()
	}
}

func (p *printer) flush() {
	if p.err == nil {
		_, p.err = p.out.Write(p.text)
	}
	p.text = p.text[:0]
}
