package crossfeature

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"vermilion/test/commandgen"
	"vermilion/test/oracle"
)

// readAll calls read for all servers at once, when they have caught up with the leader.
func (p *testbed) readAll(servers []*process, read func(*oracle.Client, *process) error) error {
	replies, err := exchangeOK(p.control, []string{"INFO", "replication"})
	if err != nil {
		return err
	}
	errs := make([]error, len(servers))
	var readers sync.WaitGroup
	for i, s := range servers {
		readers.Go(func() {
			c, err := s.connect()
			if err == nil {
				defer c.Close()
				err = s.awaitOffset(c, offsetOf(replies[0]))
			}
			if err == nil {
				err = read(c, s)
			}
			if err != nil {
				errs[i] = fmt.Errorf("%s: %w", s.role, err)
			}
		})
	}
	readers.Wait()
	return errors.Join(errs...)
}

func offsetOf(info oracle.Reply) int64 {
	offset, _ := strconv.ParseInt(infoField(info, "master_repl_offset"), 10, 64)
	return offset
}

// awaitOffset waits until the server, to which c is connected, has applied the log up to offset and indexed the result.
func (s *process) awaitOffset(c *oracle.Client, offset int64) error {
	return poll(hangTimeout, func() error {
		replies, err := exchangeOK(c, []string{"INFO", "replication", "stats"})
		if err != nil {
			return err
		}
		failed := infoField(replies[0], "unexpected_error_replies") != "0"
		behind := offsetOf(replies[0]) < offset || infoField(replies[0], "master_link_status") == "down"
		switch {
		case failed: // it may never catch up
			return nil
		case behind && !s.detached:
			return errors.New("the server does not catch up")
		}
		return checkIndexed(c)
	}, s)
}

// readStates returns the states of the servers and the leader. isAtRest is false if the leader has changed its data
// meanwhile, so that they may be of different places in the log. A temporary index can expire at any time, and an
// expiry cycle that has begun outlasts DEBUG SET-ACTIVE-EXPIRE 0.
func (r *replayRun) readStates(servers []*process) (states map[*process]state, isAtRest bool, err error) {
	digest := []string{"DEBUG", "DIGEST-STATE"}
	before, err := exchangeOK(r.control, digest)
	if err != nil {
		return nil, false, err
	}
	var mu sync.Mutex
	states = map[*process]state{}
	err = r.readAll(append(slices.Clone(servers), r.master), func(c *oracle.Client, s *process) error {
		st, err := readReplayed(c)
		mu.Lock()
		defer mu.Unlock()
		states[s] = st
		return errors.Join(err, checkReplayErrors(s, c))
	})
	if err != nil {
		return nil, false, err
	}
	after, err := exchangeOK(r.control, digest)
	return states, err == nil && before[0].String() == after[0].String(), err
}

// compareAll compares the data of the servers with the leader's, once that is at rest.
func (r *replayRun) compareAll(servers []*process, steps []commandgen.ReplayStep) (err error) {
	var states map[*process]state
	for isAtRest := false; !isAtRest; {
		if states, isAtRest, err = r.readStates(servers); err != nil {
			return err
		}
	}
	i := slices.IndexFunc(servers, func(s *process) bool { return !maps.Equal(states[s], states[r.master]) })
	if i < 0 {
		return nil
	}
	return r.describe(servers[i], states[servers[i]], states[r.master], steps)
}

// readReplayed returns a digest of the dataset, and what the digest omits: the contents of indexes, and the delivery
// times of pending entries.
func readReplayed(c *oracle.Client) (state, error) {
	replies, err := exchangeOK(c, []string{"DEBUG", "DIGEST-STATE"}, []string{"FT._LIST"})
	if err != nil {
		return nil, err
	}
	s := state{"digest": string(replies[0].Text)}
	reads := [][]string{
		{"TS.QUERYINDEX", "a=(b,1,2.5)"}, {"XINFO", "STREAM", "k:stream0", "FULL"}, {"XINFO", "STREAM", "k:stream1", "FULL"},
	}
	for _, index := range replies[1].Elems {
		for _, query := range []string{"*", "fox"} {
			reads = append(reads, []string{"FT.SEARCH", string(index.Text), query, "NOCONTENT", "LIMIT", "0", "1000", "DIALECT", "2"})
		}
	}
	if replies, err = exchange(c, reads...); err != nil {
		return nil, err
	}
	for i, reply := range replies {
		name := strings.Join(reads[i], " ")
		if reads[i][0] != "XINFO" {
			s[name] = sortedTexts(reply)
			continue
		}
		for _, group := range mapValue(reply, "groups").Elems {
			s[name] += flatten(mapValue(group, "pending"))
		}
	}
	return s, nil
}

// describe returns a finding for a server whose state differs from the leader's.
func (r *replayRun) describe(s *process, got, want state, steps []commandgen.ReplayStep) error {
	f := &finding{kind: s.role + " differs", detail: difference(got, want).Error()}
	if got["digest"] == want["digest"] { // the second word of the read that differs may be an index
		f.detail += "\n" + lastStepsOn(strings.Fields(f.detail)[1], steps)
		return f
	}
	// Look for the first copy that differs, and then at the keys themselves.
	digests := []string{"DEBUG", "DIGEST-STATE"}
	names := slices.Clone(digests)
	var numbers []int
	for i, st := range steps {
		for _, key := range st.Keys() {
			digests, names = append(digests, fmt.Sprintf("%s%d:%s", copyPrefix, i, key)), append(names, key)
			numbers = append(numbers, i)
		}
	}
	c, err := s.connect()
	if err != nil {
		return errors.Join(f, err)
	}
	defer c.Close()
	reads := [][]string{{"SELECT", copiesDB}, digests, {"SELECT", "1"}, names, {"SELECT", "0"}, names}
	ours, err1 := exchangeOK(c, reads...)
	leaders, err2 := exchangeOK(r.control, reads...)
	if err := errors.Join(err1, err2); err != nil {
		return errors.Join(f, err)
	}
	for read := 1; read < len(reads); read += 2 {
		for i, digest := range ours[read].Elems {
			if string(digest.Text) == string(leaders[read].Elems[i].Text) {
				continue
			}
			key, end := names[i+2], len(steps)
			if read == 1 {
				end = numbers[i] + 1
			}
			f.detail = fmt.Sprintf("%s after these steps on it:\n%s", key, lastStepsOn(key, steps[:end]))
			return f
		}
	}
	return f
}

// lastStepsOn returns the last few steps that name a key, as a script.
func lastStepsOn(key string, steps []commandgen.ReplayStep) string {
	const shown = 6
	var lines []string
	for _, s := range steps {
		if slices.Contains(s.Argv, key) {
			lines = append(lines, fmt.Sprintf("%.300s", s.Step))
		}
	}
	return strings.Join(lines[max(0, len(lines)-shown):], "\n")
}
