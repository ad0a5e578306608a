package cluster

import (
	"math"
	"slices"
)

// The cutover ends an atomic slot migration: the slots change their owner once the target has all their keys. It is a
// two-phase commit in which the target decides. Each side replicates its part before it acts on it, so that a replica
// that is elected in the middle continues correctly.
//
//	source                                          target
//	PrepareExport: record the export on disk and
//	  on the replicas; stop claiming the slots
//	PauseExport: pause writes to the slots
//	  ── the rest of the stream ──────────────────>
//	OfferExport ── take the slots ────────────────> wait until the replicas have the keys, or refuse
//	                                                AcceptImport: tell the replicas (FollowImport)
//	                                                ClaimImport: own the slots under a new epoch
//	                                                FinishImport: that is on disk; serve them
//	ResolveExport <──────────────────── the epoch ──
//
// The source stops claiming the slots because a node has one epoch for all its slots. If it went on claiming them, any
// rise of its epoch, by an import of its own or by a failover, would take them back from the target.
//
// Until the offer the source may abort. After it, a source without an answer is in doubt. So is one that finds the
// record after a restart or a promotion. It refuses commands on the slots until another node claims them on the bus, or
// until the Arbiter or a Witness answers (ImportOutcome). No timeout ends the doubt, because the target may be serving
// the slots, but an operator can (ForceExport).

// Export is the source's record of a cutover.
type Export struct {
	ID     string // of the migration
	Target string // node ID
	Shard  string // the target's shard ID, to find the replica that replaces it
	Epoch  uint64 // the source's CurrentEpoch at the start. A claim under a greater one ends the export
	Slots  SlotSet
}

// ExportPhase is how far the source's side of a cutover is.
type ExportPhase uint8

// The phases of an export, in order.
const (
	NoExport ExportPhase = iota
	ExportPrepared
	ExportPaused
	ExportOffered
	ExportInDoubt // also the phase of a record on a replica
)

// pendingImport is the target's side of a cutover, from AcceptImport to FinishImport.
type pendingImport struct {
	id      string
	slots   SlotSet
	source  string // node ID
	since   int64  // Unix ms
	claimed bool
}

const errFailover = Refusal("a failover is under way")

// Export returns the record of the cutover in progress, which the caller must not change, and its phase. The record is
// nil if there is none. It is replaced whenever it changes.
func (s *State) Export() (*Export, ExportPhase) { return s.export, s.exportPhase }

// PausedSlots returns the slots whose writes have to wait for a moment, and those that this node cannot serve at all
// because it is in doubt about their owner.
func (s *State) PausedSlots() (paused, uncertain SlotSet) {
	switch {
	case s.Self.Is(Replica):
	case s.exportPhase == ExportInDoubt:
		uncertain = s.export.Slots
	case s.exportPhase >= ExportPaused:
		paused = s.export.Slots
	}
	for _, in := range s.imports {
		if in.claimed {
			paused.AddAll(&in.slots)
		}
	}
	return paused, uncertain
}

// inCutover reports whether a manual failover has to wait.
func (s *State) inCutover() bool {
	return len(s.imports) != 0 || s.exportPhase != NoExport && s.exportPhase != ExportInDoubt
}

// cutoverChanged ends an event that has changed an export or an import.
func (s *State) cutoverChanged() {
	s.changed = true
	s.finish()
}

// resumeManualFailover begins a manual failover that has waited for a cutover.
func (s *State) resumeManualFailover() {
	by := s.postponed
	if by == nil || s.inCutover() {
		return
	}
	s.postponed = nil
	if by.Master == s.Self {
		s.holdFor(by)
	}
}

// mayCutOver returns why this master must not give or take slots now, or nil.
func (s *State) mayCutOver() error {
	switch {
	case s.Self.Is(Replica), s.InDoubt(), s.mayBeReplaced():
		return errFailover
	case s.down:
		return refuse("the cluster is down")
	}
	return nil
}

