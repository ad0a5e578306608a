package relaylink

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"vermilion/internal/base/crash"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/protocol/relay"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

const (
	// maxSettled limits, in bytes, each of the receipts, the missed messages and the resumed sessions of one link.
	maxSettled = 256 << 20
	// itemOverhead estimates the memory of a message or a session beyond its bytes.
	itemOverhead = 256
	// unknown is relay.Welcome.Known if nothing is.
	unknown = math.MaxInt64
)

// A collector keeps copies of messages.
type collector struct {
	list []changelog.Message
	size int // above maxSettled, list is incomplete
}

func (c *collector) add(m changelog.Message) {
	c.size += itemOverhead + len(m.Channel) + len(m.Payload)
	if c.size <= maxSettled {
		m.Channel, m.Payload = bytes.Clone(m.Channel), bytes.Clone(m.Payload)
		c.list = append(c.list, m)
	}
}

// A settlement is what the log says about a previous link.
type settlement struct {
	history  string
	known    int64  // see relay.Welcome
	receipts []byte // as messages of the protocol
	messages collector
}

func (l *link) receiveHello(body []byte) error {
	var hello relay.Hello
	if err := json.Unmarshal(body, &hello); err != nil {
		return relay.ErrMalformed
	}
	if hello.Version != relay.Version {
		return fmt.Errorf("it speaks version %d of the relay protocol, and this node %d", hello.Version, relay.Version)
	}
	l.phase = settling
	go func() {
		defer crash.Guard()
		result, ok := l.settle(hello)
		l.loop.Post(func() {
			switch {
			case l.phase != settling:
			case ok:
				l.welcome(result)
			default:
				l.end()
			}
		})
	}()
	return nil
}

// settle runs on a goroutine of its own. It returns false if the node has stopped leading.
func (l *link) settle(hello relay.Hello) (result *settlement, ok bool) {
	s := l.server
	result = &settlement{known: unknown}
	if hello.Link == 0 {
		span, ok := s.log.Span(unknown, 0)
		result.history = span.History
		return result, ok
	}
	if old := s.find(hello.Link); old != nil {
		old.loop.Post(func() { old.conn.Close(errLinkClosed) })
		<-old.done
	}
	end, awaitBarrier := l.addBarrier(hello.HasSubscribers)
	if awaitBarrier == nil || !awaitBarrier() {
		return nil, false
	}
	span, ok := s.log.Span(hello.From, end)
	result.history = span.History
	if !ok || span.History != hello.History {
		return result, ok
	}
	if err := result.read(span, hello, end); err != nil {
		s.engine.Log.Warningf("Can't tell the relay at %s what its clients have missed: %v", l.conn.RemoteAddr(), err)
		return &settlement{history: span.History, known: unknown}, true
	}
	result.known = span.From
	return result, true
}

// addBarrier returns a log position that follows all writes of the previous link, whose last script may still be
// running. If collects is set, the link collects the messages after it. wait is nil if the node has stopped leading.
func (l *link) addBarrier(collects bool) (end int64, wait func() bool) {
	s := l.server
	s.settling.Lock()
	defer s.settling.Unlock()
	if s.ctx.Err() != nil {
		return 0, nil
	}
	s.engine.CloseGateBetweenScripts(s.worker, s.ctx)
	defer s.worker.OpenAndLeave()
	s.mu.Lock()
	isLeading := s.term == l.term && s.links[l.id] == l && !s.engine.Conditions.Any(engine.NotLeader)
	if isLeading && collects {
		s.collectors[&l.missed] = struct{}{}
	}
	s.mu.Unlock()
	if !isLeading || s.ctx.Err() != nil {
		return 0, nil
	}
	return s.engine.Changes.Offsets().Stream, s.log.AddBarrier()
}

var errTooMuch = errors.New("it is too much")

