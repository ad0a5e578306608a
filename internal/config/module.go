package config

import (
	"fmt"
	"path/filepath"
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
	"librejson.so":       {kind: BuiltInModule},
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
	for len(args) > 0 {
		name := args[0]
		p := l.c.moduleParam(m.prefixes, name)
		if p == nil {
			return fmt.Errorf("the module is built in, and has no argument '%s': remove it, or set the parameter that "+
				"replaces it", name)
		}
		var value []string
		args = args[1:]
		if len(args) > 0 && l.c.moduleParam(m.prefixes, args[0]) == nil {
			value, args = []string{moduleValue(p, args[0])}, args[1:]
		} else if p.Kind == Bool { // a flag, such as NOGC
			value = []string{"yes"}
		}
		if err := l.applyParam(p, value); err != nil {
			return fmt.Errorf("the module is built in, and '%s' stands for the parameter %s: %w", name, p.Name, err)
		}
	}
	return nil
}

// moduleValue converts the value of a module's argument to that of its parameter.
func moduleValue(p *Param, value string) string {
	switch on, err := strconv.ParseBool(value); {
	case p.Kind == Bool && err == nil && on:
		return "yes"
	case p.Kind == Bool && err == nil:
		return "no"
	case strings.HasSuffix(p.Name, "-results") && value == "-1": // no limit
		return strconv.Itoa(MaxSearchRows)
	}
	return value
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
