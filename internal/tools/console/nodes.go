package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

// errUnknownNode is wrapped by the error of checkHost for an address that no node has reported.
var errUnknownNode = errors.New(
	"is not a node of this cluster or replication group, or your user lacks ROLE or CLUSTER NODES to find it")

// checkHost returns an error unless the user may connect to the node at addr. This keeps the console from being used as
// a proxy into its network (server-side request forgery).
//
// Allowed nodes are those that the configured server reports as its cluster peers, master or replicas, and transitively
// the nodes that those report. The members of a Raft group are allowed too; see raftHosts. Whether the
// user's password may be sent to such a node is another question; see checkAllowed.
//
// Sentinels often have no ACL users of their own, so they cannot restrict what a console user does. Access to a
// Sentinel lets the user trigger a failover, so it is allowed only if the user may run REPLICAOF on the master.
func (v *session) checkHost(ctx context.Context, addr string) error {
	if addr == "" || v.isKnownHost(addr) {
		return nil
	}
	if v.isSentinel(addr) {
		permitted, err := v.checkPermissions(ctx, "", []string{"REPLICAOF"}, nil)
		if err == nil && !permitted[0] {
			err = errors.New("access to the Sentinels requires permission to run REPLICAOF")
		}
		// cache the result, so that the Sentinels stay accessible while the master is down and the check cannot run
		if err == nil {
			v.mu.Lock()
			v.nodes[addr] = true
			v.mu.Unlock()
		}
		return err
	}
	v.mu.Lock()
	// Query the configured server (""), and also the nodes already known, in case the configured server is down.
	next := append([]string{""}, slices.Sorted(maps.Keys(v.nodes))...)
	v.mu.Unlock()
	visited := map[string]bool{}
	lastErr := fmt.Errorf("%s %w", addr, errUnknownNode)
	for ; len(next) > 0; next = next[1:] {
		host := next[0]
		if visited[host] {
			continue
		}
		visited[host] = true
		replies, err := v.run(ctx, host, v.server.DB, []command{{"ROLE"}, {"CLUSTER", "NODES"}})
		if err != nil {
			if ctx.Err() != nil {
				return err
			}
			if host == "" {
				lastErr = err
			}
			continue
		}
		hosts := append(roleHosts(replies[0]), clusterHosts(replies[1].Str)...)
		v.mu.Lock()
		for _, host := range hosts {
			v.nodes[host] = true
		}
		v.mu.Unlock()
		if v.isKnownHost(addr) {
			return nil
		}
		next = append(next, hosts...)
	}
	return lastErr
}

func (v *session) isKnownHost(host string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.nodes[host]
}

// roleHosts returns the addresses in a reply to ROLE: the master of a replica, or the replicas of a master.
func roleHosts(role resp.Value) (hosts []string) {
	if len(role.Elems) < 3 {
		return nil
	}
	if role.Elems[0].Str == "slave" {
		return []string{net.JoinHostPort(role.Elems[1].Str, fmt.Sprint(role.Elems[2].Int))}
	}
	for _, replica := range role.Elems[2].Elems {
		if len(replica.Elems) >= 2 {
			hosts = append(hosts, net.JoinHostPort(replica.Elems[0].Str, replica.Elems[1].Str))
		}
	}
	return hosts
}

// clusterHosts returns the addresses in a reply to CLUSTER NODES. It returns both the IP address and the host name,
// because redirections may use either.
func clusterHosts(reply string) (hosts []string) {
	nodes, _, _ := remote.ParseNodes(reply) // there are none outside a cluster
	for _, n := range nodes {
		for _, host := range []string{strings.Trim(n.IP, "[]"), n.Hostname} {
			if host != "" {
				hosts = append(hosts, net.JoinHostPort(host, strconv.Itoa(n.Port)))
			}
		}
	}
	return hosts
}

// redirection is the target of a MOVED or ASK reply.
type redirection struct {
	host   string // empty if the reply is not a redirection
	asking bool   // ASK: the slot is being migrated, so ASKING must precede the command
}

// parseRedirection parses a MOVED or ASK reply. sender is the address of the node that sent the reply. It returns the
// zero value for other replies.
func parseRedirection(r resp.Value, sender string) redirection {
	fields := strings.Fields(r.Str)
	if !r.IsError() || len(fields) != 3 || (fields[0] != "MOVED" && fields[0] != "ASK") {
		return redirection{}
	}
	host, port, err := net.SplitHostPort(fields[2])
	if err != nil {
		return redirection{}
	}
	if host == "" { // the sender does not know the target's host, which means that the sender's host should be used
		host, _, _ = net.SplitHostPort(sender)
	}
	return redirection{net.JoinHostPort(host, port), fields[0] == "ASK"}
}

// followRedirects reruns each redirected command on the node that its reply names, and updates replies in place.
func (v *session) followRedirects(ctx context.Context, sender string, db int, commands []command,
	replies []resp.Value) error {
	return v.followRedirectsN(ctx, cmp.Or(sender, v.server.Hosts[0]), db, commands, replies, maxRedirects)
}

// followRedirectsN follows at most limit redirections per command, because nodes with different views of the cluster
// may redirect in a cycle.
func (v *session) followRedirectsN(ctx context.Context, sender string, db int, commands []command,
	replies []resp.Value, limit int) error {
	byTarget := map[redirection][]int{} // indexes into commands
	for i, r := range replies {
		to := parseRedirection(r, sender)
		if to.host == "" || limit == 0 || (commands[i].mayForgeRedirect() && v.checkHost(ctx, to.host) != nil) {
			continue
		}
		byTarget[to] = append(byTarget[to], i)
	}
	for to, indexes := range byTarget {
		var retries []command
		for _, i := range indexes {
			retries = append(retries, commands[i])
		}
		moved, err := v.run(ctx, to.host, db, to.prepare(retries))
		if err != nil {
			return err
		}
		moved = to.strip(moved)
		if err := v.followRedirectsN(ctx, to.host, db, retries, moved, limit-1); err != nil {
			return err
		}
		for n, i := range indexes {
			replies[i] = moved[n]
		}
	}
	return nil
}

// prepare inserts ASKING before each command if the redirection requires it.
func (to redirection) prepare(commands []command) (all []command) {
	if !to.asking {
		return commands
	}
	for _, c := range commands {
		all = append(all, command{"ASKING"}, c)
	}
	return all
}

// strip removes the replies to the ASKING commands that prepare inserted.
func (to redirection) strip(replies []resp.Value) (stripped []resp.Value) {
	if !to.asking {
		return replies
	}
	for i := 1; i < len(replies); i += 2 {
		stripped = append(stripped, replies[i])
	}
	return stripped
}
