package command

import (
	"encoding/binary"
	"math"
	"strconv"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/vector/hnsw"
)

var vectorSetHandlers = Handlers{
	"vadd":        vadd,
	"vcard":       vcard,
	"vdim":        vdim,
	"vemb":        vemb,
	"vgetattr":    vgetattr,
	"vinfo":       vinfo,
	"vismember":   vismember,
	"vlinks":      vlinks,
	"vrandmember": vrandmember,
	"vrange":      vrange,
	"vrem":        vrem,
	"vsetattr":    vsetattr,
	"vsim":        vsim,
}

const (
	errVectorMissing      = "ERR key does not exist"
	errVectorSpec         = "ERR invalid vector specification"
	errVectorOption       = "ERR invalid option after element"
	errVectorEF           = "ERR invalid EF"
	errVectorM            = "ERR invalid M"
	errVectorQuantization = "ERR asked quantization mismatch with existing vector set"
	errVectorLinks        = "ERR asked M value mismatch with existing vector set"
	errVectorRAW          = "ERR invalid option"
	errVectorCount        = "ERR COUNT value is not an integer"
)

const (
	maxVectorDims = 1 << 16
	maxVectorEF   = 1000000
	minVectorM    = 4
	maxVectorM    = 4096
)

// quantizationNames holds the names of the quantization types in VINFO and VEMB replies.
var quantizationNames = [...]string{hnsw.FP32: "f32", hnsw.Q8: "int8", hnsw.BIN: "bin"}

// vectorSet looks up the vector set at c.Keys[0] for reading. found is false if the key does not exist. ok is false
// after a WRONGTYPE reply.
func (c *Ctx) vectorSet() (s types.VectorSet, found, ok bool) {
	return c.vectorSetIn(c.Read(0, entry.VectorSet))
}

// vectorSetToChange is like vectorSet, but looks the key up for writing.
func (c *Ctx) vectorSetToChange() (s types.VectorSet, found, ok bool) {
	return c.vectorSetIn(c.Write(0, entry.VectorSet))
}

func (c *Ctx) vectorSetIn(e entry.Entry, ok bool) (s types.VectorSet, found, _ bool) {
	if !ok || e.IsNil() {
		return s, false, ok
	}
	return types.VectorSetOf(c.DB.Arena(c.Keys[0]), e), true, true
}

// vectorElement looks up the vector set at c.Keys[0] and the graph node of the element named by argument 2.
func (c *Ctx) vectorElement() (s types.VectorSet, n hnsw.Node, found, ok bool) {
	s, found, ok = c.vectorSet()
	if found {
		n, found = s.Node(c.Args[2])
	}
	return s, n, found, ok
}

// vectorElementOrNull is like vectorElement, but replies with null if the element does not exist. ok reports whether
// the element was found.
func (c *Ctx) vectorElementOrNull() (s types.VectorSet, n hnsw.Node, ok bool) {
	s, n, found, ok := c.vectorElement()
	if ok && !found {
		c.Null()
	}
	return s, n, found
}

// replyAttributes replies with an element's attributes, or with null if they are empty.
func (c *Ctx) replyAttributes(attributes []byte) {
	if len(attributes) != 0 {
		c.Bulk(attributes)
	} else {
		c.Null()
	}
}

// vectorChanged records a change to c.Keys[0] without publishing a keyspace event.
func (c *Ctx) vectorChanged() {
	c.DB.Modified(c.W, c.Keys[0])
	c.W.Dirty++
}

// parseVector parses a vector in the form "FP32 blob" or "VALUES n x ...", starting at argument i, and returns the
// index of the next argument. ok is false if the vector is malformed; no reply is sent.
func (c *Ctx) parseVector(i int) (v []float32, next int, ok bool) {
	if i+1 >= len(c.Args) {
		return nil, 0, false
	}
	switch arg := c.Args[i+1]; {
	case c.Is(i, "fp32"):
		if len(arg) == 0 || len(arg)%4 != 0 || len(arg)/4 > maxVectorDims {
			return nil, 0, false
		}
		v, next = make([]float32, len(arg)/4), i+2
		for j := range v {
			v[j] = math.Float32frombits(binary.LittleEndian.Uint32(arg[4*j:]))
		}
	case c.Is(i, "values"):
		n, ok := num.ParseInt(arg)
		if !ok || n < 1 || n > maxVectorDims || i+2+int(n) > len(c.Args) {
			return nil, 0, false
		}
		v, next = make([]float32, n), i+2+int(n)
		for j := range v {
			f, ok := num.ParseFloat(c.Args[i+2+j])
			if !ok {
				return nil, 0, false
			}
			v[j] = float32(f)
		}
	default:
		return nil, 0, false
	}
	return v, next, c.checkFinite(v)
}

// maxVectorNorm limits the length of a client's vector, whose square must fit in a float32.
const maxVectorNorm = 1e19

