package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"vermilion/internal/net/resp"
)

// reach refuses requests to nodes that a visitor has no business with. A visitor may reach the servers that the first
// one names, which are its cluster, master and replicas, and the servers that these name in turn. Sentinels often have
// no users of their own: only a visitor with the right to run REPLICAOF may steer them, because Sentinels run it. The
// console must not open doors into the network around it.
func (v *session) reach(ctx context.Context, name string) error {
	if name == "" || v.knows(name) {
		return nil
	}
	if v.server.Master != "" && slices.Contains(v.server.Hosts, name) {
		may, err := v.may(ctx, "", []string{"REPLICAOF"}, nil)
		if err == nil && !may[0] {
			err = errors.New("only who may run REPLICAOF may talk to the Sentinels")
		}
		if err == nil { // asked once: when the master is down it could not answer, and Sentinels matter most
			v.mu.Lock()
			v.nodes[name] = true
			v.mu.Unlock()
		}
		return err
	}
	v.mu.Lock()
	next := append([]string{""}, slices.Sorted(maps.Keys(v.nodes))...) // the first one may be down
	v.mu.Unlock()
	asked := map[string]bool{}
	failed := fmt.Errorf("%s is no server of this group", name)
	for ; len(next) > 0; next = next[1:] {
		host := next[0]
		if asked[host] {
			continue
		}
		asked[host] = true
		replies, err := v.run(ctx, host, 0, []command{{"ROLE"}, {"CLUSTER", "NODES"}})
		if err != nil {
			if ctx.Err() != nil {
				return err
			}
			if host == "" {
				failed = err
			}
			continue
		}
		hosts := append(roleHosts(replies[0]), clusterHosts(replies[1].Str)...)
		v.mu.Lock()
		for _, host := range hosts {
			v.nodes[host] = true
		}
		v.mu.Unlock()
		if v.knows(name) {
			return nil
		}
		next = append(next, hosts...)
	}
	return failed
}

func (v *session) knows(host string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.nodes[host]
}

// roleHosts reads the reply to ROLE: a replica names its master, a master its replicas.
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

// clusterHosts reads the reply to CLUSTER NODES, whose second column is host:port@busport,name,more=... Nodes may point
// to each other by address or by name.
func clusterHosts(nodes string) (hosts []string) {
	for line := range strings.Lines(nodes) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		host, rest, _ := strings.Cut(fields[1], "@")
		at := strings.LastIndex(host, ":")
		if at < 0 {
			continue
		}
		port := host[at+1:]
		if at > 0 { // IPv6 comes without brackets
			hosts = append(hosts, net.JoinHostPort(strings.Trim(host[:at], "[]"), port))
		}
		if about := strings.Split(rest, ","); len(about) > 1 && about[1] != "" && !strings.Contains(about[1], "=") {
			hosts = append(hosts, net.JoinHostPort(about[1], port))
		}
	}
	return hosts
}

// redirection is where a node of a cluster has pointed instead of replying.
type redirection struct {
	host   string // "": it has replied
	asking bool   // the key has gone there, but its slot has not yet: ASKING must stand before the command
}

// redirected tells whether a reply is a redirection. from is the host that it comes from.
func redirected(r resp.Value, from string) redirection {
	fields := strings.Fields(r.Str)
	if !r.IsError() || len(fields) != 3 || fields[0] != "MOVED" && fields[0] != "ASK" {
		return redirection{}
	}
	host, port, err := net.SplitHostPort(fields[2])
	if err != nil {
		return redirection{}
	}
	if host == "" { // a node that does not know its address
		host, _, _ = net.SplitHostPort(from)
	}
	return redirection{net.JoinHostPort(host, port), fields[0] == "ASK"}
}

// follow runs commands again to whose keys a node of a cluster has pointed, each at the node that has them.
func (v *session) follow(ctx context.Context, from string, commands []command, replies []resp.Value) error {
	return v.followOn(ctx, cmp.Or(from, v.server.Hosts[0]), commands, replies, redirectsMax)
}

// followOn is follow for so many redirections of a command at most: nodes that disagree may point to each other.
func (v *session) followOn(ctx context.Context, from string, commands []command, replies []resp.Value, most int) error {
	elsewhere := map[redirection][]int{} // numbers of commands
	for i, r := range replies {
		to := redirected(r, from)
		if to.host == "" || most == 0 || commands[i].mayForge() && v.reach(ctx, to.host) != nil {
			continue
		}
		elsewhere[to] = append(elsewhere[to], i)
	}
	for to, numbers := range elsewhere {
		var again []command
		for _, i := range numbers {
			again = append(again, commands[i])
		}
		moved, err := v.run(ctx, to.host, 0, to.prepare(again))
		if err != nil {
			return err
		}
		moved = to.strip(moved)
		if err := v.followOn(ctx, to.host, again, moved, most-1); err != nil {
			return err
		}
		for n, i := range numbers {
			replies[i] = moved[n]
		}
	}
	return nil
}

// prepare returns the commands as the other node wants them.
func (to redirection) prepare(commands []command) (all []command) {
	if !to.asking {
		return commands
	}
	for _, c := range commands {
		all = append(all, command{"ASKING"}, c)
	}
	return all
}

// strip returns the replies to the commands that prepare was given.
func (to redirection) strip(replies []resp.Value) (stripped []resp.Value) {
	if !to.asking {
		return replies
	}
	for i := 1; i < len(replies); i += 2 {
		stripped = append(stripped, replies[i])
	}
	return stripped
}
