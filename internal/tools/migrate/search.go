package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/search/rdbimport"
	"vermilion/internal/search/schema"
	"vermilion/internal/tools/remote"
)

// definitions holds a server's search indexes, aliases and spelling dictionaries.
type definitions struct {
	indexes      map[string][][]string      // the commands that create each index, FT.CREATE first
	aliases      map[string]string          // the index of each alias
	dictionaries map[string]map[string]bool // the words of each dictionary

	// namesOnly means that only the names of the indexes are known. Redis has no command that returns the rest.
	namesOnly bool
}

func newDefinitions() *definitions {
	return &definitions{indexes: map[string][][]string{}, aliases: map[string]string{},
		dictionaries: map[string]map[string]bool{}}
}

// add adds a definition, which is a sequence of commands in RESP.
func (d *definitions) add(text string) error {
	index := ""
	for in := aof.NewReader(strings.NewReader(text), 0); ; {
		args, err := in.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil || len(args) < 2 {
			return fmt.Errorf("corrupt search definition %.100q", text)
		}
		switch words := toStrings(args); strings.ToUpper(words[0]) {
		case "FT.CREATE":
			index = words[1]
			d.indexes[index] = [][]string{words}
		case "FT.ALTER", "FT.SYNUPDATE":
			d.indexes[index] = append(d.indexes[index], words)
		case "FT.ALIASADD":
			d.aliases[words[1]] = index
		case "FT.DICTADD":
			d.addWords(words[1], words[2:])
		}
	}
}

func (d *definitions) addWords(dictionary string, words []string) {
	if d.dictionaries[dictionary] == nil {
		d.dictionaries[dictionary] = map[string]bool{}
	}
	for _, word := range words {
		d.dictionaries[dictionary][word] = true
	}
}

// addRecord adds the definitions in an auxiliary field or in the module data of an RDB file, if there are any. r is the
// record that in has just returned.
func (d *definitions) addRecord(in *rdb.Reader, r *rdb.Record) (err error) {
	var texts []string
	switch {
	case r.Kind == rdb.RecordAux && string(r.Name) == rdb.AuxIndex:
		texts = []string{string(r.Aux)}
	case r.Kind == rdb.RecordModuleAux:
		_ = in.ModuleAux(func(m *rdb.Module) { // the reader's next record repeats the error
			texts, err = rdbimport.Read(m)
		})
	}
	if err != nil {
		return err
	}
	for _, text := range texts {
		err = errors.Join(err, d.add(text))
	}
	return err
}

// definitions returns the search definitions of a server or cluster. All masters of a cluster have the same ones.
func (c *client) definitions() (*definitions, error) {
	d := newDefinitions()
	v, err := c.run(0, "", "_FT.CATALOG", "DEFINITIONS")
	if _, rejected := errors.AsType[remote.ReplyError](err); !rejected {
		for _, text := range v.Elems {
			err = errors.Join(err, d.add(text.Str))
		}
		return d, err
	}
	v, err = c.run(0, "", "FT._LIST")
	if isUnknownCommand(err) {
		return d, nil
	}
	if err != nil {
		return nil, fmt.Errorf("FT._LIST: %w", err)
	}
	d.namesOnly = true
	for _, name := range v.Elems {
		d.indexes[name.Str] = nil
	}
	return d, nil
}

// replacesIndex reports whether an FT.CREATE has the option REPLACE.
func replacesIndex(create []string) bool {
	return len(create) > 2 && strings.EqualFold(create[2], "REPLACE")
}

// schemaOf returns the schema that the commands of an index define, or nil if it cannot parse them.
func schemaOf(commands [][]string) *schema.Schema {
	if len(commands) == 0 {
		return nil
	}
	options := commands[0][2:]
	if replacesIndex(commands[0]) {
		options = options[1:]
	}
	s, err := schema.Parse(resp.Args(options...))
	for _, words := range commands[1:] {
		add := slices.IndexFunc(words[2:], func(word string) bool { return strings.EqualFold(word, "ADD") })
		if err == nil && strings.EqualFold(words[0], "FT.ALTER") {
			s, err = s.Extend(resp.Args(words[2+add+1:]...))
		}
	}
	if err != nil {
		return nil
	}
	s.SkipInitialScan = false // it has no effect on later writes
	return s
}

