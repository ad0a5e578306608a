package registry

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/index"
)

// Files have the commands that made an index. In RDB files a definition is an aux field, which servers without indexes
// read over. When the keys are loaded, the index is filled from them in the background.
//
// Two things take long then: to cut texts into words, and to find out which vectors are near each other. So RDB files
// have the lists of words and the links between vectors, too, in aux fields behind the keys:
//
//	name of the index, 0, name of the field, 0, a part of the links (see package graph)
//	name of the index, 0, segmentsField,        0, a part of the lists (see search.Index.Lists)
//
// They are read after the keys were saved, when some may have changed already. That does no harm, as no snapshot of
// them is needed: what does not fit is indexed or linked anew.

// Definitions are the commands that make all indexes, with their aliases, and all dictionaries: for each of them a
// text, in which they stand as clients send them. In a cluster their versions follow. The gate must be closed.
func (r *Registry) Definitions() (texts []string) {
	for _, ix := range r.indexes {
		commands := ix.commands()
		for _, alias := range ix.Aliases {
			commands = append(commands, resp.Args("FT.ALIASADD", alias, ix.Name))
		}
		texts = append(texts, encodeCommands(commands...))
	}
	for _, name := range slices.Sorted(maps.Keys(r.dictionaries)) {
		texts = append(texts, encodeCommands(r.dictionaries.command(name)))
	}
	for _, argv := range r.catalogRecords() {
		texts = append(texts, encodeCommands(argv))
	}
	return texts
}

// commands are those that make an index with its synonyms.
func (ix *Index) commands() [][][]byte {
	return slices.Concat(ix.definition, synonymCommands(ix.Name, ix.Newest().Schema.Synonyms))
}

// decodeCommands is the inverse of encodeCommands, for commands with two arguments or more. After an error it returns
// the commands before the damage.
func decodeCommands(text string) (commands [][][]byte, err error) {
	var p resp.Parser
	limits := resp.DefaultLimits()
	defer p.Release()
	for rest := []byte(text); len(rest) != 0; {
		argv, n, ok, err := p.Next(nil, rest, &limits, true)
		if err != nil || !ok || len(argv) < 3 {
			return commands, fmt.Errorf("search index: damaged definition %.100q", text)
		}
		commands, rest = append(commands, CloneCommand(string(argv[0]), argv)), rest[n:]
	}
	return commands, nil
}

// SaveContents returns the lists of all indexes and the links of all vectors, as files have them. The gate must be
// closed for the call, but not for what it returns, which may be used long after. A part is valid until the next one.
func (r *Registry) SaveContents() iter.Seq[[]byte] {
	type field struct {
		header string
		chunks iter.Seq[[]byte]
	}
	var fields []field
	for _, ix := range r.indexes {
		g := ix.Newest()
		fields = append(fields, field{chunkHeader(ix.Name, segmentsField), g.Core.SaveSegments()})
		for i, f := range g.Schema.Fields {
			fields = append(fields, field{chunkHeader(ix.Name, f.Name), g.Core.SaveGraph(i)})
		}
	}
	return func(yield func([]byte) bool) {
		var all []byte
		for _, f := range fields {
			for chunk := range f.chunks {
				all = append(append(all[:0], f.header...), chunk...)
				if !yield(all) {
					return
				}
			}
		}
	}
}

// chunkHeader is what the parts about a field of an index begin with in files.
func chunkHeader(index, field string) string { return index + "\x00" + field + "\x00" }

// segmentsField stands where links have the name of a field.
const segmentsField = "\xFFlists"

// LoadContents takes a part of Links out of a file for the next Refill; the gate must be closed.
func (r *Registry) LoadContents(text string) {
	index, rest, _ := strings.Cut(text, "\x00")
	field, chunk, ok := strings.Cut(rest, "\x00")
	if !ok {
		return
	}
	if r.loadedChunks == nil {
		r.loadedChunks = map[string][][]byte{}
	}
	header := chunkHeader(index, field)
	r.loadedChunks[header] = append(r.loadedChunks[header], []byte(chunk))
}

// savedSegments are the lists that a file has for an index which is being filled.
type savedSegments struct {
	core     *index.Index
	chunks   [][]byte
	panics   *panicLog
	failures *failures
}

// beginRestore gives them to the index, which takes long: outside the gate. If they are unusable the keys are indexed
// anew.
func (l *savedSegments) beginRestore(r *Registry) {
	err := l.core.BeginRestore(l.chunks)
	l.chunks = nil
	if p, ok := errors.AsType[*crash.Panic](err); ok {
		l.panics.count.Add(1)
		l.panics.write("its persisted segments can't be restored, so it is rebuilt from the keys", p)
		l.failures.recordIndex("The persisted segments were not restored: "+p.Error(), nil)
	} else if err != nil {
		r.Log.Warningf("Search: the file's lists of index '%s' are of no use, and are made anew: %v",
			l.panics.index, err)
	}
}

// Restore makes the index or dictionary of a definition out of a file; the gate must be closed. An index that is there
// remains as it is. A command of the definition that fails does not keep the later ones from running.
func (r *Registry) Restore(text string) error {
	commands, err := decodeCommands(text)
	errs := []error{err}
	var ix *Index
	for _, argv := range commands {
		if !command.EqualFold(argv[0], "ft.create") {
			if err := r.restoreCommand(ix, argv); err != nil {
				errs = append(errs, fmt.Errorf("search index: command %.100q of its definition: %w", argv, err))
			}
			continue
		}
		if r.Lookup(argv[1]) != nil {
			return nil
		}
		if err := r.Create(r.ClampCreate(argv)); err != nil {
			return fmt.Errorf("search index: command %.100q of its definition: %w", argv, err)
		}
		ix = r.Lookup(argv[1])
	}
	return errors.Join(errs...)
}

// restoreCommand runs a command that follows the FT.CREATE of ix in a definition; ix is nil for a dictionary. The name
// in the command is ignored: earlier versions have stored the alias that a client used, which may not exist yet, or any
// more.
func (r *Registry) restoreCommand(ix *Index, argv [][]byte) error {
	switch name := strings.ToUpper(string(argv[0])); {
	case name == "FT.ALTER" && len(argv) >= 5 && ix != nil:
		return r.Alter(ix, argv, true)
	case name == "FT.SYNUPDATE" && len(argv) >= 5 && ix != nil:
		r.AddSynonyms(ix, string(argv[2]), argv[4:], true)
	case name == "FT.ALIASADD" && ix != nil:
		if r.Lookup(argv[1]) == nil {
			r.AddAlias(ix, string(argv[1]))
		}
	case name == "FT.DICTADD":
		r.AddWords(string(argv[1]), argv[2:])
	case name == ApplyCommand:
		return r.Replay(argv[1:])
	default:
		return errors.New("it makes no index")
	}
	return nil
}
