package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// Profile is what a node tells of itself beside the fixed fields of its messages. "" and 0 stand for what it does not
// tell.
type Profile struct {
	Hostname string
	Nodename string // a readable name, for logs
	ShardID  string // of the master and its replicas; see Node.Shard

	// Where clients find the node, if that is another place than for nodes. Only Valkey knows these.
	ClientIPv4, ClientIPv6    string
	ClientPort, ClientTLSPort int
	Zone                      string // of availability, as clouds call it

	ReplicaPriority int // the higher, the later it stands for election; see State.rank
}

// Forgotten is a node that an operator has removed from the cluster.
type Forgotten struct {
	ID  string
	For uint64 // seconds for which it must not be taken up again
}

// Dialect is which extensions a node understands behind the gossip of a ping. Redis and Valkey have given different
// meanings to the same type, so a node is sent only the extensions that it understands.
type Dialect uint8

// The parts of a dialect. Redis before 7.2 has none of them.
const (
	SpeaksExtensions Dialect = 1 << iota // hostname, readable name, forgotten nodes, shard ID
	SpeaksSecret                         // as Redis 8: the cluster's secret
	SpeaksClients                        // as Valkey 9: where clients find the node
)

// The types of extensions.
const (
	extHostname = iota
	extNodename
	extForgotten // ID, seconds
	extShardID
	extClientIPv4 // a text of up to 15 bytes; in Redis the secret, which has secretLen
	extClientIPv6
	extClientPort
	extClientTLSPort
	extZone
	extReplicaPriority

	extSecret = extClientIPv4
)

const (
	extHeader    = 8 // length, type, two bytes unused
	forgottenLen = idLen + 8
	secretLen    = 40

	// valkeyFlag is one of the flags that Valkey's nodes have and Redis's don't: they take short messages on channels.
	valkeyFlag Flags = 1 << 11

	// ownMark stands at atOwnMark, where others leave zeros, in messages of nodes that understand both dialects.
	ownMark = 'V'
)

// dialect is what the sender of a message understands.
func (m *Message) dialect() Dialect {
	switch {
	case m.Marks&markExtension == 0:
		return 0
	case m.Both:
		return SpeaksExtensions | SpeaksSecret | SpeaksClients
	case m.Flags&valkeyFlag != 0:
		return SpeaksExtensions | SpeaksClients
	}
	return SpeaksExtensions | SpeaksSecret
}

// appendExtensions appends what the receiver understands of the message's extensions.
func (m *Message) appendExtensions(b []byte) []byte {
	if m.To&SpeaksExtensions == 0 {
		return b
	}
	be, count := binary.BigEndian, 0
	extension := func(t uint16, content ...byte) {
		length := (len(content) + 7) &^ 7
		b = be.AppendUint32(b, uint32(extHeader+length))
		b = be.AppendUint16(b, t)
		b = append(append(b, 0, 0), content...)
		b = append(b, make([]byte, length-len(content))...)
		count++
	}
	word := func(t uint16, s string) {
		if s != "" {
			extension(t, append([]byte(s), 0)...)
		}
	}
	port := func(t uint16, n int) {
		if n != 0 {
			extension(t, byte(n>>8), byte(n))
		}
	}
	word(extHostname, m.Hostname)
	word(extNodename, m.Nodename)
	if m.To&SpeaksClients != 0 {
		word(extClientIPv4, m.ClientIPv4)
		word(extClientIPv6, m.ClientIPv6)
		port(extClientPort, m.ClientPort)
		port(extClientTLSPort, m.ClientTLSPort)
		word(extZone, m.Zone)
		if m.ReplicaPriority != 0 {
			extension(extReplicaPriority, be.AppendUint32(nil, uint32(m.ReplicaPriority))...)
		}
	}
	for _, f := range m.Forgotten {
		extension(extForgotten, be.AppendUint64([]byte(f.ID), f.For)...)
	}
	extension(extShardID, []byte(m.ShardID)...)
	if m.To&SpeaksSecret != 0 && m.Secret != "" {
		extension(extSecret, []byte(m.Secret)...)
	}
	be.PutUint16(b[atExtensions:], uint16(count))
	return b
}

// decodeExtensions reads extensions, and skips those of types that are not known.
func (m *Message) decodeExtensions(b []byte, count int) (rest []byte, err error) {
	m.Extended = count > 0
	for range count {
		if len(b) < extHeader {
			return nil, errShort
		}
		n := uint64(binary.BigEndian.Uint32(b))
		if n%8 != 0 || n < extHeader || n > uint64(len(b)) {
			return nil, fmt.Errorf("extension of %d bytes", n)
		}
		t := binary.BigEndian.Uint16(b[4:])
		if err := m.decodeExtension(t, b[extHeader:n]); err != nil {
			return nil, fmt.Errorf("extension of type %d: %w", t, err)
		}
		b = b[n:]
	}
	return b, nil
}

func (m *Message) decodeExtension(t uint16, b []byte) error {
	word := func(to *string) error {
		if len(b) == 0 || b[len(b)-1] != 0 {
			return errors.New("missing null terminator")
		}
		*to = text(b)
		return nil
	}
	port := func(to *int) error {
		if len(b) < 2 {
			return errShort
		}
		*to = int(binary.BigEndian.Uint16(b))
		return nil
	}
	switch {
	case t == extHostname:
		return word(&m.Hostname)
	case t == extNodename:
		return word(&m.Nodename)
	case t == extForgotten:
		if len(b) < forgottenLen {
			return errShort
		}
		m.Forgotten = append(m.Forgotten, Forgotten{string(b[:idLen]), binary.BigEndian.Uint64(b[idLen:])})
	case t == extShardID:
		if len(b) < idLen || !validID(string(b[:idLen])) {
			return errors.New("invalid shard ID")
		}
		m.ShardID = string(b[:idLen])
	case t == extSecret && len(b) == secretLen:
		m.Secret = string(b)
	case t == extClientIPv4:
		return word(&m.ClientIPv4)
	case t == extClientIPv6:
		return word(&m.ClientIPv6)
	case t == extClientPort:
		return port(&m.ClientPort)
	case t == extClientTLSPort:
		return port(&m.ClientTLSPort)
	case t == extZone:
		return word(&m.Zone)
	case t == extReplicaPriority:
		if len(b) < 4 {
			return errShort
		}
		m.ReplicaPriority = int(binary.BigEndian.Uint32(b))
	}
	return nil
}

// speakable reports whether all of the profile can be written into the configuration file, and read from there.
func (p *Profile) speakable() bool {
	named := func(s string) bool { // in any script
		return !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == 0x7f || r == ',' || r == '=' })
	}
	return speakable(p.Hostname) && speakable(p.ClientIPv4) && speakable(p.ClientIPv6) &&
		named(p.Nodename) && named(p.Zone)
}
