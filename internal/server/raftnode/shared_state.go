package raftnode

import (
	"errors"
	"io/fs"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/raftgroup"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/groupstate"
	"vermilion/internal/server/raftbus"
	"vermilion/internal/server/raftdir"
)

// sharedState connects the group's users, settings and scripts to this node. It implements groupstate.Node.
//
// The group's state overrides the node's files. But what the operator has edited in them since the node's last start is
// passed to the leader, once.
type sharedState struct {
	*groupstate.State
	group *Group

	files   groupstate.Items       // the users and settings with which this process has started
	last    *storedSettings        // what the previous process has stored, or nil
	edits   groupstate.Items       // what the operator has changed in the files since then
	secret  atomic.Pointer[string] // empty if the node has never had the group's state
	changed chan struct{}          // signals maintain

	accessChanged atomic.Bool // see committedAccess

	savedMu sync.Mutex       // guards saved; leaf lock
	saved   groupstate.Items // see noteSaved

	mu     sync.Mutex // guards worker; taken before the gate
	worker *keyspace.Worker
}

const settingsFile = "settings"

// storedSettings is the content of settingsFile.
type storedSettings struct {
	files  groupstate.Items // the fingerprints of sharedState.files
	saved  groupstate.Items // the fingerprints of what the server itself has put into the files since then
	access groupstate.Items // see groupstate.State.Resume
	secret string
}

func (s storedSettings) items() groupstate.Items {
	return groupstate.Items{
		"files": s.files.Encode(), "saved": s.saved.Encode(), "access": s.access.Encode(), "secret": s.secret,
	}
}

func parseSettings(text string) (s storedSettings, err error) {
	items, err := groupstate.Decode(text)
	if err != nil {
		return s, err
	}
	s.secret = items["secret"]
	for name, field := range map[string]*groupstate.Items{"files": &s.files, "saved": &s.saved, "access": &s.access} {
		if *field, err = groupstate.Decode(items[name]); err != nil {
			return storedSettings{}, err
		}
	}
	return s, nil
}

func (s *sharedState) init(g *Group, clients groupstate.Clients) {
	s.group = g
	s.changed = make(chan struct{}, 1)
	s.worker = g.space.NewWorker()
	s.secret.Store(new(""))
	s.State = groupstate.New(g.engine, g.scripts, s, clients)
	s.saved = groupstate.Items{}
	s.noteSaved("config|rewrite", true, g.cfg.Aclfile == "")
	s.noteSaved("acl|save", false, true)
	s.noteSaved("acl|load", false, true)
}

// MayChangeState implements engine.Group.
func (g *Group) MayChangeState(row *cmdtable.Row) bool { return g.shared.MayChange(row) }

// SharesState implements groupstate.Node.
func (s *sharedState) SharesState() bool {
	return s.group.state.Load().Format != 0 || len(s.Items()) != 0
}

// IsBehind implements groupstate.Node.
func (s *sharedState) IsBehind() bool {
	g := s.group
	return g.engine.Conditions.Any(engine.NotLeader) && !(g.state.Load().Readable && g.status.Load().CaughtUp)
}

// RefuseChange implements groupstate.Node.
func (s *sharedState) RefuseChange(session *engine.Session) string {
	text := s.group.Refuse(session, engine.WritesData)
	if !strings.HasPrefix(text, "READONLY") {
		return text
	}
	return "READONLY Users, scripts and most settings belong to the whole Raft group. Send this command to the " +
		"leader, " + clientAddress(s.group.state.Load().Leader) + "."
}

// SetSecret implements groupstate.Node.
func (s *sharedState) SetSecret(secret string) {
	s.secret.Store(&secret)
	signal(s.changed)
}

// AccessChanged implements groupstate.Node.
func (s *sharedState) AccessChanged() {
	s.accessChanged.Store(true)
	signal(s.changed)
}

// noteSaved wraps a command after which a file has the server's settings, its users, or both. That is not an edit, so
// the next start must not pass it to the group, which may have changed by then.
func (s *sharedState) noteSaved(name string, settings, users bool) {
	s.group.engine.Wrap(name, func(run engine.Handler) engine.Handler {
		return func(session *engine.Session, c *command.Ctx) {
			errors := c.Errors
			run(session, c)
			if c.Errors != errors {
				return
			}
			fingerprints := s.Saved(s.files, settings, users)
			s.savedMu.Lock()
			defer s.savedMu.Unlock()
			maps.Copy(s.saved, fingerprints)
			signal(s.changed)
		}
	})
}

// load reads settingsFile, and replaces the users of the node's files with the last known ones of the group. The gate
// must be held exclusively.
func (s *sharedState) load() {
	s.files = s.Configured()
	last, err := readSettings(s.group.dir)
	if err == nil {
		s.last = &last
		s.edits = s.files.ChangesSince(last.files).Without(last.saved)
		s.group.noteEditedPasswords(s.edits.HasUser)
		s.SetSecret(last.secret)
		s.Resume(last.access)
	} else if !errors.Is(err, fs.ErrNotExist) {
		s.group.log.Warningf("Can't tell whether the users and settings in this node's files have been edited, so "+
			"those of the Raft group apply: reading %s: %v", s.group.dir.Join(settingsFile), err)
	}
}

