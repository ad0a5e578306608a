package sentinelserver

import (
	"strings"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/formats"
	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
)

// checkFormat returns an error if a newer version has written the configuration file.
func (s *Sentinel) checkFormat() error {
	text, _ := s.cfg.Text() // checkFile reports a file that cannot be opened
	for line := range strings.Lines(text) {
		if version, ok := strings.CutPrefix(line, "# "+formats.Label+" "); ok {
			if err := formats.Sentinel.Check(strings.TrimSpace(version)); err != nil {
				return fileError("Sentinel config file " + s.cfg.ConfigFile + ": " + err.Error() + ". Exiting...")
			}
		}
	}
	return nil
}

// Save implements sentinel.Env. It rewrites the configuration file with the Sentinel's current state. The event loop
// only computes the new content, and background goroutines read and write the file, because blocking the event loop on
// a slow disk would trigger TILT mode.
func (s *Sentinel) Save() {
	go func() {
		defer crash.Guard()
		old, err := s.cfg.Text()
		s.srv.Post(func() {
			if err != nil {
				s.finishSave(err)
				return
			}
			text := s.srv.RewrittenConfig(old, s.state.Rewrite)
			go func() {
				defer crash.Guard()
				err := s.replaceFile(text)
				s.srv.Post(func() { s.finishSave(err) })
			}()
		})
	}()
}

// finishSave logs the result of a Save and passes it to the state machine.
func (s *Sentinel) finishSave(err error) {
	s.logSaved(err)
	s.state.Saved(now(), err == nil)
}

func (s *Sentinel) logSaved(err error) {
	if err != nil {
		s.log.Warningf("WARNING: Sentinel was not able to save the new configuration on disk!!!: %s",
			logfile.Strerror(err))
		return
	}
	s.log.Noticef("Sentinel new configuration saved on disk")
}

// saveSync saves synchronously on the event loop. It is used only before monitoring has started, when blocking the loop
// is harmless.
func (s *Sentinel) saveSync() {
	old, err := s.cfg.Text()
	if err == nil {
		err = s.replaceFile(s.srv.RewrittenConfig(old, s.state.Rewrite))
	}
	s.logSaved(err)
}

// replyWhenSaved delays the reply that starts at offset mark until the state is on disk. If saving fails and errText is
// not "", the client gets errText as an error instead.
func (s *Sentinel) replyWhenSaved(c *command.Ctx, mark int, errText string) {
	saved := make(chan bool, 1)
	s.state.WhenSaved(func(ok bool) { saved <- ok })
	s.srv.ReplyLater(c, mark, func(reply []byte) []byte {
		if !<-saved && errText != "" {
			w := resp.Writer{}
			w.Error(errText)
			return w.Buf
		}
		return reply
	})
}

// End waits until all changes are saved. The caller must stop the server afterwards.
func (s *Sentinel) End() {
	done := make(chan struct{})
	s.srv.Post(func() { s.state.WhenSaved(func(bool) { close(done) }) })
	<-done
}
