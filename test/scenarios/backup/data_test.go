//go:build linux

package backup

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// expiry is a key's expiration time, in the year 2100.
const expiry = "4102444800123"

// fill creates eighteen keys that cover every type and encoding.
func fill(t *testing.T, c *oracle.Client) {
	t.Helper()
	numbers := func(n, from int) (list []string) {
		for i := range n {
			list = append(list, strconv.Itoa(from+i))
		}
		return list
	}
	pairs := func(n int, name, value string) (list []string) {
		for i := range n {
			list = append(list, fmt.Sprintf(name, i), fmt.Sprintf(value, i))
		}
		return list
	}
	do := func(argv []string, more ...string) { c.Must(t, slices.Concat(argv, more)...) }
	do(words("SET string:number 12345"))
	do(words("SET string:short hello PXAT " + expiry))
	do(words("SET string:compressible"), strings.Repeat("compressible ", 1000))
	do(words("SET string:bytes"), "\x00\xff\r\n\x80 bytes \xc3\x28")
	do(words("SET"), "", "the key without a name")
	do(words("RPUSH list:short a b 3 -4 5000000000"))
	do(words("RPUSH list:nodes"), pairs(2000, "element %d", "%d")...)
	do(words("RPUSH list:plain"), strings.Repeat("x", 20000), "small", strings.Repeat("y", 90000))
	do(words("SADD set:numbers 1 -2 300 70000"))
	do(words("SADD set:wide -9223372036854775808 0 9223372036854775807"))
	do(words("SADD set:table a b c 1 2 3"), numbers(1000, 1)...)
	do(words("HSET hash:small a 1 b 2 c text"))
	do(words("HSET hash:table"), pairs(1000, "field %d", "value %d")...)
	do(words("ZADD zset:small -inf low 1.5 middle 3 high +inf top"))
	do(words("ZADD zset:table"), pairs(1000, "%d.25", "member %d")...)
	do(words("ZADD zset:wide 1"), strings.Repeat("m", 100))
	do(words("PEXPIREAT zset:wide " + expiry))
	do(words("XADD stream:small 1-1 field value"))
	do(words("XDEL stream:small 1-1"))
	for i := range 2000 {
		do(words(fmt.Sprintf("XADD stream:large %d-1 field %d another", i+1, i)), strings.Repeat("v", i%100))
	}
	do(words("XGROUP CREATE stream:large group 5 ENTRIESREAD 5"))
	do(words("XGROUP CREATECONSUMER stream:large group idle"))
	do(words("XREADGROUP GROUP group first COUNT 500 STREAMS stream:large >"))
	do(words("XREADGROUP GROUP group second COUNT 500 STREAMS stream:large >"))
	do(words("XACK stream:large group 6-1 700-1"))
	do(words("XDEL stream:large 1-1 1500-1"))
}

func words(s string) []string { return strings.Fields(s) }

const keys = 18

// newerStreamFields matches the XINFO STREAM fields that Redis 7 lacks or computes differently, and the array lengths.
var newerStreamFields = regexp.MustCompile(`\$\d+\r\n(radix-tree-nodes|active-time|nacked-count|idmp-\w+|pids-\w+|iids-\w+)\r\n:-?\d+\r\n|\*\d+\r\n`)

// describe returns each key's type, encoding, expiration time and value digest.
func describe(t *testing.T, c *oracle.Client) (list []string) {
	t.Helper()
	if n, _ := c.Must(t, "DBSIZE").Int(); n != keys {
		t.Errorf("%d keys, want %d", n, keys)
	}
	for _, k := range c.Must(t, "KEYS", "*").Elems {
		key := string(k.Text)
		encoding := string(c.Must(t, "OBJECT", "ENCODING", key).Text)
		if key == "list:short" { // Redis 7 uses one encoding for all lists
			encoding = "any"
		}
		list = append(list, fmt.Sprintf("%q %s %s %s %s", key, c.Must(t, "TYPE", key).Text, encoding,
			c.Must(t, "PEXPIRETIME", key).Text, c.Must(t, "DEBUG", "DIGEST-VALUE", key).Elems[0].Text))
	}
	for _, key := range []string{"stream:small", "stream:large"} { // the digest does not cover consumer groups
		list = append(list, newerStreamFields.ReplaceAllString(string(c.Must(t, "XINFO", "STREAM", key, "FULL", "COUNT", "0").Raw), ""))
	}
	slices.Sort(list)
	return append(list, "all "+c.Digest(t))
}
