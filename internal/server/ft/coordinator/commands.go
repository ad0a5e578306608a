package coordinator

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/invariants"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
)

// Each node has a catalog, which holds one versioned entry for each index, alias and dictionary. The entry of a dropped
// definition is a tombstone; the other entries are called live. Cluster nodes read each other's catalogs with
// _FT.CATALOG and change them with _FT.APPLY. Clients can use only _FT.CATALOG DEFINITIONS. This file handles the
// commands; broadcast.go and reconcile.go send them.
const (
	catalogCommand = "_FT.CATALOG"

	errInternalCommand = "ERR This command is only for the nodes of a cluster"
	errCatalogChanged  = "TRYAGAIN The index definitions were changed concurrently"
)

// Catalog handles _FT.CATALOG. The subcommands reply with:
//
//	SUMMARY            the fields of catalog.Summary
//	LIST [index ...]   the summary, followed by the entries of the given indexes, or by all entries if none is given
//	IDLE index         a temporary index's idle time and remaining time in milliseconds; 0 and 0 for other names
//	DEFINITIONS        the result of registry.Registry.Definitions, for redis-migrate
func (co *Coordinator) Catalog(session *engine.Session, c *command.Ctx) {
	switch {
	case len(c.Args) == 2 && c.Is(1, "definitions"):
		co.replyDefinitions(c)
	case !session.Auth.Peer:
		c.Error(errInternalCommand)
	case len(c.Args) == 2 && c.Is(1, "summary"):
		co.replyCatalog(c, nil)
	case len(c.Args) >= 2 && c.Is(1, "list"):
		co.replyCatalog(c, co.indexes.EncodeEntries(c.Args[2:]))
	case len(c.Args) == 3 && c.Is(1, "idle"):
		var idle, remaining int64
		if ix := co.indexes.Lookup(c.Args[2]); ix != nil && ix.IsTemporary() {
			remaining = co.indexes.TimeLeft(ix).Milliseconds()
			idle = int64(ix.Newest().Schema.IdleSeconds)*1000 - remaining
		}
		c.Array(2)
		c.Int(idle)
		c.Int(remaining)
	default:
		c.Error(command.ErrSyntax)
	}
}

// replyDefinitions replies with the definitions of all indexes and dictionaries, if the user may read every index.
func (co *Coordinator) replyDefinitions(c *command.Ctx) {
	for _, ix := range co.indexes.All() {
		if !registry.MayRead(c, ix) {
			c.Error(registry.ErrNoPermission)
			return
		}
	}
	texts := co.indexes.Definitions()
	c.Array(len(texts))
	for _, text := range texts {
		c.BulkString(text)
	}
}

// summaryFields is the number of integers at the start of the replies to SUMMARY and LIST.
const summaryFields = 6

// replyCatalog replies with the summary of the local catalog, followed by encoded entries.
func (co *Coordinator) replyCatalog(c *command.Ctx, encoded [][]byte) {
	sum, justFlushed := co.indexes.Summary(), uint64(0)
	if sum.JustFlushed {
		justFlushed = 1
	}
	c.Array(summaryFields + len(encoded))
	for _, n := range [summaryFields]uint64{
		sum.Live, sum.Dropped, uint64(sum.Clock), uint64(sum.Horizon), uint64(sum.Flushed), justFlushed,
	} {
		c.Int(int64(n))
	}
	for _, arg := range encoded {
		c.Writer.Bulk(arg)
	}
}

// Apply handles _FT.APPLY. If the command comes from the AOF or from this node's master, it is passed to
// Registry.Replay. Otherwise it must come from another cluster node, with one of these subcommands:
//
//	CHANGE clock command ...            run a command, and give its changes a new version greater than clock
//	REPEAT version digest command ...   like CHANGE, but use this version; fail unless the catalog has this digest
//	MERGE entry ...                     install the entries that are newer than the local ones
//	HORIZON version checksum            discard tombstones up to version, if the live entries have this checksum
//	RESET                               discard all definitions, if this node has no slots
//	PREPARE index                       fail if PURGE would fail
//	PURGE index                         delete the documents of an index
//	IF index version subcommand ...     run the subcommand if the index has this version
//	IFKEYS name checksum subcommand ... run the subcommand if the named index has this keysChecksum; repeatable
func (co *Coordinator) Apply(c *command.Ctx) {
	// Disable the debug assertion that a command accesses only the keys covered by its ACL check. The sending node has
	// already checked the user's permissions.
	if invariants.Enabled {
		defer c.W.SetScope(nil)()
	}
	var err error
	switch {
	case len(c.Args) < 2:
		c.Error("ERR wrong number of arguments for '" + c.Row.FullName() + "' command")
	case c.MustObey:
		c.W.Dirty++
		err = replyOK(c, co.indexes.Replay(c.Args[1:]))
	case !co.peers.IsPeerCommand(c):
		c.Error(errInternalCommand)
	default:
		co.indexes.StampUnversioned()
		err = co.applyRequest(c, c.Args[1:])
	}
	if err != nil {
		c.Error(err.Error())
	}
}

