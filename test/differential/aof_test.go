package differential

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// loaded implements Side for a server that has loaded a file.
type loaded struct{ *oracle.Server }

func (loaded) Restart() error { return nil }
func (loaded) Dead() bool     { return false }

// load starts Vermilion and the named reference server with the given AOF files.
func load(t *testing.T, name string, files map[string][]byte) *Harness {
	t.Helper()
	var both [sides]Side
	for i, bin := range [sides]oracle.Binary{ours: oracle.Ours(t), real: oracle.Newer(t, name)} {
		dir := t.TempDir()
		for file, content := range files {
			path := filepath.Join(dir, file)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		s, err := oracle.Launch(bin, dir, oracle.Options{Args: []string{"--appendonly", "yes", "--rdbcompression", "no"}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Abort() })
		both[i] = loaded{s}
	}
	w := newHarness(both, 2)
	t.Cleanup(w.closeConns)
	return w
}

// sameData compares the data of both servers, and then their replies to a script.
func sameData(t *testing.T, w *Harness, after string) {
	t.Helper()
	if left, right, err := w.CompareState(); err != nil || left != right {
		t.Errorf("%v\nours:\n%s\nreal:\n%s", err, left, right)
	}
	found, err := w.Play(steps(t, after))
	if err != nil {
		t.Fatal(err)
	}
	Report(t, found, "")
}

func steps(t *testing.T, text string) []Step {
	t.Helper()
	script, err := ParseScript(text)
	if err != nil {
		t.Fatal(err)
	}
	return script.Steps
}

// commandsOf encodes a script in AOF format.
func commandsOf(t *testing.T, text string) (file []byte) {
	t.Helper()
	for _, step := range steps(t, text) {
		file = oracle.AppendCommand(file, step.Argv...)
	}
	return file
}

const logBegins = `
SELECT 0
SET str v
SET num 10
HSET hash f v n 1
RPUSH list a b c
SADD set a b c
ZADD zset 1 a 2 b 3 c
XADD stream 1-1 f v
XGROUP CREATE stream g 0
GEOADD geo 13.3 38.1 P 15.0 37.5 C
`

// TestLogOfAnyVersion makes both servers load commands that Redis 2.2 to 7.0, their modules and their scripts wrote to
// AOFs. It uses the single-file format from before Redis 7.0.
func TestLogOfAnyVersion(t *testing.T) {
	for name, text := range map[string]string{
		"scripts are loaded":      `SCRIPT LOAD "return redis.call('incr', KEYS[1])"` + "\n" + `EVALSHA 2bab3b661081db58bd2341920e0ba7cf5dc77b25 1 num`,
		"scripts are flushed":     `SCRIPT LOAD "return 1"` + "\nSCRIPT FLUSH\nSCRIPT FLUSH ASYNC\n" + `SCRIPT LOAD "return 2"`,
		"a script in words":       `EVAL "return redis.call('incr', KEYS[1])" 1 num`,
		"a script that selects":   `EVAL "redis.call('select', 3) return redis.call('incr', KEYS[1])" 1 num` + "\nINCR num",
		"a script that publishes": `EVAL "return redis.call('set', KEYS[1], redis.call('publish', 'a', 'b'))" 1 num`,
		"a script that asks":      `EVAL "return redis.call('set', KEYS[1], type(redis.call('info')))" 1 num`,
		"a script that learns":    `EVAL "return redis.call('set', KEYS[1], #redis.pcall('command', 'info', 'get'))" 1 num`,
		"a transaction":           "MULTI\n" + `EVAL "return redis.call('incr', KEYS[1])" 1 num` + "\n" + `SCRIPT LOAD "return 1"` + "\nSELECT 2\nINCR num\nEXEC\nINCR num",
		"2.6 saves":               "DEL list set\nSAVE\nINCR num\nDEBUG RELOAD\nINCR num",
		"what changes nothing":    "PING\nPUBLISH a b\nREPLCONF GETACK *\nWATCH num\nUNWATCH\nEXEC\nDISCARD\nINCR num",
		"functions":               `FUNCTION LOAD "#!lua name=a\nredis.register_function('f', function(k) return redis.call('incr', k[1]) end)"` + "\nFCALL f 1 num",
		"expiry":                  "EXPIRE num 100000\nSETEX a 100000 v\nPSETEX b 100000 v\nPEXPIREAT str 99999999999999\nPEXPIREAT hash 1\nSET c v EX 100000",
		"blocking":                "BRPOPLPUSH list l2 0\nBLPOP list 0\nBLPOP none 0\nBLMOVE list l2 LEFT RIGHT 0\nBZPOPMIN zset 0",
		"stores":                  "SORT list ALPHA STORE l2\nGEORADIUS geo 15 37 200 km STORE g2\nGEORADIUSBYMEMBER geo P 200 km STORE g3\nSUBSTR str 0 1",
		"hyperloglogs":            "PFADD h a b\nPFCOUNT h\nPFADD i c\nPFMERGE j h i",
		"databases":               "MOVE num 3\nSWAPDB 0 2\nINCR num\nSELECT 1\nINCR num\nFLUSHDB\nINCR num",
		"everything goes":         "FLUSHALL\nINCR num\nFLUSHALL ASYNC\nINCR num\nFLUSHDB SYNC\nINCR num",
		"streams": "XSETID stream 5-5\nXGROUP CREATECONSUMER stream g c\nXCLAIM stream g c 0 1-1 TIME 1 RETRYCOUNT 1 FORCE JUSTID LASTID 1-1\n" +
			"XGROUP SETID stream g 1-1\nXGROUP CREATE s2 g $ MKSTREAM\nXSETID s2 7-7 ENTRIESADDED 9 MAXDELETEDID 6-6\nXREADGROUP GROUP g c STREAMS stream >",
		"payloads": `RESTORE-ASKING num 0 "\x00\xc0\x05\t\x00\x15\xf5P\x1c\xb0\x9c\xdfD" REPLACE` + "\n" +
			`RESTORE k 0 "\x00\xc0\x05\t\x00\x15\xf5P\x1c\xb0\x9c\xdfD"`,
		"errors": "INCR str\nINCR list\nEVALSHA 0000000000000000000000000000000000000000 0\n" + `SCRIPT LOAD "return ("`,
	} {
		t.Run(name, func(t *testing.T) {
			server := oracletest.Redis8
			if name == "2.6 saves" {
				server = oracletest.Redis7 // Redis 8 hangs when it loads an AOF that contains SAVE
			}
			w := load(t, server, map[string][]byte{"appendonly.aof": append(commandsOf(t, logBegins), commandsOf(t, text)...)})
			sameData(t, w, "FUNCTION LIST\nSCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db 7f923f79fe76194c868d7e1d0820de36700eb649\n"+
				"XINFO GROUPS stream\nPEXPIRETIME str")
		})
	}
}

// TestLogFilesBeginInDatabase0 loads AOF files that do not start with SELECT.
func TestLogFilesBeginInDatabase0(t *testing.T) {
	w := load(t, oracletest.Redis8, map[string][]byte{
		"appendonlydir/appendonly.aof.manifest": []byte("file b seq 1 type b\nfile i seq 1 type i\n"),
		"appendonlydir/b":                       commandsOf(t, "SELECT 3\nSET a 1"),
		"appendonlydir/i":                       commandsOf(t, "SET b 2"),
	})
	sameData(t, w, "")
}

// TestLogWithPreamble loads a single-file AOF with an RDB preamble, as written by Redis 4.0 to 6.2.
func TestLogWithPreamble(t *testing.T) {
	before := load(t, oracletest.Redis8, map[string][]byte{"appendonly.aof": commandsOf(t, logBegins+"SELECT 3\nSET a 1")})
	c, err := before.sides[real].Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.Must(t, "SAVE")
	preamble, err := os.ReadFile(filepath.Join(before.sides[real].(loaded).Dir, "dump.rdb"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(string(preamble), "REDIS") {
		t.Fatalf("no RDB file: %.9q", preamble)
	}
	sameData(t, load(t, oracletest.Redis8, map[string][]byte{"appendonly.aof": append(preamble, commandsOf(t, "INCR num\nSELECT 3\nINCR a")...)}), "")
}

// Vermilion loads the AOF of a Redis or Valkey server that it replaces. The base file uses that server's RDB version.
func TestAOFFromRedisAndValkey(t *testing.T) {
	for _, name := range []string{oracletest.Redis8, oracletest.Valkey9} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			data := func(bin oracle.Binary, use func(c *oracle.Client)) string {
				s, err := oracle.Launch(bin, dir, oracle.Options{Args: []string{"--appendonly", "yes"}})
				if err != nil {
					t.Fatal(err)
				}
				c := s.Client(t)
				use(c)
				all := fmt.Sprint(c.Must(t, "HGETALL", "h"), c.Must(t, "HPEXPIRETIME", "h", "FIELDS", "2", "a", "b"),
					c.Must(t, "LRANGE", "l", "0", "-1"))
				if err := s.Stop(); err != nil {
					t.Fatal(err)
				}
				return all
			}
			want := data(oracle.Newer(t, name), func(c *oracle.Client) {
				c.Must(t, "HSET", "h", "a", "1", "b", "2")
				c.Must(t, "HEXPIRE", "h", "10000", "FIELDS", "1", "a")
				c.Must(t, "BGREWRITEAOF")
				oracle.Eventually(t, "the end of the rewrite", func() bool {
					return c.Info(t, "aof_rewrite_in_progress") == "0" && c.Info(t, "aof_last_bgrewrite_status") == "ok"
				})
				c.Must(t, "RPUSH", "l", "behind the base")
			})
			if got := data(oracle.Ours(t), func(*oracle.Client) {}); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}
