package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/test/oracle"
)

// collection describes test data for long-running commands: n elements under one key.
type collection struct {
	key, command string
	n            int
	element      func(i int) []string // arguments that add element i
}

// longRow describes a command to time. A command that is too fast to time in one run is repeated.
type longRow struct {
	name    string
	setup   string // optional setup command, run before each measurement
	command string // the word K/2 stands for the middle index of the first collection, and +n for that index plus n
	script  string // if set, this script is run with EVAL and command is ignored
	repeats int    // runs per measurement; 0 means 1
}

// scenario is a group of long-running commands that use the same data.
type scenario struct {
	data func(n int) []collection
	rows []longRow
}

// member returns element i of a collection. The elements are not ordered by i.
func member(i int) string { return fmt.Sprintf("m:%014d", i*2654435761%1_000_000_007) }

func scatteredNumber(i int) string { return strconv.Itoa(i * 2654435761 % 1_000_000_007) }

func members(from int) func(int) []string {
	return func(i int) []string { return []string{member(from + i)} }
}

func numbers(from int) func(int) []string {
	return func(i int) []string { return []string{scatteredNumber(from + i)} }
}

func scored(from int) func(int) []string {
	return func(i int) []string { return []string{scatteredNumber(3 * i), member(from + i)} }
}

// geoQuery is a query that matches a sixth of the geo points.
const geoQuery = "GEOSEARCH places FROMLONLAT 2.4 48.9 BYRADIUS 2 km"

// geoPoint returns the longitude, latitude and name of point i in an area of 7 by 11 km.
func geoPoint(i int) []string {
	at := func(from float64, step int) string {
		return strconv.FormatFloat(from+float64(i*step%100_003)/1_000_030, 'f', 6, 64)
	}
	return []string{at(2.35, 61_803), at(48.85, 41_421), member(i)}
}

