package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
)

func init() { logging.Disable() } // the clients would log every restart of a pod

// client connects as an application does.
func (r *release) client(user, password string) redis.UniversalClient {
	options := &redis.UniversalOptions{
		Addrs: []string{cmp.Or(r.seed, r.host("")) + ":6379"}, IsClusterMode: r.mode == "cluster" || r.shards,
		Username: user, Password: password, TLSConfig: r.tls, DialTimeout: time.Second, DialerRetries: 1,
	}
	if r.mode == "sentinel" {
		options.Addrs = []string{r.host("-sentinel") + ":26379"}
		options.MasterName = "mymaster"
		options.SentinelUsername, options.SentinelPassword = user, password
	}
	client := redis.NewUniversalClient(options)
	r.t.Cleanup(func() { client.Close() })
	return client
}

// ask sends one command to a server's pod, on a new connection.
func (r *release) ask(pod, password string, command ...any) *redis.Cmd {
	client := redis.NewClient(&redis.Options{
		Addr: pod + "." + r.host("-headless") + ":6379", Password: password, TLSConfig: r.tls, Protocol: 2,
	})
	defer client.Close()
	return client.Do(r.t.Context(), command...)
}

// A dataset is the keys whose writes were acknowledged. The value of each key is its name.
type dataset struct {
	keys     []string
	attempts int // including those that have failed
}

func (d *dataset) write(ctx context.Context, client redis.UniversalClient) error {
	d.attempts++
	key := "shop:" + strconv.Itoa(d.attempts)
	if err := client.Set(ctx, key, key, 0).Err(); err != nil {
		return err
	}
	d.keys = append(d.keys, key)
	return nil
}

// fill adds enough keys to reach every shard. No write may fail.
func (r *release) fill(d *dataset) {
	r.t.Helper()
	client := r.client("", r.password)
	for range 200 {
		if err := d.write(r.t.Context(), client); err != nil {
			r.t.Fatalf("write to a release that is ready: %v", err)
		}
	}
}

// survive runs an action while a client writes, and checks that no acknowledged write is lost. Writes may fail
// meanwhile, but the same client must recover. If the action sets a new password, the client tries both.
func (r *release) survive(d *dataset, what string, action func(), newPassword ...string) {
	r.t.Helper()
	var clients []redis.UniversalClient
	for _, password := range append([]string{r.password}, newPassword...) {
		clients = append(clients, r.client("", password))
	}
	ctx, stop := context.WithCancel(r.t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() { r.t.Logf("%s: %s", what, d.keepWriting(ctx, clients)) })
	action()
	r.awaitCopies()
	stop()
	writer.Wait()
	r.eventually(func() error { return d.write(r.t.Context(), clients[len(clients)-1]) })
	r.check(d, what)
}

// keepWriting writes until ctx ends, and moves to the next client after each error. It returns a summary.
func (d *dataset) keepWriting(ctx context.Context, clients []redis.UniversalClient) string {
	var written, failed int
	var longest time.Duration
	var lastErr error
	start := time.Now()
	for last := start; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		err := d.write(context.WithoutCancel(ctx), clients[failed%len(clients)])
		longest = max(longest, time.Since(last))
		if err != nil {
			failed++
			lastErr = err
			continue
		}
		written++
		last = time.Now()
	}
	return fmt.Sprintf("%d writes in %.0f s, longest pause %.1f s, %d errors, last: %v",
		written, time.Since(start).Seconds(), longest.Seconds(), failed, lastErr)
}

// check fails the test unless the release has all keys of d, with the intended number of copies.
func (r *release) check(d *dataset, what string) {
	r.t.Helper()
	client := r.client("", r.password)
	var lost []string
	r.eventually(func() error {
		pipeline := client.Pipeline()
		for _, key := range d.keys {
			pipeline.Get(r.t.Context(), key)
		}
		replies, _ := pipeline.Exec(r.t.Context()) // each reply has its own error
		lost = nil
		for i, reply := range replies {
			value, err := reply.(*redis.StringCmd).Result()
			if err != nil && !errors.Is(err, redis.Nil) {
				return err
			}
			if value != d.keys[i] {
				lost = append(lost, d.keys[i])
			}
		}
		return nil
	})
	if len(lost) > 0 {
		r.t.Fatalf("%s: lost %d of %d acknowledged writes, from %s to %s",
			what, len(lost), len(d.keys), lost[0], lost[len(lost)-1])
	}
	r.eventually(func() error {
		masters, replicas, err := r.roles()
		if want := total(masters) * (r.copies - 1); err == nil && total(replicas) != want {
			return fmt.Errorf("%s: the masters have %v keys, and the replicas %v", what, masters, replicas)
		}
		return err
	})
}

// awaitCopies waits until the release has the intended masters and replicas, and all have data and are ready.
func (r *release) awaitCopies() {
	r.t.Helper()
	r.eventually(func() error {
		if _, _, err := r.roles(); err != nil {
			return err
		}
		if ready := r.podFields(".status.containerStatuses[*].ready"); slices.Contains(ready, "false") {
			return fmt.Errorf("not all containers are ready: %v", ready)
		}
		return nil
	})
}

// roles returns the number of keys in each pod. It fails if a pod has none, or if the number of masters is wrong.
func (r *release) roles() (masters, replicas map[string]int, err error) {
	masters, replicas = map[string]int{}, map[string]int{}
	for _, pod := range r.servers() {
		info, err := r.ask(pod, r.password, "INFO", "replication", "keyspace").Text()
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", pod, err)
		}
		var keys int
		_, database, _ := strings.Cut(info, "db0:")
		if _, err := fmt.Sscanf(database, "keys=%d", &keys); err != nil {
			return nil, nil, fmt.Errorf("%s has no keys", pod)
		}
		if strings.Contains(info, "role:master") {
			masters[pod] = keys
		} else {
			replicas[pod] = keys
		}
	}
	if len(masters) != r.masters {
		return nil, nil, fmt.Errorf("the masters are %v; want %d", masters, r.masters)
	}
	return masters, replicas, nil
}

func total(keys map[string]int) (sum int) {
	for _, n := range keys {
		sum += n
	}
	return sum
}
