package integration_test

import (
	"sync/atomic"
	"testing"

	"vermilion/internal/memory"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

// vainTier is a tier that finds nothing to spill, right after it has said once that it can.
type vainTier struct {
	engine.Tier
	canSpill atomic.Bool
}

func (t *vainTier) CanSpill() bool          { return t.canSpill.Swap(false) }
func (*vainTier) Observe(memory.Usage)      {}
func (*vainTier) AwaitMemory(resume func()) { resume() }
func (*vainTier) HasWaiters() bool          { return false }
func (*vainTier) ReadBytes() int64          { return 0 }

func TestWriteIsRefusedIfTheTierGivesUpAfterAdmission(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		tier := new(vainTier)
		c := servertest.Start(t, 1, servertest.PauseCron, func(s *server.Server) { s.Hooks.Tier = tier }).Dial()
		c.Want("config set maxmemory 1", "OK")
		tier.canSpill.Store(true)
		c.Want("set k v", "-OOM command not allowed when used memory > 'maxmemory'.")
	})
}
