package config

import "vermilion/internal/base/budget"

// NewBudget returns the resource limits for one client command.
func (c *Config) NewBudget() budget.Budget {
	return budget.New(budget.Settings{
		MaxMemory:    uint64(c.Maxmemory),
		MaxBulkLen:   uint64(c.ProtoMaxBulkLen),
		OutputBuffer: uint64(c.ClientOutputBufferLimit[ClientNormal].Hard),
	})
}
