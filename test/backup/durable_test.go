package backup

import (
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/tools/backup/archive"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

const half = crc.Slots / 2

// A durable is a durable cluster, or a group that becomes one, with its backup.
type durable struct {
	*grouptest.Cluster
	t             *testing.T
	repo          *repository
	viewer        *viewer
	trackedWriter *trackedWriter
	stored        []moment
}

// A moment says that a restore to the time to has all writes that were acknowledged before the time from.
type moment struct{ from, to time.Time }

func newDurable(t *testing.T, options grouptest.Options) *durable {
	options.Args = sourceArgs
	c := grouptest.NewCluster(tooltest.GroupOptions(t, options))
	return &durable{Cluster: c, t: t, repo: inDirectory(t), viewer: newViewer(t, tooltest.Ours(t))}
}

// startDurable starts a cluster with two shards, and with keys. The spare groups have not joined.
func startDurable(t *testing.T, spare int) (*durable, []*grouptest.Group) {
	d := newDurable(t, grouptest.Options{ElectionTimeout: 500 * time.Millisecond})
	var groups []*grouptest.Group
	for range 2 + spare {
		groups = append(groups, d.NewGroup(t))
	}
	d.Assemble(t, groups[:2]...)
	d.trackedWriter = newTrackedWriter(t, 5000, groups...)
	d.trackedWriter.fill()
	return d, groups
}

// startPlain starts a group with keys. The second group has not joined.
func startPlain(t *testing.T, keys int, electionTimeout time.Duration) (d *durable, first, second *grouptest.Group) {
	d = newDurable(t, grouptest.Options{ElectionTimeout: electionTimeout})
	first, second = d.NewPlainGroup(t), d.NewGroup(t)
	_, err := first.Launch()
	check(t, err)
	d.trackedWriter = newTrackedWriter(t, keys, first, second)
	d.trackedWriter.fill()
	return d, first, second
}

// follow starts the program with the documented privileges.
func (d *durable) follow(g *grouptest.Group) *program {
	g.Must(d.t, strings.Fields("ACL SETUSER backup on >secret +cluster|myshardid +raft|status "+archive.Privileges)...)
	g.AwaitHealthy(d.t)
	return d.repo.follow("redis://backup:secret@" + g.Nodes[0].Addr)
}

// awaitStored waits for further writes, and until the repository has them. It records that moment.
func (d *durable) awaitStored(groups ...*grouptest.Group) {
	d.trackedWriter.awaitWrites()
	from := time.Now()
	for _, g := range groups {
		d.repo.awaitStored(positionIn(g.Must(d.t, "INFO", "replication")))
	}
	d.stored = append(d.stored, moment{from, time.Now()})
}

// checkRestoreAt restores a time, which must have all writes up to the last moment before it.
func (d *durable) checkRestoreAt(at time.Time) {
	d.t.Helper()
	var from time.Time
	for _, m := range d.stored {
		if !m.to.After(at) {
			from = m.from
		}
	}
	check(d.t, d.viewer.restore(d.repo, timeFlag(at)...))
	d.trackedWriter.check(from, at, d.viewer.c)
}

// checkRestoresBetween restores random times in a period.
func (d *durable) checkRestoresBetween(from, to time.Time, count int) {
	d.t.Helper()
	rng := rand.New(rand.NewPCG(campaign.Seed(d.t), 0))
	for range count {
		d.checkRestoreAt(from.Add(time.Duration(rng.Int64N(int64(to.Sub(from))))))
	}
}

// checkLatest stops the program, after which the latest state must have all acknowledged writes.
func (d *durable) checkLatest(p *program) {
	d.t.Helper()
	d.AwaitSettled(d.t)
	for _, g := range d.Shards {
		d.repo.awaitStored(positionIn(g.Must(d.t, "INFO", "replication")))
	}
	p.stop()
	check(d.t, d.viewer.restore(d.repo))
	d.trackedWriter.check(time.Now(), time.Now(), d.viewer.c)
}

// checkServed checks that the shards have all acknowledged writes.
func (d *durable) checkServed(c *grouptest.Cluster) {
	d.t.Helper()
	d.trackedWriter.check(time.Now(), time.Now(), copiesOf(d.t, c.Shards)...)
}

// copiesOf connects to a new replica of each group. Replicas have no leadership to lose while the test reads from them.
func copiesOf(t *testing.T, groups []*grouptest.Group) (copies []*oracle.Client) {
	t.Helper()
	for _, g := range groups {
		replica := serve(t, tooltest.Ours(t), "--replicaof", tooltest.InGroup(t, g.AwaitLeader(t)).HostPort()).Client(t)
		tooltest.Eventually(t, "a replica", func() bool { return replica.Info(t, "master_link_status") == "up" })
		copies = append(copies, replica)
	}
	return copies
}

// wantNoGap fails the test unless each shard has one range, which its first base begins.
func (d *durable) wantNoGap(shards int) {
	d.t.Helper()
	l := d.repo.list()
	hasMoreBases := slices.ContainsFunc(l.Ranges, func(r timeRange) bool { return r.Bases != 1 })
	end := d.stored[len(d.stored)-1].from // the logs do not end at the same instant
	hasRefusal := slices.ContainsFunc(l.Refused, func(r timeRange) bool { return r.From.Before(end) })
	if len(l.Ranges) != shards || hasMoreBases || hasRefusal || len(l.Gaps)+len(l.Undecided) != 0 {
		d.t.Errorf("the backup is not continuous: %+v", l)
	}
}

func failOver(t *testing.T, g *grouptest.Group) {
	leader := g.AwaitHealthy(t)
	leader.Kill(t)
	g.AwaitLeader(t)
	leader.Start(t)
	g.AwaitHealthy(t)
}

// A group grows to two shards under load, while its backup goes on. Each time can be restored, and has each key once.
func TestGroupGrows(t *testing.T) {
	t.Parallel()
	const fullSize = 5_000_000
	if campaign.Size(t, fullSize) < fullSize {
		tooltest.Simulate(t, func(t *testing.T) { testGroupGrows(t, 20_000, half/4, 500*time.Millisecond) })
		return
	}
	// So many keys need processes, because a world has all disks and logs in one heap. A single move must end well
	// within the time for which Move waits.
	testGroupGrows(t, fullSize, half/16, grouptest.SteadyTimeout)
}

// testGroupGrows moves the slots in portions of step.
func testGroupGrows(t *testing.T, keys, step int, timeout time.Duration) {
	d, first, second := startPlain(t, keys, timeout)
	p := d.follow(first)
	d.repo.awaitBase(1)
	stopWriting := d.trackedWriter.write()
	d.awaitStored(first)

	first.Nodes[0].RestartInCluster(t)
	for _, n := range first.Nodes[:2] { // the source is a cluster, and then a single group again
		first.Transfer(t, n)
		d.awaitStored(first)
	}
	for _, n := range first.Nodes[1:] {
		n.RestartInCluster(t)
	}
	d.Found(t, first)
	d.Join(t, second)
	moveBegan := time.Now()
	for slot := half; slot < crc.Slots; slot += step {
		d.Move(t, second, slot, slot+step-1)
	}
	d.AwaitSettled(t)
	moveEnded := time.Now()
	d.awaitStored(first, second)
	d.Verify(t)
	d.awaitStored(first, second)
	stopWriting()

	d.checkLatest(p)
	d.checkServed(d.Cluster)
	d.wantNoGap(2)
	for _, m := range d.stored[:len(d.stored)-1] {
		d.checkRestoreAt(m.to)
	}
	d.checkRestoresBetween(d.stored[0].to, moveBegan, 2)
	d.checkRestoresBetween(moveBegan, moveEnded, 6)
	if strings.Contains(p.log(), "other timelines") {
		t.Error("the program has asked for a decision")
	}
}

// The group grows while the program is away. The next run continues the log, with or without its spool.
func TestGroupGrowsUnobserved(t *testing.T) {
	t.Parallel()
	for name, keepsSpool := range map[string]bool{"same spool": true, "new spool": false} {
		tooltest.Case(t, name, func(t *testing.T) {
			d, first, second := startPlain(t, 5000, 500*time.Millisecond)
			p := d.follow(first)
			stopWriting := d.trackedWriter.write()
			d.awaitStored(first)
			d.awaitStored(first)
			p.kill()
			for _, n := range first.Nodes {
				n.RestartInCluster(t)
			}
			d.Found(t, first)
			d.Join(t, second)
			d.Move(t, second, half, crc.Slots-1)
			d.trackedWriter.awaitWrites()
			restarted := time.Now()
			if keepsSpool {
				p.start()
			} else {
				p.start("--spool", t.TempDir())
			}
			d.awaitStored(first, second)
			d.awaitStored(first, second)
			stopWriting()
			d.checkLatest(p)
			d.wantNoGap(2)
			d.checkRestoreAt(d.stored[0].to)
			d.checkRestoreAt(d.stored[2].to)
			// The writes that the program has missed all seem to have been made when it returned.
			d.checkRestoresBetween(restarted, d.stored[2].to, 5)
			d.repo.must("verify")
		})
	}
}

// Leaders fail, slots move, a shard joins, and the shard whose address the program has been given leaves.
func TestDurableCluster(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d, groups := startDurable(t, 1)
		p := d.follow(groups[0])
		stopWriting := d.trackedWriter.write()
		d.awaitStored(d.Shards...)
		d.Join(t, groups[2])
		for i := range campaign.Size(t, 10) {
			failOver(t, groups[i%3])
			d.Move(t, groups[(i+2)%3], 0, 999)
			d.awaitStored(d.Shards...)
		}
		d.Move(t, groups[2], 0, 999)
		d.Move(t, groups[1], 1000, half-1)
		d.AwaitSettled(t)
		d.awaitStored(d.Shards...)
		groups[0].Must(t, "CLUSTER", "RESET")
		for _, n := range groups[0].Nodes {
			n.Kill(t)
		}
		d.Shards = groups[1:]
		failOver(t, groups[1])
		p.awaitLog("retiring a shard", 1)
		d.awaitStored(d.Shards...)
		d.awaitStored(d.Shards...)
		stopWriting()

		d.checkLatest(p)
		moments := d.stored[:len(d.stored)-1]
		for _, m := range moments {
			d.checkRestoreAt(m.to)
		}
		d.checkRestoresBetween(moments[0].to, moments[len(moments)-1].to, campaign.Size(t, 40))
		d.repo.must("verify")
	})
}

