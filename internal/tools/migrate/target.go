package migrate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/base/crc"
	"vermilion/internal/tools/remote"
)

// connectTarget returns a client that writes to the target. Its connections get the given name.
func (m *migration) connectTarget(name string) (*client, error) {
	to, err := newClient(m.To, name, m.RetryTimeout, m.report.logf)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	to.hold, to.waits = &m.hold, &m.targetWaits
	to.joinImport()
	return to, nil
}

// join prepares a connection for writing, if the client is one of the target.
func (c *client) join(host string, cn *remote.Conn) error {
	if c.hold != nil && c.isDurableShard(host) {
		if err := allowMissedSlots(cn, c.hold.report); err != nil {
			return err
		}
	}
	return c.hold.join(c.nameOf(host), cn)
}

func (c *client) isDurableShard(host string) bool { return c.isCluster() && c.groups[host] != "" }

// allowMissedSlots lets a connection use the slots that a durable cluster has closed because they may have lost keys.
// If the account lacks the right to do that, the other slots can still be written.
func allowMissedSlots(cn *remote.Conn, r *report) error {
	_, refusal := cn.Do("RAFT", "RESTORING", "ON")
	if !isRefusal(refusal) {
		return refusal
	}
	raft, err := cn.Info("raft")
	if raft.Int("raft_slots_missed") > 0 {
		r.once(r.warn, "the tool cannot write to the slots that wait for a restore: %v", refusal)
	}
	return err
}

// reportMissedSlots names the shards of the target that keep slots closed to the application.
func (m *migration) reportMissedSlots(to *client) {
	for _, host := range to.masters() {
		if !to.isDurableShard(host) {
			continue
		}
		if raft, err := to.info(host, "raft"); err == nil && raft.Int("raft_slots_missed") > 0 {
			m.report.warn("%d slots of the shard %s answer CLUSTERDOWN. Once all of them are restored, send "+
				"RAFT ACCEPT-LOSS to %s", raft.Int("raft_slots_missed"), to.nameOf(host), host)
		}
	}
}

// checkTarget verifies that a copy can start: the target has the required databases, and they are empty unless --flush
// or --replace is set. It returns the databases to flush.
func (m *migration) checkTarget(to *client) (toFlush []int, err error) {
	if m.source != nil {
		dbs, err := m.source.databases()
		if err == nil {
			err = m.checkDatabases(to, slices.Sorted(maps.Keys(dbs)))
		}
		if err != nil {
			return nil, err
		}
	}
	nonEmpty, err := m.nonEmptyDBs(to)
	if err != nil {
		return nil, err
	}
	// Find out what an earlier run left behind: an interrupted copy into an empty target, or a complete copy. A
	// complete copy is replaced only when the migration could not resume from its checkpoint.
	interrupted, completed := false, false
	for _, s := range m.streams {
		interrupted = interrupted || (!s.checkpoint.Copied && m.ownsTarget(to, s.checkpoint))
		completed = completed || s.checkpoint.Copied
	}
	if len(nonEmpty) != 0 && !interrupted && !completed && m.source != nil && m.source.isClosed() {
		return nil, fmt.Errorf("a cutover has closed the source, so the target may have newer data. If that migration "+
			"is complete, nothing is left to do. To copy anyway, first %s", reopenCommand(m.From))
	}
	m.targetWasEmpty = len(nonEmpty) == 0 || interrupted || m.Flush
	switch {
	case len(nonEmpty) == 0 || (m.Replace && !m.Flush):
		return nil, nil
	case interrupted && !completed:
		m.report.logf("an earlier copy was interrupted: starting over")
	case m.Flush:
	case completed:
		return nil, errCannotResume
	default:
		return nil, fmt.Errorf("the target has keys in database %d: --flush removes them, --replace keeps those "+
			"that the source does not have", nonEmpty[0])
	}
	return nonEmpty, nil
}

// ownsTarget reports whether all keys in the target come from the copy that wrote the checkpoint p. A restarted target
// may have gone back to p after a cutover, which only the process that began the copy can rule out.
func (m *migration) ownsTarget(to *client, p checkpoint) bool {
	return p.Empty && !p.Released && (m.targetWasEmpty || p.Target == to.historyToken())
}

// checkDatabases verifies that the target has the databases that the source uses.
func (m *migration) checkDatabases(to *client, used []int) error {
	for _, from := range used {
		db, ok := m.Scope.db(from)
		if !ok {
			continue
		}
		if err := to.checkTargetDB(db); err != nil {
			return fmt.Errorf("source database %d: %w", from, err)
		}
	}
	return nil
}

