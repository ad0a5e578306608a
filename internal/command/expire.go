package command

import (
	"math"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
)

const (
	errExpireNX   = "ERR NX and XX, GT or LT options at the same time are not compatible"
	errExpireGTLT = "ERR GT and LT options at the same time are not compatible"
)

func expire(c *Ctx)    { setExpiry(c, c.Now(), 1000) }
func pexpire(c *Ctx)   { setExpiry(c, c.Now(), 1) }
func expireat(c *Ctx)  { setExpiry(c, 0, 1000) }
func pexpireat(c *Ctx) { setExpiry(c, 0, 1) }

// setExpiry is EXPIRE and its kin: argument 2 is a time in units of so many milliseconds, counted from a Unix time. The
// log gets PEXPIREAT with the options as they were given, which hold when it is run as they held here.
func setExpiry(c *Ctx, from, unit int64) {
	only, ok := parseExpireOptions(c, len(c.Args))
	if !ok {
		return
	}
	ms, ok := c.IntArg(2)
	if !ok {
		return
	}
	if ms > math.MaxInt64/unit || ms < math.MinInt64/unit || ms*unit > math.MaxInt64-from {
		badExpiry(c)
		return
	}
	ms = ms*unit + from
	e := c.DB.Write(c.W, c.Keys[0])
	if e.IsNil() {
		c.Int(0)
		return
	}
	if old, there := e.Expiry(); !only.allow(old, there, ms) {
		c.Int(0)
		return
	}
	c.Int(1)
	if c.past(ms) {
		deletePast(c, c.Cfg.LazyfreeLazyExpire)
		return
	}
	c.DB.SetExpiry(c.W, c.Keys[0], e, ms)
	c.Changed(0, config.NotifyGeneric, "expire", 1)
	if verbatim := from == 0 && unit == 1; c.Propagating() && !verbatim {
		c.Rewrite(append([][]byte{pexpireatWord, c.Args[1], intText(ms)}, c.Args[3:]...)...)
	}
}

// past says that a key with that expiry would be removed at once.
func (c *Ctx) past(ms int64) bool {
	return ms <= c.Now() && c.W.Space().ExpiryMode() == keyspace.ExpireDelete && !c.W.FromMaster
}

// deletePast deletes the key at c.Keys[0], which was given an expiry that is past. To Redis that is a deletion, to
// Valkey the key has expired.
func deletePast(c *Ctx, lazy bool) {
	if c.Cfg.Compatibility == config.RedisCompatible {
		deleteString(c, lazy)
	} else if deleteFor(c, c.Cfg.LazyfreeLazyExpire, config.NotifyExpired, "expired") {
		c.W.Stats.Expired++
	}
}

// expireOptions are the conditions on the old expiry under which EXPIRE sets the new one.
type expireOptions struct {
	nx bool // only if there is no expiry
	xx bool // only if there is an expiry
	gt bool // only if the present expiry is earlier; no expiry counts as the latest
	lt bool // only if the present expiry is later
}

// parseExpireOptions reads the arguments from the fourth on, those before end. If they are wrong, the error is the
// reply.
func parseExpireOptions(c *Ctx, end int) (o expireOptions, ok bool) {
	for i := 3; i < end; i++ {
		switch {
		case c.Is(i, "nx"):
			o.nx = true
		case c.Is(i, "xx"):
			o.xx = true
		case c.Is(i, "gt"):
			o.gt = true
		case c.Is(i, "lt"):
			o.lt = true
		default:
			c.Error("ERR Unsupported option " + ErrorArg(c.Args[i], len(c.Args[i])))
			return o, false
		}
	}
	switch {
	case o.nx && (o.xx || o.gt || o.lt):
		c.Error(errExpireNX)
		return o, false
	case o.gt && o.lt:
		c.Error(errExpireGTLT)
		return o, false
	}
	return o, true
}

// allow says whether the time ms may replace the old one, if there is one.
func (o expireOptions) allow(old int64, there bool, ms int64) bool {
	if !there {
		return !o.xx && !o.gt
	}
	return !o.nx && (!o.gt || ms > old) && (!o.lt || ms < old)
}

func ttl(c *Ctx)         { replyExpiry(c, c.Now(), 1000) }
func pttl(c *Ctx)        { replyExpiry(c, c.Now(), 1) }
func expiretime(c *Ctx)  { replyExpiry(c, 0, 1000) }
func pexpiretime(c *Ctx) { replyExpiry(c, 0, 1) }

// replyExpiry replies the key's expiry, counted from a Unix time, rounded to units of so many milliseconds; -1 without
// expiry, -2 without key.
func replyExpiry(c *Ctx, from, unit int64) {
	e := c.DB.Lookup(c.W, c.Keys[0], keyspace.NoTouch)
	if e.IsNil() {
		c.Int(-2)
		return
	}
	ms, ok := e.Expiry()
	if !ok {
		c.Int(-1)
		return
	}
	left := uint64(max(ms-from, 0)) // unsigned, because rounding the last half second of all time would overflow
	c.Int(int64((left + uint64(unit)/2) / uint64(unit)))
}

func persist(c *Ctx) {
	if e := c.DB.Write(c.W, c.Keys[0]); !e.IsNil() {
		if _, had := c.DB.Persist(c.W, c.Keys[0], e); had {
			c.Changed(0, config.NotifyGeneric, "persist", 1)
			c.Int(1)
			return
		}
	}
	c.Int(0)
}
