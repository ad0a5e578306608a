package migrate

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/formats"
)

// checkpoint records the progress of a migration. It is stored in the target and updated in the same transaction as the
// data, so the two stay consistent across crashes, disconnects and restores from a backup. The target holds these keys:
//
//	redis-migrate:<source>              global checkpoint; all changes up to its offset are applied
//	redis-migrate:<source>{tag}         per-slot checkpoint in a cluster; may be ahead of the global one
//	redis-migrate:<source>:again{tag}   set of dirty keys
//
// {tag} is a hash tag that places the key in the slot that it describes. A key is dirty if a change to it could not be
// replayed, so that it must be copied again at the end.
//
// A per-slot checkpoint consists of the fields Copy, Offset and Seq, separated by spaces. If the migration is limited
// to some databases or keys, a hash of that selection (Scope.suffix) follows <source>.
type checkpoint struct {
	// random token of the process that writes the checkpoint; replaced when another process takes over
	Owner     string
	Copy      string // random token of the initial copy; per-slot checkpoints with another token are stale
	ID        string // the source's replication ID
	Offset    int64  // replication offset
	DB        int    // the database that the replication stream has selected at Offset
	Copied    bool   // the snapshot has been copied completely
	Importing bool   // the target was put in import-mode for this copy
	Empty     bool   // the target was empty when the copy began
	Target    string // the target's client.historyToken when the copy began
	Released  bool   // the transfer has ended, and applications may be using the target
	Evicted   int64  // the target's evicted_keys counter before the copy
	Problems  int    // the number of problems reported so far, which a resumed run inherits
	Seq       int    // transaction sequence number, which makes each checkpoint value unique
}

const checkpointFormat = "%s %s %s %d %d %t %t %t %s %t %d %d %d"

func (p checkpoint) String() string {
	return fmt.Sprintf(checkpointFormat, p.Owner, p.Copy, p.ID, p.Offset, p.DB, p.Copied, p.Importing, p.Empty,
		p.Target, p.Released, p.Evicted, p.Problems, p.Seq)
}

// parseCheckpoint parses the output of checkpoint.String. ok is false for any other text.
func parseCheckpoint(text string) (p checkpoint, ok bool) {
	_, err := fmt.Sscanf(text, checkpointFormat, &p.Owner, &p.Copy, &p.ID, &p.Offset, &p.DB, &p.Copied, &p.Importing,
		&p.Empty, &p.Target, &p.Released, &p.Evicted, &p.Problems, &p.Seq)
	return p, err == nil
}

// loadCheckpoint returns the checkpoint that an earlier run has left for a stream. known is false if there is none.
func (s *stream) loadCheckpoint() (p checkpoint, known bool, err error) {
	key := s.state.checkpoint()
	v, err := s.target.run(0, key, "GET", key)
	if err != nil {
		return p, false, err
	}
	first, _, _ := strings.Cut(v.Str, " ")
	if version, ok := strings.CutPrefix(first, "v"); ok {
		if err := formats.Checkpoint.Check(version); err != nil {
			return p, false, fmt.Errorf("the key %q in the target: %w", key, err)
		}
	}
	p, known = parseCheckpoint(v.Str)
	return p, known, nil
}

// parseSeq returns the sequence number of a global or per-slot checkpoint, or -1 if text has none.
func parseSeq(text string) int {
	n, err := strconv.Atoi(text[strings.LastIndexByte(text, ' ')+1:])
	if err != nil {
		return -1
	}
	return n
}

// newToken returns a random identifier.
func newToken() string { return fmt.Sprintf("%016x", rand.Uint64()) }

// stateKeys is the common prefix of the keys in which a migration stores its state in the target.
type stateKeys string

const stateKeyPrefix = "redis-migrate:"

// stateKeysFor returns the state key prefix for a source. The prefix depends on the scope, so that other processes can
// migrate other databases or keys concurrently. The prefix also serves as a connection name, which must not contain
// spaces, so spaces are replaced. Braces are replaced because they would form a hash tag.
func stateKeysFor(s shard, scope Scope) stateKeys {
	return stateKeys(stateKeyPrefix + strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' || r == '{' || r == '}' || r == '/' {
			return '_'
		}
		return r
	}, s.String()) + scope.suffix())
}

func (n stateKeys) checkpoint() string { return string(n) }

func (n stateKeys) slot(slot int) string { return string(n) + "{" + crc.SlotTag(slot) + "}" }

// chunkMarker returns the key that records which chunk was applied last while a large value is written in chunks.
func (n stateKeys) chunkMarker(slot int, cluster bool) string {
	if !cluster {
		return string(n) + ":part"
	}
	return string(n) + ":part{" + crc.SlotTag(slot) + "}"
}

// dirtySet returns the key of the set of dirty keys. A cluster has one set per slot.
func (n stateKeys) dirtySet(slot int, cluster bool) string {
	if !cluster {
		return string(n) + ":again"
	}
	return string(n) + ":again{" + crc.SlotTag(slot) + "}"
}

// errTakenOver means that this process no longer owns the checkpoint.
var errTakenOver = errors.New("another redis-migrate has taken over, or the checkpoint was deleted from the target")
