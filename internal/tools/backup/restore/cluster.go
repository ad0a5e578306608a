package restore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/tools/backup/repository"
)

// The shards of a cluster are not cut at the same instant, but a transaction stays within one slot. A restore is
// therefore right if each slot is:
//
//   - A slot is taken from its owner. Another shard may have a partial or an outdated copy.
//   - If the owner's log ends before it is known to have had the slot, the slot is taken from the previous owner, as of
//     the last time at which that one is known to have had it. The result has a warning.
//   - A slot that is being migrated key by key is taken from all shards, at positions between which no key is on its
//     way; see cutBetweenMoves.

// maxSkew is how much later than another shard's stream a shard's stream is assumed to arrive, at most.
const maxSkew = 2 * time.Second

// plan sets j.parts and the time of the result.
func (j *job) plan() error {
	target := repository.Target{Time: j.Time, Timeline: j.Timeline}
	plans, err := j.planPositions(&target)
	if err != nil {
		return err
	}
	j.result.Time = target.Time.UTC()
	if plans[repository.Single] == nil {
		m, err := j.catalog.SlotMapAt(j.ctx, target)
		e, ok := errors.AsType[*repository.UnavailableError](err)
		if ok && e.Cause == nil && !target.Time.IsZero() { // during a resharding, one change follows the other
			_, e.Before, _ = j.nearestMap(repository.Target{Time: e.Before, Timeline: target.Timeline}, false)
			_, e.After, _ = j.nearestMap(repository.Target{Time: e.After, Timeline: target.Timeline}, true)
		}
		if err != nil {
			return err
		}
		if m != nil {
			if 0 < len(j.Before) && len(j.Before) < len(m.Shards) {
				j.warn("only %d of %d shards have a position: the others are restored to %s, and may already have "+
					"executed a command that was sent to all", len(j.Before), len(m.Shards), formatTime(target.Time))
			}
			return j.planCluster(m, target, plans)
		}
	}
	p, err := j.planShard(repository.Single, target, plans)
	if err == nil {
		j.result.Time = p.Time.UTC()
		j.parts = []*part{{plan: p}}
	}
	return err
}

// planPositions returns the plans for j.Before by shard, and sets the target to just before the first of the commands.
func (j *job) planPositions(target *repository.Target) (map[string]*repository.Plan, error) {
	plans := map[string]*repository.Plan{}
	for _, position := range j.Before {
		p, err := j.catalog.Plan(j.ctx, repository.Target{Position: position})
		if err != nil {
			return nil, err
		}
		if plans[p.Shard] != nil {
			return nil, fmt.Errorf("%s and %s are positions of the same shard", plans[p.Shard].Position, position)
		}
		plans[p.Shard] = p
		position.Offset++
		// The state lasted until the next command, if one is stored.
		next, err := j.catalog.Plan(j.ctx, repository.Target{Position: position})
		if err == nil && next.Time.After(p.Time) {
			p.Time = next.Time.Add(-1)
		}
		if target.Time.IsZero() || p.Time.Before(target.Time) {
			target.Time = p.Time
		}
		target.Timeline = position.ID
	}
	return plans, nil
}

// planShard returns the plan for a shard, which it adds to plans if it is not there yet.
func (j *job) planShard(
	shard string, target repository.Target, plans map[string]*repository.Plan,
) (*repository.Plan, error) {
	if plans[shard] != nil {
		return plans[shard], nil
	}
	target.Shard = shard
	if shard != repository.Single {
		target.Timeline = "" // it belongs to one shard, and has only served to choose the cluster
	}
	p, err := j.catalog.Plan(j.ctx, target)
	if err != nil {
		return nil, err
	}
	if p.Inexact {
		j.warn("the backup of shard %s was behind at that time: its writes after %s may be missing", shard,
			formatTime(p.Time))
	}
	plans[shard] = p
	return p, nil
}

func (j *job) warn(format string, args ...any) {
	j.result.Warnings = append(j.result.Warnings, fmt.Sprintf(format, args...))
}

// formatTime returns t in the form that --time accepts, without rounding it.
func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// owners returns the shard of each slot, or "" if it has none.
func owners(m *repository.SlotMap) []string {
	all := make([]string, crc.Slots)
	for shard, ranges := range m.Shards {
		for _, r := range ranges {
			for slot := max(r[0], 0); slot <= min(r[1], crc.Slots-1); slot++ {
				all[slot] = shard
			}
		}
	}
	return all
}

