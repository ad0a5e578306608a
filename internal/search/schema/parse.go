package schema

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/arguments"
)

// Parse understands what stands behind the name of an index in FT.CREATE. Its errors are the texts that clients get.
func Parse(args [][]byte) (*Schema, error) {
	p := parser{Reader: arguments.Reader{Args: args}}
	return p.schema()
}

// FilterOf returns the FILTER among the options in args that precede the first error, or "".
func FilterOf(args [][]byte) string {
	p := parser{Reader: arguments.Reader{Args: args}}
	var s Schema
	for p.Left() != 0 && !p.Word("SCHEMA") {
		if err := p.option(&s); err != nil {
			break
		}
	}
	return s.Filter
}

// schema reads the options of an index and its fields.
func (p *parser) schema() (*Schema, error) {
	s := &Schema{Prefixes: []string{""}, Language: DefaultLanguage, Score: 1}
	for !p.Word("SCHEMA") {
		if p.Left() == 0 {
			return nil, errors.New("SEARCH_PARSE_ARGS No schema found")
		}
		if err := p.option(s); err != nil {
			return nil, err
		}
	}
	if p.Left() == 0 {
		return nil, errors.New("SEARCH_PARSE_ARGS Fields arguments are missing")
	}
	if err := p.checkFieldFlags(s); err != nil {
		return nil, err
	}
	if err := p.fields(s); err != nil {
		return nil, err
	}
	if s.textFields() > narrowTextFields && !s.NoFields {
		s.MaxTextFields = true
	}
	return s, nil
}

// narrowTextFields is the number of TEXT fields above which Redis gives a new index the option MAXTEXTFIELDS.
const narrowTextFields = 32

// textFields returns the number of TEXT fields that are indexed.
func (s *Schema) textFields() (n int) {
	for i := range s.Fields {
		if s.Fields[i].hasWords() {
			n++
		}
	}
	return n
}

// Extend is FT.ALTER: a schema with more fields, which stand behind SCHEMA ADD.
func (s *Schema) Extend(args [][]byte) (*Schema, error) {
	p := parser{Reader: arguments.Reader{Args: args}}
	return p.extension(s)
}

// DefaultLanguage is that of texts whose index names none.
const DefaultLanguage = "english"

// languages are those that words of a text can be in.
var languages = strings.Fields(`arabic armenian basque catalan chinese danish dutch english finnish french german greek
	hindi hungarian indonesian irish italian lithuanian nepali norwegian portuguese romanian russian serbian spanish
	swedish tagalog tamil turkish yiddish`)

// LookupLanguage returns the name of a language in lower case; ok is false if there is none of that name.
func LookupLanguage(name []byte) (language string, ok bool) {
	language = strings.ToLower(string(name))
	return language, slices.Contains(languages, language)
}

// parser reads arguments one by one.
type parser struct {
	arguments.Reader
	clamps  bool     // see Clamp
	clamped []string // describes the values that were clamped

	maxTextFieldsAt []int // positions of the option MAXTEXTFIELDS
}

const reasonUnknown = "Unknown argument"

// text is the next argument.
func (p *parser) text(option string) (string, error) {
	if p.Left() == 0 {
		return "", arguments.Bad(option, arguments.ReasonNone)
	}
	p.At++
	return string(p.Args[p.At-1]), nil
}

// list is a number and as many arguments.
func (p *parser) list(option string) (all []string, err error) {
	n, reason := p.integer(0)
	if reason != "" {
		return nil, arguments.Bad(option, reason)
	}
	if n > p.Left() {
		return nil, arguments.Bad(option, arguments.ReasonNone)
	}
	all = make([]string, 0, n)
	for _, a := range p.Args[p.At : p.At+n] {
		all = append(all, string(a))
	}
	p.At += n
	return all, nil
}

const mostStopWords = 1024 // more are ignored, as by Redis

func (p *parser) stopWords() ([]string, error) {
	words, err := p.list("STOPWORDS")
	words = words[:min(len(words), mostStopWords)]
	for i, w := range words {
		words[i] = analysis.LowerString(w)
	}
	slices.Sort(words)
	return slices.Compact(words), err
}

