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

// Debugger stops a script at its lines and takes commands from the client that debugs it: SCRIPT DEBUG.
type Debugger struct {
	// Talk sends lines and waits for a command. ok is false if the client is gone: then the script runs to its end.
	Talk func(lines []string) (command []string, ok bool)

	source  []string
	breaks  []int
	line    int  // at which the script is
	step    bool // stop at the next line, and show commands with their replies
	called  bool // redis.breakpoint was called
	talking bool // a command is being run: its code is not debugged
	began   time.Time
	longest time.Duration // that it runs without stopping; 0: without end
	most    int           // bytes of a value that are shown; 0: all
	hinted  bool          // that this can be changed
	lines   []string      // to be sent
}

const (
	maxBreaks    = 64
	shownBytes   = 256
	leastShown   = 60
	linesAround  = 5
	shownDepth   = 10
	debuggedFile = "user_script"
)

// NewDebugger debugs a script, which stops before its first line, and later where it has run for too long.
func NewDebugger(body string, longest time.Duration, talk func([]string) ([]string, bool)) *Debugger {
	return &Debugger{
		Talk: talk, source: strings.Split(strings.TrimRight(body, "\r\n"), "\n"), step: true, most: shownBytes, longest: longest, began: time.Now(),
	}
}

// End returns the lines that are still to be sent when the script has ended.
func (d *Debugger) End() []string { return append(d.lines, "<endsession>") }

func (d *Debugger) say(format string, args ...any) {
	d.lines = append(d.lines, fmt.Sprintf(format, args...))
}

// sayShort is say for what may be long.
func (d *Debugger) sayShort(text string) {
	if d.most == 0 || len(text) <= d.most {
		d.lines = append(d.lines, text)
		return
	}
	d.lines = append(d.lines, text[:d.most]+" ...")
	if !d.hinted {
		d.hinted = true
		d.say("<hint> The above reply was trimmed. Use 'maxlen 0' to disable trimming.")
	}
}

// debug is called before each line of a script that is debugged.
func (m *machine) debug(t *lua.Thread, source string, line int) {
	d := m.run.Debug
	if d == nil || d.talking || source != debuggedFile {
		return
	}
	m.thread = t
	d.line = line
	reason := "step over"
	switch {
	case d.called:
		reason = "redis.breakpoint() called"
	case slices.Contains(d.breaks, line):
		reason = "break point"
	case d.step:
	case d.longest > 0 && time.Since(d.began) > d.longest:
		reason = "timeout reached, infinite loop?"
	default:
		return
	}
	d.step, d.called = false, false
	d.say("* Stopped at %d, stop reason = %s", line, reason)
	d.saySource(line)
	m.converse(d)
	d.began = time.Now()
}

// converse runs commands until one lets the script go on.
func (m *machine) converse(d *Debugger) {
	d.talking = true
	defer func() { d.talking = false }()
	for {
		lines := d.lines
		d.lines = nil
		command, ok := d.Talk(lines)
		if !ok {
			d.step, d.breaks = false, nil
			m.run.Debug = nil // now it is a script like others, which can be slow and be killed
			return
		}
		name, args := strings.ToLower(command[0]), command[1:]
		for _, long := range []string{"step", "next", "continue", "trace", "maxlen", "break", "eval", "abort", "redis", "print", "list", "whole", "help"} {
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
			m.answer(d, name, args)
		}
	}
}

// answer runs a command that leaves the script where it is.
func (m *machine) answer(d *Debugger, name string, args []string) {
	switch {
	case name == "h":
		d.lines = append(d.lines, debuggerHelp...)
	case name == "t":
		m.trace(d)
	case name == "m":
		d.limit(args)
	case name == "b":
		d.setBreaks(args)
	case name == "e":
		m.evaluate(d, strings.Join(args, " "))
	case name == "r" && len(args) > 0:
		m.runCommand(d, args)
	case name == "p" && len(args) == 1:
		m.printOne(d, args[0])
	case name == "p":
		m.printLocals(d)
	case name == "l":
		around, context := d.line, linesAround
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
		d.say("<error> Unknown debugger command or wrong number of arguments.")
	default:
		d.say("<error> Unknown Redis Lua debugger command or wrong number of arguments.")
	}
}

func (d *Debugger) list(from, to int) {
	for line := max(from, 1); line <= min(to, len(d.source)); line++ {
		d.saySource(line)
	}
}

func (d *Debugger) saySource(line int) {
	mark := []byte("   ")
	if line == d.line {
		copy(mark, "->")
	}
	if slices.Contains(d.breaks, line) {
		mark[2] = '#'
	}
	text := "<out of range source code line>"
	if line >= 1 && line <= len(d.source) {
		text = d.source[line-1]
	}
	d.say("%s%-3d %s", mark, line, text)
}

