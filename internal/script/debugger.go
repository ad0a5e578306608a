package script

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/words"
	"vermilion/internal/script/lua"
)

// Debugger is the Lua debugger behind SCRIPT DEBUG (LDB in Redis). It pauses a script between lines and executes the
// client's debugger commands.
type Debugger struct {
	// Exchange sends lines to the client and waits for the next command. ok is false if the client has disconnected;
	// the script then runs to completion.
	Exchange func(lines []string) (command []string, ok bool)

	source           []string
	breakpoints      []int
	line             int  // current line
	step             bool // stop at the next line, and show Redis commands and their replies
	breakpointCalled bool // redis.breakpoint was called
	// a debugger command is executing, so the debugger must not stop in any Lua code that the command runs
	inREPL  bool
	began   time.Time
	timeout time.Duration // pause the script after it has run this long; 0 means never
	maxLen  int           // maximum bytes shown per value; 0 means unlimited
	// the hint about the maxlen command has been shown, or the user has already used that command
	maxLenHintShown bool
	lines           []string // pending output
}

const (
	maxBreakpoints = 64
	defaultMaxLen  = 256
	minMaxLen      = 60
	contextLines   = 5
	maxPrintDepth  = 10
	debuggedFile   = "user_script"
)

// NewDebugger returns a debugger for the script whose source code is body. The debugger pauses the script before its
// first line, and again whenever the script has run uninterrupted for the duration timeout.
func NewDebugger(body string, timeout time.Duration, exchange func([]string) ([]string, bool)) *Debugger {
	return &Debugger{
		Exchange: exchange, source: strings.Split(strings.TrimRight(body, "\r\n"), "\n"), step: true,
		maxLen: defaultMaxLen, timeout: timeout, began: time.Now(),
	}
}

// End returns the remaining output after the script has finished.
func (d *Debugger) End() []string { return append(d.lines, "<endsession>") }

func (d *Debugger) printf(format string, args ...any) {
	d.lines = append(d.lines, fmt.Sprintf(format, args...))
}

// printTruncated queues a line of output, truncated to maxLen.
func (d *Debugger) printTruncated(text string) {
	if d.maxLen == 0 || len(text) <= d.maxLen {
		d.lines = append(d.lines, text)
		return
	}
	d.lines = append(d.lines, text[:d.maxLen]+" ...")
	if !d.maxLenHintShown {
		d.maxLenHintShown = true
		d.printf("<hint> The above reply was trimmed. Use 'maxlen 0' to disable trimming.")
	}
}

// onLine is the trace hook, called before each line of a script that is being debugged.
func (m *vm) onLine(t *lua.Thread, source string, line int) {
	d := m.run.Debug
	if d == nil || d.inREPL || source != debuggedFile {
		return
	}
	m.thread = t
	d.line = line
	reason := "step over"
	switch {
	case d.breakpointCalled:
		reason = "redis.breakpoint() called"
	case slices.Contains(d.breakpoints, line):
		reason = "break point"
	case d.step:
	case d.timeout > 0 && time.Since(d.began) > d.timeout:
		reason = "timeout reached, infinite loop?"
	default:
		return
	}
	d.step, d.breakpointCalled = false, false
	d.printf("* Stopped at %d, stop reason = %s", line, reason)
	d.printSourceLine(line)
	m.repl(d)
	d.began = time.Now()
}

// repl executes debugger commands until one of them resumes the script.
func (m *vm) repl(d *Debugger) {
	d.inREPL = true
	defer func() { d.inREPL = false }()
	for {
		lines := d.lines
		d.lines = nil
		command, ok := d.Exchange(lines)
		if !ok {
			d.step, d.breakpoints = false, nil
			m.run.Debug = nil // continue as a normal script, so that SCRIPT KILL can stop it
			return
		}
		name, args := strings.ToLower(command[0]), command[1:]
		for _, long := range []string{"step", "next", "continue", "trace", "maxlen", "break", "eval", "abort", "redis",
			"print", "list", "whole", "help"} {
			if name == long {
				name = name[:1]
			}
		}
		if name == "server" {
			name = "r"
		}
		switch name {
		case "s", "n":
			d.step = true
			return
		case "c":
			return
		case "a":
			m.thread.Throw(m.errorTable("ERR script aborted for user request", false))
		default:
			m.runDebuggerCommand(d, name, args)
		}
	}
}

