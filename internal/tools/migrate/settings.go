package migrate

import (
	"fmt"
	"maps"
	"slices"
)

// notableSettings are the parameters on which applications or their data depend. A server that lacks one behaves as
// with the value here, if there is one.
var notableSettings = map[string]string{
	"maxmemory": "", "maxmemory-policy": "", "cache-databases": "", "databases": "",
	"save": "", "appendonly": "", "appendfsync": "",
	"notify-keyspace-events": "", "timeout": "", "maxclients": "", "acl-pubsub-default": "", "lua-time-limit": "",
	"proto-max-bulk-len": "", "client-query-buffer-limit": "", "client-output-buffer-limit": "",
	"json-auto-create-deep-paths": "unset",
}

// persistenceSettings say nothing about a Raft group, which has its log.
var persistenceSettings = []string{"save", "appendonly", "appendfsync"}

// reportSettings lists the notable settings in which the target differs from the source, or that it lacks.
// The tool changes none of them, because the right values depend on the target's machine.
func (m *migration) reportSettings(to *client) error {
	want, err := m.source.notableSettings()
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	got, err := to.notableSettings()
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if want == nil || got == nil {
		m.report.logf("compare the settings of the source and the target yourself: CONFIG GET is not allowed")
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		switch value, exists := got[name]; {
		case slices.Contains(persistenceSettings, name) && (m.To.IsGroup() || m.From.IsGroup()):
		case !exists && want[name] != notableSettings[name]:
			m.report.printf("setting %s: %.200q in the source, but the target lacks it", name, want[name])
		case exists && value != want[name]:
			m.report.printf("setting %s: %.200q in the source, %.200q in the target", name, want[name], value)
		}
	}
	if m.From.IsGroup() && !m.To.IsGroup() && got["appendonly"] == "no" {
		m.report.printf("setting appendonly: the source logs every write, but the target has %q", got["appendonly"])
	}
	return nil
}

// notableSettings returns the values of those that a master has, or nil if it refuses to tell.
func (c *client) notableSettings() (map[string]string, error) {
	var reqs []*request
	for name := range notableSettings {
		reqs = append(reqs, c.command("", "CONFIG", "GET", name)) // "*" would also fetch the passwords
	}
	if err := c.do(0, reqs...); isRefusal(err) || (err == nil && reqs[0].replies[0].IsError()) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, req := range reqs {
		for name, v := range pairsOf(req.replies[0]) {
			values[name] = v.Str
		}
	}
	return values, nil
}
