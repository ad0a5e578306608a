package groupstate

import (
	"crypto/rand"
	"maps"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/script"
	"vermilion/internal/server/engine"
)

// The kinds of group records.
const (
	changesRecord = "state"        // encoded Items; the first such record in the log holds the whole state
	flushRecord   = "script-flush" // no data
	cacheRecord   = "script-cache" // the source code of a script that EVAL has cached
)

func (st *State) leads() bool { return !st.engine.Conditions.Any(engine.NotLeader) }

// Establish makes this node's state the group's, if the node leads and the group has none yet. It also adds the
// parameters that earlier leaders did not know.
func (st *State) Establish(w *keyspace.Worker) {
	if !st.leads() || !st.node.SharesState() {
		return
	}
	if len(st.items) != 0 {
		if st.holding { // a recovery has lost the remembered version
			st.install(Items{})
		}
		st.log(w, 0, st.read(slices.DeleteFunc(settingKeys(""), func(key string) bool { return st.items[key] != "" })))
		return
	}
	st.holding = false
	keys := append(st.aclKeys(), settingKeys("")...)
	loaded, _ := st.scripts.Lua.Scripts()
	for _, code := range loaded {
		keys = append(keys, scriptKind+code.SHA1)
	}
	items := st.read(keys)
	items[secretKey] = rand.Text()
	st.log(w, 0, items)
	st.node.SetSecret(items[secretKey])
	st.engine.Log.Noticef("The users, settings and scripts of this node are now those of the whole Raft group")
}

// log adds changes, which the server has made already, to the state and to the log.
func (st *State) log(w *keyspace.Worker, db int, changes Items) {
	if len(changes.access()) != 0 {
		changes[versionKey] = strconv.FormatUint(st.items.version()+1, 10)
		st.tentative = true
		st.node.AccessChanged()
	}
	if len(changes) != 0 {
		st.items.update(changes)
		st.engine.Changes.LogGroupRecord(w, db, changesRecord, []byte(changes.Encode()))
	}
}

// changesOf returns those of the server's values for keys that differ from the state.
func (st *State) changesOf(keys []string) Items {
	changes := st.read(keys)
	maps.DeleteFunc(changes, func(key, value string) bool { return st.items[key] == value })
	return changes
}

// maxRetired is the number of fingerprints that retire keeps.
const maxRetired = 10000

// retire extends changes with the fingerprints of what they make obsolete, so that Adopt can recognize a stale file. A
// deleted user or role has the fingerprint of the empty value. Replaced values count only if a command has replaced
// them, because an edit of the files can be undone by another.
func (st *State) retire(changes Items, byCommand bool) {
	count, _ := strconv.ParseUint(st.items[retiredCount], 10, 64) // 0 if it is missing
	add := func(key, value string) {
		changes[retiredKind+strconv.FormatUint(count%maxRetired, 10)] = fingerprint(key, value)
		count++
		changes[retiredCount] = strconv.FormatUint(count, 10)
	}
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if changes[key] == "" {
			add(key, "")
		}
		if old := st.items[key]; old != "" && byCommand {
			add(key, old)
		}
	}
}

// Adopt makes the edits of a node's files part of the state, unless they would bring back a deleted user or role, or a
// value that a command has replaced; raft-accept-all-edits allows that too. It reports false if this node does not lead
// a group that shares its state.
func (st *State) Adopt(w *keyspace.Worker, edits Items) bool {
	if !st.leads() || !st.node.SharesState() {
		return false
	}
	st.Establish(w)
	retired := map[string]bool{}
	for key, value := range st.items {
		if strings.HasPrefix(key, retiredKind) && !st.engine.Cfg.RaftAcceptAllEdits {
			retired[value] = true
		}
	}
	isStale := func(key string) bool {
		value, current := edits[key], st.items[key]
		wasDeleted := current == "" && retired[fingerprint(key, "")]
		return value != "" && value != current && (wasDeleted || retired[fingerprint(key, value)])
	}
	// Files that only catch up with the group's password must not reset the permissions of the default user.
	catchesUp := edits[passwordKey] == st.items[passwordKey]
	accepted := Items{}
	for key := range st.read(slices.Collect(maps.Keys(edits))) {
		if key == defaultUserKey && catchesUp {
			continue
		}
		if isStale(key) || (key == defaultUserKey && isStale(passwordKey)) {
			st.engine.Log.Warningf("Ignoring the %s in the files of a node, because the Raft group has deleted or "+
				"replaced it. If the files are right, use ACL SETUSER, ACL LOAD or CONFIG SET.", key)
		} else if edits[key] != st.items[key] {
			st.engine.Log.Noticef("The Raft group takes over the %s from the edited files of a node", key)
			accepted[key] = edits[key]
		}
	}
	st.installNow(accepted)
	changes := st.changesOf(slices.Collect(maps.Keys(accepted)))
	st.retire(changes, false)
	st.log(w, 0, changes)
	return true
}

func (st *State) applyChanges(data []byte) error {
	changes, err := Decode(string(data))
	switch {
	case err != nil:
		return err
	case len(st.items) == 0:
		st.replace(changes)
	default:
		st.items.update(changes)
		st.install(changes)
	}
	return nil
}

func (st *State) applyFlush([]byte) error {
	st.scripts.Lua.Flush()
	st.forgetScripts()
	return nil
}

func (st *State) forgetScripts() {
	maps.DeleteFunc(st.items, func(key, _ string) bool { return strings.HasPrefix(key, scriptKind) })
}

// replicateCached offers a script that has run to the caches of the followers, so that EVALSHA still finds it after a
// failover. Such a script is not an item, because each node evicts by itself. The caller must be inside the gate.
func (st *State) replicateCached(c *command.Ctx, code *script.Script) {
	if len(st.items) != 0 && st.leads() && !code.Replicated.Swap(true) {
		st.engine.Changes.LogGroupRecord(c.W, c.DB.Index, cacheRecord, []byte(code.Body))
	}
}

func (st *State) applyCached(_ *keyspace.Worker, _ *keyspace.DB, body []byte) error {
	st.cache(body)
	return nil
}

func (st *State) cache(body []byte) {
	if code, err := st.scripts.Lua.Cache(body); err == nil { // otherwise EVALSHA gets NOSCRIPT, as after an eviction
		code.Replicated.Store(true)
	}
}
