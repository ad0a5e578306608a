package command

import (
	"cmp"
	"slices"

	"vermilion/internal/base/budget"
	"vermilion/internal/keyspace"
	"vermilion/internal/types/json"
)

// This file implements json-auto-create-deep-paths, with which a write creates the missing objects on its path.
//
// Such a write is made in a copy of the document, so that a failure leaves nothing behind. The resulting document is
// propagated instead of the command, so that replicas, AOFs and backups do not need the parameter.

const errJSONTooDeep = "ERR recursion limit exceeded"

// The errors of a replica whose setting may differ from its master's.
const (
	ErrJSONNotCreated = "ERR the path does not exist; json-auto-create-deep-paths must be the same as on the master"
	ErrJSONAmbiguous  = "ERR the master may have created a path; set json-auto-create-deep-paths to the master's value"
)

// reportAmbiguousPath adds an error to the reply if the effect of a write on doc depends on a setting of the master
// that is not known. The write must go on, because it is right for the default setting. A master gets no replies, so
// the error is only logged and counted. For addsMember, see pathWrite.
func (c *Ctx) reportAmbiguousPath(doc json.Value, path []byte, addsMember bool) {
	if !c.masterMayCreatePaths() || doc == nil {
		return
	}
	p, err := c.parsePath(path)
	if err != nil || p.IsComputed() {
		return
	}
	prefix, names := p.SplitNames()
	if len(names) != 0 && c.lacksPath(doc, prefix, names, addsMember && p.IsStatic()) {
		c.Error(ErrJSONAmbiguous)
	}
}

// missedPath reports whether a write that has found nothing to change shows that the master creates paths. A master
// propagates only writes that have changed something, but an old AOF can contain whole scripts.
func (c *Ctx) missedPath() bool {
	return c.MustObey && !c.InScript && !c.FromRaftLog && !c.createsPaths()
}

// missingRootError returns the error for a write below the root of a document that does not exist.
func (c *Ctx) missingRootError() string {
	if c.missedPath() {
		return ErrJSONNotCreated
	}
	return errJSONRoot
}

// notCreatedError adds ErrJSONNotCreated to the error of a write, which may be empty.
func notCreatedError(err string) string {
	if err == "" {
		return ErrJSONNotCreated
	}
	return ErrJSONNotCreated + " (" + err + ")"
}

// pathWrite describes what a command writes at the end of its path.
type pathWrite struct {
	value json.Value // for a node that is created
	// update returns the new value of a node that exists. If it is nil, such nodes are kept.
	update func(old json.Value) json.Value
	// addsMember is true if the command can add the last member of a static path without the parameter.
	addsMember bool
}

func (w pathWrite) apply(old json.Value) json.Value {
	switch {
	case old == nil:
		return w.value
	case w.update == nil:
		return old
	}
	return w.update(old)
}

// createPath returns a copy of doc, the document of c.Keys[i], in which path is created and w is applied. doc is nil
// for a new key. The result is nil if there is nothing to create, or if err is not empty.
func (c *Ctx) createPath(i int, doc json.Value, path []byte, w pathWrite) (result json.Value, err string) {
	p, pathErr := c.parsePath(path)
	if pathErr != nil || p.IsComputed() {
		return nil, "" // the command reports these as usual
	}
	prefix, names := p.SplitNames()
	switch {
	case len(names) == 0, doc == nil && prefix != json.Root:
		return nil, ""
	case doc != nil && !c.lacksPath(doc, prefix, names, w.addsMember && p.IsStatic()):
		return nil, ""
	case len(names) > json.MaxDepth:
		return nil, errJSONTooDeep
	case doc == nil:
		return doc.Upsert(nil, names, w.apply), ""
	}
	result = slices.Clone(doc[:doc.Size()])
	growth := len(json.Value(nil).Upsert(nil, names, w.apply))
	ed, _ := c.editorOfCopy(i, &result, &err)(prefix, growth)
	if err != "" {
		return nil, err
	}
	for _, at := range ed.Backwards() {
		c.budget.Scan(ed.Node(at).Size())
		if c.budget.Err() != nil {
			return nil, c.budget.Err().Error()
		}
		ed.Replace(at, ed.Node(at).Upsert(nil, names, w.apply))
	}
	ed.Done()
	// The editor has allowed for the depth of the value, but not for the new objects around it.
	if _, err := json.Parse(nil, result.AppendText(nil, &json.Layout{}), json.MaxStoredDepth); err != nil {
		return nil, errJSONTooDeep
	}
	return result[:result.Size()], ""
}

// lacksPath reports whether any of names can be created below a match of prefix. If exceptLast is true, the last name
// does not count.
func (c *Ctx) lacksPath(doc json.Value, prefix *json.Path, names [][]byte, exceptLast bool) bool {
	if exceptLast {
		names = names[:len(names)-1]
	}
	found, _ := c.evalPath(prefix, doc) // the command's next evaluation fails too
	return slices.ContainsFunc(found, func(m json.Match) bool {
		c.budget.Scan(m.Size())
		return c.budget.Err() == nil && m.Lacks(names)
	})
}

