package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

const (
	sessionsMax = 200              // then one gives way, see endOldest
	connsMax    = 8                // of one session to one host; further requests wait
	connTrusted = time.Second      // so long an idle connection is taken to be alive without asking
	pingMax     = 2 * time.Second  // for the answer to that question
	replyMax    = 64 << 20         // bytes of a reply: a browser has to hold it
	valuesMax   = 2_000_000        // values in a reply
	watchEvery  = 15 * time.Second // how exactly sessions end
)

// sessions are the sessions of visitors that are logged in.
type sessions struct {
	server   *remote.Server
	target   *target
	idle     time.Duration // after which a session ends
	work     clusterWork   // outlives the visitor who has begun it
	attempts attempts

	mu  sync.Mutex
	all map[string]*session // by the value of the cookie
}

// session is a visitor who is logged in, with connections of that user.
type session struct {
	token  string
	user   string
	server *remote.Server // with the user's name and password
	target *target
	ctx    context.Context
	end    context.CancelFunc
	lines  commandLines

	readOnly atomic.Bool // the visitor wants to change nothing, or the console's operator that nobody does

	mu    sync.Mutex
	slots map[string]chan struct{} // by host, with an element for each connection in use
	used  time.Time                // the last request
	conns map[string][]conn        // idle ones by host, which is "" for the server itself, wherever it is
	nodes map[string]bool          // hosts that belong to the server, see reach
	late  map[string]bool          // nodes that have let a request wait for too long, which still does
}

// conn is an idle connection.
type conn struct {
	*remote.Conn
	since time.Time
}

func newSessions(t *target, idle time.Duration) *sessions {
	return &sessions{server: t.server, target: t, idle: idle, attempts: attempts{free: map[netip.Prefix]time.Time{}},
		all: map[string]*session{}}
}

// login begins a session and returns the value of its cookie. If the server refuses the visitor the error is a
// remote.ReplyError.
func (s *sessions) login(user, password string) (cookie string, _ *session, err error) {
	as := *s.server
	as.User, as.Password = user, password
	v := &session{token: rand.Text(), user: user, server: &as, target: s.target, used: time.Now(),
		slots: map[string]chan struct{}{}, conns: map[string][]conn{},
		nodes: map[string]bool{}, late: map[string]bool{}}
	v.readOnly.Store(s.target.readOnly)
	first, err := v.dial("")
	if err != nil {
		return "", nil, err
	}
	if user == "" {
		v.user = "default"
	}
	if as.Master == "" {
		v.nodes[as.Hosts[0]] = true
	}
	v.ctx, v.end = context.WithCancel(context.Background())
	context.AfterFunc(v.ctx, v.closeIdle)
	v.give("", first)
	return s.add(v), v, nil
}

// add makes room for a session and returns the value of its cookie.
func (s *sessions) add(v *session) (cookie string) {
	cookie = rand.Text()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) >= sessionsMax {
		s.endOldest()
	}
	s.all[cookie] = v
	return cookie
}

// endOldest ends the session that was idle longest, of the user with most sessions: so a user who logs in again and
// again can't end the sessions of others. s.mu is locked.
func (s *sessions) endOldest() {
	sizes, most := map[string]int{}, 0
	for _, v := range s.all {
		sizes[v.user]++
		most = max(most, sizes[v.user])
	}
	var oldest string
	for cookie, v := range s.all {
		if sizes[v.user] == most && (oldest == "" || v.lastUse().Before(s.all[oldest].lastUse())) {
			oldest = cookie
		}
	}
	s.all[oldest].end()
	delete(s.all, oldest)
}

// find returns the session of a cookie, nil if there is none.
func (s *sessions) find(cookie string) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.all[cookie]
	if v != nil {
		v.touch()
	}
	return v
}

func (s *sessions) logout(cookie string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.all[cookie]; v != nil {
		v.end()
		delete(s.all, cookie)
	}
}

// watch ends sessions that were idle too long, until ctx ends.
func (s *sessions) watch(ctx context.Context) {
	for tick := time.Tick(min(watchEvery, s.idle)); ; {
		select {
		case <-ctx.Done():
			return
		case now := <-tick:
			s.endIdle(now)
		}
	}
}

func (s *sessions) endIdle(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for cookie, v := range s.all {
		if now.Sub(v.lastUse()) >= s.idle {
			v.end()
			delete(s.all, cookie)
		}
	}
}

func (s *sessions) endAll() { s.endIdle(time.Now().Add(2 * s.idle)) }

func (v *session) touch() {
	v.mu.Lock()
	v.used = time.Now()
	v.mu.Unlock()
}

func (v *session) lastUse() time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.used
}

