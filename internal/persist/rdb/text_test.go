package rdb

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"
	"testing/iotest"

	"vermilion/internal/base/offheap"
	"vermilion/internal/testutil/campaign"
)

// Decompressing a string in parts has the same result as decompressing it at once, also if it is corrupt.
func TestDecompressInParts(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 1))
	plain := []byte{0}
	for len(plain) <= 2*windowSize {
		back, n := 1+rng.IntN(min(len(plain), lzfOffsetMax)), rng.IntN(1<<rng.IntN(16))
		for range n {
			plain = append(plain, plain[len(plain)-back])
		}
		for range rng.IntN(2000) {
			plain = append(plain, byte(rng.Uint32()))
		}
	}
	valid, _ := new(compressor).compress(nil, plain, math.MaxInt32)
	var scratch offheap.Buffer
	defer scratch.Free()
	for i := range 100 {
		packed, size := bytes.Clone(valid), len(plain)
		switch i % 4 {
		case 1:
			packed[rng.IntN(len(packed))] = byte(rng.Uint32())
		case 2:
			packed = packed[:rng.IntN(len(packed))]
		case 3:
			size += rng.IntN(5) - 2
		}
		want, ok := decompress(make([]byte, size), packed)
		header := appendLen(appendLen([]byte{lenEnc | encLZF}, uint64(len(packed))), uint64(size))
		s := source{in: iotest.HalfReader(bytes.NewReader(append(header, packed...))), keepFrom: -1}
		got, err := s.str(&scratch)
		if (err == nil) != ok || (ok && !bytes.Equal(got, want)) {
			t.Fatalf("case %d: got %d bytes and error %v; valid: %v", i, len(got), err, ok)
		}
	}
}

func TestPendingListInAnyOrder(t *testing.T) {
	var p pendingList
	defer p.buffer.Free()
	order := []uint64{5, 7, 2, 9, 6}
	for i, ms := range order {
		if !p.add(StreamID{Ms: ms}) || p.add(StreamID{Ms: order[i/2]}) {
			t.Fatalf("add is wrong about duplicates after %v", order[:i+1])
		}
	}
	for _, wantOwned := range []bool{false, true} {
		for _, ms := range order {
			if exists, owned := p.own(StreamID{Ms: ms}); !exists || owned != wantOwned {
				t.Errorf("own(%d) = %v, %v; want true, %v", ms, exists, owned, wantOwned)
			}
		}
	}
	if exists, _ := p.own(StreamID{Ms: 8}); exists || p.numOwned != p.len() {
		t.Errorf("own(8) = %v, and %d of %d entries are owned", exists, p.numOwned, p.len())
	}
}
