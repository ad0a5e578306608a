package groupstate

import (
	"context"
	"errors"

	"github.com/zeebo/xxh3"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/scripting"
)

// Node is the Raft node that a State belongs to.
type Node interface {
	// History returns the replication ID of the snapshot that the node is loading. It is called inside the gate.
	History() string
	// IsBehind reports whether the node neither leads nor has caught up with a leader. Any goroutine may call it.
	IsBehind() bool
	// RefuseChange returns the error for a change on a node that does not lead. It is called inside the gate.
	RefuseChange(s *engine.Session) string
}

// Clients closes the connections that a change of the ACL no longer allows. Its methods are called with the gate held
// exclusively, and with a nil caller.
type Clients interface {
	DisconnectUser(caller *engine.Session, u *acl.User)
	DisconnectDeniedSubscribers(caller *engine.Session, u *acl.User)
}

// State is a node's Registry with the kinds that every group has.
type State struct {
	*Registry

	node Node

	users    users
	settings settings
	scripts  scripts
	versions userVersions

	initialUsersSum uint64

	proposers struct{ users, versions, settings, labels, scripts, scriptCache *Proposer }
	commands  map[*cmdtable.Row]bool // see MayChange
}

// New registers the users, the settings, the labels and the scripts.
func New(e *engine.Engine, lua *scripting.Scripting, node Node, clients Clients) *State {
	st := &State{
		Registry: newRegistry(e), node: node, commands: map[*cmdtable.Row]bool{},
		users:    users{engine: e, node: node, clients: clients, due: make(chan struct{}, 1)},
		settings: settings{engine: e},
		scripts:  scripts{engine: e, lua: lua.Lua, group: map[string]bool{}},
	}
	st.proposers.users = st.Register("users", &st.users)
	st.proposers.versions = st.Register("versions of the users", &st.versions)
	st.proposers.settings = st.Register("settings", &st.settings)
	st.proposers.labels = st.Register("labels", labels{e.Cfg})
	st.proposers.scripts = st.Register("scripts", &st.scripts)
	st.proposers.scriptCache = st.registerCache("cached scripts", scriptCache{lua.Lua})
	lua.Replicate = st.proposeCached
	return st
}

// Init takes the initial state from the server, which has just read its files. The gate must be held exclusively.
func (st *State) Init() {
	st.users.group.access = accessOf(st.engine.Users, st.engine.Cfg.Requirepass)
	st.settings.group = initialSettings(st.engine.Cfg)
	st.initialUsersSum = xxh3.Hash(st.users.Snapshot())
}

// Start is Registry.Start. It also completes the initial settings, because the data with which this node may found the
// group can have turned on value-compression or import-mode since Init.
func (st *State) Start() {
	current := initialSettings(st.engine.Cfg)
	for _, name := range []string{"value-compression", "import-mode"} {
		delete(st.settings.group, name)
		if value, isSet := current[name]; isSet {
			st.settings.group[name] = value
		}
	}
	st.engine.LeaveSettingsToGroup()
	st.Registry.Start()
}

// Establish brings the state of an older group up to date, when this node begins to lead it. It proposes the node's
// users and settings if the group has none, and otherwise replaces former defaults. It reports whether it has proposed
// anything. w must hold the gate exclusively.
func (st *State) Establish(w *keyspace.Worker) bool {
	hasUsers, settings := st.users.exist(), st.settings.upgrade()
	if hasUsers && settings == nil {
		return false
	}
	var err error
	w.BeginUnit()
	if hasUsers {
		st.engine.Log.Noticef("The settings of the Raft group now have the defaults of this version")
	} else {
		st.engine.Log.Noticef("The users and settings of this node are now those of the whole Raft group")
		own := accessOf(st.engine.Users, st.engine.Cfg.Requirepass)
		err, settings = st.proposers.users.Propose(w, own.encode(nil)), initialSettings(st.engine.Cfg)
	}
	if err = errors.Join(err, st.proposers.settings.Propose(w, settings.encode(nil))); err != nil {
		panic("BUG: groupstate: the leader rejects its own record: " + err.Error())
	}
	w.EndUnit()
	w.Commit()
	return true
}

// InitialUsersSum returns a checksum of the users that Init has found. Any goroutine may call it.
func (st *State) InitialUsersSum() uint64 { return st.initialUsersSum }

// HasGroupUsers reports whether the node has ever had the users of its group. The caller must be inside the gate.
func (st *State) HasGroupUsers() bool { return st.users.enforced != fromFiles }

// ResumeUsers enforces the users that CheckpointUsers has stored before a restart. It must be called after Init, with
// the gate held exclusively.
func (st *State) ResumeUsers(checkpoint []byte) error {
	var v userVersion
	err := decode(checkpoint, func(d *decoder) {
		v.history = d.text()
		v.decode(d)
	})
	if err == nil {
		st.users.checkpoint.Store(&v)
		st.users.enforce(fromCheckpoint, v.access)
	}
	return err
}

// CheckpointDue returns a channel that receives when CheckpointUsers has work, also if a call has left it undone.
func (st *State) CheckpointDue() <-chan struct{} { return st.users.due }

// remind signals CheckpointDue if the users are unsaved.
func (u *users) remind() {
	if !u.unsaved.Load() {
		return
	}
	select {
	case u.due <- struct{}{}:
	default:
	}
}

// CheckpointUsers passes the users to store if they have changed and have committed. It returns the error of store. The
// caller must be outside the gate.
func (st *State) CheckpointUsers(ctx context.Context, store func(checkpoint []byte) error) error {
	u := &st.users
	defer u.remind()
	if !u.unsaved.Load() || st.node.IsBehind() {
		return nil
	}
	var v userVersion
	err := st.Commit(ctx, func(*keyspace.Worker) error {
		if u.enforced != fromLog || st.node.IsBehind() { // a deposed leader may have changes that never commit
			return errUncertain
		}
		v = userVersion{u.group.clone(), u.group.number, u.group.history}
		u.unsaved.Store(false)
		return nil
	})
	if err != nil {
		u.unsaved.Store(true)
		return nil
	}
	u.checkpoint.Store(&v)
	var e encoder
	e.text(v.history)
	if err = store(v.encode(e)); err != nil {
		u.unsaved.Store(true)
	}
	return err
}

// warnIfFailed logs that the server cannot follow a part of the state.
func warnIfFailed(e *engine.Engine, what string, err error) {
	if err != nil {
		e.Log.Warningf("This node cannot fully apply the Raft group's %s: %v", what, err)
	}
}
