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

var errSurplus = message("Error: the server sent more replies than there were requests")

// concurrentWrite is the size from which a batch is written beside the reading, because a server may want its
// replies taken before it takes more.
const concurrentWrite = 32 << 10

// streams is the engine of systems without epoll, and of TLS: a goroutine per connection, on the connections of
// package net.
type streams struct {
	load  *load
	conns []*stream
	mu    sync.Mutex // guards stream.nc where it changes while others may end the load
}

type stream struct {
	engine    *streams
	lane      *lane
	node      *node
	nc        net.Conn
	feeder    *feeder
	slotsSeen uint64
	rng       *rand.Rand
	replies   replies
	prefixed  bool // the prefix was sent
	buf       []byte
}

func newStreams(l *load) *streams { return &streams{load: l} }

func (e *streams) connect() error {
	feeders := map[*node]*feeder{}
	l := e.load
	for i := range l.opt.clients {
		t := i % len(l.lanes)
		n := l.nodeFor(i, t)
		nc, err := l.opt.connect(n.endpoint)
		if err != nil {
			return err
		}
		if feeders[n] == nil {
			feeders[n] = l.src.feeder(n.tag)
		}
		s := &stream{
			engine: e, lane: l.lanes[t], node: n, nc: nc, feeder: feeders[n].clone(),
			rng: l.opt.rng(maxThreads + i), buf: make([]byte, 16<<10),
		}
		if l.cluster != nil {
			s.slotsSeen = l.cluster.version.Load()
		}
		e.conns = append(e.conns, s)
		l.live.Add(1)
	}
	return nil
}

func (e *streams) run() {
	var done sync.WaitGroup
	for _, s := range e.conns {
		done.Go(func() {
			if err := s.run(); err != nil {
				e.load.fail(err)
				e.wake()
			}
		})
	}
	done.Wait()
}

// wake ends the waiting of all connections when the load has failed.
func (e *streams) wake() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.conns {
		s.nc.SetDeadline(time.Unix(1, 0))
	}
}

func (e *streams) close() {
	for _, s := range e.conns {
		s.nc.Close()
	}
}

func (s *stream) run() error {
	l := s.lane.load
	if l.opt.idle {
		return s.await(1, nil)
	}
	for stale := false; ; stale = l.opt.keepAlive == 0 {
		due, ok := l.claim()
		if !ok {
			return nil
		}
		if due > 0 {
			time.Sleep(time.Duration(due - l.now()))
		}
		if l.opt.limited {
			due = 0 // its latency counts from when it is sent
		}
		if stale {
			if err := s.reopen(); err != nil {
				return err
			}
		}
		if err := s.batch(due); err != nil {
			return err
		}
	}
}

// reopen replaces the connection, which has served without keep-alive.
func (s *stream) reopen() error {
	s.nc.Close()
	nc, err := s.lane.load.opt.connect(s.node.endpoint)
	if err != nil {
		return err
	}
	s.engine.mu.Lock()
	s.nc = nc
	s.engine.mu.Unlock()
	s.replies, s.prefixed = replies{}, false
	return nil
}

// batch sends one batch and waits for its replies.
func (s *stream) batch(start int64) error {
	l := s.lane.load
	s.feeder = l.cluster.refresh(s.feeder, s.node, &s.slotsSeen)
	out, pending := s.feeder.next(s.rng), l.src.batch()
	if !s.prefixed {
		prefix, commands := l.opt.prefix()
		out, pending, s.prefixed = append(prefix, out...), pending+commands, true
	}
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
	s.lane.mu.Lock()
	s.lane.record(latency, l.now(), s.feeder.kinds)
	s.lane.mu.Unlock()
	return nil
}

// await reads until pending replies have come. arrived is called after each read.
func (s *stream) await(pending int, arrived func()) error {
	for pending > 0 {
		n, err := s.nc.Read(s.buf)
		if n == 0 && err != nil {
			if errors.Is(err, io.ErrUnexpectedEOF) {
				err = io.EOF
			}
			return lost(err, logfile.Strerror(err))
		}
		if arrived != nil {
			arrived()
		}
		got, err := s.replies.feed(s.buf[:n])
		if text := s.replies.err; text != "" {
			s.replies.err = ""
			if err := s.lane.load.refused(s.node, &s.slotsSeen, text); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
		if got > pending {
			return errSurplus
		}
		pending -= got
	}
	return nil
}
