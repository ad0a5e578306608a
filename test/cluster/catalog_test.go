package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// run runs the commands in script, which are separated by |, and fails the test on any error.
func (n *node) run(t *testing.T, script string) {
	t.Helper()
	for line := range strings.SplitSeq(script, "|") {
		n.c.Must(t, strings.Fields(line)...)
	}
}

// definitions returns a description of the node's indexes, with their aliases and synonyms, and of its dictionary d.
func (n *node) definitions(t *testing.T) string {
	t.Helper()
	words := func(argv ...string) (all []string) {
		reply, err := n.c.Do(argv...) // the node may be loading, or the index may have just been dropped
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range reply.Elems {
			if len(e.Text) != 0 {
				all = append(all, string(e.Text))
			}
		}
		slices.Sort(all)
		return all
	}
	var all []string
	for _, name := range words("FT._LIST") {
		all = slices.Concat(all, []string{name + ":"}, words("FT.ALIASLIST", name), words("FT.SYNDUMP", name))
	}
	return strings.Join(slices.Concat(all, []string{"d:"}, words("FT.DICTDUMP", "d")), " ")
}

func awaitDefinitions(t *testing.T, want string, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		oracle.Eventually(t, n.Name+" has "+want, func() bool { return n.definitions(t) == want })
	}
}

// When the owner of slot 0 restarts from an outdated RDB file or AOF, the cluster keeps the newer index definitions.
func TestNewerDefinitionsOverrideOldFile(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	for _, kind := range []string{"rdb", "aof", "rewritten aof"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			first, second := newNode(t), start(t, ours)
			first.args = append(first.args, "--aof-use-rdb-preamble", "no", "--appendfsync", "always")
			if kind == "rdb" {
				first.args = append(first.args, "--appendonly", "no", "--save", "")
			}
			first.launch(t, ours)
			join(t, []*node{first, second}, nil)
			second.run(t, "FT.CREATE old SCHEMA t TEXT|FT.ALIASADD live old|FT.CREATE i SCHEMA t TEXT|FT.ALIASADD a i|"+
				"FT.SYNUPDATE i g car|FT.DICTADD d one two|FT.CREATE kept SCHEMA t TEXT")
			first.run(t, "HSET {b} t oak n 1|SAVE")
			if kind == "rewritten aof" {
				first.run(t, "BGREWRITEAOF")
				oracle.Eventually(t, "the rewrite has ended", func() bool {
					return first.c.Info(t, "aof_rewrite_scheduled")+first.c.Info(t, "aof_rewrite_in_progress") == "00"
				})
			}
			backup, logs := filepath.Join(t.TempDir(), "backup"), filepath.Join(first.dir, "appendonlydir")
			if kind != "rdb" {
				oracle.Eventually(t, "the log is copied", func() bool { // a rewrite may still be removing its old files
					return os.RemoveAll(backup) == nil && os.CopyFS(backup, os.DirFS(logs)) == nil
				})
			}
			second.run(t, "FT.CREATE new SCHEMA n NUMERIC|FT.ALIASUPDATE live new|FT.DROPINDEX old|FT.DROPINDEX i|"+
				"FT.CREATE i SCHEMA n NUMERIC|FT.SYNUPDATE i g bus|FT.DICTDEL d one|FT.ALTER kept SCHEMA ADD n NUMERIC")
			const want = "i: bus kept: new: live d: two"
			awaitDefinitions(t, want, first, second)
			first.kill(t)
			if kind != "rdb" {
				restoreDir(t, backup, logs)
			}
			first.launch(t, ours)
			awaitDefinitions(t, want, first, second)
			for _, index := range []string{"live", "i", "kept"} {
				oracle.Eventually(t, index+" finds the document", func() bool {
					reply, err := second.c.Do("FT.SEARCH", index, "@n:[1 1]", "LIMIT", "0", "0")
					return err == nil && reply.String() == "*[:1]"
				})
			}
		})
	}
}

