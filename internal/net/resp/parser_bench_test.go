package resp

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

var (
	getCommand = AppendCommand(nil, "GET", "key:000000000001")
	setCommand = AppendCommand(nil, "SET", "key:000000000001", "12345678901234567890123456789012")
)

// BenchmarkParser measures Parser.Next on whole pipelines in one buffer. One op is a pipeline; see the ns/cmd metric.
func BenchmarkParser(b *testing.B) {
	for _, command := range []struct {
		name string
		wire []byte
	}{{"GET", getCommand}, {"SET", setCommand}, {"inline", []byte("GET key:000000000001\r\n")}} {
		for _, depth := range []int{1, 16, 64} {
			b.Run(fmt.Sprintf("%s/pipeline=%d", command.name, depth), func(b *testing.B) {
				buf := bytes.Repeat(command.wire, depth)
				lim := DefaultLimits()
				var p commandReader
				b.ReportAllocs()
				for b.Loop() {
					for rest := buf; len(rest) > 0; {
						n, ok, err := p.Next(rest, &lim, true)
						if !ok || err != nil {
							b.Fatal(ok, err)
						}
						rest = rest[n:]
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*depth), "ns/cmd")
			})
		}
	}
}

// BenchmarkParseBatch measures ParseBatch on the same pipelines.
func BenchmarkParseBatch(b *testing.B) {
	const depth = 24
	for name, wire := range map[string][]byte{
		"GET": getCommand, "SET": setCommand, "both": slices.Concat(getCommand, setCommand),
	} {
		b.Run(name, func(b *testing.B) {
			buf := bytes.Repeat(wire, depth)
			lim, args, lines := DefaultLimits(), make([][]byte, 0, 3*depth), make([]ParsedCommand, depth)
			b.ReportAllocs()
			for b.Loop() {
				if n, _ := ParseBatch(lines, args, buf, &lim); n != depth {
					b.Fatal(n)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*depth), "ns/cmd")
		})
	}
}

// BenchmarkParserPieces feeds one MSET of 1000 pairs in fragments. The cost per byte must not depend on their size.
func BenchmarkParserPieces(b *testing.B) {
	args := []string{"MSET"}
	for i := range 1000 {
		args = append(args, fmt.Sprintf("key:%012d", i), "12345678901234567890123456789012")
	}
	buf := AppendCommand(nil, args...)
	for _, piece := range []int{len(buf), 4096, 64, 1} {
		b.Run(fmt.Sprintf("piece=%d", piece), func(b *testing.B) {
			lim := DefaultLimits()
			var p commandReader
			b.ReportAllocs()
			b.SetBytes(int64(len(buf)))
			for b.Loop() {
				for end := 0; ; {
					end = min(end+piece, len(buf))
					n, ok, err := p.Next(buf[:end], &lim, true)
					if err != nil || ok != (n == len(buf)) {
						b.Fatal(n, ok, err)
					}
					if ok {
						break
					}
				}
			}
		})
	}
}