// storeCreated makes doc, a result of createPath, the document at c.Keys[i], and propagates it.
func (c *Ctx) storeCreated(i int, doc json.Value) (err string) {
	err = c.storeDocument(i, c.DB.Write(c.W, c.Keys[i]), doc[:doc.Size()])
	if err == "" && c.Propagating() {
		c.Rewrite([]byte("JSON.SET"), c.Keys[i].Name, []byte("$"), doc.AppendText(nil, &json.Layout{}))
	}
	return err
}

// writeNewPath carries out JSON.SET or JSON.MERGE if that creates the path in argument 2. If done is false, the command
// must run as usual.
func (c *Ctx) writeNewPath(doc json.Value, w pathWrite) (done bool, err string) {
	created, err := c.createPath(0, doc, c.Args[2], w)
	if created == nil {
		return err != "", err
	}
	return true, c.storeCreated(0, created)
}

// assignment returns the pathWrite of JSON.SET.
func assignment(v json.Value, nx bool) pathWrite {
	w := pathWrite{value: v, addsMember: true}
	if !nx {
		w.update = func(json.Value) json.Value { return v }
	}
	return w
}

// open is like openJSON. If it has to create the path, the editor works on *created, which the caller must store.
func (ch *jsonChange) open(c *Ctx, i int) (p *json.Path, ed *json.Editor, created *json.Value) {
	e, p, ed := c.openJSON(i, ch.growth, errorReply(errJSONMissing))
	if ed == nil || ch.initial == "" || i >= len(c.Args) {
		return p, ed, nil
	}
	var err string
	if c.createsPaths() {
		initial, _ := json.Parse(nil, []byte(ch.initial), json.MaxDepth) // a valid constant
		doc, _ := c.document(0, e)
		if doc, err = c.createPath(0, doc, c.Args[i], pathWrite{value: initial}); doc != nil {
			created = &doc
			ed, err = c.editorOfCopy(0, created, new(string))(p, ch.growth)
		}
	} else if len(ed.Matches()) == 0 && c.missedPath() {
		err = ErrJSONNotCreated
	} else if c.masterMayCreatePaths() {
		doc, _ := c.document(0, e)
		c.reportAmbiguousPath(doc, c.Args[i], false)
	}
	if err != "" {
		c.Error(err)
		return nil, nil, nil
	}
	return p, ed, created
}

// msetNewPaths carries out JSON.MSET if that creates a path, and reports whether it has replied. It tries the
// assignments on copies, because an earlier one can remove the path of a later one.
func (c *Ctx) msetNewPaths() (done bool) {
	if len(c.Args)%3 != 1 {
		return false
	}
	copies := map[string]json.Value{}
	anyCreated, firstErr := false, ""
	for i, k := range c.Keys {
		doc, ok := copies[string(k.Name)]
		if !ok {
			if doc, ok = c.document(i, c.DB.Write(c.W, k)); !ok {
				return true
			}
			doc = slices.Clone(doc)
		}
		v, ok := c.jsonArg(3+3*i, "")
		if !ok {
			return true
		}
		created, err := c.assignInCopy(i, &doc, v)
		copies[string(k.Name)] = doc
		anyCreated = anyCreated || created
		firstErr = cmp.Or(firstErr, err)
	}
	switch {
	case c.budget.Err() != nil:
	case !anyCreated:
		return false
	case firstErr != "":
		c.Error(firstErr)
	default:
		c.storeCopies(copies)
	}
	return true
}

// assignInCopy applies assignment i of JSON.MSET to *doc, and reports whether it had a path to create.
func (c *Ctx) assignInCopy(i int, doc *json.Value, v json.Value) (creates bool, err string) {
	c.budget.AllowSteps(budget.StepsPerItem)
	path := c.Args[2+3*i]
	created, err := c.createPath(i, *doc, path, assignment(v, false))
	switch {
	case err != "":
		return true, err
	case created != nil:
		*doc = created
	case json.IsRoot(path):
		*doc = v
	case *doc == nil:
		err = errJSONRoot
	default:
		_, err = c.setJSON(i, c.editorOfCopy(i, doc, new(string)), v, &stringOptions{})
	}
	return created != nil, err
}

// storeCopies stores the documents of JSON.MSET, given by key, and replies.
func (c *Ctx) storeCopies(copies map[string]json.Value) {
	size := 0
	for _, doc := range copies {
		size += 3 * len(doc) // allowGrowth counts the old document, the new one and a reserve
	}
	lacksCapacity := func(k keyspace.Key) bool { return uint64(size) > json.MaxSize || !c.DB.HasCapacity(k, size) }
	if size > keyspace.PinThreshold && c.ChecksCapacity() && slices.ContainsFunc(c.Keys, lacksCapacity) {
		c.Error(ErrOOM)
		return
	}
	c.budget = nil // the command must not stop halfway
	for i, k := range c.Keys {
		if doc := copies[string(k.Name)]; doc != nil && c.storeCreated(i, doc) == "" {
			c.jsonChanged(i, "json.mset")
		}
		delete(copies, string(k.Name))
	}
	c.OK()
}
