package console

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/tools/clustermanager"
)

const (
	reviewTimeout      = 10 * time.Minute // time after which an unaccepted plan expires
	jobShutdownTimeout = 30 * time.Second // how long shutdown waits for the current slot migration
	maxJobMessages     = 50               // messages kept per job
)

// clusterJobs holds the current or most recent cluster manager job. Only one job runs at a time, and all users share
// it.
type clusterJobs struct {
	mu  sync.Mutex
	job *clusterJob // nil if there is no job or its result was dismissed
}

// clusterJob is one run of the cluster manager (redis-cli --cluster) with the user's credentials. The job first
// produces a plan, and executes it only after the user accepts it. It reports its progress to the web page instead of a
// terminal, and keeps running if the browser is closed.
type clusterJob struct {
	action, user string
	accepted     chan struct{} // signals that the user has accepted the plan
	stopping     chan struct{} // closed to stop the job before the next slot
	ended        chan struct{}

	mu        sync.Mutex
	state     jobState
	startedAt time.Time // time at which the user accepted the current plan
	conns     []clustermanager.Conn
}

// jobState is the state of a job as it is sent to the page.
type jobState struct {
	Phase    string   `json:"phase"`  // empty if there is no job
	Slots    int      `json:"slots"`  // slots moved since the plan was shown
	Keys     int      `json:"keys"`   // keys moved with those slots
	LeftMs   int64    `json:"leftMs"` // estimated time until the plan is complete; 0 if unknown
	Action   string   `json:"action"`
	User     string   `json:"user"` // user who started the job
	Stopping bool     `json:"stopping"`
	Plan     string   `json:"plan"`    // random ID of the most recent plan
	Begun    bool     `json:"begun"`   // a plan was accepted, so the cluster may have changed
	Changes  []change `json:"changes"` // steps of the plan
	Messages []string `json:"told"`    // errors, or the reason why there was nothing to do
}

// timeLeft extrapolates the remaining time from the progress so far. elapsed is the time since the plan was accepted.
// The result is 0 if there is not enough data for an estimate.
func (s *jobState) timeLeft(elapsed time.Duration) time.Duration {
	// Moving a slot takes about six round trips, and moving ten keys takes two. The fixed cost of a slot therefore
	// equals the cost of 30 keys.
	const slotCostInKeys = 30
	total := 0
	for _, c := range s.Changes {
		if c.CountsAsProgress {
			total += c.Count*slotCostInKeys + c.Keys
		}
	}
	finished := s.Slots*slotCostInKeys + s.Keys
	if finished == 0 || finished >= total || elapsed < time.Second {
		return 0
	}
	return time.Duration(float64(elapsed) * float64(total-finished) / float64(finished))
}

// The phases of a job. A job with several plans goes from "running" back to "review".
const (
	planning = "planning"
	review   = "review" // waiting for the user to accept the plan
	running  = "running"
	done     = "done"
	stopped  = "stopped"
	failed   = "failed"
)

// change is the JSON form of clustermanager.Change, one step of a plan. See that type for the meaning of the fields.
type change struct {
	Text             string `json:"text"`
	From             string `json:"from"`
	To               string `json:"to"`
	Slots            string `json:"slots"`
	Count            int    `json:"count"` // number of slots
	MovesKeys        bool   `json:"moves"`
	CountsAsProgress bool   `json:"counted"`
	Keys             int    `json:"keys"`
}

// migrationCommands are the commands needed to move slots between nodes.
var migrationCommands = []string{"CLUSTER SETSLOT", "CLUSTER GETKEYSINSLOT", "CLUSTER COUNTKEYSINSLOT", "MIGRATE",
	"RESTORE"}

// clusterActions lists the cluster manager actions that the page offers and the commands that a user needs for each.
var clusterActions = []struct {
	name  string
	needs []string
}{
	{"rebalance", migrationCommands},
	{"reshard", migrationCommands},
	{"fix", append([]string{"CLUSTER ADDSLOTS", "CLUSTER DELSLOTS", "CLUSTER BUMPEPOCH"}, migrationCommands...)},
	// FUNCTION RESTORE runs only on the new node, and a replica would refuse the check for it.
	{"add-node", []string{"CLUSTER MEET", "CLUSTER REPLICATE", "FUNCTION DUMP"}},
	{"del-node", []string{"CLUSTER FORGET", "CLUSTER REPLICATE", "CLUSTER RESET"}},
}

// clusterRequest is the body of /api/cluster. Action is one of:
//   - a name in clusterActions, to start a job
//   - "accept" or "stop", to control the current job
//   - "close", to dismiss the result of a finished job
//   - "offers", to list the actions that the user may start
//   - "", to poll the state
type clusterRequest struct {
	Action  string
	Member  string   // host:port of a live node to connect to; empty for the configured server
	Plan    string   // accept: ID of the plan that the user reviewed
	Node    string   // add-node: host:port; del-node: node ID
	Master  string   // add-node: ID of the master to replicate; empty to add a master
	From    []string // reshard: IDs of the source nodes
	To      string   // reshard: ID of the target node
	Slots   int      // reshard: number of slots
	Weights []string // rebalance: ID=weight
	Lost    bool     // fix: also reassign the slots of unreachable masters
	Sure    bool     // accept: the user has confirmed the change; see checkWrite
}

