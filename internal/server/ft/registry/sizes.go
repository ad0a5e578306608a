package registry

import (
	"unsafe"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/schema"
)

// Definitions live on the Go heap, which used_memory does not measure. This file estimates their sizes.

// Approximate overheads in bytes, excluding string contents.
const (
	stringBytes   = int(unsafe.Sizeof(""))
	sliceBytes    = int(unsafe.Sizeof([]byte{}))
	mapEntryBytes = 64
	fieldBytes    = 512 // per schema field, including its state in the Reader and in an empty index
)

// definitionBytes returns the memory of the commands, aliases, schemas and synonyms of the index. The cron calls it
// often, so the individual sizes are cached.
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

// measureCommands recomputes ix.commandBytes. It must be called whenever ix.definition or ix.previous has changed.
func (ix *Index) measureCommands() {
	ix.commandBytes = 0
	for _, commands := range [...][][][]byte{ix.definition, ix.previous} {
		for _, argv := range commands {
			ix.commandBytes += SizeOfCommand(argv)
		}
	}
}

// SizeOfCommand returns the approximate memory of a command's arguments in bytes.
func SizeOfCommand(argv [][]byte) (size int) {
	for _, arg := range argv {
		size += sliceBytes + len(arg)
	}
	return size
}

func sizeOfAlias(alias string) int { return mapEntryBytes + stringBytes + len(alias) }

// sizeOfSchema returns the approximate memory of a schema, including its synonyms and the parsed JSONPaths and filter
// of its Reader.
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
