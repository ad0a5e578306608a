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

// debugDump is a subcommand of _FT.DEBUG that shows what an index has in memory. The argument behind the name of the
// index is what it shall show. It may run outside the gate. Errors are texts for clients.
type debugDump func(g *registry.Generation, arg []byte, to *resp.Writer) error

// debugDumps are those subcommands of Redis that have something to show here.
var debugDumps = map[string]debugDump{
	"DOCIDTOID": func(g *registry.Generation, key []byte, to *resp.Writer) error {
		to.Int(int64(g.Core.ID(key)))
		return nil
	},
	"IDTODOCID":      dumpKey,
	"DUMP_GEOMIDX":   dumpGeoShapes,
	"DUMP_INVIDX":    dumpPostings,
	"DUMP_NUMIDX":    dumpNumeric,
	"DUMP_TAGIDX":    dumpTags,
	"NUMIDX_SUMMARY": dumpNumericSummary,
}

// debug is _FT.DEBUG subcommand index ...: what an index of this node has in memory. Lists have dead documents, too,
// until somebody collects them.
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
	s.runQuery(session, c, g, func(_ *document.Viewer, to *resp.Writer) {
		if err := debugDumps[name](g, arg, to); err != nil {
			to.Error(err.Error())
		}
	})
}

// debugTTL replies after how many seconds a temporary index goes if nobody uses it.
func (s *Search) debugTTL(_ *engine.Session, c *command.Ctx, ix *registry.Index) {
	if !ix.IsTemporary() {
		c.Error("Index is not temporary")
		return
	}
	c.Int(int64(s.Indexes.TimeLeft(ix).Seconds()))
}

// forceGC has the index give back the memory of documents that are dead.
func (s *Search) forceGC(session *engine.Session, c *command.Ctx, ix *registry.Index) {
	g := ix.Current()
	s.runQuery(session, c, g, func(_ *document.Viewer, to *resp.Writer) {
		g.Core.ExpungeDeletes()
		to.Status("DONE")
	})
}

// forceBackgroundGC is collect whose client does not wait.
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

// dumpTerms replies all words of texts, and what else they are found by.
func (s *Search) dumpTerms(session *engine.Session, c *command.Ctx, ix *registry.Index) {
	g := ix.Current()
	s.runQuery(session, c, g, func(_ *document.Viewer, to *resp.Writer) {
		terms := exec.DumpPostings(g.Core, -1, nil)
		terms = slices.DeleteFunc(terms, func(w exec.TermPostings) bool { return w.Text == "" })
		to.Array(len(terms))
		for _, w := range terms {
			to.BulkString(w.Text)
		}
	})
}

func dumpKey(g *registry.Generation, id []byte, to *resp.Writer) error {
	n, ok := num.ParseInt(id)
	if !ok {
		return query.Error("bad id given")
	}
	key := g.Core.Key(uint64(n))
	if key == nil {
		return query.Error("document was removed")
	}
	to.Bulk(key)
	return nil
}

// dumpPostings replies which documents have a word.
func dumpPostings(g *registry.Generation, word []byte, to *resp.Writer) error {
	found := exec.DumpPostings(g.Core, -1, word)
	if len(found) == 0 {
		return query.Error("Can not find the inverted index")
	}
	writeIDs(to, found[0].IDs)
	return nil
}

// dumpTags replies each tag of a field with the documents that have it.
func dumpTags(g *registry.Generation, name []byte, to *resp.Writer) error {
	field, err := lookupField(g, name, schema.Tag)
	if err != nil {
		return err
	}
	tags := exec.DumpPostings(g.Core, field, nil)
	to.Array(len(tags))
	for _, tag := range tags {
		to.Array(2)
		to.BulkString(tag.Text)
		writeIDs(to, tag.IDs)
	}
	return nil
}

// dumpNumeric replies which documents have a number, or a place: a list for each part of the index, and
// one at least.
func dumpNumeric(g *registry.Generation, name []byte, to *resp.Writer) error {
	field, err := lookupField(g, name, schema.Numeric, schema.Geo)
	if err != nil {
		return err
	}
	segments := exec.DumpColumn(g.Core, field)
	if len(segments) == 0 {
		segments = [][]uint64{nil}
	}
	to.Array(len(segments))
	for _, ids := range segments {
		writeIDs(to, slices.Compact(ids))
	}
	return nil
}

// dumpNumericSummary replies how many numbers a field has, and the last document with one.
func dumpNumericSummary(g *registry.Generation, name []byte, to *resp.Writer) error {
	field, err := lookupField(g, name, schema.Numeric, schema.Geo)
	if err != nil {
		return err
	}
	ids := slices.Concat(exec.DumpColumn(g.Core, field)...)
	last := uint64(0)
	if len(ids) > 0 {
		last = ids[len(ids)-1]
	}
	to.Array(4)
	to.BulkString("numEntries")
	to.Int(int64(len(ids)))
	to.BulkString("lastDocId")
	to.Int(int64(last))
	return nil
}

// dumpGeoShapes replies how many documents have a shape.
func dumpGeoShapes(g *registry.Generation, name []byte, to *resp.Writer) error {
	field, err := lookupField(g, name, schema.GeoShape)
	if err != nil {
		return err
	}
	ids := slices.Compact(slices.Concat(exec.DumpColumn(g.Core, field)...))
	ids = slices.DeleteFunc(ids, func(id uint64) bool { return !g.Core.IsLive(id) })
	to.Array(2)
	to.BulkString("num_docs")
	to.Int(int64(len(ids)))
	return nil
}

func writeIDs(to *resp.Writer, ids []uint64) {
	to.Array(len(ids))
	for _, id := range ids {
		to.Int(int64(id))
	}
}

// lookupField is the number of the field with a name, which must be of one of some kinds.
func lookupField(g *registry.Generation, name []byte, kinds ...schema.Kind) (int, error) {
	if i := g.Schema.Lookup(string(name)); i >= 0 && slices.Contains(kinds, g.Schema.Fields[i].Kind) {
		return i, nil
	}
	return 0, query.Error("Could not find given field in index spec")
}
