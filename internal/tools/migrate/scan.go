package migrate

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// scan copies with SCAN and DUMP, for sources that serve no replicas. The source does not tell which keys have changed,
// but whether any has. So it passes over all keys until nothing was written during a whole pass: then the target is as
// the source.
func (m *migration) scan() error {
	sh := shard{site: m.From}
	s := &stream{shard: sh, notes: notesOf(sh, m.Scope)}
	m.streams = []*stream{s}
	var err error
	if s.to, err = newClient(m.To, string(s.notes), m.Patience, m.report.say); err != nil {
		return fmt.Errorf("the target: %w", err)
	}
	defer s.close()
	defer m.dropPause()
	v, err := s.to.run(0, s.notes.place(), "GET", s.notes.place())
	if err != nil {
		return err
	}
	if p, known := readPlace(v.Str); known && p.Empty {
		s.place, m.empty = p, true // a pass corrects what an earlier run has left
	} else if err := m.begin(false); err != nil {
		return err
	}
	has := "" // the state of the source when the last pass began
	for asked := m.Once; ; {
		now, err := m.state()
		if err != nil {
			return err
		}
		written := has != "" && now != has
		switch {
		case written && m.Once:
			m.report.problem("applications have written during the copy: what they have changed may be missing")
			return m.finish()
		case now == has && asked:
			return m.finish()
		case written && asked:
			m.report.say("the source was written to: another pass. The last is the one during which nobody writes")
		}
		if now != has {
			if err := m.pass(s); err != nil {
				return err
			}
			has = now
		}
		if !asked {
			if asked, err = m.awaitCutover(); err != nil {
				return err
			}
		}
	}
}

// awaitCutover waits a moment before the next pass. It says whether it is time to cut over, and then holds back writes
// if it is to.
func (m *migration) awaitCutover() (asked bool, err error) {
	select {
	case <-m.Cutover:
	case <-time.After(time.Second):
		if m.CutoverLag < 0 {
			return false, nil
		}
	}
	return true, m.pauseSource()
}

// state is a text that is another one after each change of the source's data, expired and evicted keys aside.
func (m *migration) state() (string, error) {
	var all strings.Builder
	for _, host := range m.from.masters() {
		info, err := m.from.info(host)
		if err != nil {
			return "", err
		}
		changes, known := info["rdb_changes_since_last_save"]
		if !known {
			return "", errors.New("the source does not tell whether it is written to: INFO has no rdb_changes_since_last_save")
		}
		fmt.Fprintln(&all, host, info["run_id"], changes, info["rdb_last_save_time"], info["rdb_saves"])
	}
	return all.String(), nil
}

// pass copies all keys, and removes from the target what the source no longer has.
func (m *migration) pass(s *stream) error {
	began, before := time.Now(), m.report.keys.Load()
	c, err := m.newCopier(s.notes, false)
	if err != nil {
		return err
	}
	defer c.close()
	dbs, err := m.from.databases()
	for db := range dbs {
		if _, ok := m.Scope.db(db); !ok {
			continue
		}
		err = errors.Join(err, m.from.scan(db, m.Scope.Match, func(keys []string) error {
			m.report.advance("copies", "keys", m.report.keys.Load()-before, m.keys)
			return c.keys(m.from, db, keys)
		}))
	}
	err = errors.Join(err, m.libraries(c), c.end())
	if err == nil && m.empty {
		err = m.prune(s.to)
	}
	m.report.next()
	if err == nil {
		m.report.say("a pass over %d keys took %v", m.report.keys.Load()-before, time.Since(began).Round(time.Millisecond))
	}
	return err
}

// libraries copies the source's libraries of functions.
func (m *migration) libraries(c *copier) error {
	v, err := m.from.run(0, "", "FUNCTION", "LIST", "WITHCODE")
	var refused replyError
	switch {
	case errors.As(err, &refused) && strings.Contains(string(refused), "unknown command"): // before Redis 7.0
		return nil
	case errors.As(err, &refused):
		m.report.problem("functions were not copied: FUNCTION LIST: %s", refused)
		return nil
	case err != nil:
		return err
	}
	for _, library := range v.Elems {
		for i := 0; i+1 < len(library.Elems); i += 2 {
			if library.Elems[i].Str == "library_code" {
				err = errors.Join(err, c.library(library.Elems[i+1].Str))
			}
		}
	}
	return err
}

// prune removes keys from the target that the source does not have.
func (m *migration) prune(to *client) error {
	return m.eachMissing(to, func(db, _ int, keys []string) error { return to.remove(db, keys) })
}

// eachMissing calls do with the keys of the target that the source does not have, some at a time: they are in database
// db, and would be in the source's database from.
func (m *migration) eachMissing(to *client, do func(db, from int, keys []string) error) error {
	dbs, err := to.databases()
	for db := range dbs {
		from, ok := m.Scope.source(db)
		if !ok {
			continue
		}
		err = errors.Join(err, to.scan(db, m.Scope.Match, func(keys []string) error {
			missing, err := m.missing(from, keys)
			if err != nil {
				return err
			}
			return do(db, from, missing)
		}))
	}
	return err
}

// missing returns the keys that a database of the source does not have.
func (m *migration) missing(db int, keys []string) (missing []string, err error) {
	var names []string
	var units []*unit
	for _, key := range keys {
		if m.Scope.wants([]byte(key)) {
			names = append(names, key)
			units = append(units, m.from.command(key, "EXISTS", key))
		}
	}
	if len(units) == 0 {
		return nil, nil
	}
	err = m.from.do(db, units...)
	for i, u := range units {
		if err == nil && u.replies[0].Int == 0 && !u.replies[0].IsError() {
			missing = append(missing, names[i])
		}
	}
	return missing, err
}
