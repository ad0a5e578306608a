package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

const (
	maxSessions    = 200              // at this limit, a new login evicts another session
	maxConns       = 8                // connections in use per session and host; further requests wait
	maxDatabases   = 256              // databases that a login tries, to find one that the user may access
	pingAfterIdle  = time.Second      // a connection idle for longer than this is checked with PING
	pingTimeout    = 2 * time.Second  // timeout for the health-check PING
	maxReplyBytes  = 64 << 20         // limited because the browser must hold the reply in memory
	maxReplyValues = 2_000_000        // elements per reply
	expiryInterval = 15 * time.Second // interval between checks for idle sessions
)

// sessions holds the login sessions of one server.
type sessions struct {
	server  *remote.Server
	target  *target
	idle    time.Duration // idle time after which a session expires
	jobs    clusterJobs   // a job outlives the session that started it
	limiter loginLimiter
	members raftMembers

	mu  sync.Mutex
	all map[string]*session // by cookie value
}

// session is a logged-in user, with a pool of connections authenticated as that user.
type session struct {
	token  string
	user   string
	server *remote.Server // includes the user's credentials
	target *target
	ctx    context.Context
	end    context.CancelFunc
	lines  commandLines
	group  *raftGroup // nil unless the server belongs to a Raft group
	// mayBeLeader is set if the user may not ask whether the server is in a Raft group, and it has not said so.
	mayBeLeader bool

	readOnly atomic.Bool // set by the user, or by the server's readonly option

	mu         sync.Mutex
	semaphores map[string]chan struct{} // semaphores by host that limit the connections in use
	lastUsedAt time.Time                // time of the last request
	conns      map[string][]idleConn    // idle connections by host; "" is the configured server or its current master
	nodes      map[string]bool          // hosts that the user may connect to; see checkHost
	stalled    map[string]bool          // nodes with a timed-out request that is still pending
}

// idleConn is a pooled connection.
type idleConn struct {
	*remote.Conn
	since time.Time
}

func newSessions(t *target, idle time.Duration) *sessions {
	return &sessions{server: t.server, target: t, idle: idle,
		limiter: loginLimiter{fullAt: map[netip.Prefix]time.Time{}}, all: map[string]*session{}}
}

// login creates a session and returns its cookie value. If the server rejects the credentials, the error wraps a
// remote.ReplyError.
func (s *sessions) login(user, password string) (cookie string, _ *session, err error) {
	server := *s.server
	server.User, server.Password = user, password
	v := &session{token: rand.Text(), user: user, server: &server, target: s.target, lastUsedAt: time.Now(),
		semaphores: map[string]chan struct{}{}, conns: map[string][]idleConn{},
		nodes: map[string]bool{}, stalled: map[string]bool{}}
	v.readOnly.Store(s.target.readOnly)
	first, err := v.dialAnyNode(&s.members)
	if err != nil {
		return "", nil, err
	}
	server.DB = permittedDatabase(first, server.DB)
	if err := v.detectGroup(first, &s.members); err != nil {
		first.Close()
		return "", nil, err
	}
	if user == "" {
		v.user = "default"
	}
	if server.Master == "" {
		v.nodes[server.Hosts[0]] = true
	}
	v.ctx, v.end = context.WithCancel(context.Background())
	context.AfterFunc(v.ctx, v.closeIdle)
	if v.group == nil {
		v.putIdle("", first)
	} else {
		first.Close() // requests go to the leader; see route
	}
	return s.add(v), v, nil
}

// permittedDatabase returns db or, if the user may not access that, the first database that the user may.
func permittedDatabase(c *remote.Conn, db int) int {
	defer time.AfterFunc(commandTimeout, func() { c.Close() }).Stop()
	for candidate, next := db, 0; next <= maxDatabases; candidate, next = next, next+1 {
		_, err := c.Do("SELECT", strconv.Itoa(candidate))
		if err == nil {
			c.DB = candidate
			return candidate
		}
		if !strings.Contains(err.Error(), "access database") {
			break
		}
	}
	return db
}

// add registers a session, evicting another session if necessary, and returns its cookie value.
func (s *sessions) add(v *session) (cookie string) {
	cookie = rand.Text()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) >= maxSessions {
		s.evict()
	}
	s.all[cookie] = v
	return cookie
}

// evict ends the least recently used session of the user with the most sessions, so that repeated logins by one user
// cannot evict other users. s.mu must be held.
func (s *sessions) evict() {
	sizes, limit := map[string]int{}, 0
	for _, v := range s.all {
		sizes[v.user]++
		limit = max(limit, sizes[v.user])
	}
	var oldest string
	for cookie, v := range s.all {
		if sizes[v.user] == limit && (oldest == "" || v.lastUse().Before(s.all[oldest].lastUse())) {
			oldest = cookie
		}
	}
	s.all[oldest].end()
	delete(s.all, oldest)
}

// find returns the session for a cookie value and marks it as used. It returns nil if there is none.
func (s *sessions) find(cookie string) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.all[cookie]
	if v == nil || v.ctx.Err() != nil {
		return nil
	}
	v.touch()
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

// expireLoop ends idle sessions periodically until ctx is canceled.
func (s *sessions) expireLoop(ctx context.Context) {
	for tick := time.Tick(min(expiryInterval, s.idle)); ; {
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
	v.lastUsedAt = time.Now()
	v.mu.Unlock()
}

func (v *session) lastUse() time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.lastUsedAt
}

