package resp

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/base/num"
	"vermilion/internal/base/words"
	"vermilion/internal/testutil/campaign"
)

// modelNext is a simple, stateless reference implementation of Parser.Next.
func modelNext(buf []byte, lim *Limits, authenticated bool) (args [][]byte, n int, ok bool, err error) {
	if len(buf) == 0 {
		return nil, 0, false, nil
	}
	if buf[0] != '*' {
		return modelInline(buf, lim)
	}
	count, pos, err := modelLine(buf, 0, lim, errBigMultibulkLine, func(n int64, isInt bool) *ProtocolError {
		switch {
		case !isInt || n > lim.MaxMultibulk:
			return errMultibulkLen
		case n > 10 && !authenticated:
			return errMultibulkUnauth
		}
		return nil
	})
	for ; pos > 0 && count > 0; count-- {
		var size int64
		size, pos, err = modelLine(buf, pos, lim, errBigBulkLine, func(n int64, isInt bool) *ProtocolError {
			switch {
			case !isInt || n < 0 || n > lim.MaxBulkLen:
				return errBulkLen
			case n > 16384 && !authenticated:
				return errBulkUnauth
			}
			return nil
		})
		if pos == 0 || pos+int(size)+2 > len(buf) {
			return nil, 0, false, err
		}
		if !bytes.HasPrefix(buf[pos+int(size):], []byte("\r\n")) {
			return nil, 0, false, errCRLF
		}
		args = append(args, buf[pos:pos+int(size)])
		pos += int(size) + 2
	}
	return args, pos, pos > 0, err
}

func modelLine(
	buf []byte, pos int, lim *Limits, tooBig *ProtocolError, check func(int64, bool) *ProtocolError,
) (n int64, next int, err error) {
	end := modelSearch(buf, pos, '\r')
	switch {
	case end < 0 && len(buf)-pos > lim.MaxInline:
		return 0, 0, tooBig
	case end < 0 || end+2 > len(buf):
		return 0, 0, nil
	case pos > 0 && buf[pos] != '$':
		return 0, 0, expectedBulk(buf[pos])
	}
	n, isInt := num.ParseInt(buf[pos+1 : end])
	if err := check(n, isInt); err != nil {
		return 0, 0, err
	}
	if buf[end+1] != '\n' {
		return 0, 0, errCRLF
	}
	return n, end + 2, nil
}

func modelInline(buf []byte, lim *Limits) (args [][]byte, n int, ok bool, err error) {
	end := modelSearch(buf, 0, '\n')
	switch {
	case end < 0 && len(buf) > lim.MaxInline:
		return nil, 0, false, errBigInline
	case end < 0:
		return nil, 0, false, nil
	}
	args, _, ok = words.Split(nil, bytes.TrimSuffix(buf[:end], []byte("\r")), nil)
	if !ok {
		return nil, 0, false, unbalancedQuotes(buf[:end])
	}
	return args, end + 1, true, nil
}

// modelSearch is C's strchr: a NUL ends the string.
func modelSearch(buf []byte, pos int, c byte) int {
	for ; pos < len(buf) && buf[pos] != 0; pos++ {
		if buf[pos] == c {
			return pos
		}
	}
	return -1
}

// check verifies the invariants of a parser that needs more input than buf.
func check(t *testing.T, p *Parser, buf []byte) {
	t.Helper()
	args, argBytes := p.Pending()
	switch {
	case p.pos > len(buf) || p.scanned > len(buf):
		t.Fatalf("position %d, scanned %d of %d bytes", p.pos, p.scanned, len(buf))
	case p.state == atBulk && p.Want() <= len(buf):
		t.Fatalf("with %d bytes of input, Want = %d", len(buf), p.Want())
	case p.state != atBulk && p.Want() != 0:
		t.Fatalf("wants %d bytes outside a bulk", p.Want())
	case p.state != atBulk && p.scanned < len(buf)-1 && buf[p.scanned] != 0 && buf[p.scanned] != '\r':
		t.Fatalf("scanned %d of %d bytes and stopped", p.scanned, len(buf))
	case argBytes > p.pos || args > p.pos/5:
		t.Fatalf("%d arguments with %d bytes before position %d", args, argBytes, p.pos)
	}
}

