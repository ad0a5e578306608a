package command

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types/timeseries"
)

const (
	errSampleValue        = "ERR TSDB: invalid value"
	errSampleTime         = "ERR TSDB: invalid timestamp"
	errSampleNegativeTime = "ERR TSDB: invalid timestamp, must be a nonnegative integer"
	errSampleKey          = "ERR TSDB: the key is not a TSDB key"
	errSampleTooOld       = "ERR TSDB: Timestamp is older than retention"
	errSampleRefused      = "ERR TSDB: Error at upsert, update is not supported when DUPLICATE_POLICY is set to " +
		"BLOCK mode, or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM"

	errIncreaseAmount = "ERR TSDB: invalid increase/decrease value"
	errIncreaseTime   = "TSDB: timestamp must be equal to or higher than the maximum existing timestamp"
	errIncreaseNaN    = "ERR TSDB: cannot increment/decrement NaN value"

	errDeleteExpired = "ERR TSDB: When a series has compactions, deleting samples or compaction buckets beyond the " +
		"series retention period is not possible"
)

var (
	wordTSAdd       = []byte("TS.ADD")
	wordTSMAdd      = []byte("TS.MADD")
	wordTSIncrBy    = []byte("TS.INCRBY")
	wordTSDecrBy    = []byte("TS.DECRBY")
	wordOnDuplicate = []byte("ON_DUPLICATE")
	wordTimestamp   = []byte("TIMESTAMP")
)

func isAutomaticTime(arg []byte) bool { return len(arg) == 1 && arg[0] == '*' }

// sampleTime parses the time of a new sample. On failure it replies with an error.
func (c *Ctx) sampleTime(arg []byte) (t int64, ok bool) {
	if isAutomaticTime(arg) {
		return c.Now(), true
	}
	switch t, ok = num.ParseInt(arg); {
	case !ok:
		c.Error(errSampleTime)
	case t < 0:
		c.Error(errSampleNegativeTime)
	}
	return t, ok && t >= 0
}

// explicitTime returns the argument to propagate for the time of a new sample.
func (c *Ctx) explicitTime(arg []byte) []byte {
	if isAutomaticTime(arg) {
		return num.AppendInt(c.scratch[:0], c.Now())
	}
	return arg
}

// sampleArgs parses arguments i and i+1 as a time and a value. On failure it replies with an error.
func (c *Ctx) sampleArgs(i int) (sample timeseries.Sample, ok bool) {
	if sample.Value, ok = timeseries.ParseValue(c.Args[i+1]); !ok {
		c.Error(errSampleValue)
		return sample, false
	}
	sample.Time, ok = c.sampleTime(c.Args[i])
	return sample, ok
}

// checkSampleCapacity reports whether the stripe of k has the capacity to add a sample to the series s. If not, it
// replies with an error.
func (c *Ctx) checkSampleCapacity(k keyspace.Key, s timeseries.Series) bool {
	if c.ChecksCapacity() && !c.DB.HasCapacity(k, s.MaxGrowth()) {
		c.Error(ErrOOM)
		return false
	}
	return true
}

// prepareSample does what must precede addSample at time t on the existing series s at k. If it returns false, the
// handler must return, as after lockLinked.
func (c *Ctx) prepareSample(k keyspace.Key, s timeseries.Series, t int64) bool {
	return c.prepareRules(k, s, t) && c.checkRuleCost(s, t) && c.checkSampleCapacity(k, s)
}

// checkRuleCost reports whether the rules of s can afford to follow a change at time t. If not, it replies with an
// error.
func (c *Ctx) checkRuleCost(s timeseries.Series, t int64) bool {
	if !c.MustObey && s.IsTooCostly(t, maddBaseCost) {
		c.Error(budget.ErrSteps.Error())
		return false
	}
	return true
}

// policyOf returns the duplicate policy that applies to a series.
func (c *Ctx) policyOf(s timeseries.Series) timeseries.DuplicatePolicy {
	if policy := s.Settings().Duplicates; policy != timeseries.NoPolicy {
		return policy
	}
	return c.defaultDuplicatePolicy()
}

