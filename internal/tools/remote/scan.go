package remote

import (
	"errors"
	"slices"
	"strings"

	"vermilion/internal/net/resp"
)

// CompleteScan sends the steps of a SCAN that must not miss a key. Vermilion leaves out the keys that the user may not
// access, unless the option COMPLETE makes it reply with an error instead. A server without the option leaves out
// nothing.
type CompleteScan struct{ hasOption, lacksOption bool }

// Step sends SCAN with do, and returns the result.
func (s *CompleteScan) Step(
	do func(args ...string) (resp.Value, error), cursor string, options ...string,
) (resp.Value, error) {
	args := slices.Concat([]string{"SCAN", cursor}, options)
	if s.lacksOption {
		return do(args...)
	}
	v, err := do(slices.Concat(args, []string{"COMPLETE"})...)
	if v.IsError() && strings.HasPrefix(v.Str, "ERR") && !s.hasOption {
		s.lacksOption = true
		return do(args...)
	}
	s.hasOption = true
	return v, err
}

// IsIncomplete reports whether a CompleteScan has failed because there are keys that the user may not access.
func IsIncomplete(err error) bool {
	reply, ok := errors.AsType[ReplyError](err)
	return ok && strings.HasPrefix(string(reply), "NOPERM The result would be incomplete")
}
