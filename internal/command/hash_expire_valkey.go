package command

import (
	"vermilion/internal/storage/entry"
)

// Valkey has the same hash field expiration commands as Redis but parses them differently: FIELDS must follow all
// options, and nothing may follow the fields.

const errFieldCount = "ERR numfields should be greater than 0 and match the provided number of fields"

// usesValkeySyntax reports whether to use Valkey's syntax and replies. It is true only for hash commands in Valkey
// compatibility mode.
func (k *elementKind) usesValkeySyntax(c *Ctx) bool {
	return k.kind == entry.Hash && c.likeValkey()
}

// trailingFields parses argument i as a field count and returns the remaining arguments. It replies with errText unless
// there are exactly argsPerField arguments for each field.
func (c *Ctx) trailingFields(i, argsPerField int, errText string) (fields [][]byte, ok bool) {
	n, ok := c.IntArg(i)
	if !ok {
		return nil, false
	}
	fields = c.Args[i+1:]
	if n < 1 || n > int64(len(fields)) || n*int64(argsPerField) != int64(len(fields)) {
		c.Error(errText)
		return nil, false
	}
	return fields, true
}

// fieldsAt returns the index of the first FIELDS keyword at or after argument i, or 0 if there is none. The last
// argument is not examined, because a field count must follow the keyword.
func (c *Ctx) fieldsAt(i int) int {
	for ; i < len(c.Args)-1; i++ {
		if c.Is(i, "fields") {
			return i
		}
	}
	return 0
}

// valkeyExpireArgs is the Valkey version of expireArgs.
func (k *elementKind) valkeyExpireArgs(c *Ctx) (cond expireOptions, el elementArgs, ok bool) {
	el.keywordIndex = c.fieldsAt(3)
	if el.keywordIndex == 0 {
		c.Error(errFieldCount)
		return cond, el, false
	}
	if cond, ok = parseExpireOptions(c, el.keywordIndex); !ok {
		return cond, el, false
	}
	el.names, ok = c.trailingFields(el.keywordIndex+1, 1, errFieldCount)
	return cond, el, ok
}

// valkeyFieldOptions is the Valkey version of elementKind.parseOptions. Valkey also accepts NX and XX as conditions on
// the key.
func (c *Ctx) valkeyFieldOptions(argsPerField int, forbidden ttlOption) (o elementOptions, ok bool) {
	o.argsPerElement = argsPerField
	end := c.fieldsAt(2)
	if end == 0 {
		c.Error(errFieldCount)
		return o, false
	}
	for i := 2; i < end; i++ {
		ttl := ttlOptionOf(c.Args[i])
		switch {
		case argsPerField == 2 && c.Is(i, "nx") && !o.xx:
			o.nx = true
		case argsPerField == 2 && c.Is(i, "xx") && !o.nx:
			o.xx = true
		case argsPerField == 2 && c.Is(i, "fnx") && !o.allExist:
			o.allNew = true
		case argsPerField == 2 && c.Is(i, "fxx") && !o.allNew:
			o.allExist = true
		case ttl == ttlDefault || ttl == forbidden || (o.ttl != ttlDefault && o.ttl != ttl) ||
			(ttl.timed() && i+1 == end):
			c.Error(ErrSyntax)
			return o, false
		default:
			o.ttl = ttl
			if ttl.timed() {
				i++
				o.timeIndex = i
			}
		}
	}
	if o.elements, ok = c.trailingFields(end+1, argsPerField, errFieldCount); ok && o.ttl.timed() {
		ok = o.parseExpiry(c)
	}
	return o, ok
}
