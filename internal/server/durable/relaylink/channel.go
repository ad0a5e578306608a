package relaylink

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/relay"
	"vermilion/internal/server/engine"
)

// maxPiece is the amount of output in one message.
const maxPiece = 32 << 10

// channel is the share of one session in a link. It implements netpoll.Carrier and engine.RelayChannel.
type channel struct {
	link   *link
	id     uint64
	client *engine.RelayedClient
	conn   *netpoll.Carried

	received, credit int64 // positions in the input

	// The output of conn consists of bytes for the client, and of messages for the relay.
	taken          int64  // the amount that has been passed to the link
	messages       []span // those from the index next on have not been passed
	next           int
	inFrame        bool  // bytes for the client have been passed since the last message
	output, passed int64 // the bytes for the client that have been sent, and relay.Ack.Passed
	awaitsCapacity bool
	awaitsAck      bool

	// position is the session's relay.Progress. It becomes candidate when taken has reached target.
	position, candidate, target int64
}

type span struct{ from, to int64 }

// open gives a client a session, and returns false if the client is refused instead.
func (l *link) open(client *engine.RelayedClient) bool {
	ports, info := &l.server.engine.Ports, l.infoOf(client.Open.Origin)
	l.opened = client.ID
	if l.isOwn {
		ports.AdmitOwn(&info)
	} else if ok, reply := ports.AdmitRelayed(&info, len(client.Open.State) != 0); !ok {
		l.conn.End(append(relay.AppendHeader(l.conn.Begin(), relay.KindOutput, client.ID, len(reply)), reply...))
		l.send(relay.KindClose, client.ID)
		return false
	}
	// A subscriber has yet to get the messages that it has missed, and the relay knows where those begin.
	ch := &channel{link: l, id: client.ID, client: client, credit: relay.Window, position: l.progress.Position}
	if client.Open.Messages != 0 {
		ch.position = min(ch.position, client.Open.Messages)
	}
	ch.candidate = ch.position
	ch.conn = l.conn.Loop().NewCarried(info, ch)
	client.Channel = ch
	l.channels[ch.id] = ch
	if l.user != nil {
		client.Open.Names = nil
	}
	ch.conn.Open(client)
	return client.Session != nil // the loop may be stopping
}

// infoOf returns the description of a client for this node.
func (l *link) infoOf(o relay.Origin) netpoll.Info {
	link := l.conn.Info
	// A zone means nothing on another host, and may be any text.
	remote, local := o.Remote.Addr().WithZone("").Unmap(), o.Local.Addr().WithZone("").Unmap()
	isNear := l.isOwn || link.Kind == netpoll.Unix || link.Remote.Addr().IsLoopback()
	switch {
	case l.user != nil && isNear && remote.IsValid() && !remote.IsLoopback(): // it must not pass for a local client
	case l.user != nil || !remote.IsValid():
		link.Ticket = nil
		return link
	case remote.IsLoopback() && !isNear: // the client is local to that node, but not to this one
		remote = link.Remote.Addr()
	}
	if local.IsLoopback() && !isNear {
		local = link.Remote.Addr()
	}
	return netpoll.Info{
		Remote: netip.AddrPortFrom(remote, o.Remote.Port()), Local: netip.AddrPortFrom(local, o.Local.Port()),
		TLS: o.TLS,
	}
}

func (ch *channel) receive(m relay.Message) error {
	switch m.Kind {
	case relay.KindInput:
		ack, input, err := relay.ParseInput(m.Body)
		ch.received += int64(len(input))
		if err != nil || ch.received > ch.credit {
			return relay.ErrMalformed
		}
		ch.passed = ack.Passed
		if ch.awaitsAck {
			ch.awaitsAck = false
			ch.conn.Flush()
		}
		ch.client.Session.Acknowledge(ack)
		ch.conn.Feed(input)
	case relay.KindHangup:
		var idle, unanswered, waited int64
		if err := m.Numbers(&idle, &unanswered, &waited); err != nil {
			return err
		}
		ch.conn.ReportHangup(netpoll.Hangup{
			Idle: time.Duration(idle), Unanswered: time.Duration(unanswered), Waited: time.Duration(waited),
		})
	case relay.KindEOF:
		ch.conn.FeedEOF()
	default:
		return relay.ErrMalformed
	}
	return nil
}

