package replica_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// writesOfTwoMeanings have other effects in Redis 8.12 than before.
var writesOfTwoMeanings = []string{
	"DEL sketch", "CMS.INITBYDIM sketch 10 2", "CMS.INCRBY sketch a 5 a 4294967295 a 1",
	"JSON.SET doc $ {}", "MULTI", "JSON.MSET doc $.a 1 doc $.b.c 2", "EXEC",
}

// syncAs sends the empty snapshot of a Redis version.
func (l *masterLinkEnd) syncAs(version string) {
	var file bytes.Buffer
	w := rdb.NewWriter(&file, rdb.WriteOptions{})
	w.Header(rdb.Info{Version: version})
	if err := w.End(); err != nil {
		l.T.Fatal(err)
	}
	l.write("+FULLRESYNC " + testID + " 0\r\n$EOF:" + testMark + "\r\n" + file.String() + testMark)
	l.acked(0)
}

// sendFirstWrites begins the stream with the given commands, and waits until they are applied.
func (l *masterLinkEnd) sendFirstWrites(lines []string) {
	var stream []byte
	for _, line := range lines {
		stream = resp.AppendCommand(stream, strings.Fields(line)...)
	}
	l.write(string(stream))
	l.acked(len(stream))
}

func TestMeaningDependsOnVersionOfMaster(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, test := range []struct{ version, count, errors string }{
			{"8.8.0", "*[:4294967295 ]", "0"},
			{"8.12.0", "*[:6 ]", "1"},
		} {
			disk := faulty.New(1)
			ts, m := servertest.StartWithAOF(t, disk), newFakeMaster(t)
			c := ts.Dial()
			c.Want(m.replicaofCommand(), "OK")
			l := m.accept()
			l.syncAs(test.version)
			c.AwaitField("aof_rewrite_scheduled", "0")
			c.AwaitField("aof_rewrite_in_progress", "0")
			l.Conn.Close()
			l = m.accept()
			l.write("+CONTINUE " + testMark + "\r\n") // another Redis has taken over
			l.sendFirstWrites(writesOfTwoMeanings)
			c.Want("CMS.QUERY sketch a", test.count)
			c.AwaitField("unexpected_error_replies", test.errors)
			want := c.Digest()
			ts.StopAfterAOFWrite()
			if got := servertest.StartWithAOF(t, disk).Dial().Digest(); got != want {
				t.Errorf("%s: %s after the restart, %s before", test.version, got, want)
			}
		}
	})
}

func TestMeaningPassesToReplicasUntilPromotion(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		m := newFakeMaster(t)
		first, second := servertest.Start(t, 1).Dial(), servertest.Start(t, 1).Dial()
		first.Want("config set repl-diskless-sync-delay 0", "OK")
		first.Want(m.replicaofCommand(), "OK")
		l := m.accept()
		l.syncAs("8.12.0")
		port := strconv.Itoa(servertest.FreePort(t))
		first.Want("config set port "+port, "OK")
		second.Want("replicaof 127.0.0.1 "+port, "OK")
		second.AwaitField("master_link_status", "up")
		l.sendFirstWrites(writesOfTwoMeanings)
		second.AwaitField("unexpected_error_replies", "1")
		second.Want("CMS.QUERY sketch a", "*[:6 ]")

		first.Want("replicaof no one", "OK")
		first.AwaitField("sync_partial_ok", "1")
		for _, line := range writesOfTwoMeanings {
			first.Line(line)
		}
		first.Want("wait 1 0", "1")
		second.Want("CMS.QUERY sketch a", "*[:4294967295 ]")
		second.AwaitField("unexpected_error_replies", "1")
	})
}
