package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A ModuleKind says what becomes of a loadmodule line.
type ModuleKind int

// Kinds of modules.
const (
	// UnknownModule was added on purpose, so the server must not start without it.
	UnknownModule ModuleKind = iota
	// BuiltInModule has its commands built in.
	BuiltInModule
	// OmittedModule is loaded by the stock files of a distribution, whether or not it is used. Its commands are unknown
	// here, and a file with its data is refused.
	OmittedModule
)

// modules describes the files of the modules that come with Redis 8, Redis Stack and valkey-bundle.
var modules = map[string]struct {
	kind     ModuleKind
	prefixes []string // of the parameters that its arguments stand for
}{
	"redisbloom.so":      {BuiltInModule, []string{"bf-", "cf-"}},
	"redisearch.so":      {BuiltInModule, []string{"search-"}},
	"redistimeseries.so": {BuiltInModule, []string{"ts-"}},
	"rejson.so":          {kind: BuiltInModule},
	"rediscompat.so":     {kind: BuiltInModule},
	"libjson.so":         {kind: BuiltInModule},
	"libsearch.so":       {kind: BuiltInModule},
	"libvalkey_bloom.so": {kind: BuiltInModule},
	"redisgears.so":      {kind: OmittedModule},
	"redisgraph.so":      {kind: OmittedModule},
	"libvalkey_ldap.so":  {kind: OmittedModule},
}

// KindOfModule returns the kind of the module in a file.
func KindOfModule(path string) ModuleKind { return modules[filepath.Base(path)].kind }

// applyModuleArgs sets the parameters for which the arguments of a built-in module stand. None may be ignored, because
// it may say how long to keep data.
func (l *loader) applyModuleArgs(path string, args []string) error {
	m := modules[filepath.Base(path)]
	if m.kind != BuiltInModule {
		return nil
	}
	for pair := range slices.Chunk(args, 2) {
		p := l.c.moduleParam(m.prefixes, pair[0])
		if p == nil {
			return fmt.Errorf("the module is built in, and has no argument '%s': remove it, or set the parameter that "+
				"replaces it", pair[0])
		}
		if len(pair) == 2 && strings.HasSuffix(p.Name, "-results") && pair[1] == "-1" { // no limit
			pair = []string{pair[0], strconv.Itoa(MaxSearchRows)}
		}
		if err := l.applyParam(p, pair[1:]); err != nil {
			return fmt.Errorf("the module is built in, and '%s' stands for the parameter %s: %w", pair[0], p.Name, err)
		}
	}
	return nil
}

// moduleParam returns the parameter that is named like an argument, with or without its prefix, or nil.
func (c *Config) moduleParam(prefixes []string, arg string) *Param {
	letters := strings.NewReplacer("-", "", "_", "").Replace
	arg = letters(lower(arg))
	for _, prefix := range prefixes {
		for _, p := range c.params {
			if rest, ok := strings.CutPrefix(p.Name, prefix); ok && (letters(rest) == arg || letters(p.Name) == arg) {
				return p
			}
		}
	}
	return nil
}
