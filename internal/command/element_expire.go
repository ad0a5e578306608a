package command

import (
	"math"
	"strings"

	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// elementKind describes one kind of element that can expire: hash fields or set members. It holds the keywords, event
// names and propagated commands that differ between the two kinds. Its methods implement both the hash and the set
// commands, although their comments name only the hash commands.
type elementKind struct {
	kind                     entry.Type
	keyword                  string // FIELDS or MEMBERS, which precedes the element count
	noun                     string // "field" or "member", for error messages
	nx, xx                   string // options that require all elements to be new, or all to exist
	class                    config.NotifyFlags
	removed, expire, persist string // keyspace event names
	remove, expireAt         []byte // commands to propagate
}

var hashFields = &elementKind{
	kind: entry.Hash, keyword: "FIELDS", noun: "field", nx: "FNX", xx: "FXX",
	class: config.NotifyHash, removed: "hdel", expire: "hexpire", persist: "hpersist",
	remove: []byte("HDEL"), expireAt: []byte("HPEXPIREAT"),
}

// Per-element replies of HEXPIRE, HTTL, HPERSIST and related commands.
const (
	elementMissing        = -2
	elementNoExpiry       = -1
	expiryConditionNotMet = 0 // the NX, XX, GT or LT condition is not met
	expirySet             = 1
	elementDeleted        = 2 // the time is in the past, so the element was deleted
)

// elementExpiryMax is the latest expiry that an element can have, in Unix ms.
const elementExpiryMax = 1<<46 - 1

// elementArgs holds the element names of a command.
type elementArgs struct {
	names        [][]byte
	keywordIndex int // argument index of the FIELDS or MEMBERS keyword
}

var setMembers = &elementKind{
	kind: entry.Set, keyword: "MEMBERS", noun: "member", nx: "MNX", xx: "MXX",
	class: config.NotifySet, removed: "srem", expire: "sexpire", persist: "spersist",
	remove: []byte("SREM"), expireAt: []byte("SPEXPIREAT"),
}

func hexpire(c *Ctx)      { hashFields.setExpiry(c, c.Now(), 1000) }
func hpexpire(c *Ctx)     { hashFields.setExpiry(c, c.Now(), 1) }
func hexpireat(c *Ctx)    { hashFields.setExpiry(c, 0, 1000) }
func hpexpireat(c *Ctx)   { hashFields.setExpiry(c, 0, 1) }
func httl(c *Ctx)         { hashFields.replyExpiry(c, c.Now(), 1000) }
func hpttl(c *Ctx)        { hashFields.replyExpiry(c, c.Now(), 1) }
func hexpiretime(c *Ctx)  { hashFields.replyExpiry(c, 0, 1000) }
func hpexpiretime(c *Ctx) { hashFields.replyExpiry(c, 0, 1) }
func hpersist(c *Ctx)     { hashFields.removeExpiry(c) }

// elementExpiryArg parses argument i as an integer n and returns the expiry baseMs + n*unitMs, in Unix ms. If the
// expiry is invalid or out of range, it replies with an error.
func elementExpiryArg(c *Ctx, i int, baseMs, unitMs int64) (ms int64, ok bool) {
	n, ok := c.IntArg(i)
	switch {
	case !ok:
		return 0, false
	case n >= 0 && c.MustObey:
		// A Valkey master may send a time beyond elementExpiryMax. Its commands must not fail, so clamp the time.
		return min(max(min(n, elementExpiryMax/unitMs)*unitMs+baseMs, 1), elementExpiryMax), true
	case n < 0 && !c.likeValkey():
		c.Error("ERR invalid expire time, must be >= 0")
		return 0, false
	case n < 0 || n > elementExpiryMax/unitMs || n*unitMs > elementExpiryMax-baseMs:
		return 0, replyInvalidExpiry(c)
	}
	return max(n*unitMs+baseMs, 1), true
}

// countedArgs parses argument i as an element count and returns the count*argsPerElement arguments that follow. It
// replies with errText if the count is invalid, and with an arity error if there are too few arguments.
func (c *Ctx) countedArgs(i, argsPerElement int, errText string) (args [][]byte, ok bool) {
	n, ok := c.IntArgOr(i, errText)
	switch {
	case !ok:
		return nil, false
	case n < 1 || n > math.MaxInt32:
		c.Error(errText)
		return nil, false
	case n*int64(argsPerElement) > int64(len(c.Args)-i-1):
		c.Error("ERR wrong number of arguments")
		return nil, false
	}
	return c.Args[i+1:][:int(n)*argsPerElement], true
}

func (c *Ctx) unknownArgument(i int) {
	c.Error("ERR unknown argument: " + ErrorArg(c.Args[i], len(c.Args[i])))
}

// expireArgs parses the arguments of HEXPIRE that follow the time. On failure it replies with an error.
func (k *elementKind) expireArgs(c *Ctx) (cond expireOptions, el elementArgs, ok bool) {
	conditions := 0
	for i := 3; i < len(c.Args); i++ {
		var flag *bool
		switch {
		case c.Is(i, "nx"):
			flag = &cond.nx
		case c.Is(i, "xx"):
			flag = &cond.xx
		case c.Is(i, "gt"):
			flag = &cond.gt
		case c.Is(i, "lt"):
			flag = &cond.lt
		case !isWord(c.Args[i], k.keyword):
			c.unknownArgument(i)
			return cond, el, false
		case el.keywordIndex != 0:
			c.Error("ERR " + k.keyword + " keyword specified multiple times")
			return cond, el, false
		case i >= len(c.Args)-2:
			c.Error("ERR " + k.keyword + " requires at least num" + k.noun + "s and one " + k.noun + " argument")
			return cond, el, false
		default:
			el.keywordIndex = i
			if el.names, ok = c.countedArgs(i+1, 1, k.badCountError()); !ok {
				return cond, el, false
			}
			i += 1 + len(el.names)
			continue
		}
		if !*flag {
			conditions++
		}
		*flag = true
	}
	switch {
	case el.keywordIndex == 0:
		c.Error("ERR missing " + k.keyword + " argument")
	case conditions > 1 && !c.MustObey: // Valkey allows XX with GT or LT
		c.Error("ERR Multiple condition flags specified")
	default:
		return cond, el, true
	}
	return cond, el, false
}

// isWord reports whether arg equals the upper-case word, ignoring case.
func isWord(arg []byte, word string) bool {
	return len(arg) == len(word) && strings.EqualFold(string(arg), word)
}

func (k *elementKind) badCountError() string {
	return "ERR Parameter `num" + string(k.keyword[0]) + strings.ToLower(k.keyword[1:]) + "` should be greater than 0"
}

// lookupAndParse calls lookupFn to look up c.Keys[0] and parseFn to parse the arguments. The order determines which
// error is reported if both fail: Redis looks up the key first, and Valkey parses first.
func (k *elementKind) lookupAndParse(
	c *Ctx, lookupFn func(int, entry.Type) (entry.Entry, bool), parseFn func() bool,
) (e entry.Entry, ok bool) {
	valkey := k.usesValkeySyntax(c)
	if valkey && !parseFn() {
		return e, false
	}
	if e, ok = lookupFn(0, k.kind); !ok {
		return e, false
	}
	return e, valkey || parseFn()
}

// setExpiry implements HEXPIRE and its variants. If argument 2 is n, the expiry is baseMs + n*unitMs, in Unix ms. The
// command is propagated as an HPEXPIREAT that lists only the elements whose expiry was set. If the time is in the past,
// it is propagated as one HDEL per deleted element.
func (k *elementKind) setExpiry(c *Ctx, baseMs, unitMs int64) {
	var ms int64
	var cond expireOptions
	var el elementArgs
	e, ok := k.lookupAndParse(c, c.Write, func() (ok bool) {
		if k.usesValkeySyntax(c) { // Valkey validates the time last
			if cond, el, ok = k.valkeyExpireArgs(c); ok {
				ms, ok = elementExpiryArg(c, 2, baseMs, unitMs)
			}
		} else if ms, ok = elementExpiryArg(c, 2, baseMs, unitMs); ok {
			cond, el, ok = k.expireArgs(c)
		}
		return ok
	})
	if !ok {
		return
	}
	c.Array(len(el.names))
	if e.IsNil() {
		for range el.names {
			c.Int(elementMissing)
		}
		return
	}
	w := k.beginChange(c, e)
	w.prepare(len(el.names), ms)
	for _, name := range types.Prefetched(c.DB.Arena(c.Keys[0]), e, el.names, 1) {
		c.Int(w.setExpiry(name, ms, cond))
	}
	w.finish()
	if len(w.updated) == 0 || !c.Propagating() {
		return
	}
	// Redis and Valkey agree only on a single condition before the elements. The conditions are known to hold.
	portable := el.keywordIndex <= 4 && c.endsWith(el.names)
	if portable && baseMs == 0 && unitMs == 1 && len(w.updated) == len(el.names) {
		return
	}
	argv := [][]byte{k.expireAt, c.Args[1], intText(ms)}
	if portable {
		argv = append(argv, c.Args[3:el.keywordIndex]...)
	}
	argv = append(argv, c.Args[el.keywordIndex], intText(int64(len(w.updated))))
	c.Rewrite(append(argv, w.updated...)...)
}

// endsWith reports whether args, a nonempty part of c.Args, includes the last argument.
func (c *Ctx) endsWith(args [][]byte) bool {
	return &args[len(args)-1] == &c.Args[len(c.Args)-1]
}

// elementChange accumulates the expiry changes that one command makes to the elements of c.Keys[0].
type elementChange struct {
	*elementKind
	c *Ctx
	e entry.Entry
	// batch, if not nil, holds the changes until finish; see prepare
	batch *types.ExpiryBatch

	updated   [][]byte // elements that got a new expiry
	persisted [][]byte // elements whose expiry was removed
	deleted   [][]byte // elements that were deleted because their new expiry is in the past
}

// beginChange starts modifying expiries in c.Keys[0], whose entry is e. As Redis does, it converts the value to an
// encoding that supports expiries, even if the command then sets no expiry. For a hash in Valkey compatibility mode,
// the conversion is delayed until an expiry is actually set.
func (k *elementKind) beginChange(c *Ctx, e entry.Entry) elementChange {
	if !k.usesValkeySyntax(c) {
		types.AllowExpiry(c.DB.Arena(c.Keys[0]), e)
	}
	return elementChange{elementKind: k, c: c, e: e}
}

// prepare speeds up giving n elements the expiry ms, a Unix time in ms. An expiry of 0 stands for removing or only
// reading their expiries. Until finish, the value must be accessed only through w.
func (w *elementChange) prepare(n int, ms int64) {
	if ms != 0 && w.c.isPast(ms) { // the elements will be deleted, which a batch does not support
		return
	}
	w.batch = types.BeginExpiryBatch(w.c.DB.Arena(w.c.Keys[0]), w.e, n)
	if ms != 0 {
		w.updated = make([][]byte, 0, n)
	}
}

// expiry returns an element's expiry, or 0 if the element does not expire. ok is false if the element does not exist.
func (w *elementChange) expiry(name []byte) (ms int64, ok bool) {
	if w.batch != nil {
		return w.batch.Expiry(name, w.c.W.ElementExpiryTime())
	}
	return types.ElementExpiry(w.c.DB.Arena(w.c.Keys[0]), w.e, name, w.c.W.ElementExpiryTime())
}

// storeExpiry changes the expiry of an existing element to ms, a Unix time in ms, or removes it if ms is 0.
func (w *elementChange) storeExpiry(name []byte, ms int64) {
	if w.batch != nil {
		w.batch.SetExpiry(name, ms)
		return
	}
	types.AllowExpiry(w.c.DB.Arena(w.c.Keys[0]), w.e)
	types.SetElementExpiry(w.c.DB.Arena(w.c.Keys[0]), w.e, name, ms)
}

// setExpiry sets an element's expiry to ms, a Unix time in ms, if the conditions in cond are met. It returns the
// HEXPIRE reply for the element.
func (w *elementChange) setExpiry(name []byte, ms int64, cond expireOptions) (reply int64) {
	old, ok := w.expiry(name)
	switch {
	case !ok:
		return elementMissing
	case !cond.allow(old, old != 0, ms):
		return expiryConditionNotMet
	case w.c.isPast(ms):
		w.remove(name)
		return elementDeleted
	}
	if old != ms {
		w.storeExpiry(name, ms)
	}
	w.updated = append(w.updated, name)
	return expirySet
}

// remove deletes an element whose new expiry is in the past.
func (w *elementChange) remove(name []byte) {
	types.RemoveElement(w.c.DB.Arena(w.c.Keys[0]), w.e, name)
	w.c.W.Stats.ExpiredElements++
	w.c.Rewrite(w.elementKind.remove, w.c.Args[1], name)
	w.deleted = append(w.deleted, name)
}

// removeExpiry makes an element persistent and returns the HPERSIST reply for the element.
func (w *elementChange) removeExpiry(name []byte) (reply int64) {
	switch old, ok := w.expiry(name); {
	case !ok:
		return elementMissing
	case old == 0:
		return elementNoExpiry
	}
	w.storeExpiry(name, 0)
	w.persisted = append(w.persisted, name)
	return 1
}

// finish signals the key as modified and publishes the keyspace events for the accumulated changes. It deletes the key
// if no elements remain.
func (w *elementChange) finish() {
	if w.batch != nil {
		w.batch.Commit()
	}
	c := w.c
	k := w.c.Keys[0]
	n := len(w.deleted) + len(w.updated) + len(w.persisted)
	if n == 0 {
		return
	}
	c.W.Dirty += int64(n)
	empty := types.NumItems(c.DB.Arena(k), w.e) == 0
	if empty {
		c.DB.Delete(c.W, k, false)
	} else if n > len(w.persisted) || w.usesValkeySyntax(c) {
		// Reschedule the key for the active expire cycle. Like Redis, skip this if the command only removed expiries.
		c.DB.ScheduleElementExpiry(c.W, k)
	}
	c.DB.Modified(c.W, k)
	removed := w.removed
	if w.usesValkeySyntax(c) {
		removed = "hexpired"
	}
	for _, change := range [...]struct {
		event string
		names [][]byte
	}{{removed, w.deleted}, {w.elementKind.expire, w.updated}, {w.persist, w.persisted}} {
		if len(change.names) > 0 {
			c.W.NotifyElements(w.class, change.event, c.DB, k.Name, change.names)
		}
	}
	if empty {
		c.notifyEmptied(0)
	}
}

// parseElementList parses the element list of a command that has no options. On failure it replies with an error.
func (k *elementKind) parseElementList(c *Ctx) (names [][]byte, ok bool) {
	if k.usesValkeySyntax(c) {
		if !c.Is(2, "fields") {
			c.Error(ErrSyntax)
			return nil, false
		}
		errText := errFieldCount
		if c.Row.Flags&cmdtable.ReadOnly != 0 {
			errText = ErrSyntax
		}
		return c.trailingFields(3, 1, errText)
	}
	if !isWord(c.Args[2], k.keyword) {
		c.Error("ERR Mandatory argument " + k.keyword + " is missing or not at the right position")
		return nil, false
	}
	errText := "ERR Number of " + k.noun + "s must be a positive integer"
	n, ok := c.IntArgOr(3, errText)
	switch {
	case !ok:
		return nil, false
	case n < 1:
		c.Error(errText)
		return nil, false
	case n != int64(len(c.Args)-4):
		c.Error("ERR The `num" + k.noun + "s` parameter must match the number of arguments")
		return nil, false
	}
	return c.Args[4:], true
}

// replyExpiry implements HTTL and its variants. For each element it replies with (expiry - baseMs) / unitMs.
func (k *elementKind) replyExpiry(c *Ctx, baseMs, unitMs int64) {
	var names [][]byte
	e, ok := k.lookupAndParse(c, c.Read, func() (ok bool) {
		names, ok = k.parseElementList(c)
		return ok
	})
	if !ok {
		return
	}
	rounding := unitMs - 1 // Redis rounds up, and Valkey rounds to nearest
	if k.usesValkeySyntax(c) {
		rounding = unitMs / 2
	}
	c.Array(len(names))
	if e.IsNil() {
		for range names {
			c.Int(elementMissing)
		}
		return
	}
	w := elementChange{elementKind: k, c: c, e: e}
	w.prepare(len(names), 0)
	for _, name := range types.Prefetched(c.DB.Arena(c.Keys[0]), e, names, 1) {
		switch ms, ok := w.expiry(name); {
		case !ok:
			c.Int(elementMissing)
		case ms == 0:
			c.Int(elementNoExpiry)
		default:
			c.Int((ms - baseMs + rounding) / unitMs)
		}
	}
	w.finish()
}

// removeExpiry implements HPERSIST. If any of the named elements has already expired, it first deletes that element and
// propagates the deletion. Otherwise a replica, which does not expire elements by itself, would make the expired
// element persistent.
func (k *elementKind) removeExpiry(c *Ctx) {
	var names [][]byte
	e, ok := k.lookupAndParse(c, c.Write, func() (ok bool) {
		names, ok = k.parseElementList(c)
		return ok
	})
	if !ok {
		return
	}
	c.Array(len(names))
	if e.IsNil() || !c.expireNamed(e, names) {
		for range names {
			c.Int(elementMissing)
		}
		return
	}
	w := elementChange{elementKind: k, c: c, e: e}
	w.prepare(len(names), 0)
	for _, name := range types.Prefetched(c.DB.Arena(c.Keys[0]), e, names, 1) {
		c.Int(w.removeExpiry(name))
	}
	w.finish()
}
