package relay

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// A generator makes the pipelines of one client. No other client uses its keys, so the replies are deterministic.
type generator struct {
	*rand.Rand
	prefix string
}

const (
	databases   = 3
	keysPerType = 3
	// A script that reads, writes and returns what it has read.
	swapScript = "local old = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1]) " +
		"return {old, redis.call('INCR', KEYS[2])}"
)

func (g *generator) key(kind string) string {
	return g.prefix + kind + strconv.Itoa(g.IntN(keysPerType))
}

func (g *generator) value() string {
	size := 1
	if g.IntN(100) == 0 { // more than a receipt takes, and than the window
		size = 10_000 * (1 + g.IntN(8))
	}
	return strings.Repeat(strconv.Itoa(g.IntN(10000)), size)
}

// pipeline returns commands that have one reply each. A transaction may stay open for the next pipeline.
func (g *generator) pipeline() (commands [][]string) {
	for range 1 + g.IntN(8) {
		commands = append(commands, g.command())
	}
	return commands
}

func (g *generator) command() []string {
	text, number, list, hash := g.key("text"), g.key("number"), g.key("list"), g.key("hash")
	choices := [][]string{
		{"GET", text}, {"GET", text}, {"SET", text, g.value(), "GET"}, {"DEL", text}, {"GETDEL", text},
		{"SETNX", text, g.value()}, {"APPEND", text, "x"}, {"MGET", text, number},
		{"INCR", number}, {"INCR", number}, {"GET", number}, {"INCR", list},
		{"RPUSH", list, g.value()}, {"RPUSH", list, g.value()}, {"LPOP", list}, {"LLEN", list},
		{"BLPOP", list, "0.002"}, {"BLMOVE", list, g.key("list"), "LEFT", "RIGHT", "0.002"},
		{"HINCRBY", hash, "field", "3"}, {"HGETALL", hash}, {"DEL", hash},
		{"EVAL", swapScript, "2", text, number, g.value()},
		{"SELECT", strconv.Itoa(g.IntN(databases))}, {"HELLO", strconv.Itoa(2 + g.IntN(2))},
		{"CLIENT", "SETNAME", "name" + strconv.Itoa(g.IntN(9))}, {"CLIENT", "GETNAME"},
		{"MULTI"}, {"EXEC"}, {"EXEC"}, {"EXEC"}, {"EXEC"}, {"PING"},
	}
	if g.IntN(100) == 0 {
		choices = [][]string{{"DISCARD"}, {"GET"}} // the second one aborts a transaction
	}
	return choices[g.IntN(len(choices))]
}

// inspection returns commands that show all data of the client.
func (g *generator) inspection() (commands [][]string) {
	commands = append(commands, []string{"DISCARD"})
	for db := range databases {
		commands = append(commands, []string{"SELECT", strconv.Itoa(db)})
		for i := range keysPerType {
			key := func(kind string) string { return g.prefix + kind + strconv.Itoa(i) }
			commands = append(commands, []string{"MGET", key("text"), key("number")},
				[]string{"LRANGE", key("list"), "0", "-1"}, []string{"HGETALL", key("hash")})
		}
	}
	return commands
}

// An exchange is a pipeline with its replies.
type exchange struct {
	commands [][]string
	replies  [][]byte
}

// run sends a pipeline, and reads its replies.
func run(c *oracle.Client, commands [][]string) (exchange, error) {
	e := exchange{commands: commands}
	var pipeline []byte
	for _, argv := range commands {
		pipeline = oracle.AppendCommand(pipeline, argv...)
	}
	if err := c.Write(pipeline); err != nil {
		return e, err
	}
	for _, argv := range commands {
		reply, err := c.Read()
		if err != nil {
			return e, fmt.Errorf("%.30q: %w", argv, err)
		}
		e.replies = append(e.replies, normalize(reply))
	}
	return e, nil
}

// normalize returns the bytes of a reply. Of those of HELLO, which describe the server, it keeps only the protocol.
func normalize(reply oracle.Reply) []byte {
	if len(reply.Elems) == 0 {
		return reply.Raw
	}
	if string(reply.Elems[0].Text) == "server" {
		return reply.Elems[5].Raw
	}
	text := []byte{reply.Type, byte(len(reply.Elems))}
	for _, element := range reply.Elems {
		text = append(text, normalize(element)...)
	}
	return text
}

// compare runs the pipelines of one client on a server without faults.
func compare(t *testing.T, reference *oracle.Client, exchanges []exchange) {
	t.Helper()
	for i, got := range exchanges {
		want, err := run(reference, got.commands)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(got.replies, want.replies, bytes.Equal) {
			t.Fatalf("pipeline %d of %d: %.30q\n got %.40q\nwant %.40q", i, len(exchanges), got.commands, got.replies,
				want.replies)
		}
	}
}
