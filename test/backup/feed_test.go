package backup

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/store"
	"vermilion/internal/tools/remote"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// A feedLine is a line of log --json.
type feedLine struct {
	Checkpoint, Error, Position string
	DB                          int
	Command                     []exactBytes
}

type exactBytes string

func (b *exactBytes) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(b))
	}
	var binary struct{ Base64 []byte }
	err := json.Unmarshal(text, &binary)
	*b = exactBytes(binary.Base64)
	return err
}

func (l feedLine) args() (args []string) {
	for _, arg := range l.Command {
		args = append(args, string(arg))
	}
	return args
}

// A consumer keeps a copy of a source in a single server, as the guide describes.
type consumer struct {
	t       *testing.T
	repo    *repository
	replica *viewer
	start   []string // the options that continue the copy
	kills   atomic.Int64
}

// newConsumer takes the starting copy.
func newConsumer(r *repository) *consumer {
	t := r.t
	c := &consumer{t: t, repo: r, replica: newViewer(t, tooltest.Ours(t))}
	var result struct{ Positions []string }
	decode(t, r.must("restore", "--json", "--target", c.replica.Addr), &result)
	c.start = []string{"--from", strings.Join(result.Positions, ",")}
	return c
}

// consume runs the feed, and kills it when done is closed, or some lines after its first new checkpoint. The changes
// since the last checkpoint are lost then.
func (c *consumer) consume(client *oracle.Client, lines int, done <-chan struct{}) error {
	var stderr tooltest.Output
	feed, stdout := io.Pipe()
	args := append([]string{"log", c.repo.readFrom, "--follow", "--json"}, c.start...)
	tool := tooltest.Command{Program: "redis-backup", Args: args, Stdout: stdout, Stderr: &stderr}.Start(c.t)
	go func() {
		select {
		case <-done:
			tool.Kill()
		case <-tool.Ended():
		}
		stdout.Close()
	}()
	err := c.apply(client, feed, lines)
	tool.Signal(os.Kill)
	feed.Close()
	if status := tool.Kill(); status != tooltest.Killed {
		return fmt.Errorf("log %q has ended with status %d: %s", c.start, status, &stderr)
	}
	return err
}

func (c *consumer) apply(client *oracle.Client, feed io.Reader, lines int) error {
	var batch [][]string
	for in, checkpoints := bufio.NewReader(feed), 0; lines > 0; {
		if checkpoints > 1 { // the first one repeats the start
			lines--
		}
		text, err := in.ReadBytes('\n')
		if err != nil {
			return nil //nolint:nilerr // the feed has ended, and consume finds out why
		}
		var line feedLine
		if err := json.Unmarshal(text, &line); err != nil || line.Error != "" {
			return fmt.Errorf("log %q has printed %q", c.start, text)
		}
		if line.Checkpoint == "" {
			if name := strings.ToLower(line.args()[0]); strings.HasPrefix(name, "restore") || name == "unlink" {
				return fmt.Errorf("no client has sent %s", text)
			}
			batch = append(batch, []string{"SELECT", strconv.Itoa(line.DB)}, line.args())
			continue
		}
		reply, err := pipeline(client, inTransaction(batch...)...)
		if err != nil || reply.IsError() || slices.ContainsFunc(reply.Elems, oracle.Reply.IsError) {
			return fmt.Errorf("applying %q: %s, %w", batch, reply, err)
		}
		batch, c.start = nil, []string{"--after", line.Checkpoint}
		checkpoints++
	}
	c.kills.Add(1)
	return nil
}

// run consumes the feed until the test ends. It is killed the given number of times.
func (c *consumer) run(kills int) {
	client, rng := c.replica.Client(c.t), rand.New(rand.NewPCG(campaign.Seed(c.t), 1))
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; i <= kills; i++ {
			lines := 1 + rng.IntN(10)
			if i == kills {
				lines = 1 << 30
			}
			if err := c.consume(client, lines, done); err != nil {
				c.t.Error(err)
				return
			}
		}
	})
	c.t.Cleanup(func() {
		close(done)
		running.Wait()
	})
}

