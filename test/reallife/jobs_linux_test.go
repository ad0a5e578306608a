package reallife

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

// queueNames are also the hash tags of the queues' keys.
var queueNames = []string{"mail", "billing", "reports", "images"}

// A jobQueue produces and processes numbered jobs with asynq.
type jobQueue struct {
	client       *asynq.Client
	server       *asynq.Server
	inspector    *asynq.Inspector
	rng          *rand.Rand
	lastID       int
	acknowledged []int

	mu        sync.Mutex
	processed map[int]int // successful runs by job
	retries   int
}

func startJobQueue(t *testing.T, client *redis.ClusterClient, rng *rand.Rand) *jobQueue {
	priorities := map[string]int{}
	for i, name := range queueNames {
		priorities[name] = i + 1
	}
	q := &jobQueue{
		client: asynq.NewClientFromRedisClient(client), inspector: asynq.NewInspectorFromRedisClient(client),
		rng: rng, processed: map[int]int{},
	}
	q.server = asynq.NewServerFromRedisClient(client, asynq.Config{
		Queues: priorities, Concurrency: 4, LogLevel: asynq.FatalLevel, DelayedTaskCheckInterval: time.Second,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 2 * time.Second },
	})
	handler := func(ctx context.Context, task *asynq.Task) error { return q.process(ctx, t, task) }
	check(t, q.server.Start(asynq.HandlerFunc(handler)))
	t.Cleanup(q.server.Shutdown)
	return q
}

func payload(id int) string { return record(id, 8) }

func (q *jobQueue) enqueue(ctx context.Context) error {
	q.lastID++
	options := []asynq.Option{asynq.TaskID(strconv.Itoa(q.lastID)), asynq.Queue(pick(q.rng, queueNames))}
	kind := pick(q.rng, []string{"plain", "plain", "scheduled", "retained", "retried"})
	switch kind {
	case "scheduled":
		options = append(options, asynq.ProcessIn(shortTTL(q.rng)))
	case "retained":
		options = append(options, asynq.Retention(shortTTL(q.rng)))
	}
	_, err := q.client.EnqueueContext(ctx, asynq.NewTask(kind, []byte(payload(q.lastID))), options...)
	// A conflict means that go-redis has repeated a command whose reply was lost, so the job exists.
	if err != nil && !errors.Is(err, asynq.ErrTaskIDConflict) {
		return err
	}
	q.acknowledged = append(q.acknowledged, q.lastID)
	return nil
}

func (q *jobQueue) process(ctx context.Context, t *testing.T, task *asynq.Task) error {
	name, _ := asynq.GetTaskID(ctx)
	id, err := strconv.Atoi(name)
	if err != nil || string(task.Payload()) != payload(id) {
		t.Errorf("job %q has the payload %q", name, task.Payload())
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if retries, _ := asynq.GetRetryCount(ctx); task.Type() == "retried" && retries == 0 {
		q.retries++
		return errors.New("the first attempt fails")
	}
	q.processed[id]++
	return nil
}

// checkProcessed drains the queues, and expects that each acknowledged job has run. asynq may run a job twice.
func (q *jobQueue) checkProcessed(t *testing.T) {
	for _, name := range queueNames {
		q.drain(t, name)
	}
	q.server.Shutdown()
	q.mu.Lock()
	defer q.mu.Unlock()
	var lost []int
	repeated := 0
	for _, id := range q.acknowledged {
		switch runs := q.processed[id]; {
		case runs == 0:
			lost = append(lost, id)
		case runs > 1:
			repeated++
		}
	}
	t.Logf("jobs: %d acknowledged, %d retried, %d processed more than once", len(q.acknowledged), q.retries, repeated)
	if len(lost) > 0 {
		t.Errorf("%d acknowledged jobs were never processed, beginning with %v", len(lost), lost[:min(len(lost), 20)])
	}
}

// drain waits longer than oracle.Eventually: if a job was dequeued but the reply was lost, asynq takes up to two
// minutes to recover it.
func (q *jobQueue) drain(t *testing.T, name string) {
	const limit = 5 * time.Minute
	for start := time.Now(); ; time.Sleep(time.Second) {
		info, err := q.inspector.GetQueueInfo(name)
		check(t, err)
		if info.Pending+info.Active+info.Scheduled+info.Retry == 0 {
			return
		}
		if time.Since(start) > limit {
			t.Fatalf("a queue does not drain: %+v", info)
		}
	}
}
