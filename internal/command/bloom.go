package command

import (
	"fmt"
	"slices"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types/probabilistic"
)

// bloomHandlers begin their own budgets if they need one; see insertion.
var bloomHandlers = Handlers{
	"bf.add":    bfAdd,
	"bf.card":   bfCard,
	"bf.debug":  bfDebug,
	"bf.exists": bfExists,
	"bf.info":   bfInfo,
	"bf.insert": bfInsert,
	"bf.madd":   bfMAdd,
}

var budgetedBloomHandlers = Handlers{
	"bf.loadchunk": bfLoadChunk,
	"bf.mexists":   bfMExists,
	"bf.reserve":   bfReserve,
	"bf.scandump":  bfScanDump,
}

var bloomKind = filterKind{
	typ: entry.Bloom, loadChunk: "BF.LOADCHUNK", size: probabilistic.BloomSize, make: probabilistic.MakeBloom,
}

const (
	errBloomFull    = "ERR non scaling filter is full"
	errBloomGrowth  = "ERR problem inserting into filter"
	errBloomBadData = "ERR received bad data"
)

// bloomDefaults returns the configured settings for new filters.
func (c *Ctx) bloomDefaults() probabilistic.BloomSettings {
	return probabilistic.BloomSettings{
		Capacity:   c.Cfg.BfInitialSize,
		ErrorRate:  c.Cfg.BfErrorRate,
		Expansion:  c.Cfg.BfExpansionFactor,
		NonScaling: c.Cfg.BfExpansionFactor == 0,
		Pad:        !c.MustObey, // a master that pads a filter sends its header
	}
}

// bfReserve implements BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING].
func bfReserve(c *Ctx) {
	if len(c.Args) > 7 {
		c.wrongArity()
		return
	}
	settings := c.bloomDefaults()
	if errText := c.parseBloomReserve(&settings); errText != "" {
		c.Error(errText)
		return
	}
	c.reserveFilter(&bloomKind, settings.Header(), errFilterMemory)
}

// parseBloomReserve parses the arguments of BF.RESERVE into s. As in RedisBloom, unknown options are ignored.
func (c *Ctx) parseBloomReserve(s *probabilistic.BloomSettings) (errText string) {
	errorRate, ok := num.ParseFloat(c.Args[2])
	if !ok {
		return "ERR bad error rate"
	}
	if !(errorRate > 0 && errorRate < 1) {
		return "ERR error rate must be in the range (0.000000, 1.000000)"
	}
	s.ErrorRate = min(errorRate, config.MaxBloomErrorRate)
	s.Capacity, ok = num.ParseInt(c.Args[3])
	if !ok {
		return "ERR bad capacity"
	}
	if s.Capacity < 1 || s.Capacity > config.MaxFilterCapacity {
		return fmt.Sprintf("ERR capacity must be in the range [1, %d]", config.MaxFilterCapacity)
	}
	s.NonScaling = s.NonScaling || c.findOption(4, "nonscaling") != 0
	option := c.findOption(4, "expansion")
	if option == 0 {
		return ""
	}
	if option == len(c.Args)-1 {
		return "ERR no expansion"
	}
	s.Expansion, ok = num.ParseInt(c.Args[option+1])
	switch {
	case !ok:
		return "ERR bad expansion"
	case s.Expansion != 0 && s.NonScaling:
		return "Nonscaling filters cannot expand"
	case s.Expansion < 0 || s.Expansion > config.MaxFilterExpansion:
		return fmt.Sprintf("ERR expansion must be in the range [0, %d]", config.MaxFilterExpansion)
	}
	s.NonScaling = s.Expansion == 0
	return ""
}

// bloomInsertOptions holds the arguments of a command that adds items to a Bloom filter.
type bloomInsertOptions struct {
	probabilistic.BloomSettings // used if the command creates the filter
	noCreate                    bool
	firstItem                   int  // index of the first item in the arguments
	multiple                    bool // the reply is an array
}

// bfAdd implements BF.ADD key item.
func bfAdd(c *Ctx) { c.addToBloom(&bloomInsertOptions{BloomSettings: c.bloomDefaults(), firstItem: 2}) }

// bfMAdd implements BF.MADD key item [item ...].
func bfMAdd(c *Ctx) {
	c.addToBloom(&bloomInsertOptions{BloomSettings: c.bloomDefaults(), firstItem: 2, multiple: true})
}

// bfInsert implements BF.INSERT key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] [NONSCALING]
// ITEMS item [item ...].
func bfInsert(c *Ctx) {
	o := bloomInsertOptions{BloomSettings: c.bloomDefaults(), multiple: true}
	for i := 2; i < len(c.Args) && o.firstItem == 0; i++ {
		switch {
		case c.startsWith(i, "i"):
			o.firstItem = i + 1
		case c.startsWith(i, "noc"):
			o.noCreate = true
		case c.startsWith(i, "n"):
			o.NonScaling = true
		case !c.startsWith(i, "c") && !c.startsWith(i, "e"):
			c.Error(errFilterOption)
			return
		case i+1 < len(c.Args):
			if errText := c.parseBloomSetting(i, &o.BloomSettings); errText != "" {
				c.Error(errText)
				return
			}
			i++
		}
	}
	if o.firstItem == 0 || o.firstItem == len(c.Args) {
		c.wrongArity()
		return
	}
	o.NonScaling = o.NonScaling || o.Expansion == 0
	c.addToBloom(&o)
}

