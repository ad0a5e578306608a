package backup

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/simtime"
	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// accounts is the number of slots in use. Each has the counters {tag}a and {tag}b, which a transaction increments.
const accounts = 32

func slotOf(account int) int   { return account * crc.Slots / accounts }
func tagOf(account int) string { return "{" + crc.SlotTag(slotOf(account)) + "}" }

// counters are the keys of a cluster, with their values.
type counters map[string]int64

func (all counters) read(t *testing.T, c *oracle.Client) counters {
	for _, key := range c.Must(t, "KEYS", "*").Elems {
		value, err := pipeline(c, []string{"ASKING"}, []string{"GET", string(key.Text)})
		check(t, err)
		n, ok := value.Int()
		if !ok {
			t.Fatalf("GET %s: %s", key.Text, value)
		}
		all[string(key.Text)] = n
	}
	return all
}

// checkBetween returns an error unless a restore could have been made between two states.
func (all counters) checkBetween(before, after counters) error {
	for key, n := range before {
		if got, ok := all[key]; after[key] != 0 && (!ok || got < n || got > after[key]) {
			return fmt.Errorf("%s is %d (exists: %t), want %d to %d", key, got, ok, n, after[key])
		}
	}
	for key, n := range all {
		if before[key] == 0 && after[key] == 0 {
			return fmt.Errorf("%s should not exist", key)
		}
		if tag, ok := strings.CutSuffix(key, "}a"); ok && all[tag+"}b"] != n {
			return fmt.Errorf("half a transaction: %s is %d, and the other counter %d", key, n, all[tag+"}b"])
		}
	}
	return nil
}

// A pause is a time at which the cluster was idle and all its writes were stored.
type pause struct {
	at    time.Time
	state counters
}

// A cluster has two shards, each with a replica.
type cluster struct {
	t                 *testing.T
	rng               *rand.Rand
	repo              *repository
	viewer            *viewer
	masters, replicas [2]*tooltest.Server
	owners            [accounts]int
	writing           simtime.Mutex // held for each transaction
	pauses            []pause
}

// The restore of a cluster has each key exactly once, and no half transaction, at any time during failovers and slot
// migrations.
func TestCluster(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		c := startCluster(t)
		p := c.repo.follow(c.masters[0].Addr, busyFlags...)
		c.repo.awaitBase(len(c.masters))
		stopWriting := c.write()
		defer stopWriting()
		c.pause()
		restart := func() { // a slot moves meanwhile, which only the logs show
			p.kill()
			[]func(){c.migrateAtomically, c.migrateByKeyAtOnce}[c.rng.IntN(2)]()
			p.start()
		}
		events := []func(){c.migrateAtomically, c.failOver, c.migrateByKey, restart}
		for range campaign.Size(t, 4) {
			for _, event := range events {
				event()
				c.pause()
			}
			c.rng.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
		}
		stopWriting()
		c.pause()
		p.stop()
		c.checkRestores()
	})
}

func startCluster(t *testing.T) *cluster {
	c := &cluster{t: t, rng: rand.New(rand.NewPCG(campaign.Seed(t), 0)), repo: inDirectory(t)}
	c.viewer = newViewer(t, tooltest.Ours(t))
	node := func() *tooltest.Server {
		return serve(t, tooltest.Ours(t), "--cluster-enabled", "yes", "--cluster-port", tooltest.FreePort(t),
			"--cluster-node-timeout", "60000", "--cluster-manual-failover-timeout", "60000",
			"--cluster-allow-replica-migration", "no")
	}
	c.masters, c.replicas = [2]*tooltest.Server{node(), node()}, [2]*tooltest.Server{node(), node()}
	tooltest.FormCluster(t, []string{c.masters[0].Addr, c.masters[1].Addr},
		[]string{c.replicas[0].Addr, c.replicas[1].Addr})
	for i := range accounts {
		c.owners[i] = 2 * i / accounts
		tag := tagOf(i)
		c.masters[c.owners[i]].Client(t).Must(t, "MSET", tag+"a", "1", tag+"b", "1", tag+"deleted", "1")
	}
	return c
}

// write increments counters until stop is called. Each transaction goes to all nodes, of which at most one accepts it.
func (c *cluster) write() (stop func()) {
	var clients []*oracle.Client
	for _, s := range c.nodes() {
		clients = append(clients, s.Client(c.t))
	}
	done := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-time.After(5 * time.Millisecond):
			}
			tag := tagOf(i % accounts)
			commands := slices.Insert(inTransaction([]string{"INCR", tag + "a"}, []string{"INCR", tag + "b"}),
				0, []string{"ASKING"})
			c.writing.Lock()
			for _, client := range clients {
				if _, err := pipeline(client, commands...); err != nil {
					c.t.Error(err)
				}
			}
			c.writing.Unlock()
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		writer.Wait()
	})
}

// pause lets the writer work for a while, and then records a pause.
func (c *cluster) pause() {
	time.Sleep(200 * time.Millisecond)
	c.writing.Lock()
	defer c.writing.Unlock()
	state := counters{}
	for _, master := range c.masters {
		client := master.Client(c.t)
		state.read(c.t, client)
		c.repo.awaitStored(positionOf(c.t, client))
	}
	// A divided slot is restored to the last offsets that the program has read from both shards.
	tooltest.Eventually(c.t, "that the latest state is that of the pause", func() bool {
		check(c.t, c.viewer.restore(c.repo))
		return maps.Equal(counters{}.read(c.t, c.viewer.c), state)
	})
	at := time.Now()
	c.pauses = append(c.pauses, pause{at, state})
	c.repo.await("that the backup covers the pause", func(l listing) bool {
		isEarlier := func(r timeRange) bool { return r.To.Before(at.Add(timeResolution)) }
		return len(slices.DeleteFunc(l.Ranges, isEarlier)) == len(c.masters)
	})
}

