package commandgen

import (
	"math/rand/v2"
	"strconv"
)

// CoreWrite returns a write to a core type that succeeds on every server. Most are not idempotent. The keys end with
// tag, so that they can share a slot, and those that begin with "short" expire within 300 ms.
func CoreWrite(rng *rand.Rand, tag string) []string {
	key := func(kind string) string { return kind + strconv.Itoa(rng.IntN(60)) + tag }
	n := strconv.Itoa(rng.IntN(1000))
	switch rng.IntN(16) {
	case 0:
		return []string{"INCR", key("count")}
	case 1:
		return []string{"APPEND", key("text"), n}
	case 2:
		return []string{"RPUSH", key("list"), n, n, "x"}
	case 3:
		return []string{"LPOP", key("list")}
	case 4:
		return []string{"HINCRBY", key("hash"), "f" + n[:1], n}
	case 5:
		return []string{"ZINCRBY", key("zset"), n, "m" + n[:1]}
	case 6:
		return []string{"SADD", key("set"), n, "a" + n}
	case 7:
		return []string{"SPOP", key("set")}
	case 8:
		return []string{"XADD", key("stream"), "MAXLEN", "20", "*", "n", n}
	case 9:
		return []string{"SET", key("short"), n, "PX", strconv.Itoa(1 + rng.IntN(300))}
	case 10:
		return []string{"SET", key("session"), n, "EX", "1000"}
	case 11:
		return []string{"PERSIST", key("session")}
	case 12:
		return []string{"DEL", key("count"), key("text"), key("zset")}
	case 13:
		return []string{"MSET", key("m"), n, key("m"), n}
	case 14:
		return []string{"SUNIONSTORE", key("union"), key("set"), key("set")}
	}
	return []string{"LMOVE", key("list"), key("moved"), "LEFT", "RIGHT"}
}
