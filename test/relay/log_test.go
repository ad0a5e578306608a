package relay

import (
	"bytes"
	"math"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/persist/wal"
	"vermilion/internal/server/engine/changelog"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

func TestSessionsInDoubtAreClosedUntilTheFormatHasReceipts(t *testing.T) {
	simulate(t, grouptest.Options{Args: []string{"--raft-max-log-format", "5"}}, func(t *testing.T, s *stage) {
		address := s.startRelay().addr
		c, writer := s.dial(address), s.dial(address)
		c.Must(t, "SELECT", "1")
		s.failOver(func() { send(t, writer, "INCR n") })
		wantClosed(t, writer)
		oracle.Want(t, c, "1", "INCR", "n")

		for _, n := range s.Nodes {
			n.Args = []string{"--raft-max-log-format", "6"}
		}
		leader := s.AwaitHealthy(t)
		for _, n := range append(s.Others(leader), leader) {
			n.Stop(t)
			s.AwaitLeader(t)
			oracle.Want(t, c, "PONG", "PING") // the last link is opened before the switch
			n.Start(t)
			s.AwaitHealthy(t)
		}
		oracle.AwaitPart(t, s, "raft_log_format:6", "INFO", "raft")
		time.Sleep(time.Second)
		s.failOver(func() { send(t, c, "INCR n") })
		wantReplies(t, c, "2")
	})
}

// A crash can end the log after any batch, but hardly ever does between two particular ones. So this test reads the
// log. Other loops commit the relayed client's write buffer, because they use its key, and hold back writes that it has
// counted.
func TestReceiptsAreInPlace(t *testing.T) {
	simulate(t, grouptest.Options{Args: []string{"--io-threads", "4"}}, func(t *testing.T, s *stage) {
		const rounds = 300
		leader, relayed := s.AwaitLeader(t), s.dial(s.startRelay().addr)
		relayed.Must(t, "SELECT", "1")
		var clients sync.WaitGroup
		repeat := func(c *oracle.Client, commands func(i string) [][]string) {
			clients.Go(func() {
				for i := range rounds {
					if _, err := run(c, commands(strconv.Itoa(i))); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		repeat(relayed, func(i string) [][]string {
			return [][]string{{"DBSIZE"}, {"SET", "shared", "relayed first"}, {"SET", "shared", "relayed" + i}}
		})
		for j := range 6 {
			c := s.dial(leader.Addr)
			c.Must(t, "SELECT", "1")
			repeat(c, func(i string) (commands [][]string) {
				for k := range 4 {
					commands = append(commands, []string{"SET", "counted:" + i + strconv.Itoa(10+j*4+k), "v"})
				}
				return commands[:1+j%4]
			})
			reader := s.dial(leader.Addr)
			reader.Must(t, "SELECT", "1")
			repeat(reader, func(string) [][]string { return [][]string{{"GET", "shared"}} })
		}
		clients.Wait()
		leader.Stop(t)
		if counts := checkReceipts(t, readLog(t, host(leader))); counts != rounds {
			t.Errorf("the log has %d replies to DBSIZE, want %d", counts, rounds)
		}
	})
}

var countReply = regexp.MustCompile(`:(\d+)\r\n\+OK`)

// checkReceipts expects each relayed write to be logged together with its receipt, and each key before a reply that has
// counted it. It returns the number of such replies.
func checkReceipts(t *testing.T, records []changelog.Record) (counts int) {
	t.Helper()
	keys, unanswered, pipelines := 1, 0, 0
	for _, r := range records {
		if r.Kind == changelog.Receipts {
			unanswered -= min(unanswered, bytes.Count(r.Data, []byte("+OK")))
		}
		if unanswered != 0 {
			t.Fatalf("a write is followed by %.100q instead of its receipt", r.Data)
		}
		keys += bytes.Count(r.Data, []byte("counted:"))
		unanswered = bytes.Count(r.Data, []byte("relayed"))
		for _, match := range countReply.FindAllSubmatch(r.Data, -1) {
			counts++
			if revealed, _ := strconv.Atoi(string(match[1])); revealed > keys {
				t.Fatalf("a receipt reveals %d keys, but the log has only %d before it", revealed, keys)
			}
		}
		pipelines += bytes.Count(r.Data, []byte("relayed first"))
		if r.Kind == changelog.Receipts && counts != pipelines {
			t.Fatalf("the first writes of %d pipelines are logged, but the receipts of %d", pipelines, counts)
		}
	}
	return counts
}

// readLog returns the records in the log of a node that has stopped. All batches must be small.
func readLog(t *testing.T, n *world.Node) (records []changelog.Record) {
	t.Helper()
	const entryHeader = 25
	log, err := wal.Open(n.Disk(), world.Dir+"/raft/wal", wal.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	first, _ := log.FirstIndex()
	last, _ := log.LastIndex()
	entries, err := log.Entries(first, last+1, math.MaxUint64)
	for _, e := range entries {
		for data := e.GetData()[min(entryHeader, len(e.GetData())):]; e.GetType() == raftpb.EntryNormal &&
			len(data) != 0 && err == nil; {
			var r changelog.Record
			r, data, err = changelog.CutRecord(data)
			records = append(records, r)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return records
}
