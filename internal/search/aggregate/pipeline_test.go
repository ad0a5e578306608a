package aggregate

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/search/exec"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/schema"
	"vermilion/internal/testutil/campaign"
)

var testSchema = &schema.Schema{Fields: []schema.Field{
	{Name: "title", Identifier: "title", Kind: schema.Text, Sortable: true},
	{Name: "tag", Identifier: "tag", Kind: schema.Tag},
	{Name: "price", Identifier: "price", Kind: schema.Numeric, Sortable: true},
}}

// testDocuments implements Documents with one map of fields per document. The key of a hit is the document's index.
type testDocuments []map[string]string

func (m testDocuments) hits() []exec.Hit {
	hits := make([]exec.Hit, len(m))
	for i := range hits {
		hits[i].Key = []byte(strconv.Itoa(i))
	}
	return hits
}

func (m testDocuments) fields(hit *exec.Hit) map[string]string {
	i, _ := strconv.Atoi(string(hit.Key))
	return m[i]
}

func (m testDocuments) Load(hit *exec.Hit, fields []Field, set func(_ int, value, first []byte)) bool {
	d := m.fields(hit)
	for i, f := range fields {
		if v, ok := d[f.Name]; ok {
			if f.Normalized {
				v = strings.ToLower(v)
			}
			set(i, []byte(v), nil)
		}
	}
	return d != nil
}

func (m testDocuments) LoadAll(hit *exec.Hit, set func(string, []byte)) bool {
	d := m.fields(hit)
	for name, v := range d {
		set(name, []byte(v))
	}
	return d != nil
}

var shop = testDocuments{
	{"title": "Quick Fox", "tag": "red", "price": "5", "n": "1"},
	{"title": "old dog", "tag": "red", "price": "12.5", "n": "2"},
	nil, // deleted after the search
	{"title": "New fox", "tag": "blue", "price": "7"},
	{"title": "sad cat", "price": "12.5"},
}

// parseSteps parses a pipeline. On error, failure is the message prefixed with a minus.
func parseSteps(args string) (steps Steps, failure string) {
	var words [][]byte
	for _, w := range strings.Fields(args) {
		words = append(words, []byte(strings.ReplaceAll(w, "~", " ")))
	}
	for len(words) > 0 {
		n, err := steps.ParseStep(words)
		if err != nil {
			return steps, "-" + err.Error()
		}
		if n == 0 {
			return steps, "-unknown"
		}
		words = words[n:]
	}
	return steps, ""
}

// aggregate runs the pipeline in args over docs. It returns one row per line, or the error prefixed with a minus.
func aggregate(docs testDocuments, args string) string {
	steps, failure := parseSteps(args)
	if failure != "" {
		return failure
	}
	plan, err := steps.Plan(testSchema, nil)
	if err != nil {
		return "-" + err.Error()
	}
	return formatRows(plan.Rows(docs.hits(), docs))
}

// formatRows returns one row per line, or the error prefixed with a minus.
func formatRows(rows *Rows) string {
	var lines []string
	for rows.Next() {
		var line []string
		rows.Properties(func(name string, v expression.Value) { line = append(line, name+"="+show(v)) })
		slices.Sort(line)
		lines = append(lines, strings.Join(line, " "))
	}
	if rows.Err() != nil {
		return "-" + rows.Err().Error()
	}
	return strings.Join(lines, "\n")
}

func show(v expression.Value) string {
	switch v.Kind {
	case expression.Number:
		return string(expression.AppendNumber(nil, v.Number))
	case expression.Text:
		return v.Text
	case expression.List, expression.Map:
		var nodes []string
		for _, elem := range v.List {
			nodes = append(nodes, show(elem))
		}
		return "[" + strings.Join(nodes, " ") + "]"
	}
	return "nil"
}

