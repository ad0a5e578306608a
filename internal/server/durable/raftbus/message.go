package raftbus

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"vermilion/internal/config"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/protocol/replication"
)

// The frame of a message is
//
//	kind (1 byte) | sender ID (8) | length of the history (1) | history | Raft message in protobuf, or Hello in JSON
const (
	kindRaft = iota + 1
	kindHello
)

const (
	// MaxEntrySize is the size in bytes of the largest log entry that a leader writes.
	MaxEntrySize = 1 << 20
	// MaxConvertedEntrySize is the same for an entry of an old log format, whose conversion cannot split it.
	MaxConvertedEntrySize = 32 << 20
	maxMessageFrame       = MaxConvertedEntrySize + 4*MaxEntrySize
)

// keepAlive is a message without content. Its frame is empty.
var keepAlive raftgroup.Message

// appendMessage appends the frame of a message to dst.
func appendMessage(dst []byte, m raftgroup.Message) ([]byte, error) {
	if m == keepAlive {
		return append(dst, 0, 0, 0, 0), nil
	}
	start := len(dst)
	kind := byte(kindRaft)
	if m.Hello != nil {
		kind = kindHello
	}
	dst = binary.LittleEndian.AppendUint64(append(dst, 0, 0, 0, 0, kind), m.From)
	dst = append(append(dst, byte(len(m.History))), m.History...)
	var err error
	if m.Hello != nil {
		var text []byte
		text, err = json.Marshal(m.Hello)
		dst = append(dst, text...)
	} else {
		dst, err = proto.MarshalOptions{}.MarshalAppend(dst, m.Raft)
	}
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst, err
}

var errMalformed = errors.New("a malformed message")

// parseMessage decodes the payload of a frame. The result does not refer to the payload.
func parseMessage(payload []byte) (m raftgroup.Message, err error) {
	const headerSize = 10
	if len(payload) < headerSize {
		return m, errMalformed
	}
	kind := payload[0]
	historySize := int(payload[headerSize-1])
	rest := payload[headerSize:]
	if (historySize != 0 && historySize != replication.IDLen) || historySize > len(rest) {
		return m, errMalformed
	}
	m.From, m.History = binary.LittleEndian.Uint64(payload[1:]), string(rest[:historySize])
	switch body := rest[historySize:]; {
	case kind == kindRaft:
		m.Raft = new(pb.Message)
		return m, proto.Unmarshal(body, m.Raft)
	case kind == kindHello && len(body) <= maxJSONFrame:
		m.Hello = new(raftgroup.Hello)
		if err := json.Unmarshal(body, m.Hello); err != nil {
			return m, err
		}
		m.Hello.Defect = Printable(m.Hello.Defect)
		m.Hello.Health.Trouble = Printable(m.Hello.Health.Trouble)
		return m, validateAddresses(m.Hello)
	}
	return m, errMalformed
}

// validateAddresses checks the addresses of a Hello, which end up in replies and in the log.
func validateAddresses(h *raftgroup.Hello) error {
	addresses := slices.Concat([]string{h.To}, h.Addresses, h.Standbys, h.MovedWithin)
	for _, optional := range []string{h.From, h.ReplacedBy} {
		if optional != "" {
			addresses = append(addresses, optional)
		}
	}
	for _, text := range addresses {
		if a, err := config.ParseRaftAddress(text); err != nil || a.String() != text {
			return fmt.Errorf("a message with the invalid address '%s'", Printable(text))
		}
	}
	return nil
}

// WriteMessage writes a message.
func (c *Conn) WriteMessage(m raftgroup.Message) error {
	frame, err := appendMessage(nil, m)
	if err != nil {
		return err
	}
	_, err = c.Write(frame)
	return err
}

// ReadMessage reads a message, and checks that it is from the node that has logged in.
func (c *Conn) ReadMessage() (raftgroup.Message, error) {
	payload, err := c.ReadFrame(maxMessageFrame)
	if err != nil || len(payload) == 0 {
		return keepAlive, err
	}
	m, err := parseMessage(payload)
	if err == nil && !c.link.reaches(m.From) {
		err = fmt.Errorf("node %016x has sent a message in the name of %016x", c.link.peer.ID, m.From)
	}
	return m, err
}

// minIdleTime is longer than it takes to read a small message that has arrived already.
const minIdleTime = 30 * time.Microsecond

// mayBlockFor reports whether the reader of a connection should store the entries of a message itself, which saves
// waking a thread. It has spent the given time on reading the message. If that was waiting already, others probably
// are too, and should share one sync. Heartbeats and votes are not delayed, because entries have their own connection.
func mayBlockFor(m raftgroup.Message, reading time.Duration) bool {
	return m.Raft.GetType() == pb.MsgApp && isSmall(m) && reading >= minIdleTime
}

// receiveMessages is the Handler for Messages. It returns a byte now and then as a sign of life.
func (b *Bus) receiveMessages(c *Conn) error {
	if err := c.Accept(); err != nil {
		return err
	}
	var sender uint64 // remains 0 on a connection that only probes this node
	defer func() {
		if sender != 0 {
			b.host.Disconnected(sender)
		}
	}()
	for lastSign := time.Now(); ; {
		began := time.Now()
		m, err := c.ReadMessage()
		if err != nil {
			return err
		}
		if m != keepAlive {
			sender = m.From
			if err := b.host.Receive(m, mayBlockFor(m, time.Since(began))); err != nil {
				b.log.Warningf("Invalid Raft message from %s: %v", c.wire.RemoteAddr(), err)
				return err
			}
		}
		if time.Since(lastSign) > b.timeout/8 {
			lastSign = time.Now()
			if _, err := c.Write([]byte{0}); err != nil {
				return err
			}
		}
	}
}
