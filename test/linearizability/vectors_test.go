package linearizability

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/test/oracle"
)

// vectorOwner is the only client that adds and removes a certain range of elements in the vector set v, so it can track
// which of them exist.
type vectorOwner struct {
	*rand.Rand
	first int          // first element number; the number is also the element's name and its attribute n
	has   map[int]bool // keyed by element number
}

const ownedVectors = 300

func (o *vectorOwner) vector() []string {
	argv := []string{"VALUES", "4"}
	for range 4 {
		argv = append(argv, fmt.Sprint(o.NormFloat64()))
	}
	return argv
}

// add returns the command that adds an element or replaces its vector.
func (o *vectorOwner) add(n int) []string {
	o.has[n] = true
	return append(append([]string{"VADD", "v"}, o.vector()...), strconv.Itoa(n), "SETATTR", fmt.Sprintf(`{"n":%d}`, n))
}

// check searches for an element with a filter, and runs an unfiltered search that traverses the HNSW graph.
func (o *vectorOwner) check(c *oracle.Client, n int) error {
	search := append([]string{"VSIM", "v"}, o.vector()...)
	one, err := c.Do(append(search, "FILTER", fmt.Sprint(".n == ", n))...)
	if err != nil || one.IsError() || (len(one.Elems) == 1) != o.has[n] {
		return fmt.Errorf("element %d is there: %v; a search for it replies %s, %v", n, o.has[n], one, err)
	}
	near, err := c.Do(append(search, "EF", "10")...)
	for _, e := range near.Elems {
		if n, _ := strconv.Atoi(string(e.Text)); n >= o.first && n < o.first+ownedVectors && !o.has[n] {
			return fmt.Errorf("element %d was removed, and is found", n)
		}
	}
	return err
}

// work modifies elements, and searches for each as soon as the modification is acknowledged.
func (o *vectorOwner) work(c *oracle.Client, changes int) error {
	for range changes {
		n := o.first + o.IntN(ownedVectors)
		argv := o.add(n)
		if o.IntN(4) == 0 {
			argv, o.has[n] = []string{"VREM", "v", strconv.Itoa(n)}, false
		}
		if r, err := c.Do(argv...); err != nil || r.IsError() {
			return fmt.Errorf("%q: %s, %v", argv, r, err)
		}
		if err := o.check(c, n); err != nil {
			return err
		}
	}
	return nil
}

// Clients add, remove and search while snapshots are written and a replica repeatedly resynchronizes. Each client must
// read its own writes. The writes must also be visible on the replica, and after a kill -9 that follows a burst of
// vectors still queued for insertion.
func TestHistoriesOfVectorSet(t *testing.T) {
	bin, dir := oracle.Ours(t), t.TempDir()
	opts := oracle.Options{TCP: true, Args: strings.Fields("--appendonly yes --repl-diskless-sync-delay 0")}
	master, err := oracle.Launch(bin, dir, opts)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { master.Kill() }()
	follow := oracle.Options{TCP: true, Args: []string{"--replicaof", master.HostPort()}}
	c, replica := master.Client(t), oracle.Start(t, bin, follow).Client(t)
	var owners []*vectorOwner
	for i := range 3 {
		owners = append(owners, &vectorOwner{rand.New(rand.NewPCG(uint64(i), 1)), i * ownedVectors, map[int]bool{}})
	}
	for round := range 6 {
		var all sync.WaitGroup
		for _, o := range owners {
			c := master.Client(t)
			all.Go(func() {
				if err := o.work(c, 100); err != nil {
					t.Error(err)
				}
			})
		}
		_, err := c.Do([]string{"BGSAVE", "BGREWRITEAOF"}[round%2]) // rejected while another save is running
		c.Must(t, "DEBUG", "CHANGE-REPL-ID")
		c.Must(t, "CLIENT", "KILL", "TYPE", "replica")
		all.Wait()
		if err != nil {
			t.Fatal(err)
		}
	}
	oracle.Eventually(t, "the replica has everything", func() bool {
		return replica.Info(t, "master_link_status") == "up" &&
			replica.Info(t, "master_replid") == c.Info(t, "master_replid") &&
			replica.Info(t, "slave_repl_offset") == c.Info(t, "master_repl_offset")
	})
	checkVectors(t, "on the replica", replica, owners)

	addBurst(t, c, owners[0])
	master.Kill()
	if err := master.Check(); err != nil {
		t.Error(err)
	}
	if master, err = oracle.Launch(bin, dir, opts); err != nil {
		t.Fatal(err)
	}
	checkVectors(t, "after kill -9", master.Client(t), owners)
}

// addBurst adds all elements of an owner in one pipeline, so that they are acknowledged faster than they are inserted
// into the graph.
func addBurst(t *testing.T, c *oracle.Client, o *vectorOwner) {
	var burst []byte
	for n := range ownedVectors {
		burst = oracle.AppendCommand(burst, o.add(o.first+n)...)
	}
	err := c.Write(burst)
	for range ownedVectors {
		if r, readErr := c.Read(); cmp.Or(err, readErr) != nil || r.IsError() {
			t.Fatalf("VADD: %s, %v", r, cmp.Or(err, readErr))
		}
	}
}

func checkVectors(t *testing.T, where string, c *oracle.Client, owners []*vectorOwner) {
	t.Helper()
	for _, o := range owners {
		for n := range ownedVectors {
			if err := o.check(c, o.first+n); err != nil {
				t.Fatalf("%s: %v", where, err)
			}
		}
	}
}