// parseBloomSetting parses the option CAPACITY, ERROR or EXPANSION of BF.INSERT, which starts at argument i, into s.
func (c *Ctx) parseBloomSetting(i int, s *probabilistic.BloomSettings) (errText string) {
	value := c.Args[i+1]
	switch {
	case c.startsWith(i, "c"):
		capacity, ok := num.ParseInt(value)
		if !ok || capacity < 1 || capacity > config.MaxFilterCapacity {
			return errBadCapacity
		}
		s.Capacity = capacity
	case c.startsWith(i, "er"):
		errorRate, ok := num.ParseFloat(value)
		if !ok || !(errorRate > 0 && errorRate < 1) {
			return "Bad error rate"
		}
		s.ErrorRate = min(errorRate, config.MaxBloomErrorRate)
	default:
		expansion, ok := num.ParseInt(value)
		if !ok || expansion < 0 || expansion > config.MaxFilterExpansion {
			return "Bad expansion"
		}
		s.Expansion = expansion
	}
	return ""
}

// addToBloom adds the command's items to the filter at c.Keys[0], creating it if necessary, and replies.
func (c *Ctx) addToBloom(o *bloomInsertOptions) {
	c.beginBudget()
	in := insertion{c: c, e: c.DB.Write(c.W, c.Keys[0])}
	if in.e.IsNil() && !o.noCreate {
		in.e, in.created = c.createFilter(&bloomKind, o.Header(), errFilterMemory)
		if !in.created {
			return
		}
	} else if !c.requireFilter(in.e, entry.Bloom) {
		return
	}
	// A filter that has filled up may grow in proportion to its size.
	c.budget.AllowInput(len(c.filterBlock(in.e)))
	c.allowItems(len(c.Args) - o.firstItem)
	mark, answered := c.Mark(), 0
	for i := o.firstItem; i < len(c.Args); i++ {
		outcome := in.addToBloom(c.Args[i])
		in.record(i, outcome)
		c.replyBloomOutcome(outcome)
		answered++
		if outcome == probabilistic.Full { // as in RedisBloom, the reply ends here
			break
		}
	}
	if o.multiple {
		c.SetArray(mark, answered)
	}
	in.finish()
}

// addToBloom adds an item, growing the filter if necessary. It returns NeedsGrowth if a limit prevents that.
func (in *insertion) addToBloom(item []byte) probabilistic.Outcome {
	c := in.c
	if c.budget.Err() != nil {
		return probabilistic.NeedsGrowth
	}
	filter := probabilistic.Bloom(c.filterBlock(in.e))
	outcome := filter.Add(item, c.budget, in.beforeWrite)
	if outcome != probabilistic.NeedsGrowth {
		return outcome
	}
	pad := !c.MustObey
	size, ok := filter.GrownSize(pad)
	if !ok || !in.extend(filter.Size(), size) {
		return outcome
	}
	filter = c.filterBlock(in.e)
	if filter.Grow(pad, in.beforeWrite) {
		in.propagateFilter()
	}
	return filter.Add(item, nil, in.beforeWrite)
}

// propagateFilter propagates the whole filter, because a replica would not arrive at the same one by itself. The
// command follows, and finds the items that it has added so far already present.
func (in *insertion) propagateFilter() {
	c := in.c
	if !c.Propagating() {
		return
	}
	expiry := int64(0)
	if ms, ok := in.e.Expiry(); ok {
		expiry = ms
	}
	payload := c.Payload(c.Keys[0], in.e)
	c.Rewrite([]byte("RESTORE"), c.Args[1], num.AppendInt(nil, expiry), payload, []byte("REPLACE"), []byte("ABSTTL"))
}

func (c *Ctx) replyBloomOutcome(outcome probabilistic.Outcome) {
	switch {
	case outcome == probabilistic.NeedsGrowth:
		c.Error(errBloomGrowth)
	case outcome == probabilistic.Full && !c.MustObey: // Redis propagates the items that did not fit
		c.Error(errBloomFull)
	default:
		c.Bool(outcome == probabilistic.Added)
	}
}

// bfExists implements BF.EXISTS key item.
func bfExists(c *Ctx) {
	filter := probabilistic.Bloom(c.peekFilter(entry.Bloom))
	c.Bool(filter != nil && filter.Contains(c.Args[2], nil))
}

