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
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/groupstate"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/engine"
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
		if refusal := g.refuseFiles(s); refusal != "" {
			c.Error(refusal)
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

const errBehind = "MASTERDOWN This node has not caught up with its Raft group. See RAFT STATUS."

// refuseFiles returns the error for a client that may not use this node's files now, or "".
func (g *Group) refuseFiles(s *engine.Session) string {
	switch {
	case !isAdministrator(s.User):
		return "NOPERM This command also needs the permission for ACL SETUSER"
	case s.Via() == engine.ProxyPort:
		return "ERR a proxy port may lead to another node's files; use the node's own port"
	case g.IsBehind(): // the group may even have revoked the client's password
		return errBehind
	}
	return ""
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
	state := g.Status()
	if state.Role == raftgroup.Leader {
		return g.execute(r)
	}
	if state.Leader == "" {
		return nil, errors.New("this node knows no leader")
	}
	result, err := g.sendRequest(state.Leader, r)
	if err != nil {
		return nil, fmt.Errorf("the leader has not answered, but may still make the change; see RAFT DIFF: %w", err)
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

// awaitPassword keeps anonymous clients on other hosts out, if this node's files require a password.
func (g *Group) awaitPassword() {
	files, err := g.Shared.ReadFiles(nil)
	g.engine.Conditions.Set(engine.AwaitsPassword, err == nil && files.RequirePassword())
}

// endPasswordWait ends awaitPassword once the files and the group agree, so that a command can remove the password.
func (g *Group) endPasswordWait(files *groupstate.Files) {
	_ = g.engine.WithGate(func(*keyspace.Worker) { // fails only if the server is stopping
		if !files.RequirePassword() || !g.engine.Users.Default().NoPassword() {
			g.engine.Conditions.Set(engine.AwaitsPassword, false)
		}
	})
}

// watchFiles compares the node's files with the group. It logs the differences at the start and after each edit.
func (g *Group) watchFiles() {
	const interval = 5 * time.Second
	last := new(groupstate.Files) // nil while the files cannot be read
	for g.sleep(g.timeout / 2) {
		if g.IsBehind() {
			continue
		}
		files, err := g.Shared.ReadFiles(last)
		changes := []string{"they cannot be read"} // the error may quote a password
		if err == nil {
			changes, _ = g.preview(groupstate.Request{Files: files}) // fails only if the server is stopping
			g.endPasswordWait(files)
			g.lastFiles.Store(files)
			if !g.engine.Lifecycle.Exiting.Load() { // the shutdown has the last word
				g.recordUnapplied(changes)
			}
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
	return "This node's files differ from the group's users or settings; see RAFT DIFF. If they are out of date, run " +
		"CONFIG REWRITE or ACL SAVE. If you have edited them, run RAFT APPLY with the items that you mean"
}

// watchRescueFile serves a locked-out operator, who asks with a file for a new user.
func (g *Group) watchRescueFile() {
	w := g.space.NewWorker()
	hasFailed := false
	for g.beat.Wait(g.ctx, time.Second) {
		password, err := g.dir.TakeRescuePassword()
		if err != nil && !hasFailed {
			g.log.Warningf("Can't use the rescue file: %v", err)
		}
		hasFailed = err != nil
		if password == "" {
			continue
		}
		if err := g.rescue(w, password); err != nil {
			g.log.Warningf("Giving up on the rescue file: %v", err)
		} else {
			g.log.Warningf("The user '%s' now has all permissions. Delete it when you are done.", groupstate.RescueUser)
		}
	}
}

// rescue tries for a minute to create groupstate.RescueUser. Any later, the operator may no longer expect it. Meanwhile
// the user exists on this node, to allow RAFT RECOVER. Without a join token, its password also opens the bus, because a
// node that has missed both a new password and new members can reach no leader.
func (g *Group) rescue(w *keyspace.Worker, password string) error {
	g.log.Warningf("Found a rescue file. Asking the leader to create the user '%s'.", groupstate.RescueUser)
	g.rescuePassword.Store(&password)
	defer g.rescuePassword.Store(nil)
	defer w.Exclusively(func() { g.Shared.SetLocalRescue("") })
	err := errors.New("this node has not caught up with a leader")
	for deadline := now() + time.Minute; err != nil && g.sleep(time.Second/2) && now() < deadline; {
		if g.IsBehind() {
			w.Exclusively(func() { g.Shared.SetLocalRescue(password) })
		} else {
			_, err = g.submit(g.Shared.RescueRequest(password))
		}
	}
	return err
}
