package command

import (
	"fmt"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/probabilistic"
)

// cuckooHandlers begin their own budgets if they need one; see insertion.
var cuckooHandlers = Handlers{
	"cf.add":      func(c *Ctx) { cfAdd(c, false) },
	"cf.addnx":    func(c *Ctx) { cfAdd(c, true) },
	"cf.compact":  cfCompact,
	"cf.count":    cfCount,
	"cf.debug":    cfDebug,
	"cf.del":      cfDel,
	"cf.exists":   cfExists,
	"cf.info":     cfInfo,
	"cf.insert":   func(c *Ctx) { cfInsert(c, false) },
	"cf.insertnx": func(c *Ctx) { cfInsert(c, true) },
}

var budgetedCuckooHandlers = Handlers{
	"cf.loadchunk": cfLoadChunk,
	"cf.mexists":   cfMExists,
	"cf.reserve":   cfReserve,
	"cf.scandump":  cfScanDump,
}

var cuckooKind = filterKind{
	typ: entry.Cuckoo, loadChunk: "CF.LOADCHUNK", size: probabilistic.CuckooSize, make: probabilistic.MakeCuckoo,
}

const (
	errCuckooCreate     = "ERR Could not create filter"
	errCuckooFull       = "Filter is full"
	errCuckooGrowth     = "ERR Insufficient memory"
	errCuckooExpansions = "Maximum expansions reached"
	errCuckooPosition   = "Invalid position"
)

// cuckooDefaults returns the configured settings for new filters.
func (c *Ctx) cuckooDefaults() probabilistic.CuckooSettings {
	return probabilistic.CuckooSettings{
		Capacity:      c.Cfg.CfInitialSize,
		BucketSize:    c.Cfg.CfBucketSize,
		MaxIterations: c.Cfg.CfMaxIterations,
		Expansion:     c.Cfg.CfExpansionFactor,
	}
}

// cfReserve implements CF.RESERVE key capacity [BUCKETSIZE size] [MAXITERATIONS n] [EXPANSION expansion]. As in
// RedisBloom, unknown options are ignored.
func cfReserve(c *Ctx) {
	if len(c.Args)%2 == 0 {
		c.wrongArity()
		return
	}
	s := c.cuckooDefaults()
	var ok bool
	s.Capacity, ok = c.IntArgOr(2, errBadCapacity)
	ok = ok && c.parseCuckooSetting("MAXITERATIONS", 1, config.MaxCuckooIterations, &s.MaxIterations)
	ok = ok && c.parseCuckooSetting("BUCKETSIZE", 1, config.MaxCuckooBucketSize, &s.BucketSize)
	ok = ok && c.parseCuckooSetting("EXPANSION", 0, config.MaxFilterExpansion, &s.Expansion)
	if !ok {
		return
	}
	if s.Capacity < 2*s.BucketSize || s.Capacity > config.MaxFilterCapacity {
		c.Error(fmt.Sprintf("Capacity must be in the range [2 * BUCKETSIZE, %d]", config.MaxFilterCapacity))
		return
	}
	c.reserveFilter(&cuckooKind, s.Header(), errFilterMemory)
}

// parseCuckooSetting stores the value of an option of CF.RESERVE in setting, if the option is present. It replies with
// an error and returns false unless the value is between low and high.
func (c *Ctx) parseCuckooSetting(option string, low, high int64, setting *int64) (ok bool) {
	i := c.findOption(3, strings.ToLower(option))
	if i == 0 {
		return true
	}
	if i+1 < len(c.Args) {
		*setting, ok = num.ParseInt(c.Args[i+1])
	}
	if !ok {
		c.Error("Couldn't parse " + option)
		return false
	}
	if *setting < low || *setting > high {
		c.Error(fmt.Sprintf("%s: value must be in the range [%d, %d]", option, low, high))
		return false
	}
	return true
}

// cuckooInsertOptions holds the arguments of a command that adds items to a cuckoo filter.
type cuckooInsertOptions struct {
	probabilistic.CuckooSettings // used if the command creates the filter
	noCreate                     bool
	unique                       bool // an item that seems to be present is not added again
	firstItem                    int  // index of the first item in the arguments
	multiple                     bool // the reply is an array
}

// cfAdd implements CF.ADD and CF.ADDNX key item.
func cfAdd(c *Ctx, unique bool) {
	c.addToCuckoo(&cuckooInsertOptions{CuckooSettings: c.cuckooDefaults(), unique: unique, firstItem: 2})
}

// cfInsert implements CF.INSERT and CF.INSERTNX key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...].
func cfInsert(c *Ctx, unique bool) {
	o := cuckooInsertOptions{CuckooSettings: c.cuckooDefaults(), unique: unique, multiple: true}
	for i := 2; i < len(c.Args) && o.firstItem == 0; i++ {
		switch {
		case c.startsWith(i, "i"):
			o.firstItem = i + 1
		case c.startsWith(i, "n"):
			o.noCreate = true
		case !c.startsWith(i, "c"):
			c.Error(errFilterOption)
			return
		case i+1 < len(c.Args):
			i++
			if !c.parseCuckooCapacity(i, &o.CuckooSettings) {
				return
			}
		}
	}
	if o.firstItem == 0 || o.firstItem == len(c.Args) {
		c.wrongArity()
		return
	}
	c.addToCuckoo(&o)
}

