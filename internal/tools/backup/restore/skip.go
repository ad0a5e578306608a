package restore

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/tools/backup/repository"
)

// A skipper finds the commands of a log that the user wants left out.
type skipper struct {
	id      string
	offsets []int64  // of the commands that have not come yet
	names   []string // of commands that are left out wherever they occur
	inMulti bool     // a whole transaction is being left out

	total   int    // the number of offsets at the start
	touched keySet // the keys of the commands that have followed the first of them
	refs    []cmdtable.KeyRef
}

// A keySet has the hashes of key names, which take less memory than the names.
type keySet map[uint64]bool

var keySeed = maphash.MakeSeed()

func (s keySet) add(name []byte)      { s[maphash.Bytes(keySeed, name)] = true }
func (s keySet) has(name []byte) bool { return s[maphash.Bytes(keySeed, name)] }

// noteReplayed must be called for each command that is not left out.
func (s *skipper) noteReplayed(args [][]byte) {
	if len(s.offsets) == s.total {
		return
	}
	s.refs = keysOf(args, s.refs[:0])
	for _, ref := range s.refs {
		s.touched.add(args[ref.Pos])
	}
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

// addRecreated adds the keys of a part that encoder.addKey has deferred, in the state that the source had.
//
// If a deletion is left out, a key that the application has created again inherits the deadline of the old one. Once
// that has passed, the new writes would be lost with the old value.
func (j *job) addRecreated(e *encoder, p *part) error {
	if len(e.deferred) == 0 {
		return nil
	}
	original := &part{plan: p.plan, only: e.deferred}
	e.deferred = map[dbKey]bool{}
	err := j.load(original)
	switch {
	case err == nil:
		err = j.addLoaded(e, original)
	case errors.Is(err, errCommand) && len(p.skips) == 1: // it was left out because it cannot be replayed
		err = nil
	default:
		return fmt.Errorf("%d keys have expired although they were written after a skipped command, and the "+
			"source's own versions cannot be restored (see --shift-ttl): %w", len(original.only), err)
	}
	gone := int64(len(original.only))
	e.keys += gone
	e.expired += gone
	return err
}
