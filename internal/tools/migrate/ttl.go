package migrate

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/base/num"
)

// ttlExtension is added to every expiration time in the target during the migration, so that the target does not expire
// keys itself. As on a replica, a key is deleted when the source expires it and propagates a DEL. restoreTTLs removes
// the extension at the end. Applications do not set TTLs this long, so extended keys can be recognized.
//
// The extension is needed because changes can reach the target hours late, after a long copy or an interruption. A
// session key that the source renewed in time could otherwise have expired in the target, and the next HSET would
// recreate it with only some of its fields.
const ttlExtension = 100 * 365 * 24 * time.Hour

// extendTTL adds ttlExtension to the expiration time in a command's arguments. age is the time since the command was
// received. Redis before 7.0 propagates relative TTLs unchanged; age is subtracted from those, so that the delay does
// not postpone the expiration.
func extendTTL(name string, args [][]byte, age time.Duration) {
	add := func(at int, unit, delta time.Duration) {
		if n, ok := num.ParseInt(args[at]); ok && n > 0 {
			args[at] = num.AppendInt(nil, n+int64(delta/unit))
		}
	}
	switch name {
	case "pexpireat", "restore":
		add(2, time.Millisecond, ttlExtension)
	case "expireat":
		add(2, time.Second, ttlExtension)
	case "pexpire", "psetex":
		add(2, time.Millisecond, ttlExtension-age)
	case "expire", "setex":
		add(2, time.Second, ttlExtension-age)
	case "set", "getex":
		options := 2
		if name == "set" {
			options = 3
		}
		for i := options; i+1 < len(args); i++ {
			switch string(bytes.ToUpper(args[i])) {
			case "PX":
				add(i+1, time.Millisecond, ttlExtension-age)
			case "PXAT":
				add(i+1, time.Millisecond, ttlExtension)
			case "EX":
				add(i+1, time.Second, ttlExtension-age)
			case "EXAT":
				add(i+1, time.Second, ttlExtension)
			default:
				continue
			}
			return
		}
	}
}

// restoreTTLScript removes ttlExtension from keys. Applications may already be using the target, so each TTL must be
// read and updated atomically, which a script ensures.
const restoreTTLScript = `for _, key in ipairs(KEYS) do
	local ttl = redis.call('PTTL', key)
	if ttl > ARGV[1] / 2 then
		redis.call('PEXPIRE', key, string.format('%.0f', ttl - ARGV[1]))
	end
end`

// restoreTTLBatch is the number of keys per script call. It limits how long other clients are blocked.
const restoreTTLBatch = 100

// restoreTTLs removes ttlExtension from all keys of a database.
func (c *client) restoreTTLs(db int) error {
	return c.scan(db, "", func(keys []string) error {
		for chunk := range slices.Chunk(keys, restoreTTLBatch) {
			if err := c.restoreKeyTTLs(db, chunk); err != nil {
				return fmt.Errorf("restoring TTLs: %w", err)
			}
		}
		return nil
	})
}

func (c *client) restoreKeyTTLs(db int, keys []string) error {
	bySlot := map[int][]string{}
	for _, key := range keys {
		slot := c.slot([]byte(key))
		bySlot[slot] = append(bySlot[slot], key)
	}
	var reqs []*request
	for _, keys := range bySlot {
		args := append([]string{"EVAL", restoreTTLScript, strconv.Itoa(len(keys))}, keys...)
		reqs = append(reqs, c.command(keys[0], append(args, strconv.FormatInt(ttlExtension.Milliseconds(), 10))...))
	}
	if err := c.do(db, reqs...); err != nil {
		return err
	}
	for _, req := range reqs {
		if v := req.replies[0]; v.IsError() {
			return replyError(v.Str)
		}
	}
	return nil
}
