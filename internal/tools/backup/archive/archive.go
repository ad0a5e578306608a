// Package archive follows a source as a replica does, and records bases and the replication stream in a repository.
//
//	         INFO, CLUSTER NODES
//	master ───────────────────────> watch ──> status ──> slot maps ──────────┐
//	server ── stream ──> recorder ──> buffer on disk ──> sealer ──> segments ─┴─> spool ──> repository
//	server ── snapshot ──> base ──────────────────────────────────────────────────────────> repository
//
// Each shard has its own goroutines. The recorder never waits for compression or for the repository, so the server's
// output buffer does not grow. When too much is waiting, it disconnects, and later continues from the backlog. Bases
// bypass the spool, because they can be larger than the local disk.
//
// # Time
//
// The stream has no times, so a write is dated by its arrival. To know how exact that is, watch asks the master
// for its offset several times a second. Once the stream has reached that offset, it contains all writes before the
// question. This covers idle periods, and reveals when the recorder is catching up.
//
// # Redis and Valkey
//
// These count every follower as a replica. chooseLink, status.refusal, link.handshake and link.acknowledge keep that
// from misleading WAIT, min-replicas-to-write, Sentinel and FAILOVER. recorder.checkMaster lets them shut down at once.
package archive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/store"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

// PasswordVariable is the environment variable for the source's password.
const PasswordVariable = "REDIS_BACKUP_SOURCE_PASSWORD"

// Privileges are the ACL rules that the source's user needs. In a Raft group, +raft|status also lets the program find
// the other nodes before the leader fails. Other servers would reject that rule.
const Privileges = "+psync +replconf +ping +info +client|setname +cluster|slots +cluster|nodes +cluster|myshardid"

const (
	// askTimeout limits the wait for a server's reply, other than on a replication link.
	askTimeout = 5 * time.Second
	// retryInterval is the delay after a failure.
	retryInterval = 250 * time.Millisecond
	// stopTimeout is how long a stopping archiver waits for a repository that accepts nothing.
	stopTimeout = 10 * time.Second
	// maxBases is the number of bases that are transferred at once. Each needs a buffer for uploading.
	maxBases = 2
)

// Options configure an Archiver.
type Options struct {
	Source     remote.Server
	Store      store.Store
	Recipients []string // as for repository.NewWriter

	Spool      string // a directory that is used only for this Store; several processes may share it
	SpoolLimit int64  // in bytes

	Retention     time.Duration // 0 keeps everything
	BaseInterval  time.Duration
	MergeInterval time.Duration // also that of pruning

	Log *slog.Logger
}

// An Archiver backs up one source.
type Archiver struct {
	Options
	source     *topology.Endpoint
	sourceName string
	repo       *repository.Repository
	bases      *repository.Writer
	spool      *spool
	started    time.Time

	baseTurns   chan struct{}           // has an element for each base that is being transferred
	checkSoon   chan struct{}           // wakes maintain
	fail        context.CancelCauseFunc // ends Run with an error
	hasAnswered atomic.Bool             // the source has answered a command
	hasFollowed atomic.Bool             // a server has accepted a handshake
	failures    atomic.Int64            // of merging and pruning

	running sync.WaitGroup // the shards
	mu      sync.Mutex
	shards  map[string]*shard
	cluster *cluster // nil unless the source is known to be a cluster
}

// New returns an Archiver. It checks the options and opens the spool.
func New(o Options) (*Archiver, error) {
	a := &Archiver{
		Options: o, source: &topology.Endpoint{Server: o.Source, Timeout: askTimeout},
		sourceName: nameSource(&o.Source),
		started:    time.Now(), baseTurns: make(chan struct{}, maxBases), checkSoon: make(chan struct{}, 1),
		shards: map[string]*shard{},
	}
	var err error
	if a.repo, err = repository.Open(o.Store); err != nil {
		return nil, err
	}
	if a.bases, err = repository.NewWriter(o.Store, a.sourceName, o.Recipients); err != nil {
		return nil, err
	}
	if a.spool, err = openSpool(o, a.sourceName); err != nil {
		return nil, fmt.Errorf("cannot use the spool (see --spool): %w", err)
	}
	return a, nil
}

