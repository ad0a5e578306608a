package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/fifo"
)

// Options configures a migration.
type Options struct {
	From, To *Endpoint
	Scope    Scope

	Scan    bool // read with SCAN and DUMP instead of replication
	Once    bool // exit after the initial copy
	Flush   bool // the target may be emptied before a copy
	Replace bool // the target may already have keys
	DryRun  bool
	Verify  float64 // fraction of the keys to compare at the end, from 0 to 1
	Compare bool    // only compare; do not migrate

	MissingKeys bool // copy only those keys of an RDB file that the target lacks

	CutoverLag int64         // cut over when the lag is at most this many bytes; -1 to wait for the Cutover channel
	Pause      time.Duration // the time that applications get to switch; see disconnectClients and pause
	// CloseSource makes the cutover close the source to writes. If it is nil, planClosing decides.
	CloseSource *bool
	Reopen      bool // only undo that
	Users       bool // copy the ACL users

	KeysPerSecond, BytesPerSecond int64         // 0 means no limit
	Spool                         string        // directory for the spool; "" for the system's temporary directory
	RetryTimeout                  time.Duration // how long to wait for an unavailable server

	Cutover <-chan struct{} // a value on this channel requests the cutover
	Out     io.Writer       // receives progress and problem reports

	// These are shared with the handler of signals.
	hold           hold
	sourceIsClosed atomic.Bool
	awaitsClients  atomic.Bool   // the target is complete, and only disconnectClients is left
	interrupted    chan struct{} // closed to end that
}

// explain adds to an error what the tool leaves set in the target and in the source.
func (o *Options) explain(err error) error {
	if err = o.hold.explain(err); o.sourceIsClosed.Load() {
		return fmt.Errorf("%w. The source is closed to writes; %s", err, o.reopenAdvice())
	}
	return err
}

const copyWorkers = 3

// migration is the state of one run of the tool.
type migration struct {
	*Options
	report         *report
	source         *client // nil if the source is a file
	owner          string
	streams        []*stream
	sourceKeys     int64        // number of keys in the source at the start
	sourceFeatures capabilities // of the source at the start
	targetWasEmpty bool         // the target was empty at the start
	targetReleased bool         // applications may be using the target; see releaseTarget
	pause          *pause       // nil unless writes on the source are paused
	closesSource   bool         // the cutover closes the source to writes
	fence          *fence       // nil unless it has
	overdue        overdueKeys  // nil unless the source is a file

	cutoverRequested bool
	targetWaits      waits
	stallWatch       *stallWatch // nil unless a cutover has stopped the writes, and has not released the target
	stalls           int         // cutovers that it has ended

	search          *searchCopier
	copiedLibraries libraries // the source's libraries in the last pass of --scan

	// See copier.
	keepsKeys, stagesKeys bool

	usedDBs map[int]bool // the databases of the target that had keys when a Load began
}

// stream holds the state for migrating the data of one source master.
type stream struct {
	shard
	state      stateKeys
	target     *client // client of the target, used to replay changes
	link       *replLink
	checkpoint checkpoint
	copied     chan struct{} // closed when the initial copy is complete
}

// ErrProblems means that the target differs from the source or, in a dry run, would differ. Each problem has been
// reported.
var ErrProblems = errors.New("the target does not match the source")

// Run performs the migration that o describes.
func Run(o *Options) error {
	m := &migration{Options: o, report: &report{out: o.Out}, owner: newToken()}
	m.search = &searchCopier{scope: &o.Scope, report: m.report, copied: newDefinitions()}
	o.hold.report = m.report
	err := m.perform()
	if err != nil && !errors.Is(err, ErrProblems) && !o.Reopen {
		return m.explainFailure(err)
	}
	return err
}

func (m *migration) perform() error {
	o := m.Options
	if o.From.Path == "" {
		var err error
		if m.source, err = newClient(o.From, "", o.RetryTimeout, m.report.logf); err != nil {
			return fmt.Errorf("source: %w", err)
		}
		defer m.source.close()
		if o.Reopen {
			return m.reopenSource()
		}
		if err := m.countKeys(); err != nil {
			return err
		}
		m.sourceFeatures = m.source.capabilities
	}
	if o.Compare && !o.DryRun {
		return m.result(m.compare())
	}
	if err := m.preflight(); err != nil {
		return err
	}
	switch {
	case o.MissingKeys:
		return m.result(m.copyMissingKeys())
	case o.DryRun:
		return m.result(m.dryRun())
	case o.From.Path != "":
		return m.result(m.migrateFiles())
	case o.Scan:
		return m.result(m.scan())
	}
	// A source that lists its definitions is asked for them again at the cutover. In a cluster, they can change in ways
	// that the stream of one master does not show as commands.
	if _, err := m.source.run(0, "", "_FT.CATALOG", "DEFINITIONS"); err == nil {
		m.search.provisional = true
	}
	for attempt := 1; ; attempt++ {
		began := time.Now()
		err := m.follow()
		if time.Since(began) > o.RetryTimeout {
			attempt = 1 // the attempt ran for a long time, so its failure does not count as consecutive
		}
		retry := errors.Is(err, errSnapshot) || errors.Is(err, errRestarted) || errors.Is(err, errStalled) ||
			(errors.Is(err, errCannotResume) && o.Flush)
		if !retry || m.targetReleased || attempt == maxAttempts {
			return m.result(err)
		}
		m.report.logf("%v", err)
		time.Sleep(time.Second)
	}
}

