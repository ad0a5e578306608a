package resp

import (
	"bytes"
	"fmt"
	"testing"
)

func BenchmarkReader(b *testing.B) {
	array := Writer{Proto: 3}
	array.Array(100)
	for i := range 100 {
		array.BulkString(fmt.Sprintf("key:%012d", i))
	}
	bulk := Writer{Proto: 3}
	bulk.BulkString("12345678901234567890123456789012")
	for _, bench := range []struct {
		name string
		wire []byte
	}{{"bulk", bulk.Buf}, {"array of 100", array.Buf}} {
		b.Run(bench.name, func(b *testing.B) {
			in := bytes.NewReader(nil)
			r := NewReader(in)
			b.ReportAllocs()
			for b.Loop() {
				in.Reset(bench.wire)
				if _, err := r.Read(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
