package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

const (
	// statusTimeout limits the wait for a node's status. It is shorter than nodeTimeout, so that a request which has
	// waited for a dead node still has time to run on another one.
	statusTimeout = 2 * time.Second
	electionWait  = 2 * time.Second       // after the leader is lost, requests wait this long for the next one
	electionPoll  = 50 * time.Millisecond // pause between two searches for the leader
)

// raftMembers holds the addresses of the nodes of a Raft group. The sessions of a server share it, so that users can
// log in while the configured node is down.
type raftMembers struct{ addresses atomic.Pointer[[]string] }

func (m *raftMembers) load() []string {
	if addresses := m.addresses.Load(); addresses != nil {
		return *addresses
	}
	return nil
}

// raftGroup is a session's view of the Raft group to which the configured server belongs.
type raftGroup struct {
	name    string
	cluster string  // raft-cluster; "" outside a durable cluster, or if the user may not run INFO
	query   command // the first of statusQueries that the user may run
	members *raftMembers

	mu     sync.Mutex
	leader string    // where the leader was last reached; "" if the last search found none
	term   int64     // of that leader
	lostAt time.Time // when the leader stopped responding or stepped down
}

// raftStatus is what a node reports about itself and its group.
type raftStatus struct {
	host     string // where the console reached the node
	group    string // "" if the node did not respond or is not in a group
	isLeader bool
	term     int64
	leader   string // the leader's address; "" if the node knows of none
	// members omits an address at which no node has ever authenticated to the group. It may be a typing error in
	// RAFT ADD, and connecting to it would reveal the user's password.
	members []string
}

// statusQueries are the commands that can lead to the leader, best first. SCAN does so because a follower refuses it.
var statusQueries = []command{{"RAFT", "STATUS"}, {"INFO", "raft"}, {"SCAN", "0", "COUNT", "1"}}

// followerRefusal matches the errors with which a follower refuses a command, in either mode, and names its leader.
var followerRefusal = regexp.MustCompile(`^(?:READONLY .*and the leader is (\S+)\.(?: |$)|MOVED \d+ (\S+))`)

// parseStatus parses a reply to query. The status has no group if the reply is not from a node of a Raft group. SCAN
// does not tell the group's name, so the configured address stands in for it, and any server that runs it is a leader.
func (v *session) parseStatus(query command, r resp.Value) raftStatus {
	if query[0] == "SCAN" {
		status := raftStatus{group: v.server.String(), isLeader: !r.IsError()}
		if match := followerRefusal.FindStringSubmatch(r.Str); match != nil {
			status.leader = match[1] + match[2]
		} else if r.IsError() && !strings.Contains(r.Str, "Raft group") {
			return raftStatus{}
		}
		return status
	}
	if len(r.Elems) == 0 {
		info := remote.ParseInfo(r.Str)
		return raftStatus{group: info["raft_group"], isLeader: info["raft_role"] == "leader",
			term: info.Int("raft_term"), leader: info["raft_leader"]}
	}
	fields := remote.ParseMap(r)
	s := raftStatus{group: fields["group"].Str, isLeader: fields["role"].Str == "leader", term: fields["term"].Int,
		leader: fields["leader"].Str}
	for _, element := range fields["members"].Elems {
		member := remote.ParseMap(element)
		if member["role"].Str != "vacant" || member["reachable"].Int == 1 {
			s.members = append(s.members, member["address"].Str)
		}
	}
	return s
}

// dialAnyNode connects to the configured server or, if that is down, to another known node of its Raft group.
func (v *session) dialAnyNode(members *raftMembers) (*remote.Conn, error) {
	c, err := v.dial("")
	for _, host := range members.load() {
		if _, isRefused := errors.AsType[remote.ReplyError](err); isRefused || err == nil {
			break
		}
		if v.checkAllowed(host) == nil {
			c, err = v.dial(host)
		}
	}
	return c, err
}

