package netpoll

import (
	"errors"
	"net/netip"
	"time"

	"vermilion/internal/base/network"
	"vermilion/internal/base/preauth"
)

// Handler receives the events of a Poll. Each method is called on the goroutine of one event loop: the loop l, or the
// loop that owns the connection c. The methods must not block for long, because all connections of that loop wait
// meanwhile.
type Handler interface {
	// Open is the first call for a new connection c, which now belongs to c.Loop().
	Open(c *Conn)

	// Data receives all unconsumed input of c and returns the number of bytes consumed. The rest is passed again when
	// more input arrives or after ResumeRead. in is valid only during the call.
	Data(c *Conn, in []byte) (consumed int)

	// Closed is the last call for c. err is one of the following:
	//
	//   - io.EOF, if the peer hung up.
	//   - ErrClosed, after CloseAfterReply, Close(nil) or Poll.Stop.
	//   - The error passed to Close.
	//   - An error from the operating system.
	Closed(c *Conn, err error)

	// Flush is called once per turn (event loop iteration), after the ready connections were handled and before their
	// output is written. Output produced during Flush is sent in the same turn.
	Flush(l *Loop)

	// Tick is called once per Options.Period. It returns true to allow a longer interval. If the loop then stays idle,
	// the next call comes only after restPeriods periods, so that an idle process wakes up less often.
	Tick(l *Loop, now time.Time) (mayRest bool)
}

// Reasons for Handler.Closed that do not come from the operating system.
var (
	ErrClosed  = errors.New("connection closed by this server")
	ErrTimeout = errors.New("connection timed out") // for the server to pass to Close
)

// ErrStopped is returned by the methods of a stopped Poll.
var ErrStopped = errors.New("netpoll: stopped")

// Kind is the family of a connection's socket.
type Kind uint8

// The kinds of connections.
const (
	TCP Kind = iota
	Unix
)

// Info describes an accepted connection. It never changes.
type Info struct {
	Kind   Kind
	Remote netip.AddrPort // TCP only
	Local  netip.AddrPort // TCP only
	Path   string         // Unix only: the listener's path
	TLS    bool           // encrypted

	// Preferred marks a connection from a priority client. Options.Accept may set it for the server's own use; this
	// package ignores it.
	Preferred bool
	// Ticket, which Options.Accept may set, is charged for the input of the connection's TLS transport. The server must
	// close it.
	Ticket *preauth.Ticket
}

// RemoteAddr returns the peer's address as Redis prints it: ip:port, [ip]:port, or path:0.
func (i *Info) RemoteAddr() string { return i.format(i.Remote) }

// LocalAddr returns the local address in the same form as RemoteAddr.
func (i *Info) LocalAddr() string { return i.format(i.Local) }

func (i *Info) format(a netip.AddrPort) string {
	if i.Kind == Unix {
		return i.Path + ":0"
	}
	if !a.IsValid() {
		return "?:0" // a pipe within the process has no address
	}
	return a.String()
}

// Options configure a Poll. The zero value is usable.
type Options struct {
	// Backlog is the length of a listener's accept queue; 0 means 511. It applies only on Linux.
	Backlog int

	// Period is the interval between calls of Handler.Tick; 0 means 100 ms. Periodic work should run in Tick rather
	// than on separate timers, because wakeups dominate the CPU usage of an idle process.
	Period time.Duration

	// KeepAliveSec and Burst are the initial values for SetKeepAlive and SetBurst.
	KeepAliveSec, Burst int

	// Multipath enables Multipath TCP on listeners.
	Multipath bool

	// Mark, if not 0, is set as SO_MARK on the listening sockets, for use by packet filters. It requires Linux and
	// CAP_NET_ADMIN.
	Mark int

	// Accept, if set, filters connections before they are added to a loop. If it returns false, msg is written without
	// blocking and the connection is closed. It runs on the goroutine that accepts the connection.
	Accept func(info *Info) (ok bool, msg []byte)

	// Congested, if set, is called before an event loop accepts a connection. While it returns true, the loop leaves
	// new connections in the kernel's queue, and asks again in each turn.
	Congested func() bool

	// AcceptFailed, if set, is called when accept fails. After a persistent error, such as running out of descriptors,
	// the listener backs off before it retries. It runs on the listener's goroutine.
	AcceptFailed func(ln *Listener, err error)

	// Move, if set, makes the number of active loops follow the load. The first loop serves all connections while it
	// can keep up, and under higher load connections migrate to further loops. This applies only on Linux.
	//
	// The function is called on the goroutine of the old loop, with the connections that are about to leave that loop.
	// For each migration that it allows, it must update the handler's state and call [Move.Go]. The other connections
	// stay where they are.
	Move func(from *Loop, moves []Move)

	// Pauses, if set, returns how often the handler has made all loops wait for one thread, not counting the calls of
	// Move. Frequent pauses limit the number of active loops. It is called on the goroutine of the first loop.
	Pauses func() int64

	// SpareInput, if set, returns how many bytes of unused input buffers all loops together may keep for reuse. If that
	// is less than they would keep anyway, they also return the memory of the others to the operating system at once.
	// It is called on the goroutine of any loop.
	SpareInput func() int64

	// PausedEOF, if set, is called on the loop's goroutine when the peer of a paused connection has ended its input,
	// possibly more than once. Output that it writes is sent before the connection is closed.
	PausedEOF func(c *Conn)

	// PausedInput is called on the loop's goroutine when a pause with BufferInput has buffered more. It closes the
	// connection if that is too much. It must be set if BufferInput is used.
	PausedInput func(c *Conn)

	// LeaveThread, if set, is called before a loop may switch to another OS thread, and when the loop ends. It releases
	// thread-bound state, such as coroutines, and reports whether it succeeded. If it returns false, the loop stays on
	// its thread.
	LeaveThread func(l *Loop) bool

	// MayBlock, if set, is called before Handler.Flush, except in a turn that ends early because it has much output. It
	// returns work that may wait for a disk, or nil. The work must not use the loop, because if Poll.CheckStalled finds
	// it blocked, a new goroutine takes the loop over. That one first calls Replaced, whose result the former goroutine
	// calls before it ends, to release what is bound to its thread.
	MayBlock func(l *Loop) (work func())
	Replaced func(l *Loop) (release func())

	// Portable selects the goroutine-based transport even where epoll is available.
	Portable bool
	// Net opens the TCP listeners of the portable transport and of TLS, and resolves host names. nil means network.OS.
	Net network.Network
}
