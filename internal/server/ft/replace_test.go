package ft_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
)

// infoOf returns a field of FT.INFO, or "" if the field is absent.
func infoOf(c *servertest.Client, index, name string) string {
	c.T.Helper()
	info := c.Do("FT.INFO", index).Elems
	at := slices.IndexFunc(info, func(v resp.Value) bool { return v.Str == name })
	if at < 0 {
		return ""
	}
	return strings.TrimLeft(servertest.Flat(info[at+1]), "+:$")
}

// awaitReplaced waits for the cutover to a replacement index.
func awaitReplaced(c *servertest.Client, index string) {
	c.T.Helper()
	c.Await(index+" is replaced", func() bool { return infoOf(c, index, "replacing") == "" })
}

// fillKeys creates the hashes d:0, d:1, ... with a number and a tag.
func fillKeys(c *servertest.Client, n int) {
	c.T.Helper()
	for i := range n {
		c.Send("HSET", fmt.Sprint("d:", i), "n", strconv.Itoa(i), "g", "x")
	}
	for range n {
		c.Receive()
	}
}

// Every search finds all documents while an index is replaced repeatedly.
func TestSearchDuringReplace(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	const keys = 2000
	s := servertest.Start(t, 2)
	c, other := s.Dial(), s.Dial()
	fillKeys(c, keys)
	c.Want("ft.create i schema n numeric", "OK")
	found(c, "i", "*")
	c.Want("ft.aliasadd a i", "OK")
	for turn := range 6 {
		field := []string{"n", "m"}[turn%2]
		c.Want("ft.create i replace prefix 1 d: schema n as "+field+" numeric g tag", "OK")
		for more := true; more; {
			more = infoOf(c, "i", "replacing") != ""
			for _, index := range []string{"i", "a"} {
				if got := other.Do("FT.SEARCH", index, "*", "LIMIT", "0", "0"); got.Elems[0].Int != keys {
					t.Fatalf("turn %d: found %s", turn, got)
				}
			}
		}
		c.Want("ft.search a @"+field+":[7,7] nocontent", "*[:1 $d:7 ]")
	}
}

// TestCommandsWhileReplaced runs commands on an index, most likely before the backfill of its replacement has ended.
func TestCommandsWhileReplaced(t *testing.T) {
	for _, test := range []struct{ name, script, query, want string }{
		{"again", "ft.create i replace schema n as o numeric", "@o:[7 7]", "d:7"},
		{"altered", "ft.alter i schema add n as o numeric", "@o:[7 7] @m:[7 7]", "d:7"},
		{"changed", "hset d:7 n 9999|del d:8|hset e:1 n 9999", "@m:[9999 9999]", "d:7 e:1"},
		{"exchanged", "swapdb 0 1", "*", ""},
		{"reloaded", "debug reload", "@m:[7 7]", "d:7"},
		{"dropped and made anew", "ft.dropindex i|ft.create i schema n as o numeric", "@o:[7 7]", "d:7"},
		{"flushed", "flushall|hset d:7 n 7|ft.create i schema n as o numeric", "@o:[7 7]", "d:7"},
	} {
		t.Run(test.name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				c := servertest.Start(t, 1).Dial()
				fillKeys(c, 500)
				c.Want("ft.create i prefix 1 d: schema n numeric", "OK")
				found(c, "i", "*")
				var batch []byte
				lines := strings.Split("ft.create i replace schema n as m numeric|"+test.script, "|")
				for _, line := range lines {
					batch = resp.AppendCommand(batch, servertest.Words(line)...)
				}
				if _, err := c.Conn.Write(batch); err != nil {
					t.Fatal(err)
				}
				for _, line := range lines {
					if r := c.Receive(); r.Type == resp.TypeError {
						t.Fatalf("%s: %s", line, r.Str)
					}
				}
				awaitReplaced(c, "i")
				if got := found(c, "i", test.query); got != test.want {
					t.Errorf("%s: got %q, want %q", test.query, got, test.want)
				}
			})
		})
	}
}

// A rejected FT.CREATE ... REPLACE changes nothing.
func TestReplaceIsRefused(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, test := range []struct{ line, want string }{
			{"ft.create i replace schema n numeric", "OK"}, // acts like FT.CREATE without REPLACE
			{"ft.aliasadd a i", "OK"},
			{"ft.create i schema n numeric", "-SEARCH_INDEX_EXISTS Index already exists"},
			{"ft.create a replace schema n numeric", "-SEARCH_INDEX_EXISTS Index already exists"},
			{"ft.create i replace skipinitialscan schema n numeric",
				"-SEARCH_PARSE_ARGS REPLACE cannot be used with SKIPINITIALSCAN, which would leave the index empty"},
			{"ft.create i replace schema n", "-SEARCH_PARSE_ARGS Field `n` does not have a type"},
			{"ft.create j on hash replace schema n numeric", "-SEARCH_ARG_UNRECOGNIZED Unknown argument `replace`"},
			{"acl setuser other on nopass ~e:* +@all", "OK"},
			{"auth other x", "OK"},
			{"ft.create i replace prefix 1 e: schema n numeric",
				"-NOPERM User does not have the required permissions to query the index"},
		} {
			c.Want(test.line, test.want)
		}
	})
}

