package migrate

import (
	"errors"
	"strconv"
	"time"
)

// watch shows how far the work is, and cuts over when it is time. It returns when done is closed.
func (m *migration) watch(done <-chan struct{}) {
	defer m.report.next()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	asked, following := false, false
	for cut := m.Cutover; ; {
		select {
		case <-done:
			return
		case <-cut:
			asked, cut = true, nil
			m.report.say("cuts over as soon as all is copied")
		case <-tick.C:
		}
		if !m.allCopied() {
			m.report.advance("copies", "keys", m.report.keys.Load(), m.keys)
			continue
		}
		if m.Once {
			continue
		}
		if !following {
			following = true
			m.report.next()
			if keys := m.report.keys.Load(); keys > 0 {
				m.report.say("copied %d keys", keys)
			}
			m.report.say("follows the changes")
			tick.Reset(time.Second)
		}
		lag, err := m.lag()
		if errors.Is(err, errMoved) {
			for _, s := range m.streams {
				s.link.spool.end(err)
				s.link.close()
			}
			return
		}
		if err != nil {
			m.report.say("nobody knows how far the source is: %v", err)
			time.Sleep(tellEvery)
			continue
		}
		m.report.follows(lag)
		if asked || m.CutoverLag >= 0 && lag <= m.CutoverLag {
			err := m.cutOver(done)
			if err == nil {
				return
			}
			m.dropPause()
			m.report.say("cannot cut over: %v", err)
			asked, m.CutoverLag = false, -1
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

// offset is how many bytes of changes the master of a stream has made.
func (m *migration) offset(s *stream) (int64, error) {
	host, err := s.shard.find()
	if err != nil {
		return 0, err
	}
	info, err := m.from.info(host, "replication")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(info["master_repl_offset"], 10, 64)
}

// lag is how many bytes of changes the target does not have yet.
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

// cutOver ends the streams when the target has all that the source has now.
func (m *migration) cutOver(done <-chan struct{}) error {
	if err := m.pauseSource(); err != nil {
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
			case <-time.After(time.Millisecond):
			}
		}
	}
	for _, s := range m.streams {
		s.link.close()
	}
	return nil
}
