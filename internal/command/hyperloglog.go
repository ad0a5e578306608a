package command

import (
	"bytes"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/hll"
)

// A HyperLogLog is stored as a string. Package hll implements the format.
var hyperloglogHandlers = Handlers{
	"pfadd":      pfadd,
	"pfcount":    pfcount,
	"pfdebug":    pfdebug,
	"pfmerge":    pfmerge,
	"pfselftest": pfselftest,
}

const (
	errNoHLL      = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errCorruptHLL = "INVALIDOBJ Corrupted HLL object detected"
)

// hllValue returns the bytes of the HyperLogLog in e, the entry of c.Keys[i], without copying them. It returns nil if
// the key does not exist. If the string is not a HyperLogLog, it replies with an error.
func hllValue(c *Ctx, i int, e entry.Entry) (b []byte, ok bool) {
	if e.IsNil() {
		return nil, true
	}
	b = c.stringValue(i, e)
	if !hll.Check(b) {
		c.Error(errNoHLL)
		return nil, false
	}
	return b, true
}

// hllEdit is a HyperLogLog that is being modified. A dense HyperLogLog has a fixed size and is modified in place. A
// sparse HyperLogLog can change its size, so it is copied on write. The value field starts as a read-only view of the
// stored string. The makeWritable method replaces the view with a copy, and the store method writes the copy back to
// the key.
type hllEdit struct {
	value   []byte
	created bool
	view    bool
	copied  bool

	replaysDifferently bool // the command would give another value with replaySparseMax
}

func (h *hllEdit) makeWritable() {
	if h.view {
		const slack = 32 // extra capacity for a few more elements
		h.value = append(make([]byte, 0, len(h.value)+slack), h.value...)
		h.view, h.copied = false, true
	}
}

// editHLL returns the HyperLogLog at c.Keys[0] for modification, or a new one if the key does not exist.
func editHLL(c *Ctx) (h hllEdit, ok bool) {
	e, ok := c.Write(0, entry.String)
	if !ok {
		return h, false
	}
	b, ok := hllValue(c, 0, e)
	switch {
	case !ok:
		return h, false
	case b == nil:
		return hllEdit{value: hll.New(), created: true, copied: true}, true
	case hll.Dense(b):
		return hllEdit{value: writableString(c, 0, e, 0, len(b))}, true
	}
	return hllEdit{value: b, view: true}, true
}

// apply changes the value with change, which must depend only on its arguments, and reports whether it succeeded. If
// not, it replies with an error.
func (h *hllEdit) apply(c *Ctx, change func(b []byte, sparseMax int) ([]byte, error)) (ok bool) {
	h.makeWritable()
	var replayed []byte
	mayDiffer := c.sparseMax() != replaySparseMax && c.Propagating() && !h.replaysDifferently && !hll.Dense(h.value)
	if mayDiffer {
		replayed, _ = change(bytes.Clone(h.value), replaySparseMax) // after a failure, the result differs
	}
	var err error
	if h.value, err = change(h.value, c.sparseMax()); err != nil {
		c.Error(errCorruptHLL)
		return false
	}
	if mayDiffer {
		h.replaysDifferently = !bytes.Equal(replayed, h.value)
	}
	return true
}

// store invalidates the cached cardinality and writes a copied value back to c.Keys[0].
func (h *hllEdit) store(c *Ctx) {
	hll.InvalidateCache(h.value)
	if h.replaysDifferently {
		c.Rewrite(setWord, c.Keys[0].Name, h.value, keepttlWord)
	}
	if h.copied {
		c.DB.SetRaw(c.W, c.Keys[0], h.value, entry.Raw, keyspace.KeepExpiry)
	}
}

func pfadd(c *Ctx) {
	h, ok := editHLL(c)
	if !ok {
		return
	}
	updates := 0
	if h.created {
		updates++
	}
	for _, element := range c.Args[2:] {
		if h.view && hll.Seen(h.value, element) {
			continue
		}
		var changed bool
		if !h.apply(c, func(b []byte, sparseMax int) (out []byte, err error) {
			out, changed, err = hll.Add(b, element, sparseMax)
			return out, err
		}) {
			return
		}
		if changed {
			updates++
		}
	}
	if updates == 0 {
		c.Int(0)
		return
	}
	h.store(c)
	c.Changed(0, config.NotifyString, "pfadd", updates)
	c.Int(1)
}

// mergeHLLs merges the HyperLogLogs at c.Keys into all. dense reports whether any of them is dense. If a key holds an
// invalid value, it replies with an error.
func mergeHLLs(c *Ctx, all *hll.Set) (dense, ok bool) {
	for i := range c.Keys {
		e, ok := c.Read(i, entry.String)
		if !ok {
			return false, false
		}
		b, ok := hllValue(c, i, e)
		if !ok {
			return false, false
		}
		if b == nil {
			continue
		}
		dense = dense || hll.Dense(b)
		if all.Merge(b) != nil {
			c.Error(errCorruptHLL)
			return false, false
		}
	}
	return dense, true
}

