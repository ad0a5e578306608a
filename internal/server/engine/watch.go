package engine

import (
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
)

var watchHandlers = map[string]Handler{
	"watch":   watch,
	"unwatch": unwatch,
}

// watch adds keys to those on which the next EXEC depends. Once one of them has changed, no further one matters.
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

// unwatch forgets all watched keys. The worker holds the locks of all of them, or none.
func (s *Session) unwatch(w *keyspace.Worker) {
	if s.watcher != nil {
		s.watcher.Unwatch(w)
	}
}

// WatchedKeys is how many keys the session watches.
func (s *Session) WatchedKeys() int64 {
	if s.watcher == nil {
		return 0
	}
	return int64(s.watcher.Len())
}

// watchedChanged says that a watched key has changed, so that EXEC will fail. While the keys are not locked it may
// become true at any time.
func (s *Session) watchedChanged() bool { return s.watcher != nil && s.watcher.Changed() }