// acquire returns a connection to host for exclusive use, with database db selected. When finished, the caller must
// close the connection or pass it to putIdle, and then call the returned release function.
func (v *session) acquire(ctx context.Context, host string, db int) (c *remote.Conn, release func(), err error) {
	v.mu.Lock()
	semaphore := v.semaphores[host] // per host, so that an unresponsive host does not block requests to others
	if semaphore == nil {
		semaphore = make(chan struct{}, maxConns)
		v.semaphores[host] = semaphore
	}
	v.mu.Unlock()
	select {
	case semaphore <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, context.Cause(ctx)
	case <-v.ctx.Done():
		return nil, nil, errEnded
	}
	release = func() { <-semaphore }
	c = v.takeIdle(ctx, host)
	if c == nil {
		if c, err = v.dial(host); err != nil {
			if reply, _ := errors.AsType[remote.ReplyError](err); host == "" && reply.HasCode("WRONGPASS", "NOAUTH") {
				v.end() // the password has changed, so the page must ask for the new one
			}
			release()
			return nil, nil, err
		}
	}
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := c.Select(db); err != nil {
		c.Close()
		release()
		return nil, nil, err
	}
	return c, release, nil
}

// dial opens a connection to host. An empty host means the configured server or, with Sentinels, the current master.
// All of the session's connections are opened here, so that its password goes only where checkAllowed lets it.
func (v *session) dial(host string) (c *remote.Conn, err error) {
	connect := v.server.Dial
	if v.isSentinel(host) {
		connect = v.server.DialSentinel
	}
	if host == "" {
		if host, err = v.server.Resolve(); err != nil {
			return nil, err
		}
	}
	if err := v.checkAllowed(host); err != nil {
		return nil, err
	}
	c, err = connect(host)
	if err == nil {
		c.Limits.MaxBulkLen = maxReplyBytes
		c.Limits.MaxBytes = maxReplyBytes
		c.Limits.MaxValues = maxReplyValues
		// raise the line limit too, because a line of MONITOR output contains a whole command with its values
		c.Limits.MaxLine = maxReplyBytes
	}
	return c, err
}

// isSentinel reports whether host is one of the configured Sentinels. The nodes of a Raft group can stand in for
// Sentinels, but they hold data, so the console must log in to them as the user.
func (v *session) isSentinel(host string) bool {
	return v.server.Master != "" && v.group == nil && slices.Contains(v.server.Hosts, host)
}

var errEnded = errors.New("the session has ended")

// takeIdle returns a live connection from the pool, or nil if there is none.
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
		if time.Since(c.since) < pingAfterIdle {
			return c.Conn
		}
		// The connection may have died while it was idle. A failed command cannot be retried safely, because it may
		// already have run, so check the connection first. The check needs a timeout, because a silently dropped
		// connection never replies.
		pingCtx, cancel := context.WithTimeout(ctx, pingTimeout)
		stop := context.AfterFunc(pingCtx, func() { c.Close() })
		_, err := c.Do("PING")
		if !stop() {
			err = pingCtx.Err()
		}
		cancel()
		var replyErr remote.ReplyError
		if err == nil || errors.As(err, &replyErr) {
			return c.Conn
		}
		c.Close()
	}
}

// putIdle returns a connection to the pool. The caller must not have changed any connection state except the selected
// database.
func (v *session) putIdle(host string, c *remote.Conn) {
	c.Out = nil // the buffer may be large
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.ctx.Err() != nil {
		c.Close()
		return
	}
	v.conns[host] = append(v.conns[host], idleConn{c, time.Now()})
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

// run pipelines commands and returns their replies. Canceling ctx closes the connection, even while a command blocks.
func (v *session) run(ctx context.Context, host string, db int, commands []command) ([]resp.Value, error) {
	host, noLeader := v.route(ctx, host)
	if noLeader != nil && slices.ContainsFunc(commands, command.isWrite) {
		return nil, noLeader // another node would accept CONFIG SET, for example, which was meant for the leader
	}
	c, release, err := v.acquire(ctx, host, db)
	if err != nil {
		return nil, v.cause(ctx, err)
	}
	defer release()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	stopEnd := context.AfterFunc(v.ctx, func() { c.Close() })
	c.Limits.KeepBulk = truncateLimit(ctx)
	replies, err := pipeline(c, commands)
	c.Limits.KeepBulk = 0
	alive := stop()
	alive = stopEnd() && alive
	if !alive || err != nil || changesConnState(commands) {
		c.Close()
	} else {
		v.putIdle(host, c)
	}
	v.endIfDeposed(replies...)
	if noLeader != nil {
		explainRefusals(replies, noLeader)
	}
	return replies, v.cause(ctx, err)
}

// truncateKey is the context key for the number of bytes to keep of each string in a reply. The limit is stored in the
// context so that it also applies when a command is rerun after a cluster redirection.
type truncateKey struct{}

// truncateLimit returns the limit stored under truncateKey, or 0 for no limit.
func truncateLimit(ctx context.Context) int64 {
	n, _ := ctx.Value(truncateKey{}).(int64)
	return n
}

// cause returns the real reason for err. A timeout or a logout aborts a command by closing its connection, so err
// itself says only that the connection was closed.
func (v *session) cause(ctx context.Context, err error) error {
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

// pipeline sends commands in one batch and returns their replies, skipping push messages.
func pipeline(c *remote.Conn, commands []command) ([]resp.Value, error) {
	for _, args := range commands {
		c.Send(args...)
	}
	replies := make([]resp.Value, 0, len(commands))
	for len(replies) < len(commands) {
		r, err := c.Reply()
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) {
			err = fmt.Errorf("the server closed the connection without a reply; "+
				"the command may or may not have run (%w)", err)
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