// cluster handles /api/cluster; see clusterRequest.
func (a *api) cluster(w http.ResponseWriter, r *http.Request, v *session) {
	var q clusterRequest
	if !readJSON(w, r, &q) {
		return
	}
	jobs := &a.sessions.jobs
	// Writes to a server that is marked as production need the user's confirmation. Starting a job only produces a plan
	// and changes nothing, so only "accept" requires that confirmation.
	isReadOnly := slices.Contains([]string{"", "offers", "stop", "close"}, q.Action)
	if !isReadOnly && !v.allowWrite(w, []command{{"CLUSTER", q.Action}}, q.Sure || q.Action != "accept") {
		return
	}
	var err error
	switch q.Action {
	case "":
	case "offers":
		allowed, err := v.allowedActions(r.Context(), q.Member)
		if writeIfError(w, http.StatusBadGateway, err) {
			return
		}
		writeJSON(w, http.StatusOK, map[string]any{"offers": allowed})
		return
	case "accept", "stop", "close":
		err = jobs.control(r.Context(), v, q)
	default:
		err = jobs.start(r.Context(), v, q)
	}
	if writeIfError(w, http.StatusConflict, err) {
		return
	}
	writeJSON(w, http.StatusOK, jobs.status(v.user))
}

// allowedActions returns the cluster actions for which the user has all required permissions on the node at nodeAddr.
func (v *session) allowedActions(ctx context.Context, nodeAddr string) (names []string, err error) {
	if err := v.checkHost(ctx, nodeAddr); err != nil {
		return nil, err
	}
	var all []string
	for _, action := range clusterActions {
		all = append(all, action.needs...)
	}
	// If the permission check fails, allow no action. Relying on the servers' ACLs is not enough, because "add-node"
	// makes the console itself connect to any host that the user names.
	permitted, err := v.checkPermissions(ctx, nodeAddr, all, nil)
	names = []string{}
	for _, action := range clusterActions {
		if err == nil && !slices.Contains(permitted[:len(action.needs)], false) {
			names = append(names, action.name)
		}
		permitted = permitted[min(len(permitted), len(action.needs)):]
	}
	return names, err
}

func (c *clusterJobs) current() *clusterJob {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.job
}

// status returns the state of the current job. Messages may contain key names, so only the user who started the job
// receives them.
func (c *clusterJobs) status(user string) jobState {
	job := c.current()
	if job == nil {
		return jobState{}
	}
	job.mu.Lock()
	defer job.mu.Unlock()
	state := job.state
	state.Action = job.action
	state.User = job.user
	state.Stopping = isClosed(job.stopping)
	if state.Phase == running {
		state.LeftMs = state.timeLeft(time.Since(job.startedAt)).Milliseconds()
	}
	state.Messages = []string{}
	if user == job.user {
		state.Messages = append(state.Messages, job.state.Messages...)
	}
	return state
}

