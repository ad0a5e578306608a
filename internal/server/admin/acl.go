package admin

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/textfile"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/channels"
)

func (a *Admin) aclHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"acl|cat":     aclCat,
		"acl|delrole": a.aclDelRole,
		"acl|deluser": a.aclDelUser,
		"acl|digest":  aclDigest,
		"acl|dryrun":  aclDryRun,
		"acl|genpass": aclGenPass,
		"acl|getrole": aclGetRole,
		"acl|getuser": aclGetUser,
		"acl|help":    aclHelp,
		"acl|list":    aclList,
		"acl|load":    a.aclLoad,
		"acl|log":     aclLog,
		"acl|roles":   aclRoles,
		"acl|save":    a.aclSave,
		"acl|setrole": a.aclSetRole,
		"acl|setuser": a.aclSetUser,
		"acl|users":   aclUsers,
		"acl|whoami":  func(s *engine.Session, c *command.Ctx) { c.BulkString(s.User.Name) },
	}
}

// LoadACLFile replaces the users with those in the ACL file. It disconnects the clients of deleted users, and clients
// subscribed to channels that they may no longer use. caller is the session running the command, or nil at startup.
func (a *Admin) LoadACLFile(caller *engine.Session) error {
	path := a.cfg.Aclfile
	text, err := a.cfg.ReadText(path)
	if err != nil {
		return acl.RuleError(fmt.Sprintf("Error loading ACLs, opening file '%s': %s", path, logfile.Strerror(err)))
	}
	if err := a.checkACLFile(text); err != nil {
		return err
	}
	deleted, err := a.engine.Users.Replace(path, text)
	if err != nil {
		return err
	}
	for i, line := range strings.Split(text, "\n") {
		if warning := textfile.Warning(line, fmt.Sprintf("line %d of %s", i+1, path)); warning != "" {
			a.engine.Log.Warningf("%s", warning)
		}
	}
	for _, u := range deleted {
		a.DisconnectUser(caller, u)
	}
	a.DisconnectDeniedSubscribers(caller, nil)
	a.engine.ApplyAcceptLimits()
	return nil
}

// DisconnectUser closes the connections of a deleted user. The calling session still receives its reply. The gate must
// be held exclusively.
func (a *Admin) DisconnectUser(caller *engine.Session, u *acl.User) {
	for _, client := range a.engine.ClientsWhere(func(s *engine.Session) bool { return s.User == u }) {
		client.SetUser(a.engine.Users.Default(), false)
		client.KillOnBehalfOf(caller, errUserDeleted)
	}
}

var (
	errUserDeleted        = errors.New("its user was deleted")
	errSubscriptionDenied = errors.New("the ACL no longer allows one of its subscriptions")
)

func (a *Admin) aclSetUser(s *engine.Session, c *command.Ctx) {
	name := string(c.Args[2])
	if !acl.ValidName(name) {
		c.Error("ERR Usernames can't contain spaces or null characters")
		return
	}
	if err := a.engine.Users.Set(name, asStrings(c.Args[3:])); err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	a.engine.ApplyAcceptLimits()
	a.DisconnectDeniedSubscribers(s, a.engine.Users.Get(name))
	c.OK()
}

// DisconnectDeniedSubscribers closes the connections that have a subscription which the ACL no longer allows. It checks
// the connections of user u, or all connections if u is nil. The gate must be held exclusively.
func (a *Admin) DisconnectDeniedSubscribers(caller *engine.Session, u *acl.User) {
	denied := func(s *engine.Session) bool {
		return (u == nil || s.User == u) && s.Class == config.ClientPubsub && !a.subscriptionsAllowed(s)
	}
	for _, client := range a.engine.ClientsWhere(denied) {
		client.KillOnBehalfOf(caller, errSubscriptionDenied)
	}
}

// subscriptionsAllowed reports whether the ACL allows all of the session's subscriptions.
func (a *Admin) subscriptionsAllowed(s *engine.Session) bool {
	for kind := range channels.Kinds {
		for _, sub := range a.broker.AsSubscriber(s).Subscriptions(kind) {
			if !a.broker.MaySubscribe(s, kind, sub.Topic.Name) {
				return false
			}
		}
	}
	return true
}

func (a *Admin) aclDelUser(s *engine.Session, c *command.Ctx) {
	for _, name := range c.Args[2:] {
		if string(name) == acl.DefaultName {
			c.Error("ERR The 'default' user cannot be removed")
			return
		}
	}
	deleted := int64(0)
	for _, name := range c.Args[2:] {
		if u := a.engine.Users.Delete(string(name)); u != nil {
			a.DisconnectUser(s, u)
			deleted++
		}
	}
	a.engine.ApplyAcceptLimits()
	c.Int(deleted)
}

