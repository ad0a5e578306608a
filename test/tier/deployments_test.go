package tier

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/test/clustertest"
	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

// tooMuchData is the reason for skipping the tests that copy ten times maxmemory several times.
const tooMuchData = "it would take several minutes"

// churnUntil keeps writing until cond is true.
func (m *mirror) churnUntil(w *world.World, description string, cond func() bool) {
	w.Await(description, func() bool {
		m.churn(16)
		return cond()
	})
}

func TestMasterAndReplicas(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, tooMuchData)
	world.Run(t, func(t *testing.T, w *world.World) {
		master := w.Start("master", tenfoldArgs(t)...)
		m := newMirror(w, connect(t, master), tenfold(t))
		replicas := []*world.Node{
			w.Start("disk", tenfoldArgs(t, "--repl-diskless-load", "disabled")...),
			w.Start("swapdb", tenfoldArgs(t, "--repl-diskless-load", "swapdb")...),
			w.Start("untiered", plainArgs...),
		}
		connect(t, replicas[1]).setStrings(0, 2*scaledMaxmemory(t)/valueSize) // the old data fills its memory
		for _, replica := range replicas {
			replica.Must("REPLICAOF", master.IP(), "6379")
		}
		for _, replica := range replicas {
			m.churnUntil(w, "the link is up", func() bool { return replica.Info("master_link_status") == "up" })
		}
		m.churn(3 * m.keys / 2)
		for _, replica := range replicas {
			awaitReplica(w, master, replica)
		}
		m.wantTiered("master", m.tested)
		m.wantTiered("replica", connect(t, replicas[0]))
		m.wantTiered("swapdb replica", connect(t, replicas[1]))
		m.wantEqual(connect(t, replicas[2]))
		if m.tested.info().Int("tier_cleaned_segments") == 0 {
			t.Error("the cleaner has not run")
		}

		m.tested = connect(t, replicas[1])
		m.tested.run("REPLICAOF NO ONE")
		inBatches(m.keys, m.read, m.apply)
	})
}

// The writes that a master keeps for a replica do not count toward maxmemory, but values are spilled to make room.
func TestStalledReplica(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		master := w.Start("master", tierArgs(largeMaxmemory, 256*mb)...)
		replica := w.Start("replica", plainArgs...)
		c, keys := connect(t, master), 2*largeMaxmemory/valueSize
		c.setStrings(0, keys)
		replica.Must("REPLICAOF", master.IP(), "6379")
		awaitReplica(w, master, replica)
		replica.Pause()
		for c.checkLimits().Int("mem_not_counted_for_evict") < largeMaxmemory/2 {
			c.setStrings(keys, keys+100)
			keys += 100
		}
		replica.Resume()
		awaitReplica(w, master, replica)
		c.wantInfo("sync_full", "1")
		connect(t, replica).wantStrings(0, keys)
	})
}

func TestSave(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, tooMuchData)
	world.Run(t, func(t *testing.T, w *world.World) {
		n := w.Start("server", tenfoldArgs(t)...)
		m := newMirror(w, connect(t, n), tenfold(t))
		m.churn(m.keys / 2)
		atStart := m.plain.run("DEBUG DIGEST")
		m.tested.run("CONFIG SET rdb-key-save-delay 100", "BGSAVE")
		m.churn(m.keys / 4)
		m.tested.wantInfo("rdb_bgsave_in_progress", "1")
		m.churnUntil(w, "the save has ended", func() bool { return n.Info("rdb_bgsave_in_progress") == "0" })
		wantSaved(t, w, n, atStart)
		m.tested.run("CONFIG SET rdb-key-save-delay 0", "SAVE")
		m.wantTiered("after saving", m.tested)
		n.Kill()
		n.Start()
		m.tested = connect(t, n)
		m.wantTiered("after a restart", m.tested)
		m.tested.run("DEBUG RELOAD")
		m.wantTiered("after a reload", m.tested)
	})
}

