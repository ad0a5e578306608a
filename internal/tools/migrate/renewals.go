package migrate

import (
	"bytes"
	"slices"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
)

// Changes reach the target late. Outside import-mode, a key can thus expire there although the source has renewed it in
// time. The renewal then finds nothing, or a key without a TTL that later commands have recreated in part. A command
// that computes one key from another has the same risk.
//
// So the follower puts a check before each such command, in the same transaction:
//
//	SADD redis-migrate:src:again "0 k"    in case the reply is lost
//	PTTL k
//	PEXPIREAT k 1800000000000
//
// If the key had a TTL, the next transaction removes it from the dirty set. A new key has none either, so one that
// equals the source's is removed too. The others are copied again at the cutover.

// A check describes a command whose reply shows if the target had expired a key that the next command needs.
type check struct {
	written  []string // the keys that are wrong if it had
	needsTTL bool     // the next command is a renewal
}

// ttlCommands maps the commands with which a master propagates a renewal to those that read the TTL.
var ttlCommands = map[string]string{
	"pexpireat": "PTTL", "expireat": "PTTL", "pexpire": "PTTL", "expire": "PTTL", "persist": "PTTL",
	"hpexpireat": "HPTTL", "hpersist": "HPTTL", "spexpireat": "SPTTL", "spersist": "SPTTL",
}

// addChecks queues the checks for a command whose keys are all in one slot.
func (f *follower) addChecks(slot, db int, name string, args [][]byte, keys []cmdtable.KeyRef) {
	reader, isRenewal := ttlCommands[name]
	if f.keepsExpired() || (!isRenewal && len(keys) == 1) || name == "del" || name == "unlink" || name == "mset" {
		return
	}
	c := &check{needsTTL: isRenewal}
	var reads [][][]byte
	for _, k := range keys {
		if k.Flags&(cmdtable.RO|cmdtable.NotKey) == 0 {
			c.written = append(c.written, string(args[k.Pos]))
		}
		if isRenewal || k.Flags&cmdtable.Access != 0 {
			reads = append(reads, [][]byte{[]byte("PTTL"), args[k.Pos]})
		}
	}
	if isRenewal && reader != "PTTL" {
		list := slices.IndexFunc(args[2:], func(arg []byte) bool {
			return bytes.EqualFold(arg, []byte("FIELDS")) || bytes.EqualFold(arg, []byte("MEMBERS"))
		})
		reads = [][][]byte{slices.Concat([][]byte{[]byte(reader), args[1]}, args[2+max(list, 0):])}
	}
	if len(reads) == 0 || f.cmdEnd <= f.slotOffsets[slot] {
		return
	}
	for _, key := range c.written {
		f.changeDirtySet("SADD", f.db, []byte(key))
	}
	for _, read := range reads {
		f.add(slot, db, read)
		changes := f.queues[slot].changes
		changes[len(changes)-1].check = c
	}
}

// keepsExpired reports whether the target is sure to keep expired keys. Valkey leaves import-mode when it restarts.
func (f *follower) keepsExpired() bool { return f.target.hold.imports() && f.target.vermilion }

// passes reports whether the reply to a check rules out that the key has expired.
func (c *check) passes(reply resp.Value) bool {
	const noKey, noTTL = -2, -1
	fails := func(v resp.Value) bool {
		return v.IsError() || v.Null || v.Int == noKey || (v.Int == noTTL && c.needsTTL)
	}
	return !fails(reply) && !slices.ContainsFunc(reply.Elems, fails)
}

// settleChecks acts on the checks of a transaction. doubtful has an entry for each written key, in the format of
// dirtyEntry. It is true if a check has failed for the key.
func (f *follower) settleChecks(doubtful map[string]bool) error {
	byDB := map[int][]string{}
	for entry, hasFailed := range doubtful {
		if db, key := parseDirtyEntry(entry); hasFailed && !f.dirty[entry] {
			byDB[db] = append(byDB[db], key)
		}
	}
	for db, keys := range byDB {
		wrong, err := f.wrongKeys(db, keys)
		if err != nil {
			return err
		}
		for _, key := range wrong {
			f.dirty[dirtyEntry(db, []byte(key))] = true
			f.report.once(f.report.logf, "the target may have expired keys before their renewal arrived; they will "+
				"be copied again at the cutover")
		}
	}
	for entry := range doubtful {
		if db, key := parseDirtyEntry(entry); !f.dirty[entry] {
			f.changeDirtySet("SREM", db, []byte(key))
		}
	}
	return nil
}

// wrongKeys returns those of the keys of a source database that may be wrong in the target.
func (f *follower) wrongKeys(db int, keys []string) (wrong []string, err error) {
	if f.link == nil {
		return slices.DeleteFunc(keys, func(key string) bool { return !f.overdue.mayHaveSpoiled(db, key) }), nil
	}
	if f.source == nil {
		f.source, _ = newClient(f.shard.endpoint, "", 0, f.report.logf) // without it, the keys are copied again
	}
	targetDB, _ := f.scope.db(db)
	for chunk := range slices.Chunk(keys, 100) { // their values may be large
		var src, dst []dumpedKey
		if f.source != nil {
			src, _ = f.source.dumpKeys(db, chunk)
			// The error may be the only sign that the target has restarted with older data.
			if dst, err = f.target.dumpKeys(targetDB, chunk); err != nil && !isRefusal(err) {
				return nil, err
			}
		}
		for i, key := range chunk {
			if i >= len(src) || i >= len(dst) || src[i].payload.IsError() ||
				valueDifference(src[i].payload, dst[i].payload, f.source.capabilities) != "" {
				wrong = append(wrong, key)
			}
		}
	}
	return wrong, nil
}

// overdueKeys stands in for the source when that is a file. It holds the keys, in the format of dirtyEntry, that the
// file has given a deadline in the past and has not deleted since.
type overdueKeys map[string]bool

// overdueMargin is more than a command takes from the file to the target.
const overdueMargin = time.Minute

func (o overdueKeys) note(db int, key []byte, deadlineMs int64) {
	if o != nil && deadlineMs >= 0 && deadlineMs < time.Now().Add(overdueMargin).UnixMilli() {
		o[dirtyEntry(db, key)] = true
	}
}

func (o overdueKeys) mayHaveSpoiled(db int, key string) bool { return o[dirtyEntry(db, []byte(key))] }

// noteCommand records the deadline that a command sets.
func (o overdueKeys) noteCommand(db int, name string, args [][]byte) {
	at := 2
	switch {
	case o == nil:
		return
	case name == "set" && len(args) > 4 && bytes.EqualFold(args[len(args)-2], []byte("PXAT")):
		at = len(args) - 1
	case name != "pexpireat" && name != "hpexpireat":
		return
	}
	if deadline, ok := num.ParseInt(args[at]); ok {
		o.note(db, args[1], deadline)
	}
}
