// Package restore turns a repository back into data: it restores a state to a file or a server, lists the recorded
// commands, and verifies a repository.
//
//	base, log ──replayer──> scratch server ──snapshot──> encoder ──> RDB file, or migrate.Load ──> target
//
// The log is never filtered, because a command such as RENAME reads other keys than it writes. A temporary redis-server
// applies all of it, as a replica of this program. Only then does the encoder select keys and shift deadlines. The data
// passes through sockets and memory, and reaches no file but the output. That has no newer RDB version than the base,
// so the server that the backup came from can load it.
//
// A cluster is restored in parts, one after the other, so the machine needs memory for only one shard. Each part is
// a state of a shard and the slots to take from it; see cluster.go.
package restore

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/migrate"
	"vermilion/internal/tools/progress"
	"vermilion/internal/tools/remote"
)

// Options say what to restore and where to.
type Options struct {
	Time     time.Time             // zero for the latest state
	Before   []repository.Position // instead of Time; at most one for each shard
	Timeline string                // see repository.Target

	Output  string         // the name of an RDB file, or
	Stream  io.Writer      // the receiver of an RDB file, or
	Target  *remote.Server // a server; with none of them, the result is discarded
	Replace bool           // the file, or data in the target, may be overwritten

	Match    string      // glob pattern; "" for all keys and also the functions and indexes
	DBs      map[int]int // maps the selected databases to their new numbers; nil for all
	ShiftTTL bool
	Digest   bool

	Server    string    // the redis-server program; "" to look for it
	Compress  bool      // the scratch server compresses values
	DeepPaths string    // the source's json-auto-create-deep-paths, or "" if it is not known
	Problems  io.Writer // receives what the target lacks or already has
}

// Result describes a restored state.
type Result struct {
	Time      time.Time `json:"time"`
	Positions []string  `json:"positions"`
	Keys      int64     `json:"keys"`             // the selected keys
	Expired   int64     `json:"expired"`          // those of them that have expired since
	Digest    string    `json:"digest,omitempty"` // of each position, separated by spaces
	Warnings  []string  `json:"warnings,omitempty"`
	Output    string    `json:"output,omitempty"`
	Target    string    `json:"target,omitempty"`
}

// A scratch server starts with few databases, because each takes time and memory, and is replaced if the data has more.
const minDatabases, maxDatabases = 16, 1 << 16

// job is the state of a restore.
type job struct {
	*Options
	ctx     context.Context
	catalog *repository.Catalog
	result  Result
	bar     progress.Bar

	parts      []*part
	moving     slotSet // the slots that are taken from several shards
	format     int     // the RDB version to write, or 0 until the first base is read
	databases  int     // of a scratch server
	sawNewPath bool    // the log needs deepPathsParameter
	scratch    *scratch
	loaded     *part // what scratch holds
}

// part is a state of a shard, and what to take from it.
type part struct {
	plan  *repository.Plan
	slots *slotSet // nil for all

	// These fields are set by the replay.
	reached repository.Position // the start of the transaction that plan.Position is in
	keys    int64
	digest  string
}

// Run restores a state. If it fails, no file is written, and a target is unchanged unless the error says otherwise.
func Run(ctx context.Context, catalog *repository.Catalog, o *Options) (*Result, error) {
	j := &job{Options: o, ctx: ctx, catalog: catalog}
	if err := j.plan(); err != nil {
		return nil, err
	}
	return j.run()
}

func (j *job) run() (*Result, error) {
	defer j.unload()
	err := j.deliver()
	if errors.Is(err, errFormat) { // the source was upgraded after the base
		j.unload()
		j.format = rdb.Version
		err = j.deliver()
	}
	if err != nil {
		return nil, err
	}
	var digests []string
	for _, p := range j.parts {
		j.result.Positions = append(j.result.Positions, p.reached.String())
		digests = append(digests, p.digest)
	}
	j.result.Digest = strings.TrimSpace(strings.Join(digests, " "))
	return &j.result, nil
}