func TestRestartFromAOF(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, tooMuchData)
	world.Run(t, func(t *testing.T, w *world.World) {
		n := w.Start("server", tenfoldArgs(t, "--appendonly", "yes", "--auto-aof-rewrite-percentage", "0")...)
		m := newMirror(w, connect(t, n), tenfold(t))
		restart := func(name string) {
			m.churn(m.keys / 4)
			m.tested.checkLimits()
			n.Kill()
			n.Start()
			m.tested = connect(t, n)
			m.wantTiered(name, m.tested)
		}
		restart("never rewritten")
		for _, preamble := range []string{"yes", "no"} {
			m.tested.run("CONFIG SET aof-use-rdb-preamble "+preamble+" rdb-key-save-delay 20", "BGREWRITEAOF")
			m.churnUntil(w, "the rewrite has ended", func() bool { return n.Info("aof_rewrite_in_progress") == "0" })
			m.tested.wantInfo("aof_last_bgrewrite_status", "ok")
			restart("preamble " + preamble)
		}
	})
}

func TestGroup(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, tooMuchData)
	world.Run(t, func(t *testing.T, w *world.World) {
		g := grouptest.New(t, simulated.In(w, grouptest.Options{Args: []string{"--raft-snapshot-log-size", "1mb"}}))
		first, second, untiered := g.Nodes[0], g.Nodes[1], g.Nodes[2]
		first.Args, second.Args, untiered.Args = tenfoldArgs(t), tenfoldArgs(t), plainArgs
		if _, err := g.Launch(); err != nil {
			t.Fatal(err)
		}
		on := func(n *grouptest.Node) client { return connect(t, simulated.Host(n)) }
		g.Transfer(t, first)
		m := newMirror(w, on(first), tenfold(t))
		m.churn(m.keys / 2)
		m.tested.checkLimits()

		first.Kill(t)
		g.AwaitLeader(t)
		g.Transfer(t, second)
		m.tested = on(second)
		m.churn(m.keys / 4)
		first.Start(t)
		g.AwaitHealthy(t)
		m.wantTiered("restarted node", on(first))

		first.Wipe(t)
		first.Start(t)
		m.churn(m.keys / 4)
		g.AwaitHealthy(t)
		if !strings.Contains(second.Log(), "Sending a Raft snapshot") {
			t.Error("the empty node has not needed a snapshot")
		}
		m.wantTiered("leader", m.tested)
		m.wantTiered("node with a snapshot", on(first))
		// This comes last, because it reads 1 MiB of cold values at a time, which is a quarter of maxmemory here.
		if err := g.Verify(); err != nil {
			t.Error(err)
		}
		m.wantEqual(on(untiered))
	})
}

var movedSlot = crc.Slot([]byte("b"))

// moveSlot fills movedSlot on the source, calls begin, and writes until the slot has moved to the target, and beyond.
func moveSlot(w *world.World, source, target client, begin func()) {
	t := source.t
	d := tenfold(t)
	d.databases, d.prefix = 1, "{b}"
	m := newMirror(w, source, d)
	begin()
	w.Await("the slot has moved", func() bool {
		inBatches(16, m.random, func(commands []command) {
			source.send(commands)
			replies := source.receive(len(commands))
			if i := slices.IndexFunc(replies, isMoved); i >= 0 {
				m.tested = target
				copy(replies[i:], target.pipeline(commands[i:]))
			}
			m.compare(commands, replies)
		})
		source.checkLimits()
		target.checkLimits()
		return m.tested == target
	})
	m.churn(m.keys / 4)
	m.wantTiered("target", target)
	info := source.checkLimits()
	t.Logf("source: peak %.3f times maxmemory", ratio(info.Int("used_memory_peak"), info.Int("maxmemory")))
	w.Await("the source has freed its records", func() bool { return source.info()["tier_live_bytes"] == "0" })
}

func isMoved(reply oracle.Reply) bool { return strings.HasPrefix(string(reply.Raw), "-MOVED") }

