package search

import (
	"errors"
	"fmt"
	"slices"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/resp"
	"vermilion/internal/server/engine"
)

// All masters of a cluster have the same indexes and dictionaries, and their replicas follow them. What the owner of
// slot 0 has counts, so each change is made there first: of two that contradict each other the second one fails. Then
// the other masters get the same command.
//
// One that has missed a change, or has joined later, is brought in line by agree. That is done after each change, when
// the masters are others than before, and when a node finds that another one knows an index otherwise. Any node can do
// it, as often as it likes: it only compares, and sends the commands that are missing.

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
	if createsIndex(c.Row) && len(argv) >= 5 { // all nodes use the settings of this one
		argv = s.withSettings(argv)
	}
	session.ReplyLater(c, func() []byte {
		s.writeOrder(&to, argv)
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
func (s *Search) writeOrder(to *resp.Writer, argv [][]byte) {
	defer s.survive(to, 0, "")
	switch reply, err := s.order(argv); {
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
	if c.MayBlock && !c.InScript {
		return true
	}
	c.Error("Cannot perform `" + string(c.Args[0]) + "`: Cannot block")
	return false
}

// order runs a command on all masters. The reply is that of the first one.
func (s *Search) order(argv [][]byte) (reply resp.Value, err error) {
	all, err := s.masters()
	if err != nil {
		return reply, err
	}
	first := slices.IndexFunc(all, func(m master) bool { return m.leads })
	all[0], all[first] = all[first], all[0]
	known, err := s.definitions(all[:1])
	if err == nil && known[0].mayLack() {
		err = s.agree()
	}
	if err != nil {
		return reply, err
	}
	if reply, err = s.ask(&all[0], argv, true); err != nil || reply.IsError() {
		return reply, err
	}
	if _, err = s.askAll(all[1:], argv, true); err == nil {
		err = s.agree()
	}
	if err != nil {
		err = fmt.Errorf("%w. The other nodes have run the command, and that one will follow", err)
	}
	return reply, err
}

// meetMasters has all masters agree when there are others than before, if this one has indexes and leads.
func (s *Search) meetMasters(w *keyspace.Worker) {
	if s.Parts.Cluster == nil {
		return
	}
	w.Enter()
	leads := s.Slots.Owner[0] == s.Slots.Self && len(s.indexes)+len(s.dictionaries) != 0
	w.Leave()
	if !leads {
		s.met = ""
		return
	}
	all, err := s.masters()
	met := ""
	for _, m := range all {
		met += m.id
	}
	if err != nil || met == s.met {
		return
	}
	s.met = met
	if len(all) > 1 {
		go func() {
			defer crash.Guard()
			if err := s.agree(); err != nil {
				s.Log.Warningf("Search: other nodes of the cluster may lack indexes: %v", err)
			}
		}()
	}
}

// definitions are the indexes and dictionaries of a master.
type definitions struct {
	all  []definition
	sure bool // an index was dropped there on purpose: there may be none

	filling  []string // the names of indexes that don't know all keys yet
	replaced []string // of those in whose place another one answers until they do
}

// definition is the commands that make an index or a dictionary.
type definition [][]string

func (d definition) isDictionary() bool { return d[0][0] == "FT.DICTADD" }

func (ds definitions) hasIndexes() bool {
	return slices.ContainsFunc(ds.all, func(d definition) bool { return !d.isDictionary() })
}

// mayLack says whether a master may have no indexes only because it has joined, or was emptied.
func (ds definitions) mayLack() bool { return !ds.sure && !ds.hasIndexes() }

// of is the definition of the same name, or nil.
func (ds definitions) of(d definition) definition {
	for _, other := range ds.all {
		if other[0][0] == d[0][0] && other[0][1] == d[0][1] {
			return other
		}
	}
	return nil
}

// has says whether an index was made by some commands there, and no others.
func (ds definitions) has(made [][][]byte) bool {
	d := definition{}
	for _, argv := range made {
		words := make([]string, len(argv))
		for i := range argv {
			words[i] = string(argv[i])
		}
		d = append(d, words)
	}
	there := ds.of(d)
	return there != nil && d.grewInto(there) && there.grewInto(d)
}

// listDefinitions is FT._LIST for another node.
func (s *Search) listDefinitions(c *command.Ctx) {
	all := s.dictionaries.commands()
	c.Array(3 + len(s.indexes) + len(all))
	c.Int(map[bool]int64{true: 1}[s.dropped])
	s.listNames(c, func(ix *index) bool {
		e := ix.newest()
		return e.scan != nil || e.stopped || e.failed()
	})
	s.listNames(c, func(ix *index) bool { return ix.before != nil })
	for _, ix := range s.indexes {
		writeCommands(c, ix.commands())
	}
	for _, argv := range all {
		writeCommands(c, [][][]byte{argv})
	}
}

// listNames replies the names of some indexes.
func (s *Search) listNames(c *command.Ctx, which func(ix *index) bool) {
	mark, n := c.Mark(), 0
	for _, ix := range s.indexes {
		if which(ix) {
			c.BulkString(ix.name)
			n++
		}
	}
	c.SetArray(mark, n)
}

func writeCommands(c *command.Ctx, all [][][]byte) {
	c.Array(len(all))
	for _, argv := range all {
		c.Array(len(argv))
		for _, arg := range argv {
			c.Bulk(arg)
		}
	}
}

// definitions asks masters for theirs.
func (s *Search) definitions(of []master) ([]definitions, error) {
	replies, err := s.askAll(of, line("FT._LIST"), false)
	if err != nil {
		return nil, err
	}
	lists := make([]definitions, len(of))
	for i, reply := range replies {
		if reply.IsError() || len(reply.Elems) < 3 || reply.Elems[0].Type != resp.TypeInt {
			return nil, fmt.Errorf("ERR The node %s of the cluster does not share its indexes: %s", of[i].id, reply)
		}
		lists[i].sure = reply.Elems[0].Int != 0
		lists[i].filling, lists[i].replaced = readWords(reply.Elems[1]), readWords(reply.Elems[2])
		for _, commands := range reply.Elems[3:] {
			lists[i].all = append(lists[i].all, readDefinition(commands))
		}
	}
	return lists, nil
}

func readDefinition(commands resp.Value) (d definition) {
	for _, argv := range commands.Elems {
		d = append(d, readWords(argv))
	}
	return d
}

func readWords(list resp.Value) (words []string) {
	for _, word := range list.Elems {
		words = append(words, word.Str)
	}
	return words
}

// rounds is how often agree compares. Others may change something meanwhile.
const rounds = 10

// agree has all masters define what the first one does, the owner of slot 0. If that has nothing because it is new, it
// learns from another one.
func (s *Search) agree() error {
	s.agreeing.Lock()
	defer s.agreeing.Unlock()
	for range rounds {
		all, err := s.masters()
		if err != nil {
			return err
		}
		lists, err := s.definitions(all)
		if err != nil {
			return err
		}
		from := slices.IndexFunc(all, func(m master) bool { return m.leads })
		if lists[from].mayLack() {
			if other := slices.IndexFunc(lists, definitions.hasIndexes); other >= 0 {
				from = other
			}
		}
		agreed := true
		for i := range all {
			for _, words := range difference(lists[i], lists[from]) {
				agreed = false
				if _, err := s.ask(&all[i], line(words...), true); err != nil {
					return err
				}
			}
		}
		if agreed {
			return nil
		}
	}
	return errors.New("TRYAGAIN The nodes of the cluster do not agree on their indexes yet")
}

// difference is the commands by which a master that has some definitions gets others.
func difference(have, want definitions) (commands [][]string) {
	kept := definitions{}
	for _, h := range have.all {
		w := want.of(h)
		switch {
		case h.isDictionary():
			if extra := without(h[0], w, 2); len(extra) != 0 {
				commands = append(commands, append([]string{"FT.DICTDEL", h[0][1]}, extra...))
			}
		case !h.grewInto(w) && !slices.Contains(want.replaced, h[0][1]):
			commands = append(commands, []string{"FT.DROPINDEX", h[0][1]})
			continue
		default:
			if !h.grewInto(w) { // it has missed that the index is to be replaced, and answers meanwhile like the others
				commands = append(commands, slices.Insert(slices.Clone(w[0]), 2, "REPLACE"))
				h = slices.DeleteFunc(slices.Clone(h), func(words []string) bool { return words[0] != "FT.ALIASADD" })
				h = append(definition{w[0]}, h...)
			}
			for _, words := range h {
				if words[0] == "FT.ALIASADD" && !w.has(words) {
					commands = append(commands, []string{"FT.ALIASDEL", words[1]})
				}
			}
		}
		kept.all = append(kept.all, h)
	}
	for _, w := range want.all {
		h := kept.of(w)
		for _, words := range w {
			from := len(words)
			switch words[0] {
			case "FT.DICTADD":
				from = 2
			case "FT.SYNUPDATE": // index group SKIPINITIALSCAN word ...
				from = 4
			}
			if missing := without(words, h, from); from < len(words) && len(missing) != 0 {
				commands = append(commands, append(slices.Clone(words[:min(from, 3)]), missing...))
			} else if from == len(words) && !h.has(words) {
				commands = append(commands, words)
			}
		}
	}
	return commands
}

func (d definition) has(command []string) bool {
	return slices.ContainsFunc(d, func(words []string) bool { return slices.Equal(words, command) })
}

// grewInto says whether an index becomes another one by FT.ALTER, or is the same.
func (d definition) grewInto(other definition) bool {
	for i, words := range d {
		if words[0] != "FT.CREATE" && words[0] != "FT.ALTER" {
			break
		}
		if i >= len(other) || !slices.Equal(words, other[i]) {
			return false
		}
	}
	return true
}

// without are the arguments of a command, from one on, that the same command of a definition has not.
func without(words []string, d definition, from int) (missing []string) {
	var known []string
	for _, other := range d {
		if len(other) > from && slices.Equal(other[:from], words[:from]) {
			known = append(known, other[from:]...)
		}
	}
	for _, w := range words[from:] {
		if !slices.Contains(known, w) {
			missing = append(missing, w)
		}
	}
	return missing
}