// awaitCopyOf waits until the copy has the digest of what the masters have together.
func (c *consumer) awaitCopyOf(masters ...*oracle.Client) {
	t := c.t
	whole := newViewer(t, tooltest.Ours(t))
	for _, master := range masters {
		for _, key := range master.Must(t, "KEYS", "*").Elems {
			whole.c.Must(t, "RESTORE", string(key.Text), "0", string(master.Must(t, "DUMP", string(key.Text)).Text))
		}
	}
	want := whole.c.Must(t, "DEBUG", "DIGEST").String()
	tooltest.Eventually(t, "that the copy has the digest of the source", func() bool {
		return t.Failed() || c.replica.c.Must(t, "DEBUG", "DIGEST").String() == want
	})
	t.Logf("%d kills, %s keys", c.kills.Load(), whole.c.Must(t, "DBSIZE"))
}

// writeInOrder sends writes to a cluster until stop is called. A copy in which one of them is missing, repeated or out
// of order differs for good, unless its key is deleted. Half of them go to the account in hot.
func writeInOrder(t *testing.T, nodes []string, hot *atomic.Int64) (stop func()) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 2))
	cluster := anyServer(t)
	conns, owners := map[string]*remote.Conn{}, map[int]string{}
	send := func(host string, commands [][]string) (redirection []string, err error) {
		if conns[host] == nil {
			if conns[host], err = cluster.Dial(host); err != nil {
				return nil, err
			}
		}
		for _, command := range commands {
			conns[host].Send(command...)
		}
		err = conns[host].Flush()
		for i := 0; i < len(commands) && err == nil; i++ {
			reply, readErr := conns[host].Reply()
			if err = readErr; strings.HasPrefix(reply.Str, "MOVED ") || strings.HasPrefix(reply.Str, "ASK ") {
				redirection = strings.Fields(reply.Str)
			}
		}
		if err != nil {
			conns[host].Close()
			delete(conns, host)
		}
		return redirection, err
	}
	write := func(account int, commands ...[]string) {
		if owners[account] == "" {
			owners[account] = nodes[rng.IntN(len(nodes))]
		}
		switch to, err := send(owners[account], commands); {
		case err != nil:
			delete(owners, account)
		case to == nil:
		case to[0] == "MOVED":
			owners[account] = to[2]
		default:
			_, _ = send(to[2], slices.Insert(commands, 0, []string{"ASKING"})) // the source decides what was written
		}
	}
	done := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-time.After(2 * time.Millisecond):
			}
			account := []int{rng.IntN(accounts), int(hot.Load())}[i%2]
			tag, text := tagOf(account), fmt.Sprint("\xff", i)
			switch rng.IntN(5) {
			case 0:
				write(account, []string{"DEL", tag + "deleted"})
			case 1:
				write(account, []string{"APPEND", tag + "deleted", text})
			case 2:
				both := inTransaction([]string{"APPEND", tag + "a", text}, []string{"APPEND", tag + "b", text})
				write(account, both...)
			default:
				write(account, []string{"APPEND", tag + "a", text})
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		writer.Wait()
		for _, c := range conns {
			if c != nil {
				c.Close()
			}
		}
	})
	t.Cleanup(stop)
	return stop
}

// A consumer that is killed again and again builds a true copy of a cluster, through failovers and both kinds of
// migration, also those that the backup has only caught up with.
func TestFeedOfCluster(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		c := startCluster(t)
		p := c.repo.follow(c.masters[0].Addr, "--merge-interval", "2s", "--upload-interval", "200ms")
		var addresses []string
		for _, s := range c.nodes() {
			addresses = append(addresses, s.Addr)
		}
		c.repo.awaitBase(len(c.masters))
		var hot atomic.Int64
		stopWriting := writeInOrder(t, addresses, &hot)
		for _, master := range c.masters {
			c.repo.awaitStored(positionOf(t, master.Client(t)))
		}
		consumer, kills := newConsumer(c.repo), campaign.Size(t, 100)
		consumer.run(kills)
		onHotSlot := func(migrate func()) func() {
			return func() {
				seed := c.rng.Uint64() // so that migrate chooses the same account
				hot.Store(int64(rand.New(rand.NewPCG(seed, 0)).IntN(accounts)))
				c.rng = rand.New(rand.NewPCG(seed, 0))
				migrate()
			}
		}
		atomically := onHotSlot(c.migrateAtomically)
		byKey := onHotSlot(func() { c.migrateKeys(func() { time.Sleep(100 * time.Millisecond) }) })
		unobserved := func() {
			p.kill()
			atomically()
			byKey()
			p.start()
			for _, master := range c.masters {
				c.repo.awaitStored(positionOf(t, master.Client(t)))
			}
		}
		for round := 0; !t.Failed() && (round == 0 || consumer.kills.Load() < int64(kills)); round++ {
			for _, event := range []func(){atomically, byKey, c.failOver, byKey, atomically, unobserved} {
				event()
			}
		}
		stopWriting()
		consumer.awaitCopyOf(c.masters[0].Client(t), c.masters[1].Client(t))
	})
}