// start starts a job, unless one is already running.
func (c *clusterJobs) start(ctx context.Context, v *session, q clusterRequest) error {
	allowed, err := v.allowedActions(ctx, q.Member)
	if err != nil {
		return err
	}
	if !slices.Contains(allowed, q.Action) {
		return fmt.Errorf("this user may not run all commands that %q requires", q.Action)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.job != nil && !isClosed(c.job.ended) {
		return fmt.Errorf("%s is already running a cluster operation; wait until it has finished", c.job.user)
	}
	c.job = &clusterJob{action: q.Action, user: v.user, state: jobState{Phase: planning, Changes: []change{}},
		accepted: make(chan struct{}, 1), stopping: make(chan struct{}), ended: make(chan struct{})}
	go c.job.run(v, q.options(cmp.Or(q.Member, v.server.Hosts[0])))
	return nil
}

// control accepts, stops or dismisses the current job. The user must have the permissions to start such a job. Checking
// them requires a reply from a server, so the check is skipped for the user who started the job. That user can then
// stop the job even when the servers do not respond.
func (c *clusterJobs) control(ctx context.Context, v *session, q clusterRequest) error {
	job := c.current()
	if job != nil && job.user != v.user {
		if allowed, err := v.allowedActions(ctx, q.Member); err != nil {
			return err
		} else if !slices.Contains(allowed, job.action) {
			job = nil
		}
	}
	if job == nil {
		return errors.New("there is no cluster operation that you may control")
	}
	switch q.Action {
	case "accept":
		return job.accept(q.Plan)
	case "stop":
		job.stop()
	case "close":
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.job == job && isClosed(job.ended) {
			c.job = nil
		}
	}
	return nil
}

// shutdown stops the current job before its next slot, and waits up to jobShutdownTimeout for the job to end.
func (c *clusterJobs) shutdown() {
	if job := c.current(); job != nil && !isClosed(job.ended) {
		job.stop()
		select {
		case <-job.ended:
		case <-time.After(jobShutdownTimeout):
		}
	}
}

// options converts the request to the options of redis-cli --cluster.
func (q *clusterRequest) options(member string) clustermanager.Options {
	o := clustermanager.Defaults
	o.KeyByKey = true
	o.Command = q.Action
	o.Args = []string{member}
	o.Yes = true
	switch q.Action {
	case "reshard":
		o.From = strings.Join(q.From, ",")
		o.To = q.To
		o.Slots = q.Slots
	case "rebalance":
		o.Weights, o.UseEmpty = q.Weights, true
	case "fix":
		o.FixUnreachable = q.Lost
	case "add-node":
		o.Args = []string{q.Node, member}
		o.AsReplica, o.MasterID = q.Master != "", q.Master
	case "del-node":
		o.Args = []string{member, q.Node}
	}
	return o
}

func (r *clusterJob) run(v *session, o clustermanager.Options) {
	m := clustermanager.Manager{
		Options: o, In: bufio.NewReader(strings.NewReader("")), Out: bufio.NewWriter(io.Discard), Err: io.Discard,
		User: v.server.User, Pass: v.server.Password, Watcher: r,
		Resolve: func(host string) (*net.IPAddr, error) { return net.ResolveIPAddr("ip", host) },
		Dial: func(host string, port int) (clustermanager.Conn, error) {
			return r.dial(v, net.JoinHostPort(host, strconv.Itoa(port)))
		},
	}
	ok := m.Run()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case ok:
		r.state.Phase = done
	case isClosed(r.stopping):
		r.state.Phase = stopped
	default:
		r.state.Phase = failed
	}
	close(r.ended)
}

// dial connects to a node for the job. It stops the job if the node is not allowed, because the job would take that
// node for unreachable, and might give its slots away.
func (r *clusterJob) dial(v *session, addr string) (clustermanager.Conn, error) {
	c, err := v.dial(addr)
	r.mu.Lock()
	defer r.mu.Unlock()
	if errors.Is(err, errNotAllowed) && !isClosed(r.stopping) {
		r.state.Messages = append(r.state.Messages, err.Error())
		close(r.stopping)
	}
	if err != nil {
		return nil, err
	}
	r.conns = append(r.conns, c)
	return c, nil
}

// accept starts executing the plan with the given ID. It fails if a newer plan has replaced that plan.
func (r *clusterJob) accept(plan string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.state.Plan != plan || (r.state.Phase != review && r.state.Phase != running):
		return errors.New("this plan is out of date; review the current plan")
	case r.state.Phase == running: // repeated request, such as a double click
		return nil
	}
	select {
	case r.accepted <- struct{}{}:
	default:
	}
	return nil
}

// stop ends the job before the next slot. A second call closes the connections, so that the job does not wait for an
// unresponsive node. The slot that was being migrated then stays in the migrating state until the "fix" action repairs
// it.
func (r *clusterJob) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !isClosed(r.stopping) {
		close(r.stopping)
		return
	}
	for _, c := range r.conns {
		c.Close()
	}
}

// Review publishes a plan and reports whether the user accepted it. It blocks until the user decides or the plan
// expires.
func (r *clusterJob) Review(changes []clustermanager.Change) bool {
	r.mu.Lock()
	before := r.state
	r.state = jobState{Phase: review, Plan: rand.Text(), Begun: before.Begun, Changes: []change{},
		Messages: before.Messages}
	for _, c := range changes {
		r.state.Changes = append(r.state.Changes,
			change{c.Text, c.From, c.To, c.Slots.String(), c.Slots.Len(), c.MovesKeys, c.CountsAsProgress, c.Keys})
	}
	select {
	case <-r.accepted: // discard a late acceptance of the previous plan
	default:
	}
	r.mu.Unlock()
	select {
	case <-r.accepted:
	case <-r.stopping:
		return false
	case <-time.After(reviewTimeout):
		r.Report("The plan expired before it was accepted. Nothing was changed.")
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state.Phase, r.state.Begun = running, true
	r.startedAt = time.Now()
	return true
}

// CheckCanceled returns an error if the user has stopped the job.
func (r *clusterJob) CheckCanceled() error {
	if isClosed(r.stopping) {
		return errors.New("stopped; completed steps are not rolled back")
	}
	return nil
}

// AddProgress adds to the progress counters.
func (r *clusterJob) AddProgress(slots, keys int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state.Slots += slots
	r.state.Keys += keys
}

// Report records a message for the page.
func (r *clusterJob) Report(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state.Messages = append(r.state.Messages, strings.TrimSpace(text))
	r.state.Messages = r.state.Messages[max(0, len(r.state.Messages)-maxJobMessages):]
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