func (d *Debugger) limit(args []string) {
	if len(args) == 1 {
		d.hinted = true
		d.most, _ = strconv.Atoi(args[0])
		if d.most != 0 {
			d.most = max(d.most, leastShown)
		}
	}
	if d.most == 0 {
		d.say("<value> replies are unlimited.")
	} else {
		d.say("<value> replies are truncated at %d bytes.", d.most)
	}
}

func (d *Debugger) setBreaks(args []string) {
	if len(args) == 0 {
		if len(d.breaks) == 0 {
			d.say("No breakpoints set. Use 'b <line>' to add one.")
			return
		}
		d.say("%d breakpoints set:", len(d.breaks))
		for _, line := range d.breaks {
			d.saySource(line)
		}
	}
	for _, arg := range args {
		line, err := strconv.Atoi(arg)
		at := slices.Index(d.breaks, max(line, -line))
		switch {
		case err != nil:
			d.say("Invalid argument:'%s'", arg)
		case line == 0:
			d.breaks = nil
			d.say("All breakpoints removed.")
		case line < 0 && at >= 0:
			d.breaks = slices.Delete(d.breaks, at, at+1)
			d.say("Breakpoint removed.")
		case line < 0:
			d.say("No breakpoint in the specified line.")
		case len(d.breaks) == maxBreaks:
			d.say("Too many breakpoints set.")
		case line > len(d.source):
			d.say("Wrong line number.")
		default:
			if at < 0 {
				d.breaks = append(d.breaks, line)
			}
			d.list(line-1, line+1)
		}
	}
}

// trace shows where the running functions were called.
func (m *machine) trace(d *Debugger) {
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
			d.say("%s %s:", from, name)
			d.saySource(line)
		}
		from = "From"
	}
}

// evaluate runs code that sees globals only, and shows its value.
func (m *machine) evaluate(d *Debugger, code string) {
	p, err := lua.Compile("return "+code, "@ldb_eval")
	if err != nil {
		if p, err = lua.Compile(code, "@ldb_eval"); err != nil {
			d.say("<error> %s", err)
			return
		}
	}
	v, failed := m.thread.Run(m.Bind(p))
	if failed != nil {
		text, _ := failureText(failed.Value)
		d.say("<error> %s", strings.TrimPrefix(text, "ERR "))
		return
	}
	d.sayShort("<retval> " + describeValue(v, 0))
}

// runCommand runs a command of Redis; it shows itself.
func (m *machine) runCommand(d *Debugger, args []string) {
	values := make([]lua.Value, len(args))
	for i, a := range args {
		values[i] = lua.String(a)
	}
	d.step = true
	_, _ = m.thread.Run(m.function(func(c call) int { return command(c, false) }).AsFunction(), values...)
	d.step = false
}

// showCall shows a command that the script runs while it is looked at step by step.
func (d *Debugger) showCall(args [][]byte) {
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

func (m *machine) printOne(d *Debugger, name string) {
	for level := 0; ; level++ {
		locals, ok := m.thread.Locals(level)
		if !ok {
			break
		}
		for _, l := range locals {
			if l.Name == name {
				d.sayShort("<value> " + describeValue(l.Value, 0))
				return
			}
		}
	}
	if name == "KEYS" || name == "ARGV" {
		d.sayShort("<value> " + describeValue(m.Globals.Field(name), 0))
		return
	}
	d.say("No such variable.")
}

func (m *machine) printLocals(d *Debugger) {
	locals, _ := m.thread.Locals(0)
	for _, l := range locals {
		d.sayShort("<value> " + l.Name + " = " + describeValue(l.Value, 0))
	}
	if len(locals) == 0 {
		d.say("No local variables in the current context.")
	}
}

// describeValue is a value as the debugger shows it.
func describeValue(v lua.Value, depth int) string {
	if depth == shownDepth {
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

// describeReply is a command's reply as the debugger shows it.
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
	if len(list) == 0 && size(t) != 0 {
		return describeValue(v, 0) // a type of RESP3
	}
	return "[" + strings.Join(list, ",") + "]"
}

var debuggerHelp = []string{
	"Commands of the debugger, by their first letter or in full:",
	"help                 Show this text.",
	"step, next           Run this line and stop at the next one.",
	"continue             Run until a breakpoint.",
	"list [line] [count]  Show the source around a line, 0 being the present one.",
	"whole                Show the whole source.",
	"print [variable]     Show a local variable, KEYS or ARGV, or all local variables.",
	"break [line ...]     Show the breakpoints or add some; with -line remove one, with 0 all.",
	"trace                Show where the running functions were called.",
	"eval <code>          Run some Lua, which sees no local variables.",
	"redis <command>      Run a command of Redis.",
	"maxlen [bytes]       Show no more of a value; 0 is all of it.",
	"abort                End the script. What it has changed stays.",
	"A script can call redis.debug(value, ...) to show values here, and redis.breakpoint() to stop.",
}
