package migrate

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// forBoundaryValues calls f with a value of each length near one at which a listpack entry's header or backlen grows.
func forBoundaryValues(f func(key, value string)) {
	for _, boundary := range []int{1 << 6, 1 << 7, 1 << 12, 1 << 14, 1 << 21} {
		for length := boundary - 5 - 17; length <= boundary+16; length++ { // the header has up to 5 bytes
			f(fmt.Sprint(length), strings.Repeat("v", length))
		}
	}
}

func TestListpackBoundaries(t *testing.T) {
	t.Parallel()
	types := map[string]struct{ write, read string }{
		"stream": {"XADD KEY 1-1 a VALUE z last", "XREVRANGE KEY + -"},
		"list":   {"RPUSH KEY first VALUE last", "LRANGE KEY -2 -2"},
		"hash":   {"HSET KEY a VALUE z last", "HGET KEY a"},
	}
	packs := []string{"--hash-max-listpack-value", "3000000", "--list-max-listpack-size", "128", "--save", ""}
	tooltest.OnEach(t, []string{oracletest.Redis88, oracletest.Valkey9}, func(t *testing.T, bin oracle.Binary) {
		peer, ours := serve(t, bin, packs...), serve(t, tooltest.Ours(t), packs...)
		for name, commands := range types {
			run := func(c *oracle.Client, line, key, value string) oracle.Reply {
				argv := strings.Fields(strings.Replace(line, "KEY", key, 1))
				for i := range argv {
					argv[i] = strings.Replace(argv[i], "VALUE", value, 1)
				}
				return c.Must(t, argv...)
			}
			c := peer[0].Client(t)
			c.Must(t, "FLUSHALL")
			forBoundaryValues(func(key, value string) { run(c, commands.write, key, value) })
			for _, way := range [][2]site{{peer, ours}, {ours, peer}} {
				start(t, "--once", "--flush", way[0].address(), way[1].address()).awaitExit(0)
				c := way[1][0].Client(t)
				forBoundaryValues(func(key, value string) {
					if got := run(c, commands.read, key, "").Flat(); !strings.Contains(" "+got+" ", " "+value+" ") {
						t.Errorf("%s has not received the %s with %s bytes", way[1][0].Name, name, key)
					}
				})
			}
		}
	})
}

// Valkey leaves a node whose entries are all deleted.
func TestStreamWithDeadNode(t *testing.T) {
	t.Parallel()
	source := serve(t, oracle.Newer(t, oracletest.Valkey9)).session(t)
	source.run(t, "XADD s 1-0 f v; XADD s 2-0 f v; XDEL s 2-0; XTRIM s MINID 2-0")
	c := serve(t, tooltest.Ours(t))[0].Client(t)
	c.Must(t, "RESTORE", "s", "0", string(source.clients[0].Must(t, "DUMP", "s").Text))
	c.Must(t, "XADD", "s", "3-0", "f", "v")
	oracle.Want(t, c, "3-0 f v", "XREVRANGE", "s", "+", "-")
}

func TestHintsOfRedisEnterprise(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		const file = "REDIS0012\xfe\x00" + "\x6b\x05\x00\x01k\x01v" + "\x79\x41\x00\x00\x01l\x01v" + "\xff"
		target := serve(t, tooltest.Ours(t))
		start(t, fileNamed(t, "dump.rdb", []byte(file), make([]byte, 8)), target.address()).awaitExit(0)
		wantKeys(t, target, "k", "l")
	})
}
