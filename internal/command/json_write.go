package command

import (
	"errors"
	"strconv"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/textfile"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/json"
)

// writeDocument looks up the document at c.Keys[0] for writing. doc is nil if the key does not exist. If the key has
// another type, it replies with an error.
func (c *Ctx) writeDocument() (e entry.Entry, doc json.Value, ok bool) {
	e = c.DB.Write(c.W, c.Keys[0])
	doc, ok = c.document(0, e)
	return e, doc, ok
}

// checkMaxArgs reports whether the command has at most n arguments, including its name. If not, it replies with an
// error. Commands from a master or the AOF are exempt, because older versions of RedisJSON ignore extra arguments
// and propagate them. The command table's arity check has no such exemption, so the handlers make the check
// themselves.
func (c *Ctx) checkMaxArgs(n int) bool {
	if len(c.Args) > n && !c.MustObey {
		c.wrongArity()
		return false
	}
	return true
}

// jsonArg parses argument i as JSON. On failure it replies with an error. errPrefix is prepended to the text of a
// syntax error.
func (c *Ctx) jsonArg(i int, errPrefix string) (v json.Value, ok bool) {
	text := c.Args[i]
	if uint64(len(text)) > json.MaxSize {
		c.Error(errJSONSize)
		return nil, false
	}
	depth := json.MaxDepth
	if c.MustObey {
		depth = json.MaxStoredDepth
	}
	v, err := json.Parse(nil, text, depth)
	switch {
	case errors.Is(err, json.ErrNotUTF8):
		c.Error(errJSONUTF8 + textfile.Hint(text))
	case err != nil:
		c.Error(errPrefix + err.Error() + textfile.Hint(text))
	}
	return v, err == nil
}

// jsonArgs parses the arguments from index i on as JSON. It returns the concatenated values and their number.
func (c *Ctx) jsonArgs(i int) (values []byte, n int, ok bool) {
	for ; i < len(c.Args); i++ {
		v, ok := c.jsonArg(i, "")
		if !ok {
			return nil, 0, false
		}
		values, n = append(values, v...), n+1
	}
	return values, n, true
}

// editJSON returns an editor for the matches of p in the document in e, the entry of c.Keys[i]. Each match may grow by
// up to growth bytes. If the document could become too large or too deep, it returns an error text instead.
func (c *Ctx) editJSON(i int, e entry.Entry, p *json.Path, growth int) (ed *json.Editor, err string) {
	a := c.DB.Arena(c.Keys[i])
	memory := types.Object(a, e)
	grow := func(n int) []byte { return types.ResizeObject(a, e, n+n/8) } // reserve capacity for later changes
	ed = p.Edit(memory, c.budget, grow, func(from, to int) { types.BeforeObjectWrite(a, e, from, to) })
	return c.allowGrowth(i, memory, ed, growth)
}

// allowGrowth checks that the document of c.Keys[i] stays within its size, depth and memory limits if each of the
// editor's matches gets larger by the number of bytes in growth. It returns ed if so, and an error text otherwise.
// docBuf is the memory block that holds the document.
func (c *Ctx) allowGrowth(i int, docBuf []byte, ed *json.Editor, growth int) (_ *json.Editor, err string) {
	if !ed.Charge(growth) {
		return nil, ed.Err().Error()
	}
	if growth == 0 || !c.ChecksCapacity() {
		return ed, ""
	}
	size := json.Value(docBuf).Size() + growth*len(ed.Matches())
	size += size / 4
	switch {
	case uint64(size) > json.MaxSize:
		return nil, errJSONSize
	case size > keyspace.PinThreshold && size > len(docBuf) && !c.DB.HasCapacity(c.Keys[i], size):
		return nil, ErrOOM
	case ed.IsDeep():
		return nil, budget.ErrDepth.Error()
	}
	return ed, ""
}

// jsonEditor is editJSON with its document argument already bound: it returns an editor for the matches of p in that
// document.
type jsonEditor func(p *json.Path, growth int) (ed *json.Editor, err string)

// editorOf returns the jsonEditor for the document in e, the entry of c.Keys[i].
func (c *Ctx) editorOf(i int, e entry.Entry) jsonEditor {
	return func(p *json.Path, growth int) (*json.Editor, string) { return c.editJSON(i, e, p, growth) }
}

// openJSON evaluates the path in argument i on the document at c.Keys[0] and returns an editor for the matches; see
// editJSON. If the key does not exist, it calls replyNoKey. ed is nil if a reply has been sent.
func (c *Ctx) openJSON(i, growth int, replyNoKey func(c *Ctx)) (e entry.Entry, p *json.Path, ed *json.Editor) {
	e, doc, ok := c.writeDocument()
	if !ok {
		return e, nil, nil
	}
	if doc == nil {
		replyNoKey(c)
		return e, nil, nil
	}
	if p, ok = c.jsonPath(i); !ok {
		return e, nil, nil
	}
	ed, err := c.editJSON(0, e, p, growth)
	if err != "" {
		c.Error(err)
	}
	return e, p, ed
}

