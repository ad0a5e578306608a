package backup

import (
	"maps"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/tools/backup/archive"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// A shard joins a cluster, receives slots atomically and key by key, returns them and leaves. The program runs with the
// documented privileges.
func TestShardJoinsAndLeaves(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, []string{"ours", oracletest.Redis88, oracletest.Valkey9}, testShardJoinsAndLeaves)
}

// A member is a master in a cluster.
type member struct {
	*tooltest.Server
	c           *oracle.Client
	id, busPort string
}

func startMember(t *testing.T, bin oracle.Binary) *member {
	m := &member{busPort: tooltest.FreePort(t)}
	m.Server = serve(t, bin, "--cluster-enabled", "yes", "--cluster-port", m.busPort,
		"--cluster-allow-replica-migration", "no")
	m.c = m.Client(t)
	privileges := replicaPrivileges
	if m.Name == "ours" { // it limits the write pause of a migration, which waits for the disk
		m.do(t, "CONFIG SET cluster-manual-failover-timeout 60000")
		privileges = archive.Privileges
	}
	m.id = string(m.do(t, "CLUSTER MYID").Text)
	m.do(t, "ACL SETUSER backup on >secret", privileges, "+cluster|myshardid")
	return m
}

func (m *member) do(t *testing.T, words ...string) oracle.Reply {
	t.Helper()
	return m.c.Must(t, strings.Fields(strings.Join(words, " "))...)
}

// moveAtomically moves the slot of an account, and waits until the source has deleted its keys.
func (m *member) moveAtomically(t *testing.T, account int, to *member) {
	slot := strconv.Itoa(slotOf(account))
	tooltest.AwaitClusterAgreement(t, m.Server, to.Server)
	const busy = "in progress|already|overlapping" // the previous migration is still ending
	if m.Name == oracletest.Redis88 {
		to.c.AwaitAccepted(t, busy, "CLUSTER", "MIGRATION", "IMPORT", slot, slot)
	} else {
		m.c.AwaitAccepted(t, busy, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", to.id)
	}
	tooltest.Eventually(t, "the migration", func() bool {
		if jobs, _ := m.c.Do("CLUSTER", "GETSLOTMIGRATIONS"); strings.Contains(jobs.String(), `"failed"`) {
			t.Fatalf("the migration has failed: %s", jobs.Raw)
		}
		reply, _ := to.c.Do("EXISTS", tagOf(account)+"a")
		return reply.String() == ":1" && m.do(t, "CLUSTER COUNTKEYSINSLOT", slot).String() == ":0"
	})
}

func testShardJoinsAndLeaves(t *testing.T, bin oracle.Binary) {
	r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
	old, added := startMember(t, bin), startMember(t, bin)
	tooltest.FormCluster(t, []string{old.Addr}, nil)
	want := counters{}
	increment := func(m *member, key string) { want[key], _ = m.do(t, "INCR", key).Int() }
	verify := func(step string, members ...*member) {
		t.Helper()
		for _, m := range members {
			r.awaitStored(positionOf(t, m.c))
		}
		// The end of a migration may be restored to a moment earlier, until the next segments are stored.
		tooltest.Eventually(t, "the state after "+step, func() bool {
			check(t, v.restore(r))
			return maps.Equal(counters{}.read(t, v.c), want)
		})
	}
	for account := range 3 {
		increment(old, tagOf(account)+"a")
		increment(old, tagOf(account)+"b")
	}
	p := r.follow("redis://backup:secret@"+old.Addr, "--merge-interval", "5s")
	r.awaitBase(1)

	old.do(t, "CLUSTER MEET", added.HostPort(), added.busPort)
	tooltest.Eventually(t, "that the new node has joined", func() bool {
		return strings.Contains(string(added.do(t, "CLUSTER INFO").Text), "cluster_state:ok") &&
			strings.Contains(string(old.do(t, "CLUSTER NODES").Text), added.id)
	})
	old.moveAtomically(t, 0, added)
	increment(added, tagOf(0)+"a")
	added.do(t, "DEL", tagOf(0)+"b")
	delete(want, tagOf(0)+"b")
	r.awaitBase(2)
	verify("the atomic migration", old, added)

	slot := strconv.Itoa(slotOf(1))
	added.do(t, "CLUSTER SETSLOT", slot, "IMPORTING", old.id)
	old.do(t, "CLUSTER SETSLOT", slot, "MIGRATING", added.id)
	host, port, _ := net.SplitHostPort(added.Addr)
	for _, name := range []string{"a", "b"} {
		increment(old, tagOf(1)+name)
		old.do(t, "MIGRATE", host, port, tagOf(1)+name, "0 60000")
		verify("a MIGRATE", old, added)
	}
	added.do(t, "CLUSTER SETSLOT", slot, "NODE", added.id)
	old.do(t, "CLUSTER SETSLOT", slot, "NODE", added.id)

	for account := range 2 {
		increment(added, tagOf(account)+"a")
		added.moveAtomically(t, account, old)
	}
	// The program must hear from the node itself that it has no slots left.
	added.do(t, "CONFIG RESETSTAT")
	tooltest.Eventually(t, "that the program asks", func() bool {
		return regexp.MustCompile(`nodes:calls=([4-9]|\d\d)`).Match(added.do(t, "INFO commandstats").Text)
	})
	added.Kill()
	old.do(t, "CLUSTER FORGET", added.id)
	increment(old, tagOf(0)+"a")
	p.awaitLog("retiring a shard", 1)
	r.await("that the shard is retired", func(l listing) bool { return l.Undecided == nil })
	verify("the removal", old)
	p.stop()
	r.must("verify")
}
