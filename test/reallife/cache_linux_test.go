package reallife

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

const cacheKeys = 2000

// A cache is the only user of its keys, so it knows what each read may return.
type cache struct {
	client *redis.ClusterClient
	name   string
	rng    *rand.Rand
	// possible has each key's last acknowledged write, and the later ones whose outcome is unknown.
	possible     [cacheKeys][]entry
	hits, misses int
}

// An entry is the state of a key after a write. The zero value is a deleted key.
type entry struct {
	id       int
	deadline int64 // Unix time in milliseconds
}

func (e entry) value() string { return record(e.id, 5+e.id%80) }

// newCache returns a full cache, so that the dataset does not grow later.
func newCache(t *testing.T, client *redis.ClusterClient, name string, rng *rand.Rand) *cache {
	c := &cache{client: client, name: name, rng: rng}
	for i := range cacheKeys {
		check(t, c.write(t.Context(), i))
	}
	return c
}

func (c *cache) key(i int) string { return fmt.Sprint(c.name, ":", i) }

// access reads a key, and fills it after a miss. After a hit, it sometimes replaces or deletes the value.
func (c *cache) access(ctx context.Context) error {
	i := int(c.rng.Float64() * c.rng.Float64() * cacheKeys) // the first keys are hot
	hit, err := c.read(ctx, i)
	if err != nil {
		return err
	}
	switch percent := c.rng.IntN(100); {
	case !hit || percent < 15:
		return c.write(ctx, i)
	case percent < 17:
		err = c.client.Del(ctx, c.key(i)).Err()
		c.noteWrite(i, entry{}, err)
	}
	return err
}

func (c *cache) write(ctx context.Context, i int) error {
	ttl := *lasts + 24*time.Hour
	if i%4 == 0 {
		ttl = shortTTL(c.rng)
	}
	e := entry{id: c.rng.Int(), deadline: time.Now().Add(ttl).UnixMilli()}
	err := c.client.Do(ctx, "set", c.key(i), e.value(), "pxat", e.deadline).Err()
	c.noteWrite(i, e, err)
	return err
}

func (c *cache) noteWrite(i int, e entry, err error) {
	if err == nil {
		c.possible[i] = nil
	}
	c.possible[i] = append(c.possible[i], e)
}

// read returns an error if the value is wrong, stale or expired, or if it is missing before its deadline.
func (c *cache) read(ctx context.Context, i int) (hit bool, err error) {
	const clockLag = time.Second // a server does not read the clock for every command
	earliest := time.Now().Add(-clockLag).UnixMilli()
	value, err := c.client.Get(ctx, c.key(i)).Result()
	latest := time.Now().UnixMilli()
	hit = err == nil
	if !hit && !errors.Is(err, redis.Nil) {
		return false, err
	}
	for _, e := range c.possible[i] {
		if hit && value == e.value() && e.deadline >= earliest {
			c.hits++
			return true, nil
		}
		if !hit && e.deadline <= latest {
			c.misses++
			return false, nil
		}
	}
	return hit, fmt.Errorf("%s is %.40q at %d, want one of %+v", c.key(i), value, latest, c.possible[i])
}
