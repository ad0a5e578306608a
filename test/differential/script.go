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

// Mode determines how the replies to a step are compared.
type Mode string

// The package documentation describes the modes.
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

// Action is the kind of a step.
type Action string

// Command is the default action. The others correspond to the script directives of the same names.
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

// Step is one action to perform on both servers.
type Step struct {
	Line   int // line number in the script; 0 if generated
	Conn   string
	Action Action
	Mode   Mode
	Near   int64 // tolerance for the modes Near and Code
	Argv   []string
}

// String formats the step as a script line. For a plain command, the line is also valid input for redis-cli.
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

// Script is a parsed script file.
type Script struct {
	Steps   []Step
	Only    int    // 2 or 3 to run with only that RESP version; 0 for both
	Cluster bool   // run the servers as cluster nodes
	Real    string // name of the reference server, as defined in package oracletest
	Logs    bool   // enable AOF, because a step reads the file
	// Recorded is set if the reference replies are stored in files next to the script, because the required server
	// version is not available as an installable package.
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

// ParseScript parses a script. An error message starts with the line number.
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
			if err != nil || (n != 2 && n != 3) {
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

// parseLine returns the steps for one line: a single step, or several if the line has !repeat.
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

// expand expands the macros in word. The argument i is the value of @{i}.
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
			end, err := readQuoted(&b, line, i+1, c)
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

// readQuoted decodes a quoted string into b and returns the index after the closing quote.
func readQuoted(b *strings.Builder, line string, i int, quote byte) (int, error) {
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

// Quote quotes s for SplitArgs and redis-cli. In a string that needs no quotes, long runs of one byte are replaced by a
// macro to keep reports readable.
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
	const minRun = 64
	for at := 0; at < len(s); {
		end := at + 1
		for end < len(s) && s[end] == s[at] {
			end++
		}
		if end-at >= minRun {
			return s[:at] + fmt.Sprintf("@{%c*%d}", s[at], end-at) + shorten(s[end:])
		}
		at = end
	}
	return s
}
