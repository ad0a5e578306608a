package interop

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/push"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

const (
	trackedKeys   = 8
	trackedRounds = 300
)

// TestClientSideCache builds client-side caches on go-redis while writers continuously modify the keys. A cache must
// not serve a value older than a write whose invalidation has arrived. An invalidation must arrive before the reply to
// a PING that was sent after the write.
func TestClientSideCache(t *testing.T) {
	onBoth(t, func(t *testing.T, s *oracle.Server) {
		client := redis.NewClient(&redis.Options{Addr: s.Addr, Protocol: 3})
		defer client.Close()
		var acknowledged [trackedKeys]atomic.Int64
		var over atomic.Bool
		var writers, readers sync.WaitGroup
		seed := campaign.Seed(t)
		for i := range 2 {
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			writers.Go(func() {
				for version := int64(1); !over.Load(); version++ {
					n := i + 2*rng.IntN(trackedKeys/2) // each key has only one writer
					if err := client.Set(context.Background(), trackedKey(n), version, 0).Err(); err != nil {
						t.Error(err)
						return
					}
					acknowledged[n].Store(version)
				}
			})
		}
		for _, options := range [][]any{{}, {"OPTOUT"}, {"BCAST"}, {"BCAST", "PREFIX", "tracked:"}} {
			readers.Go(func() { pushedCache(t, s.Addr, options, &acknowledged) })
			readers.Go(func() { redirectedCache(t, s.Addr, options, &acknowledged) })
		}
		readers.Wait()
		over.Store(true)
		writers.Wait()
	})
}

func trackedKey(n int) string { return fmt.Sprint("tracked:", n) }

// localCache is a client-side cache. A key is marked while it is being fetched; if an invalidation arrives in that
// time, the fetched value is discarded.
type localCache struct {
	mu     sync.Mutex
	values map[string]int64
	notes  int
}

const beingRead = -1

func (c *localCache) invalidate(keys []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notes++
	for _, key := range keys {
		delete(c.values, key)
	}
}

func (c *localCache) lookup(key string) (version int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if version, ok = c.values[key]; !ok {
		c.values[key] = beingRead
	}
	return version, ok
}

func (c *localCache) keep(key string, version int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values[key] == beingRead {
		c.values[key] = version
	}
}

// use reads keys through the cache. The function settle waits until all pending messages from the server have arrived.
func (c *localCache) use(t *testing.T, name string, conn *redis.Conn, settle func() error, acknowledged *[trackedKeys]atomic.Int64) {
	ctx := context.Background()
	rng := rand.New(rand.NewPCG(campaign.Seed(t), uint64(crc32.ChecksumIEEE([]byte(name)))))
	for round := 0; round < trackedRounds || !c.invalidated(); round++ {
		n := rng.IntN(trackedKeys)
		key, least := trackedKey(n), acknowledged[n].Load()
		if err := settle(); err != nil {
			t.Errorf("%s: %v", name, err)
			return
		}
		version, ok := c.lookup(key)
		if !ok {
			text, err := conn.Get(ctx, key).Result()
			if err != nil && !errors.Is(err, redis.Nil) {
				t.Errorf("%s: %v", name, err)
				return
			}
			version, _ = strconv.ParseInt(text, 10, 64)
			c.keep(key, version)
		}
		if version < least {
			t.Errorf("%s: %s is %d after %d was acknowledged", name, key, version, least)
		}
	}
}

// invalidated reports whether any key has been invalidated. The writers continue until it returns true.
func (c *localCache) invalidated() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.notes != 0
}

// HandlePushNotification implements push.NotificationHandler.
func (c *localCache) HandlePushNotification(_ context.Context, _ push.NotificationHandlerContext, message []any) error {
	var keys []string
	list, ok := message[1].([]any)
	if !ok {
		return fmt.Errorf("invalidation of %v", message[1])
	}
	for _, key := range list {
		keys = append(keys, key.(string))
	}
	c.invalidate(keys)
	return nil
}

// pushedCache tests a cache that receives invalidations as RESP3 push messages on the data connection.
func pushedCache(t *testing.T, addr string, options []any, acknowledged *[trackedKeys]atomic.Int64) {
	ctx, cache := context.Background(), &localCache{values: map[string]int64{}}
	client := redis.NewClient(&redis.Options{Addr: addr, Protocol: 3, PoolSize: 1})
	defer client.Close()
	if err := client.RegisterPushNotificationHandler("invalidate", cache, false); err != nil {
		t.Error(err)
		return
	}
	conn := client.Conn()
	defer conn.Close()
	if err := conn.Do(ctx, append([]any{"CLIENT", "TRACKING", "on"}, options...)...).Err(); err != nil {
		t.Error(err)
		return
	}
	cache.use(t, fmt.Sprint("pushed ", options), conn, func() error { return conn.Ping(ctx).Err() }, acknowledged)
}

// redirectedCache tests a cache that receives invalidations on a second, subscribed RESP2 connection.
func redirectedCache(t *testing.T, addr string, options []any, acknowledged *[trackedKeys]atomic.Int64) {
	ctx, cache := context.Background(), &localCache{values: map[string]int64{}}
	ids := make(chan int64, 16)
	client := redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, OnConnect: func(ctx context.Context, cn *redis.Conn) error {
		id, err := cn.ClientID(ctx).Result()
		ids <- id
		return err
	}})
	defer client.Close()
	listener := client.Subscribe(ctx, "__redis__:invalidate")
	defer listener.Close()
	if _, err := listener.Receive(ctx); err != nil {
		t.Error(err)
		return
	}
	target := <-ids
	conn := client.Conn()
	defer conn.Close()
	if err := conn.Do(ctx, append([]any{"CLIENT", "TRACKING", "on", "REDIRECT", target}, options...)...).Err(); err != nil {
		t.Error(err)
		return
	}
	settle := func() error {
		if err := listener.Ping(ctx, "settle"); err != nil {
			return err
		}
		for {
			switch m, err := listener.Receive(ctx); m := m.(type) {
			case *redis.Message:
				cache.invalidate(m.PayloadSlice)
			case *redis.Pong:
				return nil
			default:
				return fmt.Errorf("received %v, %v", m, err)
			}
		}
	}
	cache.use(t, fmt.Sprint("redirected ", options), conn, settle, acknowledged)
}
