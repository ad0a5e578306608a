package engine

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/relay"
	"vermilion/internal/server/engine/channels"
	"vermilion/internal/server/listen"
)

// This file saves the state of a relayed session with its relay, and restores it on the next leader. A relay need not
// be trusted, so whatever it sends back gets the checks of the command that would have set it. The encodings are part
// of the receipts in the log, and pass between nodes of different releases.

// savedState is what a relayed session knows of the state that its relay has.
type savedState struct {
	settings       savedSettings
	fieldsets      uint64 // command.Fieldsets.Version
	mayHaveChanged bool   // one of the two may be out of date
	fresh          []byte // the changes for the next frame
	ackedReplies   int64  // see dropAcknowledged

	// The command that was blocked when the session was resumed.
	blockedUntil int64
	blockedIDs   []byte // see appendNote
}

// The names of the values that the engine itself saves.
const (
	settingsEntry  = "settings"
	fieldsetsEntry = "fieldsets"
)

type savedSettings struct {
	ID            int64
	User          string
	Authenticated bool   `json:",omitzero"`
	Refused       bool   `json:",omitzero"`
	DB            int    `json:",omitzero"`
	RESP3         bool   `json:",omitzero"`
	Name          string `json:",omitzero"`
	LibName       string `json:",omitzero"`
	LibVersion    string `json:",omitzero"`
	Redirectable  bool   `json:",omitzero"`
	ReadOnly      bool   `json:",omitzero"`
	NoEvict       bool   `json:",omitzero"`
	NoTouch       bool   `json:",omitzero"`
	ImportSource  bool   `json:",omitzero"`
}

// A Restorer restores a value that was passed to SaveState, with the gate held exclusively. name is the part after the
// first colon, if any.
type Restorer func(s *Session, name, value []byte) error

// SaveState has the relay of a session, if it has one, keep a value for the next leader. An empty value deletes the
// name. The part of the name before the first colon selects one of Hooks.Restorers.
func (s *Session) SaveState(name, value string) {
	if r := s.relayed; r != nil && !s.IsClosed() {
		r.fresh, r.changes = relay.AppendEntry(r.fresh, name, value), relay.AppendEntry(r.changes, name, value)
	}
}

func (s *Session) currentSettings() savedSettings {
	return savedSettings{
		ID: s.ID, User: s.User.Name, Authenticated: s.Auth.Authenticated, Refused: s.Auth.refused, DB: s.DB.Index,
		RESP3: s.Proto == 3, Name: string(s.Settings.Name), LibName: s.Settings.Lib.Name,
		LibVersion: s.Settings.Lib.Version, Redirectable: s.Settings.Redirectable, ReadOnly: s.Settings.ReadOnly,
		NoEvict: s.noEvict, NoTouch: s.noTouch, ImportSource: s.importSource,
	}
}

// saveSettings saves the values of the engine that have changed.
func (s *Session) saveSettings() {
	r := s.relayed
	if now := s.currentSettings(); now != r.settings {
		r.settings = now
		saved := now
		saved.User = fmt.Sprintf("%x", now.User) // JSON would replace the bytes that are not UTF-8
		text, _ := json.Marshal(saved)           // cannot fail
		s.SaveState(settingsEntry, string(text))
	}
	if r.fieldsets != s.Fieldsets.Version {
		r.fieldsets = s.Fieldsets.Version
		text, _ := json.Marshal(s.Fieldsets.Definitions())
		s.SaveState(fieldsetsEntry, string(text))
	}
}

// The bits of a note, above the two of its replyMode.
const (
	noteInMulti = 4 << iota
	noteAborted
	noteWatching
)

var xreadRow = cmdtable.Lookup([]byte("xread"))

// appendNote appends the state that changes too often to have a name: a byte of flags and, if b is not nil, its
// deadline. For XREAD, its arguments follow, in which IDs have replaced each $.
func (s *Session) appendNote(dst []byte, mode replyMode, b *Blocked) []byte {
	flags := byte(mode)
	if s.multi != nil {
		flags |= noteInMulti
	}
	if s.multi != nil && s.multi.aborted {
		flags |= noteAborted
	}
	if s.isWatching() {
		flags |= noteWatching
	}
	if b == nil {
		if flags == 0 {
			return dst
		}
		return append(dst, flags)
	}
	if b.muted && mode == ReplyOn { // the command will run again
		flags |= byte(replySkip)
	}
	dst = binary.AppendUvarint(append(dst, flags), uint64(b.Deadline))
	if b.row == xreadRow {
		for _, arg := range b.args {
			dst = relay.AppendEntry(dst, "", arg)
		}
	}
	return dst
}

