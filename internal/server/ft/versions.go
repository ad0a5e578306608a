package ft

import (
	"errors"
	"slices"
	"strconv"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
)

// In a cluster each index (with its synonyms), alias and dictionary has a version: see package catalog. This file keeps
// the versions in step with the definitions of this node. All of it needs the gate closed, unless it only reads.
//
// Whatever changes a definition calls touch. When the command ends, commit stamps the touched names, and the stamps
// follow the command to the append-only file and the replicas:
//
//	FT.ALTER i SCHEMA ADD n NUMERIC
//	_FT.APPLY STAMP i <version> <flags> ""
//
// Snapshots have the same records after their definitions. Outside a cluster there are no versions and no such records.

// touch notes that the definition of a name has changed.
func (s *Search) touch(k catalog.Key) {
	if s.Cfg.ClusterEnabled {
		s.touched[k] = struct{}{}
	}
}

// touchName is touch for an index or an alias. It also has the cron measure the index.
func (s *Search) touchName(name string) {
	s.touch(catalog.Key{Name: name})
	if ix := s.byName[name]; ix != nil {
		s.active.add(ix)
	}
}

// isDefined reports whether this node has a definition of that name.
func (s *Search) isDefined(k catalog.Key) bool {
	if k.Dictionary {
		return s.dictionaries[k.Name] != nil
	}
	return s.byName[k.Name] != nil
}

// versioned wraps the handler of a command that changes definitions, so that its changes get a new version.
func (s *Search) versioned(h command.Handler) command.Handler {
	return func(c *command.Ctx) {
		if c.MustObey { // the stamps follow
			h(c)
			return
		}
		s.stampUnversioned()
		h(c)
		records := s.commit(s.nextVersion(0))
		if len(records) != 0 && len(c.Rewritten) == 0 {
			c.Rewrite(c.Args...)
		}
		for _, argv := range records {
			c.Rewrite(argv...)
		}
	}
}

// summary returns the summary of this node's catalog.
func (s *Search) summary() catalog.Summary { return s.catalog.Summary(s.Space.Now()) }

// nextVersion returns a version that is greater than seen and than all that this node knows.
func (s *Search) nextVersion(seen catalog.Version) catalog.Version {
	return catalog.After(max(seen, s.summary().Clock), s.Space.Now())
}

// commit gives a version to the touched names, and returns the records that do the same on a replica.
func (s *Search) commit(version catalog.Version) (records [][][]byte) {
	if len(s.touched) == 0 {
		return nil
	}
	stamps := line(applyCommand, "STAMP")
	for k := range s.touched {
		e := catalog.Entry{Key: k, Stamp: catalog.Stamp{Version: version, Dropped: !s.isDefined(k)}}
		s.catalog.Set(k, e.Stamp)
		stamps = e.AppendArgs(stamps)
	}
	clear(s.touched)
	records = append(records, stamps)
	if s.catalog.Prune() {
		records = append(records, s.horizonRecord())
	}
	return records
}

func (s *Search) horizonRecord() [][]byte {
	return line(applyCommand, "HORIZON", formatVersion(s.summary().Horizon))
}

func formatVersion(v catalog.Version) string { return strconv.FormatUint(uint64(v), 10) }

// stampUnversioned stamps the definitions that came from a file or a master without a version.
func (s *Search) stampUnversioned() {
	for k := range s.touched {
		if s.isDefined(k) {
			e := s.entry(k, catalog.Stamp{})
			s.catalog.Set(k, catalog.Stamp{Version: catalog.ContentVersion(e.Target + e.Text)})
		} else {
			s.catalog.Delete(k)
		}
	}
	clear(s.touched)
}

// entry returns a stamp with this node's definition of the name.
func (s *Search) entry(k catalog.Key, stamp catalog.Stamp) catalog.Entry {
	e, ix := catalog.Entry{Key: k, Stamp: stamp}, s.byName[k.Name]
	switch {
	case !s.isDefined(k):
		e.Dropped = true
	case k.Dictionary:
		e.Text = commandsText(s.dictionaries.command(k.Name))
	case ix.name != k.Name:
		e.Alias, e.Target = true, ix.name
	default:
		newest := ix.newest()
		e.Text = commandsText(ix.commands()...)
		e.Backfilling, e.Replacing = newest.scan != nil || newest.stopped || newest.failed(), ix.before != nil
	}
	return e
}

