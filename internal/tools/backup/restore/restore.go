// Package restore turns a repository back into data: it restores a state to a file or a server, lists the recorded
// commands, and verifies a repository.
//
//	base, log ──replayer──> scratch server ──snapshot──> encoder ──> RDB file, or migrate.Load ──> target
//
// A temporary server applies the log, as a replica of this program. Only then does the encoder select keys and shift
// deadlines. Unless that server needs a tier, the data passes through sockets and memory, and reaches no file but the
// output. That has no newer RDB version than the base, so the server that the backup came from can load it.
//
// A cluster is restored in parts, one after the other, so the machine needs memory for only one shard. Each part is
// a state of a shard and the slots to take from it; see cluster.go.
//
// To leave out a Mistake, the history of the affected keys is replayed twice, with and without it (history.go,
// twins.go, intent.go). The keys that come out differently are corrected in the output (undo.go), or replaced in the
// running source (repair.go).
//
// The repair reads the target's replication stream to apply the latest writes too, and replaces keys with WATCH and a
// transaction. A deletion that --skip leaves out still removes what has expired since, so that new writes do not expire
// with the old key. After a skipped command, RESTORE, RENAMENX and FT.CREATE replace what has their name, so an earlier
// undo does not break the replay.
//
// # Writing to a target
//
// For a target, the data is read up to three times: to check, to write the expiry streams and destinations of
// compaction rules, and to write the keys that depend on those. It is read only once if it has no such keys, is not
// shifted, and fits in a sixteenth of --max-memory. If two restores build the same large value at once, the earlier one
// fails.
//
// # Choosing the slots of a cluster
//
// A restore takes each slot from a position at which one shard had all of its keys: the shard's own position if the
// samples on both sides of it have the slot, or if the later sample has it and the log shows that it had arrived; or
// else before the first deletion that follows a sample, or at the earlier sample with the highest sequence. The stream
// of the target shows the end of an atomic migration, in Vermilion with the note slots-imported. If keys have moved one
// by one, but none after the position of either shard, the slot is taken from both.
//
// A sample can be older than the base with which a log begins. The log from that base to the next sample then shows
// which slots have arrived or returned. A sample from before the first base of a shard names no recorded state, so a
// slot that the log does not confirm comes from an earlier sample of its former owner. If the sample is in a gap
// instead, that slot cannot be restored. list reads no payloads, so it offers only the times that can be restored
// whatever the log shows.
//
// For an import, it takes the source at source_end, and the target where it has received exactly the keys that the
// source has deleted by then. If the samples of two shards have a slot, the higher epoch wins, provided that the other
// shard has given the slot up or was still a working master. Otherwise that shard may have been lost, and a restore
// asks.
//
// # Limits and rare cases
//
//   - After --skip, a key that is written again inherits its old expiration time, and a second XGROUP CREATE fails
//     until it is skipped too. --skip with --on-conflict replace first waits up to five minutes for the backup to reach
//     the target. On its own, --skip is refused if selected slots have moved since.
//   - With --skip-since, a pop removes the element that the client received, and keys expire when they would have.
//   - With --output -, the restore is made twice, so that a damaged backup yields no partial file.
package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/migrate"
	"vermilion/internal/tools/progress"
	"vermilion/internal/tools/remote"
)

