package shell

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/rivo/uniseg"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

// FindsDocuments reports whether a command's reply consists of documents or rows, as AppendTable shows them.
func FindsDocuments(args []string) bool {
	return strings.EqualFold(args[0], "ft.search") || strings.EqualFold(args[0], "ft.aggregate")
}

const (
	cellMax   = 1000 // bytes of a value that a table looks at
	columnMin = 6    // places that each column of a table needs
	gap       = "  "
	cut       = "…" // stands for the rest of a value
)

// table is what a search has found.
type table struct {
	titles []string
	fixed  int        // titles in front of those of fields: the key, its score
	rows   [][]string // a row may be shorter than titles
	total  int64      // documents that match
}

// AppendTable appends what the search args has found as a table for a terminal that is so many places wide. ok is false
// if v is no such reply in RESP2, has no rows, or does not fit.
func AppendTable(dst []byte, v *resp.Value, args []string, width int) (_ []byte, ok bool) {
	t := newTable(args)
	if !t.read(v) || len(t.rows) == 0 {
		return dst, false
	}
	widths := t.widths()
	if !shrink(widths, width) {
		return dst, false
	}
	isCut := false
	line := func(cells []string) {
		start := len(dst)
		for i, cell := range cells {
			text, used := clip(cell, widths[i])
			isCut = isCut || text != cell
			dst = append(append(dst, text...), strings.Repeat(" ", widths[i]-used)+gap...)
		}
		dst = append(dst[:start+len(bytes.TrimRight(dst[start:], " "))], '\n')
	}
	line(t.titles)
	rules := make([]string, len(widths))
	for i, width := range widths {
		rules[i] = strings.Repeat("-", width)
	}
	line(rules)
	for _, row := range t.rows {
		line(row)
	}
	dst = fmt.Appendf(dst, "(%d of %d", len(t.rows), max(t.total, int64(len(t.rows))))
	if isCut {
		dst = append(dst, `; " | less" behind the command shows whole values`...)
	}
	return append(dst, ")\n"...), true
}

// newTable begins with the titles of what each document has in front of its fields.
func newTable(args []string) (t table) {
	if !strings.EqualFold(args[0], "ft.search") {
		return t
	}
	t.titles = []string{"key"}
	for _, name := range []string{"score", "payload", "sortkey"} { // in the order of replies
		isOption := func(arg string) bool { return strings.EqualFold(arg, "with"+name+"s") }
		if slices.ContainsFunc(args[min(3, len(args)):], isOption) {
			t.titles = append(t.titles, name)
		}
	}
	t.fixed = len(t.titles)
	return t
}

// read reads a reply: the number of documents, and of each what the fixed titles say and a list of its fields.
func (t *table) read(v *resp.Value) bool {
	step := t.fixed + 1
	if v.Type != resp.TypeArray || len(v.Elems) == 0 || v.Elems[0].Type != resp.TypeInt || (len(v.Elems)-1)%step != 0 {
		return false
	}
	t.total = v.Elems[0].Int
	for document := range slices.Chunk(v.Elems[1:], step) {
		var row []string
		for i := range t.fixed {
			if document[i].Type == resp.TypeArray {
				return false
			}
			row = append(row, cellOf(&document[i]))
		}
		fields := document[t.fixed]
		if fields.Type != resp.TypeArray || fields.Null {
			return false
		}
		for name, value := range pairs(fields) {
			at := t.fixed + slices.Index(t.titles[t.fixed:], name)
			if at < t.fixed {
				at = len(t.titles)
				t.titles = append(t.titles, name)
			}
			for len(row) <= at {
				row = append(row, "")
			}
			row[at] = cellOf(&value)
		}
		t.rows = append(t.rows, row)
	}
	return true
}

// cellOf returns a value as a table has it: nothing in it steers the terminal. Vectors and the like are only counted.
func cellOf(v *resp.Value) string {
	if v.Type != resp.TypeBulk || v.Null {
		return strings.TrimSuffix(string(AppendReply(nil, v)), "\n")
	}
	text := v.Str
	if len(text) > cellMax {
		end := cellMax
		for end > cellMax-utf8.UTFMax && !utf8.RuneStart(text[end]) {
			end--
		}
		text = text[:end] + cut
	}
	switch {
	case !utf8.ValidString(text):
		return fmt.Sprintf("(%d bytes)", len(v.Str))
	case strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
		return string(words.AppendQuoted(nil, text))
	}
	return text
}

// widths returns how many places each column would like to have.
func (t *table) widths() []int {
	widths := make([]int, len(t.titles))
	for _, row := range append([][]string{t.titles}, t.rows...) {
		for i, cell := range row {
			widths[i] = max(widths[i], uniseg.StringWidth(cell))
		}
	}
	return widths
}

// shrink takes from the widest columns until all fit beside each other, and reports whether they do.
func shrink(widths []int, most int) bool {
	sum := len(gap) * (len(widths) - 1)
	for _, width := range widths {
		sum += width
	}
	for ; sum > most; sum-- {
		widest := 0
		for i, width := range widths {
			if width > widths[widest] {
				widest = i
			}
		}
		if widths[widest] <= columnMin {
			return false
		}
		widths[widest]--
	}
	return true
}

// clip returns as much of a text as has room, and how many places that takes.
func clip(text string, room int) (shown string, width int) {
	width = uniseg.StringWidth(text)
	if width <= room {
		return text, width
	}
	width = 0
	for rest := text; rest != ""; {
		character, behind, places, _ := uniseg.FirstGraphemeClusterInString(rest, -1)
		if width+places > room-1 {
			break
		}
		width, rest = width+places, behind
		shown += character
	}
	return shown + cut, width + 1
}
