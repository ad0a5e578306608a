package catalog

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

// cluster simulates masters whose catalogs hold only stamps. The last master has no slots.
type cluster struct {
	t     *testing.T
	nodes []Catalog
	now   time.Time
}

func newCluster(t *testing.T, withSlots int) *cluster {
	return &cluster{t: t, nodes: make([]Catalog, withSlots+1), now: time.Unix(1e9, 0)}
}

func (c *cluster) report() []Node {
	nodes := make([]Node, len(c.nodes))
	for i := range c.nodes {
		nodes[i] = Node{Summary: c.nodes[i].Summary(c.now), HasSlots: i < len(nodes)-1, Entries: map[Key]Entry{}}
		for k, s := range c.nodes[i].All() {
			nodes[i].Entries[k] = Entry{Key: k, Stamp: s}
		}
	}
	return nodes
}

func (c *cluster) apply(repairs []Repair) {
	for i, r := range repairs {
		n := &c.nodes[i]
		if r.Reset {
			*n = Catalog{}
		}
		for _, e := range r.Entries {
			if n.Accepts(e.Key, e.Stamp) {
				n.Set(e.Key, e.Stamp)
			}
		}
		if r.Horizon != 0 && n.summary.Live == r.Live {
			n.SetHorizon(max(r.Horizon, n.summary.Horizon))
		}
	}
}

func (c *cluster) reconcile() {
	c.t.Helper()
	if !InSync(c.report()) {
		c.apply(Reconcile(c.report()))
	}
	if !InSync(c.report()) {
		c.t.Fatalf("not in sync after one round: %+v", c.report())
	}
}

func (c *cluster) change(name string, drop bool) {
	c.reconcile()
	var clock Version
	for _, n := range c.report() {
		clock = max(clock, n.Clock)
	}
	stamp := Stamp{After(clock, c.now), drop}
	for i := range c.nodes {
		c.nodes[i].Set(Key{Name: name}, stamp)
		c.nodes[i].Prune()
	}
}

// file returns the catalog that a node would load from an RDB file saved now.
func (c *cluster) file(node int) (saved Catalog) {
	saved.SetHorizon(c.nodes[node].summary.Horizon)
	for k, s := range c.nodes[node].All() {
		saved.Set(k, s)
	}
	return saved
}

func (c *cluster) want(names string) {
	c.t.Helper()
	c.reconcile()
	var live []string
	for k, s := range c.nodes[0].All() {
		if !s.Dropped {
			live = append(live, k.Name)
		}
	}
	slices.Sort(live)
	if got := strings.Join(live, " "); got != names {
		c.t.Fatalf("the cluster has %q, want %q", got, names)
	}
}

func TestOldFileAfterTombstonesWerePruned(t *testing.T) {
	c := newCluster(t, 2)
	c.change("kept", false)
	c.change("dropped", false)
	old := c.file(0)
	c.change("dropped", true)
	for i := range 2 * maxTombstones {
		stamp := Stamp{After(c.nodes[0].summary.Clock, c.now), true}
		for node := range c.nodes {
			c.nodes[node].Set(Key{Name: fmt.Sprint(i)}, stamp)
			c.nodes[node].Prune()
		}
		if n := c.nodes[0].tombstones; n > maxTombstones {
			t.Fatalf("%d tombstones", n)
		}
	}
	c.nodes[0] = old
	c.want("kept")
	c.nodes[1].Flush(c.now)
	c.want("kept")
}

func TestFlush(t *testing.T) {
	c := newCluster(t, 2)
	c.change("a", false)
	old := c.file(0)
	c.nodes[0].Flush(c.now)
	if !Flushing(c.report()) {
		t.Error("Flushing = false after flushing one of two masters, want true")
	}
	c.want("a")
	c.now = c.now.Add(voteLifetime + time.Second)
	c.nodes[1].Flush(c.now)
	c.want("a") // the first vote has expired
	c.change("b", false)
	c.nodes[0].Flush(c.now)
	c.want("b") // b is newer than the flush of node 1
	c.nodes[0] = old
	c.want("b")
}

// A repair that was computed before a flush must not give the empty node a horizon, which would drop everything.
func TestFlushDuringRepair(t *testing.T) {
	c := newCluster(t, 2)
	c.change("a", false)
	c.nodes[0].SetHorizon(c.nodes[0].summary.Clock)
	repairs := Reconcile(c.report())
	c.nodes[1].Flush(c.now)
	c.apply(repairs)
	c.want("a")
}

