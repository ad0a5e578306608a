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

// DefaultName is the user of connections that have not logged in.
const DefaultName = "default"

// User is one user. A session keeps the pointer; a change of the rules changes what it points to.
type User struct {
	Name      string
	enabled   bool
	nopass    bool
	trusted   bool     // payloads of RESTORE need not be looked through (skip-sanitize-payload)
	passwords []string // SHA-256, in hexadecimal
	own       permissions
	roles     []*Role

	// What follows is found out by settle.
	selectors []selector // the selectors of the roles and the user's own: one of them must allow a command
	free      bool       // to do everything, which spares the checks
}

// Superuser may do everything. It is the user of the link to a master. Clients can't log in as it, and commands show no
// more than its name.
var Superuser = &User{Name: "(superuser)", free: true}

// ClusterNode is the user of other nodes of the cluster, which log in with the cluster's secret to run distributed
// searches. It may define and query any index, and do nothing else. It has the name that Redis shows for them.
var ClusterNode = newClusterNode()

func newClusterNode() *User {
	s := selector{table: cmdtable.ServerTable(), allKeys: true}
	for row := range Commands(s.table, cmdtable.CatSearch) {
		// This leaves out FT.CONFIG, _FT.DEBUG and the commands on keys, which nodes never send each other.
		s.setCommand(row, row.DBs == cmdtable.DBZero && row.Flags&cmdtable.Protected == 0)
	}
	u := &User{Name: Superuser.Name, own: permissions{s}}
	u.settle()
	return u
}

func (us *Users) newUser(name string) *User {
	return &User{Name: name, own: us.newPermissions()}
}

// Open says whether connections are this user's without a password.
func (u *User) Open() bool { return u.enabled && u.nopass }

// NoPassword says whether any password will do.
func (u *User) NoPassword() bool { return u.nopass }

// Enabled says whether clients can log in as the user.
func (u *User) Enabled() bool { return u.enabled }

// Accepts says whether the user may log in with a password.
func (u *User) Accepts(password []byte) bool {
	if !u.enabled {
		return false
	}
	if u.nopass {
		return true
	}
	hash, ok := []byte(hashed(password)), false
	for _, p := range u.passwords {
		ok = subtle.ConstantTimeCompare(hash, []byte(p)) == 1 || ok
	}
	return ok
}

func hashed(password []byte) string {
	sum := sha256.Sum256(password)
	return hex.EncodeToString(sum[:])
}

// clone is a copy that shares nothing that changes.
func (u *User) clone() *User {
	c := *u
	c.passwords = slices.Clone(u.passwords)
	c.own = u.own.clone()
	return &c
}

// Users are the users of a server, and the roles that they can have. There always is a user called default.
type Users struct {
	byName      map[string]*User
	roles       map[string]*Role
	table       *cmdtable.Table // whose commands rules are about; renaming changes nothing here
	allChannels bool            // what a new user may use (acl-pubsub-default)
}

// NewUsers returns the users of a new server: default, which may do everything without a password.
func NewUsers(table *cmdtable.Table, allChannels bool) *Users {
	us := &Users{map[string]*User{}, map[string]*Role{}, table, allChannels}
	us.byName[DefaultName] = us.newDefault()
	return us
}

func (us *Users) newDefault() *User {
	u := us.newUser(DefaultName)
	for _, rule := range []string{"+@all", "~*", "&*", "on", "nopass"} {
		_ = us.apply(u, rule) // none of these can fail
	}
	u.settle()
	return u
}

// SetAllChannels says whether users made from now on may use all channels.
func (us *Users) SetAllChannels(all bool) { us.allChannels = all }

// Get returns a user, nil if there is none.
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

// SetPassword gives the default user one password, or lets it in without any if that is empty (requirepass).
func (us *Users) SetPassword(password string) {
	u := us.Default()
	u.passwords, u.nopass = nil, password == ""
	if password != "" {
		u.passwords = []string{hashed([]byte(password))}
	}
}
