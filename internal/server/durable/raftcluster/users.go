package raftcluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/durable/groupstate"
	"vermilion/internal/server/engine"
)

// clusterWide wraps a command that may change the group's users, settings or scripts. Cluster clients send it to any
// node or to all, so a follower passes it to its leader. The reply to a change of the users waits for the other shards.
func (s *Shard) clusterWide(run engine.Handler) engine.Handler {
	return func(session *engine.Session, c *command.Ctx) {
		t, shared := s.tenure.Load(), s.group.Shared
		if t == nil && s.mayForward(session, c) {
			request, leader := resp.AppendCommand(nil, wordsOf(c)...), s.currentLayout().Self.MasterID
			session.Loop.DeferReplyFunc(c, func() []byte { return s.forward(leader, request) })
			return
		}
		items := userItemsOf(c)
		if items != nil && s.IsRetired() {
			c.Error("ERR This group is no longer a part of the cluster, so it cannot change the users")
			return
		}
		before, start := shared.SeenUserChanges(), len(c.Buf)
		run(session, c)
		if after := shared.SeenUserChanges(); t != nil && !maps.Equal(before, after) {
			signal(t.changed)
			reply := slices.Clone(c.Buf[start:])
			c.Buf = c.Buf[:start]
			session.Loop.DeferReplyFunc(c, func() []byte { return t.confirmUsers(after, items, reply) })
		}
	}
}

// mayForward reports whether a follower passes a command to its leader. One that is behind may not know that the
// client's permissions have been revoked. The leader would also have other files, and other parameters of its own.
func (s *Shard) mayForward(session *engine.Session, c *command.Ctx) bool {
	name := c.Row.FullName()
	return s.state.Load().Table != nil && !s.group.IsBehind() && !session.Auth.Peer && c.MayBlock() && !c.InScript &&
		name != "acl|load" && (name != "config|set" || groupstate.SetsOnlyGroupParameters(c))
}

// wordsOf returns the arguments of a subcommand under its original name.
func wordsOf(c *command.Ctx) []string {
	words := strings.Split(c.Row.FullName(), "|")
	for _, arg := range c.Args[2:] {
		words = append(words, string(arg))
	}
	return words
}

// userItemsOf returns the users, roles and requirepass that a command names, as in a groupstate.Request. The result is
// nil only for a command that changes none.
func userItemsOf(c *command.Ctx) []string {
	switch words := wordsOf(c); c.Row.FullName() {
	case "acl|setuser":
		return []string{"user:" + words[2]}
	case "acl|setrole":
		return []string{"role:" + words[2]}
	case "acl|deluser", "acl|delrole", "acl|load":
		return []string{}
	case "config|set":
		if slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(word, "requirepass") }) {
			return []string{"requirepass", "user:default"}
		}
	}
	return nil
}

// confirmUsers waits until every shard that is not down has reported that it has the given changes of the users. It
// then returns the command's reply. It returns an error reply if a shard does not, or has another version of an item.
func (t *tenure) confirmUsers(changes groupstate.Vector, items []string, reply []byte) []byte {
	var lacking []string
	confirmed := await(t.ctx, t.operationTimeout(), func() bool {
		lacking = t.shardsLacking(changes)
		return lacking == nil
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	var failure resp.Writer
	if !confirmed {
		t.unconfirmed = changes
		failure.Error("ERR This shard has made the change, but " + describeLacking(lacking))
		return failure.Buf
	}
	for id, c := range t.contacts {
		if slices.ContainsFunc(items, func(item string) bool { return slices.Contains(c.conflicts, item) }) {
			failure.Error("ERR This shard has made the change, but " +
				describeConflicts(t.state.Load().Groups[id].Name, c.conflicts))
			return failure.Buf
		}
	}
	return reply
}

// shardsLacking returns the names of the shards that are not down, and have not reported the given changes.
func (t *tenure) shardsLacking(changes groupstate.Vector) (names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, g := range t.state.Load().Groups {
		if c := t.contacts[id]; !g.Down && (c == nil || c.latest == nil || !c.latest.Users.Seen.Covers(changes)) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return names
}

func describeLacking(shards []string) string {
	return "a change of the users has not reached " + formatList(shards) + ", which is busy or cut off"
}

func describeConflicts(shard string, items []string) string {
	return fmt.Sprintf("the shard '%s' and this one have changed %s at the same time, and each keeps its version; "+
		"change it again on the shard whose version is right", formatList([]string{shard}), formatList(items))
}
