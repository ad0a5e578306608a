package ft_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/server/ft"
	"vermilion/internal/server/servertest"
)

const errBuilding = "-LOADING The index is still being built"

// A query waits for a build if its result depends on it, and fails if it cannot wait any longer.
func TestQueryWaitsForBuild(t *testing.T) {
	for _, test := range []struct{ change, query, want, unaffected string }{
		{"ft.create j schema b text", "ft.search j new nocontent", "*[:1 $k ]", "ft.search i old nocontent"},
		{"ft.create j schema b tag", "ft.tagvals j b", "*[$new ]", ""},
		{"ft.create j schema b tag", "ft.get j k", "*[$a $old $b $new ]", ""},
		{"ft.create j schema b tag", "ft.aggregate j * load 1 b", "*[:1 *[$b $new ] ]", ""},
		{"ft.alter i schema add b text", "ft.search i new nocontent", "*[:1 $k ]", ""},
		{"ft.alter i schema add b tag", "ft.search i @b:{new} nocontent", "*[:1 $k ]", "ft.search i old nocontent"},
		{"ft.alter i schema add b as b-2 tag", "ft.search i * return 1 b-2", "*[:1 $k *[$b-2 $new ] ]", ""},
		{
			"ft.alter i schema add b as b€ tag", "ft.search i @b€:{new} nocontent dialect 2", "*[:1 $k ]",
			"ft.search i old|bb nocontent",
		},
	} {
		t.Run(test.query, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				ts := servertest.Start(t, 1)
				c := ts.Dial()
				wantOK(c, "config set search-timeout 1|ft.create i schema a text")
				c.Want("hset k a old b new", "2")
				release := ft.HoldBackfills(ts.Engine)
				wantOK(c, test.change)
				c.Want(test.query, errBuilding)
				wantOK(c, "config set search-timeout 0")
				if test.unaffected != "" {
					c.Want(test.unaffected, "*[:1 $k ]")
				}
				c.Send(servertest.Words(test.query)...)
				ts.Dial().AwaitField("blocked_clients", "1")
				release()
				if got := servertest.Flat(c.Receive()); got != test.want {
					t.Errorf("got %s, want %s", got, test.want)
				}
			})
		})
	}
}

// New synonyms apply at once, although the documents have yet to be indexed with them.
func TestSynonymsNeedNoWait(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, build := range []string{"", "|ft.alter i schema add n numeric",
			"|ft.create i replace schema a text b tag"} {
			ts := servertest.Start(t, 1)
			c := ts.Dial()
			wantOK(c, "config set search-timeout 1|ft.create i punctuation , schema a text b text")
			c.Want("hset k a golang b cpp", "2")
			release := ft.HoldBackfills(ts.Engine)
			wantOK(c, "ft.synupdate i one c++ cpp"+build+"|ft.synupdate i two go golang")
			c.Want("ft.search i c++ nocontent timeout 0", "*[:1 $k ]")
			c.Want("ft.search i @a:c++ nocontent timeout 0", "*[:0 ]")
			c.Want(`ft.search i "go c++" nocontent timeout 0`, "*[:1 $k ]")
			c.Want("ft.search i go verbatim timeout 0", "*[:0 ]")
			c.Want("ft.aggregate i -go timeout 0", "*[:0 ]")
			release()
		}
	})
}

func TestPartialResultsOfBuild(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		wantOK(c, "config set search-timeout 1 search-on-timeout return|ft.create other schema a text")
		c.Want("hset k a old", "1")
		defer ft.HoldBackfills(ts.Engine)()
		wantOK(c, "ft.create i schema a text")
		c.Do("HELLO", "3")
		if reply := c.Line("ft.search i old").String(); !strings.Contains(reply, "still being built") {
			t.Errorf("no warning in %s", reply)
		}
	})
}

// A build that has run out of memory makes queries fail, and resumes when there is memory again.
func TestBuildResumes(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const keys, count = 4000, "ft.search i @t:xx* limit 0 0 dialect 2"
		for _, change := range []string{
			"ft.dropindex i|ft.create i schema t text sortable", "ft.alter i schema add t text sortable",
			"ft.create i replace schema t text sortable",
		} {
			c := servertest.Start(t, 1).Dial()
			wantOK(c, "config set search-timeout 0|ft.create i schema n numeric")
			for i := range keys {
				c.Send("HSET", fmt.Sprint("d:", i), "t", strings.Repeat("x", 500))
			}
			for range keys {
				c.Receive()
			}
			used, _ := strconv.Atoi(c.InfoField("used_memory"))
			wantOK(c, fmt.Sprint("config set maxmemory ", used+used/100, "|", change))
			c.Await("the build stops", func() bool {
				return strings.Contains(c.Line("ft.info i").String(), "OOM failure")
			})
			if got := servertest.Flat(c.Line(count)); !strings.HasPrefix(got, "-SEARCH_") {
				t.Fatalf("%s: got %s, want an error", change, got)
			}
			wantOK(c, "config set maxmemory 0")
			c.Await("the index is complete", func() bool {
				got := servertest.Flat(c.Line(count))
				if got[0] != '-' && got != fmt.Sprintf("*[:%d ]", keys) {
					t.Fatalf("%s: got %s, want %d documents", change, got, keys)
				}
				return got[0] != '-'
			})
		}
	})
}

