package ft

import (
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
)

// aliasAdd handles FT.ALIASADD alias index.
func (s *Search) aliasAdd(c *command.Ctx) {
	switch {
	case len(c.Args) != 3:
		wrongArity(c)
	case s.open(c, 2) != nil:
		s.addAlias(c)
	}
}

// aliasAddIfMissing handles FT._ALIASADDIFNX alias index.
func (s *Search) aliasAddIfMissing(c *command.Ctx) {
	switch {
	case len(c.Args) != 3:
		wrongArity(c)
	case s.Indexes.IsAlias(c.Args[1]) && s.Indexes.Lookup(c.Args[1]).Name == string(c.Args[2]):
		c.OK()
	default:
		s.addAlias(c)
	}
}

// addAlias checks and adds the alias in c.Args[1] to the index in c.Args[2], and replies.
func (s *Search) addAlias(c *command.Ctx) {
	ix, alias := s.Indexes.Lookup(c.Args[2]), string(c.Args[1])
	switch {
	case ix == nil, s.Indexes.IsAlias(c.Args[2]):
		c.Error(registry.ErrAliasOfAlias)
		return
	case !registry.MayRead(c, ix):
		c.Error(registry.ErrNoPermission)
		return
	case s.Indexes.IsAlias(c.Args[1]):
		c.Error(errAliasExists)
		return
	case s.Indexes.Lookup(c.Args[1]) != nil:
		c.Error(errAliasIsIndex)
		return
	}
	s.Indexes.AddAlias(ix, alias)
	c.W.Dirty++
	c.OK()
}

// aliasUpdate handles FT.ALIASUPDATE alias index. The alias may currently belong to another index.
func (s *Search) aliasUpdate(c *command.Ctx) {
	if len(c.Args) != 3 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 2)
	if ix == nil {
		return
	}
	switch previous := s.Indexes.Lookup(c.Args[1]); {
	case previous != nil && !registry.MayRead(c, previous):
		c.Error(registry.ErrNoPermission)
		return
	case previous != nil && !s.Indexes.IsAlias(c.Args[1]):
		c.Error(errAliasElsewhere)
		return
	case s.Indexes.IsAlias(c.Args[2]):
		c.Error(registry.ErrAliasOfAlias)
		return
	}
	if s.Indexes.IsAlias(c.Args[1]) {
		s.Indexes.RemoveAlias(c.Args[1])
	}
	s.addAlias(c)
}

// aliasList handles FT.ALIASLIST index.
func (s *Search) aliasList(_ *engine.Session, c *command.Ctx) {
	switch {
	case len(c.Args) != 2:
		wrongArity(c)
	case s.Indexes.IsAlias(c.Args[1]):
		c.Error(registry.ErrNoIndex(string(c.Args[1])))
	case s.open(c, 1) != nil:
		b := s.cfg.NewBudget()
		replySet(&b, &c.Writer, s.Indexes.Lookup(c.Args[1]).Aliases)
	}
}

// aliasDelete handles FT.ALIASDEL alias.
func (s *Search) aliasDelete(c *command.Ctx) {
	switch {
	case len(c.Args) != 2:
		wrongArity(c)
	case s.Indexes.Lookup(c.Args[1]) == nil:
		c.Error(errNoAlias)
	case !s.Indexes.IsAlias(c.Args[1]):
		c.Error(errAliasElsewhere)
	case !registry.MayRead(c, s.Indexes.Lookup(c.Args[1])):
		c.Error(registry.ErrNoPermission)
	default:
		s.Indexes.RemoveAlias(c.Args[1])
		c.W.Dirty++
		c.OK()
	}
}

// aliasDeleteIfExists handles FT._ALIASDELIFX alias.
func (s *Search) aliasDeleteIfExists(c *command.Ctx) {
	if len(c.Args) == 2 && s.Indexes.Lookup(c.Args[1]) == nil {
		c.OK()
		return
	}
	s.aliasDelete(c)
}
