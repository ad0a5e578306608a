package engine

import (
	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
)

// Outside cluster mode, cluster-compatibility-sample-ratio selects a percentage of commands to be checked for cluster
// compatibility. INFO counts the commands that a cluster would refuse, so that users can fix them before they migrate.

// samplesClusterChecks reports whether the configuration enables these checks.
func samplesClusterChecks(cfg *config.Config) bool {
	return cfg.ClusterCompatibilitySampleRatio > 0 && !cfg.Sharded()
}

// SlotUnchecked is the value of Loop.Slot for a command that was not sampled, or that has already been counted as
// incompatible. If such a command runs a script, the commands inside the script are not checked either.
const SlotUnchecked = -2

// sampleClusterCheck checks a random sample of commands for keys in different slots. Like Redirect, it stores the slot
// of the keys in Loop.Slot.
func (s *Session) sampleClusterCheck(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) {
	s.Loop.Slot = SlotUnchecked
	if s.Loop.Engine.routed[row.ID] && c.SampleClusterCheck() {
		s.Loop.Slot = s.CommonSlot(c, row, p)
	}
}

// CommonSlot returns the slot of a command's keys, or -1 if it has none. If the keys are in different slots, it counts
// the command as incompatible and returns SlotUnchecked.
func (s *Session) CommonSlot(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) int {
	common := -1
	for _, k := range s.routedKeys(c, row, p) {
		slot := crc.Slot(k.Name)
		if common >= 0 && slot != common {
			c.W.Stats.ClusterIncompatible++
			return SlotUnchecked
		}
		common = slot
	}
	return common
}
