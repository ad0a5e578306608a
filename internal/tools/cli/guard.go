package cli

import (
	"fmt"
	"strings"
)

// guardedKeys is how many keys make a command that goes over all of them worth a question.
const guardedKeys = 10_000

// guard asks the user at a terminal before a command that stops or empties a server with many keys. It reports whether
// to go on.
func (c *CLI) guard(editor Editor, args []string) bool {
	if !c.human || c.noGuard || c.conn == nil || c.conn.err != nil || c.inMulti {
		return true
	}
	harm := ""
	switch name := strings.ToLower(args[0]); {
	case name == "flushall" || name == "flushdb":
		harm = "deletes them"
	case name == "keys" && len(args) == 2 && strings.HasPrefix(args[1], "*"):
		harm = "stops the server while it lists them; SCAN does not"
	default:
		return true
	}
	size, err := c.conn.do("DBSIZE")
	if err != nil || size.IsError() || size.Int < guardedKeys {
		return true
	}
	fmt.Fprintf(c.out, "This database has %d keys, and %s %s.\n", size.Int, strings.ToUpper(args[0]), harm)
	c.out.Flush()
	answer, err := editor.ReadLine("Go on? (type 'yes' to accept): ")
	return err == nil && strings.EqualFold(strings.TrimSpace(answer), "yes")
}

// continued returns line with the lines that follow it as long as a quote is open, if it is a script that is typed at a
// terminal. It is empty if the user cancels it.
func (c *CLI) continued(editor Editor, line string) string {
	word, _, _ := strings.Cut(strings.ToLower(strings.TrimLeft(line, " ")), " ")
	if !c.human || c.ldb.active || word != "eval" && word != "eval_ro" && word != "function" && word != "script" {
		return line
	}
	for quote := openQuote(line); quote != 0; quote = openQuote(line) {
		more, err := editor.ReadLine("... ")
		if err != nil {
			return ""
		}
		end := "\n"
		if quote == '"' && !strings.HasSuffix(line, `\`) {
			end = `\n` // means the same there, and the history can keep it
		}
		line += end + more
	}
	return line
}

// openQuote returns the quote within which line ends, 0 if there is none.
func openQuote(line string) (quote byte) {
	for i := 0; i < len(line); i++ {
		switch ch := line[i]; {
		case quote != 0 && ch == '\\':
			i++
		case quote != 0 && ch == quote:
			quote = 0
		case quote == 0 && (ch == '"' || ch == '\''):
			quote = ch
		}
	}
	return quote
}