// compareWithModel feeds data in fragments of random length, moving the buffer each time, and compares every result
// with the model.
func compareWithModel(t *testing.T, data []byte, lim *Limits, authenticated bool, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	maxPiece := 1 + rng.IntN(40)
	var p commandReader
	var old []byte
	for start, end := 0, 0; ; {
		clear(old) // detects reads from the previous buffer
		buf := bytes.Clone(data[start:end])
		old = buf
		n, ok, err := p.Next(buf, lim, authenticated)
		got := outcome(p.Args, n, ok, err)
		want := outcome(modelNext(buf, lim, authenticated))
		if got != want {
			t.Fatalf("bytes %d to %d of %q:\ngot  %v\nwant %v", start, end, data, got, want)
		}
		switch {
		case err != nil:
			return
		case ok:
			start += n
			continue
		}
		check(t, &p.Parser, buf)
		if end == len(data) {
			return
		}
		end = min(end+1+rng.IntN(maxPiece), len(data))
	}
}

// compareBatch compares the commands that ParseBatch finds in data with the model.
func compareBatch(t *testing.T, data []byte, lim *Limits) {
	t.Helper()
	data = slices.Clip(data)
	lines, args := make([]ParsedCommand, 5), make([][]byte, 1, 12)
	n, args := ParseBatch(lines, args, data, lim)
	from, pos, name := 1, 0, []byte(nil)
	for i, line := range lines {
		want, size, ok, err := modelNext(data[pos:], lim, true)
		if i == n {
			spelt := AppendCommandArgs(nil, want)
			if ok && len(want) > 0 && len(want) <= cap(args)-from && bytes.HasPrefix(data[pos:], spelt) {
				t.Fatalf("%q at %d of %q is left out", want, pos, data)
			}
			return
		}
		got := args[from:line.ArgsEnd]
		if !ok || err != nil || line.End != pos+size || fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
			t.Fatalf("%q, line %d: got %q until %d, want %q until %d, %v", data, i, got, line.End, want, pos+size, err)
		}
		if line.SameName && !bytes.Equal(got[0], name) {
			t.Fatalf("%q, line %d: %q is not %q again", data, i, got[0], name)
		}
		from, pos, name = line.ArgsEnd, line.End, got[0]
	}
}

func FuzzParser(f *testing.F) {
	for i, test := range protocolErrors {
		if len(test.in) < 1000 {
			f.Add([]byte(test.in), uint64(i), test.unauth)
		}
	}
	f.Add(bytes.Repeat(setCommand, 3), uint64(1), true)
	f.Add([]byte("PING\r\n*0\r\n*1\r\n$4\r\nPING\r\n\r\nSET \"k\\x41\" 'a\\'b'\n"), uint64(2), true)
	f.Add([]byte("*1\r\n$0\r\n\r\n*-1\r\n$\x00\r\n"), uint64(3), true)
	f.Fuzz(func(t *testing.T, data []byte, seed uint64, authenticated bool) {
		small := Limits{MaxBulkLen: 100, MaxInline: 20, MaxMultibulk: 12}
		large := DefaultLimits()
		compareWithModel(t, data, &small, authenticated, seed)
		compareWithModel(t, data, &large, authenticated, seed)
		compareBatch(t, data, &small)
		compareBatch(t, data, &large)
	})
}

// randomRequests returns valid commands with a few corrupted bytes.
func randomRequests(rng *rand.Rand) []byte {
	const alphabet = "a b\"'\\x4\r\n\t*$-10\x00\xff"
	var data []byte
	for range 1 + rng.IntN(4) {
		words := make([][]byte, rng.IntN(4))
		for i := range words {
			words[i] = make([]byte, rng.IntN(12))
			for j := range words[i] {
				words[i][j] = alphabet[rng.IntN(len(alphabet))]
			}
		}
		if rng.IntN(2) == 0 {
			data = AppendCommandArgs(data, words)
		} else {
			data = append(append(data, bytes.Join(words, []byte(" "))...), '\r', '\n')
		}
	}
	for rng.IntN(3) == 0 {
		data[rng.IntN(len(data))] = alphabet[rng.IntN(len(alphabet))]
	}
	return data
}

func TestParserAgainstModel(t *testing.T) {
	lim := Limits{MaxBulkLen: 100, MaxInline: 30, MaxMultibulk: 12}
	for seed := range campaign.Seeds(t, 100_000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		data := randomRequests(rng)
		compareWithModel(t, data, &lim, rng.IntN(2) == 0, seed)
		compareBatch(t, data, &lim)
	}
}
