package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
)

// Options say what to move, and how.
type Options struct {
	From, To *Site
	Scope    Scope

	Scan    bool // read with SCAN and DUMP instead of following as a replica
	Once    bool // end after the copy
	Flush   bool // the target may be emptied before a copy
	Replace bool // the target may have keys already
	DryRun  bool
	Verify  float64 // the part of the keys to compare in the end, 0 to 1
	Compare bool    // nothing but that

	CutoverLag int64         // cut over as soon as no more bytes are missing; -1: when asked to
	Pause      time.Duration // for how long the source's clients may not write from the cut-over on

	KeysPerSecond, BytesPerSecond int64         // 0: no limit
	Spool                         string        // the directory for what waits; "": the system's for temporary files
	Patience                      time.Duration // for how long a server may be away

	Cutover <-chan struct{} // a value asks to cut over
	Out     io.Writer       // for what is to be told
}

const copyWorkers = 3

// migration is a run of the tool.
type migration struct {
	*Options
	report  *report
	from    *client // nil: files
	owner   string
	streams []*stream
	keys    int64  // that the source had at the beginning
	empty   bool   // the target had none
	pause   *pause // nil: the source takes writes
}

// stream is what moves the data of one master.
type stream struct {
	shard
	notes  notes
	to     *client // of the follower
	link   *link
	place  place
	copied chan struct{} // closed when changes are followed
}

// ErrProblems says that the target is not, or would not be, as the source. Each problem was told.
var ErrProblems = errors.New("not all is as in the source")

// Run moves the data.
func Run(o *Options) error {
	m := &migration{Options: o, report: &report{out: o.Out}, owner: newToken()}
	if o.From.Path != "" {
		return m.result(m.files())
	}
	var err error
	if m.from, err = newClient(o.From, "", o.Patience, m.report.say); err != nil {
		return fmt.Errorf("the source: %w", err)
	}
	defer m.from.close()
	if err := m.count(); err != nil {
		return err
	}
	switch {
	case o.DryRun:
		return m.dryRun()
	case o.Compare:
		return m.result(m.compare())
	case o.Scan:
		return m.result(m.scan())
	}
	for attempt := 1; ; attempt++ {
		began := time.Now()
		err := m.follow()
		if time.Since(began) > o.Patience {
			attempt = 1 // it had been going well
		}
		again := errors.Is(err, errSnapshot) || errors.Is(err, errRestarted) || errors.Is(err, errHistory) && o.Flush
		if !again || attempt == attemptsMax {
			return m.result(err)
		}
		m.report.say("%v", err)
		time.Sleep(time.Second)
	}
}

// attemptsMax is how often in a row a migration begins again, or goes on, by itself.
const attemptsMax = 10

// result is ErrProblems if all went well but for some keys.
func (m *migration) result(err error) error {
	if n := m.report.troubles(); err == nil && n > 0 {
		return fmt.Errorf("%w: %d problems, told above", ErrProblems, n)
	}
	return err
}

// count learns how many keys there are to move.
func (m *migration) count() error {
	dbs, err := m.from.databases()
	if err != nil {
		return err
	}
	for db, has := range dbs {
		if _, ok := m.Scope.db(db); ok {
			m.keys += has.keys
		}
	}
	return nil
}

// follow copies what the source has, and then follows its changes.
func (m *migration) follow() error {
	shards, err := m.From.shards()
	if err != nil {
		return err
	}
	m.streams = nil
	defer m.dropPause()
	defer func() {
		for _, s := range m.streams {
			s.close()
		}
	}()
	for _, sh := range shards {
		s := &stream{shard: sh, notes: notesOf(sh, m.Scope), copied: make(chan struct{})}
		m.streams = append(m.streams, s)
		if s.to, err = newClient(m.To, string(s.notes), m.Patience, m.report.say); err != nil {
			return fmt.Errorf("the target: %w", err)
		}
	}
	resumed, err := m.resume()
	if err == nil && !resumed {
		err = m.begin(true)
	}
	if err != nil {
		return err
	}
	ends := make(chan error, len(m.streams))
	for _, s := range m.streams {
		go func() { ends <- m.run(s) }()
	}
	done := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() { m.watch(done) })
	for range m.streams {
		if e := <-ends; e != nil && err == nil {
			err = e
			for _, s := range m.streams { // the others are of no use alone
				s.link.close()
			}
		}
	}
	close(done)
	watching.Wait()
	if err != nil {
		return err
	}
	return m.finish()
}

func (s *stream) close() {
	if s.link != nil {
		s.link.close()
		s.link.spool.close()
	}
	if s.to != nil {
		s.to.close()
	}
}

