package migrate

import (
	"fmt"
	"strconv"
	"sync"
	"time"
)

// pause has the source hold back all writes (CLIENT PAUSE) for as long as the end of a migration takes, and then for a
// while in which applications are to turn to the target. Each request to the source is for that while only, and comes
// again long before it is over: should the tool be killed, the source goes on by itself.
type pause struct {
	from   *client
	length time.Duration
	report *report

	until   time.Time // the source takes no writes before
	stop    chan struct{}
	renewal sync.WaitGroup
}

// pauseSource begins to hold back writes, if that is wanted and was not done already.
func (m *migration) pauseSource() error {
	if m.Pause == 0 || m.pause != nil {
		return nil
	}
	from, err := newClient(m.From, "", m.Patience, m.report.say)
	if err != nil {
		return err
	}
	p := &pause{from: from, length: m.Pause, report: m.report, stop: make(chan struct{})}
	if err := p.extend(); err != nil {
		from.close()
		return err
	}
	m.report.say("the source takes no writes")
	p.renewal.Go(p.renew)
	m.pause = p
	return nil
}

// extend has the source hold back writes for the whole length from now on.
func (p *pause) extend() error {
	asked := time.Now()
	if err := p.from.everywhere(0, "CLIENT", "PAUSE", strconv.FormatInt(p.length.Milliseconds(), 10), "WRITE"); err != nil {
		return fmt.Errorf("CLIENT PAUSE: %w", err)
	}
	if late := time.Since(p.until); !p.until.IsZero() && late > 0 {
		p.report.problem("the source took writes for %v during the cut-over: compare both sides", late.Round(time.Millisecond))
	}
	p.until = asked.Add(p.length)
	return nil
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
				p.report.say("%v", err) // should it be too late the next time, extend tells
			}
		}
	}
}

// turnOver leaves applications the whole length to turn to the target, which is complete.
func (m *migration) turnOver() error {
	p := m.pause
	if p == nil {
		return nil
	}
	m.pause = nil
	defer p.from.close()
	p.endRenewal()
	if err := p.extend(); err != nil {
		return err
	}
	m.report.say("the source takes no writes for another %v: applications are to turn to the target now", m.Pause)
	return nil
}

// dropPause lets the source go on when the present time is over, because the target is not complete.
func (m *migration) dropPause() {
	if p := m.pause; p != nil {
		m.pause = nil
		p.endRenewal()
		p.from.close()
	}
}

func (p *pause) endRenewal() {
	close(p.stop)
	p.renewal.Wait()
}
