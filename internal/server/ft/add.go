package ft

import (
	"errors"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/entry"
)

// Before hashes were indexed wherever they came from, documents went through an index: FT.ADD, FT.DEL, FT.GET and
// FT.MGET. Old programs still do that. The documents are the same hashes.

// The fields in which FT.ADD keeps what is about a document as a whole, unless the index has others for it.
const (
	scoreField    = "__score"
	languageField = "__language"
	payloadField  = "__payload"
)

// addition is an FT.ADD that was understood.
type addition struct {
	score                      []byte
	replace, partial, noCreate bool
	language, payload          []byte
	condition                  []byte   // of the present document, or nil
	fields                     [][]byte // names and values
}

// old opens the index that a command about documents names. The error is the reply if there is none, or if there are
// fewer arguments than least.
func (s *Search) old(c *command.Ctx, least int) *index {
	if len(c.Args) < 2 {
		wrongArity(c)
		return nil
	}
	ix := s.open(c, 1)
	if ix != nil && len(c.Args) < least {
		wrongInnerArity(c)
		return nil
	}
	if ix != nil {
		ix.used(s.Space.Now())
	}
	return ix
}

// add is FT.ADD index key score [REPLACE [PARTIAL] [NOCREATE]] [LANGUAGE language] [PAYLOAD payload] [IF expression]
// FIELDS field value [field value ...].
func (s *Search) add(c *command.Ctx) {
	ix := s.old(c, 4)
	if ix == nil {
		return
	}
	c.Keys = []keyspace.Key{s.Space.Key(c.Args[2])} // the gate is closed: nobody has locked keys
	a, err := parseAddition(c.Args[3:])
	if err == nil {
		err = s.mayAdd(c, ix, a)
	}
	switch err {
	case nil:
	case errNotAdded:
		c.Status("NOADD")
		return
	default:
		c.Error(err.Error())
		return
	}
	deleted := false
	if a.replace && !a.partial {
		deleted = c.DB.Delete(c.W, c.Keys[0], true)
	}
	ix.learn(a)
	dirty := c.W.Dirty
	s.setHash(c, a)
	if deleted && c.W.Dirty == dirty { // the new document has no fields, so no HSET has reported the change
		c.DB.Modified(c.W, c.Keys[0])
		c.W.Dirty++
	}
	propagateByName(c, ix)
	c.OK()
}

