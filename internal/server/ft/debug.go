package ft

import (
	"maps"
	"slices"
	"strings"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// A debugDump is a subcommand of _FT.DEBUG that dumps part of an index. It may run in the background. arg is the
// argument after the index name. The text of a returned error is sent to the client unchanged.
type debugDump func(g *registry.Generation, arg []byte, out *resp.Writer) error

// debugDumps are the dump subcommands of RediSearch that have an equivalent in this implementation.
var debugDumps = map[string]debugDump{
	"DOCIDTOID": func(g *registry.Generation, key []byte, out *resp.Writer) error {
		out.Int(int64(g.Core.ID(key)))
		return nil
	},
	"IDTODOCID":      dumpKey,
	"DUMP_GEOMIDX":   dumpGeoShapes,
	"DUMP_INVIDX":    dumpPostings,
	"DUMP_NUMIDX":    dumpNumeric,
	"DUMP_TAGIDX":    dumpTags,
	"NUMIDX_SUMMARY": dumpNumericSummary,
}

// debug handles _FT.DEBUG subcommand index ..., which inspects an index on this node. The dumped posting lists include
// deleted documents until a segment merge removes them.
func (s *Search) debug(session *engine.Session, c *command.Ctx) {
	if len(c.Args) < 2 {
		wrongArity(c)
		return
	}
	name := strings.ToUpper(string(c.Args[1]))
	onIndex := map[string]func(*engine.Session, *command.Ctx, *registry.Index){
		"DUMP_TERMS": s.dumpTerms, "TTL": s.debugTTL,
		"GC_FORCEINVOKE": s.forceGC, "GC_FORCEBGINVOKE": forceBackgroundGC,
	}
	arity := 3
	if debugDumps[name] != nil {
		arity = 4
	}
	switch {
	case name == "HELP":
		names := slices.AppendSeq(slices.Collect(maps.Keys(debugDumps)), maps.Keys(onIndex))
		slices.Sort(names)
		c.Array(len(names))
		for _, name := range names {
			c.BulkString(name)
		}
		return
	case debugDumps[name] == nil && onIndex[name] == nil:
		c.Error("ERR unknown subcommand '" + string(c.Args[1]) + "'. Try _FT.DEBUG HELP.")
		return
	case len(c.Args) != arity:
		c.Error("ERR wrong number of arguments for '_FT.DEBUG|" + name + "' command")
		return
	}
	ix := s.openWithoutKeepAlive(c, 2)
	if ix == nil {
		return
	}
	if f := onIndex[name]; f != nil {
		f(session, c, ix)
		return
	}
	g, arg := ix.Current(), slices.Clone(c.Args[3])
	s.runQuery(session, c, g, func(_ *document.Viewer, out *resp.Writer) {
		if err := debugDumps[name](g, arg, out); err != nil {
			out.Error(err.Error())
		}
	})
}

// debugTTL replies with the seconds until a temporary index expires if it stays idle.
func (s *Search) debugTTL(_ *engine.Session, c *command.Ctx, ix *registry.Index) {
	if !ix.IsTemporary() {
		c.Error("Index is not temporary")
		return
	}
	c.Int(int64(s.Indexes.TimeLeft(ix).Seconds()))
}

// forceGC expunges the deleted documents of an index to free their memory.
func (s *Search) forceGC(session *engine.Session, c *command.Ctx, ix *registry.Index) {
	g := ix.Current()
	s.runQuery(session, c, g, func(_ *document.Viewer, out *resp.Writer) {
		g.Core.ExpungeDeletes()
		out.Status("DONE")
	})
}

// forceBackgroundGC is like forceGC, but replies without waiting.
func forceBackgroundGC(_ *engine.Session, c *command.Ctx, ix *registry.Index) {
	g := ix.Current()
	g.Retain()
	go func() {
		defer crash.GuardIndex(ix.Name)
		defer g.Release()
		g.Core.ExpungeDeletes()
	}()
	c.OK()
}

// dumpTerms replies with all terms of the TEXT fields, including stems, synonym groups and phonetic codes.
func (s *Search) dumpTerms(session *engine.Session, c *command.Ctx, ix *registry.Index) {
	g := ix.Current()
	s.runQuery(session, c, g, func(_ *document.Viewer, out *resp.Writer) {
		terms := exec.DumpPostings(g.Core, -1, nil)
		terms = slices.DeleteFunc(terms, func(w exec.TermPostings) bool { return w.Text == "" })
		out.Array(len(terms))
		for _, w := range terms {
			out.BulkString(w.Text)
		}
	})
}

// dumpKey replies with the key of a document ID.
func dumpKey(g *registry.Generation, id []byte, out *resp.Writer) error {
	n, ok := num.ParseInt(id)
	if !ok {
		return query.Error("bad id given")
	}
	key := g.Core.Key(uint64(n))
	if key == nil {
		return query.Error("document was removed")
	}
	out.Bulk(key)
	return nil
}

// dumpPostings replies with the IDs of the documents that contain a term.
func dumpPostings(g *registry.Generation, word []byte, out *resp.Writer) error {
	found := exec.DumpPostings(g.Core, -1, word)
	if len(found) == 0 {
		return query.Error("Can not find the inverted index")
	}
	writeIDs(out, found[0].IDs)
	return nil
}

// dumpTags replies with each tag of a field and the IDs of its documents.
func dumpTags(g *registry.Generation, name []byte, out *resp.Writer) error {
	field, err := lookupField(g, name, schema.Tag)
	if err != nil {
		return err
	}
	tags := exec.DumpPostings(g.Core, field, nil)
	out.Array(len(tags))
	for _, tag := range tags {
		out.Array(2)
		out.BulkString(tag.Text)
		writeIDs(out, tag.IDs)
	}
	return nil
}

// dumpNumeric replies with the IDs of the documents that have a value in a NUMERIC or GEO field. The reply has one
// array per segment, and at least one array.
func dumpNumeric(g *registry.Generation, name []byte, out *resp.Writer) error {
	field, err := lookupField(g, name, schema.Numeric, schema.Geo)
	if err != nil {
		return err
	}
	segments := exec.DumpColumn(g.Core, field)
	if len(segments) == 0 {
		segments = [][]uint64{nil}
	}
	out.Array(len(segments))
	for _, ids := range segments {
		writeIDs(out, slices.Compact(ids))
	}
	return nil
}

// dumpNumericSummary replies with the number of values in a field, and the highest ID of a document that has a value.
func dumpNumericSummary(g *registry.Generation, name []byte, out *resp.Writer) error {
	field, err := lookupField(g, name, schema.Numeric, schema.Geo)
	if err != nil {
		return err
	}
	ids := slices.Concat(exec.DumpColumn(g.Core, field)...)
	lastID := uint64(0)
	if len(ids) > 0 {
		lastID = ids[len(ids)-1]
	}
	out.Array(4)
	out.BulkString("numEntries")
	out.Int(int64(len(ids)))
	out.BulkString("lastDocId")
	out.Int(int64(lastID))
	return nil
}

// dumpGeoShapes replies with the number of live documents that have a value in a GEOSHAPE field.
func dumpGeoShapes(g *registry.Generation, name []byte, out *resp.Writer) error {
	field, err := lookupField(g, name, schema.GeoShape)
	if err != nil {
		return err
	}
	ids := slices.Compact(slices.Concat(exec.DumpColumn(g.Core, field)...))
	ids = slices.DeleteFunc(ids, func(id uint64) bool { return !g.Core.IsLive(id) })
	out.Array(2)
	out.BulkString("num_docs")
	out.Int(int64(len(ids)))
	return nil
}

func writeIDs(out *resp.Writer, ids []uint64) {
	out.Array(len(ids))
	for _, id := range ids {
		out.Int(int64(id))
	}
}

// lookupField returns the schema position of the named field, which must be of one of the given kinds.
func lookupField(g *registry.Generation, name []byte, kinds ...schema.Kind) (int, error) {
	if i := g.Schema.Lookup(string(name)); i >= 0 && slices.Contains(kinds, g.Schema.Fields[i].Kind) {
		return i, nil
	}
	return 0, query.Error("Could not find given field in index spec")
}