// maxAttempts limits how many consecutive times a migration restarts or resumes automatically.
const maxAttempts = 10

// result returns err, or ErrProblems if err is nil and problems were reported.
func (m *migration) result(err error) error {
	if n := m.report.problemCount(); err == nil && n > 0 {
		return fmt.Errorf("%w: %d problems, listed above", ErrProblems, n)
	}
	return err
}

// countKeys counts the source's keys in the selected databases.
func (m *migration) countKeys() error {
	dbs, err := m.source.databases()
	if err != nil {
		return err
	}
	for db, size := range dbs {
		if _, ok := m.Scope.db(db); ok {
			m.sourceKeys += size.keys
		}
	}
	return nil
}

// follow copies the source's data and then replays its changes until the cutover.
func (m *migration) follow() error {
	shards, err := m.From.shards()
	if err != nil {
		return err
	}
	m.streams = nil
	defer m.abortCutover()
	defer func() {
		for _, s := range m.streams {
			s.close()
		}
	}()
	for _, sh := range shards {
		s := &stream{shard: sh, state: stateKeysFor(sh, m.Scope), copied: make(chan struct{})}
		m.streams = append(m.streams, s)
		if s.target, err = m.connectTarget(string(s.state)); err != nil {
			return err
		}
	}
	resumed, err := m.resume()
	if err == nil && !resumed {
		err = m.begin(true, !m.Once)
	}
	if err != nil {
		return err
	}
	ends := make(chan error, len(m.streams))
	for _, s := range m.streams {
		go func() { ends <- m.run(s) }()
	}
	done := make(chan struct{})
	var monitoring sync.WaitGroup
	monitoring.Go(func() { m.monitor(done) })
	for range m.streams {
		if e := <-ends; e != nil && err == nil {
			err = e
			for _, s := range m.streams { // one failed stream stops all streams
				s.link.close()
			}
		}
	}
	close(done)
	monitoring.Wait()
	if err != nil {
		return err
	}
	return m.finish()
}

func (s *stream) close() {
	if s.link != nil {
		s.link.close()
		s.link.spool.Close()
	}
	if s.target != nil {
		s.target.close()
	}
}

// resume continues an earlier migration if the target has a checkpoint that the source can resume from.
func (m *migration) resume() (ok bool, err error) {
	ok = true
	for _, s := range m.streams {
		p, known, err := s.loadCheckpoint()
		if err != nil {
			return false, err
		}
		s.checkpoint = p
		s.checkpoint.Owner = m.owner
		if known {
			if _, err := s.target.run(0, s.state.checkpoint(), "SET", s.state.checkpoint(),
				s.checkpoint.String()); err != nil {
				return false, err
			}
		}
		ok = ok && known && s.checkpoint.Copied
		m.targetReleased = m.targetReleased || s.checkpoint.Released
	}
	if m.targetReleased {
		return false, m.resumeCleanup()
	}
	for _, s := range m.streams {
		if err := s.target.checkImport(&s.checkpoint, ok); err != nil {
			return false, err
		}
	}
	for _, s := range m.streams {
		if !ok {
			return false, nil
		}
		s.link = m.newLink(s)
		s.link.id, s.link.received = s.checkpoint.ID, s.checkpoint.Offset
		if ok, err = s.link.open(); err != nil {
			return false, err
		}
	}
	if !ok {
		return false, nil
	}
	m.report.logf("resuming from the last checkpoint")
	m.inheritProblems()
	if m.streams[0].checkpoint.Importing {
		m.joinImport()
		return true, nil
	}
	return true, m.takeHold(!m.Once)
}

// inheritProblems counts the problems of earlier runs, so that the exit code of the last run covers the whole
// migration.
func (m *migration) inheritProblems() {
	for _, s := range m.streams {
		if n := s.checkpoint.Problems; n > m.report.problemCount() {
			m.report.resetProblems(n)
			m.report.logf("earlier runs have reported %d problems; --compare 100 lists the differences", n)
		}
	}
}

func (m *migration) newLink(s *stream) *replLink {
	if s.link != nil {
		s.link.close()
		s.link.spool.Close()
	}
	return &replLink{shard: s.shard, spool: fifo.New(m.Spool, spoolFileSize),
		limit:        &limiter{perSecond: m.BytesPerSecond},
		retryTimeout: m.RetryTimeout, logf: m.report.logf}
}

