package engine

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/layout"
)

// SlotMap is the event loops' index of the cluster's layout by slot. It is written with the gate held exclusively and
// read inside the gate.
type SlotMap struct {
	Served [layout.Slots]bool // this node owns the slot, the cluster is up, and the slot is not migrating
	Owner  [layout.Slots]*layout.Endpoint
	Moves  map[int]SlotMove
	Down   bool
	layout.Restrictions

	Self   *layout.Endpoint
	Master *layout.Endpoint // this node's master, or nil

	FirstOwn int // the lowest slot of this node or its master, or -1

	// Sharded is set if other masters own slots, or are about to own some. This node then has only a part of the
	// cluster's keys.
	Sharded bool

	// LossCount counts how often this node or its master has lost each slot. When a count changes, the subscribers of
	// that slot's shard channels must be unsubscribed.
	LossCount [layout.Slots]uint32

	gains int // how many slots this node has taken over from other shards
}

// SlotMove describes a key-by-key slot migration. To is the target node if this node is the source, and nil if this
// node is importing the slot.
type SlotMove struct{ To *layout.Endpoint }

// Transport describes how the client is connected, which determines the node addresses that it is given.
func (s *Session) Transport() layout.Transport {
	return layout.Transport{TLS: s.Conn.TLS, IPv6: s.Conn.Remote.Addr().Is6()}
}

// EnableSlots makes the server route commands by slot, at first according to a layout. latest becomes Hooks.Layout. If
// the event loops are running, the gate must be held exclusively.
func (e *Engine) EnableSlots(first *layout.Layout, latest func() *layout.Layout) {
	e.Slots = new(SlotMap)
	e.Slots.Update(first)
	e.Hooks.Layout = latest
	e.Conditions.Set(IsClustered, true)
}

// Update makes the map follow a layout.
func (m *SlotMap) Update(l *layout.Layout) {
	prevSelf, prevMaster := m.Self, m.Master
	m.Self, m.Master = endpointOf(l.Self), endpointOf(l.Node(l.Self.MasterID))
	m.Down = l.Down
	m.Restrictions = l.Restrictions
	m.Sharded, m.FirstOwn = false, -1
	next := 0
	assignUpTo := func(end int, owner *layout.Endpoint) {
		for ; next < end; next++ {
			prev := m.Owner[next]
			wasOurs := prev != nil && (prev == prevSelf || prev == prevMaster)
			if wasOurs && owner != m.Self && (owner == nil || owner.ID != prev.ID) {
				m.LossCount[next]++
			}
			if prev != nil && !wasOurs && owner == m.Self {
				m.gains++
			}
			m.Owner[next] = owner
			m.Served[next] = !m.Down && owner == m.Self
		}
	}
	for _, a := range l.Assignments {
		assignUpTo(a.From, nil)
		assignUpTo(a.To+1, endpointOf(a.Owner))
		m.Sharded = m.Sharded || !m.IsOurs(a.From)
		if m.FirstOwn < 0 && m.IsOurs(a.From) {
			m.FirstOwn = a.From
		}
	}
	assignUpTo(layout.Slots, nil)
	m.Moves = nil
	for _, slot := range l.OpenSlots() {
		if m.Moves == nil {
			m.Moves = map[int]SlotMove{}
		}
		if to := l.Migrating[slot]; to != nil && m.Owner[slot] == m.Self {
			m.Moves[slot] = SlotMove{&to.Endpoint}
			m.Sharded = true
		} else if l.Importing[slot] != nil {
			m.Moves[slot] = SlotMove{}
		}
		m.Served[slot] = false
	}
	for _, slots := range [...]*layout.SlotSet{&m.Paused, &m.Uncertain, &m.Missed} {
		for slot := range slots.All() {
			m.Served[slot] = false
		}
	}
}

func endpointOf(n *layout.Node) *layout.Endpoint {
	if n == nil {
		return nil
	}
	return &n.Endpoint
}

