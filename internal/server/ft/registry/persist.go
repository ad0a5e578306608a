package registry

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/offheap"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/index"
)

// An index is persisted as the commands that define it. In an RDB file each definition is an aux field, which servers
// without search ignore. After the keys are loaded, a background scan (the backfill) rebuilds the index.
//
// The slow parts of a rebuild are analyzing text and constructing HNSW graphs. To avoid them, an RDB file also contains
// the segments of the inverted index and the graphs. These are split into chunks, which are stored in aux fields:
//
//	index name, NUL, field name,    NUL, chunk of the field's HNSW graph
//	index name, NUL, segmentsField, NUL, chunk of the segments
//
// The chunks are written after the keys, so they may reflect a later state than the saved keys. That is harmless: the
// backfill reindexes every document and vector that does not match its key. Further chunks list the members of indexes
// that skip keys; see skipped_keys.go.

// Definitions returns one definition for each index, with its synonyms and aliases, and one for each dictionary. A
// definition is a sequence of RESP-encoded commands, which Restore accepts. In a cluster, the result ends with the
// commands that restore the versions of the definitions. The caller must hold the gate.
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

// commands returns the commands that recreate the index and its synonyms.
func (ix *Index) commands() [][][]byte {
	return slices.Concat(ix.definition, synonymCommands(ix.Name, ix.Newest().Schema.Synonyms))
}

// decodeCommands is the inverse of encodeCommands, for commands with at least two arguments. On error it also returns
// the commands that precede the corrupt one.
func decodeCommands(text string) (commands [][][]byte, err error) {
	var p resp.Parser
	limits := resp.DefaultLimits()
	defer p.Release()
	for rest := []byte(text); len(rest) != 0; {
		argv, n, ok, err := p.Next(nil, rest, &limits, true)
		if err != nil || !ok || len(argv) < 3 {
			return commands, fmt.Errorf("search index: corrupt definition %.100q", text)
		}
		commands, rest = append(commands, CloneCommand(string(argv[0]), argv)), rest[n:]
	}
	return commands, nil
}

// saveContents returns the segments and HNSW graphs of all indexes, as chunks for an RDB file. The caller must hold the
// gate exclusively, but may iterate later without the gate. Each chunk is valid until the next one is yielded.
func (r *Registry) saveContents() iter.Seq[[]byte] {
	type field struct {
		header string
		chunks iter.Seq[[]byte]
	}
	var fields []field
	for _, ix := range r.indexes {
		g := ix.Newest()
		fields = append(fields, field{"", r.saveMembers(ix)})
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

// chunkHeader returns the prefix of the persisted chunks of a field.
func chunkHeader(index, field string) string { return index + "\x00" + field + "\x00" }

// segmentsField is the field name in the header of a chunk that holds segments instead of a graph.
const segmentsField = "\xFFlists"

// loadContents keeps a chunk that saveContents wrote to an RDB file, for use by the next rebuild. The caller must hold
// the gate exclusively.
func (r *Registry) loadContents(text string) {
	if isMembersChunk(text) {
		r.loadMembers(text)
		return
	}
	index, rest, _ := strings.Cut(text, "\x00")
	field, chunk, ok := strings.Cut(rest, "\x00")
	if !ok {
		return
	}
	if field == segmentsField {
		r.loaded.addSegments(index, chunk)
	} else {
		r.loaded.addGraph(chunkHeader(index, field), chunk)
	}
}

// loadedContents holds the segments and HNSW graphs from the RDB file that is being loaded.
type loadedContents struct {
	segments map[string]*encodedSegments // by index name
	graphs   map[string][][]byte         // by chunkHeader
}

// encodedSegments holds the segments of an index outside the Go heap, so that their memory can be released while they
// are decoded.
type encodedSegments struct {
	data   []byte
	buffer offheap.Buffer
}

func (l *loadedContents) addSegments(index, chunk string) {
	if l.segments == nil {
		l.segments = map[string]*encodedSegments{}
	}
	s := l.segments[index]
	if s == nil {
		s = new(encodedSegments)
		l.segments[strings.Clone(index)] = s
	}
	s.data = append(offheap.Grow(&s.buffer, s.data, len(chunk)), chunk...)
}

func (l *loadedContents) addGraph(header, chunk string) {
	if l.graphs == nil {
		l.graphs = map[string][][]byte{}
	}
	l.graphs[header] = append(l.graphs[header], []byte(chunk))
}

// free frees the segments that are still in l.
func (l *loadedContents) free() {
	for _, s := range l.segments {
		s.buffer.Free()
	}
}

// savedSegments holds the segments that were loaded from an RDB file for one index, until its backfill starts.
type savedSegments struct {
	core     *index.Index
	encoded  *encodedSegments
	panics   *panicLog
	failures *failures
}

// beginRestore loads the segments into the inverted index. This is slow, so the gate must not be held. If the segments
// are unusable, the backfill reindexes all keys.
func (l *savedSegments) beginRestore(r *Registry) {
	const chunkSize = 1 << 20 // the unit in which memory is released
	err := l.core.BeginRestore(slices.Collect(slices.Chunk(l.encoded.data, chunkSize)))
	l.encoded.buffer.Free()
	l.encoded = nil
	if p, ok := errors.AsType[*crash.Panic](err); ok {
		l.panics.count.Add(1)
		l.panics.write("cannot restore the persisted segments; rebuilding from the keys", p)
		l.failures.recordIndex("The persisted segments were not restored: "+p.Error(), nil)
	} else if err != nil {
		r.log.Warningf("Search: the persisted segments of index '%s' are unusable; rebuilding it from the keys: %v",
			l.panics.index, err)
	}
}

// Restore recreates an index or dictionary from a definition that Definitions returned. An existing index of the same
// name is left unchanged. If a command after FT.CREATE fails, the remaining commands still run. The caller must hold
// the gate exclusively.
func (r *Registry) Restore(text string) error {
	commands, err := decodeCommands(text)
	errs := []error{err}
	var ix *Index
	for _, argv := range commands {
		if !command.EqualFold(argv[0], "ft.create") {
			if err := r.restoreCommand(ix, argv); err != nil {
				errs = append(errs, fmt.Errorf("restoring a search index: command %.100q: %w", argv, err))
			}
			continue
		}
		if r.Lookup(argv[1]) != nil {
			return nil
		}
		if err := r.Create(r.ClampCreate(argv)); err != nil {
			return fmt.Errorf("restoring a search index: command %.100q: %w", argv, err)
		}
		ix = r.Lookup(argv[1])
		ix.loadedMembers = nil // the members follow, if the file has any
	}
	return errors.Join(errs...)
}

// restoreCommand runs one command of a definition, other than its FT.CREATE. ix is the index that the definition has
// created, or nil.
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
		return errors.New("unexpected command")
	}
	return nil
}
