package linearizability

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"vermilion/test/oracle"
)

// step is an operation in a history: a command, or the start or end of a blocking command.
type step struct {
	client int
	seq    int // index among the client's operations
	call   *call
	end    bool // the end of a blocking command; the start has no output
}

// model is the sequential specification of Redis for porcupine.
var model = porcupine.Model{
	Init: func() any {
		s := &state{}
		s.text = s.describe()
		return s
	},
	Step: func(before, input, output any) (bool, any) {
		in := input.(step)
		if before.(*state).clients[in.client].seq != in.seq {
			return false, before
		}
		s := *before.(*state)
		s.clients[in.client].seq++
		if !s.do(in, output.(string)) {
			return false, before
		}
		s.text = s.describe()
		return true, &s
	},
	Equal: func(a, b any) bool { return a.(*state).text == b.(*state).text },
	Hash: func(s any) uint64 {
		h := uint64(14695981039346656037)
		for i := range len(s.(*state).text) {
			h = (h ^ uint64(s.(*state).text[i])) * 1099511628211
		}
		return h
	},
}

// do applies a step and reports whether the model produces the given output.
func (s *state) do(in step, output string) bool {
	c := &s.clients[in.client]
	s.ready = nil
	switch {
	case in.end:
		if c.waiting != nil { // no command served the client, so it timed out
			c.waiting, c.reply = nil, nilArray
		}
		reply := c.reply
		c.reply = ""
		return reply == output
	case in.call.exec != nil:
		reply := s.transaction(in.client, in.call)
		s.serveReady()
		return reply == output
	case in.call.blocks():
		c.reply = s.run(in.client, in.call.argv, true)
		if c.reply == waits {
			c.waiting, c.since = in.call, s.queued
			s.queued++
		}
		s.serveReady()
		return true
	}
	reply := s.run(in.client, in.call.argv, true)
	s.serveReady()
	return reply == output
}

func (s *state) transaction(me int, t *call) string {
	if !t.script {
		touched := s.clients[me].touched
		s.unwatch(me)
		if touched {
			return nilArray
		}
	}
	replies := make([]string, len(t.exec))
	for i, c := range t.exec {
		replies[i] = s.run(me, c.argv, false)
	}
	return array(replies...)
}

// plan holds the commands that each client will send. The commands in a group are sent in one write.
type plan [clients][][]call

// newPlan generates the plan for a seed.
func newPlan(seed uint64) (p plan) {
	g := generator{rng: rand.New(rand.NewPCG(seed, 1)), keys: keys}
	g.moves = g.rng.IntN(3) == 0
	if g.moves {
		g.keys = 2 + g.rng.IntN(2)
	}
	for i := range p {
		for n := 4 + g.rng.IntN(4); n > 0; n-- {
			var group []call
			for more := true; more; more = g.rng.IntN(5) == 0 {
				group = append(group, g.call())
			}
			p[i] = append(p[i], group)
		}
	}
	return p
}

type generator struct {
	rng    *rand.Rand
	keys   int // number of keys in use
	values int
	moves  bool // generate mostly list moves between blocked clients
}

func (g *generator) key() string { return keyNames[g.rng.IntN(g.keys)] }

func (g *generator) pick(words string) string {
	list := strings.Fields(words)
	return list[g.rng.IntN(len(list))]
}

// twoKeys returns two distinct keys. Renaming a key to itself is not modeled.
func (g *generator) twoKeys() (a, b string) {
	i := g.rng.IntN(g.keys)
	return keyNames[i], keyNames[(i+1+g.rng.IntN(g.keys-1))%g.keys]
}

func (g *generator) someKeys() []string {
	if g.rng.IntN(2) == 0 {
		return []string{g.key()}
	}
	a, b := g.twoKeys()
	return []string{a, b}
}

func (g *generator) newValue() string {
	g.values++
	return strconv.Itoa(g.values)
}

// timeout returns a random timeout, usually none. Clients that are still blocked at the end are unblocked.
func (g *generator) timeout() string {
	if g.rng.IntN(40) == 0 {
		return "0.002"
	}
	return "0"
}