// replyOK replies OK if err is nil. Otherwise it returns err with the prefix ERR.
func replyOK(c *command.Ctx, err error) error {
	if err != nil {
		return errors.New("ERR " + err.Error())
	}
	c.OK()
	return nil
}

// applyRequest runs a subcommand of _FT.APPLY from another node. It either writes the reply or returns an error.
func (co *Coordinator) applyRequest(c *command.Ctx, args [][]byte) error {
	if len(args) > 3 && command.EqualFold(args[0], "if") {
		if registry.FormatVersion(co.indexes.Stamp(string(args[1])).Version) != string(args[2]) {
			return errors.New(errCatalogChanged)
		}
		args = args[3:]
	}
	for ; len(args) > 3 && command.EqualFold(args[0], "ifkeys"); args = args[3:] {
		if keysChecksum(co.indexes.Lookup(args[1])) != string(args[2]) {
			return errors.New(ErrDefinitionMismatch)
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
		return co.runChange(c, co.indexes.NextVersion(version), args[2:])
	case name == "REPEAT" && hasVersion && len(args) > 3:
		if formatChecksum(co.indexes.Summary().Digest()) != string(args[2]) {
			return errors.New(errCatalogChanged)
		}
		return co.runChange(c, version, args[3:])
	case name == "MERGE":
		record, err := co.indexes.Merge(args[1:])
		if record != nil {
			propagate(c, record)
		}
		return replyOK(c, err)
	case name == "HORIZON" && hasVersion && len(args) == 3:
		if formatChecksum(co.indexes.Summary().Live) == string(args[2]) {
			propagate(c, co.indexes.RaiseHorizon(version))
		}
	case name == "RESET" && len(args) == 1:
		if !slices.Contains(co.engine.Slots.Owner[:], co.engine.Slots.Self) {
			co.log.Noticef("Search: replacing this node's index definitions with those of the cluster")
			co.indexes.ForgetDefinitions()
			propagate(c, resp.Args(registry.ApplyCommand, "RESET"))
		}
	case name == "PREPARE" && len(args) == 2:
		if ix := co.indexes.Lookup(args[1]); ix != nil {
			if err := ix.CheckDeletable(); err != nil {
				return err
			}
		}
	case name == "PURGE" && len(args) == 2:
		c.NoPropagate = true // a deletion is propagated for each document instead
		if ix := co.indexes.Lookup(args[1]); ix != nil {
			return co.purge(c, ix)
		}
	default:
		return errors.New(command.ErrSyntax)
	}
	c.OK()
	return nil
}

func formatChecksum(sum uint64) string { return strconv.FormatUint(sum, 16) }

// propagate sends the command in record to the append-only file and the replicas, in place of the running command.
func propagate(c *command.Ctx, record [][]byte) {
	c.Rewrite(record...)
	c.W.Dirty++
}

// purge deletes the documents of an index and replies OK.
func (co *Coordinator) purge(c *command.Ctx, ix *registry.Index) error {
	if err := ix.CheckDeletable(); err != nil {
		return err
	}
	co.indexes.DeleteDocuments(c.W, ix)
	c.OK()
	return nil
}

// The fields of the reply to CHANGE and REPEAT.
const (
	changeVersion = iota
	changeBefore  // digest of the catalog before the change
	changeAfter
	changeReply // reply of the command itself
	changeFields
)

// runChange runs a client's command that changes definitions. It gives the changed definitions the specified version,
// and replies with the fields listed above.
func (co *Coordinator) runChange(c *command.Ctx, version catalog.Version, argv [][]byte) error {
	row := cmdtable.Lookup(argv[0])
	if row == nil || !row.DefinesIndexes() {
		return errors.New(command.ErrSyntax)
	}
	before, dirty := co.indexes.Summary().Digest(), c.W.Dirty
	inner := command.Ctx{Args: argv, Row: row, DB: c.DB, W: c.W, Cfg: c.Cfg, User: c.User}
	co.handlers[row.Name](&inner)
	if c.W.Dirty != dirty && len(inner.Rewritten) == 0 {
		inner.Rewrite(argv...)
	}
	for _, record := range append(inner.Rewritten, co.indexes.Commit(version)...) {
		c.Rewrite(record...)
	}
	c.Array(changeFields)
	c.Int(int64(version))
	c.Int(int64(before))
	c.Int(int64(co.indexes.Summary().Digest()))
	c.Buf = append(c.Buf, inner.Buf...)
	return nil
}
