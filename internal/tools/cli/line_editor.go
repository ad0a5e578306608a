package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rivo/uniseg"
	"golang.org/x/term"
)

// lineEditor edits lines on a terminal. A term.Terminal does so, which knows few keys and takes every character for one
// column wide; lineEditor stands between it and the real terminal and adds the rest.
//
//	keyboard ─▶ Read ─▶ term ─▶ Write ─▶ screen
//	  keys, one by one   │ ▲      and a hint behind the cursor
//	                     ▼ │
//	                     key   completion, search, paste, wide characters
//
// Keys that are for key and no characters pass through term as such of Unicode's private area. So do blank, which fills
// the second column of a wide character in term's lines and is not printed; rowEnd, a column that such a character
// leaves free at the end of a row; and what stands for characters that are made of several.
type lineEditor struct {
	cli     *CLI
	in      *os.File
	out     io.Writer
	term    *term.Terminal
	history history
	piped   bool // in is a pipe, which is treated like a terminal

	arrival *arrival // what is being read; nil if nothing is
	typed   []byte   // what was read and is not yet with term
	pasting bool     // between the marks that the terminal puts around a paste
	pasted  string   // what keyPaste inserts
	joined  []string // characters that are made of several; see single
	empty   bool     // nothing is typed

	prompt string // as shown
	width  int    // of the terminal
	hint   string // to show behind the cursor
	hinted bool   // a hint is on the screen

	offers []string // lines that Tab offers in turn, what was typed last
	offer  int      // the one that is shown
	search search
}

func newLineEditor(c *CLI) *lineEditor {
	e := &lineEditor{cli: c, in: c.stdin, out: os.Stdout}
	e.history.load(dotfile("REDISCLI_HISTFILE", ".rediscli_history"))
	if !c.ldb.active {
		c.helpTable()
	}
	return e
}

// What makes a terminal mark the beginning and the end of a paste, and no longer.
const (
	markPastes  = "\x1b[?2004h"
	leavePastes = "\x1b[?2004l"
)

func (e *lineEditor) ReadLine(prompt string) (string, error) {
	if !e.piped {
		fd := int(e.in.Fd())
		before, err := term.MakeRaw(fd)
		if err != nil {
			return "", err
		}
		defer term.Restore(fd, before)
	}
	fmt.Fprint(e.out, markPastes)
	defer fmt.Fprint(e.out, leavePastes)
	e.begin(prompt, e.columns())
	line, err := e.term.ReadLine()
	if err != nil && line == "" {
		fmt.Fprint(e.out, "\r\n")
	}
	return e.plain(line), err
}

// begin prepares for a line.
func (e *lineEditor) begin(prompt string, width int) {
	e.prompt, e.width, e.empty, e.offers, e.search.on = prompt, width, true, nil, false
	e.term = term.NewTerminal(e, prompt) // one that was interrupted is of no more use
	e.term.History = e
	e.term.AutoCompleteCallback = e.key
	e.term.SetSize(width, 24) // of which only the width matters
}

// showPrompt replaces the prompt. The line has to be empty meanwhile: its blanks are made for the prompt before.
func (e *lineEditor) showPrompt(prompt string) {
	e.prompt = ""
	e.prompt, _ = e.withBlanks(prompt, "")
	e.term.SetPrompt(e.prompt)
	e.term.Write(nil)
}

// Len, At and Add are the history as term sees it. Only Remember decides which lines are kept.
func (e *lineEditor) Len() int { return len(e.history.lines) }

func (e *lineEditor) At(i int) string {
	line, _ := e.withBlanks(e.history.at(i), "")
	return line
}

func (e *lineEditor) Add(string) {}

func (e *lineEditor) remember(line string) { e.history.remember(line) }
func (e *lineEditor) Close()               {}

// columns is the width of the terminal now.
func (e *lineEditor) columns() int { return terminalWidth(e.in) }

// terminalWidth returns how many characters a line of a terminal has.
func terminalWidth(terminal *os.File) int {
	if width, _, err := term.GetSize(int(terminal.Fd())); err == nil && width > 0 {
		return width
	}
	return 80
}

// arrival is a read from the terminal, which may begin before ReadLine is called.
type arrival struct {
	done chan struct{} // closed at its end
	keys []byte
	err  error
}

func (e *lineEditor) arriving() *arrival {
	if e.arrival == nil {
		a := &arrival{done: make(chan struct{})}
		go func() {
			buf := make([]byte, 4096)
			n, err := e.in.Read(buf)
			a.keys, a.err = buf[:n], err
			close(a.done)
		}()
		e.arrival = a
	}
	return e.arrival
}

