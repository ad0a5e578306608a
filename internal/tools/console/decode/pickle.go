package decode

import (
	"encoding/binary"
	"math"
	"math/big"
	"slices"
)

// pickled is a list, dictionary or object under construction. The memo (pickle's table of back references) may refer to
// it before it is complete.
type pickled struct {
	list  []any
	dict  object
	class string // empty for a list or dictionary
	isMap bool
	state any // object state, set by BUILD
}

func (p *pickled) jsonValue() any {
	switch {
	case p.class != "":
		all := object{{"class", p.class}}
		if len(p.list) > 0 {
			all = append(all, field{"arguments", p.list})
		}
		if s, ok := p.state.(*pickled); ok && s.isMap {
			return append(append(all, s.dict...), p.dict...)
		}
		if p.state != nil {
			all = append(all, field{"state", p.state})
		}
		return append(all, p.dict...)
	case p.isMap:
		return p.dict
	}
	return p.list
}

// mark is the stack entry that the MARK opcode pushes.
type mark struct{}

// unpickler is the stack machine that executes a pickle; see Python's pickletools module for the opcodes. Where Python
// would call a function, unpickler only records the function's name and arguments.
type unpickler struct {
	*input
	stack []any
	memo  map[uint64]any
}

// pickle reads a Python pickle of protocol version 2 (introduced in Python 2.3) through 5.
func (in *input) pickle() any {
	if len(in.rest) < 3 || in.rest[0] != 0x80 || in.rest[1] > 5 || in.rest[len(in.rest)-1] != '.' {
		return in.fail()
	}
	in.take(2)
	p := &unpickler{input: in, memo: map[uint64]any{}}
	for in.err == nil {
		op := in.take(1)
		if len(op) == 1 && op[0] == '.' {
			return p.pop()
		}
		if len(op) == 1 && !p.execScalar(op[0]) && !p.execContainer(op[0]) {
			return in.fail()
		}
	}
	return nil
}

func (p *unpickler) push(v any) { p.stack = append(p.stack, v) }

func (p *unpickler) pop() any {
	if len(p.stack) == 0 {
		return p.fail()
	}
	v := p.stack[len(p.stack)-1]
	p.stack = p.stack[:len(p.stack)-1]
	return v
}

// popMark pops and returns the values above the topmost mark, and removes the mark.
func (p *unpickler) popMark() []any {
	for i := len(p.stack) - 1; i >= 0; i-- {
		if p.stack[i] == (mark{}) {
			all := slices.Clone(p.stack[i+1:])
			p.stack = p.stack[:i]
			return all
		}
	}
	p.fail()
	return nil
}

// top returns the list, dictionary or object on top of the stack.
func (p *unpickler) top() *pickled {
	if len(p.stack) > 0 {
		if v, ok := p.stack[len(p.stack)-1].(*pickled); ok {
			return v
		}
	}
	p.fail()
	return &pickled{}
}

// littleEndian reads a little-endian unsigned integer of size bytes.
func (p *unpickler) littleEndian(size int) uint64 {
	var all [8]byte
	copy(all[:], p.take(size))
	return binary.LittleEndian.Uint64(all[:])
}

func (p *unpickler) memoPut(at uint64) {
	if len(p.stack) == 0 {
		p.fail()
		return
	}
	p.memo[at] = p.stack[len(p.stack)-1]
}

func (p *unpickler) memoGet(at uint64) {
	v, ok := p.memo[at]
	if !ok {
		p.fail()
	}
	p.push(v)
}

// execScalar executes an opcode that pushes a constant or accesses the memo. It returns false for other opcodes.
func (p *unpickler) execScalar(op byte) bool {
	switch op {
	case 'N':
		p.push(nil)
	case 0x88, 0x89:
		p.push(op == 0x88)
	case 'K':
		p.push(p.littleEndian(1))
	case 'M':
		p.push(p.littleEndian(2))
	case 'J':
		p.push(int32(p.littleEndian(4)))
	case 0x8a:
		p.push(p.long(int(p.littleEndian(1))))
	case 0x8b:
		p.push(p.long(int(p.littleEndian(4))))
	case 'G':
		p.push(math.Float64frombits(p.bigEndian(8)))
	case 'U', 'C', 0x8c: // string or bytes with a one-byte length
		p.push(p.take(int(p.littleEndian(1))))
	case 'T', 'B', 'X':
		p.push(p.take(int(p.littleEndian(4))))
	case 0x8d, 0x8e, 0x96:
		p.push(p.take(int(p.littleEndian(8))))
	case 'q':
		p.memoPut(p.littleEndian(1))
	case 'r':
		p.memoPut(p.littleEndian(4))
	case 0x94:
		p.memoPut(uint64(len(p.memo)))
	case 'h':
		p.memoGet(p.littleEndian(1))
	case 'j':
		p.memoGet(p.littleEndian(4))
	case 0x95: // FRAME: the length is only a hint for buffering
		p.take(8)
	default:
		return false
	}
	return true
}

// long reads a little-endian two's complement integer of size bytes.
func (p *unpickler) long(size int) any {
	data := slices.Clone(p.take(size))
	slices.Reverse(data)
	n := new(big.Int).SetBytes(data)
	if len(data) > 0 && data[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(data))))
	}
	return n
}

// execContainer executes an opcode that builds a container or an object from the stack. It returns false for other
// opcodes.
func (p *unpickler) execContainer(op byte) bool {
	switch op {
	case '(':
		p.push(mark{})
	case ']', ')', 0x8f:
		p.push(&pickled{list: []any{}})
	case '}':
		p.push(&pickled{isMap: true, dict: object{}})
	case 'l', 't', 0x91:
		p.push(&pickled{list: p.popMark()})
	case 0x85, 0x86, 0x87: // TUPLE1 to TUPLE3
		all := make([]any, op-0x84)
		for i := range all {
			all[len(all)-1-i] = p.pop()
		}
		p.push(&pickled{list: all})
	case 'a':
		v := p.pop()
		p.extend([]any{v})
	case 'e', 0x90:
		p.extend(p.popMark())
	case 's':
		value := p.pop()
		p.set([]any{p.pop(), value})
	case 'u':
		p.set(p.popMark())
	case '0':
		p.pop()
	case 'c':
		p.push(p.line() + "." + p.line())
	case 0x93:
		name := p.pop()
		p.push(textOf(p.pop()) + "." + textOf(name))
	case 'R', 0x81: // REDUCE, NEWOBJ
		args, _ := p.pop().(*pickled)
		class := textOf(p.pop())
		if args == nil || class == "" {
			return false
		}
		p.push(&pickled{class: class, list: args.list})
	case 0x92:
		p.pop() // NEWOBJ_EX: drop the keyword arguments
		return p.execContainer(0x81)
	case 'b':
		state := p.pop() // BUILD: the state is usually a dictionary of attributes
		p.top().state = state
	default:
		return false
	}
	return true
}

func (p *unpickler) extend(all []any) {
	top := p.top()
	top.list = append(top.list, all...)
}

func (p *unpickler) set(pairs []any) {
	top := p.top()
	for i := 0; i+1 < len(pairs); i += 2 {
		top.dict = append(top.dict, field{pairs[i], pairs[i+1]})
	}
}

func (p *unpickler) line() string { return p.until('\n') }

func textOf(v any) string {
	switch v := v.(type) {
	case []byte:
		return string(v)
	case string:
		return v
	case *pickled:
		return v.class
	}
	return ""
}
