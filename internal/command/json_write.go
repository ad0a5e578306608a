package command

import (
	"errors"

	"vermilion/internal/config"
	"vermilion/internal/json"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// writeDocument is the document at c.Keys[0], nil if there is none, with its entry. If it is another value, the error
// is the reply.
func (c *Ctx) writeDocument() (e entry.Entry, doc json.Value, ok bool) {
	e = c.DB.Write(c.W, c.Keys[0])
	doc, ok = c.document(0, e)
	return e, doc, ok
}

// jsonArg parses argument i. If it is no JSON, the error is the reply, with a prefix.
func (c *Ctx) jsonArg(i int, prefix string) (v json.Value, ok bool) {
	text := c.Args[i]
	if uint64(len(text)) > json.MaxSize {
		c.Error(errJSONSize)
		return nil, false
	}
	depth := json.MaxDepth
	if c.MustObey {
		depth = json.AnyDepth
	}
	v, err := json.Parse(nil, text, depth)
	switch {
	case errors.Is(err, json.ErrNotUTF8):
		c.Error(errJSONUTF8)
	case err != nil:
		c.Error(prefix + err.Error())
	}
	return v, err == nil
}

// jsonArgs parses arguments from index i on and returns them one behind the other.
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

// editJSON begins to change what a path finds in the document of e, the entry of c.Keys[i]. Each part may grow by more
// bytes. If there is no room for that, or the document could become too deep, err is the reply.
func (c *Ctx) editJSON(i int, e entry.Entry, p *json.Path, more int) (ed *json.Editor, err string) {
	a := c.DB.Arena(c.Keys[i])
	memory := types.Object(a, e)
	ed = p.Edit(memory, func(n int) []byte { return types.ResizeObject(a, e, n+n/8) }, // the next changes find room
		func(from, to int) { types.Changing(a, e, from, to) })
	if !ed.IsComplete() {
		return nil, errJSONWork
	}
	if more == 0 || c.MustObey {
		return ed, ""
	}
	size := json.Value(memory).Size() + more*len(ed.Matches())
	switch size += size / 4; {
	case uint64(size) > json.MaxSize:
		return nil, errJSONSize
	case size > keyspace.LendFrom && size > len(memory) && !c.DB.HasRoom(c.Keys[i], size):
		return nil, ErrOOM
	case ed.IsDeep():
		return nil, "ERR recursion limit exceeded"
	}
	return ed, ""
}

// openJSON begins to change what the path in argument i finds in the document at c.Keys[0], which may grow by more
// bytes. If there is none, the reply is that of none. ed is nil if that or an error is the reply.
func (c *Ctx) openJSON(i, more int, none func(c *Ctx)) (e entry.Entry, p *json.Path, ed *json.Editor) {
	e, doc, ok := c.writeDocument()
	if !ok {
		return e, nil, nil
	}
	if doc == nil {
		none(c)
		return e, nil, nil
	}
	if p, ok = c.jsonPath(i); !ok {
		return e, nil, nil
	}
	ed, err := c.editJSON(0, e, p, more)
	if err != "" {
		c.Error(err)
	}
	return e, p, ed
}

// jsonChanged reports that a command has changed the document at c.Keys[i], and gives back what it does not need any
// more.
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

// storeDocument makes v the document at c.Keys[i]. A document that is there keeps its expiry.
func (c *Ctx) storeDocument(i int, e entry.Entry, v json.Value) (err string) {
	if e.IsNil() {
		if len(v) > keyspace.LendFrom && !c.MustObey && !c.DB.HasRoom(c.Keys[i], len(v)) {
			return ErrOOM // numbers may take more than their text
		}
		c.DB.Add(c.W, c.Keys[i], entry.JSON, entry.Own, types.NewPacked(c.DB.Arena(c.Keys[i]), v))
		return ""
	}
	ed, err := c.editJSON(i, e, json.Root, len(v))
	if err == "" {
		ed.Replace(0, v)
		ed.Done()
	}
	return err
}

// jsonSet is JSON.SET key path json [NX | XX] [FPHA precision] [EX seconds | PX milliseconds | EXAT time | PXAT time |
// KEEPTTL].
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
	changed, text := true, ""
	switch {
	case doc == nil && o.xx, doc != nil && o.nx && json.IsRoot(c.Args[2]):
		changed = false
	case json.IsRoot(c.Args[2]):
		text = c.storeDocument(0, e, v)
	case doc == nil:
		text = errJSONRoot
	default:
		changed, text = c.setJSON(0, e, v, &o)
	}
	if c.replyChange("json.set", changed, text) {
		c.expireDocument(&o, expiry)
	}
}

// replyChange replies whether the document at c.Keys[0] was changed, and reports it if so. err is the reply if that
// could not be.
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

// expireDocument does what the options of JSON.SET say of the key's expiry.
func (c *Ctx) expireDocument(o *stringOptions, ms int64) {
	if !o.ttl.timed() {
		return
	}
	if c.past(ms) {
		deletePast(c, c.Cfg.LazyfreeLazyServerDel)
		return
	}
	c.DB.SetExpiry(c.W, c.Keys[0], c.DB.Write(c.W, c.Keys[0]), ms)
	c.W.Notify(config.NotifyGeneric, "expire", c.DB, c.Keys[0].Name)
	if c.Logging() {
		c.Rewrite(withAbsoluteExpiry(c.Args, 4, ms)...)
	}
}

