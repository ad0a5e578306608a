package tracking

import (
	"vermilion/internal/acl"
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

// refusesPrefixes replies with an error, and reports that, if the user would never hear of a key with one of the
// mode's prefixes. Its cache would otherwise stay stale unnoticed.
func (m *trackingMode) refusesPrefixes(s *engine.Session, c *command.Ctx) bool {
	prefixes := m.prefixes
	if m.bcast && len(prefixes) == 0 {
		prefixes = []string{""}
	}
	for _, prefix := range prefixes {
		if !s.User.MaySeePrefix(acl.AnyDatabase, prefix) {
			s.LogDenial(c, acl.DeniedKey, prefix+"*", s.User.Name)
			c.Error("NOPERM No permissions to access any key with this prefix")
			return true
		}
	}
	return false
}
