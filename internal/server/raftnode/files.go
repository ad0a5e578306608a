package raftnode

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/raftgroup"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/groupstate"
	"vermilion/internal/server/raftbus"
)

// This file has the only ways in which a node's files reach a running group: RAFT APPLY, and the rescue file.

// withFiles returns the handler of RAFT DIFF or RAFT APPLY, which passes this node's files to do.
func (g *Group) withFiles(do func(groupstate.Request) (changes []string, err error)) engine.Handler {
	run := func(items []string) ([]string, error) {
		files, err := g.Shared.ReadFiles(nil)
		if err != nil {
			return nil, fmt.Errorf("reading this node's files: %w", err)
		}
		return do(groupstate.Request{Files: files, Items: items})
	}
	return func(s *engine.Session, c *command.Ctx) {
		if (stateHost{g}).IsBehind() { // the group may even have revoked the client's password
			c.Error("MASTERDOWN This node has not caught up with its Raft group. See RAFT STATUS.")
			return
		}
		var items []string
		for _, arg := range c.Args[2:] {
			items = append(items, string(arg))
		}
		s.ReplyLater(c, func() []byte {
			var reply resp.Writer
			changes, err := run(items)
			if err != nil {
				reply.Error("ERR " + raftbus.Printable(err.Error()))
				return reply.Buf
			}
			reply.Array(len(changes))
			for _, change := range changes {
				reply.BulkString(change)
			}
			return reply.Buf
		})
	}
}

func (g *Group) preview(r groupstate.Request) (changes []string, err error) {
	stopped := g.engine.WithGate(func(*keyspace.Worker) { changes, err = g.Shared.Preview(r) })
	return changes, errors.Join(stopped, err)
}

// maxRequestSize is the limit for a request and for its result, in bytes. It is enough for over 100,000 users.
const maxRequestSize = 64 << 20

// applyResult is the leader's answer to a request.
type applyResult struct {
	Changes []string
	Offset  int64 // a replication offset that includes them
	Error   string
}

// submit has the leader execute a request, and gives this node time to apply the result.
func (g *Group) submit(r groupstate.Request) (changes []string, err error) {
	state := g.state.Load()
	if state.Role == raftgroup.Leader {
		return g.execute(r)
	}
	if state.Leader == "" {
		return nil, errors.New("this node knows no leader")
	}
	result, err := g.sendRequest(state.Leader, r)
	if err != nil {
		return nil, fmt.Errorf("asking the leader, %s: %w; see RAFT DIFF", clientAddress(state.Leader), err)
	}
	if result.Error != "" {
		return nil, errors.New(result.Error)
	}
	g.await(g.operationTimeout(), func() bool { return g.changes.Offsets().Stream >= result.Offset })
	return result.Changes, nil
}

func (g *Group) sendRequest(leader string, r groupstate.Request) (result applyResult, err error) {
	conn, err := g.bus.Dial(g.ctx, g.leaderAt(leader), applyService, nil)
	if err != nil {
		return result, err
	}
	defer conn.Close()
	if err := conn.WriteFrame(r.Encode()); err != nil {
		return result, err
	}
	frame, err := conn.ReadFrame(maxRequestSize)
	if err == nil {
		err = json.Unmarshal(frame, &result)
	}
	return result, err
}

// receiveRequest is the leader's side of sendRequest.
func (g *Group) receiveRequest(conn *raftbus.Conn) error {
	if err := conn.Accept(); err != nil {
		return err
	}
	var result applyResult
	var r groupstate.Request
	frame, err := conn.ReadFrame(maxRequestSize)
	if err == nil {
		r, err = groupstate.DecodeRequest(frame)
	}
	if err == nil {
		result.Changes, err = g.execute(r)
	}
	if err != nil {
		result.Error = err.Error()
	}
	result.Offset = g.changes.Offsets().Stream
	return conn.WriteJSON(result)
}

func (g *Group) execute(r groupstate.Request) (changes []string, err error) {
	changes, err = g.Shared.Execute(g.ctx, r)
	if err == nil && len(changes) != 0 {
		g.log.Noticef("Applied to the Raft group on an operator's request: %.1000s", strings.Join(changes, "; "))
	}
	return changes, err
}

// watchFiles compares the node's files with the group. It logs the differences at the start and after each edit.
func (g *Group) watchFiles() {
	const interval = 5 * time.Second
	var last *groupstate.Files
	for g.sleep(g.timeout / 2) {
		if (stateHost{g}).IsBehind() {
			continue
		}
		files, err := g.Shared.ReadFiles(last)
		changes := []string{"they cannot be read"} // the error may quote a password
		if err == nil {
			changes, _ = g.preview(groupstate.Request{Files: files}) // fails only if the server is stopping
		}
		g.unapplied.Store(int64(len(changes)))
		if len(changes) != 0 && files != last {
			g.log.Warningf("%s (%.500s)", g.filesNotice(), strings.Join(changes, "; "))
		}
		last = files
		g.sleep(interval)
	}
}

// filesNotice returns the advice for a node whose files differ from the group, or "".
func (g *Group) filesNotice() string {
	if g.unapplied.Load() == 0 {
		return ""
	}
	return "The users or settings in this node's files are not in effect. RAFT DIFF shows how they differ from the " +
		"group's, and RAFT APPLY gives them to the group"
}

// watchRescueFile creates the user for which a locked-out operator asks with a file. Until that has succeeded, the
// password also opens the bus, because a node that has missed both a new password and new members can reach no leader.
func (g *Group) watchRescueFile() {
	for g.sleep(time.Second) {
		if password := g.dir.TakeRescuePassword(); password != "" {
			g.log.Warningf("Found a rescue file. Asking the leader to create the user '%s'.", groupstate.RescueUser)
			g.rescuePassword.Store(&password)
		}
		password := g.rescuePassword.Load()
		if password == nil || (stateHost{g}).IsBehind() {
			continue
		}
		if _, err := g.submit(g.Shared.RescueRequest(*password)); err != nil {
			g.log.Noticef("Can't create the user '%s' yet: %v", groupstate.RescueUser, err)
			continue
		}
		g.rescuePassword.Store(nil)
		g.log.Warningf("The user '%s' now has all permissions. Delete it when you are done.", groupstate.RescueUser)
	}
}
