package repository

import (
	"bytes"
	"context"
	"io"

	"vermilion/internal/tools/backup/store"
)

// readAhead is the number of segments that are fetched at once, to hide the latency of a remote store.
const readAhead = 8

// A prefetcher fetches small segments before they are needed. The store fetches the parts of a large one in parallel.
type prefetcher struct {
	store   store.Store
	pending map[Object]chan []byte // receives nil if fetching has failed
}

// expect starts fetching the first pieces of a chain, and drops what was fetched for other objects.
func (p *prefetcher) expect(ctx context.Context, chain []piece) {
	previous := p.pending
	p.pending = map[Object]chan []byte{}
	for _, next := range chain[:min(len(chain), readAhead)] {
		o := *next.Object
		result := previous[o]
		if result == nil && o.Size <= 2*smallSegment {
			result = make(chan []byte, 1)
			go func() { result <- p.fetch(ctx, o) }()
		}
		p.pending[o] = result
	}
}

func (p *prefetcher) fetch(ctx context.Context, o Object) []byte {
	body, err := p.store.Get(ctx, o.Name())
	if err != nil {
		return nil
	}
	defer body.Close()
	data := make([]byte, o.Size)
	if _, err := io.ReadFull(body, data); err != nil {
		return nil
	}
	return data
}

// open returns the content of o. If that was not fetched, it asks the store, which also reports any error.
func (p *prefetcher) open(ctx context.Context, o Object) (io.ReadCloser, error) {
	if result := p.pending[o]; result != nil {
		delete(p.pending, o)
		if data := <-result; data != nil {
			return io.NopCloser(bytes.NewReader(data)), nil
		}
	}
	return p.store.Get(ctx, o.Name())
}
