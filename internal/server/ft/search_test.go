package ft_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
)

// found waits until the index is complete, and returns the sorted keys that a query finds.
func found(c *servertest.Client, index, query string) string {
	c.T.Helper()
	c.Await(index+" has all keys", func() bool {
		info := c.Do("FT.INFO", index).Elems
		at := slices.IndexFunc(info, func(v resp.Value) bool { return v.Str == "indexing" })
		return at >= 0 && info[at+1].Int == 0
	})
	r := c.Do("FT.SEARCH", index, query, "NOCONTENT", "LIMIT", "0", "10000")
	if r.Type == resp.TypeError {
		return r.Str
	}
	var keys []string
	for _, key := range r.Elems[1:] {
		keys = append(keys, key.Str)
	}
	slices.Sort(keys)
	if n := int(r.Elems[0].Int); n != len(keys) {
		c.T.Errorf("%s %s: got total %d with matches %v", index, query, n, keys)
	}
	return strings.Join(keys, " ")
}

// An index immediately reflects every kind of change to a key. The index covers the prefix "d:".
func TestIndexFollowsData(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		for _, test := range []struct{ script, query, want string }{
			{"hset d:1 t one n 1|hset e:1 t one", "*", "d:1"},
			{"hset d:1 t one|hset d:1 t two", "one", ""},
			{"hset d:1 t one|hdel d:1 t", "*", ""},
			{"hset d:1 t one|set d:1 x", "*", ""},
			{"hset d:1 t one|rename d:1 e:1", "*", ""},
			{"hset e:1 t one|rename e:1 d:1", "one", "d:1"},
			{"hset d:1 t one|hset d:2 t two|rename d:1 d:2", "*", "d:2"},
			{"hset d:1 t one|copy d:1 d:2", "one", "d:1 d:2"},
			{"hset d:1 t one|copy d:1 d:2 db 1", "one", "d:1"},
			{"hset d:1 t one|move d:1 1", "*", ""},
			{"select 1|hset d:1 t one|move d:1 0|select 0", "one", "d:1"},
			{"select 1|hset d:1 t one|select 0|hset d:2 t two|swapdb 0 1", "*", "d:1"},
			{"select 1|hset d:1 t one|flushdb|select 0|hset d:2 t two", "*", "d:2"},
			{"hset d:1 t one n 1|hpexpire d:1 1 fields 1 t|debug sleep 0.01|hget d:1 t", "one", ""},
			{"hset d:1 t one|pexpire d:1 1|debug sleep 0.01", "*", ""},
			{"hset d:1 t one|pexpire d:1 1|debug sleep 0.01|get d:1", "*", ""},
			{"hset d:1 t one|unlink d:1", "*", ""},
			{"hset d:1 t one|debug reload", "one", "d:1"},
			{"multi|hset d:1 t one|hset d:2 t one|del d:1|exec", "one", "d:2"},
			{`eval "redis.call('hset','d:1','t','one')" 1 d:1`, "one", "d:1"},
			{"hset d:1 t one|ft.alter i schema add g tag|hset d:2 g x", "*", "d:1 d:2"},
		} {
			const before = "flushall|ft.create i prefix 1 d: schema t text n numeric|"
			for line := range strings.SplitSeq(before+test.script, "|") {
				if r := c.Line(line); r.Type == resp.TypeError {
					t.Fatalf("%s: %s", line, r.Str)
				}
			}
			if got := found(c, "i", test.query); got != test.want {
				t.Errorf("%s: %s: got %q, want %q", test.script, test.query, got, test.want)
			}
		}
		c.Want("flushall", "OK")
		c.Want("ft._list", "*[]")
	})
}

