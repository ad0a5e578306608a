package changelog

import (
	"bytes"
	"math"

	"vermilion/internal/net/resp"
)

// A Message is a PUBLISH or SPUBLISH in the replication stream.
type Message struct {
	Position         int64 // the replication offset of its end
	Sharded          bool
	Channel, Payload []byte
}

// EachMessage calls visit for the messages in whole commands that begin at a replication offset. The messages refer to
// the commands.
func EachMessage(commands []byte, offset int64, visit func(Message)) error {
	var parser resp.Parser
	defer parser.Release()
	limits := resp.DefaultLimits()
	limits.MaxBulkLen, limits.MaxMultibulk = math.MaxInt32, math.MaxInt32
	var argv [][]byte
	for len(commands) != 0 {
		parsed, n, ok, _ := parser.Next(argv[:0], commands, &limits, true)
		if !ok {
			return errMalformedRecord
		}
		argv, commands, offset = parsed, commands[n:], offset+int64(n)
		if len(argv) != 3 {
			continue
		}
		sharded := bytes.EqualFold(argv[0], []byte("spublish"))
		if sharded || bytes.EqualFold(argv[0], []byte("publish")) {
			visit(Message{offset, sharded, argv[1], argv[2]})
		}
	}
	return nil
}
