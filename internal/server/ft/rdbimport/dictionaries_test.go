package rdbimport

import (
	"encoding/binary"
	"strings"
	"testing"
)

// TestDictionariesOfModule reads what Redis saves of three dictionaries, of which one is empty.
func TestDictionariesOfModule(t *testing.T) {
	number := func(n uint64) string { return string(binary.LittleEndian.AppendUint64(nil, n)) }
	one := number(0x3ff0000000000000)
	all := []string{
		number(3), "none\x00", number(0),
		"d\x00", number(2), "hello\x00", one, "hola\x00", one,
		"e\x00", number(1), "x\x00", one,
	}
	read := func(parts []string) ([]string, error) {
		return ReadDictionaries(func() ([]byte, bool, error) {
			if len(parts) == 0 {
				return nil, false, nil
			}
			part := parts[0]
			parts = parts[1:]
			return []byte(part), true, nil
		})
	}
	texts, err := read(all)
	if len(texts) != 2 || err != nil || !strings.Contains(texts[0], "\r\nd\r\n$5\r\nhello\r\n$4\r\nhola\r\n") {
		t.Errorf("%q, %v", texts, err)
	}
	if texts, err := read(nil); texts != nil || err != nil {
		t.Errorf("of no data: %q, %v", texts, err)
	}
	for n := 1; n < len(all); n++ {
		if _, err := read(all[:n]); err == nil {
			t.Errorf("no error after %d parts", n)
		}
	}
}
