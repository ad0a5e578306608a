package migrate

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// scan migrates with SCAN and DUMP, for sources that do not allow replication. INFO shows whether any key has changed,
// but not which one. Full passes are therefore repeated until a pass completes without writes on the source; the target
// is then identical to the source.
func (m *migration) scan() error {
	sh := shard{endpoint: m.From}
	s := &stream{shard: sh, state: stateKeysFor(sh, m.Scope)}
	m.streams = []*stream{s}
	var err error
	if s.target, err = m.connectTarget(string(s.state)); err != nil {
		return err
	}
	defer s.close()
	defer m.abortCutover()
	p, err := m.earlierCheckpoint(s)
	if err != nil {
		return err
	}
	isEmpty := false
	if m.ownsTarget(s.target, p) {
		// an earlier run began with an empty target, so the next pass can overwrite or delete every key there
		s.checkpoint, m.targetWasEmpty = p, true
		err = m.takeHold(false)
	} else {
		err = m.begin(false, false)
		isEmpty = m.targetWasEmpty
	}
	if err != nil {
		return err
	}
	if err := m.repeatPasses(s, isEmpty); err != nil {
		return err
	}
	return m.finish()
}

// repeatPasses copies the source until a pass at or after the cutover has seen no writes. If the source does not show
// writes, that is the pass that the cutover starts. isEmpty is true if the target has no keys yet.
func (m *migration) repeatPasses(s *stream, isEmpty bool) error {
	last, err := m.sourceFingerprint() // at the start of the last pass
	if err == nil {
		err = m.scanPass(s, isEmpty)
	}
	for requested := m.Once; err == nil; {
		if !requested {
			if requested, err = m.awaitCutover(); err != nil {
				return err
			}
		}
		var now string
		now, err = m.sourceFingerprint()
		switch {
		case err != nil:
			return err
		case now == "" && requested && !m.Once:
			return m.scanPass(s, false)
		case now == last && requested:
			return nil
		case now == last:
			continue
		case m.Once:
			m.report.problem("the source was modified during the copy: some changes may be missing")
			return nil
		case requested:
			m.report.logf("the source was modified: starting another pass. The migration ends after a pass " +
				"without writes")
		}
		last, err = now, m.scanPass(s, false)
	}
	return err
}

// awaitCutover waits briefly before the next pass and reports whether it is time for the cutover (the switch to the
// target). If so, it also stops the writes on the source.
func (m *migration) awaitCutover() (requested bool, err error) {
	select {
	case <-m.Cutover:
	case <-time.After(time.Second):
		if m.CutoverLag < 0 {
			return false, nil
		}
	}
	return true, m.stopWrites()
}

// sourceFingerprint returns a string that changes with every write to the source. Expiration and eviction do not count
// as writes. It returns "" if INFO lacks the section on persistence, as on some hosted services.
func (m *migration) sourceFingerprint() (string, error) {
	var all strings.Builder
	for _, host := range m.source.masters() {
		info, err := m.source.info(host)
		if err != nil {
			return "", err
		}
		changes, known := info["rdb_changes_since_last_save"]
		if !known {
			return "", nil
		}
		fmt.Fprintln(&all, host, info["run_id"], changes, info["rdb_last_save_time"], info["rdb_saves"])
	}
	return all.String(), nil
}

// scanPass copies all keys, and deletes the target's keys that no longer exist in the source. isEmpty is true if
// the target has no keys.
func (m *migration) scanPass(s *stream, isEmpty bool) error {
	began, before := time.Now(), m.report.keys.Load()
	m.report.resetProblems(0) // the pass finds those that remain
	if err := m.copyDefinitions(s.target, false); err != nil {
		return err
	}
	if m.source.marksData {
		if err := s.target.enableCompression(m.report); err != nil {
			return err
		}
	}
	c, err := m.newCopier(s.state, !isEmpty)
	if err != nil {
		return err
	}
	defer c.close()
	dbs, err := m.source.databases()
	for db := range dbs {
		if _, ok := m.Scope.db(db); !ok {
			continue
		}
		err = errors.Join(err, m.source.scan(db, m.Scope.Match, func(keys []string) error {
			m.report.showProgress("copying", "keys", m.report.keys.Load()-before, m.sourceKeys)
			if err := m.refuseExpiryStreams(keys); err != nil { // one that is newer than the preflight
				return err
			}
			_, err := c.copyKeys(m.source, db, keys)
			return err
		}))
	}
	err = errors.Join(err, m.copyLibraries(c), c.finish())
	if err == nil && m.targetWasEmpty && !isEmpty {
		err = m.prune(s.target)
	}
	m.report.endPhase()
	if err == nil {
		m.report.logf("a pass over %d keys took %v", m.report.keys.Load()-before,
			time.Since(began).Round(time.Millisecond))
	}
	return err
}

// prune removes keys from the target that the source does not have.
func (m *migration) prune(to *client) error {
	return m.eachMissing(to, func(db, _ int, keys []string) error { return to.remove(db, keys) })
}

// eachMissing calls fn with batches of keys that exist only in the target. db is the target database, and srcDB is the
// corresponding source database.
func (m *migration) eachMissing(to *client, fn func(db, srcDB int, keys []string) error) error {
	dbs, err := to.databases()
	for db := range dbs {
		srcDB, ok := m.Scope.source(db)
		if !ok {
			continue
		}
		err = errors.Join(err, to.scan(db, m.Scope.Match, func(keys []string) error {
			missing, err := m.missing(srcDB, keys)
			if err != nil {
				return err
			}
			return fn(db, srcDB, missing)
		}))
	}
	return err
}

// missing returns the keys in the list that do not exist in source database db.
func (m *migration) missing(db int, keys []string) (missing []string, err error) {
	var names []string
	var reqs []*request
	for _, key := range keys {
		if m.Scope.includes([]byte(key)) {
			names = append(names, key)
			reqs = append(reqs, m.source.command(key, "EXISTS", key))
		}
	}
	if len(reqs) == 0 {
		return nil, nil
	}
	err = m.source.do(db, reqs...)
	for i, req := range reqs {
		if err == nil && req.replies[0].Int == 0 && !req.replies[0].IsError() {
			missing = append(missing, names[i])
		}
	}
	return missing, err
}
