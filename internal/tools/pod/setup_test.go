package pod

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/net/resp"
)

func TestExpand(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"in": "requirepass ${P}\nuser a >${P} ~$*\n"})
	files := []string{filepath.Join(dir, "in"), filepath.Join(dir, "out")}
	t.Setenv("P", "")
	if err := expand(nil, files); err == nil {
		t.Error("an empty password is accepted")
	}
	t.Setenv("P", "a \"${P}\n")
	if err := expand(nil, files); err != nil {
		t.Fatal(err)
	}
	const want = `requirepass "a \"${P}\n"` + "\n" + `user a ">a \"${P}\n" ~$*` + "\n"
	if got, err := os.ReadFile(files[1]); string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

func TestOutdatedAppendOnlyFile(t *testing.T) {
	for name, c := range map[string]struct {
		starts   string // the values of appendonly
		snapshot int64  // when it was written; the append-only file has the time 2
		kept     bool
	}{
		"on again":                  {"yes no yes", 3, false},
		"always on":                 {"yes yes", 3, true},
		"still off":                 {"yes no no", 3, true},
		"turned on with CONFIG SET": {"no yes", 1, true},
	} {
		dir := t.TempDir()
		for file, written := range map[string]int64{"aof/manifest": 2, "rdb": c.snapshot} {
			writeFiles(t, dir, map[string]string{file: ""})
			if err := os.Chtimes(filepath.Join(dir, file), time.Time{}, time.Unix(written, 0)); err != nil {
				t.Fatal(err)
			}
		}
		for value := range strings.FieldsSeq(c.starts) {
			if status := Main([]string{"appendonly", "--dir", dir, value, "aof", "rdb"}, io.Discard, t.Output()); status != 0 {
				t.Fatalf("%s: exit status %d", name, status)
			}
		}
		if _, err := os.Stat(filepath.Join(dir, "aof")); (err == nil) != c.kept {
			t.Errorf("%s: the append-only file is kept: %v, want %v", name, err == nil, c.kept)
		}
	}
}

// fakeServer answers every command with the given fields of INFO, which are separated by spaces. It counts the
// commands that begin with RAFT.
func fakeServer(t *testing.T, info string) (addr string, raftCommands *atomic.Int32) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	raftCommands = new(atomic.Int32)
	serve := func(conn net.Conn) {
		defer conn.Close()
		for in := resp.NewReader(bufio.NewReader(conn)); ; {
			command, err := in.Read()
			if err != nil {
				return
			}
			if command.Elems[0].Str == "RAFT" {
				raftCommands.Add(1)
			}
			fmt.Fprintf(conn, "$%d\r\n%s\r\n", len(info), strings.ReplaceAll(info, " ", "\n"))
		}
	}
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			go serve(conn)
		}
	}()
	return ln.Addr().String(), raftCommands
}

func TestCheckEmpty(t *testing.T) {
	empty, _ := fakeServer(t, "loading:0")
	for info, want := range map[string]string{
		"raft_ready:1":                         "restore",
		"cluster_enabled:1 cluster_state:ok":   "restore",
		"cluster_enabled:1 cluster_state:fail": "wait",
		"loading:1":                            "wait",
		"raft_ready:0":                         "wait",
		"master_link_status:down":              "wait",
		"db3:keys=1,expires=0":                 "fail",
	} {
		other, _ := fakeServer(t, info)
		got := "restore"
		if err := (&pod{servers: []string{empty, other}}).checkEmpty(); errors.Is(err, errHasData) {
			got = "fail"
		} else if err != nil {
			got = "wait"
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", info, got, want)
		}
	}
}

// A restarted node reports the role "joining" for a moment. One that has been removed must not undo that.
func TestOnlyNewNodesAskToJoin(t *testing.T) {
	leader, requests := fakeServer(t, "raft_is_leader:1")
	dir := t.TempDir()
	for _, start := range []string{"raft_role:joining", "raft_role:follower raft_ready:1", "raft_role:joining"} {
		self, _ := fakeServer(t, start)
		g := &groupNode{pod: &pod{dir: dir, self: self, ip: "127.0.0.1", servers: []string{self, leader}}}
		if err := g.tend(); requests.Load() != 1 {
			t.Errorf("after a start with %s, the leader has had %d requests (%v)", start, requests.Load(), err)
		}
	}
}
