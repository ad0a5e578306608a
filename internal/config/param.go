package config

import (
	"strings"
	"sync"

	"vermilion/internal/base/collation"
)

// A Kind specifies what values a parameter takes.
type Kind uint8

// Parameter kinds.
const (
	Bool     Kind = iota // yes or no
	Integer              // a decimal number within bounds
	Octal                // an octal number within bounds
	Memory               // bytes with an optional unit: b k kb m mb g gb
	Percent              // Memory, or a percentage
	Enum                 // one of a set of names
	BitEnum              // several of a set of names
	Text                 // any text
	Compound             // a syntax specific to the parameter
)

// Flags are the properties of a parameter.
type Flags uint16

// Parameter flags.
const (
	Immutable  Flags = 1 << iota // cannot be changed by CONFIG SET
	Protected                    // CONFIG SET needs enable-protected-configs
	Sensitive                    // a secret that is never shown in logs, SLOWLOG or MONITOR
	Hidden                       // CONFIG GET shows it only when given its exact name; used for test parameters
	RedisOnly                    // Valkey 9.1 does not have it
	ValkeyOnly                   // Redis 8.8 does not have it
	// Extra marks a parameter that neither Redis 8.8 nor Valkey 9.1 has. It is specific to this server or comes from a
	// newer version of either.
	Extra
	Module      // belongs to a module bundled with Redis 8.8; not in Valkey 9.1
	DenyLoading // CONFIG SET refuses it while the data set is loading
	MultiArg    // takes several words
	Volatile    // OnChange hooks run even if the value is unchanged, so that the file it names is reloaded
	Debug       // included in crash reports
	// Group marks a parameter that belongs to a Raft group as a whole, because it affects the replies to clients, or
	// what is recorded about them. All other parameters belong to each node.
	Group
	uncompared

	// Provisional marks an Extra parameter that follows a version with which this server has never been compared. It is
	// exempt from the compatibility promise.
	Provisional = Extra | uncompared
)

// Has reports whether all flags in mask are set.
func (f Flags) Has(mask Flags) bool { return f&mask == mask }

// A Param declares one parameter of redis.conf. It is read-only.
type Param struct {
	Name    string // as documented
	Alias   string // its older name; empty for none
	Valkey  string // its name in Valkey; empty if that is the same
	Kind    Kind
	Flags   Flags
	Default string // as CONFIG GET shows it; set only in the results of Params and Lookup

	ValkeyDefault string // Valkey's default as CONFIG GET shows it, if it differs

	val value
}

// value is the type-specific implementation of a parameter. It is bound to the fields of one Config.
type value interface {
	// set parses and stores the arguments. On error, the field is unchanged.
	set(args []string) (changed bool, err error)
	// get returns the value as CONFIG GET shows it.
	get() string
	// reset stores the default.
	reset()
	// snapshot returns a function that restores the current value.
	snapshot() (restore func() error)
	// rewrite passes the configuration lines for the current value to w.
	rewrite(w *Rewriter, name string)
}

// alias sets the parameter's older name.
func (p *Param) alias(alias string) *Param {
	p.Alias = alias
	return p
}

// valkeyName sets the parameter's name in Valkey.
func (p *Param) valkeyName(name string) *Param {
	p.Valkey = name
	return p
}

// valkeyDefault sets the parameter's default in Valkey mode.
func (p *Param) valkeyDefault(value string) *Param {
	p.ValkeyDefault = value
	return p
}

// names returns the parameter's name and aliases.
func (p *Param) names() []string {
	names := []string{p.Name}
	for _, n := range []string{p.Alias, p.Valkey} {
		if n != "" {
			names = append(names, n)
		}
	}
	return names
}

// Refusal is the error that an OnChange hook returns when it cannot apply a new value. Its text becomes part of the
// CONFIG SET reply.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// reason is a constant error whose text is shown to clients or logged.
type reason string

func (r reason) Error() string { return string(r) }

const errArgCount = reason("wrong number of arguments")

// set parses and stores the arguments, and reports whether the value changed.
func (p *Param) set(args []string) (changed bool, err error) {
	changed, err = p.val.set(args)
	return changed || p.Flags.Has(Volatile), err
}

// entry associates one name with its parameter.
type entry struct {
	name string // one of the parameter's names
	*Param
}

// declare builds the parameter table and binds it to the fields of c.
func (c *Config) declare() {
	for _, group := range [][]*Param{
		c.networkParams(), c.tlsParams(), c.processParams(), c.loggingParams(), c.commandLogParams(),
		c.securityParams(), c.clientsParams(), c.memoryParams(), c.encodingsParams(), c.searchParams(),
		c.snapshotsParams(), c.aofParams(), c.replicationParams(), c.clusterParams(), c.slotMigrationParams(),
		c.raftParams(), c.filterParams(), c.timeSeriesParams(),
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

// addBuiltinHooks registers the hooks that clamp out-of-range values, as Redis does, reload the collation, and check
// parameters that depend on each other.
func (c *Config) addBuiltinHooks() {
	c.OnChange(func() error {
		c.clampHz()
		return nil
	}, "hz")
	c.OnChange(func() error {
		c.LoadCollation()
		return nil
	}, "locale-collate")
	const minBacklog = 16 << 10
	c.OnChange(func() error {
		c.ReplBacklogSize = max(c.ReplBacklogSize, minBacklog)
		return nil
	}, "repl-backlog-size")
	c.OnChange(c.checkCuckooDefaults, "cf-bucket-size", "cf-initial-size")
	c.OnChange(c.checkCaches, "cache-databases", "maxmemory-policy")
	c.addSecretHooks()
}

// LoadCollation sets Collation from locale-collate or, if that is empty, from the environment.
func (c *Config) LoadCollation() {
	if c.LocaleCollate == "" {
		c.Collation = collation.FromEnvironment()
		return
	}
	c.Collation, _ = collation.Load(c.LocaleCollate) // the locale was validated when the parameter was set
}

// clampHz clamps hz to 1..500. Both CONFIG SET and files accept values outside that range.
func (c *Config) clampHz() { c.Hz = min(max(c.Hz, 1), 500) }

// lookup finds a parameter by name or alias, ignoring case. It returns nil if there is none.
func (c *Config) lookup(name string) *entry { return c.byName[strings.ToLower(name)] }

// Defaults returns a Config with every parameter at its default.
func Defaults() *Config {
	c := &Config{AutoIoThreads: 1}
	c.declare()
	c.addBuiltinHooks()
	for _, p := range c.params {
		p.val.reset()
	}
	return c
}

// Copy returns a read-only copy of c without hooks. c must not change during the call.
func (c *Config) Copy() *Config {
	d := Defaults()
	params, byName := d.params, d.byName // keep d's own declarations, because those of c point to the fields of c
	*d = *c
	d.params = params
	d.byName = byName
	d.hooks = nil
	return d
}

// table returns a shared Config with default values. Params and Lookup use its parameter declarations, so they work
// without a running server.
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

// Lookup returns the parameter with the given name or alias, ignoring case, or nil if there is none.
func Lookup(name string) *Param {
	if e := table().lookup(name); e != nil {
		return e.Param
	}
	return nil
}
