package command

import (
	"math"
	"slices"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types/timeseries"
)

const (
	errRangeNumKeys     = "ERR TSDB: numkeys must be a positive integer"
	errRangeAggregators = "ERR TSDB: the number of AGGREGATION arguments must be equal to numkeys"

	errReadTimeout  = "TSDB: BLOCK milliseconds must be a non-negative integer"
	errReadMinCount = "TSDB: BLOCK min_count must be a positive integer"
	errReadMaxCount = "TSDB: MAX_COUNT must be a positive integer"
	errReadCounts   = "TSDB: BLOCK min_count must be <= MAX_COUNT"
	errReadTime     = "TSDB: invalid timestamp"
	errReadBlock    = "TSDB: blocking TS.READ (with BLOCK) is not allowed inside MULTI, EVAL, " +
		"or a deny-blocking context"
)

// A range query starts under the locks of its keys. If it has not finished after lockedRangeWork, it copies the
// compressed chunks that it still needs, and goes on as a Task. The unit of work is reading one sample.
const (
	rangeStepWork   = 1 << 10
	rangeValueWork  = 8 // formatting one value
	lockedRangeWork = 64 << 10
)

// rangeReply is a Task that runs range queries on one or more series, and joins their rows by time.
type rangeReply struct {
	columns []rangeColumn // one for each key
	joined  bool          // the reply has the format of TS.NRANGE
	reverse bool
	limit   int64 // maximum number of rows; 0 for no limit
	budget  budget.Budget

	rows    resp.Writer
	numRows int64
	values  []float64 // of the current row
	err     error
}

// rangeColumn is the query on one series.
type rangeColumn struct {
	query   *timeseries.Query
	version uint64 // of the series
	width   int
	rows    timeseries.Rows
	next    int // index in rows
	done    bool
}

func (col *rangeColumn) hasRow() bool { return col.next < len(col.rows.Times) }

// Run implements Task.
func (r *rangeReply) Run() { r.run(math.MaxInt) }

// run continues for about the given amount of work, and reports whether the reply is complete or has failed.
func (r *rangeReply) run(work int) (done bool) {
	for ; work > 0; work -= rangeValueWork * len(r.values) {
		for i := range r.columns {
			for col := &r.columns[i]; !col.hasRow() && !col.done; work -= rangeStepWork {
				if work <= 0 {
					return false
				}
				if !r.fetch(col) {
					return true
				}
			}
		}
		if !r.writeRow() {
			return true
		}
	}
	return false
}

// fetch replaces the rows of a column with its next ones, if any. It returns false if the reply has failed.
func (r *rangeReply) fetch(col *rangeColumn) bool {
	memory := col.query.MemoryUsage()
	col.rows.Reset()
	col.next, col.done = 0, col.query.Step(&col.rows, rangeStepWork)
	r.err = col.query.Err()
	if !r.budget.Alloc(col.query.MemoryUsage() - memory) {
		r.err = r.budget.Err()
	}
	return r.err == nil
}

// nextTime returns the time of the next row.
func (r *rangeReply) nextTime() (t int64, ok bool) {
	for i := range r.columns {
		if col := &r.columns[i]; col.hasRow() && (!ok || col.rows.Times[col.next] > t == r.reverse) {
			t, ok = col.rows.Times[col.next], true
		}
	}
	return t, ok
}

// writeRow writes the next row, in which a series without a sample has NaN. It reports whether more rows may follow.
func (r *rangeReply) writeRow() (more bool) {
	t, ok := r.nextTime()
	if !ok {
		return false
	}
	r.values = r.values[:0]
	for i := range r.columns {
		col := &r.columns[i]
		if col.hasRow() && col.rows.Times[col.next] == t {
			r.values = append(r.values, col.rows.Values[col.next*col.width:][:col.width]...)
			col.next++
			continue
		}
		for range col.width {
			r.values = append(r.values, math.NaN())
		}
	}
	if r.joined {
		r.rows.Array(2)
		r.rows.Int(t)
		r.rows.Array(len(r.values))
		for _, v := range r.values {
			timeseries.WriteValue(&r.rows, v)
		}
	} else {
		timeseries.WriteSample(&r.rows, t, r.values...)
	}
	r.numRows++
	if !r.budget.Reply(len(r.rows.Buf)) {
		r.err = r.budget.Err()
	}
	return r.err == nil && r.numRows != r.limit
}

