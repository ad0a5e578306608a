package engine

import "regexp"

// redacted replaces user data in the log if hide-user-data-from-log is set.
const redacted = "*redacted*"

// Redact returns text, or a placeholder if hide-user-data-from-log is set.
func (e *Engine) Redact(text string) string {
	if e.Cfg.HideUserDataFromLog {
		return redacted
	}
	return text
}

var namesInLine = regexp.MustCompile(` (name|user)=[^ \n]*`)

// redactNames redacts the client and user names in CLIENT LIST lines if hide-user-data-from-log is set.
func (e *Engine) redactNames(lines string) string {
	if e.Cfg.HideUserDataFromLog {
		return namesInLine.ReplaceAllString(lines, " $1="+redacted)
	}
	return lines
}

// InfoForLog returns the session's CLIENT LIST line, redacted for the log.
func (s *Session) InfoForLog() string { return s.Loop.Engine.redactNames(s.currentInfo()) }