// checkFinite reports whether v contains no NaN or infinity, and has a finite norm. A command from a master cannot be
// rejected, so in that case checkFinite replaces each NaN or infinity with 0 and returns true.
func (c *Ctx) checkFinite(v []float32) bool {
	squares := 0.0
	for j, x := range v {
		if x-x != 0 {
			if !c.MustObey {
				return false
			}
			v[j] = 0
		}
		squares += float64(x) * float64(x)
	}
	return squares <= maxVectorNorm*maxVectorNorm || c.isReplayed()
}

// vectorOptions holds the options of VADD.
type vectorOptions struct {
	hnsw.Options
	efConstruction int // EF, which applies to this insertion only; 0 means the default
	reduce         int // REDUCE: the target dimension; 0 means no projection
	attributes     []byte
}

// maxInlineLinkSize is the set size up to which VADD links a new element, that is, inserts it into the HNSW graph,
// before it replies. In larger sets, background workers link elements concurrently. For a small set, linking in the
// command is faster than waking a worker. It also gives a better graph, because elements that are linked concurrently
// cannot become each other's neighbors.
const maxInlineLinkSize = 16

// vadd implements VADD key [REDUCE dim] FP32 blob|VALUES n x ... element [CAS] [NOQUANT|Q8|BIN] [EF n] [SETATTR json]
// [M n].
//
// The CAS option is accepted and ignored. In Redis, it moves the search for neighbors to another thread.
func vadd(c *Ctx) {
	v, reduce, at, ok := c.parseVectorToAdd()
	if !ok {
		c.Error(errVectorSpec)
		return
	}
	o := vectorOptions{reduce: reduce}
	if at == len(c.Args) {
		c.wrongArity()
		return
	}
	if !c.parseVectorOptions(&o, at+1) {
		return
	}
	s, found, ok := c.vectorSetToChange()
	if !ok || (found && !c.checkVectorCompatible(s, &o, len(v))) {
		return
	}
	if !found {
		if !c.budget.Alloc(types.ProjectionBytes(len(v), o.reduce)) {
			return
		}
		s = c.newVectorSet(&o, len(v))
	}
	switch r := s.Projection(); {
	case r == nil:
	case c.projected != nil && r.IsDefault():
		v = c.projected
	default:
		v = r.Apply(v)
	}
	created := s.Add(c.Args[at], v, o.attributes, o.efConstruction)
	if s.Len() <= maxInlineLinkSize {
		s.Graph().Link(1)
	}
	c.Vectors.Link(s.Graph(), &c.W.Debt)
	c.vectorChanged()
	c.Bool(created)
}

// parseVectorToAdd parses [REDUCE dim] and the vector of VADD, and returns the index of the next argument. reduce is 0
// without REDUCE. ok is false if the arguments are malformed; no reply is sent.
func (c *Ctx) parseVectorToAdd() (v []float32, reduce, next int, ok bool) {
	next = 2
	if c.hasReduce() {
		n, ok := num.ParseInt(c.Args[3])
		if !ok || n <= 0 || n > maxVectorDims {
			return nil, 0, 0, false
		}
		reduce, next = int(n), 4
	}
	v, next, ok = c.parseVector(next)
	return v, reduce, next, ok && (reduce <= len(v) || c.MustObey) && reduce*len(v) <= types.MaxProjectionSize
}

func (c *Ctx) hasReduce() bool { return len(c.Args) > 4 && c.Is(2, "reduce") }

// projectBeforeLock reduces the dimension of the vector of VADD ... REDUCE, and stores the result in c.projected for
// vadd. It runs before the key is locked, because the projection is slow and the default projection matrix does not
// depend on the key. It ignores malformed arguments, which vadd reports later.
func (c *Ctx) projectBeforeLock() {
	if !c.hasReduce() {
		return
	}
	if v, to, _, ok := c.parseVectorToAdd(); ok {
		c.projected = (&types.Projection{From: len(v), To: to}).Apply(v)
	}
}

// parseVectorOptions parses the options of VADD, starting at argument i. On failure it replies with an error.
func (c *Ctx) parseVectorOptions(o *vectorOptions, i int) (ok bool) {
	o.Type, o.M = hnsw.Q8, 16
	for ; i < len(c.Args); i++ {
		more := i+1 < len(c.Args)
		switch {
		case c.Is(i, "cas"):
		case c.Is(i, "ef") && more:
			i++
			if o.efConstruction, ok = c.intArgInRange(i, 1, maxVectorEF, errVectorEF); !ok {
				return false
			}
		case c.Is(i, "m") && more:
			i++
			if o.M, ok = c.intArgInRange(i, minVectorM, maxVectorM, errVectorM); !ok {
				return false
			}
		case c.Is(i, "setattr") && more:
			i++
			o.attributes = c.Args[i]
		case c.Is(i, "noquant"):
			o.Type = hnsw.FP32
		case c.Is(i, "bin"):
			o.Type = hnsw.BIN
		case c.Is(i, "q8"):
			o.Type = hnsw.Q8
		default:
			c.Error(errVectorOption)
			return false
		}
	}
	return true
}

