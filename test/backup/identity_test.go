package backup

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// Of the servers at unknown addresses, only the master of a recorded timeline is admitted.
func TestAdmission(t *testing.T) {
	t.Parallel()
	r, s := inDirectory(t), serve(t, oracle.Ours(t))
	newScript(t).wantOtherDataset(s) // whose first base is still on its way
	replica := serve(t, oracle.Ours(t), "--replicaof", s.HostPort())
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
}

// A run that starts during an outage neither uploads plain text to a repository that has got a recipient, nor records
// under options that the repository does not have.
func TestRulesDuringOutage(t *testing.T) {
	t.Parallel()
	r, s := inDirectory(t), serve(t, oracle.Ours(t))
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
	if out := r.must("log"); !bytes.Contains(out, []byte("Hn2cLp9d")) {
		t.Errorf("the write is lost:\n%s", out)
	}
	r.identity = ""
	if out, _ := r.do("log"); bytes.Contains(out, []byte("Hn2cLp9d")) {
		t.Error("the write can be read without the key")
	}
}

// A group that is put back to copies of all its disks keeps its replication ID.
func TestRewindUnderSameID(t *testing.T) {
	t.Parallel()
	r, v, g := inDirectory(t), newViewer(t, oracle.Ours(t)), startGroup(t, oracle.Ours(t)).(group)
	p, copies := r.follow(g.address()), t.TempDir()
	r.awaitBase(1)
	restart := func(change func(dir, saved string)) {
		for _, n := range g.Nodes {
			n.Kill(t)
			change(n.Dir, filepath.Join(copies, n.Port))
		}
		for _, n := range g.Nodes {
			n.Start(t)
		}
	}
	r.record(g.master(), "SET common 1")
	restart(func(dir, saved string) { check(t, os.CopyFS(saved, os.DirFS(dir))) })
	lost := r.record(g.master(), "SET lost "+strings.Repeat("x", 10_000))
	v.wantLatest(r, lost)
	restart(func(dir, saved string) { check(t, errors.Join(os.RemoveAll(dir), os.Rename(saved, dir))) })
	next := lost.id + "-0001"
	p.awaitLog("position="+next, 2)
	p.stop()

	kept, err := writeAndMark(t, g.master(), [][]string{{"SET", "kept", strings.Repeat("y", 20_000)}})
	check(t, err)
	p.start("--spool", t.TempDir())
	r.awaitStored(position{next, kept.offset})
	wantRefusalWith(t, v.restore(r), "ambiguous")
	v.wantLatest(r, lost, "--timeline", lost.id)
	v.wantLatest(r, kept, "--timeline", next)
}

// The spool's copy of a lost configuration can be outdated, so its retention must not decide what is pruned.
func TestLostConfigurationKeepsEverything(t *testing.T) {
	t.Parallel()
	r, s := inDirectory(t), serve(t, oracle.Ours(t))
	p := r.follow(s.Addr)
	r.awaitBase(1)
	p.stop()
	r.must("configure", "--retain", "90d")
	check(t, os.RemoveAll(filepath.Join(r.dir, "v1", "config")))
	p.start()
	p.awaitLog("stored the configuration", 2)
	if config := r.must("configure"); !bytes.Contains(config, []byte("Retain: everything")) {
		t.Errorf("got the configuration\n%s", config)
	}
}