// IsOurs reports whether this node or its master owns the slot.
func (m *SlotMap) IsOurs(slot int) bool {
	owner := m.Owner[slot]
	return owner != nil && (owner == m.Self || owner == m.Master)
}

// RangeEnd returns the last slot of the contiguous range that starts at the given slot and has a single owner.
func (m *SlotMap) RangeEnd(slot int) int {
	for slot+1 < layout.Slots && m.Owner[slot+1] == m.Owner[slot] {
		slot++
	}
	return slot
}

// IsImporting reports whether this node is importing the slot key by key.
func (m *SlotMap) IsImporting(slot int) bool {
	move, moves := m.Moves[slot]
	return moves && move.To == nil
}

// The cluster errors. RedirectTo builds the MOVED and ASK errors.
const (
	ErrCrossSlot       = "CROSSSLOT Keys in request don't hash to the same slot"
	ErrTryAgain        = "TRYAGAIN Multiple keys request during rehashing of slot"
	ErrClusterDown     = "CLUSTERDOWN The cluster is down"
	ErrClusterReadOnly = "CLUSTERDOWN The cluster is down and only accepts read commands"
	ErrSlotUnbound     = "CLUSTERDOWN Hash slot not served"
)

// RedirectTo returns the error that redirects the client to a node. code is MOVED or ASK. As in Redis, an IPv6 address
// has no brackets.
func (s *Session) RedirectTo(code string, slot int, to *layout.Endpoint) string {
	ip, port := to.Address(s.Transport())
	host := PreferredHost(s.Loop.Engine.Cfg, ip, to.Hostname)
	return code + " " + strconv.Itoa(slot) + " " + host + ":" + strconv.Itoa(port)
}

// PreferredHost returns a node's IP address or hostname, according to cluster-preferred-endpoint-type.
func PreferredHost(cfg *config.Config, ip, hostname string) string {
	switch {
	case cfg.PreferredEndpoint() == config.EndpointUnknown:
		return ""
	case cfg.PreferredEndpoint() == config.EndpointIP:
		return ip
	case hostname == "":
		return "?"
	}
	return hostname
}

// routedCommands returns a table, indexed by command ID, of the commands that are routed by slot: those with keys or
// shard channels, and EXEC.
func routedCommands() []bool {
	routed := make([]bool, cmdtable.Count())
	for _, top := range cmdtable.All() {
		for _, row := range append([]*cmdtable.Row{top}, top.Sub...) {
			routed[row.ID] = len(row.Keys) != 0 || row.Flags&cmdtable.MovableKeys != 0 || row == ExecRow
		}
	}
	return routed
}

// Redirect returns the cluster error for a command whose keys are not served here, or "". It corresponds to
// getNodeByQuery in Redis. It sets Loop.Slot to the slot of the keys, or -1 if there are none. Except for EXEC, it also
// sets c.Keys.
func (s *Session) Redirect(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) string {
	l := s.Loop
	l.Slot = -1
	if text := cmp.Or(s.refuseIfOffered(row), s.refuseIfIncomplete(row)); text != "" || !l.Engine.routed[row.ID] {
		return text
	}
	return s.redirectKeys(c, row, s.routedKeys(c, row, p))
}

// routedKeys returns the hashed keys of a command or, for EXEC, of all queued commands. Except for EXEC, it also sets
// c.Keys.
func (s *Session) routedKeys(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) []keyspace.Key {
	l := s.Loop
	if row == ExecRow {
		l.queued = l.AppendKeys(l.appendQueued(l.queued[:0], s), row, c.Args)
		return l.queued
	}
	l.hashKeys(c, row, p)
	p.routed = true
	return c.Keys
}

// redirectKeys is like Redirect, for the given keys. If the command comes from a script, the keys are already locked.
func (s *Session) redirectKeys(c *command.Ctx, row *cmdtable.Row, keys []keyspace.Key) string {
	if len(keys) == 0 {
		return ""
	}
	space, m := s.Loop.Worker.Space(), s.Loop.Engine.Slots
	slot := space.SlotOf(keys[0])
	for i := 1; i < len(keys); i++ {
		if space.SlotOf(keys[i]) != slot {
			if m.Owner[slot] == nil {
				return ErrSlotUnbound
			}
			return ErrCrossSlot
		}
	}
	s.Loop.Slot = slot
	if m.Served[slot] {
		return ""
	}
	return s.redirectSlowPath(c, row, keys, c.InScript)
}

