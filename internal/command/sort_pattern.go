package command

import (
	"bytes"

	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// sortPattern is a BY or GET pattern of SORT. In a pattern such as "weight_*", the element being sorted replaces the *
// to form a key name. A pattern such as "object_*->name" refers to a hash field, and "#" refers to the element itself.
type sortPattern struct {
	text  []byte // the key part of the pattern
	field []byte // the hash field, or nil for a string value
	star  int    // index of the * in text, or negative if there is none
	self  bool
	name  []byte // scratch buffer for the key name
}

func newSortPattern(text []byte) sortPattern {
	p := sortPattern{text: text, star: bytes.IndexByte(cText(text), '*'), self: string(text) == "#"}
	if p.star < 0 {
		return p
	}
	after := text[p.star+1:]
	if i := bytes.Index(cText(after), []byte("->")); i >= 0 && len(cText(after[i+2:])) > 0 {
		p.text, p.field = text[:p.star+1+i], after[i+2:]
	}
	return p
}

// sortValue is the result of a pattern lookup. It is valid until the next lookup.
type sortValue struct {
	text    []byte
	hash    types.HashField // used instead of text if isField is true
	isField bool
}

// Bytes returns the value, which is empty if the lookup failed.
func (v *sortValue) Bytes() []byte {
	if v.isField {
		return v.hash.Value()
	}
	return v.text
}

// value substitutes element into the pattern and looks up the resulting key or hash field. found is false if the key or
// field does not exist, or if the key has the wrong type.
func (p *sortPattern) value(c *Ctx, element []byte) (v sortValue, found bool) {
	if p.self {
		return sortValue{text: element}, true
	}
	if p.star < 0 {
		return v, false
	}
	p.name = append(append(append(p.name[:0], p.text[:p.star]...), element...), p.text[p.star+1:]...)
	k := c.W.Space().Key(p.name)
	e := c.DB.Read(c.W, k)
	switch {
	case e.IsNil():
		return v, false
	case p.field != nil && e.Type() == entry.Hash:
		if e.Encoding().Expiring() && !c.DB.ExpireNamed(c.W, k, e, [][]byte{p.field}, false) {
			return v, false
		}
		v.hash, v.isField = c.hashAt(k, e).Find(p.field)
		return v, v.isField
	case p.field == nil && e.Type() == entry.String:
		v.text = c.DB.String(c.W, k, e, c.scratch[:])
		return v, true
	}
	return v, false
}
