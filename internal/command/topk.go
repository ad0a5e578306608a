package command

import (
	"math"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/probabilistic"
)

var topKHandlers = Handlers{
	"topk.add":     topKAdd,
	"topk.count":   topKCount,
	"topk.incrby":  topKIncrBy,
	"topk.info":    topKInfo,
	"topk.list":    topKList,
	"topk.query":   topKQuery,
	"topk.reserve": topKReserve,
}

const (
	errTopKExists    = "TopK: key already exists"
	errTopKMissing   = "TopK: key does not exist"
	errTopKK         = "TopK: invalid k"
	errTopKWidth     = "TopK: invalid width"
	errTopKDepth     = "TopK: invalid depth"
	errTopKDecay     = "TopK: invalid decay value. must be '<= 1' & '> 0'"
	errTopKSize      = "ERR Insufficient memory to create topk data structure"
	errTopKItems     = "ERR Insufficient memory to add the items to the topk data structure"
	errTopKWithCount = "WITHCOUNT keyword expected"
	errTopKIncrement = "TopK: increment must be an integer greater or equal to 0                            " +
		"and smaller or equal to 100,000"

	maxTopKIncrement = 100_000
)

// topKReserve implements TOPK.RESERVE key k [width depth decay].
func topKReserve(c *Ctx) {
	if len(c.Args) != 3 && len(c.Args) != 6 {
		c.wrongArity()
		return
	}
	key := c.Keys[0]
	if !c.DB.Write(c.W, key).IsNil() {
		c.Error(errTopKExists)
		return
	}
	p, errText := parseTopKParams(c.Args[2:])
	if errText != "" {
		c.Error(errText)
		return
	}
	size, ok := p.Size()
	if !ok || (c.ChecksCapacity() && !c.DB.HasCapacity(key, size)) {
		c.Error(errTopKSize)
		return
	}
	if !c.budget.Alloc(size) {
		return
	}
	a := c.DB.Arena(key)
	e := c.DB.Add(c.W, key, entry.TopK, entry.Native, types.NewObject(a, size))
	probabilistic.MakeTopK(types.Object(a, e), p)
	c.changedWithoutEvent()
	c.OK()
}

// parseTopKParams parses k [width depth decay]. On failure it returns an error text.
func parseTopKParams(args [][]byte) (p probabilistic.TopKParams, errText string) {
	p = probabilistic.TopKParams{Width: 8, Depth: 7, Decay: 0.9}
	sizes := [...]*uint32{&p.K, &p.Width, &p.Depth}
	for i, arg := range args[:min(len(args), len(sizes))] {
		n, ok := num.ParseInt(arg)
		if !ok || n < 1 || n > math.MaxUint32 {
			return p, [...]string{errTopKK, errTopKWidth, errTopKDepth}[i]
		}
		*sizes[i] = uint32(n)
	}
	if len(args) > len(sizes) {
		decay, ok := num.ParseFloat(args[len(sizes)])
		if !ok || !(decay > 0 && decay <= 1) {
			return p, errTopKDecay
		}
		p.Decay = decay
	}
	return p, ""
}

// topK returns the sketch in e, the entry of c.Keys[0]. If the key is missing or has the wrong type, it replies with an
// error.
func (c *Ctx) topK(e entry.Entry) (t probabilistic.TopK, ok bool) {
	if _, ok := c.checkType(e, entry.TopK); !ok {
		return nil, false
	}
	if e.IsNil() {
		c.Error(errTopKMissing)
		return nil, false
	}
	t = types.Object(c.DB.Arena(c.Keys[0]), e)
	// Each item may search the whole heap, so a large sketch must not raise the steps as much as other values do.
	const memoryPerByte, bytesPerStep = 4, 16
	c.budget.AllowMemory(budget.Product(len(t), memoryPerByte))
	c.budget.AllowSteps(len(t) / bytesPerStep)
	return t, true
}

// freeTopKSteps is the work per item that is not charged to the budget, so that a command on a sketch of a usual size
// may have any number of items.
const freeTopKSteps = 2048

// chargeTopKItem charges the budget for hashing an item once per row, for searching the heap, and for adding the given
// increment. It returns false if the budget is exceeded.
func (c *Ctx) chargeTopKItem(p probabilistic.TopKParams, item []byte, increment uint32) bool {
	const slotsPerStep, freeDepth = 32, 64
	if p.Depth > freeDepth {
		c.budget.Scan(budget.Product(int(p.Depth), len(item)))
	}
	return c.budget.Step(max(0, int(p.Depth)+int(p.K/slotsPerStep)+p.MaxDecrements(increment)-freeTopKSteps))
}

// topKAdd implements TOPK.ADD key item [item ...].
func topKAdd(c *Ctx) { c.addToTopK(1) }

// topKIncrBy implements TOPK.INCRBY key item increment [item increment ...].
func topKIncrBy(c *Ctx) {
	if len(c.Args)%2 != 0 {
		c.wrongArity()
		return
	}
	c.addToTopK(2)
}

