package registry

import (
	"unsafe"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/schema"
)

// Definitions and cursors lie on Go's heap, where nothing measures them. These estimates count in used_memory.

// About how many bytes things take beside their texts.
const (
	stringBytes   = int(unsafe.Sizeof(""))
	sliceBytes    = int(unsafe.Sizeof([]byte{}))
	mapEntryBytes = 64
	fieldBytes    = 512 // of a schema, with what the reader and an empty index have for it
)

// definitionBytes returns the memory of the commands, aliases, schemas and synonyms of the index. The cron asks often,
// so the parts are measured when they change.
func (ix *Index) definitionBytes() int64 {
	sum := ix.commandBytes + ix.aliasBytes
	for _, g := range ix.generations {
		sum += g.schemaBytes
	}
	for _, g := range ix.retired {
		sum += g.schemaBytes
	}
	return int64(sum)
}

// measureCommands must be called when ix.definition or ix.before has changed.
func (ix *Index) measureCommands() {
	ix.commandBytes = 0
	for _, commands := range [...][][][]byte{ix.definition, ix.previous} {
		for _, argv := range commands {
			ix.commandBytes += SizeOfCommand(argv)
		}
	}
}

func SizeOfCommand(argv [][]byte) (size int) {
	for _, arg := range argv {
		size += sliceBytes + len(arg)
	}
	return size
}

func sizeOfAlias(alias string) int { return mapEntryBytes + stringBytes + len(alias) }

// sizeOfSchema includes the synonyms, and the parsed paths and filter of a Reader.
func sizeOfSchema(s *schema.Schema) int {
	sizeOfSource := func(identifier string) int {
		if s.JSON {
			return budget.TreeBytes(len(identifier))
		}
		return 2 * len(identifier)
	}
	size := budget.TreeBytes(len(s.Filter)) + s.Synonyms.Bytes()
	size += sizeOfSource(s.LanguageField) + sizeOfSource(s.ScoreField) + sizeOfSource(s.PayloadField)
	for _, prefix := range s.Prefixes {
		size += stringBytes + len(prefix)
	}
	for _, word := range s.StopWords {
		size += mapEntryBytes + len(word)
	}
	for i := range s.Fields {
		size += fieldBytes + len(s.Fields[i].Name) + sizeOfSource(s.Fields[i].Identifier)
	}
	return size
}
