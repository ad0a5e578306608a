package console

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
	"vermilion/internal/tools/remote"
)

// streamingCommands produce an unbounded stream of messages. Each runs on a dedicated connection.
var streamingCommands = []string{"MONITOR", "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"}

// unsupportedCommands do not have exactly one reply, or switch the connection to another protocol.
var unsupportedCommands = []string{"UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "SYNC", "PSYNC", "REPLCONF",
	"REPLREAD START", "CLIENT REPLY", "RAFT RELAY"}

// statefulCommands change the state of a connection, which therefore cannot return to the pool.
var statefulCommands = []string{"AUTH", "HELLO", "RESET", "QUIT", "SELECT", "MULTI", "EXEC", "DISCARD", "WATCH",
	"ASKING", "READONLY", "READWRITE", "CLIENT TRACKING", "CLIENT CACHING", "CLIENT SETNAME", "CLIENT SETINFO",
	"CLIENT NO-EVICT", "CLIENT NO-TOUCH", "CLIENT IMPORT-SOURCE", "CLIENT CAPA", "SCRIPT DEBUG", "RAFT RESTORING"}

// transactionEnders lists the commands that end a transaction. checkPermissions tests commands by queuing them in a
// transaction that it never executes, so it must not send these. The commands sent after them would really run, and
// EXEC would also run the commands already queued.
var transactionEnders = []string{"EXEC", "DISCARD", "RESET", "QUIT"}

// isOneOf reports whether list contains the command's name, alone or with its subcommand.
func (c command) isOneOf(list []string) bool {
	name := strings.ToUpper(c[0])
	if slices.Contains(list, name) {
		return true
	}
	return len(c) > 1 && slices.Contains(list, name+" "+strings.ToUpper(c[1]))
}

// mayForgeRedirect reports whether the command's reply may come from a script, a function or a module. Such a reply can
// imitate a cluster redirection to any host. Following it would send the user's password to that host, so the caller
// must check the host first.
func (c command) mayForgeRedirect() bool {
	row := cmdtable.Lookup([]byte(c[0]))
	return row == nil || row.Flags&cmdtable.ScriptRunner != 0
}

// checkSingleReply rejects commands that do not have exactly one reply.
func checkSingleReply(commands []command) error {
	for _, c := range commands {
		if len(c) == 0 || c.isOneOf(streamingCommands) || c.isOneOf(unsupportedCommands) {
			return fmt.Errorf("%q is not supported here, because it has no single reply", c)
		}
	}
	return nil
}

func changesConnState(commands []command) bool {
	return slices.ContainsFunc(commands, func(c command) bool { return c.isOneOf(statefulCommands) })
}

// safeCommands have no side effects but lack the read-only flag in the command table. Like read-only commands, they can
// be executed to test a user's permissions.
var safeCommands = []string{"INFO", "SELECT", "CONFIG GET", "CLIENT LIST", "SLOWLOG GET", "COMMANDLOG GET", "ACL LIST",
	"LATENCY LATEST", "LATENCY HISTORY", "LATENCY HISTOGRAM", "JSON.GET", "VINFO", "VRANGE", "VSIM", "VGETATTR",
	"VRANDMEMBER", "VEMB", "RAFT STATUS"}

func (c command) isSafe() bool {
	row := lookup(c)
	return (row != nil && row.Flags&cmdtable.ReadOnly != 0) || c.isOneOf(safeCommands)
}

// nonWriteCommands lists further commands that change neither the data nor the server. Any command that is not in this
// list and fails isSafe counts as a write, including unknown module commands.
var nonWriteCommands = []string{
	"PING", "ECHO", "TIME", "ROLE", "COMMAND", "WAIT", "LOLWUT", "HOTKEYS", "PUBSUB", "MONITOR",
	"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "AUTH", "HELLO", "RESET",
	"QUIT", "MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "ASKING", "READONLY", "READWRITE", "HELP", "ACL WHOAMI",
	"ACL CAT", "ACL USERS", "ACL GETUSER", "ACL LOG", "ACL DRYRUN", "CLIENT ID", "CLIENT INFO", "CLIENT GETNAME",
	"CLIENT SETNAME", "CLIENT SETINFO", "CLIENT TRACKINGINFO", "CLUSTER NODES", "CLUSTER INFO", "CLUSTER SHARDS",
	"CLUSTER SLOTS", "CLUSTER KEYSLOT", "CLUSTER MYID", "CLUSTER COUNTKEYSINSLOT", "CLUSTER GETKEYSINSLOT",
	"COMMANDLOG LEN", "SLOWLOG LEN", "FUNCTION LIST", "FUNCTION DUMP", "FUNCTION STATS", "LASTSAVE", "LATENCY DOCTOR",
	"LATENCY GRAPH", "MEMORY STATS", "MEMORY DOCTOR", "SCRIPT EXISTS", "SENTINEL MASTER", "SENTINEL MASTERS",
	"SENTINEL SENTINELS", "SENTINEL REPLICAS", "SENTINEL CKQUORUM", "SENTINEL GET-MASTER-ADDR-BY-NAME",
	"CLUSTER GETSLOTMIGRATIONS", "RAFT HELP", "RAFT LABELS"}

