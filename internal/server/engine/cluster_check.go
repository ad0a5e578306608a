package engine

import (
	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
)

// Outside of a cluster, cluster-compatibility-sample-ratio has some percent of the commands checked for whether a
// cluster would take them. INFO counts those that it would refuse, so that users see what to change before they move to
// one.

// samplesClusterChecks says whether a configuration asks for that.
func samplesClusterChecks(cfg *config.Config) bool {
	return cfg.ClusterCompatibilitySampleRatio > 0 && !cfg.ClusterEnabled
}

// SlotUnchecked is Loop.Slot for a command that is not checked, or has been counted already: what the script does that
// it runs is not looked at.
const SlotUnchecked = -2

// sampleClusterCheck checks a command if chance picks it, and leaves the slot of its keys in l.Slot as Redirect does.
func (s *Session) sampleClusterCheck(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) {
	s.Loop.Slot = SlotUnchecked
	if s.Loop.Engine.routed[row.ID] && c.SampleClusterCheck() {
		s.Loop.Slot = s.CommonSlot(c, row, p)
	}
}

// CommonSlot is the slot of a command's keys, -1 if it has none. If they are in several, the command is counted, and
// the result is Unchecked.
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
