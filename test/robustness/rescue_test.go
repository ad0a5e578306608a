package robustness

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	check "vermilion/internal/tools/check/rdb"
	"vermilion/test/oracle"
)

// invalidValues are well-formed RDB values that their data types reject. Earlier versions could write the first two.
var invalidValues = []struct {
	name    string
	typ     entry.Type
	version int
	save    func(object.Writer)
}{
	{"suggestions", entry.Suggestions, 1, func(w object.Writer) { w.Uint(1) }},
	{"JSON", entry.JSON, 3, func(w object.Writer) { w.Text([]byte("{\"caf\xe9\":1}")) }},
	{"large JSON", entry.JSON, 3, func(w object.Writer) { w.Text(bytes.Repeat([]byte("["), 2<<20)) }},
}

// TestInvalidKey follows docs/operations/troubleshooting.md: the server and redis-check-rdb name the invalid key, and
// the other keys can be recovered.
func TestInvalidKey(t *testing.T) {
	for _, v := range invalidValues {
		w := rdb.NewWriter(nil, rdb.WriteOptions{})
		w.Header(rdb.Info{Version: "8.8.0"})
		w.SelectDB(0, 3, 0)
		for _, name := range []string{"before", "culprit", "after"} {
			key := rdb.Key{Name: []byte(name), Type: rdb.TypeString, Expire: -1, Idle: -1, Freq: -1}
			if name != "culprit" {
				w.Key(key)
				w.String([]byte(name))
				continue
			}
			key.Type = rdb.TypeModule2
			w.Key(key)
			w.Module(v.typ.String(), v.version, v.save)
		}
		if err := w.End(); err != nil {
			t.Fatal(err)
		}
		file := w.Take()

		var report strings.Builder
		_, err := check.Check(&report, "dump.rdb", bytes.NewReader(file), func(int64) {})
		if err == nil || !strings.Contains(report.String(), "Reading key 'culprit'") {
			t.Errorf("%s: redis-check-rdb printed:\n%s", v.name, &report)
		}
		t.Run(v.name+" in the RDB file", func(t *testing.T) { rescue(t, "dump.rdb", file, "no", "SAVE") })
		t.Run(v.name+" in the AOF", func(t *testing.T) { rescue(t, "appendonly.aof", file, "yes", "BGREWRITEAOF") })
	}
}

// rescue starts a server three times on a file with an invalid key: normally, with rdb-skip-invalid-keys, and normally
// again after the command in save has rewritten the file.
func rescue(t *testing.T, name string, file []byte, appendOnly, save string) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), file, 0o600); err != nil {
		t.Fatal(err)
	}
	usual := []string{"--appendonly", appendOnly}
	exit, log, err := oracle.RunToEnd(oracle.Ours(t), dir, "", append(usual, "--port", "0", "--unixsocket", "s")...)
	if err != nil || exit != 1 || !strings.Contains(log, `"culprit"`) || !strings.Contains(log, "rdb-skip-invalid-keys") {
		t.Fatalf("exit code %d, %v; log:\n%s", exit, err, log)
	}
	for _, skip := range []string{"yes", "no"} {
		server, err := oracle.Launch(oracle.Ours(t), dir, oracle.Options{Args: append(usual, "--rdb-skip-invalid-keys", skip)})
		if err != nil {
			t.Fatal(err)
		}
		defer server.Kill()
		c := server.Client(t)
		oracle.Eventually(t, "the data is loaded", func() bool { return c.Info(t, "loading") == "0" })
		if n, _ := c.Must(t, "EXISTS", "before", "after", "culprit").Int(); n != 2 {
			t.Errorf("with rdb-skip-invalid-keys %s there are %d keys, want 2", skip, n)
		}
		c.Must(t, save)
		oracle.Eventually(t, "the rewrite ends", func() bool { return c.Info(t, "aof_rewrite_in_progress") == "0" })
		if err := server.Stop(); err != nil {
			t.Fatal(err)
		}
		if named := strings.Contains(server.Log.String(), `"culprit"`); named != (skip == "yes") {
			t.Errorf("with rdb-skip-invalid-keys %s the log is:\n%s", skip, server.Log)
		}
	}
}
