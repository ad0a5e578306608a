package cli

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"vermilion/internal/base/textfile"
)

// evalMode implements --eval. args holds the script's keys, then a comma, then the script's arguments.
func (c *CLI) evalMode(args []string) error {
	for {
		script, err := textfile.Read(c.opt.Eval)
		if err != nil {
			return fail("Can't open file '%s': %s\n", c.opt.Eval, errText(err))
		}
		call := evalCall(script, args)
		if !c.opt.LDB {
			return asExit(c.execute(call, c.opt.Repeat))
		}
		if err := c.debug(call); !errors.Is(err, errRestart) {
			return err
		}
	}
}

// evalCall builds the EVAL command for a script.
func evalCall(script string, args []string) []string {
	call := []string{"EVAL", script, ""}
	keys, comma := 0, false
	for _, arg := range args {
		if !comma && arg == "," {
			comma = true
			continue
		}
		call = append(call, arg)
		if !comma {
			keys++
		}
	}
	call[2] = strconv.Itoa(keys)
	return call
}

// debugger is the state of a session with the server's Lua debugger.
type debugger struct {
	active     bool // replies come from the debugger
	ended      bool // the session has ended; the script's own reply follows
	onEval     bool // SCRIPT DEBUG is on, so the next EVAL starts a session
	showPrompt bool // show the debugger's prompt
}

// errRestart requests that the script be run again.
var errRestart error = &exitError{text: "restart"}

// debug runs one --ldb session. It returns errRestart if the user requests a restart.
func (c *CLI) debug(call []string) error {
	c.ldb.active, c.output = true, Raw
	fmt.Fprint(c.out, "Lua debugging session started, please use:\n"+
		"quit    -- End the session.\n"+
		"restart -- Restart the script in debug mode again.\n"+
		"help    -- Show Lua script debugging commands.\n\n")
	debugMode := "yes"
	if c.opt.LDBSync {
		debugMode = "sync"
	}
	if c.conn == nil {
		if err := c.connect(forceReconnect); err != nil {
			return asExit(err)
		}
	}
	if _, err := c.conn.do("SCRIPT", "DEBUG", debugMode); err != nil {
		return fail("Error: %s\n", err)
	}
	if err := c.execute(call, c.opt.Repeat); err != nil {
		return asExit(err)
	}
	if !c.ldb.active {
		// The session ended immediately because the script does not compile.
		c.ldb.ended = false
		fmt.Fprint(c.out, "Eval debugging session can't start:\n")
		return asExit(c.readReply(false))
	}
	c.ldb.showPrompt = true
	if err := c.repl(); !errors.Is(err, errRestart) {
		return err
	}
	c.out.WriteByte('\n')
	if err := c.connect(forceReconnect); err != nil {
		return asExit(err)
	}
	return errRestart
}

// detectDebugSession detects a debugging session that the user starts by typing SCRIPT DEBUG and then EVAL.
func (c *CLI) detectDebugSession(name string, args []string) {
	switch {
	case name == "script" && len(args) == 3 && strings.EqualFold(args[1], "debug"):
		c.ldb.onEval = strings.EqualFold(args[2], "yes") || strings.EqualFold(args[2], "sync")
	case name == "eval" && c.ldb.onEval:
		c.ldb.active, c.output = true, Raw
	}
}

// appendDebuggerLine appends a colored line of debugger output to dst, and detects the end of the session.
func (c *CLI) appendDebuggerLine(dst []byte, line string) []byte {
	if strings.HasPrefix(line, "<endsession>") {
		c.ldb = debugger{ended: true}
		c.output = Standard
		c.refreshPrompt()
		return dst
	}
	if !strings.Contains(os.Getenv("TERM"), "xterm") {
		return append(dst, line...)
	}
	return append(dst, colorize(lineColor(line), line)...)
}

// lineColor returns the ANSI SGR attributes (weight, foreground, background) for a line of debugger output.
func lineColor(line string) string {
	color := "0;37;49"
	for _, kind := range []struct{ mark, color string }{
		{"<debug>", "1;37;49"}, {"<redis>", "0;32;49"}, {"<reply>", "0;36;49"}, {"<error>", "0;31;49"},
		{"<hint>", "1;37;49"}, {"<value>", "0;35;49"}, {"<retval>", "0;35;49"},
	} {
		if strings.Contains(line, kind.mark) {
			color = kind.color
		}
	}
	if len(line) > 4 && line[3] >= '0' && line[3] <= '9' {
		switch {
		case line[1] == '>':
			color = "0;33;49" // the current line
		case line[2] == '#':
			color = "1;37;49" // a breakpoint
		}
	}
	return color
}

// splitDebugLine splits the debugger commands "e" and "eval", keeping the Lua code as one argument. ok is false for
// other commands.
func splitDebugLine(line string) (args []string, ok bool) {
	for _, word := range []string{"e ", "eval "} {
		if lua, ok := strings.CutPrefix(line, word); ok {
			return []string{strings.TrimRight(word, " "), lua}, true
		}
	}
	return nil, false
}
