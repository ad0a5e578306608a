package differential

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/testutil/oracletest"
)

// Mode says how the replies of a step are compared.
type Mode string

// The modes are explained in the package's documentation.
const (
	Exact     Mode = ""
	Unordered Mode = "unordered"
	Pairs     Mode = "pairs"
	Near      Mode = "near"
	Names     Mode = "names"
	Kind      Mode = "kind"
	Code      Mode = "code"
	Shape     Mode = "shape"
	Ignore    Mode = "ignore"
)

// Action says what a step does.
type Action string

// Command is the usual action; the others are the directives of their names.
const (
	Command     Action = ""
	NoReply     Action = "noreply"
	Blocks      Action = "blocks"
	ReadReply   Action = "read"
	Scan        Action = "scan"
	Raw         Action = "raw"
	WaitExpired Action = "wait-expired"
	Flush       Action = "flush"
	Logged      Action = "logged"
)

// Step is one thing to do on both sides.
type Step struct {
	Line   int // in its file, 0 if generated
	Conn   string
	Action Action
	Mode   Mode
	Near   int64 // for Mode Near
	Argv   []string
}

// String writes the step as a line of a script, one that redis-cli takes if
// it is a plain command.
func (s Step) String() string {
	var b strings.Builder
	if s.Conn != "" {
		b.WriteString("@" + s.Conn + " ")
	}
	if s.Action != Command {
		b.WriteString("!" + string(s.Action) + " ")
	}
	switch s.Mode {
	case Exact:
	case Near:
		fmt.Fprintf(&b, "!near=%d ", s.Near)
	default:
		b.WriteString("!" + string(s.Mode) + " ")
	}
	for i, a := range s.Argv {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(Quote(a))
	}
	return strings.TrimRight(b.String(), " ")
}

// Script is a parsed file.
type Script struct {
	Steps   []Step
	Only    int    // 2 or 3: the only protocol it is for; 0: both
	Cluster bool   // it is for nodes of a cluster
	Real    string // the server to compare with, as package oracletest names it
	Logs    bool   // the servers have append-only files, because a step reads them
	// Recorded says that the replies of the real server stand in files beside the script: no package has that server.
	Recorded bool
}

// ReadScript reads the script in a file.
func ReadScript(path string) (Script, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Script{}, err
	}
	s, err := ParseScript(string(text))
	if err != nil {
		err = fmt.Errorf("%s:%w", path, err)
	}
	return s, err
}

// ParseScript parses a script. An error starts with the line's number.
func ParseScript(text string) (Script, error) {
	script := Script{Real: oracletest.Redis8}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line == "#" || strings.HasPrefix(line, "# ") {
			continue
		}
		switch line {
		case "!cluster":
			script.Cluster = true
			continue
		case "!recorded":
			script.Recorded = true
			continue
		}
		if real, ok := strings.CutPrefix(line, "!real "); ok {
			script.Real = real
			continue
		}
		if proto, ok := strings.CutPrefix(line, "!only resp"); ok {
			n, err := strconv.Atoi(proto)
			if err != nil || n != 2 && n != 3 {
				return script, fmt.Errorf("%d: no such protocol: %s", i+1, line)
			}
			script.Only = n
			continue
		}
		steps, err := parseLine(line)
		if err != nil {
			return script, fmt.Errorf("%d: %w", i+1, err)
		}
		for _, s := range steps {
			s.Line = i + 1
			script.Logs = script.Logs || s.Action == Logged
			script.Steps = append(script.Steps, s)
		}
	}
	return script, nil
}

// parseLine makes the steps of a line: one, or as many as it repeats.
func parseLine(line string) ([]Step, error) {
	words, err := SplitArgs(line)
	if err != nil {
		return nil, err
	}
	s, repeat := Step{}, 1
	for len(words) > 0 {
		w := words[0]
		if conn, ok := strings.CutPrefix(w, "@"); ok && !strings.HasPrefix(w, "@{") {
			s.Conn = conn
		} else if name, ok := strings.CutPrefix(w, "!"); ok {
			if err := s.directive(name, &repeat); err != nil {
				return nil, err
			}
		} else {
			break
		}
		words = words[1:]
	}
	if len(words) == 0 && s.Action != Flush && s.Action != ReadReply && s.Action != Logged {
		return nil, errors.New("no command")
	}
	steps := make([]Step, repeat)
	for i := range steps {
		steps[i] = s
		steps[i].Argv = make([]string, len(words))
		for k, w := range words {
			steps[i].Argv[k] = expand(w, i)
		}
	}
	return steps, nil
}

