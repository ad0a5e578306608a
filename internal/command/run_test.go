package command

import (
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
)

// runner executes commands on a private keyspace, as an event loop does, with a fixed clock.
type runner struct {
	t        testing.TB
	c        Ctx
	handlers []Handler
	log      []string // propagated commands, if logged was called
	events   []string // keyspace events, except new, overwritten and type_changed
	changed  changedKeys
}

func newRunner(t testing.TB) *runner {
	cfg := config.Defaults()
	s, err := keyspace.New(keyspace.Options{Databases: 16, Stripes: 4, Config: cfg})
	if err != nil {
		t.Fatal(err)
	}
	r := &runner{t: t, handlers: make([]Handler, cmdtable.Count())}
	Bind(r.handlers)
	w := s.NewWorker()
	w.Now = 1_700_000_000_000
	w.Enter()
	t.Cleanup(func() {
		w.CloseGate()
		s.Release(w)
	})
	r.c = Ctx{DB: s.DB(0), W: w, Cfg: cfg, Shared: NewShared()}
	r.c.Proto = 2
	s.Hooks.Notify = func(_ *keyspace.Worker, class config.NotifyFlags, event string, _ int, key []byte) {
		if class&(config.NotifyNew|config.NotifyOverwritten|config.NotifyTypeChanged) != 0 {
			return // too frequent; tests that need these events subscribe themselves
		}
		r.events = append(r.events, event+" "+string(key))
	}
	return r
}

// logged makes the runner record propagated commands.
func (r *runner) logged() *runner {
	r.c.W.Space().Hooks.Log = func(_ *keyspace.Worker, _ int, argv ...[]byte) { r.note(argv) }
	return r
}

func (r *runner) note(argv [][]byte) {
	words := make([]string, len(argv))
	for i, a := range argv {
		words[i] = string(a)
	}
	r.log = append(r.log, strings.Join(words, " "))
}

// do runs a command and returns its RESP-encoded reply.
func (r *runner) do(args ...string) string {
	argv := make([][]byte, len(args))
	for i, a := range args {
		argv[i] = []byte(a)
	}
	return string(r.run(argv))
}

func (r *runner) run(argv [][]byte) []byte {
	c := &r.c
	row := cmdtable.Lookup(argv[0])
	if row != nil && row.Sub != nil && len(argv) > 1 {
		row = row.LookupSub(argv[1])
	}
	if row == nil || r.handlers[row.ID] == nil {
		r.t.Fatalf("unknown command %q", argv)
	}
	if !row.Accepts(argv) {
		return []byte("-ERR wrong number of arguments for '" + row.FullName() + "' command\r\n")
	}
	c.Reset()
	c.Buf, c.Args, c.Row, c.Keys = c.Buf[:0], argv, row, c.Keys[:0]
	lock := row.LockFor(argv)
	if row.Lock == cmdtable.LockKeys {
		var refs [16]cmdtable.KeyRef
		for _, k := range row.RoutingKeys(argv, refs[:0]) {
			c.Keys = append(c.Keys, c.W.Space().Key(argv[k.Pos]))
		}
	}
	if lock == cmdtable.LockKeys {
		c.W.Lock(c.DB, c.Keys)
		defer c.W.Unlock()
	}
	if lock == cmdtable.LockWorld {
		c.W.CloseGate()
		defer c.W.OpenGate()
	}
	dirty := c.W.Dirty
	if c.W.Space().Hooks.Notify != nil {
		r.runAndCheckListeners(r.handlers[row.ID])
	} else { // a benchmark, or a test that counts allocations
		r.handlers[row.ID](c)
	}
	if r.c.Propagating() && (c.W.Dirty != dirty || c.ForcePropagate) && !c.NoPropagate {
		if len(c.Rewritten) == 0 {
			r.note(argv)
		}
		for _, rewritten := range c.Rewritten {
			r.note(rewritten)
		}
	}
	return c.Buf
}

// want runs a space-separated command line and checks the reply. In want, | stands for CRLF.
func (r *runner) want(line, want string) {
	r.t.Helper()
	if got := strings.ReplaceAll(r.do(strings.Fields(line)...), "\r\n", "|"); got != want {
		r.t.Errorf("%s: got %s, want %s", line, got, want)
	}
}
