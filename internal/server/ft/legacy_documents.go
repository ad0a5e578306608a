package ft

import (
	"errors"
	"slices"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
	"vermilion/internal/storage/entry"
)

// FT.ADD, FT.DEL, FT.GET and FT.MGET are the legacy commands of RediSearch 1.x, in which documents were written and
// read through an index. They operate on ordinary hashes.

// addRequest is a parsed FT.ADD.
type addRequest struct {
	score                      []byte
	replace, partial, noCreate bool
	language, payload          []byte
	condition                  []byte   // IF expression on the existing document, or nil
	fields                     [][]byte // alternating names and values
	// unconditional holds the arguments without IF, for propagation. The condition may not hold on a replica, which
	// sees a field that has expired until the master deletes it.
	unconditional [][]byte
}

// storesScore reports whether FT.ADD writes the score to the hash. The default score of 1 is omitted, except with
// PARTIAL, where it must overwrite any earlier score.
func (a *addRequest) storesScore() bool {
	score, _ := num.ParseFloat(a.score)
	return score != 1 || a.partial
}

// openForDocuments looks up the index that a legacy document command names. If that fails, or if len(c.Args) is less
// than minArgs, it writes the error reply and returns nil.
func (s *Search) openForDocuments(c *command.Ctx, minArgs int) *registry.Index {
	if len(c.Args) < 2 {
		wrongArity(c)
		return nil
	}
	ix := s.open(c, 1)
	if ix != nil && len(c.Args) < minArgs {
		wrongInnerArity(c)
		return nil
	}
	if ix != nil {
		ix.NoteUse(s.space.Now())
	}
	return ix
}

// add handles FT.ADD index key score [REPLACE [PARTIAL] [NOCREATE]] [LANGUAGE language] [PAYLOAD payload] [IF
// expression] FIELDS field value [field value ...].
func (s *Search) add(c *command.Ctx) {
	ix := s.openForDocuments(c, 4)
	if ix == nil {
		return
	}
	c.Keys = []keyspace.Key{s.space.Key(c.Args[2])} // the gate is held exclusively, so no key lock is needed
	a, err := parseAdd(c.Args[3:])
	if err == nil {
		err = s.checkAdd(c, ix, a)
	}
	switch {
	case errors.Is(err, errNotAdded):
		c.Status("NOADD")
		return
	case err != nil:
		c.Error(err.Error())
		return
	}
	deleted := false
	if a.replace && !a.partial {
		deleted = c.DB.Delete(c.W, c.Keys[0], true)
	}
	ix.AdoptMetaFields(a.storesScore(), a.language != nil, a.payload != nil)
	dirty := c.W.Dirty
	s.setHash(c, a)
	// The new document has no fields, so HSET did not run and the deletion must be signaled here.
	if deleted && c.W.Dirty == dirty {
		c.DB.Modified(c.W, c.Keys[0])
		c.W.Dirty++
	}
	c.Rewrite(slices.Concat(c.Args[:1], resp.Args(ix.Name), c.Args[2:3], a.unconditional)...)
	c.OK()
}

// parseAdd parses the arguments of FT.ADD after the key.
func parseAdd(args [][]byte) (*addRequest, error) {
	a := &addRequest{score: args[0], unconditional: [][]byte{args[0]}}
	switch score, ok := num.ParseFloat(args[0]); {
	case !ok:
		return nil, errors.New("SEARCH_ADD_ARGS Could not parse document score")
	case score < 0 || score > 1:
		return nil, errors.New("SEARCH_ADD_ARGS Score must be between 0 and 1")
	}
	for rest := (newArgReader(args, 1)); rest.Remaining() > 0; {
		var err error
		start := rest.Pos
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
			start = rest.Pos
		case "FIELDS":
			a.fields = args[rest.Pos:]
			a.unconditional = append(a.unconditional, args[start:]...)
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
		a.unconditional = append(a.unconditional, args[start:rest.Pos]...)
	}
	return nil, errors.New("SEARCH_ADD_ARGS No field list found")
}

var errNotAdded = errors.New("the condition is not met")

