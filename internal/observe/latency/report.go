package latency

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"vermilion/internal/config"
)

// A graph is wrapped into rows of graphWidth samples. Each row is graphHeight text lines high.
const (
	graphWidth  = 80
	graphHeight = 4
)

// graphShades are the characters for the top of a column. They divide the height of one text line into three levels,
// from lowest to highest.
var graphShades = []byte("_o#")

// Graph returns the ASCII graph of LATENCY GRAPH. Each sample is a column, and its age is written vertically below it:
//
//	  #o
//	_#||
//
//	5431
//	ssss
func (e *Event) Graph(now int64) []byte {
	low, high := e.Samples[0].Ms, e.Samples[0].Ms
	for _, s := range e.Samples {
		low, high = min(low, s.Ms), max(high, s.Ms)
	}
	text := fmt.Appendf(nil, "%s - high %d ms, low %d ms (all time high %d ms)\n", e.Name, high, low, e.MaxMs)
	text = append(append(text, bytes.Repeat([]byte("-"), graphWidth)...), '\n')
	for from := 0; from < len(e.Samples); from += graphWidth {
		if from > 0 {
			text = append(text, '\n')
		}
		part := e.Samples[from:min(from+graphWidth, len(e.Samples))]
		text = appendColumns(text, part, low, max(1, high-low))
		text = appendAges(text, part, now)
	}
	return text
}

func appendColumns(text []byte, samples []Sample, low, spread int64) []byte {
	shades := int64(len(graphShades))
	steps := shades * graphHeight
	for line := int64(graphHeight - 1); line >= 0; line-- {
		for _, s := range samples {
			step := min((s.Ms-low)*steps/spread, steps-1) - line*shades
			switch {
			case step < 0:
				text = append(text, ' ')
			case step < shades:
				text = append(text, graphShades[step])
			default:
				text = append(text, '|')
			}
		}
		text = append(text, '\n')
	}
	return text
}

func appendAges(text []byte, samples []Sample, now int64) []byte {
	ages, height := make([]string, len(samples)), 0
	for i, s := range samples {
		ages[i] = age(now - s.Unix)
		height = max(height, len(ages[i]))
	}
	text = append(append(text, bytes.Repeat([]byte(" "), len(samples))...), '\n')
	for line := range height {
		for _, a := range ages {
			if line < len(a) {
				text = append(text, a[line])
			} else {
				text = append(text, ' ')
			}
		}
		text = append(text, '\n')
	}
	return text
}

// age formats a number of seconds in the largest whole unit.
func age(sec int64) string {
	switch {
	case sec < 60:
		return strconv.FormatInt(sec, 10) + "s"
	case sec < 3600:
		return strconv.FormatInt(sec/60, 10) + "m"
	case sec < 24*3600:
		return strconv.FormatInt(sec/3600, 10) + "h"
	}
	return strconv.FormatInt(sec/(24*3600), 10) + "d"
}

// advice maps each event to its advice in LATENCY DOCTOR.
var advice = map[string]string{
	Command: "Some non-constant-time commands were slow. SLOWLOG GET lists them, provided that " +
		"slowlog-log-slower-than is not above the latency threshold. Split large keys, and delete them with UNLINK.",
	FastCommand: "Constant-time commands were slow, so the server was waiting for a CPU, for swapped-out memory, " +
		"or for another command on the same keys. Check the load of the machine and of its host; " +
		"redis-cli --intrinsic-latency measures the baseline latency.",
	ExpireCycle: "Deleting expired keys was slow. To free large values in the background, " +
		"set lazyfree-lazy-expire yes.",
	EvictionCycle: "Eviction was slow because many keys had to be evicted at once. To free large values in the " +
		"background, set lazyfree-lazy-eviction yes. A lower maxmemory-eviction-tenacity shortens each pause.",
	RaftCommit: "Replies waited for a majority of the Raft group to store a write. SLOWLOG and the statistics of " +
		"commands do not include that wait. INFO latencystats on each node tells a slow disk from a slow network.",
	RaftFsync: "The disk was slow to store the Raft log. Check it with iostat -x, and give raft-dir a disk of its own.",
	RaftApply: "This node was slow to apply the Raft log, which delays a takeover. Look for slow commands in SLOWLOG.",
}

// Report returns the text of LATENCY DOCTOR. now is in Unix seconds.
func Report(events []Event, cfg *config.Config, now int64) []byte {
	if len(events) == 0 {
		if cfg.LatencyMonitorThreshold == 0 {
			return []byte("Latency monitoring is disabled; CONFIG SET latency-monitor-threshold <milliseconds> " +
				"enables it.\n")
		}
		return []byte("No latency spikes have been recorded.\n")
	}
	text := []byte("Latency spikes were recorded for these events:\n\n")
	for i := range events {
		e := &events[i]
		s := e.stats(now)
		text = fmt.Appendf(text, "%d. %s: %d spikes, one every %.2f s; "+
			"average %d ms, mean deviation %d ms, maximum %d ms.\n",
			i+1, e.Name, len(e.Samples), float64(s.period)/float64(len(e.Samples)), s.avg, s.deviation, e.MaxMs)
	}
	text = append(text, "\nAdvice:\n\n"...)
	for i := range events {
		if a := advice[events[i].Name]; a != "" {
			text = fmt.Appendf(text, "- %s: %s\n", events[i].Name, a)
		}
	}
	if cfg.SlowlogLogSlowerThan < 0 {
		text = append(text, "- The slow log is disabled; "+
			"CONFIG SET slowlog-log-slower-than <microseconds> enables it.\n"...)
	}
	return text
}

// eventStats summarizes an event for the report. avg and deviation are in ms.
type eventStats struct {
	avg, deviation int64
	period         int64 // seconds since the oldest sample, at least 1
}

func (e *Event) stats(now int64) (s eventStats) {
	n := int64(len(e.Samples))
	for _, sample := range e.Samples {
		s.avg += sample.Ms
	}
	s.avg /= n
	for _, sample := range e.Samples {
		s.deviation += max(sample.Ms-s.avg, s.avg-sample.Ms)
	}
	s.deviation /= n
	oldest := slices.MinFunc(e.Samples, func(a, b Sample) int { return cmp.Compare(a.Unix, b.Unix) })
	s.period = max(1, now-oldest.Unix)
	return s
}