// addSample adds a sample to the series s at k, applies the series' rules, and replies. It reports whether the
// series has changed, in which case the caller must report k as modified.
func (c *Ctx) addSample(
	k keyspace.Key, s timeseries.Series, sample timeseries.Sample, policy timeseries.DuplicatePolicy,
) (changed bool) {
	switch change := s.Add(sample, policy); change.Outcome {
	case timeseries.TooOld:
		c.Error(errSampleTooOld)
	case timeseries.Refused:
		c.Error(errSampleRefused)
	case timeseries.Ignored:
		last, _ := s.Last()
		c.Int(last.Time)
	default:
		c.applyRules(k, s, sample.Time, change)
		c.Int(sample.Time)
		return true
	}
	return false
}

func (c *Ctx) applyRules(k keyspace.Key, s timeseries.Series, t int64, change timeseries.Change) {
	for i := 0; i < s.NumRules(); {
		rule := s.Rule(i)
		var dst linkedSeries
		if rule.NeedsDestination(t) {
			var ok bool
			if dst, ok = c.destinationOf(k, rule, c.write); !ok {
				s.DeleteRule(i)
				continue
			}
		}
		if rule.Added(change, dst.Series) {
			c.ChangedKey(c.DB, dst.key, config.NotifyModule, "ts.add:dest", 1)
		}
		i++
	}
}

// tsAdd implements TS.ADD key timestamp value [options]. Only ON_DUPLICATE applies to an existing series.
func tsAdd(c *Ctx) {
	sample, ok := c.sampleArgs(2)
	if !ok {
		return
	}
	k, options := c.Keys[0], c.Args[4:]
	e := c.DB.Write(c.W, k)
	s, exists := c.asSeries(k, e)
	if !exists && !e.IsNil() {
		c.Error(errSampleKey)
		return
	}
	if !exists {
		if s, ok = c.createImplicitly(options); !ok {
			return
		}
		options = nil
	}
	policy, err := timeseries.ParsePolicyOption(options, "on_duplicate", c.policyOf(s))
	if err != nil {
		c.seriesError(err)
		return
	}
	if (exists && !c.prepareSample(k, s, sample.Time)) || !c.addSample(k, s, sample, policy) {
		return
	}
	c.Changed(0, config.NotifyModule, "ts.add", 1)
	if c.Propagating() {
		argv := append(c.shortArgv[:0], wordTSAdd, k.Name, c.explicitTime(c.Args[2]), c.Args[3])
		if policy != s.Settings().Duplicates {
			argv = append(argv, wordOnDuplicate, []byte(policy.String()))
		}
		c.Rewrite(argv...)
	}
}

// A sample that arrives out of order costs as much as decoding its chunk and the buckets of its rules. One TS.MADD may
// decode maddBaseCost samples, plus maddSampleCost for each of its own. That is enough for chunks of the default size.
const (
	maddBaseCost   = 16 << 20
	maddSampleCost = 64 << 10
)

// prepareMAdd calls prepareRules for all series of a TS.MADD. usesDefault is true if one of them has no duplicate
// policy of its own. If ok is false, the handler must return, as after lockLinked.
func (c *Ctx) prepareMAdd() (usesDefault, ok bool) {
	for _, k := range c.eachKey() {
		if s, ok := c.asSeries(k, c.peek(k)); ok {
			if !c.prepareRules(k, s, anyTime) {
				return false, false
			}
			usesDefault = usesDefault || s.Settings().Duplicates == timeseries.NoPolicy
		}
	}
	return usesDefault, true
}

// tsMAdd implements TS.MADD key timestamp value [key timestamp value ...]. Each sample succeeds or fails on its own.
func tsMAdd(c *Ctx) {
	if len(c.Args)%3 != 1 {
		c.wrongArity()
		return
	}
	usesDefault, ok := c.prepareMAdd()
	if !ok {
		return
	}
	var accepted [][]byte
	if c.Propagating() && !usesDefault { // TS.MADD has no option to tell a replica the policy
		accepted = append(make([][]byte, 0, len(c.Args)), wordTSMAdd)
	}
	allowance := maddBaseCost + budget.Product(maddSampleCost, len(c.Keys))
	c.Array(len(c.Keys))
	for i, k := range c.Keys {
		policy, changed := c.maddSample(i, &allowance)
		if !changed {
			continue
		}
		c.Changed(i, config.NotifyModule, "ts.add", 1)
		if time, value := c.explicitTime(c.Args[3*i+2]), c.Args[3*i+3]; usesDefault {
			c.Rewrite(wordTSAdd, k.Name, time, value, wordOnDuplicate, []byte(policy.String()))
		} else if accepted != nil {
			accepted = append(accepted, k.Name, time, value)
		}
	}
	if accepted != nil {
		c.Rewrite(accepted...)
	}
}

