package ft

import (
	"fmt"
	"slices"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/engine"
)

// All masters of a cluster have the same indexes, aliases and dictionaries, and their replicas follow them. The node
// that a client asks for a change coordinates it:
//
//  1. It reconciles the catalogs of all masters, which costs one round trip if they agree (reconcile.go).
//  2. The owner of slot 0 runs the command and chooses its version. So of two changes that contradict each other the
//     second one fails.
//  3. The other masters run the same command with the same version, if their catalog is what that owner's was.
//     Otherwise, as when changes overlap, they get the result by another reconciliation.

// defineEverywhere is engine.Parts.DefineEverywhere.
func (s *Search) defineEverywhere(session *engine.Session, c *command.Ctx) {
	if !mayWait(c) {
		return
	}
	allowed, creates := s.mayDefine(c), c.Row.Defines == cmdtable.DefinesNewIndex
	switch {
	case !allowed && !creates && s.target(c) == nil:
		s.Handlers[c.Row.ID](c) // it changes nothing, and replies as usual that there is no such index
		return
	case !allowed:
		c.Error(errNoPermission)
		return
	case c.DB.Index != 0 && creates:
		c.Error(errOtherDatabase)
		return
	}
	argv, to := keep(c.Row.FullName(), c.Args), resp.Writer{Proto: c.Proto}
	// The ACL is checked again later, when c has been reused.
	asker := &command.Ctx{Row: c.Row, Args: keep(c.Row.FullName(), c.Args), User: c.User, DB: c.DB}
	if createsIndex(c.Row) && len(argv) >= 5 { // all nodes use the settings of this one
		argv = s.withSettings(argv)
	}
	o := change{argv: argv, asker: asker}
	session.ReplyLater(c, func() []byte {
		s.writeOrder(&to, o)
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

// writeOrder runs a command on all masters, and replies.
func (s *Search) writeOrder(to *resp.Writer, o change) {
	defer s.survive(to, 0, "")
	switch reply, err := s.broadcastSettled(o); {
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

// mayWait says whether a client can wait for other nodes. If not, that is the reply.
func mayWait(c *command.Ctx) bool {
	if c.MayBlock() && !c.InScript {
		return true
	}
	c.Error("Cannot perform `" + string(c.Args[0]) + "`: Cannot block")
	return false
}

// change is a command for all masters.
type change struct {
	argv      [][]byte
	purge     bool     // it drops the index that argv[1] names, with its documents
	condition [][]byte // the IF and IFKEYS clauses of _FT.APPLY, or nil

	asker *command.Ctx // the client's command, from which authorize sets purge and condition; or nil
}

// changeTries is how often a change is tried while the masters know its index differently than this node does.
const changeTries = 20

// broadcastSettled is broadcast, repeated if the definitions by which the change was authorized were out of date.
func (s *Search) broadcastSettled(o change) (resp.Value, error) {
	for try := 1; ; try++ {
		reply, err := s.broadcast(o)
		if err != nil || !reply.IsError() || reply.Str != errOtherDefinition || try == changeTries {
			return reply, err
		}
		time.Sleep(time.Duration(try) * 10 * time.Millisecond) // a replica has to hear from its master
	}
}

// broadcast runs a command on all masters. It returns the reply from the owner of slot 0.
func (s *Search) broadcast(o change) (resp.Value, error) {
	s.ordering.Lock() // overlapping changes would each need a full reconciliation
	defer s.ordering.Unlock()
	all, err := s.masters()
	if err != nil {
		return resp.Value{}, err
	}
	first := slices.IndexFunc(all, func(m master) bool { return m.leads })
	all[0], all[first] = all[first], all[0]
	clock, err := s.reconcile(all)
	if err != nil {
		return resp.Value{}, err
	}
	if o.asker != nil {
		s.inside(func() { err = s.authorize(&o) })
		if err != nil {
			return resp.Value{}, err
		}
	}
	request := append(line(applyCommand), o.condition...)
	// Documents go first, because a master that gets the drop by reconciliation keeps them. None is deleted unless all
	// masters are ready to.
	var steps []string
	if o.purge {
		steps = []string{"PREPARE", "PURGE"}
	}
	for _, step := range steps {
		replies, err := s.askAll(all, slices.Concat(request, line(step), o.argv[1:2]), step == "PURGE")
		if err != nil {
			return resp.Value{}, err
		}
		if i := slices.IndexFunc(replies, resp.Value.IsError); i >= 0 {
			return replies[i], nil
		}
	}
	done, err := s.ask(&all[0], slices.Concat(request, line("CHANGE", formatVersion(clock)), o.argv), true)
	if err != nil || len(done.Elems) != changeFields {
		return done, err
	}
	if err := s.repeat(all, done.Elems, o.argv); err != nil {
		return resp.Value{}, fmt.Errorf("%w. The other nodes have run the command, and that one will follow", err)
	}
	return done.Elems[changeReply], nil
}

// repeat has the masters after the first one make the change that it has replied.
func (s *Search) repeat(all []master, done []resp.Value, argv [][]byte) error {
	before, after := done[changeBefore].Int, done[changeAfter].Int
	if before == after {
		return nil
	}
	version := formatVersion(catalog.Version(done[changeVersion].Int))
	request := append(line(applyCommand, "REPEAT", version, formatChecksum(uint64(before))), argv...)
	replies, err := s.askAll(all[1:], request, true)
	differs := func(r resp.Value) bool { return len(r.Elems) != changeFields || r.Elems[changeAfter].Int != after }
	if err == nil && slices.ContainsFunc(replies, differs) {
		_, err = s.reconcile(all)
	}
	return err
}
