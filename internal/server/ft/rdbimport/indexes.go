package rdbimport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/storage/object"
)

// Files of a Redis that has the search module keep the definitions of indexes as data of that module, beside the keys:
//
//	number of indexes, and for each: name, flags, fields, rule, stop words, synonyms, seconds, aliases
//
// All are texts with a NUL behind them, numbers without a sign, and doubles. Later versions have more of them.

// IndexesType is the name of that data, as the file has it.
const IndexesType = "ft_index0"

// Versions of the data from which on it has something more, or no longer.
const (
	withSizes    = 20 // of vectors
	withMany     = 21 // vectors in a field
	withIndexAll = 24
	withoutRoom  = 25 // for vectors that are to come
	withRerank   = 27
	oldestModule = 18
	latestModule = 27
)

// ReadIndexes returns the definitions that such data has, each as Restore wants it.
func ReadIndexes(in object.Reader, version int) (texts []string, err error) {
	if version < oldestModule || version > latestModule {
		return nil, fmt.Errorf("search indexes: version %d of their definitions is unknown", version)
	}
	r := moduleReader{in: in, version: version}
	for n := r.number(); n > 0 && r.err == nil; n-- {
		var text []byte
		for _, command := range r.index() {
			text = resp.AppendCommandArgs(text, command)
		}
		texts = append(texts, string(text))
	}
	return texts, r.err
}

// moduleReader reads parts until the first error.
type moduleReader struct {
	in      object.Reader
	version int
	err     error
}

func (r *moduleReader) number() uint64 {
	if r.err != nil {
		return 0
	}
	n, err := r.in.Uint()
	r.err = err
	return n
}

func (r *moduleReader) double() string {
	if r.err != nil {
		return ""
	}
	f, err := r.in.Float()
	r.err = err
	return strconv.FormatFloat(f, 'g', -1, 64)
}

func (r *moduleReader) text() string {
	if r.err != nil {
		return ""
	}
	text, err := r.in.Text()
	r.err = err
	return strings.TrimSuffix(string(text), "\x00")
}

// texts reads a number, and as many texts.
func (r *moduleReader) texts() (all []string) {
	for n := r.number(); n > 0 && r.err == nil; n-- {
		all = append(all, r.text())
	}
	return all
}

// choice is one of some words, by its number.
func (r *moduleReader) choice(of string, words ...string) string {
	n := r.number()
	if r.err == nil && n >= uint64(len(words)) {
		r.err = fmt.Errorf("search indexes: a definition has the unknown %s %d", of, n)
	}
	if r.err != nil {
		return ""
	}
	return words[n]
}

// moduleLanguages are in the order of their numbers.
var moduleLanguages = strings.Fields(`
	english arabic basque catalan chinese danish dutch finnish french german greek hindi hungarian italian indonesian
	irish lithuanian nepali norwegian portuguese romanian russian spanish swedish tamil turkish armenian serbian yiddish
	tagalog
`)

// A flag has a word in FT.CREATE, if it is set or if it is not.
type flag struct {
	bit  uint64
	set  bool
	word string
}

// index returns the commands that make an index.
func (r *moduleReader) index() (commands [][][]byte) {
	name, flags := r.text(), r.number()
	schema := []string{"SCHEMA"}
	for n := r.number(); n > 0 && r.err == nil; n-- {
		schema = append(schema, r.field()...)
	}
	create := append([]string{"FT.CREATE", name}, r.rule()...)
	create = append(create, words(flags, []flag{
		{0x01, false, "NOOFFSETS"}, {0x40, false, "NOHL"}, {0x02, false, "NOFIELDS"}, {0x10, false, "NOFREQS"},
		{0x80, true, "MAXTEXTFIELDS"},
	})...)
	if flags&0x08 != 0 {
		stop := r.texts()
		create = append(append(create, "STOPWORDS", strconv.Itoa(len(stop))), stop...)
	}
	if flags&0x100 != 0 {
		for n := r.number(); n > 0 && r.err == nil; n-- {
			word := r.text()
			for _, group := range r.texts() {
				commands = append(commands, resp.Args("FT.SYNUPDATE", name, group, "SKIPINITIALSCAN", word))
			}
		}
	}
	if ms := r.number(); flags&0x200 != 0 {
		create = append(create, "TEMPORARY", strconv.FormatUint(max(1, ms/1000), 10))
	}
	for _, alias := range r.texts() {
		commands = append(commands, resp.Args("FT.ALIASADD", alias, name))
	}
	return slices.Insert(commands, 0, resp.Args(append(create, schema...)...))
}

