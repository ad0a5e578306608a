package compatibility

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"filippo.io/age"

	"vermilion/internal/base/formats"
	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// The contents of a backup's fixture.
const (
	repositoryDir = "repository"
	identityFile  = "identity"
)

// backupHost leads to this machine. With a loopback address, the repository would record the machine's name.
const backupHost = "0.0.0.0"

func writeBackup(t *testing.T, r release, dir string) { record(t, r, dir) }

func checkBackup(t *testing.T, r release, dir string) { restore(t, r, dir) }

func writeEncryptedBackup(t *testing.T, r release, dir string) {
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // users have such keys
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, identityFile), []byte(identity.String()+"\n"), 0o600))
	record(t, r, dir, "--recipient", identity.Recipient().String())
}

func checkEncryptedBackup(t *testing.T, r release, dir string) {
	restore(t, r, dir, "--identity", filepath.Join(dir, identityFile))
}

var logPosition = regexp.MustCompile(`[0-9a-f]{40}:(\d+)`)

// record writes a repository with a base, and a log that ends with FLUSHALL.
func record(t *testing.T, r release, dir string, options ...string) {
	c := startSource(t, r, t.TempDir(), "--repl-diskless-sync-delay", "0")
	kill := startBackup(t, c.Info(t, "tcp_port"), dir, options...)
	awaitStored(t, dir, c)
	r.write(t, c, logPart, dataScript)
	c.Must(t, "FLUSHALL")
	awaitStored(t, dir, c)
	kill()
}

func startBackup(t *testing.T, port, dir string, options ...string) (kill func()) {
	path := filepath.Join(dir, repositoryDir)
	args := []string{"run", backupHost + ":" + port, path, "--spool", t.TempDir()}
	return oracle.Background(t, oracle.ToolCommand(t, "redis-backup", append(args, options...)...))
}

// awaitStored waits until the repository of a fixture can be restored up to the present offsets of the masters.
func awaitStored(t *testing.T, dir string, masters ...*oracle.Client) {
	t.Helper()
	for _, c := range masters {
		offset := c.InfoInt(t, "master_repl_offset")
		oracle.Eventually(t, "the backup has caught up", func() bool {
			// This fails while the repository is empty.
			list, _ := oracle.ToolCommand(t, "redis-backup", "list", filepath.Join(dir, repositoryDir)).Output()
			id := c.Info(t, "master_replid") // it changes when the first replica connects
			return slices.ContainsFunc(logPosition.FindAllStringSubmatch(string(list), -1), func(match []string) bool {
				stored, err := strconv.ParseInt(match[1], 10, 64)
				return err == nil && stored >= offset && strings.HasPrefix(match[0], id)
			})
		})
	}
}

// restore undoes the FLUSHALL of record.
func restore(t *testing.T, r release, dir string, options ...string) {
	path := upgradeRepository(t, r, dir)
	run := func(args ...string) string { return runBackup(t, slices.Concat(args, options, []string{path})...) }
	run("verify", "--max-age", "0", "--server", oracle.Ours(t).Path)
	position := logPosition.FindString(run("log", "--command", "flushall"))
	c := restored(t, path, append(options, "--before", position)...)
	if r == firstBackups { // its server did not store value-compression
		r.check(t, c, dataScript)
	} else {
		checkLoaded(t, r, c)
	}
	wantParts(t, runBackup(t, "configure", path), backupHost)
}

// restored starts a server on what a restore writes.
func restored(t *testing.T, path string, options ...string) *oracle.Client {
	t.Helper()
	dir := t.TempDir()
	args := []string{"restore", path, "--output", filepath.Join(dir, "dump.rdb"), "--server", oracle.Ours(t).Path}
	t.Log(runBackup(t, append(args, options...)...))
	return start(t, dir)
}

// firstBackups has repositories in version 0 of the format.
const firstBackups = release("8b889c72-backup")

// upgradeRepository applies the upgrade step that the repository of a fixture needs, if any, and returns its path.
func upgradeRepository(t *testing.T, r release, dir string) string {
	path := filepath.Join(dir, repositoryDir)
	if r != firstBackups {
		return path
	}
	original := actualChecksums(t, filepath.Join(path, "v1", "*", "*"))
	wantRefusal(t, "redis-backup convert", "redis-backup", "list", path)
	wantRefusal(t, "not empty", "redis-backup", "convert", path, path)
	converted := t.TempDir()
	runBackup(t, "convert", path, converted)
	runBackup(t, "convert", path, converted) // as after an interruption
	runBackup(t, "configure", converted, "--source", backupHost, "--retain", "0", "--recipient", "none")
	if !slices.Equal(actualChecksums(t, filepath.Join(path, "v1", "*", "*")), original) {
		t.Error("the conversion has changed the original")
	}
	return converted
}

