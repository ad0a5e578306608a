package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
	"vermilion/internal/cmdtable"
	"vermilion/internal/observe/redact"
	"vermilion/internal/tools/remote"
)

// refreshPrompt rebuilds the prompt from the server address, the database, and the transaction and subscription state.
func (c *CLI) refreshPrompt() {
	prompt := "redis " + c.opt.Socket
	switch {
	case c.opt.Socket != "":
	case strings.Contains(c.host, ":"):
		prompt = net.JoinHostPort(c.host, strconv.Itoa(c.port))
	default:
		prompt = fmt.Sprintf("%s:%d", c.host, c.port)
	}
	if c.db != 0 {
		prompt += fmt.Sprintf("[%d]", c.db)
	}
	if c.inMulti {
		prompt += "(TX)"
	}
	if c.pubsub {
		prompt += "(subscribed mode)"
	}
	c.prompt = prompt + "> "
}

// currentPrompt returns the prompt to display.
func (c *CLI) currentPrompt() string {
	switch {
	case c.conn == nil:
		return "not connected> "
	case c.ldb.showPrompt:
		return "lua debugger> "
	}
	return c.prompt
}

// repl reads and runs lines until the end of input.
func (c *CLI) repl() error {
	c.interactive = true
	editor := c.newEditor()
	defer editor.Close()
	c.refreshPrompt()
	result := errExitOK // what the end of the input or QUIT returns
	for {
		c.out.Flush()
		line, err := editor.readLine(c.currentPrompt())
		switch {
		case err == io.EOF && c.pubsub && c.connect(forceReconnect) == nil:
			continue // in subscribed mode, Ctrl-D does not exit; it drops the subscriptions by reconnecting
		case err == io.EOF && c.isRefused() && !c.conn.isBusy && !c.isTyped():
			return c.refuse()
		case err == io.EOF:
			return result
		case err != nil:
			return fail("Reading from standard input: %s\n", errText(err))
		}
		line = c.readContinuation(editor, line)
		if line != "" {
			switch err := c.runLine(editor, line); {
			case errors.Is(err, errExitOK):
				return result
			case err != nil && !errors.Is(err, errConnLost):
				return err
			case err != nil && !c.isTyped():
				if result = asExit(err); c.opt.ExitOnError {
					return result
				}
			}
		}
		if err := c.readMessages(editor); err != nil {
			return err
		}
	}
}

// split splits a line into words.
func (c *CLI) split(line string) (args []string, ok bool) {
	if c.ldb.active {
		if args, ok = splitDebugLine(line); ok {
			return args, true
		}
	}
	return words.Strings(line)
}

// runLine runs one input line. Any error other than errConnLost ends the REPL.
func (c *CLI) runLine(editor Editor, line string) error {
	line, shell := c.cutShell(line)
	args, ok := c.split(line)
	if !ok {
		editor.addHistory(line)
		return c.rejectLine("Invalid argument(s)" + textfile.Hint(line))
	}
	if len(args) == 0 {
		return nil
	}
	command, repeat, ok := cutRepeatCount(args)
	if !ok {
		return c.rejectLine("Invalid redis-cli repeat command option value.")
	}
	if !isSensitive(command) {
		editor.addHistory(line + shell)
	}
	switch word := strings.ToLower(args[0]); {
	case word == "quit" || word == "exit":
		return errExitOK
	case strings.HasPrefix(word, ":"):
		c.setPreference(args, "")
	case word == "restart" && c.opt.Eval != "":
		return errRestart
	case word == "restart":
		fmt.Fprint(c.out, "Use 'restart' only in Lua debugging mode.\n")
	case word == "connect" && len(args) == 3:
		if parseInt(&c.port, args[2], 0, math.MaxUint16) != nil {
			c.port = 0 // later commands must not reach the previous server
		}
		c.host = remote.Unbracket(args[1])
		c.login = nil // its password was meant for the previous server
		return c.connect(forceReconnect)
	case word == "clear" && len(args) == 1:
		fmt.Fprint(c.out, "\x1b[H\x1b[2J")
	default:
		if !c.confirmDangerous(editor, command) {
			return nil
		}
		return c.withShellPipe(shell, func() error { return c.runTimed(command, repeat) })
	}
	return nil
}

// rejectLine reports a line that is no command, like an error reply.
func (c *CLI) rejectLine(reason string) error {
	if c.opt.ExitOnError && !c.isTyped() {
		return fail("%s\n", reason)
	}
	if c.output.isJSON() {
		fmt.Fprintln(c.stderr, reason)
	} else {
		fmt.Fprintln(c.out, reason)
	}
	return nil
}

// runTimed runs a command and prints the elapsed time if the command was slow.
func (c *CLI) runTimed(command []string, repeat int64) error {
	start := time.Now()
	err := c.execute(command, repeat)
	if c.ldb.ended {
		c.ldb.ended = false
		if c.conn != nil {
			err = c.readReply(false)
		}
		rollbackNote := " -- dataset changes rolled back"
		if c.opt.LDBSync {
			rollbackNote = ""
		}
		fmt.Fprintf(c.out, "\n(Lua debugging session ended%s)\n\n", rollbackNote)
		if err == nil {
			err = c.connect(forceReconnect) // the server closes the connection after a debugging session
		}
	}
	if took := time.Since(start); took >= 500*time.Millisecond && c.output == Standard {
		fmt.Fprintf(c.out, "(%.2fs)\n", took.Seconds())
	}
	return err
}

// cutRepeatCount removes a leading repeat count from a command, as in "5 INCR n". ok is false if the count is invalid.
func cutRepeatCount(args []string) (command []string, times int64, ok bool) {
	n, rest, inRange := scanInt(args[0])
	if len(args) == 1 || rest != "" {
		return args, 1, true
	}
	return args[1:], n, inRange && n > 0
}

// isSensitive reports whether a command may contain a password. Such commands are not added to the history.
func isSensitive(args []string) bool {
	var argv [][]byte
	for _, arg := range args {
		argv = append(argv, []byte(arg))
	}
	row := cmp.Or(cmdtable.ServerTable().Resolve(argv), cmdtable.SentinelTable().Resolve(argv))
	return row != nil && redact.HasSecrets(row, argv) // unknown commands are kept, since they may be those of a module
}

// setPreference runs a ":set" command. origin is the prefix for error messages.
func (c *CLI) setPreference(args []string, origin string) {
	if !strings.EqualFold(args[0], ":set") || len(args) < 2 {
		fmt.Fprintf(c.out, "%sunknown redis-cli internal command '%s'%s\n", origin, args[0], textfile.Hint(args[0]))
		return
	}
	switch strings.ToLower(args[1]) {
	case "hints":
		c.hints = true
	case "nohints":
		c.hints = false
	case "warnings":
		c.noConfirm = false
	case "nowarnings":
		c.noConfirm = true
	default:
		fmt.Fprintf(c.out, "%sunknown redis-cli preference '%s'%s\n", origin, args[1], textfile.Hint(args[1]))
	}
}
