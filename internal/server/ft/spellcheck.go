package ft

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// spellcheckQuery is a parsed FT.SPELLCHECK.
type spellcheckQuery struct {
	*searchLimits
	root     query.Node
	distance int
	include  [][]string         // sorted dictionaries of additional suggestions
	exclude  [][]string         // sorted dictionaries of words that count as correct
	seen     map[[2]string]bool // kinds and names of the dictionaries so far; repeats are ignored
	dialect  int

	// fullScoreInfo makes each score a number of documents instead of a fraction. The reply then also includes the
	// total number of documents, and the terms that exist in the index.
	fullScoreInfo bool
	documents     int
}

// maxDistance is the maximum Levenshtein distance between a term and a suggestion.
const maxDistance = 4

// spellcheck handles FT.SPELLCHECK index query [DISTANCE n] [TERMS INCLUDE|EXCLUDE dictionary] ... [FULLSCOREINFO]
// [PARAMS n name value ...] [DIALECT n].
func (s *Search) spellcheck(session *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	if s.routeInCluster(session, c, s.spellcheckCluster, s.spellcheckPartial) {
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	g := ix.Current()
	sp, err := s.parseSpellcheck(g, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	sp.fullScoreInfo = slices.ContainsFunc(c.Args[3:], func(arg []byte) bool {
		return command.EqualFold(arg, "fullscoreinfo")
	})
	ix.NoteUse(s.Space.Now())
	ix.NoteDialect(sp.dialect)
	s.runQuery(session, c, g, func(_ *document.Viewer, to *resp.Writer) {
		sp.documents = g.Core.NumDocs()
		sp.reply(sp.corrector(g.Core), to)
	})
}

// A correctFunc returns the suggestions for a word in the given fields, and reports whether the word itself is indexed.
type correctFunc func(word string, fields []int) (found []exec.Correction, known bool)

// corrector returns a correctFunc that uses the term dictionary of an index.
func (sp *spellcheckQuery) corrector(core *index.Index) correctFunc {
	return func(word string, fields []int) ([]exec.Correction, bool) {
		return exec.Spellcheck(core, word, fields, sp.distance, sp.include)
	}
}

// parseSpellcheck parses the arguments of FT.SPELLCHECK after the index name. Unknown arguments are ignored.
func (s *Search) parseSpellcheck(g *registry.Generation, args [][]byte) (*spellcheckQuery, error) {
	o := query.Options{Schema: g.Schema, Dialect: s.Cfg.SearchDefaultDialect, Slop: -1, KeepStopWords: true}
	sp := &spellcheckQuery{searchLimits: s.searchLimits(), distance: 1, seen: map[[2]string]bool{}}
	var withParams request
	for a := newArgReader(args, 1); a.Remaining() > 0; {
		arg := a.Next()
		more := args[a.Pos:]
		var err error
		switch {
		case command.EqualFold(arg, "params"):
			err = withParams.parseParams(a)
			o.Params = withParams.Params
		case command.EqualFold(arg, "distance"):
			n, ok := int64(0), false
			if len(more) > 0 {
				n, ok = num.ParseInt(more[0])
			}
			if !ok || n < 1 || n > maxDistance {
				return nil, query.Error("bad distance given, distance must be a natural number between 1 to " +
					strconv.Itoa(maxDistance))
			}
			sp.distance = int(n)
		case command.EqualFold(arg, "terms"):
			err = s.parseTerms(sp, more)
		case command.EqualFold(arg, "dialect"):
			o.Dialect, err = parseDialect(newArgReader(more, 0))
		}
		if err != nil {
			return nil, err
		}
	}
	var err error
	sp.dialect = o.Dialect
	if !sp.budget.Parse(len(args[0])) {
		return nil, sp.budget.Err()
	}
	sp.root, err = query.Parse(args[0], o)
	return sp, err
}

// parseTerms parses the arguments of TERMS: INCLUDE or EXCLUDE, and the name of a dictionary.
func (s *Search) parseTerms(sp *spellcheckQuery, args [][]byte) error {
	if len(args) < 2 {
		return query.Error("TERM arg is given but no TERM params comes after")
	}
	to, kind := &sp.include, strings.ToUpper(string(args[0]))
	switch kind {
	case "INCLUDE":
	case "EXCLUDE":
		to = &sp.exclude
	default:
		return query.Error("bad format, exclude/include operation was not given")
	}
	name := [2]string{kind, string(args[1])}
	if sp.seen[name] {
		return nil
	}
	words := s.Indexes.DictionaryWords(string(args[1]))
	if words == nil {
		return query.Error("Dict does not exist: " + string(args[1]))
	}
	sp.seen[name] = true
	*to = append(*to, words)
	return nil
}

// reply writes each query term that is not in the index, with its suggestions.
func (sp *spellcheckQuery) reply(correct correctFunc, to *resp.Writer) {
	begin := to.Mark()
	if to.Proto == 3 {
		if sp.fullScoreInfo {
			to.Map(2)
			to.Status("total_docs")
			to.Int(int64(sp.documents))
		} else {
			to.Map(1)
		}
		to.Status("results")
	}
	mark, words, timedOut := to.Mark(), 0, false
	if sp.fullScoreInfo && to.Proto != 3 {
		to.Int(int64(sp.documents))
		words++
	}
	query.VisitTerms(sp.root, func(word string, fields []int) {
		timedOut = timedOut || !sp.deadline.IsZero() && time.Now().After(sp.deadline)
		if timedOut {
			return
		}
		if !sp.budget.Reply(len(to.Buf) - begin) {
			return
		}
		for _, d := range sp.exclude {
			if _, excluded := slices.BinarySearch(d, word); excluded {
				return
			}
		}
		found, known := correct(word, fields)
		if known && !sp.fullScoreInfo {
			return
		}
		words++
		sp.replyTerm(word, found, known, to)
	})
	if !replyFits(&sp.budget, to, begin) {
		return
	}
	if timedOut {
		to.Buf = to.Buf[:begin]
		to.Error(errTimeout.Error())
	} else if to.Proto == 3 {
		to.SetMap(mark, words)
	} else {
		to.SetArray(mark, words)
	}
}

// replyTerm writes a term with its suggestions, or with a note that the term exists in the index.
func (sp *spellcheckQuery) replyTerm(word string, found []exec.Correction, known bool, to *resp.Writer) {
	if to.Proto != 3 {
		to.Array(3)
		to.Status("TERM")
	}
	to.BulkString(word)
	if known {
		const text = "term exists in index"
		if to.Proto == 3 {
			to.Error(text)
		} else {
			to.Status(text)
		}
		return
	}
	to.Array(len(found))
	for _, f := range found {
		if sp.fullScoreInfo {
			f.Score = math.Round(f.Score * float64(sp.documents))
		}
		if to.Proto == 3 {
			to.Map(1)
			to.BulkString(f.Text)
			to.Double(f.Score)
		} else {
			to.Array(2)
			to.Double(f.Score)
			to.BulkString(f.Text)
		}
	}
}