// option reads one of the options that stand in front of SCHEMA.
func (p *parser) option(s *Schema) (err error) {
	switch {
	case p.Word("NOOFFSETS"):
		s.NoOffsets, s.NoHighlight = true, true
	case p.Word("NOHL"):
		s.NoHighlight = true
	case p.Word("NOFIELDS"):
		s.NoFields = true
	case p.Word("NOFREQS"):
		s.NoFrequencies = true
	case p.Word("MAXTEXTFIELDS"):
		s.MaxTextFields = true
		p.maxTextFieldsAt = append(p.maxTextFieldsAt, p.At-1)
	case p.Word("ASYNC"): // as every index is filled
	case p.Word("NOSCOREIDX"): // of an old version
	case p.Word("SKIPINITIALSCAN"):
		s.SkipInitialScan = true
	case p.Word("ON"):
		err = p.on(s)
	case p.Word("PREFIX"):
		if s.Prefixes, err = p.list("PREFIX"); len(s.Prefixes) == 0 {
			s.Prefixes = []string{""}
		}
	case p.Word("STOPWORDS"):
		s.StopWords, err = p.stopWords()
	case p.Word("FILTER"):
		s.Filter, err = p.text("FILTER")
	case p.Word("PAYLOAD_FIELD"):
		err = p.fieldName("PAYLOAD_FIELD", &s.PayloadField)
	case p.Word("LANGUAGE_FIELD"):
		err = p.fieldName("LANGUAGE_FIELD", &s.LanguageField)
	case p.Word("SCORE_FIELD"):
		err = p.fieldName("SCORE_FIELD", &s.ScoreField)
	case p.Word("MINSTEMLEN"):
		s.LeastStemmed, err = p.atLeast("MINSTEMLEN", 2)
	case p.Word("MIN_PHONETIC_TERM_LEN"):
		s.LeastSpoken, err = p.atLeast("MIN_PHONETIC_TERM_LEN", 1)
	case p.Word("MULTI_TEXT_SLOP"):
		s.Gap, err = p.atLeast("MULTI_TEXT_SLOP", 1)
	default:
		return p.optionOfValue(s)
	}
	return err
}

// fieldName reads the name of a field. An empty name is the same as no option: it does not cancel an earlier one, which
// FT.ADD may have put at the beginning of a stored definition.
func (p *parser) fieldName(option string, name *string) error {
	text, err := p.text(option)
	if text != "" {
		*name = text
	}
	return err
}

// atLeast reads the integer value of an option.
func (p *parser) atLeast(option string, least int) (int, error) {
	n, reason := p.integer(least)
	if reason != "" {
		return 0, arguments.Bad(option, reason)
	}
	return n, nil
}

// optionOfValue reads those options whose value can be wrong.
func (p *parser) optionOfValue(s *Schema) error {
	switch {
	case p.Word("LANGUAGE"):
		text, err := p.text("LANGUAGE")
		if err != nil {
			return err
		}
		var ok bool
		if s.Language, ok = LookupLanguage([]byte(text)); !ok {
			return errors.New("SEARCH_ADD_ARGS Invalid language")
		}
	case p.Word("SCORE"):
		score, reason := p.number()
		if reason != "" || score < 0 || score > 1 {
			return errors.New("SEARCH_ADD_ARGS Invalid score")
		}
		s.Score = score
	case p.Word("TEMPORARY"):
		n, reason := p.integer(0)
		if reason != "" {
			return arguments.Bad("TEMPORARY", reason)
		}
		s.Temporary, s.IdleSeconds = true, n
	case p.Word("INDEXALL"):
		s.IndexAll = p.Word("ENABLE")
		if !s.IndexAll && !p.Word("DISABLE") {
			return errors.New("SEARCH_ADD_ARGS Invalid argument for `INDEXALL`, use ENABLE/DISABLE")
		}
	default:
		return fmt.Errorf("SEARCH_ARG_UNRECOGNIZED Unknown argument `%s`", p.Args[p.At])
	}
	return nil
}

// on reads the type of the keys.
func (p *parser) on(s *Schema) error {
	text, err := p.text("ON")
	if err != nil {
		return err
	}
	switch strings.ToUpper(text) {
	case "HASH":
		s.JSON = false
	case "JSON":
		s.JSON = true
	default:
		return fmt.Errorf("SEARCH_ADD_ARGS Invalid rule type: %s", text)
	}
	return nil
}

const (
	mostFields = 1024
	// MostTexts is how many fields with words a schema can have.
	MostTexts = 128
)