// WantsInput implements netpoll.Carrier.
func (ch *channel) WantsInput() {
	if ch.credit-ch.received <= relay.Window/2 {
		ch.credit = ch.received + relay.Window
		ch.link.send(relay.KindCredit, ch.id, ch.credit)
	}
}

// EndsWithMessage implements engine.RelayChannel.
func (ch *channel) EndsWithMessage(size int) {
	if ch.next*2 >= len(ch.messages) {
		ch.messages, ch.next = slices.Delete(ch.messages, 0, ch.next), 0
	}
	end := ch.taken + int64(ch.conn.Unsent())
	ch.messages = append(ch.messages, span{end - int64(size), end})
}

// ReceiptLink implements engine.RelayChannel.
func (ch *channel) ReceiptLink() uint64 {
	if !ch.link.logsReceipts.Load() {
		return 0
	}
	return ch.link.id
}

// Send implements netpoll.Carrier. It never stops within a message for the relay.
func (ch *channel) Send(p []byte) (n int) {
	l := ch.link
	room, out := maxBacklog-l.conn.Unsent(), l.conn.Begin()
	for n < len(p) && !ch.awaitsAck {
		size := int64(len(p) - n)
		hasMessage := ch.next < len(ch.messages)
		if hasMessage && ch.taken >= ch.messages[ch.next].from {
			size = min(size, ch.messages[ch.next].to-ch.taken)
			if ch.taken+size == ch.messages[ch.next].to {
				ch.next, ch.inFrame = ch.next+1, false
			}
		} else {
			// The relay acknowledges only whole frames.
			finishesFrame := ch.inFrame && hasMessage
			ch.awaitsAck = ch.output-ch.passed >= relay.Window && !finishesFrame
			if ch.awaitsAck || len(out) >= room {
				break
			}
			size = min(size, maxPiece)
			if hasMessage {
				size = min(size, ch.messages[ch.next].from-ch.taken)
			}
			out = relay.AppendHeader(out, relay.KindOutput, ch.id, int(size))
			ch.output += size
			ch.inFrame = true
		}
		out = append(out, p[n:n+int(size)]...)
		n += int(size)
		ch.taken += size
	}
	l.conn.End(out)
	if n < len(p) && !ch.awaitsAck {
		l.awaitCapacity(ch)
	}
	if l.phase == ending && ch.next == len(ch.messages) && ch.client.Session.Blocked == nil { // it has its result
		ch.conn.Close(errLinkClosed)
		ch.leave()
	}
	return n
}

// Closed implements netpoll.Carrier.
func (ch *channel) Closed(err error) {
	l := ch.link
	if l.phase < ending && !errors.Is(err, errLinkClosed) {
		l.send(relay.KindClose, ch.id)
	}
	ch.leave()
}

func (ch *channel) leave() {
	l := ch.link
	if l.channels[ch.id] == nil {
		return
	}
	delete(l.channels, ch.id)
	if l.phase == ending && len(l.channels) == 0 {
		l.sayGoodbye()
	}
}

// advance updates ch.position. All replies and messages up to the committed log position are in the session's output,
// unless it may owe some.
func (ch *channel) advance(committed int64) {
	switch unsent := int64(ch.conn.Unsent()); {
	case ch.client.Session.MayOweOutput():
	case unsent == 0:
		ch.position, ch.candidate = committed, committed
	case ch.taken >= ch.target:
		ch.position, ch.candidate, ch.target = ch.candidate, committed, ch.taken+unsent
	}
}
