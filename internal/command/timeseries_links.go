package command

import (
	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types/timeseries"
)

// Links between time series
//
// A compaction rule links two keys of one database by name: the source has a rule that names the destination, and the
// destination names its source. A link counts only while both ends agree. Deleting, evicting, overwriting or moving one
// of the keys therefore needs no knowledge of links. It leaves a stale link at the other end, which reads skip and
// which a write removes when it would follow it.
//
// A linked key is not among the command's arguments, so the executor has neither locked it nor checked the user's right
// to it. A handler does both before it changes anything; see cmdtable.FollowsLinks.
//
// A replica must follow and remove the same links as its master. Whether a write does so depends only on the data, and
// the write looks the linked key up with DB.Write. If that key has expired, its deletion is thus propagated first. If
// its slot is being migrated atomically, it is sent to the target node first.

const (
	errLinkDenied   = "NOPERM No permissions to access a key that a compaction rule links to this one"
	errLinkBusy     = "TRYAGAIN A key that a compaction rule links to this one is in use"
	errLinkMigrated = "TRYAGAIN A key that a compaction rule links to this one may be on another node during the " +
		"rehashing of the slot"

	errRuleSameKey    = "ERR TSDB: the source key and destination key should be different"
	errRuleFromTarget = "ERR TSDB: the source key already has a source rule"
	errRuleToSource   = "ERR TSDB: the destination key already has a dst rule"
	errRuleToTarget   = "ERR TSDB: the destination key already has a src rule"
	errRuleLimit      = "ERR TSDB: the source key has too many rules"
	errRuleMissing    = "ERR TSDB: compaction rule does not exist"
)

// linkedSeries is the series at the other end of a link.
type linkedSeries struct {
	timeseries.Series
	key keyspace.Key // its name is valid while the link is unchanged
}

// lookUpFunc returns the entry of a locked key in the selected database, or nil.
type lookUpFunc func(keyspace.Key) entry.Entry

// peek is the lookUpFunc without side effects.
func (c *Ctx) peek(k keyspace.Key) entry.Entry {
	if e := c.DB.Peek(k); !e.IsNil() && !c.DB.Expired(c.W, e) {
		return e
	}
	return entry.Entry{}
}

// write is the lookUpFunc of writes.
func (c *Ctx) write(k keyspace.Key) entry.Entry { return c.DB.Write(c.W, k) }

// linkedKey returns the key with the given name. ok is false if k cannot be linked to that key, because it is k itself
// or is in another hash slot. Such a link can come from a payload.
func (c *Ctx) linkedKey(k keyspace.Key, name []byte) (linked keyspace.Key, ok bool) {
	space := c.W.Space()
	linked = space.Key(name)
	return linked, string(name) != string(k.Name) && (!space.InCluster || space.SlotOf(linked) == space.SlotOf(k))
}

// lockLinked locks the key with the given name, to which k is linked. If it returns false, the command has been
// suspended or has got an error, and the handler must return.
func (c *Ctx) lockLinked(k keyspace.Key, name []byte) bool {
	linked, ok := c.linkedKey(k, name)
	if !ok || c.DB.TryLock(c.W, linked) {
		return true
	}
	if !c.suspend(Suspension{For: ForGate}) {
		c.Error(errLinkBusy)
	}
	return false
}

// lockLinks calls lockLinked for all links of the series s at k.
func (c *Ctx) lockLinks(k keyspace.Key, s timeseries.Series) bool {
	for i := range s.NumRules() {
		if !c.lockLinked(k, s.Rule(i).Destination()) {
			return false
		}
	}
	source, ok := s.Source()
	return !ok || c.lockLinked(k, source)
}

// requireLinked is like lockLinked, for a command whose result depends on the linked key. While a slot is migrated key
// by key, a missing key may just be on the other node, so the command is refused rather than taking the link for stale.
func (c *Ctx) requireLinked(k keyspace.Key, name []byte) bool {
	if !c.lockLinked(k, name) {
		return false
	}
	linked, ok := c.linkedKey(k, name)
	if ok && !c.MustObey && c.Cfg.Sharded() && c.SlotIsOpen(c.W.Space().SlotOf(k)) && c.peek(linked).IsNil() {
		c.Error(errLinkMigrated)
		return false
	}
	return true
}

