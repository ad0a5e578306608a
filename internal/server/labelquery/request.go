package labelquery

import (
	"bytes"
	"errors"
	"slices"

	"vermilion/internal/storage/labelindex"
	"vermilion/internal/types/timeseries"
)

// subject is what a query asks for.
type subject int

const (
	keyNames    subject = iota // TS.QUERYINDEX
	labelNames                 // TS.QUERYLABELS LABELS
	labelValues                // TS.QUERYLABELS VALUES
	lastSamples                // TS.MGET
	ranges                     // TS.MRANGE and TS.MREVRANGE
)

// request is a parsed command. It refers to the command's arguments.
type request struct {
	subject subject
	filter  labelindex.Filter
	label   []byte // for labelValues
	latest  bool   // include the open bucket of a compaction

	withLabels     bool
	selectedLabels [][]byte

	span         timeseries.Range // what to read from each series
	excludeEmpty bool             // omit the series that have no samples in the range
	grouping     *grouping        // nil without GROUPBY
}

// The error texts match RedisTimeSeries.
const errorPrefix = "ERR TSDB: "

var (
	errNoFilter       = errors.New(errorPrefix + "missing FILTER argument")
	errEmptyFilter    = errors.New(errorPrefix + "missing labels for filter argument")
	errBothLabels     = errors.New(errorPrefix + "cannot accept WITHLABELS and SELECT_LABELS together")
	errNoLabels       = errors.New(errorPrefix + "SELECT_LABELS should have at least 1 parameter")
	errTooManyLabels  = errors.New(errorPrefix + "reached max size for SELECT_LABELS")
	errEarlyGroupBy   = errors.New(errorPrefix + "GROUPBY should always come after filter")
	errReducer        = errors.New(errorPrefix + "Invalid reducer type")
	errGroupedColumns = errors.New(errorPrefix + "GROUPBY is not allowed when multiple aggregators are specified")
	errGroupedExclude = errors.New(errorPrefix + "EXCLUDEEMPTY is not allowed with GROUPBY")
	errSubject        = errors.New(errorPrefix + "unknown subtype, must be one of LABELS|VALUES")
	errNotFilter      = errors.New(errorPrefix + "unknown argument, expected FILTER")
	errNoExpressions  = errors.New(errorPrefix + "FILTER given with no filter expressions")
)

// errorText returns the reply for an error in the arguments of a command.
func errorText(err error, command string) string {
	if errors.Is(err, timeseries.ErrArity) {
		return "ERR wrong number of arguments for '" + command + "' command"
	}
	return err.Error()
}

// parseQueryIndex parses TS.QUERYINDEX filter...
func parseQueryIndex(args [][]byte) (*request, error) {
	r := &request{subject: keyNames}
	return r, r.parseFilter(args[1:])
}

// parseQueryLabels parses TS.QUERYLABELS <LABELS | VALUES label> [FILTER filter...].
func parseQueryLabels(args [][]byte) (*request, error) {
	r, rest := &request{subject: labelNames}, args[2:]
	switch {
	case isKeyword(args[1], "labels"):
	case !isKeyword(args[1], "values"):
		return nil, errSubject
	case len(rest) == 0:
		return nil, timeseries.ErrArity
	default:
		r.subject = labelValues
		r.label = rest[0]
		rest = rest[1:]
	}
	switch {
	case len(rest) == 0:
		return r, nil
	case !isKeyword(rest[0], "filter"):
		return nil, errNotFilter
	case len(rest) == 1:
		return nil, errNoExpressions
	}
	return r, r.parseFilter(rest[1:])
}

// parseGet parses TS.MGET. As in RedisTimeSeries, each option is searched in all arguments, and unknown words before
// FILTER are ignored.
func parseGet(args [][]byte) (*request, error) {
	r := &request{subject: lastSamples, latest: timeseries.IndexOf(args, "latest") >= 0}
	filterAt := timeseries.IndexOf(args, "filter")
	if filterAt < 0 {
		return nil, timeseries.ErrArity
	}
	if err := r.parseLabelOptions(args); err != nil {
		return nil, err
	}
	return r, r.parseFilter(args[filterAt+1:])
}