func (e *lineEditor) watch() (typed <-chan struct{}, leave func()) {
	if len(e.typed) > 0 {
		now := make(chan struct{})
		close(now)
		return now, func() {}
	}
	leave = func() {}
	if before, err := term.MakeRaw(int(e.in.Fd())); err == nil {
		leave = func() { term.Restore(int(e.in.Fd()), before) }
	}
	return e.arriving().done, leave
}

// Read gives term the next key.
func (e *lineEditor) Read(p []byte) (int, error) {
	for {
		var key string
		key, e.typed = cutKey(e.typed)
		if key == "" {
			a := e.arriving()
			<-a.done
			e.arrival = nil
			if a.err != nil {
				return 0, a.err
			}
			e.typed = append(e.typed, a.keys...)
			if width := e.columns(); width != e.width {
				io.WriteString(e.out, "\x1b[J") // a hint may have become several rows
				e.width = width
				e.term.SetSize(width, 24)
			}
			continue
		}
		key = e.translate(key)
		if key != "" {
			return copy(p, key+string(rune(keySettled))), nil
		}
	}
}

// translate returns what term has to get for a key.
func (e *lineEditor) translate(key string) string {
	first, _ := utf8.DecodeRuneInString(key)
	switch {
	case isOurs(first), e.piped && key == "\n":
		return ""
	case key == "\x1b[200~" || key == "\x1b[201~":
		e.pasting = key == "\x1b[200~"
		return ""
	case key == "\r":
		e.typed = bytes.TrimPrefix(e.typed, []byte("\n")) // two characters for one end of a line
	case e.pasting && key != "\n":
		end := bytes.IndexAny(e.typed, "\r\n\x1b")
		if end < 0 {
			end = len(e.typed)
		}
		e.pasted, e.typed = strings.Map(withoutControls, key+string(e.typed[:end])), e.typed[end:]
		key = string(keyPaste)
	case key == "\x04" && !e.empty:
		key = string(keyDelete)
	}
	if known, ok := keys[key]; ok {
		key = known
	} else if key[0] == keyEscape || !utf8.ValidString(key) {
		return ""
	}
	first, _ = utf8.DecodeRuneInString(key)
	switch {
	case e.search.on && first == keyTab:
		return string(keyHide) + string(keyFound)
	case e.search.on && !isSearchKey(first):
		return string(keyHide) + string(keyFound) + key
	case e.search.on || beginsSearch(first):
		return string(keyHide) + key
	}
	return key
}

// withoutControls drops what would upset the terminal or term.
func withoutControls(r rune) rune {
	if r < ' ' && r != '\t' || isOurs(r) {
		return -1
	}
	return r
}

// key is told of each key that term does not know, with its line and the cursor's place, and may return others instead.
func (e *lineEditor) key(line string, pos int, key rune) (string, int, bool) {
	before, behind := e.plain(line[:pos]), e.plain(line[pos:])
	switch {
	case key == keySettled:
		e.settled(before, behind)
		if e.piped { // there is no terminal that follows the cursor
			e.term.Write(nil)
		}
		shown, at := e.withBlanks(before, behind)
		return shown, at, shown != line
	case key == keyHide:
		if !e.search.on {
			e.search.typed = before + behind
		}
		before, behind = "", ""
	case e.search.on || beginsSearch(key):
		before = e.searchKey(key)
	case key == keyTab && behind == "":
		before = e.nextOffer(before)
	case key == keyCancel: // there is no search
	case key == keyPaste:
		before += e.pasted
	case key == keyLeft:
		n := lastCharacter(before)
		before, behind = before[:len(before)-n], before[len(before)-n:]+behind
	case key == keyRight:
		next, rest, _, _ := uniseg.FirstGraphemeClusterInString(behind, -1)
		before, behind = before+next, rest
	case key == keyRubout:
		n := lastCharacter(before)
		before = before[:len(before)-n]
	case key == keyDelete:
		_, behind, _, _ = uniseg.FirstGraphemeClusterInString(behind, -1)
	case key == keyRuboutWord:
		word := strings.TrimRight(before, " ")
		before = word[:strings.LastIndexByte(word, ' ')+1]
	case key == keyRuboutAll:
		before = ""
	case key >= combining || key >= ' ' && strings.ContainsFunc(line, isOurs):
		before += string(key) // it may not take one column, or move what does not
	default:
		return "", 0, false
	}
	shown, at := e.withBlanks(before, behind)
	return shown, at, true
}

