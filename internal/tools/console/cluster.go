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
	reviewMax = 10 * time.Minute // for the visitor to look at a plan, which becomes outdated
	finishMax = 30 * time.Second // for a slot that is moving when the console ends
	toldMax   = 50               // messages of a run that are kept
)

// clusterWork is the last run of the cluster manager. There is one at a time, which visitors share.
type clusterWork struct {
	mu  sync.Mutex
	run *clusterRun // nil: none, or its result was seen
}

// clusterRun is redis-cli --cluster with the visitor's rights and with the page instead of a terminal. It goes on when
// the browser is closed.
type clusterRun struct {
	action, user string
	answer       chan struct{} // the visitor agrees to the plan
	stopping     chan struct{} // closed: no further slot is to move
	ended        chan struct{}

	mu    sync.Mutex
	state runState
	began time.Time // when the visitor accepted the present plan
	conns []clustermanager.Conn
}

// runState is what the page sees of a run.
type runState struct {
	Phase    string   `json:"phase"`  // "" if there is no run
	Slots    int      `json:"slots"`  // slots that have moved since the plan was shown
	Keys     int      `json:"keys"`   // keys that have moved with them
	LeftMs   int64    `json:"leftMs"` // estimated time until the plan is done; 0: unknown
	Action   string   `json:"action"`
	User     string   `json:"user"` // the user that has begun the run
	Stopping bool     `json:"stopping"`
	Plan     string   `json:"plan"`    // names the plan that was shown last
	Begun    bool     `json:"begun"`   // the visitor has agreed to one, so something may have changed
	Changes  []change `json:"changes"` // the parts of the plan
	Told     []string `json:"told"`    // what went wrong, or why nothing was to be done
}

// timeLeft extrapolates how long the rest of the plan takes, from the time that its beginning took. It returns 0 if it
// is too early to tell.
func (s *runState) timeLeft(elapsed time.Duration) time.Duration {
	// A slot takes about six round trips, and each ten keys take two.
	const keysPerSlot = 30
	total := 0
	for _, c := range s.Changes {
		if c.Counted {
			total += c.Count*keysPerSlot + c.Keys
		}
	}
	finished := s.Slots*keysPerSlot + s.Keys
	if finished == 0 || finished >= total || elapsed < time.Second {
		return 0
	}
	return time.Duration(float64(elapsed) * float64(total-finished) / float64(finished))
}

// The phases of a run. After "running" another part of a plan may have to be looked at.
const (
	planning = "planning"
	review   = "review" // waits for the visitor
	running  = "running"
	done     = "done"
	stopped  = "stopped"
	failed   = "failed"
)

// change is clustermanager.Change for the page.
type change struct {
	Text    string `json:"text"`
	From    string `json:"from"`
	To      string `json:"to"`
	Slots   string `json:"slots"`
	Count   int    `json:"count"` // of the slots
	Moves   bool   `json:"moves"`
	Counted bool   `json:"counted"`
	Keys    int    `json:"keys"`
}

// moving are the commands by which slots change their owner.
var moving = []string{"CLUSTER SETSLOT", "CLUSTER GETKEYSINSLOT", "CLUSTER COUNTKEYSINSLOT", "MIGRATE", "RESTORE"}

// clusterActions are the cluster manager's commands that the page offers, with what visitors need for them.
var clusterActions = []struct {
	name  string
	needs []string
}{
	{"rebalance", moving},
	{"reshard", moving},
	{"fix", append([]string{"CLUSTER ADDSLOTS", "CLUSTER DELSLOTS", "CLUSTER BUMPEPOCH"}, moving...)},
	{"add-node", []string{"CLUSTER MEET", "CLUSTER REPLICATE", "FUNCTION DUMP", "FUNCTION RESTORE"}},
	{"del-node", []string{"CLUSTER FORGET", "CLUSTER REPLICATE", "CLUSTER RESET"}},
}

