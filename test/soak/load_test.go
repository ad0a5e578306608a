package soak

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/test/oracle"
)

const (
	day      = 10 * time.Second // in which sizes go from small to large and back
	smallest = 10
	largest  = 64 << 10
	pipeline = 20
)

// load is what clients do to a server until it ends.
type load struct {
	server   *oracle.Server
	began    time.Time
	ends     time.Time
	commands atomic.Int64
	failed   chan error // the first that did
}

func (l *load) note(err error) {
	if err != nil {
		select {
		case l.failed <- err:
		default:
		}
	}
}

func (l *load) over() bool { return time.Now().After(l.ends) || len(l.failed) > 0 }

// size is how long values are at this time of the day, more or less.
func (l *load) size(rng *rand.Rand) int {
	noon := (1 - math.Cos(2*math.Pi*time.Since(l.began).Seconds()/day.Seconds())) / 2
	return int(smallest * math.Pow(largest/smallest, noon) * (0.5 + rng.Float64()))
}

// write writes and reads data of all types.
func (l *load) write(rng *rand.Rand) error {
	c, err := l.server.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	text := strings.Repeat("abcdefghijklmnopqrstuvwxyz", 2*largest/26)
	for !l.over() {
		var sent [][]string
		var out []byte
		for range pipeline {
			argv := command(rng, l.size(rng), text)
			out, sent = oracle.AppendCommand(out, argv...), append(sent, argv)
		}
		if err := c.Write(out); err != nil {
			return err
		}
		for _, argv := range sent {
			r, err := c.Read()
			if err == nil && r.IsError() && string(r.Text) != "ERR no such key" {
				err = errors.New(r.String())
			}
			if err != nil {
				return fmt.Errorf("%s %s: %w", argv[0], argv[1], err)
			}
		}
		l.commands.Add(pipeline)
	}
	return nil
}

// command is one for values of about a size. The first letters of a key's name are its type.
func command(rng *rand.Rand, size int, text string) []string {
	// There are fewer keys of large values than of small ones, and all would not fit into the memory.
	name := strconv.Itoa(rng.IntN(1 + 2**limit<<20/(size+50)))
	few := strconv.Itoa(rng.IntN(2000)) // collections
	value := text[rng.IntN(26):][:size]
	element := "element:" + strconv.Itoa(rng.IntN(1000))
	soon := strconv.Itoa(1 + rng.IntN(4))
	small := value[:min(size, 300)]
	switch rng.IntN(24) {
	default:
		return []string{"SET", "string:" + name, value}
	case 1, 2: // storms: all of a time of the day expire in the same second
		return []string{"SET", "string:" + name, value, "EX", soon}
	case 3:
		return []string{"APPEND", "string:" + name, small}
	case 4:
		return []string{"GET", "string:" + name}
	case 5:
		return []string{"UNLINK", "string:" + name, "hash:" + few}
	case 6, 7:
		return []string{"HSET", "hash:" + few, element, small}
	case 8:
		return []string{"HPEXPIRE", "hash:" + few, "1000", "FIELDS", "1", element}
	case 9:
		return []string{"HDEL", "hash:" + few, element}
	case 10:
		return []string{"SADD", "set:new:" + few, element, small}
	case 11: // a new version takes the place of the old one
		return []string{"RENAME", "set:new:" + few, "set:live:" + strconv.Itoa(rng.IntN(200))}
	case 12:
		return []string{"ZADD", "zset:" + few, strconv.Itoa(rng.IntN(1000)), element}
	case 13:
		return []string{"ZREMRANGEBYRANK", "zset:" + few, "0", "2"}
	case 14:
		return []string{"RPUSH", "list:" + few, small, element}
	case 15:
		return []string{"LTRIM", "list:" + few, "-100", "-1"}
	case 16:
		return []string{"XADD", "stream:" + few, "MAXLEN", "~", "100", "*", "field", small}
	case 17:
		return []string{"COPY", "hash:" + few, "hash:copy:" + few, "REPLACE"}
	case 18:
		return []string{"EVAL", "return redis.call('INCR', KEYS[1])", "1", "counter:" + few}
	}
}

// breakOff is clients that go away in the middle of a command, or while they wait, or before they have read their
// replies.
func (l *load) breakOff(rng *rand.Rand) error {
	requests := []string{
		"*3\r\n$3\r\nSET\r\n$8\r\nstring:0\r\n$50000\r\nabc",
		"*3\r\n$5\r\nBLPOP\r\n$7\r\nnothing\r\n$1\r\n0\r\n",
		strings.Repeat("*2\r\n$3\r\nGET\r\n$8\r\nstring:1\r\n", 50),
		"*2\r\n$9\r\nSUBSCRIBE\r\n$4\r\nnews\r\n",
		"*1\r\n$5\r\nMULTI\r\n*2\r\n$3\r\nGET\r\n$8\r\nstring:1\r\n",
	}
	for i := 0; !l.over(); i++ {
		c, err := l.server.Dial()
		if err != nil {
			return err
		}
		if err := c.Write([]byte(requests[i%len(requests)])); err != nil {
			return err
		}
		time.Sleep(time.Duration(rng.IntN(50)) * time.Millisecond)
		c.Close()
	}
	return nil
}

// cutReplica cuts the link of the replica.
func (l *load) cutReplica(rng *rand.Rand) error {
	return l.nowAndThen(rng, 3*time.Second, "CLIENT", "KILL", "TYPE", "replica")
}

// save and rewrite have the server write all its data.
func (l *load) save(rng *rand.Rand) error {
	return l.nowAndThen(rng, 4*time.Second, "BGSAVE", "SCHEDULE")
}
func (l *load) rewrite(rng *rand.Rand) error { return l.nowAndThen(rng, 7*time.Second, "BGREWRITEAOF") }

// nowAndThen sends a command at random moments.
func (l *load) nowAndThen(rng *rand.Rand, pause time.Duration, argv ...string) error {
	c, err := l.server.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	for !l.over() {
		time.Sleep(time.Duration(rng.Int64N(int64(2 * pause))))
		r, err := c.Do(argv...)
		if err == nil && r.IsError() && !strings.Contains(string(r.Text), "in progress") {
			err = fmt.Errorf("%s: %s", argv, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
