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

// streaming are the commands after which messages come without end. They have connections of their own.
var streaming = []string{"MONITOR", "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"}

// refused are commands whose replies cannot be told from others, or that turn the connection into another thing.
var refused = []string{"UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "SYNC", "PSYNC", "REPLCONF", "CLIENT REPLY"}

// lasting are commands that change the connection for those that come later on it.
var lasting = []string{"AUTH", "HELLO", "RESET", "QUIT", "SELECT", "MULTI", "EXEC", "DISCARD", "WATCH", "ASKING",
	"READONLY", "READWRITE", "CLIENT TRACKING", "CLIENT CACHING", "CLIENT SETNAME", "CLIENT SETINFO", "CLIENT NO-EVICT",
	"CLIENT NO-TOUCH", "CLIENT IMPORT-SOURCE", "CLIENT CAPA", "SCRIPT DEBUG"}

// ending are the commands that end a transaction: those behind them would run, and with EXEC also those before.
var ending = []string{"EXEC", "DISCARD", "RESET", "QUIT"}

// is says whether a command, or the subcommand, is in a list.
func (c command) is(list []string) bool {
	name := strings.ToUpper(c[0])
	if slices.Contains(list, name) {
		return true
	}
	return len(c) > 1 && slices.Contains(list, name+" "+strings.ToUpper(c[1]))
}

// mayForge says whether the reply may come from a script, a function or a module. It may look like a redirection, and
// the visitor's password must not go to whatever host that names.
func (c command) mayForge() bool {
	row := cmdtable.Lookup([]byte(c[0]))
	return row == nil || row.Flags&cmdtable.ScriptRunner != 0
}

// parseCommands reads commands that have one reply each.
func parseCommands(all [][]any) (commands []command, err error) {
	for _, args := range all {
		c, err := parseCommand(args)
		if err == nil && (c.is(streaming) || c.is(refused)) {
			err = fmt.Errorf("%q has no single reply", c)
		}
		if err != nil {
			return nil, err
		}
		commands = append(commands, c)
	}
	return commands, nil
}

func leavesTraces(commands []command) bool {
	return slices.ContainsFunc(commands, func(c command) bool { return c.is(lasting) })
}

// harmless are the commands that change nothing besides those that only read keys: they may be run to find out whether
// the visitor may run them.
var harmless = []string{"INFO", "SELECT", "CONFIG GET", "CLIENT LIST", "SLOWLOG GET", "COMMANDLOG GET", "ACL LIST",
	"LATENCY LATEST", "LATENCY HISTORY", "LATENCY HISTOGRAM", "JSON.GET", "VINFO", "VRANGE", "VSIM", "VGETATTR",
	"VRANDMEMBER", "VEMB"}

func (c command) isHarmless() bool {
	row := lookup(c)
	return row != nil && row.Flags&cmdtable.ReadOnly != 0 || c.is(harmless)
}

// quiet are further commands that change neither data nor the server. What stands neither here nor in harmless, such as
// those of modules, counts as a change.
var quiet = []string{"PING", "ECHO", "TIME", "ROLE", "COMMAND", "WAIT", "LOLWUT", "HOTKEYS", "PUBSUB", "MONITOR",
	"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "AUTH", "HELLO", "RESET",
	"QUIT", "MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "ASKING", "READONLY", "READWRITE", "HELP", "ACL WHOAMI",
	"ACL CAT", "ACL USERS", "ACL GETUSER", "ACL LOG", "ACL DRYRUN", "CLIENT ID", "CLIENT INFO", "CLIENT GETNAME",
	"CLIENT SETNAME", "CLIENT SETINFO", "CLIENT TRACKINGINFO", "CLUSTER NODES", "CLUSTER INFO", "CLUSTER SHARDS",
	"CLUSTER SLOTS", "CLUSTER KEYSLOT", "CLUSTER MYID", "CLUSTER COUNTKEYSINSLOT", "CLUSTER GETKEYSINSLOT",
	"COMMANDLOG LEN", "SLOWLOG LEN", "FUNCTION LIST", "FUNCTION DUMP", "FUNCTION STATS", "LASTSAVE", "LATENCY DOCTOR",
	"LATENCY GRAPH", "MEMORY STATS", "MEMORY DOCTOR", "SCRIPT EXISTS", "SENTINEL MASTER", "SENTINEL MASTERS",
	"SENTINEL SENTINELS", "SENTINEL REPLICAS", "SENTINEL CKQUORUM", "SENTINEL GET-MASTER-ADDR-BY-NAME",
	"CLUSTER GETSLOTMIGRATIONS"}

// changes says whether a command may change something that others see.
func (c command) changes() bool { return !c.isHarmless() && !c.is(quiet) && !c.isMigrationStatus() }

// isMigrationStatus reports whether c is the only form of CLUSTER MIGRATION that changes nothing.
func (c command) isMigrationStatus() bool {
	return len(c) > 2 && c.is([]string{"CLUSTER MIGRATION"}) && strings.EqualFold(c[2], "STATUS")
}

// lookup returns the row of a command, with its arguments or without, or of its subcommand, nil if ours has none.
func lookup(name []string) *cmdtable.Row {
	if len(name) == 0 {
		return nil
	}
	row := cmdtable.Lookup([]byte(name[0]))
	if row != nil && row.Sub != nil && len(name) > 1 {
		row = row.LookupSub([]byte(name[1]))
	}
	return row
}

// may says of each command whether a host has it and the visitor may run it there, on a key or, if key is nil, on some
// key at least. Few may ask ACL about themselves, but the server checks each command when it is queued in a
// transaction, which is then discarded. Of visitors who may not use MULTI only harmless commands are known, and what is
// not known counts as refused.
func (v *session) may(ctx context.Context, host string, names []string, key *string) (may []bool, err error) {
	c, free, err := v.take(ctx, host, 0)
	if err != nil {
		return nil, err
	}
	defer free()
	isClean := false // no transaction is left on the connection
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer func() {
		if stop() && isClean {
			v.give(host, c)
		} else {
			c.Close()
		}
	}()
	_, err = c.Do("MULTI")
	var refused remote.ReplyError
	queues := err == nil
	if err != nil && !errors.As(err, &refused) {
		return nil, err
	}
	asked := func(name string) bool { return queues || question(name, key).isHarmless() }
	for _, name := range names {
		if asked(name) {
			c.Send(question(name, key)...)
		}
	}
	may = make([]bool, len(names))
	for i, name := range names {
		if !asked(name) {
			continue
		}
		r, err := c.Reply()
		if err != nil {
			return nil, err
		}
		may[i] = !(r.IsError() && refuses(r.Str, key != nil)) && !(v.readOnly.Load() && question(name, key).changes())
	}
	if queues { // else SELECT was run, and the connection is of no more use
		_, err = c.Do("DISCARD")
		isClean = err == nil
	}
	if errors.As(err, &refused) {
		err = nil
	}
	return may, err
}

// question is what finds out whether a command may be run, on a key unless that is nil.
func question(name string, key *string) command {
	c := command(example(name))
	if row := lookup(c); key != nil && row != nil {
		for _, spec := range row.Keys {
			if spec.Index > 0 && spec.Index < len(c) {
				c[spec.Index] = *key
			}
		}
	}
	if c.is(ending) {
		c = command{"PING"} // in its place: every user may end a transaction
	}
	return c
}

// refuses says whether an error is about the command, and not about its arguments, of which the key counts if the
// visitor has asked about one. A replica takes no writes.
func refuses(text string, ofKey bool) bool {
	return strings.HasPrefix(text, "ERR unknown ") || strings.HasPrefix(text, "READONLY ") ||
		strings.HasPrefix(text, "NOPERM ") && (ofKey || !strings.Contains(text, " key")) &&
			!strings.Contains(text, " channel")
}

// example is a command with as many arguments as it needs at least.
func example(name string) []string {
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

// arities are the arities of commands that the page offers where a server has them, and that ours lacks. Servers look
// at the number of arguments before they refuse a user.
var arities = map[string]int{
	"JSON.GET": 2, "JSON.SET": 4, "JSON.DEL": 2,
	"VINFO": 2, "VADD": 5, "VREM": 3, "VSETATTR": 4, "VRANGE": 4, "VSIM": 4, "VEMB": 3, "VRANDMEMBER": 2,
}