// parseCuckooCapacity parses argument i of CF.INSERT into s.Capacity. On failure it replies with an error.
func (c *Ctx) parseCuckooCapacity(i int, s *probabilistic.CuckooSettings) (ok bool) {
	s.Capacity, ok = c.IntArgOr(i, errBadCapacity)
	if !ok {
		return false
	}
	// The master has checked the capacity against its own bucket size, which may be different.
	tooSmall := s.Capacity < 2*s.BucketSize && !c.MustObey
	if tooSmall || s.Capacity > config.MaxFilterCapacity {
		c.Error(fmt.Sprintf("Capacity must be in the range [cf-bucket-size * 2, %d]", config.MaxFilterCapacity))
		return false
	}
	return true
}

// openCuckoo begins an insertion, creating the filter if necessary. On failure it replies with an error.
func (c *Ctx) openCuckoo(o *cuckooInsertOptions) (in insertion, ok bool) {
	in = insertion{c: c, e: c.DB.Write(c.W, c.Keys[0])}
	create := in.e.IsNil() && !o.noCreate
	numFilters := 1
	if !create {
		if !c.requireFilter(in.e, entry.Cuckoo) {
			return in, false
		}
		numFilters = probabilistic.Cuckoo(c.filterBlock(in.e)).NumFilters()
	}
	switch {
	case int64(numFilters) >= c.Cfg.CfMaxExpansions && !c.MustObey:
		c.Error(errCuckooExpansions)
		return in, false
	case !create:
		return in, true
	case o.Capacity < 2*o.BucketSize:
		c.Error(errCuckooCreate)
		return in, false
	}
	in.e, in.created = c.createFilter(&cuckooKind, o.Header(), errFilterMemory)
	return in, in.created
}

// addToCuckoo adds the command's items to the filter at c.Keys[0], creating it if necessary, and replies.
func (c *Ctx) addToCuckoo(o *cuckooInsertOptions) {
	c.beginBudget()
	in, ok := c.openCuckoo(o)
	if !ok {
		return
	}
	// A filter may grow in proportion to its contents. Its size is no measure of those, because a few copies of one
	// item are enough to make it grow.
	filter := probabilistic.Cuckoo(c.filterBlock(in.e))
	c.budget.AllowInput(int(min(filter.Items(), uint64(len(filter)))))
	c.allowItems(len(c.Args) - o.firstItem)
	if o.multiple {
		c.Array(len(c.Args) - o.firstItem)
	}
	for i := o.firstItem; i < len(c.Args); i++ {
		outcome := in.addToCuckoo(c.Args[i], o.unique)
		in.record(i, outcome)
		c.replyCuckooOutcome(outcome, o)
	}
	in.finish()
}

// addToCuckoo adds an item, growing the filter if necessary. It returns NeedsGrowth if a limit prevents that.
func (in *insertion) addToCuckoo(item []byte, unique bool) probabilistic.Outcome {
	c := in.c
	if c.budget.Err() != nil {
		return probabilistic.NeedsGrowth
	}
	filter := probabilistic.Cuckoo(c.filterBlock(in.e))
	if unique && filter.Contains(item, c.budget) {
		return probabilistic.Present
	}
	outcome := filter.Add(item, c.budget, in.beforeWrite)
	if outcome != probabilistic.NeedsGrowth {
		return outcome
	}
	size, ok := filter.GrownSize()
	if !ok || !in.extend(filter.Size(), size) {
		return outcome
	}
	filter = c.filterBlock(in.e)
	filter.Grow(in.beforeWrite)
	return filter.Add(item, nil, in.beforeWrite)
}

func (c *Ctx) replyCuckooOutcome(outcome probabilistic.Outcome, o *cuckooInsertOptions) {
	asInteger := o.multiple && (o.unique || c.Proto != 3)
	switch {
	// A replica or the target of a slot migration must not lose an item silently.
	case outcome == probabilistic.NeedsGrowth && (!o.multiple || c.MustObey):
		c.Error(errCuckooGrowth)
	case outcome == probabilistic.Full && !o.multiple:
		c.Error(errCuckooFull)
	case !asInteger:
		c.Bool(outcome == probabilistic.Added)
	case outcome == probabilistic.Added:
		c.Int(1)
	case outcome == probabilistic.Present:
		c.Int(0)
	default:
		c.Int(-1)
	}
}

// cfExists implements CF.EXISTS key item.
func cfExists(c *Ctx) {
	filter := probabilistic.Cuckoo(c.peekFilter(entry.Cuckoo))
	c.Bool(filter != nil && filter.Contains(c.Args[2], nil))
}

// cfMExists implements CF.MEXISTS key item [item ...].
func cfMExists(c *Ctx) {
	filter, items := probabilistic.Cuckoo(c.peekFilter(entry.Cuckoo)), c.Args[2:]
	c.allowItems(len(items))
	c.Array(len(items))
	for i := 0; i < len(items) && c.budget.Err() == nil; i++ {
		c.Bool(filter != nil && filter.Contains(items[i], c.budget))
	}
}