// detectGroup sets v.group if c is connected to a node of a Raft group.
func (v *session) detectGroup(c *remote.Conn, members *raftMembers) error {
	defer time.AfterFunc(commandTimeout, func() { c.Close() }).Stop()
	var query command
	var replies []resp.Value
	var err error
	for _, query = range statusQueries {
		if replies, err = pipeline(c, []command{query}); err != nil {
			return err
		}
		if !strings.HasPrefix(replies[0].Str, "NOPERM ") {
			break
		}
	}
	status := v.parseStatus(query, replies[0])
	v.mayBeLeader = query[0] == "SCAN" && status.isLeader && len(members.load()) == 0
	if status.group == "" || v.mayBeLeader {
		return nil
	}
	if replies, err = pipeline(c, []command{{"INFO", "raft"}}); err != nil {
		return err
	}
	cluster := remote.ParseInfo(replies[0].Str)["raft_cluster"]
	v.group = &raftGroup{name: status.group, cluster: cluster, query: query, members: members}
	v.group.learn(status)
	return nil
}

// endIfDeposed ends a session whose server turns out to be a follower. The next login finds the group.
func (v *session) endIfDeposed(replies ...resp.Value) {
	for _, r := range replies {
		if v.mayBeLeader && r.IsError() && strings.HasPrefix(r.Str, "READONLY ") && followerRefusal.MatchString(r.Str) {
			v.end()
		}
	}
}

// learn records the nodes that a status names. Only the leader's list is certain to be current, so only that list makes
// the console forget a node.
func (g *raftGroup) learn(s raftStatus) {
	addresses := slices.Clone(s.members)
	if !s.isLeader || len(addresses) == 0 {
		addresses = append(addresses, g.members.load()...)
	}
	if s.leader != "" {
		addresses = append(addresses, s.leader)
	}
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)
	g.members.addresses.Store(&addresses)
}

// raftHosts returns the known nodes of the group, beginning with the configured one, and allows the user to connect to
// them.
func (v *session) raftHosts() (hosts []string) {
	if v.server.Master == "" {
		hosts = append(hosts, v.server.Hosts[0])
	}
	hosts = append(hosts, v.group.members.load()...)
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, host := range hosts {
		v.nodes[host] = true
	}
	return hosts
}

// askStatus returns the status of a node. Its group is "" if the node does not respond as a node of v.group.
func (v *session) askStatus(host string) raftStatus {
	ctx, cancel := context.WithTimeout(v.ctx, statusTimeout)
	defer cancel()
	replies, err := v.runOnNode(ctx, host, v.server.DB, []command{v.group.query})
	if err != nil {
		return raftStatus{host: host}
	}
	status := v.parseStatus(v.group.query, replies[0])
	if status.group != v.group.name {
		return raftStatus{host: host}
	}
	status.host = host
	v.group.learn(status)
	v.raftHosts()
	return status
}

// route returns the node that should run a request for host. That is host itself, except that "" stands for the leader
// in a Raft group. If the leader cannot be reached, route returns another node, which can still run INFO and the like,
// and noLeader explains to the user why the data is unavailable.
//
// The leader is confirmed before every request, because a command that fails on a deposed leader cannot be retried.
func (v *session) route(ctx context.Context, host string) (node string, noLeader error) {
	g := v.group
	if g == nil || host != "" {
		return host, nil
	}
	var status raftStatus
	if leader := g.lastLeader(); leader != "" {
		status = v.askStatus(leader)
	}
	for !status.isLeader {
		isElecting := g.noteLoss()
		status = v.searchLeader()
		if status.isLeader {
			break
		}
		if !isElecting || ctx.Err() != nil {
			return status.host, v.explain(status)
		}
		time.Sleep(electionPoll)
	}
	if g.noteLeader(status) {
		v.closeIdle() // a deposed leader has closed its connections
	}
	return status.host, nil
}

func (g *raftGroup) lastLeader() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.leader
}

// noteLeader records the leader and reports whether its term is new.
func (g *raftGroup) noteLeader(s raftStatus) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	isNew := s.term != g.term
	g.leader, g.term = s.host, s.term
	return isNew
}

