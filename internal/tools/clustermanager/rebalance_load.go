package clustermanager

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

// metric is a kind of load that rebalance can even out.
type metric struct {
	name   string   // the argument of --cluster-by
	fields []string // the CLUSTER SLOT-STATS fields whose sum is the load
	// cumulative is set if the fields are counters. A slot's counters restart at zero when the slot moves, so their
	// totals cover different periods, and only their rates can be compared.
	cumulative bool
	hint       string // tells the user how to enable the fields
	format     func(load float64) string
}

// enableStats is the hint for CPU and network statistics. For Redis it suggests "cpu net" rather than "yes", because
// "yes" also enables memory statistics and therefore can be set only at startup.
const enableStats = `Run CONFIG SET cluster-slot-stats-enabled "cpu net" on all masters (Valkey: yes).`

var metrics = []metric{
	{
		name: "cpu", fields: []string{"cpu-usec"}, cumulative: true, hint: enableStats,
		format: func(load float64) string { return fmt.Sprintf("%.2f ms/s", load/1000) },
	},
	{
		name: "memory", fields: []string{"memory-bytes"},
		hint:   "Start all masters with cluster-slot-stats-enabled yes. Valkey does not report the memory of slots.",
		format: humanBytes,
	},
	{
		name: "network", fields: []string{"network-bytes-in", "network-bytes-out"}, cumulative: true, hint: enableStats,
		format: func(load float64) string { return humanBytes(load) + "/s" },
	},
	{
		name: "keys", fields: []string{"key-count"}, hint: "Rebalance without --cluster-by instead.",
		format: func(load float64) string { return fmt.Sprintf("%.0f keys", load) },
	},
}

func humanBytes(n float64) string {
	return string(num.AppendHumanBytes(nil, uint64(max(0, math.Round(n)))))
}

// The limits of --cluster-sample-time, in milliseconds.
const (
	minSampleMs = 100
	maxSampleMs = 3_600_000
)

// chosenMetric validates the options of a load-based rebalance and returns the selected metric.
func (m *Manager) chosenMetric() (metric, error) {
	i := slices.IndexFunc(metrics, func(met metric) bool { return met.name == m.By })
	switch {
	case i < 0:
		return metric{}, stderrf("[ERR] Invalid --cluster-by '%s': use cpu, memory, network or keys", m.By)
	case !(m.Threshold > 0) || math.IsInf(m.Threshold, 0):
		return metric{}, stderrf("[ERR] With --cluster-by, --cluster-threshold must be a number greater than 0")
	case m.SampleMs < minSampleMs || m.SampleMs > maxSampleMs:
		return metric{}, stderrf("[ERR] --cluster-sample-time must be from %d to %d ms", minSampleMs, maxSampleMs)
	}
	return metrics[i], nil
}

// rebalanceByLoad implements rebalance with --cluster-by. Each master gets load in proportion to its weight.
func (m *Manager) rebalanceByLoad() error {
	met, err := m.chosenMetric()
	if err != nil {
		return err
	}
	shares, weight, err := m.loadShares()
	if err != nil {
		return err
	}
	if weight == 0 {
		return failf("*** At least one master must have a weight greater than 0")
	}
	load, err := m.measure(met, shares)
	if err != nil {
		return err
	}
	p := plan.BalanceLoad(shares, load, m.Threshold)
	if len(p.Steps) > 0 {
		m.logf(plan.Info, ">>> Rebalancing by %s across %d nodes. Total weight = %.2f\n", met.name, len(shares), weight)
	}
	m.showLoad(met, load, p)
	m.explain(met, load, p)
	if len(p.Steps) == 0 {
		return nil
	}
	return m.transferAll(p.Steps)
}

// measure returns the load of all slots.
func (m *Manager) measure(met metric, shares []plan.Share) (*plan.Load, error) {
	var masters []*plan.Node
	for _, s := range shares {
		masters = append(masters, s.Node)
	}
	prev, err := m.readStats(met, masters)
	if err != nil {
		return nil, err
	}
	if !met.cumulative {
		return &plan.Load{Slots: prev.values}, nil
	}
	period := time.Duration(m.SampleMs) * time.Millisecond
	m.logf(plan.Info, ">>> Measuring %s load for %s...\n", met.name, period)
	m.Out.Flush()
	rates := new(plan.Rates)
	for i := range rates {
		time.Sleep(period / plan.Intervals)
		now, err := m.readStats(met, masters)
		if err != nil {
			return nil, err
		}
		seconds := now.time.Sub(prev.time).Seconds()
		for slot, value := range now.values {
			if value < prev.values[slot] {
				return nil, failf("*** The statistics of slot %d were reset during the measurement. Try again.", slot)
			}
			rates[i][slot] = (value - prev.values[slot]) / seconds
		}
		prev = now
	}
	return plan.Estimate(masters, rates), nil
}

