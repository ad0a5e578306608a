package differential

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// This file has the tests of the cases in which Redis gives a wrong answer without an error; see differences_test.go.

// Redis does not check the two bytes after an argument, so it stores a value whose length counts characters.
func TestDiffWrongLength(t *testing.T) {
	server := oracle.Start(t, oracle.Ours(t), oracle.Options{})
	c := server.Client(t)
	if err := c.Write([]byte("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$10\r\nMalmö city\r\n")); err != nil {
		t.Fatal(err)
	}
	oracle.WantError(t, c.Next(), "ERR Protocol error: invalid CRLF in request")
	oracle.Want(t, server.Client(t), "0", "EXISTS", "k")
}

// Redis rounds integers to 14 digits.
func TestDiffJSONIntegersInScripts(t *testing.T) {
	c := dialOurs(t)
	const exact = `[1767225600654321,-9007199254740992,100000000000000,1.152921504606847e+18,1e+100,0.33333333333333,-0]`
	oracle.Want(t, c, exact, "EVAL", "return cjson.encode(cjson.decode(ARGV[1]))", "0", exact)
	oracle.Want(t, c, `{"123456789012345":1}`, "EVAL",
		"local j = cjson.new() j.encode_sparse_array(true) return j.encode({[123456789012345] = 1})", "0")
	oracle.Want(t, c, "1.23e+14", "EVAL",
		"local j = cjson.new() j.encode_number_precision(3) return j.encode(123456789012345)", "0")
}

// Redis searches no cell that holds the longitude 180, and too few near a pole.
func TestDiffGeoEdges(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "GEOADD", "g", "180", "10", "line", "147.5", "83.6", "north")
	for search, want := range map[string]string{
		"179.999 10 BYRADIUS 200 m": "line", "82.6 79.8 BYRADIUS 1188 km": "north", "0 0 BYRADIUS 30000 km ASC": "north line",
	} {
		oracle.Want(t, c, want, strings.Fields("GEOSEARCH g FROMLONLAT "+search)...)
	}
}

// Redis keeps the counter of read entries when XCLAIM moves the last ID.
func TestDiffLagAfterClaim(t *testing.T) {
	c := dialOurs(t)
	for _, id := range []string{"1", "2", "3", "4", "5"} {
		c.Must(t, "XADD", "s", id, "f", "v")
	}
	c.Must(t, "XGROUP", "CREATE", "s", "g", "0")
	for _, step := range [][2]string{
		{"XREADGROUP GROUP g c COUNT 1 STREAMS s >", "lag 4"}, {"XCLAIM s g c 0 1-0 LASTID 4-0", "lag 1"},
		{"XREADGROUP GROUP g c STREAMS s >", "lag 0"},
	} {
		c.Must(t, strings.Fields(step[0])...)
		oracle.WantPart(t, c, step[1], "XINFO", "GROUPS", "s")
	}
}

// Redis sends no invalidation for changes of consumer groups, nor for keys that a command reads without naming them.
func TestDiffInvalidations(t *testing.T) {
	server := oracle.Start(t, oracle.Ours(t), oracle.Options{})
	writer, reader := server.Client(t), server.Client(t)
	for _, line := range []string{"XADD k 1 f v", "XADD k 2 f v", "XGROUP CREATE k g 0", "RPUSH l a"} {
		writer.Must(t, strings.Fields(line)...)
	}
	reader.Must(t, "HELLO", "3")
	reader.Must(t, "CLIENT", "TRACKING", "ON")
	for _, write := range []string{
		"XREADGROUP GROUP g c STREAMS k >", "XREADGROUP GROUP g c STREAMS k 0", "XCLAIM k g d 0 1", "XAUTOCLAIM k g c 0 -",
		"XNACK k g FAIL IDS 1 1", "XACK k g 1", "XACKDEL k g ACKED IDS 1 2", "XSETID k 9", "XCFGSET k IDMP-MAXSIZE 7",
		"XGROUP SETID k g 0", "XGROUP DELCONSUMER k g c", "XGROUP DESTROY k g",
	} {
		reader.Must(t, "XINFO", "STREAM", "k", "FULL")
		writer.Must(t, strings.Fields(write)...)
		oracle.Want(t, reader, "invalidate k", "PING")
		oracle.Want(t, reader.Next(), "PONG")
	}
	oracle.Want(t, reader, "a", "SORT_RO", "l", "BY", "w:*")
	oracle.Want(t, reader.Next(), "invalidate l")
}

// Every parser of text names a character that was probably pasted by accident.
func TestDiffPastedCharacters(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
	c.Must(t, "VADD", "v", "VALUES", "1", "1", "e")
	c.Must(t, "JSON.SET", "j", "$", "{}")
	for _, line := range []string{
		"EVAL|return “a”|0", "JSON.SET|j|$|“a”", "JSON.GET|j|$[“a”]", "FT.SEARCH|i|@n:[“1” 2]",
		"FT.AGGREGATE|i|*|FILTER|@n == “a”", "VSIM|v|ELE|e|FILTER|.a == “a”",
	} {
		oracle.WantError(t, c, "(the text has the curly quote U+201C)", strings.Split(line, "|")...)
	}
	if err := c.Write([]byte("ECHO \"a\"\u00a0\r\n")); err != nil {
		t.Fatal(err)
	}
	oracle.WantError(t, c.Next(), "(the text has a no-break space)")
}

// A pasted character in a valid line is named in the log. A comment after the words is named in the error.
func TestDiffPastedCharactersInFiles(t *testing.T) {
	dir := t.TempDir()
	for _, c := range [][3]string{
		{"requirepass “orange”", "", "redis.conf, a character that looks like a space or a quote is part of a word"},
		{"", "user app on >orange\u00a0~* +@all", "line 1 of users.acl, a character that looks like"},
		{"", "user app on >orange ~* +@all # the shop", "(a comment needs a line of its own)"},
		{"timeout 5 # seconds", "", "(a comment needs a line of its own)"},
	} {
		for name, text := range map[string]string{"redis.conf": c[0] + "\naclfile users.acl", "users.acl": c[1]} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		// The server ends at the latest when it cannot load the data.
		if err := os.WriteFile(filepath.Join(dir, "dump.rdb"), []byte("garbage"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, output, err := oracle.RunToEnd(oracle.Ours(t), dir, "", "redis.conf", "--port", "0", "--unixsocket", "s")
		if err != nil || !strings.Contains(output, c[2]) || strings.Contains(output, "orange") {
			t.Errorf("%q: got %v and the output\n%s", c, err, output)
		}
	}
}