// A killed server restores its indexes from its files, including all changes to their definitions.
func TestIndexesSurviveCrash(t *testing.T) {
	for _, test := range []struct{ name, before string }{
		{"commands", ""},
		{"rewritten", "bgrewriteaof"},
		{"rewritten as commands", "config set aof-use-rdb-preamble no|bgrewriteaof"},
	} {
		t.Run(test.name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := faulty.New(1)
				legacy := servertest.StartWithAOF(t, disk)
				c := legacy.Dial()
				c.Want("hset d:1 t early", "1")
				c.Want("ft.create i prefix 1 d: schema t text", "OK")
				c.Want("ft.create gone schema t text", "OK")
				c.Want("ft.alter i schema add n numeric", "OK")
				c.Want("ft.aliasadd a i", "OK")
				if test.before != "" {
					for line := range strings.SplitSeq(test.before, "|") {
						c.Line(line)
					}
					c.AwaitField("aof_rewrite_in_progress", "0")
				}
				c.Want("ft.dropindex gone", "OK")
				c.Want("hset d:2 n 5", "1")
				legacy.StopAfterAOFWrite()
				disk.Kill()
				c = servertest.StartWithAOF(t, disk).Dial()
				if list := c.Do("ft._list"); len(list.Elems) != 1 {
					t.Errorf("the indexes are %s", list)
				}
				if got := found(c, "a", "early") + "," + found(c, "a", "@n:[5 5]"); got != "d:1,d:2" {
					t.Errorf("found %s", got)
				}
			})
		})
	}
}

// Using an index requires read access to all keys that it covers. Deleting its documents also requires write access.
func TestSearchACL(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for line := range strings.SplitSeq("acl setuser all on nopass ~d:* +@all|"+
			"acl setuser reader on nopass %R~d:* +@all|acl setuser other on nopass ~e:* +@all|ft.create i prefix 1 d: schema t text|ft.create j schema t text", "|") {
			c.Want(line, "OK")
		}
		const denied = "-NOPERM User does not have the required permissions to query the index"
		for _, test := range []struct{ user, line, want string }{
			{"reader", "ft.search i *", "*[:0 ]"}, {"reader", "ft.search j *", denied},
			{"reader", "ft.dropindex i dd", denied}, {"reader", "ft.aliasadd a i", "OK"},
			{"other", "ft.search i *", denied}, {"other", "ft.aggregate i *", denied}, {"other", "ft.info a", denied},
			{"other", "ft.alter i schema add n numeric", denied}, {"other", "ft.dropindex i", denied},
			{"other", "ft.aliasdel a", denied}, {"other", "ft.aliasupdate a j", denied},
			{"other", "ft.explain i x", denied},
			{"all", "ft.dropindex i dd", "OK"},
		} {
			c.Want("auth "+test.user+" x", "OK")
			c.Want(test.line, test.want)
		}
	})
}

// TestSearchDiffers checks examples of the search differences listed in docs/reference/differences.md.
func TestSearchDiffers(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, test := range []struct{ line, want string }{
			{"ft.create i prefix 1 d: schema t text n numeric", "OK"},
			{"select 1", "OK"}, {"hset d:9 t elsewhere", "1"}, {"select 0", "OK"},
			{"ft.search i * nocontent", "*[:0 ]"},
			{"hset d:1 t b", "1"}, {"hset d:2 t a", "1"},
			{"ft.search i * sortby t nocontent dialect 4", "*[:2 $d:2 $d:1 ]"},
			{"ft.create v schema v vector svs-vamana 6 type float32 dim 2 distance_metric l2", "OK"},
			{"ft.create f schema t text v vector flat 6 type float32 dim 1 distance_metric l2", "OK"},
			{`ft.search f "@t:none=>[KNN 1 @v $b EF_RUNTIME 5]" params 2 b 1234 dialect 2`,
				"-SEARCH_OPTION_INVALID Invalid option (Error parsing vector similarity parameters)"},
		} {
			c.Want(test.line, test.want)
		}
		c.Want("ft.create j on json schema $..name as name text", "OK")
		c.Do("JSON.SET", "1", "$", `{"a":{"name":"one"},"b":{"name":"two"}}`)
		c.Want(`ft.search j "@name:(one two)" slop 100 inorder nocontent`, "*[:1 $1 ]")
		c.Do("JSON.SET", "2", "$", `{"none":[],"null":null}`)
		for _, test := range []struct{ line, want string }{
			{"ft.search j * inkeys 1 2 return 1 $.none dialect 3", "*[:1 $2 *[$$.none $[[]] ] ]"},
			{"ft.search i * inkeys 1 d:1 infields 1 none nocontent dialect 2", "*[:1 $d:1 ]"},
			{"ft.search i b return 3 none as t sortby t", "*[:1 $d:1 *[$t $b ] ]"},
			{"set text x", "OK"}, {"rename text d:1", "OK"}, {"ft.search i b nocontent", "*[:0 ]"},
		} {
			c.Want(test.line, test.want)
		}
	})
}