// isWrite reports whether the command may change data or server state that other clients can observe.
func (c command) isWrite() bool {
	return !c.isSafe() && !c.isOneOf(nonWriteCommands) && !c.isMigrationStatus()
}

// isMigrationStatus reports whether c is CLUSTER MIGRATION STATUS, the only read-only form of that subcommand.
func (c command) isMigrationStatus() bool {
	return len(c) > 2 && c.isOneOf([]string{"CLUSTER MIGRATION"}) && strings.EqualFold(c[2], "STATUS")
}

// lookup returns the command table entry for the command or subcommand at the start of args, or nil.
func lookup(args []string) *cmdtable.Row {
	if len(args) == 0 {
		return nil
	}
	row := cmdtable.Lookup([]byte(args[0]))
	if row != nil && row.Sub != nil && len(args) > 1 {
		row = row.LookupSub([]byte(args[1]))
	}
	return row
}

// checkPermissions reports for each named command whether host supports it and the user may run it. If key is not nil,
// the permission must cover that key.
//
// Most users may not query their own ACL. However, the server checks a command's permissions when it queues the command
// in a transaction. checkPermissions therefore queues the commands after MULTI and then discards the transaction. If
// the user may not run MULTI, it executes the side-effect-free commands instead, and reports all others as denied.
func (v *session) checkPermissions(ctx context.Context, host string, names []string, key *string) (
	permitted []bool, err error) {
	host, _ = v.route(ctx, host) // any node of a Raft group can check permissions
	c, release, err := v.acquire(ctx, host, v.server.DB)
	if err != nil {
		return nil, err
	}
	defer release()
	isClean := false // true if the connection's state is unchanged, so that it can return to the pool
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer func() {
		if stop() && isClean {
			v.putIdle(host, c)
		} else {
			c.Close()
		}
	}()
	_, err = c.Do("MULTI")
	var replyErr remote.ReplyError
	inMulti := err == nil
	if err != nil && !errors.As(err, &replyErr) {
		return nil, err
	}
	isProbed := func(name string) bool { return inMulti || probe(name, key).isSafe() }
	for _, name := range names {
		if isProbed(name) {
			c.Send(probe(name, key)...)
		}
	}
	permitted = make([]bool, len(names))
	for i, name := range names {
		if !isProbed(name) {
			continue
		}
		r, err := c.Reply()
		if err != nil {
			return nil, err
		}
		v.endIfDeposed(r)
		isFollower := v.group != nil && strings.HasPrefix(r.Str, "READONLY ") // the leader would accept the command
		denied := r.IsError() && isDenial(r.Str, key != nil) && !isFollower
		blocked := v.readOnly.Load() && probe(name, key).isWrite()
		permitted[i] = !denied && !blocked
	}
	if inMulti { // without MULTI, the commands really ran and may have included SELECT, so the connection is not reused
		_, err = c.Do("DISCARD")
		isClean = err == nil
	}
	if errors.As(err, &replyErr) {
		err = nil
	}
	if err == nil && v.group != nil && !v.readOnly.Load() {
		err = probeRaftChanges(c, names, permitted)
		isClean = isClean && err == nil
	}
	return permitted, err
}

// probe returns a command that tests whether the user may run the named command. If key is not nil, the command uses
// that key.
func probe(name string, key *string) command {
	c := command(withPlaceholders(name))
	if row := lookup(c); key != nil && row != nil {
		for _, spec := range row.Keys {
			if spec.Index > 0 && spec.Index < len(c) {
				c[spec.Index] = *key
			}
		}
	}
	if c.isOneOf(transactionEnders) {
		c = command{"PING"} // every user may end a transaction, so queue PING instead
	}
	return c
}

// isDenial reports whether an error reply means that the command cannot be used at all: the command is unknown, the ACL
// forbids it, or the server is a read-only replica. Errors caused by placeholder arguments do not count. An ACL error
// about a key counts only if checkKey is true, which means that the command was sent with a real key.
func isDenial(text string, checkKey bool) bool {
	return strings.HasPrefix(text, "ERR unknown ") || strings.HasPrefix(text, "READONLY ") ||
		(strings.HasPrefix(text, "NOPERM ") && (checkKey || !strings.Contains(text, " key")) &&
			!strings.Contains(text, " channel"))
}

// withPlaceholders returns the named command, padded with placeholder arguments to its minimum arity.
func withPlaceholders(name string) []string {
	args := strings.Fields(name)
	if len(args) == 0 {
		return []string{""}
	}
	needed := arities[name]
	if row := lookup(args); row != nil {
		needed = max(row.Arity, -row.Arity)
	}
	for len(args) < needed {
		args = append(args, "1")
	}
	return args
}

// arities holds the arity of module commands that are missing from the command table. Servers check the number of
// arguments before the ACL, so a command with too few arguments would reveal nothing about permissions.
var arities = map[string]int{
	"JSON.GET": 2, "JSON.SET": 4, "JSON.DEL": 2,
	"VINFO": 2, "VADD": 5, "VREM": 3, "VSETATTR": 4, "VRANGE": 4, "VSIM": 4, "VEMB": 3, "VRANDMEMBER": 2,
}
