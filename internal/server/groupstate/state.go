package groupstate

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/scripting"
)

// Node is the Raft node that a State belongs to. Its methods are called inside the gate.
type Node interface {
	// SharesState reports whether the format of the log has room for the state.
	SharesState() bool
	// IsBehind reports whether the node is replaying its log or catching up, so that its users may be out of date.
	IsBehind() bool
	// RefuseChange returns the error for a change on a node that does not lead.
	RefuseChange(s *engine.Session) string
	// SetSecret passes on a random string that identifies the state. Older versions log in to the bus with it.
	SetSecret(secret string)
	// AccessChanged signals that State.Access has a new result.
	AccessChanged()
}

// Clients closes the connections that a change of the ACL no longer allows. Its methods are called with the gate held
// exclusively, and with a nil caller.
type Clients interface {
	DisconnectUser(caller *engine.Session, u *acl.User)
	DisconnectDeniedSubscribers(caller *engine.Session, u *acl.User)
}

// State is a node's copy of the users, settings and scripts of its group. Unless noted otherwise, its methods must be
// called with the gate held exclusively.
type State struct {
	engine  *engine.Engine
	scripts *scripting.Scripting
	node    Node
	clients Clients

	commands map[*cmdtable.Row]bool // see MayChange
	started  bool                   // see Start
	items    Items                  // empty until the state has been established

	remembered atomic.Pointer[Items] // see Remember
	holding    bool                  // the server has newer access items than the state
	tentative  bool                  // this node has logged the last change of the access items
}

// New returns an empty State, and makes it intercept the commands that change it.
func New(e *engine.Engine, scripts *scripting.Scripting, node Node, clients Clients) *State {
	st := &State{
		engine: e, scripts: scripts, node: node, clients: clients, commands: map[*cmdtable.Row]bool{}, items: Items{},
	}
	st.Remember(nil)
	st.wrapCommands()
	scripts.Replicate = st.replicateCached
	e.Hooks.Sections = append(e.Hooks.Sections, section{st})
	e.BindExclusiveRecord(changesRecord, st.applyChanges)
	e.BindExclusiveRecord(flushRecord, st.applyFlush)
	e.BindRecord(cacheRecord, st.applyCached)
	return st
}

// Start makes the State accept the items in RDB files, which from now on are snapshots of this group.
func (st *State) Start() { st.started = true }

// Items returns the state. The caller must be inside the gate, and must not modify the result.
func (st *State) Items() Items { return st.items }

// Configured returns the server's current users, roles and group settings, whether they are the group's or not.
func (st *State) Configured() Items {
	return st.read(append(st.aclKeys(), settingKeys("")...))
}

// Saved returns the Fingerprints of what a file holds when the server has written its settings or users to it. Those of
// the former items that no longer exist count as deleted.
func (st *State) Saved(former Items, settings, users bool) Items {
	keys := slices.AppendSeq(append(st.aclKeys(), settingKeys("")...), maps.Keys(former))
	return st.read(slices.DeleteFunc(keys, func(key string) bool {
		return (isACLKey(key) && !users) || (!isACLKey(key) && !settings)
	})).Fingerprints()
}

// aclKeys returns the keys of the server's users and roles.
func (st *State) aclKeys() (keys []string) {
	for _, u := range st.engine.Users.All() {
		keys = append(keys, userKind+u.Name)
	}
	for _, r := range st.engine.Users.Roles() {
		keys = append(keys, roleKind+r.Name)
	}
	return keys
}

// settingKeys returns the keys of the group's parameters whose names have a prefix.
func settingKeys(prefix string) (keys []string) {
	for _, p := range config.Params() {
		if p.Flags.Has(config.Group) && strings.HasPrefix(p.Name, prefix) {
			keys = append(keys, settingKind+p.Name)
		}
	}
	return keys
}