// jsonChanged records a modification of the document at c.Keys[i], as Changed does. It also shrinks the document's
// memory block if less than half of the block is used.
func (c *Ctx) jsonChanged(i int, event string) {
	a, e := c.DB.Arena(c.Keys[i]), c.DB.Peek(c.Keys[i])
	if !e.IsNil() && !e.Frozen() {
		memory := types.Object(a, e)
		if size := json.Value(memory).Size(); size < len(memory)/2 {
			types.ResizeObject(a, e, size)
		}
	}
	c.Changed(i, config.NotifyModule, event, 1)
}

// storeDocument makes v the document at c.Keys[i]. An existing key keeps its expiry.
func (c *Ctx) storeDocument(i int, e entry.Entry, v json.Value) (err string) {
	if e.IsNil() {
		if len(v) > keyspace.PinThreshold && c.ChecksCapacity() && !c.DB.HasCapacity(c.Keys[i], len(v)) {
			// The stored document can be much larger than the request, because encoded numbers can be longer than their
			// text. That is why the stripe's free memory is checked here.
			return ErrOOM
		}
		c.DB.Add(c.W, c.Keys[i], entry.JSON, entry.Native, types.NewPacked(c.DB.Arena(c.Keys[i]), v))
		return ""
	}
	ed, err := c.editJSON(i, e, json.Root, len(v))
	if err == "" {
		ed.Replace(0, v)
		ed.Done()
	}
	return err
}

// jsonSet implements JSON.SET key path json [NX | XX] [FPHA precision] [EX seconds | PX milliseconds | EXAT time | PXAT
// time | KEEPTTL].
func jsonSet(c *Ctx) {
	o, ok := parseStringOptions(c, 4, optionsOfJSON)
	if !ok {
		return
	}
	expiry, ok := o.expiry(c)
	if !ok {
		return
	}
	e, doc, ok := c.writeDocument()
	if !ok {
		return
	}
	v, ok := c.jsonArg(3, "")
	if !ok {
		return
	}
	if o.precision != nil {
		if v, ok = v.InPrecision(nil, o.precision); !ok {
			c.Error("ERR value out of range")
			return
		}
	}
	changed, text := c.setDocument(e, doc, v, &o)
	if c.replyChange("json.set", changed, text) {
		c.expireDocument(&o, expiry)
	}
}

// setDocument carries out JSON.SET on doc, the document in e. err is the error text to reply with, or "".
func (c *Ctx) setDocument(e entry.Entry, doc, v json.Value, o *stringOptions) (changed bool, err string) {
	if c.createsPaths() && !o.xx {
		if done, err := c.writeNewPath(doc, assignment(v, o.nx)); done {
			return true, err
		}
	}
	switch {
	case doc == nil && o.xx, doc != nil && o.nx && json.IsRoot(c.Args[2]):
		return false, ""
	case json.IsRoot(c.Args[2]):
		return true, c.storeDocument(0, e, v)
	case doc == nil:
		return false, c.missingRootError()
	}
	if !o.xx {
		c.reportAmbiguousPath(doc, c.Args[2], true)
	}
	changed, err = c.setJSON(0, c.editorOf(0, e), v, o)
	if !changed && !o.xx && c.missedPath() {
		err = notCreatedError(err)
	}
	return changed, err
}

// replyChange replies to a command that writes the document at c.Keys[0]. If err is not empty, it replies with that
// error. If changed is false, it replies with null. Otherwise it records the modification, replies with OK and returns
// true.
func (c *Ctx) replyChange(event string, changed bool, err string) bool {
	switch {
	case err != "":
		c.Error(err)
	case !changed:
		c.Null()
	default:
		c.jsonChanged(0, event)
		c.OK()
		return true
	}
	return false
}

// expireDocument applies the expiry options of JSON.SET.
func (c *Ctx) expireDocument(o *stringOptions, ms int64) {
	if !o.ttl.timed() {
		return
	}
	if c.deletesAtOnce(ms) {
		c.Rewritten = c.Rewritten[:0] // see storeCreated
		deletePast(c, c.Cfg.LazyfreeLazyServerDel)
		return
	}
	c.DB.SetExpiry(c.W, c.Keys[0], c.DB.Write(c.W, c.Keys[0]), ms)
	c.W.Notify(config.NotifyGeneric, "expire", c.DB, c.Keys[0].Name)
	if len(c.Rewritten) != 0 { // see storeCreated
		c.Rewrite([]byte("PEXPIREAT"), c.Args[1], strconv.AppendInt(nil, ms, 10))
	} else if c.Propagating() {
		c.Rewrite(withAbsoluteExpiry(c.Args, 4, ms)...)
	}
}

