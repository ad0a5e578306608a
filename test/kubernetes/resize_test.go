package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestRollbackAfterGrowth grows a release, rolls it back, and grows it again on the volumes that are left.
func TestRollbackAfterGrowth(t *testing.T) {
	inModes(t, []string{"cluster", "sentinel", "durable"}, func(t *testing.T, r *release) {
		var d dataset
		r.install()
		r.fill(&d)
		masters, copies := r.masters, r.copies
		r.survive(&d, "growth", r.grow)
		r.keepServing(&d, "rollback", func() {
			r.masters, r.copies = masters, copies
			r.must("helm", "rollback", r.name, "1", "--namespace", r.namespace, "--wait", "--timeout", patience.String())
			r.awaitSize()
		})
		r.survive(&d, "growth on the old volumes", r.grow)
	})
}

// TestShards takes a durable cluster from one shard to two and back, twice.
func TestShards(t *testing.T) {
	inModes(t, []string{"durable"}, func(t *testing.T, r *release) {
		var d dataset
		r.install(r.setShards(1))
		r.fill(&d)
		pods := r.podFields(".metadata.uid")
		r.abandonHook()
		r.keepServing(&d, "a second shard", func() { r.helm("upgrade", r.setShards(2)) })
		r.keepServing(&d, "one shard", func() { r.helm("upgrade", r.setShards(1)) })
		r.keepServing(&d, "a second shard on the old volumes", func() { r.helm("upgrade", r.setShards(2)) })
		r.keepServing(&d, "rollback", func() {
			r.setShards(1)
			r.must("helm", "rollback", r.name, "--namespace", r.namespace, "--wait", "--timeout", patience.String())
		})
		r.wantFailure("upgrade", "durable.shards=0", "set durable.shards to 1")
		r.eventually(func() error {
			if now := r.podFields(".metadata.uid"); !slices.Equal(now, pods) {
				return fmt.Errorf("the pods are %v instead of %v", now, pods)
			}
			return nil
		})
	})
}

// abandonHook checks that a job for which Helm no longer waits is deleted. It would work against the next revision.
func (r *release) abandonHook() {
	r.t.Helper()
	args := slices.Concat([]string{"upgrade", r.name, chart, "--namespace", r.namespace}, r.values,
		[]string{"--timeout=5s", "--set=jobs.resources.requests.cpu=1000"}) // the job's pod finds no machine
	if _, err := run("helm", args...); err == nil || !strings.Contains(err.Error(), "pre-upgrade") {
		r.t.Fatalf("the upgrade ends with %v", err)
	}
	if jobs := r.kubectl("get", "jobs", "--selector=app.kubernetes.io/component=shrink"); jobs != "" {
		r.t.Fatalf("a job is left:\n%s", jobs)
	}
}

// TestGroupBecomesCluster follows the procedure in the documentation.
func TestGroupBecomesCluster(t *testing.T) {
	inModes(t, []string{"durable"}, func(t *testing.T, r *release) {
		var d dataset
		r.install("--set=config.cluster-enabled=yes")
		r.fill(&d)
		r.seed = r.host("-headless")
		shards := r.setShards(2)
		r.survive(&d, "two shards", func() { r.helm("upgrade", shards) })
	})
}

// keepServing is like survive, but at most one write in fifty may fail. An outage would fail all for many seconds.
func (r *release) keepServing(d *dataset, what string, action func()) {
	r.t.Helper()
	attempts, written := d.attempts, len(d.keys)
	r.survive(d, what, action)
	attempts, written = d.attempts-attempts, len(d.keys)-written
	if attempts-written > attempts/50 {
		r.t.Errorf("%s: only %d of %d writes have succeeded", what, written, attempts)
	}
}

// grow goes from three servers to five, or in a cluster from three shards to four.
func (r *release) grow() {
	r.t.Helper()
	if r.mode == "cluster" {
		r.masters = 4
		r.helm("upgrade", "--set=cluster.shards=4")
	} else {
		r.copies = 5
		r.helm("upgrade", "--set=replicaCount=5")
	}
	r.awaitSize()
}

// awaitSize waits until a master knows of the intended servers, and of no others.
func (r *release) awaitSize() {
	r.t.Helper()
	command, fields := []any{"INFO", "everything"}, []string{fmt.Sprint("connected_slaves:", r.copies-1)}
	switch r.mode {
	case "cluster":
		command = []any{"CLUSTER", "INFO"}
		fields = []string{fmt.Sprint("cluster_size:", r.masters), fmt.Sprint("cluster_known_nodes:", len(r.servers()))}
	case "durable":
		fields = []string{fmt.Sprint("raft_voters_reachable:", r.copies), fmt.Sprint("raft_nodes:", r.copies)}
	}
	r.eventually(func() error {
		info, err := r.ask(r.master(), r.password, command...).Text()
		for _, field := range fields {
			if err == nil && !strings.Contains(info, field+"\r\n") {
				return fmt.Errorf("the master does not report %s:\n%s", field, info)
			}
		}
		return err
	})
}
