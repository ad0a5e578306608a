package rdbimport

import (
	"errors"
	"regexp"
	"strings"
	"testing"
)

// moduleData is a sequence of module values: integers, doubles and strings.
type moduleData []any

func next[T any](p *moduleData) (value T, err error) {
	if len(*p) == 0 {
		return value, errors.New("the data ends")
	}
	value, ok := (*p)[0].(T)
	if !ok {
		return value, errors.New("another kind of part")
	}
	*p = (*p)[1:]
	return value, nil
}

func (p *moduleData) Uint() (uint64, error) {
	n, err := next[int](p)
	return uint64(n), err
}

func (p *moduleData) Int() (int64, error)     { return 0, errors.New("there are none") }
func (p *moduleData) Float() (float64, error) { return next[float64](p) }

func (p *moduleData) Text() ([]byte, error) {
	s, err := next[string](p)
	return []byte(s), err
}

// twoIndexes is Redis 8.0's encoding of two indexes.
var twoIndexes = moduleData{
	2,
	"docs\x00", 0x1 | 0x2 | 0x8 | 0x10 | 0x40 | 0x100, 4,
	"title\x00", 0, 0x01, 0x01 | 0x02 | 0x20, 0, 0, 2.5,
	"g\x00", 1, "group\x00", 0x08, 0x100 | 0x200, -1, 0x1 | 0x2 | 0x4, ";",
	"price\x00", 0, 0x02, 0x01, 1,
	"place\x00", 0, 0x04, 0x04, -1,
	"HASH\x00", 2, "a:\x00", "b:\x00", 1, "@price>1\x00", 0, 1, "rank\x00", 0, 0.5, 8, 1,
	2, "the", "of", // stop words
	1, "car\x00", 1, "vehicles\x00", // synonyms
	0, 1, "books\x00",

	"vectors\x00", 0x1 | 0x2 | 0x10 | 0x40 | 0x200, 3,
	"v\x00", 1, "$.v\x00", 0x10, 0, -1, 16, 2, 1, 1024, 0, 4, 2, 0, 0, 24, 300, 20,
	"w\x00", 1, "$.w\x00", 0x10, 0, -1, 8, 0, 3, 4, 1, 1, 0, 1024,
	"s\x00", 1, "$.s\x00", 0x20, 0, -1, 1,
	"JSON\x00", 1, "\x00", 0, 0, 0, 0, 1.0, 0, 0,
	60000, 0,
}

// lengthLine matches the RESP header of an array or bulk string.
var lengthLine = regexp.MustCompile(`^[*$]\d+$`)

func TestReadIndexes(t *testing.T) {
	p := append(moduleData{}, twoIndexes...)
	definitions, err := readIndexes(&p, 24)
	if err != nil || len(p) != 0 {
		t.Fatalf("%v; left are %v", err, p)
	}
	var got []string
	for _, text := range definitions {
		var words []string
		for _, value := range strings.Split(text, "\r\n") {
			if !lengthLine.MatchString(value) {
				words = append(words, value)
			}
		}
		got = append(got, strings.Join(words, " "))
	}
	want := []string{
		"FT.CREATE docs ON HASH PREFIX 2 a: b: FILTER @price>1 SCORE_FIELD rank SCORE 0.5 LANGUAGE french " +
			"INDEXALL ENABLE STOPWORDS 2 the of SCHEMA title AS title TEXT WEIGHT 2.5 NOSTEM SORTABLE UNF " +
			"group AS g TAG CASESENSITIVE SEPARATOR ; INDEXEMPTY INDEXMISSING price AS price NUMERIC SORTABLE " +
			"place AS place GEO NOINDEX FT.SYNUPDATE docs vehicles SKIPINITIALSCAN car FT.ALIASADD books docs ",
		"FT.CREATE vectors ON JSON PREFIX 1  SCORE 1 LANGUAGE english TEMPORARY 60 SCHEMA $.v AS v VECTOR HNSW 12 " +
			"TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE M 24 EF_CONSTRUCTION 300 EF_RUNTIME 20 " +
			"$.w AS w VECTOR FLAT 6 TYPE FLOAT16 DIM 4 DISTANCE_METRIC IP $.s AS s GEOSHAPE SPHERICAL ",
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("got  %s\nwant %s", got[i], want[i])
		}
	}
	for n := range twoIndexes { // truncated data
		p := append(moduleData{}, twoIndexes[:n]...)
		if _, err := readIndexes(&p, 24); err == nil {
			t.Errorf("no error after %d parts", n)
		}
	}
}

// The data is written by hand from the published layout.
func TestIndexesOfRedis812(t *testing.T) {
	for _, version := range []int{28, 29} {
		p := moduleData{
			1, "index\x00", 0x53, 2,
			"v\x00", 0, 0x10, 0, -1, 16, 2, 1, 1024, 0, 4, 2, 0, 24, 300, 20, 0.01,
			1, 10240, 0, // compression, training threshold, reranking
			"price\x00", 0, 0x02, 0, -1,
			"HASH\x00", 1, "\x00", 0, 0, 0, 0, 1.0, 30, 0,
			0, 0,
		}
		got, err := readIndexes(&p, version)
		if err != nil || len(p) != 0 || !strings.Contains(got[0], "malay") || !strings.Contains(got[0], "NUMERIC") {
			t.Errorf("version %d: got %q, %v; left are %v", version, got, err, p)
		}
	}
}

func TestUnreadableIndexes(t *testing.T) {
	truncated := twoIndexes[:len(twoIndexes)-1]
	if got, err := readIndexes(&truncated, 24); err == nil || len(got) != 1 {
		t.Errorf("got %q, %v; want only the complete index, and an error", got, err)
	}
	if _, err := readIndexes(&moduleData{0}, maxVersion+1); err != nil {
		t.Errorf("no indexes in a future version: %v", err)
	}
}