// Options say what to restore and where to.
type Options struct {
	Time      time.Time             // zero for the latest state
	Before    []repository.Position // instead of Time; at most one for each shard
	Timelines []string              // replication IDs that rule out their rivals

	Skip         []repository.Position // commands or transactions to leave out
	SkipCommands []string              // the names of further commands to leave out
	Renames      repository.Renames

	Mistake       *Mistake // further writes to leave out; may be nil
	DeleteCreated bool     // delete the keys from the source that exist only because of them

	Output string         // the name of an RDB file, or
	Stream io.Writer      // the receiver of an RDB file, or
	Target *remote.Server // a server; with none of them, the result is discarded
	DryRun bool           // only check the target

	OnConflict migrate.ConflictPolicy // for the file, or for data in the target
	Conflicts  io.Writer              // receives a line for each conflict in the target; may be nil

	AllowEmpty    bool // a result without keys is no error
	AllowPartial  bool // slots that cannot be restored are left out
	AllowEviction bool // the target may have a policy that evicts keys

	Match    []string        // glob patterns; nil for all keys
	Slots    *layout.SlotSet // nil for all keys
	DBs      map[int]int     // maps the selected databases to their new numbers; nil for all
	ShiftTTL bool
	Digest   bool

	Machine   *cmdline.Machine // runs the scratch server
	Server    string           // the redis-server program; "" to look for it
	MaxMemory int64            // of the scratch server, in bytes; 0 for most of what is available
	TierDir   string           // where the scratch server keeps the values that exceed that
	DeepPaths string           // the source's json-auto-create-deep-paths, or "" if it is not known
	Problems  io.Writer        // receives what the target lacks or already has
}

// withDefinitions reports whether the functions and indexes are restored too.
func (j *job) withDefinitions() bool { return j.Match == nil && j.Slots == nil && j.only == nil }

// matches reports whether a key is in the selected patterns and slots.
func (o *Options) matches(key []byte) bool {
	return (o.Match == nil || matchesAny(o.Match, key)) && (o.Slots == nil || o.Slots.Has(crc.Slot(key)))
}

// Result describes a restored state.
type Result struct {
	Time      time.Time `json:"time"`
	Positions []string  `json:"positions"`
	Keys      int64     `json:"keys"`      // the selected keys
	Expired   int64     `json:"expired"`   // those of them that have expired since
	Conflicts int64     `json:"conflicts"` // those that the target had with another value
	DryRun    bool      `json:"dry_run,omitempty"`
	Digest    string    `json:"digest,omitempty"` // of each position, separated by spaces
	Warnings  []string  `json:"warnings,omitempty"`
	Output    string    `json:"output,omitempty"`
	Target    string    `json:"target,omitempty"`
	*Undo     `json:"undo,omitempty"`
}

// A scratch server starts with few databases, because each takes time and memory, and is replaced if the data has more.
const minDatabases, maxDatabases = 16, 1 << 16

// job is the state of a restore.
type job struct {
	*selection
	result Result
	bar    progress.Bar

	only       KeySet                  // the keys to restore; nil for all
	visit      func(*rdb.Record) error // if not nil, receives the keys instead of the output
	wants      func(*rdb.Record) bool  // if not nil, the other keys are counted, but not written
	correction *correction             // may be nil

	hasPrerequisites bool // among the selected keys
	hasTier          bool // the data does not fit in memory
	format           int  // the RDB version to write, or 0 until the first base is read
	databases        int  // of a scratch server
	sawNewPath       bool // the log needs deepPathsParameter
	scratch          *scratch
	loaded           *part // what scratch holds
}

// part is a state of a shard, and what to take from it.
type part struct {
	plan  *repository.Plan
	slots *layout.SlotSet // nil for all
	skips []int64         // the offsets of the commands to leave out

	needsAllKeys bool // the replay cannot be limited to job.only

	// These fields are set by the replay.
	reached repository.Position // the start of the transaction that plan.Position is in
	dropped int64               // see replayer
	keys    int64
	digest  string
}

// Run restores a state. If it fails, no file is written, and a target is unchanged unless the error says otherwise.
func Run(ctx context.Context, catalog *repository.Catalog, o *Options) (*Result, error) {
	s, err := plan(ctx, catalog, o)
	if err != nil {
		return nil, err
	}
	if o.Mistake != nil {
		return s.undo()
	}
	return s.newJob().run()
}

func (s *selection) newJob() *job {
	return &job{selection: s, result: Result{Time: s.time.UTC(), Warnings: s.warnings, DryRun: s.DryRun}}
}

// inAnyFormat calls write again with the newest RDB version if the source was upgraded after the base.
func (j *job) inAnyFormat(write func() error) error {
	err := write()
	if errors.Is(err, errFormat) {
		j.unload()
		j.format = rdb.Version
		err = write()
	}
	return err
}

