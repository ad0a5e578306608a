package compression

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// skipIfEager skips a test that needs servers without compression.
func skipIfEager(t *testing.T) {
	t.Helper()
	if oracle.Ours(t).Compresses {
		t.Skip("all servers are started with value-compression")
	}
}

func setCompression(t *testing.T, c *oracle.Client, value string) {
	t.Helper()
	c.Must(t, "CONFIG", "SET", "value-compression", value)
}

func compressionOf(t *testing.T, c *oracle.Client) string {
	t.Helper()
	return string(c.Must(t, "CONFIG", "GET", "value-compression").Elems[1].Text)
}

func wantCompression(t *testing.T, c *oracle.Client, want string) {
	t.Helper()
	if got := compressionOf(t, c); got != want {
		t.Fatalf("value-compression is %s, want %s", got, want)
	}
}

// storePadded stores strings of 60 KB that shrink to almost nothing, in slot 3300.
func storePadded(t *testing.T, c *oracle.Client, keys int) {
	t.Helper()
	for key := range keys {
		c.Must(t, "SETRANGE", "{b}"+strconv.Itoa(key), "60000", "x")
	}
}

func startReplica(t *testing.T, master *oracle.Server, args ...string) *oracle.Client {
	t.Helper()
	c := start(t, append(args, "--replicaof", master.HostPort())...).Client(t)
	awaitInfo(t, c, "master_link_status", "up")
	return c
}

func awaitReplicas(t *testing.T, master *oracle.Client, replicas ...*oracle.Client) {
	t.Helper()
	offset := master.InfoInt(t, "master_repl_offset")
	for _, r := range replicas {
		oracle.Eventually(t, "the replica has caught up", func() bool {
			return r.InfoInt(t, "master_repl_offset") >= offset
		})
	}
}

func TestSettingFollowsFiles(t *testing.T) {
	skipIfEager(t)
	for name, line := range map[string]string{
		"RDB":              "SAVE",
		"AOF":              "PING --appendonly yes",
		"preamble":         "BGREWRITEAOF --appendonly yes",
		"base of commands": "BGREWRITEAOF --appendonly yes --aof-use-rdb-preamble no",
	} {
		t.Run(name, func(t *testing.T) {
			dir, words := t.TempDir(), strings.Fields(line)
			s := startIn(t, dir, words[1:]...)
			c := s.Client(t)
			setCompression(t, c, "yes")
			c.Must(t, words[0])
			awaitInfo(t, c, "aof_rewrite_in_progress", "0")
			stop(t, s)
			wantCompression(t, startIn(t, dir, words[1:]...).Client(t), "yes")
		})
	}
}

func TestMalformedAndUnknownNotesAreSkipped(t *testing.T) {
	skipIfEager(t)
	var commands []byte
	for _, note := range []string{"value-compression:yes", "value-compression:maybe", "of-a-newer-server:no"} {
		commands = resp.AppendCommand(commands, "REPLCONF", "capa", "vermilion:"+note)
	}
	commands = resp.AppendCommand(commands, "SET", "k", "v")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "appendonly.aof"), commands, 0o600); err != nil {
		t.Fatal(err)
	}
	s := startIn(t, dir, "--appendonly", "yes")
	c := s.Client(t)
	wantCompression(t, c, "yes")
	if got := c.Must(t, "GET", "k"); string(got.Text) != "v" {
		t.Errorf("the key after the notes is %s", got)
	}
	oracle.Eventually(t, "the server logs the malformed note", func() bool {
		return strings.Contains(s.Log.String(), `malformed note "vermilion:value-compression:maybe"`)
	})
}

func TestSettingFollowsReplication(t *testing.T) {
	skipIfEager(t)
	master := startMaster(t)
	m, early := master.Client(t), startReplica(t, master, "--appendonly", "yes")
	awaitInfo(t, early, "aof_rewrite_in_progress", "0")

	// A client cannot forge the note, on a replica or through the master's stream.
	forged := []string{"REPLCONF", "capa", "vermilion:value-compression:yes"}
	early.Must(t, forged...)
	for _, command := range [][]string{forged, {"MULTI"}, {"SET", "k", "v"}, forged, {"DEL", "k"}, {"EXEC"}} {
		m.Must(t, command...)
	}
	awaitReplicas(t, m, early)
	wantCompression(t, m, "no")
	wantCompression(t, early, "no")

	m.Must(t, "CLIENT", "PAUSE", "3600000", "WRITE")
	m.Must(t, "CONFIG", "SET", "value-compression", "yes", "value-compression-idle-seconds", "3600")
	awaitReplicas(t, m, early)
	wantCompression(t, early, "no")
	m.Must(t, "CLIENT", "UNPAUSE")
	oracle.Eventually(t, "the replica has the setting", func() bool { return compressionOf(t, early) == "yes" })
	setCompression(t, early, "no")
	early.Must(t, "DEBUG", "LOADAOF")
	wantCompression(t, early, "yes")

	storePadded(t, m, 3)
	late := startReplica(t, master, "--repl-diskless-load", "swapdb")
	if n := late.InfoInt(t, "compressed_values"); n != 3 {
		t.Errorf("%d of 3 values were compressed by the full sync", n)
	}
	configured := startReplica(t, master, "--value-compression", "yes")
	setCompression(t, m, "no")
	awaitReplicas(t, m, early, late, configured)
	wantCompression(t, early, "no")
	wantCompression(t, late, "no")
	wantCompression(t, configured, "yes")

	m.Must(t, "CONFIG", "SET", "value-compression", "yes", "value-compression-eager", "yes")
	awaitReplicas(t, m, early)
	wantCompression(t, early, "no")
	wantCompression(t, startReplica(t, master), "no")
}

