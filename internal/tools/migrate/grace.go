package migrate

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/base/num"
)

// grace is what keys get to live longer in the target while it follows. A change comes there later than it was made, by
// hours after a long copy or an interruption. A session that its source had prolonged in time would be gone by then,
// and the next change would make a new one, with a part of its fields. As on a replica only the source decides: it
// sends a DEL when a key has expired. In the end settle takes the grace back. Applications do not set times so far
// away, so keys with and without it can be told apart.
const grace = 100 * 365 * 24 * time.Hour

// prolong adds the grace to the time in a command's arguments. Redis before 7.0 sends times to live as clients have
// written them, counted from when the command was made: waited is how long ago that was.
func prolong(name string, args [][]byte, waited time.Duration) {
	add := func(at int, unit, more time.Duration) {
		if n, ok := num.ParseInt(args[at]); ok && n > 0 {
			args[at] = num.AppendInt(nil, n+int64(more/unit))
		}
	}
	switch name {
	case "pexpireat", "restore":
		add(2, time.Millisecond, grace)
	case "expireat":
		add(2, time.Second, grace)
	case "pexpire", "psetex":
		add(2, time.Millisecond, grace-waited)
	case "expire", "setex":
		add(2, time.Second, grace-waited)
	case "set", "getex":
		options := 2
		if name == "set" {
			options = 3
		}
		for i := options; i+1 < len(args); i++ {
			switch string(bytes.ToUpper(args[i])) {
			case "PX":
				add(i+1, time.Millisecond, grace-waited)
			case "PXAT":
				add(i+1, time.Millisecond, grace)
			case "EX":
				add(i+1, time.Second, grace-waited)
			case "EXAT":
				add(i+1, time.Second, grace)
			default:
				continue
			}
			return
		}
	}
}

// settleScript takes the grace back from keys. It does so in one step for each, because applications may use the target
// already.
const settleScript = `for _, key in ipairs(KEYS) do
	local ttl = redis.call('PTTL', key)
	if ttl > ARGV[1] / 2 then
		redis.call('PEXPIRE', key, string.format('%.0f', ttl - ARGV[1]))
	end
end`

// settleKeys is how many keys the script gets at a time, for which others have to wait.
const settleKeys = 100

// settle gives the keys of a database the times that they should have.
func (c *client) settle(db int) error {
	return c.scan(db, "", func(keys []string) error {
		for some := range slices.Chunk(keys, settleKeys) {
			if err := c.settleSome(db, some); err != nil {
				return fmt.Errorf("the times of keys: %w", err)
			}
		}
		return nil
	})
}

func (c *client) settleSome(db int, keys []string) error {
	bySlot := map[int][]string{}
	for _, key := range keys {
		slot := c.slot([]byte(key))
		bySlot[slot] = append(bySlot[slot], key)
	}
	var units []*unit
	for _, keys := range bySlot {
		args := append([]string{"EVAL", settleScript, strconv.Itoa(len(keys))}, keys...)
		units = append(units, c.command(keys[0], append(args, strconv.FormatInt(grace.Milliseconds(), 10))...))
	}
	if err := c.do(db, units...); err != nil {
		return err
	}
	for _, u := range units {
		if v := u.replies[0]; v.IsError() {
			return replyError(v.Str)
		}
	}
	return nil
}
