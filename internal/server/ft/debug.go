package ft

import (
	"maps"
	"slices"
	"strings"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// inspection is a subcommand of _FT.DEBUG that shows what an index has in memory. The argument behind the name of the
// index is what it shall show. It may run outside the gate. Errors are texts for clients.
type inspection func(g *registry.Generation, of []byte, to *resp.Writer) error

// inspections are those subcommands of Redis that have something to show here.
var inspections = map[string]inspection{
	"DOCIDTOID": func(g *registry.Generation, key []byte, to *resp.Writer) error {
		to.Int(int64(g.Core.ID(key)))
		return nil
	},
	"IDTODOCID":      showKey,
	"DUMP_GEOMIDX":   showShapes,
	"DUMP_INVIDX":    showWord,
	"DUMP_NUMIDX":    showNumbers,
	"DUMP_TAGIDX":    showTags,
	"NUMIDX_SUMMARY": summarizeNumbers,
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
		"DUMP_TERMS": s.showWords, "TTL": s.showTimeLeft,
		"GC_FORCEINVOKE": s.collect, "GC_FORCEBGINVOKE": beginToCollect,
	}
	words := 3
	if inspections[name] != nil {
		words = 4
	}
	switch {
	case name == "HELP":
		names := slices.AppendSeq(slices.Collect(maps.Keys(inspections)), maps.Keys(onIndex))
		slices.Sort(names)
		c.Array(len(names))
		for _, name := range names {
			c.BulkString(name)
		}
		return
	case inspections[name] == nil && onIndex[name] == nil:
		c.Error("ERR unknown subcommand '" + string(c.Args[1]) + "'. Try _FT.DEBUG HELP.")
		return
	case len(c.Args) != words:
		c.Error("ERR wrong number of arguments for '_FT.DEBUG|" + name + "' command")
		return
	}
	ix := s.inspect(c, 2)
	if ix == nil {
		return
	}
	if f := onIndex[name]; f != nil {
		f(session, c, ix)
		return
	}
	g, of := ix.Current(), slices.Clone(c.Args[3])
	s.answer(session, c, g, func(_ *document.Viewer, to *resp.Writer) {
		if err := inspections[name](g, of, to); err != nil {
			to.Error(err.Error())
		}
	})
}

// showTimeLeft replies after how many seconds a temporary index goes if nobody uses it.
func (s *Search) showTimeLeft(_ *engine.Session, c *command.Ctx, ix *registry.Index) {
	if !ix.IsTemporary() {
		c.Error("Index is not temporary")
		return
	}
	c.Int(int64(s.Indexes.TimeLeft(ix).Seconds()))
}

// collect has the index give back the memory of documents that are dead.
func (s *Search) collect(session *engine.Session, c *command.Ctx, ix *registry.Index) {
	g := ix.Current()
	s.answer(session, c, g, func(_ *document.Viewer, to *resp.Writer) {
		g.Core.ExpungeDeletes()
		to.Status("DONE")
	})
}

// beginToCollect is collect whose client does not wait.
func beginToCollect(_ *engine.Session, c *command.Ctx, ix *registry.Index) {
	g := ix.Current()
	g.Retain()
	go func() {
		defer crash.GuardIndex(ix.Name)
		defer g.Release()
		g.Core.ExpungeDeletes()
	}()
	c.OK()
}

// showWords replies all words of texts, and what else they are found by.
func (s *Search) showWords(session *engine.Session, c *command.Ctx, ix *registry.Index) {
	g := ix.Current()
	s.answer(session, c, g, func(_ *document.Viewer, to *resp.Writer) {
		words := slices.DeleteFunc(g.Core.DumpPostings(-1, nil), func(w search.TermPostings) bool { return w.Text == "" })
		to.Array(len(words))
		for _, w := range words {
			to.BulkString(w.Text)
		}
	})
}

func showKey(g *registry.Generation, id []byte, to *resp.Writer) error {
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

// showWord replies which documents have a word.
func showWord(g *registry.Generation, word []byte, to *resp.Writer) error {
	found := g.Core.DumpPostings(-1, word)
	if len(found) == 0 {
		return query.Error("Can not find the inverted index")
	}
	writeIDs(to, found[0].IDs)
	return nil
}

// showTags replies each tag of a field with the documents that have it.
func showTags(g *registry.Generation, name []byte, to *resp.Writer) error {
	field, err := lookupField(g, name, schema.Tag)
	if err != nil {
		return err
	}
	tags := g.Core.DumpPostings(field, nil)
	to.Array(len(tags))
	for _, tag := range tags {
		to.Array(2)
		to.BulkString(tag.Text)
		writeIDs(to, tag.IDs)
	}
	return nil
}

// showNumbers replies which documents have a number, or a place: a list for each part of the index, and
// one at least.
func showNumbers(g *registry.Generation, name []byte, to *resp.Writer) error {
	field, err := lookupField(g, name, schema.Numeric, schema.Geo)
	if err != nil {
		return err
	}
	parts := g.Core.DumpColumn(field)
	if len(parts) == 0 {
		parts = [][]uint64{nil}
	}
	to.Array(len(parts))
	for _, ids := range parts {
		writeIDs(to, slices.Compact(ids))
	}
	return nil
}

// summarizeNumbers replies how many numbers a field has, and the last document with one.
func summarizeNumbers(g *registry.Generation, name []byte, to *resp.Writer) error {
	field, err := lookupField(g, name, schema.Numeric, schema.Geo)
	if err != nil {
		return err
	}
	ids := slices.Concat(g.Core.DumpColumn(field)...)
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

// showShapes replies how many documents have a shape.
func showShapes(g *registry.Generation, name []byte, to *resp.Writer) error {
	field, err := lookupField(g, name, schema.GeoShape)
	if err != nil {
		return err
	}
	ids := slices.Compact(slices.Concat(g.Core.DumpColumn(field)...))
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
