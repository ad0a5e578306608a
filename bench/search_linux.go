package main

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/test/oracle"
)

// searchData is a synthetic corpus. Each document has a text of 20 words, one of 1000 tags and one of 1000 numbers. The
// first len(vectors) documents also have a vector. Word frequencies follow a Zipf distribution, as in natural language.
type searchData struct {
	words   []string // in order of decreasing frequency
	texts   []string
	vectors vectorData
}

const (
	commonWords  = 20  // the most frequent words; nearly every text contains some of them
	typicalWords = 500 // words with a frequency rank from commonWords up to this limit serve as typical query terms

	maxWithVectors = 100_000 // maximum number of documents with a vector
)

func newSearchData(n int) *searchData {
	r := rand.New(rand.NewPCG(1, 0))
	d := &searchData{
		words: make([]string, 100_000), texts: make([]string, n), vectors: newVectorData(min(n/2, maxWithVectors), 3),
	}
	syllables := strings.Fields("ba con der el fi gra hos in jo kur lan mi nor ol pre qua ri ser tra un ver wi ex ya")
	endings := []string{"", "s", "ing", "ed", "ation", "er", "ly", ""}
	for i := range d.words {
		for range 1 + r.IntN(4) {
			d.words[i] += syllables[r.IntN(len(syllables))]
		}
		d.words[i] += endings[r.IntN(len(endings))]
	}
	common := rand.NewZipf(r, 1.1, 8, uint64(len(d.words)-1))
	for i := range d.texts {
		text := make([]string, 20)
		for k := range text {
			text[k] = d.words[common.Uint64()]
		}
		d.texts[i] = strings.Join(text, " ")
	}
	return d
}

// put returns the command that writes document i.
func (d *searchData) put(prefix string, i int) []string {
	attribute := strconv.Itoa(i * 7919 % 1000)
	argv := []string{"HSET", prefix + strconv.Itoa(i), "text", d.texts[i], "tag", "t" + attribute, "number", attribute}
	if i < len(d.vectors) {
		argv = append(argv, "vector", d.vectors.blob(i))
	}
	return argv
}

// searchRow describes one kind of query.
type searchRow struct {
	name      string
	query     func(d *searchData, i int) string
	hasVector bool // the query takes the vector $v and yields a distance
}

// word returns a word whose frequency rank is in [from, to), chosen by i.
func (d *searchData) word(from, to, i int) string { return d.words[from+i*7919%(to-from)] }

var searchRows = []searchRow{
	{"two_common_words", func(d *searchData, i int) string {
		return d.word(0, commonWords, i) + " " + d.word(0, commonWords, i+1)
	}, false},
	{"two_typical_words", func(d *searchData, i int) string {
		return d.word(commonWords, typicalWords, i) + " " + d.word(commonWords, typicalWords, i+1)
	}, false},
	{"prefix", func(d *searchData, i int) string {
		return (d.word(commonWords, typicalWords, i) + "a")[:3] + "*"
	}, false},
	{"tag", func(_ *searchData, i int) string { return fmt.Sprintf("@tag:{t%d}", i%1000) }, false},
	{"number", func(_ *searchData, i int) string { return fmt.Sprintf("@number:[%d %[1]d]", i%1000) }, false},
	{"nearest", fixedQuery("*=>[KNN 10 @vector $v AS distance]"), true},
	{"nearest_of_half", fixedQuery("(@number:[0 499])=>[KNN 10 @vector $v AS distance]"), true},
	{"within_radius", fixedQuery("@vector:[VECTOR_RANGE 0.2 $v]=>{$YIELD_DISTANCE_AS: distance}"), true},
}

func fixedQuery(query string) func(*searchData, int) string {
	return func(*searchData, int) string { return query }
}

// command returns the row's i-th search command.
func (r *searchRow) command(d *searchData, i int) []string {
	if r.hasVector {
		return []string{"FT.SEARCH", "index", r.query(d, i), "PARAMS", "2", "v", d.vectors.blob(i * 7),
			"SORTBY", "distance", "RETURN", "1", "distance", "DIALECT", "2"}
	}
	return []string{"FT.SEARCH", "index", r.query(d, i), "VERBATIM", "NOCONTENT", "DIALECT", "2"}
}

// measureSearch writes the table of search results for the servers that searchServers selects.
func measureSearch(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	n, queries := 1_000_000, 500
	if s.quick {
		n, queries = 20_000, 200
	}
	if !s.wants("search/") {
		return nil
	}
	data := newSearchData(n)
	fmt.Fprintf(w, "\n## Search\n\n"+
		"The index covers %d hashes, each with a text of 20 words, a tag and a number; %d of them also have a "+
		"vector of %d dimensions. One client runs %d searches of each kind, with 10 results per search. The HSET "+
		"rows write the documents, and the without_index rows write them to keys that no index covers. The query "+
		"two_common_words intersects two of the 20 most frequent words, and two_typical_words two words that rank "+
		"between 21 and 500 in frequency. The query prefix matches a three-letter prefix, and tag and number each "+
		"match one document in 1000. The query nearest is a KNN search, nearest_of_half is a KNN search with a "+
		"filter that matches half of the documents, and within_radius is a vector range query. CPU is the server's "+
		"CPU time per command in microseconds, including background work. The bytes column is the index's share of "+
		"`used_memory` per document. The GET rows show the latency of a GET sent every %.1f ms: first on an idle "+
		"server, then while %d clients search and one client writes, and finally under the same load while a second "+
		"index over as many hashes is being built (its backfill).\n\n"+
		"| row | server | CPU us | p50 ms | p99 ms | bytes |\n"+
		"|---|---|--:|--:|--:|--:|\n",
		n, len(data.vectors), vectorDim, queries, ms(probeInterval), len(searchRows))
	for _, bin := range s.searchServers(pair[0]) {
		if err := measureIndex(w, bin, data, queries); err != nil {
			return fmt.Errorf("%s: search: %w", bin.Name, err)
		}
	}
	return nil
}