// followOwnership keeps what this node has dropped from reaching documents that it was not about. before may be nil.
func (s *Search) followOwnership(before, now *ownership) {
	if before == nil || before.gainsSlots(now) { // a FLUSHALL says nothing about the keys of the new slots
		s.catalog.WithdrawVote()
	}
	left := now.shards == 0 && (before == nil || before.shards != 0) // as after CLUSTER RESET
	if left && s.summary().Clock != 0 {
		s.catalog.ForgetDrops()
		s.detached = true
	}
}

// logDetached keeps the drops of a former cluster from coming back with the append-only file. Nothing may be logged
// while writes are paused, so it may have to be called again.
func (s *Search) logDetached(w *keyspace.Worker) {
	switch {
	case s.IsReplica(): // it gets the catalog of its master
		s.detached = false
	case s.Space.ExpiryMode() == keyspace.ExpireDelete:
		s.detached = false
		w.BeginUnit()
		w.Log(0, line(applyCommand, "DETACH")...)
		w.EndUnit()
		w.Dirty++
	}
}

// stampsPerRecord keeps the records of a snapshot small.
const stampsPerRecord = 256

// catalogRecords returns the commands that restore the catalog once the definitions are there.
func (s *Search) catalogRecords() (records [][][]byte) {
	if s.summary().Horizon != 0 {
		records = append(records, s.horizonRecord())
	}
	var entries []catalog.Entry
	for k, stamp := range s.catalog.All() {
		entries = append(entries, catalog.Entry{Key: k, Stamp: stamp})
	}
	for chunk := range slices.Chunk(entries, stampsPerRecord) {
		argv := line(applyCommand, "STAMP")
		for _, e := range chunk {
			argv = e.AppendArgs(argv)
		}
		records = append(records, argv)
	}
	return records
}

var errUnknownRecord = errors.New("unknown catalog record")

// replay applies a record of the catalog from a file or a master. args are those after _FT.APPLY, at least one.
func (s *Search) replay(args [][]byte) error {
	switch {
	case command.Fold(args[0], "stamp"):
		entries, err := catalog.ParseEntries(args[1:])
		for _, e := range entries {
			s.restoreStamp(e.Key, e.Stamp)
		}
		return err
	case command.Fold(args[0], "horizon") && len(args) == 2:
		horizon, err := catalog.ParseVersion(args[1])
		if err == nil && s.Cfg.ClusterEnabled {
			s.catalog.SetHorizon(horizon)
		}
		return err
	case command.Fold(args[0], "merge"):
		entries, err := catalog.ParseEntries(args[1:])
		for i := range entries {
			err = errors.Join(err, s.install(&entries[i]))
		}
		return err
	case command.Fold(args[0], "detach"):
		s.catalog.ForgetDrops()
		return nil
	case command.Fold(args[0], "reset"):
		s.ForgetDefinitions()
		return nil
	}
	return errUnknownRecord
}

// restoreStamp sets the stamp of a definition that was just restored, replayed or installed.
func (s *Search) restoreStamp(k catalog.Key, stamp catalog.Stamp) {
	switch {
	case !s.Cfg.ClusterEnabled:
	case s.isDefined(k) != stamp.Dropped:
		s.catalog.Set(k, stamp)
		delete(s.touched, k)
	case !stamp.Dropped: // the definition was damaged, and its absence must not pass for a drop
		s.catalog.SetHorizon(0)
	}
}

// ForgetDefinitions removes all indexes and dictionaries with their versions, for data that takes the place of what
// was there. Unlike FLUSHALL, that says nothing about the other nodes of a cluster. The gate must be closed.
func (s *Search) ForgetDefinitions() {
	s.catalog = catalog.Catalog{}
	s.clear()
}

// commandsText returns commands as clients send them.
func commandsText(commands ...[][]byte) string {
	var text []byte
	for _, argv := range commands {
		text = resp.AppendCommandArgs(text, argv)
	}
	return string(text)
}
