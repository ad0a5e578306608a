package script

import (
	"slices"

	"vermilion/internal/script/lua"
)

// KeysOf tells where a command has its keys: at the arguments first, first+step, ... last, the name being argument 0,
// and last counted from the end if it is negative. first is 0 if it touches no data. ok is false if it may touch more,
// or if words among its arguments decide about that.
type KeysOf func(command string) (first, last, step int, ok bool)

// A confined script touches no data but the keys it was given, and ends soon, whatever its arguments are. So it can run
// beside others, which could not be undone later. Most scripts are short, and written for clusters, where they may do
// no more:
//
//	if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
//
// The confiner finds out by following the script's instructions on all ways, and noting what may be in each register.
// It takes calls of commands by name with keys in their places, harmless functions of the library, and loops that turn
// a thousand times at most or over KEYS and ARGV, not in each other. A thousand turns are soon enough: Redis, too,
// looks only every 100,000 instructions whether a script is slow. A script that the confiner does not understand is
// none: one that makes functions, or calls what it has taken from a table.
type confiner struct {
	*lua.Proto
	keysOf KeysOf
	states [][]content // of the registers before each instruction; nil: nothing leads there
	todo   []int       // instructions whose state has changed
}

// content is what a register may hold.
type content struct {
	role
	constant int // of aText and aNumber: which it is; of aLibrary and aFunction: its place in libraries or functions
}

type role uint8

const (
	unknown   role = iota // anything: a confined script may not use it
	data                  // a value that is no function, neither KEYS nor ARGV, and no table that contains one
	aKey                  // an element of KEYS
	aText                 // a constant
	aNumber               // a constant
	aCount                // #KEYS or #ARGV or less
	keysTable             // KEYS
	argvTable             // ARGV
	aLibrary
	aFunction // harmless
	theCall   // redis.call or redis.pcall
	unpacking // function unpack
	iterating // function ipairs
	overKeys  // what ipairs(KEYS) has returned
	overArgv  // what ipairs(ARGV) has returned
	allKeys   // here begin as many keys as there are
	allData   // here begins any number of values
)

func (c content) isData() bool { return c.role >= data && c.role <= aCount }

const (
	maxConfined = 2000 // instructions of a confined script
	maxTurns    = 1000 // of a loop, by the numbers in it
)

// confined says whether a script is.
func confined(p *lua.Proto, keysOf KeysOf) bool {
	if keysOf == nil || len(p.Protos) > 0 || len(p.Code) > maxConfined || !loopsEnd(p) {
		return false
	}
	c := confiner{Proto: p, keysOf: keysOf, states: make([][]content, len(p.Code)), todo: []int{0}}
	c.states[0] = make([]content, p.Registers()+1)
	for len(c.todo) > 0 {
		pc := c.todo[len(c.todo)-1]
		c.todo = c.todo[:len(c.todo)-1]
		if !c.follow(pc) {
			return false
		}
	}
	return true
}

// loopsEnd says that all jumps back belong to for loops, and no loop is in another one.
func loopsEnd(p *lua.Proto) bool {
	end := -1 // of the last loop
	for pc, i := range p.Code {
		if !i.Jumps() || i.D() > pc {
			continue
		}
		if op := i.Op(); op != lua.OpForLoop && op != lua.OpForNext && op != lua.OpForIn || i.D() <= end {
			return false
		}
		end = pc
	}
	return true
}

// lead notes that a way leads to an instruction with some contents of the registers.
func (c *confiner) lead(pc int, from []content) {
	to := c.states[pc]
	if to == nil {
		c.states[pc] = slices.Clone(from)
		c.todo = append(c.todo, pc)
		return
	}
	changed := false
	for i := range to {
		if to[i] == from[i] {
			continue
		}
		both := content{}
		if to[i].isData() && from[i].isData() {
			both.role = data
		}
		changed = changed || to[i] != both
		to[i] = both
	}
	if changed {
		c.todo = append(c.todo, pc)
	}
}

