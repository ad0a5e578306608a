package groupstate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"vermilion/internal/acl"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
)

// This file has what the shards of a cluster exchange. Unless noted otherwise, the caller must be inside the gate.

// Users is an immutable copy of a shard's users, with their versions.
type Users struct {
	Data []byte // for MergeUsers
	Seen Vector
	// Sum is equal on two shards if they have seen the same changes, and have the same definitions.
	Sum uint64
}

// SeenUserChanges returns the changes of the users that this shard has made or merged. It must not be modified.
func (st *State) SeenUserChanges() Vector { return st.versions.seen }

// ExportUsers returns a copy of the users.
func (st *State) ExportUsers() Users {
	definitions := st.users.group.access.encode(nil)
	summed := slices.Clone(definitions)
	st.versions.seen.encode(&summed)
	return Users{Data: st.versions.encode(definitions), Seen: st.versions.seen, Sum: xxh3.Hash(summed)}
}

// MergeUsers adds the changes in the committed Users.Data of another shard. It returns the items that the two shards
// have changed concurrently in different ways. w must hold the gate exclusively, on the leader.
func (st *State) MergeUsers(w *keyspace.Worker, data []byte) (conflicts []string, err error) {
	var other access
	var versions userVersions
	err = decode(data, func(d *decoder) {
		other.decode(d)
		versions.decode(d)
	})
	if err != nil {
		return nil, fmt.Errorf("reading the users: %w", err)
	}
	current, theirs := &st.users.group.access, other.items()
	record, change := st.versions.merge(current.items(), &versions, theirs)
	dropDeletedRoles(current.items(), change)
	if len(record.stamps) != 0 || !maps.Equal(record.seen, st.versions.seen) {
		err = st.proposers.versions.Propose(w, record.encode(nil))
	}
	if err == nil && len(change) != 0 {
		merged := current.changeOf(change)
		err = st.proposers.users.Propose(w, merged.encode(nil))
	}
	if versions.seen.Covers(st.versions.seen) { // otherwise the other shard has yet to merge this one's changes
		conflicts = slices.Sorted(maps.Keys(current.items().changeTo(theirs)))
	}
	return conflicts, err
}

// dropDeletedRoles extends a change of the items, so that no user has a role that does not exist afterwards. One shard
// can delete a role while another gives it to a user.
func dropDeletedRoles(items, change definitions) {
	items.update(change)
	isDeleted := func(role string) bool { return items[rolePrefix+role] == nil }
	for item, rules := range items {
		kept := acl.WithoutRoles(rules, isDeleted)
		if strings.HasPrefix(item, userPrefix) && !slices.Equal(kept, rules) {
			change[item] = kept
		}
	}
}

// items returns the definitions by the names that they have in a Request.
func (a *access) items() definitions {
	items := definitions{passwordParameter: {a.password}}
	for name, rules := range a.users {
		items[userPrefix+name] = rules
	}
	for name, rules := range a.roles {
		items[rolePrefix+name] = rules
	}
	return items
}

// changeOf is the inverse of items, for a change of a.
func (a *access) changeOf(items definitions) access {
	change := access{definitions{}, definitions{}, a.password}
	for item, definition := range items {
		if name, isUser := strings.CutPrefix(item, userPrefix); isUser {
			change.users[name] = definition
		} else if name, isRole := strings.CutPrefix(item, rolePrefix); isRole {
			change.roles[name] = definition
		} else if len(definition) == 1 {
			change.password = definition[0]
		}
	}
	return change
}

// Settings returns the values of the group's parameters by name.
func (st *State) Settings() map[string]string { return st.settings.effective() }

// Template returns the users, settings, labels and scripts for a group that joins this one's cluster.
func (st *State) Template() []byte {
	settings := st.settings.effective()
	e := st.versions.encode(st.users.group.access.encode(settings.encode(nil)))
	e.list(slices.Sorted(maps.Keys(st.scripts.group)))
	e.text(st.Labels().String())
	return e
}

// Adopt replaces the users and settings with those of a Template, and so also the labels that describe them. It adds
// the template's scripts. It changes nothing if it fails. w must hold the gate exclusively, on the leader.
func (st *State) Adopt(w *keyspace.Worker, template []byte) error {
	var settings parameters
	var users access
	var versions userVersions
	var scripts []string
	var labels config.Labels
	err := decode(template, func(d *decoder) {
		settings.decode(d)
		users.decode(d)
		versions.decode(d)
		scripts = d.list()
		labels = d.labels()
	})
	if err == nil {
		_, err = st.build(users)
	}
	if err == nil {
		err = st.changeSettings(w, st.settings.changeTo(settings))
	}
	if err != nil {
		return fmt.Errorf("copying the users and settings: %w", err)
	}
	change := st.users.group.changeTo(users)
	errs := []error{
		st.proposers.versions.Propose(w, versions.encode(nil)), st.proposers.users.Propose(w, change.encode(nil)),
		st.proposeLabels(w, labels),
	}
	for _, source := range scripts {
		errs = append(errs, st.proposers.scripts.Propose(w, append([]byte{loadScript}, source...)))
	}
	return errors.Join(errs...)
}
