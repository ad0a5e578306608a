package command

import (
	"bytes"
	"io"
	"testing"

	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
)

// FuzzStringCommands runs arbitrary string and bitmap commands and checks that each replies exactly once. Each input
// line is one space-separated command, so later commands see the effects of earlier commands.
func FuzzStringCommands(f *testing.F) {
	for _, hot := range hotLines {
		f.Add([]byte("SET str x\nSET int 5\nSETBIT bits 300 1\n" + hot.line))
	}
	f.Add([]byte("SETRANGE a 100 x\nBITOP NOT a a\nBITPOS a 0 -3 -1 BIT\nLCS a a IDX WITHMATCHLEN MINMATCHLEN 2"))
	f.Add([]byte("BITFIELD a OVERFLOW SAT SET i64 #3 -1 GET u63 1 INCRBY i1 0 1\nBITCOUNT a 1 -2 BIT\nGETEX a PXAT 1"))
	r := newRunner(f)
	r.c.Cfg.ProtoMaxBulkLen = 1 << 16
	f.Fuzz(func(t *testing.T, data []byte) {
		r.events = r.events[:0]
		r.c.W.CloseGate()
		r.c.W.Space().Flush(r.c.W, r.c.DB, false)
		r.c.W.OpenGate()
		for line := range bytes.SplitSeq(data, []byte("\n")) {
			argv := bytes.Split(line, []byte(" "))
			row := cmdtable.Lookup(argv[0])
			if row == nil || (stringHandlers[row.FullName()] == nil && bitmapHandlers[row.FullName()] == nil) {
				continue
			}
			in := resp.NewReader(bytes.NewReader(r.run(argv)))
			if _, err := in.Read(); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			if _, err := in.Read(); err != io.EOF {
				t.Fatalf("%q: more than one reply", line)
			}
		}
	})
}
