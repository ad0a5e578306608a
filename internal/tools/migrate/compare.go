package migrate

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
)

// A key that differs between source and target is compared again several times, because the difference may be a recent
// write that has not reached the target yet.
const (
	compareRetries = 5
	compareWait    = 200 * time.Millisecond
)

// compare reads all keys, or a random sample, from the source and the target, and reports those that differ in type,
// value or TTL.
func (m *migration) compare() error {
	if m.source == nil {
		m.report.logf("cannot compare a file source; check it with redis-check-rdb or redis-check-aof")
		return nil
	}
	to, err := newClient(m.To, "", m.RetryTimeout, m.report.logf)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	defer to.close()
	before, done := m.report.problemCount(), int64(0)
	dbs, err := m.source.databases()
	for db := range dbs {
		if _, ok := m.Scope.db(db); !ok {
			continue
		}
		err = errors.Join(err, m.source.scan(db, m.Scope.Match, func(keys []string) error {
			keys = slices.DeleteFunc(keys, func(key string) bool {
				return !m.Scope.includes([]byte(key)) || rand.Float64() >= m.Verify
			})
			done += int64(len(keys))
			m.report.showProgress("comparing", "keys", done, int64(float64(m.sourceKeys)*m.Verify))
			return m.compareKeys(to, db, keys)
		}))
	}
	if err == nil && !m.Replace {
		err = m.compareExtra(to)
	}
	m.report.endPhase()
	if err == nil {
		m.report.logf("compared %d keys: %d differ", done, m.report.problemCount()-before)
	}
	return err
}

// compareKeys compares the given keys of source database db with the target.
func (m *migration) compareKeys(to *client, db int, keys []string) error {
	var differ map[string]string
	for range 1 + compareRetries {
		if len(keys) == 0 {
			return nil
		}
		if differ != nil {
			time.Sleep(compareWait)
		}
		var err error
		if differ, err = m.differences(to, db, keys); err != nil {
			return err
		}
		keys = slices.DeleteFunc(keys, func(key string) bool { return differ[key] == "" })
	}
	for _, key := range keys {
		m.report.problem("database %d, %.100q: %s", db, key, differ[key])
	}
	return nil
}

// differences returns a description of the difference for each key that differs.
func (m *migration) differences(to *client, db int, keys []string) (map[string]string, error) {
	began := time.Now()
	read := func(c *client, db int) (reqs []*request, err error) {
		for _, key := range keys {
			reqs = append(reqs, c.command(key, "PTTL", key), c.command(key, "DUMP", key))
		}
		return reqs, c.do(db, reqs...)
	}
	targetDB, _ := m.Scope.db(db)
	var dst []*request
	var dstErr error
	var reading sync.WaitGroup
	reading.Go(func() { dst, dstErr = read(to, targetDB) })
	src, err := read(m.source, db)
	reading.Wait()
	if err = errors.Join(err, dstErr); err != nil {
		return nil, err
	}
	toleranceMs := time.Since(began).Milliseconds() + 1000
	differ := map[string]string{}
	for i, key := range keys {
		ttl, dstTTL := src[2*i].replies[0].Int, dst[2*i].replies[0].Int
		// While a migration is running, the target's TTLs include ttlExtension, which does not count as a difference.
		if unextended := dstTTL - ttlExtension.Milliseconds(); abs(ttl-unextended) <= toleranceMs {
			dstTTL = unextended
		}
		value, dstValue := src[2*i+1].replies[0], dst[2*i+1].replies[0]
		switch {
		case value.Null && dstValue.Null || ttl >= 0 && ttl < toleranceMs: // the key is missing or about to expire
		case ttl < 0 != (dstTTL < 0) || abs(ttl-dstTTL) > toleranceMs:
			differ[key] = fmt.Sprintf("TTL is %d ms in the source and %d ms in the target", ttl, dstTTL)
		}
		if text := m.valueDifference(value, dstValue); text != "" && (ttl < 0 || ttl >= toleranceMs) {
			differ[key] = text
		}
	}
	return differ, nil
}

func abs(n int64) int64 { return max(n, -n) }

// valueDifference describes how two DUMP replies differ. It returns "" if they encode the same value.
func (m *migration) valueDifference(src, dst resp.Value) string {
	if m.Scope.Kinds != nil {
		if r, err := recordOf(0, "", src.Str); err == nil && !m.Scope.includesKind(r.Type.Kind()) {
			return ""
		}
	}
	switch {
	case src.IsError() || dst.IsError():
		return fmt.Sprintf("DUMP returned %s in the source and %s in the target", src, dst)
	case dst.Null && !src.Null:
		return "missing in the target"
	case src.Null && !dst.Null:
		return "not in the source"
	case src.Str == dst.Str:
		return ""
	}
	a, err := recordOf(0, "", src.Str)
	b, dstErr := recordOf(0, "", dst.Str)
	if err = errors.Join(err, dstErr); err != nil {
		return err.Error()
	}
	kind, dstKind := a.Type.Kind(), b.Type.Kind()
	if kind != dstKind {
		return fmt.Sprintf("type is %s in the source and %s in the target", kind, dstKind)
	}
	var d rdb.Decoder
	sum, err := digestOf(kind, func(v rdb.Visitor) error { return d.Record(a, v) })
	dstSum, dstErr := digestOf(kind, func(v rdb.Visitor) error { return d.Record(b, v) })
	if err = errors.Join(err, dstErr); err != nil {
		return err.Error()
	}
	if sum != dstSum {
		return fmt.Sprintf("the %s value differs", kind)
	}
	return ""
}

// compareExtra reports keys that exist only in the target.
func (m *migration) compareExtra(to *client) error {
	return m.eachMissing(to, func(db, srcDB int, keys []string) error { return m.compareKeys(to, srcDB, keys) })
}