// settled sees the line after each key.
func (e *lineEditor) settled(before, behind string) {
	e.empty = before+behind == ""
	e.hint = ""
	if behind == "" && !e.pasting && !e.search.on {
		e.hint = e.hintFor(before)
	}
}

// withBlanks returns the line as term has to see it, and the cursor's place in it, for the columns that the characters
// take. Several that make one, such as a letter and its accent, are one character there, too.
func (e *lineEditor) withBlanks(before, behind string) (line string, pos int) {
	var b strings.Builder
	column := utf8.RuneCountInString(e.prompt)
	for _, part := range [2]string{before, behind} {
		pos = b.Len()
		for part != "" {
			if n := strings.IndexByte(part, 'm') + 1; n > 0 && part[0] == keyEscape { // of a prompt
				b.WriteString(part[:n])
				part = part[n:]
				continue
			}
			var character string
			var columns int
			character, part, columns, _ = uniseg.FirstGraphemeClusterInString(part, -1)
			if columns == 2 && column%e.width == e.width-1 {
				b.WriteRune(rowEnd) // it begins the next row
				column++
			}
			b.WriteString(e.single(character))
			if columns == 2 {
				b.WriteRune(blank)
			}
			column += max(1, columns)
		}
	}
	return b.String(), pos
}

// single returns a character that stands for several that make one.
func (e *lineEditor) single(character string) string {
	if utf8.RuneCountInString(character) == 1 {
		return character
	}
	i := slices.Index(e.joined, character)
	if i < 0 {
		i = len(e.joined)
		e.joined = append(e.joined, character)
	}
	return string(rune(firstJoined + i))
}

// plain returns the text that a line of term, or a part of it, stands for.
func (e *lineEditor) plain(line string) string {
	if !strings.ContainsFunc(line, isOurs) {
		return line
	}
	var b strings.Builder
	for _, r := range line {
		switch i := int(r - firstJoined); {
		case !isOurs(r):
			b.WriteRune(r)
		case i >= 0 && i < len(e.joined):
			b.WriteString(e.joined[i])
		}
	}
	return b.String()
}

// isOurs reports whether a character has a meaning between term and lineEditor only.
func isOurs(r rune) bool { return r >= keyLeft }

// lastCharacter returns the length of the last character of s, with all that belongs to it.
func lastCharacter(s string) (size int) {
	for state := -1; s != ""; {
		var character string
		character, s, _, state = uniseg.FirstGraphemeClusterInString(s, state)
		size = len(character)
	}
	return size
}

// spaces are what takes a column without showing anything.
var spaces = strings.NewReplacer("\t", " ", string(rune(rowEnd)), " ")

// Write prints what term prints, with the hint behind it.
func (e *lineEditor) Write(p []byte) (int, error) {
	var all []byte
	if e.hinted {
		all = append(all, "\x1b[K"...)
	}
	all = append(all, e.plain(spaces.Replace(string(p)))...)
	e.hinted = e.hint != ""
	if e.hinted {
		all = fmt.Appendf(all, "\x1b7%s\x1b8", paint("90", e.hint))
	}
	e.hint = ""
	if _, err := e.out.Write(all); err != nil {
		return 0, err
	}
	return len(p), nil
}

// hintFor returns what to show behind a line, as far as there is room in its last row.
func (e *lineEditor) hintFor(line string) string {
	if !e.cli.hints {
		return ""
	}
	hint := e.cli.hint(line)
	if e.offering(line) {
		hint += e.aboutOffer(line)
	}
	shown, _ := e.withBlanks(line, "")
	room := e.width - 1 - utf8.RuneCountInString(e.prompt+shown)%e.width
	if r := []rune(hint); len(r) > room {
		hint = string(r[:room])
	}
	return hint
}

// offering reports whether Tab has offered line, and there are others.
func (e *lineEditor) offering(line string) bool {
	return len(e.offers) > 1 && e.offers[e.offer] == line
}

// nextOffer returns the next of the completions of a line; after the last one comes what was typed.
func (e *lineEditor) nextOffer(line string) string {
	if e.offering(line) {
		e.offer = (e.offer + 1) % len(e.offers)
	} else {
		e.offers, e.offer = append(e.cli.completions(line), line), 0
	}
	return e.offers[e.offer]
}

// aboutOffer says which of the offers line is, and what its command does.
func (e *lineEditor) aboutOffer(line string) string {
	if e.offer == len(e.offers)-1 {
		return ""
	}
	about := ""
	if entry := e.cli.help.Command(strings.Fields(line)); entry != nil {
		about = "  " + entry.Summary
	}
	return fmt.Sprintf("%s  (%d of %d)", about, e.offer+1, len(e.offers)-1)
}