// noteLoss records that there is no leader, and reports whether the loss is so recent that the next leader is worth
// waiting for.
func (g *raftGroup) noteLoss() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader != "" {
		g.leader, g.lostAt = "", time.Now()
	}
	return time.Since(g.lostAt) < electionWait
}

// searchLeader asks all known nodes concurrently, and then the nodes that those name. It returns the status of the
// leader, or else that of the first node in raftHosts that responds.
func (v *session) searchLeader() raftStatus {
	statuses := map[string]raftStatus{} // has an entry for each node that has been asked
	results := make(chan raftStatus)
	done := make(chan struct{})
	defer close(done)
	for received := 0; ; received++ {
		hosts := v.raftHosts()
		for _, host := range hosts {
			if _, isAsked := statuses[host]; isAsked {
				continue
			}
			statuses[host] = raftStatus{}
			go func() {
				select {
				case results <- v.askStatus(host):
				case <-done:
				}
			}()
		}
		if received == len(statuses) {
			return firstResponding(hosts, statuses)
		}
		status := <-results
		if status.isLeader {
			return status
		}
		statuses[status.host] = status
	}
}

func firstResponding(hosts []string, statuses map[string]raftStatus) raftStatus {
	for _, host := range hosts {
		if statuses[host].group != "" {
			return statuses[host]
		}
	}
	return raftStatus{}
}

// explain returns the error that tells the user why the data is unavailable. s is the status of a node other than the
// leader.
func (v *session) explain(s raftStatus) error {
	g := v.group
	if s.leader != "" {
		if err := v.checkAllowed(s.leader); err != nil {
			return fmt.Errorf("the leader of the Raft group %s is unavailable: %w", g.name, err)
		}
		return fmt.Errorf("the console cannot reach or log in to %s, the leader of the Raft group %s, "+
			"so the data is unavailable", s.leader, g.name)
	}
	return fmt.Errorf("the Raft group %s has no leader, so its data is unavailable; see Topology", g.name)
}

// explainRefusals replaces the errors with which a node refuses a command because it is not the leader.
func explainRefusals(replies []resp.Value, noLeader error) {
	for i, r := range replies {
		if code := remote.ReplyError(r.Str).Code(); r.IsError() && (code == "READONLY" || code == "MASTERDOWN") {
			replies[i].Str = noLeader.Error()
		}
	}
}

// raftChanges are the commands that change a Raft group. A server refuses them in a transaction before it checks the
// ACL, so they cannot be probed like other commands.
var raftChanges = []string{"RAFT ADD", "RAFT REMOVE", "RAFT TRANSFER"}

// probeRaftChanges corrects the elements of permitted whose names are in raftChanges. It runs those commands with an
// invalid address, which the server rejects after it has checked the ACL.
func probeRaftChanges(c *remote.Conn, names []string, permitted []bool) error {
	for i, name := range names {
		if !slices.Contains(raftChanges, name) {
			continue
		}
		replies, err := pipeline(c, []command{append(strings.Fields(name), "not an address")})
		if err != nil {
			return err
		}
		permitted[i] = !isDenied(replies[0])
	}
	return nil
}

// followLeader moves the command line to the current leader of a Raft group, and reports whether it has left another
// node. Without a leader, it stays where it is, so that commands such as RAFT RECOVER reach the node in the prompt.
// In a durable cluster, it only chooses the first node, because redirections then lead from shard to shard.
func (l *commandLine) followLeader(ctx context.Context) (hasMoved bool) {
	if g := l.session.group; g == nil || l.inMulti || (g.cluster != "" && l.host != "") {
		return false
	}
	node, noLeader := l.session.route(ctx, "")
	previous := l.host
	if noLeader != nil {
		node = cmp.Or(previous, node)
	}
	if node != previous && l.conn != nil {
		l.disconnect()
	}
	l.host = node
	return previous != "" && node != previous
}
