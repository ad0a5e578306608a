package cli

import (
	"fmt"
	"strings"
)

// confirmMinKeys is the database size, in keys, from which KEYS, FLUSHDB and FLUSHALL require confirmation.
const confirmMinKeys = 10_000

// confirmDangerous prompts an interactive user before a command that blocks or empties a large database. It reports
// whether to run the command.
func (c *CLI) confirmDangerous(editor Editor, args []string) bool {
	if !c.atTerminal || c.noConfirm || c.conn == nil || c.conn.err != nil || c.inMulti {
		return true
	}
	effect := ""
	switch name := strings.ToLower(args[0]); {
	case name == "flushall" || name == "flushdb":
		effect = "deletes all of them"
	case name == "keys" && len(args) == 2 && strings.HasPrefix(args[1], "*"):
		effect = "blocks the server while listing them; use SCAN instead"
	default:
		return true
	}
	size, err := c.conn.do("DBSIZE")
	if err != nil || size.IsError() || size.Int < confirmMinKeys {
		return true
	}
	fmt.Fprintf(c.out, "This database has %d keys, and %s %s.\n", size.Int, strings.ToUpper(args[0]), effect)
	c.out.Flush()
	answer, err := editor.readLine("Continue? (type 'yes' to accept): ")
	return err == nil && strings.EqualFold(strings.TrimSpace(answer), "yes")
}

// readContinuation supports multi-line scripts at a terminal. As long as the input has an unclosed quote, it reads and
// appends more lines. It returns the complete input, or "" if the user cancels.
func (c *CLI) readContinuation(editor Editor, line string) string {
	word, _, _ := strings.Cut(strings.ToLower(strings.TrimLeft(line, " ")), " ")
	if !c.atTerminal || c.ldb.active ||
		(word != "eval" && word != "eval_ro" && word != "function" && word != "script") {
		return line
	}
	for quote := openQuote(line); quote != 0; quote = openQuote(line) {
		more, err := editor.readLine("... ")
		if err != nil {
			return ""
		}
		end := "\n"
		if quote == '"' && !strings.HasSuffix(line, `\`) {
			end = `\n` // inside double quotes, this escape means a newline and keeps the history entry on one line
		}
		line += end + more
	}
	return line
}

// openQuote returns the quote character that is unclosed at the end of line, or 0.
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