// runDebuggerCommand executes a debugger command that does not resume the script.
func (m *vm) runDebuggerCommand(d *Debugger, name string, args []string) {
	switch {
	case name == "h":
		d.lines = append(d.lines, debuggerHelp...)
	case name == "t":
		m.trace(d)
	case name == "m":
		d.setMaxLen(args)
	case name == "b":
		d.setBreakpoints(args)
	case name == "e":
		m.evaluate(d, strings.Join(args, " "))
	case name == "r" && len(args) > 0:
		m.runCommand(d, args)
	case name == "p" && len(args) == 1:
		m.printVariable(d, args[0])
	case name == "p":
		m.printLocals(d)
	case name == "l":
		around, context := d.line, contextLines
		if len(args) > 0 {
			if n, _ := strconv.Atoi(args[0]); n > 0 {
				around = n
			}
		}
		if len(args) > 1 {
			context, _ = strconv.Atoi(args[1])
		}
		d.list(around-context, around+context)
	case name == "w":
		d.list(1, len(d.source))
	case m.valkey:
		d.printf("<error> Unknown debugger command or wrong number of arguments.")
	default:
		d.printf("<error> Unknown Redis Lua debugger command or wrong number of arguments.")
	}
}

func (d *Debugger) list(from, to int) {
	for line := max(from, 1); line <= min(to, len(d.source)); line++ {
		d.printSourceLine(line)
	}
}

func (d *Debugger) printSourceLine(line int) {
	mark := []byte("   ")
	if line == d.line {
		copy(mark, "->")
	}
	if slices.Contains(d.breakpoints, line) {
		mark[2] = '#'
	}
	text := "<out of range source code line>"
	if line >= 1 && line <= len(d.source) {
		text = d.source[line-1]
	}
	d.printf("%s%-3d %s", mark, line, text)
}

func (d *Debugger) setMaxLen(args []string) {
	if len(args) == 1 {
		d.maxLenHintShown = true
		d.maxLen, _ = strconv.Atoi(args[0])
		if d.maxLen != 0 {
			d.maxLen = max(d.maxLen, minMaxLen)
		}
	}
	if d.maxLen == 0 {
		d.printf("<value> replies are unlimited.")
	} else {
		d.printf("<value> replies are truncated at %d bytes.", d.maxLen)
	}
}

// setBreakpoints implements the break command, which lists, adds or removes breakpoints.
func (d *Debugger) setBreakpoints(args []string) {
	if len(args) == 0 {
		if len(d.breakpoints) == 0 {
			d.printf("No breakpoints set. Use 'b <line>' to add one.")
			return
		}
		d.printf("%d breakpoints set:", len(d.breakpoints))
		for _, line := range d.breakpoints {
			d.printSourceLine(line)
		}
	}
	for _, arg := range args {
		line, err := strconv.Atoi(arg)
		at := slices.Index(d.breakpoints, max(line, -line))
		switch {
		case err != nil:
			d.printf("Invalid argument:'%s'", arg)
		case line == 0:
			d.breakpoints = nil
			d.printf("All breakpoints removed.")
		case line < 0 && at >= 0:
			d.breakpoints = slices.Delete(d.breakpoints, at, at+1)
			d.printf("Breakpoint removed.")
		case line < 0:
			d.printf("No breakpoint in the specified line.")
		case len(d.breakpoints) == maxBreakpoints:
			d.printf("Too many breakpoints set.")
		case line > len(d.source):
			d.printf("Wrong line number.")
		default:
			if at < 0 {
				d.breakpoints = append(d.breakpoints, line)
			}
			d.list(line-1, line+1)
		}
	}
}

// trace prints a backtrace.
func (m *vm) trace(d *Debugger) {
	from := "In"
	for level := 0; ; level++ {
		source, line, ok := m.thread.Where(level)
		if !ok {
			return
		}
		if source == "@"+debuggedFile {
			name := m.thread.CalledAs(level)
			if name == "" {
				name = "top level"
			}
			d.printf("%s %s:", from, name)
			d.printSourceLine(line)
		}
		from = "From"
	}
}

// evaluate implements the eval command, which runs Lua code and prints its value. The code can access only global
// variables.
func (m *vm) evaluate(d *Debugger, code string) {
	p, err := lua.Compile("return "+code, "@ldb_eval")
	if err != nil {
		if p, err = lua.Compile(code, "@ldb_eval"); err != nil {
			d.printf("<error> %s", err)
			return
		}
	}
	v, luaErr := m.thread.Run(m.Bind(p))
	if luaErr != nil {
		text, _ := errorText(luaErr.Value)
		d.printf("<error> %s", strings.TrimPrefix(text, "ERR "))
		return
	}
	d.printTruncated("<retval> " + describeValue(v, 0))
}

