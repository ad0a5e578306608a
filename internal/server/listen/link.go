package listen

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/resp"
)

// Link is a connection to another server, as whose client this one speaks. It serves one goroutine at a time.
type Link struct {
	net.Conn
	Patience time.Duration // for each command that is sent, and each reply; 0: for ever
	Until    time.Time     // by which all has to be over; zero: no matter when
	// There says whether the other server is alive. If it is not nil, replies may take as long as it says so.
	There func() bool
	DB    int64 // that is selected there, for who selects one

	address string
	replies *resp.Reader
	release func() bool
	used    time.Time
}

// InternalGreeting begins an internal connection, which a node of a cluster opens at the bus port of another one in
// order to send it commands. No bus message begins like this. The cluster's secret follows, and the reply is +OK or an
// error. After +OK the connection speaks RESP.
const InternalGreeting = "VRMLRESP"

// Dial connects to a server, by TLS if that is wanted. source is the local IP address to use, or "" for any. The link
// ends with ctx.
func (p *Ports) Dial(
	ctx context.Context, source, address string, encrypted bool, patience time.Duration,
) (*Link, error) {
	connecting, cancel := ctx, context.CancelFunc(func() {})
	if patience != 0 {
		connecting, cancel = context.WithTimeout(ctx, patience)
	}
	defer cancel()
	var dialer net.Dialer
	if ip := net.ParseIP(source); ip != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: ip}
	}
	conn, err := dialer.DialContext(connecting, "tcp", address)
	if err == nil && encrypted {
		conn, err = p.Connect(connecting, conn)
	}
	if err != nil {
		return nil, err
	}
	l := &Link{Conn: conn, Patience: patience, address: address}
	l.replies, l.release = resp.NewReader(l), context.AfterFunc(ctx, func() {
		defer crash.Guard()
		conn.Close()
	})
	return l, nil
}

// Close implements net.Conn.
func (l *Link) Close() error {
	l.release()
	return l.Conn.Close()
}

// deadline is when the present step has to be over.
func (l *Link) deadline() time.Time {
	if l.Patience == 0 {
		return l.Until
	}
	t := time.Now().Add(l.Patience)
	if !l.Until.IsZero() && l.Until.Before(t) {
		return l.Until
	}
	return t
}

// look is how often a server that lets this one wait is asked after.
const look = time.Second

// Read implements net.Conn.
func (l *Link) Read(b []byte) (int, error) {
	for {
		until := l.deadline()
		if l.There != nil {
			until = time.Now().Add(look)
		}
		l.SetReadDeadline(until)
		n, err := l.Conn.Read(b)
		if n != 0 || !IsTimeout(err) || l.There == nil || !l.There() {
			return n, err
		}
	}
}

// Send writes commands.
func (l *Link) Send(commands []byte) error {
	l.SetWriteDeadline(l.deadline())
	_, err := l.Write(commands)
	return err
}

// Receive reads a reply, which may be an error.
func (l *Link) Receive() (resp.Value, error) { return l.replies.Read() }

// Ask sends a command and reads its reply.
func (l *Link) Ask(command []byte) (resp.Value, error) {
	if err := l.Send(command); err != nil {
		return resp.Value{}, err
	}
	return l.Receive()
}

// Links are those that wait for the next command to the same server. Whoever uses one takes it out.
type Links struct {
	Most int // that wait; 0: any number

	mu   sync.Mutex // a leaf
	idle []*Link    // the one that was used last stands last
}

// IdleLink is how long a link waits.
const IdleLink = 10 * time.Second

// Take is a link to an address, or nil.
func (ls *Links) Take(address string) *Link {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for i, l := range slices.Backward(ls.idle) {
		if l.address == address {
			ls.idle = slices.Delete(ls.idle, i, i+1)
			return l
		}
	}
	return nil
}

// Put keeps a link. If there are too many, the oldest goes.
func (ls *Links) Put(l *Link) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l.used = time.Now()
	ls.idle = append(ls.idle, l)
	if ls.Most != 0 && len(ls.idle) > ls.Most {
		ls.idle[0].Close()
		ls.idle = slices.Delete(ls.idle, 0, 1)
	}
}

// CloseUnused closes the links that were not used after a moment.
func (ls *Links) CloseUnused(after time.Time) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.idle = slices.DeleteFunc(ls.idle, func(l *Link) bool {
		unused := !l.used.After(after)
		if unused {
			l.Close()
		}
		return unused
	})
}

// Count is how many links wait.
func (ls *Links) Count() int64 {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return int64(len(ls.idle))
}
