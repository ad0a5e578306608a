package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"vermilion/internal/base/words"
)

const (
	maxRaftNodes     = 7
	maxRaftGroupName = 64   // bytes
	minJoinToken     = 32   // bytes
	anyLogFormat     = 1000 // the value of raft-max-log-format that sets no limit
)

func (c *Config) raftParams() []*Param {
	const flags = Extra | Immutable
	return []*Param{
		optional("raft-group", flags, &c.RaftGroup, checkRaftName("raft-group")),
		optional("raft-cluster", flags, &c.RaftCluster, checkRaftName("raft-cluster")),
		optional("raft-copy", flags, &c.RaftCopy, checkRaftName("raft-copy")),
		special("raft-nodes", flags|MultiArg, raftAddressesValue{"raft-nodes", &c.RaftNodes}),
		special("raft-standby-nodes", flags|MultiArg, raftAddressesValue{"raft-standby-nodes", &c.RaftStandbyNodes}),
		special("raft-move-to", flags|MultiArg, raftAddressesValue{"raft-move-to", &c.RaftMoveTo}),
		special("raft-labels", flags|MultiArg, labelsValue{&c.RaftLabels}),
		secret("raft-join-token", Extra|Sensitive, &c.RaftJoinToken),
		optional("raft-join-token-file", Extra|Immutable, &c.RaftJoinTokenFile),
		integer("raft-port", flags, &c.RaftPort, 0, maxPort, 0),
		integer("raft-proxy-port", flags, &c.RaftProxyPort, 0, maxPort, 0),
		integer("raft-sentinel-port", flags, &c.RaftSentinelPort, 0, maxPort, 0),
		text("raft-dir", flags, &c.RaftDir, "raft", checkRaftDir),
		integer("raft-election-timeout", flags, &c.RaftElectionTimeout, 100, 60000, 1000),
		memorySize("raft-snapshot-log-size", flags, &c.RaftSnapshotLogSize, 16<<10, math.MaxInt64, 256<<20),
		integer("raft-max-log-format", flags, &c.RaftMaxLogFormat, 1, anyLogFormat, anyLogFormat),
		yesNo("raft-lease-reads", flags, &c.RaftLeaseReads, true),
		yesNo("raft-stale-reads", flags, &c.RaftStaleReads, false),
		yesNo("raft-prefer-leader", flags, &c.RaftPreferLeader, false),
		integer("raft-verify-interval", Extra, &c.RaftVerifyInterval, 0, math.MaxInt32, 6*60*60),
		integer("raft-acl-max-age", Extra, &c.RaftAclMaxAge, 0, math.MaxInt32, 300),
	}
}

// RaftBusPort returns the port on which this node listens for the other nodes of its Raft group.
func (c *Config) RaftBusPort() int {
	if c.RaftPort != 0 {
		return c.RaftPort
	}
	return c.PeerPort() + raftBusOffset
}

// checkRaftName returns the check for a parameter that names a group, a cluster or a copy.
func checkRaftName(parameter string) func(name string) error {
	return func(name string) error {
		if len(name) > maxRaftGroupName {
			return fmt.Errorf("%s can't be longer than %d bytes", parameter, maxRaftGroupName)
		}
		// Sentinel events separate the name from the other fields with spaces.
		if strings.ContainsFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }) {
			return reason(parameter + " can't contain spaces or control characters")
		}
		return nil
	}
}

// checkJoinToken is not attached to the parameter, because the error for a line of the file would quote the secret.
func checkJoinToken(token string) error {
	if token != "" && len(token) < minJoinToken {
		return fmt.Errorf("raft-join-token must have at least %d characters: generate it with 'openssl rand -hex 32'",
			minJoinToken)
	}
	return nil
}

func checkRaftDir(name string) error {
	if name == "." || name == ".." { // the node deletes files in this directory
		return reason("raft-dir can't be a path, just a dirname")
	}
	return checkDirname("raft-dir", name)
}

// raftAddressesValue is a list of the addresses of Raft nodes, separated by spaces or commas.
type raftAddressesValue struct {
	name string
	list *[]string
}

func (v raftAddressesValue) set(args []string) (bool, error) {
	list := strings.Fields(strings.ReplaceAll(strings.Join(args, " "), ",", " "))
	if len(list) > maxRaftNodes {
		return false, fmt.Errorf("%s can't name more than %d nodes", v.name, maxRaftNodes)
	}
	var nodes, endpoints []string
	for _, text := range list {
		address, err := ParseRaftAddress(text)
		if err != nil {
			return false, err
		}
		for _, endpoint := range []string{address.Client(), address.Bus()} {
			if slices.Contains(endpoints, endpoint) {
				return false, fmt.Errorf("%s uses %s twice", v.name, endpoint)
			}
			endpoints = append(endpoints, endpoint)
		}
		nodes = append(nodes, address.String())
	}
	*v.list = nodes
	return true, nil
}

func (v raftAddressesValue) get() string            { return strings.Join(*v.list, " ") }
func (v raftAddressesValue) reset()                 { *v.list = nil }
func (v raftAddressesValue) snapshot() func() error { return snapshotField(v.list) }

func (v raftAddressesValue) rewrite(w *Rewriter, name string) {
	if len(*v.list) == 0 {
		w.Processed(name)
		return
	}
	w.Line(name, string(words.AppendQuoted([]byte(name+" "), v.get())), true)
}

