package crossfeature

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/commandgen"
	"vermilion/test/differential"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

const (
	// replaySeeds is the full size of TestReplay: a quarter of a million random commands.
	replaySeeds = 100
	// seedsPerRestart is the number of sequences after which the log is replayed by new processes.
	seedsPerRestart = 10
	// maxFindings is the number of findings at which TestReplay stops.
	maxFindings = 8

	day        = 24 * 60 * 60
	muchLater  = 3650 * day
	copiesDB   = "2"
	copyPrefix = "after:"
)

// copyKeys is a script that copies small keys to copiesDB, under names that contain the number of a step. Later steps
// usually overwrite a difference between the servers, but it survives in the copy, whose name shows where it arose.
const copyKeys = `for _, key in ipairs(KEYS) do
	if (redis.call('MEMORY', 'USAGE', key) or 1e9) < 20000 then
		redis.pcall('COPY', key, '` + copyPrefix + `' .. ARGV[1] .. ':' .. key, 'DB', ` + copiesDB + `)
	end
end`

// stopExpiry is a script that removes the TTLs of all keys, and of the fields in ARGV, so that searches do not depend on
// the clock.
const stopExpiry = `#!lua flags=allow-oom
for _, key in ipairs(redis.call('KEYS', '*')) do
	redis.call('PERSIST', key)
	redis.pcall('HPERSIST', key, 'FIELDS', #ARGV, unpack(ARGV))
end`

// TestReplay checks that the log has the same effect on servers that have nothing else in common; see the package
// comment.
func TestReplay(t *testing.T) {
	server := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: clockArgs(-100 * day)})
	all, err := differential.ReadAllSpecs(server)
	if err != nil {
		t.Fatal(err)
	}
	r := &replayRun{
		binary: oracle.Ours(t), specs: commandgen.ReplaySpecs(all), payloads: readPayloads(t, server.Client(t)),
		succeeded: map[string]int{},
	}
	defer r.close()
	var findings []string
	var lastSeed uint64
	played := 0
	for seed := range campaign.Seeds(t, replaySeeds) {
		played++
		lastSeed = seed
		err := r.play(t, seed, played%seedsPerRestart == 0 || played == 1)
		if err != nil {
			findings = append(findings, fmt.Sprintf("seed %d: %v", seed, err))
			t.Log(findings[len(findings)-1])
		}
		if len(findings) == maxFindings {
			break
		}
	}
	t.Logf("%d random commands, of which %d were writes that succeeded", played*commandgen.ReplayLength, r.writes)
	if len(findings) != 0 {
		t.Fatalf("%d of %d sequences have failed", len(findings), played)
	}
	if played >= replaySeeds {
		r.completeCoverage(t, lastSeed)
	}
	if crash := r.close(); crash != nil {
		t.Error(crash)
	}
}

// readPayloads returns valid values for the binary arguments of commands, in the form of valuesByName. Under
// "expired:family", it adds values with elements that have expired but are still stored. The clock of c's server must be
// behind all others.
func readPayloads(t *testing.T, c *oracle.Client) map[string][]string {
	payloads := map[string][]string{}
	for _, family := range slices.Sorted(maps.Keys(commandgen.Fixtures)) {
		for _, s := range commandgen.Fixture(family, family) {
			c.Must(t, s.Argv...)
		}
		if dump := c.Must(t, "DUMP", family); !dump.Null {
			payloads["serialized-value"] = append(payloads["serialized-value"], string(dump.Text))
		}
	}
	for _, expire := range []string{
		"HPEXPIRE hash 100 FIELDS 2 t g", "HPEXPIRE hash 100 FIELDS 3 n p v", "SPEXPIRE set 100 MEMBERS 2 a 1",
	} {
		argv := strings.Fields(expire)
		replies, err := exchangeOK(c, []string{"MULTI"}, argv, []string{"DUMP", argv[1]}, []string{"EXEC"})
		if err != nil {
			t.Fatal(err)
		}
		payloads["expired:"+argv[1]] = append(payloads["expired:"+argv[1]], string(replies[3].Elems[1].Text))
	}
	for _, family := range []string{"bf", "cf"} {
		header := c.Must(t, family+".scandump", family, "0").Elems[1]
		payloads[family+":data"] = []string{string(header.Text), "12345678"}
	}
	c.Must(t, "FUNCTION", "LOAD", commandgen.Libraries[0])
	payloads["scripting:serialized-value"] = []string{string(c.Must(t, "FUNCTION", "DUMP").Text)}
	return payloads
}

// A replayRun plays the sequences of TestReplay. They share their servers until one of them fails.
type replayRun struct {
	binary   oracle.Binary
	specs    []differential.Spec
	payloads map[string][]string
	focus    []differential.Spec // commands that make up half of a sequence, if any

	*testbed // nil if no servers are running

	succeeded map[string]int // successful calls, by the name of the command and one of its options, or none
	writes    int            // successful calls of write commands
}

