package tracking

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
)

// Client side caching: clients that keep copies of values are told which of them are no longer true (CLIENT TRACKING).
//
//	GET k by A    table: k {A}        under the lock of k's shard, as the read itself
//	SET k by B    table: k taken      under the same lock: an earlier read is in the table, a later one is up to date
//	                 └── note for A ──> mailbox of A's loop ──> A, behind the reply of its GET
//
// With BCAST nothing is remembered about reads. A client that follows a prefix gets the names of all keys with it that
// have changed:
//
//	SET user:1 by B    pending of B's loop: "user:" {user:1}
//	end of the turn       └── one note for each follower of "user:", with all names of the turn
//
// What a session's own command invalidates comes behind the reply of that command, in a transaction behind that of
// EXEC.
func (k *Tracking) trackingHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"client|caching":      clientCaching,
		"client|getredir":     func(s *engine.Session, c *command.Ctx) { c.Int(s.Redirection()) },
		"client|tracking":     k.clientTracking,
		"client|trackinginfo": clientTrackingInfo,
	}
}

var clientRow = cmdtable.Lookup([]byte("client"))

// Tracking is what all loops share.
type Tracking struct {
	*engine.Engine

	Clients  atomic.Int64 // in tracking mode
	Table    trackingTable
	Prefixes prefixSet

	loops   []trackingLoop
	pending pending // keys with followed prefixes that the cron has changed
	effort  int     // see limitTracking; written with the gate closed or inside it
}

// New makes the part for an engine, and binds its commands.
func New(e *engine.Engine) *Tracking {
	k := &Tracking{Engine: e, effort: trackingEffort, pending: pending{}}
	k.Table.seed = maphash.MakeSeed()
	for range e.Loops {
		k.loops = append(k.loops, trackingLoop{changed: pending{}})
	}
	e.Hooks.EndOfTurn = append(e.Hooks.EndOfTurn, k.broadcastTurn)
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, k.TrackingCron)
	e.Hooks.Memory = append(e.Hooks.Memory, k.Table.bytes.Load)
	e.Cfg.OnChange(func() error {
		k.effort = trackingEffort
		k.limitTracking(nil, e.Cfg.TrackingTableMaxKeys, trackingEffort)
		return nil
	}, "tracking-table-max-keys")
	e.Bind(k.trackingHandlers())
	return k
}

// TrackingCron is the cron's part in client side caching: it tells what it has expired and evicted, and, if the table
// of keys has more than it may, takes some out, at each turn that does not suffice more than at the last.
func (k *Tracking) TrackingCron(w *keyspace.Worker, _ time.Time) {
	t := k
	if len(t.pending) != 0 {
		k.broadcast(nil, t.pending)
	}
	if t.Clients.Load() == 0 {
		return
	}
	w.Enter()
	defer w.Leave()
	if k.limitTracking(nil, k.Cfg.TrackingTableMaxKeys, t.effort) {
		t.effort = trackingEffort
	} else {
		t.effort += trackingEffort
	}
}

// trackingLoop is what a loop needs for tracking. It belongs to the loop.
type trackingLoop struct {
	changed pending // keys with followed prefixes that the turn has changed
	behind  []*note // for the session that is being served, to come behind its reply
	message []byte  // scratch
}

// tracker is a session as other threads know it: one that tracks, or that another one redirects to. The table may keep
// it for longer than the session lives.
type tracker struct {
	id       int64
	tracking *Tracking
	loop     *engine.Loop
	mode     atomic.Pointer[trackingMode] // nil: off
	broken   atomic.Bool                  // an invalidation found its redirection's target gone
	gone     atomic.Bool                  // so is the session

	// The loop's:
	s       *engine.Session // nil once it is gone
	caching bool            // CLIENT CACHING was given for the next command
	after   []*note         // to come behind the reply of the command that runs
}

// trackingMode is what CLIENT TRACKING asked for. It does not change; another one takes its place.
type trackingMode struct {
	redirect *tracker // the session that gets the messages; nil: this one itself
	bcast    bool
	optin    bool
	optout   bool
	noloop   bool
	prefixes []string // that it follows with bcast, in order
}

// asTracker is a session's tracker, which is made if there is none. On its loop inside the gate, or with the gate
// closed.
func (k *Tracking) asTracker(s *engine.Session) *tracker {
	if t, ok := s.Roles.Tracking.(*tracker); ok {
		return t
	}
	t := &tracker{id: s.ID, tracking: k, loop: s.Loop, s: s}
	s.Roles.Tracking = t
	return t
}

