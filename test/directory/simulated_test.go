package directory

import (
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

// TestEverySequence plays all sequences of up to two actions. At full scale, it goes on to four.
func TestEverySequence(t *testing.T) {
	t.Parallel()
	longest := 2
	if campaign.Size(t, 100) >= 100 {
		longest = 4
	}
	for name, p := range profiles {
		for _, first := range changes {
			t.Run(name+"/"+string(first), func(t *testing.T) {
				t.Parallel()
				var extend func(sequence []action)
				extend = func(sequence []action) {
					simulate(t, 1, p, sequence)
					for _, next := range changes {
						if len(sequence) < longest {
							extend(append(slices.Clip(sequence), next))
						}
					}
				}
				extend([]action{first})
			})
		}
	}
}

func TestLongerSequences(t *testing.T) {
	t.Parallel()
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range campaign.Seeds(t, 1000) {
				rng := rand.New(rand.NewPCG(seed, 0))
				simulate(t, seed, p, randomSequence(rng, 3+rng.IntN(8)))
			}
		})
	}
}

func simulate(t *testing.T, seed uint64, p profile, sequence []action) {
	t.Helper()
	world.RunSeed(t, seed, func(t *testing.T, w *world.World) {
		if result := play(&simulated{Node: w.NewNode("server"), t: t}, p, sequence); result.fault != "" {
			t.Errorf("%+v, %q: %s", p, sequence, result.fault)
		}
	})
}

// simulated is a machine in the simulated world. It treats files and their times as the programs of GNU do.
type simulated struct {
	*world.Node
	t       *testing.T
	backup  copied
	archive map[string]copied
}

type copied struct {
	content  []byte
	modified time.Time
}

const rdbPath, backupPath = world.Dir + "/dump.rdb", "/backup.rdb"

func (s *simulated) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *simulated) start(options ...string) bool {
	s.Args = options
	err := s.TryStart()
	if err != nil && !strings.Contains(err.Error(), "Run one of these commands") {
		s.t.Fatal(err)
	}
	return err == nil
}

func (s *simulated) must(argv ...string) oracle.Reply { return s.Must(argv...) }
func (s *simulated) read() data                       { return toData(s.Must("LRANGE", "writes", "0", "-1")) }
func (s *simulated) pause()                           { time.Sleep(2100 * time.Millisecond) }

func (s *simulated) stop(how action) {
	switch how {
	case terminate:
		s.Stop()
	case noSave:
		_, _ = s.Do("SHUTDOWN", "NOSAVE") // there is no reply
		s.AwaitExit()
	case kill:
		s.Kill()
	default:
		s.PowerOff()
	}
}

func (s *simulated) changeFiles(a action) {
	disk := s.Disk()
	switch a {
	case copyBackup:
		s.check(disk.WriteFile(rdbPath, s.backup.content))
	case copyWithTimes:
		s.writeWithTime(rdbPath, s.backup)
	case moveBackup:
		s.check(disk.Rename(backupPath, rdbPath))
		s.writeWithTime(backupPath, s.backup)
	case removeSnapshot:
		s.Remove("dump.rdb")
	case touch:
		_ = disk.Chtimes(rdbPath, time.Now(), time.Now()) // as with touch -c, the file may be missing
	case chmod:
		for _, name := range s.paths() {
			f, err := disk.OpenFile(name, os.O_RDONLY, 0)
			s.check(err)
			s.check(f.Chmod(0o640))
			s.check(f.Close())
		}
	case backUp:
		s.backup = s.readWithTime(rdbPath)
		s.writeWithTime(backupPath, s.backup)
	case pack:
		s.archive = map[string]copied{}
		for _, name := range s.paths() {
			s.archive[name] = s.readWithTime(name)
		}
	case unpack:
		for _, name := range slices.Sorted(maps.Keys(s.archive)) {
			time.Sleep(time.Millisecond)
			s.check(fsys.RemoveAll(disk, name))
			s.writeWithTime(name, copied{s.archive[name].content, s.archive[name].modified.Truncate(time.Second)})
		}
	}
	s.check(disk.SyncDir(world.Dir))
}

// paths returns those of the files in the directory and in appendonlydir.
func (s *simulated) paths() (paths []string) {
	for _, name := range append(s.Glob("*"), s.Glob("appendonlydir/*")...) {
		if name = path.Join(world.Dir, name); fsys.IsRegular(s.Disk(), name) {
			paths = append(paths, name)
		}
	}
	return paths
}

func (s *simulated) readWithTime(name string) copied {
	info, err := s.Disk().Stat(name)
	s.check(err)
	content, err := fsys.ReadFile(s.Disk(), name)
	s.check(err)
	return copied{content, info.ModTime()}
}

func (s *simulated) writeWithTime(name string, c copied) {
	s.check(s.Disk().WriteFile(name, c.content))
	s.check(s.Disk().Chtimes(name, time.Now(), c.modified))
}