func TestSettingOfGroup(t *testing.T) {
	skipIfEager(t)
	dir := t.TempDir()
	c := startIn(t, dir, "--value-compression", "yes").Client(t)
	storePadded(t, c, 1)
	c.Must(t, "SAVE")
	g := grouptest.New(t, grouptest.Options{
		Args: []string{"--repl-diskless-sync-delay", "0"}, ElectionTimeout: grouptest.SteadyTimeout,
	})
	if err := os.Rename(filepath.Join(dir, "dump.rdb"), filepath.Join(g.Nodes[0].Dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	for _, n := range g.Nodes {
		n.Start(t)
	}
	leader := g.AwaitHealthy(t)
	follower := g.Others(leader)[0]
	replica := start(t, "--replicaof", strings.Replace(leader.Addr, ":", " ", 1)).Client(t)
	awaitAll := func(want string) {
		for _, c := range []*oracle.Client{leader.Client(t), follower.Client(t), replica} {
			oracle.Eventually(t, "the setting is "+want, func() bool { return compressionOf(t, c) == want })
		}
	}
	awaitAll("yes")
	g.Must(t, "CONFIG", "SET", "value-compression", "no")
	g.Must(t, "SET", "after", "the change")
	follower.Kill(t)
	follower.Start(t)
	g.AwaitSameDigest(t)
	awaitAll("no")
}

func TestAdoptedSettingHoldsEviction(t *testing.T) {
	skipIfEager(t)
	master := startMaster(t)
	m := master.Client(t)
	setCompression(t, m, "yes")
	m.Must(t, "SETRANGE", "too long to compress", "12000000", "x")
	for _, decision := range []string{"CONFIG SET maxmemory-policy allkeys-lru", "FLUSHALL SYNC"} {
		// With a lower tenacity, writes are accepted if the search for compressible values takes too long.
		c := startReplica(t, master, "--maxmemory", "10mb", "--maxmemory-policy", "allkeys-lru",
			"--maxmemory-eviction-tenacity", "100")
		c.Must(t, "REPLICAOF", "NO", "ONE")
		if reply, err := c.Do("SET", "k", "v"); err != nil || !strings.Contains(reply.String(), "OOM") {
			t.Fatalf("SET: %s, %v", reply, err)
		}
		if n := c.InfoInt(t, "evicted_keys"); n != 0 {
			t.Fatalf("%d keys were evicted", n)
		}
		c.Must(t, strings.Fields(decision)...)
		c.Must(t, "SETRANGE", "k", "12000000", "x")
		c.Must(t, "SET", "evicts", "k")
	}
}

// startShards starts a cluster in which only the source has compression, and padded strings.
func startShards(t *testing.T, keys int) (source, target *oracle.Server) {
	t.Helper()
	skipIfEager(t)
	source, target = start(t, append(clusterArgs(t), atOnce...)...), start(t, clusterArgs(t)...)
	oracletest.FormCluster(t, []string{source.Addr, target.Addr}, nil)
	c := source.Client(t)
	storePadded(t, c, keys)
	setCompression(t, c, "yes")
	awaitInfo(t, c, "compressed_values", strconv.Itoa(keys))
	return source, target
}

func idOf(t *testing.T, c *oracle.Client) string {
	t.Helper()
	return string(c.Must(t, "CLUSTER", "MYID").Text)
}

func awaitMigration(t *testing.T, c *oracle.Client, text string) {
	t.Helper()
	oracle.Eventually(t, "the migration reports "+text, func() bool {
		return strings.Contains(c.Must(t, "CLUSTER", "GETSLOTMIGRATIONS").String(), text)
	})
}

func TestSettingFollowsSlots(t *testing.T) {
	source, target := startShards(t, 2)
	from, to := source.Client(t), target.Client(t)
	from.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "0", "NODE", idOf(t, to))
	awaitMigration(t, from, "success")
	wantCompression(t, to, "yes")

	setCompression(t, to, "no")
	to.Must(t, "CLUSTER", "SETSLOT", "3300", "IMPORTING", idOf(t, from))
	host, port, _ := strings.Cut(target.Addr, ":")
	for key, step := range []struct{ rule, want string }{{"-config|set", "no"}, {"+config|set", "yes"}} {
		to.Must(t, "ACL", "SETUSER", "default", step.rule)
		from.Must(t, "MIGRATE", host, port, "{b}"+strconv.Itoa(key), "0", "60000")
		wantCompression(t, to, step.want)
	}
}

// A list or stream arrives as one command that is larger than the target's maxmemory.
func TestMigrationOfLargeValue(t *testing.T) {
	for _, s := range []shape{shapes[1], shapes[3]} {
		t.Run(s.name, func(t *testing.T) {
			source, target := startShards(t, 2)
			from, to := source.Client(t), target.Client(t)
			s.name, s.perKey = "{b}large", 25_000
			s.store(t, from, s.perKey)
			from.Must(t, "CONFIG", "SET", "rdbcompression", "no")
			to.Must(t, "CONFIG", "SET", "maxmemory", strconv.Itoa(tightMaxmemory), "maxmemory-policy", "allkeys-lru")
			to.Must(t, "SET", "{a}bystander", "1")
			from.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "3300", "3300", "NODE", idOf(t, to))
			var state string
			oracle.Eventually(t, "the migration has ended", func() bool {
				state = from.Must(t, "CLUSTER", "GETSLOTMIGRATIONS").String()
				return strings.Contains(state, "success") || strings.Contains(state, "failed")
			})
			if !strings.Contains(state, "success") {
				t.Errorf("got %s", state)
			}
			wantInfo(t, to, "evicted_keys", 0)
		})
	}
}

