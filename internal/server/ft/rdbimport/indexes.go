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
	versionVectorSize   = 20 // of vectors
	versionMultiVector  = 21 // vectors in a field
	versionIndexAll     = 24
	versionNoInitialCap = 25 // for vectors that are to come
	versionRerank       = 27
	minVersion          = 18
	maxVersion          = 27
)

// ReadIndexes returns the definitions that such data has, each as Restore wants it.
func ReadIndexes(in object.Reader, version int) (definitions []string, err error) {
	if version < minVersion || version > maxVersion {
		return nil, fmt.Errorf("search indexes: version %d of their definitions is unknown", version)
	}
	r := indexReader{in: in, version: version}
	for n := r.uint(); n > 0 && r.err == nil; n-- {
		var text []byte
		for _, command := range r.index() {
			text = resp.AppendCommandArgs(text, command)
		}
		definitions = append(definitions, string(text))
	}
	return definitions, r.err
}

// indexReader reads parts until the first error.
type indexReader struct {
	in      object.Reader
	version int
	err     error
}

func (r *indexReader) uint() uint64 {
	if r.err != nil {
		return 0
	}
	n, err := r.in.Uint()
	r.err = err
	return n
}

func (r *indexReader) double() string {
	if r.err != nil {
		return ""
	}
	f, err := r.in.Float()
	r.err = err
	return strconv.FormatFloat(f, 'g', -1, 64)
}

func (r *indexReader) string() string {
	if r.err != nil {
		return ""
	}
	text, err := r.in.Text()
	r.err = err
	return strings.TrimSuffix(string(text), "\x00")
}

// strings reads a number, and as many texts.
func (r *indexReader) strings() (all []string) {
	for n := r.uint(); n > 0 && r.err == nil; n-- {
		all = append(all, r.string())
	}
	return all
}

// enum is one of some words, by its number.
func (r *indexReader) enum(what string, words ...string) string {
	n := r.uint()
	if r.err == nil && n >= uint64(len(words)) {
		r.err = fmt.Errorf("search indexes: a definition has the unknown %s %d", what, n)
	}
	if r.err != nil {
		return ""
	}
	return words[n]
}

// languages are in the order of their numbers.
var languages = strings.Fields(`
	english arabic basque catalan chinese danish dutch finnish french german greek hindi hungarian italian indonesian
	irish lithuanian nepali norwegian portuguese romanian russian spanish swedish tamil turkish armenian serbian yiddish
	tagalog
`)

// A flag has a word in FT.CREATE, if it is set or if it is not.
type flagOption struct {
	bit     uint64
	set     bool
	keyword string
}

// index returns the commands that make an index.
func (r *indexReader) index() (commands [][][]byte) {
	name, flags := r.string(), r.uint()
	schema := []string{"SCHEMA"}
	for n := r.uint(); n > 0 && r.err == nil; n-- {
		schema = append(schema, r.field()...)
	}
	create := append([]string{"FT.CREATE", name}, r.rule()...)
	create = append(create, keywords(flags, []flagOption{
		{0x01, false, "NOOFFSETS"}, {0x40, false, "NOHL"}, {0x02, false, "NOFIELDS"}, {0x10, false, "NOFREQS"},
		{0x80, true, "MAXTEXTFIELDS"},
	})...)
	if flags&0x08 != 0 {
		stopWords := r.strings()
		create = append(append(create, "STOPWORDS", strconv.Itoa(len(stopWords))), stopWords...)
	}
	if flags&0x100 != 0 {
		for n := r.uint(); n > 0 && r.err == nil; n-- {
			word := r.string()
			for _, group := range r.strings() {
				commands = append(commands, resp.Args("FT.SYNUPDATE", name, group, "SKIPINITIALSCAN", word))
			}
		}
	}
	if ms := r.uint(); flags&0x200 != 0 {
		create = append(create, "TEMPORARY", strconv.FormatUint(max(1, ms/1000), 10))
	}
	for _, alias := range r.strings() {
		commands = append(commands, resp.Args("FT.ALIASADD", alias, name))
	}
	return slices.Insert(commands, 0, resp.Args(append(create, schema...)...))
}

func keywords(flags uint64, options []flagOption) (all []string) {
	for _, f := range options {
		if flags&f.bit != 0 == f.set {
			all = append(all, f.keyword)
		}
	}
	return all
}

