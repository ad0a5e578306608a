package archive

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"vermilion/internal/observe/metrics"
)

// ServeHTTP writes the Prometheus metrics.
func (a *Archiver) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	set := metrics.NewSet()
	add := func(name string, kind metrics.Kind, value any, labels ...string) {
		switch v := value.(type) {
		case time.Duration:
			value = strconv.FormatFloat(v.Seconds(), 'f', 3, 64)
		case bool:
			value = 0
			if v {
				value = 1
			}
		}
		set.Add("redis_backup_"+name, kind, fmt.Sprint(value), labels...)
	}
	shards := a.allShards()
	add("restorable_age_seconds", metrics.Gauge, a.age(shards))
	add("spool_bytes", metrics.Gauge, a.spool.size.Load())
	add("spool_limit_bytes", metrics.Gauge, a.spool.limit)
	add("upload_errors_total", metrics.Counter, a.spool.failures.Load())
	add("maintenance_errors_total", metrics.Counter, a.failures.Load())
	add("undecided_timelines", metrics.Gauge, a.rivals.Load())
	if a.VerifyInterval > 0 {
		last := cmp.Or(a.verified.Load(), &verification{Time: a.started})
		add("verification_interval_seconds", metrics.Gauge, a.VerifyInterval)
		add("verification_age_seconds", metrics.Gauge, time.Since(last.Time))
		add("verification_failed", metrics.Gauge, last.Failed)
		add("verification_restored", metrics.Gauge, last.Restored)
	}
	for _, s := range shards {
		label := []string{"shard", s.name}
		add("shard_restorable_age_seconds", metrics.Gauge, s.age(), label...)
		add("connected", metrics.Gauge, s.linked.Load(), label...)
		add("received_bytes_total", metrics.Counter, s.received.Load(), label...)
		add("full_syncs_total", metrics.Counter, s.fullSyncs.Load(), label...)
		add("base_errors_total", metrics.Counter, s.baseErrors.Load(), label...)
		add("base_received_bytes", metrics.Gauge, s.baseRead.Load(), label...)
		s.stateMu.Lock()
		if !s.baseTime.IsZero() {
			add("base_age_seconds", metrics.Gauge, time.Since(s.baseTime), label...)
		}
		s.stateMu.Unlock()
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	w.Write(set.Text())
}

// age returns for how long writes may have been made to any shard that cannot be restored yet. It stays small while the
// source is idle, and grows whatever keeps the backup from working, so one alert on it covers all causes.
func (a *Archiver) age(shards []*shard) (age time.Duration) {
	if len(shards) == 0 {
		return time.Since(a.started)
	}
	if c := a.cluster.Load(); c != nil {
		c.stateMu.Lock()
		age = time.Since(c.discovered)
		c.stateMu.Unlock()
	}
	for _, s := range shards {
		age = max(age, s.age())
	}
	return age
}
