package coordinator

import (
	"fmt"
	"slices"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
	"vermilion/internal/server/scatter"
)

// All masters of a cluster have the same indexes, aliases and dictionaries, and their replicas follow them. The node
// that a client asks for a change coordinates it:
//
//  1. It reconciles the catalogs of all masters, which costs one round trip if they agree (reconcile.go).
//  2. The owner of slot 0 runs the command and chooses its version. So of two changes that contradict each other the
//     second one fails.
//  3. The other masters run the same command with the same version, if their catalog is what that owner's was.
//     Otherwise, as when changes overlap, they get the result by another reconciliation.

// Broadcast is engine.Parts.DefineEverywhere.
func (co *Coordinator) Broadcast(session *engine.Session, c *command.Ctx) {
	if !scatter.MayWait(c) {
		return
	}
	allowed, creates := co.mayChange(c), c.Row.Defines == cmdtable.DefinesNewIndex
	switch {
	case !allowed && !creates && co.target(c) == nil:
		co.Handler(c.Row)(c) // it changes nothing, and replies as usual that there is no such index
		return
	case !allowed:
		c.Error(registry.ErrNoPermission)
		return
	case c.DB.Index != 0 && creates:
		c.Error(registry.ErrOtherDatabase)
		return
	}
	argv, to := registry.CloneCommand(c.Row.FullName(), c.Args), resp.Writer{Proto: c.Proto}
	// The ACL is checked again later, when c has been reused.
	client := &command.Ctx{Row: c.Row, Args: registry.CloneCommand(c.Row.FullName(), c.Args), User: c.User, DB: c.DB}
	if createsIndex(c.Row) && len(argv) >= 5 { // all nodes use the settings of this one
		argv = co.indexes.WithSettings(argv)
	}
	ch := change{argv: argv, client: client}
	session.ReplyLater(c, func() []byte {
		co.broadcastAndReply(&to, ch)
		return to.Buf
	})
}

// createsIndex reports whether a command is FT.CREATE or its variant for replicas.
func createsIndex(row *cmdtable.Row) bool {
	return row.ID == createRow.ID || row.ID == createIfMissingRow.ID
}

var (
	createRow          = cmdtable.Lookup([]byte("ft.create"))
	createIfMissingRow = cmdtable.Lookup([]byte("ft._createifnx"))
)

// broadcastAndReply runs a command on all masters, and replies.
func (co *Coordinator) broadcastAndReply(to *resp.Writer, ch change) {
	defer co.indexes.RecoverReply(to, 0, "")
	switch reply, err := co.broadcastWithRetry(ch); {
	case err != nil:
		to.Error(err.Error())
	case reply.IsError():
		to.Error(reply.Str)
	case reply.Type == resp.TypeInt:
		to.Int(reply.Int)
	default:
		to.Status(reply.Str)
	}
}

// change is a command for all masters.
type change struct {
	argv      [][]byte
	purge     bool     // it drops the index that argv[1] names, with its documents
	condition [][]byte // the IF and IFKEYS clauses of _FT.APPLY, or nil

	client *command.Ctx // the client's command, from which authorize sets purge and condition; or nil
}

// maxChangeTries is how often a change is tried while the masters know its index differently than this node does.
const maxChangeTries = 20

// broadcastWithRetry is broadcast, repeated if the definitions by which the change was authorized were out of date.
func (co *Coordinator) broadcastWithRetry(ch change) (resp.Value, error) {
	for try := 1; ; try++ {
		reply, err := co.broadcast(ch)
		if err != nil || !reply.IsError() || reply.Str != ErrDefinitionMismatch || try == maxChangeTries {
			return reply, err
		}
		time.Sleep(time.Duration(try) * 10 * time.Millisecond) // a replica has to hear from its master
	}
}

// broadcast runs a command on all masters. It returns the reply from the owner of slot 0.
func (co *Coordinator) broadcast(ch change) (resp.Value, error) {
	co.broadcastMu.Lock() // overlapping changes would each need a full reconciliation
	defer co.broadcastMu.Unlock()
	all, err := co.peers.Masters()
	if err != nil {
		return resp.Value{}, err
	}
	first := slices.IndexFunc(all, func(m scatter.Node) bool { return m.OwnsSlotZero })
	all[0], all[first] = all[first], all[0]
	clock, err := co.reconcile(all)
	if err != nil {
		return resp.Value{}, err
	}
	if ch.client != nil {
		co.peers.WithGate(func() { err = co.authorize(&ch) })
		if err != nil {
			return resp.Value{}, err
		}
	}
	request := append(resp.Args(registry.ApplyCommand), ch.condition...)
	// Documents go first, because a master that gets the drop by reconciliation keeps them. None is deleted unless all
	// masters are ready to.
	var steps []string
	if ch.purge {
		steps = []string{"PREPARE", "PURGE"}
	}
	for _, step := range steps {
		replies, err := co.peers.SendAll(all, slices.Concat(request, resp.Args(step), ch.argv[1:2]), step == "PURGE")
		if err != nil {
			return resp.Value{}, err
		}
		if i := slices.IndexFunc(replies, resp.Value.IsError); i >= 0 {
			return replies[i], nil
		}
	}
	request = slices.Concat(request, resp.Args("CHANGE", registry.FormatVersion(clock)), ch.argv)
	result, err := co.peers.Send(&all[0], request, true)
	if err != nil || len(result.Elems) != changeFields {
		return result, err
	}
	if err := co.repeatOnOthers(all, result.Elems, ch.argv); err != nil {
		return resp.Value{}, fmt.Errorf("%w. The other nodes have run the command, and that one will follow", err)
	}
	return result.Elems[changeReply], nil
}

// repeatOnOthers has the masters after the first one make the change that it has replied.
func (co *Coordinator) repeatOnOthers(all []scatter.Node, result []resp.Value, argv [][]byte) error {
	before, after := result[changeBefore].Int, result[changeAfter].Int
	if before == after {
		return nil
	}
	version := registry.FormatVersion(catalog.Version(result[changeVersion].Int))
	request := append(resp.Args(registry.ApplyCommand, "REPEAT", version, formatChecksum(uint64(before))), argv...)
	replies, err := co.peers.SendAll(all[1:], request, true)
	differs := func(r resp.Value) bool { return len(r.Elems) != changeFields || r.Elems[changeAfter].Int != after }
	if err == nil && slices.ContainsFunc(replies, differs) {
		_, err = co.reconcile(all)
	}
	return err
}