// read returns the server's values for keys. It omits the parameters that do not belong to the group in this version.
func (st *State) read(keys []string) Items {
	e, items := st.engine, Items{}
	for _, key := range keys {
		kind, name, _ := strings.Cut(key, " ")
		switch kind + " " {
		case userKind:
			items[key] = ""
			if u := e.Users.Get(name); u != nil {
				items[key] = join(u.Definition()...)
			}
		case roleKind:
			items[key] = ""
			if r := e.Users.GetRole(name); r != nil {
				items[key] = join(r.Definition()...)
			}
		case settingKind:
			if p := config.Lookup(name); p != nil && p.Flags.Has(config.Group) {
				items[key] = join(e.Cfg.Get(name)[0].Value)
			}
		case scriptKind:
			if code := st.scripts.Lua.Find([]byte(name)); code != nil {
				items[key] = join(code.Body)
				code.Replicated.Store(true)
			}
		}
	}
	return items
}

// replace replaces the state, and removes all users, roles and scripts from the server that are not part of it.
func (st *State) replace(items Items) {
	st.items = items
	st.scripts.Lua.Flush()
	st.install(st.withAllAccess(maps.Clone(items), items))
}

// installNow applies changes to the server.
func (st *State) installNow(changes Items) {
	if secret := changes[secretKey]; secret != "" {
		st.node.SetSecret(secret)
	}
	if changes[passwordKey] != "" && changes[defaultUserKey] == "" { // setting requirepass overwrites its passwords
		changes[defaultUserKey] = st.items[defaultUserKey]
	}
	before := map[*acl.User]acl.User{}
	for name := range changes.ofKind(userKind) {
		if u := st.engine.Users.Get(name); u != nil {
			before[u] = *u
		}
	}
	st.installSettings(changes)
	st.installACL(changes)
	// As on a single server, a new password does not end the existing sessions. But a node that is behind may have
	// accepted the old one after the group had changed it.
	for u, old := range before {
		if st.node.IsBehind() && !u.AcceptsAllOf(&old) {
			st.clients.DisconnectUser(nil, u)
		}
	}
	for sha, body := range changes.ofKind(scriptKind) {
		code, err := st.scripts.Lua.Load([]byte(strings.Join(body, "")))
		if st.check(scriptKind+sha, err) {
			code.Replicated.Store(true)
		}
	}
}

func (st *State) installSettings(changes Items) {
	set := func(p config.Pair) error { return st.engine.Cfg.Set([]config.Pair{p}, config.SetOptions{}) }
	var failed []config.Pair
	for name, value := range changes.ofKind(settingKind) {
		if p := (config.Pair{Name: name, Value: strings.Join(value, "")}); value != nil && set(p) != nil {
			failed = append(failed, p)
		}
	}
	for _, p := range failed { // the valid range of a parameter may depend on another one
		st.check(settingKind+p.Name, set(p))
	}
}

func (st *State) installACL(changes Items) {
	users := st.engine.Users
	var deletedRoles []string
	for name, definition := range changes.ofKind(roleKind) {
		if definition == nil {
			deletedRoles = append(deletedRoles, name)
		} else {
			st.check(roleKind+name, users.DefineRole(name, definition))
		}
	}
	for name, definition := range changes.ofKind(userKind) {
		if definition != nil {
			st.check(userKind+name, users.DefineUser(name, definition))
		} else if name != acl.DefaultName && users.Get(name) != nil {
			st.clients.DisconnectUser(nil, users.Delete(name))
		}
	}
	for _, name := range deletedRoles {
		_, err := users.DeleteRoles([]string{name})
		st.check(roleKind+name, err)
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(changes)), isACLKey) {
		st.clients.DisconnectDeniedSubscribers(nil, nil)
		st.engine.ApplyAcceptLimits()
	}
}

func isACLKey(key string) bool {
	return strings.HasPrefix(key, userKind) || strings.HasPrefix(key, roleKind)
}

// check logs the failure to install an item, and reports whether err is nil.
func (st *State) check(key string, err error) bool {
	if err != nil {
		st.engine.Log.Warningf("This node cannot fully apply the Raft group's %s: %v", key, err)
	}
	return err == nil
}
