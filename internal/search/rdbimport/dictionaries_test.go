package rdbimport

import (
	"encoding/binary"
	"strings"
	"testing"
)

// TestReadDictionaries reads Redis's encoding of three dictionaries, one of which is empty.
func TestReadDictionaries(t *testing.T) {
	number := func(n uint64) string { return string(binary.LittleEndian.AppendUint64(nil, n)) }
	one := number(0x3ff0000000000000)
	all := []string{
		number(3), "none\x00", number(0),
		"d\x00", number(2), "hello\x00", one, "hola\x00", one,
		"e\x00", number(1), "x\x00", one,
	}
	read := func(values []string) ([]string, error) {
		return readDictionaries(func() ([]byte, bool, error) {
			if len(values) == 0 {
				return nil, false, nil
			}
			value := values[0]
			values = values[1:]
			return []byte(value), true, nil
		})
	}
	definitions, err := read(all)
	if len(definitions) != 2 || err != nil || !strings.Contains(definitions[0], "\r\nd\r\n$5\r\nhello\r\n$4\r\nhola\r\n") {
		t.Errorf("%q, %v", definitions, err)
	}
	if definitions, err := read(nil); definitions != nil || err != nil {
		t.Errorf("of no data: %q, %v", definitions, err)
	}
	for n := 1; n < len(all); n++ {
		if _, err := read(all[:n]); err == nil {
			t.Errorf("no error after %d parts", n)
		}
	}
}
