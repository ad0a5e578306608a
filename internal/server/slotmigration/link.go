package slotmigration

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/listen"
)

// link is a peer connection to another node.
type link struct {
	*listen.Link
	to string // the peer's role in the migration: "target" or "source"
}

// peerError is an error reply from the other node.
type peerError string

func (r peerError) Error() string { return string(r) }

// withCompatibilityHint adds a hint to err if it looks like the reply of a Redis or Valkey node, which use a different
// migration protocol.
func withCompatibilityHint(err error) error {
	for _, foreign := range []string{"ERR syntax error", "nknown subcommand", "only allowed for internal clients"} {
		if strings.Contains(err.Error(), foreign) {
			return fmt.Errorf("%w (atomic slot migration works between Vermilion nodes only)", err)
		}
	}
	return err
}

const errIdleTimeout = failureReason("Timed out after too long with no interaction")

var errNoNode = errors.New("the node is no longer known")

// dial connects to the node id and authenticates as a replica would. side is that node's role, "target" or "source".
func (m *Manager) dial(ctx context.Context, id, side string) (l link, err error) {
	l.to = side
	var at config.Master
	var login []string
	var timeout time.Duration
	encrypted, source := false, ""
	err = m.WithGate(func(*keyspace.Worker) {
		m.member.Node.Read(func(s *cluster.State) {
			if n := s.Node(id); n != nil {
				at = m.member.Node.Address(n)
			}
		})
		cfg := m.Cfg
		source = cfg.BindSourceAddr
		encrypted, timeout = cfg.TlsReplication, time.Duration(cfg.ReplTimeout)*time.Second
		if cfg.Masterauth != "" {
			login = []string{"AUTH", cfg.Masterauth}
			if cfg.Masteruser != "" {
				login = []string{"AUTH", cfg.Masteruser, cfg.Masterauth}
			}
		}
	})
	if err == nil && at.Host == "" {
		err = errNoNode
	}
	if err != nil {
		return l, err
	}
	l.Link, err = m.Ports.Dial(ctx, source, net.JoinHostPort(at.Host, strconv.Itoa(at.Port)), encrypted, timeout)
	if err != nil {
		return l, fmt.Errorf("connect to node %s: %w", id, err)
	}
	if login != nil {
		if _, err := l.call(login...); err != nil {
			l.Close()
			return l, fmt.Errorf("log in to node %s (masteruser, masterauth): %w", id, err)
		}
	}
	return l, nil
}

// receive reads a reply. An error reply is returned as a peerError.
func (l link) receive() (resp.Value, error) {
	v, err := l.Receive()
	if err == nil && v.IsError() {
		return v, peerError(v.Str)
	}
	return v, l.connError(err)
}

// connError converts a connection error into the failure reason for a migration.
func (l link) connError(err error) error {
	switch {
	case err == nil:
		return nil
	case listen.IsTimeout(err):
		return errIdleTimeout
	}
	return failureReason(fmt.Sprintf("Connection lost to %s: %v", l.to, err))
}

// call sends a command and waits for its reply.
func (l link) call(words ...string) (resp.Value, error) {
	if err := l.Send(resp.AppendCommand(nil, words...)); err != nil {
		return resp.Value{}, l.connError(err)
	}
	return l.receive()
}

// tryCall is like call for an optional command. It returns an error reply as rejected instead of err.
func (l link) tryCall(words ...string) (rejected peerError, err error) {
	if _, err = l.call(words...); errors.As(err, &rejected) {
		err = nil
	}
	return rejected, err
}

// syncSlotsCommand returns a CLUSTER SYNCSLOTS command that consists of words, followed by the first and last slot of
// each range.
func syncSlotsCommand(ranges []cluster.Range, words ...string) []string {
	words = append([]string{"CLUSTER", "SYNCSLOTS"}, words...)
	for _, r := range ranges {
		words = append(words, strconv.Itoa(r.From), strconv.Itoa(r.To))
	}
	return words
}
