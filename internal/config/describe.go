package config

import (
	"cmp"
	"slices"
	"strconv"
)

// A Description is the CONFIG INFO entry for one name of a parameter.
type Description struct {
	Name   string
	Type   string   // bool, numeric, string, enum or special
	Flags  []string // flag names
	Alias  string   // another name; "" for none
	Values []string // accepted values of an enum, otherwise nil
	Range  []string // minimum and maximum of a number, otherwise nil
}

var typeNames = [...]string{
	Bool: "bool", Integer: "numeric", Octal: "numeric", Memory: "numeric", Percent: "numeric",
	Enum: "enum", BitEnum: "enum", Text: "string", Compound: "special",
}

const isAlias Flags = 1 << 15 // marks an alias in CONFIG INFO output; never set in Param.Flags

var flagNames = []struct {
	flag Flags
	word string
}{
	{Immutable, "immutable"}, {Sensitive, "sensitive"}, {Debug, "debug"}, {MultiArg, "multi-arg"}, {Hidden, "hidden"},
	{Protected, "protected"}, {DenyLoading, "deny-loading"}, {isAlias, "alias"}, {Volatile, "volatile"},
}

// Describe implements CONFIG INFO. It describes the parameters that Get finds for the patterns, sorted by name.
func (c *Config) Describe(patterns ...string) (list []Description) {
	c.find(patterns, func(_ string, e *entry) { list = append(list, e.describe()) })
	slices.SortFunc(list, func(a, b Description) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

func (e *entry) describe() Description {
	d := Description{Name: e.name, Type: typeNames[e.Kind], Alias: e.Name}
	flags := e.Flags
	if e.name != e.Name {
		flags |= isAlias
	} else {
		d.Alias = e.Alias
		if d.Alias == "" {
			d.Alias = e.Valkey
		}
	}
	for _, f := range flagNames {
		if flags.Has(f.flag) {
			d.Flags = append(d.Flags, f.word)
		}
	}
	switch v := e.val.(type) {
	case interface{ words() []string }:
		d.Values = v.words()
	case interface{ bounds() (lo, hi string) }:
		lo, hi := v.bounds()
		d.Range = []string{lo, hi}
	}
	return d
}

// bounds returns the minimum and maximum. A percentage is represented as a negative number.
func (v *numberValue) bounds() (lo, hi string) {
	if v.unsigned {
		return strconv.FormatUint(uint64(v.lo), 10), strconv.FormatUint(uint64(v.hi), 10)
	}
	return strconv.FormatInt(v.lo, 10), strconv.FormatInt(v.hi, 10)
}
