package integration_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

// requests is a typical mix of application commands; repeated lines have more weight. N stands for a random number
// below 100,000.
const requests = `
GET s:N
GET s:N
GET s:N
GET s:N
GET s:N
GET s:N
GET s:N
GET s:N
SET s:N a-value-of-ordinary-length
SET s:N a-value-of-ordinary-length
SET s:N a-value-of-ordinary-length
SET s:N a-value-of-ordinary-length
SET s:N a-value-of-ordinary-length
SET s:N a-value-of-ordinary-length
SET lease:N 1 NX PX 100000
MGET s:N s:N s:N
DEL s:N
EXISTS s:N
EXPIRE s:N 1000
INCR n:N
INCR n:N
HSET h:N name value age 30
HGET h:N name
HGETALL h:N
HINCRBY h:N visits 1
LPUSH l:N job
RPUSH l:N job
LPOP l:N
RPOP l:N
LRANGE l:N 0 10
SADD t:N 1 member
SISMEMBER t:N member
SREM t:N 1
ZADD z:N N member
ZADD z N player:N
ZRANGE z 0 5
ZRANGEBYSCORE z N +inf LIMIT 0 5
ZREM z player:N
XADD x:N MAXLEN ~ 100 * field value
PUBLISH channel message
SINTER t:a t:b
GEOSEARCH g FROMLONLAT 2.3 48.8 BYRADIUS 1 km ASC COUNT 10 WITHDIST
SORT l:a BY s:*
MULTI|INCR n:N|EXPIRE n:N 1000|EXEC
EVAL local\ n=redis.call('INCR',KEYS[1])\ if\ n>9\ then\ redis.call('DEL',KEYS[1])\ end\ return\ n 1 n:N
`

// BenchmarkRequests serves a mix of single and pipelined requests. Its CPU profile is the input for profile-guided
// optimization; see cmd/redis-server.
func BenchmarkRequests(b *testing.B) {
	lines := strings.Split(strings.TrimSpace(requests), "\n")
	rng := rand.New(rand.NewPCG(1, 2))
	for _, pipeline := range []int{1, 16, 256} {
		b.Run(strconv.Itoa(pipeline), func(b *testing.B) {
			c := servertest.Start(b, 1).Dial()
			fillCollections(c, rng)
			var batches [512][]byte
			for i, line := 0, rng.IntN(len(lines)); i < len(batches); i++ {
				for range pipeline {
					for command := range strings.SplitSeq(lines[line%len(lines)], "|") {
						batches[i] = appendRequest(batches[i], command, rng)
					}
					line++
				}
				batches[i] = resp.AppendCommand(batches[i], "ECHO", "end")
			}
			replies := make([]byte, 1<<20)
			for i := 0; b.Loop(); i++ {
				if _, err := c.Conn.Write(batches[i%len(batches)]); err != nil {
					b.Fatal(err)
				}
				for n := 0; !bytes.HasSuffix(replies[:n], []byte("$3\r\nend\r\n")); {
					got, err := c.Conn.Read(replies[n:])
					if err != nil {
						b.Fatal(err)
					}
					n += got
				}
			}
		})
	}
}

// fillCollections creates the collections that the commands in requests read.
func fillCollections(c *servertest.Client, rng *rand.Rand) {
	for i := range 300 {
		c.Do("SADD", "t:a", "member:"+strconv.Itoa(i))
		c.Do("SADD", "t:b", "member:"+strconv.Itoa(i+150))
		at := func(middle float64) string { return fmt.Sprintf("%.4f", middle+rng.NormFloat64()/50) }
		c.Do("GEOADD", "g", at(2.3), at(48.8), "place:"+strconv.Itoa(i))
	}
	for range 50 {
		c.Do("RPUSH", "l:a", strconv.Itoa(rng.IntN(100_000)))
	}
}

// appendRequest appends a line of requests in RESP.
func appendRequest(dst []byte, line string, rng *rand.Rand) []byte {
	args := strings.Split(strings.ReplaceAll(line, `\ `, "\x00"), " ")
	for i, arg := range args {
		arg = strings.ReplaceAll(arg, "\x00", " ")
		if arg == "N" || strings.HasSuffix(arg, ":N") {
			arg = fmt.Sprint(arg[:len(arg)-1], rng.IntN(100_000))
		}
		args[i] = arg
	}
	return resp.AppendCommand(dst, args...)
}