func aclGetUser(s *engine.Session, c *command.Ctx) {
	u := s.Loop.Engine.Users.Get(string(c.Args[2]))
	if u == nil {
		c.Null()
		return
	}
	valkey := c.Cfg.Compatibility == config.ValkeyCompatible
	n, fields := 3, 3 // the reply has n fields that describe the user, plus the fields of the root selector
	if valkey {
		fields++
	}
	// unless the server is in Valkey mode, the roles field appears only if the user has roles
	showsRoles := valkey || u.Roles() != nil
	if showsRoles {
		n++
	}
	for range u.Limits.All {
		n++
	}
	c.Map(n + fields)
	c.BulkString("flags")
	flags := u.Flags(valkey)
	c.Set(len(flags))
	for _, f := range flags {
		c.BulkString(f)
	}
	replyStrings(c, "passwords", u.Passwords())
	replySelectors(c, u.Selectors(), fields)
	if showsRoles {
		replyStrings(c, "roles", u.Roles())
	}
	for name, value := range u.Limits.All {
		c.BulkString(name)
		c.Int(value)
	}
}

// replyStrings writes a map field whose value is an array of strings.
func replyStrings(c *command.Ctx, name string, list []string) {
	c.BulkString(name)
	c.Array(len(list))
	for _, s := range list {
		c.BulkString(s)
	}
}

// replySelectors writes the root selector as top-level map fields, followed by a "selectors" field with the other
// selectors. fields is the number of fields per selector.
func replySelectors(c *command.Ctx, selectors []acl.Selector, fields int) {
	replySelector(c, selectors[0], fields)
	c.BulkString("selectors")
	c.Array(len(selectors) - 1)
	for _, sel := range selectors[1:] {
		c.Map(fields)
		replySelector(c, sel, fields)
	}
}

// replySelector writes a selector as map fields: commands, keys, channels and, if fields is 4, databases.
func replySelector(c *command.Ctx, s acl.Selector, fields int) {
	databases := s.Databases
	if databases == "resetdbs" {
		databases = ""
	}
	text := [...]string{"commands", s.Commands, "keys", s.Keys, "channels", s.Channels, "databases", databases}
	for _, word := range text[:2*fields] {
		c.BulkString(word)
	}
}

func aclList(s *engine.Session, c *command.Ctx) {
	lines := s.Loop.Engine.Users.Lines(c.Cfg.Compatibility == config.ValkeyCompatible)
	c.Array(len(lines))
	for _, line := range lines {
		c.BulkString(line)
	}
}

// aclDigest implements ACL DIGEST, which returns a checksum of the ACL LIST reply.
func aclDigest(s *engine.Session, c *command.Ctx) {
	c.BulkString(s.Loop.Engine.Users.Digest(c.Cfg.Compatibility == config.ValkeyCompatible))
}

func aclUsers(s *engine.Session, c *command.Ctx) {
	all := s.Loop.Engine.Users.All()
	c.Array(len(all))
	for _, u := range all {
		c.BulkString(u.Name)
	}
}

// aclCat implements ACL CAT [category].
func aclCat(s *engine.Session, c *command.Ctx) {
	var names []string
	switch len(c.Args) {
	case 2:
		names = cmdtable.CategoryNames()
	case 3:
		cat := cmdtable.LookupCategory(c.Args[2])
		if cat == 0 {
			c.Error("ERR Unknown category '" + command.ErrorArg(c.Args[2], 128) + "'")
			return
		}
		for row := range acl.Commands(s.Loop.Engine.BuiltinCommands(), cat) {
			names = append(names, row.FullName())
		}
	default:
		c.WrongSubcommandArity()
		return
	}
	c.Array(len(names))
	for _, name := range names {
		c.BulkString(name)
	}
}

// aclGenPass implements ACL GENPASS [bits].
func aclGenPass(_ *engine.Session, c *command.Ctx) {
	const maxBits = 4096
	bits := int64(256)
	if len(c.Args) > 3 {
		c.WrongSubcommandArity()
		return
	}
	if len(c.Args) == 3 {
		var ok bool
		if bits, ok = c.IntArg(2); !ok {
			return
		}
	}
	if bits <= 0 || bits > maxBits {
		c.Error(fmt.Sprintf("ERR ACL GENPASS argument must be the number of bits for the output password, a "+
			"positive number up to %d", maxBits))
		return
	}
	digits := (bits + 3) / 4
	random := make([]byte, (digits+1)/2)
	rand.Read(random) // never fails
	c.BulkString(hex.EncodeToString(random)[:digits])
}

const errNoAclFile = "ERR This Redis instance is not configured to use an ACL file. You may want to specify users " +
	"via the ACL SETUSER command and then " +
	"issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the " +
	"Redis configuration."