// slotStats holds the per-slot values of a metric at one point in time.
type slotStats struct {
	time   time.Time
	values [crc.Slots]float64
}

// readStats queries all masters concurrently, so that their values are from the same moment.
func (m *Manager) readStats(met metric, masters []*plan.Node) (*slotStats, error) {
	stats := &slotStats{time: time.Now()}
	for _, n := range masters {
		m.conns[n].Send("CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", strconv.Itoa(crc.Slots-1))
		_ = m.conns[n].Flush() // a write error is reported by Reply
	}
	for _, n := range masters {
		reply, err := m.reply(n)
		if isUnknownSubcommand(err) {
			return nil, failf("*** Node %s does not have CLUSTER SLOT-STATS, which --cluster-by needs.", n.Addr())
		}
		if err != nil {
			return nil, err
		}
		err = stats.add(met, n, reply)
		if err != nil {
			return nil, err
		}
	}
	return stats, nil
}

// add records a master's reply to CLUSTER SLOT-STATS. The reply must cover exactly the slots that the master is known
// to own.
func (s *slotStats) add(met metric, n *plan.Node, reply resp.Value) error {
	var reported plan.Slots
	for _, entry := range reply.Elems {
		if len(entry.Elems) != 2 || entry.Elems[0].Int < 0 || entry.Elems[0].Int >= crc.Slots {
			return failf("*** Node %s sent an invalid reply to CLUSTER SLOT-STATS.", n.Addr())
		}
		slot := int(entry.Elems[0].Int)
		reported.Add(slot)
		for _, name := range met.fields {
			value, found := field(entry.Elems[1], name)
			if !found {
				return failf("*** Node %s does not report %s in CLUSTER SLOT-STATS.\n*** %s", n.Addr(), name, met.hint)
			}
			s.values[slot] += float64(max(0, value.Int))
		}
	}
	if reported != n.Slots {
		return failf("*** The slots of node %s changed during the measurement. Try again.", n.Addr())
	}
	return nil
}

// showLoad prints each master's current slot count and load, and the values expected after the plan is executed.
func (m *Manager) showLoad(met metric, load *plan.Load, p plan.LoadPlan) {
	total := load.Total()
	table := tabwriter.NewWriter(m.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "Master\tShare\tLoad before\tLoad after\tSlots before\tSlots after")
	for _, master := range p.Masters {
		fmt.Fprintf(table, "%s\t%s\t%s (%s)\t%s (%s)\t%d\t%d\n", master.Addr(), percent(master.Share, total),
			met.format(master.Before), percent(master.Before, total),
			met.format(master.After), percent(master.After, total), master.Slots.Len(), master.SlotsAfter)
	}
	table.Flush()
}

func percent(part, total float64) string {
	if total == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f%%", 100*part/total)
}

// explain lists the hot slots, and explains why the plan is empty or leaves masters outside the threshold.
func (m *Manager) explain(met metric, load *plan.Load, p plan.LoadPlan) {
	total := load.Total()
	for _, hot := range p.Hot {
		m.logf(plan.Warning, "*** Slot %d is hot: it alone has %s of the load (%s), and no master has room for it.\n"+
			"    CLUSTER GETKEYSINSLOT %[1]d 10 on %[4]s lists some of its keys.\n",
			hot.Slot, percent(load.Slots[hot.Slot], total), met.format(load.Slots[hot.Slot]), hot.Owner.Addr())
	}
	outside, beyondNoise := false, false
	for _, master := range p.Masters {
		distance := math.Abs(master.After-master.Share) - master.Share*m.Threshold/100
		if master.Share > 0 {
			outside = outside || distance > 0
			beyondNoise = beyondNoise || distance > master.Noise
		}
	}
	switch {
	case len(p.Steps) > 0 && beyondNoise:
		m.logf(plan.Warning, "*** Some nodes remain outside the %.2f%% threshold: a slot cannot be split.\n",
			m.Threshold)
	case len(p.Steps) > 0:
	case total == 0:
		m.logf(plan.Warning, "*** No rebalancing needed! No slot has any load.\n")
	case !outside:
		m.logf(plan.Warning, withinThreshold, m.Threshold)
	case beyondNoise || len(p.Hot) > 0:
		m.logf(plan.Warning, "*** No slots to move: no move would noticeably improve the balance.\n")
	default:
		m.logf(plan.Warning, "*** No rebalancing needed! The differences are within the noise of the measurement.\n"+
			"    A longer --cluster-sample-time measures more precisely.\n")
	}
}