func parseAddition(args [][]byte) (*addition, error) {
	a := &addition{score: args[0]}
	switch score, ok := num.ParseFloat(args[0]); {
	case !ok:
		return nil, errors.New("SEARCH_ADD_ARGS Could not parse document score")
	case score < 0 || score > 1:
		return nil, errors.New("SEARCH_ADD_ARGS Score must be between 0 and 1")
	}
	for rest := (readFrom(args, 1)); rest.Remaining() > 0; {
		var err error
		switch word := rest.Next(); strings.ToUpper(string(word)) {
		case "REPLACE":
			a.replace = true
		case "PARTIAL":
			a.partial = true
		case "NOCREATE":
			a.noCreate = true
		case "PAYLOAD":
			a.payload, err = rest.Text("PAYLOAD")
		case "LANGUAGE":
			if a.language, err = rest.Text("LANGUAGE"); err == nil {
				if _, ok := schema.LookupLanguage(a.language); !ok {
					err = errors.New("SEARCH_ADD_ARGS Unsupported language")
				}
			}
		case "IF":
			a.condition, err = rest.Text("IF")
		case "FIELDS":
			a.fields = args[rest.Pos:]
			if len(a.fields)%2 != 0 {
				err = errors.New("SEARCH_ADD_ARGS Fields must be specified in FIELD VALUE pairs")
			}
			return a, err
		default:
			err = errors.New("SEARCH_ADD_ARGS Unknown keyword `" + string(word) + "` provided")
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, errors.New("SEARCH_ADD_ARGS No field list found")
}

var errNotAdded = errors.New("the condition is not met")

// mayAdd says why a document can't be added to those that are there.
func (s *Search) mayAdd(c *command.Ctx, ix *index, a *addition) error {
	e := c.DB.Read(c.W, c.Keys[0])
	switch {
	case e.IsNil() && a.noCreate:
		return errors.New("SEARCH_DOC_NOT_FOUND Document does not exist")
	case e.IsNil():
		return nil
	case e.Type() != entry.Hash:
		return errors.New("SEARCH_REDIS_KEY_TYPE_BAD Invalid Redis key")
	case !a.replace:
		return errors.New("SEARCH_DOCUMENT_EXISTS Document already exists")
	case a.condition == nil:
		return nil
	}
	condition, err := expression.Parse(string(a.condition))
	if err != nil {
		return err
	}
	for _, name := range condition.Properties() {
		known := name == "__key" || name == expression.MatchedTerms || ix.newest().schema.Lookup(name) >= 0
		if !known && !c.MustObey {
			return errors.New("SEARCH_PROP_NOT_FOUND Property not loaded nor in pipeline: `" + name + "`")
		}
	}
	values, err := ix.newest().reader.properties(condition, c.W, c.DB, c.Keys[0])
	if err != nil {
		return err
	}
	met, err := condition.Evaluate(values)
	if expression.IsMissing(err) || err == nil && !met.IsTrue() {
		return errNotAdded
	}
	return err
}

// learn has the index read what an addition says of a document as a whole; the gate must be closed. The definition
// has it, too, for files.
func (ix *index) learn(a *addition) {
	score, _ := num.ParseFloat(a.score)
	for _, of := range []struct {
		given        bool
		option, name string
		field        func(e *edition) (*string, *source)
	}{
		{score != 1 || a.partial, "SCORE_FIELD", scoreField,
			func(e *edition) (*string, *source) { return &e.schema.ScoreField, &e.reader.score }},
		{a.language != nil, "LANGUAGE_FIELD", languageField,
			func(e *edition) (*string, *source) { return &e.schema.LanguageField, &e.reader.language }},
		{a.payload != nil, "PAYLOAD_FIELD", payloadField,
			func(e *edition) (*string, *source) { return &e.schema.PayloadField, &e.reader.payload }},
	} {
		if known, _ := of.field(ix.newest()); !of.given || *known != "" || ix.newest().schema.JSON {
			continue
		}
		for _, e := range ix.editions {
			known, source := of.field(e)
			*known, source.name = of.name, []byte(of.name)
		}
		create := ix.definition[0]
		ix.definition[0] = append([][]byte{create[0], create[1], []byte(of.option), []byte(of.name)}, create[2:]...)
	}
}

// setHash runs HSET. The log has FT.ADD, from which replicas learn the same.
func (s *Search) setHash(c *command.Ctx, a *addition) {
	row := cmdtable.Lookup([]byte("hset"))
	argv := append([][]byte{[]byte("HSET"), c.Args[2]}, a.fields...)
	if score, _ := num.ParseFloat(a.score); score != 1 || a.partial {
		argv = append(argv, []byte(scoreField), a.score)
	}
	if a.language != nil {
		argv = append(argv, []byte(languageField), a.language)
	}
	if a.payload != nil {
		argv = append(argv, []byte(payloadField), a.payload)
	}
	if len(argv) == 2 { // a document without fields is none
		return
	}
	set := command.Ctx{Args: argv, Row: row, Keys: c.Keys, DB: c.DB, W: c.W, Cfg: c.Cfg, MustObey: true}
	s.Handlers[row.ID](&set)
}

// deleteDocument is FT.DEL index key [DD].
func (s *Search) deleteDocument(c *command.Ctx) {
	ix := s.old(c, 3)
	if ix == nil {
		return
	}
	propagateByName(c, ix)
	row := cmdtable.Lookup([]byte("del"))
	deletion := command.Ctx{Args: c.Args[1:3], Row: row, Keys: c.Keys, DB: c.DB, W: c.W, Cfg: c.Cfg}
	s.Handlers[row.ID](&deletion)
	c.Buf = append(c.Buf, deletion.Buf...)
}

// get is FT.GET index key.
func (s *Search) get(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) > 3 {
		wrongArity(c)
		return
	}
	if ix := s.old(c, 3); ix != nil {
		ix.replyDocument(c, c.Keys[0])
	}
}

// getMany is FT.MGET index key [key ...].
func (s *Search) getMany(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	b, from := c.Cfg.NewBudget(), c.Mark()
	c.Array(len(c.Keys))
	for _, k := range c.Keys {
		ix.replyDocument(c, k)
		if !b.Reply(len(c.Buf) - from) {
			c.Buf = c.Buf[:from]
			c.Error(b.Err().Error())
			return
		}
	}
}

// replyDocument replies the fields of a document, or null if the index does not have it.
func (ix *index) replyDocument(c *command.Ctx, k keyspace.Key) {
	e := ix.answering()
	all := &query.All{Attributes: query.Attributes{Weight: 1, Slop: -1}}
	found, err := e.core.Search(all, &search.Options{SortBy: search.ByDocID, Keys: [][]byte{k.Name}})
	if err != nil || found.Total == 0 {
		c.NullArray()
		return
	}
	d := e.reader.open(&visitor{Worker: c.W, db: c.DB}, k, 1)
	if !d.there() { // it has expired
		c.NullArray()
		return
	}
	mark, n := c.Mark(), 0
	d.all(func(name string, value []byte) {
		c.BulkString(name)
		c.Writer.Bulk(value) // copied, so that the reply can be taken back
		n += 2
	})
	c.SetArray(mark, n)
}
