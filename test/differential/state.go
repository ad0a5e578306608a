package differential

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/test/oracle"
)

// databases is the default number of databases.
const databases = 16

// quicklistNodeBytes is the default maximum size of a quicklist node, in bytes.
const quicklistNodeBytes = 8 << 10

// State describes all data on a server. It maps a database and key to a one-line description of the value.
type State map[string]string

// CompareState reads all data from both servers and describes the differences. Both texts are empty if the data is
// equal.
func (h *Harness) CompareState() (oursText, realText string, err error) {
	if h.group != nil {
		return h.compareGroupState()
	}
	return h.compareState()
}

func (h *Harness) compareState() (oursText, realText string, err error) {
	var states [sides]State
	for i, side := range h.sides {
		c, err := side.Dial()
		if err != nil {
			return "", "", err
		}
		states[i], err = h.readState(c)
		c.Close()
		if err != nil {
			return "", "", fmt.Errorf("read the state of %s: %w", sideNames[i], err)
		}
	}
	return diffState(states[ours], states[real])
}

func diffState(a, b State) (left, right string, err error) {
	var l, r strings.Builder
	keys := map[string]bool{}
	for k := range a {
		keys[k] = true
	}
	for k := range b {
		keys[k] = true
	}
	shown := 0
	for _, k := range sorted(keys) {
		if a[k] == b[k] {
			continue
		}
		shown++
		if shown > 5 {
			continue
		}
		fmt.Fprintf(&l, "%s: %s\n", k, orAbsent(a[k]))
		fmt.Fprintf(&r, "%s: %s\n", k, orAbsent(b[k]))
	}
	if shown > 5 {
		fmt.Fprintf(&l, "... %d keys in all\n", shown)
	}
	return l.String(), r.String(), nil
}

func orAbsent(s string) string {
	if s == "" {
		return "(absent)"
	}
	return s
}

func sorted(set map[string]bool) []string {
	list := make([]string, 0, len(set))
	for k := range set {
		list = append(list, k)
	}
	slices.Sort(list)
	return list
}

// readState reads every key of every database, in RESP2.
func (h *Harness) readState(c *oracle.Client) (State, error) {
	state := State{}
	for db := range databases {
		replies, err := pipeline(c, []string{"SELECT", strconv.Itoa(db)}, []string{"DBSIZE"}, []string{"KEYS", "*"})
		if err != nil {
			return nil, err
		}
		size, _ := replies[1].Int()
		// KEYS omits expired keys, but DBSIZE counts them until they are deleted. A DBSIZE that is too large may
		// therefore be correct; only one that is too small is reported.
		if keys := int64(len(replies[2].Elems)); size < keys {
			state[fmt.Sprintf("db%d size", db)] = fmt.Sprintf("DBSIZE %d, KEYS finds %d", size, keys)
		}
		for _, e := range replies[2].Elems {
			key := string(e.Text)
			text, err := h.readKey(c, key)
			if err != nil {
				return nil, err
			}
			if text != "" {
				state[fmt.Sprintf("db%d %s", db, Quote(key))] = text
			}
		}
	}
	return state, nil
}

// contents gives, for each type, the command that reads a whole value and a function that formats the reply in a
// canonical order.
var contents = map[string]struct {
	argv  func(key string) []string
	order func(oracle.Reply) string
}{
	"string": {func(k string) []string { return []string{"GET", k} }, oracle.Reply.String},
	"hash": {func(k string) []string { return []string{"HGETALL", k} }, func(r oracle.Reply) string {
		return fmt.Sprintf("%q", elements(r, true))
	}},
	"list": {func(k string) []string { return []string{"LRANGE", k, "0", "-1"} }, oracle.Reply.String},
	"set": {func(k string) []string { return []string{"SMEMBERS", k} }, func(r oracle.Reply) string {
		return fmt.Sprintf("%q", elements(r, false))
	}},
	"zset":   {func(k string) []string { return []string{"ZRANGE", k, "0", "-1", "WITHSCORES"} }, oracle.Reply.String},
	"stream": {func(k string) []string { return []string{"XRANGE", k, "-", "+"} }, oracle.Reply.String},
	"vectorset": {
		func(k string) []string { return []string{"DEBUG", "DIGEST-VALUE", k} }, oracle.Reply.String,
	},
}

// readKey returns a one-line description of a key, or "" if the key has expired in the meantime.
func (h *Harness) readKey(c *oracle.Client, key string) (string, error) {
	queries := [][]string{{"TYPE", key}, {"PTTL", key}, {"OBJECT", "ENCODING", key}}
	replies, err := pipeline(c, queries...)
	if err != nil {
		return "", err
	}
	typ, encoding := string(replies[0].Text), string(replies[2].Text)
	ttl, _ := replies[1].Int()
	if typ == "none" || ttl == -2 {
		return "", nil
	}
	if encoding == "embstr" { // the length limit for embstr depends on the version
		encoding = "raw"
	}
	text := fmt.Sprintf("%s %s ttl=%v", typ, encoding, ttl >= 0)
	content, known := contents[typ]
	longElement, zeroScore := false, false
	if known {
		r, err := c.Do(content.argv(key)...)
		if err != nil {
			return "", err
		}
		if typ == "zset" {
			r = withoutNegativeZero(r)
			zeroScore = encoding == "skiplist" && bytes.Contains(r.Raw, []byte("$1\r\n0\r\n"))
		}
		text += " " + content.order(r)
		longElement = typ == "list" &&
			slices.ContainsFunc(r.Elems, func(e oracle.Reply) bool { return len(e.Text) > quicklistNodeBytes })
	}
	// Compare DUMP payloads, except where they legitimately differ:
	//   - A hash table's elements are in table order.
	//   - A stream includes the times when its consumers were last seen.
	//   - A listpackex includes a field expiration time that may be stale.
	//   - Vermilion writes a small set with an RDB type that old servers can load; Redis does not.
	//   - A list element larger than a quicklist node gets its own node in Redis 8, but not in Redis 7.
	//   - A skiplist can hold the score -0 only in Redis.
	//   - The HNSW levels of a vector set's elements are random.
	smallSet := typ == "set" && encoding == "listpack"
	nondeterministic := typ == "stream" || typ == "vectorset" || zeroScore
	if encoding != "hashtable" && encoding != "listpackex" && !nondeterministic && !smallSet && !longElement {
		r, err := c.Do("DUMP", key)
		if err != nil {
			return "", err
		}
		const footer = 10        // RDB version and checksum, which are not part of the value
		const maxShown = 1 << 20 // longer payloads are hashed, since SETBIT can create a 512 MB value
		if payload := r.Text[:max(0, len(r.Text)-footer)]; len(payload) > maxShown {
			text += fmt.Sprintf(" dump=%x", sha256.Sum256(payload))
		} else {
			text += fmt.Sprintf(" dump=%q", payload)
		}
	}
	return text, nil
}

// pipeline sends the commands in one write and reads their replies.
func pipeline(c *oracle.Client, commands ...[]string) ([]oracle.Reply, error) {
	var out []byte
	for _, argv := range commands {
		out = oracle.AppendCommand(out, argv...)
	}
	if err := c.Write(out); err != nil {
		return nil, err
	}
	replies := make([]oracle.Reply, len(commands))
	for i := range replies {
		var err error
		if replies[i], err = c.Read(); err != nil {
			return nil, fmt.Errorf("%q: %w", commands[i], err)
		}
	}
	return replies, nil
}
