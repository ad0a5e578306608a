package ft

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/search/catalog"
	"vermilion/internal/search/schema"
)

// install makes this node's definition of a name that of an entry from another node. It never deletes documents: they
// may have been written after the drop that this node has missed. The gate must be closed.
func (s *Search) install(e *catalog.Entry) (err error) {
	s.stampUnversioned()
	switch {
	case e.Dictionary:
		err = s.installDictionary(e)
	case e.Dropped:
		s.removeName(e.Name)
	case e.Alias:
		err = s.installAlias(e)
	default:
		err = s.installIndex(e)
	}
	for k := range s.touched { // such as the aliases of an index that is gone
		if !s.isDefined(k) {
			s.catalog.Delete(k)
		}
	}
	clear(s.touched)
	if err != nil {
		return fmt.Errorf("the definition of %.100q can't be installed: %w", e.Name, err)
	}
	s.restoreStamp(e.Key, e.Stamp)
	return nil
}

var errDamagedDefinition = errors.New("damaged definition")

func (s *Search) installDictionary(e *catalog.Entry) error {
	commands, err := parseCommands(e.Text)
	if err != nil || !e.Dropped && len(commands) != 1 {
		return errDamagedDefinition
	}
	s.dictionaryBytes -= s.dictionaries.bytesOf(e.Name)
	delete(s.dictionaries, e.Name)
	if !e.Dropped {
		s.addWords(e.Name, commands[0][2:])
	}
	s.listen()
	return nil
}

// removeName removes the index or the alias of that name, if there is one.
func (s *Search) removeName(name string) {
	switch ix := s.byName[name]; {
	case ix == nil:
	case ix.name == name:
		s.remove(ix)
	default:
		s.removeAlias([]byte(name))
	}
}

func (s *Search) installAlias(e *catalog.Entry) error {
	target := s.byName[e.Target]
	if target == nil || target.name != e.Target || e.Name == e.Target {
		return errors.New(errAliasOfAlias)
	}
	s.removeName(e.Name)
	s.addAliasTo(target, e.Name)
	return nil
}

// installIndex keeps the index that is there if the entry only adds fields or changes synonyms.
func (s *Search) installIndex(e *catalog.Entry) error {
	definition, synonyms, err := parseIndex(e)
	if err != nil {
		return err
	}
	if s.isAlias([]byte(e.Name)) {
		s.removeName(e.Name)
	}
	old := s.byName[e.Name]
	switch {
	case old != nil && isPrefixOf(old.definition, definition):
	case old != nil && e.Replacing: // it answers meanwhile, as on the other nodes
		err = s.define(slices.Concat(definition[0][:2], line("REPLACE"), definition[0][2:]))
	default:
		err = s.redefine(old, definition[0])
	}
	if err != nil {
		return err
	}
	ix := s.byName[e.Name]
	for _, argv := range definition[len(ix.definition):] {
		if err := s.extend(ix, argv, true); err != nil {
			return err
		}
	}
	if !ix.newest().schema.Synonyms.Equal(synonyms) {
		ix.setSynonyms(synonyms)
		if ix == old {
			s.reindex(ix)
		}
	}
	// Clients know the index complete, and would take a part of this node's documents for all of them.
	if ix != old && !e.Backfilling && ix.answering().scan != nil {
		s.refill([]*index{ix})
	}
	return nil
}

// redefine creates an index in place of old, which may be nil. The aliases stay: they have versions of their own.
func (s *Search) redefine(old *index, create [][]byte) error {
	var aliases []string
	if old != nil {
		aliases = old.aliases
		s.remove(old)
	}
	if err := s.define(s.clampCreate(create)); err != nil {
		return err
	}
	for _, alias := range aliases {
		s.addAliasTo(s.lookup(create[1]), alias)
	}
	return nil
}

// parseIndex returns the FT.CREATE and FT.ALTER commands of an entry, and its synonyms.
func parseIndex(e *catalog.Entry) (definition [][][]byte, synonyms schema.Synonyms, err error) {
	commands, err := parseCommands(e.Text)
	if err != nil {
		return nil, nil, err
	}
	for i, argv := range commands {
		switch {
		case len(argv) < 5 || string(argv[1]) != e.Name:
			return nil, nil, errDamagedDefinition
		case i == 0 && command.Fold(argv[0], "ft.create"), i > 0 && command.Fold(argv[0], "ft.alter"):
			definition = append(definition, argv)
		case i > 0 && command.Fold(argv[0], "ft.synupdate"): // index group SKIPINITIALSCAN word ...
			synonyms = synonyms.With(string(argv[2]), stringsOf(argv[4:]))
		default:
			return nil, nil, errDamagedDefinition
		}
	}
	if len(definition) == 0 {
		return nil, nil, errDamagedDefinition
	}
	return definition, synonyms, nil
}

// isPrefixOf reports whether one definition is the other, or becomes it by FT.ALTER.
func isPrefixOf(definition, longer [][][]byte) bool {
	same := func(a, b [][]byte) bool { return slices.EqualFunc(withoutLearned(a), withoutLearned(b), bytes.Equal) }
	return len(definition) <= len(longer) && slices.EqualFunc(definition, longer[:len(definition)], same)
}

// learnedOptions are those that FT.ADD puts at the start of the FT.CREATE of an index: see index.learn.
var learnedOptions = map[string]string{
	"SCORE_FIELD": scoreField, "LANGUAGE_FIELD": languageField, "PAYLOAD_FIELD": payloadField,
}

// withoutLearned returns a command of a definition without these options. FT.ADD reaches only the master of its key,
// so the nodes of a cluster leave them out when they compare definitions.
func withoutLearned(argv [][]byte) [][]byte {
	for len(argv) > 4 {
		field, ok := learnedOptions[string(argv[2])]
		if !ok || field != string(argv[3]) {
			break
		}
		argv = slices.Concat(argv[:2], argv[4:])
	}
	return argv
}
