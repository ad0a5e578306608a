package pubsub

import (
	"cmp"
	"slices"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/acl"
	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/channels"
)

func (b *Broker) pubsubHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"subscribe":    func(s *engine.Session, c *command.Ctx) { b.subscribeCommand(s, c, channels.Channel) },
		"psubscribe":   func(s *engine.Session, c *command.Ctx) { b.subscribeCommand(s, c, channels.Pattern) },
		"ssubscribe":   func(s *engine.Session, c *command.Ctx) { b.subscribeCommand(s, c, channels.ShardChannel) },
		"unsubscribe":  func(s *engine.Session, c *command.Ctx) { b.unsubscribeCommand(s, c, channels.Channel) },
		"punsubscribe": func(s *engine.Session, c *command.Ctx) { b.unsubscribeCommand(s, c, channels.Pattern) },
		"sunsubscribe": func(s *engine.Session, c *command.Ctx) { b.unsubscribeCommand(s, c, channels.ShardChannel) },

		"publish":  func(s *engine.Session, c *command.Ctx) { b.publishCommand(s, c, channels.Channel) },
		"spublish": func(s *engine.Session, c *command.Ctx) { b.publishCommand(s, c, channels.ShardChannel) },

		"pubsub|channels":      func(s *engine.Session, c *command.Ctx) { b.listChannels(s, c, channels.Channel) },
		"pubsub|shardchannels": func(s *engine.Session, c *command.Ctx) { b.listChannels(s, c, channels.ShardChannel) },
		"pubsub|numsub":        func(s *engine.Session, c *command.Ctx) { b.countSubscribers(s, c, channels.Channel) },
		"pubsub|shardnumsub": func(s *engine.Session, c *command.Ctx) {
			b.countSubscribers(s, c, channels.ShardChannel)
		},
		"pubsub|numpat": func(s *engine.Session, c *command.Ctx) {
			c.Int(int64(b.Pubsub.Count(channels.Pattern)))
		},
		"pubsub|help": pubsubHelp,
	}
}

// The message types of subscription confirmations.
var (
	subscribeMessageTypes = [channels.Kinds]string{
		channels.Channel: "subscribe", channels.ShardChannel: "ssubscribe", channels.Pattern: "psubscribe",
	}
	unsubscribeMessageTypes = [channels.Kinds]string{
		channels.Channel: "unsubscribe", channels.ShardChannel: "sunsubscribe", channels.Pattern: "punsubscribe",
	}
)

// Broker delivers messages from publishers to subscribers.
type Broker struct {
	engine *engine.Engine
	cfg    *config.Config
	space  *keyspace.Space

	Pubsub *channels.Registry
	topics []*topics // indexed by event loop
	// deliverMail and routes, without and with isLogged, let a message be mailed without an allocation.
	deliverMail func(l *engine.Loop, to any, channel, payload []byte)
	routes      [channels.Kinds][2]route

	// ForwardToCluster sends a message to the other cluster nodes. It may be nil.
	ForwardToCluster func(publisher *engine.Session, kind channels.Kind, channel, payload []byte)

	// OnHello receives the messages of Sentinels. It must be set before the server starts.
	OnHello func(publisher *engine.Session, text []byte)

	// MayWatch reports whether a user may receive the events of a live query (FT.WATCH). It is called with the gate
	// held exclusively.
	MayWatch func(u *acl.User, watch string) bool
}

// New returns a Broker and registers its command handlers.
func New(e *engine.Engine) *Broker {
	b := &Broker{engine: e, cfg: e.Cfg, space: e.Space, Pubsub: channels.New(len(e.Loops))}
	for _, l := range e.Loops {
		b.topics = append(b.topics, &topics{Loop: l, broker: b})
	}
	b.deliverMail = func(l *engine.Loop, to any, channel, payload []byte) {
		b.topicsOf(l).deliverWhole(*to.(*route), channel, payload)
	}
	for kind := range channels.Kind(channels.Kinds) {
		b.routes[kind] = [2]route{{kind: kind}, {kind: kind, isLogged: true}}
	}
	e.Hooks.Restorers[subscriptionEntry] = b.restoreSubscription
	b.hookEvents()
	e.Cfg.OnChange(func() error {
		b.hookEvents()
		return nil
	}, "notify-keyspace-events")
	e.Hooks.SlotsChanged = append(e.Hooks.SlotsChanged, b.leaveShardChannels)
	e.Bind(b.pubsubHandlers())
	return b
}

// topics holds the subscriptions of one event loop. It is owned by that loop.
type topics struct {
	*engine.Loop
	broker   *Broker
	byName   [channels.Kinds]map[string]*topic
	patterns channels.PatternIndex[*topic]

	message []byte            // scratch buffer for encoding a message
	reached []*engine.Session // the relayed sessions that have been sent the current message
}

