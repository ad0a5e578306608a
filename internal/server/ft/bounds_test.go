package ft_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

const hnswField = " v vector hnsw 8 type uint8 dim 2 distance_metric l2 "

// startWithVectors returns a client of a server whose index i has 30 documents. Each vector is a two-byte string.
func startWithVectors(t *testing.T) *servertest.Client {
	c := servertest.Start(t, 1).Dial()
	c.Want("ft.create i schema t text n numeric sortable p geo"+hnswField+"m 4", "OK")
	for i := range 30 {
		c.Want(fmt.Sprintf(`hset d:%d t "red fox" n %d p 1,1 v %02d`, i, i, i), "4")
	}
	return c
}

// FT.CREATE and FT.ALTER reject values that would make indexing fail.
func TestBoundsOfDefinitions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema n numeric", "OK")
		for _, field := range []string{
			hnswField + "m 1025", hnswField + "m 2147483647", hnswField + "graph_max_degree 1025", hnswField + "epsilon inf",
			hnswField + "ef_construction 2147483648", hnswField + "ef_runtime 2147483648",
			" t text weight inf", " t text weight -1e10",
		} {
			for _, command := range []string{"ft.create j schema", "ft.alter i schema add"} {
				if got := c.Line(command + field); !strings.HasSuffix(got.Str, "outside acceptable bounds") {
					t.Errorf("%s%s: %s", command, field, got)
				}
			}
		}
		c.Want("ft.alter i schema add"+hnswField+"m 1024", "OK")
	})
}

// A stop word before KNN matches everything, with or without FILTER.
func TestStopWordBeforeFilteredKNN(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := startWithVectors(t)
		const rest = " params 2 b 00 nocontent dialect 2"
		c.Want(`ft.search i "(the)=>[KNN 1 @v $b]"`+rest, "*[:1 $d:0 ]")
		c.Want(`ft.search i "(the)=>[KNN 1 @v $b]" filter n 5 6`+rest, "*[:1 $d:5 ]")
		c.Want(`ft.search i "(-the)=>[KNN 1 @v $b]" geofilter p 1 1 1 km`+rest, "*[:1 $d:0 ]")
	})
}

// Any K up to the limit finds all documents that pass the filter.
func TestHugeKNN(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := startWithVectors(t)
		const line = `ft.search i "@n:[0 9]=>[KNN %s @v $b]" params 2 b 00 limit 0 0 dialect 2`
		for _, k := range []string{"2147483648", "144115188075855872", "288230376151711744"} {
			c.Want(fmt.Sprintf(line, k), "*[:10 ]")
		}
		for _, k := range []string{"288230376151711745", "9223372036854775807", "99999999999999999999"} {
			c.Want(fmt.Sprintf(line, k), "-SEARCH_QUERY_BAD Error parsing vector similarity query: query KNN K "+
				"parameter is too large, "+
				"must not exceed 288230376151711744")
		}
	})
}

// A timeout that would overflow a time.Duration does not expire immediately.
func TestHugeTimeout(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := startWithVectors(t)
		c.Want("ft.config set timeout 9223372036854775807", "OK")
		c.Want("ft.search i red limit 0 0", "*[:30 ]")
		c.Want("ft.spellcheck i red", "*[]")
	})
}

// TestExtremeNumbers substitutes extreme values for each # in a list of commands. No command may panic.
func TestExtremeNumbers(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := startWithVectors(t)
		c.Want("ft.sugadd s fox 1", "1")
		const params, hybrid = " params 2 b 00 dialect 2", "ft.hybrid i search red vsim @v $b "
		for _, template := range []string{
			`ft.search i "*=>[KNN # @v $b]"` + params,
			`ft.search i "red=>[KNN # @v $b]" sortby n` + params,
			`ft.search i "red=>[KNN 3 @v $b EF_RUNTIME #]"` + params,
			`ft.search i "red=>[KNN 3 @v $b BATCH_SIZE #]"` + params,
			`ft.search i "red=>[KNN $k @v $b]" params 4 k # b 00 dialect 2`,
			`ft.search i "@v:[VECTOR_RANGE # $b]=>{$epsilon: #}"` + params,
			`ft.search i "(red fox)=>{$weight: #} | red=>{$weight: #}" withscores explainscore`,
			`ft.search i "(red fox)=>{$slop: #}"`, `ft.search i "@p:[1 1 # km]"`, `ft.search i "@n:[# #]"`,
			`ft.profile i search query "red=>[KNN # @v $b]"` + params,
			`ft.aggregate i "red=>[KNN # @v $b]"` + params,
			`ft.search i "red fox" slop #`, "ft.search i red limit # #", "ft.search i red timeout #",
			"ft.search i red summarize frags # len #", "ft.search i red filter n # #", "ft.search i red return #",
			"ft.search i red geofilter p # # # km", "ft.search i red geofilter p 1 1 # km",
			"ft.aggregate i * limit # #", "ft.aggregate i * sortby 1 @n max #", "ft.aggregate i * load #",
			"ft.aggregate i * withcursor count # maxidle #", "ft.cursor read i # count #",
			"ft.aggregate i * groupby 0 reduce random_sample 2 @n #",
			"ft.aggregate i * groupby 0 reduce quantile 2 @n #",
			`ft.aggregate i * load 1 @t apply "substr(@t, #, #)" as s`,
			hybrid + "knn 4 k # ef_runtime # params 2 b 00", hybrid + "range 4 radius # epsilon # params 2 b 00",
			hybrid + "combine rrf 4 window # constant # params 2 b 00", hybrid + "limit # # params 2 b 00",
			hybrid + "combine linear 4 alpha # beta # params 2 b 00",
			"ft.spellcheck i rex distance #", "ft.sugget s f max #",
		} {
			for _, value := range strings.Fields(`0 1 -1 0.5 2147483647 2147483648 4294967295 4294967296
			288230376151711744
			4611686018427387904 9223372036854775807 -9223372036854775808 18446744073709551616 1e308 inf -inf nan`) {
				line := strings.ReplaceAll(template, "#", value)
				if got := servertest.Flat(c.Line(line)); strings.Contains(got, "internal error") ||
					strings.Contains(got, "defect") {
					t.Errorf("%s: %s", line, got)
				}
			}
		}
	})
}
