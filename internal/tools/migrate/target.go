package migrate

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/crc"
)

// check makes sure that a copy can begin: the target has the databases, and no keys in them but with the user's
// consent. It returns the databases that are to be emptied.
func (m *migration) check(to *client) (full []int, err error) {
	if err := m.fits(to); err != nil {
		return nil, err
	}
	taken, err := m.taken(to)
	if err != nil {
		return nil, err
	}
	// An earlier copy was interrupted, or was followed up to a point from which the source can't continue.
	half, lost := false, false
	for _, s := range m.streams {
		half = half || s.place.Copy != "" && !s.place.Copied && s.place.Empty
		lost = lost || s.place.Copied
	}
	m.empty = len(taken) == 0 || half || m.Flush
	switch {
	case len(taken) == 0 || m.Replace && !m.Flush:
		return nil, nil
	case half && !lost:
		m.report.say("an earlier copy was interrupted: the target is emptied, and the copy begins again")
	case m.Flush:
		m.report.say("the target is emptied")
	case lost:
		return nil, errHistory
	default:
		return nil, fmt.Errorf("the target has keys in database %d: --flush removes them, --replace keeps those that the source does not have", taken[0])
	}
	return taken, nil
}

// fits makes sure that the target has the databases that the source uses.
func (m *migration) fits(to *client) error {
	if m.from == nil {
		return nil
	}
	dbs, err := m.from.databases()
	for from := range dbs {
		db, ok := m.Scope.db(from)
		if !ok {
			continue
		}
		if _, err := to.run(db, "", "PING"); err != nil {
			return fmt.Errorf("database %d of the source has no place in the target: %w. Choose others with --db", from, err)
		}
	}
	return err
}

// taken returns the databases of the target that are to get keys and have some, beside what migrations note.
func (m *migration) taken(to *client) (taken []int, err error) {
	dbs, err := to.databases()
	for db := range dbs {
		if _, ok := m.Scope.source(db); !ok {
			continue
		}
		err := to.scan(db, "", func(keys []string) error {
			if slices.ContainsFunc(keys, func(key string) bool { return !strings.HasPrefix(key, notesPrefix) }) {
				return errFound
			}
			return nil
		})
		if errors.Is(err, errFound) {
			taken = append(taken, db)
		} else if err != nil {
			return nil, err
		}
	}
	slices.Sort(taken)
	return taken, err
}

// errFound ends a search.
var errFound = errors.New("found")

// finish completes the target after the last change, so that applications can use it, gives keys their right times,
// compares, and removes the notes.
func (m *migration) finish() error {
	held := false
	for _, s := range m.streams {
		held = held || s.place.Held
		if err := m.copyAgain(s); err != nil {
			return err
		}
	}
	var lost errEvicted
	if err := m.streams[0].complete(); errors.As(err, &lost) {
		m.report.problem("%v", lost)
	} else if err != nil {
		return err
	}
	m.report.say("the target is complete: %d keys copied, %d changes followed", m.report.keys.Load(), m.report.changes.Load())
	if held {
		if err := m.settle(m.streams[0].to); err != nil {
			return err
		}
	}
	if m.Verify > 0 {
		if err := m.compare(); err != nil {
			return err
		}
	}
	for _, s := range m.streams {
		if err := s.to.forgetNotes(s.notes); err != nil {
			return err
		}
	}
	return m.turnOver()
}

// errEvicted is how many keys the target has removed to stay below its maxmemory.
type errEvicted int64

func (e errEvicted) Error() string {
	return fmt.Sprintf("the target has evicted %d keys to stay below its maxmemory: they are missing", int64(e))
}

// complete returns errEvicted if the target has evicted keys since the copy began.
func (s *stream) complete() error {
	evicted, err := s.to.evicted()
	if n := evicted - s.place.Evicted; err == nil && n > 0 {
		return errEvicted(n)
	}
	return err
}

// evicted is how many keys the servers have removed to stay below maxmemory, since they were started.
func (c *client) evicted() (n int64, err error) {
	for _, host := range c.masters() {
		info, err := c.info(host, "stats")
		if err != nil {
			return 0, err
		}
		keys, _ := strconv.ParseInt(info["evicted_keys"], 10, 64) // no such field: 0
		n += keys
	}
	return n, nil
}

// settle gives the keys of all databases the times that they should have.
func (m *migration) settle(to *client) error {
	dbs, err := to.databases()
	for db, has := range dbs {
		if _, ok := m.Scope.source(db); ok && has.expires > 0 {
			if err := to.settle(db); err != nil {
				return err
			}
		}
	}
	return err
}

// again returns the notes about keys to be copied again.
func (c *client) again(n notes) (all []string, err error) {
	slots := 1
	if c.cluster() {
		slots = crc.Slots
	}
	units := make([]*unit, slots)
	for slot := range units {
		name := n.again(slot, c.cluster())
		units[slot] = c.command(name, "SMEMBERS", name)
	}
	if err := c.do(0, units...); err != nil {
		return nil, err
	}
	for _, u := range units {
		for _, e := range u.replies[0].Elems {
			all = append(all, e.Str)
		}
	}
	return all, nil
}

// copyAgain copies the keys that could not be followed.
func (m *migration) copyAgain(s *stream) error {
	all, err := s.to.again(s.notes)
	names := map[int][]string{}
	for _, note := range all {
		number, name, _ := strings.Cut(note, " ")
		db, _ := strconv.Atoi(number) // as againNote wrote it
		names[db] = append(names[db], name)
	}
	if err != nil {
		return err
	}
	if m.from == nil && len(all) > 0 {
		m.report.problem("%d keys are wrong: they were changed by commands that cannot be followed, and files have nothing to copy again", len(all))
		return nil
	}
	if len(names) == 0 {
		return nil
	}
	c, err := m.newCopier(s.notes, false)
	if err != nil {
		return err
	}
	defer c.close()
	for db, all := range names {
		m.report.say("%d keys of database %d were changed by commands that cannot be followed: they are copied again", len(all), db)
		for some := range slices.Chunk(all, 100) {
			err = errors.Join(err, c.keys(m.from, db, some))
		}
	}
	return errors.Join(err, c.end())
}

// forgetNotes removes what a migration has noted in the target.
func (c *client) forgetNotes(n notes) error {
	if c.cluster() {
		names := make([]string, 0, 3*crc.Slots+1)
		for slot := range crc.Slots {
			names = append(names, n.slot(slot), n.again(slot, true), n.part(slot, true))
		}
		return c.remove(0, append(names, n.place()))
	}
	dbs, err := c.databases()
	for db := range dbs { // SWAPDB may have moved them
		if err := c.remove(db, []string{n.again(0, false), n.part(0, false), n.place()}); err != nil {
			return err
		}
	}
	return err
}
