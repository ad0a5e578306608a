package cli

import (
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"
	"vermilion/internal/tools/shell"

	"github.com/rivo/uniseg"
	"pgregory.net/rapid"
)

// screen emulates a terminal of a fixed width. The cell after a wide character is empty.
type screen struct {
	width          int
	rows           [][]string
	x, y           int // x equals width at the end of a full row, where the next character wraps
	savedX, savedY int
}

func (s *screen) row() []string {
	for s.y >= len(s.rows) {
		s.rows = append(s.rows, slices.Repeat([]string{" "}, s.width))
	}
	return s.rows[s.y]
}

func (s *screen) put(r rune) {
	columns := uniseg.StringWidth(string(r))
	if columns == 0 {
		s.row()[s.x-1] += string(r)
		return
	}
	if s.x+columns > s.width {
		s.x, s.y = 0, s.y+1
	}
	s.row()[s.x] = string(r)
	if columns == 2 {
		s.row()[s.x+1] = ""
	}
	s.x += columns
}

func (s *screen) Write(p []byte) (int, error) {
	for rest := string(p); rest != ""; {
		r, n := utf8.DecodeRuneInString(rest)
		switch {
		case r == '\r':
			s.x = 0
		case r == '\n':
			s.y++
		case strings.HasPrefix(rest, "\x1b7"):
			s.savedX, s.savedY, n = s.x, s.y, 2
		case strings.HasPrefix(rest, "\x1b8"):
			s.x, s.y, n = s.savedX, s.savedY, 2
		case r == keyEscape:
			n = strings.IndexFunc(rest[2:], func(r rune) bool { return r >= '@' }) + 3
			s.command(rest[n-1], max(1, atoi(rest[2:n-1])))
		default:
			s.put(r)
		}
		rest = rest[n:]
	}
	return len(p), nil
}

func (s *screen) command(name byte, n int) {
	switch name {
	case 'A':
		s.y -= n
	case 'B':
		s.y += n
	case 'C':
		s.x = min(s.x+n, s.width-1)
	case 'D':
		s.x = max(0, min(s.x, s.width-1)-n)
	case 'K':
		for i := min(s.x, s.width-1); i < s.width; i++ {
			s.row()[i] = " "
		}
	}
}

func (s *screen) text() string {
	var rows []string
	for _, row := range s.rows {
		rows = append(rows, strings.TrimRight(strings.Join(row, ""), " "))
	}
	return strings.TrimRight(strings.Join(rows, "\n"), "\n")
}

var ownHelp = sync.OnceValue(shell.BuiltinHelp)

// edits types keys on a screen of the given width. If keys has no Enter, the line stays on the screen and the error is
// io.EOF.
func edits(t testing.TB, width int, keys string, older ...string) (*screen, string, error) {
	in, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	s := &screen{width: width}
	e := &lineEditor{cli: &CLI{help: ownHelp(), hints: true}, in: in, out: s, typed: []byte(keys), history: history{lines: older}}
	e.begin("> ", width)
	line, err := e.term.ReadLine()
	return s, e.decodeLine(line), err
}

// TestEditing checks that each editing key has its conventional effect.
func TestEditing(t *testing.T) {
	for keys, want := range map[string]string{
		"ab\x1b[Dc":                         "acb",
		"ab\x1bOD\x1bODc\x1b[Cd":            "cadb",
		"ab\x1b[1~c\x1b[4~d":                "cabd",
		"ab\x01c\x05d":                      "cabd",
		"ab cd\x1bbX\x1b[1;5DY\x1bfZ":       "ab YXcdZ",
		"日本\x7f語\x1b[D\x1b[3~x":             "日x",
		"👍🏽e\u0301\x7f👩‍💻\x1b[Dx\x1b[C":     "👍🏽x👩‍💻",
		"ab\x02\x04x":                       "ax",
		"ab cd \x17x":                       "ab x",
		"ab cd\x15x":                        "x",
		"ab cd\x1b[D\x1b[D\x0bx":            "ab x",
		"\xff\x1b[20~a\x1bq\x00\U00100000b": "ab",
		"hge\t":                             "HGET",
		"hge\t\t":                           "HGETALL",
		"hgeta\t\t":                         "hgeta",
		"x\x1b[A\x1b[A":                     "set 日本 1",
		"\x1b[A\x1b[A\x1b[B":                "get k",
		"\x12t":                             "get k",
		"\x12日":                             "set 日本 1",
		"\x12t\x12":                         "set 日本 1",
		"\x12日x\x7f\x1b[Dx":                 "set 日本 x1",
		"日\x12":                             "set 日本 1",
		"x\x12g\x07y":                       "xy",
		"x\x12g\x1b":                        "x",
		"\x12nothing":                       "nothing",
		"\x12get\t k":                       "get k k",
		"\x13t":                             "set 日本 1",
		"\x13t\x13":                         "get k",
		"\x13t\x13\x13\x12":                 "set 日本 1",
		"a\x1b[200~b\tc\x1b[201~\x1b[D-":    "ab\t-c",
		strings.Repeat("x", 100) + "\x1b[200~" + strings.Repeat("y", 5000) + "\x1b[201~": strings.Repeat("x", 100) + strings.Repeat("y", 5000),
	} {
		if _, got, err := edits(t, 80, keys+"\r", "set 日本 1", "get k"); got != want || err != nil {
			t.Errorf("%q gives %q, %v, want %q", keys, got, err, want)
		}
	}
	if _, _, err := edits(t, 80, "abc\x03"); err != io.EOF {
		t.Errorf("Ctrl-C: %v", err)
	}
	if _, _, err := edits(t, 80, "\x04"); err != io.EOF {
		t.Errorf("Ctrl-D: %v", err)
	}
}