// Tags have no token positions. Scorers that divide by the distance between terms once scored several tags close to 0.
func TestScoreOfWordAndTags(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema t text tag tag", "OK")
		c.Do("HSET", "d", "t", "one two three wind", "tag", "big,blue")
		c.Want(`ft.search i "wind @tag:{big|blue}" nocontent withscores scorer TFIDF dialect 2`, "*[:1 $d $0.6 ]")
	})
}

// A single whole number is returned with all its digits and without ".0".
func TestWholeNumbersOfJSON(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i on json schema $.a as a numeric", "OK")
		c.Do("JSON.SET", "d", "$", `{"a":10.0,"b":3.14159265358979}`)
		c.Want("ft.search i * return 2 a $.b dialect 2", "*[:1 $d *[$a $10 $$.b $3.14159265358979 ] ]")
		c.Want("ft.search i * return 1 a dialect 3", "*[:1 $d *[$a $[10.0] ] ]")
	})
}

func TestFuzzyFindsEmptyTextsFromDialect2(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema t text indexempty", "OK")
		c.Do("HSET", "d", "t", "")
		c.Want("ft.search i %s% nocontent dialect 1", "*[:0 ]")
		c.Want("ft.search i %s% nocontent dialect 2", "*[:1 $d ]")
	})
}

// A geo filter with an invalid radius or center is an error, and a huge radius matches everything.
func TestInvalidGeoFilters(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema loc geo", "OK")
		c.Want("hset a loc 1,2", "1")
		for circle, want := range map[string]string{
			"1 2 -1 km":  "-SEARCH_SYNTAX Invalid GeoFilter radius",
			"1 2 0 km":   "-SEARCH_SYNTAX Invalid GeoFilter radius",
			"500 2 1 km": "-SEARCH_SYNTAX Invalid GeoFilter lat/lon",
			"inf 2 1 km": "-SEARCH_SYNTAX Invalid GeoFilter lat/lon",
			"1 2 1 km":   "*[:1 $a ]", "1 2 inf km": "*[:1 $a ]", "1 2 1e300 km": "*[:1 $a ]",
		} {
			c.Want("ft.search i * nocontent geofilter loc "+circle, want)
		}
	})
}

// Every field of an index on JSON needs a JSONPath.
func TestFieldWithoutPath(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		r := c.Do("FT.CREATE", "i", "ON", "JSON", "SCHEMA", "", "AS", "t", "TEXT")
		if r.Str != "SEARCH_PATH_BAD Invalid JSONPath '' in attribute 't' in index 'i'" {
			t.Errorf("FT.CREATE: %s", r)
		}
	})
}

// An index can be altered before its backfill has started.
func TestAlterBeforeBackfill(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("hset a t x n 1", "2")
		for range 50 {
			c.Send("FT.CREATE", "i", "SCHEMA", "t", "TEXT")
			c.Send("FT.ALTER", "i", "SCHEMA", "ADD", "n", "NUMERIC")
			c.Receive()
			c.Receive()
			if got := found(c, "i", "@n:[1 1]"); got != "a" {
				t.Errorf("found %q", got)
			}
			c.Want("ft.dropindex i", "OK")
		}
	})
}

