package metrics

import (
	"slices"
	"strconv"
	"strings"
)

// Info adds what a text of INFO with all its sections says. databases is their number: INFO leaves out empty ones.
func (s *Set) Info(text string, databases int) {
	r := info{Set: s, fields: map[string]string{}}
	for line := range strings.SplitSeq(text, "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			r.fields[name] = value
			r.field(name, value)
		}
	}
	for n := range databases {
		if db := "db" + strconv.Itoa(n); r.fields[db] == "" {
			r.Add("redis_db_keys", Gauge, "0", "db", db)
			r.Add("redis_db_keys_expiring", Gauge, "0", "db", db)
		}
	}
	r.instance()
}

// info is a text of INFO being read.
type info struct {
	*Set
	fields map[string]string // until now
}

// field adds the metrics of one field. Values that are not numbers are left out, or used by instance.
func (r *info) field(name, value string) {
	for _, g := range groups {
		if rest, ok := strings.CutPrefix(name, g.prefix); ok && g.add(r, rest, value) {
			return
		}
	}
	m, ok := names()[name]
	if !ok {
		return
	}
	switch value {
	case "ok", "up":
		value = "1"
	case "err", "down":
		value = "0"
	}
	var labels []string
	if m.master {
		labels = []string{"master_host", r.fields["master_host"], "master_port", r.fields["master_port"]}
	}
	r.Add("redis_"+m.metric, m.kind, value, labels...)
}

// groups are the fields whose names have a part that varies. Their functions get that part, and say whether the field
// is one of theirs.
var groups = []struct {
	prefix string
	add    func(r *info, part, value string) bool
}{
	{"cmdstat_", (*info).command},
	{"latency_percentiles_usec_", (*info).percentiles},
	{"latest_fork_usec", (*info).fork},
	{"errorstat_", (*info).errors},
	{"cluster_", (*info).cluster},
	{"db", (*info).database},
	{"slave", (*info).replica},
}

func (r *info) command(cmd, value string) bool {
	v := parts(value)
	r.Add("redis_commands_total", Counter, v["calls"], "cmd", cmd)
	r.Add("redis_commands_duration_seconds_total", Counter, scaled(v["usec"], 1e6), "cmd", cmd)
	r.Add("redis_commands_rejected_calls_total", Counter, v["rejected_calls"], "cmd", cmd)
	r.Add("redis_commands_failed_calls_total", Counter, v["failed_calls"], "cmd", cmd)
	return true
}

func (r *info) percentiles(cmd, value string) bool {
	const name = "redis_latency_percentiles_usec"
	for part := range strings.SplitSeq(value, ",") {
		percentile, usec, _ := strings.Cut(part, "=")
		r.Add(name, Summary, usec, "cmd", cmd, "quantile", strings.TrimPrefix(percentile, "p"))
	}
	calls := parts(r.fields["cmdstat_"+cmd])
	r.add(name, "_sum", Summary, calls["usec"], []string{"cmd", cmd})
	r.add(name, "_count", Summary, calls["calls"], []string{"cmd", cmd})
	return true
}

func (r *info) fork(_, value string) bool {
	r.Add("redis_latest_fork_seconds", Gauge, scaled(value, 1e6))
	return true
}

func (r *info) errors(word, value string) bool {
	r.Add("redis_errors_total", Counter, parts(value)["count"], "err", word)
	return true
}

func (r *info) cluster(name, value string) bool {
	if value == "ok" || value == "fail" { // cluster_state
		value = strconv.Itoa(strings.Count(value, "ok"))
	}
	r.Add("redis_cluster_"+name, Gauge, value)
	return true
}

func (r *info) database(index, value string) bool {
	v := parts(value)
	r.Add("redis_db_keys", Gauge, v["keys"], "db", "db"+index)
	r.Add("redis_db_keys_expiring", Gauge, v["expires"], "db", "db"+index)
	r.Add("redis_db_avg_ttl_seconds", Gauge, scaled(v["avg_ttl"], 1e3), "db", "db"+index)
	return true
}

func (r *info) replica(index, value string) bool {
	if _, err := strconv.Atoi(index); err != nil {
		return false // slave_priority and the like
	}
	v := parts(value)
	labels := []string{"slave_ip", v["ip"], "slave_port", v["port"], "slave_state", v["state"]}
	r.Add("redis_connected_slave_offset_bytes", Gauge, v["offset"], labels...)
	r.Add("redis_connected_slave_lag_seconds", Gauge, v["lag"], labels...)
	return true
}

// instance adds the fields that are text, as labels of a metric that is always 1.
func (r *info) instance() {
	texts := func(names ...string) (labels []string) {
		for _, name := range names {
			labels = append(labels, name, r.fields[name])
		}
		return labels
	}
	r.Add("redis_instance_info", Gauge, "1", texts("role", "redis_version", "redis_build_id", "redis_mode", "os", "maxmemory_policy", "tcp_port",
		"run_id", "process_id", "master_replid")...)
	if r.fields["role"] == "slave" {
		labels := texts("master_host", "master_port", "slave_read_only")
		labels[4] = "read_only"
		r.Add("redis_slave_info", Gauge, "1", labels...)
	}
}

// parts are the values of a field of the form name=value,name=value.
func parts(value string) map[string]string {
	all := map[string]string{}
	for part := range strings.SplitSeq(value, ",") {
		name, text, _ := strings.Cut(part, "=")
		all[name] = text
	}
	return all
}

// scaled is a number divided by a unit.
func scaled(number string, unit float64) string {
	f, _ := strconv.ParseFloat(number, 64) // INFO has written it
	return strconv.FormatFloat(f/unit, 'g', -1, 64)
}

// A Bucket says how many values were at most UpTo.
type Bucket struct{ UpTo, Count int64 }

// AddHistogram adds a histogram of count values, the buckets being cumulative.
func (s *Set) AddHistogram(name string, buckets []Bucket, count, sum int64, labels ...string) {
	part := func(suffix string, n int64, labels ...string) {
		s.add(name, suffix, Histogram, strconv.FormatInt(n, 10), labels)
	}
	labels = slices.Clip(labels)
	for _, b := range buckets {
		part("_bucket", b.Count, append(labels, "le", strconv.FormatInt(b.UpTo, 10))...)
	}
	part("_bucket", count, append(labels, "le", "+Inf")...)
	part("_sum", sum, labels...)
	part("_count", count, labels...)
}