// FLUSHALL on all shards is undone in the cluster itself.
func TestUndoInDurableCluster(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d, groups := startDurable(t, 0)
		p := d.follow(groups[0])
		d.repo.awaitBase(2)
		flags := []string{"--target", groups[1].Nodes[0].Addr, "--on-conflict", "keep"}
		stopWriting := d.trackedWriter.write()
		d.awaitStored(groups...)
		stopWriting()
		for _, g := range groups {
			flags = append(flags, "--before", positionIn(g.Must(t, "INFO", "replication")).String())
		}
		for _, g := range groups {
			g.Must(t, "FLUSHALL")
			d.repo.awaitStored(positionIn(g.Must(t, "INFO", "replication")))
		}
		d.repo.must("restore", flags...)
		d.checkServed(d.Cluster)
		d.checkLatest(p)
	})
}

// A node that answers as a Sentinel names only the leader of its own shard.
func TestSentinelAddressOfDurableCluster(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		g := grouptest.StartCluster(t, 1, tooltest.GroupOptions(t, grouptest.Options{})).Shards[0]
		r := inDirectory(t)
		out, err := r.once("run", "sentinel://"+g.Nodes[0].Addr+"/"+g.Name(), "--spool", t.TempDir())
		if err == nil || !strings.Contains(string(out), "durable cluster") || r.list().Ranges != nil {
			t.Errorf("got %v: %s", err, out)
		}
	})
}