// scenarios use n elements per collection, and 10n for the long list.
var scenarios = []scenario{
	{
		data: func(n int) []collection {
			return []collection{
				{"a", "SADD", n, members(0)}, {"b", "SADD", n, members(n / 2)},
				{"few", "SADD", n / 100, members(n / 3)},
				{"x", "SADD", n, numbers(0)}, {"y", "SADD", n, numbers(n / 2)},
			}
		},
		rows: []longRow{
			{name: "SINTER", command: "SINTER a b"},
			{name: "SINTERCARD", command: "SINTERCARD 2 a b"},
			{name: "SINTERSTORE", command: "SINTERSTORE d a b"},
			{name: "SINTERSTORE/numbers", command: "SINTERSTORE d x y"},
			{name: "SINTER/few", command: "SINTER a b few"},
			{name: "SUNION", command: "SUNION a b"},
			{name: "SUNIONSTORE", command: "SUNIONSTORE d a b"},
			{name: "SUNIONSTORE/numbers", command: "SUNIONSTORE d x y"},
			{name: "SDIFF", command: "SDIFF a b"},
			{name: "SDIFFSTORE", command: "SDIFFSTORE d a b"},
			{name: "SDIFF/few", command: "SDIFF a few"},
			{name: "SDIFF/three", command: "SDIFF a few b"},
			{name: "SMEMBERS", command: "SMEMBERS a"},
			{name: "COPY/set", setup: "DEL d", command: "COPY a d"},
			{name: "DEL/set", setup: "COPY a d", command: "DEL d"},
			{name: "UNLINK/set", setup: "COPY a d", command: "UNLINK d"},
			{name: "RENAME/set", setup: "COPY a d REPLACE", command: "RENAME d live"},
		},
	},
	{
		data: func(n int) []collection {
			return []collection{
				{"a", "ZADD", n, scored(0)}, {"b", "ZADD", n, scored(n / 2)}, {"few", "ZADD", n / 100, scored(n / 3)},
				{"s", "SADD", n, members(n / 4)},
			}
		},
		rows: []longRow{
			{name: "ZUNIONSTORE", command: "ZUNIONSTORE d 2 a b"},
			{name: "ZUNIONSTORE/set", command: "ZUNIONSTORE d 2 a s WEIGHTS 2 3 AGGREGATE MAX"},
			{name: "ZINTERSTORE", command: "ZINTERSTORE d 2 a b"},
			{name: "ZINTERSTORE/few", command: "ZINTERSTORE d 2 a few"},
			{name: "ZDIFFSTORE", command: "ZDIFFSTORE d 2 a b"},
			{name: "ZUNION", command: "ZUNION 2 a b"},
			{name: "ZINTER", command: "ZINTER 2 a b WITHSCORES"},
			{name: "ZINTERCARD", command: "ZINTERCARD 2 a b"},
			{name: "ZRANGE", command: "ZRANGE a 0 99999"},
			{name: "ZRANGE/middle", command: "ZRANGE a K/2 +99999"},
			{name: "ZRANGE/WITHSCORES", command: "ZRANGE a 0 99999 WITHSCORES"},
			{name: "ZREVRANGE", command: "ZREVRANGE a 0 99999"},
			{name: "ZRANGEBYSCORE", command: "ZRANGEBYSCORE a 1000 +inf LIMIT 0 100000"},
			{name: "ZRANGESTORE", command: "ZRANGESTORE d a 0 99999"},
			{name: "ZREMRANGEBYRANK", setup: "COPY a d REPLACE", command: "ZREMRANGEBYRANK d 1000 -1001"},
			{name: "COPY/zset", setup: "DEL d", command: "COPY a d"},
			{name: "DEL/zset", setup: "COPY a d REPLACE", command: "DEL d"},
		},
	},
	{
		data: func(n int) []collection {
			return []collection{{"long", "RPUSH", 10 * n, members(0)}, {"list", "RPUSH", n, members(0)}}
		},
		rows: []longRow{
			{name: "LRANGE/middle/100", command: "LRANGE long K/2 +99", repeats: 200},
			{name: "LRANGE/middle/100000", command: "LRANGE long K/2 +99999"},
			{name: "LINDEX/middle", command: "LINDEX long K/2", repeats: 200},
			{name: "LSET/middle", command: "LSET long K/2 v", repeats: 200},
			{name: "LPOS", command: "LPOS list nothing"},
			{name: "LREM", command: "LREM list 0 nothing"},
			{name: "LTRIM", setup: "COPY list d REPLACE", command: "LTRIM d 1000 1999"},
			{name: "LPOP/many", setup: "COPY list d REPLACE", command: "LPOP d 500000"},
			{name: "COPY/list", setup: "DEL d", command: "COPY list d"},
			{name: "DEL/list", setup: "COPY list d REPLACE", command: "DEL d"},
		},
	},
	{
		data: func(n int) []collection {
			return []collection{
				{"numbers", "RPUSH", n, numbers(0)}, {"words", "RPUSH", n, members(0)}, {"set", "SADD", n, numbers(0)},
				{"few", "RPUSH", n / 10, func(i int) []string { return []string{strconv.Itoa(i)} }},
				{"", "MSET", n / 10, func(i int) []string {
					return []string{"w_" + strconv.Itoa(i), scatteredNumber(i)}
				}},
			}
		},
		rows: []longRow{
			{name: "SORT", command: "SORT numbers"},
			{name: "SORT/DESC", command: "SORT numbers DESC"},
			{name: "SORT/LIMIT", command: "SORT numbers LIMIT 0 10"},
			{name: "SORT/STORE", command: "SORT numbers STORE d"},
			{name: "SORT/set", command: "SORT set"},
			{name: "SORT/ALPHA", command: "SORT words ALPHA"},
			{name: "SORT/ALPHA/LIMIT", command: "SORT words ALPHA LIMIT 0 10"},
			{name: "SORT/BY", command: "SORT few BY w_* GET # GET w_*"},
		},
	},
	{
		data: func(int) []collection {
			return []collection{
				{"a", "SADD", 1000, members(0)}, {"b", "SADD", 1000, members(500)},
				{"places", "GEOADD", 3000, geoPoint},
				{"log", "PFADD", 100, members(0)}, {"list", "RPUSH", 100, numbers(0)},
				{"", "MSET", 100, func(i int) []string { return []string{"w_" + scatteredNumber(i), strconv.Itoa(i)} }},
			}
		},
		rows: []longRow{
			{name: "small/SINTER", command: "SINTER a b", repeats: 3000},
			{name: "small/GEOSEARCH", command: geoQuery, repeats: 3000},
			{name: "small/GEOSEARCH/ASC", command: geoQuery + " ASC", repeats: 3000},
			{name: "small/PFADD", command: "PFADD log " + member(7), repeats: 10000},
			{name: "small/SORT/BY", command: "SORT list BY w_* GET w_*", repeats: 3000},
			{name: "small/BITCOUNT/64KB", setup: "SETRANGE text 65535 x", command: "BITCOUNT text", repeats: 10000},
		},
	},
	{
		data: func(int) []collection { return []collection{{}} },
		rows: []longRow{
			{name: "GET/100KB", setup: "SETRANGE text 99999 x", command: "GET text", repeats: 200},
			{name: "GET/500KB", setup: "SETRANGE text 499999 x", command: "GET text", repeats: 200},
			{name: "GET/5MB", setup: "SETRANGE text 4999999 x", command: "GET text", repeats: 20},
			{name: "Lua/loop", script: "local s = 0 for i = 1, 1e7 do s = s + i end return s"},
			{name: "Lua/remainder", script: "local s = 0 for i = 1, 5e6 do s = s + i % 7 end return s"},
			{name: "Lua/recursion", script: "local function f(n) if n < 2 then return n end return f(n-1) + f(n-2) " +
				"end return f(30)"},
			{name: "Lua/list", script: "local t, s = {}, 0 for i = 1, 1e6 do t[i] = i end for i = 1, #t do s = s + " +
				"t[i] end return s"},
			{name: "Lua/fields", script: "local t = {a = 1, b = 2} for i = 1, 2e6 do t.a = t.b + i t.b = t.a - i " +
				"end return t.a"},
			{name: "Lua/text", script: "local n = 0 for i = 1, 3e5 do n = n + #('id:' .. i):upper():sub(2, 5) end " +
				"return n"},
			{name: "Lua/pattern", script: "local s, n = ('k=v; '):rep(1e4), 0 for k, v in s:gmatch('(%w+)=(%w+)') " +
				"do n = n + #k end return n", repeats: 10},
			{name: "Lua/cjson", script: "local t = {} for i = 1, 2e4 do t[i] = {id = i, name = 'n' .. i} end " +
				"return #cjson.decode(cjson.encode(t))"},
			{name: "Lua/cmsgpack", script: "local t = {} for i = 1, 2e4 do t[i] = {id = i, name = 'n' .. i} end " +
				"return #cmsgpack.unpack(cmsgpack.pack(t))"},
			{name: "Lua/redis.call",
				script: "local n = 0 for i = 1, 2e5 do n = n + #redis.call('echo', 'hello') end return n"},
		},
	},
}