// cfCount implements CF.COUNT key item.
func cfCount(c *Ctx) {
	filter := probabilistic.Cuckoo(c.peekFilter(entry.Cuckoo))
	if filter == nil {
		c.Int(0)
		return
	}
	c.Int(int64(filter.Count(c.Args[2])))
}

// cfDel implements CF.DEL key item.
func cfDel(c *Ctx) {
	a, e := c.DB.Arena(c.Keys[0]), c.DB.Write(c.W, c.Keys[0])
	if e.IsNil() || e.Type() != entry.Cuckoo {
		c.Error("Not found")
		return
	}
	filter := probabilistic.Cuckoo(types.Object(a, e))
	deleted := filter.Delete(c.Args[2], func(from, to int) { types.BeforeObjectWrite(a, e, from, to) })
	if deleted {
		types.TrimObject(a, e, filter.Size())
		c.changedWithoutEvent()
	}
	c.Bool(deleted)
}

// cfCompact implements CF.COMPACT key.
func cfCompact(c *Ctx) {
	a, e := c.DB.Arena(c.Keys[0]), c.DB.Write(c.W, c.Keys[0])
	if e.IsNil() || e.Type() != entry.Cuckoo {
		c.Error("Cuckoo filter was not found")
		return
	}
	filter := probabilistic.Cuckoo(types.Object(a, e))
	filter.Compact(func(from, to int) { types.BeforeObjectWrite(a, e, from, to) })
	types.TrimObject(a, e, filter.Size())
	c.changedWithoutEvent()
	c.OK()
}

// cfInfo implements CF.INFO key.
func cfInfo(c *Ctx) {
	filter := probabilistic.Cuckoo(c.readFilter(entry.Cuckoo))
	if filter == nil {
		return
	}
	// The size is reported as RedisBloom computes it, including the sizes of its C structures.
	const filterOverhead, subFilterOverhead = 40, 16
	slots := filter.Size() - probabilistic.CuckooHeaderSize
	fields := []struct {
		label string
		value int64
	}{
		{"Size", int64(filterOverhead + subFilterOverhead*filter.NumFilters() + slots)},
		{"Number of buckets", int64(filter.Buckets())},
		{"Number of filters", int64(filter.NumFilters())},
		{"Number of items inserted", int64(filter.Items())},
		{"Number of items deleted", int64(filter.Deletions())},
		{"Bucket size", int64(filter.BucketSize())},
		{"Expansion rate", int64(filter.Expansion())},
		{"Max iterations", int64(filter.MaxIterations())},
	}
	c.Map(len(fields))
	for _, field := range fields {
		c.Status(field.label)
		c.Int(field.value)
	}
}

// cfDebug implements CF.DEBUG key.
func cfDebug(c *Ctx) {
	f := probabilistic.Cuckoo(c.readFilter(entry.Cuckoo))
	if f == nil {
		return
	}
	c.BulkString(fmt.Sprintf("bktsize:%d buckets:%d items:%d deletes:%d filters:%d max_iterations:%d expansion:%d",
		f.BucketSize(), f.Buckets(), f.Items(), f.Deletions(), f.NumFilters(), f.MaxIterations(), f.Expansion()))
}

// cfScanDump implements CF.SCANDUMP key iterator. The iterators are like those of BF.SCANDUMP. An empty filter has no
// chunks, not even a header.
func cfScanDump(c *Ctx) {
	iterator, ok := num.ParseInt(c.Args[2])
	if !ok || iterator < 0 {
		c.Error(errCuckooPosition)
		return
	}
	filter := probabilistic.Cuckoo(c.readFilter(entry.Cuckoo))
	if filter == nil {
		return
	}
	chunk := filter.Chunk(iterator - 1)
	switch {
	case filter.Items() != 0 && iterator == 0:
		c.replyChunk(1, filter.Header())
	case filter.Items() != 0 && chunk != nil:
		c.replyChunk(iterator+int64(len(chunk)), chunk)
	default:
		c.Array(2)
		c.Int(0)
		c.Null()
	}
}

// cfLoadChunk implements CF.LOADCHUNK key iterator data.
func cfLoadChunk(c *Ctx) {
	iterator, ok := num.ParseInt(c.Args[2])
	if !ok || iterator == 0 {
		c.Error(errCuckooPosition)
		return
	}
	data := c.Args[3]
	if iterator == 1 {
		errHeader := "Couldn't create filter!"
		if len(data) != probabilistic.CuckooHeaderSize {
			errHeader = "Invalid header"
		}
		c.reserveFilter(&cuckooKind, data, errHeader)
		return
	}
	e := c.DB.Write(c.W, c.Keys[0])
	if !c.requireFilter(e, entry.Cuckoo) {
		return
	}
	from, to, ok := probabilistic.Cuckoo(c.filterBlock(e)).Locate(max(iterator, 0) - 1 - int64(len(data)))
	if !ok || len(data) == 0 || len(data) > to-from {
		c.Error("Couldn't load chunk!")
		return
	}
	c.storeChunk(e, from, data)
}