// fields reads fields up to the last argument.
func (p *parser) fields(s *Schema) error {
	texts := s.textFields()
	for p.Left() != 0 {
		if len(s.Fields) == mostFields {
			return fmt.Errorf("SEARCH_LIMIT_OVER Schema is limited to %d fields", mostFields)
		}
		f := Field{Identifier: string(p.Args[p.At]), Weight: 1}
		p.At++
		f.Name = f.Identifier
		if p.Word("AS") {
			if p.Left() == 0 {
				return errors.New("SEARCH_PARSE_ARGS AS requires an argument")
			}
			f.Name = string(p.Args[p.At])
			p.At++
		}
		if s.Lookup(f.Name) >= 0 {
			return fmt.Errorf("SEARCH_QUERY_BAD Duplicate field in schema - %s", f.Name)
		}
		if p.Left() == 0 {
			return fmt.Errorf("SEARCH_PARSE_ARGS Field `%s` does not have a type", f.Name)
		}
		if err := p.kind(&f, s.JSON); err != nil {
			return err
		}
		if f.NoIndex && f.IndexMissing {
			return fmt.Errorf("SEARCH_PARSE_ARGS 'Field cannot be defined with both `NOINDEX` and "+
				"`INDEXMISSING` `%s` '", f.Name)
		}
		if f.hasWords() {
			texts++
			if texts > MostTexts {
				return fmt.Errorf("SEARCH_LIMIT_OVER Schema is limited to %d TEXT fields", MostTexts)
			}
		}
		s.Fields = append(s.Fields, f)
	}
	return nil
}

func (f *Field) hasWords() bool { return f.Kind == Text && !f.NoIndex }

// kind reads what an index does with a field, and how.
func (p *parser) kind(f *Field, inJSON bool) (err error) {
	switch {
	case p.Word("TEXT"):
		f.Kind = Text
		err = p.textOptions(f)
	case p.Word("TAG"):
		f.Kind = Tag
		if !inJSON {
			f.Separator = ','
		}
		err = p.tagOptions(f)
	case p.Word("NUMERIC"):
		f.Kind = Numeric
		f.IndexMissing = p.Word("INDEXMISSING")
	case p.Word("GEO"):
		f.Kind = Geo
		f.IndexMissing = p.Word("INDEXMISSING")
	case p.Word("GEOSHAPE"):
		f.Kind = GeoShape
		f.Flat = p.Word("FLAT")
		if !f.Flat {
			p.Word("SPHERICAL")
		}
		f.IndexMissing = p.Word("INDEXMISSING")
	case p.Word("VECTOR"):
		f.Kind = Vectors
		if f.Vector, err = p.vector(); err == nil {
			f.IndexMissing = p.Word("INDEXMISSING")
		}
		return err // which can be neither sorted by nor left out
	default:
		return fmt.Errorf("SEARCH_PARSE_ARGS Invalid field type for field `%s`", f.Name)
	}
	for err == nil {
		switch {
		case p.Word("SORTABLE"):
			f.Sortable = true
			f.Unnormalized = p.Word("UNF") || inJSON || f.Kind == Numeric || f.CaseSensitive
		case p.Word("NOINDEX"):
			f.NoIndex = true
		default:
			return nil
		}
	}
	return err
}

func (p *parser) textOptions(f *Field) error {
	for {
		switch {
		case p.Word("NOSTEM"):
			f.NoStem = true
		case p.Word("WITHSUFFIXTRIE"):
			f.SuffixTrie = true
		case p.Word("INDEXEMPTY"):
			f.IndexEmpty = true
		case p.Word("INDEXMISSING"):
			f.IndexMissing = true
		case p.Word("WEIGHT"):
			weight, reason := p.number()
			if reason == "" {
				reason = p.bound("WEIGHT", weight, maxWeight)
			}
			if reason != "" {
				return arguments.Bad("weight", reason)
			}
			f.Weight = weight
		case p.Word("PHONETIC"):
			if p.Left() == 0 {
				return errors.New("SEARCH_PARSE_ARGS PHONETIC requires an argument")
			}
			f.Phonetic = string(p.Args[p.At])
			p.At++
			if !slices.Contains([]string{"dm:en", "dm:fr", "dm:pt", "dm:es"}, f.Phonetic) {
				return errors.New("SEARCH_QUERY_BAD Matcher Format: <2 chars algorithm>:<2 chars language>. " +
					"Support algorithms: " +
					"double metaphone (dm). Supported languages: English (en), French (fr), Portuguese (pt) and " +
					"Spanish (es)")
			}
		default:
			return nil
		}
	}
}

func (p *parser) tagOptions(f *Field) error {
	for {
		switch {
		case p.Word("CASESENSITIVE"):
			f.CaseSensitive = true
		case p.Word("WITHSUFFIXTRIE"):
			f.SuffixTrie = true
		case p.Word("INDEXEMPTY"):
			f.IndexEmpty = true
		case p.Word("INDEXMISSING"):
			f.IndexMissing = true
		case p.Word("SEPARATOR"):
			if p.Left() == 0 {
				return errors.New("SEARCH_PARSE_ARGS SEPARATOR requires an argument")
			}
			text := p.Args[p.At]
			p.At++
			if len(text) != 1 {
				return fmt.Errorf("SEARCH_PARSE_ARGS Tag separator must be a single character. Got `%s`",
					bytes.TrimRight(text, "\x00"))
			}
			f.Separator = text[0]
		default:
			return nil
		}
	}
}
