package config

// Authority is the party that decides which server is the master. Only it changes the role of a server.
type Authority uint8

// The authorities.
const (
	ByOperator Authority = iota // REPLICAOF and FAILOVER, sent by a person or by Sentinel
	ByGossip                    // an election on the cluster bus
	ByRaft                      // an election in a Raft group
)

// Failover returns the party that decides which server is the master. It does not change after startup.
func (c *Config) Failover() Authority {
	switch {
	case c.RaftGroup != "":
		return ByRaft
	case c.ClusterEnabled:
		return ByGossip
	}
	return ByOperator
}

// Sharded reports whether the keys are distributed over the slots of a cluster. That is not so in a Raft group, where
// cluster-enabled changes only what clients are told. The nodes of a group may differ in that parameter, so nothing
// that stores or replays data may depend on it.
//
// Sharded says nothing about elections or the cluster bus. Code that depends on those checks Failover.
func (c *Config) Sharded() bool { return c.ClusterEnabled && c.RaftGroup == "" }

// PreferredEndpoint returns the kind of address that cluster clients are given. A node of a Raft group has only one
// address, so cluster-preferred-endpoint-type does not apply there.
func (c *Config) PreferredEndpoint() EndpointType {
	if c.Failover() == ByRaft {
		return EndpointIP
	}
	return c.ClusterPreferredEndpointType
}
