package segment

import (
	"errors"
	"testing"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/schema"
)

// A panic while decoded segments are validated is returned as an error, although it happens on another goroutine.
func TestPanicInValidationIsAnError(t *testing.T) {
	err := completeAll([]*Segment{nil}, &schema.Schema{})
	if _, ok := errors.AsType[*crash.Panic](err); !ok {
		t.Errorf("the error is %v", err)
	}
}
