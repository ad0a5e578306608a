package command

import (
	"math"
	"slices"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/probabilistic"
)

var countMinHandlers = Handlers{
	"cms.incrby":     cmsIncrBy,
	"cms.info":       cmsInfo,
	"cms.initbydim":  cmsInitByDim,
	"cms.initbyprob": cmsInitByProb,
	"cms.merge":      cmsMerge,
	"cms.query":      cmsQuery,
}

const (
	errCMSExists   = "CMS: key already exists"
	errCMSMissing  = "CMS: key does not exist"
	errCMSWidth    = "CMS: invalid width"
	errCMSDepth    = "CMS: invalid depth"
	errCMSInit     = "CMS: invalid init arguments"
	errCMSError    = "CMS: invalid overestimation value"
	errCMSProb     = "CMS: invalid prob value"
	errCMSSize     = "CMS: Insufficient memory to create the key"
	errCMSNumber   = "CMS: Cannot parse number"
	errCMSCellSize = "CMS: CELL_SIZE must be 1, 2, 4 or 8"
	errCMSDecrBy   = "CMS: INCRBY underflow"
	errCMSIncrBy   = "CMS: INCRBY overflow"
	errCMSNumKeys  = "CMS: invalid numkeys"
	errCMSNoKeys   = "CMS: Number of keys must be positive"
	errCMSKeys     = "CMS: wrong number of keys"
	errCMSWeights  = "CMS: wrong number of keys/weights"
	errCMSWeight   = "CMS: invalid weight value"
	errCMSUnequal  = "CMS: width/depth is not equal"
	errCMSMerge    = "CMS: MERGE overflow"
)

// cmsInitByDim implements CMS.INITBYDIM key width depth [CELL_SIZE bytes].
func cmsInitByDim(c *Ctx) {
	cellSize, ok := c.cmsCellSize()
	if !ok || !c.cmsIsNew() {
		return
	}
	width, ok := c.cmsSize(2, errCMSWidth)
	if !ok {
		return
	}
	if depth, ok := c.cmsSize(3, errCMSDepth); ok {
		c.makeCMS(width, depth, cellSize)
	}
}

// cmsCellSize parses the option CELL_SIZE of the commands that create a sketch. On failure it replies with an error.
func (c *Ctx) cmsCellSize() (n uint64, ok bool) {
	switch {
	case len(c.Args) == 4:
		return probabilistic.DefaultCounterSize, true
	case len(c.Args) != 6 || !c.Is(4, "cell_size"):
		c.wrongArity()
		return 0, false
	}
	if n, ok = c.cmsSize(5, errCMSCellSize); ok && !probabilistic.IsCounterSize(n) {
		c.Error(errCMSCellSize)
		return 0, false
	}
	return n, ok
}

// cmsSize parses argument i as a positive integer. On failure it replies with errText.
func (c *Ctx) cmsSize(i int, errText string) (n uint64, ok bool) {
	size, ok := num.ParseInt(c.Args[i])
	if !ok || size < 1 {
		c.Error(errText)
		return 0, false
	}
	return uint64(size), true
}

// cmsInitByProb implements CMS.INITBYPROB key error probability. It chooses the width and depth of the count-min sketch
// from these two arguments. The error argument is the tolerated overestimate, as a fraction of the total count. The
// probability argument is the maximum probability that an estimate exceeds this tolerance.
func cmsInitByProb(c *Ctx) {
	cellSize, ok := c.cmsCellSize()
	if !ok || !c.cmsIsNew() {
		return
	}
	errorRate, ok := num.ParseFloat(c.Args[2])
	if !ok || !(errorRate > 0 && errorRate < 1) {
		c.Error(errCMSError)
		return
	}
	prob, ok := num.ParseFloat(c.Args[3])
	if !ok || !(prob > 0 && prob < 1) {
		c.Error(errCMSProb)
		return
	}
	// Use single precision, as Redis does, because rounding can change the depth.
	depth := float32(math.Log10(float64(float32(prob)))) / float32(math.Log10(0.5))
	c.makeCMS(cmsDimension(2/errorRate), cmsDimension(float64(depth)), cellSize)
}

// cmsDimension rounds a width or depth up. It returns 0 unless the result is a positive int64.
func cmsDimension(f float64) uint64 {
	if f <= 0 || f >= math.MaxInt64 {
		return 0
	}
	return uint64(math.Ceil(f))
}

