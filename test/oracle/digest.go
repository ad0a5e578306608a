package oracle

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Digest returns a hash of all data on the server that is comparable across server versions. DEBUG DIGEST is not
// comparable: Redis 8 formats scores differently from the other servers, and Valkey ignores whether a hash field has a
// TTL.
func (c *Client) Digest(t testing.TB) string {
	t.Helper()
	selected := regexp.MustCompile(` db=(\d+)`).FindSubmatch(c.Must(t, "CLIENT", "INFO").Text)
	var list []string
	for _, db := range regexp.MustCompile(`(?m)^db(\d+):`).FindAllSubmatch(c.Must(t, "INFO", "keyspace").Text, -1) {
		c.Must(t, "SELECT", string(db[1]))
		for _, value := range c.values(t) {
			list = append(list, string(db[1])+" "+value)
		}
	}
	c.Must(t, "SELECT", string(selected[1]))
	slices.Sort(list)
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(list, "\n"))))
}

// values returns a description of each key in the selected database.
func (c *Client) values(t testing.TB) (list []string) {
	t.Helper()
	directTypes := map[string]string{} // types of the keys to read without DEBUG DIGEST-VALUE
	for _, kind := range []string{"zset", "hash"} {
		for _, key := range c.Must(t, "SCAN", "0", "COUNT", "1000000000", "TYPE", kind).Elems[1].Elems {
			directTypes[string(key.Text)] = kind
		}
	}
	others := []string{"DEBUG", "DIGEST-VALUE"}
	for _, key := range c.Must(t, "KEYS", "*").Elems {
		name := string(key.Text)
		if directTypes[name] == "" {
			others = append(others, name)
			continue
		}
		var elements []string
		if directTypes[name] == "hash" {
			pairs := c.Must(t, "HGETALL", name).Elems
			for i := 0; i+1 < len(pairs); i += 2 {
				elements = append(elements, fmt.Sprintf("%q %q", pairs[i].Text, pairs[i+1].Text))
			}
			slices.Sort(elements)
		} else {
			elements = c.members(t, name)
		}
		expires := string(c.Must(t, "PTTL", name).Raw) != ":-1\r\n"
		list = append(list, fmt.Sprintf("%q expires=%t %s", name, expires, elements))
	}
	if len(others) == 2 {
		return list
	}
	for i, digest := range c.Must(t, others...).Elems {
		list = append(list, fmt.Sprintf("%q %s", others[2+i], digest.Text))
	}
	return list
}

// members returns the members of a sorted set with their scores.
func (c *Client) members(t testing.TB, key string) (list []string) {
	t.Helper()
	members := c.Must(t, "ZRANGE", key, "0", "-1", "WITHSCORES").Elems
	for i := 0; i+1 < len(members); i += 2 {
		score, err := strconv.ParseFloat(string(members[i+1].Text), 64)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, fmt.Sprintf("%q %v", members[i].Text, score))
	}
	return list
}