func (s *Session) restoreNote(note []byte) {
	if len(note) == 0 {
		return
	}
	flags := note[0]
	s.Settings.Replies = replyMode(flags % noteInMulti)
	if flags&noteInMulti != 0 {
		s.multi = &transaction{db: s.DB.Index, aborted: flags&noteAborted != 0}
	}
	if flags&noteWatching != 0 { // its keys may have changed unnoticed
		s.watcher = new(keyspace.Watcher)
		s.watcher.SetChanged()
	}
	if deadline, n := binary.Uvarint(note[1:]); n > 0 {
		s.relayed.blockedUntil, s.relayed.blockedIDs = max(int64(deadline), 0), bytes.Clone(note[1+n:])
	}
}

// restoreIDs replaces each $ of an XREAD with the ID that it stood for. It would otherwise skip the entries since.
func (r *relayed) restoreIDs(argv [][]byte) {
	_ = relay.EachEntry(r.blockedIDs, func(_, arg []byte) error { // the relay can only mislead its own client
		if len(argv) != 0 {
			if string(argv[0]) == "$" {
				argv[0] = arg
			}
			argv = argv[1:]
		}
		return nil
	})
}

func (s *Session) isWatching() bool { return s.WatchedKeys() != 0 || s.watchedChanged() }

// hasUnloggedOutput reports whether the session gets output that the next leader could not make up for.
func (s *Session) hasUnloggedOutput() bool {
	roles := &s.Roles
	return s.monitoring || s.Settings.ScriptDebug != ScriptDebugOff || roles.Replica != nil || roles.Tunnel != nil ||
		roles.Importer != nil || (roles.Subscriber != nil && roles.Subscriber.Count(channels.Query) != 0)
}

// A RelayedClient is the UserData of the connection for a relayed session.
type RelayedClient struct {
	Channel RelayChannel
	ID      uint64 // on the link
	Open    relay.Open
	Term    uint64
	// MayAssume reports whether the relay may claim that its client has logged in as a user. It is called in the gate.
	MayAssume func(u *acl.User) bool

	Session *Session // set by InitSession
	Err     error    // why the session cannot be resumed, after InitSession or Resume
}

// The ID of a relayed session begins with the term, so that it can be kept. It is exact in a float64.
const (
	idBits   = 53
	termBits = 17
)

// InitSession implements SessionInitializer.
func (c *RelayedClient) InitSession(s *Session) {
	c.Session, s.via = s, ProxyPort
	s.relayed = &relayed{channel: c.Channel, id: c.ID, replayEnd: c.Open.Answered, repeated: c.Open.Repeated}
	s.relayed.messages, s.relayed.last.Answered = c.Open.Messages, c.Open.Answered
	const serialBits = idBits - termBits
	s.setID(int64(c.Term%(1<<termBits-1)+1)<<serialBits | s.ID%(1<<serialBits))
	if len(c.Open.State) == 0 && len(c.Open.Names) != 0 {
		s.authenticateByCertificate(listen.CertifiedNames(c.Open.Names))
	}
	c.Err = relay.EachEntry(c.Open.State, func(name, value []byte) error {
		if string(name) == settingsEntry {
			return s.restoreSettings(value, c.MayAssume)
		}
		return nil
	})
}

func (s *Session) setID(id int64) {
	delete(s.Loop.sessionsByID, s.ID)
	s.ID, s.Loop.sessionsByID[id] = id, s
}

// Greet sends the first frame of a new session, which tells the relay whether the client has to authenticate. It is
// called on the session's loop, outside the gate.
func (c *RelayedClient) Greet() {
	s := c.Session
	s.Loop.runInGate(func() {
		s.relayed.mayHaveChanged = true
		s.writeFrame(s.Conn.Begin(), 0)
	})
}

var errBadState = errors.New("its state is malformed")