// follow looks at an instruction, and says whether it is harmless.
func (c *confiner) follow(pc int) bool {
	r := slices.Clone(c.states[pc])
	i := c.Code[pc]
	a := int(i.A())
	next := pc + 1
	switch i.Op() {
	case lua.OpReturn:
		return true
	case lua.OpJump:
		next = i.D()
	case lua.OpEq, lua.OpLt, lua.OpLe, lua.OpTest:
		c.lead(i.D(), r)
	case lua.OpTestSet:
		set := slices.Clone(r)
		set[a] = r[i.B()]
		c.lead(i.D(), set)
	case lua.OpForPrep:
		if !c.isBound(r[a]) || !c.isBound(r[a+1]) || !c.isStep(r[a+2]) {
			return false
		}
		next = i.D()
	case lua.OpForLoop, lua.OpForNext:
		r[a+3] = content{role: data}
		c.lead(i.D(), r)
	case lua.OpForIn:
		if r[a].role != overKeys && r[a].role != overArgv {
			return false
		}
		body := slices.Clone(r)
		for n := range int(i.C()) {
			body[a+3+n] = content{role: data}
		}
		if i.C() > 1 && r[a].role == overKeys {
			body[a+4].role = aKey
		}
		c.lead(i.D(), body)
	case lua.OpLoadBool:
		r[a] = content{role: data}
		next += min(int(i.C()), 1)
	case lua.OpCall, lua.OpTailCall:
		if !c.call(r, i) {
			return false
		}
	default:
		if !c.compute(r, i) {
			return false
		}
	}
	c.lead(next, r)
	return true
}

// compute does what an instruction does that neither jumps nor calls.
func (c *confiner) compute(r []content, i lua.Instruction) bool {
	a, b := int(i.A()), int(i.B())
	result := content{role: data}
	switch op := i.Op(); op {
	case lua.OpMove:
		result = r[b]
	case lua.OpLoadK:
		result = content{aText, i.D()}
		if c.Constants[i.D()].Type() == lua.TypeNumber {
			result.role = aNumber
		}
	case lua.OpLoadNil:
		for ; a < b; a++ {
			r[a] = result
		}
	case lua.OpNewTable, lua.OpNot:
	case lua.OpGetGlobal:
		name, _ := c.Constants[i.D()].AsString()
		result = global(name)
	case lua.OpGetTable, lua.OpGetConst, lua.OpGetField:
		result = c.field(r, i)
	case lua.OpSetField:
		return r[a].role == data && r[i.C()].isData()
	case lua.OpSetTable:
		return r[a].role == data && c.operand(r, b, i.D()&lua.ConstantB) && c.operand(r, int(i.C()), i.D()&lua.ConstantC)
	case lua.OpSetList:
		return r[a].role == data && c.arguments(r, a+1, b)
	case lua.OpSelf:
		name, isText := c.Constants[i.C()].AsString()
		if !r[b].isData() || i.D()&lua.ConstantC == 0 || !isText {
			return false
		}
		r[a+1] = r[b]
		result = member("string", name)
	case lua.OpLen:
		if r[b].role == keysTable || r[b].role == argvTable {
			result.role = aCount
		} else if !r[b].isData() {
			return false
		}
	case lua.OpUnm:
		return c.set(r, a, result, r[b].isData())
	case lua.OpConcat:
		return c.set(r, a, result, c.arguments(r, b, int(i.C())-b+2))
	case lua.OpAdd, lua.OpSub, lua.OpMul, lua.OpDiv, lua.OpMod, lua.OpPow, lua.OpCalculate:
		return c.set(r, a, result, c.operand(r, b, i.D()&lua.ConstantB) && c.operand(r, int(i.C()), i.D()&lua.ConstantC))
	case lua.OpAddK, lua.OpSubK, lua.OpMulK, lua.OpDivK, lua.OpModK:
		if f, _ := c.Constants[i.C()].AsNumber(); (op == lua.OpSubK || op == lua.OpDivK) && r[b].role == aCount && f >= 1 && f <= maxTurns {
			result.role = aCount // #ARGV - 1, #ARGV / 2
		}
		return c.set(r, a, result, r[b].isData())
	default:
		return false
	}
	return c.set(r, a, result, result.role != unknown)
}

func (c *confiner) set(r []content, a int, to content, ok bool) bool {
	r[a] = to
	return ok
}

// operand says that an operand, a constant or a register, is data.
func (c *confiner) operand(r []content, i, isConstant int) bool {
	return isConstant != 0 || r[i].isData()
}

// field is b[c].
func (c *confiner) field(r []content, i lua.Instruction) content {
	if i.Op() == lua.OpGetTable && !r[i.C()].isData() {
		return content{}
	}
	switch table := r[i.B()]; table.role {
	case keysTable:
		return content{role: aKey}
	case argvTable:
		return content{role: data}
	case aLibrary:
		if i.Op() == lua.OpGetField {
			name, _ := c.Constants[i.C()].AsString()
			return member(libraries[table.constant], name)
		}
		return content{}
	default:
		if table.isData() {
			return content{role: data}
		}
		return content{}
	}
}

// isBound says that a loop from or to a value has few turns.
func (c *confiner) isBound(v content) bool {
	if v.role == aNumber {
		f, _ := c.Constants[v.constant].AsNumber()
		return f >= 0 && f <= maxTurns
	}
	return v.role == aCount
}

