package metrics

import (
	"iter"
	"slices"
	"strconv"
	"strings"
)

// Info adds the metrics found in the text of INFO. databases is the number of databases. INFO omits empty databases, so
// the number is needed to export zero counts for them.
func (s *Set) Info(text string, databases int) {
	r := infoParser{Set: s, fields: map[string]string{}}
	var names []string
	for line := range strings.SplitSeq(text, "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			r.fields[name] = value
			names = append(names, name)
		}
	}
	for _, name := range names {
		r.addField(name, r.fields[name])
	}
	for n := range databases {
		if db := "db" + strconv.Itoa(n); r.fields[db] == "" {
			r.Add("redis_db_keys", Gauge, "0", "db", db)
			r.Add("redis_db_keys_expiring", Gauge, "0", "db", db)
		}
	}
	r.addInstanceInfo()
}

// infoParser converts the fields of an INFO text to metrics.
type infoParser struct {
	*Set
	fields map[string]string
}

// addField adds the metrics of one INFO field. Non-numeric fields are skipped here; addInstanceInfo exports some of
// them as labels.
func (r *infoParser) addField(name, value string) {
	for _, g := range prefixedFields {
		if rest, ok := strings.CutPrefix(name, g.prefix); ok && g.add(r, rest, value) {
			return
		}
	}
	m, ok := specs()[name]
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
	if m.hasMasterLabels {
		labels = []string{"master_host", r.fields["master_host"], "master_port", r.fields["master_port"]}
	}
	if strings.HasPrefix(name, "raft_") && r.fields["raft_cluster"] != "" { // the groups share one Prometheus job
		labels = []string{"shard", r.fields["raft_group"]}
	}
	r.Add(m.metric, m.kind, value, labels...)
}

// prefixedFields lists the INFO fields that are matched by a prefix of their name. Each add function receives the rest
// of the name and reports whether it handled the field.
var prefixedFields = []struct {
	prefix string
	add    func(r *infoParser, part, value string) bool
}{
	{"cmdstat_", (*infoParser).command},
	{"latency_percentiles_usec_", (*infoParser).percentiles},
	{"latest_fork_usec", (*infoParser).fork},
	{"errorstat_", (*infoParser).errors},
	{"cluster_", (*infoParser).cluster},
	{"db", (*infoParser).database},
	{"slave", (*infoParser).replica},
	{"backup", (*infoParser).backup},
}

func (r *infoParser) command(cmd, value string) bool {
	v := parsePairs(value)
	r.Add("redis_commands_total", Counter, v["calls"], "cmd", cmd)
	r.Add("redis_commands_duration_seconds_total", Counter, scaled(v["usec"], 1e6), "cmd", cmd)
	r.Add("redis_commands_rejected_calls_total", Counter, v["rejected_calls"], "cmd", cmd)
	r.Add("redis_commands_failed_calls_total", Counter, v["failed_calls"], "cmd", cmd)
	return true
}

func (r *infoParser) percentiles(cmd, value string) bool {
	const name = "redis_latency_percentiles_usec"
	for part := range strings.SplitSeq(value, ",") {
		percentile, usec, _ := strings.Cut(part, "=")
		r.Add(name, Summary, usec, "cmd", cmd, "quantile", strings.TrimPrefix(percentile, "p"))
	}
	calls := parsePairs(r.fields["cmdstat_"+cmd])
	r.add(name, "_sum", Summary, calls["usec"], []string{"cmd", cmd})
	r.add(name, "_count", Summary, calls["calls"], []string{"cmd", cmd})
	return true
}

func (r *infoParser) fork(_, value string) bool {
	r.Add("redis_latest_fork_seconds", Gauge, scaled(value, 1e6))
	return true
}

func (r *infoParser) errors(word, value string) bool {
	r.Add("redis_errors_total", Counter, parsePairs(value)["count"], "err", word)
	return true
}

func (r *infoParser) cluster(name, value string) bool {
	switch value { // convert the value of cluster_state to a number
	case "ok":
		value = "1"
	case "fail":
		value = "0"
	}
	r.Add("redis_cluster_"+name, Gauge, value)
	return true
}

func (r *infoParser) database(index, value string) bool {
	v := parsePairs(value)
	r.Add("redis_db_keys", Gauge, v["keys"], "db", "db"+index)
	r.Add("redis_db_keys_expiring", Gauge, v["expires"], "db", "db"+index)
	r.Add("redis_db_avg_ttl_seconds", Gauge, scaled(v["avg_ttl"], 1e3), "db", "db"+index)
	return true
}

