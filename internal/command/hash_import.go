package command

import (
	"bytes"
	"slices"
	"sync/atomic"

	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// Fieldsets holds the named field lists that HIMPORT PREPARE defines and HIMPORT SET uses to create hashes.
type Fieldsets struct {
	byName map[string]fieldset
	Memory int // approximate size of all fieldsets, in bytes
	// Version differs after each change. It is 0 for the zero value.
	Version uint64
}

var lastFieldsetsVersion atomic.Uint64

// Definitions returns, for each fieldset, its name and its fields as HIMPORT PREPARE has listed them.
func (f *Fieldsets) Definitions() (all [][][]byte) {
	for name, set := range f.byName {
		definition := make([][]byte, 1+len(set.fields))
		definition[0] = []byte(name)
		for _, field := range set.fields {
			definition[1+field.valueIndex] = field.name
		}
		all = append(all, definition)
	}
	return all
}

// fieldset is a list of fields, sorted by name. HIMPORT SET inserts the fields into the hash in that order. The client,
// however, passes the values in the order in which HIMPORT PREPARE listed the fields, so each field records its
// position in that list in valueIndex.
type fieldset struct {
	fields []fieldsetField
	memory int
}

type fieldsetField struct {
	name       []byte
	valueIndex int
}

// drop deletes the named fieldset and reports whether it existed.
func (f *Fieldsets) drop(name []byte) bool {
	set, found := f.byName[string(name)]
	if found {
		delete(f.byName, string(name))
		f.Memory -= set.memory
		f.Version = lastFieldsetsVersion.Add(1)
	}
	return found
}

// himportPrepare implements HIMPORT PREPARE fieldset field [field ...].
func himportPrepare(c *Ctx) {
	if c.Fieldsets.Prepare(c.Args[2], c.Args[3:]) {
		c.OK()
	} else {
		c.Error("ERR duplicate field name in fieldset")
	}
}

// Prepare defines a fieldset with at least one field. It returns false instead if a field occurs twice.
func (f *Fieldsets) Prepare(name []byte, args [][]byte) bool {
	const overhead = 64 // approximate overhead per field, in bytes
	set := fieldset{fields: make([]fieldsetField, len(args)), memory: len(name) + overhead}
	for i, field := range args {
		set.fields[i] = fieldsetField{bytes.Clone(field), i}
		set.memory += len(field) + overhead
	}
	slices.SortFunc(set.fields, func(x, y fieldsetField) int { return bytes.Compare(x.name, y.name) })
	for i := range set.fields[1:] {
		if bytes.Equal(set.fields[i].name, set.fields[i+1].name) {
			return false
		}
	}
	f.drop(name)
	if f.byName == nil {
		f.byName = map[string]fieldset{}
	}
	f.byName[string(name)] = set
	f.Memory += set.memory
	f.Version = lastFieldsetsVersion.Add(1)
	return true
}

func himportDiscard(c *Ctx) {
	n := int64(0)
	if c.Fieldsets.drop(c.Args[2]) {
		n = 1
	}
	c.Int(n)
}

func himportDiscardAll(c *Ctx) {
	c.Int(int64(len(c.Fieldsets.byName)))
	*c.Fieldsets = Fieldsets{}
}

var hsetWord = []byte("HSET")

// himportSet implements HIMPORT SET key fieldset value [value ...].
func himportSet(c *Ctx) {
	set, found := c.Fieldsets.byName[string(c.Args[3])]
	values := c.Args[4:]
	switch {
	case !found:
		c.Error("ERR no such fieldset")
		return
	case len(values) != len(set.fields):
		c.Error("ERR value count does not match fieldset field count")
		return
	}
	old, ok := c.checkType(c.DB.WriteKey(c.W, c.Keys[0]), entry.Hash)
	if !ok {
		return
	}
	pairs := make([][]byte, 0, 2*len(values))
	for _, field := range set.fields {
		pairs = append(pairs, field.name, values[field.valueIndex])
	}
	h, limits := types.NewTempHash(c.DB.Arena(c.Keys[0])), c.hashLimits()
	h.Hash = h.Indexed(&c.names, len(values))
	h.Prepare(pairs, limits)
	for i := 0; i < len(pairs); i += 2 {
		h.Set(pairs[i], pairs[i+1], limits)
	}
	enc, root := h.Take()
	c.DB.Put(c.W, c.Keys[0], entry.Hash, enc, root)
	switch {
	case !c.Propagating():
	case old.IsNil():
		c.Rewrite(append([][]byte{hsetWord, c.Args[2]}, pairs...)...)
	default:
		c.rewriteAsValue(c.Keys[0], hsetWord, pairs)
	}
	c.Changed(0, config.NotifyHash, "hset", len(values))
	c.OK()
}
