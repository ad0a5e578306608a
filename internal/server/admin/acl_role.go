package admin

import (
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

func (a *Admin) aclSetRole(s *engine.Session, c *command.Ctx) {
	if err := a.engine.Users.SetRole(string(c.Args[2]), asStrings(c.Args[3:])); err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	a.DisconnectDeniedSubscribers(s, nil)
	c.OK()
}

func (a *Admin) aclDelRole(_ *engine.Session, c *command.Ctx) {
	deleted, err := a.engine.Users.DeleteRoles(asStrings(c.Args[2:]))
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	c.Int(int64(deleted))
}

func aclGetRole(s *engine.Session, c *command.Ctx) {
	users := s.Loop.Engine.Users
	r := users.GetRole(string(c.Args[2]))
	if r == nil {
		c.Null()
		return
	}
	const fields = 4 // number of fields per selector
	c.Map(2 + fields)
	replySelectors(c, r.Selectors(), fields)
	var names []string
	for _, u := range users.UsersWithRole(r) {
		names = append(names, u.Name)
	}
	replyStrings(c, "users", names)
}

func aclRoles(s *engine.Session, c *command.Ctx) {
	roles := s.Loop.Engine.Users.Roles()
	c.Array(len(roles))
	for _, r := range roles {
		c.BulkString(r.Name)
	}
}
