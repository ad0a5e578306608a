//go:build unix

package logfile

import "log/syslog"

type syslogger struct{ w *syslog.Writer }

// SetSyslog sends all further lines to syslog as well. facility is the facility code of the syslog protocol, such as 16
// for local0.
func (l *Logger) SetSyslog(ident string, facility int) error {
	w, err := syslog.New(syslog.Priority(facility<<3)|syslog.LOG_NOTICE, ident)
	if err != nil {
		return err
	}
	if old := l.syslog.Swap(&syslogger{w}); old != nil {
		return old.w.Close()
	}
	return nil
}

// send writes text to syslog. It ignores errors, because there is nowhere to report them.
func (s *syslogger) send(level Level, text string) {
	switch level {
	case Debug:
		_ = s.w.Debug(text)
	case Verbose:
		_ = s.w.Info(text)
	case Notice:
		_ = s.w.Notice(text)
	default:
		_ = s.w.Warning(text)
	}
}
