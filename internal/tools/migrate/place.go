package migrate

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"vermilion/internal/base/crc"
)

// place is how far a migration has come. The target keeps it, and changes it in the same transaction as the data:
// whatever is killed, cut or restored from a backup, the two belong together.
//
//	redis-migrate:<source>          the place; all changes up to it are in the target
//	redis-migrate:<source>{tag}     in a cluster, for each slot: "<copy> <offset> <turn>", its place, maybe further
//	redis-migrate:<source>:again{tag}   keys to be copied again: see follower.again
//
// Where not everything is moved, a mark of what is follows <source>: see Scope.mark.
type place struct {
	Owner   string // the process that writes; another one that takes over sets its own
	Copy    string // names the copy that began it: places of slots belong to one
	ID      string // of the stream of changes that the source sends
	Offset  int64  // bytes of it
	DB      int    // that the source's stream has selected there
	Copied  bool   // else the snapshot is not complete yet
	Held    bool   // keys live too long: see grace
	Empty   bool   // the target was empty when the copy began
	Evicted int64  // keys that the target had evicted before the copy
	Turn    int    // counts transactions, so that no two are taken for one
}

const placeFormat = "%s %s %s %d %d %t %t %t %d %d"

func (p place) String() string {
	return fmt.Sprintf(placeFormat, p.Owner, p.Copy, p.ID, p.Offset, p.DB, p.Copied, p.Held, p.Empty, p.Evicted, p.Turn)
}

// readPlace understands what String has written. Anything else is no place.
func readPlace(text string) (p place, ok bool) {
	_, err := fmt.Sscanf(text, placeFormat, &p.Owner, &p.Copy, &p.ID, &p.Offset, &p.DB, &p.Copied, &p.Held, &p.Empty, &p.Evicted, &p.Turn)
	return p, err == nil
}

// turn returns the number of the transaction that wrote a place, common or of a slot; -1 if there is none.
func turn(text string) int {
	n, err := strconv.Atoi(text[strings.LastIndexByte(text, ' ')+1:])
	if err != nil {
		return -1
	}
	return n
}

// newToken returns a unique name.
func newToken() string { return fmt.Sprintf("%016x", rand.Uint64()) }

// notes are the names of the keys that a migration keeps in the target.
type notes string

const notesPrefix = "redis-migrate:"

// notesOf returns the names for what is moved from a source. They differ by scope, so that another process can move
// other databases or keys at the same time. They are the names of connections, too, so they have no spaces, and no hash
// tag of their own.
func notesOf(s shard, scope Scope) notes {
	return notes(notesPrefix + strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' || r == '{' || r == '}' || r == '/' {
			return '_'
		}
		return r
	}, s.String()) + scope.mark())
}

func (n notes) place() string { return string(n) }

func (n notes) slot(slot int) string { return string(n) + "{" + crc.SlotTag(slot) + "}" }

// part names what tells how much of a large value is there.
func (n notes) part(slot int, cluster bool) string {
	if !cluster {
		return string(n) + ":part"
	}
	return string(n) + ":part{" + crc.SlotTag(slot) + "}"
}

// again names the set of keys to be copied again, in a cluster the set for one slot.
func (n notes) again(slot int, cluster bool) string {
	if !cluster {
		return string(n) + ":again"
	}
	return string(n) + ":again{" + crc.SlotTag(slot) + "}"
}

// errTaken ends a migration whose place is no longer its own.
var errTaken = errors.New("another redis-migrate has taken over, or the place of this one was removed from the target")