// replyRanges replies with the given range of each series, which are those at c.Keys, or suspends the command.
func (c *Ctx) replyRanges(series []timeseries.Series, ranges []timeseries.Range, joined bool) {
	r := &rangeReply{
		columns: make([]rangeColumn, len(series)), joined: joined, reverse: ranges[0].Reverse, limit: ranges[0].Count,
		budget: c.Cfg.NewBudget(), rows: resp.Writer{Proto: c.Proto},
	}
	for i, s := range series {
		var open *timeseries.Sample
		if ranges[i].Latest {
			var ok bool
			if open, ok = c.openBucket(c.Keys[i], s); !ok {
				return
			}
		}
		r.columns[i] = rangeColumn{query: s.Query(&ranges[i], open), version: s.Version(), width: ranges[i].Width()}
	}
	if !r.run(lockedRangeWork) && r.detach() {
		if c.suspend(Suspension{For: ForTask, Task: r, Offload: OffloadAlways}) {
			return
		}
		r.Run()
	}
	c.replyRows(r)
}

// detach lets the queries continue without locks. It returns false if the reply has failed. Only the copies of a series
// that the command names more than once count toward the memory limit.
func (r *rangeReply) detach() bool {
	copied := map[uint64]bool{}
	for i := range r.columns {
		col := &r.columns[i]
		size := col.query.Detach()
		if copied[col.version] && !r.budget.Alloc(size) {
			r.err = r.budget.Err()
			return false
		}
		copied[col.version] = true
	}
	return true
}

func (c *Ctx) replyRows(r *rangeReply) {
	if r.err != nil {
		c.Error(r.err.Error())
		return
	}
	c.Array(int(r.numRows))
	c.Buf = append(c.Buf, r.rows.Buf...)
}

// resumeRanges replies if the command is being resumed after its task, and reports whether it did. The reply shows the
// series as they were when the command began. If they have changed since, a client that caches replies would miss the
// invalidation, so the command must run again for it.
func (c *Ctx) resumeRanges() (replied bool) {
	r, ok := c.Resumed.(*rangeReply)
	if !ok {
		return false
	}
	if c.Tracked {
		for i, k := range c.Keys {
			if s, ok := c.asSeries(k, c.peek(k)); !ok || s.Version() != r.columns[i].version {
				return false
			}
		}
	}
	c.replyRows(r)
	return true
}

func tsRange(c *Ctx)    { rangeOfSeries(c, false) }
func tsRevRange(c *Ctx) { rangeOfSeries(c, true) }

// rangeOfSeries implements TS.RANGE and TS.REVRANGE key from to [options].
func rangeOfSeries(c *Ctx, reverse bool) {
	if c.resumeRanges() {
		return
	}
	s, ok := c.readSeries(0)
	if !ok {
		return
	}
	r, err := timeseries.ParseRange(c.Args[2:])
	if err != nil {
		c.seriesError(err)
		return
	}
	r.Reverse = reverse
	c.replyRanges([]timeseries.Series{s}, []timeseries.Range{r}, false)
}

func tsNRange(c *Ctx)    { joinRanges(c, false) }
func tsNRevRange(c *Ctx) { joinRanges(c, true) }

// joinRanges implements TS.NRANGE and TS.NREVRANGE numkeys key [key ...] from to [options].
func joinRanges(c *Ctx, reverse bool) {
	if c.resumeRanges() {
		return
	}
	n, ok := num.ParseInt(c.Args[1])
	if !ok || n <= 0 {
		c.Error(errRangeNumKeys)
		return
	}
	if n > int64(len(c.Args)-4) {
		c.wrongArity()
		return
	}
	ranges, err := parseJoinedRanges(c.Args[2+n:], int(n))
	if err != nil {
		c.seriesError(err)
		return
	}
	series := make([]timeseries.Series, n)
	for i := range series {
		if series[i], ok = c.readSeries(i); !ok {
			return
		}
		ranges[i].Reverse = reverse
	}
	c.replyRanges(series, ranges, true)
}

// parseJoinedRanges parses the arguments of TS.NRANGE that follow its n keys. They differ from those of TS.RANGE in
// that AGGREGATION has a list of aggregators for each key.
func parseJoinedRanges(args [][]byte, n int) ([]timeseries.Range, error) {
	var aggregators [][]timeseries.Aggregator
	if lists, found := timeseries.After(args, "aggregation"); found && n > 1 {
		for i := range n {
			if i == len(lists) || isInteger(lists[i]) {
				return nil, timeseries.Error(errRangeAggregators)
			}
			list, err := timeseries.ParseAggregators(lists[i])
			if err != nil {
				return nil, err
			}
			aggregators = append(aggregators, list)
		}
		if len(lists) > n {
			if _, isExtra := timeseries.ParseAggregator(lists[n]); isExtra {
				return nil, timeseries.Error(errRangeAggregators)
			}
		}
		args = slices.Concat(args[:len(args)-len(lists)+1], lists[n:])
	}
	shared, err := timeseries.ParseRange(args)
	if err != nil {
		return nil, err
	}
	ranges := slices.Repeat([]timeseries.Range{shared}, n)
	for i, list := range aggregators {
		ranges[i].Aggregators = list
	}
	return ranges, nil
}