// measureTimes writes the table of commands that process a million elements, and of CPU-bound scripts.
func measureTimes(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	n := 1_000_000
	if s.quick {
		n /= 5
	}
	var rows string
	for _, sc := range scenarios {
		wanted := slices.DeleteFunc(slices.Clone(sc.rows), func(r longRow) bool { return !s.wants("time/" + r.name) })
		if len(wanted) == 0 {
			continue
		}
		more, err := measureScenario(sc.data(n), wanted, s.rounds, pair)
		if err != nil {
			return err
		}
		rows += more
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## Long-running commands and scripts\n\n"+
			"Collections have %d elements of 16 bytes. The list `long` has ten times as many. The key `few` has a "+
			"hundredth as many, or a tenth in the SORT row. The collections in the `small` rows have 100 to 3000 "+
			"elements. The keys `a` and `b` share half of their members, `x` and `y` are sets of integers, and `s` "+
			"is a plain set. The key `d` is the destination or, for commands that remove data, a fresh copy of a "+
			"collection. In a command, `K/2` stands for the middle index of the collection, and `+99` for that "+
			"index plus 99. Medians of %d rounds. Elapsed time runs from sending the command to receiving the last "+
			"byte of the reply. CPU time is the server's, including background work.\n\n"+
			"| row | command | ours ms | baseline ms | **ratio** | ours CPU ms | baseline CPU ms | "+
			"**ratio** |\n"+
			"|---|---|--:|--:|--:|--:|--:|--:|\n%s",
			n, s.rounds, rows)
	}
	return nil
}

// loads the data into both servers, times each command, and returns the report rows.
func measureScenario(data []collection, rows []longRow, rounds int, pair [2]oracle.Binary) (text string, err error) {
	servers, err := startPair(pair)
	if err != nil {
		return "", err
	}
	defer stopAll(servers[:])
	var timers [2]*timer
	for i, srv := range servers {
		if timers[i], err = newTimer(srv); err != nil {
			return "", err
		}
		defer timers[i].c.Close()
		for _, d := range data {
			if err := d.load(timers[i].c, 500); err != nil {
				return "", fmt.Errorf("%s: %w", srv.Name, err)
			}
		}
	}
	for _, row := range rows {
		all := make([][2]span, rounds)
		for round := range rounds {
			for slot := range 2 {
				which := (round + slot) % 2
				if all[round][which], err = timers[which].run(row, data[0].n); err != nil {
					return "", fmt.Errorf("%s: %s: %w", servers[which].Name, row.name, err)
				}
			}
		}
		line := row.line(all)
		progress("%s", line)
		text += line + "\n"
	}
	return text, nil
}

