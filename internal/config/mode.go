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

// Sharded reports whether this node divides its keyspace by slots, and may own only some of them. In a Raft group that
// takes raft-cluster, because cluster-enabled changes only what clients are told. The nodes of a group may differ in
// both parameters, so nothing that replays data may depend on Sharded; see keyspace.Space.InCluster.
//
// Sharded says nothing about elections or the cluster bus. Code that depends on those checks Failover.
func (c *Config) Sharded() bool { return c.Failover() == ByGossip || c.RaftCluster != "" }

// AnswersAsCluster reports whether clients are told that the server is a node of a cluster.
func (c *Config) AnswersAsCluster() bool { return c.ClusterEnabled || c.RaftCluster != "" }

// PreferredEndpoint returns the kind of address that cluster clients are given. A node of a Raft group has only one
// address, so cluster-preferred-endpoint-type does not apply there.
func (c *Config) PreferredEndpoint() EndpointType {
	if c.Failover() == ByRaft {
		return EndpointIP
	}
	return c.ClusterPreferredEndpointType
}
