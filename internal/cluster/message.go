package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// MessageType says what a message of the bus is for.
type MessageType uint16

// The types of version 1 of the bus. Ping, Pong and Meet have the same content; Meet also asks the receiver to take up
// the sender, which it does not know.
const (
	Ping MessageType = iota
	Pong
	Meet
	FailMessage
	Publish
	AuthRequest // a replica asks for a vote
	AuthAck     // a master votes for the replica
	Update      // about the slots of a node, to one whose view of them is old
	MFStart     // a replica asks its master to hold clients for a manual failover
	ModuleMessage
	PublishShard
	messageTypes
)

var messageNames = [messageTypes]string{"ping", "pong", "meet", "fail", "publish", "auth-req", "auth-ack", "update", "mfstart", "module", "publishshard"}

func (t MessageType) String() string {
	if t < messageTypes {
		return messageNames[t]
	}
	return "unknown"
}

// The bits of Message.Marks.
const (
	markPaused    = 1 << iota // by a master that holds its clients for a manual failover
	markForceAck              // a vote is asked for although the master works
	markExtension             // by a node that understands extensions; there may be some behind the gossip
)

// Message is one message of the bus. Everything but its type, its sender and what goes with the type describes the
// sender: a replica tells the slots and the epoch of its master.
//
//	"RCmb" length version port type count | epochs offset | sender | slots | master | ip ... | state marks: 2256 bytes
//	ping, pong, meet   count times { id ping pong ip port bus-port flags plain-port }: 104 bytes each; extensions
//	fail               id                                update    epoch id slots
//	publish            two lengths, channel, payload
type Message struct {
	Type         MessageType
	Sender       string // ID
	Master       string // ID; "" of a master
	IP           string // that it announces; "": the receiver sees it
	Port         int    // for clients with TLS if the bus has it, else for those without
	OtherPort    int    // for the other ones; 0: none, or not told
	BusPort      int
	Flags        Flags
	CurrentEpoch uint64
	ConfigEpoch  uint64
	Offset       int64 // in the replication stream
	Slots        SlotSet
	Down         bool // its view of the cluster's state
	Marks        uint8
	Both         bool // the sender understands the extensions of both dialects

	Gossip    []Gossip // of ping, pong and meet, as is all up to To
	Extended  bool     // there are extensions
	Profile            // the zero value without extensions
	Forgotten []Forgotten
	Secret    string  // see State.Secret; "": not told
	To        Dialect // what the receiver understands: the rest is not sent
	About     string  // ID, of fail and update
	Epoch     uint64  // of update
	Claims    *SlotSet
	Channel   []byte // of publish and publishshard
	Payload   []byte
}

// Gossip is what a message tells about another node. Times are Unix seconds. The strings of a decoded message's
// entries share one allocation, so clone those that are kept.
type Gossip struct {
	ID           string
	PingSent     uint32
	PongReceived uint32
	IP           string
	Port         int
	BusPort      int
	OtherPort    int
	Flags        Flags
}

const (
	signature = "RCmb"
	version   = 1
	idLen     = 40
	ipLen     = 46
	headerLen = 2256
	gossipLen = 104
	updateLen = 8 + idLen + slotBytes
)

// Where the fields of the header are.
const (
	atLength, atVersion, atPort, atType, atCount    = 4, 8, 10, 12, 14
	atCurrentEpoch, atConfigEpoch, atOffset         = 16, 24, 32
	atSender, atSlots, atMaster, atIP, atExtensions = 40, 80, 2128, 2168, 2214
	atOwnMark                                       = 2216
	atOtherPort, atBusPort, atFlags, atState        = 2246, 2248, 2250, 2252
	atMarks                                         = 2253
)

// PrefixLen is how many bytes of a message are needed to know its length.
const PrefixLen = 8

// ErrNoMessage says that what arrives is no message of the bus.
var ErrNoMessage = errors.New("bad length or signature")

// MessageLen returns the length of a message that begins with prefix, of at least PrefixLen bytes.
func MessageLen(prefix []byte) (int, error) {
	n := binary.BigEndian.Uint32(prefix[atLength:])
	if string(prefix[:4]) != signature || n < headerLen {
		return 0, ErrNoMessage
	}
	return int(n), nil
}

