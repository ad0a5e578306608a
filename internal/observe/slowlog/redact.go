package slowlog

import (
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
)

var redactedWord = []byte("(redacted)")

// Redacted returns args with secrets replaced by "(redacted)", for logs and MONITOR. It returns args itself if there
// are no secrets.
func Redacted(row *cmdtable.Row, args [][]byte) [][]byte {
	hide := func(from, to int) {
		if from >= len(args) {
			return
		}
		args = slices.Clone(args)
		for i := from; i < min(to, len(args)); i++ {
			args[i] = redactedWord
		}
	}
	switch row.FullName() {
	case "auth":
		hide(1, len(args))
	case "acl|setuser", "acl|getuser", "acl|deluser":
		hide(2, len(args))
	case "hello":
		for i := 2; i < len(args); i++ {
			if equalFold(args[i], "auth") {
				hide(i+1, i+3)
				i += 2
			}
		}
	case "migrate":
		for i := 6; i < len(args); i++ {
			switch {
			case equalFold(args[i], "keys"):
				return args
			case equalFold(args[i], "auth"):
				hide(i+1, i+2)
				i++
			case equalFold(args[i], "auth2"):
				hide(i+1, i+3)
				i += 2
			}
		}
	case "config|set":
		for i := 2; i+1 < len(args); i += 2 {
			if p := config.Lookup(string(args[i])); p != nil && p.Flags.Has(config.Sensitive) {
				hide(i+1, i+2)
			}
		}
	}
	return args
}

// equalFold reports whether arg equals word, ignoring case.
func equalFold(arg []byte, word string) bool {
	return len(arg) == len(word) && strings.EqualFold(string(arg), word)
}
