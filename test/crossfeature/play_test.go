package crossfeature

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/race"
	"vermilion/test/commandgen"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

const (
	maxMemory = "64mb"
	// maxResident is the limit on a server's resident memory, in bytes.
	maxResident = 600 << 20
	// hangTimeout is how long an operation may take before it counts as a hang.
	hangTimeout = 60 * time.Second
	// maxDetached is how many detached connections stay open.
	maxDetached = 4
)

var (
	serverArgs = []string{"--databases", "2", "--proto-max-bulk-len", "1mb", "--io-threads", "2"}
	aofArgs    = []string{"--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", "0"}
	masterArgs = []string{
		"--maxmemory", maxMemory, "--maxmemory-policy", "volatile-random", "--repl-diskless-sync-delay", "0",
		"--client-output-buffer-limit", "normal 64mb 0 0",
	}
	restrictedUser = "ACL SETUSER restricted on nopass ~k:* &* db=0 +@all -@admin -flushall -flushdb (~* +exists)"
)

// A finding is a violated invariant. Shrinking preserves its kind.
type finding struct {
	kind   string
	detail string
	steps  int // number of steps sent before the failure; 0 if all were sent
}

func (f *finding) Error() string { return f.kind + ": " + f.detail }

// A process is a server whose memory use is monitored.
type process struct {
	*oracle.Server
	role     string
	member   bool // a node of the testbed's Raft group, which stops it
	detached bool // a replica that has no master
	mu       sync.Mutex
	exceeded int64 // resident bytes at which it was killed, or 0
}

// A testbed holds the servers and connections for one sequence. Each sequence gets a new testbed, so that it is
// reproducible.
type testbed struct {
	target
	root            string // parent directory of all servers
	processes       []*process
	master, replica *process
	probe           *process // restores the master's DUMP payloads
	toProbe         *oracle.Client
	control         *oracle.Client            // connection to the master for commands that are not steps
	clients         map[string]*oracle.Client // keyed by the client names used in steps
	detached        []*oracle.Client

	// secretsMayExpire is set once another user may have created an index that deletes secret keys when it expires.
	secretsMayExpire bool

	// Only if the target is a group:
	group     *grouptest.Group
	leader    *grouptest.Node  // the node of master
	elected   grouptest.Status // the leader's status when it became master
	followers []*process
}

// A target is the server under test.
type target struct {
	binary  oracle.Binary
	inGroup bool // the master is the leader of a Raft group
}

// play runs steps on new servers and returns the first finding, or nil.
func play(server target, steps []commandgen.Step) *finding {
	root, err := os.MkdirTemp("", "crossfeature")
	if err != nil {
		return &finding{kind: "setup", detail: err.Error()}
	}
	defer os.RemoveAll(root)
	p := &testbed{target: server, root: root, clients: map[string]*oracle.Client{}}
	err = p.run(steps)
	var f *finding
	if err != nil && !errors.As(err, &f) {
		f = &finding{kind: "setup", detail: err.Error()}
	}
	if f != nil && p.leader != nil && !p.leader.HasLedSince(p.elected) {
		f = &finding{kind: leaderChanges, detail: f.Error() + "\n" + p.group.Logs(), steps: f.steps}
	}
	crash := p.close(f != nil)
	if crash != nil && f != nil {
		crash.steps = f.steps
	}
	if crash != nil {
		return crash
	}
	return f
}

func (p *testbed) run(steps []commandgen.Step) error {
	err := p.open()
	if err != nil {
		return err
	}
	for i, s := range steps {
		if p.inGroup {
			s = stepForGroup(s)
		}
		f := p.step(s)
		if f == nil {
			f = p.checkDumps(s)
		}
		if f != nil {
			f.steps = i + 1
			return f
		}
	}
	return p.verify()
}

func (p *testbed) open() (err error) {
	if p.inGroup {
		err = p.openGroup()
	} else {
		err = p.openMaster()
	}
	if err != nil {
		return err
	}
	_, err = exchangeOK(p.control, strings.Fields(restrictedUser))
	if err != nil {
		return err
	}
	address := p.master.HostPort()
	if p.inGroup {
		address = "127.0.0.1 " + p.leader.Port
	}
	p.replica, err = p.start("replica", nil, oracle.Options{Args: []string{"--replicaof", address}})
	if err != nil {
		return err
	}
	p.probe, err = p.start("server from DUMP", nil, oracle.Options{Args: []string{"--proto-max-bulk-len", "512mb"}})
	if err != nil {
		return err
	}
	p.toProbe, err = p.probe.connect()
	return err
}

