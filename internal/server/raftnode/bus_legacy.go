package raftnode

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"vermilion/internal/raftgroup"
)

// The legacy handshake
//
// Versions before raftgroup.FormatIdentity send legacyMagic and a handshake frame with a password in it, inside TLS if
// they have tls-replication. The node that is dialed proves nothing. This file is all that a rolling upgrade needs.

const legacyMagic = "VRMLRAFT1\r\n"

// legacyCredentials are the fields that only the legacy handshake has.
type legacyCredentials struct {
	User     string `json:"user,omitempty"`
	Password string `json:"password,omitempty"`
	// To is the address that was dialed, and Proof is the result of legacyProof for it.
	To    string `json:"to,omitempty"`
	Proof string `json:"proof,omitempty"`
	// Upgraded is set by a node that knows the current handshake. Two such nodes must use it, to learn their keys.
	Upgraded bool `json:"upgraded,omitempty"`
}

// groupFormat returns the newest log format that this node knows its group to have reached, or 0. Unlike the format in
// its state, it does not go back while the node replays its log or replaces a damaged one.
func (b *bus) groupFormat() int {
	return max(b.oldFormat, b.keys.Load().Roster().Format, b.group.state.Load().Format)
}

// allowsLegacy reports whether the group may have nodes of older versions.
func (b *bus) allowsLegacy() bool { return b.groupFormat() < raftgroup.FormatIdentity }

// predatesKeys reports whether the group is known to be in an older format, in which the credentials of that format
// still count. A node that has not joined yet cannot know that, unless raft-max-log-format says so.
func (b *bus) predatesKeys() bool {
	format := b.groupFormat()
	if format == 0 {
		format = b.group.cfg.RaftMaxLogFormat
	}
	return format < raftgroup.FormatIdentity
}

// limitFormat keeps a Hello from agreeing to raftgroup.FormatIdentity before this node has the keys of all members. It
// may have no other credentials afterwards.
func (b *bus) limitFormat(h *raftgroup.Hello) {
	if b.predatesKeys() && !b.keys.Load().IsComplete() {
		h.Format = min(h.Format, raftgroup.FormatIdentity-1)
	}
}

// mayDialLegacy reports whether the password may be sent to an address. It must be one of the group's, not one that a
// Hello has named, and a node of an older version must be logged in here.
func (b *bus) mayDialLegacy(address string) bool {
	s := b.group.status.Load()
	isInGroup := slices.Contains(s.Addresses, address) ||
		slices.ContainsFunc(s.Members, func(m raftgroup.MemberStatus) bool { return m.Address == address })
	isFromOlderNode := func(l *link) bool { return l.legacy && l.address == "" }
	return isInGroup && b.allowsLegacy() && b.links.find(isFromOlderNode) != nil
}

func (b *bus) withLegacyCredentials(h handshake, address string) handshake {
	settings := b.settings.Load()
	h.legacyCredentials = legacyCredentials{
		User: settings.user, Password: settings.password, To: address, Proof: b.legacyProof(address), Upgraded: true,
	}
	return h
}

// legacyProof returns the string with which a member logs in at an address in raftgroup.FormatGroupState, or "".
func (b *bus) legacyProof(address string) string {
	secret := *b.group.shared.secret.Load()
	if secret == "" {
		return ""
	}
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(address))
	return hex.EncodeToString(mac.Sum(nil))
}

// beginLegacy is the counterpart of logIn.
func (b *bus) beginLegacy(ctx context.Context, l *link) (*wire, error) {
	l.legacy, l.certified = true, l.wantsCertificates
	conn := l.tcp
	if l.certified {
		secured, err := b.group.engine.Ports.Connect(ctx, conn)
		if err != nil {
			return nil, fmt.Errorf("check tls-replication and the certificates: %w", err)
		}
		conn = secured
	}
	_, err := io.WriteString(conn, legacyMagic)
	return newWire(conn, b.timeout), err
}

// answerLegacy is the counterpart of answerLogin. start holds the bytes that have been read.
func (b *bus) answerLegacy(l *link, start []byte) (*wire, error) {
	const tlsHandshakeRecord = 22
	l.legacy = true
	l.certified = l.wantsCertificates && start[0] == tlsHandshakeRecord
	conn := l.tcp
	if l.certified {
		secured, err := b.acceptTLS(l, &replayingConn{conn, io.MultiReader(bytes.NewReader(start), conn)})
		if err != nil {
			return nil, err
		}
		conn, start = secured, make([]byte, len(legacyMagic))
		if _, err := io.ReadFull(conn, start); err != nil {
			return nil, err
		}
	}
	if string(start) != legacyMagic {
		return nil, errors.New("not the protocol of the Raft bus")
	}
	return newWire(conn, b.timeout), nil
}

// replayingConn is a connection whose input comes from a reader.
type replayingConn struct {
	net.Conn
	in io.Reader
}

// Read implements net.Conn.
func (c *replayingConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// checkLegacyCredentials returns the reason to refuse a legacy handshake, or else records in l how it has logged in.
func (b *bus) checkLegacyCredentials(h *handshake, l *link) error {
	switch {
	case !b.allowsLegacy():
		return fmt.Errorf("the group uses log format %d, which needs a newer version of the server", b.groupFormat())
	case h.Upgraded:
		return errors.New("both nodes support a newer handshake")
	case l.wantsCertificates && !l.certified:
		return errors.New("only one of the two nodes has tls-replication")
	}
	l.hasSecret = h.Proof != "" && slices.Contains(b.group.status.Load().Addresses, h.To) &&
		hmac.Equal([]byte(h.Proof), []byte(b.legacyProof(h.To)))
	if l.hasSecret {
		return nil
	}
	passwords, err := b.passwordsFor(l)
	if err != nil {
		return err
	}
	for _, p := range passwords {
		if p.Is(h.Password) {
			l.peer.Password = p
			return nil
		}
	}
	return errors.New("wrong password; requirepass, or masteruser and masterauth, must be the same on all nodes")
}
