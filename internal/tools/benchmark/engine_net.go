package benchmark

import (
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"vermilion/internal/base/logfile"
)

var errExtraReply = message("Error: the server sent more replies than there were requests")

// concurrentWrite is the batch size in bytes from which a separate goroutine writes the batch while the replies are
// read. A server may stop reading until its replies are consumed, so writing a large batch first could deadlock.
const concurrentWrite = 32 << 10

// netEngine is the portable engine, used for TLS and on systems without epoll. It runs one goroutine per net.Conn.
type netEngine struct {
	load  *load
	conns []*netConn
	mu    sync.Mutex // guards netConn.nc, because netConn.reopen replaces it while interruptAll may be using it
}

// netConn is one benchmark connection of a netEngine.
type netConn struct {
	engine       *netEngine
	worker       *worker
	node         *node
	nc           net.Conn
	gen          *generator
	slotsVersion uint64
	rng          *rand.Rand
	replies      replyCounter
	setupSent    bool // the setup commands, such as AUTH and SELECT, have been sent
	buf          []byte
}

func newNetEngine(l *load) *netEngine { return &netEngine{load: l} }

func (e *netEngine) connect() error {
	generators := map[*node]*generator{}
	l := e.load
	for i := range l.opt.clients {
		t := i % len(l.workers)
		n := l.nodeFor(i, t)
		nc, err := l.opt.connect(n.endpoint)
		if err != nil {
			return err
		}
		if generators[n] == nil {
			generators[n] = l.src.newGenerator(n.tag)
		}
		s := &netConn{
			engine: e, worker: l.workers[t], node: n, nc: nc, gen: generators[n].clone(),
			rng: l.opt.rng(maxThreads + i), buf: make([]byte, 16<<10),
		}
		if l.cluster != nil {
			s.slotsVersion = l.cluster.version.Load()
		}
		e.conns = append(e.conns, s)
		l.connections.Add(1)
	}
	return nil
}

func (e *netEngine) run() {
	var done sync.WaitGroup
	for _, s := range e.conns {
		done.Go(func() {
			if err := s.run(); err != nil {
				e.load.fail(err)
				e.interruptAll()
			}
		})
	}
	done.Wait()
}

// interruptAll interrupts blocked I/O on all connections after the test has failed.
func (e *netEngine) interruptAll() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.conns {
		s.nc.SetDeadline(time.Unix(1, 0))
	}
}

func (e *netEngine) close() {
	for _, s := range e.conns {
		s.nc.Close()
	}
}

// run sends batches until none are left.
func (s *netConn) run() error {
	l := s.worker.load
	if l.opt.idle {
		return s.await(1, nil)
	}
	for needsReconnect := false; ; needsReconnect = l.opt.keepAlive == 0 {
		due, ok := l.reserve()
		if !ok {
			return nil
		}
		if due > 0 {
			time.Sleep(time.Duration(due - l.now()))
		}
		if l.opt.rateIsLimit {
			due = 0 // with --rps, latency is measured from the actual send time
		}
		if needsReconnect {
			if err := s.reopen(); err != nil {
				return err
			}
		}
		if err := s.batch(due); err != nil {
			return err
		}
	}
}

// reopen replaces the connection when keep-alive is off.
func (s *netConn) reopen() error {
	s.nc.Close()
	nc, err := s.worker.load.opt.connect(s.node.endpoint)
	if err != nil {
		return err
	}
	s.engine.mu.Lock()
	s.nc = nc
	s.engine.mu.Unlock()
	s.replies, s.setupSent = replyCounter{}, false
	return nil
}

// setUp sends the setup commands and waits for their replies.
func (s *netConn) setUp() error {
	setup, commands := s.worker.load.opt.setupCommands()
	if commands == 0 {
		return nil
	}
	if _, err := s.nc.Write(setup); err != nil {
		return message("Error writing to the server: " + logfile.Strerror(err))
	}
	return s.await(commands, nil)
}

// batch sends one batch and waits for its replies. Latency is measured from start, or from now if start is 0.
func (s *netConn) batch(start int64) error {
	l := s.worker.load
	if !s.setupSent {
		s.setupSent = true
		if err := s.setUp(); err != nil {
			return err
		}
	}
	s.gen = l.cluster.refresh(s.gen, s.node, &s.slotsVersion)
	out, pending := s.gen.next(s.rng), l.src.batch()
	if start == 0 {
		start = l.now()
	}
	var written chan error
	if len(out) >= concurrentWrite {
		written = make(chan error, 1)
		go func() {
			_, err := s.nc.Write(out)
			written <- err
		}()
	} else if _, err := s.nc.Write(out); err != nil {
		return message("Error writing to the server: " + logfile.Strerror(err))
	}
	latency := int64(-1)
	err := s.await(pending, func() {
		if latency < 0 {
			latency = l.now() - start
		}
	})
	if err != nil {
		return err
	}
	if written != nil {
		if err := <-written; err != nil {
			return message("Error writing to the server: " + logfile.Strerror(err))
		}
	}
	s.worker.mu.Lock()
	s.worker.record(latency, l.now(), s.gen.commandIndexes)
	s.worker.mu.Unlock()
	return nil
}

// await reads until the given number of replies have arrived. If onRead is not nil, it is called after each read.
func (s *netConn) await(pending int, onRead func()) error {
	for pending > 0 {
		n, err := s.nc.Read(s.buf)
		if n == 0 && err != nil {
			if errors.Is(err, io.ErrUnexpectedEOF) {
				err = io.EOF
			}
			return connLostError(err, logfile.Strerror(err))
		}
		if onRead != nil {
			onRead()
		}
		got, err := s.replies.feed(s.buf[:n])
		if text := s.replies.err; text != "" {
			s.replies.err = ""
			if err := s.worker.load.handleErrorReply(s.node, &s.slotsVersion, text); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
		if got > pending {
			return errExtraReply
		}
		pending -= got
	}
	return nil
}
