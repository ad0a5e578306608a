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

// ttlExtension is the number of ms added to every expiration time in the target during the migration, so that the
// target does not expire keys itself. As on a replica, a key is deleted when the source expires it and propagates a
// DEL. The cutover removes the extension.
//
// The extension is needed because changes can reach the target hours late, after a long copy or an interruption. A
// session key that the source renewed in time could otherwise have expired in the target, and the next HSET would
// recreate it with only some of its fields. The same holds for the TTLs of hash fields and set members.
const ttlExtension = reservedFrom + clockMargin

// Extended times lie in a range of Unix ms that is reserved for them: the years 3079 to 4188. Removing the extension
// takes a time out of that range, so an interrupted cutover can be repeated. A time that is in the range to begin with
// is postponed to its end.
const (
	reservedFrom int64 = 35_000_000_000_000
	reservedTo         = reservedFrom + ttlExtension
	maxExtended        = reservedTo + clockMargin // just below the limit of Redis for hash fields

	// clockMargin covers the difference between the clocks of the tool and the target, which may only report TTLs.
	clockMargin int64 = 100 * 24 * 3600 * 1000
)

// extended adds ttlExtension to an expiration time in Unix ms, up to maxExtended. It never reverses the order of two
// times, on which the options GT and LT depend.
func extended(expireMs int64) int64 {
	if expireMs >= reservedFrom {
		return max(expireMs, maxExtended)
	}
	return expireMs + ttlExtension
}

// unextended removes ttlExtension from an expiration time in Unix ms, if it has it.
func unextended(expireMs int64) int64 {
	if expireMs >= reservedFrom && expireMs < reservedTo {
		return expireMs - ttlExtension
	}
	return expireMs
}

// afterCutover returns the expiration time that the target ends up with, for one of the source. Both are in Unix ms.
func afterCutover(expireMs int64) int64 { return unextended(extended(expireMs)) }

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
	absolute := func(at int, unit time.Duration) { args[at] = extendArgument(args[at], unit, 0, 0) }
	relative := func(at int, unit time.Duration) {
		args[at] = extendArgument(args[at], unit, time.Now().UnixMilli(), age)
	}
	switch name {
	case "pexpireat", "hpexpireat", "spexpireat":
		absolute(2, time.Millisecond)
	case "expireat":
		absolute(2, time.Second)
	case "pexpire", "psetex":
		relative(2, time.Millisecond)
	case "expire", "setex":
		relative(2, time.Second)
	case "restore":
		if slices.ContainsFunc(args[3:], func(arg []byte) bool { return bytes.EqualFold(arg, []byte("absttl")) }) {
			absolute(2, time.Millisecond)
		} else {
			relative(2, time.Millisecond)
		}
	}
	for i := ttlOptionsAt(name, args); i+1 < len(args); i++ {
		switch string(bytes.ToUpper(args[i])) {
		case "PX":
			relative(i+1, time.Millisecond)
		case "PXAT":
			absolute(i+1, time.Millisecond)
		case "EX":
			relative(i+1, time.Second)
		case "EXAT":
			absolute(i+1, time.Second)
		case "FIELDS", "MEMBERS": // the rest is data
		default:
			continue
		}
		return
	}
}

// extendArgument subtracts age from a time that counts units since originMs, a Unix time, and then extends it.
func extendArgument(arg []byte, unit time.Duration, originMs int64, age time.Duration) []byte {
	unitMs := unit.Milliseconds()
	n, ok := num.ParseInt(arg)
	if !ok || n <= 0 || n > maxExtended/unitMs {
		return arg
	}
	expireMs := extended(originMs + n*unitMs - age.Milliseconds())
	return num.AppendInt(nil, (expireMs-originMs)/unitMs)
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

// shiftTTLScript adds ARGV[1] to the TTLs from ARGV[2] to ARGV[3], up to ARGV[4]. Applications may already be using the
// target, so each TTL must be read and updated atomically, which a script ensures.
const shiftTTLScript = `for _, key in ipairs(KEYS) do
	local ttl = redis.call('PTTL', key)
	if ttl >= tonumber(ARGV[2]) and ttl < tonumber(ARGV[3]) then
		redis.call('PEXPIRE', key, string.format('%.0f', math.min(ttl + ARGV[1], tonumber(ARGV[4]))))
	end
end`

// shiftElementsScript is like shiftTTLScript for some elements of one hash or set, but with Unix times. It takes a
// cursor in ARGV[5], and returns the next one. ARGV[6] is true if set members can expire.
const shiftElementsScript = `local key = KEYS[1]
local kind = ({hash = {'H', 'FIELDS', 2}, set = ARGV[6] == 'true' and {'S', 'MEMBERS', 1}})[redis.call('TYPE', key).ok]
if not kind then
	return '0'
end
local prefix, keyword, step = unpack(kind)
local cursor, elements = unpack(redis.call(prefix .. 'SCAN', key, ARGV[5], 'COUNT', 100))
for i = 1, #elements, step do
	local at = redis.call(prefix .. 'PEXPIRETIME', key, keyword, 1, elements[i])[1]
	if at >= tonumber(ARGV[2]) and at < tonumber(ARGV[3]) then
		at = math.min(at + ARGV[1], tonumber(ARGV[4]))
		redis.call(prefix .. 'PEXPIREAT', key, string.format('%.0f', at), keyword, 1, elements[i])
	end
end
return cursor`

// shiftTTLBatch is the number of keys per script call. It limits how long other clients are blocked.
const shiftTTLBatch = 100

// shiftTTLs adds deltaMs to the expiration times in the reserved range, for all keys of a database and, if withElements
// is set, for their elements.
func (c *client) shiftTTLs(db int, withElements bool, deltaMs int64) error {
	return c.scan(db, "", func(keys []string) error {
		for chunk := range slices.Chunk(keys, shiftTTLBatch) {
			err := c.shiftKeyTTLs(db, chunk, deltaMs)
			if err == nil && withElements {
				err = c.shiftElementTTLs(db, chunk, deltaMs)
			}
			if err != nil {
				return fmt.Errorf("adjusting the TTLs of database %d: %w", db, err)
			}
		}
		return nil
	})
}

// shiftArguments returns the first four arguments of the scripts, with times that count from originMs.
func shiftArguments(deltaMs, originMs int64) (args []string) {
	from := reservedFrom
	if deltaMs < 0 {
		from += clockMargin / 2 // a time that only just escaped being postponed must not be taken for an extended one
	}
	for _, n := range []int64{deltaMs, from - originMs, reservedTo - originMs, maxExtended - originMs} {
		args = append(args, strconv.FormatInt(n, 10))
	}
	return args
}

func (c *client) shiftKeyTTLs(db int, keys []string, deltaMs int64) error {
	bySlot := map[int][]string{}
	for _, key := range keys {
		slot := c.slot([]byte(key))
		bySlot[slot] = append(bySlot[slot], key)
	}
	shift := shiftArguments(deltaMs, time.Now().UnixMilli())
	var reqs []*request
	for _, keys := range bySlot {
		args := append([]string{"EVAL", shiftTTLScript, strconv.Itoa(len(keys))}, keys...)
		args = append(args, shift...)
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

func (c *client) shiftElementTTLs(db int, keys []string, deltaMs int64) error {
	shift := shiftArguments(deltaMs, 0)
	cursors := map[string]string{}
	for len(keys) > 0 {
		replies, err := c.each(db, keys, func(key string) []string {
			args := append([]string{"EVAL", shiftElementsScript, "1", key}, shift...)
			return append(args, cmp.Or(cursors[key], "0"), strconv.FormatBool(c.memberTTLs))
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
