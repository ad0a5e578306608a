//go:build unix

package interop

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
)

// A queue is a job queue with one producer and one worker, and the guide's promises for it.
type queue struct {
	name          string
	produce, work []string // command lines

	// crashLoss is the number of jobs that may be lost in a crash of a node.
	crashLoss int
	// expire is a script that makes the leases of all jobs expire, which would otherwise take minutes. It returns their
	// number.
	expire string
	// reclaimsAtStart is set if a worker looks for expired leases when it starts, but only rarely after that.
	reclaimsAtStart bool

	producer, worker *client
	submitted        []string // jobs since the last call of settle
}

const (
	expireBullMQ = `local ids = redis.call('LRANGE', 'bull:jobs:active', 0, -1)
		for _, id in ipairs(ids) do redis.call('DEL', 'bull:jobs:' .. id .. ':lock') end
		return #ids`
	expireAsynq = `local ids = redis.call('ZRANGE', 'asynq:{default}:lease', 0, -1)
		for _, id in ipairs(ids) do redis.call('ZADD', 'asynq:{default}:lease', 1, id) end
		return #ids`
	expireCelery = `local ids = redis.call('ZRANGE', 'unacked_index', 0, -1)
		for _, id in ipairs(ids) do redis.call('ZADD', 'unacked_index', 1, id) end
		redis.call('DEL', 'unacked_mutex')
		return #ids`
)

func startQueues(t *testing.T, s *site) (all []*queue, bullMQ, rq *queue) {
	const sidekiqThreads = 2
	node, sidekiq, py := oracletest.Program(t, "node"), oracletest.Program(t, "sidekiq"), python(t, "celery", "rq")
	asynq := filepath.Join(s.dir, "run_asynq")
	run(t, exec.Command("go", "build", "-o", asynq, asynq+".go", filepath.Join(s.dir, "queue.go")))
	path := "PATH=" + filepath.Dir(py) // for the guide's command lines
	bullMQ = &queue{
		name: "BullMQ", expire: expireBullMQ,
		produce: []string{node, "run_bullmq.js", "produce"},
		work:    []string{node, "run_bullmq.js", "work"},
	}
	rq = &queue{
		name: "RQ", crashLoss: 1,
		produce: []string{py, "run_rq.py"},
		work:    []string{"env", path, "sh", "rq_worker.sh"},
	}
	all = []*queue{bullMQ, rq, {
		name: "asynq", expire: expireAsynq, reclaimsAtStart: true,
		produce: []string{asynq, "produce"},
		work:    []string{asynq, "work"},
	}, {
		name: "Sidekiq", crashLoss: sidekiqThreads,
		produce: []string{oracletest.Program(t, "ruby"), "run_sidekiq.rb"},
		work:    []string{sidekiq, "-r", "./run_sidekiq.rb", "-c", strconv.Itoa(sidekiqThreads)},
	}, {
		name: "Celery", crashLoss: 1, expire: expireCelery, reclaimsAtStart: true,
		produce: []string{py, "run_celery.py"},
		work: []string{
			"env", path, "CELERY_WORKER_CONCURRENCY=2", "CELERY_WORKER_INCLUDE=run_celery", "sh", "celery_worker.sh",
		},
	}}
	for _, q := range all {
		q.producer = s.start(t, q.name+"'s producer", q.produce...)
		q.worker = s.start(t, q.name+"'s worker", q.work...)
	}
	s.awaitWorkers(t, all)
	return all, bullMQ, rq
}

// testQueues checks the guide's table. Failovers under load hit whatever the programs happen to be doing, and those at
// traps hit the moments at which a job is at risk.
func testQueues(t *testing.T, s *site) {
	queues, bullMQ, rq := startQueues(t, s)
	phase := func(name string, test func(t *testing.T)) {
		if !t.Run(name, test) {
			t.FailNow()
		}
	}
	phase("transfers", func(t *testing.T) {
		s.underLoad(t, queues, s.transfer)
		s.interrupt(t, queues, cut{request: 1}, s.transfer)
		s.interrupt(t, queues, cut{request: 2, refused: true}, nil)
		s.settle(t, queues, 0)
	})
	phase("maintenance", func(t *testing.T) {
		for _, n := range s.Nodes {
			s.underLoad(t, queues, func(t *testing.T) { s.restart(t, n) })
		}
		for _, n := range s.Others() {
			s.Add(t)
			s.AwaitHealthy(t)
			for _, c := range s.clients {
				c.setNodes(s.Others(n))
			}
			s.underLoad(t, queues, func(t *testing.T) {
				s.restart(t, n) // RAFT REMOVE would cut off its clients without their replies
				s.Retire(t, n)
			})
		}
		s.settle(t, queues, 0)
	})
	phase("crashes", func(t *testing.T) {
		s.Transfer(t, s.Nodes[0])
		s.awaitWorkers(t, queues)
		s.underLoad(t, queues, s.killLeader) // the node that the clients use
		s.Transfer(t, s.Nodes[1])
		s.awaitWorkers(t, queues)
		s.underLoad(t, queues, s.killLeader) // another node
		s.settle(t, queues, 2)
	})
	phase("lost delivery", func(t *testing.T) {
		job := s.interrupt(t, queues, cut{}, s.killLeader)
		s.settle(t, queues, 1)
		for _, q := range queues {
			if q.crashLoss > 0 && slices.Contains(q.worker.lines(), job) {
				t.Errorf("%s has run a job whose delivery was lost, although the guide says that it cannot", q.name)
			}
		}
	})
	phase("BullMQ, delivery lost twice", func(t *testing.T) {
		only := []*queue{bullMQ}
		job := s.interrupt(t, only, cut{}, s.transfer)
		again := bullMQ.worker.setTrap(t, job, cut{})
		s.expireLeases(t, bullMQ)
		s.failOverAt(t, []*trap{again}, s.transfer)
		s.settle(t, only, 0)
	})
	phase("RQ, every command of a job", func(t *testing.T) {
		const commands = 24 // a few more than a worker sends from one BLPOP to the next
		only := []*queue{rq}
		for n := range int32(commands) {
			s.interrupt(t, only, cut{request: n + 1}, s.transfer)
		}
		s.settle(t, only, 0)
	})
}