func (g *generator) call() call {
	switch n := g.rng.IntN(100); {
	case n < 27, g.moves && n < 70:
		return call{argv: g.blocking()}
	case g.moves && n < 85:
		return call{argv: []string{"RPUSH", g.key(), g.newValue()}}
	case n < 40:
		var queue []call
		script := g.rng.IntN(2) == 0
		for range 1 + g.rng.IntN(4) {
			if !script && g.rng.IntN(6) == 0 {
				queue = append(queue, call{argv: g.blocking()})
			} else {
				queue = append(queue, call{argv: g.plain()})
			}
		}
		return call{exec: queue, script: script}
	case n < 46:
		return call{argv: append([]string{"WATCH"}, g.someKeys()...)}
	case n < 47:
		return call{argv: []string{"UNWATCH"}}
	case n < 51:
		return call{argv: []string{"UNBLOCK", strconv.Itoa(g.rng.IntN(clients)), g.pick("TIMEOUT ERROR")}}
	}
	return call{argv: g.plain()}
}

func (g *generator) blocking() []string {
	names := g.someKeys()
	list := func(before, after string) []string {
		argv := append(strings.Fields(before), names...)
		return append(argv, strings.Fields(after)...)
	}
	a, b := g.key(), g.key()
	n := g.rng.IntN(10)
	if g.moves {
		n = 1 + n%5
	}
	switch {
	case n < 3:
		return list(g.pick("BLPOP BRPOP"), g.timeout())
	case n < 5:
		return []string{"BLMOVE", a, b, g.pick("LEFT RIGHT"), g.pick("LEFT RIGHT"), g.timeout()}
	case n < 6:
		return []string{"BRPOPLPUSH", a, b, g.timeout()}
	case n < 7:
		return list(fmt.Sprint("BLMPOP ", g.timeout(), " ", len(names)), g.pick("LEFT RIGHT")+" COUNT "+g.pick("1 2 3"))
	case n < 9:
		return list(g.pick("BZPOPMIN BZPOPMAX"), g.timeout())
	}
	return list(fmt.Sprint("BZMPOP ", g.timeout(), " ", len(names)), g.pick("MIN MAX")+" COUNT "+g.pick("1 2 3"))
}

func (g *generator) plain() []string {
	a, b := g.twoKeys()
	switch n := g.rng.IntN(40); {
	case n < 9:
		argv := []string{g.pick("RPUSH LPUSH"), a, g.newValue()}
		if g.rng.IntN(3) == 0 {
			argv = append(argv, g.newValue())
		}
		return argv
	case n < 12:
		return []string{g.pick("LPOP RPOP"), a}
	case n < 14:
		return []string{"LMOVE", a, g.key(), g.pick("LEFT RIGHT"), g.pick("LEFT RIGHT")}
	case n < 17:
		return []string{g.pick("LRANGE ZRANGE"), a, "0", "-1"}
	case n < 19:
		return []string{g.pick("GET TYPE"), a}
	case n < 21:
		return []string{"SET", a, g.newValue()}
	case n < 23:
		return []string{"INCR", a}
	case n < 27:
		return append([]string{"DEL"}, g.someKeys()...)
	case n < 31:
		return []string{"RENAME", a, b}
	case n < 37:
		return []string{"ZADD", a, g.pick("1 2 3"), g.pick("x y z")}
	case n < 39:
		return []string{"ZPOPMIN", a}
	}
	return []string{"FLUSHDB"}
}

// driver holds a server and the clients that generate histories on it.
type driver struct {
	conns [clients + 1]*oracle.Client
	ids   [clients + 1]string
	now   atomic.Int64
	busy  [clients]atomic.Int64 // odd while the client waits for the reply to a blocking command
}

func newDriver(s *oracle.Server) (*driver, error) {
	tr := &driver{}
	for i := range tr.conns {
		c, err := s.Dial()
		if err != nil {
			return nil, err
		}
		id, err := c.Do("CLIENT", "ID")
		if err != nil {
			return nil, err
		}
		tr.conns[i], tr.ids[i] = c, string(id.Text)
	}
	return tr, nil
}

func (tr *driver) close() {
	for _, c := range tr.conns {
		c.Close()
	}
}

// play runs a plan on empty databases and returns the history.
func (tr *driver) play(p plan) ([]porcupine.Operation, error) {
	last := tr.conns[clients]
	if r, err := last.Do("FLUSHALL"); err != nil || r.IsError() {
		return nil, fmt.Errorf("FLUSHALL: %s, %w", r, err)
	}
	var (
		histories [clients][]porcupine.Operation
		errs      [clients]error
		running   sync.WaitGroup
		left      atomic.Int64
	)
	left.Store(clients)
	for i := range p {
		running.Go(func() {
			histories[i], errs[i] = tr.runClient(i, p[i])
			left.Add(-1)
		})
	}
	history, err := tr.unblockAll(&left)
	running.Wait()
	for i := range p {
		history = append(history, histories[i]...)
		if errs[i] != nil {
			err = errs[i]
		}
	}
	return history, err
}

