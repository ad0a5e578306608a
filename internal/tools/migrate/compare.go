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

// Keys that differ are looked at so many times more: a client may just be writing them.
const (
	compareAgain = 5
	compareWait  = 200 * time.Millisecond
)

// compare reads keys from both sides, all or some, and tells which differ in type, value or time to live.
func (m *migration) compare() error {
	if m.from == nil {
		m.report.say("files are not compared: redis-check-rdb and redis-check-aof check them")
		return nil
	}
	to, err := newClient(m.To, "", m.Patience, m.report.say)
	if err != nil {
		return fmt.Errorf("the target: %w", err)
	}
	defer to.close()
	before, done := m.report.troubles(), int64(0)
	dbs, err := m.from.databases()
	for db := range dbs {
		if _, ok := m.Scope.db(db); !ok {
			continue
		}
		err = errors.Join(err, m.from.scan(db, m.Scope.Match, func(keys []string) error {
			keys = slices.DeleteFunc(keys, func(key string) bool { return !m.Scope.wants([]byte(key)) || rand.Float64() >= m.Verify })
			done += int64(len(keys))
			m.report.advance("compares", "keys", done, int64(float64(m.keys)*m.Verify))
			return m.compareKeys(to, db, keys)
		}))
	}
	if err == nil && !m.Replace {
		err = m.compareExtra(to)
	}
	m.report.next()
	if err == nil {
		m.report.say("compared %d keys: %d differ", done, m.report.troubles()-before)
	}
	return err
}

// compareKeys compares keys of a database of the source.
func (m *migration) compareKeys(to *client, db int, keys []string) error {
	var differ map[string]string
	for range 1 + compareAgain {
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

// differences returns what differs in each of some keys.
func (m *migration) differences(to *client, db int, keys []string) (map[string]string, error) {
	began := time.Now()
	read := func(c *client, db int) (units []*unit, err error) {
		for _, key := range keys {
			units = append(units, c.command(key, "PTTL", key), c.command(key, "DUMP", key))
		}
		return units, c.do(db, units...)
	}
	there, _ := m.Scope.db(db)
	var theirs []*unit
	var errThere error
	var reading sync.WaitGroup
	reading.Go(func() { theirs, errThere = read(to, there) })
	ours, err := read(m.from, db)
	reading.Wait()
	if err = errors.Join(err, errThere); err != nil {
		return nil, err
	}
	inexact := time.Since(began).Milliseconds() + 1000
	differ := map[string]string{}
	for i, key := range keys {
		ttl, theirTTL := ours[2*i].replies[0].Int, theirs[2*i].replies[0].Int
		if held := theirTTL - grace.Milliseconds(); abs(ttl-held) <= inexact { // it is still followed
			theirTTL = held
		}
		value, their := ours[2*i+1].replies[0], theirs[2*i+1].replies[0]
		switch {
		case value.Null && their.Null || ttl >= 0 && ttl < inexact: // it goes just now
		case ttl < 0 != (theirTTL < 0) || abs(ttl-theirTTL) > inexact:
			differ[key] = fmt.Sprintf("expires in %d ms, in the target in %d ms", ttl, theirTTL)
		}
		if text := m.valueDiffers(value, their); text != "" && (ttl < 0 || ttl >= inexact) {
			differ[key] = text
		}
	}
	return differ, nil
}

func abs(n int64) int64 { return max(n, -n) }

// valueDiffers says how two replies to DUMP differ, "" if they stand for the same value.
func (m *migration) valueDiffers(ours, theirs resp.Value) string {
	if m.Scope.Kinds != nil {
		if r, err := recordOf(0, "", ours.Str); err == nil && !m.Scope.wantsKind(r.Type.Kind()) {
			return ""
		}
	}
	switch {
	case ours.IsError() || theirs.IsError():
		return fmt.Sprintf("DUMP replies %s and %s", ours, theirs)
	case theirs.Null && !ours.Null:
		return "missing in the target"
	case ours.Null && !theirs.Null:
		return "not in the source"
	case ours.Str == theirs.Str:
		return ""
	}
	a, err := recordOf(0, "", ours.Str)
	b, errThere := recordOf(0, "", theirs.Str)
	if err = errors.Join(err, errThere); err != nil {
		return err.Error()
	}
	kind, theirKind := a.Type.Kind(), b.Type.Kind()
	if kind != theirKind {
		return fmt.Sprintf("a %s, in the target a %s", kind, theirKind)
	}
	var d rdb.Decoder
	sum, err := digestOf(kind, func(v rdb.Visitor) error { return d.Record(a, v) })
	theirSum, errThere := digestOf(kind, func(v rdb.Visitor) error { return d.Record(b, v) })
	if err = errors.Join(err, errThere); err != nil {
		return err.Error()
	}
	if sum != theirSum {
		return fmt.Sprintf("another %s", kind)
	}
	return ""
}

// compareExtra looks for keys that only the target has.
func (m *migration) compareExtra(to *client) error {
	return m.eachMissing(to, func(db, from int, keys []string) error { return m.compareKeys(to, from, keys) })
}
