package backup

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"vermilion/internal/net/relay"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// A slot moves while the program is away, and its new owner accepts writes until a FLUSHALL. No sample shows the move,
// but the state before the FLUSHALL has those writes.
func TestSlotMovesUnobserved(t *testing.T) {
	t.Parallel()
	for _, server := range []string{"ours", oracletest.Redis88, oracletest.Valkey9} {
		tooltest.CaseOn(t, "atomically on "+server, server, func(t *testing.T, bin oracle.Binary) {
			u := startUnobserved(t, bin)
			u.from.moveAtomically(t, 1, u.to)
			u.to.do(t, "DEL", tagOf(1)+"b")
			u.flush()
			u.wantBeforeFlush(counters{tagOf(1) + "a": 1, tagOf(1) + "new": 1})
		})
	}
	tooltest.Case(t, "by key", func(t *testing.T) {
		u := startUnobserved(t, tooltest.Ours(t))
		u.from.do(t, "DEL", tagOf(1)+"b")
		u.from.moveByKey(t, 1, u.to)
		u.flush()
		u.wantBeforeFlush(counters{tagOf(1) + "a": 1, tagOf(1) + "new": 1})
	})
	tooltest.Case(t, "halfway", func(t *testing.T) {
		u := startUnobserved(t, tooltest.Ours(t))
		slot := strconv.Itoa(slotOf(1))
		u.to.do(t, "CLUSTER SETSLOT", slot, "IMPORTING", u.from.id)
		u.from.do(t, "CLUSTER SETSLOT", slot, "MIGRATING", u.to.id)
		u.from.do(t, "MIGRATE", u.to.HostPort(), tagOf(1)+"a", "0 60000")
		u.flush()
		u.to.do(t, "CLUSTER SETSLOT", slot, "NODE", u.to.id)
		u.from.do(t, "CLUSTER SETSLOT", slot, "NODE", u.to.id)
		u.wantBeforeFlush(counters{tagOf(1) + "a": 1, tagOf(1) + "b": 1, tagOf(1) + "new": 1})
	})
}

// unobserved is a cluster whose backup has stopped, after it has recorded both keys of account 1.
type unobserved struct {
	*program
	from, to *member
	flushes  []string // the positions before FLUSHALL
}

func startUnobserved(t *testing.T, bin oracle.Binary) *unobserved {
	u := &unobserved{from: startMember(t, bin), to: startMember(t, bin)}
	tooltest.FormCluster(t, []string{u.from.Addr, u.to.Addr}, nil)
	u.program = inDirectory(t).follow(u.from.Addr)
	u.awaitLog("following", 2)
	u.from.do(t, "MSET", tagOf(1)+"a 1", tagOf(1)+"b 1")
	u.awaitStored(positionOf(t, u.from.c))
	u.stop()
	tooltest.AwaitClusterAgreement(t, u.from.Server, u.to.Server)
	return u
}

// flush writes a new key of account 1 on the target, and then empties both shards.
func (u *unobserved) flush() {
	u.to.do(u.t, "ASKING")
	u.to.do(u.t, "SET", tagOf(1)+"new", "1")
	for _, m := range []*member{u.from, u.to} {
		u.flushes = append(u.flushes, positionOf(u.t, m.c).String())
		m.do(u.t, "FLUSHALL")
	}
}

func (u *unobserved) wantBeforeFlush(want counters) {
	tooltest.AwaitClusterAgreement(u.t, u.from.Server, u.to.Server)
	u.start()
	u.awaitLog("following", 4)
	u.stop()
	v := newViewer(u.t, tooltest.Ours(u.t))
	check(u.t, v.restore(u.repository, "--before", strings.Join(u.flushes, ",")))
	v.wantCounters(u.t, want)
}

// A forwarder is an address that can be given to another server.
type forwarder struct {
	address string
	target  atomic.Pointer[string]
	used    atomic.Bool
}

// newForwarder opens another port on the machine of a member, which at first leads to that member.
func newForwarder(t *testing.T, m *member) *forwarder {
	l, dial := m.Node.Listen(m.Node.IP()+":0"), tooltest.Dialer(t)
	t.Cleanup(func() { l.Close() })
	f := &forwarder{address: l.Addr().String()}
	f.target.Store(&m.Addr)
	go relay.Relay{Dial: func(netip.Addr) (net.Conn, error) {
		f.used.Store(true)
		return dial(*f.target.Load())
	}}.Serve(l)
	return f
}

func (m *member) announce(t *testing.T, address string) {
	_, port, err := net.SplitHostPort(address)
	check(t, err)
	m.do(t, "CONFIG SET cluster-announce-port", port)
}

// All nodes get new addresses, and a node of another cluster gets the old ones. The program does not record that node,
// and finds its own cluster again through the address of the source.
func TestClusterChangesAddresses(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		a, b := startMember(t, tooltest.Ours(t)), startMember(t, tooltest.Ours(t))
		stranger := startMember(t, tooltest.Ours(t))
		old := map[*member]*forwarder{a: newForwarder(t, a), b: newForwarder(t, b)}
		for m, f := range old {
			m.announce(t, f.address)
		}
		tooltest.FormCluster(t, []string{a.Addr, b.Addr}, nil)
		tooltest.FormCluster(t, []string{stranger.Addr}, nil)
		stranger.do(t, "SET foreign 1")
		p := r.follow(a.Addr)
		p.awaitLog("following", 2)
		tooltest.Eventually(t, "that the program uses the announced addresses", old[a].used.Load)

		for m, f := range old {
			f.target.Store(&stranger.Addr)
			m.do(t, "CLIENT KILL TYPE normal")
			m.do(t, "CLIENT KILL TYPE replica")
		}
		p.awaitLog("is now the node", 1)
		want := counters{}
		for m, key := range map[*member]string{a: tagOf(0) + "a", b: tagOf(accounts-1) + "a"} {
			m.announce(t, m.Addr)
			want[key], _ = m.do(t, "INCR", key).Int()
		}
		r.awaitStored(positionOf(t, a.c))
		r.awaitStored(positionOf(t, b.c))
		p.stop()
		wantInfo(t, stranger.Server, "sync_full", "0")
		check(t, v.restore(r))
		v.wantCounters(t, want)
	})
}