func TestMovedSlot(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, tooMuchData)
	story(t, "gossip", func(t *testing.T, w *world.World) {
		cluster := clustertest.New(t, w, tenfoldArgs(t, "--appendonly", "no")...)
		cluster.Form(2, 0)
		source, target := cluster.Masters[0], cluster.Masters[1]
		slot := strconv.Itoa(movedSlot)
		moveSlot(w, connect(t, source.Node), connect(t, target.Node), func() {
			source.Must("CONFIG", "SET", "rdb-key-save-delay", "20")
			source.Must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.ID)
		})
	})
	story(t, "durable", func(t *testing.T, w *world.World) {
		cluster := grouptest.StartCluster(t, 2, simulated.In(w, grouptest.Options{Args: tenfoldArgs(t)}))
		source, target := cluster.Shards[0].AwaitLeader(t), cluster.Shards[1].AwaitLeader(t)
		moveSlot(w, connect(t, simulated.Host(source)), connect(t, simulated.Host(target)), func() {
			if err := source.BeginMove(target, movedSlot, movedSlot); err != nil {
				t.Fatal(err)
			}
		})
		cluster.AwaitSettled(t)
		for _, n := range cluster.Shards[1].Nodes {
			connect(t, simulated.Host(n)).checkLimits()
		}
		cluster.Verify(t) // last, as in TestGroup
	})
}

// A writer passes the old value of its key to a migration, which must not collect all cold values in memory.
func TestStalledMigrationDoesNotFillTheMemory(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		cluster := clustertest.New(t, w, tenfoldArgs(t, "--appendonly", "no", "--rdb-key-save-delay", "1000")...)
		cluster.Form(2, 0)
		source, target := cluster.Masters[0], cluster.Masters[1]
		c, d, slot := connect(t, source.Node), tenfold(t), strconv.Itoa(movedSlot)
		d.databases, d.prefix = 1, "{b}"
		run := func(commands []command) {
			c.pipeline(commands)
			c.checkCountedMemory()
		}
		inBatches(d.keys, d.overwrite, run)
		source.Must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.ID)
		w.Await("the migration has begun", func() bool { return target.StoredKeys() > 0 })
		target.Pause()
		inBatches(d.keys, func(n int) []command {
			key, _, _ := d.locate(n)
			return []command{{"DEL", key}}
		}, run)
		const allowance = 8 * mb // for old values, as during a snapshot
		if info := c.info(); info.Int("used_memory_peak") > 2*info.Int("maxmemory")+allowance {
			t.Errorf("used_memory was %.1f times maxmemory", ratio(info.Int("used_memory_peak"), info.Int("maxmemory")))
		}
		target.Resume()
		w.Await("the migration has failed", func() bool {
			return strings.Contains(string(source.Must("CLUSTER", "GETSLOTMIGRATIONS").Raw), "exceed maxmemory")
		})
	})
}

// The size of a collection is estimated from samples, so one that was small enough to spill may have to move in pieces.
func TestMigrationOfLargestColdValues(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		cluster := clustertest.New(t, w, tierArgs(0, 2048*mb, "--tier-eager", "yes", "--appendonly", "no")...)
		cluster.Form(2, 0)
		source, target := cluster.Masters[0], cluster.Masters[1]
		c, d, slot := connect(t, source.Node), tenfold(t), strconv.Itoa(movedSlot)
		for n := range 30 {
			argv := command{"SADD", "{b}" + keyOf(n)}
			for range 900 {
				argv = append(argv, d.text(20+d.rng.IntN(2000)))
			}
			c.Must(t, argv...)
		}
		if c.info().Int("tier_cold_keys") == 0 {
			t.Fatal("no key is cold")
		}
		digest := c.run("DEBUG DIGEST")
		source.Must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.ID)
		source.AwaitInfo("tier_cold_keys", "0")
		oracle.Want(t, connect(t, target.Node), digest, "DEBUG", "DIGEST")
	})
}
