package archive

import (
	"log/slog"
	"maps"
	"time"
)

// maxCausesPerMinute limits the lines with one message, because an error that contains a local port or a request ID
// differs on every attempt.
const maxCausesPerMinute = 5

// problemLog logs a recurring failure once a minute. It logs a new cause at once, because the first error is often only
// a closed connection, and the next attempt reveals the reason.
type problemLog struct {
	log    *slog.Logger
	logged map[string]map[string]time.Time // by message, and then by the text of the error
}

func (p *problemLog) warn(message string, err error) {
	if p.logged == nil {
		p.logged = map[string]map[string]time.Time{}
	}
	if p.logged[message] == nil {
		p.logged[message] = map[string]time.Time{}
	}
	causes := p.logged[message]
	maps.DeleteFunc(causes, func(_ string, at time.Time) bool { return time.Since(at) >= time.Minute })
	cause := err.Error()
	if _, seen := causes[cause]; seen || len(causes) >= maxCausesPerMinute {
		return
	}
	causes[cause] = time.Now()
	p.log.Warn(message, "error", cause)
}

// solved reports whether there was a failure, and lets the next one be logged at once.
func (p *problemLog) solved() bool {
	had := len(p.logged) > 0
	clear(p.logged)
	return had
}
