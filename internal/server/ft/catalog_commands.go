package ft

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/invariants"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/engine"
)

// The nodes of a cluster read each other's catalogs with _FT.CATALOG and change them with _FT.APPLY. Clients can use
// neither. everywhere.go and reconcile.go have the sending side.
const (
	catalogCommand = "_FT.CATALOG"
	applyCommand   = "_FT.APPLY"

	errInternalCommand = "ERR This command is only for the nodes of a cluster"
	errCatalogChanged  = "TRYAGAIN The definitions of the indexes have changed meanwhile"
)

// readCatalog is _FT.CATALOG:
//
//	SUMMARY            the fields of catalog.Summary
//	LIST [index ...]   those, followed by the entries of all names or of some indexes
//	IDLE index         the milliseconds since a temporary index was used here, and until it expires; or 0 and 0
func (s *Search) readCatalog(session *engine.Session, c *command.Ctx) {
	switch {
	case !session.Colleague:
		c.Error(errInternalCommand)
	case len(c.Args) == 2 && c.Is(1, "summary"):
		s.replyCatalog(c, nil)
	case len(c.Args) >= 2 && c.Is(1, "list"):
		s.replyCatalog(c, s.entryWords(c.Args[2:]))
	case len(c.Args) == 3 && c.Is(1, "idle"):
		var idle, left int64
		if ix := s.lookup(c.Args[2]); ix != nil && ix.isTemporary() {
			left = s.timeLeft(ix).Milliseconds()
			idle = int64(ix.newest().schema.IdleSeconds)*1000 - left
		}
		c.Array(2)
		c.Int(idle)
		c.Int(left)
	default:
		c.Error(command.ErrSyntax)
	}
}

// entryWords encodes the entries of some indexes, or all entries if there are no names.
func (s *Search) entryWords(names [][]byte) (words [][]byte) {
	add := func(k catalog.Key, stamp catalog.Stamp) {
		if _, unversioned := s.touched[k]; stamp.Version != 0 && !unversioned {
			e := s.entry(k, stamp)
			words = e.AppendArgs(words)
		}
	}
	for _, name := range names {
		k := catalog.Key{Name: string(name)}
		add(k, s.catalog.Get(k))
	}
	if len(names) == 0 {
		for k, stamp := range s.catalog.All() {
			add(k, stamp)
		}
	}
	return words
}

// summaryFields is the number of integers with which the replies to SUMMARY and LIST begin.
const summaryFields = 6

func (s *Search) replyCatalog(c *command.Ctx, words [][]byte) {
	sum, justFlushed := s.summary(), uint64(0)
	if sum.JustFlushed {
		justFlushed = 1
	}
	c.Array(summaryFields + len(words))
	for _, n := range [summaryFields]uint64{
		sum.Live, sum.Dropped, uint64(sum.Clock), uint64(sum.Horizon), uint64(sum.Flushed), justFlushed,
	} {
		c.Int(int64(n))
	}
	for _, word := range words {
		c.Writer.Bulk(word)
	}
}

// apply is _FT.APPLY. Files and masters have the subcommands that replay takes. Other nodes send these:
//
//	CHANGE seen command ...             run a command, with a new version that is greater than seen
//	REPEAT version digest command ...   run it with that version, if the catalog has that digest
//	MERGE entry ...                     install the entries that are newer
//	HORIZON version live                raise the horizon, if the live entries have that checksum
//	RESET                               forget all definitions, if this node has no slots
//	PREPARE index                       fail if PURGE would
//	PURGE index                         delete the documents of an index
//	IF index version subcommand ...     do one of these, if the index has that version
//	IFKEYS name checksum subcommand ... do one of these, if the name has that keysChecksum; may be repeated
func (s *Search) apply(c *command.Ctx) {
	if invariants.Enabled { // the coordinator has checked the user's permissions for the documents that are deleted
		defer c.W.SetScope(nil)()
	}
	var err error
	switch {
	case len(c.Args) < 2:
		wrongArity(c)
	case c.MustObey:
		c.W.Dirty++
		err = replyOK(c, s.replay(c.Args[1:]))
	case !s.fromColleague(c):
		c.Error(errInternalCommand)
	default:
		s.stampUnversioned()
		err = s.applyRequest(c, c.Args[1:])
	}
	if err != nil {
		c.Error(err.Error())
	}
}

// replyOK replies OK if err is nil. Otherwise it returns err as an error for clients.
func replyOK(c *command.Ctx, err error) error {
	if err != nil {
		return errors.New("ERR " + err.Error())
	}
	c.OK()
	return nil
}

// fromColleague reports whether another node of the cluster has sent the command.
func (s *Search) fromColleague(c *command.Ctx) bool {
	l := s.LoopOf(c.W)
	return l != nil && l.Running != nil && l.Running.Colleague
}