// A shard is recovered from one node. The program follows its new timeline, but cannot know that this has all writes.
func TestRecoveredShard(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d, groups := startDurable(t, 0)
		p := d.follow(groups[0])
		d.repo.awaitBase(2)
		g := groups[0]
		survivor := g.Others(g.AwaitHealthy(t))[0]
		old := positionIn(g.Must(t, "INFO", "replication")).id
		for _, n := range g.Others(survivor) {
			n.Wipe(t)
		}
		g.Recover(t, survivor)
		_, err := g.Launch()
		check(t, err)
		d.AwaitSettled(t)
		stopWriting := d.trackedWriter.write()
		d.awaitStored(groups...)
		stopWriting()
		wantRefusalWith(t, d.viewer.restore(d.repo), old)
		d.repo.must("retire", "--timeline", old)
		d.checkLatest(p)
	})
}

// The runbook for a shard that has lost all its disks. Clients keep writing to the other shard, and try the new one.
func TestLostShard(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d, groups := startDurable(t, 0)
		lost, other := groups[0], groups[1]
		p := d.follow(lost)
		stopWriting := d.trackedWriter.write()
		d.awaitStored(groups...)
		stopWriting() // the backup is asynchronous, so the last writes could be lost
		before := positionIn(lost.Must(t, "INFO", "replication"))
		d.repo.awaitStored(before)
		for _, n := range lost.Nodes {
			n.Wipe(t)
		}
		stopWriting = d.trackedWriter.write()
		d.trackedWriter.awaitWrites()
		other.Must(t, "SET", "{"+crc.SlotTag(half)+"}deleted", "1")
		d.repo.awaitStored(positionIn(other.Must(t, "INFO", "replication")))

		_, err := lost.Launch()
		check(t, err)
		tooltest.Eventually(t, "the replacement", func() bool {
			leader := lost.AwaitLeader(t)
			leader.Do(append(other.Nodes[0].MeetCommand(), "REPLACE")...) // refused until the shard is known to be down
			return leader.Info("raft_shard_state") == "active"
		})
		status, err := lost.AwaitLeader(t).Status()
		check(t, err)
		missed := regexp.MustCompile(`slots (\S+) may have lost keys`).FindStringSubmatch(status.Problem)[1]
		d.awaitStored(groups...)
		flags := []string{"--target", other.Nodes[0].Addr, "--slots", missed, "--json"}
		_, err = d.repo.do("restore", flags...)
		wantRefusalWith(t, err, before.id)
		p.kill() // so that the deletion is not in the backup
		other.Must(t, "DEL", "{"+crc.SlotTag(half)+"}deleted")
		var result struct{ Keys int }
		check(t, json.Unmarshal(d.repo.must("restore", append(flags, "--timeline", before.id)...), &result))
		p.start()
		lost.Must(t, "RAFT", "ACCEPT-LOSS")
		d.repo.must("retire", "--timeline", before.id)
		stopWriting()

		if keys, _ := lost.Must(t, "DBSIZE").Int(); int(keys) != result.Keys {
			t.Errorf("restored %d keys to a shard with %d", result.Keys, keys)
		}
		d.checkServed(d.Cluster)
		d.checkLatest(p)
	})
}

