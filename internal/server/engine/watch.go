package engine

import (
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
)

var watchHandlers = map[string]Handler{
	"watch":   watch,
	"unwatch": unwatch,
}

// watch implements WATCH. Once a watched key has changed, EXEC will fail anyway, so no further keys are added.
func watch(s *Session, c *command.Ctx) {
	if s.multi != nil {
		c.Error("ERR WATCH inside MULTI is not allowed")
		return
	}
	if s.watcher == nil {
		s.watcher = &keyspace.Watcher{}
	}
	if !s.watcher.Changed() {
		for _, k := range c.Keys {
			s.watcher.Watch(c.W, c.DB, k)
		}
	}
	c.OK()
}

func unwatch(s *Session, c *command.Ctx) {
	s.unwatch(c.W)
	c.OK()
}

// unwatch unwatches all keys. w must hold the locks of all of them, or no locks.
func (s *Session) unwatch(w *keyspace.Worker) {
	if s.watcher != nil {
		s.watcher.Unwatch(w)
	}
}

// WatchedKeys returns the number of keys that the session watches.
func (s *Session) WatchedKeys() int64 {
	if s.watcher == nil {
		return 0
	}
	return int64(s.watcher.Len())
}

// watchedChanged reports whether a watched key has changed, in which case EXEC will fail. Unless the keys are locked,
// the result may become true at any time.
func (s *Session) watchedChanged() bool { return s.watcher != nil && s.watcher.Changed() }
