package config

import (
	"slices"
	"strings"

	"vermilion/internal/base/glob"
)

// Get implements CONFIG GET. It returns the parameters that match any of the patterns, each under the name that
// matched, so a pattern can return both a parameter and its alias. A pattern without wildcards is an exact name and is
// echoed as written. Hidden parameters are found only by exact name.
//
// A wildcard pattern is first matched against only the parameters of the server being imitated, Redis or Valkey (see
// Compatibility), so that CONFIG GET * lists the same names as that server. A pattern that matches none of them is
// tried on all parameters: "commandlog*" finds Valkey's parameters even in Redis mode.
func (c *Config) Get(patterns ...string) (found []Pair) {
	c.find(patterns, func(name string, e *entry) { found = append(found, Pair{name, e.val.get()}) })
	if c.Compatibility == ValkeyCompatible { // Valkey sorts the reply; Redis's order is unspecified
		slices.SortFunc(found, func(a, b Pair) int { return strings.Compare(a.Name, b.Name) })
	}
	return found
}

// find calls visit once for each parameter name that the patterns match. For a pattern without wildcards, visit gets
// the name as the client spelled it.
func (c *Config) find(patterns []string, visit func(name string, e *entry)) {
	seen := map[string]bool{}
	add := func(name string, e *entry) {
		if len(patterns) == 1 { // a single pattern cannot match a name twice
			visit(name, e)
		} else if !seen[e.name] {
			seen[e.name] = true
			visit(name, e)
		}
	}
	for _, pattern := range patterns {
		if !strings.ContainsAny(pattern, "[*?") {
			if e := c.lookup(pattern); e != nil {
				add(pattern, e)
			}
			continue
		}
		names := c.match(pattern, c.nativeNames)
		if names == nil {
			names = c.match(pattern, (*Param).names)
		}
		for _, name := range names {
			add(name, c.byName[name])
		}
	}
}

// match returns the names of non-hidden parameters that match the pattern.
func (c *Config) match(pattern string, names func(*Param) []string) (found []string) {
	for _, p := range c.params {
		if p.Flags.Has(Hidden) {
			continue
		}
		for _, name := range names(p) {
			if glob.Match([]byte(pattern), []byte(name), true) {
				found = append(found, name)
			}
		}
	}
	return found
}

// nativeNames returns the names that a parameter has in the imitated server.
func (c *Config) nativeNames(p *Param) []string {
	absent := Extra | ValkeyOnly
	if c.Compatibility == ValkeyCompatible {
		absent = Extra | Module | RedisOnly
	}
	if p.Flags&absent != 0 {
		return nil
	}
	names := p.names()
	if p.Valkey != "" && c.Compatibility == RedisCompatible {
		names = names[:len(names)-1]
	}
	return names
}
