package tracking

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
)

func (k *Tracking) trackingHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"client|caching":      clientCaching,
		"client|getredir":     func(s *engine.Session, c *command.Ctx) { c.Int(s.Redirection()) },
		"client|tracking":     k.clientTracking,
		"client|trackinginfo": clientTrackingInfo,
	}
}

var clientRow = cmdtable.Lookup([]byte("client"))

// Tracking is the client-side caching state shared by all event loops.
type Tracking struct {
	engine *engine.Engine

	Clients  atomic.Int64 // number of clients with tracking enabled
	Table    trackingTable
	Prefixes prefixSet

	loops   []trackingLoop
	pending pendingKeys // BCAST keys changed by the cron

	// cronMaxEvictions limits the next cron run. It is protected by the gate.
	cronMaxEvictions int
}

// New returns a Tracking and registers its command handlers.
func New(e *engine.Engine) *Tracking {
	k := &Tracking{engine: e, cronMaxEvictions: baseMaxEvictions, pending: pendingKeys{}}
	k.Table.seed = maphash.MakeSeed()
	for range e.Loops {
		k.loops = append(k.loops, trackingLoop{changed: pendingKeys{}})
	}
	e.Hooks.EndOfTurn = append(e.Hooks.EndOfTurn, k.flushBroadcasts)
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, k.TrackingCron)
	e.Hooks.Memory = append(e.Hooks.Memory, k.Table.bytes.Load)
	e.Cfg.OnChange(func() error {
		k.cronMaxEvictions = baseMaxEvictions
		k.limitTracking(nil, e.Cfg.TrackingTableMaxKeys, baseMaxEvictions)
		return nil
	}, "tracking-table-max-keys")
	e.Hooks.Restorers[stateEntry] = k.restore
	e.Hooks.Resumed = append(e.Hooks.Resumed, k.afterResume)
	e.Bind(k.trackingHandlers())
	return k
}

// TrackingCron broadcasts the keys that the cron has expired or evicted, and shrinks the tracking table if it exceeds
// its limit. The number of evictions per run grows with each run that leaves the table too large.
func (k *Tracking) TrackingCron(w *keyspace.Worker, _ time.Time) {
	if len(k.pending) == 0 && k.Table.Keys.Load() == 0 {
		return
	}
	w.Enter()
	defer w.Leave()
	k.broadcast(nil, k.pending)
	if k.limitTracking(nil, k.engine.Cfg.TrackingTableMaxKeys, k.cronMaxEvictions) {
		k.cronMaxEvictions = baseMaxEvictions
	} else {
		k.cronMaxEvictions += baseMaxEvictions
	}
}

// trackingLoop is the tracking state owned by one event loop.
type trackingLoop struct {
	changed     pendingKeys     // BCAST keys changed in this iteration
	afterServed []*notification // notifications that must follow the reply to the blocked command being served
	message     []byte          // scratch buffer for encoding a notification
}

// tracker is the thread-safe handle of a session that tracks keys or is a redirection target. The tracking table may
// reference it after the session has closed.
type tracker struct {
	id       int64
	tracking *Tracking
	loop     *engine.Loop
	mode     atomic.Pointer[trackingMode] // nil if tracking is off
	user     atomic.Pointer[acl.User]     // the session's user, for broadcasts from other threads
	broken   atomic.Bool                  // the redirection target was found to be closed when an invalidation was sent
	closed   atomic.Bool                  // the session is closed

	// The following fields belong to the session's event loop.
	s          *engine.Session // nil once closed
	isResumed  bool            // its cache may have missed invalidations; see afterResume
	caching    bool            // CLIENT CACHING was given for the next command
	afterReply []*notification // to send after the reply of the running command
}

// trackingMode holds the options of CLIENT TRACKING. It is immutable once published.
type trackingMode struct {
	redirect *tracker // the session that receives the messages; nil for no redirection
	bcast    bool
	optin    bool
	optout   bool
	noloop   bool
	prefixes []string // BCAST prefixes, sorted
}

// asTracker returns the session's tracker, creating it if necessary. The caller must either be the session's event loop
// and hold the gate in shared mode, or hold the gate exclusively.
func (k *Tracking) asTracker(s *engine.Session) *tracker {
	if t, ok := s.Roles.Tracking.(*tracker); ok {
		return t
	}
	t := &tracker{id: s.ID, tracking: k, loop: s.Loop, s: s}
	s.Roles.Tracking = t
	return t
}

// UserChanged must be called when a session has logged in.
func UserChanged(s *engine.Session) {
	if t, ok := s.Roles.Tracking.(*tracker); ok {
		t.user.Store(s.User)
	}
}

// Redirection implements engine.TrackingClient.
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

// AppendFlags implements engine.TrackingClient.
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

// Bytes implements engine.TrackingClient.
func (t *tracker) Bytes() int64 {
	n := int64(unsafe.Sizeof(*t))
	if m := t.mode.Load(); m != nil {
		n += int64(unsafe.Sizeof(*m))
		for _, name := range m.prefixes {
			n += prefixBytes + int64(len(name))
		}
	}
	return n
}