// A ~ stands for a space within an argument.
func TestSteps(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"", "\n\n\n\n"},
		{"LOAD 1 @tag LIMIT 1 2", "tag=red\ntag=blue"},
		{"LOAD 3 tag AS t LIMIT 0 1", "t=red"},
		{"LOAD * FILTER @price<6", "n=1 price=5 tag=red title=Quick Fox"},
		{"SORTBY 2 @price DESC LIMIT 0 3", "price=12.5\nprice=12.5\nprice=7"},
		{"SORTBY 4 @price DESC @title ASC LIMIT 0 2", "price=12.5 title=old dog\nprice=12.5 title=sad cat"},
		{"SORTBY 2 @tag ASC", "tag=blue\ntag=red\ntag=red\n"},
		{"LOAD 1 @title SORTBY 1 @price MAX 1", "price=5 title=Quick Fox"},
		{"APPLY @price*2 AS p FILTER @p>20", "p=25 price=12.5\np=25 price=12.5"},
		{"APPLY upper(@title) AS title LIMIT 0 1", "title=QUICK FOX"},
		{"GROUPBY 1 @tag REDUCE COUNT 0 AS n REDUCE SUM 1 @price AS s SORTBY 2 @s DESC",
			"n=2 s=17.5 tag=red\nn=1 s=12.5 tag=nil\nn=1 s=7 tag=blue"},
		{"APPLY split(@title,'~') AS w GROUPBY 1 @w REDUCE COUNT 0 AS n SORTBY 4 @n DESC @w ASC LIMIT 0 2",
			"n=2 w=fox\nn=1 w=cat"},
		{"GROUPBY 0 REDUCE TOLIST 1 @price AS l REDUCE AVG 1 @price AS a REDUCE STDDEV 1 @price AS d",
			"a=9.25 d=3.84057287393 l=[5 12.5 7]"},
		{"GROUPBY 0 REDUCE MIN 1 @price AS a REDUCE MAX 1 @price AS b REDUCE QUANTILE 2 @price 0.5 AS c",
			"a=5 b=12.5 c=7"},
		{"GROUPBY 0 REDUCE FIRST_VALUE 4 @title BY @price DESC AS a REDUCE FIRST_VALUE 1 @tag AS b", "a=old dog b=red"},
		{"GROUPBY 0 REDUCE COUNT_DISTINCT 1 @price AS a REDUCE COUNT_DISTINCTISH 1 @title AS b", "a=3 b=4"},
		{"GROUPBY 0 REDUCE SUM 1 @title", "__generated_aliassumtitle=nan"},
		{"GROUPBY 0 REDUCE QUANTILE 2 @title 0.5 AS a", "a=nan"},
		{"GROUPBY 1 @tag GROUPBY 0 REDUCE COUNT 0 AS n", "n=3"},
		{"LIMIT 0 0", ""},
		{"LOAD 1 @none SORTBY 4 @none ASC @price ASC MAX 2", "price=5\nprice=7"},
	} {
		if got := aggregate(shop, c.args); got != c.want {
			t.Errorf("%s\ngot:\n%s\nwant:\n%s", c.args, got, c.want)
		}
	}
}

