package command

import (
	"math"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types/json"
)

// ttlOption is what a SET or GETEX does to the key's expiry. Only one kind may be given, but it may be repeated.
type ttlOption uint8

const (
	ttlDefault ttlOption = iota // SET removes the expiry, GETEX leaves it
	ttlEX                       // seconds from now
	ttlPX                       // milliseconds from now
	ttlEXAT                     // Unix time in seconds
	ttlPXAT                     // Unix time in milliseconds
	ttlKeep
	ttlPersist
)

// ttlOptionOf is the option that a word names.
func ttlOptionOf(word []byte) ttlOption {
	switch {
	case EqualFold(word, "ex"):
		return ttlEX
	case EqualFold(word, "px"):
		return ttlPX
	case EqualFold(word, "exat"):
		return ttlEXAT
	case EqualFold(word, "pxat"):
		return ttlPXAT
	case EqualFold(word, "keepttl"):
		return ttlKeep
	case EqualFold(word, "persist"):
		return ttlPersist
	default:
		return ttlDefault
	}
}

// timed says that the option is followed by a time.
func (o ttlOption) timed() bool { return o >= ttlEX && o <= ttlPXAT }

// optionsOf says whose options parseStringOptions reads: each command has some that the others lack.
type optionsOf uint8

const (
	optionsOfSet optionsOf = iota
	optionsOfGetex
	optionsOfMsetex
	optionsOfJSON
)

// stringOptions are the options of SET, GETEX, MSETEX and JSON.SET.
type stringOptions struct {
	nx, xx, get bool
	demand      demand // on the old value
	ttl         ttlOption
	time        int             // index of the argument with the time, if ttl is timed
	precision   *json.Precision // of arrays of numbers; nil: all of it
}

// parseStringOptions reads the arguments from index i on. If they are wrong, the error is the reply.
func parseStringOptions(c *Ctx, i int, of optionsOf) (o stringOptions, ok bool) {
	for ; i < len(c.Args); i++ {
		word := c.Args[i]
		switch {
		case o.demand.kind != demandNothing && c.likeValkey() && (EqualFold(word, "nx") || EqualFold(word, "xx")):
			c.Error(ErrSyntax)
			return o, false
		case of != optionsOfGetex && !o.xx && EqualFold(word, "nx"):
			o.nx = true
			continue
		case of != optionsOfGetex && !o.nx && EqualFold(word, "xx"):
			o.xx = true
			continue
		case of == optionsOfSet && EqualFold(word, "get"):
			o.get = true
			continue
		}
		last := i+1 == len(c.Args)
		if of == optionsOfJSON && last && (EqualFold(word, "format") || EqualFold(word, "fpha")) {
			c.wrongArity()
			return o, false
		}
		if of == optionsOfJSON && EqualFold(word, "format") {
			i++
			if !EqualFold(c.Args[i], "json") && !EqualFold(c.Args[i], "string") {
				c.Error("ERR wrong format")
				return o, false
			}
			continue
		}
		if of == optionsOfJSON && EqualFold(word, "fpha") {
			i++
			o.precision = json.ParsePrecision(c.Args[i])
			if o.precision == nil {
				c.Error("ERR invalid FPHA type")
				return o, false
			}
			continue
		}
		if kind := demandOf(word); kind != demandNothing && of == optionsOfSet && !last && !o.nx && !o.xx &&
			(o.demand.kind == demandNothing || o.demand.kind == kind) {
			i++
			o.demand = demand{kind, c.Args[i]}
			continue
		}
		ttl := ttlOptionOf(word)
		if ttl == ttlDefault || ttl.timed() && last || o.ttl != ttlDefault && o.ttl != ttl ||
			ttl == ttlPersist && of != optionsOfGetex || ttl == ttlKeep && of == optionsOfGetex {
			c.Error(ErrSyntax)
			return o, false
		}
		o.ttl = ttl
		if ttl.timed() {
			i++
			o.time = i
		}
	}
	return o, true
}

// expiry reads the option's time, if it has one: a Unix time in milliseconds, or else what SetString takes instead. If
// the time is wrong, the error is the reply.
func (o *stringOptions) expiry(c *Ctx) (ms int64, ok bool) {
	switch {
	case o.ttl.timed():
		return expiryArg(c, o.time, o.ttl)
	case o.ttl == ttlKeep:
		return keyspace.KeepExpiry, true
	default:
		return keyspace.NoExpiry, true
	}
}

// expiryArg is argument i, a time of the given kind, as a Unix time in milliseconds above 0. If it is none, the error
// is the reply.
func expiryArg(c *Ctx, i int, kind ttlOption) (ms int64, ok bool) {
	ms, ok = c.IntArg(i)
	if !ok {
		return 0, false
	}
	seconds := kind == ttlEX || kind == ttlEXAT
	if ms <= 0 || seconds && ms > math.MaxInt64/1000 {
		return 0, badExpiry(c)
	}
	if seconds {
		ms *= 1000
	}
	if kind == ttlEX || kind == ttlPX {
		if ms > math.MaxInt64-c.Now() {
			return 0, badExpiry(c)
		}
		ms += c.Now()
	}
	return ms, true
}

