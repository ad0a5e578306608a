package engine

import (
	"fmt"
	"math"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/observe/latency"
	"vermilion/internal/observe/slowlog"
)

// slowLimit is the time in ns from which on a command must be looked at, for the slow log or the latency monitor.
func (l *Loop) slowLimit() int64 {
	cfg, limit := l.Engine.Cfg, int64(noLimit)
	if t := cfg.SlowlogLogSlowerThan; t >= 0 && t < noLimit/1000 {
		limit = t * 1000
	}
	if t := cfg.LatencyMonitorThreshold; t > 0 && t < noLimit/1_000_000 {
		limit = min(limit, t*1_000_000)
	}
	return limit
}

// recordSlow remembers commands that took ns together, which is slowLimit or more. args is the command line of the
// first of the n. They are all of one row; which of them was the slow one is not known, and the entry says so.
func (l *Loop) recordSlow(s *Session, row *cmdtable.Row, args [][]byte, n, ns int64) {
	e, cfg := l.Engine, l.Engine.Cfg
	event := latency.Command
	if row.Flags&cmdtable.Fast != 0 {
		event = latency.FastCommand
	}
	e.Diagnostics.Latency.Note(event, ns, cfg.LatencyMonitorThreshold)
	slow := cfg.SlowlogLogSlowerThan
	if slow < 0 || ns/1000 < slow || row.Flags&cmdtable.SkipSlowlog != 0 {
		return
	}
	entry := l.logEntry(s, row, args, n, ns/1000)
	entry.CPU = l.cpuTime(ns) / 1000
	e.Diagnostics.SlowLog.Add(entry, cfg.SlowlogMaxLen)
	if cfg.SlowlogMaxLen != 0 {
		one := SlowStats{Count: 1, SumUs: ns / 1000, MaxUs: ns / 1000}
		l.Stats[row.ID].Slow.Add(one)
		l.Count.Slow.Add(one)
	}
}

// logEntry is an entry about n commands of one row, of which args is the first one.
func (l *Loop) logEntry(s *Session, row *cmdtable.Row, args [][]byte, n, value int64) slowlog.Entry {
	cfg := l.Engine.Cfg
	shown := slowlog.Shown(row, args, cfg.SlowlogEntryMaxArgc, cfg.SlowlogEntryMaxStringLen)
	if n > 1 {
		shown = append(shown, fmt.Sprintf("... (%d more commands of the pipeline, timed together)", n-1))
	}
	return slowlog.Entry{
		Unix: time.Now().Unix(), Value: value, Args: shown, Argc: len(args),
		Addr: s.Conn.RemoteAddr(), Name: string(s.Settings.Name),
	}
}

// cpuUsed is the ns of CPU that the loop's thread has used, 0 where the system does not tell.
func (l *Loop) cpuUsed() int64 { return int64(l.Engine.Poll.Loops()[l.Index].CPUTime()) }

// minOffCPUNs is the ns that a command must take before it is asked for how long it had no CPU.
const minOffCPUNs = int64(10 * time.Millisecond)

// cpuTime is for how much of the last ns, in which a command ran, the loop's thread had a CPU: at most, since only the
// turn as a whole is measured, and the time without a CPU may have been before the command. 0 means that it is not
// known.
func (l *Loop) cpuTime(ns int64) int64 {
	passed := l.Clock.Now() - l.turn.began
	if l.turn.cpu == 0 || ns < minOffCPUNs || ns > passed { // of the last: a script that was left and returned to
		return 0
	}
	offCPU := passed - (l.cpuUsed() - l.turn.cpu)
	before := passed - ns
	return ns - min(max(offCPU-before, 0), ns)
}

// sizeLimits are the bytes from which on a command enters the logs of large requests and of large replies.
type sizeLimits struct{ request, reply int }

func sizeLimitsOf(cfg *config.Config) sizeLimits {
	limit := func(bytes int64) int {
		if bytes < 0 || bytes > math.MaxInt {
			return math.MaxInt
		}
		return int(bytes)
	}
	return sizeLimits{limit(cfg.CommandlogRequestLargerThan), limit(cfg.CommandlogReplyLargerThan)}
}

// recordSize is told the bytes of the request and the reply of a command that has run. It remembers large ones.
func (l *Loop) recordSize(s *Session, row *cmdtable.Row, args [][]byte, request, reply int) {
	l.hotBytes = int64(request + reply)
	if request < l.sizes.request && reply < l.sizes.reply || row.Flags&cmdtable.SkipSlowlog != 0 {
		return
	}
	e := l.Engine
	if request >= l.sizes.request {
		e.Diagnostics.LargeRequests.Add(l.logEntry(s, row, args, 1, int64(request)), e.Cfg.CommandlogLargeRequestMaxLen)
	}
	if reply >= l.sizes.reply {
		e.Diagnostics.LargeReplies.Add(l.logEntry(s, row, args, 1, int64(reply)), e.Cfg.CommandlogLargeReplyMaxLen)
	}
}

// RequestSize is the bytes of a command line as clients send it.
func RequestSize(args [][]byte) int {
	size := digits(len(args)) + len("*\r\n")
	for _, a := range args {
		size += digits(len(a)) + len(a) + len("$\r\n\r\n")
	}
	return size
}

func digits(n int) int {
	d := 1
	for ; n >= 10; n /= 10 {
		d++
	}
	return d
}

const noLimit = 1<<63 - 1
