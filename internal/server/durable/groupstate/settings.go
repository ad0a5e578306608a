package groupstate

import (
	"errors"
	"maps"
	"sync"

	"vermilion/internal/config"
	"vermilion/internal/server/engine"
)

// parameters maps the names of parameters to their values, as CONFIG GET shows them.
type parameters map[string]string

// isSetting reports whether a parameter, which may be nil, is one of the group's settings.
func isSetting(p *config.Param) bool {
	return p != nil && p.Flags.Has(config.Group) && p.Name != passwordParameter
}

func settingsOf(cfg *config.Config) parameters {
	values := parameters{}
	for _, p := range config.Params() {
		if isSetting(p) {
			values[p.Name] = cfg.Get(p.Name)[0].Value
		}
	}
	return values
}

var defaultSettings = sync.OnceValue(func() parameters { return settingsOf(config.Defaults()) })

// markParameter is among the settings of every group since version 0.1.0, whatever its value.
const markParameter = "cache-databases"

// formerDefaults holds the defaults that version 0.1.0 has changed. Earlier groups stored them as settings.
var formerDefaults = parameters{"search-max-prefix-expansions": "200", "search-min-prefix": "2"}

// initialSettings returns the settings with which a node founds a group. It leaves out the defaults, so that they
// follow the version of the server.
func initialSettings(cfg *config.Config) parameters {
	values := settingsOf(cfg)
	maps.DeleteFunc(values, func(name, value string) bool {
		return value == defaultSettings()[name] && name != markParameter
	})
	return values
}

func (p *parameters) encode(e encoder) encoder {
	encodeMap(&e, *p, e.text)
	return e
}

func (p *parameters) decode(d *decoder) { *p = decodeMap(d, d.text) }

// settings is the Kind for the parameters that have the flag config.Group. A record is the encoded parameters that
// change.
type settings struct {
	engine *engine.Engine
	group  parameters // the replicated state
}

// Apply implements Kind.
func (s *settings) Apply(record []byte) error {
	var change parameters
	if err := decode(record, change.decode); err != nil {
		return err
	}
	isFirst := len(s.group) == 0
	maps.Copy(s.group, change)
	if isFirst {
		change = s.effective()
	}
	s.install(change)
	return nil
}

// Snapshot implements Kind.
func (s *settings) Snapshot() []byte {
	if len(s.group) == 0 {
		return nil
	}
	return s.group.encode(nil)
}

// Restore implements Kind.
func (s *settings) Restore(snapshot []byte) error {
	if len(snapshot) == 0 { // the server keeps its settings until State.Establish
		s.group = parameters{}
		return nil
	}
	var restored parameters
	if err := decode(snapshot, restored.decode); err != nil {
		return err
	}
	s.group = restored
	s.install(s.effective())
	return nil
}

// effective returns all settings. One that is newer than the group has its default, whatever a node's files say.
func (s *settings) effective() parameters {
	values := maps.Clone(defaultSettings())
	maps.Copy(values, s.group)
	return values
}

// upgrade returns the change that frees a group from formerDefaults, or nil if it needs none. The change also adds
// markParameter, so that values which an operator sets later stay.
func (s *settings) upgrade() parameters {
	if _, isMarked := s.group[markParameter]; isMarked {
		return nil
	}
	change := parameters{markParameter: defaultSettings()[markParameter]}
	for name, value := range formerDefaults {
		if s.group[name] == value {
			change[name] = defaultSettings()[name]
		}
	}
	return change
}

// changeTo returns those of the wanted values that differ from the group's.
func (s *settings) changeTo(wanted parameters) parameters {
	current, change := s.effective(), parameters{}
	for name, value := range wanted {
		if value != current[name] {
			change[name] = value
		}
	}
	return change
}

// install gives the server as many of the values as it accepts.
func (s *settings) install(values parameters) {
	var failed []string
	for name, value := range values {
		if s.set(name, value) != nil {
			failed = append(failed, name)
		}
	}
	for _, name := range failed { // the valid range of a parameter may depend on another one
		warnIfFailed(s.engine, name, s.set(name, values[name]))
	}
}

var errNoSetting = errors.New("this version of the server has no such setting")

func (s *settings) set(name, value string) error {
	cfg := s.engine.Cfg
	if !isSetting(config.Lookup(name)) {
		return errNoSetting
	}
	if cfg.Get(name)[0].Value == value {
		return nil
	}
	return cfg.Set([]config.Pair{{Name: name, Value: value}}, config.SetOptions{})
}
