package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// MessageType is the type of a cluster bus message.
type MessageType uint16

// The message types of version 1 of the bus protocol. Ping, Pong and Meet have the same content. Meet also asks the
// receiver to add the sender to its cluster.
const (
	Ping MessageType = iota
	Pong
	Meet
	FailMessage
	Publish
	AuthRequest // a replica asks for a vote
	AuthAck     // a master votes for the replica
	Update      // announces a node's slots to a node whose view of them is outdated
	MFStart     // a replica asks its master to pause writes for a manual failover
	ModuleMessage
	PublishShard
	messageTypes
)

// Challenge asks the sender of a Meet to prove a password. It has a random number in place of the sender's ID, and no
// body. Only this server has the type, whose number is far from those of Redis and Valkey.
const Challenge MessageType = bothDialectsMark << 8

var messageNames = [messageTypes]string{
	"ping", "pong", "meet", "fail", "publish", "auth-req", "auth-ack", "update", "mfstart", "module",
	"publishshard",
}

func (t MessageType) String() string {
	if t < messageTypes {
		return messageNames[t]
	}
	return "unknown"
}

// The bits of Message.MessageFlags.
const (
	flagPaused     = 1 << iota // the sender is a master that has paused writes for a manual failover
	flagForceAck               // the sender requests a vote even though its master has not failed
	flagExtensions             // the sender supports extensions, which may follow the gossip
)

// Message is a cluster bus message. The header describes the sender; a replica announces the slots and the epoch of its
// master. The body depends on the type. The wire format matches clusterMsg in Redis:
//
//	header             "RCmb" length version port type count epochs offset sender slots master ip ...: 2256 bytes
//	ping, pong, meet   count times { id ping pong ip port bus-port flags plain-port }: 104 bytes each; extensions
//	fail               id
//	update             epoch id slots
//	publish            two lengths, channel, payload
type Message struct {
	Type   MessageType
	Sender string // node ID
	Master string // ID of the sender's master; "" if the sender is a master
	IP     string // announced IP; if "", the receiver uses the connection's address
	Port   int    // client port: the TLS port if the bus uses TLS, otherwise the plaintext port
	// the other client port (plaintext if Port is TLS, and vice versa); 0 if there is none or it is not announced
	OtherPort    int
	BusPort      int
	Flags        Flags
	CurrentEpoch uint64
	ConfigEpoch  uint64
	Offset       int64 // replication offset
	Slots        SlotSet
	Down         bool // whether the sender considers the cluster down
	MessageFlags uint8
	BothDialects bool // the sender supports the extensions of both Redis and Valkey

	// Gossip and the following fields, through ReceiverDialect, are used only by Ping, Pong and Meet.
	Gossip          []Gossip
	Extended        bool // whether the message has extensions
	Profile              // zero if there are no extensions
	Forgotten       []Forgotten
	Secret          string  // see State.Secret; "" if not sent
	Proofs          []Proof // in a Meet that answers a Challenge
	ReceiverDialect Dialect // the extensions that the receiver supports; Encode omits the others
	About           string  // for FailMessage and Update: the ID of the node concerned
	Epoch           uint64  // for Update: the configuration epoch of the node About, which owns the slots in Claims
	Claims          *SlotSet
	Channel         []byte // for Publish and PublishShard
	Payload         []byte
}

// Gossip is a message's entry about a node other than the sender. Times are in Unix seconds. The strings of all entries
// of a decoded message share one allocation. The caller should clone any string that it keeps, so that the allocation
// can be freed.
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
	updateLen = 8 + idLen + Slots/8
)

// Byte offsets of the header fields.
const (
	offLength, offVersion, offPort, offType, offCount    = 4, 8, 10, 12, 14
	offCurrentEpoch, offConfigEpoch, offOffset           = 16, 24, 32
	offSender, offSlots, offMaster, offIP, offExtensions = 40, 80, 2128, 2168, 2214
	offBothDialects                                      = 2216
	offOtherPort, offBusPort, offFlags, offState         = 2246, 2248, 2250, 2252
	offMessageFlags                                      = 2253
)

// PrefixLen is the number of bytes needed to determine the length of a message.
const PrefixLen = 8

// ErrNoMessage is returned for input that is not a cluster bus message.
var ErrNoMessage = errors.New("bad length or signature")

// MessageLen returns the total length of the message that begins with prefix, which must have at least PrefixLen bytes.
func MessageLen(prefix []byte) (int, error) {
	n := binary.BigEndian.Uint32(prefix[offLength:])
	if string(prefix[:4]) != signature || n < headerLen {
		return 0, ErrNoMessage
	}
	return int(n), nil
}