// topic is a channel or pattern with its subscribers on one loop.
type topic struct {
	Name    []byte
	members []*subscription
	// lossCount is used only for shard channels. It is the value of [engine.SlotMap].LossCount for the channel's slot
	// when the topic was created. If the values differ later, this node has lost the slot in between, even if it owns
	// the slot again.
	lossCount uint32
	kind      channels.Kind
	watchSize *atomic.Int64 // the memory of a live query, in bytes; nil for the other kinds
}

// key returns the name as a map key, without copying it.
func (t *topic) key() string { return unsafe.String(unsafe.SliceData(t.Name), len(t.Name)) }

// subscription links a session to a topic.
type subscription struct {
	subscriber *subscriber
	Topic      *topic
	index      int32  // index in topic.members
	seq        uint32 // orders the subscriptions of a session by age
}

// subscriber is a session with its subscriptions, by name.
type subscriber struct {
	*engine.Session
	broker *Broker
	byKind [channels.Kinds]map[string]*subscription
	seq    uint32
	memory int64

	watchMemory int64 // see WatchBytes
}

// subscriptionMemory estimates the memory of a subscription that no other session shares. It covers the subscription,
// the topic, their entries in three maps, and the copies of the name. A pattern is also in two pattern indexes.
func subscriptionMemory(kind channels.Kind, name []byte) int64 {
	const channelOverhead, patternOverhead = 240, 560
	if kind == channels.Pattern {
		return patternOverhead + 2*int64(len(name))
	}
	return channelOverhead + 2*int64(len(name))
}

// AsSubscriber returns the session's subscriber state, creating it if necessary.
func (b *Broker) AsSubscriber(s *engine.Session) *subscriber {
	if sub, ok := s.Roles.Subscriber.(*subscriber); ok {
		return sub
	}
	sub := &subscriber{Session: s, broker: b}
	s.Roles.Subscriber = sub
	return sub
}

// HasChannel reports whether a session has subscribed to a channel that matches. The caller must be the session's event
// loop, or hold the gate exclusively.
func HasChannel(s *engine.Session, matches func(channel []byte) bool) bool {
	if client, ok := s.Roles.Subscriber.(*subscriber); ok {
		for _, sub := range client.byKind[channels.Channel] {
			if matches(sub.Topic.Name) {
				return true
			}
		}
	}
	return false
}

// topicsOf returns the topics of a loop.
func (b *Broker) topicsOf(l *engine.Loop) *topics { return b.topics[l.Index] }

// publishCommand implements PUBLISH and SPUBLISH. Outside cluster mode, the command is also propagated to replicas. In
// a cluster that is unnecessary, because replicas get the message over the cluster bus.
func (b *Broker) publishCommand(s *engine.Session, c *command.Ctx, kind channels.Kind) {
	if string(c.Args[1]) == replication.SentinelChannel {
		if !mayChangeMaster(c) {
			c.Error("NOPERM Publishing to '" + replication.SentinelChannel +
				"' requires permission to run the 'slaveof' command")
			return
		}
		b.OnHello(s, c.Args[2])
	}
	isLogged := b.engine.Changes.Replicating && c.Cfg.Failover() != config.ByGossip // the bus reaches replicas too
	c.Int(b.publish(s.Loop, route{kind: kind, isLogged: isLogged}, c.Args[1], c.Args[2]))
	if b.ForwardToCluster != nil {
		b.ForwardToCluster(s, kind, c.Args[1], c.Args[2])
	}
	if isLogged {
		c.W.LogTo = keyspace.ToReplicas
		c.W.Log(c.DB.Index, c.Args...)
		c.W.LogTo = keyspace.ToAll
	}
}

// mayChangeMaster reports whether the user may run SLAVEOF or REPLICAOF, as every Sentinel must.
func mayChangeMaster(c *command.Ctx) bool {
	if c.User == nil {
		return true
	}
	for _, name := range [...]string{"slaveof", "replicaof"} {
		argv := [][]byte{[]byte(name), []byte("no"), []byte("one")}
		if verdict, _ := c.User.Check(cmdtable.Lookup(argv[0]), argv, c.DB.Index); verdict == acl.Allowed {
			return true
		}
	}
	return false
}

// Count implements Subscriber.
func (s *subscriber) Count(kind channels.Kind) int { return len(s.byKind[kind]) }

// Bytes implements Subscriber.
func (s *subscriber) Bytes() int64 { return s.memory }

// countForConfirmation returns the number of subscriptions to report in a subscribe or unsubscribe confirmation.
// Channels and patterns are counted together, and shard channels separately.
func (s *subscriber) countForConfirmation(kind channels.Kind) int64 {
	if kind == channels.ShardChannel {
		return int64(s.Count(channels.ShardChannel))
	}
	return int64(s.Count(channels.Channel) + s.Count(channels.Pattern))
}

