package cluster

import "slices"

// NewLink makes the link of a connection that another node has made.
func (s *State) NewLink(remoteIP, localIP string) *Link {
	return &Link{Inbound: true, Created: s.Now, RemoteIP: remoteIP, LocalIP: localIP, up: true}
}

// Connected tells that a connection which was asked for stands. Its first message goes out at once, or a node that
// works might look as if it did not.
func (s *State) Connected(l *Link) {
	n := l.Node
	if l.closed || n == nil {
		return
	}
	l.up = true
	waiting := n.PingSent
	switch {
	case n.Is(MeetIt):
		s.sendPing(l, Meet) // and again over the next connection, should this one break before the answer
	case n.PongReceived == 0:
		s.sendPing(l, Ping)
	default: // after a restart or a partition all links come up together
		s.sendGossip(l, Ping, nil)
	}
	if waiting != 0 {
		n.PingSent = waiting // of the former connection
	}
	s.finish()
}

// Disconnected tells that a connection is gone, or could not be made.
func (s *State) Disconnected(l *Link) {
	if l.closed {
		return
	}
	s.unlink(l)
}

// closeLink has the owner close a connection; nil is none.
func (s *State) closeLink(l *Link) {
	if l == nil || l.closed {
		return
	}
	s.unlink(l)
	s.work.Close = append(s.work.Close, l)
}

// CloseLinks closes the connections to a node, those from it, or both.
func (s *State) CloseLinks(n *Node, to, from bool) {
	if to {
		s.closeLink(n.link)
	}
	if from {
		s.closeLink(n.inbound)
	}
}

// Links are all connections with nodes that are known.
func (s *State) Links() (list []*Link) {
	for _, n := range s.nodes {
		for _, l := range [...]*Link{n.link, n.inbound} {
			if l != nil {
				list = append(list, l)
			}
		}
	}
	return list
}

func (s *State) unlink(l *Link) {
	l.closed = true
	if n := l.Node; n != nil && n.link == l {
		n.link = nil
		n.owed = min(n.owed, 1) // the next connection begins with a new question
	} else if n != nil && n.inbound == l {
		n.inbound = nil
	}
}

// header is a message of a type with all that it says of this node.
func (s *State) header(t MessageType) *Message {
	me := s.Self
	m := &Message{
		Type: t, Sender: me.ID, IP: s.AnnounceIP, Port: s.Port, OtherPort: s.OtherPort, BusPort: s.Bus, Flags: me.Flags,
		CurrentEpoch: s.CurrentEpoch, ConfigEpoch: me.Epoch(), Offset: s.Offset, Slots: s.claims(me), Down: s.down,
		Marks: markExtension, Both: true,
	}
	if me.Master != nil {
		m.Master, m.Slots = me.Master.ID, s.claims(me.Master)
		if t != AuthRequest { // voters check all slots that this replica would take
			m.Slots.RemoveAll(&s.unclaimed)
		}
	}
	if me.Is(Master) && s.manual.held {
		m.Marks |= markPaused
	}
	return m
}

// send sends a message over links; links without a connection are left out.
func (s *State) send(m *Message, links ...*Link) {
	data := m.Encode()
	for _, l := range links {
		if l != nil && l.up && !l.closed {
			s.work.Send = append(s.work.Send, Parcel{l, data})
			s.sent.add(m.Type, len(data))
		}
	}
}

// broadcast sends a message to all nodes.
func (s *State) broadcast(m *Message) {
	var links []*Link
	for _, n := range s.nodes {
		if !n.Is(Myself | Handshake) {
			links = append(links, n.link)
		}
	}
	s.send(m, links...)
}

// sendPing sends a Ping, Pong or Meet with the usual gossip.
func (s *State) sendPing(l *Link, t MessageType) { s.sendGossip(l, t, s.sampleGossip()) }