// PrepareExport begins a cutover. Before PauseExport the caller waits until the record is on disk and on the replicas,
// all of which must be connected unless they cannot be elected.
func (s *State) PrepareExport(id string, slots *SlotSet, target string) error {
	if s.export != nil {
		return refuse("the outcome of slot migration %s is not known yet", s.export.ID)
	}
	if err := s.mayExport(slots, target); err != nil {
		return err
	}
	s.export = &Export{ID: id, Target: target, Shard: s.byID[target].Shard(), Epoch: s.CurrentEpoch, Slots: *slots}
	s.exportPhase = ExportPrepared
	s.todo |= save | sync
	s.cutoverChanged()
	return nil
}

func (s *State) mayExport(slots *SlotSet, target string) error {
	if err := s.Hinders(slots, s.Self.ID, target); err != nil {
		return err
	}
	if s.byID[target].Is(Replica | Fail) {
		return refuse("the target has failed or is a replica")
	}
	return s.mayCutOver()
}

// ElectableReplicas counts this node's replicas that are not known to have failed, and that may be elected.
func (s *State) ElectableReplicas() int { return s.Self.workingReplicas(Fail | NoFailover) }

// PauseExport pauses writes to the slots of a prepared export.
func (s *State) PauseExport(slots *SlotSet) error {
	if err := s.advanceExport(slots, ExportPaused); err != nil {
		return err
	}
	s.cutoverChanged()
	return nil
}

// OfferExport is called right before the target is told to take the slots. From here on the export cannot be aborted.
// The target must claim them under an epoch greater than the result.
func (s *State) OfferExport(slots *SlotSet) (epoch uint64, err error) {
	return s.CurrentEpoch, s.advanceExport(slots, ExportOffered)
}

func (s *State) advanceExport(slots *SlotSet, to ExportPhase) error {
	if s.exportPhase != to-1 || s.export.Slots != *slots {
		return refuse("slots configuration updated")
	}
	if err := s.mayExport(slots, s.export.Target); err != nil {
		return err
	}
	s.exportPhase = to
	return nil
}

// AbortExport is called when the migration of an ID fails without an answer from the target. Before the offer this node
// keeps the slots; after it, it is in doubt.
func (s *State) AbortExport(id string) {
	if !s.exports(id) {
		return
	}
	if s.exportPhase < ExportOffered {
		s.keepExport()
	} else {
		s.exportPhase, s.exportSince = ExportInDoubt, s.Now
	}
	s.cutoverChanged()
}

// exports reports whether this node is a master with a cutover for the migration of an ID.
func (s *State) exports(id string) bool {
	return s.Self.Is(Master) && s.export != nil && s.export.ID == id
}

// Arbiter returns the ID of the node that knows the outcome of the export: the target, or the replica that has replaced
// it. It returns "" if there is no export or no such node.
func (s *State) Arbiter() string {
	if s.export == nil {
		return ""
	}
	var arbiter *Node
	if target := s.byID[s.export.Target]; target != nil {
		arbiter = target.primary()
	}
	for _, n := range s.nodes {
		if n.Is(Master) && n.ShardID == s.export.Shard && (arbiter == nil || n.ConfigEpoch > arbiter.ConfigEpoch) {
			arbiter = n
		}
	}
	if arbiter == nil {
		return ""
	}
	return arbiter.ID
}

// Witness returns the ID of a reachable master other than the arbiter, chosen at random, or "". It may know that the
// target has taken the slots.
func (s *State) Witness() string {
	arbiter := s.Arbiter()
	var ids []string
	for _, n := range s.nodes {
		if s.votes(n) && n.ID != arbiter && !n.Is(PFail|Fail) {
			ids = append(ids, n.ID)
		}
	}
	if len(ids) == 0 {
		return ""
	}
	return ids[s.rand.IntN(len(ids))]
}

// ResolveExport takes the answer of the node by. The export may remain in doubt, and then the caller asks again later.
func (s *State) ResolveExport(id, by string, o Outcome) {
	if !s.exports(id) {
		return
	}
	switch {
	case o.Owner != "":
		s.handOver(s.export.Slots, o.Owner, o.Epoch)
	case by != s.Arbiter():
	case s.exportPhase == ExportInDoubt && s.mayBeReplaced(): // then the slots are not this node's to keep
	case by == s.export.Target:
		s.keepExport()
	default:
		s.overrideExport()
	}
	s.cutoverChanged()
}

