//go:build !unix

package logfile

import "errors"

type syslogger struct{}

// SetSyslog returns an error, because this system has no syslog.
func (l *Logger) SetSyslog(string, int) error {
	return errors.New("syslog is not supported on this system")
}

func (s *syslogger) send(Level, string) {}
