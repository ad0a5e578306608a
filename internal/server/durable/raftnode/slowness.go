package raftnode

import (
	"fmt"
	"sync"
	"time"

	"vermilion/internal/protocol/raftgroup"
)

// A slow disk or link delays every write that waits for it, but shows in no statistic of the commands. This file turns
// the timings into sentences for the field problem.

const (
	slowFsync     = 40 * time.Millisecond // several times that of a hard disk
	slowRoundTrip = 100 * time.Millisecond

	slowSamples = 5           // in a row, so that neither one large batch nor one stall counts
	slowMemory  = time.Minute // without a new sample; an idle node writes nothing
)

// A streak counts the consecutive samples above a limit. It is safe for concurrent use.
type streak struct {
	mu     sync.Mutex // leaf lock
	length int
	last   time.Duration // when the latest was taken, on the clock of now
}

func (s *streak) add(sample, limit time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sample <= limit {
		s.length = 0
		return
	}
	s.length++
	s.last = now()
}

func (s *streak) isLasting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.length >= slowSamples && now()-s.last < slowMemory
}

// hasSlowDisk describes a node, as a sentence without its subject.
var hasSlowDisk = fmt.Sprintf("has a slow disk: each write to its log takes over %v", slowFsync)

// roundTripLimit returns the longest round trip between voters that is no problem. A group that spans sites has an
// election timeout of ten round trips or more.
func (g *Group) roundTripLimit() time.Duration { return max(slowRoundTrip, g.timeout/10) }

// noteRoundTrip is raftgroup.Config.OnRoundTrip.
func (g *Group) noteRoundTrip(address string, d time.Duration) {
	trips := g.timings.roundTripsTo(address)
	trips.Record(d)
	trips.slow.add(d, g.roundTripLimit())
}

// slowVoters returns a sentence for each voter that is slow to answer this leader.
func (g *Group) slowVoters() (problems []string) {
	s := g.Status()
	for _, m := range s.Members {
		isOtherVoter := s.Role == raftgroup.Leader && m.Voter && m.Reachable && !m.Leader
		if isOtherVoter && g.timings.roundTripsTo(m.RecordedAddress).slow.isLasting() {
			problems = append(problems, fmt.Sprintf("%s is slow to answer: each round trip takes over %v", m.Address,
				g.roundTripLimit()))
		}
	}
	return problems
}
