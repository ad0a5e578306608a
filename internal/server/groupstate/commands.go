package groupstate

import (
	"crypto/sha1"
	"fmt"
	"maps"
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
)

// MayChange reports whether a command may change the state. Any goroutine may call it.
func (st *State) MayChange(row *cmdtable.Row) bool { return st.commands[row] }

// wrapCommands intercepts the commands that change the state. All of them hold the gate exclusively.
func (st *State) wrapCommands() {
	for name, keysOf := range map[string]func(c *command.Ctx) []string{
		"acl|setuser": func(c *command.Ctx) []string { return keysFor(userKind, c.Args[2:3]) },
		"acl|deluser": func(c *command.Ctx) []string { return keysFor(userKind, c.Args[2:]) },
		"acl|setrole": func(c *command.Ctx) []string { return keysFor(roleKind, c.Args[2:3]) },
		"acl|delrole": func(c *command.Ctx) []string { return keysFor(roleKind, c.Args[2:]) },
		"acl|load":    st.allACLKeys,
		"config|set":  configKeys,
		"ft.config":   searchConfigKeys,
		"_ft.config":  searchConfigKeys,
		"script|load": func(c *command.Ctx) []string { return []string{scriptKey(c.Args[2])} },
	} {
		affects := func(c *command.Ctx) bool { return len(keysOf(c)) != 0 }
		st.wrap(name, affects, func(c *command.Ctx) {
			changes := st.changesOf(keysOf(c))
			st.retire(changes, true)
			st.log(c.W, c.DB.Index, changes)
		})
	}
	st.wrap("script|flush", func(*command.Ctx) bool { return true }, func(c *command.Ctx) {
		st.forgetScripts()
		st.engine.Changes.LogGroupRecord(c.W, c.DB.Index, flushRecord, nil)
	})
}

// wrap intercepts the calls of a command for which affects returns true. It calls log after they have succeeded.
func (st *State) wrap(name string, affects func(c *command.Ctx) bool, log func(c *command.Ctx)) {
	st.commands[st.engine.BuiltinCommands().LookupFullName([]byte(name))] = true
	st.engine.Wrap(name, func(run engine.Handler) engine.Handler {
		return func(s *engine.Session, c *command.Ctx) {
			switch {
			case !st.node.SharesState() || !affects(c):
				run(s, c)
			case st.leads():
				if len(st.items) == 0 {
					st.Establish(c.W)
				}
				errors := c.Errors
				run(s, c)
				if c.Errors == errors {
					log(c)
				}
			case name == "script|load" && (mayLoadLocally(s) || st.items[scriptKey(c.Args[2])] != ""):
				run(s, c)
			default:
				c.Error(st.node.RefuseChange(s))
			}
		}
	})
}

// mayLoadLocally reports whether a client may load a script on a follower alone. Client libraries answer NOSCRIPT with
// SCRIPT LOAD, also when they read from a follower, and cluster clients send it to all nodes at once.
func mayLoadLocally(s *engine.Session) bool { return s.AcceptsStaleReads() || s.SeesOneShard() }

func keysFor(kind string, names [][]byte) (keys []string) {
	for _, name := range names {
		keys = append(keys, kind+string(name))
	}
	return keys
}

// allACLKeys returns the keys of the users and roles of both the server and the state.
func (st *State) allACLKeys(*command.Ctx) []string {
	keys := slices.AppendSeq(st.aclKeys(), maps.Keys(st.items))
	return slices.DeleteFunc(keys, func(key string) bool { return !isACLKey(key) })
}

// configKeys returns the keys of the items that CONFIG SET changes.
func configKeys(c *command.Ctx) (keys []string) {
	for i := 2; i < len(c.Args); i += 2 {
		if p := config.Lookup(string(c.Args[i])); p != nil && p.Flags.Has(config.Group) {
			keys = append(keys, settingKind+p.Name)
		}
	}
	if slices.Contains(keys, passwordKey) {
		keys = append(keys, defaultUserKey)
	}
	return keys
}

// searchConfigKeys returns the keys of the items that FT.CONFIG may change.
func searchConfigKeys(c *command.Ctx) []string {
	if len(c.Args) < 2 || !c.Is(1, "set") {
		return nil
	}
	return settingKeys("search-")
}

func scriptKey(body []byte) string { return fmt.Sprintf("%s%x", scriptKind, sha1.Sum(body)) }
