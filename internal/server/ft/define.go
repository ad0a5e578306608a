package ft

import (
	"cmp"
	"errors"
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
)

// definitionHandlers are those of the commands that make, change and remove indexes and dictionaries. They run with the
// gate closed, and need no client: they also come from files and from a master. Redis sends its replicas those whose
// names begin with _.
func (s *Search) definitionHandlers() command.Handlers {
	return command.Handlers{
		"ft.create":        s.create,
		"ft._createifnx":   s.createIfMissing,
		"ft.alter":         s.alter,
		"ft._alterifnx":    s.alterIfMissing,
		"ft.dropindex":     func(c *command.Ctx) { s.dropIndex(c, false) },
		"ft._dropindexifx": func(c *command.Ctx) { s.dropIfThere(c, false) },
		"ft.drop":          func(c *command.Ctx) { s.dropIndex(c, true) },
		"ft._dropifx":      func(c *command.Ctx) { s.dropIfThere(c, true) },
		"ft.aliasadd":      s.aliasAdd,
		"ft._aliasaddifnx": s.aliasAddIfMissing,
		"ft.aliasupdate":   s.aliasUpdate,
		"ft.aliasdel":      s.aliasDelete,
		"ft._aliasdelifx":  s.aliasDeleteIfThere,
		"ft.add":           s.add,
		"ft.safeadd":       s.add,
		"ft.del":           s.deleteDocument,
		"ft.dictadd":       s.dictAdd,
		"ft.dictdel":       s.dictDel,
		"ft.synadd":        addOldSynonyms,
		"ft.synupdate":     s.updateSynonyms,
	}
}

// bindDefinitions binds these handlers, and that of _FT.APPLY.
func (s *Search) bindDefinitions() {
	s.definers = s.definitionHandlers()
	handlers := command.Handlers{"_ft.apply": s.apply}
	for name, h := range s.definers {
		if cmdtable.Lookup([]byte(name)).DefinesIndexes() {
			h = s.versioned(h)
		}
		handlers[name] = h
	}
	s.BindPlain(handlers)
}

const (
	errIndexExists    = "SEARCH_INDEX_EXISTS Index already exists"
	errOtherDatabase  = "Cannot create index on db != 0"
	errAliasOfAlias   = "SEARCH_INDEX_NOT_FOUND Unknown index name (or name is an alias itself)"
	errAliasExists    = "SEARCH_INDEX_EXISTS Alias already exists"
	errAliasIsIndex   = "SEARCH_ALIAS_CONFLICT Alias conflicts with an existing index name"
	errNoAlias        = "Alias does not exist"
	errAliasElsewhere = "SEARCH_INDEX_NOT_FOUND Alias does not belong to provided spec"
)

// create is FT.CREATE index [REPLACE] [options] SCHEMA field ...
func (s *Search) create(c *command.Ctx) {
	switch {
	case len(c.Args) < 2:
		wrongArity(c)
		return
	case len(c.Args) < 5:
		wrongInnerArity(c)
		return
	case c.DB.Index != 0:
		c.Error(errOtherDatabase)
		return
	case !s.mayCreate(c):
		c.Error(errNoPermission)
		return
	}
	argv := s.canonicalCreate(c)
	if err := s.define(argv); err != nil {
		c.Error(err.Error())
		return
	}
	c.Rewrite(argv...)
	c.W.Dirty++
	c.OK()
}

func (s *Search) createIfMissing(c *command.Ctx) {
	if len(c.Args) > 1 && s.lookup(c.Args[1]) != nil {
		c.OK()
		return
	}
	s.create(c)
}

// define makes the index of a canonical FT.CREATE with three arguments or more. Errors are texts for clients.
func (s *Search) define(argv [][]byte) error {
	argv, replace := cutReplace(argv)
	name := string(argv[1])
	old := s.byName[name]
	if old != nil && (!replace || old.name != name) {
		return errors.New(errIndexExists)
	}
	sch, err := parseSchema(argv[2:])
	switch {
	case err != nil:
		return cmp.Or(checkFilter(name, argv[2:]), err)
	case replace && sch.SkipInitialScan:
		return errors.New(errReplaceEmpty)
	case old != nil:
		return s.replace(old, keep("FT.CREATE", argv), sch)
	}
	ix := &index{
		name: name, account: &s.account, vectors: s.Vectors, operations: &s.counters.indexing,
		panics: panicLog{engine: s.Engine, index: name},
	}
	e, err := ix.newEdition(sch)
	if err != nil {
		return err
	}
	ix.definition, ix.editions = [][][]byte{keep("FT.CREATE", argv)}, []*edition{e}
	ix.measureCommands()
	ix.skipsKeys = sch.SkipInitialScan
	s.indexes = append(s.indexes, ix)
	s.byName[name] = ix
	s.prefixes.route(ix)
	s.touchName(name)
	s.listen()
	if !sch.SkipInitialScan && !s.isEmpty() {
		s.fill(map[*edition]*index{e: ix})
	}
	ix.used(s.Space.Now())
	s.expiry.schedule(sch)
	return nil
}

