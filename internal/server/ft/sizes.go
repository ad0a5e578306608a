package ft

import (
	"unsafe"

	"vermilion/internal/net/resp"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/index"
)

// sizeOfHits returns the approximate memory of hits that a cursor retains, in bytes.
func sizeOfHits(hits []exec.Hit) int {
	size := cap(hits) * int(unsafe.Sizeof(exec.Hit{}))
	for i := range hits {
		h := &hits[i]
		size += len(h.Key) + len(h.Payload)
		size += len(h.Distances) * int(unsafe.Sizeof(exec.Distance{}))
		size += len(h.Terms) * int(unsafe.Sizeof(index.MatchedTerm{}))
	}
	return size
}

// sizeOfReplies returns the approximate memory of replies from other nodes, in bytes.
func sizeOfReplies(values []resp.Value) int {
	size := len(values) * int(unsafe.Sizeof(resp.Value{}))
	for i := range values {
		size += len(values[i].Str) + sizeOfReplies(values[i].Elems)
	}
	return size
}
