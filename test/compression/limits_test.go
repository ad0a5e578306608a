package compression

import (
	"fmt"
	"strings"
	"testing"
)

// The budget applies to the nodes that a command reads, however little the others hold.
func TestDecompressionOfUnevenValuesIsBounded(t *testing.T) {
	c := startCompressed(t, []string{"EVAL", `local text = string.rep('x', 60000)
		for i = 1, 600 do
			redis.call('RPUSH', 'list', text)
			redis.call('XADD', 'stream', i, 'f', text)
		end
		redis.call('XGROUP', 'CREATE', 'stream', 'group', 0)
		redis.call('XREADGROUP', 'GROUP', 'group', 'consumer', 'STREAMS', 'stream', '>')
		for i = 601, 20000 do
			redis.call('RPUSH', 'list', 1)
			redis.call('XADD', 'stream', i, 'f', 1)
		end`, "0"})
	c.Must(t, "CONFIG", "SET", "maxmemory", "20mb")
	ids := ""
	for i := range 600 {
		ids += fmt.Sprint(" ", i+1)
	}
	for _, command := range []string{
		"LRANGE list 0 599", "SORT list BY nosort LIMIT 0 600", "SORT list BY nosort DESC LIMIT 19400 600",
		"XRANGE stream - + COUNT 600", "XREVRANGE stream 600 - COUNT 600", "XINFO STREAM stream FULL COUNT 600",
		"XCLAIM stream group other 0" + ids, "LPOP list 600", "LMPOP 1 list LEFT COUNT 600",
	} {
		if reply, _ := c.Do(strings.Fields(command)...); !strings.Contains(string(reply.Text), "too much memory") {
			t.Errorf("%.40s: got %.40s", command, reply)
		}
	}
	for _, command := range []string{
		"LRANGE list 600 -1", "SORT list BY nosort DESC LIMIT 0 19400", "XRANGE stream 601 +",
		"XREVRANGE stream + - COUNT 19400", "XREVRANGE stream + 601", "RPOP list 19400",
	} {
		c.Must(t, strings.Fields(command)...)
	}
}
