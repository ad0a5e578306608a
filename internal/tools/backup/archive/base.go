package archive

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

const (
	// A log that outgrows its base causes a new one only after minLogSize stored bytes, and after minBaseAge.
	minLogSize = 64 << 20
	minBaseAge = 5 * time.Minute

	// maxSnapshotDelay is the longest pause between two snapshots that were not planned.
	maxSnapshotDelay = 30 * time.Minute

	// progressInterval is the time between two log lines about a base in transfer.
	progressInterval = 10 * time.Second
)

// pacer spaces out snapshots that failures cause, because each costs the server. The pause doubles while they recur.
type pacer struct {
	pause time.Duration
	until time.Time
}

// note records an attempt that began at one time and ended at another.
func (p *pacer) note(began, ended time.Time) {
	if began.Sub(p.until) > maxSnapshotDelay {
		p.pause = 0
	}
	p.pause = min(max(2*p.pause, ended.Sub(began), retryInterval), maxSnapshotDelay)
	p.until = ended.Add(p.pause)
}

func (s *shard) noteSnapshot(began time.Time) {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	s.snapshots.note(began, time.Now())
}

// snapshotDelay returns how long to wait before asking for a snapshot.
func (s *shard) snapshotDelay() time.Duration {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	delay := time.Until(s.snapshots.until)
	if delay > progressInterval {
		s.log.Warn("waiting before the next base, to spare the server", "delay", delay.Round(time.Second).String())
	}
	return delay
}

// checkBases requests a base for each shard whose newest one is old or outgrown, or that cannot be restored.
func (a *Archiver) checkBases(ctx context.Context) error {
	now := time.Now()
	stored := map[*shard]repository.Position{} // before the listing, which must then lead to these
	for _, s := range a.allShards() {
		if p := s.storedPosition(); p.ID != "" {
			stored[s] = p
		}
	}
	catalog, err := a.repo.Catalog(ctx)
	for s, p := range stored {
		if err == nil && !leadsTo(ctx, catalog, p) {
			catalog, err = a.repo.Catalog(ctx) // a listing can miss segments that another process is merging
		}
		if err != nil {
			break
		}
		t, _ := catalog.Tip(ctx, p.ID)
		isBroken := !leadsTo(ctx, catalog, p)
		s.noteCatalog(now, t.Base, isBroken)
		age := now.Sub(t.Base.To)
		if isBroken || age >= a.BaseInterval || (age >= minBaseAge && isOutgrown(t.Base, catalog)) {
			select {
			case s.baseDue <- now:
			default:
			}
		}
	}
	return err
}

// leadsTo reports whether p or a later position of its timeline can be restored.
func leadsTo(ctx context.Context, catalog *repository.Catalog, p repository.Position) bool {
	t, ok := catalog.Tip(ctx, p.ID)
	return ok && t.Position.Offset >= p.Offset
}

// isOutgrown reports whether the segments after a base are larger than it.
func isOutgrown(base repository.Object, catalog *repository.Catalog) bool {
	var size int64
	for _, o := range catalog.Objects {
		if o.Kind == repository.KindSegment && o.Shard == base.Shard && o.From.After(base.To) {
			size += o.Size
		}
	}
	return size > max(base.Size, minLogSize)
}

// noteCatalog records what a listing that began at the time listed says about the shard.
func (s *shard) noteCatalog(listed time.Time, base repository.Object, isBroken bool) {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	if s.baseEnded.After(listed) {
		return
	}
	if isBroken && !s.isBroken {
		s.log.Warn("the repository lacks objects that the newest state needs; a new base will follow")
	}
	s.isBroken, s.baseTime = isBroken, base.To
}

// takeBases takes the bases that checkBases requests. They come over a second connection, so the log goes on.
func (s *shard) takeBases(ctx context.Context) {
	problems := problemLog{log: s.log}
	for {
		var decided time.Time
		select {
		case <-ctx.Done():
			return
		case decided = <-s.baseDue:
		}
		if !sleep(ctx, s.snapshotDelay()) {
			return
		}
		s.stateMu.Lock()
		isObsolete := s.baseEnded.After(decided)
		s.stateMu.Unlock()
		if isObsolete || !s.linked.Load() { // a new link may bring a base anyway
			continue
		}
		if err := s.takeExtraBase(ctx); err != nil && ctx.Err() == nil {
			problems.warn("cannot take a base", s.withAdvice(err))
		}
	}
}