// clusterRequest is what the page wants. Action is one of clusterActions, which begins a run; "accept" or "stop" for
// the present one; "close" if its result was seen; "offers" to learn what the visitor may begin; or "" to look.
type clusterRequest struct {
	Action  string
	Member  string   // host:port of a node that lives, to begin with; "": the one that the console was started with
	Plan    string   // accept: the one that the visitor has seen
	Node    string   // add-node: host:port; del-node: ID
	Master  string   // add-node: ID of the master to follow, "" for a new master
	From    []string // reshard: IDs
	To      string   // reshard: ID
	Slots   int      // reshard
	Weights []string // rebalance: ID=weight
	Lost    bool     // fix: give slots away whose masters cannot be reached
	Sure    bool     // accept: the visitor was asked once more, see allow
}

func (a *api) cluster(w http.ResponseWriter, r *http.Request, v *session) {
	var q clusterRequest
	if !read(w, r, &q) {
		return
	}
	work := &a.sessions.work
	// What begins shows a plan first, and changes nothing until that is accepted.
	isHarmless := slices.Contains([]string{"", "offers", "stop", "close"}, q.Action)
	if !isHarmless && !v.ask(w, []command{{"CLUSTER", q.Action}}, q.Sure || q.Action != "accept") {
		return
	}
	var err error
	switch q.Action {
	case "":
	case "offers":
		offers, err := v.offers(r.Context(), q.Member)
		if err != nil {
			fail(w, http.StatusBadGateway, err.Error())
			return
		}
		answer(w, http.StatusOK, map[string]any{"offers": offers})
		return
	case "accept", "stop", "close":
		err = work.steer(r.Context(), v, q)
	default:
		err = work.begin(r.Context(), v, q)
	}
	if err != nil {
		fail(w, http.StatusConflict, err.Error())
		return
	}
	answer(w, http.StatusOK, work.look(v.user))
}

// offers returns the actions whose commands the visitor may run, in the eyes of a node.
func (v *session) offers(ctx context.Context, member string) (names []string, err error) {
	if err := v.reach(ctx, member); err != nil {
		return nil, err
	}
	var all []string
	for _, action := range clusterActions {
		all = append(all, action.needs...)
	}
	may, err := v.may(ctx, member, all, nil) // none if the server can't be asked: "add-node" would connect to any host
	names = []string{}
	for _, action := range clusterActions {
		if err == nil && !slices.Contains(may[:len(action.needs)], false) {
			names = append(names, action.name)
		}
		may = may[min(len(may), len(action.needs)):]
	}
	return names, err
}

func (c *clusterWork) current() *clusterRun {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.run
}

// look tells how the run is. Messages may have names of keys, so only the user that has begun it sees them.
func (c *clusterWork) look(user string) runState {
	run := c.current()
	if run == nil {
		return runState{}
	}
	run.mu.Lock()
	defer run.mu.Unlock()
	state := run.state
	state.Action, state.User, state.Stopping = run.action, run.user, isClosed(run.stopping)
	if state.Phase == running {
		state.LeftMs = state.timeLeft(time.Since(run.began)).Milliseconds()
	}
	state.Told = []string{}
	if user == run.user {
		state.Told = append(state.Told, run.state.Told...)
	}
	return state
}

