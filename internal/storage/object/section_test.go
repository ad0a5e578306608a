package object

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestSectionThatEndsEarly(t *testing.T) {
	source := strings.NewReader("0123456789")
	var text strings.Builder
	if err := Section(source, 4, 6).Produce(&text); err != nil || text.String() != "456789" {
		t.Errorf("got %q, %v", text.String(), err)
	}
	if err := Section(source, 4, 7).Produce(io.Discard); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a section beyond the end: got %v", err)
	}
}