// begin starts a new copy. If replicate is set, it requests a snapshot from each source master before it empties the
// target, so that the target keeps its keys if the source refuses replication. replays is true if commands follow the
// keys.
func (m *migration) begin(replicate, replays bool) error {
	to := m.streams[0].target
	toFlush, err := m.checkTarget(to)
	if err != nil {
		return err
	}
	for _, s := range m.streams {
		if !replicate {
			continue
		}
		s.link = m.newLink(s)
		if _, err := s.link.open(); err != nil {
			return err
		}
	}
	m.report.resetProblems(0)
	if err := m.takeHold(replays); err != nil {
		return err
	}
	if len(toFlush) > 0 {
		m.report.logf("emptying the target")
	}
	for _, db := range toFlush {
		if err := to.broadcast(db, "FLUSHDB"); err != nil {
			return fmt.Errorf("FLUSHDB: %w", err)
		}
	}
	evicted, err := to.evicted()
	if err != nil {
		return err
	}
	historyToken := to.historyToken()
	for _, s := range m.streams {
		s.checkpoint = checkpoint{
			Owner: m.owner, Copy: newToken(), ID: "-", Empty: m.targetWasEmpty, Target: historyToken, Evicted: evicted,
			Importing: m.hold.imports(),
		}
		if _, err := s.target.run(0, s.state.checkpoint(), "SET", s.state.checkpoint(),
			s.checkpoint.String()); err != nil {
			return err
		}
	}
	return nil
}

func (m *migration) newFollower(s *stream) *follower {
	from := m.sourceFeatures
	return &follower{target: s.target, shard: s.shard, scope: &m.Scope, state: s.state, report: m.report, link: s.link,
		checkpoint: s.checkpoint, db: s.checkpoint.DB, saved: s.checkpoint.Offset, cmdEnd: s.checkpoint.Offset,
		queues: map[int]*slotQueue{}, dbs: map[int]bool{}, acked: map[string]string{}, dirty: map[string]bool{},
		search: m.searchCopierOf(s), sharesTarget: m.Replace, overdue: m.overdue,
		pathsDiffer:    m.source != nil && (from.deepPaths == "" || from.deepPaths != s.target.deepPaths),
		sketchesDiffer: m.source != nil && from.redis812 != s.target.redis812}
}

// searchCopierOf returns the searchCopier for the first stream, and nil for the others, which have the same
// definitions.
func (m *migration) searchCopierOf(s *stream) *searchCopier {
	if len(m.streams) == 0 || s != m.streams[0] {
		return nil
	}
	return m.search
}

// run migrates the data of one source master until the replication link is closed.
func (m *migration) run(s *stream) error {
	var changes io.Reader = s.link.spool
	if !s.checkpoint.Copied {
		in := rdb.NewReader(s.link.spool, copyOptions)
		if err := m.copy(s, in); err != nil {
			return err
		}
		if err := s.verifyCopy(); err != nil {
			return err
		}
		s.checkpoint.Copied = true
		s.checkpoint.ID, s.checkpoint.Offset = s.link.position()
		changes = in.Rest()
	}
	f := m.newFollower(s)
	defer f.close()
	s.target.verify = f.verifyTarget
	if err := f.saveCheckpoint(); err != nil {
		return err
	}
	close(s.copied)
	if m.Once {
		s.link.close()
		return nil
	}
	if err := f.loadState(); err != nil {
		return err
	}
	s.link.spool.OnIdle = f.flush
	err := f.run(aof.NewReader(changes, s.checkpoint.Offset))
	if err == io.EOF {
		return nil
	}
	return err
}

// verifyCopy checks that the target has not lost the copied data and that no other process has taken over.
func (s *stream) verifyCopy() error {
	v, err := s.target.run(0, s.state.checkpoint(), "GET", s.state.checkpoint())
	if err != nil {
		return err
	}
	switch p, ok := parseCheckpoint(v.Str); {
	case !ok:
		return cmp.Or(s.checkEvictions(), errRestarted)
	case p.Owner != s.checkpoint.Owner:
		return errTakenOver
	}
	return nil
}

// copy writes the contents of an RDB snapshot to the target.
func (m *migration) copy(s *stream, in *rdb.Reader) error {
	c, err := m.newCopier(s.state, m.Replace)
	if err != nil {
		return err
	}
	defer c.close()
	c.search, c.shard = m.searchCopierOf(s), s.shard
	c.mayImport = s.target.vermilion && !s.checkpoint.Importing && !m.hold.targetIsInUse()
	err = c.copySnapshot(in)
	return errors.Join(err, c.finish())
}

// newCopier starts a copier to the target.
func (m *migration) newCopier(n stateKeys, overwrites bool) (*copier, error) {
	c := &copier{state: n, scope: &m.Scope, report: m.report, limit: &limiter{perSecond: m.KeysPerSecond},
		readLimit: &limiter{perSecond: m.BytesPerSecond}, overwrites: overwrites,
		keepsKeys: m.keepsKeys, stagesKeys: m.stagesKeys, onlyKeys: m.MissingKeys, usedDBs: m.usedDBs,
		overdue: m.overdue}
	for i := range 1 + copyWorkers {
		to, err := m.connectTarget(fmt.Sprintf("%s/%d", n, i))
		if err != nil {
			c.close()
			return nil, err
		}
		to.failOnRestart = true
		c.clients = append(c.clients, to)
	}
	c.start()
	return c, nil
}
