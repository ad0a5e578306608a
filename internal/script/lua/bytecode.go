package lua

import (
	"strings"
	"unsafe"
)

// An Instruction is one bytecode instruction: an 8-bit opcode, three 8-bit operands a, b and c (usually registers), and
// a 32-bit operand d.
//
//	| d                | c    | b    | a    | op   |
//	63                32     24     16      8      0
//
// Some opcodes accept either a register or a constant index as b or c. The flags [ConstantB] and [ConstantC] then mark
// the constants.
type Instruction uint64

// Op is an opcode.
type Op uint8

// Opcodes. In the comments, a, b and c stand for registers unless noted, and a+1 is the register after a. "d: ..."
// lists the flags stored in operand d. The target of a jump is the absolute instruction index d.
const (
	OpTrace      Op = iota // calls the trace hook, then executes the real instruction at this pc
	OpMove                 // a = b
	OpLoadK                // a = constant d
	OpLoadBool             // a = b != 0; if c != 0, skip the next instruction
	OpLoadNil              // a ... b = nil
	OpGetUpvalue           // a = upvalue b
	OpGetGlobal            // a = global variable named by constant d
	OpGetTable             // a = b[c]
	OpGetConst             // a = b[constant c]
	OpGetField             // a = b[constant c]; the constant is a string with hash d
	OpSetGlobal            // global variable named by constant d = a
	OpSetUpvalue           // upvalue b = a
	OpSetTable             // a[b] = c; d: ConstantB, ConstantC
	OpSetField             // a[constant b] = c; the constant is a string with hash d
	// a = {}; b and c are the sizes of the array part and the hash part, as encoded by encodeSize
	OpNewTable
	OpSelf // a+1 = b; a = b[c]; d: ConstantC

	OpAdd // a = b + c
	OpSub
	OpMul
	OpDiv
	OpMod
	OpPow
	OpAddK // a = b + numeric constant c
	OpSubK
	OpMulK
	OpDivK
	OpModK

	// arithmetic with constant operands that OpAddK to OpModK do not cover; d: opcode<<2 | ConstantB | ConstantC
	OpArith

	OpUnm    // a = -b
	OpNot    // a = not b
	OpLen    // a = #b
	OpConcat // a = b .. ... .. c

	OpJump
	OpStep // starts a repeat loop; counts each iteration so that the loop can be interrupted
	// jump if the result of b == c equals the lowest bit of a; the next two bits of a are ConstantB and ConstantC
	OpEq
	OpLt      // like OpEq, for b < c
	OpLe      // like OpEq, for b <= c
	OpTest    // if truth(a) == (c != 0) then jump
	OpTestSet // if truth(b) == (c != 0) then a = b and jump

	OpCall     // a, ... = a(a+1, ...), with b-1 arguments and c-1 results; 0 in b or c means a variable number
	OpTailCall // return a(a+1, ...)
	OpReturn   // return a, ...; b-1 values, or all up to the stack top if b is 0
	// numeric "for" loop with index a, limit a+1 and step a+2: add the step to the index and, unless the index has
	// passed the limit, copy it to a+3 and jump
	OpForLoop
	OpForNext // OpForLoop specialized for a step of 1
	OpForPrep // starts a numeric "for" loop: subtract the step a+2 from the index a, and jump to the loop instruction
	OpForIn   // a+3, ... = a(a+1, a+2); c results; if a+3 is not nil then a+2 = a+3 and jump
	// stores the b registers after a in the table a, at the indexes d+1 to d+b; if b is 0, stores all up to the stack
	// top
	OpSetList
	OpClose   // closes the upvalues for registers a and above
	OpClosure // a = closure of prototype d
	OpVararg  // copies b-1 varargs to the registers from a on, or all varargs if b is 0
)

// Flags that mark operand b or c as a constant index.
const (
	ConstantB = 1
	ConstantC = 2
)

func makeInstruction(op Op, a, b, c, d int) Instruction {
	return Instruction(op) | Instruction(uint8(a))<<8 | Instruction(uint8(b))<<16 | Instruction(uint8(c))<<24 |
		Instruction(uint32(d))<<32
}

// Op returns the opcode.
func (i Instruction) Op() Op { return Op(i) }

