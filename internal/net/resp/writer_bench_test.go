package resp

import "testing"

func BenchmarkWriter(b *testing.B) {
	value := []byte("12345678901234567890123456789012")
	for _, bench := range []struct {
		name  string
		write func(w *Writer)
	}{
		{"OK", func(w *Writer) { w.OK() }},
		{"Status", func(w *Writer) { w.Status("QUEUED") }},
		{"Int/small", func(w *Writer) { w.Int(1) }},
		{"Int/large", func(w *Writer) { w.Int(1_234_567) }},
		{"Bulk/32", func(w *Writer) { w.Bulk(value) }},
		{"BulkInt", func(w *Writer) { w.BulkInt(1_234_567) }},
		{"Null", func(w *Writer) { w.Null() }},
		{"Double/integral", func(w *Writer) { w.Double(42) }},
		{"Double", func(w *Writer) { w.Double(3.14159) }},
		{"Array/10", func(w *Writer) {
			w.Array(10)
			for range 10 {
				w.Bulk(value)
			}
		}},
		{"Array/10/marked", func(w *Writer) {
			mark := w.Mark()
			for range 10 {
				w.Bulk(value)
			}
			w.SetArray(mark, 10)
		}},
	} {
		b.Run(bench.name, func(b *testing.B) {
			w := Writer{Buf: make([]byte, 0, 64<<10), Proto: 2}
			b.ReportAllocs()
			for b.Loop() {
				if cap(w.Buf)-len(w.Buf) < 1024 {
					w.Buf = w.Buf[:0]
				}
				bench.write(&w)
			}
		})
	}
}
