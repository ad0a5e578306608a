package listpack

import (
	"fmt"
	"testing"
)

// pairs returns a hash of n fields of 8 bytes with values of 16, and its last field.
func pairs(n int) (b, last []byte) {
	b = New(nil)
	for i := range n {
		last = fmt.Appendf(nil, "field%03d", i)
		b = Append(b, last)
		b = Append(b, fmt.Appendf(nil, "value-%010d", i))
	}
	return b, last
}

// mixed is pairs with integers and longer strings among the values.
func mixed(n int) (b, last []byte) {
	b = New(nil)
	for i := range n {
		last = fmt.Appendf(nil, "field%03d", i)
		b = Append(b, last)
		switch i * 7 % 5 {
		case 0:
			b = AppendInt(b, int64(i))
		case 1:
			b = AppendInt(b, int64(i)<<20)
		case 2:
			b = Append(b, fmt.Appendf(nil, "%0100d", i))
		case 3:
			b = AppendInt(b, int64(-i))
		default:
			b = Append(b, fmt.Appendf(nil, "value-%010d", i))
		}
	}
	return b, last
}

func BenchmarkFind(b *testing.B) {
	for _, n := range []int{8, 32, 64, 128} {
		hash, last := pairs(n)
		b.Run(fmt.Sprintf("last of %d pairs", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if Find(hash, First(hash), last, 1) == End {
					b.Fatal("not found")
				}
			}
		})
	}
	hash, last := mixed(64)
	b.Run("last of 64 mixed pairs", func(b *testing.B) {
		for b.Loop() {
			if Find(hash, First(hash), last, 1) == End {
				b.Fatal("not found")
			}
		}
	})
	set := New(nil)
	for i := range 128 {
		set = AppendInt(set, int64(i*1000))
	}
	b.Run("last of 128 integers", func(b *testing.B) {
		for b.Loop() {
			if Find(set, First(set), []byte("127000"), 0) == End {
				b.Fatal("not found")
			}
		}
	})
}

func BenchmarkEdit(b *testing.B) {
	hash, last := pairs(64)
	available := append(make([]byte, 0, 2*len(hash)), hash...)
	b.Run("append and delete", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			available = Append(available, last)
			available, _ = Delete(available, Last(available))
		}
	})
	b.Run("prepend and delete", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			available = Prepend(available, last)
			available, _ = Delete(available, First(available))
		}
	})
	b.Run("replace, same size", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			available = Replace(available, First(available), last)
		}
	})
}

func BenchmarkWalk(b *testing.B) {
	hash, _ := pairs(64)
	b.Run("forward 128", func(b *testing.B) {
		for b.Loop() {
			for pos := First(hash); pos != End; pos = Next(hash, pos) {
				Get(hash, pos)
			}
		}
	})
	b.Run("backward 128", func(b *testing.B) {
		for b.Loop() {
			for pos := Last(hash); pos != End; pos = Prev(hash, pos) {
				Get(hash, pos)
			}
		}
	})
	b.Run("validate 128", func(b *testing.B) {
		for b.Loop() {
			Validate(hash, true)
		}
	})
}