// FT.PROFILE returns the search result, and the matches of each query operator.
func TestProfile(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const reads = "+Number of reading operations"
		term := func(kind, text string, n int) string {
			return fmt.Sprintf("*[+Type +%s +Term $%s %s :%d +Estimated number of matches :%[4]d ] ", kind, text, reads,
				n)
		}
		stage := func(name string, n int) string {
			return fmt.Sprintf("*[+Type +%s +Results processed :%d ] ", name, n)
		}
		shard := func(iterators, stages string) string {
			return "*[+Shards *[*[+Warning *[+None ] +Iterators profile " + iterators +
				"+Result processors profile *[" +
				stages + "] ] ] +Coordinator *[] ] ]"
		}
		prefix := "*[+Type +UNION +Query type +PREFIX - la " + reads + " :3 +Child iterators *[" +
			term("TEXT", "lane", 2) +
			term("TEXT", "late", 1) + "] ] "
		c := servertest.Start(t, 1).Dial()
		for _, test := range []struct{ line, want string }{
			{"ft.create i schema t text g tag", "OK"},
			{"hset d:1 t late g x", "2"}, {"hset d:2 t lane g y", "2"}, {"hset d:3 t lane g x", "2"},
			{"ft.config set _print_profile_clock false", "OK"},
			{`ft.profile i search query "la* @g:{x}" nocontent`, "*[*[:2 $d:1 $d:3 ] " + shard(
				"*[+Type +INTERSECT "+reads+" :2 +Child iterators *["+term("TAG", "x", 2)+prefix+"] ] ",
				stage("Index", 2)+stage("Scorer", 2)+stage("Sorter", 2))},
			{"ft.profile i aggregate query la*", "*[*[:1 *[] *[] *[] ] " + shard(prefix, stage("Index", 3))},
			{"ft.profile i search query lane inkeys 2 d:1 d:2 nocontent", "*[*[:1 $d:2 ] " + shard(
				"*[+Type +INTERSECT "+reads+" :1 +Child iterators *[*[+Type +ID-LIST-SORTED "+reads+" :2 ] "+
					term("TEXT", "lane", 2)+"] ] ",
				stage("Index", 1)+stage("Scorer", 1)+stage("Sorter", 1))},
			{"ft.profile i aggregate query la* withcursor", "-FT.PROFILE does not support cursor"},
			{"ft.profile i aggregate query la* apply to_number('x') as n", "-SEARCH_PARSE_ARGS to_number: cannot " +
				"convert string 'x'"},
		} {
			c.Want(test.line, test.want)
		}
	})
}

// FT.PROFILE reports the row count and time of each FT.AGGREGATE step.
func TestProfileAggregate(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, line := range []string{"FT.CREATE i SCHEMA n NUMERIC SORTABLE g TAG", "HSET 1 n 1 g x", "HSET 2 n 2 g x", "HSET 3 n 3 g y"} {
			c.Line(line)
		}
		for _, test := range []struct{ steps, want string }{
			{"* LIMIT 0 0", "Index 3, Counter 1"},
			{"* ADDSCORES LOAD 1 n APPLY @n*2 AS m", "Index 3, Scorer 3, Loader 3, Projector - Operator * 3"},
			{"* FILTER @n>1 LIMIT 1 1", "Index 3, Loader 3, Filter - Predicate > 2, Pager/Limiter 1"},
			{"* GROUPBY 1 @g SORTBY 2 @g DESC MAX 1", "Index 3, Loader 3, Grouper 2, Sorter 1"},
		} {
			reply := c.Line("FT.PROFILE i AGGREGATE QUERY " + test.steps)
			shard := reply.Elems[1].Elems[1].Elems[0].Elems
			var steps []string
			for _, step := range shard[len(shard)-1].Elems {
				entries := step.Elems // Type, name, Time, time, Results processed, count
				if took, err := strconv.ParseFloat(entries[3].Str, 64); err != nil || took < 0 {
					t.Errorf("%s: step %s has invalid time %q", test.steps, entries[1].Str, entries[3].Str)
				}
				steps = append(steps, fmt.Sprint(entries[1].Str, " ", entries[5].Int))
			}
			if got := strings.Join(steps, ", "); got != test.want {
				t.Errorf("%s: the steps are %s, want %s", test.steps, got, test.want)
			}
		}
	})
}

// The memory of a dropped index is released before the reply, so that the next write can use it.
func TestMemoryOfDroppedIndex(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size = 4 << 20
		c := servertest.Start(t, 1).Dial()
		used := func() int {
			n, _ := strconv.Atoi(c.InfoField("used_memory"))
			return n
		}
		for _, drop := range []string{"ft.dropindex i", "flushall"} {
			c.Want("ft.create i schema g tag sortable", "OK")
			empty := used()
			c.Do("HSET", "d", "g", strings.Repeat("x", size))
			c.Await("the index counts", func() bool { return used() > empty+2*size })
			c.Want(drop, "OK")
			c.Line("del d")
			if left := used() - empty; left > size/2 {
				t.Errorf("%d bytes are left after %s", left, drop)
			}
		}
	})
}