// Run backs up the source until ctx is canceled, and then stores what it has received. It retries after all failures,
// except those at the start that suggest a wrong configuration.
func (a *Archiver) Run(ctx context.Context) error {
	if !a.spool.wasUsed() {
		if err := a.checkStore(ctx); err != nil {
			return err
		}
	}
	uploading, stopUploading := context.WithCancel(context.WithoutCancel(ctx))
	var background sync.WaitGroup
	defer background.Wait()
	defer stopUploading()
	background.Go(func() { a.spool.upload(uploading) })

	following, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	a.fail = fail
	background.Go(func() { a.maintain(following) })
	a.follow(following)
	if ctx.Err() == nil {
		return context.Cause(following)
	}
	if err := a.spool.drain(stopTimeout); err != nil {
		return err
	}
	a.Log.Info("stopped")
	return nil
}

// follow runs the shards until ctx is canceled and they have spooled everything.
func (a *Archiver) follow(ctx context.Context) {
	problems := problemLog{log: a.Log}
	ranges, err := a.source.SlotMap()
	for ; err != nil; ranges, err = a.source.SlotMap() {
		a.report(&problems, "cannot reach the source", err)
		if !sleep(ctx, retryInterval) {
			return
		}
	}
	a.hasAnswered.Store(true)
	if ranges != nil {
		a.followCluster(ctx, ranges)
		return
	}
	a.startShard(ctx, repository.Single, a.source.FindMaster)
	a.running.Wait()
}

// report logs a failure that will be retried, or ends Run if the source has never worked and never will.
func (a *Archiver) report(problems *problemLog, message string, err error) {
	if isPermanent(err) && !a.hasFollowed.Load() {
		a.fail(a.withAdvice(err))
		return
	}
	problems.warn(message, a.withAdvice(err))
}

// checkStore returns an error unless the repository accepts objects.
func (a *Archiver) checkStore(ctx context.Context) error {
	const name = "write-test"
	if err := a.Store.Put(ctx, name, strings.NewReader("")); err != nil {
		return fmt.Errorf("cannot write to the repository: %w", err)
	}
	_ = a.Store.Delete(ctx, name) // the credentials need not allow deleting
	return nil
}

// allShards returns the shards that are being followed, ordered by name.
func (a *Archiver) allShards() []*shard {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.SortedFunc(maps.Values(a.shards), func(s, t *shard) int { return strings.Compare(s.name, t.name) })
}

// maintain requests bases, merges and prunes, until ctx is canceled.
func (a *Archiver) maintain(ctx context.Context) {
	problems := problemLog{log: a.Log}
	ticker := time.NewTicker(min(a.MergeInterval, a.BaseInterval))
	defer ticker.Stop()
	for tidied := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-a.checkSoon:
		}
		err := a.checkBases(ctx)
		if err == nil && time.Since(tidied) > a.MergeInterval/2 {
			tidied = time.Now()
			err = a.tidy(ctx)
		}
		if err != nil && ctx.Err() == nil {
			a.failures.Add(1)
			problems.warn("cannot maintain the repository", err)
		}
	}
}

// tidy merges and prunes.
func (a *Archiver) tidy(ctx context.Context) error {
	_, err := a.repo.MergeSpans(ctx, a.sourceName, time.Now(), a.MergeInterval, min(60*a.MergeInterval, time.Hour))
	if a.Retention == 0 {
		return err
	}
	pruned, pruneErr := a.repo.Prune(ctx, a.sourceName, time.Now(), a.Retention)
	if len(pruned) > 0 {
		a.Log.Info("pruned the repository", "objects", len(pruned))
	}
	return errors.Join(err, pruneErr)
}

// problemLog logs a recurring failure once a minute.
type problemLog struct {
	log    *slog.Logger
	logged map[string]time.Time // by message
}

func (p *problemLog) warn(message string, err error) {
	if time.Since(p.logged[message]) < time.Minute {
		return
	}
	if p.logged == nil {
		p.logged = map[string]time.Time{}
	}
	p.logged[message] = time.Now()
	p.log.Warn(message, "error", err.Error())
}

// solved reports whether there was a failure, and lets the next one be logged at once.
func (p *problemLog) solved() bool {
	had := len(p.logged) > 0
	clear(p.logged)
	return had
}

// sleep waits for a duration, and reports false if ctx is canceled first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return ctx.Err() == nil
	}
}

// wake signals a channel with a buffer of one, without blocking.
func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
