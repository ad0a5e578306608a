// Package netpoll moves bytes between sockets and a [Handler]. It knows connections and buffers, not
// commands.
//
// A [Poll] owns listeners and a fixed number of loops. A [Loop] is one goroutine; a connection belongs to one
// loop and everything about it happens on that goroutine, so neither the handler's state of a connection nor ours
// needs a lock. Other goroutines reach a connection only through [Loop.Post].
//
//	an open loop that sleeps       loop 0          loop 1   ...
//	accept, filter, options  --->  inbox  <--- Post, from anywhere
//	                                 |
//	  one turn:   wait -> Data, Data, ... -> inbox -> Tick -> Flush -> write, write, ... -> Closed
//	                       |     |                              |      |
//	                       v     v                              |      one write(2) per connection
//	  output of a turn:  [ +OK | $5 hello | :1 ... ]  one buffer, one range per connection
//
// # Loops that open with the load
//
// With [Options.Move] the first loop serves all connections as long as it keeps up (balance.go decides that). Then the
// others open, and connections change loops one by one (move.go): the loop to which the kernel reports that a
// connection has something to say does not read it, but takes it out of its epoll set and posts it to the new loop,
// whose set reports it anew. So no byte is read twice or missed, and a connection that is silent costs nothing. A loop
// without connections sleeps until it is called.
//
// # Output
//
// Replies of all connections of one turn lie one behind the other in one buffer of the loop. What the kernel does not
// take at the end of the turn moves to the connection's own list of chunks, and only then does the loop ask to be told
// when the socket is writable. A large reply that outgrew the shared buffer is not copied: its array becomes a chunk.
// A large value need not be copied at all: [Conn.Lend] sends it from where it lies, so a client that reads slowly
// costs no memory for it. While one connection's reply is open (between Begin and End) another connection may be
// written to, as PUBLISH must: nested replies go to a second buffer, and so on by depth.
//
// # Input
//
// A connection reads into the loop's buffer of 64 KiB, behind what it had left over. Only an incomplete rest
// is kept in a buffer of its own. Where [Conn.Want] announced a big argument, the connection's own buffer is
// made that large once and the kernel writes straight into it, on Linux when all has arrived (lowwater_linux.go).
// The handler may provide that buffer: [Conn.Borrow]. An idle connection owns no buffer at all: under 400 bytes.
//
// # Two transports
//
// On Linux a loop waits in its own epoll set (edge-triggered), with raw system calls: around read, write and wait, the
// scheduler's entry and exit were a tenth of a small command in a bare server of GET and SET. As long as requests come
// often the loop also keeps its P while it waits, so GOMAXPROCS should exceed the number of loops: with two of each,
// other goroutines waited up to 34 ms, with three up to 3 ms. A signal ends a raw wait (EINTR), so a stop of the world
// does not wait for its end. A loop with little to do leaves the waiting to the runtime's poller (sleep_linux.go): with
// 20 requests in a second a server takes 6 ms of processor time for them, and would take 16.
//
// Elsewhere, and for a net.Conn given to [Poll.Adopt] that is no TCP socket, two goroutines per connection do the
// blocking: a reader that hands each piece to the loop and waits until it was taken, and a writer that lives
// while there is output. [Options.Portable] selects this transport on Linux as well. The contract is the
// same, with two differences: an idle connection owns a read buffer of 4 KiB, and a paused one notices the
// peer's hang-up only while less than 64 KiB wait unread.
//
// # Encryption
//
// The handshake of a connection accepted by [Poll.ListenSecure] has a goroutine; then a loop gets it like any other. On
// Linux the loop itself runs crypto/tls, which reads and writes memory (carrier_linux.go): for 50 clients that adds 0.8
// us to the 3.6 us of a message without pipelining. Output that a slow reader leaves behind is encrypted when the
// kernel takes more.
//
// # Accepting
//
// The open loops accept, because a client that connects while processors are short should wait for one thread's turn:
// with 6 busy processes on 2 cores one connection in ten waited 25 ms for its first reply when a goroutine accepted,
// and waits 5 to 10 ms now. Goroutines accept what needs a handshake, and everything elsewhere than on Linux.
//
// # Order
//
// A program with one thread and several connections expects that what it does to one of them comes before what it does
// to another one later. The kernel names connections in the order in which something happened to them; a new one is
// read at once when it is accepted, and one that ends is gone for whatever is named behind it. Between loops there is
// no such order: [Conn.HungUp] tells whether the peer of another loop's connection has gone.
//
// A client whose requests take long can be told to wait for the others: see [Conn.Last]. Beside four that search in
// vectors, at 0.15 ms each, and one that adds some, the median GET took 0.55 ms when all were served in turn, and takes
// 0.17 ms now.
//
// # Closing
//
// [Conn.Close] takes effect at once (no more Data, output dropped), but Closed is called, and then the socket closed,
// when the handler has returned, so that it is never re-entered. The end of the peer's stream closes a connection, also
// a paused one, as Redis does; replies to what came before were written in the turn before.
//
// # Rejected
//
// Reading until EAGAIN: one greedy pipeline would starve the loop. writev over
// the ranges of one connection: only one with several ranges in a turn (pub/sub) needs it, and its messages
// are small. recv and send in place of read and write, and leaving out the first wait of 0 ms: no difference
// above the noise of BenchmarkEcho. io_uring in place of epoll, with one system call for the replies of a turn and the
// wait for the next: without pipelining 12 % less CPU for 50 clients and 2 % for 5, in a bare server in C. That is too
// little for a second transport, which most containers forbid.
package netpoll