// appendQueued appends the keys of all queued commands, including commands that do not lock their keys.
func (l *Loop) appendQueued(keys []keyspace.Key, s *Session) []keyspace.Key {
	if s.multi == nil {
		return keys
	}
	s.multi.unpack(l, nil)
	from := 0
	for i := range s.multi.commands {
		q := &s.multi.commands[i]
		keys = l.AppendKeys(keys, q.row, s.multi.Args[from:q.args])
		from = q.args
	}
	return keys
}

// redirectSlowPath is the slow path of redirectKeys. It runs when the keys' slot, Loop.Slot, is not marked in
// SlotMap.Served.
func (s *Session) redirectSlowPath(c *command.Ctx, row *cmdtable.Row, keys []keyspace.Key, locked bool) string {
	l := s.Loop
	m := l.Engine.Slots
	cfg := l.Engine.Cfg
	slot := l.Slot
	owner := m.Owner[slot]
	if owner == nil {
		return ErrSlotUnbound
	}
	sharded := isShardPubSub(row) || (row == ExecRow && s.multi != nil &&
		slices.ContainsFunc(s.multi.commands, func(q queuedCommand) bool { return isShardPubSub(q.row) }))
	if m.Down {
		switch {
		case sharded && cfg.ClusterAllowPubsubshardWhenDown:
		case sharded || !cfg.ClusterAllowReadsWhenDown:
			return ErrClusterDown
		case s.Writes(row):
			return ErrClusterReadOnly
		}
	}
	if s.Roles.Importer != nil && s.Roles.Importer.Imports(slot) {
		return ""
	}
	if m.isClosedTo(s, slot) && !isShardPubSub(row) {
		return ErrSlotMissed
	}
	if m.Uncertain.Has(slot) {
		return errSlotUncertain
	}
	// a command of a script, on a key that the script has not declared
	if c.InScript && m.Paused.Has(slot) && s.Writes(row) {
		return errSlotPaused
	}
	if move, ok := m.Moves[slot]; ok {
		if row == migrateRow {
			return ""
		}
		missing, total := 0, len(keys)
		if !sharded && row != clusterscanRow {
			var sameDB bool
			missing, total, sameDB = s.countMissingKeys(c, row, keys, locked)
			if !sameDB {
				return ErrTryAgain
			}
		}
		switch asked := s.Settings.Asking || row.Flags&cmdtable.Asking != 0; {
		case move.To != nil && missing == total:
			return s.RedirectTo("ASK", slot, move.To)
		case move.To != nil && missing != 0, move.To == nil && asked && missing != 0 && hasDistinctKeys(keys):
			return ErrTryAgain
		case move.To == nil && asked:
			return ""
		}
	}
	if owner == m.Self || (owner == m.Master && (s.Settings.ReadOnly || sharded) && !s.Writes(row)) {
		return ""
	}
	return s.RedirectTo("MOVED", slot, owner)
}

// isShardPubSub reports whether the command operates on shard channels, which replicas also serve.
func isShardPubSub(row *cmdtable.Row) bool {
	return row == ssubscribeRow || row == sunsubscribeRow || row == SPublishRow
}

