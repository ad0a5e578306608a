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
	day      = 10 * time.Second // period in which value sizes grow and shrink again
	smallest = 10
	largest  = 64 << 10
	pipeline = 20
)

// load is the client workload for the duration of the test.
type load struct {
	server   *oracle.Server
	began    time.Time
	ends     time.Time
	commands atomic.Int64
	failed   chan error // receives the first error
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

// size returns a random value size near the typical size for the current time of the simulated day.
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

// command returns a random command for values of about the given size. A key's prefix indicates its type.
func command(rng *rand.Rand, size int, text string) []string {
	// Use fewer keys for large values than for small values. In total they exceed maxmemory.
	name := strconv.Itoa(rng.IntN(1 + 2**limit<<20/(size+50)))
	few := strconv.Itoa(rng.IntN(2000)) // key suffix for collections
	value := text[rng.IntN(26):][:size]
	element := "element:" + strconv.Itoa(rng.IntN(1000))
	soon := strconv.Itoa(1 + rng.IntN(4))
	small := value[:min(size, 300)]
	switch rng.IntN(24) {
	default:
		return []string{"SET", "string:" + name, value}
	case 1, 2: // mass expiration: keys written at the same time of day expire in the same second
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
	case 11: // replace an old version of a value with a new one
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

// disconnectAbruptly runs clients that disconnect in the middle of a command, while blocked, or before reading their
// replies.
func (l *load) disconnectAbruptly(rng *rand.Rand) error {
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

// cutReplica closes the replication link.
func (l *load) cutReplica(rng *rand.Rand) error {
	return l.periodically(rng, 3*time.Second, "CLIENT", "KILL", "TYPE", "replica")
}

// save and rewrite make the server write its entire data set.
func (l *load) save(rng *rand.Rand) error {
	return l.periodically(rng, 4*time.Second, "BGSAVE", "SCHEDULE")
}
func (l *load) rewrite(rng *rand.Rand) error {
	return l.periodically(rng, 7*time.Second, "BGREWRITEAOF")
}

// periodically sends a command at random intervals.
func (l *load) periodically(rng *rand.Rand, pause time.Duration, argv ...string) error {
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
