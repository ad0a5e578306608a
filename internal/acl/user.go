package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
)

// DefaultName is the name of the user of unauthenticated connections.
const DefaultName = "default"

// User is an ACL user. Sessions keep a *User, and rule changes update it in place.
type User struct {
	Name           string
	Limits         Limits
	enabled        bool
	nopass         bool
	skipSanitize   bool     // skip deep validation of RESTORE payloads (skip-sanitize-payload)
	passwords      []string // SHA-256, in hexadecimal
	ownPermissions permissions
	roles          []*Role

	// The following fields are computed by rebuildSelectors.
	selectors    []selector // the selectors of the user and its roles; at least one must allow a command
	ownRules     string     // ownPermissions as text, which is slow to format for each ACL LIST
	unrestricted bool       // everything is allowed, so checks can be skipped
}

// Superuser is the unrestricted user under which a replica runs the commands from its master. Clients cannot
// authenticate as this user. Replies may show its name, but never its rules.
var Superuser = &User{Name: "(superuser)", unrestricted: true}

// ClusterNode is the user of connections from other cluster nodes, which authenticate with the cluster secret to run
// distributed queries. It may only define and query search indexes, and query time series by their labels. Its name is
// "(superuser)", which is what Redis shows for such connections.
var ClusterNode = newClusterNode()

func newClusterNode() *User {
	s := selector{table: cmdtable.ServerTable(), allKeys: true}
	for row := range Commands(s.table, cmdtable.CatSearch) {
		// This condition excludes FT.CONFIG, _FT.DEBUG and the search commands that operate on keys, because nodes
		// never send those to each other.
		s.setCommand(row, row.DBs == cmdtable.DBZero && row.Flags&cmdtable.Protected == 0)
	}
	for row := range Commands(s.table, cmdtable.CatTimeSeries) {
		s.setCommand(row, row.Lock == cmdtable.LockSelf)
	}
	u := &User{Name: Superuser.Name, ownPermissions: permissions{s}}
	u.rebuildSelectors()
	return u
}

func (us *Users) newUser(name string) *User {
	return &User{Name: name, ownPermissions: us.newPermissions()}
}

// AllowsAnonymous reports whether the user is enabled and needs no password.
func (u *User) AllowsAnonymous() bool { return u.enabled && u.nopass }

// NoPassword reports whether any password is accepted.
func (u *User) NoPassword() bool { return u.nopass }

// Enabled reports whether clients can authenticate as the user.
func (u *User) Enabled() bool { return u.enabled }

// Accepts reports whether the user is enabled and the password is valid. The hashes are compared in constant time.
func (u *User) Accepts(password []byte) bool {
	if !u.enabled {
		return false
	}
	if u.nopass {
		return true
	}
	hash, ok := []byte(hashPassword(password)), false
	for _, p := range u.passwords {
		ok = subtle.ConstantTimeCompare(hash, []byte(p)) == 1 || ok
	}
	return ok
}

func hashPassword(password []byte) string {
	sum := sha256.Sum256(password)
	return hex.EncodeToString(sum[:])
}

// clone returns a copy of u that can be modified independently.
func (u *User) clone() *User {
	c := *u
	c.passwords = slices.Clone(u.passwords)
	c.ownPermissions = u.ownPermissions.clone()
	return &c
}

// Users holds the users and roles of a server. The default user always exists.
type Users struct {
	byName      map[string]*User
	roles       map[string]*Role
	table       *cmdtable.Table // the commands that rules refer to; unaffected by rename-command
	allChannels bool            // new users may use all channels (acl-pubsub-default)
	requirepass string          // the hash of the password that SetPassword was last given; "" for none
}

// NewUsers returns the users of a new server. The only user is "default", which has all permissions and no password.
func NewUsers(table *cmdtable.Table, allChannels bool) *Users {
	us := &Users{map[string]*User{}, map[string]*Role{}, table, allChannels, ""}
	us.byName[DefaultName] = us.newDefault()
	return us
}

func (us *Users) newDefault() *User {
	u := us.newUser(DefaultName)
	for _, rule := range []string{"+@all", "~*", "&*", "on", "nopass"} {
		_ = us.apply(u, rule) // none of these can fail
	}
	u.rebuildSelectors()
	return u
}

// SetAllChannels sets whether users created from now on may use all channels.
func (us *Users) SetAllChannels(all bool) { us.allChannels = all }

// Get returns the named user, or nil.
func (us *Users) Get(name string) *User { return us.byName[name] }

// Default returns the user of connections that have not logged in.
func (us *Users) Default() *User { return us.byName[DefaultName] }

// All returns the users in the order of their names.
func (us *Users) All() []*User {
	return slices.SortedFunc(maps.Values(us.byName), func(a, b *User) int { return strings.Compare(a.Name, b.Name) })
}

// Delete removes a user and returns it, or nil if there was none.
func (us *Users) Delete(name string) *User {
	u := us.byName[name]
	delete(us.byName, name)
	return u
}

// SetPassword implements requirepass. It sets the default user's only password; an empty password means nopass.
func (us *Users) SetPassword(password string) {
	u := us.Default()
	u.passwords, u.nopass = nil, password == ""
	us.requirepass = ""
	if password != "" {
		us.requirepass = hashPassword([]byte(password))
		u.passwords = []string{us.requirepass}
	}
}
