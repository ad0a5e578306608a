package compatibility

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// startConfigured starts a server with a configuration file in dir.
func startConfigured(t *testing.T, dir, file string, args ...string) *oracle.Client {
	t.Helper()
	bin := oracle.Ours(t)
	bin.Args = append([]string{filepath.Join(dir, file)}, args...)
	return launch(t, bin, dir, oracle.Options{TCP: true}).Client(t)
}

var localSetting = regexp.MustCompile(`(?m)^(dir|port) .*\n`)

// createConfiguration writes a configuration file. Once the servers that start later have stopped, it removes the
// lines that they have added about this machine.
func createConfiguration(t *testing.T, file, text string) {
	t.Helper()
	must(t, os.WriteFile(file, []byte(text), 0o600))
	t.Cleanup(func() { must(t, os.WriteFile(file, []byte(localSetting.ReplaceAllString(read(t, file), "")), 0o600)) })
}

func writeConfiguration(t *testing.T, r release, dir string) {
	createConfiguration(t, filepath.Join(dir, "redis.conf"), "aclfile users.acl\n")
	must(t, os.WriteFile(filepath.Join(dir, "users.acl"), nil, 0o600))
	c := startConfigured(t, dir, "redis.conf")
	r.write(t, c, snapshotPart, r.standaloneSettings()...)
	r.write(t, c, logPart, r.standaloneSettings()...)
	c.Must(t, "ACL", "SAVE")
	c.Must(t, "CONFIG", "REWRITE")
}

func checkConfiguration(t *testing.T, r release, dir string) {
	r.check(t, startConfigured(t, dir, "redis.conf"), r.standaloneSettings()...)
}

// writePassword writes an ACL file that refers to requirepass, instead of holding its hash.
func writePassword(t *testing.T, _ release, dir string) {
	createConfiguration(t, filepath.Join(dir, "redis.conf"), "aclfile users.acl\nrequirepass secret\n")
	must(t, os.WriteFile(filepath.Join(dir, "users.acl"), nil, 0o600))
	c := startConfigured(t, dir, "redis.conf")
	c.Must(t, "AUTH", "secret")
	c.Must(t, "ACL", "SAVE")
	c.Must(t, "CONFIG", "REWRITE")
	wantParts(t, read(t, filepath.Join(dir, "users.acl")), "requirepass")
}

func checkPassword(t *testing.T, _ release, dir string) {
	c := startConfigured(t, dir, "redis.conf")
	oracle.WantError(t, c, "WRONGPASS", "AUTH", "default", "other")
	oracle.Want(t, c, "OK", "AUTH", "secret")
}

// writeParameters writes all names of all parameters.
func writeParameters(t *testing.T, _ release, dir string) {
	var names strings.Builder
	for _, p := range config.Params() {
		fmt.Fprintln(&names, p.Name, p.Alias, p.Valkey)
	}
	must(t, os.WriteFile(filepath.Join(dir, "names"), []byte(names.String()), 0o600))
}

// deletedParameters are those for which CHANGELOG.md has the upgrade step to remove them from the configuration. Each has
// a value that was not its default.
var deletedParameters = map[string]string{
	"repl-rollback-timeout": "77", "repl-rollback-replicas": "2", "repl-kept-copies": "7",
	"maxmemory-shrink-protection": "yes", "cluster-slot-migration-eviction": "no",
}

// writeDeletedParameters needs a server that still has them.
func writeDeletedParameters(t *testing.T, r release, dir string) {
	var options []string
	for name, value := range deletedParameters {
		options = append(options, "--"+name, value)
	}
	createConfiguration(t, filepath.Join(dir, "redis.conf"), "")
	c := startConfigured(t, dir, "redis.conf", options...)
	r.write(t, c, snapshotPart, settingsScript)
	r.write(t, c, logPart, settingsScript)
	c.Must(t, "CONFIG", "REWRITE")
}

func checkDeletedParameters(t *testing.T, r release, dir string) {
	file := filepath.Join(dir, "redis.conf")
	text := read(t, file)
	for name, value := range deletedParameters {
		line := name + " " + value + "\n"
		wantParts(t, text, line)
		text = strings.Replace(text, line, "", 1)
	}
	must(t, os.WriteFile(file, []byte(text), 0o600))
	checkConfiguration(t, r, dir)
}

func checkParameters(t *testing.T, _ release, dir string) {
	for name := range strings.FieldsSeq(read(t, filepath.Join(dir, "names"))) {
		if config.Lookup(name) == nil && deletedParameters[name] == "" {
			t.Errorf("the parameter %s is no longer accepted", name)
		}
	}
}

func writeCluster(t *testing.T, _ release, dir string) {
	shards := deploytest.StartCluster(t, 1, "bind 127.0.0.1 "+recordedHost, "cluster-announce-ip "+recordedHost)
	master := shards[0][0]
	c := master.Client(t)
	oracle.Eventually(t, "the master knows the announced addresses", func() bool {
		return !strings.Contains(send(t, c, "CLUSTER NODES"), "127.0.0.1:")
	})
	c.Must(t, "CLUSTER", "SAVECONFIG")
	master.Kill(t)
	must(t, os.Rename(filepath.Join(master.Dir, "nodes.conf"), filepath.Join(dir, "nodes.conf")))
}

var nodeID = regexp.MustCompile(`(?m)^[0-9a-f]{40} `)

func checkCluster(t *testing.T, _ release, dir string) {
	ids := nodeID.FindAllString(read(t, filepath.Join(dir, "nodes.conf")), -1)
	c := start(t, dir, "--cluster-enabled", "yes")
	wantParts(t, send(t, c, "CLUSTER NODES"), append(ids, "myself,master", "slave", " 0-5460")...)
	wantParts(t, send(t, c, "CLUSTER INFO"), "slots_assigned:16384\r", "known_nodes:4\r", "current_epoch:3\r")
}

func writeSentinel(t *testing.T, _ release, dir string) {
	shard := deploytest.StartShard(t, 1, "bind 127.0.0.1 "+recordedHost, "replica-announce-ip "+recordedHost)
	createConfiguration(t, filepath.Join(dir, "sentinel.conf"), "")
	c := startConfigured(t, dir, "sentinel.conf", "--sentinel")
	c.Must(t, "SENTINEL", "MONITOR", "main", recordedHost, shard[0].Port, "2")
	c.Must(t, "SENTINEL", "SET", "main", "down-after-milliseconds", "12345")
	oracle.Eventually(t, "Sentinel knows the replica", func() bool {
		return len(c.Must(t, "SENTINEL", "REPLICAS", "main").Elems) == 1
	})
	c.Must(t, "SENTINEL", "FLUSHCONFIG")
}

func checkSentinel(t *testing.T, _ release, dir string) {
	stored := read(t, filepath.Join(dir, "sentinel.conf"))
	c := startConfigured(t, dir, "sentinel.conf", "--sentinel")
	wantParts(t, stored, "myid "+send(t, c, "SENTINEL MYID"),
		"monitor main "+send(t, c, "SENTINEL GET-MASTER-ADDR-BY-NAME main"))
	wantParts(t, send(t, c, "SENTINEL MASTER main"), "down-after-milliseconds 12345", "num-slaves 1", "quorum 2")
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}
