package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// Profile holds the optional attributes that a node announces in ping extensions. An attribute with a zero value is not
// announced.
type Profile struct {
	Hostname string
	Nodename string // a readable name, for logs
	ShardID  string // shared by a master and its replicas; see Node.Shard

	// The addresses that clients use, if they differ from the address that other nodes use. The extensions that carry
	// these addresses are defined only by Valkey.
	ClientIPv4, ClientIPv6    string
	ClientPort, ClientTLSPort int
	Zone                      string // availability zone

	ReplicaPriority int // a replica with a higher value starts its election later; see State.rank
}

// Forgotten is a node that an operator has removed from the cluster.
type Forgotten struct {
	ID         string
	TTLSeconds uint64 // seconds during which gossip must not add the node again
}

// Dialect is the set of ping extensions that a node supports. Redis and Valkey give one extension type number two
// different meanings (see extSecret), so each node is sent only the extensions that it supports.
type Dialect uint8

// The flags of a Dialect. Redis before 7.2 has none of them.
const (
	SupportsExtensions      Dialect = 1 << iota // hostname, readable name, forgotten nodes, shard ID
	SupportsSecret                              // the cluster's internal secret, as in Redis 8
	SupportsClientAddresses                     // addresses for clients, as in Valkey 9
)

// The types of extensions.
const (
	extHostname = iota
	extNodename
	extForgotten // a node ID and the remaining seconds of its ban
	extShardID
	// a string of up to 15 bytes in Valkey; Redis uses this type number for its 40-byte secret, so the length tells
	// them apart
	extClientIPv4
	extClientIPv6
	extClientPort
	extClientTLSPort
	extZone
	extReplicaPriority

	extSecret = extClientIPv4
	extProof  = bothDialectsMark << 8 // only this server has it
)

const (
	extHeader    = 8 // length, type, two bytes unused
	forgottenLen = idLen + 8
	secretLen    = 40

	// valkeyFlag is a node flag that Valkey sets and Redis does not, so it identifies Valkey nodes. In Valkey it
	// announces support for pub/sub messages with a shortened header.
	valkeyFlag Flags = 1 << 11

	// bothDialectsMark identifies a node that, like this server, supports the extensions of both Redis and Valkey. Such
	// a node writes the mark into the message header at offset offBothDialects. Redis and Valkey leave that byte zero.
	bothDialectsMark = 'V'
)

// dialect returns the extensions that the sender of the message supports.
func (m *Message) dialect() Dialect {
	switch {
	case m.MessageFlags&flagExtensions == 0:
		return 0
	case m.BothDialects:
		return SupportsExtensions | SupportsSecret | SupportsClientAddresses
	case m.Flags&valkeyFlag != 0:
		return SupportsExtensions | SupportsClientAddresses
	}
	return SupportsExtensions | SupportsSecret
}

// appendExtensions appends the message's extensions, omitting any that the receiver does not support.
func (m *Message) appendExtensions(b []byte) []byte {
	if m.ReceiverDialect&SupportsExtensions == 0 {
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
	str := func(t uint16, s string) {
		if s != "" {
			extension(t, append([]byte(s), 0)...)
		}
	}
	port := func(t uint16, n int) {
		if n != 0 {
			extension(t, byte(n>>8), byte(n))
		}
	}
	str(extHostname, m.Hostname)
	str(extNodename, m.Nodename)
	if m.ReceiverDialect&SupportsClientAddresses != 0 {
		str(extClientIPv4, m.ClientIPv4)
		str(extClientIPv6, m.ClientIPv6)
		port(extClientPort, m.ClientPort)
		port(extClientTLSPort, m.ClientTLSPort)
		str(extZone, m.Zone)
		if m.ReplicaPriority != 0 {
			extension(extReplicaPriority, be.AppendUint32(nil, uint32(m.ReplicaPriority))...)
		}
	}
	for _, f := range m.Forgotten {
		extension(extForgotten, be.AppendUint64([]byte(f.ID), f.TTLSeconds)...)
	}
	extension(extShardID, []byte(m.ShardID)...)
	if m.ReceiverDialect&SupportsSecret != 0 && m.Secret != "" {
		extension(extSecret, []byte(m.Secret)...)
	}
	for _, p := range m.Proofs {
		extension(extProof, p[:]...)
	}
	be.PutUint16(b[offExtensions:], uint16(count))
	return b
}

// decodeExtensions decodes count extensions and skips those of unknown types.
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
	str := func(dst *string) error {
		if len(b) == 0 || b[len(b)-1] != 0 {
			return errors.New("missing null terminator")
		}
		*dst = cString(b)
		return nil
	}
	port := func(dst *int) error {
		if len(b) < 2 {
			return errShort
		}
		*dst = int(binary.BigEndian.Uint16(b))
		return nil
	}
	switch {
	case t == extHostname:
		return str(&m.Hostname)
	case t == extNodename:
		return str(&m.Nodename)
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
		return str(&m.ClientIPv4)
	case t == extClientIPv6:
		return str(&m.ClientIPv6)
	case t == extClientPort:
		return port(&m.ClientPort)
	case t == extClientTLSPort:
		return port(&m.ClientTLSPort)
	case t == extProof:
		if len(b) != len(Proof{}) || len(m.Proofs) == maxProofs {
			return errors.New("invalid proof, or too many")
		}
		m.Proofs = append(m.Proofs, Proof(b))
	case t == extZone:
		return str(&m.Zone)
	case t == extReplicaPriority:
		if len(b) < 4 {
			return errShort
		}
		m.ReplicaPriority = int(binary.BigEndian.Uint32(b))
	}
	return nil
}

// storable reports whether the profile can be written to nodes.conf and read back unchanged.
func (p *Profile) storable() bool {
	validName := func(s string) bool { // non-ASCII letters are allowed
		return !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == 0x7f || r == ',' || r == '=' })
	}
	return storable(p.Hostname) && storable(p.ClientIPv4) && storable(p.ClientIPv6) &&
		validName(p.Nodename) && validName(p.Zone)
}