// take returns a connection to a host, for one goroutine, which gives it back or closes it; then it calls free.
func (v *session) take(ctx context.Context, host string, db int) (c *remote.Conn, free func(), err error) {
	v.mu.Lock()
	slots := v.slots[host] // of its own: hosts that do not answer keep no request for others waiting
	if slots == nil {
		slots = make(chan struct{}, connsMax)
		v.slots[host] = slots
	}
	v.mu.Unlock()
	select {
	case slots <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, context.Cause(ctx)
	case <-v.ctx.Done():
		return nil, nil, errEnded
	}
	free = func() { <-slots }
	c = v.takeIdle(ctx, host)
	if c == nil {
		if c, err = v.dial(host); err != nil {
			free()
			return nil, nil, err
		}
	}
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := c.Select(db); err != nil {
		c.Close()
		free()
		return nil, nil, err
	}
	return c, free, nil
}

// dial opens a connection to a host, or to the server itself: with Sentinels that is another one after a failover.
func (v *session) dial(host string) (c *remote.Conn, err error) {
	switch {
	case host == "":
		if host, err = v.server.Resolve(); err == nil {
			c, err = v.server.Dial(host)
		}
	case v.server.Master != "" && slices.Contains(v.server.Hosts, host):
		c, err = v.server.DialSentinel(host)
	default:
		c, err = v.server.Dial(host)
	}
	if err == nil {
		c.Limits.MaxBulkLen, c.Limits.MaxBytes, c.Limits.MaxValues = replyMax, replyMax, valuesMax
		c.Limits.MaxLine = replyMax // MONITOR has a line for a command with its values
	}
	return c, err
}

var errEnded = errors.New("the session has ended")

// takeIdle returns an idle connection that is alive, nil if there is none.
func (v *session) takeIdle(ctx context.Context, host string) *remote.Conn {
	for {
		v.mu.Lock()
		idle := v.conns[host]
		if len(idle) == 0 {
			v.mu.Unlock()
			return nil
		}
		c := idle[len(idle)-1]
		v.conns[host] = idle[:len(idle)-1]
		v.mu.Unlock()
		if time.Since(c.since) < connTrusted {
			return c.Conn
		}
		// A command must not be sent twice, so whether the server has closed the connection is found out before. One
		// that is gone without a word never answers.
		soon, cancel := context.WithTimeout(ctx, pingMax)
		stop := context.AfterFunc(soon, func() { c.Close() })
		_, err := c.Do("PING")
		if !stop() {
			err = soon.Err()
		}
		cancel()
		var refused remote.ReplyError
		if err == nil || errors.As(err, &refused) {
			return c.Conn
		}
		c.Close()
	}
}

// give takes a connection back that is as it was.
func (v *session) give(host string, c *remote.Conn) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.ctx.Err() != nil {
		c.Close()
		return
	}
	v.conns[host] = append(v.conns[host], conn{c, time.Now()})
}

func (v *session) closeIdle() {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, idle := range v.conns {
		for _, c := range idle {
			c.Close()
		}
	}
	clear(v.conns)
}

// run sends commands in one go and returns their replies. When ctx ends, whatever the server is doing for it, the
// connection is closed.
func (v *session) run(ctx context.Context, host string, db int, commands []command) ([]resp.Value, error) {
	c, free, err := v.take(ctx, host, db)
	if err != nil {
		return nil, v.reason(ctx, err)
	}
	defer free()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	stopEnd := context.AfterFunc(v.ctx, func() { c.Close() })
	c.Limits.KeepBulk = keptBytes(ctx)
	replies, err := converse(c, commands)
	c.Limits.KeepBulk = 0
	alive := stop()
	alive = stopEnd() && alive
	if !alive || err != nil || leavesTraces(commands) {
		c.Close()
	} else {
		v.give(host, c)
	}
	return replies, v.reason(ctx, err)
}

// keepKey is the key under which a request's context has how many bytes of each string the page wants to have. It
// goes with the request to each node that a cluster points to.
type keepKey struct{}

// keptBytes is that number, 0 if all bytes are wanted.
func keptBytes(ctx context.Context) int64 {
	n, _ := ctx.Value(keepKey{}).(int64)
	return n
}

// reason tells why commands have failed: a connection that was closed since there was no more time does not know.
func (v *session) reason(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case v.ctx.Err() != nil:
		return errEnded
	}
	return err
}

func converse(c *remote.Conn, commands []command) ([]resp.Value, error) {
	for _, args := range commands {
		c.Send(args...)
	}
	replies := make([]resp.Value, 0, len(commands))
	for len(replies) < len(commands) {
		r, err := c.Reply()
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) {
			err = fmt.Errorf("the server has closed the connection without a reply: whether it has run the command is "+
				"not known (%w)", err)
		}
		if err != nil {
			return nil, err
		}
		if r.Type != resp.TypePush {
			replies = append(replies, r)
		}
	}
	return replies, nil
}
