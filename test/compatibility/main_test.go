package compatibility

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"vermilion/test/oracle"
)

var generate = flag.String("generate", "", "write fixtures to this `directory` in testdata, instead of loading any")

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// recordedHost is the host of the peers that a fixture remembers. A server that loads the fixture dials them, and must
// not reach the servers of other tests, which listen on 127.0.0.1.
const recordedHost = "127.0.0.201"

// A fixture is a kind of file that later versions must read.
type fixture struct {
	name string
	// write creates the files in an empty directory, and check loads them from a copy of it.
	write, check func(t *testing.T, r release, dir string)
}

var fixtures = []fixture{
	{"rdb", writeRDB, checkRDB},
	{"rdb-versions", writeVersions, checkVersions},
	{"payloads", writePayloads, checkPayloads},
	{"index-segment", writeSegment, checkSegment},
	{"aof", writeAOF("yes"), checkAOF},
	{"aof-without-preamble", writeAOF("no"), checkAOF},
	{"journal", writeJournal, checkRDB},
	{"compacted-journal", writeCompactedJournal, checkRDB},
	{"later-aof", writeLaterAOF, checkRDB},
	{"compression-note", writeCompressionNote, checkCompressionNote},
	{"crashed-master", writeCrashedMaster, checkCrashedMaster},
	{"replicated-aof", writeReplicatedAOF, checkReplicatedAOF},
	{"kept-copies", writeKeptCopies, checkKeptCopies},
	{"restarted-backup", writeRestartedBackup, checkRestartedBackup},
	{"crashed-backup", writeCrashedBackup, checkCrashedBackup},
	{"cluster-backup", writeClusterBackup(false), checkClusterBackup},
	{"interrupted-cluster-backup", writeClusterBackup(true), checkClusterBackup},
	{"feed", writeFeed, checkFeed},
	{"backup", writeBackup, checkBackup},
	{"encrypted-backup", writeEncryptedBackup, checkEncryptedBackup},
	{"configuration", writeConfiguration, checkConfiguration},
	{"password", writePassword, checkPassword},
	{"parameters", writeParameters, checkParameters},
	{"cluster", writeCluster, checkCluster},
	{"moved-slot", writeMovedSlot, checkMovedSlot},
	{"deleted-parameters", writeDeletedParameters, checkDeletedParameters},
	{"sentinel", writeSentinel, checkSentinel},
}

// groupFixtures take far longer, because each starts several servers that elect a leader.
var groupFixtures = []fixture{
	{"group", writeGroup, checkGroup},
	{"killed-group", writeKilledGroup, checkKilledGroup},
	{"raised-group", writeRaisedGroup, checkRaisedGroup},
	{"group-with-standbys", writeGroupWithStandbys, checkGroupWithStandbys},
	{"relayed-group", writeRelayedGroup, checkRelayedGroup},
	{"durable-cluster", writeDurableCluster, checkDurableCluster},
}

// A release is a commit that has a directory in testdata.
type release string

func (r release) file(name string) string { return filepath.Join("testdata", string(r), name) }

func TestFixtures(t *testing.T)         { testFixtures(t, fixtures) }
func TestFixturesOfGroups(t *testing.T) { testFixtures(t, groupFixtures) }

// testFixtures loads the archives that exist. TestFilesAreUnchanged fails if one is missing.
func testFixtures(t *testing.T, fixtures []fixture) {
	if *generate != "" {
		t.Cleanup(func() { appendChecksums(t, release(*generate)) })
	}
	for _, f := range fixtures {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			if *generate != "" {
				f.generate(t, release(*generate))
				return
			}
			archives, err := filepath.Glob(f.archive("*"))
			must(t, err)
			if len(archives) == 0 {
				t.Error("no release has this fixture; doc.go explains how to write it")
			}
			for _, archive := range archives {
				name := filepath.Base(filepath.Dir(archive))
				t.Run(name, func(t *testing.T) { f.check(t, release(name), unpack(t, archive)) })
			}
		})
	}
}

func (f fixture) archive(r release) string { return r.file(f.name + ".zip") }

func (f fixture) generate(t *testing.T, r release) {
	archive := f.archive(r)
	if _, err := os.Stat(archive); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%s exists, and a fixture is never replaced", archive)
	}
	dir := t.TempDir()
	// The end of the subtest stops its servers.
	if !t.Run("generate", func(t *testing.T) { f.write(t, r, dir) }) {
		t.FailNow()
	}
	var data bytes.Buffer
	w := zip.NewWriter(&data)
	must(t, w.AddFS(os.DirFS(dir)))
	must(t, w.Close())
	must(t, os.WriteFile(archive, data.Bytes(), 0o644))
}

func unpack(t *testing.T, archive string) (dir string) {
	t.Helper()
	r, err := zip.OpenReader(archive)
	must(t, err)
	defer r.Close()
	dir = t.TempDir()
	must(t, os.CopyFS(dir, r))
	return dir
}

// start runs a server in dir until the test ends, and returns a connection to it.
func start(t *testing.T, dir string, args ...string) *oracle.Client {
	t.Helper()
	return launch(t, oracle.Ours(t), dir, oracle.Options{Args: args, TCP: true}).Client(t)
}

func launch(t *testing.T, bin oracle.Binary, dir string, options oracle.Options) *oracle.Server {
	t.Helper()
	s, err := oracle.Launch(bin, dir, options)
	must(t, err)
	t.Cleanup(func() {
		if err := s.Stop(); err != nil || t.Failed() {
			t.Errorf("the server has stopped (%v):\n%s", err, s.Log.Tail())
		}
	})
	return s
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