// Encode returns the message in its wire format.
func (m *Message) Encode() []byte {
	be := binary.BigEndian
	const usualExtensions = 128 // bytes reserved for the typical extensions, a shard ID and a secret
	b := make([]byte, headerLen, headerLen+gossipLen*len(m.Gossip)+usualExtensions)
	copy(b, signature)
	be.PutUint16(b[offVersion:], version)
	be.PutUint16(b[offPort:], uint16(m.Port))
	be.PutUint16(b[offType:], uint16(m.Type))
	be.PutUint64(b[offCurrentEpoch:], m.CurrentEpoch)
	be.PutUint64(b[offConfigEpoch:], m.ConfigEpoch)
	be.PutUint64(b[offOffset:], uint64(m.Offset))
	copy(b[offSender:], m.Sender)
	copy(b[offSlots:], m.Slots[:])
	copy(b[offMaster:offIP], m.Master)
	copy(b[offIP:offIP+ipLen-1], m.IP)
	be.PutUint16(b[offOtherPort:], uint16(m.OtherPort))
	be.PutUint16(b[offBusPort:], uint16(m.BusPort))
	be.PutUint16(b[offFlags:], uint16(m.Flags))
	if m.Down {
		b[offState] = 1
	}
	b[offMessageFlags] = m.MessageFlags
	if m.BothDialects {
		b[offBothDialects] = bothDialectsMark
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
	be.PutUint32(b[offLength:], uint32(len(b)))
	return b
}

func (m *Message) appendGossip(b []byte) []byte {
	be := binary.BigEndian
	be.PutUint16(b[offCount:], uint16(len(m.Gossip)))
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

// Decode parses one complete message. Channel and Payload alias b. For a message of an unknown type, it decodes only
// the header.
func Decode(b []byte) (*Message, error) {
	if len(b) < headerLen {
		return nil, errShort
	}
	be := binary.BigEndian
	if v := be.Uint16(b[offVersion:]); v != version {
		return nil, fmt.Errorf("unsupported bus protocol version %d", v)
	}
	m := &Message{
		Type:         MessageType(be.Uint16(b[offType:])),
		Sender:       string(b[offSender:offSlots]),
		IP:           cString(b[offIP : offIP+ipLen]),
		Port:         int(be.Uint16(b[offPort:])),
		OtherPort:    int(be.Uint16(b[offOtherPort:])),
		BusPort:      int(be.Uint16(b[offBusPort:])),
		Flags:        Flags(be.Uint16(b[offFlags:])),
		CurrentEpoch: be.Uint64(b[offCurrentEpoch:]),
		ConfigEpoch:  be.Uint64(b[offConfigEpoch:]),
		Offset:       int64(be.Uint64(b[offOffset:])),
		Slots:        SlotSet(b[offSlots:offMaster]),
		Down:         b[offState] != 0,
		MessageFlags: b[offMessageFlags],
		BothDialects: b[offBothDialects] == bothDialectsMark,
	}
	if master := b[offMaster:offIP]; !bytes.Equal(master, make([]byte, idLen)) {
		m.Master = string(master)
	}
	if !validID(m.Sender) || (m.Master != "" && !validID(m.Master)) {
		return nil, errors.New("invalid node ID")
	}
	rest, err := m.decodeContent(b[headerLen:], int(be.Uint16(b[offCount:])), int(be.Uint16(b[offExtensions:])))
	if err == nil && len(rest) != 0 {
		err = fmt.Errorf("%d bytes too long", len(rest))
	}
	if err == nil && !m.storable() {
		err = errors.New("invalid characters in an address")
	}
	if err != nil {
		return nil, fmt.Errorf("invalid %s packet of length %d: %w", m.Type, len(b), err)
	}
	return m, nil
}

// storable reports whether all addresses in the message can be written to nodes.conf and read back unchanged.
func (m *Message) storable() bool {
	return storable(m.IP) && m.Profile.storable() &&
		!slices.ContainsFunc(m.Gossip, func(g Gossip) bool { return !storable(g.IP) })
}

func storable(address string) bool {
	for i := range len(address) {
		if c := address[i]; c <= ' ' || c >= 0x7f || c == ',' {
			return false
		}
	}
	return true
}

// decodeContent decodes the body of the message and returns the remaining bytes.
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
	case ModuleMessage: // body: 8-byte module ID, payload length, type, payload; only the length is checked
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
	if m.MessageFlags&flagExtensions == 0 {
		return b, nil
	}
	return m.decodeExtensions(b, extensions)
}

// cString returns the bytes of b before the first zero byte.
func cString(b []byte) string {
	s, _, _ := bytes.Cut(b, []byte{0})
	return string(s)
}
