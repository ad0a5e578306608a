package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// savedBy returns the RDB file of a server that has run a script.
func savedBy(t *testing.T, script string) []byte {
	source := serve(t, tooltest.Ours(t)).session(t)
	source.run(t, script)
	return source.site[0].Save()
}

func fileNamed(t *testing.T, name string, parts ...[]byte) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, slices.Concat(parts...), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func wantKeys(t *testing.T, s site, want ...string) {
	t.Helper()
	var got []string
	for _, key := range s[0].Client(t).Must(t, "KEYS", "*").Elems {
		got = append(got, string(key.Text))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the target has the keys %q, want %q", got, want)
	}
}

func TestBytesAfterSnapshot(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		data := savedBy(t, "SET k v")
		for _, rest := range [][]byte{make([]byte, 512), bytes.Repeat([]byte("0123456789"), 4)} {
			path := fileNamed(t, "dump.rdb", data, rest)
			for _, mode := range []string{"--once", "--missing-keys"} {
				target := serve(t, tooltest.Ours(t))
				start(t, "--dry-run", path, target.address()).awaitExit(0)
				start(t, mode, path, target.address()).awaitExit(0)
				wantKeys(t, target, "k")
			}
		}
		target := serve(t, tooltest.Ours(t))
		start(t, fileNamed(t, "copy", data, oracle.AppendCommand(nil, "SET", "l", "v")), target.address()).awaitExit(0)
		wantKeys(t, target, "k", "l")
	})
}

// What ends a migration does so before the target is emptied, and shows in a dry run.
func TestChecksComeFirst(t *testing.T) {
	t.Parallel()
	// A source returns the arguments that precede the target.
	type source func(*testing.T, oracle.Binary) []string
	server := func(login, script string, args ...string) source {
		return func(t *testing.T, bin oracle.Binary) []string {
			s := serve(t, bin, args...).session(t)
			s.run(t, script)
			return []string{login + s.address()}
		}
	}
	user := func(rules string) source {
		return server(readerLogin, "SET k v; ACL SETUSER migrate on >a-long-password +@all "+rules)
	}
	file := func(name string, parts ...[]byte) source {
		return func(t *testing.T, _ oracle.Binary) []string { return []string{fileNamed(t, name, parts...)} }
	}
	snapshot := func(missingBytes int) source {
		return func(t *testing.T, _ oracle.Binary) []string {
			data := savedBy(t, "SET k v; SELECT 3; SET k v")
			return []string{fileNamed(t, "dump.rdb", data[:len(data)-missingBytes])}
		}
	}
	device := func(*testing.T, oracle.Binary) []string { return []string{os.DevNull} }
	without := func(command string) []string { return []string{"--rename-command", command, ""} }
	plain, withoutDump := server("", "SET k v"), server("", "SET k v", without("DUMP")...)
	set, twoDBs := oracle.AppendCommand(nil, "SET", "k", "v"), []string{"--databases", "2"}
	for _, c := range []struct {
		says, options, server string
		source                source
		target                []string
	}{
		{says: "dump.rdb", source: snapshot(4)},
		{says: "a.aof", source: file("a.aof", set, []byte("junk\r\n"))},
		{says: "database 3 cannot be selected", source: snapshot(0), target: twoDBs},
		{
			says: "database 3 cannot be selected", source: file("a.aof", oracle.AppendCommand(nil, "SELECT", "3")),
			target: twoDBs,
		},
		{says: "DUMP", options: "--scan", source: withoutDump},
		{says: "DUMP", options: "--verify 100", source: withoutDump},
		{says: "would be incomplete", options: "--scan", source: user("~shop:*")},
		{says: "NOPERM", options: "--scan", server: "real", source: user("~key:*; DEBUG POPULATE 100")},
		{says: "CLIENT PAUSE", options: "--close-source=false --cutover 0 --pause 1s",
			source: user("~* -client|pause")},
		{says: "--spool", options: "--spool " + filepath.Join(t.TempDir(), "missing"), source: plain},
		{says: "is empty", source: file("dump.rdb")},
		{says: "not a regular file", source: device},
		{says: "UNLINK", source: plain, target: without("UNLINK")},
		{says: "EXEC", source: file("a.aof", set), target: without("EXEC")},
		{says: "expiry stream", options: "--scan", source: server("", "XADD __expired__:t: * a b; SET t:1 v EX 1000")},
		{says: "with --scan", source: user("~* -replread -psync")},
		{says: "with --scan", server: "real", source: user("~* -psync")},
		{says: "with --scan", server: "real", source: server("", "SET k v", without("PSYNC")...)},
		{says: "RESTORE", source: server("", "RPUSH k v"), target: without("RESTORE")},
		{says: "FLUSHDB", source: plain, target: without("FLUSHDB")},
	} {
		tooltest.CaseOn(t, c.says, cmp.Or(c.server, "ours"), func(t *testing.T, bin oracle.Binary) {
			target := serve(t, tooltest.Ours(t), c.target...)
			target[0].Client(t).Must(t, "SET", "old", "v")
			args := slices.Concat(strings.Fields(c.options), c.source(t, bin), []string{target.address()})
			for _, mode := range []string{"--once", "--dry-run"} {
				r := start(t, append([]string{"--flush", mode}, args...)...)
				if r.wait() == 0 || !strings.Contains(r.output(), c.says) || strings.Contains(r.output(), "emptying") {
					t.Errorf("%s does not fail with %q", mode, c.says)
				}
				wantKeys(t, target, "old")
			}
		})
	}
}

