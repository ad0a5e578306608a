package cli

import (
	"fmt"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/shell"
)

// printHelp prints what is known about a command or a group "@name".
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
	fmt.Fprintf(c.out, "\r\n  %s %s\r\n", paint("1", e.Name), paint("90", e.Params))
	fmt.Fprintf(c.out, "  %s %s\r\n", paint("33", "summary:"), e.Summary)
	if e.Since != "" {
		fmt.Fprintf(c.out, "  %s %s\r\n", paint("33", "since:"), e.Since)
	}
	if withGroup {
		fmt.Fprintf(c.out, "  %s %s\r\n", paint("33", "group:"), e.Group)
	}
}

// helpTable returns the entries, sorted by name: of the connected server, or else our own.
func (c *CLI) helpTable() shell.Help {
	if c.help != nil {
		return c.help
	}
	// Within a transaction the question would be queued and its answer taken for another's.
	if !c.inMulti && !c.ldb.active && c.connect(quietly) == nil {
		if docs, err := c.conn.do("COMMAND", "DOCS"); err == nil && !docs.IsError() {
			c.help = shell.NewHelp(docs)
		}
	}
	if c.help == nil {
		c.help = shell.BuiltinHelp()
	}
	return c.help
}

// ask asks the server while a line is typed. Within a transaction the question would be queued.
func (c *CLI) ask(args ...string) (resp.Value, error) {
	if c.conn == nil || c.inMulti {
		return resp.Value{}, errLost
	}
	return c.conn.do(args...)
}

// hint returns what may follow a line, "" if that is not known.
func (c *CLI) hint(line string) string {
	words, _ := c.split(line)
	return c.help.Hint(line, words)
}

// completions returns lines that begin with line: with the command, the option or the key completed.
func (c *CLI) completions(line string) []string {
	words, _ := c.split(line)
	return c.help.Completions(line, words, c.ask)
}
