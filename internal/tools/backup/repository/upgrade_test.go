package repository

import (
	"errors"
	"testing"

	"vermilion/internal/tools/backup/store"
)

func TestVersion0IsRecognized(t *testing.T) {
	// With a hash of decimal digits, these names of version 0 are also valid in version 1.
	const (
		oldBase    = "v1/base/main_a_20000000_20000000_1_1_12345678_w_42"
		oldSegment = "v1/log/main_a_20000000_20000009_1_2_12345678_w_live"
		base       = "v1/base/main_b_20000000_20000000_3_3_12345678_x_0123456789012345"
	)
	for _, c := range []struct {
		names []string
		want  error
	}{
		{[]string{oldBase, oldSegment}, errNeedsConversion},
		{[]string{"v1/log/main_a_0_9_1_2_b3cb36b8_w_live"}, errNeedsConversion},
		{[]string{base, oldSegment}, nil},
		{[]string{oldSegment}, nil},
	} {
		var entries []store.Entry
		for _, name := range c.names {
			entries = append(entries, store.Entry{Name: name})
		}
		if err := CheckFormat(entries); !errors.Is(err, c.want) {
			t.Errorf("%q: got %v, want %v", c.names, err, c.want)
		}
	}
}
