package command

// elementOptions holds the options of HGETEX, HSETEX and SADDEX.
type elementOptions struct {
	nx, xx bool // NX: the key must not exist. XX: the key must exist. Only Valkey's syntax has these options.
	// allNew is set by FNX or MNX, which require that none of the elements exist. allExist is set by FXX or MXX, which
	// require that all of them exist.
	allNew, allExist bool
	ttl              ttlOption
	timeIndex        int   // argument index of the time, for EX, PX, EXAT and PXAT
	ms               int64 // the expiry in Unix ms
	elements         [][]byte
	argsPerElement   int // arguments per element; 2 for field-value pairs
}

// parseOptions parses the options and elements. forbidden is the TTL option that the command does not accept: PERSIST
// for HSETEX and SADDEX, and KEEPTTL for HGETEX. On failure it replies with an error.
func (k *elementKind) parseOptions(c *Ctx, argsPerElement int, forbidden ttlOption) (o elementOptions, ok bool) {
	setsElements := forbidden == ttlPersist
	if k.usesValkeySyntax(c) {
		return c.valkeyFieldOptions(argsPerElement, forbidden)
	}
	o.argsPerElement = argsPerElement
	for i := 2; i < len(c.Args); i++ {
		ttl := ttlOptionOf(c.Args[i])
		switch {
		case isWord(c.Args[i], k.keyword):
			if o.elements != nil {
				c.Error("ERR " + k.keyword + " keyword specified multiple times")
				return o, false
			}
			if i+1 == len(c.Args) {
				c.wrongArity()
				return o, false
			}
			if o.elements, ok = c.countedArgs(i+1, argsPerElement, "ERR invalid number of "+k.noun+"s"); !ok {
				return o, false
			}
			i += 1 + len(o.elements)
		case c.MustObey && (c.Is(i, "nx") || c.Is(i, "xx")): // Valkey's conditions, which have held on the master
		case setsElements && (isWord(c.Args[i], k.nx) || isWord(c.Args[i], k.xx)):
			if (o.allNew || o.allExist) && !c.MustObey { // Valkey allows an option to be repeated
				c.Error("ERR Only one of " + k.xx + " or " + k.nx + " arguments can be specified")
				return o, false
			}
			o.allNew = isWord(c.Args[i], k.nx)
			o.allExist = !o.allNew
		case ttl == ttlDefault || ttl == forbidden:
			c.unknownArgument(i)
			return o, false
		case o.ttl != ttlDefault && !c.MustObey:
			last := "PERSIST"
			if setsElements {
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
			o.timeIndex = i
			if !o.parseExpiry(c) {
				return o, false
			}
		}
	}
	if o.elements == nil {
		c.Error("ERR missing " + k.keyword + " argument")
		return o, false
	}
	return o, true
}

// parseExpiry parses the time argument into o.ms. On failure it replies with an error.
func (o *elementOptions) parseExpiry(c *Ctx) (ok bool) {
	baseMs, unitMs := int64(0), int64(1)
	if o.ttl == ttlEX || o.ttl == ttlPX {
		baseMs = c.Now()
	}
	if o.ttl == ttlEX || o.ttl == ttlEXAT {
		unitMs = 1000
	}
	o.ms, ok = elementExpiryArg(c, o.timeIndex, baseMs, unitMs)
	return ok
}

// propagateAbsolute propagates the command with its expiry rewritten as PXAT, so that the elements expire at the same
// time when the command is replayed later.
func (o *elementOptions) propagateAbsolute(c *Ctx) {
	if c.Propagating() && o.ttl != ttlPXAT {
		argv := append([][]byte(nil), c.Args...)
		argv[o.timeIndex-1], argv[o.timeIndex] = pxatWord, intText(o.ms)
		c.Rewrite(argv...)
	}
}