func (s *site) restart(t *testing.T, n *grouptest.Node) {
	n.Stop(t)
	n.Start(t)
	s.AwaitHealthy(t)
}

// submit starts to submit new jobs to each queue, as fast as its producer can.
func (s *site) submit(t *testing.T, queues []*queue, jobs []string) {
	t.Helper()
	for _, q := range queues {
		q.producer.send(t, jobs...)
		q.submitted = append(q.submitted, jobs...)
	}
}

// awaitWorkers waits until each worker has run a new job, and so has taken the earlier ones.
func (s *site) awaitWorkers(t *testing.T, queues []*queue) {
	t.Helper()
	job := s.names(1)
	s.submit(t, queues, job)
	for _, q := range queues {
		s.awaitNames(t, q.producer, job...)
		// Each wait is for one job, because RQ forks for every job and can have a long backlog on a busy machine.
		for done := q.worker.lines(); !slices.Contains(done, job[0]); done = q.worker.lines() {
			s.await(t, q.name+"'s worker to run a job", func() bool { return len(q.worker.lines()) > len(done) })
		}
	}
}

// underLoad causes a failover during a burst of jobs.
func (s *site) underLoad(t *testing.T, queues []*queue, failover func(*testing.T)) {
	t.Helper()
	jobs := s.names(20)
	s.submit(t, queues, jobs)
	for _, q := range queues {
		s.awaitNames(t, q.producer, jobs[0])
	}
	failover(t)
	s.awaitWorkers(t, queues)
}

// interrupt causes a failover at a cut that counts from the delivery of a new job. It returns the name of the job.
func (s *site) interrupt(t *testing.T, queues []*queue, at cut, failover func(*testing.T)) string {
	t.Helper()
	jobs := s.names(1 + min(int(at.request), 1)) // a second job makes sure that there are enough requests
	var traps []*trap
	for _, q := range queues {
		traps = append(traps, q.worker.setTrap(t, jobs[0], at))
	}
	s.submit(t, queues, jobs)
	for _, q := range queues {
		s.awaitNames(t, q.producer, jobs...) // or it would submit them again
	}
	s.failOverAt(t, traps, failover)
	s.awaitWorkers(t, queues)
	return jobs[0]
}

// settle waits until the queues have run the submitted jobs, apart from those that the crashes may have cost.
func (s *site) settle(t *testing.T, queues []*queue, crashes int) {
	t.Helper()
	workers := map[*queue][]*client{}
	for _, q := range queues {
		workers[q] = []*client{q.worker}
		if s.expireLeases(t, q) && q.reclaimsAtStart {
			workers[q] = append(workers[q], s.start(t, q.name+"'s second worker", q.work...))
		}
	}
	for _, q := range queues {
		s.await(t, q.name+" to reclaim its jobs", func() bool { return !s.expireLeases(t, q) })
		lost := q.submitted
		s.await(t, q.name+" to run its jobs", func() bool {
			for _, worker := range workers[q] {
				lost = missing(lost, worker.lines())
			}
			return len(lost) <= crashes*q.crashLoss
		})
		t.Logf("%s has run at least %d of %d jobs", q.name, len(q.submitted)-len(lost), len(q.submitted))
		q.submitted = nil
	}
}

// expireLeases runs the queue's script, and reports whether any job has a lease.
func (s *site) expireLeases(t *testing.T, q *queue) bool {
	if q.expire == "" {
		return false
	}
	leases, _ := s.Must(t, "EVAL", q.expire, "0").Int()
	return leases > 0
}
