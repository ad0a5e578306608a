package groupstate

import (
	"maps"
	"strconv"
)

// The access items are the users, the roles and requirepass. A node that replays its log would pass through all their
// earlier values, and so accept revoked passwords. It therefore remembers the last committed ones, and keeps them in
// force until the log has reached their version again.

// isAccessKey also accepts the version, and the secret, which tells whose version it is.
func isAccessKey(key string) bool {
	return isACLKey(key) || key == passwordKey || key == versionKey || key == secretKey
}

// access returns a copy of the access items.
func (items Items) access() Items {
	access := Items{}
	for key, value := range items {
		if isAccessKey(key) {
			access[key] = value
		}
	}
	return access
}

// version returns the number of records that have changed access items.
func (items Items) version() uint64 {
	version, _ := strconv.ParseUint(items[versionKey], 10, 64) // 0 if it is missing
	return version
}

// Access returns the access items, or nil if they may be out of date or never commit. On the leader, they are valid
// once the present end of the log has committed.
func (st *State) Access() Items {
	if st.holding || (st.tentative && !st.leads()) {
		return nil
	}
	return st.items.access()
}

// Remember tells the State that a result of Access has committed. Any goroutine may call it.
func (st *State) Remember(access Items) { st.remembered.Store(&access) }

// Resume puts a committed result of Access from before a restart in force.
func (st *State) Resume(access Items) {
	if len(access) != 0 {
		st.installNow(st.withAllAccess(Items{}, access))
		st.Remember(access)
		st.holding = true
	}
}

// withAllAccess extends changes so that they give the server exactly the access items of a state.
func (st *State) withAllAccess(changes, state Items) Items {
	for _, key := range st.aclKeys() {
		changes[key] = ""
	}
	maps.Copy(changes, state.access())
	return changes
}

// install applies changes from the log to the server, except for access items that it knows to be out of date.
func (st *State) install(changes Items) {
	wasHolding := st.holding
	known := *st.remembered.Load()
	st.holding = st.items[secretKey] == known[secretKey] && st.items.version() < known.version() && st.node.IsBehind()
	if st.holding {
		maps.DeleteFunc(changes, func(key, _ string) bool { return isAccessKey(key) })
	} else if wasHolding {
		st.withAllAccess(changes, st.items)
	}
	st.tentative = false
	st.installNow(changes)
	if changes[versionKey] != "" {
		st.node.AccessChanged()
	}
}