// start starts maintain. The gate must be held exclusively.
func (s *sharedState) start() {
	s.Start()
	var last storedSettings
	if s.last != nil {
		last = *s.last
	}
	s.group.spawn(func() { s.maintain(last, s.edits) })
}

// committedAccess returns the result of Access if it has changed and has committed, or else nil.
func (s *sharedState) committedAccess() (access groupstate.Items) {
	read := func(*keyspace.Worker) bool {
		access = s.Access()
		return access != nil
	}
	if !s.accessChanged.Swap(false) {
		return nil
	}
	if !s.commit(read) {
		s.accessChanged.Store(true) // try again when the node's state changes
		return nil
	}
	s.Remember(access)
	return access
}

// maintain passes on the edits of the files, keeps settingsFile up to date, and establishes the state when the format
// is raised while this node leads.
func (s *sharedState) maintain(current storedSettings, edits groupstate.Items) {
	g := s.group
	var written groupstate.Items
	for format, pending := 0, true; ; {
		if pending && (len(edits) == 0 || s.submit(edits)) {
			current.files, current.saved = s.files.Fingerprints(), groupstate.Items{}
			pending = false
			g.extraPasswords.Store(nil)
		}
		if access := s.committedAccess(); access != nil {
			current.access = access
		}
		current.secret = *s.secret.Load()
		s.savedMu.Lock()
		maps.Copy(current.saved, s.saved)
		s.savedMu.Unlock()
		if items := current.items(); !maps.Equal(written, items) {
			written = items
			if err := g.dir.WriteChecked(settingsFile, []byte(items.Encode())); err != nil {
				g.log.Warningf("Can't write %s: %v", g.dir.Join(settingsFile), err)
			}
		}
		if latest := g.state.Load().Format; latest != format {
			format = latest
			s.commit(func(w *keyspace.Worker) bool {
				s.Establish(w)
				return false
			})
		}
		var retry <-chan time.Time
		if pending {
			retry = time.After(g.timeout / raftgroup.TicksPerElection)
		}
		select {
		case <-g.ctx.Done():
			return
		case <-s.changed:
		case <-retry:
		}
	}
}

// commit calls change with the gate held exclusively. If it returns true, commit waits for what it has logged, and
// reports whether that has committed.
func (s *sharedState) commit(change func(w *keyspace.Worker) bool) bool {
	g, w := s.group, s.worker
	s.mu.Lock()
	g.engine.CloseGateBetweenScripts(w, g.ctx)
	ok := g.ctx.Err() == nil && change(w)
	w.Commit()
	awaitCommit := g.leaderLog.CommitWaiter()
	w.OpenAndLeave()
	s.mu.Unlock()
	signal(g.leaderLog.wake)
	return ok && awaitCommit()
}

// submit tries to pass the edits of the files to the leader, and reports whether they have been dealt with.
func (s *sharedState) submit(edits groupstate.Items) bool {
	g := s.group
	switch state := g.state.Load(); {
	case state.Role == raftgroup.Leader:
		return s.adopt(edits) == nil
	case state.Leader != "" && !s.IsBehind(): // until then, the edited passwords may be its only way to the leader
		err := s.sendEdits(state.Leader, edits)
		if err != nil {
			g.log.Verbosef("Can't pass the edits of this node's files to %s yet: %v", state.Leader, err)
		}
		return err == nil
	}
	return false
}

func (s *sharedState) adopt(edits groupstate.Items) error {
	if !s.commit(func(w *keyspace.Worker) bool { return s.Adopt(w, edits) }) {
		return raftgroup.ErrNotLeader
	}
	return nil
}

func (s *sharedState) sendEdits(leader string, edits groupstate.Items) error {
	w, err := s.group.bus.Dial(s.group.ctx, s.group.leaderAt(leader), editsService, nil)
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.WriteFrame([]byte(edits.Encode())); err != nil {
		return err
	}
	return w.ReadVerdict()
}

// maxEditsFrame is the limit for the edits of a node's files, in bytes. It is enough for over 100,000 users.
const maxEditsFrame = 64 << 20

// receiveEdits is the leader's side of sendEdits.
func (s *sharedState) receiveEdits(w *raftbus.Conn) error {
	if err := w.Accept(); err != nil {
		return err
	}
	frame, err := w.ReadFrame(maxEditsFrame)
	if err != nil {
		return err
	}
	edits, err := groupstate.Decode(string(frame))
	if err != nil {
		return err
	}
	return s.adopt(edits)
}

func readSettings(d raftdir.Dir) (storedSettings, error) {
	text, err := d.ReadChecked(settingsFile) // a damaged fingerprint would make a stale value look like an edit
	if err != nil {
		return storedSettings{}, err
	}
	return parseSettings(string(text))
}