func (b *Broker) subscribeCommand(s *engine.Session, c *command.Ctx, kind channels.Kind) {
	// SSUBSCRIBE is refused where blocking is denied, as in MULTI. SUBSCRIBE and PSUBSCRIBE are allowed there.
	if kind == channels.ShardChannel && !c.MayBlock() {
		c.Error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client")
		return
	}
	for _, name := range c.Args[1:] {
		if neverDelivers(c.User, kind, name) {
			s.LogDenial(c, acl.DeniedChannel, string(name), c.User.Name)
			c.Error("NOPERM No permissions to access any key that this channel reports on")
			return
		}
	}
	sub := b.AsSubscriber(s)
	for _, name := range c.Args[1:] {
		sub.subscribe(kind, name)
		sub.confirm(c, subscribeMessageTypes[kind], kind, name)
	}
	s.Class = config.ClientPubsub
}

// unsubscribeCommand cancels the named subscriptions, or all subscriptions of the kind if none is named.
func (b *Broker) unsubscribeCommand(s *engine.Session, c *command.Ctx, kind channels.Kind) {
	word, sub := unsubscribeMessageTypes[kind], b.AsSubscriber(s)
	for _, name := range c.Args[1:] {
		sub.unsubscribe(sub.byKind[kind][string(name)])
		sub.confirm(c, word, kind, name)
	}
	if len(c.Args) == 1 {
		list := sub.Subscriptions(kind)
		for _, entry := range list {
			sub.unsubscribe(entry)
			sub.confirm(c, word, kind, entry.Topic.Name)
		}
		if len(list) == 0 {
			sub.confirm(c, word, kind, nil)
		}
	}
	sub.exitIfUnsubscribed()
}

// exitIfUnsubscribed takes the session out of Pub/Sub mode if it has no subscriptions left.
func (s *subscriber) exitIfUnsubscribed() {
	for _, subscriptions := range s.byKind {
		if len(subscriptions) != 0 {
			return
		}
	}
	s.Session.Roles.Subscriber = nil
	if s.Class == config.ClientPubsub {
		s.Class = config.ClientNormal
	}
}

// Subscriptions returns the session's subscriptions of a kind, oldest first.
func (s *subscriber) Subscriptions(kind channels.Kind) (list []*subscription) {
	for _, sub := range s.byKind[kind] {
		list = append(list, sub)
	}
	slices.SortFunc(list, func(a, b *subscription) int { return cmp.Compare(a.seq, b.seq) })
	return list
}

// confirm sends a subscription confirmation. name is nil if there was nothing to cancel. CLIENT REPLY does not suppress
// confirmations.
func (s *subscriber) confirm(c *command.Ctx, word string, kind channels.Kind, name []byte) {
	w := resp.Writer{Buf: c.Buf, Proto: c.Proto}
	if s.Muted() {
		w.Buf = s.Loop.PendingPush
	}
	w.Push(3)
	w.BulkString(word)
	if name != nil {
		w.Bulk(name)
	} else {
		w.Null()
	}
	w.Int(s.countForConfirmation(kind))
	if s.Muted() {
		s.Loop.PendingPush = w.Buf
	} else {
		c.Buf = w.Buf
	}
}

// subscribe adds a subscription, unless the session already has it.
func (s *subscriber) subscribe(kind channels.Kind, name []byte) {
	byName := &s.byKind[kind]
	if (*byName)[string(name)] != nil {
		return
	}
	b := s.broker
	t := b.topicsOf(s.Loop).findOrCreate(kind, name)
	s.seq++
	sub := &subscription{subscriber: s, Topic: t, index: int32(len(t.members)), seq: s.seq}
	t.members = append(t.members, sub)
	if *byName == nil {
		*byName = map[string]*subscription{}
	}
	(*byName)[t.key()] = sub
	s.memory += subscriptionMemory(kind, name)
	b.Pubsub.Add(kind, t.Name, s.Loop.Index, 1)
	s.save(t, "1")
}

// unsubscribe cancels a subscription, which may be nil. The caller must either be the session's event loop and hold the
// gate in shared mode, or hold the gate exclusively.
func (s *subscriber) unsubscribe(sub *subscription) {
	if sub == nil {
		return
	}
	b, t := s.broker, sub.Topic
	last := len(t.members) - 1
	t.members[sub.index] = t.members[last]
	t.members[sub.index].index = sub.index
	t.members[last] = nil
	t.members = t.members[:last]
	if last == 0 {
		b.topicsOf(s.Loop).drop(t)
	}
	delete(s.byKind[t.kind], string(t.Name))
	s.memory -= subscriptionMemory(t.kind, t.Name)
	b.Pubsub.Add(t.kind, t.Name, s.Loop.Index, -1)
	s.save(t, "")
}

