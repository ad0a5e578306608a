package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

const (
	chaosNodeTimeout = 1500 * time.Millisecond
	// staticKeys is the number of keys in each migrating slot that are written only once.
	staticKeys = 100
)

// chaos is a cluster of three masters with one replica each, whose slots keep migrating.
type chaos struct {
	t         *testing.T
	rng       *rand.Rand
	nodes     []*node
	addresses []string // node addresses, for use by other goroutines
	network   network
	slots     []int
	moves     atomic.Int64 // number of observed ownership changes
	killedWon int          // elections won by processes that were later killed
}

// Slots migrate in all directions while clients write to them, and nodes are killed, paused, partitioned and failed
// over. A write may be lost only in an unplanned failover that happens before a replica has acknowledged the write.
func TestMigrationChaos(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for failovers")
	}
	ch := startChaos(t)
	defer ch.logElections()
	faults := []struct {
		name     string
		graceful bool // failovers in this phase must not lose writes
		run      func(victim int)
	}{
		{"no fault", false, func(int) { ch.sleep(time.Second) }},
		{"manual failover", true, ch.failOver},
		{"kill", false, ch.kill},
		{"pause", false, ch.pause},
		{"isolate a node", false, func(victim int) { ch.isolate(victim, len(ch.nodes)) }},
		{"cut some links", false, func(victim int) { ch.isolate(victim, 2) }},
	}
	writes, lost, failovers := 0, 0, 0
	rounds := campaign.Size(t, 30)
	for round := range rounds {
		fault, victim := faults[round%len(faults)], ch.rng.IntN(len(ch.nodes))
		elections := ch.elections()
		writers := ch.injectFault(func() { fault.run(victim) })
		ch.settle()
		failedOver := ch.elections() != elections
		if failedOver {
			failovers++
		}
		for _, w := range writers {
			writes += len(w.acked)
			lost += ch.verify(w, failedOver && !fault.graceful)
		}
		if t.Failed() {
			t.Fatalf("in round %d: %s, node %d", round, fault.name, victim)
		}
	}
	t.Logf("%d rounds, %d migrations, %d failovers, %d writes, of which %d were lost that no replica had acknowledged",
		rounds, ch.moves.Load(), failovers, writes, lost)
}

func startChaos(t *testing.T) *chaos {
	ch := &chaos{t: t, rng: rand.New(rand.NewPCG(campaign.Seed(t), 1))}
	for i := range 6 {
		n := newNode(t)
		// Without fsync the file still survives a kill, and migrations do not wait for the disk.
		n.args = append(n.args, "--cluster-node-timeout", fmt.Sprint(chaosNodeTimeout.Milliseconds()),
			"--appendfsync", "no", "--cluster-allow-replica-migration", "no", "--cluster-replica-validity-factor", "0")
		ch.network.attach(t, n, i)
		n.launch(t, oracle.Ours(t))
		ch.nodes, ch.addresses = append(ch.nodes, n), append(ch.addresses, n.Addr)
		ch.slots = append(ch.slots, i*slots/6+1)
	}
	join(t, ch.nodes[:3], ch.nodes[3:])
	ch.settle()
	for _, slot := range ch.slots {
		owner := serving(t, ch.nodes, slot)
		for i := range staticKeys {
			owner.c.Must(t, "SET", fmt.Sprint(keyOf(slot), i), "value")
		}
		owner.c.Must(t, "WAIT", "1", "0")
	}
	return ch
}

func keyOf(slot int) string { return "{" + crc.SlotTag(slot) + "}" }

// sleep sleeps for a random duration below limit.
func (ch *chaos) sleep(limit time.Duration) { time.Sleep(time.Duration(ch.rng.Int64N(int64(limit)))) }

// outage sleeps for a random duration that is long enough for a failover about half of the time.
func (ch *chaos) outage() { ch.sleep(4 * chaosNodeTimeout) }

func (ch *chaos) failOver(victim int) {
	for i := range ch.nodes {
		if reply, err := ch.nodes[(victim+i)%len(ch.nodes)].c.Do("CLUSTER", "FAILOVER"); err == nil && !reply.IsError() {
			break
		}
	}
	time.Sleep(time.Second)
}

func (ch *chaos) kill(victim int) {
	n := ch.nodes[victim]
	ch.killedWon += n.electionsWon()
	n.kill(ch.t)
	ch.outage()
	n.launch(ch.t, oracle.Ours(ch.t))
}

