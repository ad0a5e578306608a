package migrate

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/replication"
)

// link follows a master as a replica does: a snapshot, then changes, all into a spool. When it is cut, it goes on where
// it was.
type link struct {
	shard    shard
	spool    *spool
	limit    *limiter
	patience time.Duration
	say      func(format string, args ...any)

	mu       sync.Mutex
	conn     *conn // nil: cut
	id       string
	received int64     // how much of the stream id is in the spool
	applied  int64     // how much of it the target has
	arrivals []arrival // of what the target does not have yet
	closed   bool
}

// arrival says when the bytes of a stream before an offset had come.
type arrival struct {
	offset int64
	at     time.Time
}

// arrivalsEvery is how exactly that is known.
const arrivalsEvery = 100 * time.Millisecond

// errHistory says that a source cannot go on from a position: it has other changes, or no longer has them.
var errHistory = errors.New("the source no longer has the changes that follow: a new copy is needed, for which --flush empties the target")

// errSnapshot says that a snapshot did not arrive.
var errSnapshot = errors.New("the snapshot was interrupted")

// errClosed says that a link is no longer wanted.
var errClosed = errors.New("the link was closed")

// errNoPSYNC says that a source does not serve replicas.
type errNoPSYNC string

func (e errNoPSYNC) Error() string {
	return "the source does not let itself be followed (" + string(e) + "): read it with --scan"
}

// open asks for what follows the first received bytes of the stream id, or with id "" for everything, and begins to
// receive it.
func (l *link) open() (partial bool, err error) {
	o, err := l.connect()
	if err != nil {
		return false, err
	}
	if !o.Partial {
		l.id, l.received = o.ID, o.Offset
	}
	l.applied = l.received
	go l.receive(!o.Partial)
	return o.Partial, nil
}

// connect shakes hands with the master.
func (l *link) connect() (o replication.Outcome, err error) {
	host, err := l.shard.find()
	if err != nil {
		return o, err
	}
	c, err := l.shard.site.dial(host)
	if err != nil {
		return o, err
	}
	var said string
	h := replication.Handshake{
		User: l.shard.site.User, Password: l.shard.site.Password, CanResume: l.id != "", ID: l.id, Offset: l.received,
		RDBVersion: rdb.Version,
		Logf:       func(_ logfile.Level, format string, args ...any) { said = fmt.Sprintf(format, args...) },
	}
	for send := h.Begin(); !o.Done; {
		for _, words := range send {
			c.send(words...)
		}
		if err = c.flush(); err != nil {
			break
		}
		var line string
		if line, err = c.in.ReadString('\n'); err != nil {
			break
		}
		if h.SentPSYNC() && strings.HasPrefix(line, "-") && !replyError(line[1:]).is("NOMASTERLINK", "LOADING") {
			err = errNoPSYNC(strings.TrimSpace(line[1:]))
			break
		}
		if send, o, err = h.Reply(strings.TrimRight(line, "\r\n")); err != nil {
			err = fmt.Errorf("%s: %s", host, said)
			break
		}
	}
	if err == nil && o.Offset < 0 {
		err = errNoPSYNC(said)
	}
	if err != nil {
		c.Close()
		return o, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed { // while it was dialled, so close did not see this connection
		c.Close()
		return o, errClosed
	}
	l.conn = c
	if o.ID != "" && o.Partial {
		l.id = o.ID
	}
	return o, nil
}

// receive fills the spool until the link is closed, or cannot go on.
func (l *link) receive(snapshot bool) {
	if snapshot {
		if err := l.fetch(); err != nil {
			if !errors.Is(err, errSpool) {
				err = fmt.Errorf("%w: %s: %w", errSnapshot, l.shard, err)
			}
			l.spool.end(err)
			return
		}
	}
	go l.acknowledge() // not earlier: it says that the snapshot has arrived
	buf := make([]byte, 64<<10)
	for {
		n, err := l.conn.in.Read(buf)
		l.limit.wait(n)
		if _, full := l.spool.Write(buf[:n]); full != nil {
			l.spool.end(full)
			return
		}
		l.arrived(n)
		if err == nil {
			continue
		}
		if err := l.reconnect(err); err != nil {
			l.spool.end(err)
			return
		}
	}
}

// arrived counts bytes of the stream that are in the spool.
func (l *link) arrived(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received += int64(n)
	now, last := time.Now(), len(l.arrivals)-1
	if last >= 0 && now.Sub(l.arrivals[last].at) < arrivalsEvery {
		l.arrivals[last].offset = l.received
		return
	}
	l.arrivals = append(l.arrivals, arrival{l.received, now})
}

// waited is how long ago the command arrived that ends at an offset.
func (l *link) waited(offset int64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.arrivals {
		if offset <= a.offset {
			return time.Since(a.at)
		}
	}
	return 0
}

// fetch receives the snapshot.
func (l *link) fetch() error {
	line := ""
	for line == "" { // signs of life come before it
		text, err := l.conn.in.ReadString('\n')
		if err != nil {
			return err
		}
		line = strings.TrimRight(text, "\r\n")
	}
	payload, ok := replication.ParsePayload(line)
	if !ok {
		return fmt.Errorf("the master sent %q", line)
	}
	_, err := io.Copy(l.spool, &limited{payload.Reader(l.conn.in), l.limit})
	return err
}

// reconnect follows the master, or its successor, again.
func (l *link) reconnect(why error) error {
	l.mu.Lock()
	l.conn.Close()
	l.conn = nil
	l.mu.Unlock()
	if l.done() {
		return io.EOF
	}
	l.say("%s: the link was cut (%v)", l.shard, why)
	for began := time.Now(); !l.done(); time.Sleep(retryAfter) {
		o, err := l.connect()
		switch {
		case err == nil && o.Partial:
			l.say("%s: goes on where it was", l.shard)
			return nil
		case err == nil:
			l.close()
			return errHistory
		case time.Since(began) > l.patience || errors.Is(err, errMoved):
			return err
		}
	}
	return io.EOF
}

// done says whether the link is no longer wanted.
func (l *link) done() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closed
}

// acknowledge tells the master every second how far the target is.
func (l *link) acknowledge() {
	for l.ack() {
		time.Sleep(time.Second)
	}
}

// ack reports whether the link is still wanted.
func (l *link) ack() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil && !l.closed {
		l.conn.send("REPLCONF", "ACK", fmt.Sprint(l.applied))
		l.conn.flush() // if this fails, the next read fails, too
	}
	return !l.closed
}

// position returns the name of the stream, and how much of it the target has.
func (l *link) position() (id string, applied int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.id, l.applied
}

// apply says that the target has the first bytes of the stream.
func (l *link) apply(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.applied = offset
	for len(l.arrivals) > 0 && l.arrivals[0].offset <= offset {
		l.arrivals = l.arrivals[1:]
	}
}

func (l *link) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	if l.conn != nil {
		l.conn.Close()
	}
}