func (s *Step) directive(name string, repeat *int) error {
	name, value, valued := strings.Cut(name, "=")
	if valued {
		n, err := strconv.Atoi(value)
		if err != nil || n < 1 {
			return fmt.Errorf("bad number in !%s=%s", name, value)
		}
		switch name {
		case "near":
			s.Mode, s.Near = Near, int64(n)
		case "repeat":
			*repeat = n
		default:
			return fmt.Errorf("no such directive: !%s=", name)
		}
		return nil
	}
	switch name {
	case "unordered", "pairs", "names", "kind", "code", "shape", "ignore":
		s.Mode = Mode(name)
	case "noreply", "blocks", "read", "scan", "raw", "wait-expired", "flush", "logged":
		s.Action = Action(name)
	default:
		return fmt.Errorf("no such directive: !%s", name)
	}
	return nil
}

var macro = regexp.MustCompile(`@\{(?s:(i|now|ms)([+-]\d+)?|(.*?)\*(\d+))\}`)

// expand replaces the macros of a word.
func expand(word string, i int) string {
	if !strings.Contains(word, "@{") {
		return word
	}
	return macro.ReplaceAllStringFunc(word, func(m string) string {
		p := macro.FindStringSubmatch(m)
		if p[1] == "" {
			n, _ := strconv.Atoi(p[4])
			return strings.Repeat(p[3], n)
		}
		base := int64(i)
		switch p[1] {
		case "now":
			base = time.Now().Unix()
		case "ms":
			base = time.Now().UnixMilli()
		}
		plus, _ := strconv.ParseInt(p[2], 10, 64)
		return strconv.FormatInt(base+plus, 10)
	})
}

// SplitArgs splits a line into words by the quoting rules of redis-cli.
func SplitArgs(line string) ([]string, error) {
	var words []string
	for i := 0; ; {
		for i < len(line) && strings.IndexByte(" \t\r\n", line[i]) >= 0 {
			i++
		}
		if i == len(line) {
			return words, nil
		}
		word, next, err := splitWord(line, i)
		if err != nil {
			return nil, err
		}
		words = append(words, word)
		i = next
	}
}

func splitWord(line string, i int) (string, int, error) {
	var b strings.Builder
	for i < len(line) && strings.IndexByte(" \t\r\n", line[i]) < 0 {
		switch c := line[i]; c {
		case '"', '\'':
			end, err := quoted(&b, line, i+1, c)
			if err != nil {
				return "", 0, err
			}
			if end < len(line) && strings.IndexByte(" \t\r\n", line[end]) < 0 {
				return "", 0, fmt.Errorf("a closing quote must end the word: %s", line)
			}
			i = end
		default:
			b.WriteByte(c)
			i++
		}
	}
	return b.String(), i, nil
}

// quoted reads up to the closing quote and returns the position behind it.
func quoted(b *strings.Builder, line string, i int, quote byte) (int, error) {
	for i < len(line) {
		c := line[i]
		switch {
		case c == quote:
			return i + 1, nil
		case c == '\\' && quote == '\'' && i+1 < len(line) && line[i+1] == '\'':
			b.WriteByte('\'')
			i += 2
		case c == '\\' && quote == '"' && i+1 < len(line):
			if line[i+1] == 'x' && i+3 < len(line) {
				if v, err := strconv.ParseUint(line[i+2:i+4], 16, 8); err == nil {
					b.WriteByte(byte(v))
					i += 4
					continue
				}
			}
			b.WriteByte(unescape(line[i+1]))
			i += 2
		default:
			b.WriteByte(c)
			i++
		}
	}
	return 0, fmt.Errorf("unbalanced quotes: %s", line)
}

func unescape(c byte) byte {
	switch c {
	case 'n':
		return '\n'
	case 'r':
		return '\r'
	case 't':
		return '\t'
	case 'b':
		return '\b'
	case 'a':
		return '\a'
	}
	return c
}

// Quote writes s so that SplitArgs and redis-cli read it back. Long runs of
// one byte become a macro, so that a report stays readable.
func Quote(s string) string {
	if s != "" && strings.IndexFunc(s, func(r rune) bool {
		return !(r > ' ' && r < 0x7f) || strings.ContainsRune(`"'\`, r)
	}) < 0 && s[0] != '!' && s[0] != '@' && s[0] != '#' {
		return shorten(s)
	}
	var b strings.Builder
	b.WriteByte('"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			b.WriteByte('\\')
			b.WriteByte(c)
		case c == '\n':
			b.WriteString(`\n`)
		case c == '\r':
			b.WriteString(`\r`)
		case c == '\t':
			b.WriteString(`\t`)
		case c < ' ' || c >= 0x7f:
			fmt.Fprintf(&b, `\x%02x`, c)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}

func shorten(s string) string {
	const least = 64
	for at := 0; at < len(s); {
		end := at + 1
		for end < len(s) && s[end] == s[at] {
			end++
		}
		if end-at >= least {
			return s[:at] + fmt.Sprintf("@{%c*%d}", s[at], end-at) + shorten(s[end:])
		}
		at = end
	}
	return s
}
