package config

import (
	"strings"
	"sync"

	"vermilion/internal/base/collation"
)

// A Kind says what values a parameter takes.
type Kind uint8

// The kinds. What each accepts and how CONFIG GET shows it is told at its value type.
const (
	Bool     Kind = iota // yes or no
	Integer              // a decimal number within bounds
	Octal                // an octal number within bounds
	Memory               // bytes with an optional unit: b k kb m mb g gb
	Percent              // Memory, or a percentage
	Enum                 // one of some words
	BitEnum              // several of some words
	Text                 // any text
	Compound             // words with a grammar of their own
)

// Flags say what may be done with a parameter.
type Flags uint16

// The flags.
const (
	Immutable   Flags = 1 << iota // only the file and the command line set it
	Protected                     // CONFIG SET needs enable-protected-configs
	Sensitive                     // a secret: never shown in logs, SLOWLOG or MONITOR
	Hidden                        // for tests: CONFIG GET shows it by its exact name only
	RedisOnly                     // Valkey 9.1 does not have it
	ValkeyOnly                    // Redis 8.8 does not have it
	Extra                         // neither has it: this server's own, or a newer version's
	Module                        // Redis 8.8 has it through a bundled module, Valkey 9.1 not at all
	DenyLoading                   // CONFIG SET refuses it while the data set is loaded
	MultiArg                      // takes several words
	Volatile                      // setting it to its own value counts as a change: files are read again
	Debug                         // part of a crash report
)

// Has reports whether all of want are set.
func (f Flags) Has(want Flags) bool { return f&want == want }

// A Param declares one parameter of redis.conf. It is read-only.
type Param struct {
	Name    string // as documented
	Alias   string // its older name; empty for none
	Valkey  string // its name in Valkey; empty if that is the same
	Kind    Kind
	Flags   Flags
	Default string // as CONFIG GET shows it; only in what Params and Lookup return

	ValkeyDefault string // where Valkey has another one

	val value
}

// value is the part of a parameter that knows its type; it is bound to the fields of one Config.
type value interface {
	// set parses the words and stores them. After an error the field is as it was.
	set(args []string) (changed bool, err error)
	// get is the value as CONFIG GET shows it.
	get() string
	// reset stores the default.
	reset()
	// snapshot returns a function that brings the present value back.
	snapshot() (restore func() error)
	// rewrite hands the line(s) that would set the value to w.
	rewrite(w *Rewriter, name string)
}

// as adds an older name.
func (p *Param) as(alias string) *Param {
	p.Alias = alias
	return p
}

// orValkey adds the name that Valkey has for it.
func (p *Param) orValkey(name string) *Param {
	p.Valkey = name
	return p
}

// butInValkey adds the default that Valkey has for it.
func (p *Param) butInValkey(value string) *Param {
	p.ValkeyDefault = value
	return p
}

// names are all names under which the parameter is found.
func (p *Param) names() []string {
	names := []string{p.Name}
	for _, n := range []string{p.Alias, p.Valkey} {
		if n != "" {
			names = append(names, n)
		}
	}
	return names
}

// Refusal is why a parameter could not take its new value, as a part of CONFIG SET's reply. Functions given to OnChange
// return it.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// reason is the text of a refusal, as clients and the log see it.
type reason string

func (r reason) Error() string { return string(r) }

const errArgCount = reason("wrong number of arguments")

// set stores the words, and reports whether that was a change.
func (p *Param) set(args []string) (changed bool, err error) {
	changed, err = p.val.set(args)
	return changed || p.Flags.Has(Volatile), err
}

// entry is a name under which a parameter is found.
type entry struct {
	name string // one of the parameter's names
	*Param
}

// declare builds the table bound to c.
func (c *Config) declare() {
	for _, group := range [][]*Param{
		c.networkParams(), c.tlsParams(), c.processParams(), c.loggingParams(), c.commandLogParams(),
		c.securityParams(), c.clientsParams(), c.memoryParams(), c.encodingsParams(), c.searchParams(),
		c.snapshotsParams(), c.aofParams(), c.replicationParams(), c.clusterParams(), c.slotMigrationParams(),
	} {
		c.params = append(c.params, group...)
	}
	c.byName = make(map[string]*entry, 2*len(c.params))
	for _, p := range c.params {
		for _, name := range p.names() {
			c.byName[name] = &entry{name, p}
		}
	}
}

// adjust has out of range values corrected that Redis accepts, and corrects, at run time.
func (c *Config) adjust() {
	c.OnChange(func() error {
		c.clampHz()
		return nil
	}, "hz")
	c.OnChange(func() error {
		c.Collate()
		return nil
	}, "locale-collate")
	const minBacklog = 16 << 10
	c.OnChange(func() error {
		c.ReplBacklogSize = max(c.ReplBacklogSize, minBacklog)
		return nil
	}, "repl-backlog-size")
}

// Collate finds the order that locale-collate or the environment names.
func (c *Config) Collate() {
	if c.LocaleCollate == "" {
		c.Collation = collation.FromEnvironment()
		return
	}
	c.Collation, _ = collation.Load(c.LocaleCollate) // it was checked when it was set
}

// clampHz keeps hz in a range that makes sense. A file, too, may have any number.
func (c *Config) clampHz() { c.Hz = min(max(c.Hz, 1), 500) }

// lookup finds a parameter by one of its names in any case; nil if there is none.
func (c *Config) lookup(name string) *entry { return c.byName[strings.ToLower(name)] }

// Defaults returns a Config with every parameter at its default.
func Defaults() *Config {
	c := &Config{AutoIoThreads: 1}
	c.declare()
	c.adjust()
	for _, p := range c.params {
		p.val.reset()
	}
	return c
}

// Copy returns a Config with the same values and without hooks, to be read only. c must not change meanwhile.
func (c *Config) Copy() *Config {
	d := Defaults()
	params, byName := d.params, d.byName // bound to the fields of d
	*d = *c
	d.params, d.byName, d.hooks = params, byName, nil
	return d
}

// table is the declarations alone, to look up parameters without a Config.
var table = sync.OnceValue(func() *Config {
	c := Defaults()
	for _, p := range c.params {
		if _, isDir := p.val.(dirValue); !isDir {
			p.Default = p.val.get()
		}
	}
	return c
})

// Params returns every declaration in the order of the documentation.
func Params() []*Param { return append([]*Param(nil), table().params...) }

// Lookup returns the declaration of the parameter that has this name, in any case, among its names; nil if there is
// none.
func Lookup(name string) *Param {
	if e := table().lookup(name); e != nil {
		return e.Param
	}
	return nil
}
