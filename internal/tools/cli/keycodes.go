package cli

import (
	"bytes"
	"unicode/utf8"
)

// term.Terminal supports only a few editing keys, and assumes that every character is one column wide. lineEditor
// therefore represents additional keys and screen padding as Unicode private-use code points, which the Terminal treats
// as ordinary characters.
const (
	keyLeft = '\U00100000' + iota
	keyRight
	keyBackspace
	keyDelete
	keyDeleteWord
	keyDeleteToStart
	keyPaste
	keyHide      // clears the line before a history search key is handled
	keyAccept    // ends the search and accepts the match
	keyCancel    // ends the search and restores the original line
	wideFiller   // occupies the second column of a wide character
	wrapFiller   // pads the last column of a row when a wide character wraps
	firstCluster // code points from here on are placeholders for grapheme clusters
)

// firstCombining is the first combining character. All printable code points below it are one column wide.
const firstCombining = 0x300

const (
	// passed to the Terminal after each key, so that lineEditor.handleKey runs once that key has been processed
	keyDone   = 0
	keyTab    = '\t'
	keyCtrlR  = 'R' - '@'
	keyCtrlS  = 'S' - '@'
	keyEscape = '\x1b'
)

// keySequences maps terminal input sequences to the key codes that term.Terminal or lineEditor.handleKey handles.
var keySequences = map[string]string{
	"\x1b[D": string(keyLeft), "\x1bOD": string(keyLeft), "\x02": string(keyLeft),
	"\x1b[C": string(keyRight), "\x1bOC": string(keyRight), "\x06": string(keyRight),
	"\x7f": string(keyBackspace), "\x08": string(keyBackspace), "\x1b[3~": string(keyDelete),
	"\x1b[A": "\x10", "\x1bOA": "\x10", "\x1b[B": "\x0e", "\x1bOB": "\x0e",
	"\x1b[H": "\x01", "\x1bOH": "\x01", "\x1b[1~": "\x01", "\x1b[7~": "\x01",
	"\x1b[F": "\x05", "\x1bOF": "\x05", "\x1b[4~": "\x05", "\x1b[8~": "\x05",
	"\x1bb": "\x1b[1;3D", "\x1b[1;3D": "\x1b[1;3D", "\x1b[1;5D": "\x1b[1;3D", // word left
	"\x1bf": "\x1b[1;3C", "\x1b[1;3C": "\x1b[1;3C", "\x1b[1;5C": "\x1b[1;3C",
	"\x17": string(keyDeleteWord), "\x1b\x7f": string(keyDeleteWord), "\x15": string(keyDeleteToStart),
	"\x1b": string(keyCancel), "\x07": string(keyCancel),
}

// cutKey splits b into the first key (a character or an escape sequence) and the rest. key is empty if b does not yet
// hold a complete key.
func cutKey(b []byte) (key string, rest []byte) {
	if !utf8.FullRune(b) {
		return "", b
	}
	_, size := utf8.DecodeRune(b)
	if len(b) > 1 && b[0] == keyEscape && b[1] >= ' ' {
		size = 2 // Alt plus a key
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
