package catalog

import (
	"errors"
	"strconv"
)

// Entry is a key with its stamp and its definition.
type Entry struct {
	Key
	Stamp
	Target string // name of the index that the alias refers to, if Alias is set
	Text   string // the commands that create the index or dictionary

	Alias       bool
	Backfilling bool // the index is still adding the existing keys, so it does not contain all documents yet
	Replacing   bool // an older version of the index serves queries until the backfill is complete
}

// flagFields returns the fields that are encoded as flag bits, lowest bit first. The bits are persisted, so new fields
// must be appended.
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

// argsPerEntry is the number of arguments in an encoded entry. They are the name, the version, the flags and the
// content, which is Target for an alias and Text otherwise.
const argsPerEntry = 4

// AppendArgs encodes the entry as command arguments and appends them to argv.
func (e *Entry) AppendArgs(argv [][]byte) [][]byte {
	content := e.Text
	if e.Alias {
		content = e.Target
	}
	version, flags := strconv.AppendUint(nil, uint64(e.Version), 10), strconv.AppendUint(nil, flagsOf(e), 10)
	return append(argv, []byte(e.Name), version, flags, []byte(content))
}

var errCorrupt = errors.New("corrupt catalog entry")

// ParseVersion parses a decimal version. It rejects versions of 2^63 and above, so that After cannot overflow.
func ParseVersion(arg []byte) (Version, error) {
	v, err := strconv.ParseUint(string(arg), 10, 63)
	if err != nil {
		return 0, errCorrupt
	}
	return Version(v), nil
}

// ParseEntries decodes any number of entries that AppendArgs has encoded.
func ParseEntries(args [][]byte) ([]Entry, error) {
	if len(args)%argsPerEntry != 0 {
		return nil, errCorrupt
	}
	entries := make([]Entry, len(args)/argsPerEntry)
	for i := range entries {
		e, w := &entries[i], args[i*argsPerEntry:]
		version, versionErr := ParseVersion(w[1])
		flags, flagsErr := strconv.ParseUint(string(w[2]), 10, 64)
		if versionErr != nil || flagsErr != nil || version == 0 {
			return nil, errCorrupt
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
