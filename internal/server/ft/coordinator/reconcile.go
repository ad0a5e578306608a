package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/ft/registry"
	"vermilion/internal/server/scatter"
)

// A master may have missed changes: it has restarted from an old file, has joined, was flushed, or is a replica that
// was promoted too early. Any node can repair that at any time (anti-entropy): it compares the summaries of all
// catalogs, and if they differ, merges the catalogs and sends each master the newer entries. That happens before each
// change, when a search finds that masters differ, and in the background.

// Reconcile reconciles the catalogs of all masters.
func (co *Coordinator) Reconcile() error {
	all, err := co.peers.Masters()
	if err == nil {
		_, err = co.reconcile(all)
	}
	return err
}

// reconcile reconciles the catalogs of the masters, and returns the greatest version that any of them has seen.
func (co *Coordinator) reconcile(all []scatter.Node) (clock catalog.Version, err error) {
	nodes, err := co.fetchCatalogs(all, "SUMMARY")
	if err != nil {
		return 0, err
	}
	for _, n := range nodes {
		clock = max(clock, n.Clock)
	}
	if catalog.InSync(nodes) {
		return clock, nil
	}
	co.repairMu.Lock()
	defer co.repairMu.Unlock()
	nodes, err = co.fetchCatalogs(all, "SUMMARY") // another search may have repaired it meanwhile
	if err != nil || catalog.InSync(nodes) {
		return clock, err
	}
	return clock, co.repair(all)
}

// repair merges the catalogs of the masters, and sends each of them what it lacks.
func (co *Coordinator) repair(all []scatter.Node) error {
	// Those without slots are read first. Otherwise a change in progress could make one of them look foreign.
	empty := slices.DeleteFunc(slices.Clone(all), func(m scatter.Node) bool { return m.HasSlots })
	serving := slices.DeleteFunc(slices.Clone(all), func(m scatter.Node) bool { return !m.HasSlots })
	first, err := co.fetchCatalogs(empty, "LIST")
	if err != nil {
		return err
	}
	second, err := co.fetchCatalogs(serving, "LIST")
	if err != nil {
		return err
	}
	all = slices.Concat(empty, serving)
	var failure error
	for i, r := range catalog.Reconcile(slices.Concat(first, second)) {
		if err := co.sendRepair(&all[i], &r); err != nil {
			failure = err
		}
	}
	return failure
}

func (co *Coordinator) sendRepair(m *scatter.Node, r *catalog.Repair) error {
	var requests [][][]byte
	if r.Reset {
		requests = append(requests, resp.Args(registry.ApplyCommand, "RESET"))
	}
	if len(r.Entries) != 0 {
		argv := resp.Args(registry.ApplyCommand, "MERGE")
		for _, e := range r.Entries {
			argv = e.AppendArgs(argv)
		}
		requests = append(requests, argv)
	}
	if r.Horizon != 0 {
		horizon := registry.FormatVersion(r.Horizon)
		requests = append(requests, resp.Args(registry.ApplyCommand, "HORIZON", horizon, formatChecksum(r.Live)))
	}
	for _, argv := range requests {
		reply, err := co.peers.Send(m, argv, true)
		if err != nil {
			return err
		}
		if reply.IsError() {
			return fmt.Errorf("TRYAGAIN The node %s of the cluster has not taken the indexes: %s", m.ID, reply.Str)
		}
	}
	return nil
}

// fetchCatalogs sends _FT.CATALOG SUMMARY or LIST to some nodes.
func (co *Coordinator) fetchCatalogs(targets []scatter.Node, args ...string) ([]catalog.Node, error) {
	replies, err := co.peers.SendAll(targets, append(resp.Args(catalogCommand), resp.Args(args...)...), false)
	if err != nil {
		return nil, err
	}
	nodes := make([]catalog.Node, len(targets))
	for i, reply := range replies {
		nodes[i], err = parseCatalog(reply)
		if err != nil {
			return nil, fmt.Errorf("ERR The node %s of the cluster does not share its indexes: %w", targets[i].ID, err)
		}
		nodes[i].HasSlots = targets[i].HasSlots
	}
	return nodes, nil
}

