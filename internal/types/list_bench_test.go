package types

import (
	"fmt"
	"testing"
)

// For comparison, Redis 7.0 needs 18 bytes for a 16-byte element.
func TestListBytesPerElement(t *testing.T) {
	for _, end := range []ListEnd{Head, Tail} {
		m := newListModel(t, -2)
		const elements = 100_000
		for i := range elements {
			m.l.Push(end, fmt.Appendf(nil, "element:%08d", i), m.fill)
		}
		if got := float64(m.a.Used()) / elements; got > 18.5 {
			t.Errorf("an element of 16 bytes pushed at end %d takes %.2f bytes, more than 18.5", end, got)
		}
	}
	// Removing random elements leaves at most a quarter of a block unused.
	m := newListModel(t, -2)
	for i := range 20_000 {
		m.push(Tail, fmt.Sprintf("element:%d:%06d", i%3, i))
	}
	for i := 0; i < len(m.want); i++ {
		m.deleteRange(i, min(2, len(m.want)-i))
	}
	if got := float64(m.a.Used()) / float64(len(m.want)); got > 18.5*4/3 {
		t.Errorf("got %.2f bytes per element after removing two thirds of the list", got)
	}
}

func BenchmarkList(b *testing.B) {
	for _, elements := range []int{10, 100_000} {
		m := newListModel(b, -2)
		element := []byte("element-of-16-by")
		for range elements {
			m.l.Push(Tail, element, -2)
		}
		for end, name := range []string{Head: "Head", Tail: "Tail"} {
			b.Run(fmt.Sprintf("PushDrop%s/elements=%d", name, elements), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					m.l.Push(ListEnd(end), element, -2)
					m.l.Drop(ListEnd(end))
				}
			})
		}
		b.Run(fmt.Sprintf("Queue/elements=%d", elements), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				m.l.Push(Tail, element, -2)
				m.l.Drop(Head)
			}
		})
		b.Run(fmt.Sprintf("Index/elements=%d", elements), func(b *testing.B) {
			for b.Loop() {
				e := m.l.Index(elements / 2)
				if len(e.Bytes()) != len(element) {
					b.Fatal("wrong element")
				}
			}
		})
		b.Run(fmt.Sprintf("From/elements=%d", elements), func(b *testing.B) {
			for b.Loop() {
				for it := m.l.From(0, Tail); it.Next(); {
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(elements), "ns/element")
		})
	}
}
