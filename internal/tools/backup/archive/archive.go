// Package archive follows a source as a replica does, and records bases and the replication stream in a repository.
//
//	         INFO, CLUSTER NODES
//	master ───────────────────────> watch ──> samples ─────┐
//	server ── stream ──> recorder ──> buffer on disk ──> sealer ──> segments ──> spool ──> repository
//	server ── snapshot ──> base ──> buffer on disk ──────────────────────────────────────> repository
//
// Each shard has its own goroutines. The recorder never waits for compression or for the repository, so the server's
// output buffer does not grow. When too much is waiting, it disconnects, and later continues from the backlog. Bases
// bypass the spool, because they can be larger than the local disk.
//
// # Time
//
// The stream has no times, so a write is dated by its arrival. To know how exact that is, watch asks the master
// for its offset several times a second. Once the stream has reached that offset, it contains all writes before the
// question. This covers idle periods, and reveals when the recorder is catching up. While no shard has
// writes, the segments that say so become rare; see Archiver.heartbeat.
//
// # Outages
//
// In a cluster, the program knows the nodes by their IDs, and returns to SOURCE if none answers. A group that grows
// into a cluster needs no new base. The program starts during an outage of the repository too, unless its options would
// change the configuration. The longer writes wait in the spool, the more time each object covers, up to a minute.
// After a failed base, the pause doubles up to 30 minutes.
//
// # Durable clusters
//
// A Raft group is one shard named repository.Single while its leader lacks raft-cluster, and a cluster while its leader
// has it. The replication ID stays, so one timeline goes on under the other name; see Archiver.follow. The parameter
// takes a restart, and all nodes need it before slots can move. Thus whatever is stored under the name
// repository.Single has all keys.
//
// # Redis and Valkey
//
// These count every follower as a replica. link.go keeps that from misleading WAIT, min-replicas-to-write, Sentinel and
// FAILOVER. recorder.checkMaster lets them shut down at once.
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

	"vermilion/internal/base/simtime"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/store"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

// Privileges are the ACL rules that the source's user needs on Vermilion. None of them changes anything.
const Privileges = "+replread +ping +info +client|setname +cluster|slots +cluster|nodes"

// OnRedis describes how the rules differ on servers that lack REPLREAD.
const OnRedis = "On Redis and Valkey, replace +replread with +psync +replconf"

// FurtherPrivileges describes the rules that some servers need and others reject.
const FurtherPrivileges = "+cluster|myshardid in a cluster, except on Redis 7.0, and +raft|status in a Raft group"

// MaxHeartbeatInterval is the longest time between two segments of an idle source, unless Options.UploadInterval is
// longer.
const MaxHeartbeatInterval = 5 * time.Minute

// testObject is the name under which the program tries out what the store allows.
const testObject = "write-test"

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
	Source    remote.Server
	Store     store.Store
	Configure func(*repository.Config) // applies the options that the user has given
	Once      bool                     // take a base of each shard, and stop

	Spool      string // a directory that is used only for this Store; several processes may share it
	SpoolLimit int64  // in bytes

	UploadInterval time.Duration
	BaseInterval   time.Duration
	MergeInterval  time.Duration // also that of pruning

	// Verify checks the latest state, and reports whether it has gone as far as restoring it.
	Verify         func(context.Context) (restored bool, err error)
	VerifyInterval time.Duration // 0 for never

	Log *slog.Logger
}

// An Archiver backs up one source.
type Archiver struct {
	Options
	source      *topology.Endpoint
	addresses   []string
	repo        *repository.Repository
	bases       *repository.Writer
	spool       *spool
	timelineIDs timelineIDs
	sequence    sequencer
	started     time.Time

	baseTurns   chan struct{}                     // has an element for each base that is being transferred
	checkSoon   chan struct{}                     // wakes maintain
	fail        context.CancelCauseFunc           // ends Run with an error
	hasAnswered atomic.Bool                       // the source has answered a command
	hasFollowed atomic.Bool                       // a server has accepted a handshake
	failures    atomic.Int64                      // of merging and pruning
	rivals      atomic.Int64                      // the timelines that await an operator's decision
	activity    atomic.Pointer[time.Time]         // when a shard last had something to record
	config      atomic.Pointer[repository.Config] // not nil once a shard runs
	verified    atomic.Pointer[verification]      // nil until there is one

	configMu     simtime.Mutex // serializes loadCatalog
	isRegistered atomic.Bool

	// These belong to maintain.
	mayDelete      bool
	noteAppendOnly sync.Once

	running sync.WaitGroup // the shards
	mu      sync.Mutex
	shards  map[string]*shard
	cluster atomic.Pointer[cluster] // nil unless the source is known to be a cluster
}

