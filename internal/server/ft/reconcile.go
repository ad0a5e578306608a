package ft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
)

// A master may have missed changes: it has restarted from an old file, has joined, was flushed, or is a replica that
// was promoted too early. Any node can repair that at any time (anti-entropy): it compares the summaries of all
// catalogs, and if they differ, merges the catalogs and sends each master the newer entries. That happens before each
// change, when a search finds that masters differ, and in the background.

// agree reconciles the catalogs of all masters.
func (s *Search) agree() error {
	all, err := s.masters()
	if err == nil {
		_, err = s.reconcile(all)
	}
	return err
}

// reconcile reconciles the catalogs of the masters, and returns the greatest version that any of them has seen.
func (s *Search) reconcile(all []master) (clock catalog.Version, err error) {
	nodes, err := s.catalogs(all, "SUMMARY")
	if err != nil {
		return 0, err
	}
	for _, n := range nodes {
		clock = max(clock, n.Clock)
	}
	if catalog.InSync(nodes) {
		return clock, nil
	}
	s.agreeing.Lock()
	defer s.agreeing.Unlock()
	nodes, err = s.catalogs(all, "SUMMARY") // another search may have repaired it meanwhile
	if err != nil || catalog.InSync(nodes) {
		return clock, err
	}
	return clock, s.repair(all)
}

// repair merges the catalogs of the masters, and sends each of them what it lacks.
func (s *Search) repair(all []master) error {
	// Those without slots are read first. Otherwise a change in progress could make one of them look foreign.
	without := slices.DeleteFunc(slices.Clone(all), func(m master) bool { return m.hasSlots })
	with := slices.DeleteFunc(slices.Clone(all), func(m master) bool { return !m.hasSlots })
	first, err := s.catalogs(without, "LIST")
	if err != nil {
		return err
	}
	second, err := s.catalogs(with, "LIST")
	if err != nil {
		return err
	}
	all = slices.Concat(without, with)
	var failure error
	for i, r := range catalog.Reconcile(slices.Concat(first, second)) {
		if err := s.sendRepair(&all[i], &r); err != nil {
			failure = err
		}
	}
	return failure
}

func (s *Search) sendRepair(m *master, r *catalog.Repair) error {
	var requests [][][]byte
	if r.Reset {
		requests = append(requests, line(applyCommand, "RESET"))
	}
	if len(r.Entries) != 0 {
		argv := line(applyCommand, "MERGE")
		for _, e := range r.Entries {
			argv = e.AppendArgs(argv)
		}
		requests = append(requests, argv)
	}
	if r.Horizon != 0 {
		requests = append(requests, line(applyCommand, "HORIZON", formatVersion(r.Horizon), formatChecksum(r.Live)))
	}
	for _, argv := range requests {
		reply, err := s.ask(m, argv, true)
		if err != nil {
			return err
		}
		if reply.IsError() {
			return fmt.Errorf("TRYAGAIN The node %s of the cluster has not taken the indexes: %s", m.id, reply.Str)
		}
	}
	return nil
}

// catalogs sends _FT.CATALOG SUMMARY or LIST to some nodes.
func (s *Search) catalogs(of []master, args ...string) ([]catalog.Node, error) {
	replies, err := s.askAll(of, append(line(catalogCommand), line(args...)...), false)
	if err != nil {
		return nil, err
	}
	nodes := make([]catalog.Node, len(of))
	for i, reply := range replies {
		nodes[i], err = parseCatalog(reply)
		if err != nil {
			return nil, fmt.Errorf("ERR The node %s of the cluster does not share its indexes: %w", of[i].id, err)
		}
		nodes[i].HasSlots = of[i].hasSlots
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
	var words [][]byte
	for _, word := range f[summaryFields:] {
		words = append(words, []byte(word.Str))
	}
	entries, err := catalog.ParseEntries(words)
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

// checkCatalogs is the cron's part of reconciliation, on a master that has ever seen a definition. Each master compares
// with the next one in the order of their IDs, so the cost for the cluster is linear. It compares with all of them when
// the set of masters has changed, and while its FLUSHALL may be waiting for the others.
func (s *Search) checkCatalogs(own catalog.Summary, leads bool, now time.Time) {
	due := !now.Before(s.check.next) || own.Flushed != s.check.flushed
	if !due && !leads { // the owner of slot 0 looks for new masters at every turn
		return
	}
	all, err := s.masters()
	if err != nil {
		return
	}
	slices.SortFunc(all, func(a, b master) int { return strings.Compare(a.id, b.id) })
	var ids strings.Builder
	for _, m := range all {
		ids.WriteString(m.id)
	}
	changed := ids.String() != s.check.masters
	if !due && !changed || !s.checking.TryLock() {
		return
	}
	s.check = catalogCheck{next: now.Add(checkPeriod), masters: ids.String(), flushed: own.Flushed}
	go func() {
		defer crash.Guard()
		defer s.checking.Unlock()
		err := s.compareCatalogs(all, own, changed || own.Flushed > own.Horizon)
		if err != nil && changed {
			s.Log.Warningf("Search: other nodes of the cluster may lack indexes: %v", err)
		} else if err != nil {
			s.Log.Debugf("Search: other nodes of the cluster may lack indexes: %v", err)
		}
	}()
}

// compareCatalogs reconciles if the next master, or with everyone set any master, has another catalog.
func (s *Search) compareCatalogs(all []master, own catalog.Summary, everyone bool) error {
	if len(all) < 2 {
		return nil
	}
	if !everyone {
		next := (slices.IndexFunc(all, func(m master) bool { return m.isSelf }) + 1) % len(all)
		nodes, err := s.catalogs(all[next:next+1], "SUMMARY")
		if err != nil || catalog.InSync(append(nodes, catalog.Node{Summary: own, HasSlots: true})) {
			return err
		}
	}
	nodes, err := s.catalogs(all, "SUMMARY")
	if err != nil || catalog.InSync(nodes) || catalog.Flushing(nodes) { // don't bring back what is being removed
		return err
	}
	_, err = s.reconcile(all)
	return err
}