func TestStalledMigrationIsBounded(t *testing.T) {
	source, target := startShards(t, 500)
	from, to := source.Client(t), target.Client(t)
	from.Must(t, "CONFIG", "SET", "maxmemory", "10mb", "rdbcompression", "no", "rdb-key-save-delay", "10000000")
	defer from.Must(t, "CONFIG", "SET", "rdb-key-save-delay", "0") // for the save at shutdown
	from.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "3300", "3300", "NODE", idOf(t, to))
	oracle.Eventually(t, "the scan has begun", func() bool { return to.InfoInt(t, "compressed_values") != 0 })
	// Nothing is sent while a script runs.
	const script = `local function used() return redis.call('INFO', 'memory'):match('used_memory:(%d+)') end
		local before = used()
		for key = 0, 499 do redis.call('EXPIRE', '{b}' .. key, 100000) end
		return tostring(used() - before)`
	growth, err := strconv.Atoi(string(from.Must(t, "EVAL", script, "0").Text))
	if err != nil || growth < 4<<20 || growth > 20<<20 {
		t.Errorf("used_memory has grown by %d bytes, %v", growth, err)
	}
	awaitMigration(t, from, "exceed maxmemory")
}

func TestSettingFollowsTools(t *testing.T) {
	skipIfEager(t)
	source, repository := startMaster(t), t.TempDir()
	setCompression(t, source.Client(t), "yes")
	storePadded(t, source.Client(t), 300)
	target := start(t, "--maxmemory", "16mb")
	to := target.Client(t)
	run := func(wantOK bool, wantText, program string, args ...string) {
		t.Helper()
		out, err := oracle.ToolCommand(t, program, args...).CombinedOutput()
		if (err == nil) != wantOK || !strings.Contains(string(out), wantText) {
			t.Fatalf("%s %v: %v, want %q in:\n%s", program, args, err, wantText, out)
		}
	}
	run(true, "", "redis-backup", "base", source.Addr, repository)
	restore := []string{"restore", repository, "--server", oracle.Ours(t).Path, "--target", target.Addr}
	run(true, "would turn on", "redis-backup", append(restore, "--dry-run")...)
	wantCompression(t, to, "no")
	to.Must(t, "ACL", "SETUSER", "default", "-config|set")
	run(false, "could not turn on", "redis-backup", restore...)
	to.Must(t, "FLUSHALL")
	to.Must(t, "ACL", "SETUSER", "default", "+config|set")
	run(true, "turned on", "redis-backup", restore...)

	to.Must(t, "FLUSHALL")
	setCompression(t, to, "no")
	run(true, "turned on", "redis-migrate", "--once", source.Addr, target.Addr)
	wantCompression(t, to, "yes")
}

// A slot that does not fit, even compressed, stays at its source if the target may not evict for it.
func TestMigrationWithoutEviction(t *testing.T) {
	source, target := startShards(t, 2)
	from, to := source.Client(t), target.Client(t)
	for i := range 40 {
		from.Must(t, "SET", "{b}large"+strconv.Itoa(i), strings.Repeat("v", 1<<19)) // too long to be compressed
	}
	to.Must(t, "SET", "{a}bystander", "1")
	limit := strconv.FormatInt(countedMemory(t, to)+8<<20, 10)
	to.Must(t, "CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "noeviction")
	from.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "3300", "3300", "NODE", idOf(t, to))
	awaitMigration(t, from, "failed")
	wantInfo(t, to, "evicted_keys", 0)
}