func (r *infoParser) replica(index, value string) bool {
	if _, err := strconv.Atoi(index); err != nil {
		return false // another field with this prefix, such as slave_priority
	}
	v := parsePairs(value)
	labels := []string{"slave_ip", v["ip"], "slave_port", v["port"], "slave_state", v["state"]}
	r.Add("redis_connected_slave_offset_bytes", Gauge, v["offset"], labels...)
	r.Add("redis_connected_slave_lag_seconds", Gauge, v["lag"], labels...)
	return true
}

func (r *infoParser) backup(index, value string) bool {
	if _, err := strconv.Atoi(index); err != nil {
		return false // another field with this prefix, such as backup_in_progress
	}
	v := parsePairs(value)
	// The index tells apart two backups that have the same address and name.
	labels := []string{"backup", index, "backup_ip", v["ip"], "backup_name", v["name"], "backup_state", v["state"]}
	r.Add("vermilion_connected_backup_lag_bytes", Gauge, v["lag_bytes"], labels...)
	r.Add("vermilion_connected_backup_lag_seconds", Gauge, v["lag"], labels...)
	return true
}

// addInstanceInfo exports the text fields as labels of metrics whose value is always 1.
func (r *infoParser) addInstanceInfo() {
	texts := func(names ...string) (labels []string) {
		for _, name := range names {
			labels = append(labels, name, r.fields[name])
		}
		return labels
	}
	r.Add("redis_instance_info", Gauge, "1",
		texts("role", "redis_version", "redis_build_id", "redis_mode", "os", "maxmemory_policy", "tcp_port",
			"run_id", "process_id", "master_replid")...)
	if r.fields["role"] == "slave" {
		labels := texts("master_host", "master_port", "slave_read_only")
		labels[4] = "read_only"
		r.Add("redis_slave_info", Gauge, "1", labels...)
	}
	if reason := r.fields["repl_write_hold"]; reason != "" {
		r.Add("vermilion_repl_write_hold", Gauge, "1", "reason", reason)
	}
	if state := r.fields["repl_rollback_state"]; state != "" {
		r.Add("vermilion_repl_rollback_state", Gauge, "1", "state", state)
	}
	if obstacle := r.fields["replica_promotion_obstacle"]; obstacle != "" {
		r.Add("vermilion_replica_promotion_obstacle", Gauge, "1", "obstacle", obstacle)
	}
	if state := r.fields["tier_state"]; state != "" {
		r.Add("vermilion_tier_state", Gauge, "1", "state", state)
	}
	if r.fields["raft_group"] != "" {
		labels := texts("raft_group", "raft_copy", "raft_node_id", "raft_role", "raft_leader")
		if r.fields["raft_cluster"] != "" {
			labels = append(labels, texts("raft_cluster", "raft_cluster_id", "raft_shard_state")...)
		}
		r.Add("vermilion_raft_info", Gauge, "1", labels...)
	}
}

// parsePairs parses a field value of the form name=value,name=value.
func parsePairs(value string) map[string]string {
	all := map[string]string{}
	for part := range strings.SplitSeq(value, ",") {
		name, text, _ := strings.Cut(part, "=")
		all[name] = text
	}
	return all
}

// scaled returns number divided by unit.
func scaled(number string, unit float64) string {
	f, _ := strconv.ParseFloat(number, 64) // INFO produces valid numbers
	return strconv.FormatFloat(f/unit, 'g', -1, 64)
}

// AddHistogram adds a histogram with the sum of its values. buckets yields ascending upper bounds, each with the number
// of values that do not exceed it. No value exceeds the last bound.
func (s *Set) AddHistogram(name string, buckets iter.Seq2[int64, int64], sum int64, labels ...string) {
	part := func(suffix string, n int64, labels ...string) {
		s.add(name, suffix, Histogram, strconv.FormatInt(n, 10), labels)
	}
	bucketLabels, count := append(slices.Clip(labels), "le", ""), int64(0)
	le := &bucketLabels[len(bucketLabels)-1]
	for upTo, n := range buckets {
		*le, count = strconv.FormatInt(upTo, 10), n
		part("_bucket", count, bucketLabels...)
	}
	*le = "+Inf"
	part("_bucket", count, bucketLabels...)
	part("_sum", sum, labels...)
	part("_count", count, labels...)
}
