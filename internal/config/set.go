package config

import (
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/base/textfile"
)

// A Pair is a parameter's name and its value as text.
type Pair struct{ Name, Value string }

// SetOptions describes the context of a CONFIG SET call.
type SetOptions struct {
	Loading bool // the data set is being loaded
	Local   bool // the client is on this host
}

// A hook is a function that runs when a parameter changes. Several parameters may share one.
type hook struct{ apply func() error }

// OnChange registers fn to be called when Set changes any of the named parameters. fn is called once per Set, after all
// new values are stored. If fn returns an error, Set restores the old values, calls fn again so that it can reapply
// them, and includes the error text in the CONFIG SET reply.
func (c *Config) OnChange(fn func() error, names ...string) {
	if c.hooks == nil {
		c.hooks = map[string][]*hook{}
	}
	h := &hook{fn}
	for _, n := range names {
		if e := c.lookup(n); e == nil || e.name != e.Name {
			panic("BUG: hook for unknown parameter " + n)
		}
		c.hooks[n] = append(c.hooks[n], h)
	}
}

// Set implements CONFIG SET. It applies either all pairs or none. The error text is the reply without the leading '-'.
// No other goroutine may read the Config during the call.
func (c *Config) Set(pairs []Pair, o SetOptions) error {
	entries, err := c.settable(pairs, o)
	if err != nil {
		return err
	}
	undo := make([]func() error, len(pairs))
	for i, e := range entries {
		undo[i] = e.val.snapshot()
	}
	type applied struct {
		*hook
		name string // the first changed parameter that triggered the hook
	}
	var hooks []applied
	for i, e := range entries {
		changed, err := e.set(e.words(pairs[i].Value))
		if err != nil {
			c.restore(entries[:i+1], undo)
			return setError(e.name, fmt.Errorf("%w%s", err, textfile.Hint(pairs[i].Value)))
		}
		for _, h := range c.hooks[e.Name] {
			if changed && !slices.ContainsFunc(hooks, func(a applied) bool { return a.hook == h }) {
				hooks = append(hooks, applied{h, e.name})
			}
		}
	}
	for _, h := range hooks {
		err := h.apply()
		if err == nil {
			continue
		}
		c.warn("Failed applying new configuration. Possibly related to new " + h.name +
			" setting. Restoring previous settings.")
		c.restore(entries, undo)
		for _, queued := range hooks {
			if err := queued.apply(); err != nil {
				c.warn("Failed applying restored failed CONFIG SET command: " + err.Error())
			}
		}
		return setError(h.name, err)
	}
	return nil
}

// settable looks up the parameters, or returns an error for the first one that may not be set.
func (c *Config) settable(pairs []Pair, o SetOptions) ([]*entry, error) {
	entries := make([]*entry, len(pairs))
	for i, p := range pairs {
		e := c.lookup(p.Name)
		switch {
		case e == nil:
			return nil, reason("ERR Unknown option or number of arguments for CONFIG SET - '" + cstr(p.Name) + "'" +
				textfile.Hint(p.Name))
		case e.Flags.Has(Immutable):
			return nil, setError(p.Name, reason("can't set immutable config"))
		case e.Flags.Has(Protected) && !c.EnableProtectedConfigs.Allows(o.Local):
			return nil, setError(p.Name, reason("can't set protected config"))
		case e.Flags.Has(DenyLoading) && o.Loading:
			return nil, ErrLoading
		case slices.Contains(entries[:i], e): // a name and its alias do not count as duplicates
			return nil, setError(p.Name, reason("duplicate parameter"))
		}
		if err := c.checkRaftChange(e.Param, p.Value); err != nil {
			return nil, setError(p.Name, err)
		}
		entries[i] = e
	}
	return entries, nil
}

// ErrLoading is returned by Set for DenyLoading parameters while the data set is loading.
const ErrLoading = reason("LOADING Redis is loading the dataset in memory")

func setError(name string, err error) error {
	return reason(fmt.Sprintf("ERR CONFIG SET failed (possibly related to argument '%s') - %s", cstr(name), err))
}

// words splits a CONFIG SET value into arguments. Unlike in a file, quotes are not interpreted, and two consecutive
// spaces yield an empty argument.
func (p *Param) words(value string) []string {
	switch {
	case !p.Flags.Has(MultiArg):
		return []string{value}
	case value == "":
		return nil
	}
	return strings.Split(value, " ")
}

func (c *Config) restore(entries []*entry, undo []func() error) {
	for i, e := range entries {
		if err := undo[i](); err != nil {
			c.warn(fmt.Sprintf("Failed restoring failed CONFIG SET command. Error setting %s: %s", e.name, err))
		}
	}
}