// ForceExport lets an operator end a doubt that has lasted for the node timeout: this node keeps the slots. Writes that
// the target has accepted for them are lost. It reports whether there was such an export.
func (s *State) ForceExport(id string) bool {
	if !s.exports(id) || s.exportPhase != ExportInDoubt || s.Now-s.exportSince < s.NodeTimeout {
		return false
	}
	s.overrideExport()
	s.cutoverChanged()
	return true
}

// overrideExport keeps the slots under a new epoch, because the target may come back and claim them.
func (s *State) overrideExport() {
	s.newEpoch()
	s.keepExport()
}

// keepExport ends an export whose slots stay here.
func (s *State) keepExport() {
	s.endExport()
	s.todo |= sync
	s.tellAll(false)
}

func (s *State) endExport() {
	s.export, s.exportPhase = nil, NoExport
	s.changed = true
	s.todo |= save
}

// releaseExported takes the slots out of the export that this shard does not own any more.
func (s *State) releaseExported() {
	primary := s.Self.primary()
	if s.export == nil || primary == nil {
		return
	}
	left := *s.export
	left.Slots.keepAll(&primary.Slots)
	switch left.Slots {
	case s.export.Slots:
	case SlotSet{}:
		s.endExport()
	default:
		s.export = &left
		s.changed = true
	}
}

// claims returns the slots that this node announces for a master.
func (s *State) claims(n *Node) SlotSet {
	slots := n.Slots
	if s.export != nil {
		slots.RemoveAll(&s.export.Slots)
	}
	return slots
}

// yields reports whether a slot that has an owner goes to a node that claims it under an epoch.
func (s *State) yields(slot int, epoch uint64) bool {
	exported := s.export != nil && s.export.Slots.Has(slot) && epoch > s.export.Epoch
	return exported || s.slots[slot].ConfigEpoch < epoch
}

// succeeds reports whether n has been elected in place of this node, or of its master.
func (s *State) succeeds(n *Node) bool {
	primary := s.Self.primary()
	return primary != nil && n.Is(Master) && n.ShardID == primary.ShardID && n.ConfigEpoch > primary.ConfigEpoch
}

// successor returns a node with slots for which succeeds is true, or nil.
func (s *State) successor() *Node {
	for _, n := range s.nodes {
		if n.NumSlots > 0 && s.succeeds(n) {
			return n
		}
	}
	return nil
}

// followSuccessor makes this node a replica of a node that has been elected in its shard. The usual signal is that the
// former master loses its last slot to it, but that does not happen to slots that were being exported or have migrated
// since.
func (s *State) followSuccessor(n *Node) {
	primary := s.Self.primary()
	if !s.succeeds(n) || primary.NumSlots+n.NumSlots == 0 {
		return
	}
	claimed := s.claims(primary)
	claimed.RemoveAll(&s.unclaimed)
	if claimed != (SlotSet{}) {
		return
	}
	slots := primary.Slots
	s.assignUnclaimed(n, &slots)
	s.log.Noticef("Configuration change detected. Reconfiguring myself as a replica of %s", n)
	s.follow(n)
}

// assignUnclaimed makes n the owner of slots that it does not announce yet.
func (s *State) assignUnclaimed(n *Node, slots *SlotSet) {
	for slot := range slots.All() {
		s.dropSlot(slot)
		s.giveSlot(n, slot)
		s.unclaimed.Add(slot)
	}
	s.todo |= save | evaluate
}

// handOver notes that a node has taken slots of this shard under an epoch.
func (s *State) handOver(slots SlotSet, to string, epoch uint64) {
	n := s.byID[to]
	switch {
	case n == nil: // it has just been forgotten, but it owns the slots, so this node must not serve them
		s.abandon(&slots)
		return
	case n == s.Self:
		return
	case epoch > n.ConfigEpoch:
		s.promote(n)
		n.ConfigEpoch = epoch
	case !n.Is(Master): // it has been replaced since, and its successor will claim the slots
		return
	}
	if primary := s.Self.primary(); primary != nil && primary != n {
		slots.keepAll(&primary.Slots)
		s.unclaimed.AddAll(&slots) // whatever the epochs are
	}
	announced := n.Slots
	announced.RemoveAll(&s.unclaimed)
	slots.AddAll(&announced)
	s.CurrentEpoch = max(s.CurrentEpoch, epoch)
	s.claim(n, n.ConfigEpoch, &slots)
	s.todo |= save
}