func words(flags uint64, of []flag) (all []string) {
	for _, f := range of {
		if flags&f.bit != 0 == f.set {
			all = append(all, f.word)
		}
	}
	return all
}

// rule reads which keys the index covers.
func (r *moduleReader) rule() (args []string) {
	args = append(args, "ON", r.text())
	prefixes := r.texts()
	args = append(append(args, "PREFIX", strconv.Itoa(len(prefixes))), prefixes...)
	for _, option := range []string{"FILTER", "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"} {
		if r.number() != 0 {
			args = append(args, option, r.text())
		}
	}
	args = append(args, "SCORE", r.double(), "LANGUAGE", r.choice("language", moduleLanguages...))
	if r.version >= withIndexAll && r.number() != 0 {
		args = append(args, "INDEXALL", "ENABLE")
	}
	return args
}

// field reads what an index knows of a field.
func (r *moduleReader) field() (args []string) {
	name := r.text()
	identifier := name
	if r.number() != 0 {
		identifier = r.text()
	}
	kind, options := r.number(), r.number()
	r.number() // where the index keeps what it is sorted by
	args = append(args, identifier, "AS", name)
	switch kind {
	case 0x01:
		r.number() // the field's place among those of texts
		args = append(args, "TEXT", "WEIGHT", r.double())
		args = append(args, words(options, []flag{{0x02, true, "NOSTEM"}, {0x40, true, "WITHSUFFIXTRIE"}})...)
		if options&0x08 != 0 {
			args = append(args, "PHONETIC", "dm:en")
		}
	case 0x02:
		args = append(args, "NUMERIC")
	case 0x04:
		args = append(args, "GEO")
	case 0x08:
		args = append(args, "TAG")
		args = append(args, words(r.number(), []flag{{0x01, true, "CASESENSITIVE"}})...)
		args = append(args, words(options, []flag{{0x40, true, "WITHSUFFIXTRIE"}})...)
		if separator := r.text(); separator != "" {
			args = append(args, "SEPARATOR", separator)
		}
	case 0x10:
		args = append(args, r.vector()...)
	case 0x20:
		args = append(args, "GEOSHAPE", r.choice("coordinates", "FLAT", "SPHERICAL"))
	default:
		r.err = fmt.Errorf("search indexes: the field %q has the unknown type %d", name, kind)
	}
	if kind == 0x01 || kind == 0x08 {
		args = append(args, words(options, []flag{{0x100, true, "INDEXEMPTY"}})...)
	}
	args = append(args, words(options, []flag{{0x200, true, "INDEXMISSING"}, {0x01, true, "SORTABLE"}})...)
	if options&0x21 == 0x21 {
		args = append(args, "UNF")
	}
	return append(args, words(options, []flag{{0x04, true, "NOINDEX"}})...)
}

// vector reads how an index keeps the vectors of a field.
func (r *moduleReader) vector() (args []string) {
	if r.version >= withSizes {
		r.number()
	}
	algorithms := []string{"FLAT", "HNSW", "", "SVS-VAMANA"}
	algorithm := r.choice("algorithm", algorithms...)
	if algorithm == "" { // new vectors are put aside first
		algorithm = r.choice("algorithm", algorithms...)
		r.number() // how many
	}
	kind := r.choice("type", "FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16", "INT8", "UINT8")
	args = append(args, "TYPE", kind, "DIM", strconv.FormatUint(r.number(), 10))
	args = append(args, "DISTANCE_METRIC", r.choice("metric", "L2", "IP", "COSINE"))
	if r.version >= withMany {
		r.number()
	}
	if r.version < withoutRoom {
		r.number()
	}
	switch algorithm {
	case "FLAT":
		if r.version < withoutRoom {
			r.number() // vectors in a block
		}
	case "HNSW":
		for _, name := range []string{"M", "EF_CONSTRUCTION", "EF_RUNTIME"} {
			args = append(args, name, strconv.FormatUint(r.number(), 10))
		}
		if r.version >= withoutRoom {
			args = append(args, "EPSILON", r.double())
		}
		if r.version >= withRerank {
			r.number()
		}
	default:
		for range 5 { // sizes of another graph
			r.number()
		}
		r.double()
	}
	return append([]string{"VECTOR", algorithm, strconv.Itoa(len(args))}, args...)
}
