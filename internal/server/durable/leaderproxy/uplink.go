package leaderproxy

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-yamux/v5"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/preauth"
	"vermilion/internal/base/simtime"
	"vermilion/internal/net/netpoll"
)

// uplink is the follower's end of a link.
type uplink struct {
	session *yamux.Session
	pings   atomic.Int64 // number of pings received
	began   time.Time
	lastGap atomic.Pointer[netpoll.Stall] // the last long delay of a ping
	pingDue atomic.Int64                  // when the next ping should arrive, since began

	sending simtime.Mutex // held while writing to control
	control *yamux.Stream

	mu      sync.Mutex
	relays  map[*relay]bool
	tickets map[uint32]*preauth.Ticket // of the clients, by stream ID
	retired bool                       // the link takes no more clients, and closes after the last one
}

// newUplink becomes the owner of conn.
func newUplink(conn BusConn) (*uplink, error) {
	batching := newBatchingConn(conn)
	session, err := yamux.Client(batching, muxConfig(), nil)
	if err != nil {
		_ = batching.Close()
		return nil, err
	}
	control, err := session.OpenStream(context.Background())
	if err != nil {
		session.Close()
		return nil, err
	}
	u := &uplink{
		session: session, began: time.Now(), control: control,
		relays: map[*relay]bool{}, tickets: map[uint32]*preauth.Ticket{},
	}
	u.lastGap.Store(&netpoll.Stall{})
	return u, nil
}

// delay returns by how much the next ping is overdue.
func (u *uplink) delay(now time.Duration) time.Duration { return now - time.Duration(u.pingDue.Load()) }

// hasStalled reports whether either node or the network is in a long stall, or has just come out of one.
func (u *uplink) hasStalled(now time.Duration) bool {
	return max(u.delay(now), u.lastGap.Load().Recent(now)) >= netpoll.LongStall
}

// notePing returns by how much the ping was overdue.
func (u *uplink) notePing() (delay time.Duration) {
	now := time.Since(u.began)
	delay = u.delay(now)
	if delay >= netpoll.LongStall {
		u.lastGap.Store(&netpoll.Stall{Length: delay, End: now})
	}
	u.pingDue.Store(int64(now + idlePingInterval))
	return delay
}

// answerPings returns when the link has ended.
func (u *uplink) answerPings() {
	defer u.session.Close()
	for u.awaitPing() == nil {
		// After a stall of this process, the relay of a blocked client may not have run yet.
		if u.notePing() >= netpoll.ShortestTimeout {
			for _, r := range u.activeSince(0) {
				r.checkHangup()
			}
		}
		// After a stall of this process, a relay may forward input before it notices the hangup. The stall may also
		// have come just before the previous pong.
		for _, r := range u.activeSince(u.pings.Add(1) - 2) {
			r.checkClient()
		}
		u.send(report{})
	}
}

// watchReaders keeps the relays of slow readers alive, whose single writes can outlast stallTimeout. It returns when
// the link has ended.
func (u *uplink) watchReaders() {
	for {
		select {
		case <-u.session.CloseChan():
			return
		case <-time.After(stallTimeout / 6):
		}
		for _, r := range u.activeSince(0) {
			r.noteReading()
		}
	}
}

// awaitPing reads the control stream up to the next ping.
func (u *uplink) awaitPing() error {
	for message := make([]byte, 4); ; {
		if _, err := io.ReadFull(u.control, message[:1]); err != nil || message[0] == ping {
			return err
		}
		if _, err := io.ReadFull(u.control, message); err != nil {
			return err
		}
		u.takeTicket(binary.LittleEndian.Uint32(message)).Authenticated()
	}
}

// takeTicket removes and returns the ticket of a stream. It returns nil if there is none.
func (u *uplink) takeTicket(stream uint32) *preauth.Ticket {
	u.mu.Lock()
	defer u.mu.Unlock()
	ticket := u.tickets[stream]
	delete(u.tickets, stream)
	return ticket
}

// activeSince returns the relays that have forwarded input since the ping with the given number.
func (u *uplink) activeSince(ping int64) (active []*relay) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for r := range u.relays {
		if r.activeAt.Load() >= ping {
			active = append(active, r)
		}
	}
	return active
}

func (u *uplink) send(r report) {
	u.sending.Lock()
	defer u.sending.Unlock()
	_ = binary.Write(u.control, binary.LittleEndian, r) // fails if the link has ended
}

var errNotServing = errors.New("it does not serve as the leader")

// connect returns a relay that the leader has accepted, and that has yet to be started. It gives up when ctx is
// canceled. The ticket, which may be nil, is told when the client has authenticated.
func (u *uplink) connect(ctx context.Context, client net.Conn, ticket *preauth.Ticket, from Origin) (*relay, error) {
	stream, err := u.session.OpenStream(context.Background()) // yamux would leak a stream whose opening is canceled
	if err != nil {
		u.session.Close()
		return nil, err
	}
	from.Pending = ticket.IsPending()
	if from.Pending { // before the introduction, because a certificate authenticates the client at once
		u.mu.Lock()
		u.tickets[stream.StreamID()] = ticket
		u.mu.Unlock()
	}
	stop := context.AfterFunc(ctx, crash.Guarded(func() { _ = stream.SetDeadline(time.Now()) }))
	err = introduce(stream, from)
	r := newRelay(client, u, stream)
	if inTime := stop(); err == nil && !(inTime && u.add(r)) {
		err = errNoLeader
	}
	if err != nil {
		u.takeTicket(stream.StreamID())
		_ = stream.Reset() // cannot fail
		return nil, err
	}
	return r, nil
}

// introduce describes a client to the leader, and waits for the acceptance.
func introduce(stream io.ReadWriter, from Origin) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	if _, err := stream.Write(text); err != nil {
		return fmt.Errorf("introducing the client: %w", err)
	}
	_, err = io.ReadFull(stream, make([]byte, 1))
	if errors.Is(err, io.EOF) {
		return errNotServing
	}
	return err
}

// add registers a relay, and returns false instead if the link is retired.
func (u *uplink) add(r *relay) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.retired {
		u.relays[r] = true
	}
	return !u.retired
}

func (u *uplink) remove(r *relay) {
	u.mu.Lock()
	delete(u.relays, r)
	delete(u.tickets, r.leader.StreamID())
	unused := u.retired && len(u.relays) == 0
	u.mu.Unlock()
	if unused {
		u.session.Close()
	}
}

func (u *uplink) retire() {
	u.mu.Lock()
	u.retired = true
	unused := len(u.relays) == 0
	u.mu.Unlock()
	if unused {
		u.session.Close()
	}
}
