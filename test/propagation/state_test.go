package propagation

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/differential"
	"vermilion/test/oracle"
)

// reader is a script that returns each key of a database with its type, expiration and value. Hash fields and set
// members include their own expirations, and are in an order that does not depend on the encoding.
const reader = `
local read = {
	string = function(key) return redis.call('GET', key) end,
	list = function(key) return redis.call('LRANGE', key, 0, -1) end,
	zset = function(key) return redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') end,
	array = function(key) return {redis.call('ARNEXT', key), redis.call('ARSCAN', key, 0, '18446744073709551614')} end,
	stream = function(key) return redis.call('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0) end,
	hash = function(key)
		local list, all = {}, redis.call('HGETALL', key)
		for i = 1, #all, 2 do
			list[#list + 1] = all[i] .. '=' .. all[i + 1] .. ' ' .. redis.call('HPEXPIRETIME', key, 'FIELDS', 1, all[i])[1]
		end
		table.sort(list)
		return list
	end,
	set = function(key)
		local list = redis.call('SMEMBERS', key)
		for i, member in ipairs(list) do
			list[i] = member .. ' ' .. redis.call('SPEXPIRETIME', key, 'MEMBERS', 1, member)[1]
		end
		table.sort(list)
		return list
	end,
}
local function dump(key) return redis.call('DUMP', key) end -- what an object has, has one order
local state = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
	local kind, expiry = redis.call('TYPE', key).ok, redis.call('PEXPIRETIME', key)
	state[#state + 1] = {key, kind, expiry, (read[kind] or dump)(key)}
end
return state`

// readState describes each key, by database and name, and the contents of each search index. It omits keys whose
// elements have all expired.
func readState(t testing.TB, c *oracle.Client) map[string]string {
	t.Helper()
	state := map[string]string{}
	for db := range databases {
		c.Must(t, "SELECT", strconv.Itoa(db))
		for _, key := range c.Must(t, "EVAL_RO", reader, "0").Elems {
			if value := key.Elems[3]; value.Elems == nil || len(value.Elems) > 0 {
				var text strings.Builder
				write(&text, key)
				state[fmt.Sprintf("%s in %d", differential.Quote(string(key.Elems[0].Text)), db)] = text.String()
			}
		}
	}
	c.Must(t, "SELECT", "0")
	for _, index := range c.Must(t, "FT._LIST").Elems {
		state["index "+differential.Quote(string(index.Text))] = documents(t, c, string(index.Text))
	}
	return state
}

// documents waits for an index's backfill to finish, and returns its fields and indexed keys.
func documents(t testing.TB, c *oracle.Client, index string) string {
	t.Helper()
	var all strings.Builder
	oracle.Eventually(t, index+" has all keys", func() bool {
		info := c.Must(t, "FT.INFO", index).Elems
		at := slices.IndexFunc(info, func(r oracle.Reply) bool { return string(r.Text) == "indexing" })
		all.Reset()
		write(&all, info[slices.IndexFunc(info, func(r oracle.Reply) bool { return string(r.Text) == "attributes" })+1])
		busy, _ := info[at+1].Int()
		return busy == 0
	})
	found := c.Must(t, "FT.SEARCH", index, "*", "NOCONTENT", "LIMIT", "0", "1000").Elems
	slices.SortFunc(found[1:], func(a, b oracle.Reply) int { return bytes.Compare(a.Text, b.Text) })
	for _, r := range found {
		write(&all, r)
	}
	return all.String()
}

// write formats a reply on one line. It omits the times at which consumers were last seen, which are local to each
// server.
func write(b *strings.Builder, r oracle.Reply) {
	if r.Elems == nil {
		b.WriteString(" " + differential.Quote(string(r.Text)))
		return
	}
	b.WriteString(" [")
	name := ""
	for _, e := range r.Elems {
		if n, _ := e.Int(); (name == "seen-time" || name == "active-time") && n > 0 {
			b.WriteString(" ...")
		} else {
			write(b, e)
		}
		name = string(e.Text)
	}
	b.WriteString(" ]")
}