func (ch *chaos) pause(victim int) {
	pid := ch.nodes[victim].PID()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		ch.t.Fatal(err)
	}
	defer syscall.Kill(pid, syscall.SIGCONT)
	ch.outage()
}

// isolate partitions a node from n random nodes.
func (ch *chaos) isolate(victim, n int) {
	for _, other := range ch.rng.Perm(len(ch.nodes))[:n] {
		ch.network.partition(victim, other)
	}
	ch.outage()
	ch.network.heal()
}

// elections returns the total number of elections won.
func (ch *chaos) elections() int {
	count := ch.killedWon
	for _, n := range ch.nodes {
		count += n.electionsWon()
	}
	return count
}

func (n *node) electionsWon() int { return strings.Count(n.Log.String(), "Failover election won") }

var aboutRoles = regexp.MustCompile(`(?m)^.*(?i:failover|reconfiguring|stood still|as failing|not known).*$`)

// logElections logs each node's latest messages about roles and epochs if the test has failed.
func (ch *chaos) logElections() {
	for i, n := range ch.nodes {
		if ch.t.Failed() && n.Server != nil {
			lines := aboutRoles.FindAllString(n.Log.String(), -1)
			ch.t.Logf("node %d, %s:\n%s", i, n.id, strings.Join(lines[max(0, len(lines)-40):], "\n"))
		}
	}
}

// injectFault starts a writer and repeated migrations for each slot, waits until all are active, and then runs fault.
func (ch *chaos) injectFault(fault func()) []*writer {
	var stop atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer stop.Store(true)
	var writers []*writer
	for _, slot := range ch.slots {
		w := &writer{slot: slot, acked: map[int]bool{}}
		writers = append(writers, w)
		writerRNG, moverRNG := rand.New(rand.NewPCG(ch.rng.Uint64(), 0)), rand.New(rand.NewPCG(ch.rng.Uint64(), 0))
		running.Go(func() { w.run(ch.addresses, writerRNG, &stop) })
		running.Go(func() { ch.migrate(slot, moverRNG, &stop) })
	}
	before := ch.moves.Load()
	oracle.Eventually(ch.t, "slots migrate", func() bool { return ch.moves.Load() > before+3 })
	ch.sleep(100 * time.Millisecond)
	fault()
	ch.sleep(500 * time.Millisecond)
	return writers
}

// redirectClient is a client that follows redirections and tries other nodes when a node does not respond.
type redirectClient struct {
	addresses []string
	rng       *rand.Rand
	at        string
	c         *oracle.Client
}

// do sends a command to the current node. If ok is false, the command must be retried, although it may have been
// executed.
func (f *redirectClient) do(argv ...string) (reply oracle.Reply, ok bool) {
	if f.at == "" {
		f.at = f.addresses[f.rng.IntN(len(f.addresses))]
	}
	var err error
	if f.c == nil {
		var conn net.Conn
		if conn, err = net.Dial("tcp", f.at); err == nil {
			f.c = oracle.NewClient(conn)
			f.c.Timeout = time.Second
		}
	}
	if err == nil {
		reply, err = f.c.Do(argv...)
	}
	if err == nil && !reply.IsError() {
		return reply, true
	}
	f.close()
	f.at = ""
	if words := strings.Fields(string(reply.Text)); len(words) == 3 && words[0] == "MOVED" {
		f.at = words[2]
	}
	time.Sleep(5 * time.Millisecond)
	return reply, false
}

func (f *redirectClient) close() {
	if f.c != nil {
		f.c.Close()
		f.c = nil
	}
}

// migrate repeatedly moves a slot between masters, using Redis's or Valkey's commands.
func (ch *chaos) migrate(slot int, rng *rand.Rand, stop *atomic.Bool) {
	source := redirectClient{addresses: ch.addresses, rng: rng}
	defer source.close()
	number, owner := strconv.Itoa(slot), ""
	for ; !stop.Load(); time.Sleep(20 * time.Millisecond) {
		if _, ok := source.do("EXISTS", keyOf(slot)); !ok {
			continue
		}
		if owner != "" && owner != source.at {
			ch.moves.Add(1)
		}
		owner = source.at
		i := rng.IntN(len(ch.addresses)) // the command is rejected if this picks a replica or the source
		if slot%2 == 0 {
			source.do("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", ch.nodes[i].id)
			source.at = owner
			continue
		}
		target := redirectClient{at: ch.addresses[i]}
		target.do("CLUSTER", "MIGRATION", "IMPORT", number, number)
		target.close()
	}
}