// follow returns the series with the given name, to which k claims to be linked. Its key must be locked.
func (c *Ctx) follow(k keyspace.Key, name []byte, lookUp lookUpFunc) (other linkedSeries, ok bool) {
	if other.key, ok = c.linkedKey(k, name); ok {
		other.Series, ok = c.asSeries(other.key, lookUp(other.key))
	}
	return other, ok
}

// destinationOf returns the destination of a rule of the series at k. ok is false if the link is stale.
func (c *Ctx) destinationOf(k keyspace.Key, rule timeseries.Rule, lookUp lookUpFunc) (dst linkedSeries, ok bool) {
	dst, ok = c.follow(k, rule.Destination(), lookUp)
	return dst, ok && dst.HasSource(k.Name)
}

// sourceOf returns the source of the series s at k. ok is false if there is none or the link is stale.
func (c *Ctx) sourceOf(k keyspace.Key, s timeseries.Series, lookUp lookUpFunc) (src linkedSeries, ok bool) {
	name, ok := s.Source()
	if !ok {
		return src, false
	}
	src, ok = c.follow(k, name, lookUp)
	return src, ok && src.FindRule(k.Name) >= 0
}

// anyTime makes prepareRules prepare for a change at any time.
const anyTime = -1

// prepareRules locks the destinations that a change of the series s at time t may affect, and checks that the user may
// write to all destinations. If it returns false, the handler must return, as after lockLinked.
func (c *Ctx) prepareRules(k keyspace.Key, s timeseries.Series, t int64) bool {
	for i := range s.NumRules() {
		rule := s.Rule(i)
		allowed := c.MayUseKey(rule.Destination(), acl.Write)
		if allowed && t != anyTime && !rule.NeedsDestination(t) {
			continue
		}
		if !c.requireLinked(k, rule.Destination()) {
			return false
		}
		switch dst, ok := c.destinationOf(k, rule, c.peek); {
		case !ok:
		case !allowed:
			c.Error(errLinkDenied)
			return false
		case c.Row.Flags&cmdtable.DenyOOM != 0 && !c.checkSampleCapacity(dst.key, dst.Series):
			return false
		}
	}
	return true
}

// prepareLinks locks all keys that are linked to the series s at k, for a write. If it returns false, the handler must
// return, as after lockLinked.
func (c *Ctx) prepareLinks(k keyspace.Key, s timeseries.Series) bool {
	for i := range s.NumRules() {
		if !c.requireLinked(k, s.Rule(i).Destination()) {
			return false
		}
	}
	source, ok := s.Source()
	return !ok || c.requireLinked(k, source)
}

// eachDestination calls f for each rule of the series s at k, and deletes the rules that are stale. f may be nil.
func (c *Ctx) eachDestination(k keyspace.Key, s timeseries.Series, f func(timeseries.Rule, linkedSeries)) {
	for i := 0; i < s.NumRules(); {
		dst, ok := c.destinationOf(k, s.Rule(i), c.write)
		if !ok {
			s.DeleteRule(i)
			continue
		}
		if f != nil {
			f(s.Rule(i), dst)
		}
		i++
	}
}

// countDestinations returns how many rules of the series s at k are not stale.
func (c *Ctx) countDestinations(k keyspace.Key, s timeseries.Series) (n int) {
	for i := range s.NumRules() {
		if _, ok := c.destinationOf(k, s.Rule(i), c.write); ok {
			n++
		}
	}
	return n
}

// openBucket returns the sample that LATEST adds to the series s at k, or nil if there is none or the user may not read
// the source. If ok is false, the handler must return, as after lockLinked.
func (c *Ctx) openBucket(k keyspace.Key, s timeseries.Series) (open *timeseries.Sample, ok bool) {
	name, ok := s.Source()
	if !ok || !c.MayUseKey(name, acl.Read) {
		return nil, true
	}
	if !c.requireLinked(k, name) {
		return nil, false
	}
	if source, ok := c.follow(k, name, c.peek); ok {
		if sample, ok := source.OpenBucket(k.Name); ok {
			return &sample, true
		}
	}
	return nil, true
}