// A fraction in a vector of integers is an indexing failure; it must not be truncated.
func TestIntegerVectorInJSON(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		const vector = " vector flat 6 type int8 dim 2 distance_metric l2"
		c.Want("ft.create array on json schema $.v as v"+vector, "OK")
		c.Want("ft.create numbers on json schema $.v[*] as v"+vector, "OK")
		c.Do("JSON.SET", "good", "$", `{"v":[1,2]}`)
		c.Do("JSON.SET", "bad", "$", `{"v":[1,2.5]}`)
		for _, index := range []string{"array", "numbers"} {
			docs, failures := infoOf(c, index, "num_docs"), infoOf(c, index, "hash_indexing_failures")
			if docs != "1" || failures != "1" {
				t.Errorf("%s: %s documents, %s failures", index, docs, failures)
			}
		}
	})
}

// A backfill stops if indexing all keys would exceed maxmemory.
func TestIndexWithoutMemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const keys = 4000
		c := servertest.Start(t, 1).Dial()
		text := strings.Repeat("x", 500)
		for i := range keys {
			c.Send("HSET", fmt.Sprint("d:", i), "t", text)
		}
		for range keys {
			c.Receive()
		}
		used, _ := strconv.Atoi(c.InfoField("used_memory"))
		c.Want(fmt.Sprint("config set maxmemory ", used+used/100), "OK")
		c.Want("ft.create i schema t text sortable", "OK")
		found(c, "i", "*")
		info := c.Do("FT.INFO", "i").String()
		if !strings.Contains(info, "OOM failure") || !strings.Contains(info, "cancelling the scan") {
			t.Errorf("FT.INFO: %s", info)
		}
		c.Want("config set search-on-timeout return", "OK")
		c.Do("HELLO", "3")
		for _, line := range []string{"ft.search i * limit 0 0", "ft.aggregate i * limit 0 1"} {
			if reply := c.Line(line).String(); !strings.Contains(reply, "Index contains partial data") {
				t.Errorf("%s has no warning: %s", line, reply)
			}
		}
		c.Do("HELLO", "2")
		c.Want("ft.dropindex i", "OK")
		c.Want("config set maxmemory 0", "OK")
		c.Want("ft.create i schema t text sortable", "OK")
		if n := strings.Count(found(c, "i", "*"), "d:"); n != keys {
			t.Errorf("%d documents", n)
		}
	})
}

// Searches that run concurrently with writes return matching documents in the requested order. At the end, the index
// agrees with the keyspace.
func TestSearchesWithConcurrentWriters(t *testing.T) {
	testclock.Real(t)                 // its clients must run in parallel
	const keys, commands = 1500, 1200 // enough keys for searches to run in the background
	s := servertest.Start(t, 2)
	c := s.Dial()
	c.Want("ft.create i prefix 1 d: schema n numeric sortable", "OK")
	for i := range keys {
		c.Line(fmt.Sprintf("hset d:%d n %d", i, i))
	}
	var all sync.WaitGroup
	for i := range uint64(4) {
		c := s.Dial()
		all.Go(func() {
			rng := rand.New(rand.NewPCG(i, 1))
			for n := range commands {
				key, number := rng.IntN(keys), rng.IntN(keys)
				switch {
				case n == commands/2 && i == 0:
					c.Want("ft.alter i schema add t text", "OK")
				case i < 2:
					line := []string{"hset d:%d n %d", "hset d:%d x %d", "rename d:%d d:%d"}[rng.IntN(3)]
					c.Line(fmt.Sprintf(line, key, number))
				case n%10 == 0:
					checkRange(c, number, number+20)
				}
			}
		})
	}
	all.Wait()
	want := []string{}
	for i := range keys {
		if n, err := strconv.Atoi(c.Line(fmt.Sprintf("hget d:%d n", i)).Str); err == nil && n >= 100 && n <= 300 {
			want = append(want, fmt.Sprint("d:", i))
		}
	}
	slices.Sort(want)
	if got := found(c, "i", "@n:[100 300]"); got != strings.Join(want, " ") {
		t.Errorf("got %s, want %s", got, want)
	}
}

