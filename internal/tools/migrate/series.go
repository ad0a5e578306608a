package migrate

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
	"vermilion/internal/types/timeseries"
)

// A compaction rule links two time series: the source has the rule, and the destination names its source. A snapshot
// contains these links and RESTORE accepts them, but DUMP leaves them out. For a series that is read with DUMP, the
// tool therefore asks for the links separately and adds them to the payload.

var seriesType = entry.TimeSeries.String()

// links holds the links of a time series.
type links struct {
	source *string // the key whose rule writes to the series; nil if there is none
	rules  []rule
}

// rule is a compaction rule.
type rule struct {
	destination string
	timeseries.RuleSettings
	// latest is the reply of TS.GET LATEST for the destination, which includes the open bucket. Its time is noSample or
	// unknownSample if there is no such reply.
	latest timeseries.Sample
}

const (
	noSample      = -1
	unknownSample = -2 // RedisTimeSeries before 1.8 does not have LATEST
)

// keys returns the keys at the other ends of the links.
func (l *links) keys() (keys []string) {
	if l.source != nil {
		keys = append(keys, *l.source)
	}
	for _, r := range l.rules {
		keys = append(keys, r.destination)
	}
	return keys
}

// readLinks returns the links of each of the given series. A key that no longer holds a series has no links.
func (c *client) readLinks(db int, keys []string) ([]links, error) {
	infos, err := c.each(db, keys, func(key string) []string { return []string{"TS.INFO", key} })
	if err != nil {
		return nil, err
	}
	all := make([]links, len(keys))
	var rules []*rule
	var destinations []string
	for i, info := range infos {
		if all[i], err = parseLinks(info); err != nil {
			return nil, fmt.Errorf("TS.INFO %.100q: %w", keys[i], err)
		}
		for j := range all[i].rules {
			rules = append(rules, &all[i].rules[j])
			destinations = append(destinations, all[i].rules[j].destination)
		}
	}
	samples, err := c.each(db, destinations, func(key string) []string { return []string{"TS.GET", key, "LATEST"} })
	for i, v := range samples {
		rules[i].latest = parseSample(v)
	}
	return all, err
}

// parseLinks extracts the links from a reply of TS.INFO.
func parseLinks(info resp.Value) (l links, err error) {
	values := pairsOf(info)
	if source, ok := values["sourceKey"]; ok && !source.Null {
		l.source = &source.Str
	}
	for _, v := range values["rules"].Elems {
		if len(v.Elems) < 3 {
			return l, fmt.Errorf("unexpected compaction rule %s", v)
		}
		aggregator, ok := timeseries.ParseAggregator([]byte(v.Elems[2].Str))
		if !ok || v.Elems[1].Int <= 0 || len(l.rules) == timeseries.MaxRules {
			return l, fmt.Errorf("unsupported compaction rule %s", v)
		}
		r := rule{destination: v.Elems[0].Str}
		r.Aggregator, r.Bucket = aggregator, v.Elems[1].Int
		if len(v.Elems) > 3 {
			r.Alignment = v.Elems[3].Int
		}
		l.rules = append(l.rules, r)
	}
	return l, nil
}

// parseSample parses a reply of TS.GET.
func parseSample(v resp.Value) timeseries.Sample {
	if v.IsError() {
		return timeseries.Sample{Time: unknownSample}
	}
	if len(v.Elems) != 2 {
		return timeseries.Sample{Time: noSample}
	}
	value, err := strconv.ParseFloat(v.Elems[1].Str, 64)
	if err != nil { // such as "-nan"
		value = math.NaN()
	}
	return timeseries.Sample{Time: v.Elems[0].Int, Value: value}
}