func TestConversionGoesOnAfterDamage(t *testing.T) {
	path := filepath.Join(unpack(t, firstBackups.file("restarted-backup.zip")), repositoryDir)
	segments, err := filepath.Glob(filepath.Join(path, "v1", "log", "main_*_0_3839_*"))
	must(t, err)
	must(t, os.Truncate(segments[0], int64(len(read(t, segments[0]))-1)))
	converted := t.TempDir()
	wantRefusal(t, filepath.Base(segments[0])+": damaged", "redis-backup", "convert", path, converted)
	oracle.Want(t, restored(t, converted), strconv.Itoa(3*manyKeys-3), "DBSIZE")
}

func TestConversionIncludesTheSpool(t *testing.T) {
	dir := unpack(t, firstBackups.file("restarted-backup.zip"))
	path, spool := filepath.Join(dir, repositoryDir), t.TempDir()
	wantRefusal(t, "has no spool", "redis-backup", "convert", path, t.TempDir(), "--spool", spool)

	// A spool is named after its repository, and has the same layout.
	hash := sha256.Sum256([]byte(path))
	waiting := filepath.Join(spool, hex.EncodeToString(hash[:8]), "v1")
	must(t, os.MkdirAll(waiting, 0o700))
	must(t, os.Rename(filepath.Join(path, "v1", "log"), filepath.Join(waiting, "log")))
	converted := t.TempDir()
	wantParts(t, runBackup(t, "convert", path, converted), "--spool")
	runBackup(t, "convert", path, converted, "--spool", spool)
	oracle.Want(t, restored(t, converted), strconv.Itoa(3*manyKeys-3), "DBSIZE")
}

func TestRunRefusesAnotherFormat(t *testing.T) {
	source := backupHost + ":" + start(t, t.TempDir()).Info(t, "tcp_port")
	earlier := filepath.Join(unpack(t, firstBackups.file("backup.zip")), repositoryDir)
	wantRefusal(t, "redis-backup convert", "redis-backup", "run", source, earlier, "--spool", t.TempDir())

	newer := filepath.Join(unpack(t, latest.file("backup.zip")), repositoryDir)
	must(t, os.Rename(filepath.Join(newer, "v1"), filepath.Join(newer, "v"+next(formats.Backup))))
	wantRefusal(t, refusal, "redis-backup", "run", source, newer, "--spool", t.TempDir())
}

// writeRestartedBackup writes a repository with three timelines. A new replication ID begins the second, which continues
// the first. The third follows a restart from an AOF, and has a base of its own.
func writeRestartedBackup(t *testing.T, _ release, dir string) {
	n := deploytest.StartNode(t, oracle.Ours(t), "appendonly yes", "appendfsync always")
	kill := startBackup(t, n.Port, dir)
	writeStored(t, dir, n, "first:")
	n.Client(t).Must(t, "REPLICAOF", recordedHost, n.Port)
	n.Client(t).Must(t, "REPLICAOF", "NO", "ONE")
	writeStored(t, dir, n, "second:")
	n.Kill(t)
	n.Start(t)
	writeStored(t, dir, n, "third:")
	kill()
}

func checkRestartedBackup(t *testing.T, r release, dir string) {
	path := upgradeRepository(t, r, dir)
	oracle.Want(t, restored(t, path), strconv.Itoa(3*manyKeys-3), "DBSIZE")
	position := logPosition.FindString(runBackup(t, "log", path, "--command", "del", "--key", "second:0"))
	oracle.Want(t, restored(t, path, "--before", position), strconv.Itoa(2*manyKeys-1), "DBSIZE")
}

// writeStored sets manyKeys keys, deletes the first one, and waits until the repository of a fixture has these writes.
func writeStored(t *testing.T, dir string, n *deploytest.Node, prefix string) {
	c := n.Client(t)
	awaitStored(t, dir, c)
	setKeys(t, c, prefix)
	c.Must(t, "DEL", prefix+"0")
	awaitStored(t, dir, c)
}

// writeCrashedBackup writes a repository in which two timelines fork from the first, because the source has loaded the
// same RDB file twice. Only version 0 of the format chooses between them.
func writeCrashedBackup(t *testing.T, _ release, dir string) {
	n := deploytest.StartNode(t, oracle.Ours(t), loseUnsavedWrites)
	kill := startBackup(t, n.Port, dir)
	writeStored(t, dir, n, "first:")
	n.Client(t).Must(t, "SAVE")
	n.Kill(t)
	n.Start(t)
	writeStored(t, dir, n, "lost:")
	n.Kill(t)
	n.Start(t)
	writeStored(t, dir, n, "third:")
	kill()
}

func checkCrashedBackup(t *testing.T, r release, dir string) {
	path := upgradeRepository(t, r, dir)
	oracle.Want(t, restored(t, path), "2", "EXISTS", "first:1", "third:1")
	position := logPosition.FindString(runBackup(t, "log", path, "--command", "del", "--key", "lost:0"))
	oracle.Want(t, restored(t, path, "--before", position), strconv.Itoa(2*manyKeys-1), "DBSIZE")
}

func runBackup(t *testing.T, args ...string) string {
	t.Helper()
	output, err := oracle.ToolCommand(t, "redis-backup", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("redis-backup %q: %v\n%s", args, err, output)
	}
	return string(output)
}
