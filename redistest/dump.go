package redistest

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
)

// Dump returns all data as the commands that would recreate it, sorted by database and key, for inspection or
// comparison. TTLs are omitted because they change over time. Dump returns "" if the server is stopped.
func (s *Server) Dump() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.srv == nil {
		return ""
	}
	var text strings.Builder
	s.srv.Read(func(do func(db int, args ...string) (resp.Value, error)) {
		for db := range s.srv.Space.Databases() {
			d := dump{do: func(args ...string) []string { return flatten(do(db, args...)) }}
			keys := d.do("KEYS", "*")
			if len(keys) != 0 && db != 0 {
				d.line("SELECT", strconv.Itoa(db))
			}
			slices.Sort(keys)
			for _, key := range keys {
				d.key(key)
			}
			text.WriteString(d.text.String())
		}
	})
	return text.String()
}

// dump writes the keys of one database.
type dump struct {
	do   func(args ...string) []string
	text strings.Builder
}

func (d *dump) key(key string) {
	switch kind := d.do("TYPE", key)[0]; kind {
	case "string":
		d.line("SET", key, d.do("GET", key)...)
	case "hash":
		d.line("HSET", key, sortedBy(2, d.do("HGETALL", key))...)
	case "list":
		d.line("RPUSH", key, d.do("LRANGE", key, "0", "-1")...)
	case "set":
		d.line("SADD", key, sortedBy(1, d.do("SMEMBERS", key))...)
	case "zset":
		members := d.do("ZRANGE", key, "0", "-1", "WITHSCORES")
		for pair := range slices.Chunk(members, 2) {
			slices.Reverse(pair) // ZADD takes the score first
		}
		d.line("ZADD", key, members...)
	case "stream":
		d.stream(key)
	case "array":
		d.line("ARMSET", key, d.do("ARSCAN", key, "0", strconv.FormatUint(math.MaxUint64-1, 10))...)
	default:
		d.line("RESTORE", key, "0", d.do("DUMP", key)[0])
	}
}

// stream writes a line for each entry: its ID, then its fields.
func (d *dump) stream(key string) {
	for at := "-"; ; {
		entry := d.do("XRANGE", key, at, "+", "COUNT", "1")
		if len(entry) == 0 {
			return
		}
		d.line("XADD", key, entry...)
		at = "(" + entry[0]
	}
}

func (d *dump) line(command, key string, words ...string) {
	d.text.WriteString(command + " " + quoted(key))
	for _, w := range words {
		d.text.WriteString(" " + quoted(w))
	}
	d.text.WriteByte('\n')
}

// quoted puts a word into quotes if it needs them.
func quoted(word string) string {
	if q := strconv.Quote(word); word == "" || len(q) != len(word)+2 || strings.Contains(word, " ") {
		return q
	}
	return word
}

// sortedBy splits words into groups of n and sorts the groups by their first word.
func sortedBy(n int, words []string) (sorted []string) {
	groups := slices.Collect(slices.Chunk(words, n))
	slices.SortFunc(groups, func(a, b []string) int { return cmp.Compare(a[0], b[0]) })
	return slices.Concat(groups...)
}

// flatten returns the strings in a reply, including those in nested arrays.
func flatten(v resp.Value, err error) (words []string) {
	if err != nil {
		panic("BUG: redistest: a reply can't be read: " + err.Error())
	}
	switch v.Type {
	case resp.TypeArray:
	case resp.TypeInt:
		return []string{strconv.FormatInt(v.Int, 10)}
	default:
		return []string{v.Str}
	}
	for _, e := range v.Elems {
		words = append(words, flatten(e, nil)...)
	}
	return words
}
