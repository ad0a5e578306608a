package command

// elementOptions are the options of HGETEX, HSETEX and SADDEX.
type elementOptions struct {
	nx, xx           bool // the key must be new, or there
	allNew, allThere bool // all elements must be so
	ttl              ttlOption
	time             int   // index of the argument with the time, if ttl is timed
	ms               int64 // that time, in Unix ms
	elements         [][]byte
	each             int // arguments of an element: 2 for a field with its value
}

// options reads them; barred is the one option that the command does not have, PERSIST for commands that set elements.
// If they are wrong, the error is the reply.
func (k *elementKind) options(c *Ctx, each int, barred ttlOption) (o elementOptions, ok bool) {
	sets := barred == ttlPersist
	if k.valkey(c) {
		return c.valkeyFieldOptions(each, barred)
	}
	o.each = each
	for i := 2; i < len(c.Args); i++ {
		ttl := ttlOptionOf(c.Args[i])
		switch {
		case isWord(c.Args[i], k.word):
			if o.elements != nil {
				c.Error("ERR " + k.word + " keyword specified multiple times")
				return o, false
			}
			if i+1 == len(c.Args) {
				c.wrongArity()
				return o, false
			}
			if o.elements, ok = c.numberedArgs(i+1, each, "ERR invalid number of "+k.count+"s"); !ok {
				return o, false
			}
			i += 1 + len(o.elements)
		case sets && (isWord(c.Args[i], k.nx) || isWord(c.Args[i], k.xx)):
			if o.allNew || o.allThere {
				c.Error("ERR Only one of " + k.xx + " or " + k.nx + " arguments can be specified")
				return o, false
			}
			o.allNew = isWord(c.Args[i], k.nx)
			o.allThere = !o.allNew
		case ttl == ttlDefault || ttl == barred:
			c.unknownArgument(i)
			return o, false
		case o.ttl != ttlDefault:
			last := "PERSIST"
			if sets {
				last = "KEEPTTL"
			}
			c.Error("ERR Only one of EX, PX, EXAT, PXAT or " + last + " arguments can be specified")
			return o, false
		default:
			o.ttl = ttl
			if !ttl.timed() {
				continue
			}
			i++
			if i == len(c.Args) {
				c.Error("ERR missing expire time")
				return o, false
			}
			if o.time, o.ms, ok = i, 0, true; !o.readExpiry(c) {
				return o, false
			}
		}
	}
	if o.elements == nil {
		c.Error("ERR missing " + k.word + " argument")
		return o, false
	}
	return o, true
}

// readExpiry reads the argument with the time.
func (o *elementOptions) readExpiry(c *Ctx) (ok bool) {
	from, unit := int64(0), int64(1)
	if o.ttl == ttlEX || o.ttl == ttlPX {
		from = c.Now()
	}
	if o.ttl == ttlEX || o.ttl == ttlEXAT {
		unit = 1000
	}
	o.ms, ok = elementExpiryArg(c, o.time, from, unit)
	return ok
}

// logUntil has the log get the command with its time as a Unix time, if that is not how it was given.
func (o *elementOptions) logUntil(c *Ctx) {
	if c.Propagating() && o.ttl != ttlPXAT {
		argv := append([][]byte(nil), c.Args...)
		argv[o.time-1], argv[o.time] = pxatWord, intText(o.ms)
		c.Rewrite(argv...)
	}
}
