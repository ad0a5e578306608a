package backup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/simtime"
	"vermilion/internal/tools/remote"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// A trackedWriter writes to a Raft group or a durable cluster, and knows which values each key has had, and when. The
// keys begin with the value 0, and each write sets one of them to the write's number.
type trackedWriter struct {
	t     *testing.T
	keys  int
	nodes []string // the addresses of all nodes that may ever serve keys

	mu     simtime.Mutex // held for each batch of writes
	writes []trackedWrite
	owners [crc.Slots]string // the last known address for each slot
	server *remote.Server
	conns  map[string]*remote.Conn
	rng    *rand.Rand
}

type trackedWrite struct {
	key   int
	sent  time.Time
	acked time.Time // zero if it has failed, or may have
}

func keyName(key int) string { return "key:" + strconv.Itoa(key) }
func keySlot(key int) int    { return crc.Slot([]byte(keyName(key))) }

// anyServer returns a means to connect to any server of the test that has no password.
func anyServer(t *testing.T) *remote.Server { return &remote.Server{DialTCP: tooltest.Dialer(t)} }

func newTrackedWriter(t *testing.T, keys int, groups ...*grouptest.Group) *trackedWriter {
	l := &trackedWriter{t: t, keys: keys, writes: []trackedWrite{{}}, conns: map[string]*remote.Conn{}}
	l.server, l.rng = anyServer(t), rand.New(rand.NewPCG(1, 2))
	for _, g := range groups {
		for _, n := range g.Nodes {
			l.nodes = append(l.nodes, n.Addr)
		}
	}
	t.Cleanup(func() {
		for _, c := range l.conns {
			c.Close()
		}
	})
	return l
}

// fill creates the keys.
func (l *trackedWriter) fill() {
	const batchSize = 5000
	for first := 0; first < l.keys; first += batchSize {
		var pending []int
		for key := first; key < min(first+batchSize, l.keys); key++ {
			pending = append(pending, key)
		}
		tooltest.Eventually(l.t, "that the keys are created", func() bool {
			acked := l.set(pending, func(int) int { return 0 })
			pending = slices.DeleteFunc(pending, func(key int) bool { return acked[key] })
			return len(pending) == 0
		})
	}
}

// set sends a SET for each key, and returns the keys for which it has succeeded.
func (l *trackedWriter) set(keys []int, value func(key int) int) (acked map[int]bool) {
	byHost, anyNode := map[string][]int{}, l.nodes[l.rng.IntN(len(l.nodes))]
	for _, key := range keys {
		host := l.owners[keySlot(key)]
		if host == "" {
			host = anyNode
		}
		byHost[host] = append(byHost[host], key)
	}
	acked = map[int]bool{}
	for host, keys := range byHost {
		if err := l.setOn(host, keys, value, acked); err != nil {
			delete(l.conns, host)
			l.owners = [crc.Slots]string{}
		}
	}
	return acked
}

func (l *trackedWriter) setOn(host string, keys []int, value func(key int) int, acked map[int]bool) (err error) {
	c := l.conns[host]
	if c == nil {
		if c, err = l.server.Dial(host); err != nil {
			return err
		}
		l.conns[host] = c
	}
	for _, key := range keys {
		c.Send("SET", keyName(key), strconv.Itoa(value(key)))
	}
	err = c.Flush()
	for i := 0; i < len(keys) && err == nil; i++ {
		reply, readErr := c.Reply()
		owner := &l.owners[keySlot(keys[i])]
		err = readErr
		switch {
		case err == nil && !reply.IsError():
			*owner, acked[keys[i]] = host, true
		case strings.HasPrefix(reply.Str, "MOVED"):
			*owner = strings.Fields(reply.Str)[2]
		default:
			*owner = ""
		}
	}
	if err != nil {
		c.Close()
	}
	return err
}

// write keeps writing to random keys until stop is called.
func (l *trackedWriter) write() (stop func()) {
	done := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
				l.writeBatch()
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		writer.Wait()
	})
	l.t.Cleanup(stop)
	return stop
}

func (l *trackedWriter) writeBatch() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var keys []int
	numbers := map[int]int{}
	for range 50 {
		if key := l.rng.IntN(l.keys); numbers[key] == 0 {
			keys, numbers[key] = append(keys, key), len(l.writes)
			l.writes = append(l.writes, trackedWrite{key: key, sent: time.Now()})
		}
	}
	for key := range l.set(keys, func(key int) int { return numbers[key] }) {
		l.writes[numbers[key]].acked = time.Now()
	}
}

// awaitWrites waits until some more writes have succeeded.
func (l *trackedWriter) awaitWrites() {
	since := time.Now()
	tooltest.Eventually(l.t, "further writes", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		count := 0
		for i := len(l.writes) - 1; l.writes[i].sent.After(since); i-- {
			if !l.writes[i].acked.IsZero() {
				count++
			}
		}
		return count >= 500
	})
}

// check fails the test unless the servers together have each key exactly once, with a value that was sent before the
// time to, and is not older than the last that was acknowledged before the time from.
func (l *trackedWriter) check(from, to time.Time, servers ...*oracle.Client) {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	oldest := map[int]int{}
	for number, w := range l.writes {
		if !w.acked.IsZero() && w.acked.Before(from) {
			oldest[w.key] = number
		}
	}
	seen, count := make([]bool, l.keys), 0
	for _, c := range servers {
		check(l.t, scanNumbers(l.t, c, func(key, number int) error {
			w := l.writes[number]
			if seen[key] || number < oldest[key] || (number != 0 && (w.key != key || w.sent.After(to))) {
				return fmt.Errorf("from %v to %v: %s has the write %d %+v, want at least %d; repeated: %t", from, to,
					keyName(key), number, w, oldest[key], seen[key])
			}
			seen[key] = true
			count++
			return nil
		}))
	}
	if count != l.keys {
		l.t.Fatalf("from %v to %v: got %d keys, want %d", from, to, count, l.keys)
	}
}

// scanNumbers visits the keys of a trackedWriter on a server that no client writes to.
func scanNumbers(t *testing.T, c *oracle.Client, visit func(key, number int) error) error {
	for cursor := "0"; ; {
		page := c.Must(t, "SCAN", cursor, "COUNT", "5000")
		var request []byte
		for _, name := range page.Elems[1].Elems {
			request = oracle.AppendCommand(request, "GET", string(name.Text))
		}
		check(t, c.Write(request))
		for _, name := range page.Elems[1].Elems {
			value, err := c.Read()
			check(t, err)
			key, err := strconv.Atoi(strings.TrimPrefix(string(name.Text), "key:"))
			number, ok := value.Int()
			if err != nil || !ok {
				return fmt.Errorf("GET %s: %s", name.Text, value)
			}
			if err := visit(key, int(number)); err != nil {
				return err
			}
		}
		cursor = string(page.Elems[0].Text)
		if cursor == "0" {
			return nil
		}
	}
}
