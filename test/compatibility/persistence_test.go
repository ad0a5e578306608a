package compatibility

import (
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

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
	oracle.Want(t, c, "value-compression yes", "CONFIG", "GET", "value-compression")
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
		oracle.Want(t, c, "a", "SMEMBERS", "set")
		oracle.Want(t, c, "a 1", "HGETALL", "hash")
		oracle.Want(t, c, "1 1-1 1-1 ann 1", "XPENDING", "stream", "workers")
		if version >= firstWithFieldExpiry {
			oracle.Want(t, c, "32503680000", "HEXPIRETIME", "hash", "FIELDS", "1", "a")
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
		oracle.Want(t, restored, send(t, loaded, "DEBUG DIGEST-VALUE "+key), "DEBUG", "DIGEST-VALUE", key)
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
	oracle.Want(t, c, "1000", "FT.SEARCH", "texts", "word", "LIMIT", "0", "0")
	if c.InfoInt(t, "search_documents_indexed_by_file") == 0 {
		t.Fatal("the file has no segment")
	}
}

// checkSegment checks only the results, because a server is free to rebuild the segment.
func checkSegment(t *testing.T, _ release, dir string) {
	c := start(t, dir, "--search-timeout", "0")
	oracle.Want(t, c, "1000", "FT.SEARCH", "texts", "word", "LIMIT", "0", "0")
	oracle.Want(t, c, "1 7", split(t, `FT.SEARCH texts '"word w7"' NOCONTENT`)...)
}

// writeAOF turns the save rules off, as do the other writers of an AOF. Otherwise the shutdown would add an RDB file
// with the same data, which could hide a fault in loading the AOF.
func writeAOF(preamble string) func(*testing.T, release, string) {
	return func(t *testing.T, r release, dir string) {
		c := startSource(t, r, dir, "--save", "", "--appendonly", "yes", "--aof-use-rdb-preamble", preamble)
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

// writeJournal writes what a crash leaves of a server with save rules.
func writeJournal(t *testing.T, r release, dir string) {
	live := t.TempDir()
	c := startSource(t, r, live)
	c.Must(t, "SAVE")
	r.write(t, c, logPart, dataScript)
	must(t, os.CopyFS(dir, os.DirFS(live)))
}

// writeCompactedJournal is writeJournal for a journal that has a base of its own.
func writeCompactedJournal(t *testing.T, r release, dir string) {
	live := t.TempDir()
	c := startSource(t, r, live, "--journal", "no")
	send(t, c, "CONFIG SET journal yes")
	oracle.Eventually(t, "the journal has a base", func() bool { return c.Info(t, "journal_active") == "1" })
	r.write(t, c, logPart, dataScript)
	must(t, os.CopyFS(dir, os.DirFS(live)))
}

// writeLaterAOF writes an RDB file, an AOF with more data, and the record that makes a server load that without being
// configured to.
func writeLaterAOF(t *testing.T, r release, dir string) {
	c := startSource(t, r, dir, "--save", "", "--appendonly", "yes")
	c.Must(t, "SAVE")
	r.write(t, c, logPart, dataScript)
}

// writeCompressionNote writes an AOF in which only a note among the commands says that compression is on.
func writeCompressionNote(t *testing.T, _ release, dir string) {
	c := start(t, dir, "--save", "", "--appendonly", "yes")
	send(t, c, "CONFIG SET value-compression yes")
	send(t, c, "SET key value")
}

func checkCompressionNote(t *testing.T, _ release, dir string) {
	c := start(t, dir, "--appendonly", "yes")
	oracle.Want(t, c, "value", "GET", "key")
	oracle.Want(t, c, "value-compression yes", "CONFIG", "GET", "value-compression")
}
