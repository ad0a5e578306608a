package restore

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/progress"
)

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
		if errors.Is(err, errNeedsAllKeys) {
			p.needsAllKeys = true
			err = j.tryLoad(p, nil)
		}
		if errors.Is(err, errMemory) && !j.hasTier {
			j.hasTier = true
			err = j.tryLoad(p, nil)
		}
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

// startScratch starts a scratch server with the settings that the data has turned out to need.
func (j *job) startScratch() (*scratch, error) {
	budget := j.memoryBudget()
	args := []string{"--value-compression-idle-seconds", "0"} // in case the data turns compression on
	if j.sawNewPath {
		args = append(args, "--"+deepPathsParameter, "yes")
	} else if j.DeepPaths != "" {
		args = append(args, "--"+deepPathsParameter, j.DeepPaths)
	}
	if j.hasTier {
		tier, err := tierArgs(j.TierDir, budget)
		if err != nil {
			return nil, err
		}
		args = append(args, tier...)
	}
	return startScratch(j.ctx, j.Machine, j.Server, j.databases, budget, args)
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
	return fmt.Errorf("%w; the write is at position %s and --before restores the state up to it; "+
		"see also --skip, --skip-command and --rename-command", err, at)
}

// tryLoad replays a part in a new scratch server. search may be nil.
func (j *job) tryLoad(p *part, search *probe) error {
	return p.plan.Read(j.ctx, func(base io.Reader, log *repository.Log) (err error) {
		j.unload()
		if j.scratch, err = j.startScratch(); err != nil {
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
	keys, err := j.neededKeys(p)
	switch {
	case err != nil:
	case keys != nil:
		err = j.loadSubset(in, keys)
	case !j.hasTier && usedMemory(in) > j.scratch.budget:
		err = errMemory
	default:
		err = j.scratch.load(in)
	}
	if err != nil {
		return err
	}
	if j.withDefinitions() {
		if err := j.scratch.checkCounter("definition_load_errors", errDefinition); err != nil {
			return err
		}
	}
	j.bar.End()
	if err := j.replayLog(p, log, keys, search); err != nil {
		return err
	}
	return j.measure(p)
}

// replayLog applies the commands that the keys need, or all if keys is nil.
func (j *job) replayLog(p *part, log *repository.Log, keys KeySet, search *probe) error {
	j.bar.Start(progress.Bytes, p.plan.Position.Offset-p.plan.Base.End)
	p.reached = repository.Position{ID: p.plan.Position.ID, Offset: p.plan.Base.End}
	r := &replayer{scratch: j.scratch, db: log.DB, now: time.Now().UnixMilli()}
	if j.ShiftTTL {
		r.now = min(r.now, j.result.Time.UnixMilli())
	}
	skipper := skipper{id: p.reached.ID, offsets: slices.Clone(p.skips), names: j.SkipCommands}
	for commands := aof.NewReader(&meter{r: log, bar: &j.bar}, p.reached.Offset); ; {
		offset := commands.Offset()
		args, err := commands.Next()
		if err == io.EOF || (err == aof.ErrTruncated && len(j.Before) > 0) {
			break
		}
		if err == nil {
			isSkipped := skipper.skips(offset, args[0])
			args[0] = j.Renames.Original(args[0])
			if keys == nil || keys.needs(args) {
				err = r.add(logged{args, isSkipped})
			}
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
	p.dropped = r.dropped
	return cmp.Or(skipper.check(), r.finish())
}

// measure records what j.scratch holds.
func (j *job) measure(p *part) error {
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
