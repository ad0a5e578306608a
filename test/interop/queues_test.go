package interop

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/hibiken/asynq"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// TestSidekiq runs Debian's Sidekiq, whose scheduler is a Lua script.
func TestSidekiq(t *testing.T) {
	ruby := oracletest.Program(t, "ruby")
	oracletest.Program(t, "sidekiq")
	onBoth(t, func(t *testing.T, s *oracle.Server) {
		run(t, exec.Command(ruby, "ruby/sidekiq.rb", port(t, s)))
	})
}

// TestAsynq takes asynq tasks through the states pending, unique, scheduled, retried, archived and done. Each
// transition is a Lua script.
func TestAsynq(t *testing.T) {
	onBoth(t, func(t *testing.T, s *oracle.Server) {
		at := asynq.RedisClientOpt{Addr: s.Addr}
		client := asynq.NewClient(at)
		defer client.Close()
		add := func(name string, options ...asynq.Option) error {
			_, err := client.Enqueue(asynq.NewTask(name, []byte(name)), options...)
			return err
		}
		for i := range 100 {
			if err := add(fmt.Sprint("plain:", i%3), asynq.Retention(time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		unique := asynq.Unique(time.Hour)
		for i, want := range []error{nil, asynq.ErrDuplicateTask} {
			if err := add("unique", unique); !errors.Is(err, want) {
				t.Errorf("unique task %d: %v, want %v", i, err, want)
			}
		}
		for name, option := range map[string]asynq.Option{"later": asynq.ProcessIn(time.Second), "retried": asynq.MaxRetry(3), "hopeless": asynq.MaxRetry(0)} {
			if err := add(name, option); err != nil {
				t.Fatal(err)
			}
		}

		var mu sync.Mutex
		seen := map[string]int{}
		server := asynq.NewServer(at, asynq.Config{
			Concurrency: 5, LogLevel: asynq.FatalLevel, DelayedTaskCheckInterval: 100 * time.Millisecond,
			RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
		})
		err := server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
			mu.Lock()
			defer mu.Unlock()
			seen[task.Type()]++
			if task.Type() == "hopeless" || (task.Type() == "retried" && seen["retried"] < 3) {
				return errors.New("it fails")
			}
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]int{"plain:0": 34, "plain:1": 33, "plain:2": 33, "unique": 1, "later": 1, "retried": 3, "hopeless": 1}
		oracle.Eventually(t, "the end of all tasks", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return fmt.Sprint(seen) == fmt.Sprint(want)
		})
		server.Shutdown()
		inspector := asynq.NewInspector(at)
		defer inspector.Close()
		info, err := inspector.GetQueueInfo("default")
		if err != nil || info.Size != 101 || info.Completed != 100 || info.Archived != 1 || info.Processed != 107-3+2 || info.Failed != 3 {
			t.Errorf("%+v, %v", info, err)
		}
		if err := inspector.DeleteQueue("default", true); err != nil {
			t.Error(err)
		}
	})
}
