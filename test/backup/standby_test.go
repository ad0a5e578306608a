package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/test/grouptest"
	"vermilion/test/tooltest"
)

// startWithStandbys starts a group and its backup, which knows only one address, and then adds two standbys.
func startWithStandbys(t *testing.T) (d *durable, g *grouptest.Group, p *program, first, second []*grouptest.Node) {
	d = newDurable(t, grouptest.Options{ElectionTimeout: 500 * time.Millisecond})
	g = d.NewPlainGroup(t)
	_, err := g.Launch()
	check(t, err)
	first = slices.Clone(g.Nodes)
	p = d.follow(g)
	d.repo.awaitBase(1)

	second = []*grouptest.Node{g.AddStandby(t), g.AddStandby(t)}
	g.AwaitHealthy(t)
	d.trackedWriter = newTrackedWriter(t, 500, g)
	d.trackedWriter.fill()
	return d, g, p, first, second
}

// checkLatestOf is like checkLatest for a group that is not a shard.
func (d *durable) checkLatestOf(g *grouptest.Group, p *program) {
	d.t.Helper()
	d.repo.awaitStored(positionIn(g.Must(d.t, "INFO", "replication")))
	p.stop()
	check(d.t, d.viewer.restore(d.repo))
	d.trackedWriter.check(time.Now(), time.Now(), d.viewer.c)
}

// The group switches to its other site, and the first is turned off. One timeline goes on, also after a restart.
func TestSwitchOfSites(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d, g, p, first, second := startWithStandbys(t)
		stopWriting := d.trackedWriter.write()
		g.Switch(t, second[0])
		d.awaitStored(g)
		for _, n := range first {
			n.Kill(t)
		}
		d.awaitStored(g)
		p.stop()
		p = d.repo.follow("redis://backup:secret@" + first[0].Addr + "," + second[0].Addr)
		d.awaitStored(g)
		stopWriting()
		d.checkLatestOf(g, p)
		d.wantNoGap(1)
	})
}

// The main site is lost, and comes back as replaced. The program follows the new timeline, and keeps the old one.
func TestForcedSwitchOfSites(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d, g, p, first, second := startWithStandbys(t)
		survivor := second[0]
		second[1].Kill(t) // it must not have the later log
		tooltest.Eventually(t, "the program knows the standby", func() bool {
			// After an election, it has asked for the nodes anew, and does not log them.
			return strings.Contains(p.log(), survivor.Addr) || strings.Contains(p.log(), "is no longer a master")
		})
		old := positionIn(g.Must(t, "INFO", "replication"))
		d.repo.awaitStored(old)
		tooltest.Eventually(t, "the standby has all writes", func() bool {
			info, err := survivor.Do("INFO", "replication")
			return err == nil && positionIn(info).offset >= old.offset
		})
		for _, n := range first {
			n.Kill(t)
		}
		g.Recover(t, survivor)
		stopWriting := d.trackedWriter.write()
		d.awaitStored(g)

		first[0].Start(t) // the only address that the program has been given
		tooltest.Eventually(t, "the old node gives way", func() bool {
			info, _ := first[0].Do("INFO", "raft")
			return strings.Contains(string(info.Text), "raft_replaced:1")
		})
		d.awaitStored(g)
		p.stop()
		p.start()
		d.awaitStored(g)
		stopWriting()
		wantRefusalWith(t, d.viewer.restore(d.repo), old.id)
		d.repo.must("retire", "--timeline", old.id)
		d.checkLatestOf(g, p)
	})
}
