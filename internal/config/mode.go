package config

// Mode describes how a server works with others. Its two properties are independent of each other.
type Mode struct {
	// Sharded is true if the keys are distributed over the slots of a cluster.
	Sharded bool
	// Failover decides which server is the master.
	Failover Authority
}

// Authority is the party that decides which server is the master. Only it changes the role of a server.
type Authority uint8

// The authorities.
const (
	ByOperator Authority = iota // REPLICAOF and FAILOVER, sent by a person or by Sentinel
	ByGossip                    // an election on the cluster bus
	ByRaft                      // an election in a Raft group
)

// Mode returns the server's mode, which does not change after startup.
func (c *Config) Mode() Mode {
	mode := Mode{Sharded: c.ClusterEnabled}
	switch {
	case c.RaftGroup != "":
		mode.Failover = ByRaft
	case c.ClusterEnabled:
		mode.Failover = ByGossip
	}
	return mode
}
