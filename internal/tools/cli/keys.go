package cli

import (
	"bytes"
	"unicode/utf8"
)

// Keys that pass through term.
const (
	keyLeft = '\U00100000' + iota
	keyRight
	keyRubout
	keyDelete
	keyRuboutWord
	keyRuboutAll
	keyPaste
	keyHide   // empties the line before a key of the search
	keyFound  // ends the search
	keyCancel // ends it with the line that was there before
	blank
	rowEnd
	firstJoined // this character and all above it stand for joined ones
)

// combining is the first character of Unicode that may take no column, or two.
const combining = 0x300

const (
	keySettled = 0 // comes behind each key, when that has had its effect
	keyTab     = '\t'
	keyCtrlR   = 'R' - '@'
	keyCtrlS   = 'S' - '@'
	keyEscape  = '\x1b'
)

// keys are what terminals send for keys, and what term or key understand instead.
var keys = map[string]string{
	"\x1b[D": string(keyLeft), "\x1bOD": string(keyLeft), "\x02": string(keyLeft),
	"\x1b[C": string(keyRight), "\x1bOC": string(keyRight), "\x06": string(keyRight),
	"\x7f": string(keyRubout), "\x08": string(keyRubout), "\x1b[3~": string(keyDelete),
	"\x1b[A": "\x10", "\x1bOA": "\x10", "\x1b[B": "\x0e", "\x1bOB": "\x0e",
	"\x1b[H": "\x01", "\x1bOH": "\x01", "\x1b[1~": "\x01", "\x1b[7~": "\x01",
	"\x1b[F": "\x05", "\x1bOF": "\x05", "\x1b[4~": "\x05", "\x1b[8~": "\x05",
	"\x1bb": "\x1b[1;3D", "\x1b[1;3D": "\x1b[1;3D", "\x1b[1;5D": "\x1b[1;3D", // a word to the left
	"\x1bf": "\x1b[1;3C", "\x1b[1;3C": "\x1b[1;3C", "\x1b[1;5C": "\x1b[1;3C",
	"\x17": string(keyRuboutWord), "\x1b\x7f": string(keyRuboutWord), "\x15": string(keyRuboutAll),
	"\x1b": string(keyCancel), "\x07": string(keyCancel),
}

// cutKey takes the first key off b: a character, or what begins with an escape. It is empty if it has not arrived
// whole.
func cutKey(b []byte) (key string, rest []byte) {
	if !utf8.FullRune(b) {
		return "", b
	}
	_, size := utf8.DecodeRune(b)
	if len(b) > 1 && b[0] == keyEscape && b[1] >= ' ' {
		size = 2 // Alt and a key
		if b[1] == '[' || b[1] == 'O' {
			last := bytes.IndexFunc(b[2:], func(r rune) bool { return r >= '@' && r <= '~' })
			if last < 0 {
				return "", b
			}
			size += last + 1
		}
	}
	return string(b[:size]), b[size:]
}
