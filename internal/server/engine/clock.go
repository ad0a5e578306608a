package engine

import (
	"math/bits"
	"strings"
	"time"

	"vermilion/internal/base/ticks"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
)

// maxGroup is how many commands share one look at the clock.
const maxGroup = 16

// clock tells a loop the time and measures how long commands take. Commands of one row that are cheap and come directly
// behind each other form a group whose time is divided evenly. Cheap are those with Redis's flag fast, and those of
// constant time, such as SET, that lack it.
//
// Times are nanoseconds since base. Between two looks at the system's clock, ten per second, they come from the
// processor's counter where that is reliable.
type clock struct {
	base  time.Time
	exact bool // no groups: something asked for every single time

	synced     int64         // time of the last look at the system's clock
	syncedWall int64         // the same as Unix time in ns, of the keyspace's clock
	offset     time.Duration // of that clock before the system's
	counter    uint64        // the processor's counter then
	firstSync  int64
	firstCount uint64
	rate       uint64 // ns per count, 32.32 fixed point; 0: not known, ask the system each time

	Began         int64 // start of the group
	row           *cmdtable.Row
	n             int64
	slowThreshold int64    // ns from which on a group is worth a note; see slowLimit
	s             *Session // of the group's commands
	args          [][]byte // of the first of them; valid until the batch ends, and so does the group

	batch     int64 // start of the batch
	batchWall int64 // the same as Unix time in ms
}

// calibrationNs is the time over which the counter's rate is learned before it is used.
const calibrationNs = int64(500 * time.Millisecond)

func newClock() clock {
	now := time.Now()
	k := clock{base: now, syncedWall: now.UnixNano()}
	k.firstCount = ticks.Read()
	return k
}

// Sync looks at the system's clock, which the keyspace's may be ahead of.
func (k *clock) Sync(now time.Time, ahead time.Duration) {
	t, c := int64(now.Sub(k.base)), ticks.Read()
	elapsed, counts := t-k.firstSync, c-k.firstCount
	if reliableTicks && elapsed >= calibrationNs && counts != 0 {
		hi, lo := bits.Mul64(uint64(elapsed), 1<<32)
		rate, _ := bits.Div64(hi, lo, counts)
		if k.rate != 0 && (rate > k.rate+k.rate/64 || rate < k.rate-k.rate/64) {
			k.firstSync, k.firstCount, rate = t, c, 0 // another machine, it seems: learn again
		}
		k.rate = rate
	}
	k.synced, k.syncedWall, k.counter, k.offset = t, now.Add(ahead).UnixNano(), c, ahead
}

var reliableTicks = ticks.Reliable()

// Now is the time.
func (k *clock) Now() int64 {
	if k.rate == 0 {
		return int64(time.Since(k.base))
	}
	hi, lo := bits.Mul64(ticks.Read()-k.counter, k.rate)
	return k.synced + int64(hi<<32|lo>>32)
}

// start begins a batch and returns the Unix time in milliseconds.
func (k *clock) start() int64 {
	if k.rate == 0 {
		now := time.Now()
		k.batch = int64(now.Sub(k.base))
		k.batchWall = now.Add(k.offset).UnixMilli()
	} else {
		k.batch = k.Now()
		k.batchWall = (k.syncedWall + k.batch - k.synced) / 1e6
	}
	k.Began = k.batch
	return k.batchWall
}

// stale says that it is time for a look at the system's clock. That is also so if the batch seems to have begun before
// the last one, because the processor's counter has begun anew.
func (k *clock) stale() bool { return uint64(k.batch-k.synced) >= uint64(CronPeriod) }

// wall is the Unix time in milliseconds at t, a time of the running batch.
func (k *clock) wall(t int64) int64 { return k.batchWall + (t-k.batch)/1e6 }

// BeganAt is the time at which the command began that runs, with all that it runs itself.
func (k *clock) BeganAt() time.Time { return time.Unix(0, k.syncedWall+k.Began-k.synced) }

// cheapRows says by row ID which commands may share a look at the clock.
func cheapRows() []bool {
	cheap := make([]bool, cmdtable.Count())
	for _, row := range cmdtable.All() {
		constant := row.Lock == cmdtable.LockKeys && strings.HasPrefix(row.Complexity, "O(1)")
		cheap[row.ID] = row.Flags&cmdtable.Fast != 0 || constant
	}
	return cheap
}

// setExact decides whether groups are allowed under a configuration. always says that the time of every single command
// is needed.
func (k *clock) setExact(cfg *config.Config, always bool) {
	slow := cfg.SlowlogLogSlowerThan
	k.exact = always || slow >= 0 && slow < 1000 || // a group must not hide a command that is worth logging
		cfg.ClusterEnabled && cfg.ClusterSlotStatsEnabled&config.SlotStatsCPU != 0 // and may be about several slots
}

// Begin is called before a command runs.
func (k *clock) Begin(l *Loop, s *Session, row *cmdtable.Row, args [][]byte) {
	if k.n != 0 && (k.row != row || k.n == maxGroup) {
		k.Flush(l)
	}
	k.row = row
	if k.n == 0 {
		k.s, k.args = s, args
	}
}

// Restart forgets the time since begin: the command had to wait for others.
func (k *clock) Restart() { k.Began = k.Now() }

// end is called after a command has run.
func (k *clock) end(l *Loop, row *cmdtable.Row) {
	k.n++
	if k.exact || !l.Engine.cheap[row.ID] {
		k.Flush(l)
	}
}

// slowReadNs is from how many nanoseconds on others notice that they wait for a command: their own way to the server
// and back takes as long.
const slowReadNs = 50_000

// CountCalls accounts for n commands of one row that took ns together; args is the command line of the first.
func (l *Loop) CountCalls(s *Session, row *cmdtable.Row, args [][]byte, n, ns int64) {
	l.Stats[row.ID].add(n, ns, l.Engine.Cfg.LatencyTracking)
	l.Count.Commands += n
	l.Count.CommandNs += ns
	s.traffic.commands += n
	l.slowRead = ns >= slowReadNs && row.Flags&cmdtable.ReadOnly != 0
	if ns >= l.Clock.slowThreshold {
		l.recordSlow(s, row, args, n, ns)
	}
	if l.hot != nil {
		l.countHot(row, args, ns)
	}
	if l.uses != nil && l.ScriptCaller == nil {
		l.CountKeyUses(s, s.DB.Index, row, args)
	}
}

// Flush ends the group and accounts for it.
func (k *clock) Flush(l *Loop) {
	if k.n == 0 {
		return
	}
	t := k.Now()
	l.CountCalls(k.s, k.row, k.args, k.n, max(t-k.Began, 0))
	if l.slots != nil {
		l.slots.chargeCPU(l.slots.current, max(t-k.Began, 0))
	}
	k.Began, k.n = t, 0
	k.s, k.args = nil, nil // a session must not live as long as its loop
	l.Worker.Now = k.wall(t)
}