// abandon gives up some slots of this node, whose keys are stale from now on.
func (s *State) abandon(slots *SlotSet) {
	for slot := range slots.All() {
		if s.slots[slot] == s.Self {
			s.dropSlot(slot)
			s.stale.Add(slot)
		}
	}
	s.todo |= save | sync | evaluate
}

// FollowExport gives a replica the record of its master's cutover, or nil when that has ended.
func (s *State) FollowExport(e *Export) {
	if s.Self.Is(Master) || e == nil && s.export == nil {
		return
	}
	s.endExport()
	if e != nil {
		s.export, s.exportPhase = e, ExportInDoubt
		s.todo |= sync
		s.adoptExported()
	}
	s.finish()
}

// adoptExported assigns exported slots to this replica's master if it has not heard yet that they are the master's. It
// would not learn it later, because the master does not claim them.
func (s *State) adoptExported() {
	master := s.Self.Master
	if master == nil {
		return
	}
	var missing SlotSet
	for slot := range s.export.Slots.All() {
		if owner := s.slots[slot]; owner != master && (s.free(slot) || owner.ConfigEpoch <= s.export.Epoch) {
			missing.Add(slot)
		}
	}
	s.assignUnclaimed(master, &missing)
}

// Ownership is some slots of one node.
type Ownership struct {
	Owner *Node
	Slots SlotSet
}

// NewOwners returns the other nodes that own some of the slots. A master tells them to its replicas (FollowHandOver)
// before it tells them that the export has ended.
func (s *State) NewOwners(slots *SlotSet) []Ownership {
	var list []Ownership
	for _, n := range s.nodes {
		if n != s.Self && n.NumSlots != 0 && n.Slots.Overlaps(slots) {
			o := Ownership{Owner: n, Slots: n.Slots}
			o.Slots.keepAll(slots)
			list = append(list, o)
		}
	}
	return list
}

// FollowHandOver tells a replica that another node has taken slots of its master under an epoch.
func (s *State) FollowHandOver(slots *SlotSet, to string, epoch uint64) {
	if s.Self.Is(Replica) {
		s.handOver(*slots, to, epoch)
		s.finish()
	}
}

// FollowExpect tells a replica from which node its master imports slots. The replica may not have heard that they are
// that node's, and needs to know it for ImportOutcome.
func (s *State) FollowExpect(slots *SlotSet, source string) {
	n := s.byID[source]
	if n == nil || !n.Is(Master) || s.Self.Is(Master) {
		return
	}
	added := *slots
	added.RemoveAll(&n.Slots)
	s.assignUnclaimed(n, &added)
	s.finish()
}

// AcceptImport decides that this node takes slots whose keys it has, as have its replicas. epoch is the result of the
// source's OfferExport. paused is when this node heard that the source had paused writes, in Unix ms. The caller then
// tells the replicas, and calls ClaimImport until that has a result.
func (s *State) AcceptImport(id string, slots *SlotSet, source string, epoch uint64, paused int64) error {
	if s.Now-paused >= s.NodeTimeout { // an operator may have used ForceExport since
		return refuse("the offer has come too late")
	}
	if err := s.checkMove(slots, source); err != nil {
		return err
	}
	if err := s.mayCutOver(); err != nil {
		return err
	}
	if epoch > math.MaxInt64/2 {
		return refuse("the epoch %d is too large", epoch)
	}
	s.CurrentEpoch = max(s.CurrentEpoch, epoch)
	s.imports = append(s.imports, &pendingImport{id: id, slots: *slots, source: source, since: s.Now})
	return nil
}

// FollowImport tells a replica that its master has accepted slots. If the replica is elected, it claims them.
func (s *State) FollowImport(slots *SlotSet) {
	master := s.Self.Master
	if master == nil {
		return
	}
	added := *slots
	added.RemoveAll(&master.Slots)
	s.assignUnclaimed(master, &added)
	s.finish()
}