// checkAdd returns an error if the current state of the key does not allow the FT.ADD. It returns errNotAdded if the IF
// condition is false.
func (s *Search) checkAdd(c *command.Ctx, ix *registry.Index, a *addRequest) error {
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
		known := name == "__key" || name == expression.MatchedTerms || ix.Newest().Schema.Lookup(name) >= 0
		if !known {
			return errors.New("SEARCH_PROP_NOT_FOUND Property not loaded nor in pipeline: `" + name + "`")
		}
	}
	values, err := ix.Newest().Reader.Properties(condition, c.W, c.DB, c.Keys[0])
	if err != nil {
		return err
	}
	isTrue, err := condition.Evaluate(values)
	if expression.IsMissing(err) || (err == nil && !isTrue.IsTrue()) {
		return errNotAdded
	}
	return err
}

// setHash writes the document by running HSET. FT.ADD is propagated instead of the HSET, because FT.ADD may also add
// the score, language and payload fields to the index definition, and replicas must do the same.
func (s *Search) setHash(c *command.Ctx, a *addRequest) {
	row := cmdtable.Lookup([]byte("hset"))
	argv := append([][]byte{[]byte("HSET"), c.Args[2]}, a.fields...)
	if a.storesScore() {
		argv = append(argv, []byte(registry.ScoreField), a.score)
	}
	if a.language != nil {
		argv = append(argv, []byte(registry.LanguageField), a.language)
	}
	if a.payload != nil {
		argv = append(argv, []byte(registry.PayloadField), a.payload)
	}
	if len(argv) == 2 { // a hash cannot be empty
		return
	}
	set := command.Ctx{Args: argv, Row: row, Keys: c.Keys, DB: c.DB, W: c.W, Cfg: c.Cfg, MustObey: true}
	s.engine.Handler(row)(&set)
}

// deleteDocument handles FT.DEL index key [DD].
func (s *Search) deleteDocument(c *command.Ctx) {
	ix := s.openForDocuments(c, 3)
	if ix == nil {
		return
	}
	propagateByName(c, ix)
	row := cmdtable.Lookup([]byte("del"))
	deletion := command.Ctx{Args: c.Args[1:3], Row: row, Keys: c.Keys, DB: c.DB, W: c.W, Cfg: c.Cfg}
	s.engine.Handler(row)(&deletion)
	c.Buf = append(c.Buf, deletion.Buf...)
}

// get handles FT.GET index key.
func (s *Search) get(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) > 3 {
		wrongArity(c)
		return
	}
	if ix := s.openForDocuments(c, 3); ix != nil {
		replyDocument(c, ix, c.Keys[0])
	}
}

// mget handles FT.MGET index key [key ...].
func (s *Search) mget(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	b, startOffset := c.Cfg.NewBudget(), c.Mark()
	c.Array(len(c.Keys))
	for _, k := range c.Keys {
		replyDocument(c, ix, k)
		if !b.Reply(len(c.Buf) - startOffset) {
			c.Buf = c.Buf[:startOffset]
			c.Error(b.Err().Error())
			return
		}
	}
}

// replyDocument writes the fields of a document, or null if the document is not in the index.
func replyDocument(c *command.Ctx, ix *registry.Index, k keyspace.Key) {
	g := ix.Current()
	all := &query.All{Attributes: query.Attributes{Weight: 1, Slop: -1}}
	found, err := exec.Search(g.Core, all, &exec.Options{SortBy: exec.ByDocID, Keys: [][]byte{k.Name}})
	if err != nil || found.Total == 0 {
		c.NullArray()
		return
	}
	d := g.Reader.Open(document.NewViewer(c.W, c.DB, nil), k, 1)
	if !d.Exists() { // the key has expired
		c.NullArray()
		return
	}
	mark, n := c.Mark(), 0
	d.VisitFields(func(name string, value []byte) {
		c.BulkString(name)
		c.Writer.Bulk(value) // copy the value instead of referencing it, so that mget can discard the reply
		n += 2
	})
	c.SetArray(mark, n)
}