func (j *job) run() (*Result, error) {
	defer j.unload()
	if err := j.inAnyFormat(j.deliver); err != nil {
		return nil, err
	}
	var digests []string
	for _, p := range j.parts {
		j.result.Positions = append(j.result.Positions, p.reached.String())
		digests = append(digests, p.digest)
		if p.dropped > 0 {
			j.result.Warnings = append(j.result.Warnings, fmt.Sprintf("%d of the keys or fields that the skipped "+
				"commands deleted have expired since, and do not come back", p.dropped))
		}
	}
	j.result.Digest = strings.TrimSpace(strings.Join(digests, " "))
	return &j.result, nil
}

func (j *job) deliver() error {
	switch {
	case j.Output != "":
		j.result.Output = j.Output
		return j.toFile()
	case j.Stream != nil && !j.DryRun:
		return j.toStream()
	case j.Target != nil:
		j.result.Target = j.Target.String()
		return j.toServer()
	}
	_, err := j.write(io.Discard)
	return err
}

func (j *job) toFile() error {
	replace := j.OnConflict == migrate.ReplaceOnConflict
	errExists := fmt.Errorf("%s exists; --replace overwrites it", j.Output)
	if info, err := os.Lstat(j.Output); err == nil && !replace {
		return errExists
	} else if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", j.Output)
	}
	if j.DryRun {
		_, err := j.write(io.Discard)
		return err
	}
	dir := filepath.Dir(j.Output)
	f, err := os.CreateTemp(dir, filepath.Base(j.Output)+".partial-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) //nolint:errcheck // at worst, a temporary file remains
	defer f.Close()           //nolint:errcheck // on success, the file is closed below
	version, err := j.write(f)
	if err != nil {
		return err
	}
	if err := errors.Join(rdb.SetVersion(f, version), f.Sync(), f.Close()); err != nil {
		return err
	}
	// Unlike a rename, a link fails if the file has appeared meanwhile. Not all file systems have links.
	if replace || os.Link(f.Name(), j.Output) != nil {
		if _, err := os.Lstat(j.Output); !replace && !errors.Is(err, fs.ErrNotExist) {
			return errExists
		}
		if err := os.Rename(f.Name(), j.Output); err != nil {
			return err
		}
	}
	return fsys.OS.SyncDir(dir)
}

// toStream makes a trial run first, because a stream cannot be taken back after a failure or a change of the format.
func (j *job) toStream() error {
	if _, err := j.write(io.Discard); err != nil {
		return err
	}
	_, err := j.write(j.Stream)
	return err
}

// write writes all parts as one RDB file. It returns the oldest format version that the header could name.
func (j *job) write(out io.Writer) (version int, err error) {
	if len(j.parts) == 0 {
		return 0, errors.New("the selected slots had no owner at that time")
	}
	var e *encoder
	for _, p := range j.parts {
		if err := j.load(p); err != nil {
			return 0, err
		}
		if e == nil {
			e = newEncoder(j, out)
		}
		j.bar.Start("keys", p.keys)
		err := j.scratch.snapshot(j.format, j.isKept(out), func(snapshot io.Reader) error { return e.add(snapshot, p) })
		j.bar.End()
		if err := e.out.Err(); err != nil {
			return 0, err
		}
		if err != nil {
			return 0, j.scratch.explain(err)
		}
	}
	if j.correction != nil {
		if err := j.correction.addTo(e); err != nil {
			return 0, err
		}
	}
	j.result.Keys, j.result.Expired = e.keys, e.expired
	if e.keys == e.expired && !j.AllowEmpty {
		return 0, j.emptyError()
	}
	return e.version, e.out.End()
}

func (j *job) emptyError() error {
	if j.result.Expired > 0 {
		return fmt.Errorf("all %d keys have expired since; see --shift-ttl and --allow-empty", j.result.Expired)
	}
	return fmt.Errorf("the state as of %s has no selected keys; to undo a command, pass its position to --before; "+
		"if no keys are expected, pass --allow-empty", formatTime(j.time))
}