// parseCatalog is the inverse of replyCatalog.
func parseCatalog(reply resp.Value) (n catalog.Node, err error) {
	f := reply.Elems
	if len(f) < summaryFields {
		return n, errors.New(reply.String())
	}
	n.Summary = catalog.Summary{
		Live: uint64(f[0].Int), Dropped: uint64(f[1].Int), Clock: catalog.Version(f[2].Int),
		Horizon: catalog.Version(f[3].Int), Flushed: catalog.Version(f[4].Int), JustFlushed: f[5].Int != 0,
	}
	var encoded [][]byte
	for _, arg := range f[summaryFields:] {
		encoded = append(encoded, []byte(arg.Str))
	}
	entries, err := catalog.ParseEntries(encoded)
	n.Entries = make(map[catalog.Key]catalog.Entry, len(entries))
	for _, e := range entries {
		n.Entries[e.Key] = e
	}
	return n, err
}

// checkPeriod is how often a master compares its catalog with that of the next one.
const checkPeriod = time.Second

// catalogCheck is the state of the background check, which belongs to the cron.
type catalogCheck struct {
	next    time.Time
	masters string          // their IDs at the last check
	flushed catalog.Version // Summary.Flushed at the last check
}

// Tick starts the periodic comparison of catalogs when it is due. The cron calls it outside the gate.
func (co *Coordinator) Tick(w *keyspace.Worker, now time.Time) {
	w.Enter()
	own, isMaster := co.indexes.Summary(), co.Slots != nil && !co.IsReplica()
	ownsSlotZero := isMaster && co.Slots.Owner[0] == co.Slots.Self
	w.Leave()
	if isMaster && own.Clock != 0 {
		co.checkCatalogs(own, ownsSlotZero, now)
	}
}

// checkCatalogs is the cron's part of reconciliation, on a master that has ever seen a definition. Each master compares
// with the next one in the order of their IDs, so the cost for the cluster is linear. It compares with all of them when
// the set of masters has changed, and while its FLUSHALL may be waiting for the others.
func (co *Coordinator) checkCatalogs(own catalog.Summary, ownsSlotZero bool, now time.Time) {
	due := !now.Before(co.check.next) || own.Flushed != co.check.flushed
	if !due && !ownsSlotZero { // the owner of slot 0 looks for new masters at every turn
		return
	}
	all, err := co.peers.Masters()
	if err != nil {
		return
	}
	slices.SortFunc(all, func(a, b scatter.Node) int { return strings.Compare(a.ID, b.ID) })
	var ids strings.Builder
	for _, m := range all {
		ids.WriteString(m.ID)
	}
	changed := ids.String() != co.check.masters
	if !due && !changed || !co.checkMu.TryLock() {
		return
	}
	co.check = catalogCheck{next: now.Add(checkPeriod), masters: ids.String(), flushed: own.Flushed}
	go func() {
		defer crash.Guard()
		defer co.checkMu.Unlock()
		err := co.compareCatalogs(all, own, changed || own.Flushed > own.Horizon)
		if err != nil && changed {
			co.Log.Warningf("Search: other nodes of the cluster may lack indexes: %v", err)
		} else if err != nil {
			co.Log.Debugf("Search: other nodes of the cluster may lack indexes: %v", err)
		}
	}()
}

// compareCatalogs reconciles if the next master, or with everyone set any master, has another catalog.
func (co *Coordinator) compareCatalogs(all []scatter.Node, own catalog.Summary, compareAll bool) error {
	if len(all) < 2 {
		return nil
	}
	if !compareAll {
		next := (slices.IndexFunc(all, func(m scatter.Node) bool { return m.IsSelf }) + 1) % len(all)
		nodes, err := co.fetchCatalogs(all[next:next+1], "SUMMARY")
		if err != nil || catalog.InSync(append(nodes, catalog.Node{Summary: own, HasSlots: true})) {
			return err
		}
	}
	nodes, err := co.fetchCatalogs(all, "SUMMARY")
	if err != nil || catalog.InSync(nodes) || catalog.Flushing(nodes) { // don't bring back what is being removed
		return err
	}
	_, err = co.reconcile(all)
	return err
}