// setJSON gives the parts that a path, the argument behind that of c.Keys[i], finds another value, or adds that to an
// object. err is what the reply should be if this can't be.
func (c *Ctx) setJSON(i int, e entry.Entry, v json.Value, o *stringOptions) (changed bool, err string) {
	p, bad := json.ParsePath(string(c.Args[2+3*i]))
	switch {
	case bad != nil:
		return false, bad.Error()
	case p.IsCalculated():
		return false, errJSONReadOnly
	}
	if !o.nx {
		ed, err := c.editJSON(i, e, p, len(v))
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
	return c.addJSON(i, e, p, v)
}

// addJSON adds a member to the objects in which a path should have found one. err is as for setJSON.
func (c *Ctx) addJSON(i int, e entry.Entry, p *json.Path, v json.Value) (changed bool, err string) {
	parent, key, bad := p.Parent()
	if bad != nil {
		return false, bad.Error()
	}
	if parent == nil {
		if len(p.Select(types.Object(c.DB.Arena(c.Keys[i]), e)).Matches()) == 0 {
			return false, errJSONIndex
		}
		return false, ""
	}
	ed, err := c.editJSON(i, e, parent, len(v)+len(key))
	if err != "" {
		return false, err
	}
	for _, at := range ed.Backwards() {
		object := ed.Part(at)
		if _, there := object.Member(key); object.Kind() == json.Object && !there {
			ed.Add(at, key, v)
			changed = true
		}
	}
	ed.Done()
	return changed, ""
}

// jsonMSet is JSON.MSET key path json [key path json ...]: all or, if one can't be set, none.
func jsonMSet(c *Ctx) {
	values, room := make([]json.Value, len(c.Keys)), 0
	for i := range values {
		more, ok := 0, false
		if values[i], more, ok = c.checkMSet(i); !ok {
			return
		}
		room += more
	}
	for _, k := range c.Keys {
		if room > keyspace.LendFrom && !c.MustObey && !c.DB.HasRoom(k, room) {
			c.Error(ErrOOM)
			return
		}
	}
	for i, v := range values {
		e, changed := c.DB.Write(c.W, c.Keys[i]), false
		if json.IsRoot(c.Args[2+3*i]) {
			changed = c.storeDocument(i, e, v) == ""
		} else if !e.IsNil() {
			changed, _ = c.setJSON(i, e, v, &stringOptions{})
		}
		if changed {
			c.jsonChanged(i, "json.mset")
		}
	}
	c.OK()
}

// checkMSet is the value for c.Keys[i], and how many bytes the document may need at most. If the line has none, or it
// can't be set, the error is the reply.
func (c *Ctx) checkMSet(i int) (v json.Value, room int, ok bool) {
	doc, ok := c.document(i, c.DB.Write(c.W, c.Keys[i]))
	at, times := 2+3*i, 1
	switch {
	case !ok:
		return nil, 0, false
	case at == len(c.Args):
		c.wrongArity()
		return nil, 0, false
	case json.IsRoot(c.Args[at]):
	case doc == nil:
		c.Error(errJSONRoot)
		return nil, 0, false
	default:
		p, ok := c.jsonPath(at)
		if !ok {
			return nil, 0, false
		}
		found, ok := c.find(p, doc)
		if !ok || len(found) == 0 && !c.canAdd(p) {
			return nil, 0, false
		}
		times = max(len(found), 1)
		room = doc.Size()
	}
	if at+1 == len(c.Args) {
		c.wrongArity()
		return nil, 0, false
	}
	v, ok = c.jsonArg(at+1, "")
	room += len(v) * times
	return v, room + room/4, ok
}

// canAdd says whether something could be added where a path finds nothing. If not, the error is the reply.
func (c *Ctx) canAdd(p *json.Path) bool {
	parent, _, err := p.Parent()
	if err != nil {
		c.Error(err.Error())
	} else if parent == nil {
		c.Error(errJSONIndex)
	}
	return err == nil && parent != nil
}

// jsonMerge is JSON.MERGE key path json [FORMAT JSON].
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
	if doc == nil {
		if !json.IsRoot(c.Args[2]) {
			c.Error(errJSONRoot)
			return
		}
		c.replyChange("json.merge", true, c.storeDocument(0, e, patch))
		return
	}
	p, ok := c.jsonPath(2)
	if !ok {
		return
	}
	ed, text := c.editJSON(0, e, p, len(patch))
	changed := false
	if text == "" {
		for _, at := range ed.Backwards() {
			ed.Merge(at, patch)
			changed = true
		}
		ed.Done()
		if !changed {
			changed, text = c.addJSON(0, e, p, patch)
		}
	}
	c.replyChange("json.merge", changed, text)
}

// jsonDel is JSON.DEL key [path].
func jsonDel(c *Ctx) {
	e, _, ed := c.openJSON(2, 0, func(c *Ctx) { c.Int(0) })
	if ed == nil {
		return
	}
	order, gone := ed.Outermost(), false
	for _, at := range order {
		if gone = ed.IsDocument(at); !gone {
			ed.Remove(at)
		}
	}
	if !gone {
		ed.Done()
	}
	deleted := len(order)
	gone = gone || deleted > 0 && json.Value(types.Object(c.DB.Arena(c.Keys[0]), e)).IsEmpty()
	if gone {
		c.DB.Delete(c.W, c.Keys[0], false)
	}
	if deleted > 0 {
		c.jsonChanged(0, "json.del")
	}
	if gone {
		c.removed(0)
	}
	c.Int(int64(deleted))
}

// jsonClear is JSON.CLEAR key [path]: containers become empty and numbers 0.
func jsonClear(c *Ctx) {
	_, _, ed := c.openJSON(2, 0, errorReply(errJSONMissing))
	if ed == nil {
		return
	}
	n := 0
	for _, at := range ed.Backwards() {
		if cleared := ed.Part(at).Cleared(); cleared != nil {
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