func (j *job) planCluster(m *repository.SlotMap, target repository.Target, plans map[string]*repository.Plan) error {
	var slots []int
	for slot, owner := range owners(m) {
		if owner != "" {
			slots = append(slots, slot)
		}
	}
	if len(slots) == 0 {
		return errors.New("the cluster had no slots at that time")
	}
	if len(slots) < crc.Slots {
		j.warn("%d slots had no owner at that time, and are not restored", crc.Slots-len(slots))
	}
	if err := j.addSlots(slots, m, target, plans); err != nil || !target.Time.IsZero() {
		return err
	}
	byTime := func(a, b *repository.Plan) int { return a.Time.Compare(b.Time) }
	sorted := slices.SortedFunc(maps.Values(plans), byTime)
	j.result.Time = sorted[len(sorted)-1].Time.UTC()
	for _, p := range sorted {
		if j.result.Time.Sub(p.Time) > maxSkew {
			j.warn("the backup of shard %s ends earlier, at %s", p.Shard, formatTime(p.Time))
		}
	}
	return nil
}

// addSlots adds the parts that restore some slots to the target. m is the newest map that may apply.
func (j *job) addSlots(
	slots []int, m *repository.SlotMap, target repository.Target, plans map[string]*repository.Plan,
) error {
	previous, held, previousErr := j.mapBefore(m, target) // rarely needed
	owner, previousOwner := owners(m), owners(previous)
	newShards := j.newShards(m)
	var moving, behind, earlier []int
	for _, slot := range slots {
		isMoving := slices.Contains(m.Moving, slot)
		if previous != m && (newShards[owner[slot]] || (isMoving && len(newShards) > 0)) {
			earlier = append(earlier, slot)
			continue
		}
		p, err := j.planShard(owner[slot], target, plans)
		if err != nil {
			return err
		}
		if p.Time.Before(m.Time) && previousErr != nil {
			return previousErr
		}
		isBehind := p.Time.Before(m.Time) && previous != m && previousOwner[slot] != ""
		switch {
		case isBehind && previousOwner[slot] != owner[slot]:
			earlier = append(earlier, slot)
		case isMoving:
			moving = append(moving, slot)
		case isBehind:
			behind = append(behind, slot)
		default:
			j.take(p, slot)
		}
	}
	if n := len(slots) - len(earlier) - len(behind); n > 0 && !target.Time.Equal(j.result.Time) {
		j.warn("%d slots were changing their owner, and are restored to %s", n, formatTime(target.Time))
	}
	var err error
	if len(moving) > 0 {
		err = j.addMoving(moving, m, target, plans)
	}
	if len(behind) > 0 && err == nil {
		err = j.addSlots(behind, previous, target, plans)
	}
	if len(earlier) > 0 && err == nil {
		target.Time = held
		err = j.addSlots(earlier, previous, target, map[string]*repository.Plan{})
	}
	return err
}

// newShards returns the shards whose first base is not stored yet, if the latest state is to be restored.
func (j *job) newShards(m *repository.SlotMap) map[string]bool {
	if !j.result.Time.IsZero() {
		return nil
	}
	shards := map[string]bool{}
	known := j.catalog.Shards()
	for shard := range m.Shards {
		if !slices.Contains(known, shard) {
			shards[shard] = true
		}
	}
	return shards
}

// mapBefore returns the map that preceded m, and the last time at which it is known to have held. If m is the first, it
// returns m.
func (j *job) mapBefore(m *repository.SlotMap, target repository.Target) (*repository.SlotMap, time.Time, error) {
	target.Time = m.Time.Add(-1)
	if m.Since.Before(m.Time) {
		target.Time = m.Since
	}
	previous, held, err := j.nearestMap(target, false)
	return cmp.Or(previous, m), held, err
}

// nearestMap returns the first time from the target's on, forwards or backwards, at which the owners of all slots are
// known, and their map.
func (j *job) nearestMap(target repository.Target, forwards bool) (*repository.SlotMap, time.Time, error) {
	for !target.Time.IsZero() {
		m, err := j.catalog.SlotMapAt(j.ctx, target)
		e, ok := errors.AsType[*repository.UnavailableError](err)
		switch {
		case err == nil:
			return m, target.Time, nil
		case ok && forwards && e.After.After(target.Time):
			target.Time = e.After
		case ok && !forwards && e.Before.Before(target.Time) && e.Cause == nil:
			target.Time = e.Before
		default:
			return nil, time.Time{}, err
		}
	}
	return nil, time.Time{}, nil
}

// take adds a slot to the part for a plan.
func (j *job) take(plan *repository.Plan, slot int) {
	i := slices.IndexFunc(j.parts, func(p *part) bool { return p.plan == plan })
	if i < 0 {
		i = len(j.parts)
		j.parts = append(j.parts, &part{plan: plan, slots: new(slotSet)})
	}
	j.parts[i].slots[slot] = true
}

