package clustermanager

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

// checkDuplicates fails if a key of the slot has different copies on the two nodes, in the selected database.
func (m *Manager) checkDuplicates(slot int, src, dst *plan.Node) error {
	var duplicates []string
	seen := make(map[string]bool)
	for _, n := range []*plan.Node{src, dst} {
		v, err := m.do(n, "CLUSTER", "GETKEYSINSLOT", strconv.Itoa(slot), strconv.Itoa(math.MaxInt32))
		if err != nil {
			return err
		}
		for _, key := range stringsOf(v) {
			if seen[key] {
				duplicates = append(duplicates, key)
			}
			seen[key] = true
		}
	}
	for batch := range slices.Chunk(duplicates, max(1, m.Pipeline)) {
		if _, err := m.identicalKeys(src, dst, batch); err != nil {
			return err
		}
	}
	return nil
}

// resolveDuplicates handles a batch of keys of which some already exist on the target, as after an interrupted move.
// Unless --cluster-replace is set, the two copies of a key must be identical. The copy on the slot's owner is then
// kept, because clients may have changed it since the comparison.
func (m *Manager) resolveDuplicates(db, slot int, src, dst *plan.Node, keys []string) error {
	m.logf(plan.Warning, "\n*** Target key exists\n")
	if !m.Replace {
		m.logf(plan.Warning, "*** Checking key values on both nodes...\n")
		identical, err := m.identicalKeys(src, dst, keys)
		if err != nil {
			return err
		}
		if !src.Slots.Has(slot) {
			m.logf(plan.Warning, "*** Deleting identical source keys...\n")
			_, err := m.doEach(src, "DEL", identical)
			return err
		}
	}
	m.logf(plan.Warning, "*** Replacing target keys...\n")
	return m.migrate(db, src, dst, keys, true)
}

// identicalKeys returns those of the keys that exist on both nodes. It fails if the copies of one of them differ.
func (m *Manager) identicalKeys(src, dst *plan.Node, keys []string) ([]string, error) {
	var ofSrc, ofDst map[string]keyCopy
	err := m.whenClusterIsUp(func() (err error) {
		if ofSrc, err = m.readCopies(src, keys); err == nil {
			ofDst, err = m.readCopies(dst, keys)
		}
		return err
	})
	if err != nil {
		m.logf(plan.Error, "*** Value check failed! --cluster-replace skips it, and keeps the source's values.\n")
		return nil, err
	}
	var identical, different []string
	for _, key := range keys {
		a, onSrc := ofSrc[key]
		b, onDst := ofDst[key]
		if !onSrc || !onDst {
			continue
		}
		if a == b {
			identical = append(identical, key)
		} else {
			different = append(different, key)
		}
	}
	if len(different) > 0 {
		return nil, failf("*** Found %d key(s) in both source node and target node having different values or TTLs.\n"+
			"    Source node: %s\n    Target node: %s\n    Keys(s):\n    - %s\n"+
			"Either value may be the current one. Delete the unwanted copies (send ASKING first on a node that "+
			"imports the slot), or use --cluster-replace to keep the values of the source node.",
			len(different), src.Addr(), dst.Addr(), strings.Join(different, "\n    - "))
	}
	return identical, nil
}

// A keyCopy is one node's copy of a key. Different copies never compare as equal, but equal ones may compare as
// different: the order of a large set or hash varies, and MIGRATE shifts an expiry time by its own latency.
type keyCopy struct {
	payload  string // from DUMP, because DEBUG DIGEST-VALUE omits state such as the consumer groups of a stream
	expireAt int64  // from PEXPIRETIME
}

// readCopies returns node n's copies of those keys that it has.
func (m *Manager) readCopies(n *plan.Node, keys []string) (map[string]keyCopy, error) {
	payloads, err := m.doEach(n, "DUMP", keys)
	if err != nil {
		return nil, err
	}
	expiries, err := m.doEach(n, "PEXPIRETIME", keys)
	if err != nil {
		return nil, err
	}
	const noSuchKey = -2
	copies := make(map[string]keyCopy)
	for key, expiry := range expiries {
		if payload := payloads[key].Str; payload != "" && expiry.Int != noSuchKey {
			copies[key] = keyCopy{payload: payload, expireAt: expiry.Int}
		}
	}
	return copies, nil
}

// doEach runs a command on each key of an open slot, and returns the replies by key. It omits the keys for which n
// redirects to the target of the migration.
func (m *Manager) doEach(n *plan.Node, command string, keys []string) (map[string]resp.Value, error) {
	for _, key := range keys {
		m.conns[n].Send("ASKING") // without it, a node that is importing the slot would redirect the command
		m.conns[n].Send(command, key)
	}
	replies := make(map[string]resp.Value, len(keys))
	var firstErr error
	for _, key := range keys {
		_, askingErr := m.reply(n)
		firstErr = cmp.Or(firstErr, askingErr)
		v, err := m.reply(n)
		if !strings.HasPrefix(errorReply(err), "ASK ") {
			firstErr = cmp.Or(firstErr, err)
			replies[key] = v
		}
	}
	return replies, firstErr
}