// read collects the receipts of a link, and the messages up to the log position end.
func (r *settlement) read(span raftgroup.Span, hello relay.Hello, end int64) error {
	addReceipt := func(encoded []byte) { r.receipts = append(r.receipts, encoded...) }
	addMessage := func(m changelog.Message) {
		if m.Position <= end {
			r.messages.add(m)
		}
	}
	return span.Read(func(data []byte, offset int64) (err error) {
		for len(data) != 0 && err == nil {
			var record changelog.Record
			switch record, data, err = changelog.CutRecord(data); {
			case err != nil:
			case record.Kind == changelog.Receipts:
				err = relay.EachReceipt(record.Data, hello.Link, addReceipt)
			case record.Kind == changelog.Commands && hello.HasSubscribers:
				err = changelog.EachMessage(record.Data, offset, addMessage)
				offset += int64(len(record.Data))
			}
			if len(r.receipts) > maxSettled {
				return errTooMuch
			}
		}
		return err
	})
}

// welcome sends the settlement.
func (l *link) welcome(r *settlement) {
	s := l.server
	l.phase, l.settled = resuming, r
	if s.log.HasReceipts() {
		l.logsReceipts.Store(true)
		l.progress.Position = s.engine.Changes.Committed()
	}
	l.conn.Write(r.receipts)
	r.receipts = nil
	l.conn.End(relay.AppendJSON(l.conn.Begin(), relay.KindWelcome, relay.Welcome{
		Link: l.id, History: r.history, Term: l.term, Known: r.known, Position: l.progress.Position,
		ElectionTimeout: s.timeout,
	}))
	l.ping()
}

func (l *link) receiveOpen(m relay.Message) error {
	open, err := relay.ParseOpen(bytes.Clone(m.Body))
	if err != nil || m.Session != l.opened+uint64(len(l.resumed))+1 {
		return relay.ErrMalformed
	}
	client := &engine.RelayedClient{ID: m.Session, Open: open, Term: l.term, MayAssume: l.mayAssume}
	switch {
	case l.phase == resuming:
		l.resumed = append(l.resumed, client)
		l.resumedSize += itemOverhead + len(m.Body)
		if l.resumedSize > maxSettled {
			client.Open, client.Err = relay.Open{}, errTooMuch
		}
		if len(l.resumed) > maxSettled/itemOverhead {
			return errTooMuch
		}
	case len(open.State) != 0:
		return relay.ErrMalformed
	case l.open(client):
		client.Greet()
	}
	return nil
}

// resume opens the sessions of the previous link at once, so that none of them misses a message or an invalidation.
func (l *link) resume() {
	e := l.server.engine
	var resumed []*engine.RelayedClient
	for _, client := range l.resumed {
		switch {
		case client.Err != nil:
			l.opened = client.ID
			l.send(relay.KindClose, client.ID)
		case !l.open(client):
		case len(client.Open.State) == 0:
			client.Greet()
		default:
			resumed = append(resumed, client)
		}
	}
	l.phase, l.resumed = serving, nil
	l.loop.Enter()
	defer l.loop.Leave()
	if len(resumed) != 0 {
		l.loop.Worker.CloseGate()
		l.loop.DrainMailbox() // its messages must not overtake the missed ones
		e.ResumeRelayed(l.loop, resumed)
		l.loop.Worker.OpenGate()
	}
	l.replay(resumed)
	l.loop.EnforceClientLimits()
	for _, client := range resumed {
		client.Open = relay.Open{}
		if client.Err != nil {
			e.Log.Noticef("Can't resume the relayed client %s: %v", client.Session.Conn.RemoteAddr(), client.Err)
		}
	}
}

// replay sends the resumed subscribers the messages that they have missed.
func (l *link) replay(resumed []*engine.RelayedClient) {
	s, logged := l.server, l.settled.messages
	s.mu.Lock()
	_, hasCollected := s.collectors[&l.missed]
	delete(s.collectors, &l.missed)
	s.mu.Unlock()
	isComplete := hasCollected && logged.size <= maxSettled && l.missed.size <= maxSettled
	for _, client := range resumed {
		if client.Session.Roles.Subscriber != nil && !isComplete {
			client.Err = errors.New("it has missed too many messages")
			client.Session.Kill(client.Err)
		}
	}
	if isComplete {
		for _, m := range slices.Concat(logged.list, l.missed.list) {
			s.broker.Replay(l.loop, m)
			l.loop.EnforceClientLimits()
		}
	}
	l.settled, l.missed = nil, collector{}
}