// checkRange searches for the documents with a number between low and high, and checks the reply.
func checkRange(c *servertest.Client, low, high int) {
	query := fmt.Sprintf("@n:[%d %d]", low, high)
	r := c.Do("FT.SEARCH", "i", query, "SORTBY", "n", "RETURN", "1", "n", "LIMIT", "0", "50")
	last := low
	for i := 2; i < len(r.Elems); i += 2 {
		n, _ := strconv.Atoi(r.Elems[i].Elems[1].Str)
		if n < last || n > high {
			c.T.Errorf("%s: %s", query, r)
			return
		}
		last = n
	}
}

// A node does not return documents from slots that another node owns, such as copies left by a migration.
func TestForeignSlotsAreHidden(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		port := servertest.FreePort(t)
		s := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
			cfg.ClusterEnabled, cfg.ClusterPort, cfg.ClusterRequireFullCoverage = true, port, false
		})
		c := s.Dial()
		want(t, c, "CLUSTER ADDSLOTSRANGE 0 16383", "OK")
		c.Await("the cluster", func() bool { return strings.Contains(c.Do("CLUSTER", "INFO").Str, "cluster_state:ok") })
		want(t, c, "FT.CREATE idx SCHEMA n NUMERIC", "OK")
		want(t, c, "HSET {own}:1 n 1", "1")
		want(t, c, "HSET {other}:2 n 2", "1")
		want(t, c, "FT.SEARCH idx * NOCONTENT", "2 {own}:1 {other}:2")
		want(t, c, "CLUSTER DELSLOTS "+flat(c.Do("CLUSTER", "KEYSLOT", "{other}")), "OK")
		want(t, c, "FT.SEARCH idx * NOCONTENT", "1 {own}:1")
		want(t, c, "FT.AGGREGATE idx * LOAD 1 @n", "1 n 1")
	})
}

// An expired key is not returned, even if it has not been deleted yet.
func TestExpiredIsNotFound(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		for _, test := range []struct{ line, want string }{
			{"debug set-active-expire 0", "OK"},
			{"ft.create i prefix 1 d: schema t text indexmissing g tag n numeric " +
				"v vector hnsw 6 type float32 dim 1 distance_metric l2", "OK"},
			{"hset d:1 t one g a n 1 v 1111", "4"}, {"hset d:2 t one g a n 1 v 1112", "4"},
			{"hset d:3 t one g b n 2 v 1113", "4"},
			{"pexpire d:1 1", "1"}, {"hpexpire d:2 1 fields 3 t g v", "*[:1 :1 :1 ]"},
			{"pexpire d:3 100000", "1"}, {"debug sleep 0.01", "OK"},
			{"ft.search i * limit 0 0", "*[:2 ]"},
			{"ft.search i one nocontent", "*[:1 $d:3 ]"},
			{"ft.search i ismissing(@t) nocontent dialect 2", "*[:1 $d:2 ]"},
			{"ft.search i @n:[1,3] nocontent sortby n", "*[:2 $d:2 $d:3 ]"},
			{`ft.search i "*=>[knn 2 @v $v]" params 2 v 1111 nocontent dialect 2`, "*[:1 $d:3 ]"},
			{"ft.aggregate i * groupby 0 reduce count 0 as n", "*[:1 *[$n $2 ] ]"},
			{"ft.tagvals i g", "*[$b ]"},
			{"ft.get i d:1", "null"},
			{"persist d:3", "1"}, {"hset d:2 t two", "1"}, {"ft.search i two nocontent", "*[:1 $d:2 ]"},
		} {
			c.Want(test.line, test.want)
		}
	})
}

// A search returns no expired keys, however many there are, and both on the event loop and in the background.
func TestManyExpireAtOnce(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		c.Want("debug set-active-expire 0", "OK")
		c.Want("ft.create i schema t text g tag", "OK")
		c.Want("hset stays t word g a", "2")
		for _, test := range []struct{ expire, search, want string }{
			{"'pexpireat', i, ARGV[1]", "ft.search i word nocontent", "*[:1 $stays ]"},
			{"'pexpireat', i, ARGV[1]", "ft.aggregate i * groupby 1 @g", "*[:1 *[$g $a ] ]"},
			{"'pexpireat', i, ARGV[1]", "ft.tagvals i g", "*[$a ]"},
			{"'hpexpireat', i, ARGV[1], 'fields', 1, 't'", "ft.search i word nocontent", "*[:1 $stays ]"},
			{"'hpexpireat', i, ARGV[1], 'fields', 1, 't'", `eval "return redis.call('ft.search', 'i', 'word')[1]" 0`,
				"1"},
		} {
			// The clock is frozen during a script, so all 1500 keys still exist when it ends.
			c.Want(fmt.Sprintf(`eval "local now = redis.call('time') ARGV[1] =
				now[1] * 1000 + math.floor(now[2] / 1000) + 1
			for i = 1, 1500 do redis.call('hset', i, 't', 'word', 'g', 'b') redis.call(%s) end" 0`, test.expire), "null")
			c.Want("debug sleep 0.01", "OK")
			c.Want(test.search, test.want)
		}
	})
}