// Leave implements Subscriber. It cancels all subscriptions without sending confirmations.
func (s *subscriber) Leave() {
	for kind := range s.byKind {
		for _, sub := range s.byKind[kind] {
			s.unsubscribe(sub)
		}
	}
	s.exitIfUnsubscribed()
}

// leaveShardChannels cancels the subscriptions to shard channels in slots that this node has lost. The gate must be
// held exclusively.
func (b *Broker) leaveShardChannels() {
	if b.Pubsub.Count(channels.ShardChannel) == 0 {
		return
	}
	for _, l := range b.engine.Loops {
		l.Post(func() { b.leaveChannelsOf(l) })
	}
}

// leaveChannelsOf does the work of leaveShardChannels for one event loop. It runs on that loop.
func (b *Broker) leaveChannelsOf(l *engine.Loop) {
	l.Enter()
	defer l.Leave()
	l.DrainMailbox() // deliver pending messages before canceling the subscriptions
	for _, t := range b.topicsOf(l).byName[channels.ShardChannel] {
		if slot, m := crc.Slot(t.Name), b.engine.Slots; (m.IsOurs(slot) || m.IsImporting(slot)) &&
			m.LossCount[slot] == t.lossCount {
			continue
		}
		for len(t.members) != 0 {
			sub := t.members[len(t.members)-1]
			s := sub.subscriber
			s.unsubscribe(sub)
			w := resp.Writer{Proto: s.Proto}
			w.Push(3)
			w.BulkString(unsubscribeMessageTypes[channels.ShardChannel])
			w.Bulk(t.Name)
			w.Int(s.countForConfirmation(channels.ShardChannel))
			s.Push(w.Buf)
			s.exitIfUnsubscribed()
		}
	}
	l.EnforceClientLimits()
}

// findOrCreate returns the topic with the given name, creating it if necessary.
func (ts *topics) findOrCreate(kind channels.Kind, name []byte) *topic {
	if t := ts.byName[kind][string(name)]; t != nil {
		return t
	}
	t := &topic{kind: kind, Name: slices.Clone(name)}
	if ts.byName[kind] == nil {
		ts.byName[kind] = map[string]*topic{}
	}
	ts.byName[kind][t.key()] = t
	if kind == channels.Pattern {
		ts.patterns.Add(t.Name, t)
	} else if m := ts.broker.engine.Slots; m != nil && kind == channels.ShardChannel {
		t.lossCount = m.LossCount[crc.Slot(name)]
	}
	return t
}

func (ts *topics) drop(t *topic) {
	delete(ts.byName[t.kind], string(t.Name))
	if t.kind == channels.Pattern {
		ts.patterns.Remove(t.Name)
	}
}

// listChannels implements PUBSUB CHANNELS and SHARDCHANNELS.
func (b *Broker) listChannels(s *engine.Session, c *command.Ctx, kind channels.Kind) {
	if len(c.Args) > 3 {
		c.WrongSubcommandArity()
		return
	}
	var pattern []byte
	if len(c.Args) == 3 {
		pattern = c.Args[2]
	}
	n, mark := 0, c.Mark()
	b.Pubsub.Each(kind, pattern, func(name string) {
		if !keyOfEvent([]byte(name), nil).isHiddenFrom(c.User) {
			c.BulkString(name)
			n++
		}
	})
	c.SetArray(mark, n)
}

// countSubscribers implements PUBSUB NUMSUB and SHARDNUMSUB.
func (b *Broker) countSubscribers(s *engine.Session, c *command.Ctx, kind channels.Kind) {
	c.Array(2 * (len(c.Args) - 2))
	for _, name := range c.Args[2:] {
		c.Bulk(name)
		c.Int(int64(b.Pubsub.Subscribers(kind, name)))
	}
}

// HasSentinels reports whether a Sentinel monitors this server. The Sentinels of all vendors subscribe to one channel.
func (b *Broker) HasSentinels() bool {
	return b.Pubsub.Subscribers(channels.Channel, []byte(replication.SentinelChannel)) > 0
}

func pubsubHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"CHANNELS [<pattern>]", "List the channels that have subscribers, optionally filtered by a pattern.",
		"NUMPAT", "Return the number of distinct subscribed patterns.",
		"NUMSUB [<channel> ...]",
		"Return the number of subscribers of each channel, excluding pattern subscriptions.",
		"SHARDCHANNELS [<pattern>]", "List the shard channels that have subscribers.",
		"SHARDNUMSUB [<shardchannel> ...]", "Return the number of subscribers of each shard channel.")
}
