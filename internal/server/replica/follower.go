package replica

import (
	"context"
	"errors"
	"io"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/replication"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/master"
)

// follower is the goroutine that keeps the link to a master. What goes wrong it tells the log, in Redis's words.
type follower struct {
	up     *Upstream
	ctx    context.Context // done when the server follows this master no more
	master config.Master
	conn   net.Conn
	first  *follower // has the connection of the stream, if this one is for the snapshot alone; see copyApart

	timeout  time.Duration // repl-timeout, as of the last attempt
	together bool          // a second connection was not to be had: the next attempt asks for all over one
	whole    atomic.Bool   // the snapshot has come as a whole, and is in a file
}

// retryEvery is the pause after an attempt that came to nothing.
const retryEvery = time.Second

var (
	// errNoLink is why an attempt came to nothing.
	errNoLink = errors.New("no link to the master")
	// errTransfer is why one did after the master had begun to send data; the next follows at once.
	errTransfer = errors.New("the transfer from the master failed")
)

// run makes links until the server follows the master no more.
func (f *follower) run() {
	words := "Connecting to MASTER %s:%d"
	for f.ctx.Err() == nil {
		f.up.Log.Noticef(words, f.master.Host, f.master.Port)
		switch f.attempt() {
		case nil:
			words = "Reconnecting to MASTER %s:%d"
		case errTransfer:
			words = "Reconnecting to MASTER %s:%d after failure"
		default:
			words = "Connecting to MASTER %s:%d"
			select {
			case <-f.ctx.Done():
			case <-time.After(retryEvery):
			}
		}
	}
}

// attempt makes a link, and returns nil when it is cut, or an error if there was none.
func (f *follower) attempt() error {
	h := f.settings()
	if err := f.dial(); err != nil {
		return err
	}
	conn := f.conn
	release := context.AfterFunc(f.ctx, func() {
		defer crash.Guard()
		conn.Close()
	})
	s, err := f.synchronize(h)
	if err != nil {
		release()
		conn.Close()
		f.retreat()
		return err
	}
	taken := conn
	if s.ahead != nil {
		taken = s.ahead
	}
	if !release() || f.up.Poll.Adopt(taken, s) != nil {
		return errNoLink // the server follows no master any more, or ends
	}
	select {
	case <-s.ended:
	case <-f.ctx.Done():
	}
	return nil
}

// retreat notes that there is no link, unless the follower was stopped.
func (f *follower) retreat() {
	m := f.up
	m.w.Enter()
	if f.ctx.Err() == nil {
		m.enter(replication.LinkConnect)
	}
	m.w.Leave()
}

// advance notes how far the link has come, and says whether the server still follows the master.
func (f *follower) advance(state replication.LinkState) bool {
	m := f.up
	m.w.Enter()
	defer m.w.Leave()
	if f.ctx.Err() != nil {
		return false
	}
	m.Mu.Lock()
	m.change(state)
	m.lastIO = time.Now().Unix()
	m.total, m.read = -1, 0
	m.Mu.Unlock()
	return true
}

// settings is what the configuration says of the link, and what this server knows of the master.
func (f *follower) settings() *replication.Handshake {
	m, cfg := f.up, f.up.Cfg
	m.w.Enter()
	defer m.w.Leave()
	f.timeout = time.Duration(cfg.ReplTimeout) * time.Second
	h := &replication.Handshake{
		User: cfg.Masteruser, Password: cfg.Masterauth, Reads: rdb.Version,
		Port: cfg.ReplicaAnnouncePort, IP: cfg.ReplicaAnnounceIp,
		Redis:    cfg.Compatibility == config.RedisCompatible && cfg.ReplRdbChannel && !f.together,
		Valkey:   cfg.DualChannelReplicationEnabled && !f.together,
		Failover: f.up.replicas.Failover.State == master.FailoverHandsOver, Logf: f.up.Log.Logf,
	}
	f.together = false
	if f.up.NodeID != nil {
		h.Node = f.up.NodeID()
	}
	if h.Port == 0 {
		h.Port = cfg.PeerPort()
	}
	st := f.up.Changes.Stream.State()
	m.Mu.Lock()
	h.Known, h.ID, h.Offset = m.Known, st.ID, st.Offset
	m.Mu.Unlock()
	return h
}

// dial connects to the master.
func (f *follower) dial() (err error) {
	if !f.advance(replication.LinkConnecting) {
		return errNoLink
	}
	log := f.up.Log
	log.Noticef("MASTER <-> REPLICA sync started")
	err = f.connect()
	var unknown *net.DNSError
	switch {
	case err == nil:
		log.Noticef("Non blocking connect for SYNC fired the event.")
		return nil
	case f.ctx.Err() != nil:
		return errNoLink
	case errors.As(err, &unknown):
		log.Warningf("Unable to connect to MASTER: %v", err)
	case listen.IsTimeout(err):
		log.Warningf("Timeout connecting to the MASTER...")
	default:
		log.Warningf("Error condition on socket for SYNC: %s", logfile.Strerror(err))
	}
	f.retreat()
	return errNoLink
}

// connect makes a connection to the master.
func (f *follower) connect() (err error) {
	d, encrypt := f.dialer()
	ctx, cancel := context.WithTimeout(f.ctx, f.timeout)
	defer cancel()
	f.conn, err = d.DialContext(ctx, "tcp", net.JoinHostPort(f.master.Host, strconv.Itoa(f.master.Port)))
	if err == nil && encrypt {
		f.conn, err = f.up.Ports.Connect(ctx, f.conn)
	}
	return err
}