// nonEmptyDBs returns the selected target databases that contain user keys, ignoring the migration's own state keys.
func (m *migration) nonEmptyDBs(to *client) (nonEmpty []int, err error) {
	dbs, err := to.databases()
	for db := range dbs {
		if _, ok := m.Scope.source(db); !ok {
			continue
		}
		err := to.scan(db, "", func(keys []string) error {
			if slices.ContainsFunc(keys, func(key string) bool { return !strings.HasPrefix(key, stateKeyPrefix) }) {
				return errFound
			}
			return nil
		})
		if errors.Is(err, errFound) || remote.IsIncomplete(err) {
			nonEmpty = append(nonEmpty, db)
		} else if err != nil {
			return nil, err
		}
	}
	slices.Sort(nonEmpty)
	return nonEmpty, err
}

// errFound stops a scan early.
var errFound = errors.New("found")

// finish completes the migration after the last change has been applied. It first recopies the dirty keys, which are
// those modified by commands that could not be replayed, and the search definitions. From then on, applications can use
// the target. finish then compares the keys if requested, and deletes the migration's state keys.
func (m *migration) finish() error {
	for _, s := range m.streams {
		if err := m.recopyDirty(s); err != nil {
			return err
		}
	}
	if m.search.provisional {
		if err := m.copyDefinitions(m.streams[0].target, true); err != nil {
			return err
		}
	}
	var evicted errEvicted
	if err := m.streams[0].checkEvictions(); errors.As(err, &evicted) {
		m.report.problem("%v", evicted)
	} else if err != nil {
		return err
	}
	if err := m.copyUsers(m.streams[0].target); err != nil { // no later run copies anything after the release
		return err
	}
	if err := m.endStallWatch(); err != nil {
		return err
	}
	if err := m.releaseTarget(); err != nil {
		return err
	}
	m.report.logf("the transfer has ended: %d keys copied, %d changes replicated, %d problems", m.report.keys.Load(),
		m.report.changes.Load(), m.report.problemCount())
	var err error
	if m.Verify > 0 {
		err = m.compare()
	}
	if err == nil {
		err = m.deleteState()
	}
	if errors.Is(err, errRestarted) { // the target may have lost the mark, and be in import-mode again
		m.streams[0].target.failOnRestart = false
		err = errors.Join(err, m.releaseTarget())
	}
	if err == nil {
		err = m.copyDefaultUser(m.streams[0].target)
	}
	if err != nil {
		return err
	}
	return m.switchClients()
}

// releaseTarget gives up the right to copy, for this run and later ones, because applications are about to write to the
// target. A target that loses data from then on ends the migration with an error.
func (m *migration) releaseTarget() error {
	for _, s := range m.streams {
		key := s.state.checkpoint()
		v, err := s.target.run(0, key, "GET", key)
		if err != nil {
			return err
		}
		if p, ok := parseCheckpoint(v.Str); ok {
			p.Released = true
			if _, err := s.target.run(0, key, "SET", key, p.String()); err != nil {
				return err
			}
		}
		s.target.failOnRestart = s.target.verify == nil
	}
	m.targetReleased = true
	return m.releaseHold()
}

// checkImport handles a checkpoint p whose import-mode has been ended, so that applications may be using the target. It
// refuses to replace a complete copy. The keys of an incomplete one no longer count as the tool's own. Valkey also
// forgets the mode in a restart or a failover, which says nothing about applications.
func (c *client) checkImport(p *checkpoint, isComplete bool) error {
	if !p.Importing || (!c.vermilion && p.Target != c.historyToken()) {
		return nil
	}
	if hosts, err := c.mastersInImportMode(); err != nil || len(hosts) > 0 {
		return err
	}
	if !isComplete {
		p.Empty = false
		return nil
	}
	return fmt.Errorf("%w, so nothing was copied. --compare 100 lists the differences. If no application has used "+
		"the target, send CONFIG SET import-mode yes to each of its masters, and run the same command again. "+
		"To allow a new copy instead, delete its keys whose names start with %q", errImportEnded, stateKeyPrefix)
}

// resumeCleanup does what an earlier run has left undone after releaseTarget. It always returns an error, because the
// source may have changed since. It keeps the checkpoints, so that a job that retries does not start a new copy.
func (m *migration) resumeCleanup() error {
	var keys []string
	for _, s := range m.streams {
		keys = append(keys, s.state.checkpoint())
	}
	if err := m.releaseTarget(); err != nil {
		return err
	}
	for _, s := range m.streams {
		if err := s.target.deleteState(s.state); err != nil {
			return err
		}
	}
	if err := m.copyDefaultUser(m.streams[0].target); err != nil {
		return err
	}
	verdict := "the target is ready for use"
	if m.closesSource && m.source.isClosed() {
		m.report.warn("the source may still have clients; %s", manualDisconnect)
	} else if m.closesSource {
		verdict = "the source is open again, so the target lacks any later writes"
	}
	return fmt.Errorf("an earlier run has ended the transfer, so nothing was copied, and %s. --compare 100 lists "+
		"the differences. To allow a new copy, DEL these keys in the target: %q", verdict, keys)
}

