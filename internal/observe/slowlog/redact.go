package slowlog

import (
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
)

var redactedWord = []byte("(redacted)")

// Redacted is a command line without the secrets in it, as MONITOR shows it, too. It is args itself if there are none.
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
			if is(args[i], "auth") {
				hide(i+1, i+3)
				i += 2
			}
		}
	case "migrate":
		for i := 6; i < len(args); i++ {
			switch {
			case is(args[i], "keys"):
				return args
			case is(args[i], "auth"):
				hide(i+1, i+2)
				i++
			case is(args[i], "auth2"):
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

// is says whether an argument is a word, in any case.
func is(arg []byte, word string) bool {
	return len(arg) == len(word) && strings.EqualFold(string(arg), word)
}
