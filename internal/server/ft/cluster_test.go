package ft_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// shard is an in-process cluster master with a client connection.
type shard struct {
	*servertest.Client
	server *servertest.Server
	id     string
}

// startShards starts two masters that serve half of the slots each.
func startShards(t *testing.T) []shard {
	t.Helper()
	var shards []shard
	for _, ts := range servertest.StartCluster(t, 2, 2) {
		c := ts.Dial()
		shards = append(shards, shard{c, ts, c.Line("cluster myid").Str})
	}
	return shards
}

func (n shard) port() string { return strconv.Itoa(n.server.Cfg.Port) }

// The documents of these tests are in the first slots of each shard. They differ only in their keys and vectors.
const (
	filledSlots  = 10 // per shard
	docsPerSlot  = 6
	allDocuments = 2 * filledSlots * docsPerSlot
)

func keysOfSlot(slot int) (keys []string) {
	for i := range docsPerSlot {
		keys = append(keys, fmt.Sprintf("{%s}%d", crc.SlotTag(slot), i))
	}
	return keys
}

func point(x int) string {
	return string(binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(x))))
}

func fillShards(shards []shard) {
	shards[0].Want("ft.create i schema t text n numeric sortable m numeric "+
		"v vector hnsw 6 type float32 dim 1 distance_metric l2", "OK")
	for i, n := range shards {
		for slot := range filledSlots {
			for k, key := range keysOfSlot(i*layout.Slots/2 + slot) {
				n.Do("HSET", key, "t", "oak", "n", "1", "m", "1", "v", point(k))
			}
		}
	}
}

// knn runs a command line that ends with the parameter $v.
func (n shard) knn(line string) resp.Value {
	return n.Do(append(servertest.Words(line), "PARAMS", "2", "v", point(0))...)
}

// wantAll checks that every kind of query finds each document exactly once.
func (n shard) wantAll(when string) {
	n.T.Helper()
	sum := "load 1 @m groupby 0 reduce sum 1 @m as sum"
	for _, c := range []struct {
		line  string
		count func(v resp.Value) string
	}{
		{"ft.search i oak limit 0 0", firstElement},
		{"ft.search i oak limit 0 5", firstElement},
		{"ft.search i oak nocontent limit 0 1000", distinctKeys},
		{`ft.search i "*=>[KNN 1000 @v $v]" nocontent limit 0 1000 dialect 2`, distinctKeys},
		{`ft.search i "@v:[VECTOR_RANGE 1000 $v]" limit 0 0 dialect 2`, firstElement},
		{"ft.aggregate i oak " + sum, lastElement},
		{"ft.aggregate i * groupby 0 reduce count 0 as n", lastElement},
		{"ft.hybrid i search oak vsim @v $v knn 2 k 1000 combine rrf 2 window 1000 limit 0 1", secondElement},
	} {
		reply := n.knn(c.line)
		if reply.IsError() || c.count(reply) != strconv.Itoa(allDocuments) {
			n.T.Errorf("%s: %s: %.200s", when, c.line, servertest.Flat(reply))
		}
	}
}

func plainText(v resp.Value) string     { return strings.TrimLeft(servertest.Flat(v), "+:$") }
func firstElement(v resp.Value) string  { return plainText(v.Elems[0]) }
func secondElement(v resp.Value) string { return plainText(v.Elems[1]) }

func lastElement(v resp.Value) string {
	for len(v.Elems) != 0 {
		v = v.Elems[len(v.Elems)-1]
	}
	return plainText(v)
}

// distinctKeys counts the distinct keys in a NOCONTENT reply. The count must equal the reply's total.
func distinctKeys(v resp.Value) string {
	keys := map[string]bool{}
	for _, key := range v.Elems[1:] {
		keys[key.Str] = true
	}
	if len(keys) != len(v.Elems)-1 || len(keys) != int(v.Elems[0].Int) {
		return "inconsistent"
	}
	return strconv.Itoa(len(keys))
}

// The subtests share one cluster, because forming a cluster is slow.
func TestScatterGather(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	shards := startShards(t)
	fillShards(shards)
	for _, test := range []struct {
		name string
		run  func(*testing.T, []shard)
	}{
		{"Ties", testTies}, {"ShardRatio", testShardRatio}, {"Handshake", testInternalHandshake},
		{"Connections", testInternalConnections}, {"KeyByKey", testKeyByKey}, {"Resharding", testResharding},
		{"Atomic", testAtomicMigration},
	} {
		t.Run(test.name, func(t *testing.T) {
			for i := range shards {
				shards[i].T = t
			}
			test.run(t, shards)
		})
	}
}