// checkFilter returns the error in the FILTER of a definition, if any. Redis reports it before errors that follow it.
func checkFilter(name string, args [][]byte) error {
	filter := schema.ParseFilter(args)
	if filter == "" {
		return nil
	}
	if _, err := expression.Parse(filter); err != nil {
		return errors.New(withIndex(err, name))
	}
	return nil
}

// keep copies a command line, under its usual name.
func keep(name string, argv [][]byte) [][]byte {
	kept := [][]byte{[]byte(name)}
	for _, a := range argv[1:] {
		kept = append(kept, slices.Clone(a))
	}
	return kept
}

// alter is FT.ALTER index [SKIPINITIALSCAN] SCHEMA ADD field ...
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
	if err := s.extend(ix, c.Args, c.MustObey); err != nil {
		c.Error(err.Error())
		return
	}
	propagateByName(c, ix)
	c.W.Dirty++
	c.OK()
}

func (s *Search) alterIfMissing(c *command.Ctx) {
	if len(c.Args) < 5 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	first := 4 // the position of the first field, which decides
	if c.Is(2, "skipinitialscan") {
		first++
	}
	if first < len(c.Args) && ix.newest().schema.Lookup(string(c.Args[first])) >= 0 {
		c.OK()
		return
	}
	s.alter(c)
}

// extend gives an index the further fields of a command FT.ALTER. With clamp, for a file or a master, options that
// are out of range are lowered instead of refused. Errors are texts for clients.
func (s *Search) extend(ix *index, argv [][]byte, clamp bool) error {
	argv = keep("FT.ALTER", argv)
	argv[1] = []byte(ix.name)
	args, skip := argv[2:], false
	if command.Fold(args[0], "skipinitialscan") {
		args, skip = args[1:], true
	}
	if len(args) < 2 || !command.Fold(args[0], "schema") {
		return errors.New("ALTER must be followed by SCHEMA")
	}
	if !command.Fold(args[1], "add") {
		return errors.New("Unknown action passed to ALTER SCHEMA")
	}
	if len(args) < 4 {
		return errors.New("No fields provided")
	}
	if clamp {
		s.logClamped(ix.name, ix.newest().schema.ClampExtension(args[2:]))
	}
	sch, err := ix.newest().schema.Extend(args[2:])
	if err != nil {
		return err
	}
	e, err := ix.newEdition(sch)
	if err != nil {
		return err
	}
	e.replaces, e.failures = ix.newest().replaces, ix.newest().failures
	ix.definition = append(ix.definition, argv)
	ix.measureCommands()
	if skip { // what is known of the new fields comes with changes, and the rest must remain known
		e.schema.SkipInitialScan = true
	}
	s.touchName(ix.name)
	s.follow(ix, e)
	return nil
}

// dropIndex is FT.DROPINDEX index [DD], or the old FT.DROP index [KEEPDOCS], which deletes documents by default.
func (s *Search) dropIndex(c *command.Ctx, old bool) {
	if len(c.Args) < 2 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	documents := old || ix.takesDocuments() && !c.MustObey // a master sends the deletions
	switch {
	case len(c.Args) > 3:
		wrongInnerArity(c)
		return
	case len(c.Args) == 3 && !old && c.Is(2, "dd"):
		documents = true
	case len(c.Args) == 3 && (c.Is(2, "keepdocs") || c.Is(2, "_forcekeepdocs")):
		documents = false
	case len(c.Args) == 3:
		c.Error("SEARCH_ARG_UNRECOGNIZED Unknown argument")
		return
	}
	if documents && !mayDelete(c, ix) {
		c.Error(errNoPermission)
		return
	}
	if err := ix.checkDeletable(); documents && err != nil {
		c.Error(err.Error())
		return
	}
	if documents {
		c.Rewrite([]byte("FT.DROPINDEX"), []byte(ix.name))
		s.deleteDocuments(c.W, ix)
	} else {
		propagateByName(c, ix)
	}
	s.remove(ix)
	c.W.Dirty++
	c.OK()
}

func (s *Search) dropIfThere(c *command.Ctx, old bool) {
	if len(c.Args) > 1 && s.lookup(c.Args[1]) == nil {
		c.OK()
		return
	}
	s.dropIndex(c, old)
}