// Redirection implements Reader.
func (t *tracker) Redirection() int64 {
	switch m := t.mode.Load(); {
	case m == nil:
		return -1
	case m.redirect == nil:
		return 0
	default:
		return m.redirect.id
	}
}

// AppendFlags implements Reader.
func (t *tracker) AppendFlags(dst []byte) []byte {
	m := t.mode.Load()
	if m == nil {
		return dst
	}
	dst = append(dst, 't')
	if t.broken.Load() {
		dst = append(dst, 'R')
	}
	if m.bcast {
		dst = append(dst, 'B')
	}
	return dst
}

// Bytes implements Reader.
func (t *tracker) Bytes() int64 {
	n := int64(unsafe.Sizeof(*t))
	if m := t.mode.Load(); m != nil {
		n += int64(unsafe.Sizeof(*m))
		for _, name := range m.prefixes {
			n += int64(unsafe.Sizeof(prefix{})) + int64(len(name))
		}
	}
	return n
}

// clientTracking is CLIENT TRACKING ON|OFF with options; it runs with the gate closed.
func (k *Tracking) clientTracking(s *engine.Session, c *command.Ctx) {
	m, ok := k.trackingOptions(c)
	if !ok {
		return
	}
	switch {
	case c.Is(2, "on"):
		if text := m.conflict(k.asTracker(s).mode.Load()); text != "" {
			c.Error(text)
			return
		}
		k.asTracker(s).start(m)
	case c.Is(2, "off"):
		StopTracking(s)
	default:
		c.Error(command.ErrSyntax)
		return
	}
	k.hookTracking()
	c.OK()
}

// trackingOptions parses CLIENT TRACKING's options; on an error, that is the reply and ok is false.
func (k *Tracking) trackingOptions(c *command.Ctx) (m *trackingMode, ok bool) {
	m = &trackingMode{}
	for i := 3; i < len(c.Args); i++ {
		more := i+1 < len(c.Args)
		switch {
		case c.Is(i, "redirect") && more:
			i++
			if m.redirect != nil {
				c.Error("ERR A client can only redirect to a single other client")
				return nil, false
			}
			id, ok := c.IntArg(i)
			if !ok {
				return nil, false
			}
			target := k.ClientByID(id)
			if target == nil {
				c.Error("ERR The client ID you want redirect to does not exist")
				return nil, false
			}
			m.redirect = k.asTracker(target)
		case c.Is(i, "bcast"):
			m.bcast = true
		case c.Is(i, "optin"):
			m.optin = true
		case c.Is(i, "optout"):
			m.optout = true
		case c.Is(i, "noloop"):
			m.noloop = true
		case c.Is(i, "prefix") && more:
			i++
			m.prefixes = append(m.prefixes, string(c.Args[i]))
		default:
			c.Error(command.ErrSyntax)
			return nil, false
		}
	}
	return m, true
}

// conflict is the error for a mode that contradicts itself, or cannot follow old, which is nil if tracking is off; or
// "".
func (m *trackingMode) conflict(old *trackingMode) string {
	const first = " before disabling tracking for this client, and then re-enabling it with a different mode."
	switch {
	case !m.bcast && len(m.prefixes) != 0:
		return "ERR PREFIX option requires BCAST mode to be enabled"
	case old != nil && old.bcast != m.bcast:
		return "ERR You can't switch BCAST mode on/off" + first
	case m.bcast && (m.optin || m.optout):
		return "ERR OPTIN and OPTOUT are not compatible with BCAST"
	case m.optin && m.optout:
		return "ERR You can't specify both OPTIN mode and OPTOUT mode"
	case old != nil && (m.optin && old.optout || m.optout && old.optin):
		return "ERR You can't switch OPTIN/OPTOUT mode" + first
	}
	for i, name := range m.prefixes {
		if old != nil {
			if j := slices.IndexFunc(old.prefixes, func(p string) bool { return overlap(name, p) }); j >= 0 {
				return overlapError(name, "an existing", old.prefixes[j])
			}
		}
		if j := slices.IndexFunc(m.prefixes[i+1:], func(p string) bool { return overlap(name, p) }); j >= 0 {
			return overlapError(name, "another provided", m.prefixes[i+1+j])
		}
	}
	return ""
}

// overlap says whether a key can have both prefixes.
func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

