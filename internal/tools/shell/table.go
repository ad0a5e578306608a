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

// IsSearch reports whether args is a search command whose reply AppendTable can format.
func IsSearch(args []string) bool {
	return strings.EqualFold(args[0], "ft.search") || strings.EqualFold(args[0], "ft.aggregate")
}

const (
	maxCellBytes   = 1000 // values are cut to this many bytes before formatting
	minColumnWidth = 6    // narrowest width to which a column is shrunk
	gap            = "  "
	ellipsis       = "…" // marks a truncated value
)

// table holds the results of a search as rows and columns.
type table struct {
	titles  []string
	leading int        // number of columns that precede the document's fields (key, score, payload, sort key)
	rows    [][]string // a row may be shorter than titles
	total   int64      // number of matching documents
}

// AppendTable formats the search reply v as a table for a terminal of the given width, and appends it to dst. args is
// the command that produced the reply. ok is false if v is not a RESP2 search reply, has no rows, or does not fit.
func AppendTable(dst []byte, v *resp.Value, args []string, width int) (_ []byte, ok bool) {
	t := newTable(args)
	if !t.parse(v) || len(t.rows) == 0 {
		return dst, false
	}
	widths := t.widths()
	if !shrink(widths, width) {
		return dst, false
	}
	truncated := false
	line := func(cells []string) {
		start := len(dst)
		for i, cell := range cells {
			text, used := truncate(cell, widths[i])
			truncated = truncated || text != cell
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
	if truncated {
		dst = append(dst, `; append " | less" to see full values`...)
	}
	return append(dst, ")\n"...), true
}

// newTable returns a table with the leading columns (key, score and so on) that the command in args requests.
func newTable(args []string) (t table) {
	if !strings.EqualFold(args[0], "ft.search") {
		return t
	}
	t.titles = []string{"key"}
	for _, name := range []string{"score", "payload", "sortkey"} { // in reply order
		isOption := func(arg string) bool { return strings.EqualFold(arg, "with"+name+"s") }
		if slices.ContainsFunc(args[min(3, len(args)):], isOption) {
			t.titles = append(t.titles, name)
		}
	}
	t.leading = len(t.titles)
	return t
}

// parse fills the table from a reply and reports whether the reply has the expected shape. The reply must start with
// the total count. Each document then contributes the values of its leading columns and an array of fields.
func (t *table) parse(v *resp.Value) bool {
	step := t.leading + 1
	if v.Type != resp.TypeArray || len(v.Elems) == 0 || v.Elems[0].Type != resp.TypeInt || (len(v.Elems)-1)%step != 0 {
		return false
	}
	t.total = v.Elems[0].Int
	for document := range slices.Chunk(v.Elems[1:], step) {
		var row []string
		for i := range t.leading {
			if document[i].Type == resp.TypeArray {
				return false
			}
			row = append(row, formatCell(&document[i]))
		}
		fields := document[t.leading]
		if fields.Type != resp.TypeArray || fields.Null {
			return false
		}
		for name, value := range pairs(fields) {
			at := t.leading + slices.Index(t.titles[t.leading:], name)
			if at < t.leading {
				at = len(t.titles)
				t.titles = append(t.titles, name)
			}
			for len(row) <= at {
				row = append(row, "")
			}
			row[at] = formatCell(&value)
		}
		t.rows = append(t.rows, row)
	}
	return true
}

// formatCell returns the text of a cell, with control characters escaped. Binary values such as vectors are shown as a
// byte count.
func formatCell(v *resp.Value) string {
	if v.Type != resp.TypeBulk || v.Null {
		return strings.TrimSuffix(string(AppendReply(nil, v)), "\n")
	}
	text := v.Str
	if len(text) > maxCellBytes {
		end := maxCellBytes
		for end > maxCellBytes-utf8.UTFMax && !utf8.RuneStart(text[end]) {
			end--
		}
		text = text[:end] + ellipsis
	}
	switch {
	case !utf8.ValidString(text):
		return fmt.Sprintf("(%d bytes)", len(v.Str))
	case strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
		return string(words.AppendQuoted(nil, text))
	}
	return text
}

// widths returns the display width of the widest cell in each column.
func (t *table) widths() []int {
	widths := make([]int, len(t.titles))
	for _, row := range append([][]string{t.titles}, t.rows...) {
		for i, cell := range row {
			widths[i] = max(widths[i], uniseg.StringWidth(cell))
		}
	}
	return widths
}

// shrink narrows the widest columns until the table is at most limit characters wide, and reports whether it succeeded.
func shrink(widths []int, limit int) bool {
	sum := len(gap) * (len(widths) - 1)
	for _, width := range widths {
		sum += width
	}
	for ; sum > limit; sum-- {
		widest := 0
		for i, width := range widths {
			if width > widths[widest] {
				widest = i
			}
		}
		if widths[widest] <= minColumnWidth {
			return false
		}
		widths[widest]--
	}
	return true
}

// truncate shortens text to at most limit terminal columns, and returns the result and its display width.
func truncate(text string, limit int) (shown string, width int) {
	width = uniseg.StringWidth(text)
	if width <= limit {
		return text, width
	}
	width = 0
	for rest := text; rest != ""; {
		character, remainder, clusterWidth, _ := uniseg.FirstGraphemeClusterInString(rest, -1)
		if width+clusterWidth > limit-1 {
			break
		}
		width, rest = width+clusterWidth, remainder
		shown += character
	}
	return shown + ellipsis, width + 1
}
