package migrate

import (
	"errors"
	"strconv"
	"time"
)

// errNoCutover explains why a cutover waits. The source may be merely unreachable, and still have clients.
var errNoCutover = errors.New("the cutover waits for the source, without which the tool cannot tell whether the " +
	"target has all writes; if the source is gone for good, stop the tool")

// monitor reports progress and starts the cutover, the final catch-up after which applications switch to the target. It
// returns after the cutover, or when the done channel is closed.
func (m *migration) monitor(done <-chan struct{}) {
	defer m.report.endPhase()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	following := false
	for cut := m.Cutover; ; {
		select {
		case <-done:
			return
		case <-cut:
			m.cutoverRequested, cut = true, nil
			m.report.logf("cutover requested; it starts when the copy is complete and the source answers")
		case <-tick.C:
		}
		if !m.allCopied() {
			m.report.showProgress("copying", "keys", m.report.keys.Load(), m.sourceKeys)
			continue
		}
		if m.Once {
			continue
		}
		if !following {
			following = true
			m.report.endPhase()
			if keys := m.report.keys.Load(); keys > 0 {
				m.report.logf("copied %d keys", keys)
			}
			m.report.logf("replicating changes")
			tick.Reset(time.Second)
		}
		lag, err := m.lag()
		if errors.Is(err, errMoved) {
			for _, s := range m.streams {
				s.link.spool.End(err)
				s.link.close()
			}
			return
		}
		if err != nil {
			m.report.logf("cannot read the source's replication offset: %v", err)
			if m.cutoverRequested || m.CutoverLag >= 0 {
				m.report.once(m.report.warn, "%v", m.hold.explain(errNoCutover))
			}
			select {
			case <-done:
				return
			case <-time.After(progressInterval):
			}
			continue
		}
		m.report.showLag(lag)
		isDue := m.cutoverRequested || (m.CutoverLag >= 0 && lag <= m.CutoverLag)
		if isDue && m.targetWaits.longest() < stallLimit {
			err := m.cutOver(done)
			if err == nil {
				return
			}
			m.abortCutover()
			if !errors.Is(err, errStalled) {
				m.report.logf("cannot cut over: %v", err)
				m.cutoverRequested, m.CutoverLag = false, -1
			}
		}
	}
}

func (m *migration) allCopied() bool {
	for _, s := range m.streams {
		select {
		case <-s.copied:
		default:
			return false
		}
	}
	return true
}

// offset returns the current replication offset of the source master that s replicates from.
func (m *migration) offset(s *stream) (int64, error) {
	host, err := s.shard.masterAddr()
	if err != nil {
		return 0, err
	}
	info, err := m.source.info(host, "replication")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(info["master_repl_offset"], 10, 64)
}

// lag returns the total replication lag in bytes.
func (m *migration) lag() (lag int64, err error) {
	for _, s := range m.streams {
		offset, err := m.offset(s)
		if err != nil {
			return 0, err
		}
		_, applied := s.link.position()
		lag += max(0, offset-applied)
	}
	return lag, nil
}

// cutOver waits until the target has reached the source's current offsets, and then closes the replication links.
func (m *migration) cutOver(done <-chan struct{}) error {
	if err := m.stopWrites(); err != nil {
		return err
	}
	last := make([]int64, len(m.streams))
	for i, s := range m.streams {
		var err error
		if last[i], err = m.offset(s); err != nil {
			return err
		}
	}
	for i, s := range m.streams {
		for {
			if _, applied := s.link.position(); applied >= last[i] {
				break
			}
			select {
			case <-done:
				return nil
			case <-m.stallWatch.stalled:
				return errStalled
			case <-time.After(time.Millisecond):
			}
		}
	}
	for _, s := range m.streams {
		s.link.close()
	}
	return nil
}

// stopWrites closes the source or, if that is to stay open, pauses it.
func (m *migration) stopWrites() error {
	stop := m.pauseSource
	if m.closesSource {
		stop = m.closeSource
	}
	err := stop()
	if err == nil {
		m.startStallWatch()
	}
	return err
}

// abortCutover undoes stopWrites after a failure.
func (m *migration) abortCutover() {
	_ = m.endStallWatch() // the cutover is over either way
	m.resumeWrites()
}

func (m *migration) resumeWrites() {
	m.abortPause()
	m.abortFence()
}

// switchClients ends a migration whose target is ready for applications.
func (m *migration) switchClients() error {
	if m.fence == nil {
		err := m.finishPause()
		if m.result(err) == nil {
			m.report.logf("the target is complete")
		}
		return err
	}
	if err := m.secureFence(); err != nil {
		return err
	}
	conns := m.dialSourceNodes()
	m.awaitsClients.Store(true)
	if m.result(nil) == nil {
		m.report.logf("the target is complete: point the applications to it now")
	} else {
		m.report.warn("review the problems before you point the applications to the target. The source stays "+
			"closed; %s", m.reopenAdvice())
	}
	m.disconnectClients(conns)
	return nil
}
