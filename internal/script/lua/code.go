package lua

import (
	"strings"
	"unsafe"
)

// An Instruction of the interpreter: an operation with registers a, b and c, each in 8 bits, and a number d in 32.
//
//	| d                | c    | b    | a    | op   |
//	63                32     24     16      8      0
//
// Operands called k are indexes of constants. Where an operation may take either a register or a constant as b or c, d
// says which.
type Instruction uint64

// Op is what an instruction does.
type Op uint8

// The operations. Jumps continue at instruction d.
const (
	OpTrace      Op = iota // tells the debugger, then does the instruction in whose place it stands
	OpMove                 // a = b
	OpLoadK                // a = constant d
	OpLoadBool             // a = b != 0; if c != 0 the next instruction is left out
	OpLoadNil              // a ... b = nil
	OpGetUpvalue           // a = upvalue b
	OpGetGlobal            // a = global variable named by constant d
	OpGetTable             // a = b[c]
	OpGetConst             // a = b[constant c]
	OpGetField             // a = b[constant c], which is a text with the hash d
	OpSetGlobal            // global variable named by constant d = a
	OpSetUpvalue           // upvalue b = a
	OpSetTable             // a[b] = c; d: ConstantB, ConstantC
	OpSetField             // a[constant b] = c; the constant is a text with the hash d
	OpNewTable             // a = {}; b, c: codes of the numbers of elements and fields
	OpSelf                 // a+1 = b; a = b[c]; d: ConstantC

	OpAdd // a = b + c
	OpSub
	OpMul
	OpDiv
	OpMod
	OpPow
	OpAddK // the same with constant c, which is a number
	OpSubK
	OpMulK
	OpDivK
	OpModK

	OpCalculate // the same for other constants; d: ConstantB, ConstantC, and the operation from the third bit on

	OpUnm    // a = -b
	OpNot    // a = not b
	OpLen    // a = #b
	OpConcat // a = b .. ... .. c

	OpJump
	OpStep    // begins a loop whose jump back depends on a condition, and counts its turns
	OpEq      // if (b == c) == (a&1 != 0) then jump; a: also ConstantB<<1, ConstantC<<1
	OpLt      // the same for b < c
	OpLe      // the same for b <= c
	OpTest    // if a is as true as c then jump
	OpTestSet // if b is as true as c then a = b and jump

	OpCall     // a, ... = a(a+1, ...); b-1 arguments and c-1 results, or as many as there are if b or c is 0
	OpTailCall // return a(a+1, ...)
	OpReturn   // return a, ...; b-1 values, or as many as there are if b is 0
	OpForLoop  // a += a+2; if a is not beyond a+1 then a+3 = a and jump
	OpForNext  // the same if a+2 is 1
	OpForPrep  // a -= a+2 and jump
	OpForIn    // a+3, ... = a(a+1, a+2); c results; if a+3 is not nil then a+2 = a+3 and jump
	OpSetList  // a[d+i] = a+i for i from 1 to b, or to the last result if b is 0
	OpClose    // the upvalues from register a on get values of their own
	OpClosure  // a = a function with prototype d
	OpVararg   // a, ... = ...; b-1 values, or as many as there are if b is 0
)

// Bits of d that say which operand is a constant.
const (
	ConstantB = 1
	ConstantC = 2
)

func instruction(op Op, a, b, c, d int) Instruction {
	return Instruction(op) | Instruction(uint8(a))<<8 | Instruction(uint8(b))<<16 | Instruction(uint8(c))<<24 | Instruction(uint32(d))<<32
}

// Op is the operation.
func (i Instruction) Op() Op { return Op(i) }

// A is operand a.
func (i Instruction) A() uint8 { return uint8(i >> 8) }

// B is operand b.
func (i Instruction) B() uint8 { return uint8(i >> 16) }

// C is operand c.
func (i Instruction) C() uint8 { return uint8(i >> 24) }

// D is operand d.
func (i Instruction) D() int { return int(int32(i >> 32)) }

func (i Instruction) withOp(op Op) Instruction { return i&^0xff | Instruction(op) }
func (i Instruction) withA(a int) Instruction  { return i&^(0xff<<8) | Instruction(uint8(a))<<8 }
func (i Instruction) withB(b int) Instruction  { return i&^(0xff<<16) | Instruction(uint8(b))<<16 }
func (i Instruction) withC(c int) Instruction  { return i&^(0xff<<24) | Instruction(uint8(c))<<24 }
func (i Instruction) withD(d int) Instruction  { return i&0xffffffff | Instruction(uint32(d))<<32 }

// A Proto is a compiled function without its environment and upvalues. It never changes, so any number of states may
// run it at once.
type Proto struct {
	Code      []Instruction
	Constants []Value
	Protos    []*Proto // of the functions inside

	hashes    []uint32 // of the constants that are texts
	captures  []capture
	registers int // that the function needs
	params    int
	varargs   bool
	argTable  bool // the function gets a table arg with its further arguments

	// For errors and the debugger.
	source   string // as the caller of Compile named it
	name     string // how errors name it
	line     int    // where it begins; 0: it is the main function
	lines    []int32
	locals   []localVariable // by the place of their declaration
	upvalues []string        // their names
}

// bytes is the memory of the prototype, without those inside it.
func (p *Proto) bytes() int {
	return len(p.Code)*(int(unsafe.Sizeof(Instruction(0)))+4) + len(p.Constants)*(valueBytes+4) + len(p.locals)*int(unsafe.Sizeof(localVariable{}))
}

// capture says where a new function finds an upvalue: in a register of the function that makes it, or among its
// upvalues.
type capture struct {
	register bool
	index    uint8
}

// localVariable is seen by the instructions from start on and before end.
type localVariable struct {
	name       string
	start, end int32
}

// Registers is the number of registers that the function needs.
func (p *Proto) Registers() int { return p.registers }

// localName is the name of the variable that a register is for an instruction, or "".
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

const maxChunkName = 60 // bytes, with the zero at the end of C's texts

// chunkName is how errors name code: behind '=' or '@' is a name, anything else is its source. room is for how many
// bytes there is space.
func chunkName(source string, room int) string {
	if end := strings.IndexByte(source, 0); end >= 0 {
		source = source[:end]
	}
	switch {
	case source != "" && source[0] == '=':
		return source[1:min(len(source), room)]
	case source != "" && source[0] == '@':
		source, room = source[1:], room-len(" '...' ")-1
		if len(source) > room {
			return "..." + source[len(source)-room:]
		}
		return source
	}
	line := source
	if end := strings.IndexAny(source, "\r\n"); end >= 0 {
		line = source[:end]
	}
	line = line[:min(len(line), room-len(` [string "..."] `)-1)]
	if len(line) < len(source) {
		line += "..."
	}
	return `[string "` + line + `"]`
}