// load adds the collection's elements, sending batchSize elements per command.
func (d collection) load(c *oracle.Client, batchSize int) error {
	var out []byte
	for i := 0; i < d.n; {
		argv := []string{d.command}
		if d.key != "" {
			argv = append(argv, d.key)
		}
		for end := min(i+batchSize, d.n); i < end; i++ {
			argv = append(argv, d.element(i)...)
		}
		out = oracle.AppendCommand(out[:0], argv...)
		if err := c.Write(out); err != nil {
			return err
		}
		if err := replyErr(c.Read()); err != nil {
			return fmt.Errorf("%s %s: %w", d.command, d.key, err)
		}
	}
	return nil
}

// span holds the elapsed time and CPU time of one run of a command.
type span struct{ wall, cpu time.Duration }

// line formats the table row.
func (row longRow) line(rounds [][2]span) string {
	medianBy := func(f func([2]span) float64) float64 {
		var v []float64
		for _, r := range rounds {
			v = append(v, f(r))
		}
		return median(v)
	}
	return fmt.Sprintf("| time/%s | `%s` | %.3f | %.3f | **%.2f** | %.3f | %.3f | **%.2f** |", row.name,
		cmp.Or(row.script, row.command),
		medianBy(func(r [2]span) float64 { return ms(r[0].wall) }), medianBy(func(r [2]span) float64 {
			return ms(r[1].wall)
		}),
		medianBy(func(r [2]span) float64 { return float64(r[0].wall) / float64(r[1].wall) }),
		medianBy(func(r [2]span) float64 { return ms(r[0].cpu) }), medianBy(func(r [2]span) float64 {
			return ms(r[1].cpu)
		}),
		medianBy(func(r [2]span) float64 { return float64(r[0].cpu) / float64(r[1].cpu) }))
}

// timer times commands on one connection.
type timer struct {
	srv *server
	c   *oracle.Client
	buf []byte
}

func newTimer(srv *server) (*timer, error) {
	c, err := srv.Dial()
	if err != nil {
		return nil, err
	}
	return &timer{srv: srv, c: c, buf: make([]byte, 256<<10)}, nil
}

// settleTime is how long the server stays idle after a command, so that background work is charged to that command and
// not to the next.
const settleTime = 30 * time.Millisecond

// run measures one run of a row on a collection of n elements.
func (t *timer) run(row longRow, n int) (sp span, err error) {
	if row.setup != "" {
		if err := replyErr(t.c.Do(strings.Fields(row.setup)...)); err != nil {
			return sp, fmt.Errorf("%s: %w", row.setup, err)
		}
	}
	time.Sleep(settleTime)
	// wake the server first; otherwise the wakeup would account for half the time of a short command
	if _, err := t.c.Do("PING"); err != nil {
		return sp, err
	}
	argv := expand(row.command, n)
	if row.script != "" {
		argv = []string{"EVAL", row.script, "0"}
	}
	times := max(row.repeats, 1)
	before, err := cpuTime(t.srv.PID())
	if err != nil {
		return sp, err
	}
	for range times {
		start := time.Now()
		if err := t.runOnce(argv); err != nil {
			return sp, err
		}
		sp.wall += time.Since(start)
	}
	time.Sleep(settleTime)
	after, err := cpuTime(t.srv.PID())
	return span{sp.wall / time.Duration(times), (after - before) / time.Duration(times)}, err
}

// expand splits command into words and expands the placeholders described at longRow.command.
func expand(command string, n int) []string {
	argv := strings.Fields(command)
	for i, word := range argv {
		switch {
		case word == "K/2":
			argv[i] = strconv.Itoa(n / 2)
		case word[0] == '+' && word != "+inf":
			more, _ := strconv.Atoi(word)
			argv[i] = strconv.Itoa(n/2 + more)
		}
	}
	return argv
}

// runOnce sends a command followed by a PING, and reads until the PING's reply arrives. It does not parse the replies,
// because parsing would cost as much as generating them.
func (t *timer) runOnce(argv []string) error {
	const end = "$16\r\nthe end of reply\r\n"
	out := oracle.AppendCommand(oracle.AppendCommand(nil, argv...), "PING", "the end of reply")
	if err := t.c.Write(out); err != nil {
		return err
	}
	if err := t.c.Conn.SetReadDeadline(time.Now().Add(t.c.Timeout)); err != nil {
		return err
	}
	kept := 0 // bytes at the start of buf that may be a prefix of the end marker
	for first := true; ; first = false {
		n, err := t.c.Conn.Read(t.buf[kept:])
		if err != nil {
			return err
		}
		if first && t.buf[0] == '-' {
			return fmt.Errorf("%q: %s", argv, bytes.TrimSpace(t.buf[:n]))
		}
		got := t.buf[:kept+n]
		if bytes.HasSuffix(got, []byte(end)) {
			return nil
		}
		kept = copy(t.buf, got[max(0, len(got)-len(end)):])
	}
}
