package registry

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
)

// In a cluster, each index (with its synonyms), alias and dictionary has a version, which is stored in the node's
// catalog; see package catalog. This file keeps the versions consistent with the local definitions. Functions that only
// read require the gate in shared mode, and all others require it exclusively.
//
// Every change to a definition calls Registry.touch. When the command ends, Commit gives each touched name a new stamp,
// which consists of a version and a tombstone flag. The command is then propagated to the AOF and the replicas,
// followed by an internal command (a catalog record) that carries the stamps:
//
//	FT.ALTER i SCHEMA ADD n NUMERIC
//	_FT.APPLY STAMP i <version> <flags> ""
//
// RDB snapshots contain the same records after the definitions. Outside a cluster there are no versions and no such
// records.

// ApplyCommand is the name of the internal command that carries catalog records.
const ApplyCommand = "_FT.APPLY"

// touch records that the definition of a name has changed.
func (r *Registry) touch(k catalog.Key) {
	if r.space.InCluster {
		r.touched[k] = struct{}{}
	}
}

// touchName is like touch for an index or alias. It also marks the index as active, so that the cron measures its
// memory again.
func (r *Registry) touchName(name string) {
	r.touch(catalog.Key{Name: name})
	if ix := r.byName[name]; ix != nil {
		r.active.add(ix)
	}
}

// isDefined reports whether this node has a definition of that name.
func (r *Registry) isDefined(k catalog.Key) bool {
	if k.Dictionary {
		return r.dictionaries[k.Name] != nil
	}
	return r.byName[k.Name] != nil
}

// Versioned wraps the handler of a command that changes definitions, so that its changes get a new version.
func (r *Registry) Versioned(h command.Handler) command.Handler {
	return func(c *command.Ctx) {
		if c.MustObey { // the file or master supplies the stamps in the next record
			h(c)
			return
		}
		r.StampUnversioned()
		h(c)
		records := r.Commit(r.NextVersion(0))
		if len(records) != 0 && len(c.Rewritten) == 0 {
			c.Rewrite(c.Args...)
		}
		for _, argv := range records {
			c.Rewrite(argv...)
		}
	}
}

// Summary returns the summary of this node's catalog.
func (r *Registry) Summary() catalog.Summary { return r.catalog.Summary(r.space.Now()) }

// NextVersion returns a version greater than remoteClock and greater than every version in the local catalog.
func (r *Registry) NextVersion(remoteClock catalog.Version) catalog.Version {
	return catalog.After(max(remoteClock, r.Summary().Clock), r.space.Now())
}

// Commit assigns a version to the touched names, and returns the records that do the same on a replica.
func (r *Registry) Commit(version catalog.Version) (records [][][]byte) {
	if len(r.touched) == 0 {
		return nil
	}
	stamps := resp.Args(ApplyCommand, "STAMP")
	for k := range r.touched {
		e := catalog.Entry{Key: k, Stamp: catalog.Stamp{Version: version, Dropped: !r.isDefined(k)}}
		r.catalog.Set(k, e.Stamp)
		stamps = e.AppendArgs(stamps)
	}
	clear(r.touched)
	records = append(records, stamps)
	if r.catalog.Prune() {
		records = append(records, r.horizonRecord())
	}
	return records
}

// Stamp returns the catalog stamp of an index or alias.
func (r *Registry) Stamp(name string) catalog.Stamp { return r.catalog.Get(catalog.Key{Name: name}) }

// RaiseHorizon raises the catalog's horizon (the version up to which tombstones are discarded) to at least the given
// version, and returns the record to propagate.
func (r *Registry) RaiseHorizon(version catalog.Version) (record [][]byte) {
	r.catalog.SetHorizon(max(version, r.Summary().Horizon))
	return r.horizonRecord()
}

func (r *Registry) horizonRecord() [][]byte {
	return resp.Args(ApplyCommand, "HORIZON", FormatVersion(r.Summary().Horizon))
}

// FormatVersion formats a version as a command argument.
func FormatVersion(v catalog.Version) string { return strconv.FormatUint(uint64(v), 10) }

// BeginVersions gives each definition its first version, when a Raft group has become a shard of a cluster.
func (r *Registry) BeginVersions() {
	for name := range r.byName {
		r.touch(catalog.Key{Name: name})
	}
	for name := range r.dictionaries {
		r.touch(catalog.Key{Name: name, Dictionary: true})
	}
	r.StampUnversioned()
}

// IsEmpty reports whether there is no index and no dictionary.
func (r *Registry) IsEmpty() bool { return len(r.indexes) == 0 && len(r.dictionaries) == 0 }

// StampUnversioned assigns versions to the definitions that came from a file or a master without one. Each version is
// derived from the definition's contents.
func (r *Registry) StampUnversioned() {
	for k := range r.touched {
		if r.isDefined(k) {
			e := r.entry(k, catalog.Stamp{})
			r.catalog.Set(k, catalog.Stamp{Version: catalog.ContentVersion(e.Target + e.Text)})
		} else {
			r.catalog.Delete(k)
		}
	}
	clear(r.touched)
}

// entry returns the catalog entry for a name, which combines the given stamp with the local definition.
func (r *Registry) entry(k catalog.Key, stamp catalog.Stamp) catalog.Entry {
	e, ix := catalog.Entry{Key: k, Stamp: stamp}, r.byName[k.Name]
	switch {
	case !r.isDefined(k):
		e.Dropped = true
	case k.Dictionary:
		e.Text = encodeCommands(r.dictionaries.command(k.Name))
	case ix.Name != k.Name:
		e.Alias, e.Target = true, ix.Name
	default:
		newest := ix.Newest()
		e.Text = encodeCommands(ix.commands()...)
		e.Backfilling, e.Replacing = newest.backfill != nil || newest.abandoned || newest.Failed(), ix.previous != nil
	}
	return e
}

