package replication

import (
	"strconv"
	"strings"
	"time"
)

// A Guard keeps a master that has crashed, or that starts empty, from rolling back its replicas. The master gives them
// CheckTime to call. If one has later writes and can take over, the master yields to it. Otherwise the master's data
// counts, and nothing reverses that.
//
//	Checking ── all replicas have called, or CheckTime has passed ──> Settled
//	   │                                                                 ^
//	   └── one has later writes ──> Yielding ── no failover has come ────┘
//
// A Guard is a state machine without I/O or clocks; all times are durations since the master finished loading. The zero
// value is Settled, which is the state of every other server.
type Guard struct {
	Restart
	state GuardState
	now   time.Duration // of the last Call or Tick
	// The replicas that have called, by name: those with later writes, with the time of the last call, and the others.
	ahead    map[string]time.Duration
	notAhead map[string]bool
}

// Restart is what a master knows when it starts.
type Restart struct {
	Loaded Lineage // of the data that it has loaded
	Empty  bool    // it has loaded neither data nor a lineage
	// Replicas is the number of replicas that it had, and ServedID is the replication ID that they followed. A master
	// that has lost its directory knows neither.
	Replicas int
	ServedID string
	// Strict makes the master wait until at least one replica has called, and yield without a time limit to any replica
	// that has later writes.
	Strict bool
}

// GuardState is the state of a Guard.
type GuardState uint8

// The states of a Guard.
const (
	Settled  GuardState = iota // the master's data counts
	Checking                   // the master waits for its replicas to call
	Yielding                   // the master refuses commands and synchronizations, so that a replica is promoted
)

func (s GuardState) String() string { return [...]string{"settled", "checking", "yielding"}[s] }

const (
	// CheckTime is how long the master waits for its replicas, which try to connect once a second.
	CheckTime = 5 * time.Second
	// PingRefusalTime is when a master that yields stops sending PingRefusal. Each Sentinel notices that within a
	// second, and begins no failover afterwards.
	PingRefusalTime = 6 * time.Second
	// FailoverTime is when the master stops waiting for a failover, provided that the replicas with later writes are
	// still calling. By then, a failover that began at the last moment has promoted its replica. If the master took
	// writes any sooner, that promotion would discard them.
	FailoverTime = PingRefusalTime + 2*time.Second
	// MaxYieldTime is when the master stops waiting if such a replica has fallen silent. That usually means that the
	// replica has been promoted, and Sentinel needs up to 20 seconds more to reconfigure the former master.
	MaxYieldTime = time.Minute
)

// Error replies of a master whose Guard holds. Replicas of all vendors repeat a PSYNC that has failed with
// NOMASTERLINK.
const (
	// PingRefusal has a code that no Sentinel accepts as a sign of life.
	PingRefusal = "ROLLBACK This master has restarted with less data than a replica, and waits to be replaced."
	// YieldRefusal is for commands, and for PING once no failover may begin. After its code, client libraries retry or
	// look for another master, and Sentinels take the master to be alive.
	YieldRefusal = "MASTERDOWN This master has restarted with less data than a replica, and waits to be replaced."

	RefusalChecking = "NOMASTERLINK Can't SYNC before the other replicas have called after a restart"
	RefusalAhead    = "NOMASTERLINK Can't SYNC, because this replica has writes that the master has lost"
	RefusalBehind   = "NOMASTERLINK Can't SYNC, because another replica has writes that the master has lost"
)

// NewGuard returns the Guard of a master that has crashed while it had replicas, or that starts empty.
func NewGuard(r Restart) Guard {
	return Guard{Restart: r, state: Checking, ahead: map[string]time.Duration{}, notAhead: map[string]bool{}}
}

// State returns the current state.
func (g *Guard) State() GuardState { return g.state }

// Holds reports whether the master must keep its data from clients and replicas. An empty master that knows of no
// replicas serves while it is Checking, because it looks like any new server.
func (g *Guard) Holds() bool {
	return g.state == Yielding || (g.state == Checking && (g.Replicas > 0 || g.Strict))
}

