package accounts

import (
	"sync"
	"sync/atomic"

	"vermilion/internal/acl"
	"vermilion/internal/server/writeorder"
)

// Usage holds the counters of an account. It fills one cache line, which the event loops therefore do not share.
type Usage struct {
	Commands      int64
	CommandNs     int64
	Input, Output int64 // bytes
	Denials       int64 // by the ACL
	Refusals      int64 // logins and commands that found no place

	// These are set only in a Statement.
	Connections int64 // places taken
	DelayedNs   int64 // the time for which clients have waited for the share
}

func (u *Usage) add(other *Usage) {
	u.Commands += other.Commands
	u.CommandNs += other.CommandNs
	u.Input += other.Input
	u.Output += other.Output
	u.Denials += other.Denials
	u.Refusals += other.Refusals
}

// An Account is the usage of one user.
type Account struct {
	limits acl.Limits // written with the gate held exclusively
	loops  []Usage
	Order  writeorder.Queue

	_      [64]byte // every command reads the fields above, and any loop writes those below
	places atomic.Int64
	share  share
}

// On returns the counters of an event loop, which only that loop may change.
func (a *Account) On(loop int) *Usage { return &a.loops[loop] }

func (a *Account) setLimits(limits acl.Limits) {
	if a.limits != limits {
		a.limits = limits
		a.share.setPercent(limits.CPUPercent)
	}
}

// takePlace takes a place if one is free, and reports whether it did.
func (a *Account) takePlace(factor int64) bool {
	for {
		n := a.places.Load()
		if a.limits.Connections != 0 && n/factor >= a.limits.Connections {
			return false
		}
		if a.places.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// A Book holds the accounts of a server.
type Book struct {
	NoUser *Account // has no limits

	users  *acl.Users
	mu     sync.Mutex             // leaf lock; not needed with the gate held exclusively
	byUser map[*acl.User]*Account // only users that have been active
}

// NewBook returns the accounts of a server with the given number of event loops.
func NewBook(users *acl.Users, loops int) *Book {
	return &Book{NoUser: &Account{loops: make([]Usage, loops)}, users: users, byUser: map[*acl.User]*Account{}}
}

// Of returns the account of a user. It returns NoUser if u is nil, internal or deleted.
func (b *Book) Of(u *acl.User) *Account {
	if u == nil || b.users.Get(u.Name) != u {
		return b.NoUser
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.byUser[u]
	if a == nil {
		a = &Account{loops: make([]Usage, len(b.NoUser.loops))}
		a.setLimits(u.Limits)
		b.byUser[u] = a
	}
	return a
}

// Update must follow each change of the users. The gate must be held exclusively.
func (b *Book) Update() {
	for u, a := range b.byUser {
		if b.users.Get(u.Name) == u {
			a.setLimits(u.Limits)
			continue
		}
		for i := range a.loops {
			b.NoUser.loops[i].add(&a.loops[i])
		}
		a.loops = b.NoUser.loops // a command of the user may have yet to be counted
		a.setLimits(acl.Limits{})
		delete(b.byUser, u)
	}
}

// ResetStats implements CONFIG RESETSTAT, which keeps the denials, as it does the server's. The gate must be held
// exclusively.
func (b *Book) ResetStats() {
	b.NoUser.resetStats()
	for _, a := range b.byUser {
		a.resetStats()
	}
}

func (a *Account) resetStats() {
	for i := range a.loops {
		a.loops[i] = Usage{Denials: a.loops[i].Denials}
	}
	a.share.delayed.Store(0)
}

// A Statement is the usage of one user, summed over all event loops.
type Statement struct {
	User string
	Usage
	account *Account // nil if the user has not been active
}

// Statements returns the usage of all users in the order of their names, and that of NoUser without its connections.
// visit must call f at a time when it may read the state of the given event loop.
func (b *Book) Statements(visit func(loop int, f func())) (users []Statement, noUser Usage) {
	all := b.users.All()
	users = make([]Statement, len(all))
	b.mu.Lock()
	for i, u := range all {
		users[i].User = u.Name
		if a := b.byUser[u]; a != nil {
			users[i].account, users[i].Connections, users[i].DelayedNs = a, a.places.Load(), a.share.delayed.Load()
		}
	}
	b.mu.Unlock()
	for loop := range b.NoUser.loops {
		visit(loop, func() {
			noUser.add(b.NoUser.On(loop))
			for i := range users {
				if a := users[i].account; a != nil {
					users[i].add(a.On(loop))
				}
			}
		})
	}
	return users, noUser
}