func isInteger(arg []byte) bool {
	_, ok := num.ParseInt(arg)
	return ok
}

// seriesRead is a parsed TS.READ command.
type seriesRead struct {
	from     int64
	minCount int64 // samples to wait for; 0 without BLOCK
	maxCount int64 // 0 for no limit
	deadline int64 // Unix ms; 0 for none
	// the read is for samples after the time math.MaxInt64, which cannot exist
	exhausted bool
}

// parseSeriesRead parses the options of TS.READ. On failure it replies with an error.
func (c *Ctx) parseSeriesRead() (r seriesRead, ok bool) {
	options, expected := c.Args[3:], 0
	block, blocks := timeseries.After(options, "block")
	limit, limited := timeseries.After(options, "max_count")
	if blocks {
		expected += 3
	}
	if limited {
		expected += 2
	}
	if len(options) != expected {
		c.wrongArity()
		return r, false
	}
	errText := ""
	if blocks {
		errText = r.parseBlock(block, c.Now())
	}
	if limited && errText == "" {
		errText = r.parseLimit(limit)
	}
	if errText != "" {
		c.Error(errText)
	}
	return r, errText == ""
}

func (r *seriesRead) parseBlock(args [][]byte, now int64) (errText string) {
	if len(args) < 2 || !isInteger(args[1]) {
		return errReadTimeout
	}
	timeout, ok := num.ParseInt(args[0])
	if !ok || timeout < 0 {
		return errReadTimeout
	}
	if timeout != 0 && timeout < math.MaxInt64-now {
		r.deadline = now + timeout
	}
	r.minCount, _ = num.ParseInt(args[1])
	if r.minCount <= 0 {
		return errReadMinCount
	}
	return ""
}

func (r *seriesRead) parseLimit(args [][]byte) (errText string) {
	if len(args) == 0 || !isInteger(args[0]) {
		return errReadMaxCount
	}
	r.maxCount, _ = num.ParseInt(args[0])
	switch {
	case r.maxCount <= 0:
		return errReadMaxCount
	case r.minCount > r.maxCount:
		return errReadCounts
	}
	return ""
}

// tsRead implements TS.READ key timestamp [BLOCK milliseconds min-count] [MAX_COUNT max-count]. The timestamp may be
// "-" for the first sample, "+" for the last, or "$" for those after the last.
func tsRead(c *Ctx) {
	if c.resumeRanges() {
		return
	}
	r, ok := c.parseSeriesRead()
	if !ok {
		return
	}
	cursor := string(c.Args[2])
	if cursor != "-" && cursor != "+" && cursor != "$" {
		if r.from, ok = timeseries.ParseTime(c.Args[2]); !ok {
			c.Error(errReadTime)
			return
		}
	}
	e, ok := c.Read(0, entry.TimeSeries)
	if !ok {
		return
	}
	if s, ok := c.asSeries(c.Keys[0], e); ok {
		if last, ok := s.Last(); ok && cursor == "+" {
			r.from = last.Time
		} else if ok && cursor == "$" {
			r.from, r.exhausted = last.Time+1, last.Time == math.MaxInt64
		}
	}
	if r.reply(c, e, r.minCount) {
		return
	}
	// A timeout replies with the samples so far, so it is a retry rather than a Deadline.
	wait := Suspension{
		For: ForKeys, Type: entry.TimeSeries, WakeOnDelete: true, Keys: c.Keys, RetryAt: r.deadline, Serve: r.serve,
	}
	if !c.suspend(wait) {
		c.Error(errReadBlock)
	}
}

// serve resumes a blocked TS.READ.
func (r seriesRead) serve(c *Ctx) {
	e, ok := c.checkType(c.peek(c.Keys[0]), entry.TimeSeries)
	if !ok {
		return
	}
	minCount := r.minCount
	if e.IsNil() || (r.deadline != 0 && c.Now() > r.deadline) {
		minCount = 0
	}
	if !r.reply(c, e, minCount) {
		c.Suspension.RetryAt = r.deadline
	}
}

// reply replies with the samples of the series in e, which may be nil, if there are at least minCount. It reports
// whether it did.
func (r seriesRead) reply(c *Ctx, e entry.Entry, minCount int64) bool {
	s, ok := c.asSeries(c.Keys[0], e)
	ok = ok && !r.exhausted
	switch {
	case minCount > 0 && !(ok && s.HasSamples(r.from, minCount)):
		return false
	case ok:
		rest := timeseries.Range{From: r.from, To: math.MaxInt64, Count: r.maxCount}
		c.replyRanges([]timeseries.Series{s}, []timeseries.Range{rest}, false)
	default:
		c.Array(0)
	}
	return true
}
