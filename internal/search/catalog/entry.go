package catalog

import (
	"errors"
	"strconv"
)

// Entry is a stamp with the definition that it stands for.
type Entry struct {
	Key
	Stamp
	Target string // the name of the index, if Alias is set
	Text   string // the commands that make an index or a dictionary

	Alias       bool
	Backfilling bool // the index does not have all documents yet
	Replacing   bool // an older definition answers until it has
}

// flagFields returns the fields that are encoded as bits, from the lowest on. Files have these bits: only append.
func (e *Entry) flagFields() [5]*bool {
	return [...]*bool{&e.Dictionary, &e.Dropped, &e.Alias, &e.Backfilling, &e.Replacing}
}

func flagsOf(e *Entry) (flags uint64) {
	for bit, field := range e.flagFields() {
		if *field {
			flags |= 1 << bit
		}
	}
	return flags
}

// entryWords is the number of words of an encoded entry: name, version, flags, and target or text.
const entryWords = 4

// AppendArgs appends the entry as arguments of a command.
func (e *Entry) AppendArgs(argv [][]byte) [][]byte {
	content := e.Text
	if e.Alias {
		content = e.Target
	}
	version, flags := strconv.AppendUint(nil, uint64(e.Version), 10), strconv.AppendUint(nil, flagsOf(e), 10)
	return append(argv, []byte(e.Name), version, flags, []byte(content))
}

var errDamaged = errors.New("damaged catalog entry")

// ParseVersion parses a version in decimal notation. It leaves the upper half of the range for After.
func ParseVersion(word []byte) (Version, error) {
	v, err := strconv.ParseUint(string(word), 10, 63)
	if err != nil {
		return 0, errDamaged
	}
	return Version(v), nil
}

// ParseEntries is the inverse of AppendArgs, for any number of entries.
func ParseEntries(words [][]byte) ([]Entry, error) {
	if len(words)%entryWords != 0 {
		return nil, errDamaged
	}
	entries := make([]Entry, len(words)/entryWords)
	for i := range entries {
		e, w := &entries[i], words[i*entryWords:]
		version, versionErr := ParseVersion(w[1])
		flags, flagsErr := strconv.ParseUint(string(w[2]), 10, 64)
		if versionErr != nil || flagsErr != nil || version == 0 {
			return nil, errDamaged
		}
		e.Name, e.Version = string(w[0]), version
		for bit, field := range e.flagFields() {
			*field = flags&(1<<bit) != 0
		}
		if e.Alias {
			e.Target = string(w[3])
		} else {
			e.Text = string(w[3])
		}
	}
	return entries, nil
}