// bfMExists implements BF.MEXISTS key item [item ...].
func bfMExists(c *Ctx) {
	filter, items := probabilistic.Bloom(c.peekFilter(entry.Bloom)), c.Args[2:]
	c.allowItems(len(items))
	c.Array(len(items))
	for i := 0; i < len(items) && c.budget.Err() == nil; i++ {
		c.Bool(filter != nil && filter.Contains(items[i], c.budget))
	}
}

// bfCard implements BF.CARD key.
func bfCard(c *Ctx) {
	e, ok := c.Read(0, entry.Bloom)
	switch {
	case !ok:
	case e.IsNil():
		c.Int(0)
	default:
		c.Int(int64(probabilistic.Bloom(c.filterBlock(e)).Items()))
	}
}

// bloomInfoField is a field of the reply to BF.INFO.
type bloomInfoField struct {
	option, label string
	value         int64
	isNull        bool
}

func bloomInfoFields(filter probabilistic.Bloom) []bloomInfoField {
	// The size is reported as RedisBloom computes it, including the sizes of its C structures.
	const filterOverhead, subFilterOverhead = 32, 64
	capacity, size := uint64(0), uint64(filterOverhead)
	for _, shape := range filter.Shapes() {
		capacity += shape.Capacity
		size += subFilterOverhead + shape.Bytes
	}
	return []bloomInfoField{
		{option: "capacity", label: "Capacity", value: int64(capacity)},
		{option: "size", label: "Size", value: int64(size)},
		{option: "filters", label: "Number of filters", value: int64(filter.NumFilters())},
		{option: "items", label: "Number of items inserted", value: int64(filter.Items())},
		{option: "expansion", label: "Expansion rate", value: int64(filter.Expansion()), isNull: !filter.Scales()},
	}
}

// bfInfo implements BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION].
func bfInfo(c *Ctx) {
	if len(c.Args) > 3 {
		c.wrongArity()
		return
	}
	filter := c.readFilter(entry.Bloom)
	if filter == nil {
		return
	}
	fields := bloomInfoFields(filter)
	if len(c.Args) == 3 {
		fields = slices.DeleteFunc(fields, func(f bloomInfoField) bool { return !c.Is(2, f.option) })
	}
	if len(fields) == 0 {
		c.Error("Invalid information value")
		return
	}
	labeled := len(c.Args) == 2 || c.Proto == 3
	if labeled {
		c.Map(len(fields))
	} else {
		c.Array(len(fields))
	}
	for _, field := range fields {
		if labeled {
			c.Status(field.label)
		}
		if field.isNull {
			c.Null()
		} else {
			c.Int(field.value)
		}
	}
}

// bfDebug implements BF.DEBUG key.
func bfDebug(c *Ctx) {
	filter := probabilistic.Bloom(c.readFilter(entry.Bloom))
	if filter == nil {
		return
	}
	c.Array(1 + filter.NumFilters())
	c.BulkString(fmt.Sprintf("size:%d", filter.Items()))
	for _, s := range filter.Shapes() {
		c.BulkString(fmt.Sprintf("bytes:%d bits:%d hashes:%d hashwidth:%d capacity:%d size:%d ratio:%.6g",
			s.Bytes, 8*s.Bytes, s.Hashes, filter.HashWidth(), s.Capacity, s.Items, s.ErrorRate))
	}
}

// bfScanDump implements BF.SCANDUMP key iterator. Iterator 0 yields the header. Any other iterator is one more than a
// position in the filter's bit arrays.
func bfScanDump(c *Ctx) {
	filter := probabilistic.Bloom(c.readFilter(entry.Bloom))
	if filter == nil {
		return
	}
	iterator, ok := c.IntArgOr(2, "Second argument must be numeric")
	if !ok {
		return
	}
	if iterator == 0 {
		c.replyChunk(1, filter.Header())
	} else if chunk := filter.Chunk(iterator - 1); chunk != nil {
		c.replyChunk(iterator+int64(len(chunk)), chunk)
	} else {
		c.replyChunk(0, nil)
	}
}

// bfLoadChunk implements BF.LOADCHUNK key iterator data. The iterator is the one that BF.SCANDUMP returned with the
// data, so it refers to the end of the chunk.
func bfLoadChunk(c *Ctx) {
	iterator, ok := c.IntArgOr(2, "ERR Second argument must be numeric")
	if !ok {
		return
	}
	e, data := c.DB.Write(c.W, c.Keys[0]), c.Args[3]
	if e.IsNil() && iterator == 1 {
		c.reserveFilter(&bloomKind, data, errBloomBadData)
		return
	}
	if !c.requireFilter(e, entry.Bloom) {
		return
	}
	if iterator <= 0 || iterator < int64(len(data)) {
		c.Error(errBloomBadData)
		return
	}
	from, to, ok := probabilistic.Bloom(c.filterBlock(e)).Locate(iterator - 1 - int64(len(data)))
	switch {
	case !ok:
		c.Error("ERR invalid offset - no link found")
	case len(data) > to-from:
		c.Error("ERR invalid chunk - Too big for current filter")
	default:
		c.storeChunk(e, from, data)
	}
}
