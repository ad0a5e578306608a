package aggregate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// reduceCollect returns a REDUCE COLLECT clause with the given arguments, their count, and the alias c.
func reduceCollect(args string) string {
	return fmt.Sprintf(" REDUCE COLLECT %d %s AS c ", len(strings.Fields(args)), args)
}

func TestCollect(t *testing.T) {
	const all, bad = "GROUPBY 0", "-SEARCH_PARSE_ARGS Bad arguments for COLLECT: "
	for _, c := range []struct{ args, want string }{
		{all + reduceCollect("FIELDS 2 @tag @tag"), "c=[[tag red] [tag red] [tag blue] []]"},
		{all + reduceCollect("FIELDS 1 @price LIMIT 1 2"), "c=[[price 12.5] [price 7]]"},
		{all + reduceCollect("FIELDS 1 @price LIMIT 9 2"), "c=[]"},
		{all + reduceCollect("FIELDS 1 @price SORTBY 3 @tag @price DESC"),
			"c=[[price 7] [price 12.5] [price 5] [price 12.5]]"},
		{"LOAD 1 @n GROUPBY 1 @tag" + reduceCollect("FIELDS * SORTBY 2 @price DESC LIMIT 0 1") + "LIMIT 0 1",
			"c=[[n 2 tag red]] tag=red"},
		{all + reduceCollect("FIELDS 1 @tag") + "GROUPBY 1 @c REDUCE COUNT 0 AS n",
			"c=[tag red] n=2\nc=[tag blue] n=1\nc=[] n=1"},
		{all + reduceCollect("LIMIT 0 1"), bad + "FIELDS: Required positional argument missing or out of order"},
		{all + reduceCollect("FIELDS * SORTBY 0"), bad + "SORTBY: Invalid argument count"},
		{all + reduceCollect("FIELDS * X"), bad + "X: Unknown argument"},
		{all + reduceCollect("FIELDS 0"), "-SEARCH_LIMIT_OVER FIELDS count must be in [1, 1025]"},
		{all + reduceCollect("FIELDS * LIMIT 0 0"), "-SEARCH_PARSE_ARGS LIMIT count must be a positive integer"},
	} {
		if got := aggregate(shop, c.args); got != c.want {
			t.Errorf("%s\ngot:\n%s\nwant:\n%s", c.args, got, c.want)
		}
	}
}

// COLLECT returns the same top rows as a stable sort of all rows.
func TestCollectTopRows(t *testing.T) {
	random := rand.New(rand.NewPCG(campaign.Seed(t), 5))
	docs := make(testDocuments, 500)
	for i := range docs {
		docs[i] = map[string]string{"tag": strconv.Itoa(i), "price": strconv.Itoa(10 + random.IntN(90))}
	}
	sorted := slices.Clone(docs)
	slices.SortStableFunc(sorted, func(a, b map[string]string) int { return strings.Compare(a["price"], b["price"]) })
	for limit, page := range map[string]testDocuments{"": sorted[:10], "LIMIT 7 20": sorted[7:27], "LIMIT 0 1": sorted[:1]} {
		var rows []string
		for _, d := range page {
			rows = append(rows, "[tag "+d["tag"]+"]")
		}
		want := "c=[" + strings.Join(rows, " ") + "]"
		if got := aggregate(docs, "GROUPBY 0"+reduceCollect("FIELDS 1 @tag SORTBY 1 @price "+limit)); got != want {
			t.Errorf("%q\ngot  %s\nwant %s", limit, got, want)
		}
	}
}