// rareCalls returns the write commands that have succeeded less than n times, at all or with one of their options. It
// also returns the names of these commands with the options.
func (r *replayRun) rareCalls(n int) (specs []differential.Spec, names []string) {
	for _, s := range r.specs {
		for _, token := range append(commandgen.TokensOf(s.Args), "") {
			if name := s.Name + " " + token; s.Flags["write"] && r.succeeded[name] < n {
				specs, names = append(specs, s), append(names, name)
			}
		}
	}
	return specs, names
}

// completeCoverage plays further sequences that focus on the commands that have rarely succeeded. It fails the test if
// a write command or option never succeeds.
func (r *replayRun) completeCoverage(t *testing.T, lastSeed uint64) {
	const maxSequences, wantedCalls = 30, 5
	for i := range uint64(maxSequences) {
		r.focus, _ = r.rareCalls(wantedCalls)
		if len(r.focus) == 0 {
			t.Logf("every write command and option has succeeded after %d more sequences", i)
			return
		}
		if err := r.play(t, lastSeed+1+i, false); err != nil {
			t.Fatalf("sequence %d for rare commands: %v", i, err)
		}
	}
	if _, names := r.rareCalls(1); len(names) != 0 {
		t.Errorf("%q have never succeeded; add values to replayValues or replayFixtures", names)
	}
}

func clockArgs(seconds int) []string { return []string{"--clock-offset", strconv.Itoa(seconds)} }

// open starts a group and a replica with an AOF.
func (r *replayRun) open(t *testing.T) (err error) {
	p := &testbed{target: target{binary: r.binary, inGroup: true}, root: t.TempDir()}
	r.testbed = p
	p.group, err = grouptest.Create(p.root, grouptest.Options{
		Binary: p.binary, ElectionTimeout: grouptest.SteadyTimeout,
		Args: slices.Concat(serverArgs, masterArgs, []string{"--databases", "3"}),
	})
	if err != nil {
		return err
	}
	for i, n := range p.group.Nodes {
		n.Args = clockArgs([]int{-30 * day, 0, 30 * day}[i])
	}
	if err := p.launchGroup(); err != nil {
		return err
	}
	args := []string{"--databases", "3", "--io-threads", "1", "--replicaof", "127.0.0.1 " + p.leader.Port}
	p.replica, err = p.start("replica", nil, oracle.Options{Args: slices.Concat(args, aofArgs, clockArgs(-day))})
	if err != nil {
		return err
	}
	return p.readAll([]*process{p.replica}, func(*oracle.Client, *process) error { return nil })
}

func (r *replayRun) close() (crash *finding) {
	if r.testbed != nil {
		crash = r.testbed.close(false)
		r.testbed = nil
	}
	return crash
}

// play plays the sequence of a seed. If withRestart is true, it then has new processes replay the log.
func (r *replayRun) play(t *testing.T, seed uint64, withRestart bool) error {
	var err error
	if r.testbed == nil {
		err = r.open(t)
	}
	if err == nil {
		err = r.playSequence(seed, withRestart)
	}
	if err == nil {
		return nil
	}
	for _, s := range r.processes {
		if _, failure, found := strings.Cut(s.Log.String(), "== CRITICAL == "); found {
			failure, _, _ = strings.Cut(failure, "\n")
			err = &finding{kind: "a logged command fails", detail: failure}
		}
	}
	if crash := r.close(); crash != nil {
		return errors.Join(err, crash)
	}
	return err
}

func (r *replayRun) playSequence(seed uint64, withRestart bool) error {
	replies, err := exchangeOK(r.control, []string{"FLUSHALL"}, []string{"FUNCTION", "FLUSH"}, []string{"TIME"})
	if err != nil {
		return err
	}
	seconds, _ := strconv.ParseInt(string(replies[2].Elems[0].Text), 10, 64)
	micros, _ := strconv.ParseInt(string(replies[2].Elems[1].Text), 10, 64)
	g := commandgen.NewReplay(r.specs, seed, seconds*1000+micros/1000, r.payloads)
	steps := g.ReplaySequence(r.focus)
	copies := append([]*process{r.replica}, r.followers...)
	for _, s := range r.followers { // they get their settings from the leader
		if err := s.run([]string{"DEBUG", "RAFT-REPAIR", "0"}); err != nil {
			return err
		}
	}
	for _, s := range []*process{r.replica, r.master} {
		if err := configure(s, g.Settings()); err != nil {
			return err
		}
	}
	if err := r.send(g, steps, withRestart); err != nil {
		return err
	}
	if err := r.compareAll(copies, steps); err != nil || !withRestart {
		return err
	}
	return r.replayLater(g, steps)
}

// configure gives a server the settings in pairs.
func configure(s *process, pairs []string) error {
	commands := [][]string{append([]string{"CONFIG", "SET"}, pairs...)}
	if s.member {
		commands = append(commands, []string{"DEBUG", "RAFT-REPAIR", "0"})
	} else { // as in Redis, these are left to the configuration of an ordinary replica
		commands = append(commands, strings.Fields("CONFIG SET stream-idmp-duration 100 stream-idmp-maxsize 100"))
	}
	return s.run(commands...)
}

// run runs commands on a new connection.
func (s *process) run(commands ...[]string) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = exchangeOK(c, commands...)
	return err
}