// The same holds for a durable cluster whose leaders are killed, and which a shard joins.
func TestFeedOfDurableCluster(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d := newDurable(t, grouptest.Options{ElectionTimeout: 500 * time.Millisecond})
		groups := []*grouptest.Group{d.NewGroup(t), d.NewGroup(t), d.NewGroup(t)}
		d.Assemble(t, groups[:2]...)
		d.trackedWriter = newTrackedWriter(t, 200, groups...)
		d.trackedWriter.fill()
		d.repo.follow(groups[0].Nodes[0].Addr, "--upload-interval", "200ms")
		d.repo.awaitBase(2)
		stopWriting := writeInOrder(t, d.trackedWriter.nodes, new(atomic.Int64))
		awaitStored := func(groups ...*grouptest.Group) {
			for _, g := range groups {
				d.repo.awaitStored(positionIn(g.Must(t, "INFO", "replication")))
			}
		}
		awaitStored(d.Shards...)
		consumer, kills := newConsumer(d.repo), campaign.Size(t, 100)
		consumer.run(kills)
		d.Join(t, groups[2])
		awaitStored(groups[2])
		for i := 0; !t.Failed() && (i < 2 || consumer.kills.Load() < int64(kills)); i++ {
			d.Move(t, groups[(i+2)%3], 0, 999)
			failOver(t, groups[i%3])
		}
		stopWriting()
		d.AwaitSettled(t)
		consumer.awaitCopyOf(copiesOf(t, groups)...)
	})
}

// The stream of Redis does not tell a migration from the writes of clients.
func TestFeedRefusesClusterWithoutNotes(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	r, m := inDirectory(t), startMember(t, oracle.Named(t, oracletest.Redis88))
	tooltest.FormCluster(t, []string{m.Addr}, nil)
	r.follow(m.Addr)
	r.awaitBase(1)
	start := positionOf(t, m.c)
	m.do(t, "SET key value")
	r.awaitStored(positionOf(t, m.c))
	_, err := r.do("log", "--from", start.String())
	wantRefusalWith(t, err, "does not tell slot migrations from writes")
}

// Binary keys and values are printed exactly. Messages are neither printed nor stored, and change no position.
func TestLogHasBytesButNoMessages(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, source := inDirectory(t), serve(t, tooltest.Ours(t))
		c := source.Client(t)
		p := r.follow(source.Addr)
		r.awaitBase(1)
		writes := [][]string{{"SET", "k\xfe", "\x80\"\\\n\u2028"}, {"SET", "k\xff", "é\"\\\n\x00\u2028"}}
		c.Must(t, writes[0]...)
		c.Must(t, "PUBLISH", "private channel", strings.Repeat("private", 100_000))
		p.stop()
		p.start() // it compares the end of the log with the source's stream
		_, err := pipeline(c, inTransaction([]string{"SPUBLISH", "private", "private"}, writes[1])...)
		check(t, err)
		end := positionOf(t, c)
		r.awaitStored(end)
		p.stop()

		var got [][]string
		for text := range bytes.Lines(r.must("log", "--json")) {
			var line feedLine
			decode(t, text, &line)
			got = append(got, line.args())
		}
		if !slices.EqualFunc(got, writes, slices.Equal) {
			t.Errorf("got %.40q, want %q", got, writes)
		}
		repo, err := format.Open(store.NewDir(r.dir))
		check(t, err)
		catalog, err := repo.Catalog(t.Context())
		check(t, err)
		ranges := catalog.Ranges()
		log, err := catalog.OpenLog(t.Context(), end.id, ranges[0].Start, end.offset)
		check(t, err)
		stored, err := io.ReadAll(log)
		if err != nil || len(ranges) != 1 || bytes.Contains(stored, []byte("private")) {
			t.Errorf("got %d ranges, %v, and the log %.200q", len(ranges), err, stored)
		}
		v := newViewer(t, tooltest.Ours(t))
		check(t, v.restore(r, "--before", end.String()))
		if v.c.Digest(t) != c.Digest(t) {
			t.Error("the restore differs from the source")
		}
	})
}