// runClient runs one client's commands.
func (tr *driver) runClient(me int, groups [][]call) (history []porcupine.Operation, err error) {
	c := tr.conns[me]
	if _, err := c.Do("UNWATCH"); err != nil { // clear watches from the previous history
		return nil, err
	}
	seq := 0
	for _, group := range groups {
		var out []byte
		for i := range group {
			out = tr.appendCall(out, &group[i])
		}
		sent := tr.now.Add(1)
		if err := c.Write(out); err != nil {
			return history, err
		}
		for i := range group {
			cl := &group[i]
			for range cl.queued() {
				if r, err := c.Read(); err != nil || r.IsError() {
					return history, fmt.Errorf("client %d, in %s: %s, %w", me, cl, r, err)
				}
			}
			if cl.blocks() {
				tr.busy[me].Add(1)
			}
			r, err := c.Read()
			if err != nil {
				return history, fmt.Errorf("client %d, no reply to %s: %w", me, cl, err)
			}
			done := tr.now.Add(1)
			if cl.blocks() {
				tr.busy[me].Add(1)
				history = append(history, porcupine.Operation{ClientId: me, Input: step{me, seq, cl, false}, Output: waits, Call: sent, Return: done})
				seq++
			}
			history = append(history, porcupine.Operation{ClientId: me, Input: step{me, seq, cl, cl.blocks()}, Output: string(r.Raw), Call: sent, Return: done})
			seq++
		}
	}
	return history, nil
}

// queued returns the number of replies before the reply to EXEC: one for MULTI and one for each queued command.
func (c *call) queued() int {
	if c.exec == nil || c.script {
		return 0
	}
	return 1 + len(c.exec)
}

// eval returns the EVAL command for the script, with its keys declared as Redis requires.
func (c *call) eval() []string {
	var (
		code        strings.Builder
		names, args []string
	)
	for _, q := range c.exec {
		fmt.Fprintf(&code, "redis.pcall('%s'", q.argv[0])
		for _, arg := range q.argv[1:] {
			if keyIndex(arg) >= 0 {
				names = append(names, arg)
				fmt.Fprintf(&code, ", KEYS[%d]", len(names))
			} else {
				args = append(args, arg)
				fmt.Fprintf(&code, ", ARGV[%d]", len(args))
			}
		}
		code.WriteString("), ")
	}
	return slices.Concat([]string{"EVAL", "return {" + code.String() + "}", strconv.Itoa(len(names))}, names, args)
}

func (tr *driver) appendCall(out []byte, c *call) []byte {
	switch {
	case c.script:
		return oracle.AppendCommand(out, c.eval()...)
	case c.exec != nil:
		out = oracle.AppendCommand(out, "MULTI")
		for i := range c.exec {
			out = tr.appendCall(out, &c.exec[i])
		}
		return oracle.AppendCommand(out, "EXEC")
	case c.argv[0] == "UNBLOCK":
		i, _ := strconv.Atoi(c.argv[1])
		return oracle.AppendCommand(out, "CLIENT", "UNBLOCK", tr.ids[i], c.argv[2])
	}
	return oracle.AppendCommand(out, c.argv...)
}

// unblockAll unblocks clients whenever all remaining clients are blocked. A CLIENT UNBLOCK that has no effect is
// omitted from the history.
func (tr *driver) unblockAll(left *atomic.Int64) (history []porcupine.Operation, err error) {
	c := tr.conns[clients]
	seq := 0
	for left.Load() > 0 {
		var waiting []int
		for i := range clients {
			if tr.busy[i].Load()%2 != 0 {
				waiting = append(waiting, i)
			}
		}
		if int64(len(waiting)) < left.Load() || len(waiting) == 0 {
			time.Sleep(20 * time.Microsecond) // polling interval
			continue
		}
		for _, i := range waiting {
			cl := &call{argv: []string{"UNBLOCK", strconv.Itoa(i), "TIMEOUT"}}
			sent := tr.now.Add(1)
			if err := c.Write(tr.appendCall(nil, cl)); err != nil {
				return history, err
			}
			r, err := c.Read()
			if err != nil {
				return history, err
			}
			if n, _ := r.Int(); n == 1 {
				history = append(history, porcupine.Operation{
					ClientId: clients, Input: step{clients, seq, cl, false}, Output: string(r.Raw), Call: sent, Return: tr.now.Add(1),
				})
				seq++
				break // the other clients may now make progress on their own
			}
		}
	}
	return history, nil
}
