package differential

import (
	"slices"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// renamedConfig uses rename-command in all its forms: a new name, another command's former name, a name with special
// characters, an empty name, and two renames in a row.
const renamedConfig = `
rename-command GET fetch
rename-command SET get
rename-command CONFIG cfg
rename-command XGROUP "X group|1"
rename-command XREAD "X read"
rename-command FLUSHALL ""
rename-command CLIENT ""
rename-command ZADD zadd2
rename-command zadd2 ZADD3
`

// renamedSteps are the commands for servers with renamed commands. COMMAND looks up commands by their new names but
// reports the old names. ACL accepts only the old names.
const renamedSteps = `
get k v
fetch k
set k v
config get port
cfg foo
cfg
cfg get
cfg get save
CFG get x y
fetch
flushall async
client list
client foo
"x group|1" foo
"x group|1" create k
"x read"
zadd3 z 1 a
zadd2 z 1 a
zadd z 1 a
COMMAND INFO get
COMMAND INFO fetch set flushall client client|list cfg|get config|get config zadd zadd2 zadd3
COMMAND INFO "x group|1"
COMMAND INFO "x group|1|create"
COMMAND GETKEYS get a b
COMMAND GETKEYS set a b
COMMAND GETKEYS fetch a
COMMAND GETKEYS flushall
COMMAND GETKEYS client list
COMMAND GETKEYS "x group|1" create a b c
COMMAND GETKEYS zadd3 a 1 b
COMMAND GETKEYSANDFLAGS get a b
COMMAND GETKEYSANDFLAGS fetch a
COMMAND GETKEYSANDFLAGS cfg get x
!unordered COMMAND LIST FILTERBY PATTERN get*
!unordered COMMAND LIST FILTERBY PATTERN cfg*
!unordered COMMAND LIST FILTERBY PATTERN client*
!unordered COMMAND LIST FILTERBY ACLCAT connection
!kind ACL CAT string
ACL SETUSER u +fetch
ACL SETUSER u +flushall
ACL SETUSER u +cfg|get
ACL SETUSER u +zadd3
ACL SETUSER u on nopass ~* +get +config|get
ACL DRYRUN u get k v
ACL DRYRUN u fetch k
ACL DRYRUN u set k v
ACL DRYRUN u cfg get a
ACL DRYRUN u cfg set a b
ACL DRYRUN u config get a
ACL DRYRUN u flushall
EVAL "return redis.call('fetch', KEYS[1])" 1 k
EVAL "return redis.call('get', KEYS[1], 'w')" 1 k
EVAL "return redis.pcall('set', KEYS[1], 'w')" 1 k
EVAL "return redis.pcall('flushall')" 0
EVAL "return {redis.acl_check_cmd('fetch', 'k')}" 0
MULTI
fetch k
set k
EXEC
MULTI
fetch k
EXEC
LATENCY HISTOGRAM set
LATENCY HISTOGRAM config
`

// TestRenamedCommands starts both servers with rename-command lines.
func TestRenamedCommands(t *testing.T) {
	var clients [sides]*oracle.Client
	for i, bin := range [sides]oracle.Binary{ours: oracle.Ours(t), real: defaultReference(t)} {
		clients[i] = oracle.Start(t, bin, oracle.Options{ConfigFile: renamedConfig}).Client(t)
	}
	script, err := ParseScript(renamedSteps)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range script.Steps {
		var replies [sides]oracle.Reply
		for i, c := range clients {
			if replies[i], err = c.Do(s.Argv...); err != nil {
				t.Fatal(err)
			}
		}
		same := s.Same(replies[ours], replies[real])
		if strings.HasPrefix(s.String(), "COMMAND INFO") { // ignore the order of subcommands, and the notes
			same = slices.Equal(described(replies[ours]), described(replies[real]))
		}
		if !same {
			t.Errorf("%s\n#   ours: %s\n#   real: %s", s, replies[ours], replies[real])
		}
	}
	var fields [sides][]string
	for i, c := range clients {
		fields[i] = names(c.Must(t, "INFO", "commandstats"))
		slices.Sort(fields[i])
	}
	if !slices.Equal(fields[ours], fields[real]) {
		t.Errorf("INFO commandstats\n#   ours: %s\n#   real: %s", fields[ours], fields[real])
	}
	for _, argv := range [][]string{{"COMMAND", "DOCS", "fetch"}, {"COMMAND", "DOCS", "get", "set", "flushall"}, {"cfg", "help"}} {
		var first [sides]string
		for i, c := range clients {
			first[i] = c.Must(t, argv...).Elems[0].String()
		}
		if first[ours] != first[real] {
			t.Errorf("%s begins with\n#   ours: %s\n#   real: %s", argv, first[ours], first[real])
		}
	}
}

// described returns the commands in a COMMAND INFO reply, with their subcommands sorted by name.
func described(r oracle.Reply) []string {
	var list []string
	for _, e := range r.Elems {
		if e.Null {
			list = append(list, "none")
			continue
		}
		var subcommands []string
		for _, sub := range e.Elems[len(e.Elems)-1].Elems {
			subcommands = append(subcommands, withoutProse(sub))
		}
		slices.Sort(subcommands)
		e.Elems = e.Elems[:len(e.Elems)-1]
		list = append(list, withoutProse(e)+strings.Join(subcommands, "\n"))
	}
	return list
}