// sameIndex reports whether two sequences of commands are known to create the same index.
func sameIndex(a, b [][]string) bool {
	synonyms := func(commands [][]string) (all [][]string) {
		for _, words := range commands {
			if strings.EqualFold(words[0], "FT.SYNUPDATE") {
				all = append(all, words)
			}
		}
		return all
	}
	s := schemaOf(a)
	return s != nil && reflect.DeepEqual(s, schemaOf(b)) && reflect.DeepEqual(synonyms(a), synonyms(b))
}

// compareDefinitions describes the search definitions that differ between the source and the target.
func (m *migration) compareDefinitions(to *client) (differences []string, err error) {
	if _, ok := m.Scope.db(0); !ok {
		return nil, nil
	}
	want, err := m.source.definitions()
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	got, err := to.definitions()
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	if want.namesOnly || got.namesOnly {
		m.report.once(m.report.logf, "search indexes are compared with FT.INFO and FT.SYNDUMP, which omit aliases, "+
			"dictionaries and some options")
		differences = compareNamed(m, "search index", want.indexes, got.indexes, func(name string) bool {
			a, errA := m.source.describeIndex(name)
			b, errB := to.describeIndex(name)
			err = errors.Join(err, errA, errB)
			return agree(a, b)
		})
		return differences, err
	}
	return slices.Concat(
		compareNamed(m, "search index", want.indexes, got.indexes, func(name string) bool {
			return sameIndex(want.indexes[name], got.indexes[name])
		}),
		compareNamed(m, "index alias", want.aliases, got.aliases, func(name string) bool {
			return want.aliases[name] == got.aliases[name]
		}),
		compareNamed(m, "dictionary", want.dictionaries, got.dictionaries, func(name string) bool {
			return maps.Equal(want.dictionaries[name], got.dictionaries[name])
		}),
	), nil
}

// agree reports whether two descriptions have the same values for the properties that both have. Later versions of
// Redis report more properties.
func agree(a, b map[string]string) bool {
	for name, value := range a {
		if other, ok := b[name]; ok && other != value {
			return false
		}
	}
	return true
}

// describeIndex returns the properties of an index that FT.INFO and FT.SYNDUMP report.
func (c *client) describeIndex(name string) (map[string]string, error) {
	v, err := c.run(0, "", "FT.INFO", name)
	if err != nil {
		return nil, fmt.Errorf("FT.INFO %.100q: %w", name, err)
	}
	synonyms, err := c.run(0, "", "FT.SYNDUMP", name)
	if err != nil {
		return nil, fmt.Errorf("FT.SYNDUMP %.100q: %w", name, err)
	}
	groups := map[string]string{}
	for word, v := range pairsOf(synonyms) {
		groups[word] = sortedText(v)
	}
	info := pairsOf(v)
	rule := pairsOf(info["index_definition"])
	properties := map[string]string{
		"options": sortedText(info["index_options"]), "stop words": sortedText(info["stopwords_list"]),
		"type": rule["key_type"].Str, "prefixes": sortedText(rule["prefixes"]), "filter": rule["filter"].Str,
		"language": cmp.Or(rule["default_language"].Str, schema.DefaultLanguage),
		"synonyms": fmt.Sprint(groups), "fields": fmt.Sprint(len(info["attributes"].Elems)),
	}
	for i, field := range info["attributes"].Elems {
		describeField(properties, fmt.Sprint("field ", i, " "), field.Elems)
	}
	return properties, nil
}

// describeField adds the properties of a field in FT.INFO, which lists names with values and then flags.
func describeField(properties map[string]string, prefix string, words []resp.Value) {
	flags := []string{"SORTABLE", "NOSTEM", "NOINDEX", "CASESENSITIVE", "WITHSUFFIXTRIE", "INDEXEMPTY", "INDEXMISSING"}
	for len(words) >= 2 && !slices.Contains(flags, words[0].Str) {
		properties[prefix+words[0].Str] = cmp.Or(words[1].Str, fmt.Sprint(words[1].Int))
		words = words[2:]
	}
	for _, flag := range flags {
		isSet := slices.ContainsFunc(words, func(word resp.Value) bool { return word.Str == flag })
		properties[prefix+flag] = fmt.Sprint(isSet)
	}
}

// sortedText returns a text that identifies an array of strings, regardless of their order.
func sortedText(v resp.Value) string {
	var all []string
	for _, e := range v.Elems {
		all = append(all, e.Str)
	}
	slices.Sort(all)
	return fmt.Sprintf("%q", all)
}

func toStrings(args [][]byte) []string {
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = string(a)
	}
	return words
}
