package sentinel

import (
	"fmt"
	"slices"
	"strconv"

	"vermilion/internal/base/logfile"
)

// scripts are the runs of operators' scripts that are not over, oldest first.
type scripts struct {
	queue   []*script
	running int
}

type script struct {
	argv    []string
	pid     int   // 0: it does not run
	startAt int64 // not before; when it runs: since
	tries   int
}

const (
	maxScripts        = 256
	maxRunningScripts = 16
	maxScriptTries    = 10
)

// schedule has a script run at the next tick. If too many wait the oldest one is dropped.
func (s *Sentinel) schedule(argv ...string) {
	q := &s.scripts.queue
	*q = append(*q, &script{argv: argv})
	if len(*q) > maxScripts {
		oldest := slices.IndexFunc(*q, func(j *script) bool { return j.pid == 0 })
		*q = slices.Delete(*q, oldest, oldest+1)
	}
}

// runReconfigScript tells clients of a new master: name, role in the failover, state, old address, new address.
func (s *Sentinel) runReconfigScript(m *master, role string, from, to Addr) {
	if m.reconfigScript != "" {
		s.schedule(m.reconfigScript, m.name, role, "start", s.shown(from), strconv.Itoa(from.Port), s.shown(to), strconv.Itoa(to.Port))
	}
}

// runScripts starts scripts that are due and ends those that take too long.
func (s *Sentinel) runScripts() {
	for _, j := range slices.Clone(s.scripts.queue) {
		switch {
		case j.pid != 0:
			if s.now-j.startAt > s.timing[scriptMaxRuntime] {
				s.event(logfile.Warning, "-script-timeout", nil, fmt.Sprintf("%s %d", j.argv[0], j.pid))
				s.env.Kill(j.pid)
			}
		case s.scripts.running < maxRunningScripts && j.startAt <= s.now:
			s.start(j)
		}
	}
}

func (s *Sentinel) start(j *script) {
	j.startAt = s.now
	j.tries++
	pid, err := s.env.Start(j.argv)
	if err != nil {
		s.ended(j, 0, cannotRun)
		return
	}
	j.pid = pid
	s.scripts.running++
	s.event(logfile.Debug, "+script-child", nil, strconv.Itoa(pid))
}

// What a script's exit status means, besides 0 for success.
const (
	tryAgain  = 1
	cannotRun = 2
)

// ScriptEnded tells that a script has ended by a signal, or if that is 0 with an exit status.
func (s *Sentinel) ScriptEnded(now int64, pid, signal, status int) {
	s.notice(now)
	i := slices.IndexFunc(s.scripts.queue, func(j *script) bool { return j.pid == pid })
	if i < 0 {
		return
	}
	s.event(logfile.Debug, "-script-child", nil, fmt.Sprintf("%d %d %d", pid, status, signal))
	s.scripts.running--
	s.ended(s.scripts.queue[i], signal, status)
}

// ended keeps a script for another try, after a time that doubles with each, or drops it.
func (s *Sentinel) ended(j *script, signal, status int) {
	j.pid = 0
	if (signal != 0 || status == tryAgain) && j.tries < maxScriptTries {
		j.startAt = s.now + s.timing[scriptRetryDelay]<<(j.tries-1)
		return
	}
	if signal != 0 || status != 0 {
		s.event(logfile.Warning, "-script-error", nil, fmt.Sprintf("%s %d %d", j.argv[0], signal, status))
	}
	s.scripts.queue = slices.DeleteFunc(s.scripts.queue, func(other *script) bool { return other == j })
}