// intArgInRange parses argument i as an integer from lo to hi. On failure it replies with text as the error message.
func (c *Ctx) intArgInRange(i int, lo, hi int64, text string) (n int, ok bool) {
	x, ok := num.ParseInt(c.Args[i])
	if !ok || x < lo || x > hi {
		c.Error(text)
		return 0, false
	}
	return int(x), true
}

func (c *Ctx) newVectorSet(o *vectorOptions, dim int) types.VectorSet {
	o.Dim = dim
	var r *types.Projection
	if o.reduce != 0 {
		o.Dim, r = o.reduce, &types.Projection{From: dim, To: o.reduce}
	}
	a := c.DB.Arena(c.Keys[0])
	root := types.NewVectorSet(a, o.Options, r)
	return types.VectorSetOf(a, c.DB.Add(c.W, c.Keys[0], entry.VectorSet, entry.Native, root))
}

// checkVectorCompatible reports whether a vector with dim dimensions can be added to s with the options o. If not, it
// replies with an error.
func (c *Ctx) checkVectorCompatible(s types.VectorSet, o *vectorOptions, dim int) bool {
	setOpts, r := s.Graph().Options(), s.Projection()
	switch {
	case setOpts.Type != o.Type:
		c.Error(errVectorQuantization)
	case setOpts.M != o.M:
		c.Error(errVectorLinks)
	case r == nil && setOpts.Dim != dim, r != nil && setOpts.Dim != o.reduce:
		c.wrongDimension(dim, setOpts.Dim)
	case r == nil && o.reduce != 0:
		c.Error("ERR cannot add projection to existing set without projection")
	case r != nil && r.From != dim:
		c.wrongProjectionInput(dim, r.From)
	default:
		return true
	}
	return false
}

func (c *Ctx) wrongDimension(got, want int) {
	c.Error("ERR Vector dimension mismatch - got " + strconv.Itoa(got) + " but set has " + strconv.Itoa(want))
}

func (c *Ctx) wrongProjectionInput(got, expected int) {
	c.Error("ERR Input dimension mismatch for projection - got " + strconv.Itoa(got) + " but projection expects " +
		strconv.Itoa(expected))
}

// vrem implements VREM key element.
func vrem(c *Ctx) {
	s, found, ok := c.vectorSetToChange()
	if !ok {
		return
	}
	if !found || !s.Remove(c.Args[2]) {
		c.Bool(false)
		return
	}
	if s.Len() == 0 {
		c.DB.Delete(c.W, c.Keys[0], false)
	}
	c.vectorChanged()
	c.Bool(true)
}

// vsetattr implements VSETATTR key element json. An empty string removes the attributes.
func vsetattr(c *Ctx) {
	s, found, ok := c.vectorSetToChange()
	if !ok {
		return
	}
	set := found && s.SetAttributes(c.Args[2], c.Args[3])
	if set {
		c.vectorChanged()
	}
	c.Bool(set)
}

// vgetattr implements VGETATTR key element.
func vgetattr(c *Ctx) {
	if s, n, ok := c.vectorElementOrNull(); ok {
		_, attributes, _ := s.Element(n)
		c.replyAttributes(attributes)
	}
}

// vcard implements VCARD key.
func vcard(c *Ctx) {
	s, found, ok := c.vectorSet()
	switch {
	case !ok:
	case found:
		c.Int(int64(s.Len()))
	default:
		c.Int(0)
	}
}

// vdim implements VDIM key.
func vdim(c *Ctx) {
	s, found, ok := c.vectorSet()
	switch {
	case !ok:
	case found:
		c.Int(int64(s.Graph().Options().Dim))
	default:
		c.Error(errVectorMissing)
	}
}

// vismember implements VISMEMBER key element.
func vismember(c *Ctx) {
	if _, _, found, ok := c.vectorElement(); ok {
		c.Bool(found)
	}
}

// vemb implements VEMB key element [RAW].
func vemb(c *Ctx) {
	for i := 3; i < len(c.Args); i++ {
		if !c.Is(i, "raw") {
			c.Error(errVectorRAW)
			return
		}
	}
	s, n, ok := c.vectorElementOrNull()
	if !ok {
		return
	}
	g := s.Graph()
	if len(c.Args) == 3 {
		v := vectorOf(g, n)
		c.Array(len(v))
		for _, x := range v {
			c.Double(float64(x))
		}
		return
	}
	quantization := g.Options().Type
	raw, scale := g.Raw(nil, n)
	if quantization == hnsw.Q8 {
		c.Array(4)
	} else {
		c.Array(3)
	}
	c.Status(quantizationNames[quantization])
	c.Writer.Bulk(raw)
	c.Double(float64(g.Norm(n)))
	if quantization == hnsw.Q8 {
		c.Double(float64(scale))
	}
}

