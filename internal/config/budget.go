package config

import "vermilion/internal/base/budget"

// NewBudget returns the budget of one command of a client.
func (c *Config) NewBudget() budget.Budget {
	return budget.New(budget.Settings{
		MaxMemory:    uint64(c.Maxmemory),
		MaxBulkLen:   uint64(c.ProtoMaxBulkLen),
		OutputBuffer: uint64(c.ClientOutputBufferLimit[ClientNormal].Hard),
	})
}