// Pages are identical on every coordinator, and together they form the whole result.
func testTies(t *testing.T, shards []shard) {
	for _, line := range []string{
		"ft.search i oak nocontent",
		"ft.search i * nocontent sortby n",
		"ft.search i * nocontent sortby m desc",
		`ft.search i "*=>[KNN 50 @v $v AS d]" nocontent sortby d dialect 2`,
		`ft.search i "*=>[KNN 50 @v $v]" nocontent dialect 2`,
		"ft.aggregate i * load 1 @__key",
		"ft.aggregate i * load 1 @__key sortby 2 @n desc",
		"ft.hybrid i search oak vsim @v $v knn 2 k 50 combine rrf 2 window 70 load 1 @__key",
	} {
		keys := func(n shard, offset, count int) (keys []string) {
			reply := n.knn(fmt.Sprintf("%s limit %d %d", line, offset, count))
			for word := range strings.FieldsSeq(servertest.Flat(reply)) {
				if at := strings.IndexByte(word, '{'); at >= 0 {
					keys = append(keys, strings.TrimRight(word[at:], "]"))
				}
			}
			return keys
		}
		whole := keys(shards[0], 0, allDocuments)
		var paged []string
		for page := range allDocuments / 15 {
			paged = append(paged, keys(shards[page%2], 15*page, 15)...)
		}
		if len(whole) < 50 || !slices.Equal(paged, whole) {
			t.Errorf("%s:\npages %q\nwhole %q", line, paged, whole)
		}
	}
}

// Each shard searches for only its share of K, but for at least K divided by the number of shards.
func testShardRatio(t *testing.T, shards []shard) {
	n := shards[0]
	knn := keysOfSlot(100)
	for _, key := range knn { // the nearest documents are all on one shard
		n.Do("HSET", key, "m", "2", "v", point(-100))
	}
	defer n.Do(append([]string{"DEL"}, knn...)...)
	for ratio, want := range map[string]int{"1": 6, "0.6": 4, "0.01": 3} {
		knn := "*=>[KNN 6 @v $v]=>{$SHARD_K_RATIO: " + ratio + "}"
		for _, argv := range [][]string{
			{"FT.SEARCH", "i", knn, "NOCONTENT", "DIALECT", "2"},
			{"FT.AGGREGATE", "i", knn, "LOAD", "1", "@__key", "DIALECT", "2"},
			servertest.Words("ft.hybrid i search none vsim @v $v knn 4 k 6 shard_k_ratio " + ratio),
		} {
			reply := servertest.Flat(n.Do(append(argv, "PARAMS", "2", "v", point(-100))...))
			if strings.Count(reply, "{") != 6 || strings.Count(reply, "{"+crc.SlotTag(100)+"}") != want {
				t.Errorf("%q: want %d of the nearest: %s", argv, want, reply)
			}
		}
	}
	argv := servertest.Words("ft.profile i hybrid query search none vsim @v $v knn 4 k 6 shard_k_ratio 0.5")
	profiled := n.Do(append(argv, "PARAMS", "2", "v", point(-100))...)
	if reply := servertest.Flat(profiled); strings.Count(reply, "{"+crc.SlotTag(100)+"}") != 3 {
		t.Errorf("FT.PROFILE: want 3 of the nearest: %s", reply)
	}
	for _, ratio := range []string{"0", "-0.1", "1.1", "nan", "many"} {
		reply := n.knn(`ft.search i "*=>[KNN 6 @v $v]=>{$shard_k_ratio: ` + ratio + `}" dialect 2`)
		if !strings.Contains(reply.Str, "Invalid shard k ratio value") {
			t.Errorf("ratio %s: %s", ratio, reply)
		}
	}
}

// On the bus port, only the cluster secret opens a session, and that session never gains a client's privileges.
func testInternalHandshake(t *testing.T, shards []shard) {
	var secret string
	var port int
	secret, port = shards[0].server.Hooks.ClusterSecret(), shards[0].server.Hooks.Layout().Self.Peer.BusPort
	greet := func(with string) (*servertest.Client, string) {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		fmt.Fprint(conn, listen.InternalGreeting+with)
		c := servertest.NewClient(t, conn)
		return c, c.Receive().Str
	}
	c, reply := greet(strings.Repeat("0", len(secret)))
	if !strings.HasPrefix(reply, "WRONGPASS") || !c.Closed() {
		t.Errorf("with another secret: %s", reply)
	}
	c, reply = greet(secret)
	if reply != "OK" {
		t.Fatalf("with the secret: %s", reply)
	}
	for _, line := range []string{"reset", "auth default any", "hello 3 auth default any", "get k", "config get port"} {
		if v := c.Line(line); !strings.HasPrefix(v.Str, "NOPERM") {
			t.Errorf("%s: %s", line, v)
		}
	}
	c.Conn.Close()
}