// runs all search measurements on a new server and writes the report rows.
func measureIndex(w *bytes.Buffer, bin oracle.Binary, data *searchData, queries int) error {
	srv, err := start(bin, nil)
	if err != nil {
		return err
	}
	defer srv.stop()
	c, err := srv.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	row := func(name, cpu string, latencies []time.Duration, size string) {
		line := fmt.Sprintf("| search/%s | %s | %s | | | %s |", name, bin.Name, cpu, size)
		if len(latencies) > 0 {
			slices.Sort(latencies)
			line = fmt.Sprintf("| search/%s | %s | %s | %.3f | %.3f | %s |", name, bin.Name, cpu,
				ms(latencies[len(latencies)/2]), ms(latencies[len(latencies)*99/100]), size)
		}
		progress("%s", line)
		w.WriteString(line + "\n")
	}
	if r, err := c.Do("FT._LIST"); err != nil || r.IsError() {
		progress("%s does not support search: %s", bin.Name, r)
		return err
	}
	if err := srv.fillIndex(c, data, row); err != nil {
		return err
	}
	var others []work
	for _, r := range searchRows {
		search := func(c *oracle.Client, i int) error { return replyErr(c.Do(r.command(data, i)...)) }
		others = append(others, search)
		cpu, latencies, err := srv.timeCalls(queries, func(i int) error { return search(c, i) })
		if err != nil {
			return err
		}
		row(r.name, cpu, latencies, "")
	}
	others = append(others, func(c *oracle.Client, i int) error {
		return replyErr(c.Do(data.put("document:", i*31%len(data.texts))...))
	})
	if err := srv.writeGetRows(row, others); err != nil {
		return err
	}
	create := "FT.CREATE second PREFIX 1 other: SCHEMA text TEXT tag TAG number NUMERIC"
	if err := replyErr(c.Do(strings.Fields(create)...)); err != nil {
		return err
	}
	latencies, err := srv.probeDuringWork(others)
	if err == nil {
		row("GET_during_backfill", "", latencies, "")
	}
	return err
}

// fillIndex creates the index and writes the documents twice: first under a key prefix that is not indexed, then under
// the indexed prefix. The difference between the two runs is the cost of indexing.
func (s *server) fillIndex(
	c *oracle.Client, data *searchData, row func(_, _ string, _ []time.Duration, _ string),
) error {
	create := strings.Fields("FT.CREATE index PREFIX 1 document: SCHEMA text TEXT tag TAG number NUMERIC " +
		"vector VECTOR HNSW 6 TYPE FLOAT32 DISTANCE_METRIC COSINE DIM " + strconv.Itoa(vectorDim))
	if err := replyErr(c.Do(create...)); err != nil {
		return err
	}
	for _, batch := range []struct {
		name     string
		from, to int
	}{{"HSET", len(data.vectors), len(data.texts)}, {"HSET_with_vector", 0, len(data.vectors)}} {
		cpuUnindexed, bytesUnindexed, err := s.write(c, data, "other:", batch.from, batch.to)
		if err != nil {
			return err
		}
		cpu, bytes, err := s.write(c, data, "document:", batch.from, batch.to)
		if err != nil {
			return err
		}
		row(batch.name+"_without_index", cpuUnindexed, nil, "")
		row(batch.name, cpu, nil, strconv.FormatInt(bytes-bytesUnindexed, 10))
	}
	return nil
}

// write writes the documents in [from, to). It returns the CPU time in microseconds and the memory in bytes, both per
// document.
func (s *server) write(c *oracle.Client, data *searchData, prefix string, from, to int) (string, int64, error) {
	before, err := infoField(c, "used_memory")
	began, cpuErr := cpuTime(s.PID())
	if err := cmp.Or(err, cpuErr); err != nil {
		return "", 0, err
	}
	n := to - from
	if err := pipeline(c, n, func(i int) []string { return data.put(prefix, from+i) }); err != nil {
		return "", 0, err
	}
	time.Sleep(cooldown) // let background indexing finish
	after, err := infoField(c, "used_memory")
	ended, cpuErr := cpuTime(s.PID())
	cpu := fmt.Sprintf("%.1f", float64((ended-began).Microseconds())/float64(n))
	return cpu, (after - before) / int64(n), cmp.Or(err, cpuErr)
}