func (s *State) pendingImport(id string) *pendingImport {
	i := slices.IndexFunc(s.imports, func(in *pendingImport) bool { return in.id == id })
	if i < 0 {
		return nil
	}
	return s.imports[i]
}

// ClaimImport makes this node the owner of accepted slots, and returns the new epoch. replicated is whether the
// replicas have acknowledged FollowImport. The result is 0 if the caller has to try again later, and an error if this
// node has lost its role, so that the decision has passed to its successor.
//
// A silent replica may have been elected. This node waits until it would have heard of that, or found itself in a
// minority.
func (s *State) ClaimImport(id string, replicated bool) (epoch uint64, err error) {
	in := s.pendingImport(id)
	if in == nil {
		return 0, errFailover
	}
	if s.InDoubt() || s.mayBeReplaced() || !replicated && (s.down || s.Now-in.since < 2*s.NodeTimeout) {
		return 0, nil
	}
	for slot := range in.slots.All() {
		s.dropSlot(slot)
		s.giveSlot(s.Self, slot)
	}
	s.stale.RemoveAll(&in.slots)
	if source := s.byID[in.source]; source != nil {
		s.noteImported(source.Shard(), &in.slots)
	}
	in.claimed = true
	s.newEpoch()
	s.tellAll(false)
	s.todo |= evaluate
	s.cutoverChanged()
	return s.Self.ConfigEpoch, nil
}

// FinishImport lets clients write to claimed slots. The caller has waited until the claim is on disk.
func (s *State) FinishImport(id string) {
	s.imports = slices.DeleteFunc(s.imports, func(in *pendingImport) bool { return in.id == id })
	s.cutoverChanged()
}

// Outcome is an answer to a source.
type Outcome struct {
	Owner string // ID of the node that has taken the slots; "" if the node that answers never will
	Epoch uint64 // of the owner
}

// ImportOutcome answers a source that is in doubt about an export. known is false if the source has to ask again. The
// caller has made sure that AcceptImport will not follow.
func (s *State) ImportOutcome(e *Export, sourceShard string) (o Outcome, known bool) {
	pending := slices.ContainsFunc(s.imports, func(in *pendingImport) bool { return in.slots.Overlaps(&e.Slots) })
	if pending || s.Self.Is(Replica) || s.InDoubt() {
		return o, false
	}
	var owner *Node
	for slot := range e.Slots.All() {
		if n := s.slots[slot]; n != nil && n.Shard() != sourceShard && (n == s.Self || n.ConfigEpoch > e.Epoch) {
			owner = n
		}
	}
	if owner == nil {
		return o, true
	}
	claimed := owner.Slots
	claimed.RemoveAll(&s.unclaimed)
	claimed.keepAll(&e.Slots)
	current := true
	if owner == s.Self {
		// If this node is in doubt about an earlier export of the slots, the node that asks has taken them since.
		current = s.export == nil || s.export.Epoch > e.Epoch || !s.export.Slots.Overlaps(&e.Slots)
	}
	return Outcome{Owner: owner.ID, Epoch: owner.ConfigEpoch}, current && claimed == e.Slots
}

// newEpoch gives this node an epoch above all that it knows.
func (s *State) newEpoch() {
	s.CurrentEpoch++
	s.Self.ConfigEpoch = s.CurrentEpoch
	s.todo |= save | sync
	s.log.Noticef("New configEpoch set to %d", s.Self.ConfigEpoch)
}

// noteImported remembers that this node has imported slots from a shard.
func (s *State) noteImported(shard string, slots *SlotSet) {
	if s.imported == nil {
		s.imported = map[string]SlotSet{}
	}
	all := s.imported[shard]
	all.AddAll(slots)
	s.imported[shard] = all
}

// withoutImported removes from what a third node says about n the slots that this node has imported from n's shard and
// still claims. That node may know a newer epoch of the shard without knowing that it gave the slots away.
func (s *State) withoutImported(n *Node, slots SlotSet) *SlotSet {
	if imported, ok := s.imported[n.Shard()]; ok {
		mine := s.claims(s.Self)
		mine.keepAll(&imported)
		slots.RemoveAll(&mine)
	}
	return &slots
}