// Nodes that are saturated with searching clients still answer each other, over a bounded number of connections.
func testInternalConnections(t *testing.T, shards []shard) {
	const each = 60
	var clients []*servertest.Client
	for _, n := range shards {
		for range each {
			c := servertest.NewClient(t, dialUnix(t, n.server.Socket))
			c.Want("ping", "PONG")
			clients = append(clients, c)
		}
		n.Want(fmt.Sprint("config set maxclients ", each+1), "OK")
		defer n.Want("config set maxclients 10000", "OK")
		n.Line("client kill user (superuser)") // forces new peer connections to be opened
	}
	for _, line := range []string{"ft.aggregate i oak withcursor count 1", "ft.search i oak limit 0 0"} {
		for _, c := range clients {
			c.Send(servertest.Words(line)...)
		}
		for _, c := range clients {
			if reply := c.Receive(); reply.IsError() {
				t.Fatalf("%s: %s", line, reply)
			}
		}
	}
	for _, n := range shards {
		if got := n.InfoField("connected_clients"); got != strconv.Itoa(each+1) {
			t.Errorf("connected_clients is %s with %d clients", got, each+1)
		}
		const limit = 2*(16+4) + 1 // queries and control commands from each node, plus one from the previous test
		if got := strings.Count(n.Line("client list").Str, "user=(superuser)"); got > limit {
			t.Errorf("%d internal connections", got)
		}
		one := servertest.NewClient(t, dialUnix(t, n.server.Socket))
		if reply := one.Receive(); reply.Str != "ERR max number of clients reached" {
			t.Errorf("connection beyond the client limit: got %s", reply)
		}
	}
}

func dialUnix(t *testing.T, socket string) net.Conn {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// migrateKeyByKey moves a slot, and calls step after each command.
func migrateKeyByKey(slot int, from, to shard, step func(after string)) {
	do := func(n shard, format string, args ...any) {
		line := fmt.Sprintf(format, args...)
		n.Want(line, "OK")
		step(line)
	}
	do(from, "cluster setslot %d migrating %s", slot, to.id)
	do(to, "cluster setslot %d importing %s", slot, from.id)
	for _, key := range keysOfSlot(slot) {
		do(from, "migrate 127.0.0.1 %s %s 0 60000 copy", to.port(), key) // the state in the middle of a MIGRATE
		do(from, "migrate 127.0.0.1 %s %s 0 60000 replace", to.port(), key)
	}
	do(to, "cluster setslot %d node %s", slot, to.id)
	do(from, "cluster setslot %d node %s", slot, to.id)
}

func testKeyByKey(_ *testing.T, shards []shard) {
	migrateKeyByKey(0, shards[0], shards[1], func(after string) {
		for _, n := range shards {
			n.wantAll("after " + after)
		}
	})
}

// Queries run while slots migrate one after the other.
func testResharding(t *testing.T, shards []shard) {
	done := make(chan struct{})
	defer func() { <-done }()
	reader := shard{Client: servertest.NewClient(t, dialUnix(t, shards[0].server.Socket))}
	go func() {
		defer close(done)
		for slot := 1; slot < filledSlots; slot++ {
			migrateKeyByKey(slot, shards[0], shards[1], func(string) {})
		}
	}()
	for {
		reader.wantAll("while slots migrate")
		select {
		case <-done:
			return
		default:
		}
	}
}

// The copies on the target are ignored before the cutover, and the copies on the source after it.
func testAtomicMigration(_ *testing.T, shards []shard) {
	target, source := shards[0], shards[1]
	source.Want("debug slotmigration prevent-pause 1", "OK")
	source.Want("cluster migrateslots slotsrange 8192 8300 node "+target.id, "OK")
	target.Await("the keys are copied", func() bool {
		return strings.HasPrefix(target.InfoField("db0"), fmt.Sprintf("keys=%d,", filledSlots*docsPerSlot))
	})
	source.wantAll("before the cutover")
	source.Want("debug slotmigration prevent-pause 0", "OK")
	source.Await("the keys are trimmed", func() bool {
		target.wantAll("during the cutover")
		return strings.HasPrefix(source.InfoField("db0"), fmt.Sprintf("keys=%d,", filledSlots*docsPerSlot))
	})
	source.wantAll("after the migration")
}

// A cursor on a node that owned all slots reads local keys, so it must not silently skip keys that have migrated.
func TestCursorAfterSlotsHaveLeft(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		c := ts.Dial()
		c.Want("ft.create i schema t text", "OK")
		for _, key := range keysOfSlot(0) {
			c.Do("HSET", key, "t", "oak")
		}
		id := c.Line("ft.aggregate i * load 1 @t withcursor count 1").Elems[1].Int
		ts.EditSlotMap(func(m *engine.SlotMap) {
			m.Served[0], m.Owner[0], m.Sharded = false, &layout.Endpoint{ID: "other"}, true
		})
		if reply := c.Line(fmt.Sprint("ft.cursor read i ", id)); !strings.HasPrefix(reply.Str, "TRYAGAIN") {
			t.Errorf("got %s", servertest.Flat(reply))
		}
	})
}
