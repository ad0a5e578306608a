package sentinel

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/textfile"
	"vermilion/internal/config"
)

// directive is a "sentinel" directive of the configuration file.
type directive struct {
	name             string
	minArgs, maxArgs int // number of arguments, not counting the master's name
	scope            scope
	apply            func(s *Sentinel, m *master, args []string) error
}

// scope is the phase in which a directive is applied. Global settings are applied first, then the "monitor" directives
// that create the masters, and then the per-master settings.
type scope int

const (
	global scope = iota
	monitoring
	perMaster
)

var directives = []directive{
	{"announce-ip", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		s.settings.announceIP = a[0]
		return nil
	}},
	{"announce-port", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		s.settings.announcePort = atoi(a[0])
		return nil
	}},
	{"deny-scripts-reconfig", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		return yesNo(&s.settings.denyScripts, a[0], "deny-scripts-reconfig options")
	}},
	{"sentinel-user", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		s.settings.user = a[0]
		return nil
	}},
	{"sentinel-pass", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		s.settings.password.Value = a[0]
		return nil
	}},
	{"sentinel-pass-file", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		s.settings.password.File = a[0]
		return nil
	}},
	{"current-epoch", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		s.epoch = max(s.epoch, epoch(a[0]))
		return nil
	}},
	{"myid", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		if len(a[0]) != idLength {
			return redisError("Malformed Sentinel id in myid option.")
		}
		s.ID = a[0]
		return nil
	}},
	{"resolve-hostnames", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		return yesNo(&s.settings.resolveHostnames, a[0], "resolve-hostnames option")
	}},
	{"announce-hostnames", 1, 1, global, func(s *Sentinel, _ *master, a []string) error {
		return yesNo(&s.settings.announceHostnames, a[0], "announce-hostnames option")
	}},
	{"monitor", 4, 4, monitoring, func(s *Sentinel, _ *master, a []string) error {
		quorum := atoi(a[3])
		if quorum <= 0 {
			return errQuorum
		}
		_, err := s.addMaster(a[0], a[1], atoi(a[2]), quorum)
		return err
	}},
	{"down-after-milliseconds", 1, 1, perMaster, func(_ *Sentinel, m *master, a []string) error {
		m.setDownAfter(int64(atoi(a[0])))
		return positive(m.downAfter)
	}},
	{"failover-timeout", 1, 1, perMaster, func(_ *Sentinel, m *master, a []string) error {
		m.failoverTimeout = int64(atoi(a[0]))
		return positive(m.failoverTimeout)
	}},
	{"parallel-syncs", 1, 1, perMaster, func(_ *Sentinel, m *master, a []string) error {
		m.parallelSyncs = atoi(a[0])
		return nil
	}},
	{"notification-script", 1, 1, perMaster, func(s *Sentinel, m *master, a []string) error {
		m.notificationScript = a[0]
		return s.checkExecutable(a[0], errNotificationScript)
	}},
	{"client-reconfig-script", 1, 1, perMaster, func(s *Sentinel, m *master, a []string) error {
		m.reconfigScript = a[0]
		return s.checkExecutable(a[0], errReconfigScript)
	}},
	{"auth-pass", 1, 1, perMaster, func(_ *Sentinel, m *master, a []string) error {
		m.password.Value = a[0]
		return nil
	}},
	{"auth-pass-file", 1, 1, perMaster, func(_ *Sentinel, m *master, a []string) error {
		m.password.File = a[0]
		return nil
	}},
	{"auth-user", 1, 1, perMaster, func(_ *Sentinel, m *master, a []string) error { m.user = a[0]; return nil }},
	{"config-epoch", 1, 1, perMaster, func(s *Sentinel, m *master, a []string) error {
		m.configEpoch = epoch(a[0])
		s.epoch = max(s.epoch, m.configEpoch)
		return nil
	}},
	{"leader-epoch", 1, 1, perMaster, func(_ *Sentinel, m *master, a []string) error {
		m.vote.epoch = epoch(a[0])
		return nil
	}},
	{"known-replica", 2, 2, perMaster, knownReplica},
	{"known-slave", 2, 2, perMaster, knownReplica},
	{"known-sentinel", 2, 3, perMaster, func(s *Sentinel, m *master, a []string) error {
		// Skip entries from old versions, which have no ID; hello messages will rediscover those Sentinels. Also skip
		// this Sentinel itself.
		if len(a) == 2 || s.isMe(a[2]) {
			return nil
		}
		_, err := s.addSentinel(m, a[2], a[0], atoi(a[1]))
		return err
	}},
	{"rename-command", 2, 2, perMaster, func(_ *Sentinel, m *master, a []string) error {
		if slices.ContainsFunc(m.renamed, func(r renaming) bool { return strings.EqualFold(r.from, a[0]) }) {
			return redisError("Same command renamed multiple times with rename-command.")
		}
		m.renamed = append(m.renamed, renaming{a[0], a[1]})
		return nil
	}},
	{"master-reboot-down-after-period", 1, 1, perMaster, func(_ *Sentinel, m *master, a []string) error {
		m.rebootDownAfter = int64(atoi(a[0]))
		if m.rebootDownAfter < 0 {
			return redisError("negative time parameter.")
		}
		return nil
	}},
}

