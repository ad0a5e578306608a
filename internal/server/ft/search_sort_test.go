package ft_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/campaign"
)

// sortSchema has fields of each kind that a sort reads differently. The field id is unique.
const sortSchema = "schema n numeric ns numeric sortable g tag gs tag sortable t text ts text sortable id numeric"

// checkSorts compares the pages of random sorts with those of a model. The index i must have sortSchema.
func checkSorts(t *testing.T, c *servertest.Client, write func(argv ...string)) {
	r := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	fields := []string{"n", "ns", "g", "gs", "t", "ts"}
	docs := make([]map[string]int, 200)
	for id := range docs {
		docs[id] = map[string]int{"id": id}
		argv := []string{"HSET", fmt.Sprint("k", id), "id", fmt.Sprint(id)}
		for _, f := range fields {
			if value := r.IntN(4); value != 0 {
				docs[id][f], argv = value, append(argv, f, fmt.Sprint(value))
			}
		}
		write(argv...)
	}
	for range 100 {
		var names, args []string
		for _, i := range r.Perm(len(fields))[:r.IntN(4)] {
			names = append(names, fields[i])
		}
		names = append(names, "id")
		signs := map[string]int{}
		for _, name := range names {
			signs[name] = 1 - 2*r.IntN(2)
			args = append(args, "@"+name, map[int]string{1: "asc", -1: "desc"}[signs[name]])
		}
		slices.SortFunc(docs, func(a, b map[string]int) int {
			for _, name := range names {
				x, hasX := a[name]
				y, hasY := b[name]
				if hasX != hasY {
					return cmp.Compare(y, x) // a missing value comes last
				}
				if x != y {
					return signs[name] * cmp.Compare(x, y)
				}
			}
			return 0
		})
		offset, want := r.IntN(3)*r.IntN(95), "*[:200 "
		for _, doc := range docs[offset : offset+5] {
			want += fmt.Sprint("$k", doc["id"], " ")
		}
		c.Want(fmt.Sprintf("ft.search i * nocontent sortby %d %s limit %d 5", len(args), strings.Join(args, " "), offset),
			want+"]")
	}
}

func TestSortBySeveralFields(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create i "+sortSchema)
		checkSorts(t, c, func(argv ...string) { c.Do(argv...) })
		c.Want("ft.search i * sortby 2 @n @x", "-SEARCH_PROP_NOT_FOUND Property `x` not loaded nor in schema")
		c.Want("ft.search i * sortby 2 @n g", "-SEARCH_PARSE_ARGS MISSING ASC or DESC after sort field (g)")
	})
}

func TestSortBySeveralFieldsInCluster(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		shards := startShards(t)
		wantOK(shards[0].Client, "ft.create i "+sortSchema)
		checkSorts(t, shards[0].Client, func(argv ...string) {
			for _, n := range shards { // one of them has the slot
				n.Do(argv...)
			}
		})
	})
}

func TestSortByFieldAndDistance(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create i schema 2 numeric g tag v vector flat 6 type uint8 dim 1 distance_metric l2")
		for _, line := range []string{"hset a g x v 3 2 1", "hset b g y v 2 2 3", "hset c g x v 1 2 2",
			"hset d g x v 9"} {
			c.Line(line)
		}
		c.Want(`ft.search i "*=>[KNN 3 @v $q AS d]" params 2 q 0 dialect 2 nocontent sortby 3 @g desc @d`, "*[:3 $b $c $a ]")
		c.Want("ft.search i * nocontent sortby 2 desc", "*[:4 $b $c $a $d ]") // 2 is the name of a field
	})
}
