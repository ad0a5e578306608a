package admin

import (
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

// clientKill implements CLIENT KILL addr and CLIENT KILL with filters. It runs with the gate held exclusively.
func clientKill(s *engine.Session, c *command.Ctx) {
	if len(c.Args) > 3 {
		if f := (clientFilter{forKill: true, skipMe: true}); f.parse(s, c, 2) {
			c.Int(kill(s, f.clients(s)))
		}
		return
	}
	f := clientFilter{address: string(c.Args[2])}
	f.conditions = map[string]condition{"addr": addressCondition(f.address, remoteAddress)}
	if kill(s, f.clients(s)) == 0 {
		c.Error("ERR No such client")
		return
	}
	c.OK()
}

// kill closes the given clients and returns the number closed. If the calling session s is among them, it receives its
// reply before it is closed.
func kill(s *engine.Session, clients []*engine.Session) (killed int64) {
	for _, client := range clients {
		if client.IsClosed() || (client == s && s.Closing) { // already killed, as happens if the same ID is given twice
			continue
		}
		killed++
		client.KillOnBehalfOf(s, engine.ErrKilled)
	}
	return killed
}