func (s *shard) takeExtraBase(ctx context.Context) error {
	if err := s.checkStore(ctx); err != nil {
		return err
	}
	l, err := s.dial(ctx, tip{})
	if err != nil {
		return err
	}
	defer l.Close()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	_, _, err = s.takeBase(ctx, l, true)
	return err
}

// takeBase requests a snapshot and stores it. It returns the snapshot's place in the stream, and its time.
func (s *shard) takeBase(ctx context.Context, l *link, onlySnapshot bool) (start tip, at time.Time, err error) {
	select {
	case s.baseTurns <- struct{}{}:
		defer func() { <-s.baseTurns }()
	case <-ctx.Done():
		return tip{}, at, ctx.Err()
	}
	base := repository.Base{Shard: s.name, Initial: !onlySnapshot}
	if base.Keys, err = countKeys(l.Conn); err != nil {
		return tip{}, at, err
	}
	s.log.Info("taking a base", "server", l.server.host, "keys", base.Keys)
	began := time.Now()
	err = s.transferBase(ctx, l, onlySnapshot, &base)
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	if err != nil || !onlySnapshot || s.isBroken {
		s.snapshots.note(began, time.Now())
	}
	if err != nil {
		s.baseErrors.Add(1)
		return tip{}, at, err
	}
	s.baseTime, s.baseEnded = base.Time, time.Now()
	s.covered, s.isBroken = later(s.covered, base.Time), false
	return tip{base.Position, base.DB, base.Position.Offset}, base.Time, nil
}

// transferBase completes base and stores it.
func (s *shard) transferBase(ctx context.Context, l *link, onlySnapshot bool, base *repository.Base) error {
	outcome, err := l.handshake(onlySnapshot)
	if err != nil {
		return err
	}
	s.hasFollowed.Store(true)
	base.Position, base.Time = repository.Position{ID: outcome.ID, Offset: outcome.Offset}, time.Now()
	snapshot, size, err := topology.Snapshot(l.Conn)
	if err != nil {
		return fmt.Errorf("receive a snapshot from %s: %w", l.server.host, err)
	}
	s.baseSize.Store(size)
	defer s.baseSize.Store(0)
	defer s.baseRead.Store(0)
	in := bufio.NewReader(&progressReader{r: snapshot, shard: s, logged: time.Now()})
	head, err := in.Peek(in.Size())
	if err != nil && err != io.EOF {
		return fmt.Errorf("receive a snapshot from %s: %w", l.server.host, err)
	}
	base.DB = streamDB(head)
	o, err := s.bases.PutBase(ctx, *base, in)
	if err != nil {
		return err
	}
	s.log.Info("stored a base", "position", base.Position.String(), "bytes", o.Size,
		"duration", time.Since(base.Time).Round(time.Millisecond).String())
	return nil
}

// streamDB returns the field repl-stream-db of the RDB file that starts with head. It matters if the snapshot comes
// from a replica, which cannot insert a SELECT into the stream.
func streamDB(head []byte) int {
	r := rdb.NewReader(bytes.NewReader(head), rdb.ReadOptions{})
	for {
		record, err := r.Next()
		if err != nil || record.Kind != rdb.RecordAux {
			return 0
		}
		if string(record.Name) == "repl-stream-db" {
			db, _ := strconv.Atoi(string(record.Aux))
			return max(db, 0)
		}
	}
}

func countKeys(c *remote.Conn) (int64, error) {
	info, err := c.Info("keyspace")
	return info.Keys(), err
}

// progressReader counts and logs the bytes of a snapshot.
type progressReader struct {
	r      io.Reader
	shard  *shard
	logged time.Time
}

func (p *progressReader) Read(b []byte) (int, error) {
	n, err := p.r.Read(b)
	read := p.shard.baseRead.Add(int64(n))
	if time.Since(p.logged) > progressInterval {
		p.logged = time.Now()
		p.shard.log.Info("receiving a base", "bytes", read)
	}
	return n, err
}

// BaseProgress returns how many bytes of the bases in transfer have arrived, and their size, or 0 if that is unknown.
func (a *Archiver) BaseProgress() (read, size int64) {
	known := true
	for _, s := range a.allShards() {
		if n := s.baseRead.Load(); n > 0 {
			read += n
			size += s.baseSize.Load()
			known = known && s.baseSize.Load() > 0
		}
	}
	if !known {
		size = 0
	}
	return read, size
}
