package cli

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// historyMax is how many lines are kept.
const historyMax = 1000

// history is the lines that were typed, the newest last, and the file that keeps them.
type history struct {
	file  string // "": none
	lines []string
}

// at returns a line by its number; 0 is the newest.
func (h *history) at(i int) string { return h.lines[len(h.lines)-1-i] }

func (h *history) load(file string) {
	h.file = file
	text, err := os.ReadFile(file)
	if err != nil {
		return // there is none yet
	}
	for line := range strings.Lines(string(text)) {
		h.lines = append(h.lines, strings.TrimRight(line, "\r\n"))
	}
	h.trim()
}

func (h *history) trim() {
	if more := len(h.lines) - historyMax; more > 0 {
		h.lines = slices.Delete(h.lines, 0, more)
	}
}

// remember adds a line and saves the file. A line of several, or the same as the one before, is not added.
func (h *history) remember(line string) {
	if strings.ContainsAny(line, "\r\n") || len(h.lines) > 0 && h.at(0) == line {
		return
	}
	h.lines = append(h.lines, line)
	h.trim()
	if h.file != "" {
		// The session goes on if the history can't be written.
		_ = os.WriteFile(h.file, []byte(strings.Join(h.lines, "\n")+"\n"), 0o600)
	}
}

// find returns the number of the first line that contains text, from number from on, in steps of 1 to older lines or -1
// to newer ones; -1 if none does.
func (h *history) find(text string, from, step int) int {
	for i := from; i >= 0 && i < len(h.lines); i += step {
		if strings.Contains(h.at(i), text) {
			return i
		}
	}
	return -1
}

// search is the search for an older line that contains text. The prompt shows what it finds.
type search struct {
	on      bool
	forward bool // from the oldest line to newer ones
	text    string
	line    string // that was found, or ""
	at      int    // its number
	typed   string // the line before the search
	prompt  string // before the search
}

// isSearchKey reports whether a key belongs to a search. Others end it.
func isSearchKey(key rune) bool {
	return beginsSearch(key) || key == keyCancel || key == keyRubout || key == keyPaste || unicode.IsPrint(key)
}

func beginsSearch(key rune) bool { return key == keyCtrlR || key == keyCtrlS }

// searchKey acts on a key of the search and returns the line that it leads to, which is empty while the search goes on.
func (e *lineEditor) searchKey(key rune) string {
	s, next := &e.search, false
	switch {
	case !s.on:
		*s = search{on: true, forward: key == keyCtrlS, text: s.typed, typed: s.typed, prompt: e.prompt}
	case key == keyFound || key == keyCancel:
		s.on = false
		e.showPrompt(s.prompt)
		if key == keyCancel {
			return s.typed
		}
		return cmp.Or(s.line, s.text)
	case beginsSearch(key):
		s.forward, next = key == keyCtrlS, s.line != ""
	case key == keyRubout:
		_, n := utf8.DecodeLastRuneInString(s.text)
		s.text = s.text[:len(s.text)-n]
	case key == keyPaste:
		s.text += e.pasted
	default:
		s.text += string(key)
	}
	s.find(&e.history, next)
	e.showPrompt(s.shown())
	return ""
}

// find looks for a line, or for the next one. If there is no next one, the last stays.
func (s *search) find(h *history, next bool) {
	from, step := 0, 1
	if s.forward {
		from, step = len(h.lines)-1, -1
	}
	if next {
		from = s.at + step
	} else {
		s.line = ""
	}
	if s.text == "" {
		return
	}
	if at := h.find(s.text, from, step); at >= 0 {
		s.line, s.at = h.at(at), at
	}
}

// shown is the prompt of the search: what was found, with the text in bold, or else the text.
func (s *search) shown() string {
	prompt := "(reverse-i-search): "
	if s.forward {
		prompt = "(i-search): "
	}
	if s.line == "" {
		return prompt + s.text
	}
	before, behind, _ := strings.Cut(s.line, s.text)
	return prompt + "\x1b[0m" + before + "\x1b[1m" + s.text + "\x1b[0m" + behind
}
