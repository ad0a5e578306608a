package engine

import (
	"math/bits"
	"strings"
	"time"

	"vermilion/internal/base/simtime"
	"vermilion/internal/base/ticks"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
)

// maxGroup is the maximum number of commands that are timed together.
const maxGroup = 16

// clock is an event loop's time source, and measures the duration of commands. To save clock reads, consecutive calls
// of the same cheap command form a group that is timed as a whole, and each call is assigned the average. A command is
// cheap if it has Redis's "fast" flag or, like SET, takes constant time.
//
// Times are in nanoseconds since the base field. The clock synchronizes with the system clock ten times per second.
// Between synchronizations it uses the CPU's cycle counter, if the counter is reliable.
type clock struct {
	base  time.Time
	exact bool // every command is timed separately

	synced     int64         // time of the last synchronization
	syncedWall int64         // Unix time of the last synchronization in ns, including offset
	offset     time.Duration // how far the keyspace's clock, which is used for expiry, is ahead of the system clock
	counter    uint64        // the cycle counter at the last synchronization
	firstSync  int64
	firstCount uint64
	rate       uint64 // ns per cycle, in 32.32 fixed point; while it is 0, every read uses the system clock

	Began         int64 // start of the current group
	row           *cmdtable.Row
	n             int64
	slowThreshold int64    // duration in ns from which a group is recorded as slow; see slowLimit
	s             *Session // the session that runs the group
	// arguments of the group's first command; not copied, because a group ends before its batch does
	args [][]byte

	batch     int64 // start of the current batch
	batchWall int64 // the same time in Unix microseconds
}

// calibrationNs is the calibration period of the cycle counter. The counter is not used until its rate has been
// measured for this long.
const calibrationNs = int64(500 * time.Millisecond)

func newClock(offset time.Duration) clock {
	now := time.Now()
	k := clock{base: now, syncedWall: now.Add(offset).UnixNano(), offset: offset}
	k.firstCount = ticks.Read()
	return k
}

// Sync synchronizes with the system clock. offset is how far the keyspace's clock is ahead of the system clock.
func (k *clock) Sync(now time.Time, offset time.Duration) {
	t, c := int64(now.Sub(k.base)), ticks.Read()
	elapsed, counts := t-k.firstSync, c-k.firstCount
	if reliableTicks && !simtime.Enabled() && elapsed >= calibrationNs && counts != 0 {
		hi, lo := bits.Mul64(uint64(elapsed), 1<<32)
		rate, _ := bits.Div64(hi, lo, counts)
		if k.rate != 0 && (rate > k.rate+k.rate/64 || rate < k.rate-k.rate/64) {
			// the rate has changed, as after a VM migration; recalibrate
			k.firstSync = t
			k.firstCount = c
			rate = 0
		}
		k.rate = rate
	}
	k.synced = t
	k.syncedWall = now.Add(offset).UnixNano()
	k.counter = c
	k.offset = offset
}

var reliableTicks = ticks.Reliable()

// Now returns the current time in nanoseconds since base.
func (k *clock) Now() int64 {
	if k.rate == 0 {
		return int64(time.Since(k.base))
	}
	hi, lo := bits.Mul64(ticks.Read()-k.counter, k.rate)
	return k.synced + int64(hi<<32|lo>>32)
}

// start begins a batch of pipelined commands and returns the Unix time in microseconds.
func (k *clock) start() int64 {
	if k.rate == 0 {
		now := time.Now()
		k.batch = int64(now.Sub(k.base))
		k.batchWall = now.Add(k.offset).UnixMicro()
	} else {
		k.batch = k.Now()
		k.batchWall = (k.syncedWall + k.batch - k.synced) / 1e3
	}
	k.Began = k.batch
	return k.batchWall
}

// needsSync reports whether the last synchronization was too long ago. It also returns true if time appears to have run
// backwards because the cycle counter was reset.
func (k *clock) needsSync() bool { return uint64(k.batch-k.synced) >= uint64(CronPeriod) }

// wall converts t, a time during the current batch, to Unix microseconds.
func (k *clock) wall(t int64) int64 { return k.batchWall + (t-k.batch)/1e3 }

