package benchmark

import (
	"slices"
	"strings"
)

// test is one benchmark of the suite.
type test struct {
	title  string
	names  []string // the names that select the test with -t
	inline bool     // args[0] is sent verbatim, as an inline command
	args   []string
}

// suite returns the built-in tests in execution order. tag is inserted into the keys: ":{tag}" in cluster mode,
// otherwise "".
func suite(tag string, random bool) []test {
	key, counter := "key"+tag+":"+randInt, "counter"+tag+":"+randInt
	list := "mylist" + tag
	set := "myset" + tag
	hash := "myhash" + tag
	zset := "myzset" + tag
	element, score := "element:"+randInt, "0"
	if random {
		score = randInt
	}
	mset := []string{"MSET"}
	for range 10 {
		mset = append(mset, key, dataArg)
	}
	names := func(n ...string) []string { return n }
	return []test{
		{"PING_INLINE", names("ping_inline", "ping"), true, names("PING\r\n")},
		{"PING_MBULK", names("ping_mbulk", "ping"), false, names("PING")},
		{"SET", names("set"), false, names("SET", key, dataArg)},
		{"GET", names("get"), false, names("GET", key)},
		{"INCR", names("incr"), false, names("INCR", counter)},
		{"LPUSH", names("lpush"), false, names("LPUSH", list, dataArg)},
		{"RPUSH", names("rpush"), false, names("RPUSH", list, dataArg)},
		{"LPOP", names("lpop"), false, names("LPOP", list)},
		{"RPOP", names("rpop"), false, names("RPOP", list)},
		{"SADD", names("sadd"), false, names("SADD", set, element)},
		{"HSET", names("hset"), false, names("HSET", hash, element, dataArg)},
		{"SPOP", names("spop"), false, names("SPOP", set)},
		{"ZADD", names("zadd"), false, names("ZADD", zset, score, element)},
		{"ZPOPMIN", names("zpopmin"), false, names("ZPOPMIN", zset)},
		{"LPUSH (needed to benchmark LRANGE)", names("lrange", "lrange_100", "lrange_300", "lrange_500", "lrange_600"),
			false,
			names("LPUSH", list, dataArg)},
		{"LRANGE_100 (first 100 elements)", names("lrange", "lrange_100"), false, names("LRANGE", list, "0", "99")},
		{"LRANGE_300 (first 300 elements)", names("lrange", "lrange_300"), false, names("LRANGE", list, "0", "299")},
		{"LRANGE_500 (first 500 elements)", names("lrange", "lrange_500"), false, names("LRANGE", list, "0", "499")},
		{"LRANGE_600 (first 600 elements)", names("lrange", "lrange_600"), false, names("LRANGE", list, "0", "599")},
		{"MSET (10 keys)", names("mset"), false, mset},
	}
}

// selectTests returns the tests named in a comma-separated list, or all tests if the list is empty. It also returns the
// unknown names.
func selectTests(all []test, list string) (tests []test, unknown []string) {
	if list == "" {
		return all, nil
	}
	wanted := strings.Split(strings.ToLower(list), ",")
	known := map[string]bool{"": true}
	for _, t := range all {
		take := false
		for _, n := range t.names {
			known[n] = true
			take = take || slices.Contains(wanted, n)
		}
		if take {
			tests = append(tests, t)
		}
	}
	for _, w := range wanted {
		if !known[w] {
			unknown = append(unknown, w)
		}
	}
	return tests, unknown
}

// valueGenerator is the state of the linear congruential generator that produces the values to write. The state is not
// reset when -l repeats the suite.
type valueGenerator uint32

// dataSeed makes every run generate the same values as Redis's tool.
const dataSeed valueGenerator = 1234

// fill generates a value of n pseudo-random printable bytes.
func (s *valueGenerator) fill(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		*s = *s*1103515245 + 12345
		b[i] = '0' + byte(*s>>16)&63
	}
	return b
}