// maddSample is addSample for sample i of a TS.MADD. It subtracts the cost from allowance, and returns the policy used.
func (c *Ctx) maddSample(i int, allowance *int) (policy timeseries.DuplicatePolicy, changed bool) {
	sample, ok := c.sampleArgs(3*i + 2)
	if !ok {
		return policy, false
	}
	k := c.Keys[i]
	s, ok := c.asSeries(k, c.DB.Write(c.W, k))
	if !ok {
		c.Error(errSampleKey)
		return policy, false
	}
	if last, _ := s.Last(); *allowance < 0 && sample.Time <= last.Time && !c.MustObey {
		c.Error(budget.ErrSteps.Error())
		return policy, false
	}
	*allowance -= s.Cost(sample.Time)
	policy = c.policyOf(s)
	return policy, c.checkRuleCost(s, sample.Time) && c.checkSampleCapacity(k, s) && c.addSample(k, s, sample, policy)
}

func tsIncrBy(c *Ctx) { increaseSeries(c, 1, wordTSIncrBy, "ts.incrby") }
func tsDecrBy(c *Ctx) { increaseSeries(c, -1, wordTSDecrBy, "ts.decrby") }

// increaseSeries implements TS.INCRBY and TS.DECRBY key amount [TIMESTAMP timestamp] [options].
func increaseSeries(c *Ctx, sign float64, name []byte, event string) {
	k, options := c.Keys[0], c.Args[3:]
	e := c.DB.Write(c.W, k)
	s, exists := c.asSeries(k, e)
	if !exists && !e.IsNil() {
		c.Error(errSeriesWrongType)
		return
	}
	amount, ok := c.floatArgOr(2, errIncreaseAmount)
	if !ok {
		return
	}
	t := c.Now()
	if args, found := timeseries.After(timeseries.WithoutLabels(options), "timestamp"); found && len(args) == 0 {
		c.Error(errSampleTime)
		return
	} else if found {
		if t, ok = c.sampleTime(args[0]); !ok {
			return
		}
	}
	if !exists {
		if s, ok = c.createImplicitly(options); !ok {
			return
		}
	}
	switch last, _ := s.Last(); {
	case t < last.Time:
		c.Error(errIncreaseTime)
	case math.IsNaN(last.Value):
		c.Error(errIncreaseNaN)
	case exists && !c.prepareSample(k, s, t):
	case c.addSample(k, s, timeseries.Sample{Time: t, Value: last.Value + sign*amount}, timeseries.KeepLast):
		c.Changed(0, config.NotifyGeneric, event, 1)
		c.Rewrite(append(c.shortArgv[:0], name, k.Name, c.Args[2], wordTimestamp, num.AppendInt(c.scratch[:0], t))...)
	}
}

// createImplicitly creates the series c.Keys[0] for a command that adds a sample, together with the destinations and
// rules of ts-compaction-policy. If ok is false, the handler must return, as after lockLinked.
func (c *Ctx) createImplicitly(options [][]byte) (s timeseries.Series, ok bool) {
	k := c.Keys[0]
	d, ok := c.parseDefinition(options)
	if !ok {
		return s, false
	}
	if c.ChecksCapacity() && !c.DB.HasCapacity(k, 2*d.ChunkSize+len(d.labels)) {
		c.Error(ErrOOM)
		return s, false
	}
	policy := c.Cfg.TsCompactionPolicy
	for _, compaction := range policy {
		if !c.prepareCompaction(k, compactionKey(k.Name, compaction), len(policy)*(len(d.labels)+2*len(k.Name))) {
			return s, false
		}
	}
	s = c.createSeries(k, d)
	for _, compaction := range policy {
		c.addCompaction(k, s, d.labels, compaction)
	}
	return s, true
}