func (s *Session) restoreSettings(text []byte, mayAssume func(*acl.User) bool) error {
	e, saved := s.Loop.Engine, &s.relayed.settings
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	isUnprintable := func(c rune) bool { return c < '!' || c > '~' }
	if decoder.Decode(saved) != nil || saved.DB < 0 || saved.DB >= e.Space.Databases() ||
		strings.ContainsFunc(saved.Name+saved.LibName+saved.LibVersion, isUnprintable) {
		return errBadState
	}
	if _, err := fmt.Sscanf(saved.User, "%x", &saved.User); err != nil && saved.User != "" {
		return errBadState
	}
	s.Auth = Auth{Authenticated: saved.Authenticated, refused: saved.Refused}
	if saved.Authenticated {
		user := e.Users.Get(saved.User)
		if user == nil || !user.Enabled() || !mayAssume(user) { // a CLIENT KILL may have missed the session
			s.Auth.Authenticated = false
			return errors.New("its user has been deleted or disabled, or the relay has logged in as another")
		}
		s.User = user
		s.account.Rejoin(e.Counters.Accounts.Of(user))
	}
	s.DB = e.Space.DB(saved.DB)
	if saved.RESP3 {
		s.Proto = 3
	}
	if saved.Name != "" {
		s.Settings.Name = []byte(saved.Name)
	}
	s.Settings.Lib = Library{saved.LibName, saved.LibVersion}
	s.Settings.Redirectable, s.Settings.ReadOnly = saved.Redirectable, saved.ReadOnly
	s.SetNoEvict(saved.NoEvict && s.MayRun("client", "no-evict", "on"))
	s.noTouch = saved.NoTouch && s.MayRun("client", "no-touch", "on")
	s.importSource = saved.ImportSource && s.MayRun("client", "import-source", "on")
	s.LastWrite = e.Changes.Offsets()
	return nil
}

// MayRun reports whether the session has logged in, and the ACL allows it a command line.
func (s *Session) MayRun(line ...string) bool {
	argv := make([][]byte, len(line))
	for i, word := range line {
		argv[i] = []byte(word)
	}
	verdict, _ := s.User.Check(s.Loop.Engine.BuiltinCommands().Resolve(argv), argv, s.DB.Index)
	return verdict == acl.Allowed && !s.needsAuth()
}

// ResumeRelayed restores the rest of the state of sessions that a relay has brought from another link. It closes those
// for which that fails, and sets their Err. It is called on their loop, with the gate held exclusively.
func (e *Engine) ResumeRelayed(l *Loop, clients []*RelayedClient) {
	for _, c := range clients { // first, because a session may refer to another
		switch id := c.Session.relayed.settings.ID; {
		case c.Err != nil:
		case id>>(idBits-termBits) <= 0 || id>>idBits != 0 || e.ClientByID(id) != nil:
			c.Err = errors.New("its client ID is in use")
		case !c.Session.IsClosed():
			c.Session.setID(id)
		}
	}
	for _, c := range clients {
		s := c.Session
		if c.Err == nil && !s.IsClosed() {
			c.Err = relay.EachEntry(c.Open.State, s.restoreEntry)
			s.restoreNote(c.Open.Note)
		}
		if c.Err != nil {
			s.Kill(c.Err)
			continue
		}
		r := s.relayed
		r.fresh, r.changes, r.resubscribed, r.fieldsets = nil, nil, false, s.Fieldsets.Version
		r.last.Flags = s.describe(true).Flags // a frame would replace the note of a blocked command
		s.CountMemory()
	}
	for _, resumed := range e.Hooks.Resumed {
		resumed(l)
	}
}

func (s *Session) restoreEntry(name, value []byte) error {
	kind, rest, _ := bytes.Cut(name, []byte(":"))
	switch restore := s.Loop.Engine.Hooks.Restorers[string(kind)]; {
	case restore != nil:
		return restore(s, rest, value)
	case string(kind) == settingsEntry:
		return nil
	case string(kind) != fieldsetsEntry:
		return errors.New("it has state that this release does not know")
	}
	var definitions [][][]byte
	isEmpty := func(d [][]byte) bool { return len(d) < 2 }
	if json.Unmarshal(value, &definitions) != nil || slices.ContainsFunc(definitions, isEmpty) {
		return errBadState
	}
	for _, d := range definitions {
		if s.needsAuth() || !s.Fieldsets.Prepare(d[0], d[1:]) {
			return errBadState
		}
	}
	return nil
}
