package discovery

import (
	"context"
	"fmt"

	"vermilion/internal/command"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// Listen opens raft-sentinel-port, unless it is 0. encrypted reports whether the next client must use TLS.
func (s *Service) Listen(encrypted func() bool) error {
	e := s.engine
	s.port = listen.ExtraPort{
		Ports: &e.Ports, Purpose: "Raft Sentinel", Encrypted: encrypted,
		Serve: func(_ context.Context, c listen.Client) {
			if s.topology().Leader < 0 {
				e.Ports.Reject(c, errNoLeader)
				return
			}
			e.AdoptClient(c, engine.SentinelPort)
		},
	}
	return s.port.Open(e.Cfg.RaftSentinelPort)
}

// Close closes the Sentinel port. Its clients stay connected.
func (s *Service) Close() { s.port.Close() }

// onSentinelPort returns a handler that runs special for the clients of the Sentinel port, and ordinary for the others.
func onSentinelPort(special, ordinary engine.Handler) engine.Handler {
	return func(session *engine.Session, c *command.Ctx) {
		if session.Via() == engine.SentinelPort {
			special(session, c)
		} else {
			ordinary(session, c)
		}
	}
}

// role implements ROLE on the Sentinel port.
func (s *Service) role(_ *engine.Session, c *command.Ctx) {
	c.Array(2)
	c.BulkString("sentinel")
	c.Array(1)
	c.BulkString(s.topology().Name)
}

// Info writes the Sentinel section of INFO for the Sentinel port.
func (s *Service) Info(i *infotext.Writer) {
	t := s.topology()
	i.Num("sentinel_masters", infotext.Flag(t.Leader >= 0))
	i.Num("sentinel_tilt", 0)
	if t.Leader >= 0 {
		i.Word("master0", fmt.Sprintf("name=%s,status=ok,address=%s,slaves=%d,sentinels=%d",
			t.Name, t.Nodes[t.Leader].endpoint().name(), len(t.Nodes)-1, t.others()+1))
	}
}
