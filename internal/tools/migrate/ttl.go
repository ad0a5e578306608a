package migrate

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/remote"
)

// ttlExtension is added to every expiration time in the target during the migration, so that the target does not expire
// keys itself. As on a replica, a key is deleted when the source expires it and propagates a DEL. The cutover removes
// the extension from every TTL that is long enough to have it.
//
// The extension is needed because changes can reach the target hours late, after a long copy or an interruption. A
// session key that the source renewed in time could otherwise have expired in the target, and the next HSET would
// recreate it with only some of its fields. The same holds for the TTLs of hash fields and set members.
const ttlExtension = 280 * 365 * 24 * time.Hour

// minExtendedTTL separates extended TTLs from others. It is far above the 68 or 100 years that applications use for
// keys that should practically never expire, so that removing the extension a second time leaves those alone.
const minExtendedTTL = ttlExtension / 10 * 9

// maxExtended is the greatest extended expiration time, in Unix ms. It lies in the year 4188, just below the limit of
// Redis for hash fields. Later times need no extension, which could overflow, and the cutover leaves them alone.
const maxExtended = 70_000_000_000_000

// extended adds ttlExtension to an expiration time in Unix ms, unless the result would exceed maxExtended.
func extended(expireMs int64) int64 {
	if expireMs > maxExtended-ttlExtension.Milliseconds() {
		return expireMs
	}
	return expireMs + ttlExtension.Milliseconds()
}

// hasElementTTLs reports whether t is an encoding for hashes or sets whose elements can expire.
func hasElementTTLs(t rdb.Type) bool {
	switch t {
	case rdb.TypeHashTTL, rdb.TypeHashPackTTL, rdb.TypeHashTTLPreGA, rdb.TypeHashPackTTLPreGA, rdb.TypeHashValkey2,
		rdb.TypeSetTTL, rdb.TypeSetPackTTL:
		return true
	}
	return false
}

// restoresElementTTLs reports whether a RESTORE payload has expiration times, which extendTTL cannot reach.
func restoresElementTTLs(payload []byte) bool {
	value, version, err := rdb.VerifyPayload(payload, true)
	if err != nil {
		return false
	}
	t, err := rdb.PayloadType(value, version)
	return err == nil && hasElementTTLs(t)
}

// extendTTL adds ttlExtension to the expiration time in a command's arguments. age is the time since the command was
// received. Redis before 7.0 propagates relative TTLs unchanged; age is subtracted from those, so that the delay does
// not postpone the expiration.
func extendTTL(name string, args [][]byte, age time.Duration) {
	add := func(at int, unit, delta time.Duration) {
		limit := (maxExtended - ttlExtension.Milliseconds()) / unit.Milliseconds()
		if n, ok := num.ParseInt(args[at]); ok && n > 0 && n <= limit {
			args[at] = num.AppendInt(nil, n+int64(delta/unit))
		}
	}
	switch name {
	case "pexpireat", "hpexpireat", "spexpireat", "restore":
		add(2, time.Millisecond, ttlExtension)
	case "expireat":
		add(2, time.Second, ttlExtension)
	case "pexpire", "psetex":
		add(2, time.Millisecond, ttlExtension-age)
	case "expire", "setex":
		add(2, time.Second, ttlExtension-age)
	}
	for i := ttlOptionsAt(name, args); i+1 < len(args); i++ {
		switch string(bytes.ToUpper(args[i])) {
		case "PX":
			add(i+1, time.Millisecond, ttlExtension-age)
		case "PXAT":
			add(i+1, time.Millisecond, ttlExtension)
		case "EX":
			add(i+1, time.Second, ttlExtension-age)
		case "EXAT":
			add(i+1, time.Second, ttlExtension)
		case "FIELDS", "MEMBERS": // the rest is data
		default:
			continue
		}
		return
	}
}

// ttlOptionsAt returns the index of the first option of a command that accepts PXAT and similar options, and len(args)
// for other commands.
func ttlOptionsAt(name string, args [][]byte) int {
	switch name {
	case "getex", "hgetex", "hsetex", "saddex":
		return 2
	case "set":
		return 3
	case "json.set":
		return 4
	case "msetex":
		if keys, ok := num.ParseInt(args[1]); ok && keys > 0 && keys < int64(len(args)) {
			return 2 + 2*int(keys)
		}
	}
	return len(args)
}