// earlierCheckpoint returns the checkpoint that an earlier run has left for the only stream, or the zero value. If that
// run has released the target, it returns the error of resumeCleanup.
func (m *migration) earlierCheckpoint(s *stream) (checkpoint, error) {
	p, known, err := s.loadCheckpoint()
	if err != nil || !known {
		return checkpoint{}, err
	}
	if p.Released {
		return p, m.resumeCleanup()
	}
	err = s.target.checkImport(&p, p.Copied)
	return p, err
}

// deleteState deletes the state keys of all streams from the target.
func (m *migration) deleteState() error {
	for _, s := range m.streams {
		s.target.verify = nil // it would miss the deleted checkpoints
		s.target.failOnRestart = true
		if err := s.target.deleteState(s.state, s.state.checkpoint()); err != nil {
			return err
		}
	}
	return nil
}

// errEvicted means that the target has evicted keys to stay below maxmemory. Its value is the number of keys.
type errEvicted int64

func (e errEvicted) Error() string {
	return fmt.Sprintf("the target has evicted %d keys to stay below its maxmemory: they are missing", int64(e))
}

// checkEvictions returns errEvicted if the target has evicted keys since the copy began.
func (s *stream) checkEvictions() error {
	evicted, err := s.target.evicted()
	if n := evicted - s.checkpoint.Evicted; err == nil && n > 0 {
		return errEvicted(n)
	}
	return err
}

// evicted returns the sum of evicted_keys over all masters. Those of cache databases do not count.
func (c *client) evicted() (n int64, err error) {
	for _, host := range c.masters() {
		info, err := c.info(host)
		if err != nil {
			return 0, err
		}
		if !info.HasCaches() {
			n += info.Int("evicted_keys")
		}
	}
	return n, nil
}

// dirtyKeys returns the keys that are recorded as dirty in the target, in the format of dirtyEntry.
func (c *client) dirtyKeys(n stateKeys) (all []string, err error) {
	slots := 1
	if c.isCluster() {
		slots = crc.Slots
	}
	reqs := make([]*request, slots)
	for slot := range reqs {
		name := n.dirtySet(slot, c.isCluster())
		reqs[slot] = c.command(name, "SMEMBERS", name)
	}
	if err := c.do(0, reqs...); err != nil {
		return nil, err
	}
	for _, req := range reqs {
		for _, e := range req.replies[0].Elems {
			all = append(all, e.Str)
		}
	}
	return all, nil
}

// recopyDirty copies the dirty keys from the source again.
func (m *migration) recopyDirty(s *stream) error {
	all, err := s.target.dirtyKeys(s.state)
	names := map[int][]string{}
	for _, entry := range all {
		db, name := parseDirtyEntry(entry)
		names[db] = append(names[db], name)
	}
	if err != nil {
		return err
	}
	if m.source == nil && len(all) > 0 {
		m.report.problem("%d keys are incorrect: they were modified by commands that cannot be replayed, and a "+
			"file source cannot supply their final values", len(all))
		return nil
	}
	if len(names) == 0 {
		return nil
	}
	c, err := m.newCopier(s.state, true)
	if err != nil {
		return err
	}
	defer c.close()
	for db, all := range names {
		m.report.logf("copying %d keys of database %d again: they were modified by commands that cannot be replayed",
			len(all), db)
		err = errors.Join(err, c.copyLinked(m.source, db, all))
	}
	return errors.Join(err, c.finish())
}

// deleteState deletes the migration's state keys other than the global checkpoint, and then the given keys.
func (c *client) deleteState(n stateKeys, keys ...string) error {
	if c.isCluster() {
		names := make([]string, 0, 3*crc.Slots+1)
		for slot := range crc.Slots {
			names = append(names, n.slot(slot), n.dirtySet(slot, true), n.chunkMarker(slot, true))
		}
		return c.remove(0, append(names, keys...))
	}
	dbs, err := c.databases()
	for db := range dbs { // SWAPDB may have moved the state keys to any database
		if err := c.remove(db, append([]string{n.dirtySet(0, false), n.chunkMarker(0, false)}, keys...)); err != nil {
			return err
		}
	}
	return err
}
