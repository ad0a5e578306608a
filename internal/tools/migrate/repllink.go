package migrate

import (
	"errors"
	"fmt"
	"io"
	"time"

	"vermilion/internal/base/simtime"
	"vermilion/internal/tools/fifo"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

// replLink is a replication connection to a source master. It writes the snapshot and then the replication stream to a
// spool (a buffer on disk). After a disconnect, it resumes with a partial resynchronization.
type replLink struct {
	shard        shard
	spool        *fifo.Buffer
	limit        *limiter
	retryTimeout time.Duration
	logf         func(format string, args ...any)

	mu       simtime.Mutex
	conn     *remote.Conn  // nil while disconnected
	feed     topology.Feed // of conn
	id       string
	received int64         // replication offset written to the spool
	applied  int64         // replication offset applied to the target
	arrivals []timedOffset // arrival times of the data that is not applied yet
	closed   bool
}

// spoolFileSize is the size of the spool's files, in bytes.
const spoolFileSize = 64 << 20

// timedOffset records when the stream was received up to a given offset.
type timedOffset struct {
	offset int64
	at     time.Time
}

// arrivalResolution is the granularity of the recorded arrival times.
const arrivalResolution = 100 * time.Millisecond

// errCannotResume means that the source refused a partial resynchronization, because its replication ID has changed or
// its backlog no longer covers the requested offset.
var errCannotResume = errors.New("the source cannot resume from the checkpoint: use --flush to empty the target and " +
	"copy again")

// errSourceLost means that the source has stayed away for longer than the tool waits.
var errSourceLost = errors.New("the source is gone, so the target may lack its last writes")

// errSnapshot means that the snapshot transfer failed.
var errSnapshot = errors.New("the snapshot was interrupted")

// errClosed means that the link has been closed.
var errClosed = errors.New("the link was closed")

// open starts replication and a goroutine that receives the data. It requests a partial resynchronization from l.id and
// l.received, or a full one if l.id is "". It reports whether the master granted a partial resynchronization.
func (l *replLink) open() (partial bool, err error) {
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

// connect performs the replication handshake with the master.
func (l *replLink) connect() (o topology.Feed, err error) {
	host, err := l.shard.masterAddr()
	if err != nil {
		return o, err
	}
	c, err := l.shard.endpoint.DialData(host)
	if err != nil {
		return o, err
	}
	o, err = topology.Follow(c, topology.Request{Name: "redis-migrate", ID: l.id, Offset: l.received, Drain: true})
	if errors.Is(err, topology.ErrNoPSYNC) {
		err = adviseScan(err)
	}
	if err != nil {
		c.Close()
		return o, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed { // close ran during the handshake and could not close c, which is not in l.conn yet
		c.Close()
		return o, errClosed
	}
	l.conn, l.feed = c, o
	if o.ID != "" && o.Partial {
		l.id = o.ID
	}
	return o, nil
}

// receive fills the spool until the link is closed or fails permanently.
func (l *replLink) receive(snapshot bool) {
	if snapshot {
		if err := l.fetch(); err != nil {
			if !errors.Is(err, fifo.ErrWrite) {
				err = fmt.Errorf("%w: %s: %w", errSnapshot, l.shard, err)
			}
			l.spool.End(err)
			return
		}
	}
	go l.ackLoop() // start only now, because an ACK tells the master that the snapshot has arrived
	buf := make([]byte, 64<<10)
	for {
		n, err := l.conn.In.Read(buf)
		l.limit.wait(n)
		if _, spoolErr := l.spool.Write(buf[:n]); spoolErr != nil {
			l.spool.End(spoolErr)
			return
		}
		l.recordArrival(n)
		if err == nil {
			continue
		}
		if err := l.reconnect(err); err != nil {
			l.spool.End(err)
			return
		}
	}
}

// recordArrival records that n more bytes of the stream are in the spool.
func (l *replLink) recordArrival(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received += int64(n)
	now, last := time.Now(), len(l.arrivals)-1
	if last >= 0 && now.Sub(l.arrivals[last].at) < arrivalResolution {
		l.arrivals[last].offset = l.received
		return
	}
	l.arrivals = append(l.arrivals, timedOffset{l.received, now})
}

// age returns the time that has passed since the byte at the given replication offset was received.
func (l *replLink) age(offset int64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.arrivals {
		if offset <= a.offset {
			return time.Since(a.at)
		}
	}
	return 0
}

// fetch copies the snapshot to the spool.
func (l *replLink) fetch() error {
	snapshot, _, err := topology.Snapshot(l.conn)
	if err != nil {
		return err
	}
	_, err = io.Copy(l.spool, &limitedReader{snapshot, l.limit})
	return err
}

// reconnect resumes replication from the master, or from its successor after a failover.
func (l *replLink) reconnect(cause error) error {
	l.mu.Lock()
	l.conn.Close()
	l.conn = nil
	l.mu.Unlock()
	if l.isClosed() {
		return io.EOF
	}
	l.logf("%s: replication connection lost (%v)", l.shard, cause)
	for began := time.Now(); !l.isClosed(); time.Sleep(retryAfter) {
		o, err := l.connect()
		switch {
		case err == nil && o.Partial:
			l.logf("%s: reconnected and resumed replication", l.shard)
			return nil
		case err == nil:
			l.close()
			return errCannotResume
		case errors.Is(err, errMoved):
			return err
		case time.Since(began) > l.retryTimeout:
			return fmt.Errorf("%w: %w", errSourceLost, err)
		}
	}
	return io.EOF
}

// isClosed reports whether the link has been closed.
func (l *replLink) isClosed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closed
}

// ackLoop sends the applied offset to the master every second.
func (l *replLink) ackLoop() {
	for l.ack() {
		time.Sleep(time.Second)
	}
}

// ack acknowledges the applied offset and reports whether the link is still open.
func (l *replLink) ack() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil && !l.closed {
		_ = l.feed.Acknowledge(l.applied) // after an error, the next read also fails and triggers a reconnect
	}
	return !l.closed
}

// position returns the replication ID and the offset applied to the target.
func (l *replLink) position() (id string, applied int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.id, l.applied
}

// setApplied records that the target has applied the stream up to offset.
func (l *replLink) setApplied(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.applied = offset
	for len(l.arrivals) > 0 && l.arrivals[0].offset <= offset {
		l.arrivals = l.arrivals[1:]
	}
}

func (l *replLink) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	if l.conn != nil {
		l.conn.Close()
	}
}

func adviseScan(refusal error) error { return fmt.Errorf("%w: read it with --scan", refusal) }
