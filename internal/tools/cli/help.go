package cli

import (
	"fmt"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/shell"
)

// printHelp prints the help for a command or for a group ("@name").
func (c *CLI) printHelp(topic []string) {
	if len(topic) == 0 {
		c.printGeneralHelp()
		return
	}
	for _, e := range c.helpTable().Topic(topic) {
		c.printEntry(e, !strings.HasPrefix(topic[0], "@"))
	}
	c.out.WriteString("\r\n")
}

func (c *CLI) printEntry(e *shell.Entry, withGroup bool) {
	fmt.Fprintf(c.out, "\r\n  %s %s\r\n", colorize("1", e.Name), colorize("90", e.Params))
	fmt.Fprintf(c.out, "  %s %s\r\n", colorize("33", "summary:"), e.Summary)
	if e.Since != "" {
		fmt.Fprintf(c.out, "  %s %s\r\n", colorize("33", "since:"), e.Since)
	}
	if withGroup {
		fmt.Fprintf(c.out, "  %s %s\r\n", colorize("33", "group:"), e.Group)
	}
}

// helpTable returns the help entries, sorted by name. They come from the server's COMMAND DOCS if available, and
// otherwise from the built-in table.
func (c *CLI) helpTable() shell.Help {
	if c.help != nil {
		return c.help
	}
	// Do not send COMMAND DOCS inside MULTI, where it would be queued as part of the user's transaction.
	if !c.inMulti && !c.ldb.active && c.connect(quietConnect) == nil {
		if docs, err := c.conn.do("COMMAND", "DOCS"); err == nil && !docs.IsError() {
			c.help = shell.NewHelp(docs)
		}
	}
	if c.help == nil {
		c.help = shell.BuiltinHelp()
	}
	return c.help
}

// query sends a command on behalf of tab completion. It fails inside MULTI, where the command would be queued.
func (c *CLI) query(args ...string) (resp.Value, error) {
	if c.conn == nil || c.isRefused() || c.inMulti {
		return resp.Value{}, errConnLost
	}
	return c.conn.do(args...)
}

// hint returns the syntax of the arguments that may follow the partial command in line, or "" if the syntax is unknown.
func (c *CLI) hint(line string) string {
	words, _ := c.split(line)
	return c.help.Hint(line, words)
}

// completions returns the possible completions of the command, option or key at the end of line. Each result is the
// whole completed line.
func (c *CLI) completions(line string) []string {
	words, _ := c.split(line)
	return c.help.Completions(line, words, c.query)
}
