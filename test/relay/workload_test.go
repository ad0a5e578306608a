package relay

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/test/oracle"
)

// A workload is a set of clients that never retry.
type workload struct {
	*stage
	seed      uint64
	addresses []string
	dialed    int

	isBusy, isOver   atomic.Bool
	writers, readers sync.WaitGroup

	mu        sync.Mutex
	exchanges [][]exchange // by client
	counts    []int64      // the replies to INCR
	pushed    int64
	popped    []int64
	published [2]int64
}

func (w *workload) client() *oracle.Client {
	w.dialed++
	c := w.dial(w.addresses[w.dialed%len(w.addresses)])
	c.Timeout = time.Hour
	return c
}

// write repeats a step until the workload is over. It is quick only around a fault, because each step costs CPU time.
func (w *workload) write(name string, step func(c *oracle.Client) error, last func(c *oracle.Client) error) {
	c := w.client()
	c.Timeout = time.Minute
	w.writers.Go(func() {
		var err error
		for err == nil && !w.isOver.Load() {
			err = step(c)
			time.Sleep(time.Millisecond)
			for pauses := 0; pauses < 20 && !w.isBusy.Load(); pauses++ {
				time.Sleep(10 * time.Millisecond)
			}
		}
		if err == nil && last != nil {
			err = last(c)
		}
		w.check(name, err)
	})
}

func (w *workload) check(name string, err error) {
	if err != nil {
		w.world.Eventf("%s has failed", name)
		w.t.Errorf("%s: %v", name, err)
	}
}

// read repeats a step until it reports the end.
func (w *workload) read(name string, step func() (done bool, err error)) {
	w.readers.Go(func() {
		for done := false; !done; {
			var err error
			if done, err = step(); err != nil {
				w.check(name, err)
				return
			}
		}
	})
}

func number(c *oracle.Client, argv ...string) (int64, error) {
	reply, err := c.Do(argv...)
	n, ok := reply.Int()
	if err == nil && !ok {
		err = fmt.Errorf("%q: %s", argv, reply)
	}
	return n, err
}

func (w *workload) start() {
	w.exchanges = make([][]exchange, 3)
	for i := range w.exchanges {
		g := &generator{rand.New(rand.NewPCG(w.seed, uint64(i))), fmt.Sprint("client", i, ":")}
		record := func(commands func() [][]string) func(*oracle.Client) error {
			return func(c *oracle.Client) error {
				e, err := run(c, commands())
				w.exchanges[i] = append(w.exchanges[i], e)
				return err
			}
		}
		w.write(g.prefix, record(g.pipeline), record(g.inspection))
	}
	for range 2 {
		w.write("a counter", func(c *oracle.Client) error {
			n, err := number(c, "INCR", "counter")
			w.mu.Lock()
			defer w.mu.Unlock()
			w.counts = append(w.counts, n)
			return err
		}, nil)
	}
	w.startQueue()
	w.startMessages()
	w.startCache()
}

func (w *workload) startQueue() {
	const workers = 3
	for range workers {
		c := w.client()
		w.read("a worker", func() (bool, error) {
			reply, err := c.Do("BLPOP", "jobs", "0")
			if err != nil || len(reply.Elems) != 2 {
				return false, fmt.Errorf("BLPOP: %s, %w", reply, err)
			}
			job, isJob := reply.Elems[1].Int()
			w.mu.Lock()
			defer w.mu.Unlock()
			if isJob {
				w.popped = append(w.popped, job)
			}
			return !isJob, nil
		})
	}
	w.write("the producer", func(c *oracle.Client) error {
		w.pushed++
		_, err := number(c, "RPUSH", "jobs", strconv.FormatInt(w.pushed, 10))
		return err
	}, func(c *oracle.Client) error {
		_, err := number(c, append([]string{"RPUSH", "jobs"}, slices.Repeat([]string{"end"}, workers)...)...)
		return err
	})
}

// startMessages starts publishers that number their messages, and subscribers that expect each number in turn.
func (w *workload) startMessages() {
	for _, line := range [][]string{{"SUBSCRIBE", "news:0", "news:1"}, {"PSUBSCRIBE", "news:[0]", "news:[1]"}} {
		c := w.client()
		c.Must(w.t, line...)
		oracle.WantPart(w.t, c.Next(), "2")
		var last [len(w.published)]int64
		ended := 0
		w.read(line[0], func() (bool, error) {
			reply, err := c.Read()
			if err != nil {
				return false, err
			}
			channel, payload := reply.Elems[len(reply.Elems)-2].Text, reply.Elems[len(reply.Elems)-1]
			from := channel[len(channel)-1] - '0'
			n, _ := payload.Int()
			if last[from]++; n == -last[from] {
				ended++
			} else if n != last[from] {
				return false, fmt.Errorf("got %s, want the number %d", reply, last[from])
			}
			return ended == len(last), nil
		})
	}
	for i := range w.published {
		publish := func(sign int64) func(*oracle.Client) error {
			return func(c *oracle.Client) error {
				w.published[i]++
				argv := []string{"PUBLISH", fmt.Sprint("news:", i), fmt.Sprint(sign * w.published[i])}
				if w.published[i]%3 == 0 {
					argv = append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, argv...)
				}
				_, err := number(c, argv...)
				return err
			}
		}
		w.write("a publisher", publish(1), publish(-1))
	}
}

// startCache starts a client that reads a key again only after an invalidation. It ends when it has seen the last
// value, which a lost invalidation prevents.
func (w *workload) startCache() {
	c := w.client()
	c.Must(w.t, "HELLO", "3")
	c.Must(w.t, "CLIENT", "TRACKING", "on")
	send(w.t, c, "GET cached")
	w.read("the cache", func() (bool, error) {
		reply, err := c.Read()
		if err == nil && reply.Type == '>' {
			err = c.Send("GET", "cached")
		}
		return reply.Is("last"), err
	})
	w.write("the writer of the cache", func(c *oracle.Client) error {
		_, err := number(c, "INCR", "cached")
		return err
	}, func(c *oracle.Client) error {
		_, err := c.Do("SET", "cached", "last")
		return err
	})
}

// finish stops the clients, and checks their counts.
func (w *workload) finish() {
	w.isOver.Store(true)
	w.writers.Wait()
	if w.t.Failed() {
		return
	}
	done := make(chan struct{})
	go func() {
		w.readers.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(time.Minute):
		w.t.Fatal("a worker, a subscriber or the cache still waits")
	}
	w.wantEachOnce("replies to INCR", w.counts, int64(len(w.counts)))
	w.wantEachOnce("jobs", w.popped, w.pushed)
	oracle.Want(w.t, w.Group, strconv.Itoa(len(w.counts)), "GET", "counter")
}

func (w *workload) wantEachOnce(what string, numbers []int64, last int64) {
	slices.Sort(numbers)
	for i := range max(last, int64(len(numbers))) {
		if i >= int64(len(numbers)) || i >= last || numbers[i] != i+1 {
			w.t.Errorf("the %d %s are not 1 to %d; they differ at %d", len(numbers), what, last, i+1)
			return
		}
	}
}