// vectorOf reconstructs the original vector of an element, up to quantization error.
func vectorOf(g *hnsw.Graph, n hnsw.Node) []float32 {
	v := g.Vector(nil, n)
	if g.Options().Type != hnsw.BIN {
		norm := g.Norm(n)
		for i := range v {
			v[i] *= norm
		}
	}
	return v
}

// vinfo implements VINFO key.
func vinfo(c *Ctx) {
	s, found, ok := c.vectorSet()
	if !ok {
		return
	}
	if !found {
		c.NullArray()
		return
	}
	g := s.Graph()
	o, input := g.Options(), 0
	if r := s.Projection(); r != nil {
		input = r.From
	}
	recall, samples := g.Recall()
	if samples == 0 {
		c.Map(9)
	} else {
		c.Map(11)
	}
	c.Status("quant-type")
	c.Status(quantizationNames[o.Type])
	for _, f := range []struct {
		name  string
		value int
	}{
		{"hnsw-m", o.M}, {"vector-dim", o.Dim}, {"projection-input-dim", input}, {"size", s.Len()},
		{"max-level", s.TopLevel()}, {"attributes-count", s.WithAttributes()}, {"vset-uid", s.ID()},
		{"hnsw-max-node-uid", s.Added()},
	} {
		c.Status(f.name)
		c.Int(int64(f.value))
	}
	if samples != 0 {
		c.Status("recall")
		c.Double(recall)
		c.Status("recall-searches")
		c.Int(int64(samples))
	}
}

// vlinks implements VLINKS key element [WITHSCORES]. It replies with the element's neighbors on each HNSW level,
// starting at the top.
func vlinks(c *Ctx) {
	scores := len(c.Args) == 4
	if len(c.Args) > 4 || (scores && !c.Is(3, "withscores")) {
		c.wrongArity()
		return
	}
	s, n, ok := c.vectorElementOrNull()
	if !ok {
		return
	}
	g := s.Graph()
	s.Link() // finish the queued graph insertions, since any of them could add a neighbor
	var neighbors []hnsw.Node
	c.Array(g.Level(n) + 1)
	for level := g.Level(n); level >= 0; level-- {
		neighbors = g.Neighbors(neighbors[:0], n, level)
		if scores {
			c.Map(len(neighbors))
		} else {
			c.Array(len(neighbors))
		}
		for _, other := range neighbors {
			name, _, _ := s.Element(other)
			c.Bulk(name)
			if scores {
				c.Double(float64(float32(1 - float64(g.DistanceBetween(n, other))/2)))
			}
		}
	}
}

// vrandmember implements VRANDMEMBER key [count]. A negative count allows repeats.
func vrandmember(c *Ctx) {
	if len(c.Args) > 3 {
		c.wrongArity()
		return
	}
	single, count := len(c.Args) == 2, int64(1)
	if !single {
		var ok bool
		if count, ok = num.ParseInt(c.Args[2]); !ok || count == math.MinInt64 {
			c.Error(errVectorCount)
			return
		}
	}
	s, found, ok := c.vectorSet()
	switch {
	case !ok:
	case single && found:
		c.Bulk(s.Random(c.W.Rng))
	case single:
		c.Null()
	case !found:
		c.Array(0)
	case count < 0:
		c.replyRandomElements(s, int(min(-count, math.MaxInt)))
	default:
		all := s.Sample(c.W.Rng, int(min(count, int64(s.Len()))))
		c.Array(len(all))
		for _, n := range all {
			name, _, _ := s.Element(n)
			c.Bulk(name)
		}
	}
}

// replyRandomElements replies with n random elements, which may repeat. It stops early if the reply exceeds the
// command's limit on reply size.
func (c *Ctx) replyRandomElements(s types.VectorSet, n int) {
	const shortest = len("$0\r\n\r\n")
	if !c.budget.Reply(budget.Product(n, shortest)) {
		return
	}
	c.Array(n)
	for range n {
		c.Bulk(s.Random(c.W.Rng))
		if !c.replyFits() {
			return
		}
	}
}

// parseNameBound parses a VRANGE bound: "[name" (inclusive), "(name" (exclusive), or "-" or "+" (unbounded, for which
// name is nil).
func parseNameBound(arg []byte) (name []byte, exclusive, ok bool) {
	if len(arg) < 2 || (arg[0] != '[' && arg[0] != '(') {
		return nil, false, string(arg) == "-" || string(arg) == "+"
	}
	return arg[1:], arg[0] == '(', true
}
