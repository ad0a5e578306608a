package netpoll

import (
	"errors"
	"net/netip"
	"time"
)

// Handler is what a server gives to its loops. Every method is called on the goroutine of the loop concerned
// and must not block for long: all connections of the loop wait meanwhile.
type Handler interface {
	// Open is the first call for c: it was accepted and belongs to c.Loop() from now on.
	Open(c *Conn)

	// Data offers all unread bytes of c and returns how many of them were consumed. The rest is kept and
	// offered again when more bytes have arrived behind it or ResumeRead asked for it. in is valid only
	// during the call.
	Data(c *Conn, in []byte) (consumed int)

	// Closed is the last call for c. err says why: io.EOF when the peer hung up, ErrClosed after
	// CloseAfterReply, Close(nil) or Stop, what was given to Close, otherwise the system's error.
	Closed(c *Conn, err error)

	// Flush is called once per turn, after the ready connections were handled and before their output is
	// written. Output made in Flush belongs to the same turn.
	Flush(l *Loop)

	// Tick is called once in each Options.Period. If it says that the loop may rest, and until something happens there,
	// the next call comes restPeriods later.
	Tick(l *Loop, now time.Time) (mayRest bool)
}

// Reasons of Closed that do not come from the system.
var (
	ErrClosed  = errors.New("connection closed by this server")
	ErrTimeout = errors.New("connection timed out") // for a server to give to Close
)

// ErrStopped is the answer of a Poll that was stopped.
var ErrStopped = errors.New("netpoll: stopped")

// Kind is the family of a connection's socket.
type Kind uint8

// The kinds of connections.
const (
	TCP Kind = iota
	Unix
)

// Info is what is known of a connection when it is accepted. It never changes.
type Info struct {
	Kind   Kind
	Remote netip.AddrPort // TCP only
	Local  netip.AddrPort // TCP only
	Path   string         // Unix only: the listener's path
	TLS    bool           // encrypted

	// Preferred is set by Options.Accept, for its own use, when it admits a connection.
	Preferred bool
}

// RemoteAddr returns the peer's address as Redis prints it: ip:port, [ip]:port, or path:0.
func (i *Info) RemoteAddr() string { return i.format(i.Remote) }

// LocalAddr returns our side's address in the same form as RemoteAddr.
func (i *Info) LocalAddr() string { return i.format(i.Local) }

func (i *Info) format(a netip.AddrPort) string {
	if i.Kind == Unix {
		return i.Path + ":0"
	}
	return a.String()
}

// Options configure a Poll. The zero value is usable.
type Options struct {
	// Backlog is the length of a listener's queue of connections not yet accepted; 0 means 511. Only Linux
	// obeys it.
	Backlog int

	// Period is the time between two calls of Handler.Tick; 0 means 100 ms. It is better to do everything in time there
	// than to have timers of one's own: a process at rest spends most of its CPU on waking up.
	Period time.Duration

	// KeepAliveSec is the initial value for SetKeepAlive, Burst that for SetBurst.
	KeepAliveSec, Burst int

	// Multipath has TCP listeners offer Multipath TCP. Mark, if not 0, marks their sockets, and so the packets of their
	// connections, for the system's packet filters. Only Linux has marks, and only for processes that may administer
	// its network.
	Multipath bool
	Mark      int

	// Accept, if set, decides on each connection before a loop sees it. If it says no, msg is written (as far
	// as the socket takes it at once) and the connection closed. It runs on the listener's goroutine.
	Accept func(info *Info) (ok bool, msg []byte)

	// AcceptFailed, if set, hears of errors of accept. Where they may last (no descriptors left) the listener
	// pauses before it tries again. It runs on the listener's goroutine.
	AcceptFailed func(ln *Listener, err error)

	// Move, if set, makes the number of loops that serve connections follow the load: the first one serves all as long
	// as it keeps up with them. Connections that are about to change to another loop are shown to Move, on the present
	// loop's goroutine; it changes what the handler knows of them and calls Go for each one that may go. Only Linux
	// obeys it.
	Move func(from *Loop, moves []Move)

	// LeaveThread, if set, is called when a loop may go on with another thread, and at the loop's end. It ends what is
	// bound to the thread, such as coroutines, and says whether it could: else the loop keeps the thread.
	LeaveThread func(l *Loop) bool

	// Portable selects the goroutine transport where there is a better one.
	Portable bool
}
