package raftnode

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/raftgroup"
	"vermilion/internal/server/groupstate"
	"vermilion/internal/server/nodeauth"
)

const keysFile = "keys"

// credentials is what the bus authenticates with; see package nodeauth.
type credentials struct {
	keys      atomic.Pointer[nodeauth.Keyring] // nil before bus.loadCredentials
	keysError atomic.Pointer[error]            // why keysFile cannot be written; nil if it can
	oldFormat int                              // the log format that the node had recorded when it started

	passwords atomic.Pointer[[]password]
	edited    atomic.Pointer[[]string] // see noteEditedPasswords; nil once the leader has dealt with the edits
	refresh   chan chan struct{}       // asks watchPasswords to read the passwords, and then to close the channel
}

// password is a password that opens the bus.
type password struct {
	*nodeauth.Password
	isAdmin bool // otherwise its user may only run PSYNC, which is enough before raftgroup.FormatIdentity
}

// loadCredentials reads keysFile or creates it, and reads the passwords. The gate must be held.
func (b *bus) loadCredentials() {
	g := b.group
	write := func(content []byte) error { return g.dir.writeChecked(keysFile, content) }
	var keys *nodeauth.Keyring
	content, err := g.dir.readChecked(keysFile)
	if err == nil {
		keys, err = nodeauth.ParseKeyring(content, write)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			g.log.Warningf("Can't read %s: %v. This node gets a new key, and needs the group's password to connect.",
				g.dir.join(keysFile), err)
		}
		keys = nodeauth.NewKeyring(write)
	}
	b.oldFormat = g.member.Load().identity.format
	b.keys.Store(keys)
	b.saveKeys()
	b.readPasswords()
}

// currentKeys brings the keyring up to date with the membership, and returns it.
func (b *bus) currentKeys() *nodeauth.Keyring {
	g, keys := b.group, b.keys.Load()
	s := g.status.Load()
	var members []uint64
	for _, m := range s.Members {
		if m.ID != 0 {
			members = append(members, m.ID)
		}
	}
	isCurrent := s.HasQuorum && (s.Role == raftgroup.Leader || s.CaughtUp)
	keys.SetMembers(g.member.Load().identity.ID, members, s.MembershipIndex, s.Format, isCurrent)
	return keys
}

func (b *bus) saveKeys() {
	if err := b.currentKeys().Save(); err != nil {
		b.keysError.Store(&err)
	} else {
		b.keysError.Store(nil)
	}
}

// self returns this node's end of a link.
func (b *bus) self(l *link) nodeauth.Node {
	return nodeauth.Node{
		Group: b.group.cfg.RaftGroup, ID: b.group.member.Load().identity.ID, Keys: b.currentKeys(),
		Passwords: func() ([]*nodeauth.Password, error) { return b.passwordsFor(l) },
	}
}

// passwordsFor returns the passwords that are valid on a link, or the reason why there is none.
func (b *bus) passwordsFor(l *link) (valid []*nodeauth.Password, err error) {
	// Members need no certificates, so that tls-replication can be turned on one node at a time.
	if l.wantsCertificates && !l.certified {
		return nil, errors.New("only one of the two nodes has tls-replication")
	}
	b.awaitPasswords()
	err = errNoPassword
	isProtected := l.address == "" && !l.certified && b.group.engine.Ports.Protects(l.ip)
	for _, p := range *b.passwords.Load() {
		if isProtected && p.Is("") {
			err = errors.New("the node runs in protected mode; set the same requirepass on all nodes")
		} else if p.isAdmin || b.predatesKeys() {
			valid = append(valid, p.Password)
		}
	}
	if len(valid) == 0 {
		return nil, err
	}
	return valid, nil
}

var errNoPassword = errors.New("neither requirepass nor masterauth is the password of a user who may run ACL SETUSER")

// findPassword returns the entry for a password, and whether it still opens the bus.
func (b *bus) findPassword(p *nodeauth.Password) (found password, ok bool) {
	for _, known := range *b.passwords.Load() {
		if known.Password == p {
			return known, known.isAdmin || b.predatesKeys()
		}
	}
	return password{}, false
}

// awaitPasswords brings the passwords up to date. That takes the gate. While a slow command holds it, the last ones
// remain in force, so that a new node can still connect.
func (b *bus) awaitPasswords() {
	done, timeout := make(chan struct{}), time.After(max(b.group.timeout/2, 500*time.Millisecond))
	select {
	case b.refresh <- done:
	case <-timeout:
		return
	}
	select {
	case <-done:
	case <-timeout:
	}
}