// applyRequest runs a subcommand of _FT.APPLY from another node. It replies unless it returns an error.
func (s *Search) applyRequest(c *command.Ctx, args [][]byte) error {
	if len(args) > 3 && command.Fold(args[0], "if") {
		if formatVersion(s.catalog.Get(catalog.Key{Name: string(args[1])}).Version) != string(args[2]) {
			return errors.New(errCatalogChanged)
		}
		args = args[3:]
	}
	for ; len(args) > 3 && command.Fold(args[0], "ifkeys"); args = args[3:] {
		if keysChecksum(s.lookup(args[1])) != string(args[2]) {
			return errors.New(errOtherDefinition)
		}
	}
	var version catalog.Version
	hasVersion := false
	if len(args) > 1 {
		v, err := catalog.ParseVersion(args[1])
		version, hasVersion = v, err == nil
	}
	switch name := strings.ToUpper(string(args[0])); {
	case name == "CHANGE" && hasVersion && len(args) > 2:
		return s.runChange(c, s.nextVersion(version), args[2:])
	case name == "REPEAT" && hasVersion && len(args) > 3:
		if formatChecksum(s.summary().Digest()) != string(args[2]) {
			return errors.New(errCatalogChanged)
		}
		return s.runChange(c, version, args[3:])
	case name == "MERGE":
		return replyOK(c, s.merge(c, args[1:]))
	case name == "HORIZON" && hasVersion && len(args) == 3:
		if sum := s.summary(); formatChecksum(sum.Live) == string(args[2]) {
			s.catalog.SetHorizon(max(version, sum.Horizon))
			propagate(c, s.horizonRecord())
		}
	case name == "RESET" && len(args) == 1:
		if !slices.Contains(s.Slots.Owner[:], s.Slots.Self) {
			s.Log.Noticef("Search: the definitions of the cluster replace those of this node")
			s.ForgetDefinitions()
			propagate(c, line(applyCommand, "RESET"))
		}
	case name == "PREPARE" && len(args) == 2:
		if ix := s.lookup(args[1]); ix != nil {
			if err := ix.checkDeletable(); err != nil {
				return err
			}
		}
	case name == "PURGE" && len(args) == 2:
		c.Unlogged = true // the deletions are logged one by one
		if ix := s.lookup(args[1]); ix != nil {
			return s.purge(c, ix)
		}
	default:
		return errors.New(command.ErrSyntax)
	}
	c.OK()
	return nil
}

func formatChecksum(sum uint64) string { return strconv.FormatUint(sum, 16) }

// propagate sends a record to the append-only file and the replicas in place of the command.
func propagate(c *command.Ctx, record [][]byte) {
	c.Rewrite(record...)
	c.W.Dirty++
}

func (s *Search) purge(c *command.Ctx, ix *index) error {
	if err := ix.checkDeletable(); err != nil {
		return err
	}
	s.deleteDocuments(c.W, ix)
	c.OK()
	return nil
}

// The fields of the reply to CHANGE and REPEAT.
const (
	changeVersion = iota
	changeBefore  // the digest of the catalog
	changeAfter
	changeReply // of the command
	changeFields
)

// runChange runs a client's command that changes definitions.
func (s *Search) runChange(c *command.Ctx, version catalog.Version, argv [][]byte) error {
	row := cmdtable.Lookup(argv[0])
	if row == nil || !row.DefinesIndexes() {
		return errors.New(command.ErrSyntax)
	}
	before, dirty := s.summary().Digest(), c.W.Dirty
	inner := command.Ctx{Args: argv, Row: row, DB: c.DB, W: c.W, Cfg: c.Cfg, User: c.User}
	s.definers[row.Name](&inner)
	if c.W.Dirty != dirty && len(inner.Rewritten) == 0 {
		inner.Rewrite(argv...)
	}
	for _, record := range append(inner.Rewritten, s.commit(version)...) {
		c.Rewrite(record...)
	}
	c.Array(changeFields)
	c.Int(int64(version))
	c.Int(int64(before))
	c.Int(int64(s.summary().Digest()))
	c.Buf = append(c.Buf, inner.Buf...)
	return nil
}

// merge installs those of the encoded entries that are newer than this node's. Only these are propagated.
func (s *Search) merge(c *command.Ctx, words [][]byte) error {
	entries, err := catalog.ParseEntries(words)
	record, installed := line(applyCommand, "MERGE"), 0
	for i := range entries {
		e := &entries[i]
		if !s.catalog.Accepts(e.Key, e.Stamp) {
			continue
		}
		if failure := s.install(e); failure != nil {
			err = failure
			continue
		}
		record = e.AppendArgs(record)
		installed++
	}
	if installed != 0 {
		s.Log.Noticef("Search: took over %d newer definitions from other nodes of the cluster", installed)
		propagate(c, record)
	}
	return err
}