// countMissingKeys returns how many of a command's keys do not exist on this node, and the total number of its keys.
// For a transaction, it takes queued SELECT commands into account. sameDB is false if the command moves or copies a key
// to another database. Such a command cannot run, because the destination key may already have been migrated.
func (s *Session) countMissingKeys(
	c *command.Ctx, row *cmdtable.Row, keys []keyspace.Key, locked bool,
) (missing, total int, sameDB bool) {
	l, db := s.Loop, c.DB
	if s.multi != nil && row != ExecRow && !c.InScript && l.Worker.Space().Databases() > 1 {
		// a SELECT may be queued before the command, so its database is unknown; EXEC will check
		return 0, len(keys), true
	}
	if !locked {
		l.Worker.Lock(db, keys)
		defer l.Worker.Unlock()
	}
	if row != ExecRow || s.multi == nil {
		return l.countMissing(db, keys), len(keys), !l.crossesDB(db, row, c.Args)
	}
	from := 0
	for _, q := range s.multi.commands {
		argv := s.multi.Args[from:q.args]
		from = q.args
		if q.row == SelectRow {
			if n, ok := num.ParseInt(argv[1]); ok && n >= 0 && n < int64(l.Worker.Space().Databases()) {
				db = l.Worker.Space().DB(int(n))
			}
		}
		if l.crossesDB(db, q.row, argv) {
			return 0, 0, false
		}
		keys = l.AppendKeys(nil, q.row, argv)
		missing, total = missing+l.countMissing(db, keys), total+len(keys)
	}
	keys = l.AppendKeys(nil, ExecRow, c.Args)
	return missing + l.countMissing(c.DB, keys), total + len(keys), true
}

// countMissing returns how many of the keys do not exist in db. The keys must be locked.
func (l *Loop) countMissing(db *keyspace.DB, keys []keyspace.Key) (n int) {
	for _, k := range keys {
		if e := db.PeekKey(k); e.IsNil() || db.Expired(l.Worker, e) {
			n++
		}
	}
	return n
}

// crossesDB reports whether there are several databases and the command is MOVE, or COPY to a database other than db.
func (l *Loop) crossesDB(db *keyspace.DB, row *cmdtable.Row, argv [][]byte) bool {
	if (row != moveRow && row != copyRow) || l.Worker.Space().Databases() == 1 {
		return false
	}
	for i := 3; row == copyRow && i+1 < len(argv); i++ {
		if n, _ := num.ParseInt(argv[i+1]); command.EqualFold(argv[i], "db") && n != int64(db.Index) {
			return true
		}
	}
	return row == moveRow
}

// recheckSlot repeats Redirect once the command's keys are locked. In the meantime MIGRATE may have removed the keys,
// and if the loop has left the gate, the slot may have moved to another node.
func (s *Session) recheckSlot(c *command.Ctx, row *cmdtable.Row) string {
	l := s.Loop
	if l.Slot < 0 || s.Roles.Master != nil || l.Engine.Slots.Served[l.Slot] {
		return ""
	}
	keys := c.Keys
	if row == ExecRow {
		if s.multi == nil || s.multi.exec == nil { // EXEC will fail
			return ""
		}
		keys = keys[:s.multi.firstWatchedKey]
	}
	if len(keys) == 0 {
		return ""
	}
	return s.redirectSlowPath(c, row, keys, true)
}

// ChangeSlots calls update to modify the slot map. It then redirects the clients that are blocked on keys, or
// subscribed to shard channels, that this node no longer serves. w must hold the gate exclusively.
func (e *Engine) ChangeSlots(w *keyspace.Worker, update func(*SlotMap)) {
	if e.Loops[0].slots != nil {
		var ours [layout.Slots]bool
		for slot := range ours {
			ours[slot] = e.Slots.IsOurs(slot)
		}
		defer e.resetSlotStats(&ours)
	}
	paused, gains := e.Slots.Paused, e.Slots.gains
	update(e.Slots)
	e.noteMoves(e.Slots.gains != gains)
	e.Conditions.Set(pausesSlots, e.Slots.Paused != layout.SlotSet{})
	e.Conditions.Set(hasOffers, e.InGroup() && e.Slots.Uncertain != layout.SlotSet{})
	e.Conditions.Set(hasMissedSlots, e.Slots.Missed != layout.SlotSet{})
	e.restrictKeyspace()
	paused.RemoveAll(&e.Slots.Paused)
	if paused != (layout.SlotSet{}) {
		e.ResumePostponed()
	}
	e.redirectBlocked(w)
	for _, f := range e.Hooks.SlotsChanged {
		f()
	}
}