// restoreDir replaces dir with a copy of the directory from.
func restoreDir(t *testing.T, from, dir string) {
	t.Helper()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

func TestClusterCatalog(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	first, second, replica := start(t, ours), start(t, ours), start(t, ours)
	join(t, []*node{first, second}, []*node{replica})

	// Running FLUSHALL on every master removes the indexes, even if a search in between has restored them.
	second.run(t, "FT.CREATE i SCHEMA t TEXT|FT.ALIASADD a i|FT.DICTADD d one")
	first.run(t, "FLUSHALL")
	second.run(t, "FT.SEARCH a oak|FLUSHALL|FT.CREATE i PREFIX 1 none SCHEMA n NUMERIC")
	awaitDefinitions(t, "i: d:", first, second, replica)

	// Index expiration and DD delete the documents on all masters and their replicas.
	for _, script := range []string{
		"FT.CREATE j TEMPORARY 0 SCHEMA t TEXT", "FT.CREATE j SCHEMA t TEXT|FT.DROPINDEX j DD",
	} {
		first.run(t, "HSET {b} t oak")
		second.run(t, "HSET {a} t oak|"+script)
		for _, n := range []*node{first, second, replica} {
			oracle.Eventually(t, n.Name+" is empty", func() bool { return n.c.Must(t, "DBSIZE").String() == ":0" })
		}
		awaitDefinitions(t, "i: d:", first, second, replica)
	}

	// The cluster ignores the indexes of a joining node, and also its later drops.
	newcomer := start(t, ours)
	newcomer.run(t, "CLUSTER ADDSLOTSRANGE 0 16383")
	newcomer.c.AwaitAccepted(t, "^CLUSTERDOWN", "FT._CREATEIFNX", "foreign", "SCHEMA", "t", "TEXT")
	newcomer.run(t, "FT.CREATE i SCHEMA t TEXT|FT.DROPINDEX i|CLUSTER RESET HARD")
	oracle.Eventually(t, "the newcomer has joined", func() bool {
		newcomer.c.Must(t, "CLUSTER", "MEET", "127.0.0.1", first.args[1], first.args[5])
		return newcomer.nodesField(t, first, 0) != ""
	})
	awaitDefinitions(t, "i: d:", newcomer, first, second)

	// After a failover, the new owner of slot 0 coordinates schema changes.
	oracle.AwaitClusterAgreement(t, first.Server, second.Server, replica.Server, newcomer.Server)
	replica.c.Must(t, "CLUSTER", "FAILOVER", "TAKEOVER")
	oracle.Eventually(t, "the replica takes over", func() bool {
		return second.nodesField(t, replica, 2) == "master" && second.nodesField(t, first, 2) == "slave"
	})
	oracle.AwaitClusterAgreement(t, first.Server, second.Server, replica.Server, newcomer.Server)
	second.c.AwaitAccepted(t, "^(CLUSTERDOWN|TRYAGAIN)", "FT._DROPINDEXIFX", "i")
	awaitDefinitions(t, "d:", replica, second, newcomer)
}

func TestSchemaChangeChecks(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	first, second := start(t, ours), start(t, ours)
	join(t, []*node{first, second}, nil)
	second.run(t, "HSET secret:{a} t oak|FT.CREATE s PREFIX 1 secret: SCHEMA t TEXT|"+
		"FT.CREATE m PREFIX 1 mine: SCHEMA t TEXT|FT.ALIASADD a m|ACL SETUSER u on nopass ~mine:* +@all")
	dropKeepsDocument := func(when string, do func(...string), name string) {
		t.Helper()
		do("FT.DROPINDEX", name, "DD")
		if got := second.c.Must(t, "DBSIZE").String(); got != ":1" {
			t.Fatalf("%s: DBSIZE is %s", when, got)
		}
	}

	first.run(t, "CONFIG SET min-replicas-to-write 1")
	dropKeepsDocument("a master refuses writes", func(argv ...string) { _, _ = second.c.Do(argv...) }, "s")
	first.run(t, "CONFIG SET min-replicas-to-write 0")

	// The alias is moved to the secret index while the user's command is queued.
	admin, user, moved := second.Client(t), second.Client(t), make(chan struct{})
	user.Must(t, "AUTH", "u", "any")
	first.run(t, "CLIENT PAUSE 100 WRITE")
	go func() {
		defer close(moved)
		_, _ = admin.Do("FT.ALIASUPDATE", "a", "s")
	}()
	time.Sleep(20 * time.Millisecond) // the document must survive in either order
	dropKeepsDocument("the alias has moved", func(argv ...string) { _, _ = user.Do(argv...) }, "a")
	<-moved
	for _, line := range []string{"FT.CREATE o PREFIX 1 mine: SCHEMA t TEXT", "FT.ALIASADD b o", "FT.DROPINDEX b DD"} {
		user.Must(t, strings.Fields(line)...)
	}

	// A definition may exceed the maximum size of a client request.
	for _, letter := range []string{"x", "y"} {
		second.c.Must(t, "FT.DICTADD", "large", strings.Repeat(letter, 600_000))
	}
	first.run(t, "CONFIG SET proto-max-bulk-len 1mb client-query-buffer-limit 1mb|FLUSHALL")
	second.run(t, "FT.DICTADD d one")
	if got := len(first.c.Must(t, "FT.DICTDUMP", "large").Elems); got != 2 {
		t.Errorf("the flushed master has %d words", got)
	}
}

// A lagging replica that still has a temporary index must not delete the documents of the permanent index that replaced
// it.
func TestDropAtLaggingReplicaKeepsDocuments(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	first, second, replica := start(t, ours), start(t, ours), start(t, ours)
	join(t, []*node{first, second}, []*node{replica})
	first.run(t, "FT.CREATE i TEMPORARY 9999 SCHEMA t TEXT")
	awaitDefinitions(t, "i: d:", replica)
	replica.run(t, "CONFIG SET masteruser nobody masterauth wrong")
	first.run(t, "CLIENT KILL TYPE replica|FT.DROPINDEX i|FT.CREATE i SCHEMA t TEXT|HSET {b} t oak")
	_, _ = replica.c.Do("FT.DROPINDEX", "i") // the command may be rejected
	if got := first.c.Must(t, "DBSIZE").String(); got != ":1" {
		t.Errorf("DBSIZE is %s", got)
	}
}
