package config

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/num"
)

func (c *Config) timeSeriesParams() []*Param {
	return []*Param{
		parsed("ts-compaction-policy", Module|Group, &c.TsCompactionPolicy, nil, parseCompactions, formatCompactions),
		integer("ts-retention-policy", Module|Group, &c.TsRetentionPolicy, 0, math.MaxInt64, 0),
		integer("ts-chunk-size-bytes", Module|Group, &c.TsChunkSizeBytes, 48, 1<<20, 4096).check(checkChunkSize),
		word("ts-duplicate-policy", Module|Group, &c.TsDuplicatePolicy, "duplicate policy",
			"block", "first", "last", "min", "max", "sum"),
		word("ts-encoding", Module|Group, &c.TsEncoding, "encoding", "compressed", "uncompressed"),
		integer("ts-ignore-max-time-diff", Module|Group, &c.TsIgnoreMaxTimeDiff, 0, math.MaxInt64, 0),
		parsed("ts-ignore-max-val-diff", Module|Group, &c.TsIgnoreMaxValDiff, 0, parseValueDiff, formatValueDiff),
		integer("ts-num-threads", Module, &c.TsNumThreads, 1, 16, 3),
		word("ts-libmr-protocol", Module, &c.TsLibmrProtocol, "libmr protocol", "INTERNAL", "GEARS"),
	}
}

// parsedValue implements a string parameter that is stored in parsed form.
type parsedValue[T any] struct {
	field  *T
	def    T
	parse  func(string) (T, error)
	format func(T) string
}

func parsed[T any](name string, f Flags, field *T, def T, parse func(string) (T, error), format func(T) string) *Param {
	return &Param{Name: name, Kind: Text, Flags: f, val: &parsedValue[T]{field, def, parse, format}}
}

// word declares a string parameter that must be one of the given words, in any case. The first word is the default.
// what names the parameter in errors.
func word(name string, f Flags, field *string, what string, words ...string) *Param {
	parse := func(s string) (string, error) {
		i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, s) })
		if i < 0 {
			return "", errors.New("Invalid " + what + ": " + s)
		}
		return words[i], nil
	}
	return parsed(name, f, field, words[0], parse, func(s string) string { return s })
}

func (v *parsedValue[T]) set(args []string) (bool, error) {
	value, err := v.parse(cstr(args[0]))
	if err != nil {
		return false, err
	}
	changed := v.format(value) != v.get()
	*v.field = value
	return changed, nil
}

func (v *parsedValue[T]) get() string            { return v.format(*v.field) }
func (v *parsedValue[T]) reset()                 { *v.field = v.def }
func (v *parsedValue[T]) snapshot() func() error { return snapshotField(v.field) }

func (v *parsedValue[T]) rewrite(w *Rewriter, name string) {
	current := v.get()
	(&textValue{field: &current, def: v.format(v.def)}).rewrite(w, name)
}

func checkChunkSize(n int64) error {
	if n%8 != 0 {
		return errors.New("TSDB: CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]")
	}
	return nil
}

func parseValueDiff(s string) (float64, error) {
	f, ok := num.ParseFloat([]byte(s))
	if !ok || f < 0 || f > math.MaxFloat64 {
		return 0, errors.New("Invalid value for `ts-ignore-max-val-diff`")
	}
	return f, nil
}

// formatValueDiff uses six decimal places, as Redis does, unless that would change the value.
func formatValueDiff(f float64) string {
	s := strconv.FormatFloat(f, 'f', 6, 64)
	if back, _ := strconv.ParseFloat(s, 64); back != f {
		return strconv.FormatFloat(f, 'g', -1, 64)
	}
	return s
}

// Compaction is one rule of ts-compaction-policy. The times are in milliseconds.
type Compaction struct {
	Aggregator string // in lower case
	Bucket     int64
	Retention  int64 // of the destination series
	Alignment  int64
}

var compactionAggregators = []string{
	"min", "max", "sum", "avg", "count", "first", "last", "range", "std.p", "std.s", "var.p", "var.s", "twa",
	"countnan", "countall",
}

// durationUnits lists the units of ts-compaction-policy, longest first.
var durationUnits = [...]struct {
	suffix string
	ms     int64
}{{"d", 24 * 3600_000}, {"h", 3600_000}, {"M", 60_000}, {"s", 1000}, {"m", 1}}

// maxCompactions is the maximum number of rules of a series.
const maxCompactions = 1024

// parseCompactions parses rules of the form aggregator:bucket:retention[:alignment], separated by semicolons.
func parseCompactions(policy string) (rules []Compaction, err error) {
	for text := range strings.FieldsFuncSeq(policy, func(r rune) bool { return r == ';' }) {
		rule, ok := parseCompaction(strings.Split(text, ":"))
		if !ok || len(rules) == maxCompactions {
			return nil, errors.New("Invalid compaction policy: " + policy)
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

func parseCompaction(fields []string) (rule Compaction, ok bool) {
	if len(fields) < 3 || len(fields) > 4 {
		return rule, false
	}
	rule.Aggregator = strings.ToLower(fields[0])
	for i, dst := range []*int64{&rule.Bucket, &rule.Retention, &rule.Alignment}[:len(fields)-1] {
		if *dst, ok = parseDuration(fields[1+i]); !ok {
			return rule, false
		}
	}
	return rule, rule.Bucket > 0 && slices.Contains(compactionAggregators, rule.Aggregator)
}

// parseDuration parses a number with a unit, or 0.
func parseDuration(s string) (ms int64, ok bool) {
	for _, unit := range durationUnits {
		if digits, found := strings.CutSuffix(s, unit.suffix); found {
			n, err := strconv.ParseUint(digits, 10, 63)
			return int64(n) * unit.ms, err == nil && int64(n) <= math.MaxInt64/unit.ms
		}
	}
	return 0, s == "0"
}

func formatCompactions(rules []Compaction) string {
	texts := make([]string, len(rules))
	for i, r := range rules {
		texts[i] = r.Aggregator + ":" + formatDuration(r.Bucket) + ":" + formatDuration(r.Retention)
		if r.Alignment != 0 {
			texts[i] += ":" + formatDuration(r.Alignment)
		}
	}
	return strings.Join(texts, ";")
}

// formatDuration uses the longest unit that divides the duration.
func formatDuration(ms int64) string {
	i := 0
	for ms%durationUnits[i].ms != 0 {
		i++
	}
	return fmt.Sprint(ms/durationUnits[i].ms, durationUnits[i].suffix)
}