// remove removes an index with its aliases; the gate must be closed.
func (s *Search) remove(ix *index) {
	delete(s.byName, ix.name)
	s.touchName(ix.name)
	for _, alias := range ix.aliases {
		delete(s.byName, alias)
		s.touchName(alias)
	}
	s.indexes = slices.DeleteFunc(s.indexes, func(other *index) bool { return other == ix })
	s.cursors.endAll(func(c *cursor) bool { return c.index == ix })
	s.endWatches(ix, "The index was dropped")
	s.memory.Add(-ix.measured.Swap(0)) // the next write may need it, before the cron has looked
	ix.drop()
	s.prefixes.route(ix)
	s.listen()
}

// aliasAdd is FT.ALIASADD alias index.
func (s *Search) aliasAdd(c *command.Ctx) {
	switch {
	case len(c.Args) != 3:
		wrongArity(c)
	case s.open(c, 2) != nil:
		s.addAlias(c)
	}
}

func (s *Search) aliasAddIfMissing(c *command.Ctx) {
	switch {
	case len(c.Args) != 3:
		wrongArity(c)
	case s.isAlias(c.Args[1]) && s.lookup(c.Args[1]).name == string(c.Args[2]):
		c.OK()
	default:
		s.addAlias(c)
	}
}

// isAlias says whether a name is an alias.
func (s *Search) isAlias(name []byte) bool {
	ix := s.lookup(name)
	return ix != nil && ix.name != string(name)
}

func (s *Search) addAlias(c *command.Ctx) {
	ix, alias := s.lookup(c.Args[2]), string(c.Args[1])
	switch {
	case ix == nil, s.isAlias(c.Args[2]):
		c.Error(errAliasOfAlias)
		return
	case !mayRead(c, ix):
		c.Error(errNoPermission)
		return
	case s.isAlias(c.Args[1]):
		c.Error(errAliasExists)
		return
	case s.byName[alias] != nil:
		c.Error(errAliasIsIndex)
		return
	}
	s.addAliasTo(ix, alias)
	c.W.Dirty++
	c.OK()
}

func (s *Search) addAliasTo(ix *index, alias string) {
	s.byName[alias], ix.aliases = ix, append(ix.aliases, alias)
	ix.aliasBytes += sizeOfAlias(alias)
	s.touchName(alias)
}

// aliasUpdate is FT.ALIASUPDATE alias index: the alias may have been that of another index.
func (s *Search) aliasUpdate(c *command.Ctx) {
	if len(c.Args) != 3 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 2)
	if ix == nil {
		return
	}
	switch of := s.lookup(c.Args[1]); {
	case of != nil && !mayRead(c, of):
		c.Error(errNoPermission)
		return
	case of != nil && !s.isAlias(c.Args[1]):
		c.Error(errAliasElsewhere)
		return
	case s.isAlias(c.Args[2]):
		c.Error(errAliasOfAlias)
		return
	}
	if s.isAlias(c.Args[1]) {
		s.removeAlias(c.Args[1])
	}
	s.addAlias(c)
}

// removeAlias removes an alias, which must be one.
func (s *Search) removeAlias(alias []byte) {
	ix := s.lookup(alias)
	ix.aliases = slices.DeleteFunc(ix.aliases, func(other string) bool { return other == string(alias) })
	ix.aliasBytes -= sizeOfAlias(string(alias))
	delete(s.byName, string(alias))
	s.touchName(string(alias))
}

// aliasList is FT.ALIASLIST index.
func (s *Search) aliasList(_ *engine.Session, c *command.Ctx) {
	switch {
	case len(c.Args) != 2:
		wrongArity(c)
	case s.isAlias(c.Args[1]):
		c.Error(noIndex(string(c.Args[1])))
	case s.open(c, 1) != nil:
		b := s.Cfg.NewBudget()
		replySet(&b, &c.Writer, s.lookup(c.Args[1]).aliases)
	}
}

// aliasDelete is FT.ALIASDEL alias.
func (s *Search) aliasDelete(c *command.Ctx) {
	switch {
	case len(c.Args) != 2:
		wrongArity(c)
	case s.lookup(c.Args[1]) == nil:
		c.Error(errNoAlias)
	case !s.isAlias(c.Args[1]):
		c.Error(errAliasElsewhere)
	case !mayRead(c, s.lookup(c.Args[1])):
		c.Error(errNoPermission)
	default:
		s.removeAlias(c.Args[1])
		c.W.Dirty++
		c.OK()
	}
}

func (s *Search) aliasDeleteIfThere(c *command.Ctx) {
	if len(c.Args) == 2 && s.lookup(c.Args[1]) == nil {
		c.OK()
		return
	}
	s.aliasDelete(c)
}