// cmsIsNew reports whether the key does not exist yet. If the key exists, it replies with an error.
func (c *Ctx) cmsIsNew() bool {
	if !c.DB.Write(c.W, c.Keys[0]).IsNil() {
		c.Error(errCMSExists)
		return false
	}
	return true
}

// makeCMS creates an empty sketch at c.Keys[0] and replies.
func (c *Ctx) makeCMS(width, depth, cellSize uint64) {
	if width == 0 || depth == 0 || width > math.MaxInt64/depth {
		c.Error(errCMSInit)
		return
	}
	size, ok := probabilistic.CountMinSize(width, depth, cellSize)
	if !ok || (c.ChecksCapacity() && !c.DB.HasCapacity(c.Keys[0], size)) {
		c.Error(errCMSSize)
		return
	}
	if !c.budget.Alloc(size) {
		return
	}
	a := c.DB.Arena(c.Keys[0])
	e := c.DB.Add(c.W, c.Keys[0], entry.CountMin, entry.Native, types.NewObject(a, size))
	probabilistic.MakeCountMin(types.Object(a, e), width, depth, cellSize)
	c.changedWithoutEvent()
	c.OK()
}

// changedWithoutEvent records a modification of c.Keys[0] as Changed does, but publishes no keyspace event.
func (c *Ctx) changedWithoutEvent() {
	c.DB.Modified(c.W, c.Keys[0])
	c.W.Dirty++
}

// cms returns the count-min sketch in e, the entry of c.Keys[i]. If the key is missing or has the wrong type, it
// replies with an error.
func (c *Ctx) cms(i int, e entry.Entry) (s probabilistic.CountMin, ok bool) {
	if e, ok = c.checkType(e, entry.CountMin); !ok {
		return nil, false
	}
	if e.IsNil() {
		c.Error(errCMSMissing)
		return nil, false
	}
	return types.Object(c.DB.Arena(c.Keys[i]), e), true
}

// writeCMS returns the sketch at c.Keys[0] for writing. The caller must call beforeWrite for each byte range of the
// sketch before modifying that range, so that a running snapshot can preserve the old bytes.
func (c *Ctx) writeCMS() (s probabilistic.CountMin, beforeWrite func(from, to int), ok bool) {
	e := c.DB.Write(c.W, c.Keys[0])
	s, ok = c.cms(0, e)
	return s, func(from, to int) { types.BeforeObjectWrite(c.DB.Arena(c.Keys[0]), e, from, to) }, ok
}

// maxUnchargedCMSDepth is the sketch depth up to which hashing is not charged to the command's CPU budget.
// CMS.INITBYPROB never creates a deeper sketch, so only a sketch from CMS.INITBYDIM can be charged.
const maxUnchargedCMSDepth = 256

// chargeHashes charges the budget for hashing each argument once per row of the sketch. It returns false if the budget
// is exceeded.
func (c *Ctx) chargeHashes(s probabilistic.CountMin) bool {
	if s.Depth() <= maxUnchargedCMSDepth {
		return true
	}
	for _, arg := range c.Args[2:] {
		c.budget.Step(int(s.Depth()))
		c.budget.Scan(budget.Product(int(s.Depth()), len(arg)))
	}
	return c.budget.Err() == nil
}

// cmsIncrBy implements CMS.INCRBY key item increment [item increment ...].
func cmsIncrBy(c *Ctx) {
	if len(c.Args)%2 != 0 {
		c.wrongArity()
		return
	}
	s, beforeWrite, ok := c.writeCMS()
	if !ok {
		return
	}
	for i := 3; i < len(c.Args); i += 2 {
		if _, ok := c.IntArgOr(i, errCMSNumber); !ok {
			return
		}
	}
	if !c.chargeHashes(s) {
		return
	}
	if c.FromRedis812 {
		c.cmsIncrByAsRedis812(s, beforeWrite)
		return
	}
	// An item whose counters would leave their range gets an error in the reply. The other items are still counted, so
	// the command is propagated even then. A replica or an AOF load (MustObey) replays it without reporting the error.
	c.Array(len(c.Args)/2 - 1)
	for i := 2; i < len(c.Args); i += 2 {
		n, _ := num.ParseInt(c.Args[i+1])
		switch count, ok := s.Change(c.Args[i], n, beforeWrite); {
		case ok || c.MustObey:
			c.Int(int64(count))
		case n < 0:
			c.Error(errCMSDecrBy)
		default:
			c.Error(errCMSIncrBy)
		}
	}
	c.changedWithoutEvent()
}