// clientTracking implements CLIENT TRACKING ON|OFF [option ...]. It runs with the gate held exclusively.
func (k *Tracking) clientTracking(s *engine.Session, c *command.Ctx) {
	m, ok := k.trackingOptions(s, c)
	if !ok {
		return
	}
	switch {
	case c.Is(2, "on"):
		if text := m.conflict(k.asTracker(s).mode.Load()); text != "" {
			c.Error(text)
			return
		}
		if m.refusesPrefixes(s, c) {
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

// trackingOptions parses the options of CLIENT TRACKING. On failure it writes an error reply and ok is false.
func (k *Tracking) trackingOptions(s *engine.Session, c *command.Ctx) (m *trackingMode, ok bool) {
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
			target := k.engine.ClientByID(id)
			if target == nil || (target.Via() == engine.SentinelPort) != (s.Via() == engine.SentinelPort) {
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

// conflict returns an error text if m is inconsistent or incompatible with the previous mode, and "" otherwise. old is
// nil if tracking is off.
func (m *trackingMode) conflict(old *trackingMode) string {
	const switchHint = " before disabling tracking for this client, and then re-enabling it with a different mode."
	switch {
	case !m.bcast && len(m.prefixes) != 0:
		return "ERR PREFIX option requires BCAST mode to be enabled"
	case old != nil && old.bcast != m.bcast:
		return "ERR You can't switch BCAST mode on/off" + switchHint
	case m.bcast && (m.optin || m.optout):
		return "ERR OPTIN and OPTOUT are not compatible with BCAST"
	case m.optin && m.optout:
		return "ERR You can't specify both OPTIN mode and OPTOUT mode"
	case old != nil && ((m.optin && old.optout) || (m.optout && old.optin)):
		return "ERR You can't switch OPTIN/OPTOUT mode" + switchHint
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

// overlap reports whether a key can have both prefixes.
func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

func overlapError(name, which, other string) string {
	return "ERR Prefix '" + command.ErrorArg([]byte(name), len(name)) + "' overlaps with " + which + " prefix '" +
		command.ErrorArg([]byte(other), len(other)) + "'. Prefixes for a single client must not overlap."
}

// start enables tracking in mode m, which must have no conflict. The gate must be held exclusively.
func (t *tracker) start(m *trackingMode) {
	shared := t.tracking
	t.user.Store(t.s.User)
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
	t.save(m)
}

// StopTracking ends a session's tracking, if it has any.
func StopTracking(s *engine.Session) {
	if t, ok := s.Roles.Tracking.(*tracker); ok {
		t.stop()
	}
}

// stop disables tracking. The session's table entries are removed lazily, when their keys change. The caller must
// either be the session's event loop and hold the gate in shared mode, or hold the gate exclusively.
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
	t.s.SaveState(stateEntry, "")
}

// Leave implements engine.TrackingClient. It marks the session as closed, so a client that redirects to it gets
// tracking-redir-broken instead of its next invalidation.
func (t *tracker) Leave() {
	t.stop()
	t.closed.Store(true)
	t.s = nil
}

// hookTracking registers k as a keyspace listener if there are tracking clients or tracked keys, and unregisters it
// otherwise. The gate must be held exclusively.
func (k *Tracking) hookTracking() {
	k.engine.Space.Listen(k, k.Clients.Load() != 0 || k.Table.Keys.Load() != 0)
}

// clientCaching implements CLIENT CACHING YES|NO, which applies to the next command or transaction.
func clientCaching(s *engine.Session, c *command.Ctx) {
	t, ok := s.Roles.Tracking.(*tracker)
	if !ok {
		t = &tracker{}
	}
	m := t.mode.Load()
	switch {
	case m == nil:
		c.Error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT " +
			"mode enabled")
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

// clientTrackingInfo implements CLIENT TRACKINGINFO.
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
		{true, state}, {m.bcast, "bcast"}, {m.optin, "optin"}, {m.optin && t.caching, "caching-yes"},
		{m.optout, "optout"},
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

// TrackKeys implements engine.TrackingClient.
func (t *tracker) TrackKeys(c *command.Ctx, row *cmdtable.Row) {
	m, tr := t.mode.Load(), t.tracking
	if m == nil || (m.optin && !t.caching) || (m.optout && t.caching) {
		return
	}
	// A client files a reply under the keys of its command, and would overlook the invalidation of any other key.
	if !command.IsCacheable(row, c.Args) {
		for _, ref := range t.loop.RoutingKeys(row, c.Args) {
			tr.invalidate(t.loop, t, m, singleKeyArray(c.Args[ref.Pos]))
		}
		return
	}
	if m.bcast {
		return
	}
	refs := t.loop.RoutingKeys(row, c.Args)
	for _, ref := range refs {
		tr.Table.add(c.Args[ref.Pos], t)
	}
	tr.limitTracking(t.loop, tr.engine.Cfg.TrackingTableMaxKeys, max(baseMaxEvictions, len(refs)))
}

// Replied implements engine.TrackingClient.
func (t *tracker) Replied() {
	if t.s == nil { // the command closed the session
		return
	}
	for i, n := range t.afterReply {
		t.afterReply[i] = nil
		t.tracking.writeNotification(t.s, n)
	}
	t.afterReply = t.afterReply[:0]
	if t.caching && !t.s.InMulti() && (t.s.LastRow() == nil || t.s.LastRow().Parent != clientRow) {
		t.caching = false // CLIENT CACHING applies to one command
	}
}

// Served implements engine.TrackingClient.
func (t *tracker) Served(l *engine.Loop) {
	tl := &t.tracking.loops[l.Index]
	for i, n := range tl.afterServed {
		t.tracking.route(l, n)
		tl.afterServed[i] = nil
	}
	tl.afterServed = tl.afterServed[:0]
}

// notification is an invalidation or broken-redirection message for one session.
type notification struct {
	to             *tracker
	redirectedFrom *tracker // the tracking session if the message is redirected, otherwise nil
	brokenTargetID int64    // ID of the closed redirection target; 0 for an invalidation
	keys           []byte   // RESP-encoded array of key names, or a RESP null for all keys
}

// invalidate sends an invalidation for keys to t, which is in mode m. l is the calling event loop, which must hold the
// gate; it is nil if the caller is not an event loop. invalidate never blocks, so it may be called under stripe locks.
func (k *Tracking) invalidate(l *engine.Loop, t *tracker, m *trackingMode, keys []byte) {
	if l != nil {
		l.DrainMailbox() // deliver earlier messages first
	}
	switch r := m.redirect; {
	case r == nil:
		k.route(l, &notification{to: t, keys: keys})
	case r.closed.Load():
		k.redirectionBroken(l, t, r)
	default:
		k.route(l, &notification{to: r, redirectedFrom: t, keys: keys})
	}
}

// redirectionBroken notifies t that its redirection target has closed.
func (k *Tracking) redirectionBroken(l *engine.Loop, t, target *tracker) {
	t.broken.Store(true)
	k.route(l, &notification{to: t, brokenTargetID: target.id})
}

// currentWriter returns the tracker of the session that is changing data on l, or nil. While l is serving a blocked
// command such as BLPOP, the writer is that command's session. Otherwise it is the session whose command is running.
func currentWriter(l *engine.Loop) *tracker {
	var writer engine.TrackingClient
	switch {
	case l.Served != nil:
		writer = l.Served.Tracking
	case l.Running != nil:
		writer = l.Running.Roles.Tracking
	}
	t, _ := writer.(*tracker)
	return t
}

// route sends a notification to its session's event loop. If l is serving a blocked command of that session, the
// notification is delayed until after the command's reply.
func (k *Tracking) route(l *engine.Loop, n *notification) {
	if l != nil && l.Served != nil && l.Served.Tracking == engine.TrackingClient(n.to) &&
		(n.redirectedFrom == nil || n.redirectedFrom == n.to) {
		tl := &k.loops[l.Index]
		tl.afterServed = append(tl.afterServed, n)
		return
	}
	if n.to.loop == l {
		k.deliverNotification(n)
		return
	}
	n.to.loop.Mail(engine.Message{Deliver: deliverNotification, Arg: n}, nil, nil)
}

func deliverNotification(_ *engine.Loop, arg any, _, _ []byte) {
	n := arg.(*notification)
	n.to.tracking.deliverNotification(n)
}

// deliverNotification runs on the receiving session's event loop and writes or queues the notification.
func (k *Tracking) deliverNotification(n *notification) {
	s, l := n.to.s, n.to.loop
	switch {
	case s == nil || (n.redirectedFrom != nil && s.Closing):
		if n.redirectedFrom == nil {
			return
		}
		if m := n.redirectedFrom.mode.Load(); m != nil && m.redirect == n.to {
			k.redirectionBroken(l, n.redirectedFrom, n.to)
		}
	case s == l.Running && !l.PushBeforeReply && (n.redirectedFrom == nil || n.redirectedFrom == n.to):
		n.to.afterReply = append(n.to.afterReply, n)
	default:
		k.writeNotification(s, n)
	}
}

// writeNotification writes a notification to its session. In RESP2, only a redirection target in Pub/Sub mode can
// receive it, as a message on the channel __redis__:invalidate.
func (k *Tracking) writeNotification(s *engine.Session, n *notification) {
	tl := &k.loops[s.Loop.Index]
	b := tl.message[:0]
	switch {
	case s.Via() == engine.SentinelPort: // it has no keys, and its output does not wait for the Raft log
		return
	case s.Proto == 3 && n.brokenTargetID != 0:
		b = append(b, ">2\r\n$21\r\ntracking-redir-broken\r\n"...)
		b = resp.AppendInt(b, n.brokenTargetID)
	case s.Proto == 3:
		b = append(append(b, ">2\r\n$10\r\ninvalidate\r\n"...), n.keys...)
	case n.redirectedFrom != nil && s.Class == config.ClientPubsub:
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