// Encode returns the message as it is sent.
func (m *Message) Encode() []byte {
	be := binary.BigEndian
	const usualExtensions = 128 // bytes; a shard ID and a secret
	b := make([]byte, headerLen, headerLen+gossipLen*len(m.Gossip)+usualExtensions)
	copy(b, signature)
	be.PutUint16(b[atVersion:], version)
	be.PutUint16(b[atPort:], uint16(m.Port))
	be.PutUint16(b[atType:], uint16(m.Type))
	be.PutUint64(b[atCurrentEpoch:], m.CurrentEpoch)
	be.PutUint64(b[atConfigEpoch:], m.ConfigEpoch)
	be.PutUint64(b[atOffset:], uint64(m.Offset))
	copy(b[atSender:], m.Sender)
	copy(b[atSlots:], m.Slots[:])
	copy(b[atMaster:atIP], m.Master)
	copy(b[atIP:atIP+ipLen-1], m.IP)
	be.PutUint16(b[atOtherPort:], uint16(m.OtherPort))
	be.PutUint16(b[atBusPort:], uint16(m.BusPort))
	be.PutUint16(b[atFlags:], uint16(m.Flags))
	if m.Down {
		b[atState] = 1
	}
	b[atMarks] = m.Marks
	if m.Both {
		b[atOwnMark] = ownMark
	}
	switch m.Type {
	case Ping, Pong, Meet:
		b = m.appendGossip(b)
	case FailMessage:
		b = append(b, m.About...)
	case Update:
		b = be.AppendUint64(b, m.Epoch)
		b = append(append(b, m.About...), m.Claims[:]...)
	case Publish, PublishShard:
		b = be.AppendUint32(b, uint32(len(m.Channel)))
		b = be.AppendUint32(b, uint32(len(m.Payload)))
		b = append(append(b, m.Channel...), m.Payload...)
	}
	be.PutUint32(b[atLength:], uint32(len(b)))
	return b
}

func (m *Message) appendGossip(b []byte) []byte {
	be := binary.BigEndian
	be.PutUint16(b[atCount:], uint16(len(m.Gossip)))
	for i := range m.Gossip {
		g := &m.Gossip[i]
		b = append(b, g.ID...)
		b = be.AppendUint32(b, g.PingSent)
		b = be.AppendUint32(b, g.PongReceived)
		var ip [ipLen]byte
		copy(ip[:ipLen-1], g.IP)
		b = append(b, ip[:]...)
		for _, n := range [...]int{g.Port, g.BusPort, int(g.Flags), g.OtherPort, 0} {
			b = be.AppendUint16(b, uint16(n))
		}
	}
	return m.appendExtensions(b)
}

var (
	errShort    = errors.New("shorter than its content")
	errOverflow = errors.New("overflow in length fields")
)

// Decode reads a message of which all bytes are there. Channel and Payload are slices of b. A message of a type that is
// not known has only its header.
func Decode(b []byte) (*Message, error) {
	if len(b) < headerLen {
		return nil, errShort
	}
	be := binary.BigEndian
	if v := be.Uint16(b[atVersion:]); v != version {
		return nil, fmt.Errorf("version %d of the bus", v)
	}
	m := &Message{
		Type:         MessageType(be.Uint16(b[atType:])),
		Sender:       string(b[atSender:atSlots]),
		IP:           text(b[atIP : atIP+ipLen]),
		Port:         int(be.Uint16(b[atPort:])),
		OtherPort:    int(be.Uint16(b[atOtherPort:])),
		BusPort:      int(be.Uint16(b[atBusPort:])),
		Flags:        Flags(be.Uint16(b[atFlags:])),
		CurrentEpoch: be.Uint64(b[atCurrentEpoch:]),
		ConfigEpoch:  be.Uint64(b[atConfigEpoch:]),
		Offset:       int64(be.Uint64(b[atOffset:])),
		Slots:        SlotSet(b[atSlots:atMaster]),
		Down:         b[atState] != 0,
		Marks:        b[atMarks],
		Both:         b[atOwnMark] == ownMark,
	}
	if master := b[atMaster:atIP]; !bytes.Equal(master, make([]byte, idLen)) {
		m.Master = string(master)
	}
	if !validID(m.Sender) || m.Master != "" && !validID(m.Master) {
		return nil, errors.New("invalid node ID")
	}
	rest, err := m.decodeContent(b[headerLen:], int(be.Uint16(b[atCount:])), int(be.Uint16(b[atExtensions:])))
	if err == nil && len(rest) != 0 {
		err = fmt.Errorf("%d bytes too long", len(rest))
	}
	if err == nil && !m.speakable() {
		err = errors.New("an address with letters that none has")
	}
	if err != nil {
		return nil, fmt.Errorf("invalid %s packet of length %d: %w", m.Type, len(b), err)
	}
	return m, nil
}

