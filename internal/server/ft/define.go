package ft

import (
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/ft/registry"
)

// definitionHandlers returns the handlers of the commands that change indexes, aliases, dictionaries or documents. The
// handlers take no client session, because these commands also come from the AOF and from a master. Commands that
// change indexes, aliases or dictionaries run with the gate held exclusively. The names that start with "ft._" are the
// variants that Redis sends to its replicas.
func (s *Search) definitionHandlers() command.Handlers {
	return command.Handlers{
		"ft.create":        s.create,
		"ft._createifnx":   s.createIfMissing,
		"ft.alter":         s.alter,
		"ft._alterifnx":    s.alterIfMissing,
		"ft.dropindex":     func(c *command.Ctx) { s.dropIndex(c, false) },
		"ft._dropindexifx": func(c *command.Ctx) { s.dropIfExists(c, false) },
		"ft.drop":          func(c *command.Ctx) { s.dropIndex(c, true) },
		"ft._dropifx":      func(c *command.Ctx) { s.dropIfExists(c, true) },
		"ft.aliasadd":      s.aliasAdd,
		"ft._aliasaddifnx": s.aliasAddIfMissing,
		"ft.aliasupdate":   s.aliasUpdate,
		"ft.aliasdel":      s.aliasDelete,
		"ft._aliasdelifx":  s.aliasDeleteIfExists,
		"ft.add":           s.add,
		"ft.safeadd":       s.add,
		"ft.del":           s.deleteDocument,
		"ft.dictadd":       s.dictAdd,
		"ft.dictdel":       s.dictDel,
		"ft.synadd":        synAdd,
		"ft.synupdate":     s.synUpdate,
	}
}

// bindDefinitions binds the definitionHandlers and the handler of _FT.APPLY.
func (s *Search) bindDefinitions() {
	handlers := command.Handlers{"_ft.apply": s.coordinator.Apply}
	for name, h := range s.definitionHandlers() {
		if cmdtable.Lookup([]byte(name)).DefinesIndexes() {
			h = s.Indexes.Versioned(h)
		}
		handlers[name] = h
	}
	s.engine.BindSessionless(handlers)
}

const (
	errAliasExists    = "SEARCH_INDEX_EXISTS Alias already exists"
	errAliasIsIndex   = "SEARCH_ALIAS_CONFLICT Alias conflicts with an existing index name"
	errNoAlias        = "Alias does not exist"
	errAliasElsewhere = "SEARCH_INDEX_NOT_FOUND Alias does not belong to provided spec"
)

// create handles FT.CREATE index [REPLACE] [options] SCHEMA field ...
func (s *Search) create(c *command.Ctx) {
	switch {
	case len(c.Args) < 2:
		wrongArity(c)
		return
	case len(c.Args) < 5:
		wrongInnerArity(c)
		return
	case c.DB.Index != 0:
		c.Error(registry.ErrOtherDatabase)
		return
	case !s.Indexes.MayCreate(c):
		c.Error(registry.ErrNoPermission)
		return
	}
	argv := s.canonicalCreate(c)
	if err := s.Indexes.Create(argv); err != nil {
		c.Error(err.Error())
		return
	}
	c.Rewrite(argv...)
	c.W.Dirty++
	c.OK()
}

// createIfMissing handles FT._CREATEIFNX, which does nothing if the index exists.
func (s *Search) createIfMissing(c *command.Ctx) {
	if len(c.Args) > 1 && s.Indexes.Lookup(c.Args[1]) != nil {
		c.OK()
		return
	}
	s.create(c)
}

// alter handles FT.ALTER index [SKIPINITIALSCAN] SCHEMA ADD field ...
func (s *Search) alter(c *command.Ctx) {
	if len(c.Args) < 2 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	if len(c.Args) < 5 {
		wrongInnerArity(c)
		return
	}
	if err := s.Indexes.Alter(ix, c.Args, c.MustObey); err != nil {
		c.Error(err.Error())
		return
	}
	propagateByName(c, ix)
	c.W.Dirty++
	c.OK()
}

// alterIfMissing handles FT._ALTERIFNX, which does nothing if the first of the new fields exists.
func (s *Search) alterIfMissing(c *command.Ctx) {
	if len(c.Args) < 5 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	first := 4 // position of the first field
	if c.Is(2, "skipinitialscan") {
		first++
	}
	if first < len(c.Args) && ix.Newest().Schema.Lookup(string(c.Args[first])) >= 0 {
		c.OK()
		return
	}
	s.alter(c)
}

// dropIndex handles FT.DROPINDEX index [DD]. If isLegacyDrop is set, it handles FT.DROP index [KEEPDOCS] instead, which
// deletes the documents by default.
func (s *Search) dropIndex(c *command.Ctx, isLegacyDrop bool) {
	if len(c.Args) < 2 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	// If the command comes from a master or the AOF, the deletions arrive as separate commands.
	deleteDocs := isLegacyDrop || (ix.OwnsDocuments() && !c.MustObey)
	switch {
	case len(c.Args) > 3:
		wrongInnerArity(c)
		return
	case len(c.Args) == 3 && !isLegacyDrop && c.Is(2, "dd"):
		deleteDocs = true
	case len(c.Args) == 3 && (c.Is(2, "keepdocs") || c.Is(2, "_forcekeepdocs")):
		deleteDocs = false
	case len(c.Args) == 3:
		c.Error("SEARCH_ARG_UNRECOGNIZED Unknown argument")
		return
	}
	if deleteDocs && !registry.MayDelete(c, ix) {
		c.Error(registry.ErrNoPermission)
		return
	}
	if err := ix.CheckDeletable(); deleteDocs && err != nil {
		c.Error(err.Error())
		return
	}
	if deleteDocs {
		c.Rewrite([]byte("FT.DROPINDEX"), []byte(ix.Name))
		s.Indexes.DeleteDocuments(c.W, ix)
	} else {
		propagateByName(c, ix)
	}
	s.Indexes.Drop(ix)
	c.W.Dirty++
	c.OK()
}

// dropIfExists is like dropIndex, but does nothing if the index does not exist.
func (s *Search) dropIfExists(c *command.Ctx, isLegacyDrop bool) {
	if len(c.Args) > 1 && s.Indexes.Lookup(c.Args[1]) == nil {
		c.OK()
		return
	}
	s.dropIndex(c, isLegacyDrop)
}

// canonicalCreate returns the FT.CREATE in c in the form that is stored and propagated. That form spells out the
// non-default settings as options, so it creates the same index whatever the configuration of the server that runs it.
func (s *Search) canonicalCreate(c *command.Ctx) [][]byte {
	if c.MustObey {
		return s.Indexes.ClampCreate(c.Args)
	}
	if s.peers.IsPeerCommand(c) {
		return c.Args // the node that forwarded the command has already added its settings
	}
	return s.Indexes.WithSettings(c.Args)
}

// propagateByName ensures that the command is propagated with the name of the index. If the first argument is an alias,
// it is replaced with that name.
func propagateByName(c *command.Ctx, ix *registry.Index) {
	if string(c.Args[1]) != ix.Name {
		c.Rewrite(slices.Concat(c.Args[:1], resp.Args(ix.Name), c.Args[2:])...)
	}
}