func (j *job) deliver() error {
	switch {
	case j.Output != "":
		j.result.Output = j.Output
		return j.toFile()
	case j.Stream != nil:
		return j.toStream()
	case j.Target != nil:
		j.result.Target = j.Target.String()
		return j.toServer()
	}
	_, err := j.write(io.Discard)
	return err
}

func (j *job) toFile() error {
	errExists := fmt.Errorf("%s exists; --replace overwrites it", j.Output)
	if info, err := os.Lstat(j.Output); err == nil && !j.Replace {
		return errExists
	} else if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", j.Output)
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
	if j.Replace || os.Link(f.Name(), j.Output) != nil {
		if _, err := os.Lstat(j.Output); !j.Replace && !errors.Is(err, fs.ErrNotExist) {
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

func (j *job) toServer() error {
	wrote, err := migrate.Load(j.Target, j.Replace, j.Problems, func(w io.Writer) error {
		_, err := j.write(w)
		return err
	})
	switch {
	case err != nil && wrote:
		return fmt.Errorf("%s has only a part of the restore: %w", j.Target, err)
	case errors.Is(err, migrate.ErrProblems):
		return fmt.Errorf("nothing was written to %s, because of the problems listed above", j.Target)
	}
	return err
}

// write writes all parts as one RDB file. It returns the oldest format version that the header could name.
func (j *job) write(out io.Writer) (version int, err error) {
	var e *encoder
	for _, p := range j.parts {
		if err := j.load(p); err != nil {
			return 0, err
		}
		if e == nil {
			e = newEncoder(j, out)
		}
		j.bar.Start("keys", p.keys)
		err := j.scratch.snapshot(j.format, func(snapshot io.Reader) error { return e.add(snapshot, p.slots) })
		j.bar.End()
		if err := e.out.Err(); err != nil {
			return 0, err
		}
		if err != nil {
			return 0, j.scratch.explain(err)
		}
	}
	j.result.Keys, j.result.Expired = e.keys, e.expired
	return e.version, e.out.End()
}

func (j *job) unload() {
	if j.scratch != nil {
		j.scratch.close()
	}
	j.scratch, j.loaded = nil, nil
}

// load makes j.scratch hold the state of a part.
func (j *job) load(p *part) error {
	if j.loaded == p {
		return nil
	}
	for j.databases = max(j.databases, minDatabases); j.databases <= maxDatabases; j.databases *= 16 {
		err := j.tryLoad(p, nil)
		if errors.Is(err, errPathMissing) && !j.sawNewPath && j.DeepPaths == "" {
			j.sawNewPath = true
			j.result.Warnings = append(j.result.Warnings, "the log was replayed with "+deepPathsParameter+" yes")
			err = j.tryLoad(p, nil)
		}
		if errors.Is(err, errPathAmbiguous) { // the write is valid with either setting, but has different effects
			return fmt.Errorf("%w; pass the source's setting as --%s yes or no", err, deepPathsParameter)
		}
		if errors.Is(err, errCommand) {
			return j.locateFailure(p, err)
		}
		if !errors.Is(err, errDatabases) {
			return err
		}
	}
	return fmt.Errorf("the backup has more than %d databases", maxDatabases)
}

// deepPathsParameter changes the meaning of the JSON commands that Redis propagates.
const deepPathsParameter = "json-auto-create-deep-paths"

// scratchArgs returns the options of a scratch server.
func (j *job) scratchArgs() (args []string) {
	if j.Compress {
		args = append(args, "--value-compression", "yes", "--value-compression-idle-seconds", "0")
	}
	if j.sawNewPath {
		args = append(args, "--"+deepPathsParameter, "yes")
	} else if j.DeepPaths != "" {
		args = append(args, "--"+deepPathsParameter, j.DeepPaths)
	}
	return args
}

// A probe makes a replay wait for the scratch server at intervals. That is slow, but shows where a command fails.
type probe struct {
	passed   int64 // the offset up to which all commands are known to succeed
	interval int64 // in bytes
}

// locateFailure replays a part again, and adds the position of the failed command or transaction to the error err.
func (j *job) locateFailure(p *part, err error) error {
	search := &probe{passed: p.plan.Base.End}
	for _, search.interval = range []int64{1 << 20, 1} {
		if !errors.Is(j.tryLoad(p, search), errCommand) {
			return err
		}
	}
	at := repository.Position{ID: p.plan.Position.ID, Offset: search.passed}
	return fmt.Errorf("%w; the write is at position %s and --before restores the state up to it", err, at)
}

// tryLoad replays a part in a new scratch server. search may be nil.
func (j *job) tryLoad(p *part, search *probe) error {
	return p.plan.Read(j.ctx, func(base io.Reader, log *repository.Log) (err error) {
		j.unload()
		if j.scratch, err = startScratch(j.ctx, j.Server, j.databases, j.scratchArgs()); err != nil {
			return err
		}
		if err := j.replay(p, base, log, search); err != nil {
			return fmt.Errorf("replaying up to position %s: %w", p.plan.Position, j.scratch.explain(err))
		}
		j.loaded = p
		return nil
	})
}

// replay loads a base and a log into j.scratch.
func (j *job) replay(p *part, base io.Reader, log *repository.Log, search *probe) error {
	defer j.bar.End()
	j.bar.Start(progress.Bytes, 0) // the size of the uncompressed base is not known
	in := bufio.NewReaderSize(&meter{r: base, bar: &j.bar}, 128<<10)
	j.format = cmp.Or(j.format, formatOf(in))
	if err := j.scratch.load(in); err != nil {
		return err
	}
	if j.Match == "" {
		if err := j.scratch.checkCounter("definition_load_errors", errDefinition); err != nil {
			return err
		}
	}
	j.bar.End()
	j.bar.Start(progress.Bytes, p.plan.Position.Offset-p.plan.Base.End)
	p.reached = repository.Position{ID: p.plan.Position.ID, Offset: p.plan.Base.End}
	r := &replayer{scratch: j.scratch, db: log.DB}
	for commands := aof.NewReader(&meter{r: log, bar: &j.bar}, p.reached.Offset); ; {
		args, err := commands.Next()
		if err == io.EOF || (err == aof.ErrTruncated && len(j.Before) > 0) {
			break
		}
		if err == nil {
			err = r.add(args)
		}
		if err != nil {
			return err
		}
		if !r.inMulti {
			p.reached.Offset = commands.Offset()
		}
		if search != nil && p.reached.Offset-search.passed >= search.interval {
			if err := j.scratch.sync(); err != nil {
				return err
			}
			search.passed = p.reached.Offset
		}
	}
	if err := r.finish(); err != nil {
		return err
	}
	sizes, err := j.scratch.databases()
	p.keys = 0
	for _, keys := range sizes {
		p.keys += keys
	}
	if err != nil || !j.Digest {
		return err
	}
	v, err := j.scratch.client.Do("DEBUG", "DIGEST")
	p.digest = v.Str
	return err
}

// formatOf returns a version that the server that wrote an RDB file can read, if an rdb.Writer has one.
func formatOf(file *bufio.Reader) int {
	header, _ := file.Peek(len("REDIS0000")) // the next read reports an error
	digits, isRedis := strings.CutPrefix(string(header), "REDIS")
	if !isRedis {
		return rdb.VersionValkey
	}
	version, _ := strconv.Atoi(digits) // the server refuses a file without a number
	return min(max(version, rdb.VersionMin), rdb.Version)
}

// meter is a reader that shows its progress.
type meter struct {
	r    io.Reader
	bar  *progress.Bar
	done int64
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.r.Read(p)
	m.done += int64(n)
	m.bar.Set(m.done)
	return n, err
}
