package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	format "vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/store"
	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/tooltest"
	"vermilion/test/world"
)

// Of the servers at unknown addresses, only the master of a recorded timeline is admitted.
func TestAdmission(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t), serve(t, tooltest.Ours(t))
		newScript(t).wantOtherDataset(s) // whose first base is still on its way
		replica := serve(t, tooltest.Ours(t), "--replicaof", s.HostPort())
		awaitReplica(t, s, replica)
		otherAddress, _ := switchingRelay(t, s.Addr)
		for _, address := range []string{s.Addr, otherAddress} {
			if out, err := r.once("base", address); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		r.wantOtherDataset(replica)
		r.must("configure", "--source", replica.Addr)
		r.wantOtherDataset(s)
	})
}

// A run that starts during an outage neither uploads plain text to a repository that has got a recipient, nor records
// under options that the repository does not have.
func TestRulesDuringOutage(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t), serve(t, tooltest.Ours(t))
		p := r.follow(s.Addr)
		r.awaitBase(1)
		r.record(s, "SET a 1")
		p.stop()
		r.must("configure", "--recipient", r.encrypted().recipient)
		r.setBroken(true)
		p.start("--retain", "0")
		p.awaitLog("cannot start before", 1)
		p.kill()

		s.Client(t).Must(t, "SET", "Hn2cLp9d", "1")
		p.start()
		p.awaitLog("spooling", 1)
		r.setBroken(false)
		r.record(s, "SET b 1")
		p.stop()
		if out := r.must("log", "--allow-unencrypted"); !bytes.Contains(out, []byte("Hn2cLp9d")) {
			t.Errorf("the write is lost:\n%s", out)
		}
		r.identity = ""
		if out, _ := r.do("log"); bytes.Contains(out, []byte("Hn2cLp9d")) {
			t.Error("the write can be read without the key")
		}
	})
}

// saveDisks restarts a group. It returns a function that puts the group back to copies of its disks as they are now,
// which keeps its replication ID.
func (g group) saveDisks() (rewind func()) {
	restart := func(change func(*world.Node)) {
		for _, n := range g.Nodes {
			n.Kill(g.t)
			change(simulated.Host(n))
		}
		for _, n := range g.Nodes {
			n.Start(g.t)
		}
	}
	copies := map[*world.Node]world.Snapshot{}
	restart(func(n *world.Node) { copies[n] = n.SnapshotDisk() })
	return func() { restart(func(n *world.Node) { n.RestoreDisk(copies[n]) }) }
}

func TestRewindUnderSameID(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v, g := inDirectory(t), newViewer(t, tooltest.Ours(t)), startGroup(t, tooltest.Ours(t)).(group)
		p := r.follow(g.address())
		r.awaitBase(1)
		r.record(g.master(), "SET common 1")
		rewind := g.saveDisks()
		lost := r.record(g.master(), "SET lost "+strings.Repeat("x", 10_000))
		v.wantLatest(r, lost)
		rewind()
		next := lost.id + "-0001"
		p.awaitLog("position="+next, 2)
		p.stop()

		kept, err := writeCheckpoint(t, g.master(), [][]string{{"SET", "kept", strings.Repeat("y", 20_000)}})
		check(t, err)
		p.start("--spool", t.TempDir())
		r.awaitStored(position{next, kept.offset})
		wantRefusalWith(t, v.restore(r), "ambiguous")
		v.wantLatest(r, lost, "--timeline", lost.id)
		v.wantLatest(r, kept, "--timeline", next)
	})
}

// The source has passed the recorded offset by the time that the program returns. The other write has the same size.
func TestRewindWhileProgramIsAway(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		losesSpool bool
		write      string
	}{"same spool": {false, "SET kept 1"}, "new spool": {true, "SET new 11"}} {
		tooltest.Case(t, name, func(t *testing.T) {
			r, v := inDirectory(t).encrypted(), newViewer(t, tooltest.Ours(t))
			g := startGroup(t, tooltest.Ours(t)).(group)
			p := r.follow(g.address())
			r.awaitBase(1)
			rewind := g.saveDisks()
			lost := r.record(g.master(), "SET lost 1")
			p.stop()
			rewind()
			g.Must(t, strings.Fields(test.write)...)
			kept, err := writeCheckpoint(t, g.master(), [][]string{{"SET", "more", strings.Repeat("y", 20_000)}})
			check(t, err)
			if test.losesSpool {
				check(t, os.RemoveAll(p.spool))
			}
			p.start()
			next := lost.id + "-0001"
			r.awaitStored(position{next, kept.offset})
			v.wantLatest(r, lost, "--timeline", lost.id)
			v.wantLatest(r, kept, "--timeline", next)
		})
	}
}

