package grouprunbooks

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// A runbook is a procedure in the documentation.
type runbook struct {
	name string
	// sections are the headings that describe it, as "file: heading".
	sections []string
	// scene sets up the servers and the incident.
	scene func(*site)
	steps []step
	// wrong are the nodes to which a command may go by mistake.
	wrong []target
	// groups must be healthy in the end. Each is a string of machine names.
	groups []string
	// goal, if not nil, checks whatever else the runbook is meant to achieve.
	goal func(*site) error
	// remedy, if not nil, is what the documentation says to do first if a slip has left the runbook stuck.
	remedy func(*site)
	// beginsAgain makes the operator go back to the first step after a slip, because later steps undo earlier ones.
	beginsAgain bool
}

var runbooks = slices.Concat(
	setupRunbooks, maintenanceRunbooks, settingsRunbooks, incidentRunbooks, clusterRunbooks, shardIncidentRunbooks,
	copyRunbooks, standbyRunbooks, growthRunbooks,
)

// A mistake is a way to get a step wrong.
type mistake string

const (
	forgotten     mistake = "forgotten"
	repeated      mistake = "twice"
	repeatedLater mistake = "again at the end"
	misdirected   mistake = "on"
)

// A slip is a mistake in one step. The zero value is no slip.
type slip struct {
	mistake mistake
	step    int
	target  target // if misdirected
}

// slips returns all the slips that are possible in the runbook.
func (r *runbook) slips() (all []slip) {
	for i, st := range r.steps {
		for _, m := range st.mistakes {
			if m != misdirected {
				all = append(all, slip{mistake: m, step: i})
				continue
			}
			for _, wrong := range r.wrong {
				if wrong != st.target {
					all = append(all, slip{m, i, wrong})
				}
			}
		}
	}
	return all
}

func (r *runbook) describe(sl slip) string {
	name := r.steps[sl.step].String() + ", " + string(sl.mistake)
	if sl.mistake == misdirected {
		name += " " + sl.target.String()
	}
	return name
}

// sample returns the slips to play. Their share is the square of the campaigns' scale, because each needs a world of
// its own.
func sample(t *testing.T, slips []slip) []slip {
	rng := rand.New(rand.NewPCG(campaign.Seed(t), uint64(len(slips))))
	isChosen := func() bool { return rng.IntN(100) < campaign.Size(t, 100) }
	return slices.DeleteFunc(slips, func(slip) bool {
		first, second := isChosen(), isChosen()
		return !first || !second
	})
}

func TestRunbooks(t *testing.T) {
	for _, r := range runbooks {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			run := func(name string, sl slip) bool {
				return t.Run(name, func(t *testing.T) {
					world.Run(t, func(t *testing.T, w *world.World) { play(newSite(t, w), &r, sl) })
				})
			}
			if !run("as written", slip{}) {
				return
			}
			for _, sl := range sample(t, r.slips()) {
				run(r.describe(sl), sl)
			}
		})
	}
}

// An operator follows a runbook.
type operator struct {
	*site
	book *runbook
	done []bool // the steps that have succeeded on the right node
}

func play(s *site, r *runbook, sl slip) {
	r.scene(s)
	o := &operator{site: s, book: r, done: make([]bool, len(r.steps))}
	isWarnedOf := sl.mistake == forgotten && r.steps[sl.step].warning != ""
	if isWarnedOf {
		s.app.expectLosses()
		s.app.forgive(0, r.steps[sl.step].forfeits...)
	}
	if sl.mistake != "" {
		s.patience = patienceAfterSlip
	}
	err := o.follow(0, sl)
	if err == nil {
		err = s.await(o.checkGoal)
	}
	if err != nil && sl.mistake == "" {
		s.t.Fatalf("%v; the problems are %q", err, s.problems())
	}
	if err != nil {
		o.wantExplanation(err, isWarnedOf)
		s.patience = patience
		o.makeUpFor(sl, err)
	}
}

// follow carries out the steps from the given one on, until one fails. It overlooks the failure of a step that has
// succeeded before, such as adding a node that has been added.
func (o *operator) follow(first int, sl slip) error {
	for i := first; i < len(o.book.steps); i++ {
		st, wasDone := o.book.steps[i], o.done[i]
		var err error
		switch {
		case st.isEvent() && wasDone, sl.step == i && sl.mistake == forgotten:
		case sl.step == i && sl.mistake == misdirected:
			err = o.perform(st, sl.target)
		default:
			err = o.perform(st, st.target)
			o.done[i] = wasDone || err == nil
		}
		if err != nil && !wasDone {
			return err
		}
		if sl.step == i && sl.mistake == repeated {
			_ = o.perform(st, st.target) // it may be refused
		}
	}
	if sl.mistake == repeatedLater {
		st := o.book.steps[sl.step]
		_ = o.perform(st, st.target) // likewise
	}
	return nil
}

// perform carries out one step, and then gives the application the time to notice its effect.
func (o *operator) perform(st step, on target) error {
	o.w.Eventf("OPERATOR: %s %s", st.name, on)
	defer time.Sleep(2 * requestInterval)
	m, err := o.find(on)
	if err == nil {
		err = st.do(o.site, m)
	}
	if err != nil {
		err = fmt.Errorf("%s %s: %w", st.name, on, err)
		o.w.Eventf("OPERATOR: %v", err)
		o.t.Log(err)
	}
	return err
}

// wantExplanation fails the test if something is stuck, and the operator has not been told.
func (o *operator) wantExplanation(failure error, isWarnedOf bool) {
	if !errors.Is(failure, errUnmet) && !isWarnedOf {
		return // a refusal
	}
	problems := o.problems()
	o.t.Logf("%v; the problems are %q", failure, problems)
	if len(problems) != 0 {
		return
	}
	if isWarnedOf {
		o.t.Fatalf("no node reports a problem, although %v", failure)
	}
	if err := o.checkNothingStuck(); err != nil {
		o.t.Fatalf("no node reports a problem, although %v", err)
	}
}

// makeUpFor takes up the runbook again after a failure.
func (o *operator) makeUpFor(sl slip, failure error) {
	if o.book.remedy != nil {
		o.book.remedy(o.site)
	}
	first := sl.step
	if o.book.beginsAgain || errors.Is(failure, errBeginAgain) {
		first = 0
	}
	if err := o.follow(first, slip{}); err != nil {
		o.t.Fatalf("the runbook cannot be completed: %v; the problems are %q", err, o.problems())
	}
	if err := o.await(o.checkGoal); err != nil {
		o.t.Fatalf("the runbook has been completed, but %v; the problems are %q", err, o.problems())
	}
}

// pastCall matches a problem that needs no remedy, but outlasts its cause by five minutes.
var pastCall = regexp.MustCompile(`^a second copy of the shard [^;]*; stop it, and use raft-copy to run a copy$`)

func (o *operator) checkGoal() error {
	for _, group := range o.book.groups {
		if err := o.checkHealth(group); err != nil {
			return err
		}
		for _, m := range o.machines(group) {
			if problem := m.status("problem"); problem != "" && !pastCall.MatchString(problem) {
				return fmt.Errorf("%s reports: %s", m, problem)
			}
		}
	}
	if o.book.goal != nil {
		if err := o.book.goal(o.site); err != nil {
			return err
		}
	}
	return o.app.checkServed()
}