// send sends the steps to the leader. If withSnapshot is true, a follower and the replica take a snapshot in between.
func (r *replayRun) send(g *commandgen.Generator, steps []commandgen.ReplayStep, withSnapshot bool) error {
	c, err := r.login(commandgen.Pick(g, commandgen.Admin, commandgen.Tracker))
	if err != nil {
		return err
	}
	defer c.Close()
	for _, s := range steps { // the pipeline cannot block, so other connections do
		if s.Spec != nil && s.Spec.Flags["blocking"] && len(r.detached) < maxDetached {
			if err := r.detach(s.Step); err != nil {
				return err
			}
		}
	}
	half := g.Rand.IntN(len(steps))
	err = r.pipeline(c, steps, 0, half)
	if err == nil && withSnapshot {
		err = errors.Join(r.followers[0].run([]string{"RAFT", "SNAPSHOT"}), r.replica.run([]string{"BGREWRITEAOF"}))
	}
	if err == nil {
		err = r.pipeline(c, steps, half, len(steps))
	}
	for _, blocked := range r.detached {
		blocked.Close()
	}
	r.detached = nil
	if err == nil {
		err = poll(hangTimeout, r.checkNoneBlocked, r.master)
	}
	if err == nil {
		_, err = exchangeOK(r.control, []string{"SELECT", "0"},
			append([]string{"EVAL", stopExpiry, "0"}, commandgen.FieldNames...),
			[]string{"DEBUG", "SET-ACTIVE-EXPIRE", "0"})
	}
	return err
}

// checkNoneBlocked returns an error while the leader has a blocked client, which might still write.
func (r *replayRun) checkNoneBlocked() error {
	replies, err := exchangeOK(r.control, []string{"INFO", "clients"})
	if err == nil && infoField(replies[0], "blocked_clients") != "0" {
		return errors.New("a client that has disconnected is still blocked")
	}
	return err
}

// commandsOf returns the commands of the step with the given number. The one at index main has the step's reply.
func commandsOf(s commandgen.ReplayStep, number int) (commands [][]string, main int) {
	commands = s.InMode()
	main = len(commands) - 1
	if keys := s.Keys(); s.Spec != nil && len(keys) != 0 {
		call := slices.Concat([]string{"EVAL", copyKeys, strconv.Itoa(len(keys))}, keys, []string{strconv.Itoa(number)})
		commands = append(commands, call)
	}
	return commands, main
}

// pipeline sends steps[from:to] at once, and records which of them have succeeded.
func (r *replayRun) pipeline(c *oracle.Client, steps []commandgen.ReplayStep, from, to int) error {
	var all [][]string
	var replyAt []int
	for i := from; i < to; i++ {
		commands, main := commandsOf(steps[i], i)
		replyAt = append(replyAt, len(all)+main)
		all = append(all, commands...)
	}
	replies, err := exchange(c, all...)
	if err != nil {
		return err
	}
	for i, s := range steps[from:to] {
		reply := replies[replyAt[i]]
		if s.Mode == commandgen.Transaction && len(reply.Elems) != 0 {
			reply = reply.Elems[0]
		}
		if s.Spec == nil || !s.Spec.Flags["write"] || reply.IsError() {
			continue
		}
		r.writes++
		r.succeeded[s.Spec.Name+" "]++
		for _, token := range commandgen.TokensOf(s.Spec.Args) {
			if slices.Contains(s.Argv, token) {
				r.succeeded[s.Spec.Name+" "+token]++
			}
		}
	}
	return nil
}

// replayLater restarts a follower, and starts a server from the replica's AOF. Both load the snapshot from the middle
// of the sequence and replay the rest, with other settings and a clock that is years ahead.
func (r *replayRun) replayLater(g *commandgen.Generator, steps []commandgen.ReplayStep) error {
	n := r.group.Others(r.leader)[0]
	n.Args = clockArgs(muchLater)
	for pair := range slices.Chunk(g.Settings(), 2) {
		n.Args = append(n.Args, "--"+pair[0], pair[1])
	}
	if err := n.Abort(); err != nil {
		return err
	}
	if _, err := r.group.Launch(); err != nil {
		return err
	}
	r.followers[0] = r.monitorNode(n, "restarted follower")
	if err := awaitSaves(r.replica); err != nil {
		return err
	}
	// As a replica without a master, the server keeps the keys that have expired.
	args := slices.Concat(aofArgs, clockArgs(muchLater), []string{"--databases", "3", "--replicaof", "127.0.0.1 1"})
	fromAOF, err := r.start("server from the AOF", r.replica.copyAOF, oracle.Options{Args: args})
	if err != nil {
		return err
	}
	fromAOF.detached = true
	if err := r.compareAll([]*process{r.followers[0], fromAOF}, steps); err != nil {
		return err
	}
	r.processes = r.processes[:len(r.processes)-1]
	return fromAOF.Abort()
}

// awaitSaves waits until a server has no AOF rewrite in progress.
func awaitSaves(s *process) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	return poll(hangTimeout, func() error { return checkNoSaves(c) }, s)
}
