package command

import (
	"errors"
	"math"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/timeseries"
)

var timeSeriesHandlers = Handlers{
	"ts.add":        tsAdd,
	"ts.alter":      tsAlter,
	"ts.create":     tsCreate,
	"ts.createrule": tsCreateRule,
	"ts.decrby":     tsDecrBy,
	"ts.del":        tsDel,
	"ts.deleterule": tsDeleteRule,
	"ts.get":        tsGet,
	"ts.incrby":     tsIncrBy,
	"ts.info":       tsInfo,
	"ts.madd":       tsMAdd,
	"ts.nrange":     tsNRange,
	"ts.nrevrange":  tsNRevRange,
	"ts.range":      tsRange,
	"ts.read":       tsRead,
	"ts.revrange":   tsRevRange,

	// Scripts that set up a Redis cluster send this command to each node that reports the module.
	"timeseries.refreshcluster": (*Ctx).OK,
}

const (
	errSeriesMissing   = "ERR TSDB: the key does not exist"
	errSeriesExists    = "ERR TSDB: key already exists"
	errSeriesWrongType = "ERR " + ErrWrongType
	errSeriesLatest    = "ERR TSDB: wrong 3rd argument"
)

// seriesError replies with an error from package timeseries.
func (c *Ctx) seriesError(err error) {
	if errors.Is(err, timeseries.ErrArity) {
		c.wrongArity()
	} else {
		c.Error(err.Error())
	}
}

// asSeries returns the series in e, the entry of k. ok is false if e is nil or has another type.
func (c *Ctx) asSeries(k keyspace.Key, e entry.Entry) (s timeseries.Series, ok bool) {
	if e.IsNil() || e.Type() != entry.TimeSeries {
		return s, false
	}
	return types.TimeSeries(c.DB.Arena(k), e), true
}

// requireSeries is like asSeries, but replies with an error on failure.
func (c *Ctx) requireSeries(k keyspace.Key, e entry.Entry) (s timeseries.Series, ok bool) {
	switch s, ok = c.asSeries(k, e); {
	case ok:
	case e.IsNil():
		c.Error(errSeriesMissing)
	default:
		c.Error(errSeriesWrongType)
	}
	return s, ok
}

// readSeries returns the series at c.Keys[i]. On failure it replies with an error.
func (c *Ctx) readSeries(i int) (s timeseries.Series, ok bool) {
	return c.requireSeries(c.Keys[i], c.DB.Read(c.W, c.Keys[i]))
}

// writeSeries is like readSeries, but looks up the key for writing.
func (c *Ctx) writeSeries(i int) (s timeseries.Series, ok bool) {
	return c.requireSeries(c.Keys[i], c.DB.Write(c.W, c.Keys[i]))
}

// defaultDuplicatePolicy returns the value of ts-duplicate-policy.
func (c *Ctx) defaultDuplicatePolicy() timeseries.DuplicatePolicy {
	policy, _ := timeseries.ParseDuplicatePolicy([]byte(c.Cfg.TsDuplicatePolicy))
	return policy
}

// seriesDefinition is what a new series starts with.
type seriesDefinition struct {
	timeseries.Settings
	labels timeseries.Labels
}

// parseDefinition parses the options of a new series. On failure it replies with an error.
func (c *Ctx) parseDefinition(options [][]byte) (d seriesDefinition, ok bool) {
	d.Settings = timeseries.Settings{
		Retention: c.Cfg.TsRetentionPolicy, ChunkSize: c.Cfg.TsChunkSizeBytes, Duplicates: c.defaultDuplicatePolicy(),
		IgnoreTime: c.Cfg.TsIgnoreMaxTimeDiff, IgnoreValue: c.Cfg.TsIgnoreMaxValDiff,
	}
	var err error
	if d.labels, _, err = timeseries.ParseLabels(options); err == nil {
		err = d.Parse(options)
	}
	if err != nil {
		c.seriesError(err)
	}
	return d, err == nil
}

// createSeries creates a series at k, which must not exist, and propagates its creation. The caller must report the key
// as modified.
func (c *Ctx) createSeries(k keyspace.Key, d seriesDefinition) timeseries.Series {
	a := c.DB.Arena(k)
	e := c.DB.Add(c.W, k, entry.TimeSeries, entry.Native, timeseries.New(a, d.Settings, d.labels))
	c.propagateDefinition("TS.CREATE", k, d)
	return types.TimeSeries(a, e)
}

// propagateDefinition propagates the named command with all settings of d, followed by its labels.
func (c *Ctx) propagateDefinition(command string, k keyspace.Key, d seriesDefinition) {
	if !c.Propagating() {
		return
	}
	argv := d.AppendOptions([][]byte{[]byte(command), k.Name})
	if len(d.labels) != 0 {
		argv = append(argv, []byte("LABELS"))
	}
	for name, value := range d.labels.All() {
		argv = append(argv, name, value)
	}
	c.Rewrite(argv...)
}

// tsCreate implements TS.CREATE key [options].
func tsCreate(c *Ctx) {
	d, ok := c.parseDefinition(c.Args[2:])
	if !ok {
		return
	}
	if !c.DB.Write(c.W, c.Keys[0]).IsNil() {
		c.Error(errSeriesExists)
		return
	}
	c.createSeries(c.Keys[0], d)
	c.Changed(0, config.NotifyModule, "ts.create", 1)
	c.OK()
}