// topKIncrement returns the increment of the item in args, which may have the increment as a second element.
func topKIncrement(args [][]byte) (increment uint32, ok bool) {
	if len(args) == 1 {
		return 1, true
	}
	n, ok := num.ParseInt(args[1])
	return uint32(n), ok && n >= 0 && n <= maxTopKIncrement
}

// addToTopK counts the items, each of which has stride arguments. For each, it replies with the item that was expelled
// from the top k, or with null.
func (c *Ctx) addToTopK(stride int) {
	e := c.DB.Write(c.W, c.Keys[0])
	t, ok := c.topK(e)
	if !ok {
		return
	}
	args := c.Args[2:]
	valid, ok := c.prepareTopKAdd(t, args, stride)
	if !ok {
		return
	}
	a := c.DB.Arena(c.Keys[0])
	editor := probabilistic.TopKEditor{
		TopK:        t,
		BeforeWrite: func(from, to int) { types.BeforeObjectWrite(a, e, from, to) },
		Resize: func(size int) []byte {
			if e.Frozen() { // a snapshot may be reading the block, which must then not shrink
				size = max(size, len(types.Object(a, e)))
			}
			return types.ResizeObject(a, e, size)
		},
	}
	c.Array(len(args) / stride)
	for i := 0; i < valid; i += stride {
		increment, _ := topKIncrement(args[i : i+stride])
		mark := c.Mark()
		editor.Add(args[i], increment, c.Bulk)
		if c.Mark() == mark {
			c.Null()
		}
	}
	// As in Redis, the items before an invalid increment are counted, so the command is propagated even then. A replica
	// or an AOF load replays it without reporting the error.
	for i := valid; i < len(args); i += stride {
		if c.MustObey {
			c.Null()
		} else {
			c.Error(errTopKIncrement)
		}
	}
	if valid > 0 {
		c.changedWithoutEvent()
	}
}

// prepareTopKAdd returns the number of arguments before the first item with an invalid increment. ok is false if adding
// these items would exceed a limit; the command has then failed.
func (c *Ctx) prepareTopKAdd(t probabilistic.TopK, args [][]byte, stride int) (valid int, ok bool) {
	textBytes := 0
	for ; valid < len(args); valid += stride {
		increment, ok := topKIncrement(args[valid : valid+stride])
		if !ok {
			break
		}
		if !c.chargeTopKItem(t.Params(), args[valid], increment) {
			return 0, false
		}
		textBytes += len(args[valid])
	}
	size, ok := t.SizeAfter(textBytes)
	if !ok || (size > 0 && c.ChecksCapacity() && !c.DB.HasCapacity(c.Keys[0], size)) {
		c.Error(errTopKItems)
		return 0, false
	}
	return valid, true
}

// topKQuery implements TOPK.QUERY key item [item ...].
func topKQuery(c *Ctx) {
	c.replyPerTopKItem(func(t probabilistic.TopK, item []byte) { c.Bool(t.Contains(item)) })
}

// topKCount implements TOPK.COUNT key item [item ...].
func topKCount(c *Ctx) {
	c.replyPerTopKItem(func(t probabilistic.TopK, item []byte) { c.Int(int64(t.Count(item))) })
}

func (c *Ctx) replyPerTopKItem(reply func(t probabilistic.TopK, item []byte)) {
	t, ok := c.topK(c.DB.Read(c.W, c.Keys[0]))
	if !ok {
		return
	}
	c.Array(len(c.Args) - 2)
	for _, item := range c.Args[2:] {
		if !c.chargeTopKItem(t.Params(), item, 0) {
			return
		}
		reply(t, item)
	}
}

// topKList implements TOPK.LIST key [WITHCOUNT].
func topKList(c *Ctx) {
	if len(c.Args) > 3 {
		c.wrongArity()
		return
	}
	const keyword = "withcount"
	withCount := len(c.Args) == 3
	// Like Redis, accept any prefix of the keyword.
	if withCount && !c.Is(2, keyword[:min(len(keyword), len(c.Args[2]))]) {
		c.Error(errTopKWithCount)
		return
	}
	t, ok := c.topK(c.DB.Read(c.W, c.Keys[0]))
	if !ok {
		return
	}
	items := t.List()
	if withCount {
		c.Array(2 * len(items))
	} else {
		c.Array(len(items))
	}
	for _, item := range items {
		c.Bulk(item.Text)
		if withCount {
			c.Int(int64(item.Count))
		}
		if !c.replyFits() {
			return
		}
	}
}

// topKInfo implements TOPK.INFO key.
func topKInfo(c *Ctx) {
	t, ok := c.topK(c.DB.Read(c.W, c.Keys[0]))
	if !ok {
		return
	}
	p := t.Params()
	c.Map(4)
	c.Status("k")
	c.Int(int64(p.K))
	c.Status("width")
	c.Int(int64(p.Width))
	c.Status("depth")
	c.Int(int64(p.Depth))
	c.Status("decay")
	c.Double(p.Decay)
}