// addMoving adds the parts for slots whose keys are divided between shards.
func (j *job) addMoving(
	slots []int, m *repository.SlotMap, target repository.Target, plans map[string]*repository.Plan,
) error {
	var all []*repository.Plan
	for _, shard := range slices.Sorted(maps.Keys(m.Shards)) {
		p, err := j.planShard(shard, target, plans)
		if err != nil {
			return fmt.Errorf("slot %d was being migrated, and its keys may be in shard %s: %w", slots[0], shard, err)
		}
		all = append(all, p)
	}
	for _, slot := range slots {
		j.moving[slot] = true
	}
	owner := owners(m)
	cuts, err := j.cutBetweenMoves(all, owner)
	if err != nil {
		return err
	}
	for i, p := range all {
		if cuts[i] != p.Position {
			if p, err = j.catalog.Plan(j.ctx, repository.Target{Position: cuts[i]}); err != nil {
				return err
			}
			j.warn("%d slots, from slot %d on, were being migrated: their keys in shard %s are restored to %s",
				len(slots), slots[0], p.Shard, formatTime(p.Time))
		}
		for _, slot := range slots {
			j.take(p, slot)
		}
		// A failed MIGRATE can leave a key in both shards. The owner's is valid, and the encoder keeps the first.
		if slices.ContainsFunc(slots, func(slot int) bool { return owner[slot] == all[i].Shard }) {
			at := slices.IndexFunc(j.parts, func(other *part) bool { return other.plan == p })
			j.parts[0], j.parts[at] = j.parts[at], j.parts[0]
		}
	}
	return nil
}

// A move may be one half of a MIGRATE: RESTORE-ASKING in the log of the target, or DEL in that of the source.
type move struct {
	shard   int
	offset  int64
	arrives bool
	recent  bool // its other half may be missing only because a log ends
}

// cutBetweenMoves returns, for the plans of all shards, the latest positions at which each MIGRATE in j.moving is in
// both logs or in neither. A key is otherwise lost or exists twice. A client's deletion at the very end of the logs
// cannot be told from half a MIGRATE, and is left out too.
func (j *job) cutBetweenMoves(plans []*repository.Plan, owner []string) ([]repository.Position, error) {
	cuts := make([]repository.Position, len(plans))
	logs := make([]repository.Range, len(plans))
	ranges := j.catalog.Ranges()
	for i, p := range plans {
		cuts[i] = p.Position
		logs[i] = repository.Range{ID: p.Position.ID, Start: p.Base.End, End: p.Position.Offset}
		logs[i].From, logs[i].To = p.Time, p.Time
		for _, r := range ranges {
			if r.ID == p.Position.ID && r.Start <= p.Position.Offset && p.Position.Offset <= r.End {
				logs[i].End, logs[i].To = r.End, r.To
			}
		}
	}
	first := slices.MinFunc(logs, func(a, b repository.Range) int { return a.From.Compare(b.From) }).From
	end := slices.MinFunc(logs, func(a, b repository.Range) int { return a.To.Compare(b.To) }).To
	moves := map[string][]move{}
	for i, r := range logs {
		filter := &Filter{Commands: []string{"restore-asking", "del", "unlink"}}
		filter.Since, filter.Until = first.Add(-2*maxSkew), r.From.Add(2*maxSkew)
		r = filter.narrow(j.catalog, r)
		err := readLog(j.ctx, j.catalog, r, filter, &meter{bar: &j.bar}, func(e *Entry) error {
			m := move{shard: i, offset: e.Transaction.Offset, arrives: is(e.Args[0], "restore-asking")}
			keys := e.Args[1:]
			if m.arrives {
				keys = keys[:1]
			}
			for _, key := range keys {
				if slot := crc.Slot(key); j.moving[slot] {
					m.recent = end.Sub(e.Time) < maxSkew && (m.arrives || owner[slot] == plans[i].Shard)
					name := fmt.Sprint(e.DB, " ", string(key))
					moves[name] = append(moves[name], m)
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	retreat(cuts, moves)
	return cuts, nil
}

// retreat moves cuts back until no half of a MIGRATE is before them without the other.
func retreat(cuts []repository.Position, moves map[string][]move) {
	included := func(m move) bool { return m.offset < cuts[m.shard].Offset }
	for changed := true; changed; {
		changed = false
		for _, ofKey := range moves {
			for _, m := range ofKey {
				isHalf, isWhole := m.recent, false
				for _, other := range ofKey {
					if other.shard != m.shard && other.arrives != m.arrives {
						isHalf = true
						isWhole = isWhole || included(other)
					}
				}
				if included(m) && isHalf && !isWhole {
					cuts[m.shard].Offset = m.offset
					changed = true
				}
			}
		}
	}
}