// tsAlter implements TS.ALTER key [options].
func tsAlter(c *Ctx) {
	options := c.Args[2:]
	d, ok := c.parseDefinition(options)
	if !ok {
		return
	}
	s, ok := c.writeSeries(0)
	if !ok {
		return
	}
	settings := s.Settings()
	_ = settings.Parse(options) // parseDefinition has checked the options
	s.Configure(settings)
	if timeseries.IndexOf(options, "labels") >= 0 {
		s.SetLabels(d.labels)
		c.DB.Reindex(c.Keys[0])
	}
	c.Changed(0, config.NotifyModule, "ts.alter", 1)
	// Redis takes a label such as "retention" for an option, unless that option comes first.
	if len(d.labels) != 0 && settings.Duplicates != timeseries.NoPolicy { // NoPolicy has no name
		d.Settings = s.Settings()
		c.propagateDefinition("TS.ALTER", c.Keys[0], d)
	}
	c.OK()
}

// tsGet implements TS.GET key [LATEST].
func tsGet(c *Ctx) {
	if len(c.Args) > 3 {
		c.wrongArity()
		return
	}
	s, ok := c.readSeries(0)
	if !ok {
		return
	}
	sample, found := s.Last()
	if len(c.Args) == 3 {
		if !c.Is(2, "latest") {
			c.Error(errSeriesLatest)
			return
		}
		open, ok := c.openBucket(c.Keys[0], s)
		if !ok {
			return
		}
		if open != nil {
			sample, found = *open, true
		}
	}
	if found {
		timeseries.WriteSample(&c.Writer, sample.Time, sample.Value)
	} else {
		c.Array(0)
	}
}

// tsInfo implements TS.INFO key [DEBUG].
func tsInfo(c *Ctx) {
	if len(c.Args) > 3 {
		c.wrongArity()
		return
	}
	k := c.Keys[0]
	e := c.DB.Read(c.W, k)
	s, ok := c.requireSeries(k, e)
	if !ok || !c.lockLinks(k, s) {
		return
	}
	debug := len(c.Args) == 3 && c.Is(2, "debug")
	if debug {
		c.Map(16)
	} else {
		c.Map(14)
	}
	settings := s.Settings()
	samples, firstTime := s.Retained()
	last, _ := s.Last()
	c.intField("totalSamples", samples)
	c.intField("memoryUsage", int64(types.MemoryUsage(c.DB.Arena(k), e, measuredChunks)))
	c.intField("firstTimestamp", firstTime)
	c.intField("lastTimestamp", last.Time)
	c.intField("retentionTime", settings.Retention)
	c.intField("chunkCount", int64(s.NumChunks()))
	c.intField("chunkSize", int64(settings.ChunkSize))
	c.Status("chunkType")
	c.Status(settings.Encoding())
	c.Status("duplicatePolicy")
	if settings.Duplicates == timeseries.NoPolicy {
		c.Null()
	} else {
		c.Status(settings.Duplicates.String())
	}
	c.Status("labels")
	timeseries.WriteLabels(&c.Writer, s.Labels())
	c.replyLinks(k, s)
	c.intField("ignoreMaxTimeDiff", settings.IgnoreTime)
	c.Status("ignoreMaxValDiff")
	c.Double(settings.IgnoreValue)
	if debug {
		c.Status("keySelfName")
		c.Bulk(k.Name)
		c.replyChunks(s)
	}
}

// measuredChunks is the number of chunks from which TS.INFO extrapolates the memory usage.
const measuredChunks = 1024

func (c *Ctx) intField(name string, n int64) {
	c.Status(name)
	c.Int(n)
}

// replyLinks writes the fields sourceKey and rules of TS.INFO. It leaves out stale links, and links to keys whose names
// the user may not see. A link to a key that it sees but may not read is always listed, so that the reply tells
// nothing about the state of that key.
func (c *Ctx) replyLinks(k keyspace.Key, s timeseries.Series) {
	c.Status("sourceKey")
	source, listed := s.Source()
	if listed && c.MayUseKey(source, acl.Read) {
		_, listed = c.sourceOf(k, s, c.peek)
	}
	if listed && c.SeesKey(source) {
		c.Bulk(source)
	} else {
		c.Null()
	}
	c.Status("rules")
	mark, n := c.Mark(), 0
	for i := range s.NumRules() {
		rule := s.Rule(i)
		if !c.SeesKey(rule.Destination()) {
			continue
		}
		if _, ok := c.destinationOf(k, rule, c.peek); !ok && c.MayUseKey(rule.Destination(), acl.Read) {
			continue
		}
		n++
		if c.Proto == 3 {
			c.Bulk(rule.Destination())
			c.Array(3)
		} else {
			c.Array(4)
			c.Bulk(rule.Destination())
		}
		settings := rule.Settings()
		c.Int(settings.Bucket)
		c.Status(strings.ToUpper(settings.Aggregator.String()))
		c.Int(settings.Alignment)
	}
	if c.Proto == 3 {
		c.SetMap(mark, n)
	} else {
		c.SetArray(mark, n)
	}
}

// replyChunks writes the field Chunks of TS.INFO DEBUG.
func (c *Ctx) replyChunks(s timeseries.Series) {
	c.Status("Chunks")
	c.Array(s.NumChunks())
	for chunk := range s.Chunks() {
		c.Map(5)
		c.intField("startTimestamp", chunk.From)
		c.intField("endTimestamp", chunk.To)
		c.intField("samples", int64(chunk.Samples))
		c.intField("size", int64(chunk.Size))
		c.Status("bytesPerSample")
		if ratio := float64(float32(chunk.Size) / float32(chunk.Samples)); math.IsInf(ratio, 0) {
			c.Double(0)
		} else {
			c.Double(ratio)
		}
	}
}