// restrictKeyspace passes two sets of slots to the keyspace: the slots whose keys are hidden from clients because
// another node owns them, and the slots in which expired keys must not be deleted because of a migration.
func (e *Engine) restrictKeyspace() {
	e.Space.Hidden, e.Space.Migrating = nil, nil
	hidden := e.Slots.Hidden
	if hidden != (layout.SlotSet{}) {
		e.Space.Hidden = hidden.Has
	}
	migrating := hidden
	migrating.AddAll(&e.Slots.Paused)
	migrating.AddAll(&e.Slots.Uncertain)
	if migrating != (layout.SlotSet{}) {
		e.Space.Migrating = migrating.Has
	}
}

// redirectBlocked sends a cluster error to each blocked client whose keys this node no longer serves, and unblocks the
// client. w must hold the gate exclusively.
func (e *Engine) redirectBlocked(w *keyspace.Worker) {
	for _, s := range e.BlockedClients() {
		b := s.Blocked
		if b == nil || len(b.Keys) == 0 {
			continue
		}
		text := e.Slots.redirectionFor(e.Space, b)
		if text == "" || !b.Cancel(w) {
			continue
		}
		s.Loop.CountError(text, 1)
		reply := resp.Writer{Proto: b.proto}
		reply.Error(text)
		if b.muted {
			reply.Buf = nil
		}
		s.Loop.MailReply(b, reply.Buf)
	}
}

// redirectionFor returns the cluster error for a blocked command, or "" if this node still serves the command's keys.
// All the keys are in one slot.
func (m *SlotMap) redirectionFor(space *keyspace.Space, b *Blocked) string {
	slot := space.SlotOf(b.Keys[0])
	owner := m.Owner[slot]
	switch {
	case m.Down:
		return ErrClusterDown
	case m.isClosedTo(b.Session, slot):
		return ErrSlotMissed
	case m.Uncertain.Has(slot) && !m.Paused.Has(slot):
		return errSlotUncertain
	case owner == m.Self, m.IsImporting(slot):
		return ""
	case owner == nil:
		return ErrSlotUnbound
	case owner == m.Master && b.Session.Settings.ReadOnly && b.row.Flags&cmdtable.Write == 0:
		return ""
	}
	return b.Session.RedirectTo("MOVED", slot, owner)
}

// hasDistinctKeys reports whether keys contains at least two different names.
func hasDistinctKeys(keys []keyspace.Key) bool {
	for _, k := range keys[1:] {
		if !bytes.Equal(k.Name, keys[0].Name) {
			return true
		}
	}
	return false
}

// isRedirection reports whether text is a cluster error or -REDIRECT. EXEC returns such errors unchanged, instead of
// wrapping them in EXECABORT.
func isRedirection(text string) bool {
	switch word, _, _ := strings.Cut(text, " "); word {
	case "MOVED", "ASK", "CROSSSLOT", "TRYAGAIN", "CLUSTERDOWN", "REDIRECT":
		return true
	}
	return false
}

var (
	moveRow         = cmdtable.Lookup([]byte("move"))
	copyRow         = cmdtable.Lookup([]byte("copy"))
	migrateRow      = cmdtable.Lookup([]byte("migrate"))
	ssubscribeRow   = cmdtable.Lookup([]byte("ssubscribe"))
	sunsubscribeRow = cmdtable.Lookup([]byte("sunsubscribe"))
	SPublishRow     = cmdtable.Lookup([]byte("spublish"))
	clusterscanRow  = cmdtable.Lookup([]byte("clusterscan"))
	askingRow       = cmdtable.Lookup([]byte("asking"))
)

// slotIsOpen implements command.Shared.SlotIsOpen.
func (e *Engine) slotIsOpen(slot int) bool {
	if e.Slots == nil {
		return false
	}
	_, open := e.Slots.Moves[slot]
	return open
}