// dialer connects from bind-source-addr, if that is possible; encrypt is tls-replication.
func (f *follower) dialer() (d *net.Dialer, encrypt bool) {
	m, cfg := f.up, f.up.Cfg
	m.w.Enter()
	from, keepAlive, encrypt, multipath := cfg.BindSourceAddr, cfg.TcpKeepalive, cfg.TlsReplication, cfg.ReplMptcp
	m.w.Leave()
	d = &net.Dialer{KeepAlive: time.Duration(keepAlive) * time.Second}
	if keepAlive == 0 {
		d.KeepAlive = -1
	}
	if ip := net.ParseIP(from); ip != nil {
		d.LocalAddr = &net.TCPAddr{IP: ip}
	}
	d.SetMultipathTCP(multipath)
	return d, encrypt
}

// synchronize has the conversation with the master after which its changes can be followed from where the data is.
func (f *follower) synchronize(h *replication.Handshake) (*masterStream, error) {
	o, err := f.handshake(h)
	if h.Failover && h.Asked() {
		f.handedOver(err == nil && !o.SendSync)
	}
	if err != nil {
		return nil, err
	}
	switch {
	case o.Partial:
		return f.resume(o)
	case o.Apart != replication.NotApart:
		return f.copyApart(h, o)
	}
	return f.copyData(o)
}

// handedOver ends a failover: the former replica has become the master, or this server stays it.
func (f *follower) handedOver(ok bool) {
	u, w := f.up, f.up.w
	w.CloseGate()
	defer w.OpenAndLeave()
	w.Now = u.Space.Now().UnixMilli()
	switch {
	case u.replicas.Failover.State != master.FailoverHandsOver: // FAILOVER ABORT was faster
	case ok:
		u.endFailover(w.Now)
	default:
		u.abortFailover(w, "Failover target rejected psync request")
	}
}

// handshake has the conversation with which a link begins.
func (f *follower) handshake(h *replication.Handshake) (o replication.Outcome, err error) {
	if !f.advance(replication.LinkHandshake) {
		return o, errNoLink
	}
	return f.converse(h)
}

// conversation is a replication.Handshake, or a replication.SnapshotHandshake.
type conversation interface {
	Begin() [][]string
	Reply(line string) (send [][]string, o replication.Outcome, err error)
}

// converse carries the lines of a conversation.
func (f *follower) converse(h conversation) (o replication.Outcome, err error) {
	for send := h.Begin(); !o.Done; {
		if err := f.send(send); err != nil {
			f.up.Log.Warningf("Sending command to master in replication handshake: -Writing to master: %s", logfile.Strerror(err))
			return o, errNoLink
		}
		line, err := f.readLine()
		switch {
		case err != nil && listen.IsTimeout(err):
			f.up.Log.Warningf("Timeout connecting to the MASTER...")
			return o, errNoLink
		case err != nil:
			f.up.Log.Warningf("Failed to read response from the server: %s", logfile.Strerror(err))
			f.up.Log.Warningf("Master did not respond to command during SYNC handshake")
			return o, errNoLink
		}
		if send, o, err = h.Reply(line); err != nil {
			return o, errNoLink
		}
	}
	return o, nil
}

// send writes commands.
func (f *follower) send(commands [][]string) error {
	var out []byte
	for _, words := range commands {
		out = resp.AppendCommand(out, words...)
	}
	if len(out) == 0 {
		return nil
	}
	return f.write(out)
}

func (f *follower) write(p []byte) error {
	f.conn.SetWriteDeadline(time.Now().Add(f.timeout))
	_, err := f.conn.Write(p)
	return err
}

// Read implements io.Reader: what the master sends. A silence of repl-timeout is an error. It is counted in seconds of
// waiting, because the process may have stood still while the data came.
func (f *follower) Read(p []byte) (n int, err error) {
	for waited := int64(0); ; waited++ {
		f.conn.SetReadDeadline(time.Now().Add(time.Second))
		n, err = f.conn.Read(p)
		if n != 0 || !listen.IsTimeout(err) || waited >= f.up.patience.Load() { // which may change meanwhile
			break
		}
	}
	f.up.arrived(n)
	f.up.Counters.ReplInput.Add(int64(n))
	return n, err
}

// maxLine is the longest line that a master may send before the snapshot or the stream.
const maxLine = 1024

var errLongLine = errors.New("the line is too long")

// readLine reads a line and nothing behind it, byte by byte, because other code reads the bytes behind it.
func (f *follower) readLine() (string, error) {
	var line []byte
	for b := []byte{0}; len(line) < maxLine; {
		if _, err := io.ReadFull(f, b); err != nil {
			return "", err
		}
		if b[0] == '\n' {
			return strings.TrimSuffix(string(line), "\r"), nil
		}
		line = append(line, b[0])
	}
	return "", errLongLine
}

// resume goes on with the master's stream where this server is.
func (f *follower) resume(o replication.Outcome) (*masterStream, error) {
	u, m := f.up, f.up
	m.w.CloseGate()
	defer m.w.OpenAndLeave()
	if f.ctx.Err() != nil {
		return nil, errNoLink
	}
	if o.ID != "" {
		u.Changes.Stream.Rename(o.ID)
		u.replicas.DropAll(m.w)
	}
	u.Changes.Stream.Begin()
	m.Mu.Lock()
	m.change(replication.LinkConnected)
	m.DownSince = 0
	db := m.db
	m.Mu.Unlock()
	u.Log.Noticef("MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization.")
	u.Supervisor("STATUS=MASTER <-> REPLICA sync: Partial Resynchronization accepted. Ready to accept connections in read-write mode.")
	return &masterStream{up: f.up, link: f.ctx, from: db, acks: true, ended: make(chan struct{})}, nil
}
