package migrate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// pause blocks writes on a source that the cutover does not close. It sends CLIENT PAUSE during the target's final
// catch-up, and for a further period in which applications switch. It works like a lease: each CLIENT PAUSE lasts for
// the --pause duration and is renewed well before it expires. If the tool is killed, the renewals stop and the source
// accepts writes again.
type pause struct {
	source *client
	length time.Duration
	report *report

	until   time.Time // the source is paused at least until this time
	paused  []string  // the run_id of each paused server
	stop    chan struct{}
	renewal sync.WaitGroup
}

// pauseSource pauses writes on the source if --pause is set.
func (m *migration) pauseSource() error {
	if m.Pause == 0 {
		return nil
	}
	from, err := newClient(m.From, "", m.RetryTimeout, m.report.logf)
	if err != nil {
		return err
	}
	p := &pause{source: from, length: m.Pause, report: m.report, stop: make(chan struct{})}
	if err := p.extend(); err != nil {
		from.close()
		return err
	}
	m.report.logf("paused writes on the source")
	p.renewal.Go(p.renew)
	m.pause = p
	return nil
}

// extend pauses writes for p.length from now.
func (p *pause) extend() error {
	requested := time.Now()
	if err := p.source.broadcast(0, "CLIENT", "PAUSE", strconv.FormatInt(p.length.Milliseconds(), 10),
		"WRITE"); err != nil {
		return fmt.Errorf("CLIENT PAUSE: %w", err)
	}
	if late := time.Since(p.until); !p.until.IsZero() && late > 0 {
		p.report.problem("the source accepted writes for %v during the cutover: check the target with --compare",
			late.Round(time.Millisecond))
	}
	paused := p.source.processes()
	if p.paused != nil && !slices.Equal(paused, p.paused) {
		p.report.problem("the source restarted or failed over during the cutover, which ended the pause: check the " +
			"target with --compare")
	}
	p.paused = paused
	p.until = requested.Add(p.length)
	return nil
}

// pauseFollowers pauses all nodes of a source that is a Raft group or a durable cluster, so that a change of a leader
// does not end the pause after this tool has exited. It returns the nodes that it could not pause.
func (m *migration) pauseFollowers() (unpaused []string) {
	for _, host := range m.From.GroupNodes() {
		c, err := m.From.Dial(host)
		if err == nil {
			_, err = c.Do("CLIENT", "PAUSE", strconv.FormatInt(m.Pause.Milliseconds(), 10), "WRITE")
			c.Close()
		}
		if err != nil {
			m.report.warn("cannot pause %s: %v", host, err)
			unpaused = append(unpaused, host)
		}
	}
	return unpaused
}

func (p *pause) renew() {
	tick := time.NewTicker(max(p.length/4, time.Millisecond))
	defer tick.Stop()
	for {
		select {
		case <-p.stop:
			return
		case <-tick.C:
			if err := p.extend(); err != nil {
				p.report.logf("%v", err) // if the pause lapses, the next successful renewal reports a problem
			}
		}
	}
}

// finishPause renews the pause one last time, so that applications have a full period to switch to the target.
func (m *migration) finishPause() error {
	p := m.pause
	if p == nil {
		return nil
	}
	m.pause = nil
	defer p.source.close()
	p.endRenewal()
	if err := p.extend(); err != nil {
		return err
	}
	advice := "switch applications to the target now"
	if m.report.problemCount() > 0 {
		advice = "review the problems before you switch applications"
	}
	if unpaused := m.pauseFollowers(); unpaused != nil {
		m.report.warn("the leader is paused for %v, but the source accepts writes if %s takes over: keep that from "+
			"happening, and %s", m.Pause, strings.Join(unpaused, " or "), advice)
		return nil
	}
	m.report.logf("writes on the source stay paused for %v, and then resume: %s", m.Pause, advice)
	return nil
}

// abortPause stops renewing the pause after a failed cutover. The source resumes when the current period ends.
func (m *migration) abortPause() {
	if p := m.pause; p != nil {
		m.pause = nil
		p.endRenewal()
		p.source.close()
	}
}

func (p *pause) endRenewal() {
	close(p.stop)
	p.renewal.Wait()
}
