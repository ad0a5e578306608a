package gossip

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/protocol/layout"
)

// upgradeVars converts the names and values of the variables in version 1 of nodes.conf, and leaves others as they are.
// The nodes must have been loaded.
//
// The sets of that version could overlap, whereas a slot now has one state, and the last variable with the slot counts.
// The result is therefore ordered by precedence.
func (s *State) upgradeVars(words []string) ([]string, error) {
	var vacatedVars, otherVars, importedVars, contestedVars []string
	for pair := range slices.Chunk(words, 2) {
		switch pair[0] {
		case "disownedSlots":
			vacatedVars = append(vacatedVars, stateVars[vacated], pair[1])
		case "imported":
			r, err := parseImportRecord(pair[1])
			if err != nil {
				return nil, fmt.Errorf("invalid imported %.200q: %w", pair[1], err)
			}
			importedVars = s.appendOwned(importedVars, imported, r.all, origin{shard: r.shard})
			if r.lastEpoch == math.MaxUint64 {
				contestedVars = s.appendOwned(contestedVars, contested, r.contested, origin{shard: r.shard})
			} else {
				contestedVars = s.appendOwned(contestedVars, imported, r.contested, origin{r.shard, r.lastEpoch})
			}
		default:
			otherVars = append(otherVars, pair...)
		}
	}
	return slices.Concat(vacatedVars, otherVars, importedVars, contestedVars), nil
}

// importRecord has the slots that this shard has ever taken from another one.
type importRecord struct {
	shard          string
	all, contested SlotSet
	// lastEpoch is the highest epoch in which the source has claimed a contested slot, or MaxUint64 if it still may.
	lastEpoch uint64
}

func parseImportRecord(word string) (r importRecord, err error) {
	fields := strings.Split(word, "/")
	if len(fields) != 4 {
		return r, fmt.Errorf("it has %d fields instead of 4", len(fields))
	}
	r.shard = fields[0]
	var epochErr, allErr error
	r.lastEpoch, epochErr = strconv.ParseUint(fields[1], 10, 64)
	r.all, allErr = layout.ParseSlots(fields[2])
	if fields[3] != "" {
		r.contested, err = layout.ParseSlots(fields[3])
	}
	return r, cmp.Or(epochErr, allErr, err)
}

// appendOwned appends a variable for those of the slots that this shard still owns.
func (s *State) appendOwned(vars []string, state slotState, slots SlotSet, from origin) []string {
	if s.Self == nil || s.Self.primary() == nil {
		return vars
	}
	slots.Intersect(&s.Self.primary().Slots)
	if slots.Len() == 0 {
		return vars
	}
	return append(vars, stateVars[state], fmt.Sprintf("%s/%s/%d", appendSlots(nil, &slots), from.shard, from.epoch))
}