// compactionKey returns the key of the destination that ts-compaction-policy creates for a source.
func compactionKey(source []byte, compaction config.Compaction) []byte {
	name := fmt.Appendf(nil, "%s_%s_%d", source, strings.ToUpper(compaction.Aggregator), compaction.Bucket)
	if compaction.Alignment != 0 {
		name = fmt.Appendf(name, "_%d", compaction.Alignment)
	}
	return name
}

// prepareCompaction locks the key of a new destination for k, and checks that the user may create it with size bytes.
// If it returns false, the handler must return, as after lockLinked.
func (c *Ctx) prepareCompaction(k keyspace.Key, name []byte, size int) bool {
	switch dst, ok := c.linkedKey(k, name); {
	case !ok:
	case !c.MayUseKey(name, acl.Write):
		c.Error(errLinkDenied)
		return false
	case !c.requireLinked(k, name):
		return false
	case (c.ChecksCapacity() && !c.DB.HasCapacity(dst, size)) || len(name) > entry.MaxLen:
		c.Error(ErrOOM)
		return false
	}
	return true
}

// addCompaction creates a destination and a rule for the new series s at k. As in Redis, it does nothing if the
// destination's key exists or is in another hash slot.
func (c *Ctx) addCompaction(k keyspace.Key, s timeseries.Series, labels timeseries.Labels, rule config.Compaction) {
	dstKey, ok := c.linkedKey(k, compactionKey(k.Name, rule))
	if !ok || !c.DB.Write(c.W, dstKey).IsNil() {
		return
	}
	name, bucket := bytes.ToUpper([]byte(rule.Aggregator)), strconv.AppendInt(nil, rule.Bucket, 10)
	dst := c.createSeries(dstKey, seriesDefinition{
		Settings: timeseries.Settings{
			Retention: rule.Retention, ChunkSize: c.Cfg.TsChunkSizeBytes, Duplicates: c.defaultDuplicatePolicy(),
			Uncompressed: c.Cfg.TsEncoding == "uncompressed",
		},
		labels: slices.Clip(labels).Append([]byte("aggregation"), name).Append([]byte("time_bucket"), bucket),
	})
	aggregator, _ := timeseries.ParseAggregator(name)
	settings := timeseries.RuleSettings{Aggregator: aggregator, Bucket: rule.Bucket, Alignment: rule.Alignment}
	s.AddRule(dstKey.Name, settings)
	dst.SetSource(k.Name)
	c.DB.Reindex(dstKey)
	c.ChangedKey(c.DB, dstKey, config.NotifyModule, "ts.create", 1)
	c.Rewrite([]byte("TS.CREATERULE"), k.Name, dstKey.Name, []byte("AGGREGATION"), name, bucket,
		strconv.AppendInt(nil, rule.Alignment, 10))
}

// tsDel implements TS.DEL key from to.
func tsDel(c *Ctx) {
	r, err := timeseries.ParseRange(c.Args[2:])
	if err != nil {
		c.seriesError(err)
		return
	}
	k := c.Keys[0]
	s, ok := c.writeSeries(0)
	if !ok || !c.prepareRules(k, s, anyTime) {
		return
	}
	for i := range s.NumRules() {
		if _, ok := c.destinationOf(k, s.Rule(i), c.write); ok && !s.Rule(i).CanDeleteFrom(r.From) {
			c.Error(errDeleteExpired)
			return
		}
	}
	if r.From > r.To {
		c.Int(0)
		return
	}
	last, _ := s.Last()
	if !c.checkRuleCost(s, r.From) || !c.checkRuleCost(s, min(r.To, last.Time)) {
		return
	}
	n := s.Delete(r.From, r.To)
	c.eachDestination(k, s, func(rule timeseries.Rule, dst linkedSeries) {
		if rule.Deleted(r.From, r.To, last.Time, dst.Series) {
			c.DB.Modified(c.W, dst.key)
		}
	})
	c.Changed(0, config.NotifyModule, "ts.del", 1)
	c.Int(n)
}