// After a cutover, the name of the old server may lead to the new one.
func TestTargetIsTheSource(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		master := serve(t, tooltest.Ours(t), "--repl-diskless-sync-delay", "0")
		master[0].Client(t).Must(t, "SET", "k", "v")
		replica := serve(t, tooltest.Ours(t), "--replicaof", master[0].HostPort())
		c := replica[0].Client(t)
		tooltest.Eventually(t, "a replica", func() bool { return c.Info(t, "master_link_status") == "up" })
		for _, source := range []site{master, replica} {
			r := start(t, "--scan", "--once", "--flush", source.address(), master.address())
			r.awaitExit(1)
			r.awaitOutput("would overwrite its own source")
			wantKeys(t, master, "k")
		}
		start(t, "--scan", "--once", "--flush", "--db", "0:1", "--dry-run", master.address(), master.address()).
			awaitExit(0)
	})
}

func TestDryRunTakesNoSnapshot(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		source := serve(t, bin)
		start(t, "--dry-run", "--pause", "1h", source.address(), serve(t, tooltest.Ours(t)).address()).awaitExit(0)
		c := source[0].Client(t)
		c.Must(t, "SET", "k", "v")
		if got := c.Info(t, "sync_full"); got != "0" {
			t.Errorf("%s has sent %s snapshots", bin.Name, got)
		}
	})
}

// hosted returns the address of a relay to a server that removes some sections from INFO, and rejects a request for
// one of them.
func hosted(t *testing.T, s site, sections string) string {
	hidden := regexp.MustCompile(`(?is)# (` + sections + `)\r\n(.*?\r\n\r\n|.*)`)
	return tooltest.Relay(t, s.address(), func(tool, server net.Conn) {
		go func() {
			io.Copy(server, tool)
			server.Close()
		}()
		// Only bulk strings need a look, so the rest passes line by line.
		for in := bufio.NewReader(server); ; {
			line, err := in.ReadBytes('\n')
			if err != nil {
				return
			}
			if size, _ := strconv.Atoi(string(line[1 : len(line)-2])); line[0] == '$' && size >= 0 {
				text := make([]byte, size+2)
				io.ReadFull(in, text)
				text = hidden.ReplaceAll(text[:size], nil)
				if line = resp.AppendBulk(nil, text); len(text) == 0 && size > 0 {
					line = []byte("-ERR unknown section\r\n")
				}
			}
			tool.Write(line)
		}
	})
}

func TestInfoLacksSections(t *testing.T) {
	t.Parallel()
	for _, sections := range []string{"Persistence", "Keyspace", "Persistence|Keyspace|Cluster|Stats|Commandstats"} {
		t.Run(sections, func(t *testing.T) {
			t.Parallel()
			tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
				testInfoLacksSections(t, bin, sections)
			})
		})
	}
}

func testInfoLacksSections(t *testing.T, bin oracle.Binary, sections string) {
	source, target := serve(t, bin), serve(t, tooltest.Ours(t))
	c := source[0].Client(t)
	c.Must(t, "DEBUG", "POPULATE", "200")
	c.Must(t, "SELECT", "15")
	c.Must(t, "MSET", "changed", "1", "deleted", "1")
	from := hosted(t, source, sections)
	start(t, "--scan", "--dry-run", from, target.address()).awaitExit(0)
	start(t, "--scan", "--once", from, target.address()).awaitExit(0)
	same(t, source, target)

	r := start(t, "--scan", "--flush", from, target.address())
	r.awaitOutput("a pass over")
	c.Must(t, "SET", "changed", "2")
	c.Must(t, "DEL", "deleted")
	r.Signal(syscall.SIGUSR1)
	r.awaitExit(0)
	same(t, source, target)
	if strings.Contains(sections, "Persistence") {
		r.awaitOutput(fmt.Sprintf("compared %d keys: 0 differ", 201))
	}
}

func TestTargetHidesItsKeys(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, bin)
		target[0].Client(t).Must(t, "SET", "old", "v")
		r := start(t, "--once", source.address(), hosted(t, target, "Keyspace"))
		r.awaitExit(1)
		r.awaitOutput("the target has keys")
	})
}