// TestScreen checks, for random keys, that the screen shows the prompt and the line with the cursor in the right
// position.
func TestScreen(t *testing.T) {
	keys := []string{"a", "b", " ", "日", "語", "e\u0301", "นี้", "\x1b[D", "\x1b[C", "\x1b[H", "\x1b[F", "\x7f", "\x1b[3~", "\x17", "\x0b", "\x1b[A", "\x1b[B", "\x1bb",
		"\x1b[200~pasted 日\x1b[201~", "get k", "\x12", "\x07"}
	rapid.Check(t, func(rt *rapid.T) {
		width := rapid.IntRange(40, 50).Draw(rt, "width")
		// The final Ctrl-G cancels any search.
		typed := strings.Join(rapid.SliceOfN(rapid.SampledFrom(keys), 0, 60).Draw(rt, "keys"), "") + "\x07"
		got, _, _ := edits(t, width, typed+"\x1b[F", "set k 日本語日本語日本語日本語日本語日本語", "get k")
		_, line, _ := edits(t, width, typed+"\r", "set k 日本語日本語日本語日本語日本語日本語", "get k")
		want := &screen{width: width}
		io.WriteString(want, "> "+line)
		if want.x == width {
			want.x, want.y = 0, want.y+1
		}
		shown := got.text()
		if hint := strings.TrimPrefix(shown, want.text()); hint != shown && got.x == want.x && got.y == want.y {
			return
		}
		rt.Errorf("%q shows at %d,%d\n%s\nand not at %d,%d\n%s", typed, got.x, got.y, shown, want.x, want.y, want.text())
	})
}

// TestPiped checks that the whole line is redrawn after each key when the input is a pipe.
func TestPiped(t *testing.T) {
	in, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	var out strings.Builder
	e := &lineEditor{cli: &CLI{}, in: in, out: &out, piped: true, typed: []byte("\x12\ney\x12\t!\r\n")}
	e.history.lines = []string{"keys one", "keys two"}
	if line, err := e.readLine("> "); line != "keys one!" || err != nil {
		t.Errorf("%q, %v", line, err)
	}
	for _, shown := range []string{
		"(reverse-i-search): \x1b[0mk\x1b[1mey\x1b[0ms two", "(reverse-i-search): \x1b[0mk\x1b[1mey\x1b[0ms one",
		"> keys one!",
	} {
		if !strings.Contains(out.String(), shown) {
			t.Errorf("%q is not in %q", shown, out.String())
		}
	}
}

func TestHistory(t *testing.T) {
	file := t.TempDir() + "/h"
	var h history
	h.load(file)
	for _, line := range []string{"a", "b", "b", "two\nlines", "a b"} {
		h.add(line)
	}
	var again history
	again.load(file)
	if !slices.Equal(again.lines, []string{"a", "b", "a b"}) || again.at(0) != "a b" {
		t.Errorf("%q", again.lines)
	}
	if first, next := again.find("a", 0, 1), again.find("a", 1, 1); first != 0 || next != 2 || again.find("a", 3, 1) != -1 {
		t.Errorf("got matches at %d and %d, want 0 and 2 and no more", first, next)
	}
	for i := range historyMax + 10 {
		h.add(strconv.Itoa(i))
	}
	if len(h.lines) != historyMax || h.at(historyMax-1) != "10" {
		t.Errorf("got %d lines with oldest %q, want historyMax lines with oldest 10", len(h.lines), h.at(historyMax-1))
	}
}