// cmsIncrByAsRedis812 applies CMS.INCRBY from a master that skips an increment instead of saturating a counter. Such an
// increment is propagated as 0, because the AOF does not record which master a command came from.
func (c *Ctx) cmsIncrByAsRedis812(s probabilistic.CountMin, beforeWrite func(from, to int)) {
	var rewritten [][]byte
	for i := 2; i < len(c.Args); i += 2 {
		if n, _ := num.ParseInt(c.Args[i+1]); s.Fits(c.Args[i], n) {
			s.Add(c.Args[i], uint64(n), beforeWrite)
			continue
		}
		if rewritten == nil {
			rewritten = slices.Clone(c.Args)
		}
		rewritten[i+1] = []byte("0")
	}
	if rewritten != nil {
		c.Rewrite(rewritten...)
	}
	c.changedWithoutEvent()
	c.OK() // a master gets no replies
}

// cmsQuery implements CMS.QUERY key item [item ...].
func cmsQuery(c *Ctx) {
	s, ok := c.cms(0, c.DB.Read(c.W, c.Keys[0]))
	if !ok || !c.chargeHashes(s) {
		return
	}
	c.Array(len(c.Args) - 2)
	for _, item := range c.Args[2:] {
		c.Int(int64(s.Estimate(item)))
	}
}

// cmsInfo implements CMS.INFO key.
func cmsInfo(c *Ctx) {
	s, ok := c.cms(0, c.DB.Read(c.W, c.Keys[0]))
	if !ok {
		return
	}
	c.Map(3)
	c.Status("width")
	c.Int(int64(s.Width()))
	c.Status("depth")
	c.Int(int64(s.Depth()))
	c.Status("count")
	c.Int(int64(s.Count()))
}

// parseCMSMerge parses the arguments of CMS.MERGE. n is the number of source sketches. weights is the argument index of
// the first weight, or 0 if there are no weights. On failure it replies with an error.
func (c *Ctx) parseCMSMerge() (n, weights int, ok bool) {
	count, ok := c.IntArgOr(2, errCMSNumKeys)
	if !ok {
		return 0, 0, false
	}
	if count <= 0 {
		c.Error(errCMSNoKeys)
		return 0, 0, false
	}
	end := len(c.Args)
	for i := 3; i < end; i++ {
		if c.Is(i, "weights") {
			end, weights = i, i+1
		}
	}
	n = end - 3
	switch {
	case weights == 0 && count != int64(n):
		c.Error(errCMSKeys)
		return 0, 0, false
	case weights != 0 && (count != int64(n) || len(c.Args) != weights+n):
		c.Error(errCMSWeights)
		return 0, 0, false
	}
	return n, weights, true
}

// cmsMerge implements CMS.MERGE destination numkeys key [key ...] [WEIGHTS weight [weight ...]].
func cmsMerge(c *Ctx) {
	dst, beforeWrite, ok := c.writeCMS()
	if !ok {
		return
	}
	n, firstWeight, ok := c.parseCMSMerge()
	if !ok {
		return
	}
	sources, weights := make([]probabilistic.CountMin, n), make([]int64, n)
	for i := range sources {
		weights[i] = 1
		if firstWeight != 0 {
			if weights[i], ok = c.IntArgOr(firstWeight+i, errCMSWeight); !ok {
				return
			}
		}
		if sources[i], ok = c.cms(1+i, c.DB.Read(c.W, c.Keys[1+i])); !ok {
			return
		}
		if sources[i].Width() != dst.Width() || sources[i].Depth() != dst.Depth() {
			c.Error(errCMSUnequal)
			return
		}
		c.allowInput(c.Keys[1+i].Name, len(sources[i]))
		if !c.budget.Step(int(dst.Width() * dst.Depth())) {
			return
		}
	}
	if !dst.Merge(sources, weights, beforeWrite) {
		c.Error(errCMSMerge)
		return
	}
	c.changedWithoutEvent()
	c.OK()
}