// A user with access only to the keys of the new index sees nothing of the old index.
func TestReplacedIndexKeepsItsACL(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 1)
		c, other := s.Dial(), s.Dial()
		fillKeys(c, 500)
		c.Want("hset e:1 n 1", "1")
		c.Want("acl setuser other on nopass ~e:* +@all", "OK")
		c.Want("ft.create i prefix 1 d: schema n numeric", "OK")
		found(c, "i", "*")
		cursor := c.Line("ft.aggregate i * load 1 @n withcursor count 1").Elems[1].Int
		other.Want("auth other x", "OK")
		c.Want("ft.create i replace prefix 1 e: schema n numeric", "OK")
		const denied = "-NOPERM User does not have the required permissions to query the index"
		other.Await("the new index", func() bool {
			r := other.Do("FT.SEARCH", "i", "*", "NOCONTENT")
			if got := servertest.Flat(r); got != denied && got != "*[:1 $e:1 ]" {
				t.Fatalf("found %s", got)
			}
			return r.Type != resp.TypeError
		})
		other.Want(fmt.Sprint("ft.cursor read i ", cursor), fmt.Sprint("-Cursor not found, id: ", cursor))
		// The cursor's owner can read it to the end, although the index was replaced.
		rows := 1
		for id := cursor; id != 0; {
			r := c.Do("FT.CURSOR", "READ", "i", strconv.FormatInt(id, 10), "COUNT", "100")
			if r.Type == resp.TypeError {
				t.Fatal(r.Str)
			}
			rows += len(r.Elems[0].Elems) - 1
			id = r.Elems[1].Int
		}
		if rows != 500 {
			t.Errorf("the cursor had %d rows", rows)
		}
	})
}

// A server that is killed during the backfill of a replacement restarts with the new index.
func TestReplaceSurvivesCrash(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	for _, before := range []string{"", "bgrewriteaof"} {
		disk := faulty.New(1)
		legacy := servertest.StartWithAOF(t, disk)
		c := legacy.Dial()
		fillKeys(c, 500)
		c.Want("ft.create i schema n numeric", "OK")
		c.Want("ft.synupdate i s a b", "OK")
		c.Want("ft.aliasadd a i", "OK")
		c.Want("ft.create i replace schema n as m numeric", "OK")
		if before != "" {
			c.Line(before)
			c.AwaitField("aof_rewrite_in_progress", "0")
		}
		legacy.StopAfterAOFWrite()
		disk.Kill()
		c = servertest.StartWithAOF(t, disk).Dial()
		if got := found(c, "a", "@m:[7 7]"); got != "d:7" {
			t.Errorf("%s: found %s", before, got)
		}
		c.Want("ft.syndump i", "*[]")
	}
}

// If there is not enough memory for the replacement, the old index continues to serve queries and the replacement's
// memory is freed.
func TestReplaceWithoutMemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const keys = 4000
		c := servertest.Start(t, 1).Dial()
		text := strings.Repeat("x", 500)
		for i := range keys {
			c.Send("HSET", fmt.Sprint("d:", i), "t", text, "n", "1")
		}
		for range keys {
			c.Receive()
		}
		c.Want("ft.create i schema n numeric", "OK")
		found(c, "i", "*")
		used, _ := strconv.Atoi(c.InfoField("used_memory"))
		c.Want(fmt.Sprint("config set maxmemory ", used+used/100), "OK")
		c.Want("ft.create i replace schema t text sortable", "OK")
		c.Await("it gives up", func() bool { return infoOf(c, "i", "indexing") == "0" })
		info := c.Do("FT.INFO", "i").String()
		if !strings.Contains(info, "OOM failure") || infoOf(c, "i", "replacing")+infoOf(c, "i", "num_docs") != "10" {
			t.Errorf("FT.INFO: %s", info)
		}
		c.Want("ft.search i @t:xx*", "*[:0 ]")
		// Enough for a write, but not for the new index.
		c.Want(fmt.Sprint("config set maxmemory ", used+keys*200), "OK")
		c.Want("hset d:0 n 2", "0")
		c.Want("ft.search i @n:[2,2] nocontent", "*[:1 $d:0 ]")
		c.Want("ft.search i @n:[1,2] limit 0 0", fmt.Sprintf("*[:%d ]", keys))
		c.Want("config set maxmemory 0", "OK")
		c.Want("ft.create i replace schema t text sortable", "OK")
		awaitReplaced(c, "i")
		if n := strings.Count(found(c, "i", "*"), "d:"); n != keys {
			t.Errorf("%d documents", n)
		}
	})
}