// The expected messages come from RediSearch 8.8.
func TestErrors(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"LOAD", "SEARCH_PARSE_ARGS Bad arguments for LOAD: Expected an argument, but none provided"},
		{"LOAD x", "SEARCH_PARSE_ARGS Bad arguments for LOAD: Expected number of fields or `*`"},
		{"LOAD -1", "SEARCH_PARSE_ARGS Bad arguments for LOAD: Value is outside acceptable bounds"},
		{"APPLY", "SEARCH_PARSE_ARGS Bad arguments for APPLY/FILTER: Expected an argument, but none provided"},
		{"APPLY 1 AS", "SEARCH_PARSE_ARGS AS needs argument"},
		{"APPLY @nosuch", "SEARCH_PROP_NOT_FOUND Property not loaded nor in pipeline: `nosuch`"},
		{"FILTER exists(@tag)", "SEARCH_PROP_NOT_FOUND Property not loaded nor in pipeline: `tag`"},
		{"SORTBY 1 price", "SEARCH_PARSE_ARGS MISSING ASC or DESC after sort field (price)"},
		{"SORTBY 1 @nosuch", "SEARCH_PROP_NOT_FOUND Property `nosuch` not loaded nor in schema"},
		{"SORTBY 1 @price MAX x", "SEARCH_PARSE_ARGS Bad arguments for MAX: Could not convert argument to " +
			"expected type"},
		{"SORTBY 1 @price SORTBY 1 @title",
			"SEARCH_PARSE_ARGS Multiple SORTBY steps are not allowed. Sort multiple fields in a single step"},
		{"LIMIT 0", "SEARCH_PARSE_ARGS LIMIT requires two arguments"},
		{"LIMIT -1 1", "SEARCH_PARSE_ARGS LIMIT needs two numeric arguments"},
		{"WITHCURSOR COUNT 0", "SEARCH_PARSE_ARGS Bad arguments for COUNT: Value is outside acceptable bounds"},
		{"GROUPBY 1 tag", "SEARCH_PARSE_ARGS Bad arguments for GROUPBY: Unknown property `tag`. Did you mean `@tag`?"},
		{"GROUPBY 1 @nosuch", "SEARCH_PROP_NOT_FOUND No such property `nosuch`"},
		{"GROUPBY 1 @tag REDUCE", "SEARCH_PARSE_ARGS Bad arguments for REDUCE: SUCCESS"},
		{"GROUPBY 1 @tag REDUCE NOSUCH 0", "SEARCH_REDUCER_NOT_FOUND No such reducer: NOSUCH"},
		{"GROUPBY 1 @tag REDUCE COUNT 1 @price", "SEARCH_ATTR_BAD Count accepts 0 values only"},
		{"GROUPBY 1 @tag REDUCE SUM 0", "SEARCH_PARSE_ARGS Missing arguments for SUM"},
		{"GROUPBY 1 @tag REDUCE SUM 1 @nosuch", "SEARCH_PROP_NOT_FOUND Property not loaded nor in pipeline: `nosuch`"},
		{"GROUPBY 1 @tag REDUCE FIRST_VALUE 2 @title @price",
			"SEARCH_ARG_UNRECOGNIZED Unknown argument `@price` at position 1 for FIRST_VALUE"},
		{"GROUPBY 1 @tag REDUCE QUANTILE 2 @price 2", "SEARCH_PARSE_ARGS Percentage must be between 0.0 and 1.0"},
		{"GROUPBY 1 @tag REDUCE RANDOM_SAMPLE 2 @price 1001", "SEARCH_PARSE_ARGS Sample size too large"},
		{"APPLY format('%s',@title) AS x APPLY @x*2", "SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value"},
		{"APPLY split('" + strings.Repeat("a,", 200) + "') AS x APPLY split('" + strings.Repeat("a,", 200) +
			"') AS y GROUPBY 2 @x @y", "SEARCH_LIMIT_OVER A document is in too many groups"},
	} {
		if got := aggregate(shop, c.args); got != "-"+c.want {
			t.Errorf("%s\ngot  %s\nwant -%s", c.args, got, c.want)
		}
	}
}

