package memory

import (
	"fmt"
	"strings"
)

// A Consumer is a kind of memory use.
type Consumer int

// The consumers. Those from FreePages on are not measured.
const (
	Data Consumer = iota
	Clients
	Snapshot
	Replicas
	FreePages
	SpareInput
	Work
	Program
	consumerCount
)

// An allowance is a percentage of the limit, plus a fixed amount.
type allowance struct{ percent, mib int64 }

func (a allowance) of(limit int64) int64 { return limit/100*a.percent + a.mib<<20 }

// limitWithin is the inverse of the method of, but returns at least a quarter of the capacity.
func (a allowance) limitWithin(capacity int64) int64 {
	return max((capacity-a.of(0))/a.percent*100, capacity/4, 1)
}

func (a allowance) String() string {
	switch {
	case a.mib == 0:
		return fmt.Sprintf("%d%%", a.percent)
	case a.percent == 0:
		return fmt.Sprintf("%d MiB", a.mib)
	}
	return fmt.Sprintf("%d%% + %d MiB", a.percent, a.mib)
}

var consumers = [consumerCount]struct {
	allowance
	evicts       bool
	what, beyond string // for the manual
}{
	Data: {allowance{100, 0}, true,
		"Keys, indexes, cached scripts, cursors and the replication backlog",
		"Values are compressed or go to the tier, and then `maxmemory-policy` applies."},
	Clients: {allowance{8, 8}, false,
		"Clients: buffers, transactions, subscriptions, and deleted values in unsent replies",
		"They are paused."},
	Snapshot: {allowance{8, 8}, false,
		"Old values that a snapshot keeps", "Writers wait, or are refused."},
	Replicas: {allowance{8, 4}, false,
		"Buffers for replicas, backups, slot migrations and the journal",
		"The slowest is disconnected. Writers wait for the journal."},
	FreePages: {allowance{6, 8}, false,
		"Freed memory", "Writes return it to the operating system."},
	SpareInput: {allowance{2, 0}, false,
		"Unused input buffers", "They are freed."},
	Work: {allowance{8, 12}, false,
		"Garbage, fragmentation, compression, index merges and the Raft log",
		"Garbage collection and defragmentation speed up."},
	Program: {allowance{0, 20}, false, "The program", ""},
}

// allowanceFrom returns the sum of the allowances of the consumer first and of all later ones.
func allowanceFrom(first Consumer) (sum allowance) {
	for _, c := range consumers[first:] {
		sum.percent += c.percent
		sum.mib += c.mib
	}
	return sum
}

var (
	sizingRule = allowanceFrom(Data)
	unmeasured = allowanceFrom(FreePages)
)

// Needed returns the bytes that a server with this maxmemory needs by the sizing rule.
func (l Limit) Needed() int64 { return sizingRule.of(l.bytes) }

// Fits reports whether a capacity, which is 0 if unknown, satisfies the sizing rule. Only maxmemory can violate it.
func (l Limit) Fits(capacity int64) bool {
	return l.bytes == 0 || l.implicit || capacity == 0 || l.Needed() <= capacity
}

// Manual returns the sizing rule and the table of consumers in Markdown, as docs/operations/tuning.md has them.
func Manual() string {
	var b strings.Builder
	fmt.Fprintf(&b, "**Give the server %g times `maxmemory` plus %d MiB.** That is the sum of these allowances:\n\n",
		float64(sizingRule.percent)/100, sizingRule.mib)
	b.WriteString("| Consumer | Allowance | Evicts keys | Beyond its allowance |\n|---|---|---|---|\n")
	for _, c := range consumers {
		evicts := "No"
		if c.evicts {
			evicts = "Yes"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", c.what, c.allowance, evicts, c.beyond)
	}
	return b.String()
}