// runCommand runs a Redis command. It enables step mode for the duration of the call, so that the command and its reply
// are printed.
func (m *vm) runCommand(d *Debugger, args []string) {
	values := make([]lua.Value, len(args))
	for i, a := range args {
		values[i] = lua.String(a)
	}
	d.step = true
	_, _ = m.thread.Run(m.function(func(c call) int { return redisCall(c, false) }).AsFunction(), values...)
	d.step = false
}

// printCall prints a Redis command that the script runs in step mode.
func (d *Debugger) printCall(args [][]byte) {
	text := "<redis>"
	for i, a := range args {
		if i == 10 {
			text += fmt.Sprintf(" ... (%d more)", len(args)-i-1)
			break
		}
		text += " " + string(a)
	}
	d.lines = append(d.lines, text)
}

func (m *vm) printVariable(d *Debugger, name string) {
	for level := 0; ; level++ {
		locals, ok := m.thread.Locals(level)
		if !ok {
			break
		}
		for _, l := range locals {
			if l.Name == name {
				d.printTruncated("<value> " + describeValue(l.Value, 0))
				return
			}
		}
	}
	if name == "KEYS" || name == "ARGV" {
		d.printTruncated("<value> " + describeValue(m.Globals.Field(name), 0))
		return
	}
	d.printf("No such variable.")
}

func (m *vm) printLocals(d *Debugger) {
	locals, _ := m.thread.Locals(0)
	for _, l := range locals {
		d.printTruncated("<value> " + l.Name + " = " + describeValue(l.Value, 0))
	}
	if len(locals) == 0 {
		d.printf("No local variables in the current context.")
	}
}

// describeValue formats a Lua value for the debugger.
func describeValue(v lua.Value, depth int) string {
	if depth == maxPrintDepth {
		return "<max recursion level reached! Nested table?>"
	}
	switch v.Type() {
	case lua.TypeString:
		text, _ := v.AsString()
		return string(words.AppendQuoted(nil, text))
	case lua.TypeNumber:
		f, _ := v.AsNumber()
		return string(lua.AppendGeneral(nil, f, 6))
	case lua.TypeTable:
		var list, fields []string
		isArray := true
		for k, e := range v.AsTable().All {
			text := describeValue(e, depth+1)
			isArray = isArray && k == lua.Number(float64(len(list)+1))
			list = append(list, text)
			fields = append(fields, "["+describeValue(k, depth+1)+"]="+text)
		}
		if !isArray {
			list = fields
		}
		return "{" + strings.Join(list, "; ") + "}"
	case lua.TypeFunction, lua.TypeUserdata, lua.TypeThread:
		kind, at, _ := strings.Cut(v.String(), ": ")
		return `"` + kind + "@" + at + `"`
	}
	return v.String()
}

// describeReply formats a command's reply for the debugger.
func describeReply(v lua.Value) string {
	t := v.AsTable()
	if t == nil {
		if v == lua.False {
			return "NULL"
		}
		return describeValue(v, 0)
	}
	if text, ok := t.Field("ok").AsString(); ok {
		return string(words.AppendQuoted(nil, "+"+text))
	}
	if text, ok := t.Field("err").AsString(); ok {
		return string(words.AppendQuoted(nil, "-"+text))
	}
	var list []string
	for i := 1; i <= t.Len(); i++ {
		list = append(list, describeReply(t.Index(i)))
	}
	if len(list) == 0 && countEntries(t) != 0 {
		return describeValue(v, 0) // not an array, but a table that represents a RESP3 type such as a map or a double
	}
	return "[" + strings.Join(list, ",") + "]"
}

var debuggerHelp = []string{
	"Debugger commands (each can be abbreviated to its first letter):",
	"help                 Show this help.",
	"step, next           Run this line and stop at the next one.",
	"continue             Run until a breakpoint.",
	"list [line] [count]  Show the source around a line; 0 means the current line.",
	"whole                Show the whole source.",
	"print [variable]     Show a local variable, KEYS or ARGV, or all local variables.",
	"break [line ...]     List or add breakpoints; -line removes one, 0 removes all.",
	"trace                Show a backtrace.",
	"eval <code>          Run Lua code. It cannot access local variables.",
	"redis <command>      Run a Redis command.",
	"maxlen [bytes]       Truncate values to this length; 0 means no limit.",
	"abort                Stop the script. Its changes are not rolled back.",
	"A script can call redis.debug(value, ...) to show values here, and redis.breakpoint() to stop.",
}