// parseRange parses TS.MRANGE or, if reverse is set, TS.MREVRANGE.
func parseRange(args [][]byte, reverse bool) (*request, error) {
	options := withoutGroupLabel(args)
	span, err := timeseries.ParseRange(options[1:])
	if err != nil {
		return nil, err
	}
	span.Reverse = reverse
	r := &request{subject: ranges, span: span, latest: span.Latest}
	filterAt := timeseries.IndexOf(args, "filter")
	if filterAt < 0 {
		return nil, errNoFilter
	}
	if err := r.parseLabelOptions(options); err != nil {
		return nil, err
	}
	r.excludeEmpty = timeseries.IndexOf(args[:filterAt], "excludeempty") >= 0
	filterEnd := timeseries.IndexOf(args, "groupby")
	switch {
	case filterEnd < 0:
		filterEnd = len(args)
	case filterEnd < filterAt:
		return nil, errEarlyGroupBy
	}
	if filterEnd == filterAt+1 {
		return nil, errEmptyFilter
	}
	if err := r.parseFilter(args[filterAt+1 : filterEnd]); err != nil || filterEnd == len(args) {
		return r, err
	}
	return r, r.parseGrouping(args[filterEnd:])
}

// withoutGroupLabel returns args with an empty string for the label of GROUPBY, which must not be taken for an option.
func withoutGroupLabel(args [][]byte) [][]byte {
	at := timeseries.IndexOf(args, "groupby")
	if at < 0 || at+1 == len(args) {
		return args
	}
	options := slices.Clone(args)
	options[at+1] = nil
	return options
}

func (r *request) parseFilter(expressions [][]byte) error {
	filter, err := labelindex.ParseFilter(expressions)
	if err != nil {
		return errors.New(errorPrefix + err.Error())
	}
	r.filter = filter
	return nil
}

// maxSelectedLabels is the limit of RedisTimeSeries on the arguments of SELECTED_LABELS.
const maxSelectedLabels = 50

// keywordsAfterLabels are the words that end the arguments of SELECTED_LABELS.
var keywordsAfterLabels = []string{
	"withlabels", "aggregation", "limit", "groupby", "reduce", "filter", "filter_by_value", "filter_by_ts", "count",
	"excludeempty",
}

// parseLabelOptions parses WITHLABELS and SELECTED_LABELS. args must contain FILTER.
func (r *request) parseLabelOptions(args [][]byte) error {
	r.withLabels = timeseries.IndexOf(args, "withlabels") >= 0
	at := timeseries.IndexOf(args, "selected_labels")
	switch {
	case at < 0:
		return nil
	case r.withLabels:
		return errBothLabels
	}
	for _, arg := range args[at+1:] {
		if slices.ContainsFunc(keywordsAfterLabels, func(keyword string) bool { return isKeyword(arg, keyword) }) {
			break
		}
		if len(r.selectedLabels) == maxSelectedLabels {
			return errTooManyLabels
		}
		r.selectedLabels = append(r.selectedLabels, arg)
	}
	if len(r.selectedLabels) == 0 {
		return errNoLabels
	}
	return nil
}

// parseGrouping parses GROUPBY label REDUCE reducer.
func (r *request) parseGrouping(args [][]byte) error {
	if len(args) != 4 || !isKeyword(args[2], "reduce") {
		return timeseries.ErrArity
	}
	reducer, ok := timeseries.ParseAggregator(args[3])
	switch {
	case !ok || reducer == timeseries.First || reducer == timeseries.Last || reducer == timeseries.TWA:
		return errReducer
	case r.span.Width() > 1:
		return errGroupedColumns
	case r.excludeEmpty:
		return errGroupedExclude
	}
	r.grouping = &grouping{label: args[1], reducer: reducer, reverse: r.span.Reverse, count: r.span.Count}
	// The series are always aggregated in ascending order, because the order can change the rounding.
	if r.span.Reverse {
		r.span.Reverse, r.span.Count = false, 0
	}
	return nil
}

func isKeyword(arg []byte, keyword string) bool { return bytes.EqualFold(arg, []byte(keyword)) }