// writer appends ascending numbers to a list.
type writer struct {
	slot  int
	acked map[int]bool // true if a replica has also acknowledged the number
}

func (w *writer) run(addresses []string, rng *rand.Rand, stop *atomic.Bool) {
	f := redirectClient{addresses: addresses, rng: rng}
	defer f.close()
	for n := 0; !stop.Load(); n++ {
		if _, ok := f.do("RPUSH", keyOf(w.slot), strconv.Itoa(n)); !ok {
			continue
		}
		w.acked[n] = false
		if n%2 == 0 {
			reply, ok := f.do("WAIT", "1", "50")
			replicas, _ := reply.Int()
			w.acked[n] = ok && replicas == 1
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// settle waits until no slot migrates, all nodes agree, and each master has a replica that is in sync.
func (ch *chaos) settle() {
	ch.t.Helper()
	why := ""
	defer func() {
		if why != "" {
			ch.t.Log(why)
		}
	}()
	oracle.Eventually(ch.t, "the cluster settles", func() bool {
		why = ch.unsettled()
		time.Sleep(20 * time.Millisecond)
		return why == ""
	})
}

func (ch *chaos) unsettled() (why string) {
	var first string
	for i, n := range ch.nodes {
		reply, err := n.c.Do("CLUSTER", "INFO")
		info := string(reply.Text)
		if err != nil || !strings.Contains(info, "cluster_state:ok") || !strings.Contains(info, "active_tasks:0\r") ||
			!strings.Contains(info, "active_trim_running:0") {
			return fmt.Sprintf("node %d: %v\n%s\n%s", i, err, info, n.Log.Tail())
		}
		view := n.view(ch.t)
		if i == 0 {
			first = view
		}
		if view != first || strings.Contains(view, "fail") || strings.Count(view, "slave") != 3 {
			return fmt.Sprintf("node 0 sees\n%s\nand node %d\n%s", first, i, view)
		}
		if n.c.Info(ch.t, "role") == "master" && !strings.Contains(n.c.Info(ch.t, "slave0"), "state=online") {
			return fmt.Sprintf("node %d has no replica", i)
		}
	}
	return ""
}

// view returns this node's view of the roles and slots of all nodes.
func (n *node) view(t *testing.T) string {
	var lines []string
	for line := range strings.Lines(string(n.c.Must(t, "CLUSTER", "NODES").Text)) {
		words := strings.Fields(strings.Replace(line, "myself,", "", 1))
		lines = append(lines, fmt.Sprint(words[:4], words[8:]))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// verify checks the keys in a writer's slot, deletes the writer's list, and returns the number of acknowledged writes
// that are missing. If mayLose is set, writes that no replica acknowledged are allowed to be missing.
func (ch *chaos) verify(w *writer, mayLose bool) (lost int) {
	t, key := ch.t, keyOf(w.slot)
	f := redirectClient{addresses: ch.addresses, rng: ch.rng}
	defer f.close()
	must := func(argv ...string) (reply oracle.Reply) {
		oracle.Eventually(t, argv[0]+" succeeds", func() (ok bool) {
			reply, ok = f.do(argv...)
			return ok
		})
		return reply
	}
	missing, previous := maps.Clone(w.acked), -1
	for _, element := range must("LRANGE", key, "0", "-1").Elems {
		n, _ := strconv.Atoi(string(element.Text))
		if n <= previous {
			t.Errorf("slot %d: write %d follows write %d", w.slot, n, previous)
		}
		delete(missing, n)
		previous = n
	}
	for n, replicated := range missing {
		if replicated || !mayLose {
			t.Errorf("slot %d: write %d is lost, and %d in all; a replica had it: %v", w.slot, n, len(missing), replicated)
			break
		}
	}
	exists := []string{"EXISTS"}
	for i := range staticKeys {
		exists = append(exists, fmt.Sprint(key, i))
	}
	if n, _ := must(exists...).Int(); n != staticKeys {
		t.Errorf("slot %d has %d of its %d old keys", w.slot, n, staticKeys)
	}
	oracle.Eventually(t, "the list is deleted on the replica too", func() bool {
		must("DEL", key)
		reply, ok := f.do("WAIT", "1", "500")
		replicas, _ := reply.Int()
		return ok && replicas == 1
	})
	return len(missing)
}