func TestJoiningNodeIsIgnored(t *testing.T) {
	c := newCluster(t, 2)
	c.change("a", false)
	later := After(0, c.now.Add(time.Hour))
	for _, prepare := range []func(*Catalog){
		func(n *Catalog) { n.Set(Key{Name: "a"}, Stamp{later, true}) },
		func(n *Catalog) { n.Set(Key{Name: "foreign"}, Stamp{Version: later}) },
		func(n *Catalog) { n.SetHorizon(later) },
	} {
		c.nodes[2] = Catalog{}
		prepare(&c.nodes[2])
		c.want("a")
	}
}

func TestAliasOfDroppedIndex(t *testing.T) {
	index, alias := Key{Name: "i"}, Key{Name: "a"}
	nodes := []Node{
		{HasSlots: true, Entries: map[Key]Entry{index: {Key: index, Stamp: Stamp{2, true}}}},
		{HasSlots: true, Entries: map[Key]Entry{
			index: {Key: index, Stamp: Stamp{Version: 1}},
			alias: {Key: alias, Stamp: Stamp{Version: 3}, Alias: true, Target: "i"},
		}},
	}
	want := []Entry{{Key: index, Stamp: Stamp{2, true}}, {Key: alias, Stamp: Stamp{3, true}}}
	if got := Reconcile(nodes)[1].Entries; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// As long as one master with slots keeps its catalog, the others may restart from any earlier file, with any clock.
func TestRandomRestarts(t *testing.T) {
	for seed := range campaign.Seeds(t, 100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		c, model := newCluster(t, 3), map[string]bool{}
		files := []Catalog{{}}
		for range 60 {
			c.now = c.now.Add(time.Duration(rng.IntN(200)-100) * time.Second)
			name, spared := fmt.Sprint(rng.IntN(6)), rng.IntN(3)
			switch rng.IntN(8) {
			case 0:
				files = append(files, c.file(spared))
			case 1:
				for i := range c.nodes {
					if i != spared {
						c.nodes[i] = files[rng.IntN(len(files))]
						c.nodes[i].stamps = maps.Clone(c.nodes[i].stamps)
					}
				}
			case 2:
				c.nodes[spared].SetHorizon(c.nodes[spared].summary.Clock)
			case 3:
				for i := range 3 {
					c.nodes[i].Flush(c.now)
					c.reconcile()
				}
				clear(model)
			case 4:
				c.change(name, true)
				delete(model, name)
			default:
				c.change(name, false)
				model[name] = true
			}
			c.want(strings.Join(slices.Sorted(maps.Keys(model)), " "))
		}
	}
}

func TestEntryEncoding(t *testing.T) {
	entries := []Entry{
		{Key: Key{Name: "i"}, Stamp: Stamp{Version: 1}, Text: "text", Backfilling: true, Replacing: true},
		{Key: Key{Name: "a"}, Stamp: Stamp{Version: 2}, Alias: true, Target: "i"},
		{Key: Key{"d", true}, Stamp: Stamp{3, true}},
	}
	var args [][]byte
	for _, e := range entries {
		args = e.AppendArgs(args)
	}
	got, err := ParseEntries(args)
	if err != nil || !reflect.DeepEqual(got, entries) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, damaged := range [][][]byte{args[1:], args[1:5]} {
		if _, err := ParseEntries(damaged); err == nil {
			t.Errorf("%q is accepted", damaged)
		}
	}
}

func TestLongerUnversionedDefinitionWins(t *testing.T) {
	text := "create"
	for range 20 {
		longer := text + " alter"
		if ContentVersion(longer) <= ContentVersion(text) || ContentVersion(longer) >= After(0, time.Unix(1e9, 0)) {
			t.Fatalf("%q has the version %d", longer, ContentVersion(longer))
		}
		text = longer
	}
}

func TestForgetDrops(t *testing.T) {
	c := newCluster(t, 2)
	c.change("a", false)
	later := After(0, c.now.Add(time.Hour))
	c.nodes[1] = Catalog{}
	c.nodes[1].SetHorizon(later)
	c.nodes[1].Set(Key{Name: "a"}, Stamp{later + 1, true})
	c.nodes[1].Set(Key{Name: "own"}, Stamp{Version: later})
	c.nodes[1].ForgetDrops()
	c.want("a own")
}