// begin starts a run unless there is one.
func (c *clusterWork) begin(ctx context.Context, v *session, q clusterRequest) error {
	offers, err := v.offers(ctx, q.Member)
	if err != nil {
		return err
	}
	if !slices.Contains(offers, q.Action) {
		return fmt.Errorf("this user lacks a command that %q needs", q.Action)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.run != nil && !isClosed(c.run.ended) {
		return fmt.Errorf("%s is changing the cluster: wait until that has ended", c.run.user)
	}
	c.run = &clusterRun{action: q.Action, user: v.user, state: runState{Phase: planning, Changes: []change{}},
		answer: make(chan struct{}, 1), stopping: make(chan struct{}), ended: make(chan struct{})}
	go c.run.work(v, q.options(cmp.Or(q.Member, v.server.Hosts[0])))
	return nil
}

// steer lets a visitor decide how the run goes on, if that visitor could have begun it. The rights of the user that has
// begun it are not checked again: that user must be able to end the run even if the servers no longer answer.
func (c *clusterWork) steer(ctx context.Context, v *session, q clusterRequest) error {
	run := c.current()
	if run != nil && run.user != v.user {
		if offers, err := v.offers(ctx, q.Member); err != nil {
			return err
		} else if !slices.Contains(offers, run.action) {
			run = nil
		}
	}
	if run == nil {
		return errors.New("there is nothing that you may steer")
	}
	switch q.Action {
	case "accept":
		return run.accept(q.Plan)
	case "stop":
		run.stop()
	case "close":
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.run == run && isClosed(run.ended) {
			c.run = nil
		}
	}
	return nil
}

// finish stops the run before its next slot.
func (c *clusterWork) finish() {
	if run := c.current(); run != nil && !isClosed(run.ended) {
		run.stop()
		select {
		case <-run.ended:
		case <-time.After(finishMax):
		}
	}
}

// options turns the request into options of redis-cli --cluster.
func (q *clusterRequest) options(member string) clustermanager.Options {
	o := clustermanager.Defaults
	o.OneByOne = true
	o.Command, o.Args, o.Yes = q.Action, []string{member}, true
	switch q.Action {
	case "reshard":
		o.From, o.To, o.Slots = strings.Join(q.From, ","), q.To, q.Slots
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

func (r *clusterRun) work(v *session, o clustermanager.Options) {
	m := clustermanager.Manager{
		Options: o, In: bufio.NewReader(strings.NewReader("")), Out: bufio.NewWriter(io.Discard), Err: io.Discard,
		User: v.server.User, Pass: v.server.Password, Watcher: r,
		Resolve: func(host string) (*net.IPAddr, error) { return net.ResolveIPAddr("ip", host) },
		Dial: func(host string, port int) (clustermanager.Conn, error) {
			c, err := v.dial(net.JoinHostPort(host, strconv.Itoa(port)))
			if err != nil {
				return nil, err
			}
			r.mu.Lock()
			r.conns = append(r.conns, c)
			r.mu.Unlock()
			return c, nil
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

// accept lets a plan be carried out, unless another one has taken its place before the visitor saw that.
func (r *clusterRun) accept(plan string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.state.Plan != plan || r.state.Phase != review && r.state.Phase != running:
		return errors.New("this plan is no longer the present one: look again")
	case r.state.Phase == running: // a double click
		return nil
	}
	select {
	case r.answer <- struct{}{}:
	default:
	}
	return nil
}

// stop ends the run before the next slot. A second one does not wait for a node that has stopped answering: the slot
// that is moving is left open, for "fix" to close.
func (r *clusterRun) stop() {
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

// Review waits until the visitor agrees to changes.
func (r *clusterRun) Review(changes []clustermanager.Change) bool {
	r.mu.Lock()
	before := r.state
	r.state = runState{Phase: review, Plan: rand.Text(), Begun: before.Begun, Changes: []change{}, Told: before.Told}
	for _, c := range changes {
		r.state.Changes = append(r.state.Changes,
			change{c.Text, c.From, c.To, c.Slots.String(), c.Slots.Len(), c.Moves, c.Counted, c.Keys})
	}
	select {
	case <-r.answer: // to an earlier part
	default:
	}
	r.mu.Unlock()
	select {
	case <-r.answer:
	case <-r.stopping:
		return false
	case <-time.After(reviewMax):
		r.Tell("The plan has become outdated: nothing was changed.")
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state.Phase, r.state.Begun = running, true
	r.began = time.Now()
	return true
}

// Next ends the run if the visitor wants that.
func (r *clusterRun) Next() error {
	if isClosed(r.stopping) {
		return errors.New("stopped: what was done before stays as it is")
	}
	return nil
}

// Moved counts.
func (r *clusterRun) Moved(slots, keys int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state.Slots += slots
	r.state.Keys += keys
}

// Tell keeps a message for the page.
func (r *clusterRun) Tell(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state.Told = append(r.state.Told, strings.TrimSpace(text))
	r.state.Told = r.state.Told[max(0, len(r.state.Told)-toldMax):]
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