// refusedInRaftGroup lists the settings under which the data of a node could differ from the group's log.
var refusedInRaftGroup = []Pair{{"replica-read-only", "no"}, {"replica-ignore-maxmemory", "no"}}

// ErrStandbyOfShard refuses standbys in a durable cluster. Its table of slots relies on every node that can be
// recovered having stored each change.
const ErrStandbyOfShard = reason("a shard of a cluster (raft-cluster) can't have standbys; keep a backup in the " +
	"other region instead")

// checkRaft checks the raft parameters against each other and against the rest of a complete configuration.
func (c *Config) checkRaft() error {
	switch {
	case c.RaftGroup == "" && c.RaftCluster != "":
		return reason("raft-cluster requires raft-group, the name of this node's shard")
	case c.RaftGroup == "" && c.RaftCopy != "":
		return reason("raft-copy requires raft-group, the name of the group that has been copied")
	case c.RaftGroup == "" && len(c.RaftStandbyNodes) != 0:
		return reason("raft-standby-nodes requires raft-group, the name of the group")
	case c.RaftGroup == "" && len(c.RaftNodes) == 0:
		return nil
	case c.RaftGroup == "":
		return reason("raft-nodes requires raft-group, the name of the group")
	case len(c.RaftNodes) == 0:
		return reason("raft-group requires raft-nodes, the addresses of all nodes of the group")
	case c.Sentinel:
		return reason("raft-group is not allowed in Sentinel mode")
	case c.Replicaof.Host != "":
		return reason("replicaof is not allowed in a Raft group, which elects its own leader")
	case c.RaftCluster != "" && (c.RaftProxyPort != 0 || c.RaftSentinelPort != 0):
		return reason("raft-cluster is for cluster clients, and rules out raft-proxy-port and raft-sentinel-port")
	case c.RaftCluster != "" && len(c.RaftStandbyNodes) != 0:
		return ErrStandbyOfShard
	case c.RaftDir == c.Appenddirname || c.RaftDir == c.Backupdirname:
		return reason("raft-dir must differ from appenddirname and backupdirname")
	}
	for _, refused := range refusedInRaftGroup {
		if c.lookup(refused.Name).val.get() == refused.Value {
			return errRefusedInRaftGroup(refused)
		}
	}
	if err := checkJoinToken(c.RaftJoinToken); err != nil {
		return err
	}
	all := raftAddressesValue{"raft-nodes with raft-standby-nodes", new([]string)}
	if _, err := all.set(slices.Concat(c.RaftNodes, c.RaftStandbyNodes)); err != nil {
		return err
	}
	return c.checkRaftPorts()
}

func (c *Config) checkRaftPorts() error {
	switch bus := c.RaftBusPort(); {
	case c.PeerPort() == 0:
		return reason("raft-group requires a TCP port: set port or tls-port")
	case bus > maxPort:
		return fmt.Errorf("the Raft bus port would be %d (the client port + %d): set raft-port or use a lower port",
			bus, raftBusOffset)
	case bus == c.Port || bus == c.TlsPort || bus == c.MetricsPort:
		return fmt.Errorf("the Raft bus port %d must differ from port, tls-port and metrics-port", bus)
	}
	taken := []int{c.Port, c.TlsPort, c.MetricsPort, c.RaftBusPort()}
	for _, port := range []int{c.RaftProxyPort, c.RaftSentinelPort} {
		if port != 0 && slices.Contains(taken, port) {
			return fmt.Errorf("raft-proxy-port and raft-sentinel-port must differ from all other ports, but %d is "+
				"used twice", port)
		}
		taken = append(taken, port)
	}
	return nil
}

// checkRaftChange returns an error if a node of a Raft group may not set the parameter to value at run time. It runs
// before anything is stored, because even a change of dir that is undone would misdirect the writes to the log.
func (c *Config) checkRaftChange(p *Param, value string) error {
	if c.RaftGroup == "" {
		return nil
	}
	setting := Pair{p.Name, lower(cstr(value))}
	switch {
	case p.Name == "raft-join-token":
		return checkJoinToken(value)
	case p.Name == "dir" && value != c.Dir():
		return reason("dir can't be changed in a Raft group")
	case p.Name == "port" && value != strconv.Itoa(c.Port), p.Name == "tls-port" && value != strconv.Itoa(c.TlsPort):
		return fmt.Errorf("%s can't be changed in a Raft group, which knows its nodes by their addresses", p.Name)
	case setting == Pair{"appendonly", "yes"}: // allowed at startup, where the AOF provides the group's first data
		return reason("a Raft group has its own log and does not use the append only file")
	case slices.Contains(refusedInRaftGroup, setting):
		return errRefusedInRaftGroup(setting)
	}
	return nil
}

func errRefusedInRaftGroup(setting Pair) error {
	return fmt.Errorf("'%s %s' is not allowed in a Raft group", setting.Name, setting.Value)
}

// ProxyLoops returns the number of event loops for raft-proxy-port, on a node with the given number for commands.
func (c *Config) ProxyLoops(loops int) int {
	if c.RaftProxyPort == 0 {
		return 0
	}
	return (loops + 1) / 2
}
