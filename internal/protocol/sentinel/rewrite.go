package sentinel

import (
	"fmt"
	"strings"

	"vermilion/internal/base/words"
	"vermilion/internal/config"
)

// Rewrite writes the settings and the state as configuration directives, from which Load restores the same Sentinel.
// The directives are the same as Redis's, apart from those that name the file of a password.
func (s *Sentinel) Rewrite(w *config.Rewriter) {
	out := directiveWriter{w}
	out.always("myid", s.ID)
	out.write("deny-scripts-reconfig", !s.settings.denyScripts, yesOrNo(s.settings.denyScripts))
	out.write("resolve-hostnames", s.settings.resolveHostnames, yesOrNo(s.settings.resolveHostnames))
	out.write("announce-hostnames", s.settings.announceHostnames, yesOrNo(s.settings.announceHostnames))
	for _, m := range s.masters {
		s.rewriteMaster(out, m)
	}
	out.always("current-epoch", s.epoch)
	if ip := s.settings.announceIP; ip != "" {
		w.Line("sentinel announce-ip", "sentinel announce-ip "+string(words.AppendQuoted(nil, ip)), true)
	}
	if s.settings.announcePort != 0 {
		out.always("announce-port", s.settings.announcePort)
	}
	out.ifNotEmpty("sentinel-user", s.settings.user)
	out.secret(sentinelPass, &s.settings.password)
	// mark all sentinel directives as handled, so that lines not written above are removed from the file
	for _, d := range directives {
		w.Processed("sentinel " + d.name)
		w.Processed("sentinel " + valkeyName(d.name))
	}
}

func (s *Sentinel) rewriteMaster(out directiveWriter, m *master) {
	current := m.currentAddr()
	out.always("monitor", m.name, s.announcedHost(current), current.Port, m.quorum)
	if m.downAfter != s.timing[defaultDownAfter] {
		out.always("down-after-milliseconds", m.name, m.downAfter)
	}
	if m.failoverTimeout != s.timing[defaultFailoverTimeout] {
		out.always("failover-timeout", m.name, m.failoverTimeout)
	}
	if m.parallelSyncs != 1 {
		out.always("parallel-syncs", m.name, m.parallelSyncs)
	}
	out.ifNotEmpty("notification-script", m.notificationScript, m.name)
	out.ifNotEmpty("client-reconfig-script", m.reconfigScript, m.name)
	out.secret(authPass, &m.password, m.name)
	out.ifNotEmpty("auth-user", m.user, m.name)
	if m.rebootDownAfter != 0 {
		out.always("master-reboot-down-after-period", m.name, m.rebootDownAfter)
	}
	out.always("config-epoch", m.name, m.configEpoch)
	out.always("leader-epoch", m.name, m.vote.epoch)
	// deduplicate, because Redis cannot read a file that lists a replica twice
	written := map[string]bool{s.announcedAddr(current): true}
	for _, r := range m.replicas {
		a := r.addr
		if a.same(current) { // this replica was promoted, so list the old master as a replica instead
			a = m.addr
		}
		if at := s.announcedAddr(a); !written[at] {
			written[at] = true
			out.always("known-replica", m.name, s.announcedHost(a), a.Port)
		}
	}
	for _, o := range m.sentinels {
		out.always("known-sentinel", m.name, s.announcedHost(o.addr), o.addr.Port, o.runID)
	}
	for _, r := range m.renamed {
		out.always("rename-command", m.name, r.from, r.to)
	}
}

// directiveWriter writes "sentinel" directives.
type directiveWriter struct{ w *config.Rewriter }

func (l directiveWriter) always(name string, words ...any) { l.write(name, true, words...) }

// write writes a directive. If force is false, the directive is written only if the file already has it. Callers pass
// false for a default value.
func (l directiveWriter) write(name string, force bool, args ...any) {
	line := "sentinel " + name
	for _, arg := range args {
		line += " " + words.QuoteIfNeeded(fmt.Sprint(arg))
	}
	l.w.Line("sentinel "+name, line, force)
}

// ifNotEmpty writes a directive with the arguments leadingArgs followed by value. It writes nothing if value is empty.
func (l directiveWriter) ifNotEmpty(name, value string, leadingArgs ...any) {
	if value != "" {
		l.always(name, append(leadingArgs, value)...)
	}
}

// secret writes the directive with a password, or the one that names its file.
func (l directiveWriter) secret(name string, secret *config.Secret, leadingArgs ...any) {
	value, file := secret.Stored(name)
	keyword := strings.TrimPrefix(name, "sentinel ")
	l.ifNotEmpty(keyword, value, leadingArgs...)
	l.ifNotEmpty(keyword+"-file", file, leadingArgs...)
}

func yesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