func pfcount(c *Ctx) {
	if len(c.Keys) > 1 {
		var all hll.Set
		if _, ok := mergeHLLs(c, &all); ok {
			c.Int(int64(all.Count()))
		}
		return
	}
	e, ok := c.Read(0, entry.String)
	if !ok {
		return
	}
	b, ok := hllValue(c, 0, e)
	if !ok {
		return
	}
	if b == nil {
		c.Int(0)
		return
	}
	n, ok := hll.Cached(b)
	if !ok {
		var err error
		if n, err = hll.Count(b); err != nil {
			c.Error(errCorruptHLL)
			return
		}
		cacheCount(c, n)
	}
	c.Int(int64(n))
}

// cacheCount stores the cardinality estimate in the HyperLogLog at c.Keys[0]. This modifies the value, so PFCOUNT is
// then propagated like a write command.
func cacheCount(c *Ctx, n uint64) {
	isCopy := c.W.Space().ExpiryMode() != keyspace.ExpireDelete || !c.Propagating()
	if c.needsExactCopies() && isCopy && !c.MustObey { // the value on a follower must stay equal to the leader's
		return
	}
	e := c.DB.Write(c.W, c.Keys[0])
	compressed := e.Compressed()
	hll.SetCached(writableString(c, 0, e, 0, keyspace.StringLen(e)), n)
	if compressed { // PFCOUNT is a read, so a scan with it must not make the dataset grow
		c.DB.Compress(c.W, c.Keys[0])
	}
	c.DB.Modified(c.W, c.Keys[0])
	c.W.Dirty++
}

func pfmerge(c *Ctx) {
	var all hll.Set
	dense, ok := mergeHLLs(c, &all)
	if !ok {
		return
	}
	h, ok := editHLL(c)
	if !ok {
		return
	}
	if !h.apply(c, func(b []byte, sparseMax int) (out []byte, err error) {
		if dense {
			if b, err = hll.ToDense(b); err != nil {
				return nil, err
			}
		}
		return all.MergeInto(b, sparseMax)
	}) {
		return
	}
	h.store(c)
	c.Changed(0, config.NotifyString, "pfadd", 1)
	c.OK()
}

// pfdebug implements PFDEBUG GETREG|DECODE|ENCODING|TODENSE key.
func pfdebug(c *Ctx) {
	if c.Is(1, "simd") {
		if !c.Is(2, "on") && !c.Is(2, "off") {
			c.Error("ERR Argument must be ON or OFF")
			return
		}
		c.Status("disabled") // Redis's reply on a CPU without SIMD support
		return
	}
	e, ok := c.Write(0, entry.String)
	if !ok {
		return
	}
	b, ok := hllValue(c, 0, e)
	switch {
	case !ok:
	case b == nil:
		c.Error("ERR The specified key does not exist")
	case c.Is(1, "getreg"):
		if b, _, ok = makeDense(c, b); ok {
			c.Array(hll.RegisterCount)
			hll.Registers(b, func(v uint8) { c.Int(int64(v)) })
		}
	case c.Is(1, "decode"):
		if hll.Dense(b) {
			c.Error("ERR HLL encoding is not sparse")
			return
		}
		c.Bulk(hll.AppendRuns(nil, b))
	case c.Is(1, "encoding"):
		if hll.Dense(b) {
			c.Status("dense")
		} else {
			c.Status("sparse")
		}
	case c.Is(1, "todense"):
		if _, converted, ok := makeDense(c, b); converted {
			c.Int(1)
		} else if ok {
			c.Int(0)
		}
	default:
		c.Error("ERR Unknown PFDEBUG subcommand '" + ErrorArg(c.Args[1], 128) + "'")
	}
}

// makeDense converts b, the HyperLogLog at c.Keys[0], to the dense encoding.
func makeDense(c *Ctx, b []byte) (out []byte, converted, ok bool) {
	if hll.Dense(b) {
		return b, false, true
	}
	out, err := hll.ToDense(b)
	if err != nil {
		c.Error(errCorruptHLL)
		return nil, false, false
	}
	c.DB.SetRaw(c.W, c.Keys[0], out, entry.Raw, keyspace.KeepExpiry)
	c.W.Dirty++
	return out, true, true
}

func pfselftest(c *Ctx) {
	if err := hll.SelfTest(); err != nil {
		c.Error("ERR TESTFAILED " + err.Error())
		return
	}
	c.OK()
}