func overlapError(name, which, other string) string {
	return "ERR Prefix '" + command.ErrorArg([]byte(name), len(name)) + "' overlaps with " + which + " prefix '" +
		command.ErrorArg([]byte(other), len(other)) + "'. Prefixes for a single client must not overlap."
}

// start puts the session into a mode that has no conflict; the gate must be closed.
func (t *tracker) start(m *trackingMode) {
	shared := t.tracking
	old := t.mode.Load()
	if old == nil {
		shared.Clients.Add(1)
	}
	if m.bcast {
		names := m.prefixes
		if len(names) == 0 {
			names = []string{""}
		}
		m.prefixes = nil
		if old != nil {
			m.prefixes = slices.Clone(old.prefixes)
		}
		for _, name := range names {
			if !slices.Contains(m.prefixes, name) {
				m.prefixes = append(m.prefixes, name)
				shared.Prefixes.add(name, t)
			}
		}
		slices.Sort(m.prefixes)
	}
	t.broken.Store(false)
	t.mode.Store(m)
}

// StopTracking ends a session's tracking, if it has any.
func StopTracking(s *engine.Session) {
	if t, ok := s.Roles.Tracking.(*tracker); ok {
		t.stop()
	}
}

// stop ends the session's tracking. What the table knows of it stays there until the keys change, so that it costs
// nothing now. On the session's loop inside the gate, or with the gate closed.
func (t *tracker) stop() {
	m := t.mode.Swap(nil)
	if m == nil {
		return
	}
	shared := t.tracking
	for _, name := range m.prefixes {
		shared.Prefixes.remove(name, t)
	}
	t.broken.Store(false)
	t.caching = false
	shared.Clients.Add(-1)
}

// Leave implements Reader: no other session can redirect to this one any more.
func (t *tracker) Leave() {
	t.stop()
	t.gone.Store(true)
	t.s = nil
}

// hookTracking makes the keyspace report changes exactly while clients may have to be told of them; with the gate
// closed.
func (k *Tracking) hookTracking() {
	k.Space.Listen(k, k.Clients.Load() != 0 || k.Table.Keys.Load() != 0)
}

// clientCaching is CLIENT CACHING YES|NO: whether the keys of the next command, or transaction, are remembered.
func clientCaching(s *engine.Session, c *command.Ctx) {
	t, ok := s.Roles.Tracking.(*tracker)
	if !ok {
		t = &tracker{}
	}
	m := t.mode.Load()
	switch {
	case m == nil:
		c.Error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
		return
	case c.Is(2, "yes"):
		if !m.optin {
			c.Error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
			return
		}
	case c.Is(2, "no"):
		if !m.optout {
			c.Error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
			return
		}
	default:
		c.Error(command.ErrSyntax)
		return
	}
	t.caching = true
	c.OK()
}

// clientTrackingInfo is CLIENT TRACKINGINFO.
func clientTrackingInfo(s *engine.Session, c *command.Ctx) {
	t, ok := s.Roles.Tracking.(*tracker)
	if !ok {
		t = &tracker{}
	}
	m, state := t.mode.Load(), "on"
	if m == nil {
		m, state = &trackingMode{}, "off"
	}
	c.Map(3)
	c.BulkString("flags")
	mark, n := c.Mark(), 0
	for _, flag := range []struct {
		set  bool
		name string
	}{
		{true, state}, {m.bcast, "bcast"}, {m.optin, "optin"}, {m.optin && t.caching, "caching-yes"}, {m.optout, "optout"},
		{m.optout && t.caching, "caching-no"}, {m.noloop, "noloop"}, {t.broken.Load(), "broken_redirect"},
	} {
		if flag.set {
			c.BulkString(flag.name)
			n++
		}
	}
	c.SetSet(mark, n)
	c.BulkString("redirect")
	c.Int(s.Redirection())
	c.BulkString("prefixes")
	c.Array(len(m.prefixes))
	for _, name := range m.prefixes {
		c.BulkString(name)
	}
}

// TrackKeys implements Reader.
func (t *tracker) TrackKeys(c *command.Ctx, row *cmdtable.Row) {
	m, tr := t.mode.Load(), t.tracking
	if m == nil || m.bcast || m.optin && !t.caching || m.optout && t.caching {
		return
	}
	for _, ref := range t.loop.RoutingKeys(row, c.Args) {
		tr.Table.add(c.Args[ref.Pos], t)
	}
	tr.limitTracking(t.loop, tr.Cfg.TrackingTableMaxKeys, trackingEffort)
}