// shiftTTLScript adds ARGV[1] to the long TTLs of keys. Applications may already be using the target, so each TTL
// must be read and updated atomically, which a script ensures.
const shiftTTLScript = `for _, key in ipairs(KEYS) do
	local ttl = redis.call('PTTL', key)
	if ttl > tonumber(ARGV[2]) and ttl <= tonumber(ARGV[3]) then
		redis.call('PEXPIRE', key, string.format('%.0f', ttl + ARGV[1]))
	end
end`

// shiftElementsScript is like shiftTTLScript for some elements of one hash or set. It takes and returns a cursor.
// ARGV[2] and ARGV[5] are Unix times in milliseconds.
const shiftElementsScript = `local key = KEYS[1]
local kind = ({hash = {'H', 'FIELDS', 2}, set = ARGV[4] == 'true' and {'S', 'MEMBERS', 1}})[redis.call('TYPE', key).ok]
if not kind then
	return '0'
end
local prefix, keyword, step = unpack(kind)
local cursor, elements = unpack(redis.call(prefix .. 'SCAN', key, ARGV[3], 'COUNT', 100))
for i = 1, #elements, step do
	local at = redis.call(prefix .. 'PEXPIRETIME', key, keyword, 1, elements[i])[1]
	if at > tonumber(ARGV[2]) and at <= tonumber(ARGV[5]) then
		redis.call(prefix .. 'PEXPIREAT', key, string.format('%.0f', at + ARGV[1]), keyword, 1, elements[i])
	end
end
return cursor`

// shiftTTLBatch is the number of keys per script call. It limits how long other clients are blocked.
const shiftTTLBatch = 100

// shiftTTLs adds delta to the TTLs that look extended, for all keys of a database and, if withElements is set, for
// their elements.
func (c *client) shiftTTLs(db int, withElements bool, delta time.Duration) error {
	return c.scan(db, "", func(keys []string) error {
		for chunk := range slices.Chunk(keys, shiftTTLBatch) {
			err := c.shiftKeyTTLs(db, chunk, delta)
			if err == nil && withElements {
				err = c.shiftElementTTLs(db, chunk, delta)
			}
			if err != nil {
				return fmt.Errorf("adjusting the TTLs of database %d: %w", db, err)
			}
		}
		return nil
	})
}

// maxShifted returns the greatest expiration time to which shiftTTLs adds delta, in Unix ms.
func maxShifted(delta time.Duration) int64 { return maxExtended - max(delta, 0).Milliseconds() }

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

func (c *client) shiftKeyTTLs(db int, keys []string, delta time.Duration) error {
	bySlot := map[int][]string{}
	for _, key := range keys {
		slot := c.slot([]byte(key))
		bySlot[slot] = append(bySlot[slot], key)
	}
	maxTTL := strconv.FormatInt(maxShifted(delta)-time.Now().UnixMilli(), 10)
	var reqs []*request
	for _, keys := range bySlot {
		args := append([]string{"EVAL", shiftTTLScript, strconv.Itoa(len(keys))}, keys...)
		args = append(args, milliseconds(delta), milliseconds(minExtendedTTL), maxTTL)
		reqs = append(reqs, c.command(keys[0], args...))
	}
	if err := c.do(db, reqs...); err != nil {
		return err
	}
	for _, req := range reqs {
		if v := req.replies[0]; v.IsError() {
			return remote.ReplyError(v.Str)
		}
	}
	return nil
}

func (c *client) shiftElementTTLs(db int, keys []string, delta time.Duration) error {
	threshold := strconv.FormatInt(time.Now().Add(minExtendedTTL).UnixMilli(), 10)
	cursors := map[string]string{}
	for len(keys) > 0 {
		replies, err := c.each(db, keys, func(key string) []string {
			return []string{"EVAL", shiftElementsScript, "1", key, milliseconds(delta), threshold,
				cmp.Or(cursors[key], "0"), strconv.FormatBool(c.memberTTLs), strconv.FormatInt(maxShifted(delta), 10)}
		})
		if err != nil {
			return err
		}
		var unfinished []string
		for i, v := range replies {
			if v.IsError() {
				return remote.ReplyError(v.Str)
			}
			if v.Str != "0" {
				cursors[keys[i]] = v.Str
				unfinished = append(unfinished, keys[i])
			}
		}
		keys = unfinished
	}
	return nil
}