// A returns operand a.
func (i Instruction) A() uint8 { return uint8(i >> 8) }

// B returns operand b.
func (i Instruction) B() uint8 { return uint8(i >> 16) }

// C returns operand c.
func (i Instruction) C() uint8 { return uint8(i >> 24) }

// D returns operand d.
func (i Instruction) D() int { return int(int32(i >> 32)) }

func (i Instruction) withOp(op Op) Instruction { return i&^0xff | Instruction(op) }
func (i Instruction) withA(a int) Instruction  { return i&^(0xff<<8) | Instruction(uint8(a))<<8 }
func (i Instruction) withB(b int) Instruction  { return i&^(0xff<<16) | Instruction(uint8(b))<<16 }
func (i Instruction) withC(c int) Instruction  { return i&^(0xff<<24) | Instruction(uint8(c))<<24 }
func (i Instruction) withD(d int) Instruction  { return i&0xffffffff | Instruction(uint32(d))<<32 }

// A Proto is a function prototype: compiled code without an environment or upvalues. It is immutable, so any number of
// states may run it concurrently.
type Proto struct {
	Code      []Instruction
	Constants []Value
	Protos    []*Proto // prototypes of nested functions

	hashes    []uint32 // hashes of the string constants, parallel to Constants
	captures  []upvalueDesc
	registers int // frame size
	params    int
	varargs   bool
	argTable  bool // the function receives its varargs in the table arg, as in Lua 5.0

	// Debug information.
	source   string // the source argument of Compile
	name     string // the chunk name shown in error messages
	line     int    // first line of the function; 0 for the main chunk
	lines    []int32
	locals   []localVariable // in order of declaration
	upvalues []string        // upvalue names
}

// bytes returns the memory used by the prototype, excluding nested prototypes.
func (p *Proto) bytes() int {
	return len(p.Code)*(int(unsafe.Sizeof(Instruction(0)))+4) + len(p.Constants)*(valueBytes+4) +
		len(p.locals)*int(unsafe.Sizeof(localVariable{}))
}

// upvalueDesc describes where a new closure finds an upvalue: in a register of the enclosing function, or among that
// function's upvalues.
type upvalueDesc struct {
	register bool
	index    uint8
}

// localVariable is the debug information for a local variable, which is in scope for instructions in [start, end).
type localVariable struct {
	name       string
	start, end int32
}

// Registers returns the number of registers that the function needs.
func (p *Proto) Registers() int { return p.registers }

// Params returns the number of named parameters, which occupy the first registers.
func (p *Proto) Params() int { return p.params }

// Size returns the approximate memory in bytes of the prototype and all prototypes nested in it.
func (p *Proto) Size() int {
	n := int(unsafe.Sizeof(*p)) + p.bytes()
	for _, k := range p.Constants {
		if k.isString() {
			n += len(k.text())
		}
	}
	for _, inner := range p.Protos {
		n += inner.Size()
	}
	return n
}

// localName returns the name of the local variable held in register at instruction pc, or "".
func (p *Proto) localName(pc, register int) string {
	for _, l := range p.locals {
		if int(l.start) > pc {
			break
		}
		if pc < int(l.end) {
			register--
			if register < 0 {
				return l.name
			}
		}
	}
	return ""
}

const maxChunkName = 60 // bytes, including C's terminating NUL

// chunkName formats a chunk's source string for error messages, like luaO_chunkid. A source that starts with '=' or '@'
// is a name; any other source is the code itself. The result is shortened as in C, where size is the length of the
// output buffer.
func chunkName(source string, size int) string {
	if end := strings.IndexByte(source, 0); end >= 0 {
		source = source[:end]
	}
	switch {
	case source != "" && source[0] == '=':
		return source[1:min(len(source), size)]
	case source != "" && source[0] == '@':
		source, size = source[1:], size-len(" '...' ")-1
		if len(source) > size {
			return "..." + source[len(source)-size:]
		}
		return source
	}
	line := source
	if end := strings.IndexAny(source, "\r\n"); end >= 0 {
		line = source[:end]
	}
	line = line[:min(len(line), size-len(` [string "..."] `)-1)]
	if len(line) < len(source) {
		line += "..."
	}
	return `[string "` + line + `"]`
}