// difference describes how the links in the target differ from l. It returns "" if they are equal.
func (l *links) difference(target *links) string {
	if (l.source == nil) != (target.source == nil) || (l.source != nil && *l.source != *target.source) {
		return "the compaction rule that writes to the series differs"
	}
	others := map[string]rule{}
	for _, r := range target.rules {
		others[r.destination] = r
	}
	for _, r := range l.rules {
		other, ok := others[r.destination]
		switch {
		case !ok:
			return fmt.Sprintf("the compaction rule for %.100q is missing in the target", r.destination)
		case r.RuleSettings != other.RuleSettings:
			return fmt.Sprintf("the compaction rule for %.100q differs", r.destination)
		case r.latest.Time == unknownSample || other.latest.Time == unknownSample:
		case r.latest.Time != other.latest.Time || !timeseries.NearlyEqual(r.latest.Value, other.latest.Value):
			return fmt.Sprintf("the latest bucket of the compaction rule for %.100q differs", r.destination)
		}
	}
	if len(target.rules) != len(l.rules) {
		return "the target has a compaction rule that the source does not have"
	}
	return ""
}

// addTo adds the links to a series that has none. It returns the destinations whose open buckets it cannot rebuild.
func (l *links) addTo(r *rdb.Record) (inexact []string, err error) {
	err = withModule(r, func(m *rdb.Module) error {
		return withSeries(m, func(a *arena.Arena, root arena.Ref, s timeseries.Series) {
			s.Unlink() // old versions of RedisTimeSeries do dump the links
			if l.source != nil {
				s.SetSource([]byte(*l.source))
			}
			for i, rule := range l.rules {
				s.AddRule([]byte(rule.destination), rule.RuleSettings)
				if rule.latest.Time == unknownSample || !s.Rule(i).Resume(rule.latest) {
					inexact = append(inexact, rule.destination)
				}
			}
			s.AssumeTruncated()
			w := rdb.NewWriter(nil, rdb.WriteOptions{Compress: true})
			w.Module(seriesType, timeseries.Type.Version, func(to object.Writer) {
				to.Text(r.Name)
				timeseries.Type.MultiBlock.Save(a, root, to)
			})
			r.Raw = w.Take()
		})
	})
	return inexact, err
}

// mayBreakLinks reports whether the migration can separate two linked keys.
func (s *Scope) mayBreakLinks(to *client) bool { return s.Match != "" || to.isCluster() }

// checkLinks reports a problem for each compaction rule of a record that cannot work in the target.
func checkLinks(r *rdb.Record, scope *Scope, to *client, report *report) {
	if !scope.mayBreakLinks(to) || moduleName(r) != seriesType {
		return
	}
	const lost = "the compaction rule from %.100q to %.100q is lost: %s"
	// A series that cannot be loaded is reported when the target rejects it.
	_ = withModule(r, func(m *rdb.Module) error {
		return withSeries(m, func(_ *arena.Arena, _ arena.Ref, s timeseries.Series) {
			if source, ok := s.Source(); ok && !scope.includes(source) {
				report.problem(lost, source, r.Name, "its source is not selected")
			}
			for i := range s.NumRules() {
				switch destination := s.Rule(i).Destination(); {
				case !scope.includes(destination):
					report.problem(lost, r.Name, destination, "its destination is not selected")
				case to.slot(destination) != to.slot(r.Name):
					report.problem(lost, r.Name, destination, "the keys are in different hash slots")
				}
			}
		})
	})
}

// seriesMemory holds one decoded series at a time.
var seriesMemory struct {
	sync.Mutex
	arena *arena.Arena // nil until the first use
}

// errNewEncoding means that a module value was written by a later version of its module than the tool knows.
var errNewEncoding = errors.New("the value has an unknown encoding version")

// withSeries decodes a time series and passes it to fn, which must not retain it.
func withSeries(m *rdb.Module, fn func(a *arena.Arena, root arena.Ref, s timeseries.Series)) (err error) {
	_, version := m.Type()
	if version > timeseries.Type.Version {
		return errNewEncoding
	}
	seriesMemory.Lock()
	defer seriesMemory.Unlock()
	if seriesMemory.arena == nil {
		if seriesMemory.arena, err = arena.New(arena.Fit(1)); err != nil {
			return fmt.Errorf("reserving memory for a time series: %w", err)
		}
	}
	a := seriesMemory.arena
	unlimited := object.LoadLimits{Reserve: func(int) error { return nil }}
	root, err := types.LoadObject(a, entry.TimeSeries, m, version, unlimited)
	if err != nil {
		return err
	}
	fn(a, root, timeseries.Open(a, root, nil))
	timeseries.Type.MultiBlock.FreeStep(a, root, math.MaxInt)
	a.Free(root)
	return nil
}