const (
	errQuorum             redisError = "Quorum must be 1 or greater."
	errNotificationScript redisError = "Notification script seems non existing or non executable"
	errReconfigScript     redisError = "Client reconfiguration script seems non existing or non executable"
)

// knownReplica applies the known-replica directive. It ignores duplicates, because Redis can list a replica twice when
// it rewrites a configuration file from an older version.
func knownReplica(s *Sentinel, m *master, a []string) error {
	if _, err := s.addReplica(m, a[0], atoi(a[1])); !errors.Is(err, errDuplicateReplica) {
		return err
	}
	return nil
}

func yesNo(field *bool, text, what string) error {
	switch strings.ToLower(text) {
	case "yes":
		*field = true
	case "no":
		*field = false
	default:
		return redisError("Please specify yes or no for the " + what + ".")
	}
	return nil
}

func positive(ms int64) error {
	if ms <= 0 {
		return redisError("negative or zero time parameter.")
	}
	return nil
}

// checkExecutable returns errNotExecutable if the script at path is not executable.
func (s *Sentinel) checkExecutable(path string, errNotExecutable redisError) error {
	if s.env.Executable(path) {
		return nil
	}
	return errNotExecutable + "."
}

// atoi parses the number at the start of text, like C's atoi.
func atoi(text string) int {
	end := 0
	for end < len(text) && ((text[end] >= '0' && text[end] <= '9') ||
		(end == 0 && (text[0] == '-' || text[0] == '+'))) {
		end++
	}
	n, _ := strconv.ParseInt(text[:end], 10, 32) // a value out of range is clamped
	return int(n)
}

func epoch(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// Load applies the "sentinel" directives of the configuration file, which may appear in any order. An error is a
// *config.FileError.
func (s *Sentinel) Load(lines []config.Directive) error {
	for phase := global; phase <= perMaster; phase++ {
		for _, line := range lines {
			if line.Words[0] != "sentinel" || len(line.Words) == 1 {
				continue
			}
			d := findDirective(line.Words[1:])
			if (d == nil && phase < perMaster) || (d != nil && d.scope != phase) {
				continue
			}
			if err := s.loadLine(d, line.Words[2:]); err != nil {
				reason := err.Error() + textfile.LineHint(line.Text)
				return &config.FileError{Line: line.Line, Text: line.Text, Reason: reason}
			}
		}
	}
	if err := s.loadSecrets(lines); err != nil {
		return &config.FileError{Reason: err.Error()} // without the line, which may show a password
	}
	return nil
}

// isKeyword reports whether word is the name of a directive or an option, or Valkey's name for it.
func isKeyword(word, name string) bool {
	return equalFold(word, name) || equalFold(word, valkeyName(name))
}

func valkeyName(name string) string { return strings.Replace(name, "master-", "primary-", 1) }

// findDirective returns the directive that matches the name and argument count of a line, or nil.
func findDirective(words []string) *directive {
	for i := range directives {
		d := &directives[i]
		args := len(words) - 1
		if d.scope == perMaster {
			args--
		}
		if isKeyword(words[0], d.name) && args >= d.minArgs && args <= d.maxArgs {
			return d
		}
	}
	return nil
}

func (s *Sentinel) loadLine(d *directive, args []string) error {
	if d == nil {
		return redisError("Unrecognized sentinel configuration statement.")
	}
	if d.scope != perMaster {
		return d.apply(s, nil, args)
	}
	m := s.masterNamed(args[0])
	if m == nil {
		return redisError("No such master with specified name.")
	}
	return d.apply(s, m, args[1:])
}