func (a *Admin) aclLoad(s *engine.Session, c *command.Ctx) {
	if c.Cfg.Aclfile == "" {
		c.Error(errNoAclFile)
		return
	}
	if err := a.LoadACLFile(s); err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	c.OK()
}

var (
	aclReasons = map[acl.Verdict]string{
		acl.DeniedDatabase: "database", acl.DeniedCommand: "command", acl.DeniedKey: "key",
		acl.DeniedChannel: "channel",
		acl.DeniedLogin:   "auth", acl.DeniedCertificate: "tls-cert",
	}
	aclContexts = map[acl.Context]string{acl.TopLevel: "toplevel", acl.InMulti: "multi", acl.InScript: "lua"}
)

// aclLog implements ACL LOG [count | RESET].
func aclLog(s *engine.Session, c *command.Ctx) {
	log, n := &s.Loop.Engine.Diagnostics.ACLLog, int64(10)
	switch {
	case len(c.Args) > 3:
		c.WrongSubcommandArity()
		return
	case len(c.Args) == 3 && c.Is(2, "reset"):
		log.Reset()
		c.OK()
		return
	case len(c.Args) == 3:
		var ok bool
		if n, ok = c.IntArg(2); !ok {
			return
		}
	}
	entries, now := log.Latest(n), c.Now()
	c.Array(len(entries))
	for _, e := range entries {
		c.Map(10)
		c.BulkString("count")
		c.Int(e.Count)
		for _, text := range [...]string{"reason", aclReasons[e.Verdict], "context", aclContexts[e.Context], "object",
			e.Object, "username", e.User, "age-seconds"} {
			c.BulkString(text)
		}
		c.Double(float64(now-e.TimeMs) / 1000)
		c.BulkString("client-info")
		c.BulkString(e.Client)
		c.BulkString("entry-id")
		c.Int(e.ID)
		c.BulkString("timestamp-created")
		c.Int(e.FirstMs)
		c.BulkString("timestamp-last-updated")
		c.Int(e.TimeMs)
	}
}

// aclDryRun implements ACL DRYRUN username command [arg ...].
func aclDryRun(s *engine.Session, c *command.Ctx) {
	u := s.Loop.Engine.Users.Get(string(c.Args[2]))
	if u == nil {
		c.Error("ERR User '" + engine.ArgText(c.Args[2]) + "' not found")
		return
	}
	argv := c.Args[3:]
	row := s.Loop.Engine.Commands.Resolve(argv)
	switch {
	case row == nil:
		c.Error("ERR Command '" + engine.ArgText(argv[0]) + "' not found")
		return
	case !row.Accepts(argv):
		c.Error("ERR wrong number of arguments for '" + row.FullName() + "' command")
		return
	}
	prefix := "User " + u.Name + " has no permissions to "
	switch v, pos := u.Check(row, argv, s.DB.Index); v {
	case acl.Allowed:
		c.OK()
	case acl.DeniedKey:
		c.BulkString(prefix + "access the '" + engine.ArgText(argv[pos]) + "' key")
	case acl.DeniedDatabase:
		c.BulkString(prefix + "access database " + engine.ArgText(argv[pos]))
	case acl.DeniedChannel:
		c.BulkString(prefix + "access the '" + engine.ArgText(argv[pos]) + "' channel")
	default:
		c.BulkString(engine.DenialText(v, u, row))
	}
}

func aclHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"CAT [<category>]", "List the categories, or the commands in a category.",
		"DELROLE <rolename> [<rolename> ...]", "Delete roles that are not assigned to any user.",
		"DELUSER <username> [<username> ...]", "Delete users and close their connections.",
		"DIGEST", "Return a checksum of the rules of all users and roles.",
		"DRYRUN <username> <command> [<arg> ...]", "Check whether a user may run a command, without running it.",
		"GETROLE <rolename>", "Return the permissions and the users of a role.",
		"GETUSER <username>", "Return the flags, passwords and permissions of a user.",
		"GENPASS [<bits>]", "Generate a random password. The default length is 256 bits.",
		"LIST", "List all roles and users in the ACL file format.",
		"LOAD", "Reload the users and roles from the ACL file.",
		"LOG [<count> | RESET]", "Return the recent denials, or clear the log.",
		"ROLES", "List the names of all roles.",
		"SAVE", "Save the users and roles to the ACL file.",
		"SETROLE <rolename> <rule> [<rule> ...]", "Create or modify a role.",
		"SETUSER <username> <attribute> [<attribute> ...]", "Create or modify a user.",
		"USERS", "List the names of all users.",
		"WHOAMI", "Return the user name of this connection.")
}