// New returns an Archiver. It checks the options and opens the spool.
func New(o Options) (*Archiver, error) {
	a := &Archiver{
		Options: o, source: &topology.Endpoint{Server: o.Source, Timeout: askTimeout},
		addresses: Addresses(&o.Source),
		bases:     repository.NewWriter(bufferedStore{o.Store, o.Spool, o.SpoolLimit / maxBases}),
		started:   time.Now(), baseTurns: make(chan struct{}, maxBases), checkSoon: make(chan struct{}, 1),
		shards: map[string]*shard{}, timelineIDs: timelineIDs{byReplID: map[string]string{}},
	}
	a.noteActivity(a.started)
	var err error
	if a.repo, err = repository.Open(o.Store); err != nil {
		return nil, err
	}
	if a.spool, err = openSpool(o); err != nil {
		return nil, fmt.Errorf("cannot use the spool (see --spool): %w", err)
	}
	for _, t := range a.spool.tips() {
		a.sequence.observe(t.Sequence)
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

	following, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	a.fail = fail
	hasConfig := a.useCachedConfig()
	background.Go(func() { a.spool.upload(uploading, a.register) })
	if isCluster, ok := a.reach(following, hasConfig); ok {
		if a.Once {
			background.Go(func() { a.stopAfterBases(following) })
		} else {
			background.Go(func() { a.maintain(following) })
		}
		if a.VerifyInterval > 0 {
			background.Go(func() { a.verifyRegularly(following) })
		}
		a.follow(following, isCluster)
	}
	if (ctx.Err() == nil || a.Once) && !errors.Is(context.Cause(following), errDone) {
		return context.Cause(following)
	}
	if err := a.spool.drain(stopTimeout); err != nil {
		return err
	}
	a.Log.Info("stopped")
	return nil
}

// reach waits until the source answers and, unless the run already has a cached configuration, until register has
// succeeded. ok is false if ctx is canceled first.
func (a *Archiver) reach(ctx context.Context, hasConfig bool) (isCluster, ok bool) {
	problems := problemLog{log: a.Log}
	for delay := time.Duration(0); sleep(ctx, delay); delay = retryInterval {
		ranges, err := a.source.SlotMap()
		if err != nil {
			a.report(&problems, "cannot reach the source", err)
			continue
		}
		a.hasAnswered.Store(true)
		if !hasConfig {
			err = a.register(ctx)
		}
		if err == nil {
			return ranges != nil, true
		}
		if ctx.Err() == nil {
			a.report(&problems, "cannot start before the repository has this source and these options", err)
		}
	}
	return false, false
}

// errDone ends a run that was to take only one base of each shard.
var errDone = errors.New("the bases are stored")

func (a *Archiver) stopAfterBases(ctx context.Context) {
	for sleep(ctx, retryInterval) {
		shards := a.allShards()
		if len(shards) > 0 && !slices.ContainsFunc(shards, func(s *shard) bool { return s.reached.Load() == nil }) {
			a.fail(errDone)
		}
	}
}

// follow runs the shards until ctx is canceled and they have spooled everything. While the nodes of a Raft group are
// restarted with raft-cluster, each election can change whether the source is a cluster.
func (a *Archiver) follow(ctx context.Context, isCluster bool) {
	for ; ; isCluster = !isCluster {
		phase, end := context.WithCancelCause(ctx)
		if isCluster {
			a.followCluster(phase)
		} else {
			a.followSingle(phase, end)
		}
		end(errRenamed)
		a.running.Wait()
		if ctx.Err() != nil {
			return
		}
		a.Log.Info(errRenamed.Error(), "cluster", !isCluster)
	}
}

// errRenamed stops a shard whose timeline goes on under another name.
var errRenamed = errors.New("the Raft group has a leader with another setting of raft-cluster")

// followSingle starts the only shard, and returns when ctx is canceled. It calls end if the source becomes a cluster.
func (a *Archiver) followSingle(ctx context.Context, end context.CancelCauseFunc) {
	a.startShard(ctx, repository.Single, func() (clusterNode, error) {
		host, err := a.source.FindMaster()
		if errors.Is(err, topology.ErrDurableCluster) {
			end(errRenamed)
		}
		return clusterNode{host: host}, err
	})
	<-ctx.Done()
}

// report logs a failure that will be retried, or ends Run if the source will not work with these options.
func (a *Archiver) report(problems *problemLog, message string, err error) {
	isOneShard := errors.Is(err, topology.ErrDurableCluster)
	if isOneShard && a.source.IsGroup() { // follow handles that, unless Sentinel commands have named the server
		return
	}
	if a.Once || isOneShard || (isPermanent(err) && !a.hasFollowed.Load()) {
		a.fail(a.withAdvice(err))
		return
	}
	problems.warn(message, a.withAdvice(err))
}

// checkStore returns an error unless the repository accepts objects.
func (a *Archiver) checkStore(ctx context.Context) error {
	if err := a.Store.Put(ctx, testObject, strings.NewReader("")); err != nil {
		return fmt.Errorf("cannot write to the repository: %w", err)
	}
	_ = a.Store.Delete(ctx, testObject) // the credentials need not allow deleting
	return nil
}

// allShards returns the shards that are being followed, ordered by name.
func (a *Archiver) allShards() []*shard {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.SortedFunc(maps.Values(a.shards), func(s, t *shard) int { return strings.Compare(s.name, t.name) })
}

func (a *Archiver) noteActivity(t time.Time) { a.activity.Store(&t) }

// heartbeat returns when a segment without writes is due, if it was opened at the given time. It records that the
// state has lasted until then. The pauses double from the last activity on. They are the same for all shards, because
// a restore of a cluster needs each of them to reach its time.
func (a *Archiver) heartbeat(opened time.Time) time.Time {
	activity := *a.activity.Load()
	idle := opened.Sub(activity)
	if idle < 0 {
		return activity
	}
	for due := a.UploadInterval; due < MaxHeartbeatInterval; due *= 2 {
		if due > idle {
			return activity.Add(due)
		}
	}
	return activity.Add(idle.Truncate(MaxHeartbeatInterval) + MaxHeartbeatInterval)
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
