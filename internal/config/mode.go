package config

// Mode describes how a server works with others.
type Mode struct {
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
	var mode Mode
	switch {
	case c.RaftGroup != "":
		mode.Failover = ByRaft
	case c.ClusterEnabled:
		mode.Failover = ByGossip
	}
	return mode
}

// Sharded reports whether the keys are distributed over the slots of a cluster. That is not so in a Raft group, where
// cluster-enabled changes only what clients are told. The nodes of a group may differ in that parameter, so nothing
// that stores or replays data may depend on it.
func (c *Config) Sharded() bool { return c.ClusterEnabled && c.RaftGroup == "" }