// INKEYS restricts the candidates of KNN.
func TestKNNWithInKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema t text v vector flat 6 type uint8 dim 1 distance_metric l2", "OK")
		for _, name := range []string{"a", "b", "c"} {
			c.Want("hset "+name+" t word v "+name, "2")
		}
		c.Want(`ft.search i "word=>[knn 1 @v $v]" inkeys 2 b c params 2 v a nocontent dialect 2`, "*[:1 $b ]")
	})
}

// Matching ignores case, even where case folding changes the length in bytes.
func TestCaseFolding(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, test := range []struct{ line, want string }{
			{"ft.create i stopwords 3 The ÜBER the schema t text g tag", "OK"},
			{"hset d t İSTANBUL g İZMİR", "2"}, {"hset e t \"über the grüẞe\"", "1"},
			{"ft.search i İstanbul nocontent", "*[:1 $d ]"}, {"ft.search i i̇stanbul nocontent", "*[:1 $d ]"},
			{"ft.search i İst* nocontent", "*[:1 $d ]"}, {"ft.search i @g:{İzmİr} nocontent", "*[:1 $d ]"},
			{"ft.search i \"The über GRÜßE\" nocontent", "*[:1 $e ]"}, {"ft.search i the nocontent", "*[:0 ]"},
			{"ft.search i the nocontent nostopwords", "*[:0 ]"},
			{"ft.synupdate i s İSTANBUL Byzanz", "OK"},
		} {
			c.Want(test.line, test.want)
		}
		c.Await("the synonym", func() bool { return servertest.Flat(c.Line("ft.search i byzanz nocontent")) == "*[:1 $d ]" })
		info := c.Do("FT.INFO", "i").Elems
		at := slices.IndexFunc(info, func(v resp.Value) bool { return v.Str == "stopwords_list" })
		if got := info[at+1].String(); got != `["the" "\u00fcber"]` {
			t.Errorf("the stop words are %s", got)
		}
	})
}

// A cursor that reads keys omits documents that no longer match.
func TestCursorOfChangedDocuments(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema state tag", "OK")
		for _, key := range []string{"a", "b", "c", "d"} {
			c.Want("hset "+key+" state open", "1")
		}
		r := c.Line("ft.aggregate i @state:{open} load 2 @__key @n withcursor count 1")
		if got := servertest.Flat(r); !strings.HasPrefix(got, "*[*[:1 *[$__key $a ] ] ") {
			t.Fatalf("the first row is %s", got)
		}
		c.Want("hset b state closed", "0")
		c.Want("del c", "1")
		c.Want("hset d n 2", "1")
		r = c.Do("FT.CURSOR", "READ", "i", strconv.FormatInt(r.Elems[1].Int, 10))
		if got := servertest.Flat(r); !strings.HasPrefix(got, "*[*[:1 *[$__key $d $n $2 ] ] ") {
			t.Errorf("the next row is %s", got)
		}
	})
}

// The COUNT of FT.CURSOR READ also applies to later reads.
func TestCursorCount(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema n numeric", "OK")
		for _, n := range []string{"1", "2", "3", "4", "5", "6"} {
			c.Want("hset "+n+" n "+n, "1")
		}
		r := c.Line("ft.aggregate i * load 1 @n withcursor count 1")
		id := strconv.FormatInt(r.Elems[1].Int, 10)
		for _, line := range []string{"ft.cursor read i " + id + " count 2", "ft.cursor read i " + id} {
			if r := c.Line(line); len(r.Elems) != 2 || len(r.Elems[0].Elems) != 3 {
				t.Errorf("%s: %s", line, r)
			}
		}
	})
}
