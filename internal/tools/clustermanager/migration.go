package clustermanager

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

const (
	migrationAttempts = 3
	retryPause        = time.Second

	// How long a migration runs before its progress is shown, and between two updates.
	terminalPeriod = 200 * time.Millisecond
	logPeriod      = 2 * time.Second
)

// migration is an atomic slot migration that this run asks for.
type migration struct {
	from, to *plan.Node
	slots    plan.Slots
	accepted bool // the target has taken part in an attempt, so both nodes support atomic migration
}

// ranges returns the slots as CLUSTER GETSLOTMIGRATIONS names them.
func (g *migration) ranges() string {
	var ranges []string
	for first, last := range g.slots.Ranges() {
		ranges = append(ranges, fmt.Sprintf("%d-%d", first, last))
	}
	return strings.Join(ranges, " ")
}

// migrateAtomically runs a migration to its end. If the nodes cannot do it at all, the error is the source's refusal.
//
// A failure after the target has accepted the migration may be transient, such as a replica that is slow to
// acknowledge. The migration is then repeated, and its last error is not a refusal: moving the slots key by key instead
// would bypass the check that has failed.
func (m *Manager) migrateAtomically(g *migration) error {
	order := []string{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"}
	for first, last := range g.slots.Ranges() {
		order = append(order, strconv.Itoa(first), strconv.Itoa(last))
	}
	order = append(order, "NODE", g.to.ID)
	for attempt := 1; ; attempt++ {
		_, err := m.do(g.from, order...)
		if err == nil {
			err = m.awaitMigration(g)
		}
		why := refusal(err)
		if why == "" || !g.accepted {
			return err
		}
		m.endSigns()
		m.say(plan.Warning, "*** The migration from %s to %s failed (attempt %d of %d): %s\n",
			g.from.Addr(), g.to.Addr(), attempt, migrationAttempts, why)
		if attempt == migrationAttempts {
			return failf("*** Giving up. Slots that have already moved stay with their new owner.")
		}
		m.Out.Flush()
		time.Sleep(retryPause)
	}
}

// awaitMigration shows the progress of a migration until it ends. A failure is returned as the source's refusal.
func (m *Manager) awaitMigration(g *migration) error {
	m.Out.Flush()
	line := progressLine{m: m, updated: time.Now()}
	defer line.clear()
	ranges := g.ranges()
	for wait := time.Millisecond; ; wait = min(2*wait, 100*time.Millisecond) {
		reply, err := m.do(g.from, "CLUSTER", "GETSLOTMIGRATIONS")
		if err != nil {
			return err
		}
		status := findMigration(reply, ranges)
		g.accepted = g.accepted || status.underWay()
		switch status.state {
		case "success":
			return nil
		case "cancelled":
			return failf("*** The move of the slots %s has been cancelled.", ranges)
		case "":
			return failf("*** Node %s does not list the migration of the slots %s any more.", g.from.Addr(), ranges)
		case "failed":
			return &nodeError{addr: g.from.Addr(), text: cmp.Or(status.message, "no reason given"), refused: true}
		}
		line.show(fmt.Sprintf("Migrating %d slots: %s", g.slots.Len(), status))
		time.Sleep(wait)
	}
}

// migrationStatus is an entry of CLUSTER GETSLOTMIGRATIONS. A number that the node does not report is -1.
type migrationStatus struct {
	state, message                             string
	keysTotal, keysSent, bytesSent, timeLeftMs int64
}

// findMigration returns the newest migration of some slot ranges. Its state is "" if there is none.
func findMigration(reply resp.Value, ranges string) migrationStatus {
	for _, entry := range reply.Elems {
		text := func(name string) string {
			v, _ := field(entry, name)
			return v.Str
		}
		number := func(name string) int64 {
			v, found := field(entry, name)
			if !found {
				return -1
			}
			return v.Int
		}
		if text("slot_ranges") == ranges {
			return migrationStatus{
				state: text("state"), message: text("message"),
				keysTotal: number("keys_total"), keysSent: number("keys_sent"),
				bytesSent: number("bytes_sent"), timeLeftMs: number("time_left_ms"),
			}
		}
	}
	return migrationStatus{}
}

// underWay reports whether the migration has come further than the handshake with the target.
func (s migrationStatus) underWay() bool {
	switch s.state {
	case "waiting-to-pause", "failover-paused", "failover-granted":
		return true
	}
	return s.keysSent > 0 || s.bytesSent > 0
}

// String describes the progress, as far as the node reports it.
func (s migrationStatus) String() string {
	var parts []string
	if s.keysTotal >= 0 && s.keysSent >= 0 {
		parts = append(parts, fmt.Sprintf("%d of %d keys", s.keysSent, max(s.keysSent, s.keysTotal)))
	}
	if s.bytesSent >= 0 {
		parts = append(parts, humanBytes(float64(s.bytesSent))+" sent")
	}
	if s.timeLeftMs > 0 {
		seconds := time.Duration((s.timeLeftMs+999)/1000) * time.Second
		parts = append(parts, seconds.String()+" left")
	}
	return strings.Join(append(parts, s.state), ", ")
}

// progressLine shows progress on standard error, so that standard output stays what scripts expect.
type progressLine struct {
	m       *Manager
	updated time.Time
	visible bool // the cursor of a terminal is on the line
}

// show replaces the line of a terminal, or adds a line to a log, unless it has done so a moment ago.
func (p *progressLine) show(text string) {
	period := logPeriod
	if p.m.Terminal {
		period = terminalPeriod
	}
	if time.Since(p.updated) < period {
		return
	}
	p.updated = time.Now()
	p.m.endSigns()
	if !p.m.Terminal {
		fmt.Fprintln(p.m.Err, text)
		return
	}
	const noWrap, wrap = "\x1b[?7l", "\x1b[?7h" // a line that has wrapped could not be erased
	fmt.Fprint(p.m.Err, eraseLine, noWrap, text, wrap)
	p.visible = true
}

const eraseLine = "\r\x1b[K"

func (p *progressLine) clear() {
	if p.visible {
		fmt.Fprint(p.m.Err, eraseLine)
	}
}

// endSigns ends the line of the signs that stand for moved slots, if one has begun. It writes to standard error,
// because scripts expect the signs of a transfer on one line.
func (m *Manager) endSigns() {
	if m.inSigns {
		fmt.Fprintln(m.Err)
		m.inSigns = false
	}
}