// Replied implements Reader.
func (t *tracker) Replied() {
	if t.s == nil { // its command has ended the session
		return
	}
	for i, n := range t.after {
		t.after[i] = nil
		t.tracking.writeNote(t.s, n)
	}
	t.after = t.after[:0]
	if t.caching && !t.s.InMulti() && (t.s.LastRow() == nil || t.s.LastRow().Parent != clientRow) {
		t.caching = false // it was about this command
	}
}

// Served implements Reader.
func (t *tracker) Served(l *engine.Loop) {
	tl := &t.tracking.loops[l.Index]
	for i, n := range tl.behind {
		t.tracking.hand(l, n)
		tl.behind[i] = nil
	}
	tl.behind = tl.behind[:0]
}

// note is a message about caching for one session.
type note struct {
	to     *tracker
	of     *tracker // the session whose copies are out of date; nil: to itself
	broken int64    // the ID of a redirection's target that is gone; 0: the note is about keys
	keys   []byte   // an array of names, or null for all keys, in RESP
}

// invalidate sends t, which is in mode m, that its copies of some keys are no longer true. l is the loop that runs it,
// inside the gate, or nil for a worker that is no loop. It waits for nothing, so it may be called under the locks of
// shards.
func (k *Tracking) invalidate(l *engine.Loop, t *tracker, m *trackingMode, keys []byte) {
	if l != nil {
		l.DrainMailbox() // what others sent before comes before
	}
	switch r := m.redirect; {
	case r == nil:
		k.hand(l, &note{to: t, keys: keys})
	case r.gone.Load():
		k.redirectionBroken(l, t, r)
	default:
		k.hand(l, &note{to: r, of: t, keys: keys})
	}
}

// redirectionBroken tells t that the target of its messages is gone.
func (k *Tracking) redirectionBroken(l *engine.Loop, t, target *tracker) {
	t.broken.Store(true)
	k.hand(l, &note{to: t, broken: target.id})
}

// actorOn is the session that changes data on a loop just now, or nil: the one that is being served, or whose command
// runs.
func actorOn(l *engine.Loop) *tracker {
	var by engine.TrackingClient
	switch {
	case l.Served != nil:
		by = l.Served.Tracking
	case l.Running != nil:
		by = l.Running.Roles.Tracking
	}
	t, _ := by.(*tracker)
	return t
}

// hand brings a note to the loop of its session. One for a session that is being served waits until that has its reply.
func (k *Tracking) hand(l *engine.Loop, n *note) {
	if l != nil && l.Served != nil && l.Served.Tracking == engine.TrackingClient(n.to) && (n.of == nil || n.of == n.to) {
		tl := &k.loops[l.Index]
		tl.behind = append(tl.behind, n)
		return
	}
	if n.to.loop == l {
		k.deliverNote(n)
		return
	}
	n.to.loop.Mail(engine.Message{Deliver: deliverNote, Arg: n}, nil, nil)
}

func deliverNote(_ *engine.Loop, about any, _, _ []byte) {
	n := about.(*note)
	n.to.tracking.deliverNote(n)
}

// deliverNote gives a note to its session, on the session's loop.
func (k *Tracking) deliverNote(n *note) {
	s, l := n.to.s, n.to.loop
	switch {
	case s == nil || n.of != nil && s.Closing:
		if n.of == nil {
			return
		}
		if m := n.of.mode.Load(); m != nil && m.redirect == n.to {
			k.redirectionBroken(l, n.of, n.to)
		}
	case s == l.Running && !l.PushBeforeReply && (n.of == nil || n.of == n.to):
		n.to.after = append(n.to.after, n)
	default:
		k.writeNote(s, n)
	}
}

// writeNote sends a note to its session. In RESP2 only one that another session redirects to, and that subscribes to
// something, can receive it: as a message on a channel.
func (k *Tracking) writeNote(s *engine.Session, n *note) {
	tl := &k.loops[s.Loop.Index]
	b := tl.message[:0]
	switch {
	case s.Proto == 3 && n.broken != 0:
		b = append(b, ">2\r\n$21\r\ntracking-redir-broken\r\n"...)
		b = resp.AppendInt(b, n.broken)
	case s.Proto == 3:
		b = append(append(b, ">2\r\n$10\r\ninvalidate\r\n"...), n.keys...)
	case n.of != nil && s.Class == config.ClientPubsub:
		b = append(append(b, "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n"...), n.keys...)
	default:
		return
	}
	s.Push(b)
	tl.message = b
	if cap(b) > engine.MaxRetainedBuffer {
		tl.message = nil
	}
}
