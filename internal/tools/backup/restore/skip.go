package restore

import (
	"fmt"
	"slices"

	"vermilion/internal/tools/backup/repository"
)

// A skipper finds the commands of a log that the user wants left out.
type skipper struct {
	id      string
	offsets []int64  // of the commands that have not come yet
	names   []string // of commands that are left out wherever they occur
	inMulti bool     // a whole transaction is being left out
}

// skips reports whether to leave out the command at an offset. The offset of a MULTI stands for its transaction.
// Leaving out a SELECT or an EXEC would change the meaning of later commands.
func (s *skipper) skips(offset int64, name []byte) bool {
	if len(s.offsets)+len(s.names) == 0 && !s.inMulti {
		return false
	}
	isChosen := slices.Contains(s.offsets, offset) && !isAny(name, "select", "exec")
	if isChosen {
		s.offsets = slices.DeleteFunc(s.offsets, func(other int64) bool { return other == offset })
	}
	if isAny(name, "multi", "exec") {
		s.inMulti = isChosen
		return false
	}
	return !is(name, "select") && (isChosen || s.inMulti || isAny(name, s.names...))
}

// check returns an error if the log had no command for one of the offsets.
func (s *skipper) check() error {
	if len(s.offsets) > 0 {
		return fmt.Errorf("no write starts at position %s", repository.Position{ID: s.id, Offset: s.offsets[0]})
	}
	return nil
}