// Neither a writer whose spool ends before the lost writes nor a single base may add to the old timeline.
func TestRewindSeenByOtherWriter(t *testing.T) {
	t.Parallel()
	for _, writer := range []string{"run", "base"} {
		tooltest.Case(t, writer, func(t *testing.T) {
			r, v, g := inDirectory(t), newViewer(t, tooltest.Ours(t)), startGroup(t, tooltest.Ours(t)).(group)
			p := r.follow(g.address())
			r.awaitBase(1)
			r.record(g.master(), "SET common 1")
			p.stop()
			p.start("--spool", t.TempDir())
			rewind := g.saveDisks()
			lost := r.record(g.master(), "SET lost 1")
			p.stop()
			rewind()
			kept, err := writeCheckpoint(t, g.master(), [][]string{{"SET", "more", strings.Repeat("y", 20_000)}})
			check(t, err)
			if writer == "run" {
				p.start()
			} else if out, err := r.once("base", g.address()); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			r.awaitStored(position{lost.id + "-0001", kept.offset})
			v.wantLatest(r, lost, "--timeline", lost.id)
		})
	}
}

// A promotion is taken back, and the source stays on a timeline that has been superseded.
func TestFollowedTimelineIsReopened(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t), serve(t, tooltest.Ours(t), "--repl-ping-replica-period", "1")
		r.follow(s.Addr, "--merge-interval", "1s")
		r.awaitBase(1)
		m := r.record(s, "SET a 1")
		end := format.End{
			Shard: format.Single, Position: format.Position{ID: m.id, Offset: m.offset}, Next: idOf("b"),
			Time: time.Now(),
		}
		_, err := format.NewWriter(store.NewDir(r.dir)).PutEnd(t.Context(), end)
		check(t, err)
		v := newViewer(t, tooltest.Ours(t))
		tooltest.Eventually(t, "a latest state", func() bool {
			time.Sleep(200 * time.Millisecond) // each attempt starts a server
			return v.restore(r) == nil
		})
		v.wantCounters(t, counters{"a": 1})
	})
}

// A running program replaces a lost configuration, but does not trust its retention. The copy that an earlier run has
// left in the spool could also have outdated recipients.
func TestLostConfiguration(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t), serve(t, tooltest.Ours(t))
		lose := func() { // only the newest version
			versions, _ := filepath.Glob(filepath.Join(r.dir, "v1", "config", "*"))
			check(t, os.Remove(slices.Max(versions)))
		}
		p := r.follow(s.Addr, "--merge-interval", "1s")
		r.awaitBase(1)
		lose()
		p.awaitLog("stored the configuration", 2)
		if config := r.must("configure"); !bytes.Contains(config, []byte("Retain: everything")) {
			t.Errorf("got the configuration\n%s", config)
		}
		p.stop()
		recipient, _ := newKeys(t)
		r.must("configure", "--recipient", recipient)
		lose()
		out, err := r.once("run", s.Addr, "--spool", p.spool)
		if !bytes.Contains(out, []byte("no valid configuration")) {
			t.Errorf("%v: %s", err, out)
		}
	})
}

// The repair of an outvoted leader is not in the stream, so a backup that began with its data needs a new base.
func TestRepairReachesBackup(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		g := grouptest.Start(t, tooltest.GroupOptions(t, grouptest.Options{
			Args:            slices.Concat(sourceArgs, []string{"--raft-verify-interval", "0"}),
			ElectionTimeout: grouptest.SteadyTimeout,
		}))
		g.Must(t, "SET", "balance", "right")
		check(t, g.Verify())
		plant := func(nodes []*grouptest.Node, value string) {
			for _, n := range nodes {
				n.Client(t).Must(t, "DEBUG", "DIVERGE", "balance", value)
			}
		}
		plant(g.Nodes, "mistaken") // so that the base has it, whichever node leads
		r.follow(g.AwaitHealthy(t).Addr)
		r.awaitBase(1)
		check(t, v.restore(r))
		if got := string(v.c.Must(t, "GET", "balance").Text); got != "mistaken" {
			t.Fatalf("the first base has %q", got)
		}
		plant(g.Others(g.AwaitHealthy(t)), "right")

		tooltest.Eventually(t, "that all nodes agree", func() bool {
			verdicts, err := g.AwaitLeader(t).Verdicts() // it may have stepped down
			return err == nil && verdicts.AreSame()
		})
		later := r.record(tooltest.InGroup(t, g.AwaitHealthy(t)), "SET later yes")
		for _, id := range r.list().Undecided {
			if id != later.id {
				r.must("retire", "--timeline", id)
			}
		}
		check(t, v.restore(r))
		for key, want := range map[string]string{"balance": "right", "later": "yes"} {
			if got := string(v.c.Must(t, "GET", key).Text); got != want {
				t.Errorf("%s is %q in the backup, want %q", key, got, want)
			}
		}
	})
}
