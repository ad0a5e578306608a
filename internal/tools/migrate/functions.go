package migrate

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode"

	"vermilion/internal/tools/remote"
)

// libraries maps the names of function libraries to their code.
type libraries map[string]string

// LibraryName returns the name that the first line of a function library gives it.
func LibraryName(code string) string {
	line, _, _ := strings.Cut(code, "\n")
	for word := range strings.FieldsSeq(line) {
		if option, name, _ := strings.Cut(word, "="); strings.EqualFold(option, "name") {
			return name
		}
	}
	return line
}

// engineName returns the engine that the first line of a function library names, in lower case.
func engineName(code string) string {
	if end := strings.IndexFunc(code, unicode.IsSpace); end >= 0 {
		code = code[:end]
	}
	return strings.ToLower(strings.TrimPrefix(code, "#!"))
}

// hasEngine reports whether the server has a function engine. One that refuses to tell is taken to have only Lua.
func (c *client) hasEngine(name string) (bool, error) {
	v, err := c.run(0, "", "FUNCTION", "STATS")
	if _, rejected := errors.AsType[remote.ReplyError](err); rejected {
		return name == "lua", nil
	}
	for engine := range pairsOf(pairsOf(v)["engines"]) {
		if strings.EqualFold(engine, name) {
			return true, nil
		}
	}
	return false, err
}

// libraries returns the function libraries of each master. An error reply is returned as a remote.ReplyError.
func (c *client) libraries() (byMaster []libraries, err error) {
	for _, host := range c.masters() {
		v, err := c.runOn(host, 0, "FUNCTION", "LIST", "WITHCODE")
		if err != nil && !isUnknownCommand(err) { // servers before Redis 7.0 have no functions
			return nil, err
		}
		all := libraries{}
		for _, library := range v.Elems {
			values := pairsOf(library)
			all[values["library_name"].Str] = values["library_code"].Str
		}
		byMaster = append(byMaster, all)
	}
	return byMaster, nil
}

// sourceLibraries returns the libraries that any master of the source has. If the source refuses to list them, it
// reports a problem and returns nil.
func (m *migration) sourceLibraries() (libraries, error) {
	byMaster, err := m.source.libraries()
	if rejection, ok := errors.AsType[remote.ReplyError](err); ok {
		m.report.once(m.report.problem, "cannot read the source's functions: FUNCTION LIST: %s", rejection)
		return nil, nil
	}
	union := libraries{}
	for _, all := range byMaster {
		maps.Copy(union, all)
	}
	return union, err
}

// copyLibraries copies the source's function libraries, and deletes those that it had in an earlier pass.
func (m *migration) copyLibraries(c *copier) error {
	all, err := m.sourceLibraries()
	if all == nil || err != nil {
		return err
	}
	for name := range m.copiedLibraries {
		if _, ok := all[name]; !ok {
			err = errors.Join(err, c.clients[0].changeFunctions(c.report, "FUNCTION", "DELETE", name))
		}
	}
	m.copiedLibraries = all
	for _, code := range all {
		err = errors.Join(err, c.copyLibrary(code))
	}
	return err
}

// copyLibrary loads a function library into the target.
func (c *copier) copyLibrary(code string) error {
	if !c.clients[0].hasFunctions() {
		c.report.problem("a function library was not copied: the target is older than Redis 7.0")
		return nil
	}
	if c.keepsKeys {
		byMaster, err := c.clients[0].libraries()
		differs := func(all libraries) bool { return cmp.Or(all[LibraryName(code)], code) != code }
		if err != nil || slices.ContainsFunc(byMaster, differs) {
			return err
		}
	}
	return c.clients[0].changeFunctions(c.report, "FUNCTION", "LOAD", code)
}

// changeFunctions runs a FUNCTION or SCRIPT command on every master, and reports a problem if it is rejected. The
// command may be repeated after an interruption, and comes from each master of a source cluster.
func (c *client) changeFunctions(report *report, words ...string) error {
	switch subcommand := strings.ToUpper(words[0] + " " + words[1]); {
	case subcommand == "FUNCTION LOAD" && len(words) == 3:
		words = []string{"FUNCTION", "LOAD", "REPLACE", words[2]}
	case subcommand == "FUNCTION RESTORE" && (len(words) == 3 || strings.EqualFold(words[3], "APPEND")):
		words = []string{"FUNCTION", "RESTORE", words[2], "REPLACE"}
	}
	for _, host := range c.masters() {
		_, err := c.runOn(host, 0, words...)
		reply, rejected := errors.AsType[remote.ReplyError](err)
		switch {
		case err == nil:
		case !rejected || isFatal(reply):
			return err
		case strings.EqualFold(words[1], "DELETE") && strings.Contains(string(reply), "not found"):
		default:
			report.problem("%s %s: %s", words[0], words[1], reply)
			return nil
		}
	}
	return nil
}

// compareLibraries describes the function libraries that differ between the source and any master of the target.
func (m *migration) compareLibraries(to *client) (differences []string, err error) {
	want, err := m.sourceLibraries()
	if want == nil || err != nil {
		return nil, err
	}
	byMaster, err := to.libraries()
	for _, got := range byMaster {
		differences = append(differences, compareNamed(m, "function library", want, got, func(name string) bool {
			return want[name] == got[name]
		})...)
	}
	slices.Sort(differences)
	return slices.Compact(differences), err
}
