package command

import (
	"math"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/probabilistic"
)

var filterHandlers = Handlers{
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
	errCMSError    = "CMS: invalid overestimation value"
	errCMSProb     = "CMS: invalid prob value"
	errCMSSize     = "CMS: Insufficient memory to create the key"
	errCMSNumber   = "CMS: Cannot parse number"
	errCMSNegative = "CMS: Number cannot be negative"
	errCMSIncrBy   = "CMS: INCRBY overflow"
	errCMSNumKeys  = "CMS: invalid numkeys"
	errCMSNoKeys   = "CMS: Number of keys must be positive"
	errCMSKeys     = "CMS: wrong number of keys"
	errCMSWeights  = "CMS: wrong number of keys/weights"
	errCMSWeight   = "CMS: invalid weight value"
	errCMSUnequal  = "CMS: width/depth is not equal"
	errCMSMerge    = "CMS: MERGE overflow"
)

// cmsInitByDim is CMS.INITBYDIM key width depth.
func cmsInitByDim(c *Ctx) {
	if !c.cmsIsNew() {
		return
	}
	width, ok := c.cmsSize(2, errCMSWidth)
	if !ok {
		return
	}
	if depth, ok := c.cmsSize(3, errCMSDepth); ok {
		c.makeCMS(width, depth)
	}
}

// cmsSize is argument i, which must be at least 1. If not, text is the reply.
func (c *Ctx) cmsSize(i int, text string) (n uint64, ok bool) {
	size, ok := num.ParseInt(c.Args[i])
	if !ok || size < 1 {
		c.Error(text)
		return 0, false
	}
	return uint64(size), true
}

// cmsInitByProb is CMS.INITBYPROB key error probability: with the probability an estimate is too high by more than this
// part of everything that was counted.
func cmsInitByProb(c *Ctx) {
	if !c.cmsIsNew() {
		return
	}
	over, ok := num.ParseFloat(c.Args[2])
	if !ok || !(over > 0 && over < 1) {
		c.Error(errCMSError)
		return
	}
	prob, ok := num.ParseFloat(c.Args[3])
	if !ok || !(prob > 0 && prob < 1) {
		c.Error(errCMSProb)
		return
	}
	// In single precision, as in Redis, where it decides between two depths.
	halves := float32(math.Log10(float64(float32(prob)))) / float32(math.Log10(0.5))
	c.makeCMS(cmsDimension(2/over), cmsDimension(float64(halves)))
}

// cmsDimension rounds a width or a depth up. It is at least 1, and small enough to be converted.
func cmsDimension(f float64) uint64 { return uint64(min(max(math.Ceil(f), 1), math.MaxUint32)) }

// cmsIsNew says that the key is free; if not, the error is the reply.
func (c *Ctx) cmsIsNew() bool {
	if !c.DB.Write(c.W, c.Keys[0]).IsNil() {
		c.Error(errCMSExists)
		return false
	}
	return true
}

func (c *Ctx) makeCMS(width, depth uint64) {
	size, ok := probabilistic.CountMinSize(width, depth)
	if !ok || c.ChecksCapacity() && !c.DB.HasCapacity(c.Keys[0], size) {
		c.Error(errCMSSize)
		return
	}
	if !c.budget.Alloc(size) {
		return
	}
	a := c.DB.Arena(c.Keys[0])
	e := c.DB.Add(c.W, c.Keys[0], entry.CountMin, entry.Native, types.NewObject(a, size))
	probabilistic.MakeCountMin(types.Object(a, e), width, depth)
	c.changedQuietly()
	c.OK()
}

// changedQuietly reports a change of c.Keys[0], of which there is no keyspace event.
func (c *Ctx) changedQuietly() {
	c.DB.Modified(c.W, c.Keys[0])
	c.W.Dirty++
}

// cms is the sketch in an entry of c.Keys[i]. If there is none, the error is the reply.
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

// writeCMS is the sketch at c.Keys[0], and what must be told before its bytes change.
func (c *Ctx) writeCMS() (s probabilistic.CountMin, changing func(from, to int), ok bool) {
	e := c.DB.Write(c.W, c.Keys[0])
	s, ok = c.cms(0, e)
	return s, func(from, to int) { types.BeforeObjectWrite(c.DB.Arena(c.Keys[0]), e, from, to) }, ok
}

// freeCMSDepth is the depth up to which a sketch can take any number of items at once. CMS.INITBYPROB stays below it.
const freeCMSDepth = 256

// chargeHashes charges hashing the arguments once for each row of a sketch, and reports whether the budget still holds.
func (c *Ctx) chargeHashes(s probabilistic.CountMin) bool {
	if s.Depth() <= freeCMSDepth {
		return true
	}
	for _, arg := range c.Args[2:] {
		c.budget.Step(int(s.Depth()))
		c.budget.Scan(budget.Product(int(s.Depth()), len(arg)))
	}
	return c.budget.Err() == nil
}

// cmsIncrBy is CMS.INCRBY key item increment [item increment ...].
func cmsIncrBy(c *Ctx) {
	if len(c.Args)%2 != 0 {
		c.wrongArity()
		return
	}
	s, changing, ok := c.writeCMS()
	if !ok {
		return
	}
	for i := 3; i < len(c.Args); i += 2 {
		n, ok := c.IntArgOr(i, errCMSNumber)
		if !ok {
			return
		}
		if n < 0 {
			c.Error(errCMSNegative)
			return
		}
	}
	if !c.chargeHashes(s) {
		return
	}
	// A counter that overflows stays at its maximum and the other items are counted, so the command is propagated
	// despite the errors in its reply. Where it is replayed, the same outcome is a success.
	c.Array(len(c.Args)/2 - 1)
	for i := 2; i < len(c.Args); i += 2 {
		n, _ := num.ParseInt(c.Args[i+1])
		count := s.Add(c.Args[i], uint64(n), changing)
		if count == math.MaxUint32 && !c.MustObey {
			c.Error(errCMSIncrBy)
		} else {
			c.Int(int64(count))
		}
	}
	c.changedQuietly()
}

// cmsQuery is CMS.QUERY key item [item ...].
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

// cmsInfo is CMS.INFO key.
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

// mergedCMS is how many sketches CMS.MERGE adds up, and where their weights are, 0 if there are none. If the arguments
// don't fit, the error is the reply.
func (c *Ctx) mergedCMS() (n, weights int, ok bool) {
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

// cmsMerge is CMS.MERGE destination numkeys key [key ...] [WEIGHTS weight [weight ...]].
func cmsMerge(c *Ctx) {
	dst, changing, ok := c.writeCMS()
	if !ok {
		return
	}
	n, first, ok := c.mergedCMS()
	if !ok {
		return
	}
	from, weights := make([]probabilistic.CountMin, n), make([]int64, n)
	for i := range from {
		weights[i] = 1
		if first != 0 {
			if weights[i], ok = c.IntArgOr(first+i, errCMSWeight); !ok {
				return
			}
		}
		if from[i], ok = c.cms(1+i, c.DB.Read(c.W, c.Keys[1+i])); !ok {
			return
		}
		if from[i].Width() != dst.Width() || from[i].Depth() != dst.Depth() {
			c.Error(errCMSUnequal)
			return
		}
		c.allowInput(c.Keys[1+i].Name, len(from[i]))
		if !c.budget.Step(int(dst.Width() * dst.Depth())) {
			return
		}
	}
	if !dst.Merge(from, weights, changing) {
		c.Error(errCMSMerge)
		return
	}
	c.changedQuietly()
	c.OK()
}
