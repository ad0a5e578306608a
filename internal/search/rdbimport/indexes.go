package rdbimport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/storage/object"
)

// IndexesType is the module type name under which RediSearch saves its index definitions. The layout is:
//
//	number of indexes; for each: name, flags, fields, rule, stop words, synonyms, idle timeout, aliases
//
// The rule selects the keys to index. The values are NUL-terminated strings, unsigned integers and doubles.
const IndexesType = "ft_index0"

// The encoding versions in which RediSearch changed the layout. Versions from minVersion to maxVersion are supported.
const (
	versionVectorSize   = 20 // added the size of a vector
	versionMultiVector  = 21 // added the flag for multi-value vector fields
	versionIndexAll     = 24
	versionNoInitialCap = 25 // removed the initial capacity and block size of vector indexes
	versionRerank       = 27
	versionCompression  = 28 // added the compression of HNSW fields
	minVersion          = 18
	maxVersion          = 29 // differs from 28 only for indexes on disk, which Redis Open Source lacks
)

// readIndexes converts aux data of IndexesType, in the given encoding version, to one definition per index. A
// definition is a sequence of RESP-encoded commands: FT.CREATE, followed by any FT.SYNUPDATE and FT.ALIASADD.
func readIndexes(in object.Reader, version int) (definitions []string, err error) {
	r := indexReader{in: in, version: version}
	n := r.uint()
	if n > 0 && (version < minVersion || version > maxVersion) {
		return nil, fmt.Errorf("RediSearch index definitions: unsupported encoding version %d", version)
	}
	for ; n > 0 && r.err == nil; n-- {
		var text []byte
		for _, command := range r.index() {
			text = resp.AppendCommandArgs(text, command)
		}
		if r.err == nil {
			definitions = append(definitions, string(text))
		}
	}
	return definitions, r.err
}

// indexReader reads index definitions. After the first error, all reads return zero values.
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

// double reads a double and formats it as a command argument.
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

// strings reads a count followed by that many strings.
func (r *indexReader) strings() (all []string) {
	for n := r.uint(); n > 0 && r.err == nil; n-- {
		all = append(all, r.string())
	}
	return all
}

// enum reads an integer and returns the word with that index. enumName is used in error messages.
func (r *indexReader) enum(enumName string, words ...string) string {
	n := r.uint()
	if r.err == nil && n >= uint64(len(words)) {
		r.err = fmt.Errorf("RediSearch index definitions: unknown %s %d", enumName, n)
	}
	if r.err != nil {
		return ""
	}
	return words[n]
}

// languages lists RediSearch's languages in the order of their numeric codes.
var languages = strings.Fields(`
	english arabic basque catalan chinese danish dutch finnish french german greek hindi hungarian italian indonesian
	irish lithuanian nepali norwegian portuguese romanian russian spanish swedish tamil turkish armenian serbian yiddish
	tagalog malay
`)

// flagOption maps a flag bit to a keyword of FT.CREATE. If whenSet is true, the keyword applies when the bit is set;
// otherwise it applies when the bit is clear.
type flagOption struct {
	bit     uint64
	whenSet bool
	keyword string
}

// index reads one index and returns the commands that create it.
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

// keywords returns the keywords of the options that apply to flags.
func keywords(flags uint64, options []flagOption) (all []string) {
	for _, f := range options {
		if flags&f.bit != 0 == f.whenSet {
			all = append(all, f.keyword)
		}
	}
	return all
}

// rule reads the rule that selects the keys of an index, and returns it as options of FT.CREATE.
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

// field reads one field and returns its SCHEMA arguments.
func (r *indexReader) field() (args []string) {
	name := r.string()
	identifier := name
	if r.uint() != 0 {
		identifier = r.string()
	}
	kind, options := r.uint(), r.uint()
	r.uint() // position among the SORTABLE fields; not needed
	args = append(args, identifier, "AS", name)
	switch kind {
	case 0x01:
		r.uint() // text field ID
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
		r.err = fmt.Errorf("RediSearch index definitions: field %q has unknown type %d", name, kind)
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

// vector reads the parameters of a VECTOR field and returns its SCHEMA arguments.
func (r *indexReader) vector() (args []string) {
	if r.version >= versionVectorSize {
		r.uint()
	}
	algorithms := []string{"FLAT", "HNSW", "", "SVS-VAMANA"}
	algorithm := r.enum("algorithm", algorithms...)
	if algorithm == "" { // a tiered index, which buffers new vectors; the real algorithm follows
		algorithm = r.enum("algorithm", algorithms...)
		r.uint() // threshold of the tiered index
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
			r.uint() // block size
		}
	case "HNSW":
		for _, name := range []string{"M", "EF_CONSTRUCTION", "EF_RUNTIME"} {
			args = append(args, name, strconv.FormatUint(r.uint(), 10))
		}
		if r.version >= versionNoInitialCap {
			args = append(args, "EPSILON", r.double())
		}
		if r.version >= versionCompression {
			r.uint() // type of compression, which is ignored
			r.uint() // its training threshold
		}
		if r.version >= versionRerank {
			r.uint()
		}
	default:
		for range 5 { // SVS-VAMANA parameters, which are ignored
			r.uint()
		}
		r.double()
	}
	return append([]string{"VECTOR", algorithm, strconv.Itoa(len(args))}, args...)
}
