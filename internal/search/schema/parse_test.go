package schema

import (
	"bytes"
	"strings"
	"testing"
)

// invalidSchemas lists invalid definitions with the error messages of RediSearch 8.0.
var invalidSchemas = []struct{ text, want string }{
	{"", "SEARCH_PARSE_ARGS No schema found"},
	{"SCHEMA", "SEARCH_PARSE_ARGS Fields arguments are missing"},
	{"FOO SCHEMA a TEXT", "SEARCH_ARG_UNRECOGNIZED Unknown argument `FOO`"},
	{"ON STRING SCHEMA a TEXT", "SEARCH_ADD_ARGS Invalid rule type: STRING"},
	{"PREFIX SCHEMA a TEXT", "SEARCH_PARSE_ARGS Bad arguments for PREFIX: Could not convert argument to expected type"},
	{"LANGUAGE SCHEMA a TEXT", "SEARCH_ADD_ARGS Invalid language"},
	{"SCORE 2 SCHEMA a TEXT", "SEARCH_ADD_ARGS Invalid score"},
	{"STOPWORDS -1 SCHEMA a TEXT", "SEARCH_PARSE_ARGS Bad arguments for STOPWORDS: Value is outside acceptable bounds"},
	{"INDEXALL FOO SCHEMA a TEXT", "SEARCH_ADD_ARGS Invalid argument for `INDEXALL`, use ENABLE/DISABLE"},
	{"SCHEMA a AS", "SEARCH_PARSE_ARGS AS requires an argument"},
	{"SCHEMA a AS b", "SEARCH_PARSE_ARGS Field `b` does not have a type"},
	{"SCHEMA a FOO", "SEARCH_PARSE_ARGS Invalid field type for field `a`"},
	{"SCHEMA a TEXT a TEXT", "SEARCH_QUERY_BAD Duplicate field in schema - a"},
	{"SCHEMA a TEXT WEIGHT x", "SEARCH_PARSE_ARGS Bad arguments for weight: Could not convert argument to " +
		"expected type"},
	{"SCHEMA a TEXT PHONETIC", "SEARCH_PARSE_ARGS PHONETIC requires an argument"},
	{"SCHEMA a TAG SEPARATOR ab", "SEARCH_PARSE_ARGS Tag separator must be a single character. Got `ab`"},
	{"SCHEMA a NUMERIC NOSTEM", "SEARCH_PARSE_ARGS Field `NOSTEM` does not have a type"},
	{"SCHEMA v VECTOR", "SEARCH_PARSE_ARGS Bad arguments for vector similarity algorithm: Expected an argument, " +
		"but none provided"},
	{"SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 2",
		"SEARCH_PARSE_ARGS Missing mandatory parameter: cannot create FLAT index without specifying " +
			"DISTANCE_METRIC argument"},
	{"SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 0 DISTANCE_METRIC L2",
		"SEARCH_PARSE_ARGS Bad arguments for vector similarity FLAT index `DIM`: Value is outside acceptable bounds"},
	{"SCHEMA v VECTOR HNSW 6 TYPE FLOAT32",
		"SEARCH_PARSE_ARGS Bad arguments for vector similarity: not enough arguments"},
	{"SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 300000 DISTANCE_METRIC L2",
		"SEARCH_LIMIT_OVER Vector index element size 1200000 exceeded maximum size allowed by server limit which is " +
			"1048576"},
	{"SCHEMA v VECTOR SVS-VAMANA 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 REDUCE 1",
		"SEARCH_PARSE_ARGS REDUCE is irrelevant when compression is not of type LeanVec"},
	{"SCHEMA v VECTOR SVS-VAMANA 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 TRAINING_THRESHOLD 2000",
		"SEARCH_PARSE_ARGS TRAINING_THRESHOLD is irrelevant when compression was not requested"},
	{"SCHEMA v VECTOR SVS-VAMANA 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 COMPRESSION LVQ8 TRAINING_THRESHOLD 9",
		"SEARCH_PARSE_ARGS Invalid TRAINING_THRESHOLD: cannot be lower than DEFAULT_BLOCK_SIZE (1024)"},
}

func TestInvalidSchemas(t *testing.T) {
	for _, c := range invalidSchemas {
		if _, err := Parse(bytes.Fields([]byte(c.text))); err == nil || err.Error() != c.want {
			t.Errorf("%s: %v, want %s", c.text, err, c.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, c := range invalidSchemas {
		f.Add(c.text)
	}
	f.Add("ON JSON PREFIX 2 a b FILTER @a>1 LANGUAGE_FIELD l SCORE 0.5 TEMPORARY 9 NOHL STOPWORDS 0 SCHEMA $.a AS a " +
		"TEXT NOSTEM WEIGHT 2 PHONETIC dm:en SORTABLE UNF b TAG SEPARATOR ; CASESENSITIVE INDEXEMPTY c NUMERIC NOINDEX")
	f.Add("SCHEMA v VECTOR HNSW 12 TYPE FLOAT64 DIM 3 DISTANCE_METRIC IP M 4 EF_CONSTRUCTION 5 EF_RUNTIME 6")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := Parse(bytes.Fields([]byte(text)))
		if err != nil {
			if strings.ContainsAny(err.Error(), "\r\n") {
				t.Errorf("%q: error %q contains a line break", text, err)
			}
			return
		}
		for i, field := range s.Fields {
			if s.Lookup(field.Name) != i {
				t.Errorf("%q: Lookup does not find field %d", text, i)
			}
		}
	})
}

// TestClampDropsMaxTextFields checks that a definition which earlier versions accepted still loads.
func TestClampDropsMaxTextFields(t *testing.T) {
	args := bytes.Fields([]byte("MAXTEXTFIELDS NOFIELDS maxtextfields SCHEMA t TEXT"))
	if changes := Clamp(args); len(changes) != 1 {
		t.Errorf("changes: %q", changes)
	}
	if s, err := Parse(args); err != nil || s.MaxTextFields || !s.NoFields {
		t.Errorf("got %+v, %v", s, err)
	}
}