// RefusesPing reports whether the master must answer PING with PingRefusal, so that Sentinels begin a failover.
func (g *Guard) RefusesPing() bool { return g.refusesPingAt(g.now) }

func (g *Guard) refusesPingAt(now time.Duration) bool {
	return g.state == Yielding && (g.Strict || now < PingRefusalTime)
}

// LostWrites reports whether a replica has shown that the master has lost writes.
func (g *Guard) LostWrites() bool { return len(g.ahead) > 0 }

// Call handles a request for synchronization. replica is any name that distinguishes the caller from other replicas, or
// "" for a caller that is no replica, such as a backup. currentID is the master's replication ID. Call returns the
// error reply, or "" to let the request proceed.
func (g *Guard) Call(now time.Duration, replica string, r DataReport, currentID string) (refusal string) {
	const maxCallers = 4096
	g.Tick(now)
	if g.state == Settled {
		return ""
	}
	ahead := replica != "" && g.isAhead(r.Lineage, currentID)
	if replica != "" {
		delete(g.ahead, replica)
		delete(g.notAhead, replica)
	}
	switch {
	case replica == "" || len(g.ahead)+len(g.notAhead) >= maxCallers:
	case ahead:
		g.ahead[replica] = now
	default:
		g.notAhead[replica] = true
	}
	if ahead && (r.CanTakeOver || g.Strict) {
		g.state = Yielding
	}
	g.Tick(now)
	switch {
	case !g.Holds():
		return ""
	case g.state == Checking:
		return RefusalChecking
	case ahead:
		return RefusalAhead
	}
	return RefusalBehind
}

// isAhead reports whether a replica has writes of this master that the master has not loaded.
func (g *Guard) isAhead(replica Lineage, currentID string) bool {
	if replica.Has(currentID) { // it has synchronized since the start
		return false
	}
	if g.Empty {
		return replica.Known()
	}
	// The master has loaded an earlier state of what it has served, even if that is older than its first lineage.
	relation := replica.Compare(g.Loaded)
	return replica.Has(g.ServedID) && replica.Gap == g.Loaded.Gap && relation != Same && relation != Behind
}

// Tick lets time pass.
func (g *Guard) Tick(now time.Duration) {
	g.now = now
	if g.hasWaitedEnough(now) {
		g.Settle()
	}
}

// IsDue reports whether Tick would change what the master answers.
func (g *Guard) IsDue(now time.Duration) bool {
	return g.hasWaitedEnough(now) || g.refusesPingAt(now) != g.RefusesPing()
}

func (g *Guard) hasWaitedEnough(now time.Duration) bool {
	switch g.state {
	case Checking:
		allHaveCalled := g.Replicas > 0 && len(g.notAhead) >= g.Replicas && !g.LostWrites()
		return allHaveCalled || (now >= CheckTime && (!g.Strict || len(g.notAhead) > 0))
	case Yielding:
		return !g.LostWrites() || (!g.Strict && (now >= MaxYieldTime || g.haveCalledSince(FailoverTime)))
	}
	return false
}

// haveCalledSince reports whether all replicas with later writes were still replicas of this master at some time.
func (g *Guard) haveCalledSince(since time.Duration) bool {
	for _, calledAt := range g.ahead {
		if calledAt < since {
			return false
		}
	}
	return true
}

// Settle makes the master's data count.
func (g *Guard) Settle() { g.state = Settled }

// A DataReport is what a replica says about its data before it asks for a synchronization. The zero value claims
// nothing.
type DataReport struct {
	Lineage
	// CanTakeOver is true if the replica may be promoted, and Sentinels or a cluster are there to do so.
	CanTakeOver bool
}

// String returns the value of REPLCONF lineage.
func (r DataReport) String() string {
	return strconv.FormatBool(r.CanTakeOver) + "," + r.Lineage.String()
}

// ParseDataReport is the inverse of DataReport.String. The lineage of a malformed report is unknown.
func ParseDataReport(text string) DataReport {
	canTakeOver, lineage, _ := strings.Cut(text, ",")
	return DataReport{Lineage: ParseLineage(lineage), CanTakeOver: canTakeOver == "true"}
}
