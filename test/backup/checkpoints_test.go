package backup

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/test/commandgen"
	"vermilion/test/differential"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// A checkpoint records what the source held at a position.
type checkpoint struct {
	position
	digest string
	at     time.Time // not later than the arrival of the position
	// optional is set if the repository need not have the position. A restore may then fail, but must not be wrong.
	optional bool
}

var errWrongState = errors.New("the restored state differs from the source's")

// restoreCheckpoint restores the position of a checkpoint and compares the result with it.
func (v *viewer) restoreCheckpoint(r *repository, m checkpoint) error {
	r.t.Helper()
	if err := v.restore(r, "--before", m.position.String()); err != nil {
		return fmt.Errorf("restore %s: %w", m.position, err)
	}
	got, err := digestOf(r.t, v.Server, v.c)
	if err == nil && got != m.digest {
		err = fmt.Errorf("restore %s: %w: got %s, want %s", m.position, errWrongState, got, m.digest)
	}
	return err
}

// digestOf returns a checksum of the keys and functions of a server. On Vermilion, it also covers the deadlines and
// the index definitions.
func digestOf(t *testing.T, s *tooltest.Server, c *oracle.Client) (string, error) {
	if s.Name != "ours" {
		functions := c.Must(t, "FUNCTION", "LIST", "WITHCODE").Raw
		return fmt.Sprintf("%s %q", c.Must(t, "DEBUG", "DIGEST").Text, functions), nil
	}
	reply, err := c.Do("DEBUG", "DIGEST-STATE")
	if err == nil && reply.IsError() {
		err = errors.New(reply.String())
	}
	return string(reply.Text), err
}

// postponeExpiry is a script that gives everything with a TTL at least an hour, so that a restore still has it. Only a
// replay that ignores the clock gets this right. The script also deletes huge values, which would slow down the test.
// It returns how many keys and elements have expired but are still stored.
const postponeExpiry = `#!lua flags=allow-oom
local expired = 0
for db = 0, 15 do
	redis.call('SELECT', db)
	local keys = redis.call('SCAN', 0, 'COUNT', 1000000)[2]
	for _, key in ipairs(keys) do
		local kind = redis.call('TYPE', key).ok
		if redis.call('PTTL', key) >= 0 then redis.call('EXPIRE', key, 3600, 'GT') end
		if (redis.call('MEMORY', 'USAGE', key) or 0) > 300000 then
			redis.call('DEL', key)
		elseif kind == 'hash' then
			local fields = redis.call('HKEYS', key)
			for _, field in ipairs(fields) do redis.pcall('HEXPIRE', key, 3600, 'GT', 'FIELDS', 1, field) end
			expired = expired + redis.call('HLEN', key) - #fields
		elseif kind == 'set' and ARGV[1] == 'ours' then
			local members = redis.call('SMEMBERS', key)
			for _, member in ipairs(members) do redis.call('SEXPIRE', key, 3600, 'GT', 'MEMBERS', 1, member) end
			expired = expired + redis.call('SCARD', key) - #members
		end
	end
	expired = expired + redis.call('DBSIZE') - #redis.call('KEYS', '*')
end
return expired`

// writeCheckpoint sends the commands to s, and then records its state. It fails if s is no longer the master.
func writeCheckpoint(t *testing.T, s *tooltest.Server, commands [][]string) (m checkpoint, err error) {
	c, err := s.Dial()
	if err != nil {
		return m, err
	}
	defer c.Close()
	m.at = time.Now()
	var reply oracle.Reply
	tooltest.Eventually(t, "that expired data is deleted", func() bool {
		reply, err = pipeline(c, append(commands, []string{"EVAL", postponeExpiry, "0", s.Name})...)
		commands = nil
		return err != nil || reply.IsError() || reply.String() == ":0"
	})
	if err != nil || reply.IsError() {
		return m, errors.Join(err, errors.New(reply.String()))
	}
	if m.digest, err = digestOf(t, s, c); err != nil {
		return m, err
	}
	reply, err = c.Do("INFO", "replication")
	m.position = positionIn(reply)
	if err == nil && !strings.Contains(string(reply.Text), "role:master") {
		err = errors.New("the server is no longer the master")
	}
	return m, err
}

// A workload returns a batch of writes of random length.
type workload func() [][]string

// allTypes returns a workload of all of Vermilion's write commands, including those for functions and indexes.
func allTypes(t *testing.T, s *tooltest.Server, rng *rand.Rand) workload {
	all, err := differential.ReadAllSpecs(s)
	check(t, err)
	specs := commandgen.ReplaySpecs(all)
	var steps []commandgen.ReplayStep
	return func() (commands [][]string) {
		if len(steps) == 0 {
			// Each sequence favors a few types, so short ones cover more.
			steps = commandgen.NewReplay(specs, rng.Uint64(), time.Now().UnixMilli(), nil).ReplaySequence(nil)[:600]
			commands = append(commands, []string{"FUNCTION", "LOAD", "REPLACE", commandgen.Libraries[rng.IntN(2)]})
		}
		n := min(len(steps), 1+rng.IntN(400))
		for _, s := range steps[:n] {
			if s.Argv[0] != "DEBUG" && !s.CreatesShortLivedIndex() && !rereadsPending(s.Argv) {
				commands = append(commands, s.InMode()...)
			}
		}
		steps = steps[n:]
		return commands
	}
}

// rereadsPending reports whether argv is an XREADGROUP with an explicit ID, whose delivery counts are not propagated.
func rereadsPending(argv []string) bool {
	streams := argv[slices.Index(argv, "STREAMS")+1:]
	isExplicit := func(id string) bool { return id != ">" }
	return strings.EqualFold(argv[0], "XREADGROUP") && slices.ContainsFunc(streams[len(streams)/2:], isExplicit)
}

// coreTypes returns a workload for any server.
func coreTypes(rng *rand.Rand) workload {
	return func() (commands [][]string) {
		for range 1 + rng.IntN(10) {
			n := strconv.Itoa(rng.IntN(1000))
			batch := [][]string{strings.Fields([]string{
				"SELECT 0", "SELECT 1", "SELECT 9", "SWAPDB 0 9", "PFADD visitors " + n, "SETBIT bits " + n + " 1",
				"GEOADD places 1." + n + " 2 " + n, "INCRBYFLOAT float 0." + n, "HEXPIRE hash1 9000 FIELDS 1 f" + n[:1],
			}[rng.IntN(9)])}
			for range rng.IntN(20) {
				batch = append(batch, commandgen.CoreWrite(rng, ""))
			}
			if rng.IntN(4) == 0 {
				batch = inTransaction(batch...)
			}
			commands = append(commands, batch...)
		}
		library := fmt.Sprintf("#!lua name=f\nredis.register_function('f', function() return %d end)", rng.IntN(1000))
		return append(commands, []string{"FUNCTION", "LOAD", "REPLACE", library})
	}
}

// largeTransaction is much longer than anything else that the stream has between two checkpoints, such as pings.
var largeTransaction = inTransaction(slices.Repeat([][]string{
	{"DEL", "half"}, {"APPEND", "half", strings.Repeat("x", 2000)}, {"INCR", "halves"},
}, 20)...)