func badExpiry(c *Ctx) bool {
	c.Error("ERR invalid expire time in '" + c.Row.FullName() + "' command")
	return false
}

// storeExpiring makes c.Keys[0] the string val with an expiry; the log gets the expiry as an absolute time, which SET
// key value PXAT has already. If that is past, the key is deleted instead.
func storeExpiring(c *Ctx, val []byte, ms int64) {
	if c.past(ms) {
		if c.Cfg.Compatibility == config.RedisCompatible {
			c.W.Stats.Expired++ // also if there was no such key
		}
		deletePast(c, c.Cfg.LazyfreeLazyServerDel)
		return
	}
	storeString(c, 0, val, ms)
	c.W.Notify(config.NotifyGeneric, "expire", c.DB, c.Keys[0].Name)
	if c.Propagating() && (len(c.Args) != 5 || !c.Is(3, "pxat")) {
		c.Rewrite(setWord, c.Args[1], val, pxatWord, intText(ms))
	}
}

func setex(c *Ctx) { setExpiring(c, ttlEX) }

func psetex(c *Ctx) { setExpiring(c, ttlPX) }

func setExpiring(c *Ctx, kind ttlOption) {
	ms, ok := expiryArg(c, 2, kind)
	if !ok {
		return
	}
	storeExpiring(c, c.Args[3], ms)
	c.OK()
}

func setWithOptions(c *Ctx) {
	o, ok := parseStringOptions(c, 3, optionsOfSet)
	if !ok {
		return
	}
	expiry, ok := o.expiry(c)
	if !ok {
		return
	}
	allowed := true
	if o.nx || o.xx || o.demand.kind != demandNothing {
		if allowed, ok = o.allow(c, c.DB.Write(c.W, c.Keys[0])); !ok {
			return
		}
	}
	switch {
	case o.get:
		if _, ok = replyString(c); !ok {
			return
		}
	case allowed:
		c.OK()
	default:
		c.Null()
	}
	switch {
	case !allowed:
	case o.ttl.timed():
		storeExpiring(c, c.Args[2], expiry)
	default:
		storeString(c, 0, c.Args[2], expiry)
		if o.get && c.Propagating() {
			c.Rewrite(withoutGet(c.Args)...)
		}
	}
}

// allow says whether the options let the string e, nil if it is missing, be overwritten. If that cannot be said, the
// error is the reply and ok is false.
func (o *stringOptions) allow(c *Ctx, e entry.Entry) (allowed, ok bool) {
	if found := !e.IsNil(); found && o.nx || !found && o.xx {
		return false, true
	}
	return o.demand.met(c, e)
}

// withoutGet is the command line of a SET without its GET options.
func withoutGet(args [][]byte) [][]byte {
	argv := append(make([][]byte, 0, len(args)), args[:3]...)
	for _, a := range args[3:] {
		if !EqualFold(a, "get") {
			argv = append(argv, a)
		}
	}
	return argv
}

// getex is never logged as such: as PEXPIREAT, PERSIST or DEL if it changed something, else not at all.
func getex(c *Ctx) {
	o, ok := parseStringOptions(c, 2, optionsOfGetex)
	if !ok {
		return
	}
	ms := int64(0)
	// Redis looks at the key before the time, Valkey after it.
	early := o.ttl.timed() && c.likeValkey()
	if early {
		if ms, ok = expiryArg(c, o.time, o.ttl); !ok {
			return
		}
	}
	e, ok := c.Read(0, entry.String)
	switch {
	case !ok:
		return
	case e.IsNil():
		c.Null()
		return
	}
	if o.ttl.timed() && !early {
		if ms, ok = expiryArg(c, o.time, o.ttl); !ok {
			return
		}
	}
	c.Bulk(c.stringValue(0, e))
	absolute := o.ttl == ttlEXAT || o.ttl == ttlPXAT
	switch {
	case absolute && ms <= c.Now():
		deletePast(c, c.Cfg.LazyfreeLazyExpire)
	case o.ttl.timed():
		c.DB.SetExpiry(c.W, c.Keys[0], c.DB.Write(c.W, c.Keys[0]), ms)
		c.Changed(0, config.NotifyGeneric, "expire", 1)
		if c.Propagating() {
			c.Rewrite(pexpireatWord, c.Args[1], intText(ms))
		}
	case o.ttl == ttlPersist && e.HasExpiry():
		c.DB.Persist(c.W, c.Keys[0], c.DB.Write(c.W, c.Keys[0]))
		c.Changed(0, config.NotifyGeneric, "persist", 1)
		if c.Propagating() {
			c.Rewrite(persistWord, c.Args[1])
		}
	}
}