// isStep says that a loop comes to its end by such steps.
func (c *confiner) isStep(v content) bool {
	if v.role != aNumber {
		return false
	}
	f, _ := c.Constants[v.constant].AsNumber()
	return f >= 1 || f <= -1
}

// libraries are the tables of the library whose functions may be harmless.
var libraries = []string{"redis", "cjson", "cmsgpack", "struct", "math", "string", "table"}

// harmless are the functions that scripts may call, because they return no function, change no table that lasts, and
// take little time.
var harmless = map[string]bool{
	"assert": true, "error": true, "next": true, "tonumber": true, "tostring": true, "type": true,
	"redis.error_reply": true, "redis.log": true, "redis.replicate_commands": true, "redis.sha1hex": true, "redis.status_reply": true,
	"cjson.decode": true, "cjson.encode": true, "cmsgpack.pack": true, "cmsgpack.unpack": true, "struct.pack": true, "struct.unpack": true,
	"math.abs": true, "math.ceil": true, "math.floor": true, "math.max": true, "math.min": true, "math.fmod": true, "math.pow": true, "math.sqrt": true,
	"string.byte": true, "string.char": true, "string.format": true, "string.len": true, "string.lower": true, "string.sub": true, "string.upper": true,
	"table.concat": true, "table.insert": true, "table.remove": true,
}

// readable are fields that are no functions.
var readable = map[string]bool{
	"redis.LOG_DEBUG": true, "redis.LOG_VERBOSE": true, "redis.LOG_NOTICE": true, "redis.LOG_WARNING": true, "math.huge": true, "cjson.null": true,
}

// global is what a global variable holds.
func global(name string) content {
	switch name {
	case "KEYS":
		return content{role: keysTable}
	case "ARGV":
		return content{role: argvTable}
	case "unpack":
		return content{role: unpacking}
	case "ipairs":
		return content{role: iterating}
	}
	if name == "server" {
		name = "redis"
	}
	if i := slices.Index(libraries, name); i >= 0 {
		return content{aLibrary, i}
	}
	if harmless[name] {
		return content{role: aFunction}
	}
	return content{}
}

// member is what a field of a library holds.
func member(library, name string) content {
	full := library + "." + name
	switch {
	case full == "redis.call" || full == "redis.pcall":
		return content{role: theCall}
	case harmless[full]:
		return content{role: aFunction}
	case readable[full]:
		return content{role: data}
	}
	return content{}
}

// call looks at the call of a function.
func (c *confiner) call(r []content, i lua.Instruction) bool {
	a, b := int(i.A()), int(i.B())
	result := content{role: data}
	list := r[min(a+1, len(r)-1)].role
	switch f := r[a].role; {
	case (f == unpacking || f == iterating) && b == 2 && (list == keysTable || list == argvTable):
		switch {
		case f == iterating && list == keysTable:
			result.role = overKeys
		case f == iterating:
			result.role = overArgv
		case list == keysTable:
			result.role = aKey
		}
	case f == theCall:
		if !c.command(r, a+1, b) {
			return false
		}
	case f == aFunction || f == unpacking:
		if !c.arguments(r, a+1, b) {
			return false
		}
	default:
		return false
	}
	if i.C() == 0 { // all results
		switch result.role {
		case aKey:
			result.role = allKeys
		case data:
			result.role = allData
		default:
			return false
		}
		r[a] = result
		return true
	}
	for n := range int(i.C()) - 1 {
		r[a+n] = result
	}
	return true
}

// arguments says that n-1 values from a register on are data; if n is 0, those up to where all results of something
// begin.
func (c *confiner) arguments(r []content, from, n int) bool {
	if n == 0 {
		for ; r[from].role != allKeys && r[from].role != allData; from++ {
			if !r[from].isData() {
				return false
			}
		}
		return true
	}
	for _, v := range r[from : from+n-1] {
		if !v.isData() {
			return false
		}
	}
	return true
}

// command looks at the arguments of redis.call.
func (c *confiner) command(r []content, from, n int) bool {
	if !c.arguments(r, from, n) || n == 1 || r[from].role != aText {
		return false
	}
	name, _ := c.Constants[r[from].constant].AsString()
	first, last, step, ok := c.keysOf(name)
	if !ok || first == 0 {
		return ok
	}
	open := n == 0
	args := n - 1
	if open {
		for args = 0; r[from+args].isData(); args++ {
		}
	}
	switch {
	case last >= 0:
	case !open:
		last += args
	case last == -1 && step == 1 && r[from+args].role == allKeys:
		last = args - 1
	default:
		return false
	}
	for i := first; i <= last; i += step {
		if i >= args || r[from+i].role != aKey {
			return false
		}
	}
	return true
}