// tsCreateRule implements TS.CREATERULE source destination AGGREGATION aggregator duration [alignment].
func tsCreateRule(c *Ctx) {
	settings, err := timeseries.ParseRule(c.Args[3:])
	if err != nil {
		c.seriesError(err)
		return
	}
	srcKey, dstKey := c.Keys[0], c.Keys[1]
	if string(srcKey.Name) == string(dstKey.Name) {
		c.Error(errRuleSameKey)
		return
	}
	src, ok := c.writeSeries(0)
	if !ok || !c.prepareLinks(srcKey, src) {
		return
	}
	if _, ok := c.sourceOf(srcKey, src, c.write); ok {
		c.Error(errRuleFromTarget)
		return
	}
	dst, ok := c.writeSeries(1)
	if !ok || !c.prepareLinks(dstKey, dst) {
		return
	}
	if c.countDestinations(dstKey, dst) != 0 {
		c.Error(errRuleToSource)
		return
	}
	if _, ok := c.sourceOf(dstKey, dst, c.write); ok {
		c.Error(errRuleToTarget)
		return
	}
	if c.countDestinations(srcKey, src) == timeseries.MaxRules {
		c.Error(errRuleLimit)
		return
	}
	src.ClearSource()
	c.eachDestination(srcKey, src, nil)
	dst.Unlink()
	src.AddRule(dstKey.Name, settings)
	dst.SetSource(srcKey.Name)
	c.DB.Reindex(dstKey)
	c.Changed(0, config.NotifyModule, "ts.createrule:src", 1)
	c.Changed(1, config.NotifyModule, "ts.createrule:dest", 1)
	c.OK()
}

// tsDeleteRule implements TS.DELETERULE source destination.
func tsDeleteRule(c *Ctx) {
	src, ok := c.writeSeries(0)
	if !ok {
		return
	}
	i := src.FindRule(c.Keys[1].Name)
	if i < 0 {
		c.Error(errRuleMissing)
		return
	}
	dst, ok := c.destinationOf(c.Keys[0], src.Rule(i), c.write)
	if !ok {
		c.Error(errRuleMissing)
		return
	}
	src.DeleteRule(i)
	dst.ClearSource()
	c.Changed(0, config.NotifyModule, "ts.deleterule:src", 1)
	c.Changed(1, config.NotifyModule, "ts.deleterule:dest", 1)
	c.OK()
}

// prepareRename locks the keys that are linked to the series s at k, and checks that the user may change them. If it
// returns false, the handler must return, as after lockLinked.
func (c *Ctx) prepareRename(k keyspace.Key, s timeseries.Series) bool {
	if !c.prepareLinks(k, s) || !c.prepareRules(k, s, anyTime) {
		return false
	}
	if source, ok := c.sourceOf(k, s, c.peek); ok && !c.MayUseKey(source.key.Name, acl.Write) {
		c.Error(errLinkDenied)
		return false
	}
	return true
}

// renameLinks makes the keys that are linked to the series s at k refer to its new name, which must be unused. It also
// removes the series' stale links, which the new name could make valid.
func (c *Ctx) renameLinks(k keyspace.Key, s timeseries.Series, newName []byte) {
	c.eachDestination(k, s, func(_ timeseries.Rule, dst linkedSeries) {
		dst.SetSource(newName)
		c.DB.Modified(c.W, dst.key)
	})
	source, ok := c.sourceOf(k, s, c.write)
	if !ok {
		s.ClearSource()
		return
	}
	if stale := source.FindRule(newName); stale >= 0 {
		source.DeleteRule(stale)
	}
	source.Rule(source.FindRule(k.Name)).SetDestination(newName)
	c.DB.Modified(c.W, source.key)
}