// watchPasswords reads the passwords at intervals, and on request.
func (b *bus) watchPasswords() {
	g := b.group
	tick := time.NewTicker(b.checkInterval())
	defer tick.Stop()
	for {
		done := make(chan struct{})
		select {
		case <-g.ctx.Done():
			return
		case <-tick.C:
		case done = <-b.refresh:
		}
		_ = g.engine.WithGate(func(*keyspace.Worker) { b.readPasswords() }) // fails only if the server has stopped
		close(done)
	}
}

var (
	psyncRow   = cmdtable.Lookup([]byte("psync"))
	setUserRow = cmdtable.Lookup([]byte("acl")).LookupSub([]byte("setuser"))
)

// readPasswords determines the passwords that open the bus. A node can act as any user, so masterauth and requirepass
// count only while they are valid for a user with that permission. The gate must be held.
func (b *bus) readPasswords() {
	g := b.group
	var list []password
	add := func(text string, isAdmin bool) {
		hasText := func(p password) bool { return p.Is(text) }
		if i := slices.IndexFunc(list, hasText); i >= 0 {
			list[i].isAdmin = list[i].isAdmin || isAdmin
		} else if i := slices.IndexFunc(*b.passwords.Load(), hasText); i >= 0 { // its key has been derived already
			list = append(list, password{(*b.passwords.Load())[i].Password, isAdmin})
		} else {
			list = append(list, password{nodeauth.NewPassword(g.cfg.RaftGroup, text), isAdmin})
		}
	}
	for _, l := range b.validLogins() {
		add(l.password, l.isAdmin)
	}
	if edited := b.edited.Load(); edited != nil {
		for _, text := range *edited {
			add(text, true)
		}
	}
	if secret := *g.shared.secret.Load(); secret != "" && b.predatesKeys() {
		add(secret, true)
	}
	b.passwords.Store(&list)
}

// A login is a configured user name and password that may at least replicate.
type login struct {
	user, password string
	isAdmin        bool
}

// validLogins returns those of masterauth and requirepass that the present users accept. The gate must be held.
func (b *bus) validLogins() (valid []login) {
	g, settings := b.group, b.settings.Load()
	for _, l := range []login{
		{user: cmp.Or(settings.user, acl.DefaultName), password: settings.password},
		{user: acl.DefaultName, password: g.cfg.Requirepass},
	} {
		user := g.engine.Users.Get(l.user)
		if user == nil || !user.Accepts([]byte(l.password)) {
			continue
		}
		l.isAdmin = mayRun(user, setUserRow, "acl setuser default")
		if l.isAdmin || mayRun(user, psyncRow, "psync ? -1") {
			valid = append(valid, l)
		}
	}
	return valid
}

// noteEditedPasswords lets the passwords of administrators that the operator has edited in the files open the bus. A
// node that has missed both a new password and new members could otherwise reach no node, whatever its files say.
// The users of the files must be in force, and the gate must be held.
func (b *bus) noteEditedPasswords(edits groupstate.Items) {
	var edited []string
	for _, l := range b.validLogins() {
		if l.isAdmin && l.password != "" && edits.HasUser(l.user) {
			edited = append(edited, l.password)
		}
	}
	b.edited.Store(&edited)
}

func mayRun(user *acl.User, row *cmdtable.Row, commandLine string) bool {
	verdict, _ := user.Check(row, bytes.Fields([]byte(commandLine)), 0)
	return verdict == acl.Allowed
}

// credentialsProblem returns what would make a later connection fail although the present ones work, or "".
func (b *bus) credentialsProblem() string {
	g := b.group
	if b.keys.Load() == nil {
		return ""
	}
	if err := b.keysError.Load(); err != nil {
		return fmt.Sprintf("this node cannot store the keys with which it reconnects after a restart: %v", *err)
	}
	if b.Encrypted() {
		for _, c := range g.engine.Ports.Certificates() {
			if c != nil && time.Now().After(c.NotAfter) {
				return fmt.Sprintf("the TLS certificate '%s' has expired, so this node may be unable to reconnect",
					printable(c.Subject.CommonName))
			}
		}
	}
	lacksCertificates := func(l *link) bool { return l.address != "" && l.wantsCertificates && !l.certified }
	if l := b.links.find(lacksCertificates); l != nil {
		return fmt.Sprintf("this node has tls-replication, but %s does not", l.address)
	}
	isAdmin := func(p password) bool { return p.isAdmin }
	if !b.predatesKeys() && !slices.ContainsFunc(*b.passwords.Load(), isAdmin) {
		return "no node with an empty disk can join, because on this node " + errNoPassword.Error()
	}
	return ""
}
