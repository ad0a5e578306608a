package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// The options of vector fields and queries, and the order of returned fields, match Redis 8.8.
func TestVectorOptions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		n := shard{Client: servertest.Start(t, 1).Dial()}
		n.Want("ft.create i schema t text v vector hnsw 10 type float32 dim 1 distance_metric l2 "+
			"initial_cap 99999999999 rerank true", "OK")
		n.Do("HSET", "k", "t", "oak", "v", point(2))
		for line, want := range map[string]string{
			`ft.search i "*=>[KNN 1 @v $v AS d]" return 2 t d dialect 2`:                "*[:1 $k *[$d $4 $t $oak ] ]",
			`ft.search i "*=>[KNN 1 @v $v]=>{$RERANK: TRUE}" dialect 2`:                 "-SEARCH_OPTION_INVALID Invalid option",
			`ft.search i "*=>[KNN 1 @v $v]=>{$SHARD_K_RATIO: 0.1}" nocontent dialect 2`: "*[:1 $k ]",
		} {
			if got := servertest.Flat(n.knn(line)); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %s, want %s", line, got, want)
			}
		}
	})
}