// OwnershipChanged adjusts the catalog after this node has gained slots or left its cluster. The caller must hold the
// gate exclusively.
//
// The catalog records FLUSHALL commands and dropped definitions, so that they can take effect on other nodes. After
// gaining slots, the node withdraws its FLUSHALL, which must not remove the indexes that cover the new keys. After
// leaving its cluster, the node discards its tombstones, which must not remove the indexes of a cluster that it joins
// later.
func (r *Registry) OwnershipChanged(gainedSlots, leftCluster bool) {
	if gainedSlots { // an earlier FLUSHALL did not apply to the keys of the new slots
		r.catalog.WithdrawVote()
	}
	if leftCluster && !r.engine.InGroup() && r.Summary().Clock != 0 {
		r.catalog.ForgetDrops()
		r.detached = true
	}
}

// logDetached propagates a DETACH record, so that replaying the AOF does not restore the tombstones of a former
// cluster. Nothing may be propagated while writes are paused. In that case r.detached stays set, and the cron tries
// again.
func (r *Registry) logDetached(w *keyspace.Worker) {
	switch {
	case r.engine.IsReplica(): // a replica receives its master's catalog
		r.detached = false
	case r.space.ExpiryMode() == keyspace.ExpireDelete:
		r.detached = false
		w.BeginUnit()
		w.Log(0, resp.Args(ApplyCommand, "DETACH")...)
		w.EndUnit()
		w.Dirty++
	}
}

// stampsPerRecord is the maximum number of stamps in one catalog record of a snapshot.
const stampsPerRecord = 256

// catalogRecords returns the commands that restore the catalog. They must run after the definitions are restored.
func (r *Registry) catalogRecords() (records [][][]byte) {
	if r.Summary().Horizon != 0 {
		records = append(records, r.horizonRecord())
	}
	var entries []catalog.Entry
	for k, stamp := range r.catalog.All() {
		entries = append(entries, catalog.Entry{Key: k, Stamp: stamp})
	}
	// The nodes of a Raft group compare these records. An index and a dictionary may have the same name.
	slices.SortFunc(entries, func(a, b catalog.Entry) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(kindOf(a.Key), kindOf(b.Key)))
	})
	for chunk := range slices.Chunk(entries, stampsPerRecord) {
		argv := resp.Args(ApplyCommand, "STAMP")
		for _, e := range chunk {
			argv = e.AppendArgs(argv)
		}
		records = append(records, argv)
	}
	return records
}

func kindOf(k catalog.Key) string {
	if k.Dictionary {
		return "dictionary"
	}
	return "index"
}

var errUnknownRecord = errors.New("unknown catalog record")

// Replay applies a catalog record from a file or a master. args are the arguments of _FT.APPLY, and must not be empty.
func (r *Registry) Replay(args [][]byte) error {
	switch {
	case command.EqualFold(args[0], "stamp"):
		entries, err := catalog.ParseEntries(args[1:])
		for _, e := range entries {
			r.restoreStamp(e.Key, e.Stamp)
		}
		return err
	case command.EqualFold(args[0], "horizon") && len(args) == 2:
		horizon, err := catalog.ParseVersion(args[1])
		if err == nil && r.space.InCluster {
			r.catalog.SetHorizon(horizon)
		}
		return err
	case command.EqualFold(args[0], "merge"):
		entries, err := catalog.ParseEntries(args[1:])
		for i := range entries {
			err = errors.Join(err, r.install(&entries[i]))
		}
		return err
	case command.EqualFold(args[0], "detach"):
		r.catalog.ForgetDrops()
		return nil
	case command.EqualFold(args[0], "reset"):
		r.ForgetDefinitions()
		return nil
	}
	return errUnknownRecord
}

// restoreStamp sets the stamp of a definition that was just restored, replayed or installed.
func (r *Registry) restoreStamp(k catalog.Key, stamp catalog.Stamp) {
	switch {
	case !r.space.InCluster:
	case r.isDefined(k) != stamp.Dropped:
		r.catalog.Set(k, stamp)
		delete(r.touched, k)
	case !stamp.Dropped:
		// The definition could not be restored. With a nonzero horizon, other nodes could assume that this node had
		// dropped the definition and discarded the tombstone, so reset the horizon.
		r.catalog.SetHorizon(0)
	}
}

// ForgetDefinitions removes all indexes and dictionaries with their versions, before the dataset is replaced. Unlike
// FLUSHALL, it has no effect on the other nodes of a cluster. The caller must hold the gate exclusively.
func (r *Registry) ForgetDefinitions() {
	r.catalog = catalog.Catalog{}
	r.clear()
}

// encodeCommands returns the RESP encoding of commands.
func encodeCommands(commands ...[][]byte) string {
	var text []byte
	for _, argv := range commands {
		text = resp.AppendCommandArgs(text, argv)
	}
	return string(text)
}

// EncodeEntries encodes the catalog entries of the named indexes as command arguments. Without names it encodes all
// entries.
func (r *Registry) EncodeEntries(names [][]byte) (words [][]byte) {
	add := func(k catalog.Key, stamp catalog.Stamp) {
		if _, unversioned := r.touched[k]; stamp.Version != 0 && !unversioned {
			e := r.entry(k, stamp)
			words = e.AppendArgs(words)
		}
	}
	for _, name := range names {
		k := catalog.Key{Name: string(name)}
		add(k, r.catalog.Get(k))
	}
	if len(names) == 0 {
		for k, stamp := range r.catalog.All() {
			add(k, stamp)
		}
	}
	return words
}
