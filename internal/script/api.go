package script

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/script/lua"
)

// scriptFunctions are functions of the table redis that only scripts have.
var scriptFunctions = []named{
	{"breakpoint", breakpoint},
	{"debug", debugValues},
	{"replicate_commands", func(c call) int { return c.Return(lua.True) }},
}

// breakpoint stops a script that is debugged at its next line, and says whether it is.
func breakpoint(c call) int {
	if c.m.run == nil || c.m.run.Debug == nil {
		return c.Return(lua.False)
	}
	c.m.run.Debug.called = true
	return c.Return(lua.True)
}

// debugValues shows values in the debugger.
func debugValues(c call) int {
	if c.m.run == nil || c.m.run.Debug == nil {
		return 0
	}
	var values []string
	for i := 1; i <= c.Len(); i++ {
		values = append(values, describeValue(c.Arg(i), 0))
	}
	d := c.m.run.Debug
	d.say("<debug> line %d: %s", d.line, strings.Join(values, ", "))
	return 0
}

// api makes the table redis.
func (m *machine) api(server Server) *lua.Table {
	t := lua.NewTable(0, 0)
	m.add(t, []named{
		{"call", func(c call) int { return command(c, true) }},
		{"pcall", func(c call) int { return command(c, false) }},
	})
	m.describe(t, server)
	m.add(t, []named{{"setresp", setResp}, {"sha1hex", sha1Hex}, {"error_reply", errorReply}, {"status_reply", statusReply}, {"set_repl", setRepl}})
	for _, place := range []struct {
		name string
		to   Repl
	}{{"REPL_NONE", 0}, {"REPL_AOF", ReplAOF}, {"REPL_SLAVE", ReplReplicas}, {"REPL_REPLICA", ReplReplicas}, {"REPL_ALL", ReplAll}} {
		t.SetField(place.name, lua.Number(float64(place.to)))
	}
	m.add(t, []named{{"acl_check_cmd", aclCheckCommand}})
	return t
}

// Server is what code is told of the server.
type Server struct {
	Redis  string // the version of Redis that it is
	Valkey string // the version of Valkey that it is; "": it is none

	Deprecated bool // code may call getfenv, setfenv and newproxy
}

// describe adds what libraries see while they are loaded, too.
func (m *machine) describe(t *lua.Table, server Server) {
	m.add(t, []named{{"log", log}})
	for i, name := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		t.SetField(name, lua.Number(float64(i)))
	}
	setVersion(t, "REDIS", server.Redis)
	m.valkey = server.Valkey != ""
	if m.valkey {
		t.SetField("SERVER_NAME", lua.String("valkey"))
		setVersion(t, "VALKEY", server.Valkey)
	}
}

// setVersion adds a version as a text and as a number, which has a byte for each part.
func setVersion(t *lua.Table, of, version string) {
	number := 0
	for part := range strings.SplitSeq(version, ".") {
		n, _ := lua.ParseNumber(part)
		number = number<<8 | int(n)
	}
	t.SetField(of+"_VERSION_NUM", lua.Number(float64(number)))
	t.SetField(of+"_VERSION", lua.String(version))
}

// openScripts readies a machine for scripts.
func (m *machine) openScripts(server Server) {
	redis := m.api(server)
	m.add(redis, scriptFunctions)
	m.open(redis, server)
}

// refuse raises an error as functions of the table redis do: a table, without a position in its text.
func (c call) refuse(text string) int {
	c.Throw(c.m.refusal(text))
	return 0
}

// refusal returns the table that refuse raises.
func (m *machine) refusal(text string) lua.Value {
	if m.valkey {
		text = valkeyWords.Replace(text)
	}
	return m.errorTable("ERR "+text, false)
}

// valkeyWords puts Valkey's words into the texts of errors.
var valkeyWords = strings.NewReplacer("redis.", "server.", "this redis lib call", "this call",
	"Lua redis lib command arguments", "Command arguments")

// running raises an error unless code of a script or function runs.
func (c call) running(name string) {
	if c.m.run == nil {
		c.refuse("redis." + name + " can only be called inside a script invocation")
	}
}

// arguments returns the arguments of the call as a command line, in memory of the machine. The error is a text.
func (c call) arguments() (args [][]byte, wrong string) {
	m, n := c.m, c.Len()
	if n == 0 {
		return nil, "Please specify at least one argument for this redis lib call"
	}
	m.bytes, m.ends = m.bytes[:0], m.ends[:0]
	for i := 1; i <= n; i++ {
		v := c.Arg(i)
		if text, ok := v.AsString(); ok {
			m.bytes = append(m.bytes, text...)
		} else if f, ok := v.AsNumber(); ok {
			m.bytes = num.AppendDouble(m.bytes, f+0) // minus zero becomes 0, which commands take for an integer
		} else {
			return nil, "Lua redis lib command arguments must be strings or integers"
		}
		m.ends = append(m.ends, len(m.bytes))
	}
	m.args = m.args[:0]
	for i, from := 0, 0; i < n; i++ {
		m.args = append(m.args, m.bytes[from:m.ends[i]:m.ends[i]])
		from = m.ends[i]
	}
	return m.args, ""
}