// --slots also selects from a source that is not a cluster.
func TestSlotsOfSingleServer(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, "main"), newViewer(t, tooltest.Ours(t))
		key := func(slot int) string { return "{" + crc.SlotTag(slot) + "}" }
		s.log("main", 1, "MSET "+key(0)+" 1 "+key(101)+" 1 "+key(200)+" 1")
		check(t, v.restore(s.repository, "--slots", "0-100,200"))
		v.wantCounters(t, counters{key(0): 1, key(200): 1})
	})
}

// While the target of a move does not see the offer, the source has the slots, with all writes up to the offer.
func TestUndecidedOffer(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d := newDurable(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout})
		d.Assemble(t, d.NewGroup(t), d.NewGroup(t))
		source, target := d.Shards[0], d.Shards[1]
		d.trackedWriter = newTrackedWriter(t, 5000, source, target)
		d.trackedWriter.fill()
		p := d.follow(source)
		stopWriting := d.trackedWriter.write()
		d.awaitStored(source, target)

		d.Block(target, source)
		leader := source.AwaitLeader(t)
		check(t, leader.BeginMove(target.AwaitLeader(t), 0, 999))
		tooltest.Eventually(t, "the offer", func() bool { return leader.Info("raft_slots_offered") == "1000" })
		d.awaitStored(source, target)
		last := d.stored[len(d.stored)-1]
		out := d.repo.must("restore", "--dry-run", "--json")
		if strings.Contains(string(out), "changing their owner") {
			t.Errorf("the offered slots come from an earlier position: %s", out)
		}
		d.awaitStored(source, target)
		d.checkRestoreAt(last.to)
		d.Heal()
		stopWriting()
		d.checkLatest(p)
	})
}
