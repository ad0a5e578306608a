package sentinelserver

import (
	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
)

// Save implements sentinel.Env. The disk may take its time, so goroutines read and write the file, and the loop only
// makes the new text of the old one: a loop that stands still hears no replies, and that would mean TILT.
func (s *Sentinel) Save() {
	go func() {
		defer crash.Guard()
		old, err := s.cfg.Text()
		s.srv.Post(func() {
			if err != nil {
				s.saved(err)
				return
			}
			text := s.srv.RewrittenConfig(old, s.state.Rewrite)
			go func() {
				defer crash.Guard()
				err := s.replace(text)
				s.srv.Post(func() { s.saved(err) })
			}()
		})
	}()
}

// saved ends Save.
func (s *Sentinel) saved(err error) {
	s.logSaved(err)
	s.state.Saved(now(), err == nil)
}

func (s *Sentinel) logSaved(err error) {
	if err != nil {
		s.log.Warningf("WARNING: Sentinel was not able to save the new configuration on disk!!!: %s", logfile.Strerror(err))
		return
	}
	s.log.Noticef("Sentinel new configuration saved on disk")
}

// saveAtOnce has the loop wait for the disk. That does no harm before any master is watched.
func (s *Sentinel) saveAtOnce() {
	old, err := s.cfg.Text()
	if err == nil {
		err = s.replace(s.srv.RewrittenConfig(old, s.state.Rewrite))
	}
	s.logSaved(err)
}

// replyWhenSaved holds back what a command has replied since a mark until the disk has what it is about. If that can't
// be, a failure takes its place, unless it is "".
func (s *Sentinel) replyWhenSaved(c *command.Ctx, mark int, failure string) {
	saved := make(chan bool, 1)
	s.state.WhenSaved(func(ok bool) { saved <- ok })
	s.srv.ReplyLater(c, mark, func(reply []byte) []byte {
		if !<-saved && failure != "" {
			w := resp.Writer{}
			w.Error(failure)
			return w.Buf
		}
		return reply
	})
}

// End returns when nothing is left to save. The server has to be stopped after that.
func (s *Sentinel) End() {
	done := make(chan struct{})
	s.srv.Post(func() { s.state.WhenSaved(func(bool) { close(done) }) })
	<-done
}
