// Package netpoll implements the server's network event loops (the multi-reactor pattern). It moves bytes between
// sockets and a [Handler], and has no notion of commands.
//
// A [Poll] owns the listeners and a fixed number of loops. A [Loop] is one goroutine. Each connection belongs to one
// loop and is handled only on its goroutine, so per-connection state needs no lock. Other goroutines reach a connection
// through [Loop.Post]. One iteration of a loop is called a turn. Work that is due at a certain time uses
// [Loop.SetAlarm], which shortens the loop's sleep.
//
//	an idle active loop            loop 0          loop 1   ...
//	accept, filter, options  --->  inbox  <--- Post, from any goroutine
//	                                 |
//	  one turn:   wait -> Data, Data, ... -> inbox -> Tick -> Flush -> write, write, ... -> Closed
//	                       |     |                              |      |
//	                       v     v                              |      one write(2) per connection
//	  output of a turn:  [ +OK | $5 hello | :1 ... ]  one buffer, one range per connection
//
// # Scaling with the load
//
// With [Options.Move], the first loop serves all connections while it can keep up. Under higher load, further loops
// become active in steps, and they are given up when the load falls. The decision is a state machine without I/O
// (balance.go), which the first loop feeds with samples of the load (active.go).
//
// After a change, the surplus connections migrate lazily (move.go). When a connection becomes readable, its old loop
// stops watching the socket, without reading from it, and posts the connection to the new loop, which then reads the
// input. No byte is lost or read twice, and idle connections cost nothing. Connections are divided by their number, not
// by the work that they cause. A loop without connections sleeps until it is woken.
//
// # Output
//
// The replies to all connections in one turn are appended to one buffer of the loop. At the end of the turn, output
// that the kernel does not accept moves to the connection's own queue, and only then does the loop wait for the socket
// to become writable. The shared buffer grows for long replies, and shrinks again when a tick passes without one. A
// reply of more than 16 MiB joins the connection's queue without being copied.
// [Conn.WritePinned] sends a large value directly from its storage (zero-copy), so the server holds no copy of the
// value while a slow client reads it.
//
// While one connection's reply is open, between Begin and End, the handler may write to another connection, as PUBLISH
// does. Each nesting depth has its own buffer.
//
// A handler can make a connection's output wait until a log has become durable, without blocking the loop; see
// [Loop.HoldOutput].
//
// # Input
//
// Before each read, a connection's unconsumed input is copied to the start of the loop's shared 64 KiB buffer, and the
// new bytes are read in behind it. Between reads, a connection has a private buffer only if it has incomplete input.
// The loop keeps large private buffers for reuse until its next tick (spare.go).
//
// If [Conn.Want] announces a large argument, the private buffer is allocated once at that size and the kernel copies
// directly into it; on Linux the read waits until all of it has arrived (lowwater_linux.go). The handler can supply
// that buffer with [Conn.UseReceiveBuffer]. An idle connection has no buffer and uses less than 400 bytes.
//
// # Transports
//
// On Linux each loop has its own edge-triggered epoll set and uses raw system calls. These bypass the Go scheduler,
// whose bookkeeping around system calls took a tenth of the time of a small command in a minimal GET/SET server.
//
// While requests are frequent, a loop keeps its P (scheduler processor) even while it waits for events. GOMAXPROCS
// should therefore exceed the number of loops, so that a P remains for other goroutines. In a test with two loops,
// those goroutines waited up to 34 ms with GOMAXPROCS=2, and up to 3 ms with GOMAXPROCS=3. A waiting loop does not
// delay a stop-the-world pause, because the runtime's preemption signal interrupts the wait.
//
// A mostly idle loop gives up its P and waits in the runtime's poller (sleep_linux.go). At 20 requests per second, this
// cuts CPU time from 16 to 6 ms per second.
//
// Goroutines that serve a socket themselves can have raw system calls too; see [WithRawIO].
//
// The portable transport is used on other systems. On Linux, it is used if [Options.Portable] is set, or if a
// connection passed to [Poll.Adopt] is not a TCP socket.
//
// This transport has two goroutines per connection: a reader that hands each read to the loop and waits until it is
// consumed, and a writer that takes the queued output. It behaves differently from epoll in two ways: an idle
// connection has a 4 KiB read buffer, and a paused connection detects a hangup only while less than 64 KiB are unread.
//
// # Carried connections
//
// A [Carried] connection has no socket. Its [Carrier] passes its bytes through another connection of the same loop, so
// that many clients share each system call. A [Pipe] joins two loops of one process in the same way.
//
// # TLS
//
// For [Poll.ListenSecure], the handshake runs on its own goroutine, and the connection then joins a loop. On Linux the
// loop runs crypto/tls inline on memory buffers (tls_linux.go). With 50 clients and no pipelining, TLS raises the
// time per message from 3.6 us to 4.4 us. Output queued for a slow reader is encrypted only when the socket has space.
//
// # Accepting
//
// The active loops accept connections themselves, so that under CPU contention a new client waits for only one thread
// to be scheduled. With 6 busy processes on 2 cores, the 90th percentile of the time to the first reply is 5 to 10 ms,
// compared with 25 ms for a separate accept goroutine. TLS listeners, and all listeners on other systems, do use accept
// goroutines.
//
// # Ordering
//
// A single-threaded client with several connections expects its actions to take effect in the order in which it
// performs them. The kernel reports connections in event order. A new connection is read as soon as it is accepted, and
// a closed connection is removed before later events are handled. There is no ordering between loops, but [Conn.HungUp]
// can check whether the peer of another loop's connection has disconnected.
//
// Clients with slow requests can be deprioritized with [Conn.LowPriority]. With four clients running 0.15 ms vector
// searches and one adding vectors, this cuts the median GET latency from 0.55 ms to 0.17 ms.
//
// # Closing
//
// [Conn.Close] immediately stops input, and drops the output that a socket's buffer would not have taken.
// Handler.Closed is called, and the socket closed, only after the current handler call returns, so the handler is never
// reentered. A [Pause] says whether EOF closes a paused connection; replies to earlier requests are written first.
// [Conn.DropAbandoned] also covers input that has waited elsewhere (hangup.go).
//
// # Rejected alternatives
//
//   - Reading until EAGAIN would let one long pipeline starve the other connections.
//   - writev for the ranges of one turn would help only connections with several ranges, as in pub/sub, and their
//     messages are small.
//   - Using recv and send instead of read and write, or omitting the initial zero-timeout wait, made no measurable
//     difference in BenchmarkEcho.
//   - io_uring, with one system call for a turn's replies and the next wait, saved 12% CPU with 50 clients and 2% with
//     5, in a minimal C server without pipelining. That does not justify another transport, especially as most
//     containers forbid io_uring.
package netpoll
