package cli

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// historyMax is the maximum number of lines in the history.
const historyMax = 1000

// history holds the entered lines, oldest first, and persists them in a file.
type history struct {
	file  string // "" if the history is not persisted
	lines []string
}

// at returns the i-th most recent line; 0 is the newest.
func (h *history) at(i int) string { return h.lines[len(h.lines)-1-i] }

func (h *history) load(file string) {
	h.file = file
	text, err := os.ReadFile(file)
	if err != nil {
		return // no history file yet
	}
	for line := range strings.Lines(string(text)) {
		h.lines = append(h.lines, strings.TrimRight(line, "\r\n"))
	}
	h.trim()
}

func (h *history) trim() {
	if excess := len(h.lines) - historyMax; excess > 0 {
		h.lines = slices.Delete(h.lines, 0, excess)
	}
}

// add appends a line and saves the file. It ignores multi-line input and a repeat of the previous line.
func (h *history) add(line string) {
	if strings.ContainsAny(line, "\r\n") || (len(h.lines) > 0 && h.at(0) == line) {
		return
	}
	h.lines = append(h.lines, line)
	h.trim()
	if h.file != "" {
		// A failure to save the history must not end the session.
		_ = os.WriteFile(h.file, []byte(strings.Join(h.lines, "\n")+"\n"), 0o600)
	}
}

// find returns the index of the first line that contains text, or -1. Indexes count back from the newest line, which is
// 0. The search begins at index start, and moves to older lines if step is 1, or to newer lines if step is -1.
func (h *history) find(text string, start, step int) int {
	for i := start; i >= 0 && i < len(h.lines); i += step {
		if strings.Contains(h.at(i), text) {
			return i
		}
	}
	return -1
}

// historySearch is the state of an incremental history search (Ctrl-R, Ctrl-S). During the search, the input line is
// empty and the match is displayed as part of the prompt.
type historySearch struct {
	active      bool
	forward     bool // search from older to newer lines
	text        string
	line        string // the matching line, or ""
	index       int    // history index of the matching line
	savedLine   string // the input line before the search began
	savedPrompt string // the prompt before the search began
}

// isSearchKey reports whether key is handled by the history search. Any other key ends the search.
func isSearchKey(key rune) bool {
	return beginsSearch(key) || key == keyCancel || key == keyBackspace || key == keyPaste || unicode.IsPrint(key)
}

func beginsSearch(key rune) bool { return key == keyCtrlR || key == keyCtrlS }

// searchKey handles a key during a history search. It returns the resulting input line, or "" while the search
// continues.
func (e *lineEditor) searchKey(key rune) string {
	s, next := &e.search, false
	switch {
	case !s.active:
		*s = historySearch{active: true, forward: key == keyCtrlS, text: s.savedLine, savedLine: s.savedLine,
			savedPrompt: e.prompt}
	case key == keyAccept || key == keyCancel:
		s.active = false
		e.showPrompt(s.savedPrompt)
		if key == keyCancel {
			return s.savedLine
		}
		return cmp.Or(s.line, s.text)
	case beginsSearch(key):
		s.forward, next = key == keyCtrlS, s.line != ""
	case key == keyBackspace:
		_, n := utf8.DecodeLastRuneInString(s.text)
		s.text = s.text[:len(s.text)-n]
	case key == keyPaste:
		s.text += e.pasted
	default:
		s.text += string(key)
	}
	s.find(&e.history, next)
	e.showPrompt(s.render())
	return ""
}

// find looks for the first line that matches the search text. If advance is set, it looks for the next match instead,
// and keeps the current match if there is no other.
func (s *historySearch) find(h *history, advance bool) {
	from, step := 0, 1
	if s.forward {
		from, step = len(h.lines)-1, -1
	}
	if advance {
		from = s.index + step
	} else {
		s.line = ""
	}
	if s.text == "" {
		return
	}
	if at := h.find(s.text, from, step); at >= 0 {
		s.line, s.index = h.at(at), at
	}
}

// render returns the search prompt. It shows the matching line with the search text in bold. If no line matches, it
// shows only the search text.
func (s *historySearch) render() string {
	prompt := "(reverse-i-search): "
	if s.forward {
		prompt = "(i-search): "
	}
	if s.line == "" {
		return prompt + s.text
	}
	before, after, _ := strings.Cut(s.line, s.text)
	return prompt + "\x1b[0m" + before + "\x1b[1m" + s.text + "\x1b[0m" + after
}
