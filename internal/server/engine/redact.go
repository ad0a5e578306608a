package engine

import "regexp"

// redacted takes the place of what hide-user-data-from-log keeps out of the log.
const redacted = "*redacted*"

// redact returns a text for the log that may be user data, or a placeholder under hide-user-data-from-log.
func (e *Engine) redact(text string) string {
	if e.Cfg.HideUserDataFromLog {
		return redacted
	}
	return text
}

var namesInLine = regexp.MustCompile(` (name|user)=[^ \n]*`)

// redactNames is lines of CLIENT LIST for the log.
func (e *Engine) redactNames(lines string) string {
	if e.Cfg.HideUserDataFromLog {
		return namesInLine.ReplaceAllString(lines, " $1="+redacted)
	}
	return lines
}

// InfoForLog is currentInfo for the log.
func (s *Session) InfoForLog() string { return s.Loop.Engine.redactNames(s.currentInfo()) }