func (p *testbed) openMaster() (err error) {
	p.master, err = p.start("master", nil, oracle.Options{TCP: true, Args: slices.Concat(aofArgs, masterArgs)})
	if err != nil {
		return err
	}
	p.control, err = p.master.connect()
	return err
}

// start starts a server in a new directory, which prepare may populate first.
func (p *testbed) start(role string, prepare func(dir string) error, o oracle.Options) (*process, error) {
	dir, err := os.MkdirTemp(p.root, "")
	if err == nil && prepare != nil {
		err = prepare(dir)
	}
	if err != nil {
		return nil, err
	}
	o.Args = slices.Concat(serverArgs, o.Args)
	server, err := oracle.Launch(p.binary, dir, o)
	if err != nil {
		return nil, &finding{kind: role + " does not start", detail: err.Error()}
	}
	return p.monitor(server, role), nil
}

// monitor adds a server to the processes whose memory use and log are checked.
func (p *testbed) monitor(server *oracle.Server, role string) *process {
	s := &process{Server: server, role: role}
	p.processes = append(p.processes, s)
	go s.watchMemory()
	return s
}

// watchMemory kills the process if its resident memory exceeds the limit, to protect the machine.
func (s *process) watchMemory() {
	limit := int64(maxResident)
	if race.Enabled {
		limit *= 6 // allow for the race detector's shadow memory
	}
	for {
		select {
		case <-s.Exited():
			return
		case <-time.After(20 * time.Millisecond):
		}
		resident, err := s.RSS()
		if err == nil && resident > limit {
			s.mu.Lock()
			s.exceeded = resident
			s.mu.Unlock()
			s.Kill()
		}
	}
}

func (s *process) connect() (*oracle.Client, error) {
	c, err := s.Dial()
	if err != nil {
		return nil, fmt.Errorf("connect to the %s: %w", s.role, err)
	}
	c.Timeout = hangTimeout
	if s.member && s.role != "leader" {
		_, err = exchangeOK(c, []string{"READONLY"})
	}
	return c, err
}

// close stops all servers and reports any that crashed or used too much memory. After a failure, it gives a crashing
// server time to finish its bug report.
func (p *testbed) close(failed bool) *finding {
	if failed && p.master != nil {
		select {
		case <-p.master.Exited():
		case <-time.After(200 * time.Millisecond):
		}
	}
	var crash *finding
	for _, s := range p.processes {
		var err error
		if !s.member {
			err = s.Abort()
		}
		s.mu.Lock()
		exceeded := s.exceeded
		s.mu.Unlock()
		switch {
		case crash != nil:
		case exceeded != 0:
			crash = &finding{kind: s.role + " uses too much memory", detail: fmt.Sprintf("%d MB", exceeded>>20)}
		case err != nil:
			crash = &finding{kind: s.role + " crashes", detail: err.Error()}
		case strings.Contains(s.Log.String(), "\ngoroutine "): // the stack trace of a panic that the server survived
			crash = &finding{kind: s.role + " panics", detail: s.Log.String()}
		}
	}
	if p.group != nil {
		if err := p.group.Close(); err != nil && crash == nil {
			crash = &finding{kind: "a node crashes", detail: err.Error()}
		}
	}
	for _, c := range p.clients {
		c.Close()
	}
	for _, c := range append(p.detached, p.control, p.toProbe) {
		if c != nil {
			c.Close()
		}
	}
	return crash
}

// step sends a step. For the restricted user, it also checks that the secret keys are unchanged.
func (p *testbed) step(s commandgen.Step) *finding {
	if s.Client != commandgen.Restricted {
		p.secretsMayExpire = p.secretsMayExpire || s.CreatesShortLivedIndex()
		_, f := p.send(s)
		return f
	}
	before, evictedBefore, err := p.readSecrets()
	if err != nil {
		return &finding{kind: "no reply", detail: err.Error()}
	}
	replies, f := p.send(s)
	if f != nil {
		return f
	}
	for _, r := range replies {
		if bytes.Contains(r.Raw, []byte(commandgen.Secret)) {
			return &finding{kind: "the restricted user reads a secret", detail: r.String()}
		}
	}
	after, evictedAfter, err := p.readSecrets()
	if err != nil {
		return &finding{kind: "no reply", detail: err.Error()}
	}
	if before != after && evictedBefore == evictedAfter && !p.secretsMayExpire {
		return &finding{kind: "the restricted user changes a secret", detail: before + " became " + after}
	}
	return nil
}

