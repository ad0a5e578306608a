package reallife

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

const products = 1500

// A catalog is a set of hashes with a search index.
type catalog struct {
	client   *redis.ClusterClient
	rng      *rand.Rand
	revision int // number of writes so far
}

func newCatalog(t *testing.T, cluster *grouptest.Cluster, client *redis.ClusterClient, rng *rand.Rand) *catalog {
	const create = "FT.CREATE catalog PREFIX 1 product: SCHEMA title TEXT color TAG revision NUMERIC"
	cluster.Shards[0].Must(t, strings.Fields(create)...)
	c := &catalog{client: client, rng: rng}
	for i := range products {
		check(t, c.write(t.Context(), productKey(i)))
	}
	return c
}

func productKey(i int) string { return fmt.Sprint("product:", i) }

// write gives the title a new word each time, so the index grows unless it releases the old ones.
func (c *catalog) write(ctx context.Context, key string) error {
	c.revision++
	title := fmt.Sprint(pick(c.rng, colors), " model", c.revision)
	_, err := c.client.TxPipelined(ctx, func(tx redis.Pipeliner) error {
		tx.Persist(ctx, key)
		tx.HSet(ctx, key, "title", title, "color", pick(c.rng, colors), "revision", c.revision,
			"stock", record(c.revision, 10))
		return nil
	})
	return err
}

// update deletes a product, lets it expire, or writes it and expects any shard to find the new title at once.
func (c *catalog) update(ctx context.Context) error {
	key := productKey(c.rng.IntN(products))
	switch c.rng.IntN(30) {
	case 0:
		return c.client.Del(ctx, key).Err()
	case 1:
		return c.client.PExpire(ctx, key, shortTTL(c.rng)).Err()
	}
	if err := c.write(ctx, key); err != nil {
		return err
	}
	word := fmt.Sprint("model", c.revision)
	leader, err := c.client.MasterForKey(ctx, word)
	if err != nil {
		return err
	}
	found, err := leader.Do(ctx, "FT.SEARCH", "catalog", word, "NOCONTENT").Slice()
	if err == nil && !slices.Equal(found, []any{int64(1), key}) {
		return fmt.Errorf("a search for %s finds %v, want %s", word, found, key)
	}
	return err
}

// checkIndex compares a server's search results for each field with the hashes in the cluster.
func (c *catalog) checkIndex(t *testing.T, server *oracle.Client) {
	t.Helper()
	matches := map[string][]string{}
	for i := range products {
		fields, err := c.client.HGetAll(t.Context(), productKey(i)).Result()
		check(t, err)
		if len(fields) == 0 {
			continue
		}
		revision, err := strconv.Atoi(fields["revision"])
		check(t, err)
		low := revision / 100 * 100
		for _, query := range []string{
			"*", "@title:" + strings.Fields(fields["title"])[0], "@color:{" + fields["color"] + "}",
			fmt.Sprintf("@revision:[%d %d]", low, low+99),
		} {
			matches[query] = append(matches[query], productKey(i))
		}
	}
	if n := len(matches["*"]); n < products/2 {
		t.Errorf("only %d of %d products exist", n, products)
	}
	for query, want := range matches {
		reply := server.Must(t, "FT.SEARCH", "catalog", query, "NOCONTENT", "LIMIT", "0", strconv.Itoa(products))
		var got []string
		for _, key := range reply.Elems[1:] {
			got = append(got, string(key.Text))
		}
		slices.Sort(got)
		slices.Sort(want)
		if total, _ := reply.Elems[0].Int(); int(total) != len(want) || !slices.Equal(got, want) {
			t.Errorf("%s has %d results, want %d (-data +index):\n%s", query, total, len(want), cmp.Diff(want, got))
		}
	}
}