// resume goes on with an earlier migration, if the target has one that the source can continue.
func (m *migration) resume() (ok bool, err error) {
	ok = true
	for _, s := range m.streams {
		v, err := s.to.run(0, s.notes.place(), "GET", s.notes.place())
		if err != nil {
			return false, err
		}
		known := false
		s.place, known = readPlace(v.Str)
		s.place.Owner = m.owner
		if known {
			if _, err := s.to.run(0, s.notes.place(), "SET", s.notes.place(), s.place.String()); err != nil {
				return false, err
			}
		}
		ok = ok && known && s.place.Copied
	}
	for _, s := range m.streams {
		if !ok {
			return false, nil
		}
		s.link = m.newLink(s)
		s.link.id, s.link.received = s.place.ID, s.place.Offset
		if ok, err = s.link.open(); err != nil {
			return false, err
		}
	}
	if ok {
		m.report.say("goes on with the changes since the last run")
	}
	return ok, nil
}

func (m *migration) newLink(s *stream) *link {
	if s.link != nil {
		s.link.close()
		s.link.spool.close()
	}
	return &link{shard: s.shard, spool: newSpool(m.Spool), limit: &limiter{perSecond: m.BytesPerSecond}, patience: m.Patience, say: m.report.say}
}

// begin asks the source for a copy, if it is a server, and prepares the target, which is not touched before that is
// known to work.
func (m *migration) begin(live bool) error {
	to := m.streams[0].to
	full, err := m.check(to)
	if err != nil {
		return err
	}
	for _, s := range m.streams {
		if !live {
			continue
		}
		s.link = m.newLink(s)
		if _, err := s.link.open(); err != nil {
			return err
		}
	}
	for _, db := range full {
		if err := to.everywhere(db, "FLUSHDB"); err != nil {
			return fmt.Errorf("FLUSHDB: %w", err)
		}
	}
	evicted, err := to.evicted()
	if err != nil {
		return err
	}
	for _, s := range m.streams {
		s.place = place{Owner: m.owner, Copy: newToken(), ID: "-", Empty: m.empty, Evicted: evicted}
		if _, err := s.to.run(0, s.notes.place(), "SET", s.notes.place(), s.place.String()); err != nil {
			return err
		}
	}
	return nil
}

func (m *migration) newFollower(s *stream) *follower {
	return &follower{to: s.to, shard: s.shard, scope: &m.Scope, notes: s.notes, report: m.report, link: s.link,
		place: s.place, db: s.place.DB, saved: s.place.Offset, lanes: map[int]*lane{}, dbs: map[int]bool{}, stamps: map[string]string{}, stale: map[string]bool{}}
}

// run moves the data of one master, to the end of its link.
func (m *migration) run(s *stream) error {
	var changes io.Reader = s.link.spool
	if !s.place.Copied {
		in := rdb.NewReader(s.link.spool, rdb.ReadOptions{})
		if err := m.copy(s, in); err != nil {
			return err
		}
		if err := s.stillThere(); err != nil {
			return err
		}
		s.place.Copied, s.place.Held = true, !m.Once
		s.place.ID, s.place.Offset = s.link.position()
		changes = in.Rest()
	}
	f := m.newFollower(s)
	s.to.owned = f.owned
	if err := f.savePlace(); err != nil {
		return err
	}
	close(s.copied)
	if m.Once {
		s.link.close()
		return nil
	}
	if err := f.recall(); err != nil {
		return err
	}
	s.link.spool.idle = f.flush
	err := f.run(aof.NewReader(changes, s.place.Offset))
	if err == io.EOF {
		return nil
	}
	return err
}

// stillThere makes sure that the target still has what was copied, and that no other process copies to it.
func (s *stream) stillThere() error {
	v, err := s.to.run(0, s.notes.place(), "GET", s.notes.place())
	if err != nil {
		return err
	}
	switch p, ok := readPlace(v.Str); {
	case !ok:
		return cmp.Or(s.complete(), errRestarted)
	case p.Owner != s.place.Owner:
		return errTaken
	}
	return nil
}

// copy copies a snapshot.
func (m *migration) copy(s *stream, in *rdb.Reader) error {
	c, err := m.newCopier(s.notes, !m.Once)
	if err != nil {
		return err
	}
	defer c.close()
	err = c.snapshot(in)
	return errors.Join(err, c.end())
}

// newCopier starts a copier to the target.
func (m *migration) newCopier(n notes, hold bool) (*copier, error) {
	c := &copier{notes: n, scope: &m.Scope, report: m.report, limit: &limiter{perSecond: m.KeysPerSecond}, read: &limiter{perSecond: m.BytesPerSecond}, hold: hold}
	for i := range 1 + copyWorkers {
		to, err := newClient(m.To, fmt.Sprintf("%s/%d", n, i), m.Patience, m.report.say)
		if err != nil {
			c.close()
			return nil, fmt.Errorf("the target: %w", err)
		}
		to.strict = true
		c.to = append(c.to, to)
	}
	c.start()
	return c, nil
}