// checkDumps checks that the step's keys survive DUMP and RESTORE. Later steps might overwrite a value that does not.
func (p *testbed) checkDumps(s commandgen.Step) *finding {
	for _, key := range s.Keys() {
		dump, err := exchange(p.control, []string{"DUMP", key})
		if err != nil {
			return asFinding(err)
		}
		if dump[0].Null || dump[0].IsError() {
			continue
		}
		_, err = exchangeOK(p.toProbe, []string{"RESTORE", key, "0", string(dump[0].Text), "REPLACE"})
		if err != nil {
			return &finding{kind: "RESTORE refuses a DUMP", detail: err.Error()}
		}
	}
	return nil
}

// readSecrets returns the digests of the secret keys, and the number of keys that were evicted so far.
func (p *testbed) readSecrets() (digests, evicted string, err error) {
	digest := append([]string{"DEBUG", "DIGEST-VALUE"}, commandgen.SecretKeys...)
	stats := []string{"INFO", "stats"}
	replies, err := exchangeOK(p.control, stats, digest, stats)
	if err != nil {
		return "", "", err
	}
	return string(replies[1].Raw), infoField(replies[0], "evicted_keys") + " " + infoField(replies[2], "evicted_keys"), nil
}

// send sends a step in its mode and returns the replies.
func (p *testbed) send(s commandgen.Step) ([]oracle.Reply, *finding) {
	switch s.Mode {
	case commandgen.Detached:
		return nil, asFinding(p.detach(s))
	case commandgen.OutOfMemory:
		_, err := exchangeOK(p.control, []string{"CONFIG", "SET", "maxmemory", "1"})
		if err != nil {
			return nil, asFinding(err)
		}
		defer exchangeOK(p.control, []string{"CONFIG", "SET", "maxmemory", maxMemory}) // the next step detects any failure
	}
	c := p.clients[s.Client]
	if c == nil {
		var err error
		c, err = p.login(s.Client)
		if err != nil {
			return nil, asFinding(err)
		}
		p.clients[s.Client] = c
	}
	replies, err := exchange(c, s.InMode()...)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		// The server may close a connection, for instance at the output buffer limit, but must still serve other
		// clients.
		c.Close()
		delete(p.clients, s.Client)
		_, err = exchangeOK(p.control, []string{"PING"})
	}
	return replies, asFinding(err)
}

func asFinding(err error) *finding {
	if err == nil {
		return nil
	}
	return &finding{kind: "no reply", detail: err.Error()}
}

// login opens and sets up a connection for the named client.
func (p *testbed) login(client string) (*oracle.Client, error) {
	c, err := p.master.connect()
	if err != nil {
		return nil, err
	}
	switch client {
	case commandgen.Tracker:
		_, err = exchangeOK(c, []string{"HELLO", "3"})
	case commandgen.Restricted:
		_, err = exchangeOK(c, []string{"AUTH", commandgen.Restricted, "any"})
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// detach sends a step on a new connection. The reply to a PING in the same write confirms that the server has read the
// step.
func (p *testbed) detach(s commandgen.Step) error {
	c, err := p.login(s.Client)
	if err != nil {
		return err
	}
	if len(p.detached) == maxDetached {
		p.detached[0].Close()
		p.detached = p.detached[1:]
	}
	p.detached = append(p.detached, c)
	err = c.Write(oracle.AppendCommand(oracle.AppendCommand(nil, "PING"), s.Argv...))
	if err == nil {
		_, err = c.Read()
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil // the server may close the connection
}

// exchange sends commands in one write and returns their replies, without push messages.
func exchange(c *oracle.Client, commands ...[]string) ([]oracle.Reply, error) {
	var request []byte
	for _, argv := range commands {
		request = oracle.AppendCommand(request, argv...)
	}
	err := c.Write(request)
	if err != nil {
		return nil, err
	}
	var replies []oracle.Reply
	for len(replies) < len(commands) {
		r, err := c.Read()
		if err != nil {
			return replies, fmt.Errorf("reply to %s: %w", commands[len(replies)][0], err)
		}
		if r.Type != '>' {
			replies = append(replies, r)
		}
	}
	return replies, nil
}

// exchangeOK is like exchange, but treats an error reply as an error.
func exchangeOK(c *oracle.Client, commands ...[]string) ([]oracle.Reply, error) {
	replies, err := exchange(c, commands...)
	for i, r := range replies {
		if r.IsError() {
			return nil, fmt.Errorf("%.40q: %s", commands[i][:min(2, len(commands[i]))], r.Text)
		}
	}
	return replies, err
}

// infoField returns a field of the reply to INFO.
func infoField(info oracle.Reply, name string) string {
	_, rest, _ := strings.Cut(string(info.Text), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}
