package durable

import (
	"math/rand/v2"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

// withProcesses returns a stage with real processes. Its partitions need Linux.
func withProcesses(t *testing.T, electionTimeout time.Duration) stage {
	return stage{t: t, rng: rand.New(rand.NewPCG(campaign.Seed(t), 0)), electionTimeout: electionTimeout}
}

// This is TestFailovers with one round of each fault.
func TestFailoversWithProcesses(t *testing.T) {
	t.Parallel()
	runFailovers(withProcesses(t, 200*time.Millisecond), faults, 0)
}

// This is TestSlotMoves with one round for each kind of fault. At full scale, each kind strikes at every step.
func TestSlotMovesWithProcesses(t *testing.T) {
	t.Parallel()
	s := withProcesses(t, time.Second) // with less, nine nodes on a busy machine never stop electing
	stepsPerFault := campaign.Size(t, len(moveSteps))
	steps := map[string]map[string]bool{} // those that have been chosen, by fault
	var chosen []mishap
	for _, h := range shuffledMishaps(s) {
		if steps[h.fault.name] == nil {
			steps[h.fault.name] = map[string]bool{}
		}
		if taken := steps[h.fault.name]; len(taken) < stepsPerFault && !taken[h.step.name] {
			taken[h.step.name] = true
			chosen = append(chosen, h)
		}
	}
	runMoves(s, chosen)
}
