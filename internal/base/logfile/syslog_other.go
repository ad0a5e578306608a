//go:build !unix

package logfile

import "errors"

type syslogger struct{}

// SetSyslog fails: there is no syslog here.
func (l *Logger) SetSyslog(string, int) error {
	return errors.New("syslog is not supported on this system")
}

func (s *syslogger) send(Level, string) {}