// rule reads which keys the index covers.
func (r *indexReader) rule() (args []string) {
	args = append(args, "ON", r.string())
	prefixes := r.strings()
	args = append(append(args, "PREFIX", strconv.Itoa(len(prefixes))), prefixes...)
	for _, option := range []string{"FILTER", "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"} {
		if r.uint() != 0 {
			args = append(args, option, r.string())
		}
	}
	args = append(args, "SCORE", r.double(), "LANGUAGE", r.enum("language", languages...))
	if r.version >= versionIndexAll && r.uint() != 0 {
		args = append(args, "INDEXALL", "ENABLE")
	}
	return args
}

// field reads what an index knows of a field.
func (r *indexReader) field() (args []string) {
	name := r.string()
	identifier := name
	if r.uint() != 0 {
		identifier = r.string()
	}
	kind, options := r.uint(), r.uint()
	r.uint() // where the index keeps what it is sorted by
	args = append(args, identifier, "AS", name)
	switch kind {
	case 0x01:
		r.uint() // the field's place among those of texts
		args = append(args, "TEXT", "WEIGHT", r.double())
		args = append(args, keywords(options, []flagOption{{0x02, true, "NOSTEM"}, {0x40, true, "WITHSUFFIXTRIE"}})...)
		if options&0x08 != 0 {
			args = append(args, "PHONETIC", "dm:en")
		}
	case 0x02:
		args = append(args, "NUMERIC")
	case 0x04:
		args = append(args, "GEO")
	case 0x08:
		args = append(args, "TAG")
		args = append(args, keywords(r.uint(), []flagOption{{0x01, true, "CASESENSITIVE"}})...)
		args = append(args, keywords(options, []flagOption{{0x40, true, "WITHSUFFIXTRIE"}})...)
		if separator := r.string(); separator != "" {
			args = append(args, "SEPARATOR", separator)
		}
	case 0x10:
		args = append(args, r.vector()...)
	case 0x20:
		args = append(args, "GEOSHAPE", r.enum("coordinates", "FLAT", "SPHERICAL"))
	default:
		r.err = fmt.Errorf("search indexes: the field %q has the unknown type %d", name, kind)
	}
	if kind == 0x01 || kind == 0x08 {
		args = append(args, keywords(options, []flagOption{{0x100, true, "INDEXEMPTY"}})...)
	}
	args = append(args, keywords(options, []flagOption{{0x200, true, "INDEXMISSING"}, {0x01, true, "SORTABLE"}})...)
	if options&0x21 == 0x21 {
		args = append(args, "UNF")
	}
	return append(args, keywords(options, []flagOption{{0x04, true, "NOINDEX"}})...)
}

// vector reads how an index keeps the vectors of a field.
func (r *indexReader) vector() (args []string) {
	if r.version >= versionVectorSize {
		r.uint()
	}
	algorithms := []string{"FLAT", "HNSW", "", "SVS-VAMANA"}
	algorithm := r.enum("algorithm", algorithms...)
	if algorithm == "" { // new vectors are put aside first
		algorithm = r.enum("algorithm", algorithms...)
		r.uint() // how many
	}
	kind := r.enum("type", "FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16", "INT8", "UINT8")
	args = append(args, "TYPE", kind, "DIM", strconv.FormatUint(r.uint(), 10))
	args = append(args, "DISTANCE_METRIC", r.enum("metric", "L2", "IP", "COSINE"))
	if r.version >= versionMultiVector {
		r.uint()
	}
	if r.version < versionNoInitialCap {
		r.uint()
	}
	switch algorithm {
	case "FLAT":
		if r.version < versionNoInitialCap {
			r.uint() // vectors in a block
		}
	case "HNSW":
		for _, name := range []string{"M", "EF_CONSTRUCTION", "EF_RUNTIME"} {
			args = append(args, name, strconv.FormatUint(r.uint(), 10))
		}
		if r.version >= versionNoInitialCap {
			args = append(args, "EPSILON", r.double())
		}
		if r.version >= versionRerank {
			r.uint()
		}
	default:
		for range 5 { // sizes of another graph
			r.uint()
		}
		r.double()
	}
	return append([]string{"VECTOR", algorithm, strconv.Itoa(len(args))}, args...)
}