// sendGossip sends a Ping, Pong or Meet with gossip about the given nodes.
func (s *State) sendGossip(l *Link, t MessageType, about []*Node) {
	m := s.header(t)
	m.To = l.dialect
	if l.Node != nil {
		m.To |= l.Node.dialect
	}
	m.Profile = s.Self.Profile
	if l.reachesKnownNode() {
		m.Secret = s.Secret
	}
	m.ShardID = s.Self.Shard()
	for id, until := range s.forgotten {
		if until > s.Now {
			m.Forgotten = append(m.Forgotten, Forgotten{id, uint64(until-s.Now) / 1000})
		}
	}
	if !l.Inbound && t != Pong {
		l.unanswered++
	}
	if !l.Inbound && t == Ping {
		l.Node.PingSent = s.Now
	}
	if n := l.Node; n != nil && n.Is(Fail) && !slices.Contains(about, n) { // one that stood still has to know: see doubt
		about = append(about, n)
	}
	m.Gossip = make([]Gossip, 0, len(about))
	for _, n := range about {
		m.Gossip = append(m.Gossip, Gossip{
			ID: n.ID, PingSent: uint32(n.PingSent / 1000), PongReceived: uint32(n.PongReceived / 1000),
			IP: n.IP, Port: n.Port, BusPort: n.BusPort, OtherPort: n.OtherPort, Flags: n.Flags,
		})
	}
	s.send(m, l)
}

// reachesKnownNode reports whether this node has dialed the link to a node that has completed its handshake. An inbound
// link does not qualify even if it has a node: anybody can connect and claim an ID, and every Pong reveals some.
func (l *Link) reachesKnownNode() bool { return !l.Inbound && !l.Node.Is(Handshake) }

// tellAll sends a Pong without gossip to all nodes, which makes them learn at once what has changed here; onlyShard
// leaves out nodes of other shards.
func (s *State) tellAll(onlyShard bool) {
	me := s.Self
	for _, n := range s.nodes {
		if n.link == nil || n == me || n.Is(Handshake) {
			continue
		}
		if onlyShard && (!n.Is(Replica) || n.Master == nil || n.Master != me && n.Master != me.Master) {
			continue
		}
		s.sendGossip(n.link, Pong, nil)
	}
}

// Publish sends a message on a channel to the subscribers of other nodes: of all, or, if the channel is a sharded one,
// of the nodes of this shard.
func (s *State) Publish(channel, payload []byte, sharded bool) {
	if !sharded {
		m := s.header(Publish)
		m.Channel, m.Payload = channel, payload
		s.broadcast(m)
		return
	}
	primary := s.Self.primary()
	if primary == nil || len(s.nodes) == 1 {
		return
	}
	m := s.header(PublishShard)
	m.Channel, m.Payload = channel, payload
	var links []*Link
	for _, n := range append([]*Node{primary}, primary.Replicas...) {
		if !n.Is(Myself | Handshake) {
			links = append(links, n.link)
		}
	}
	s.send(m, links...)
}

// sendUpdate tells a node which other one serves slots that it still takes for its own.
func (s *State) sendUpdate(l *Link, about *Node) {
	m := s.header(Update)
	claims := s.claims(about)
	claims.RemoveAll(&s.unclaimed)
	m.About, m.Epoch, m.Claims = about.ID, about.ConfigEpoch, &claims
	s.send(m, l)
}

// Drop makes the node ignore messages of a type, as if they had been lost; -1 is none, -2 all.
func (s *State) Drop(t int) { s.dropped = t }

// CloseOnDrop says whether the connection of such a message is closed.
func (s *State) CloseOnDrop(on bool) { s.closeOnDrop = on }

// Traffic is what went over the bus in one direction.
type Traffic struct {
	Messages [messageTypes]int64 // by type
	Bytes    [messageTypes]int64
}

func (t *Traffic) add(m MessageType, bytes int) {
	t.Messages[m]++
	t.Bytes[m] += int64(bytes)
}

// Traffic is what was sent and received since the start, or the last ResetTraffic.
func (s *State) Traffic() (sent, received *Traffic) { return &s.sent, &s.received }

// ResetTraffic begins to count anew.
func (s *State) ResetTraffic() { s.sent, s.received = Traffic{}, Traffic{} }