// keepBytes is for how much a machine keeps memory from one command to the next.
const keepBytes = 64 << 10

func (m *machine) dropArguments() {
	if cap(m.bytes) > keepBytes {
		m.bytes = nil
	}
	if cap(m.args) > keepBytes/32 {
		m.args, m.ends = nil, nil
	}
}

// command is redis.call, or redis.pcall, which returns errors.
func command(c call, raise bool) int {
	m := c.m
	if m.run == nil {
		return c.refuse("redis.call/pcall can only be called inside a script invocation")
	}
	args, wrong := c.arguments()
	if wrong != "" {
		if raise {
			return c.refuse(wrong)
		}
		return c.Return(m.refusal(wrong))
	}
	debugger := m.run.Debug
	if debugger != nil && debugger.step {
		debugger.showCall(args)
	}
	m.Hosting = true
	reply := m.run.Host.Call(args, m.run.proto)
	m.Hosting = false
	m.dropArguments()
	p := parser{m: m, in: reply}
	v := p.value()
	if debugger != nil && debugger.step {
		debugger.sayShort("<reply> " + describeReply(v))
	}
	if raise && reply[0] == '-' {
		c.Throw(v)
	}
	return c.Return(v)
}

func aclCheckCommand(c call) int {
	c.running("acl_check_cmd")
	args, wrong := c.arguments()
	if wrong != "" {
		return c.refuse(wrong)
	}
	known, complete, allowed := c.m.run.Host.Allowed(args)
	switch {
	case !known:
		return c.refuse("Invalid command passed to redis.acl_check_cmd()")
	case !complete:
		return c.refuse("Wrong number of args for redis.acl_check_cmd()")
	}
	return c.Return(lua.Bool(allowed))
}

// errorReply is redis.error_reply: a text without a code word gets ERR.
func errorReply(c call) int {
	text, ok := c.Arg(1).AsString()
	if !ok || c.Len() != 1 {
		return c.Return(c.m.errorTable("ERR wrong number or type of arguments", false))
	}
	return c.Return(c.m.errorTable(withCode(strings.Trim(strings.TrimPrefix(text, "-"), "\r\n")), false))
}

func statusReply(c call) int {
	text, ok := c.Arg(1).AsString()
	if !ok || c.Len() != 1 {
		return c.Return(c.m.errorTable("ERR wrong number or type of arguments", false))
	}
	t := c.m.NewTable(0, 0)
	t.SetField("ok", lua.String(text))
	return c.Return(t.Value())
}

func sha1Hex(c call) int {
	if c.Len() != 1 {
		return c.refuse("wrong number of arguments")
	}
	const block = 64 << 10 // between two of which the script can be ended
	text, _ := c.text(1)
	if len(text) <= block {
		sum := hash([]byte(text))
		return c.Return(c.m.Bytes(sum[:]))
	}
	sum := sha1.New()
	for len(text) > 0 {
		n := min(len(text), block)
		sum.Write([]byte(text[:n])) // never fails
		text = text[n:]
		c.Work(n >> 4)
	}
	return c.Return(lua.String(hex.EncodeToString(sum.Sum(nil))))
}

func log(c call) int {
	if c.Len() < 2 {
		return c.refuse("redis.log() requires two arguments or more.")
	}
	level, ok := c.Arg(1).ToNumber()
	if !ok {
		return c.refuse("First argument must be a number (log level).")
	}
	if level <= -1 || level >= 4 {
		return c.refuse("Invalid log level.")
	}
	var words []string
	for i := 2; i <= c.Len(); i++ {
		if text, ok := c.text(i); ok {
			words = append(words, text)
		}
	}
	c.m.log(int(level), strings.Join(words, " "))
	return 0
}

// log puts a line into the log of the host that runs the code, or of the caller that loads it.
func (m *machine) log(level int, text string) {
	switch {
	case m.run != nil:
		m.run.Host.Log(level, text)
	case m.loading != nil && m.loading.log != nil:
		m.loading.log(level, text)
	}
}

func setRepl(c call) int {
	c.running("set_repl")
	if c.Len() != 1 {
		return c.refuse("redis.set_repl() requires one argument.")
	}
	f, _ := c.Arg(1).ToNumber()
	to := Repl(lua.Integer(f))
	if to&^ReplAll != 0 {
		return c.refuse("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	c.m.run.Host.SetRepl(to)
	return 0
}

func setResp(c call) int {
	c.running("setresp")
	if c.Len() != 1 {
		return c.refuse("redis.setresp() requires one argument.")
	}
	f, _ := c.Arg(1).ToNumber()
	proto := int(lua.Integer(f))
	if proto != 2 && proto != 3 {
		return c.refuse("RESP version must be 2 or 3.")
	}
	c.m.run.proto = proto
	return 0
}