func (c *cluster) nodes() []*tooltest.Server { return slices.Concat(c.masters[:], c.replicas[:]) }

func (c *cluster) id(shard int) string {
	return string(c.masters[shard].Client(c.t).Must(c.t, "CLUSTER", "MYID").Text)
}

func (c *cluster) failOver() {
	shard := c.rng.IntN(len(c.masters))
	c.masters[shard], c.replicas[shard] = c.replicas[shard], c.masters[shard]
	t, replica := c.t, c.masters[shard].Client(c.t)
	tooltest.Eventually(t, "the replica is in sync", func() bool {
		return replica.Info(t, "master_link_status") == "up"
	})
	tooltest.AwaitClusterAgreement(t, c.nodes()...)
	replica.Must(t, "CLUSTER", "FAILOVER")
	tooltest.Eventually(t, "the replica takes over", func() bool { return replica.Info(t, "role") == "master" })
	awaitReplica(c.t, c.masters[shard], c.replicas[shard])
	c.awaitOwners()
}

// knowsOwner reports whether a node redirects an account to its owner, or is that owner.
func (c *cluster) knowsOwner(s *tooltest.Server, client *oracle.Client, account int) bool {
	reply, err := client.Do("EXISTS", tagOf(account)+"a")
	check(c.t, err)
	owner := c.masters[c.owners[account]]
	return (s == owner && reply.String() == ":1") || strings.HasSuffix(string(reply.Text), " "+owner.Addr)
}

func (c *cluster) awaitOwners() {
	for _, s := range c.nodes() {
		client := s.Client(c.t)
		for account := range accounts {
			tooltest.Eventually(c.t, "that all nodes agree", func() bool { return c.knowsOwner(s, client, account) })
		}
	}
}

// migrate moves a random slot to the other shard. It then deletes a key there, which the log of the old shard must not
// bring back.
func (c *cluster) migrate(move func(account int, slot string, from, to int)) {
	account := c.rng.IntN(accounts)
	from := c.owners[account]
	c.owners[account] = 1 - from
	move(account, strconv.Itoa(slotOf(account)), from, 1-from)
	c.awaitOwners()
	c.masters[1-from].Client(c.t).Must(c.t, "DEL", tagOf(account)+"deleted")
}

func (c *cluster) migrateAtomically() {
	c.migrate(func(account int, slot string, from, to int) {
		source, target, id := c.masters[from].Client(c.t), c.masters[to].Client(c.t), c.id(to)
		tooltest.AwaitClusterAgreement(c.t, c.nodes()...)
		source.Must(c.t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", id)
		tooltest.Eventually(c.t, "the migration", func() bool { return c.knowsOwner(c.masters[to], target, account) })
	})
}

// migrateByKey has a pause while the keys of the slot are divided between the shards.
func (c *cluster) migrateByKey() { c.migrateKeys(c.pause) }

func (c *cluster) migrateByKeyAtOnce() { c.migrateKeys(func() {}) }

func (c *cluster) migrateKeys(whileDivided func()) {
	t := c.t
	c.migrate(func(account int, slot string, from, to int) {
		source, target := c.masters[from].Client(t), c.masters[to].Client(t)
		target.Must(t, "CLUSTER", "SETSLOT", slot, "IMPORTING", c.id(from))
		source.Must(t, "CLUSTER", "SETSLOT", slot, "MIGRATING", c.id(to))
		host, port, _ := net.SplitHostPort(c.masters[to].Addr)
		for _, name := range []string{"a", "b", "deleted"} {
			source.Must(t, "MIGRATE", host, port, tagOf(account)+name, "0", "60000")
			if name == "b" {
				whileDivided()
			}
		}
		target.Must(t, "CLUSTER", "SETSLOT", slot, "NODE", c.id(to))
		source.Must(t, "CLUSTER", "SETSLOT", slot, "NODE", c.id(to))
	})
}

// checkRestores restores each pause, which must give its state, and random times between the pauses. Those may be
// refused only if list says so.
func (c *cluster) checkRestores() {
	t := c.t
	v, offered := c.viewer, c.repo.list()
	restored, refused := 0, 0
	for i, p := range c.pauses {
		flags := timeFlag(p.at)
		if i == len(c.pauses)-1 {
			flags = nil
		}
		if err := v.restore(c.repo, flags...); err != nil {
			t.Fatalf("pause %d: %v", i, err)
		}
		if got := (counters{}).read(t, v.c); !maps.Equal(got, p.state) {
			t.Fatalf("pause %d at %v: got %v, want %v", i, p.at, got, p.state)
		}
		for j := 0; i > 0 && j < campaign.Size(t, 5); j++ {
			before := c.pauses[i-1]
			// The events and writes come first in an interval.
			fraction := c.rng.Float64() * c.rng.Float64()
			at := before.at.Add(time.Duration(fraction * float64(p.at.Sub(before.at))))
			err := v.restore(c.repo, timeFlag(at)...)
			if isRefusal(err) && !offered.offers(at) {
				refused++
				continue
			}
			check(t, err)
			if err := (counters{}).read(t, v.c).checkBetween(before.state, p.state); err != nil {
				t.Fatalf("at %v, before pause %d: %v", at, i, err)
			}
			restored++
		}
	}
	c.repo.must("verify")
	t.Logf("%d pauses and %d random times restored, %d refused", len(c.pauses), restored, refused)
	if restored == 0 {
		t.Error("no random time could be restored")
	}
}
