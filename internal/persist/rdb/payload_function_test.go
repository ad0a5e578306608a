package rdb

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestFunctionPayload(t *testing.T) {
	codes := []string{"#!lua name=a\nx", "#!lua name=b\n" + strings.Repeat("-- long\n", 1000)}
	for _, compress := range []bool{false, true} {
		value, _, err := VerifyPayload(FunctionPayload(codes, WriteOptions{Compress: compress}), false)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := ReadFunctions(value); err != nil || !slices.Equal(got, codes) {
			t.Errorf("compressed %v: got %.50q, %v", compress, got, err)
		}
		for n := range min(len(value), 100) {
			if _, err := ReadFunctions(value[:n]); n != 0 && n != len(codes[0])+2 && !errors.Is(err, ErrBadFunction) {
				t.Errorf("truncated at %d: got %v, want ErrBadFunction", n, err)
			}
		}
	}
	if _, err := ReadFunctions([]byte{0, 1, 'x'}); !errors.Is(err, ErrNoFunction) {
		t.Errorf("string payload: got %v, want ErrNoFunction", err)
	}
}
