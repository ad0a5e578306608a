package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"vermilion/test/oracle"
)

// stopJob is the job that makes a worker exit.
const stopJob = "stop"

// TestJobQueue tests the reliable queue pattern. Producers push jobs. Each of 50 workers moves a job to its own list
// with BLMOVE, and removes the job when done. Some workers block with a timeout, and some disconnect while blocked and
// then reconnect. A job delivered to a disconnecting worker must remain in that worker's list.
func TestJobQueue(t *testing.T) {
	onBoth(t, func(t *testing.T, s *oracle.Server) {
		const workers, producers, jobs = 50, 5, 400
		ctx := context.Background()
		client := redis.NewClient(&redis.Options{Addr: s.Addr, PoolSize: workers + producers + 1, ReadTimeout: time.Minute})
		defer client.Close()
		var (
			working, producing sync.WaitGroup
			mu                 sync.Mutex
			done               = map[string]int{}
		)
		for i := range workers {
			own := fmt.Sprint("working:", i)
			working.Go(func() {
				for {
					job, err := nextJob(ctx, s, client, own, i)
					if err != nil {
						t.Errorf("worker %d: %v", i, err)
						return
					}
					if n, err := client.LRem(ctx, own, 1, job).Result(); err != nil || n != 1 {
						t.Errorf("worker %d has %d of %s, %v", i, n, job, err)
					}
					if job == stopJob {
						return
					}
					mu.Lock()
					done[job]++
					mu.Unlock()
				}
			})
		}
		for i := range producers {
			producing.Go(func() {
				for n := range jobs {
					if err := client.LPush(ctx, "jobs", fmt.Sprintf("job-%d-%d", i, n)).Err(); err != nil {
						t.Errorf("producer %d: %v", i, err)
					}
				}
			})
		}
		producing.Wait()
		for range workers {
			client.LPush(ctx, "jobs", stopJob)
		}
		working.Wait()
		if n := client.LLen(ctx, "jobs").Val(); n != 0 {
			t.Errorf("%d jobs are left", n)
		}
		if len(done) != producers*jobs {
			t.Errorf("%d of %d jobs were done", len(done), producers*jobs)
		}
		for job, n := range done {
			if n != 1 {
				t.Errorf("%s was done %d times", job, n)
			}
		}
	})
}

// nextJob waits for a job and moves it to the worker's own list. A job that is already in the list was moved while the
// worker was disconnecting.
func nextJob(ctx context.Context, s *oracle.Server, client *redis.Client, own string, worker int) (string, error) {
	for {
		var job any
		var err error
		switch {
		case worker%5 == 0:
			if err := waitAndHangUp(ctx, s, client, own); err != nil {
				return "", err
			}
			job, err = client.LIndex(ctx, own, -1).Result()
		case worker%3 == 0: // use a shorter timeout than the BLMove method supports
			job, err = client.Do(ctx, "BLMOVE", "jobs", own, "RIGHT", "LEFT", "0.02").Result()
		default:
			job, err = client.BLMove(ctx, "jobs", own, "RIGHT", "LEFT", 0).Result()
		}
		if !errors.Is(err, redis.Nil) {
			return fmt.Sprint(job), err
		}
	}
}

// waitAndHangUp blocks for a job, disconnects while still blocked, and returns once the server has noticed the
// disconnection.
func waitAndHangUp(ctx context.Context, s *oracle.Server, client *redis.Client, own string) error {
	conn, err := s.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	id, err := conn.Do("CLIENT", "ID")
	if err != nil {
		return err
	}
	conn.Timeout = 2 * time.Millisecond
	if _, err := conn.Do("BLMOVE", "jobs", own, "RIGHT", "LEFT", "0"); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	conn.Close()
	for {
		list, err := client.Do(ctx, "CLIENT", "LIST", "ID", string(id.Text)).Text()
		if err != nil || list == "" {
			return err
		}
	}
}

// Twenty connections increment a counter with WATCH, GET, MULTI, SET and EXEC, and retry on conflict.
func TestOptimisticLocking(t *testing.T) {
	onBoth(t, func(t *testing.T, s *oracle.Server) {
		const connections, each = 20, 25
		ctx := context.Background()
		client := redis.NewClient(&redis.Options{Addr: s.Addr, PoolSize: connections + 1})
		defer client.Close()
		var counting sync.WaitGroup
		for i := range connections {
			counting.Go(func() {
				for n := 0; n < each; {
					err := client.Watch(ctx, func(tx *redis.Tx) error {
						count, err := tx.Get(ctx, "counter").Int()
						if err != nil && !errors.Is(err, redis.Nil) {
							return err
						}
						_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
							p.Set(ctx, "counter", count+1, 0)
							p.RPush(ctx, "counts", count+1)
							return nil
						})
						return err
					}, "counter")
					switch {
					case err == nil:
						n++
					case !errors.Is(err, redis.TxFailedErr):
						t.Errorf("connection %d: %v", i, err)
						return
					}
				}
			})
		}
		counting.Wait()
		if n, err := client.Get(ctx, "counter").Int(); err != nil || n != connections*each {
			t.Errorf("counted to %d, %v; want %d", n, err, connections*each)
		}
		for i, count := range client.LRange(ctx, "counts", 0, -1).Val() {
			if count != fmt.Sprint(i+1) {
				t.Fatalf("count %d is %s", i+1, count)
			}
		}
	})
}
