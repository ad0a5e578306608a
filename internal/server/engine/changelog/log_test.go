package changelog

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/testutil/faulty"
)

// begin returns a log that feeds an append-only file and a replication stream. read returns the content of both.
func begin(t *testing.T) (l *Log, w *keyspace.Worker, read func() (file, stream string)) {
	t.Helper()
	space, err := keyspace.New(keyspace.Options{Databases: 16, Stripes: 1, Config: config.Defaults()})
	if err != nil {
		t.Fatal(err)
	}
	w = space.NewWorker()
	t.Cleanup(func() {
		w.CloseGate()
		space.Release(w)
	})
	disk := faulty.New(1)
	set := aof.NewSet(aof.Options{FS: disk, DirName: "d", FileName: "a", Logf: func(logfile.Level, string, ...any) {}})
	file, err := set.Open(aof.LogOptions{Now: time.Now()}, false, func(fsys.File) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	l = New(space, 1<<20)
	l.Stream.CreateBacklog()
	l.UpdateReplicaSink()
	l.SetAOF(file)
	reader := l.Stream.ReaderAtEnd()
	return l, w, func() (string, string) {
		if err := file.Close(); err != nil {
			t.Fatal(err)
		}
		f, err := disk.OpenFile("d/a.1.incr.aof", os.O_RDONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		return commands(t, f), commands(t, bytes.NewReader(reader.AppendTo(nil, 1<<20)))
	}
}

// commands returns the commands in log, separated by vertical bars.
func commands(t *testing.T, log io.Reader) string {
	t.Helper()
	var lines []string
	for r := aof.NewReader(log, 0); ; {
		args, err := r.Next()
		if err == io.EOF {
			return strings.Join(lines, "|")
		}
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, string(bytes.Join(args, []byte(" "))))
	}
}

func words(line string) (argv [][]byte) { return bytes.Fields([]byte(line)) }

// TestSinksReceiveWrites checks that the AOF and the replicas receive each write once, in order and in the right
// database, and that atomic writes form one transaction. Some writes go to only one sink.
func TestSinksReceiveWrites(t *testing.T) {
	l, w, read := begin(t)
	log := func(to keyspace.LogTarget, db int, line string) {
		w.LogTo = to
		w.Log(db, words(line)...)
		w.LogTo = keyspace.ToAll
	}
	log(keyspace.ToAll, 0, "SET a 1")
	log(keyspace.ToAll, 0, "SET a 2")
	log(keyspace.ToAll, 3, "SET b 1")
	w.BeginUnit()
	log(keyspace.ToAll, 2, "SET c 1")
	log(keyspace.ToAOF, 2, "SET file 1")
	log(keyspace.ToReplicas, 4, "SET replicas 1")
	w.EndUnit()
	log(keyspace.ToReplicas, 4, "SET replicas 2")
	log(keyspace.ToAOF, 4, "SET file 2")
	l.Replicate(-1, words("PING")...)
	log(keyspace.ToAll, 4, "SET d 1")

	if reach := l.Offsets(); reach.Stream != l.Stream.State().Offset || reach.File == 0 {
		t.Errorf("Offsets = %+v, want stream offset %d and a nonzero file offset", reach, l.Stream.State().Offset)
	}
	const begin = "SELECT 0|SET a 1|SET a 2|SELECT 3|SET b 1|MULTI|SELECT 2|SET c 1|"
	file, stream := read()
	if want := begin + "SET file 1|EXEC|SELECT 4|SET file 2|SET d 1"; file != want {
		t.Errorf("the file has\n%s, want\n%s", file, want)
	}
	if want := begin + "SELECT 4|SET replicas 1|EXEC|SET replicas 2|PING|SET d 1"; stream != want {
		t.Errorf("the stream has\n%s, want\n%s", stream, want)
	}
}

// TestNewFileSelectsItsDatabase checks that a newly attached file starts with a SELECT. Writes are not propagated while
// there is no file, or to the stream while the server is a replica.
func TestNewFileSelectsItsDatabase(t *testing.T) {
	l, w, read := begin(t)
	file := l.File.dst.(*aof.Log)
	w.Log(5, words("SET a 1")...)
	l.SetAOF(nil)
	w.Log(5, words("SET b 1")...)
	l.SetAOF(file)
	l.SetIsMaster(false) // a replica's stream consists of its master's bytes
	w.Log(5, words("SET c 1")...)
	got, stream := read()
	if want := "SELECT 5|SET a 1|SELECT 5|SET c 1"; got != want {
		t.Errorf("the file has %s, want %s", got, want)
	}
	if want := "SELECT 5|SET a 1|SET b 1"; stream != want {
		t.Errorf("the stream has %s, want %s", stream, want)
	}
}

// text is an appender that stores everything.
type text struct{ bytes.Buffer }

func (t *text) Append(pieces ...[]byte) int64 {
	t.Write(bytes.Join(pieces, nil))
	return int64(t.Len())
}

// TestFilterBySomeKeys checks that a sink with a key filter receives only the matching writes, each in its database,
// and no empty transactions. A detached sink receives nothing.
func TestFilterBySomeKeys(t *testing.T) {
	l, w, _ := begin(t)
	var got text
	f := Sink{Accepts: func(_ keyspace.LogTarget, command []byte) bool {
		return bytes.Contains(command, []byte("\r\nmine"))
	}}
	l.Attach(&f, &got)
	unit := func(lines ...string) {
		w.BeginUnit()
		for db, line := range lines {
			w.Log(db, words(line)...)
		}
		w.EndUnit()
	}
	unit("SET mine:1 1")
	unit("SET other:1 1")
	unit("SET other:1 2", "SET mine:1 2", "SET mine:2 2", "SET other:2 2")
	unit("SET other:1 3", "SET other:2 3")
	unit("SET other:1 4", "SET other:2 4", "SET mine:1 4")
	if f.End.Load() != int64(got.Len()) {
		t.Errorf("sink offset = %d, want %d", f.End.Load(), got.Len())
	}
	l.Attach(&f, nil)
	unit("SET mine:1 5")
	const want = "SELECT 0|SET mine:1 1|MULTI|SELECT 1|SET mine:1 2|SELECT 2|SET mine:2 2|EXEC|MULTI|SET mine:1 4|EXEC"
	if got := commands(t, &got); got != want {
		t.Errorf("got\n%s, want\n%s", got, want)
	}
}

// CLUSTER SLOT-STATS charges a slot for the bytes that replicas get. A SELECT belongs to no slot.
func TestFedBytesExcludeSelect(t *testing.T) {
	_, w, _ := begin(t)
	w.Enter()
	defer w.Leave()
	argv := words("SET k v")
	w.Log(0, argv...)
	w.Log(1, argv...)
	if want := int64(2 * len(resp.AppendCommandArgs(nil, argv))); w.Record.ReplicatedBytes != want {
		t.Errorf("%d bytes, want %d", w.Record.ReplicatedBytes, want)
	}
}

// Long arguments are not copied into the write buffer, so each sink has to put them back into their places.
func TestLongArguments(t *testing.T) {
	l, w, read := begin(t)
	long := strings.Repeat("x", 8<<10)
	w.Enter()
	w.Log(0, []byte("A"), []byte(long+"1"), []byte(long+"2"))
	w.Log(0, []byte("B"), []byte(long+"3"))
	w.BeginUnit()
	w.LogTo = keyspace.ToReplicas
	w.Log(0, []byte("C"), []byte(long+"4"))
	w.LogTo = keyspace.ToAll
	w.Log(1, []byte("D"), []byte(long+"5"), []byte("end"))
	w.EndUnit()
	w.Leave()
	l.SetAOF(nil)
	file, stream := read()
	const before, after = "SELECT 0|A 1 2|B 3|MULTI|", "SELECT 1|D 5 end|EXEC"
	for got, want := range map[string]string{file: before + after, stream: before + "C 4|" + after} {
		if short := strings.ReplaceAll(got, long, ""); short != want {
			t.Errorf("got %.100s, want %s", short, want)
		}
	}
}

// A sink that is attached after the first piece of a unit gets the rest as a transaction.
func TestUnitInPieces(t *testing.T) {
	l, w, _ := begin(t)
	l.SetAOF(nil)
	l.SetIsMaster(false)
	var journal, late text
	l.Attach(&l.Journal, &journal)
	long := strings.Repeat("x", 64<<10)
	w.CloseGate()
	w.BeginUnit()
	w.Log(0, []byte("A"))
	w.Log(0, []byte("B"), []byte(long))
	w.Log(1, []byte("C"), []byte(long))
	if journal.Len() < 2*len(long) {
		t.Errorf("the journal has only %d bytes before the end of the unit", journal.Len())
	}
	l.Attach(&l.File, &late)
	w.LogLast(1, []byte("D"))
	w.EndUnit()
	w.Log(1, []byte("E"))
	w.OpenAndLeave()
	for sink, want := range map[*text]string{
		&journal: "MULTI|SELECT 0|A|B |SELECT 1|C |D|EXEC|E", &late: "MULTI|SELECT 1|D|EXEC|E",
	} {
		if got := strings.ReplaceAll(commands(t, sink), long, ""); got != want {
			t.Errorf("got %.100s, want %s", got, want)
		}
	}
}