// speakable reports whether all addresses can be written into the configuration file, and read from there.
func (m *Message) speakable() bool {
	return speakable(m.IP) && m.Profile.speakable() &&
		!slices.ContainsFunc(m.Gossip, func(g Gossip) bool { return !speakable(g.IP) })
}

func speakable(address string) bool {
	for i := range len(address) {
		if c := address[i]; c <= ' ' || c >= 0x7f || c == ',' {
			return false
		}
	}
	return true
}

// decodeContent reads what follows the header and returns what is left.
func (m *Message) decodeContent(b []byte, count, extensions int) (rest []byte, err error) {
	be := binary.BigEndian
	switch m.Type {
	case Ping, Pong, Meet:
		return m.decodeGossip(b, count, extensions)
	case FailMessage:
		if len(b) < idLen {
			return nil, errShort
		}
		m.About = string(b[:idLen])
		return b[idLen:], nil
	case Update:
		if len(b) < updateLen {
			return nil, errShort
		}
		m.Epoch, m.About = be.Uint64(b), string(b[8:8+idLen])
		claims := SlotSet(b[8+idLen : updateLen])
		m.Claims = &claims
		return b[updateLen:], nil
	case Publish, PublishShard:
		if len(b) < 8 {
			return nil, errShort
		}
		channel, payload := uint64(be.Uint32(b)), uint64(be.Uint32(b[4:]))
		b = b[8:]
		switch {
		case channel+payload > math.MaxUint32:
			return nil, errOverflow
		case uint64(len(b)) < channel+payload:
			return nil, errShort
		}
		m.Channel, m.Payload = b[:channel:channel], b[channel:channel+payload]
		return b[channel+payload:], nil
	case ModuleMessage: // ID of the module, length, type, content
		if len(b) >= 12 && uint64(be.Uint32(b[8:]))+headerLen > math.MaxUint32 {
			return nil, errOverflow
		}
	case AuthRequest, AuthAck, MFStart:
		return b, nil
	}
	return nil, nil
}

func (m *Message) decodeGossip(b []byte, count, extensions int) (rest []byte, err error) {
	be := binary.BigEndian
	if len(b) < count*gossipLen {
		return nil, errShort
	}
	m.Gossip = make([]Gossip, count)
	entries := string(b[:count*gossipLen])
	for i := range m.Gossip {
		entry := entries[i*gossipLen:]
		ip, _, _ := strings.Cut(entry[48:48+ipLen], "\x00")
		m.Gossip[i] = Gossip{
			ID: entry[:idLen], PingSent: be.Uint32(b[40:]), PongReceived: be.Uint32(b[44:]), IP: ip,
			Port: int(be.Uint16(b[94:])), BusPort: int(be.Uint16(b[96:])), OtherPort: int(be.Uint16(b[100:])),
			Flags: Flags(be.Uint16(b[98:])),
		}
		b = b[gossipLen:]
	}
	if m.Marks&markExtension == 0 {
		return b, nil
	}
	return m.decodeExtensions(b, extensions)
}

// text is what comes before the first zero byte.
func text(b []byte) string {
	s, _, _ := bytes.Cut(b, []byte{0})
	return string(s)
}