// setJSON sets the matches of a path to v. The path is the command argument that follows the key c.Keys[i]. If there
// are no matches, setJSON adds v as a new object member. err is the error text to reply with, or "".
func (c *Ctx) setJSON(i int, edit jsonEditor, v json.Value, o *stringOptions) (changed bool, err string) {
	p, pathErr := c.parsePath(c.Args[2+3*i])
	switch {
	case pathErr != nil:
		return false, pathErr.Error()
	case p.IsComputed():
		return false, errJSONReadOnly
	}
	if !o.nx {
		ed, err := edit(p, len(v))
		if err != "" {
			return false, err
		}
		order := ed.Outermost()
		for _, at := range order {
			ed.Replace(at, v)
		}
		ed.Done()
		if len(order) > 0 || o.xx {
			return len(order) > 0, ""
		}
	}
	return addJSON(edit, p, v)
}

// addJSON creates the object member that path p names, with the value v. For example, for the path $.a.b it adds the
// member b to the object at $.a, unless that member already exists. err is the error text to reply with, or "".
func addJSON(edit jsonEditor, p *json.Path, v json.Value) (changed bool, err string) {
	parent, key, pathErr := p.Parent()
	if pathErr != nil {
		return false, pathErr.Error()
	}
	if parent == nil {
		ed, err := edit(p, 0)
		if err == "" && len(ed.Matches()) == 0 {
			err = errJSONIndex
		}
		return false, err
	}
	ed, err := edit(parent, len(v)+len(key))
	if err != "" {
		return false, err
	}
	for _, at := range ed.Backwards() {
		object := ed.Node(at)
		if _, found := object.Member(key); object.Kind() == json.Object && !found {
			ed.Add(at, key, v)
			changed = true
		}
	}
	ed.Done()
	return changed, ""
}

// jsonMerge implements JSON.MERGE key path json [FORMAT JSON], which applies a JSON merge patch (RFC 7396).
func jsonMerge(c *Ctx) {
	if len(c.Args) > 4 && (len(c.Args) > 6 || !c.Is(4, "format")) {
		c.Error(ErrSyntax)
		return
	}
	e, doc, ok := c.writeDocument()
	if !ok {
		return
	}
	patch, ok := c.jsonArg(3, "")
	if !ok {
		return
	}
	if c.createsPaths() {
		merge := func(old json.Value) json.Value { return old.Merge(nil, patch) }
		if done, err := c.writeNewPath(doc, pathWrite{value: patch, update: merge, addsMember: true}); done {
			c.replyChange("json.merge", true, err)
			return
		}
	}
	if doc == nil {
		if !json.IsRoot(c.Args[2]) {
			c.Error(c.missingRootError())
			return
		}
		c.replyChange("json.merge", true, c.storeDocument(0, e, patch))
		return
	}
	c.reportAmbiguousPath(doc, c.Args[2], true)
	p, ok := c.jsonPath(2)
	if !ok {
		return
	}
	changed, text := mergeJSON(c.editorOf(0, e), p, patch)
	if !changed && c.missedPath() {
		text = notCreatedError(text)
	}
	c.replyChange("json.merge", changed, text)
}

// mergeJSON applies patch to the matches of p. If there are none, it adds patch as a new object member.
func mergeJSON(edit jsonEditor, p *json.Path, patch json.Value) (changed bool, err string) {
	ed, err := edit(p, len(patch))
	if err != "" {
		return false, err
	}
	order := ed.Backwards()
	for _, at := range order {
		ed.Merge(at, patch)
	}
	ed.Done()
	if len(order) > 0 {
		return true, ""
	}
	return addJSON(edit, p, patch)
}

// jsonDel implements JSON.DEL key [path].
func jsonDel(c *Ctx) {
	e, _, ed := c.openJSON(2, 0, func(c *Ctx) { c.Int(0) })
	if ed == nil {
		return
	}
	order, deleteKey := ed.Outermost(), false
	for _, at := range order {
		deleteKey = ed.IsDocument(at)
		if !deleteKey {
			ed.Remove(at)
		}
	}
	if !deleteKey {
		ed.Done()
	}
	deleted := len(order)
	deleteKey = deleteKey || (deleted > 0 && json.Value(types.Object(c.DB.Arena(c.Keys[0]), e)).IsEmpty())
	if deleteKey {
		c.DB.Delete(c.W, c.Keys[0], false)
	}
	if deleted > 0 {
		c.jsonChanged(0, "json.del")
	}
	if deleteKey {
		c.notifyEmptied(0)
	}
	c.Int(int64(deleted))
}

// jsonClear implements JSON.CLEAR key [path], which empties containers and sets numbers to 0.
func jsonClear(c *Ctx) {
	if !c.checkMaxArgs(3) {
		return
	}
	_, _, ed := c.openJSON(2, 0, errorReply(errJSONMissing))
	if ed == nil {
		return
	}
	n := 0
	for _, at := range ed.Backwards() {
		if cleared := ed.Node(at).Cleared(); cleared != nil {
			ed.Replace(at, cleared)
			n++
		}
	}
	ed.Done()
	if n > 0 {
		c.jsonChanged(0, "json.clear")
	}
	c.Int(int64(n))
}
