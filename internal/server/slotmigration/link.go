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

// link is a connection to another node.
type link struct {
	*listen.Link
	to string // which side of a move that is: target or source
}

// refusal is an error that the other node has replied.
type refusal string

func (r refusal) Error() string { return string(r) }

// explained adds to a refusal what it means if the other node is a Redis or a Valkey, which have other words.
func explained(err error) error {
	for _, foreign := range []string{"ERR syntax error", "nknown subcommand", "only allowed for internal clients"} {
		if strings.Contains(err.Error(), foreign) {
			return fmt.Errorf("%w (slots move whole between Vermilion nodes only)", err)
		}
	}
	return err
}

const errSilent = reason("Timed out after too long with no interaction")

var errNoNode = errors.New("the node is not known any more")

// dial connects to a node, which is one side of a move, and logs in as a replica would.
func (h *Handover) dial(ctx context.Context, id, side string) (l link, err error) {
	l.to = side
	var at config.Master
	var login []string
	var patience time.Duration
	encrypted, source := false, ""
	err = h.Look(func(*keyspace.Worker) {
		h.member.Node.Read(func(s *cluster.State) {
			if n := s.Node(id); n != nil {
				at = h.member.Node.Address(n)
			}
		})
		cfg := h.Cfg
		source = cfg.BindSourceAddr
		encrypted, patience = cfg.TlsReplication, time.Duration(cfg.ReplTimeout)*time.Second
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
	l.Link, err = h.Ports.Dial(ctx, source, net.JoinHostPort(at.Host, strconv.Itoa(at.Port)), encrypted, patience)
	if err != nil {
		return l, fmt.Errorf("connect to node %s: %w", id, err)
	}
	if login != nil {
		if _, err := l.ask(login...); err != nil {
			l.Close()
			return l, fmt.Errorf("log in to node %s (masteruser, masterauth): %w", id, err)
		}
	}
	return l, nil
}

// receive reads a reply. An error that it is comes as a refusal.
func (l link) receive() (resp.Value, error) {
	v, err := l.Receive()
	if err == nil && v.IsError() {
		return v, refusal(v.Str)
	}
	return v, l.explained(err)
}

// explained tells what an error of the connection means for a move.
func (l link) explained(err error) error {
	switch {
	case err == nil:
		return nil
	case listen.IsTimeout(err):
		return errSilent
	}
	return reason(fmt.Sprintf("Connection lost to %s: %v", l.to, err))
}

// ask sends a command and waits for the reply.
func (l link) ask(words ...string) (resp.Value, error) {
	if err := l.Send(resp.AppendCommand(nil, words...)); err != nil {
		return resp.Value{}, l.explained(err)
	}
	return l.receive()
}

// offer is ask for what the other node may refuse: then no is why.
func (l link) offer(words ...string) (no refusal, err error) {
	if _, err = l.ask(words...); errors.As(err, &no) {
		err = nil
	}
	return no, err
}

// order is CLUSTER SYNCSLOTS with some words, and the first and the last slot of ranges.
func order(ranges []cluster.Range, words ...string) []string {
	words = append([]string{"CLUSTER", "SYNCSLOTS"}, words...)
	for _, r := range ranges {
		words = append(words, strconv.Itoa(r.From), strconv.Itoa(r.To))
	}
	return words
}
