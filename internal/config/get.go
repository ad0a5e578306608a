package config

import (
	"slices"
	"strings"

	"vermilion/internal/base/glob"
)

// Get is CONFIG GET: the parameters that any of the patterns matches, each under the name that was matched,
// so that a pattern brings a parameter and its alias. A word without wildcards is a name, and is answered as
// it was written; only so are hidden parameters found.
//
// Patterns bring the parameters of the server that compatibility names, so that CONFIG GET * is that server's. A
// pattern that none of these matches brings the others: "commandlog*" finds what only Valkey has.
func (c *Config) Get(patterns ...string) (found []Pair) {
	c.find(patterns, func(name string, e *entry) { found = append(found, Pair{name, e.val.get()}) })
	if c.Compatibility == ValkeyCompatible { // which sorts them; Redis has no order
		slices.SortFunc(found, func(a, b Pair) int { return strings.Compare(a.Name, b.Name) })
	}
	return found
}

// find calls visit once for each name of a parameter that Get finds, with the name as it was asked for.
func (c *Config) find(patterns []string, visit func(name string, e *entry)) {
	seen := map[string]bool{}
	add := func(name string, e *entry) {
		if !seen[e.name] {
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
		names := c.match(pattern, c.listed)
		if names == nil {
			names = c.match(pattern, (*Param).names)
		}
		for _, name := range names {
			add(name, c.byName[name])
		}
	}
}

// match returns those names of parameters, hidden ones apart, that the pattern matches.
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

// listed are the names that a parameter has in the server that compatibility names.
func (c *Config) listed(p *Param) []string {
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
