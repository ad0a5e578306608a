package compatibility

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"filippo.io/age"

	"vermilion/test/oracle"
)

// startSource starts a server in dir, with the first part of the data, and waits until it compresses values.
func startSource(t *testing.T, r release, dir string, args ...string) *oracle.Client {
	t.Helper()
	args = append(args, "--value-compression", "yes", "--value-compression-idle-seconds", "0")
	c := start(t, dir, args...)
	r.write(t, c, snapshotPart, dataScript)
	oracle.Eventually(t, "values are compressed", func() bool { return c.InfoInt(t, "compressed_values") > 0 })
	return c
}

// checkLoaded checks a server that has loaded the files of startSource. They hold plain values, and a mark that turns
// compression on.
func checkLoaded(t *testing.T, r release, c *oracle.Client) {
	t.Helper()
	r.check(t, c, dataScript)
	want(t, c, "CONFIG GET value-compression", "value-compression yes")
}

func writeRDB(t *testing.T, r release, dir string) {
	c := startSource(t, r, dir)
	r.write(t, c, logPart, dataScript)
	c.Must(t, "SAVE")
}

func checkRDB(t *testing.T, r release, dir string) { checkLoaded(t, r, start(t, dir)) }

var rdbVersions = []int{10, 11, 12, 13, 14, 80}

// firstWithFieldExpiry is the first RDB version that stores the expiration times of hash fields.
const firstWithFieldExpiry = 12

// writeVersions writes an RDB file of each version, with the types whose encodings differ, and in another database.
func writeVersions(t *testing.T, _ release, dir string) {
	for _, version := range rdbVersions {
		name := strconv.Itoa(version)
		c := start(t, dir, "--dbfilename", name+".rdb", "--rdb-version", name)
		for _, line := range []string{
			"SELECT 5", "SADD set a", "HSET hash a 1", "XADD stream 1-1 n 1", "XGROUP CREATE stream workers 0",
			"XREADGROUP GROUP workers ann STREAMS stream >",
		} {
			send(t, c, line)
		}
		if version >= firstWithFieldExpiry {
			send(t, c, "HEXPIREAT hash 32503680000 FIELDS 1 a")
		}
		c.Must(t, "SAVE")
	}
}

func checkVersions(t *testing.T, _ release, dir string) {
	for _, version := range rdbVersions {
		c := start(t, dir, "--dbfilename", strconv.Itoa(version)+".rdb")
		send(t, c, "SELECT 5")
		want(t, c, "SMEMBERS set", "a")
		want(t, c, "HGETALL hash", "a 1")
		want(t, c, "XPENDING stream workers", "1 1-1 1-1 ann 1")
		if version >= firstWithFieldExpiry {
			want(t, c, "HEXPIRETIME hash FIELDS 1 a", "32503680000")
		}
	}
}

// writePayloads writes the reply to DUMP for each key, into a file that is named after the key.
func writePayloads(t *testing.T, r release, dir string) {
	c := startSource(t, r, t.TempDir())
	for key := range strings.FieldsSeq(send(t, c, "KEYS *")) {
		must(t, os.WriteFile(filepath.Join(dir, url.QueryEscape(key)), c.Must(t, "DUMP", key).Text, 0o600))
	}
}

// checkPayloads compares each restored value with the one in the release's RDB file, which checkRDB checks.
func checkPayloads(t *testing.T, r release, dir string) {
	loaded, restored := start(t, unpack(t, r.file("rdb.zip"))), start(t, t.TempDir())
	for key := range strings.FieldsSeq(send(t, loaded, "KEYS {"+snapshotPart+"}*")) {
		restored.Must(t, "RESTORE", key, "0", read(t, filepath.Join(dir, url.QueryEscape(key))))
		// The other value loses what a payload does not hold: its expiration time and its compaction rules.
		loaded.Must(t, "RESTORE", key, "0", string(loaded.Must(t, "DUMP", key).Text), "REPLACE")
		want(t, restored, "DEBUG DIGEST-VALUE "+key, send(t, loaded, "DEBUG DIGEST-VALUE "+key))
	}
}