// Grouping and sorting many documents gives the same result as a naive implementation.
func TestManyDocuments(t *testing.T) {
	random := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	docs := make(testDocuments, 5000)
	sums, counts := map[string]int{}, map[string]int{}
	var prices []int
	for i := range docs {
		tag, price := strconv.Itoa(random.IntN(50)), random.IntN(1_000_000)
		docs[i] = map[string]string{"tag": tag, "price": strconv.Itoa(price)}
		sums[tag] += price
		counts[tag]++
		prices = append(prices, price)
	}
	slices.Sort(prices)
	var want bytes.Buffer
	for _, p := range prices[100:120] {
		fmt.Fprintf(&want, "price=%d\n", p)
	}
	if got := aggregate(docs, "SORTBY 1 @price LIMIT 100 20"); got+"\n" != want.String() {
		t.Errorf("SORTBY found\n%s\nwant\n%s", got, &want)
	}
	var lines []string
	for tag, n := range counts {
		lines = append(lines, fmt.Sprintf("n=%d s=%d tag=%s", n, sums[tag], tag))
	}
	got := strings.Split(aggregate(docs, "GROUPBY 1 @tag REDUCE COUNT 0 AS n REDUCE SUM 1 @price AS s"), "\n")
	slices.Sort(lines)
	slices.Sort(got)
	if !slices.Equal(got, lines) {
		t.Errorf("GROUPBY found\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(lines, "\n"))
	}
}

// Running the pushed-down steps on each subset of the documents changes neither the rows nor the total.
func TestPushdown(t *testing.T) {
	random := rand.New(rand.NewPCG(campaign.Seed(t)+3, 4))
	docs := make(testDocuments, 400)
	living := 0
	for i := range docs {
		if i%7 != 0 { // the other documents are deleted
			living++
			docs[i] = map[string]string{"tag": strconv.Itoa(random.IntN(5)), "price": strconv.Itoa(random.IntN(50)),
				"title": strconv.Itoa(random.IntN(9)), "n": strconv.Itoa(i)}
		}
	}
	for _, test := range []struct {
		args    string
		maxDocs int // maximum number of documents from each subset
	}{
		{"LOAD 2 @n @tag", 200},
		{"LOAD 1 @n SORTBY 1 @price LIMIT 5 10", 15},
		{"LOAD 1 @n SORTBY 4 @title DESC @price ASC", 10},
		{"LOAD 1 @n LIMIT 3 4", 7},
		{"LOAD 1 @n FILTER @price>40 LIMIT 0 5", 5},
		{"FILTER @price>40 GROUPBY 1 @tag REDUCE COUNT 0 AS c SORTBY 4 @c DESC @tag ASC LIMIT 0 2", 60},
		{"GROUPBY 1 @title REDUCE SUM 1 @price AS s SORTBY 2 @title ASC", 200},
		{"LOAD 1 @n LIMIT 0 0", 0},
	} {
		steps, failure := parseSteps(test.args)
		if failure != "" {
			t.Fatalf("%s: %s", test.args, failure)
		}
		plan := func(of Steps) *Plan {
			p, err := of.Plan(testSchema, nil)
			if err != nil {
				t.Fatalf("%s: %v", test.args, err)
			}
			return p
		}
		all, together := plan(steps), []exec.Hit(nil)
		for elem := range slices.Chunk(docs.hits(), 200) {
			ahead := plan(steps.Pushdown()).Rows(elem, docs)
			hits := ahead.Hits()
			if err := ahead.Err(); err != nil || len(hits) > test.maxDocs {
				t.Errorf("%s: pushdown kept %d documents, error %v", test.args, len(hits), err)
			}
			all.AddSkipped(ahead.Total() - len(hits))
			together = append(together, hits...)
		}
		rows := all.Rows(together, docs)
		if got, want := formatRows(rows), aggregate(docs, test.args); got != want {
			t.Errorf("%s: found\n%s\nwant\n%s", test.args, got, want)
		}
		if sorts := strings.Contains(test.args, "SORTBY") || test.maxDocs == 0; sorts && rows.Total() != living &&
			!strings.Contains(test.args, "GROUPBY") {
			t.Errorf("%s: got total %d", test.args, rows.Total())
		}
	}
}

// An expired deadline stops the pipeline, either with an error or with the rows of the documents read so far.
func TestDeadline(t *testing.T) {
	docs := make(testDocuments, 3*deadlineCheckInterval)
	for want, timeout := range map[string]error{"-late": errors.New("late"), fmt.Sprint("n=", deadlineCheckInterval): nil} {
		steps, _ := parseSteps("GROUPBY 0 REDUCE COUNT 0 AS n")
		plan, _ := steps.Plan(testSchema, nil)
		rows := plan.Rows(docs.hits(), docs)
		rows.SetDeadline(time.Unix(1, 0), timeout)
		if got := formatRows(rows); got != want || !rows.TimedOut() {
			t.Errorf("got %s, late %v; want %s", got, rows.TimedOut(), want)
		}
	}
}

func FuzzSteps(f *testing.F) {
	f.Add("LOAD 3 tag AS t GROUPBY 1 @t REDUCE FIRST_VALUE 4 @title BY @price DESC AS a LIMIT 1 2")
	f.Add("WITHCURSOR COUNT 3 LOAD * APPLY split(@title,'~') AS x GROUPBY 1 @x REDUCE QUANTILE 3 @price 0.5 9 AS b")
	f.Add("LOAD * GROUPBY 1 @tag REDUCE COLLECT 9 FIELDS * SORTBY 2 @price DESC LIMIT 1 2 AS c GROUPBY 1 @c")
	f.Fuzz(func(_ *testing.T, args string) { aggregate(shop, args) })
}