// The limits on the number of results make a query fail if they would remove any.
func TestResultLimitsAreErrors(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create i schema n numeric|config set search-max-search-results 2 search-max-aggregate-results 2")
		c.Want(`eval "for i = 1, 3 do redis.call('hset', i, 'n', i) end" 0`, "null")
		c.Want(`ft.search i "@n:[1 2]" nocontent`, "*[:2 $1 $2 ]")
		c.Want(`ft.aggregate i "@n:[1 2]"`, "*[:1 *[] *[] ]")
		c.Want("ft.search i * nocontent limit 0 2", "*[:3 $1 $2 ]")
		c.Want("ft.search i * nocontent limit 1 2", "-SEARCH_LIMIT_OVER The results exceed search-max-search-results")
		c.Want("ft.aggregate i *", "-SEARCH_LIMIT_OVER The results exceed search-max-aggregate-results")
		wantOK(c, "config set search-on-timeout return")
		c.Want("ft.search i * nocontent limit 1 2", "*[:3 $2 ]")
		c.Want("ft.aggregate i *", "*[:1 *[] *[] ]")
	})
}

func TestSplitKeepsAllElements(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create i schema n numeric")
		const split = "ft.aggregate i * load 1 s apply split(@s) as e groupby 1 @e groupby 0 reduce count 0 as n"
		c.Want(`eval "local t = {} for i = 1, 2000 do t[i] = i end redis.call('hset', 'k', 's', table.concat(t, ','))" 0`, "null")
		c.Want(split, "*[:1 *[$n $2000 ] ]")
		c.Do("HSET", "k", "s", strings.Repeat("a,", 70_000))
		c.Want(split, "-SEARCH_LIMIT_OVER split can return at most 65536 elements")
	})
}

// No part of a tag, a query or a list of stop words is dropped.
func TestNothingIsCutOff(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		create := []string{"FT.CREATE", "i", "STOPWORDS", "2000"}
		for i := range 2000 {
			create = append(create, fmt.Sprint("stop", i))
		}
		c.Do(append(create, "SCHEMA", "t", "TEXT", "g", "TAG")...)
		long := strings.Repeat("x", 100_000)
		c.Do("HSET", "a", "t", "one two", "g", long+"a,nul\x00a,last")
		c.Do("HSET", "b", "t", "one", "g", long+"b,nul\x00b")
		for _, test := range []struct{ query, tag string }{
			{"@g:{$p}", long + "a"}, {"@g:{$p}", "nul\x00a"}, {"@g:{last}", ""},
			{"one\x00two", ""}, {"\"one\x00two\"", ""}, {"two stop1999", ""},
		} {
			reply := c.Do("FT.SEARCH", "i", test.query, "NOCONTENT", "PARAMS", "2", "p", test.tag, "DIALECT", "2")
			if got := servertest.Flat(reply); got != "*[:1 $a ]" {
				t.Errorf("%q with %.10q: got %s", test.query, test.tag, got)
			}
		}
	})
}

// The node that the client has asked decides whether a partial result will do.
func TestPartialResultOfShard(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		shards := startShards(t)
		fillShards(shards)
		wantOK(shards[0].Client, "config set search-timeout 1")
		wantOK(shards[1].Client, "config set search-timeout 1 search-on-timeout return")
		defer ft.HoldBackfills(shards[1].server.Engine)()
		wantOK(shards[0].Client, "ft.create j schema t text")
		shards[0].Await("the first shard is ready", func() bool {
			return shards[0].InfoField("search_number_of_active_indexes_indexing") == "0"
		})
		for _, line := range []string{"ft.search j oak timeout 0", "ft.aggregate j oak timeout 0"} {
			shards[0].Want(line, errBuilding)
		}
		shards[1].Do("HELLO", "3")
		reply := shards[1].Line("ft.search j oak timeout 0").String()
		if !strings.Contains(reply, "still being built") {
			t.Errorf("no warning in %s", reply)
		}
	})
}
