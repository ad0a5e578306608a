package raftbus

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/beat"
	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/preauth"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/nodeauth"
	"vermilion/internal/server/listen"
)

// Host is the node that a Bus belongs to. Any goroutine may call its methods.
type Host interface {
	// ID returns the node's ID, which changes when the node replaces a damaged log.
	ID() uint64
	// Status returns a recent status of the node. It does not block.
	Status() *raftgroup.Status
	// Receive handles a message from another node. An error closes the connection. It may wait for the disk only if
	// mayBlock is set.
	Receive(m raftgroup.Message, mayBlock bool) error
	// Disconnected reports the end of a connection, after the last of the messages that the node with an ID has sent
	// on it. It is not called for a connection without messages.
	Disconnected(id uint64)
	// Passwords returns the passwords with which a node that is not a member may log in. While it blocks or fails, the
	// previous ones remain in force. See also Bus.SetToken.
	Passwords() ([]string, error)
}

// Network opens and secures connections. It is the part of listen.Ports that the bus needs.
type Network interface {
	ListenTCP(port int, purpose string) ([]net.Listener, error)
	Dial(ctx context.Context, to listen.Target) (net.Conn, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	Connect(ctx context.Context, conn net.Conn) (*tls.Conn, error)
	AcceptPeer(ctx context.Context, conn net.Conn) (net.Conn, error)
	Certificates() [3]*x509.Certificate
	Protects(addr netip.Addr) bool
}

// Config holds the parameters of a Bus. Nodes connect only if they agree in Group, Copy and Databases.
type Config struct {
	Group           string
	Copy            string
	Databases       int
	ElectionTimeout time.Duration
	Preauth         *preauth.Budget // accounts for accepted connections until they have logged in
	// OnLogin, if not nil, is called when the bus has refused a connection's credentials, or has accepted a token or
	// password. It is not called for members, which log in with their keys all the time.
	OnLogin func(from net.Addr, accepted bool)
}

// A Bus is one node's end of the connections within its group.
type Bus struct {
	cfg      Config
	host     Host
	network  Network
	log      *logfile.Logger
	services map[string]service
	// timeout is the time after which a silent connection counts as lost. It is long, because Raft has its own timers.
	timeout   time.Duration
	encrypted atomic.Bool
	cluster   *nodeauth.Cluster // see OpenToCluster; nil outside a cluster

	ctx        context.Context
	goroutines sync.WaitGroup
	listeners  []net.Listener
	beat       beat.Clock

	credentials
	failedLogins failedLogins
	links        links
	resolver     resolver

	mu      sync.Mutex // leaf lock, except for those of the connections of idle senders
	senders map[route]*sender
	notices map[route]raftgroup.Message // see sendEntries; nil unless flushNotices is due
}

// New returns a Bus that runs until ctx is canceled. Call Listen, SetCredentials and Start next.
func New(ctx context.Context, cfg Config, host Host, network Network, log *logfile.Logger) *Bus {
	b := &Bus{
		cfg: cfg, host: host, network: network, log: log, ctx: ctx, timeout: max(5*cfg.ElectionTimeout, 5*time.Second),
		services: map[string]service{}, senders: map[route]*sender{}, beat: beat.New(),
		resolver: resolver{ctx: ctx, lookup: network.LookupNetIP},
	}
	b.refresh = make(chan chan struct{})
	b.passwords.Store(new([]*nodeauth.Password))
	b.Handle(Messages, LoggedIn, b.receiveMessages)
	return b
}

// OpenToCluster lets the nodes of other groups with the same raft-cluster use the services for Shards. They need a
// password unless knows, which any goroutine may call, accepts their keys. It must be called before Start.
func (b *Bus) OpenToCluster(name string, knows func(key []byte) bool) {
	b.cluster = &nodeauth.Cluster{Name: name, Knows: func(key []byte) bool {
		return knows(key) || b.currentKeys().Trusts(nodeauth.Peer{Key: key})
	}}
}

// MemberKey returns the public key of a member of this group, or nil if it is unknown.
func (b *Bus) MemberKey(id uint64) []byte {
	if b.keys.Load() == nil {
		return nil
	}
	return b.currentKeys().MemberKey(id)
}

// Listen opens the bus port.
func (b *Bus) Listen(port int) (err error) {
	b.listeners, err = b.network.ListenTCP(port, "Raft")
	return err
}

// Start starts to accept connections.
func (b *Bus) Start() {
	b.spawn(b.watchPasswords)
	b.spawn(b.watchLinks)
	for _, ln := range b.listeners {
		b.spawn(func() { b.acceptOn(ln) })
	}
}

// Close closes the port, and waits for the handlers. The context of the Bus must have been canceled, and Send must not
// be called any more.
func (b *Bus) Close() {
	for _, ln := range b.listeners {
		ln.Close()
	}
	b.goroutines.Wait()
}

func (b *Bus) spawn(f func()) { b.goroutines.Go(crash.Guarded(f)) }

// SetEncrypted passes on tls-replication, with which the nodes also have to show certificates.
func (b *Bus) SetEncrypted(on bool) { b.encrypted.Store(on) }

// Encrypted returns the last argument of SetEncrypted.
func (b *Bus) Encrypted() bool { return b.encrypted.Load() }