// cheapCommands returns a table, indexed by command ID, of the commands that may be timed in groups.
func cheapCommands() []bool {
	cheap := make([]bool, cmdtable.Count())
	for _, row := range cmdtable.All() {
		constant := row.Lock == cmdtable.LockKeys && strings.HasPrefix(row.Complexity, "O(1)")
		cheap[row.ID] = row.Flags&cmdtable.Fast != 0 || constant
	}
	return cheap
}

// setExact makes the clock time each command separately if the configuration requires that, or if force is true.
func (k *clock) setExact(cfg *config.Config, force bool) {
	slow := cfg.SlowlogLogSlowerThan
	// with a low threshold, the slow log needs each command's own duration
	k.exact = force || (slow >= 0 && slow < 1000) ||
		// the commands of a group may use different slots
		(cfg.Sharded() && cfg.ClusterSlotStatsEnabled&config.SlotStatsCPU != 0)
}

// Begin is called before a command runs. It adds the command to the current group, or starts a new group.
func (k *clock) Begin(l *Loop, s *Session, row *cmdtable.Row, args [][]byte) {
	if k.n != 0 && (k.row != row || k.n == maxGroup) {
		k.Flush(l)
	}
	k.row = row
	if k.n == 0 {
		k.s, k.args = s, args
	}
}

// Restart restarts the timing of the current command, to exclude a wait for other threads.
func (k *clock) Restart() { k.Began = k.Now() }

// end is called after a command has run. It ends the group unless the command may be timed with the next one.
func (k *clock) end(l *Loop, row *cmdtable.Row) {
	k.n++
	if k.exact || !l.Engine.cheap[row.ID] {
		k.Flush(l)
	}
}

// slowReadNs is the duration at which a read command starts to delay other clients noticeably. It is about one network
// round trip.
const slowReadNs = 50_000

// CountCalls updates the statistics for n calls of one command that took ns nanoseconds in total. args holds the
// arguments of the first call.
func (l *Loop) CountCalls(s *Session, row *cmdtable.Row, args [][]byte, n, ns int64) {
	l.Stats[row.ID].add(n, ns, l.Engine.Cfg.LatencyTracking)
	l.Count.Commands += n
	l.Count.CommandNs += ns
	usage := s.account.On(l.Index)
	usage.Commands += n
	usage.CommandNs += ns
	if row.Flags&cmdtable.Write != 0 && l.Worker.Dirty != l.holds.countedDirty {
		l.holds.countedDirty = l.Worker.Dirty
		if l.holds.enabled {
			l.holds.writeNs.Add(ns)
		}
		if !l.Engine.cheap[row.ID] || ns >= costlyNs {
			l.holds.costlyWriteNs.Add(ns)
		}
	}
	s.traffic.commands += n
	l.slowRead = ns >= slowReadNs && row.Flags&cmdtable.ReadOnly != 0
	if ns >= l.Clock.slowThreshold {
		l.recordSlow(s, row, args, n, ns)
	}
	if l.hot != nil {
		l.countHot(row, args, ns)
	}
	if l.keyUses != nil && l.ScriptCaller == nil {
		l.CountKeyUses(s, s.DB.Index, row, args)
	}
}

// CountsArguments reports whether CountCalls needs the arguments of a command that a script called and that took ns
// nanoseconds.
func (l *Loop) CountsArguments(ns int64) bool { return ns >= l.Clock.slowThreshold || l.hot != nil }

// Flush ends the current group and updates the statistics.
func (k *clock) Flush(l *Loop) {
	if k.n == 0 {
		return
	}
	t := k.Now()
	l.CountCalls(k.s, k.row, k.args, k.n, max(t-k.Began, 0))
	k.s.account.Spend(max(t-k.Began, 0))
	if l.slots != nil {
		l.slots.chargeCPU(l.slots.current, max(t-k.Began, 0))
	}
	k.Began, k.n = t, 0
	k.s, k.args = nil, nil // do not keep a closed session alive
	l.Worker.AdvanceTime(k.wall(t))
}