// writeSegment writes an RDB file with an index segment, which is saved only if it is flushed and has 1 MB or more.
func writeSegment(t *testing.T, _ release, dir string) {
	c := start(t, dir, "--search-timeout", "0")
	send(t, c, "FT.CREATE texts SCHEMA text TEXT")
	c.Must(t, "EVAL", "for i = 0, 1000 do redis.call('HSET', i, 'text', ('word '):rep(2500) .. 'w' .. i) end", "0")
	send(t, c, "DEL 0") // the collector flushes only a buffer with deleted documents
	send(t, c, "_FT.DEBUG GC_FORCEINVOKE texts")
	send(t, c, "DEBUG RELOAD")
	want(t, c, "FT.SEARCH texts word LIMIT 0 0", "1000")
	if c.InfoInt(t, "search_documents_indexed_by_file") == 0 {
		t.Fatal("the file has no segment")
	}
}

// checkSegment checks only the results, because a server is free to rebuild the segment.
func checkSegment(t *testing.T, _ release, dir string) {
	c := start(t, dir, "--search-timeout", "0")
	want(t, c, "FT.SEARCH texts word LIMIT 0 0", "1000")
	want(t, c, `FT.SEARCH texts '"word w7"' NOCONTENT`, "1 7")
}

func writeAOF(preamble string) func(*testing.T, release, string) {
	return func(t *testing.T, r release, dir string) {
		c := startSource(t, r, dir, "--appendonly", "yes", "--aof-use-rdb-preamble", preamble)
		c.Must(t, "BGREWRITEAOF")
		oracle.Eventually(t, "the rewrite ends", func() bool { return c.Info(t, "aof_rewrite_in_progress") == "0" })
		if status := c.Info(t, "aof_last_bgrewrite_status"); status != "ok" {
			t.Fatalf("the status of the rewrite is %s", status)
		}
		r.write(t, c, logPart, dataScript)
	}
}

func checkAOF(t *testing.T, r release, dir string) {
	checkLoaded(t, r, start(t, dir, "--appendonly", "yes", "--aof-load-truncated", "no"))
}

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
	address := backupHost + ":" + c.Info(t, "tcp_port")
	path := filepath.Join(dir, repositoryDir)
	args := append([]string{"run", address, path, "--spool", t.TempDir(), "--verify-interval", "0"}, options...)
	kill := oracle.Background(t, oracle.ToolCommand(t, "redis-backup", args...))
	awaitStored(t, path, 0)
	r.write(t, c, logPart, dataScript)
	c.Must(t, "FLUSHALL")
	awaitStored(t, path, c.InfoInt(t, "master_repl_offset"))
	kill()
}

// awaitStored waits until a repository can be restored up to an offset.
func awaitStored(t *testing.T, path string, offset int64) {
	t.Helper()
	oracle.Eventually(t, "the backup has caught up", func() bool {
		list, _ := oracle.ToolCommand(t, "redis-backup", "list", path).Output() // fails while the repository is empty
		return slices.ContainsFunc(logPosition.FindAllStringSubmatch(string(list), -1), func(match []string) bool {
			stored, err := strconv.ParseInt(match[1], 10, 64)
			return err == nil && stored >= offset
		})
	})
}

// restore undoes the FLUSHALL of record.
func restore(t *testing.T, r release, dir string, options ...string) {
	run := func(args ...string) string {
		return runBackup(t, slices.Concat(args, options, []string{filepath.Join(dir, repositoryDir)})...)
	}
	server := oracle.Ours(t).Path
	run("verify", "--max-age", "0", "--server", server)
	position := logPosition.FindString(run("log", "--command", "flushall"))
	run("restore", "--before", position, "--output", filepath.Join(dir, "dump.rdb"), "--server", server)
	checkLoaded(t, r, start(t, dir))
	wantParts(t, runBackup(t, "configure", filepath.Join(dir, repositoryDir)), backupHost)
}

func runBackup(t *testing.T, args ...string) string {
	t.Helper()
	output, err := oracle.ToolCommand(t, "redis-backup", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("redis-backup %q: %v\n%s", args, err, output)
	}
	return string(output)
}
