package decode

import (
	"encoding/binary"
	"math"
	"math/big"
	"slices"
)

// pickled is a list, a dictionary or an object while it is made: other parts may already refer to it.
type pickled struct {
	list  []any
	dict  object
	class string // of an object; "": a list or dictionary
	isMap bool
	state any // of an object
}

func (p *pickled) shown() any {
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

// mark separates the elements of what is being made from what is below them.
type mark struct{}

// pickler is the stack machine that a pickle is a program for. Where Python would call a function, it notes its name.
type pickler struct {
	*input
	stack []any
	memo  map[uint64]any
}

// pickle reads pickles from protocol 2 on, which Python has written since version 2.3.
func (in *input) pickle() any {
	if len(in.rest) < 3 || in.rest[0] != 0x80 || in.rest[1] > 5 || in.rest[len(in.rest)-1] != '.' {
		return in.fail()
	}
	in.take(2)
	p := &pickler{input: in, memo: map[uint64]any{}}
	for in.err == nil {
		op := in.take(1)
		if len(op) == 1 && op[0] == '.' {
			return p.pop()
		}
		if len(op) == 1 && !p.constant(op[0]) && !p.collect(op[0]) {
			return in.fail()
		}
	}
	return nil
}

func (p *pickler) push(v any) { p.stack = append(p.stack, v) }

func (p *pickler) pop() any {
	if len(p.stack) == 0 {
		return p.fail()
	}
	v := p.stack[len(p.stack)-1]
	p.stack = p.stack[:len(p.stack)-1]
	return v
}

// marked returns what was pushed since the last mark.
func (p *pickler) marked() []any {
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

// top is the list, dictionary or object that the next elements belong to.
func (p *pickler) top() *pickled {
	if len(p.stack) > 0 {
		if v, ok := p.stack[len(p.stack)-1].(*pickled); ok {
			return v
		}
	}
	p.fail()
	return &pickled{}
}

// little reads an unsigned number of so many bytes, the least significant first.
func (p *pickler) little(size int) uint64 {
	var all [8]byte
	copy(all[:], p.take(size))
	return binary.LittleEndian.Uint64(all[:])
}

func (p *pickler) remember(at uint64) {
	if len(p.stack) == 0 {
		p.fail()
		return
	}
	p.memo[at] = p.stack[len(p.stack)-1]
}

func (p *pickler) recall(at uint64) {
	v, ok := p.memo[at]
	if !ok {
		p.fail()
	}
	p.push(v)
}

// constant runs an operation that pushes a value, or that reads or writes the memo.
func (p *pickler) constant(op byte) bool {
	switch op {
	case 'N':
		p.push(nil)
	case 0x88, 0x89:
		p.push(op == 0x88)
	case 'K':
		p.push(p.little(1))
	case 'M':
		p.push(p.little(2))
	case 'J':
		p.push(int32(p.little(4)))
	case 0x8a:
		p.push(p.long(int(p.little(1))))
	case 0x8b:
		p.push(p.long(int(p.little(4))))
	case 'G':
		p.push(math.Float64frombits(p.number(8)))
	case 'U', 'C', 0x8c: // a text or bytes with a length of one byte
		p.push(p.take(int(p.little(1))))
	case 'T', 'B', 'X':
		p.push(p.take(int(p.little(4))))
	case 0x8d, 0x8e, 0x96:
		p.push(p.take(int(p.little(8))))
	case 'q':
		p.remember(p.little(1))
	case 'r':
		p.remember(p.little(4))
	case 0x94:
		p.remember(uint64(len(p.memo)))
	case 'h':
		p.recall(p.little(1))
	case 'j':
		p.recall(p.little(4))
	case 0x95: // a frame, which says how much to read at once
		p.take(8)
	default:
		return false
	}
	return true
}

// long is an integer of any length, in the complement of two.
func (p *pickler) long(size int) any {
	data := slices.Clone(p.take(size))
	slices.Reverse(data)
	n := new(big.Int).SetBytes(data)
	if len(data) > 0 && data[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(data))))
	}
	return n
}

// collect runs an operation that makes something of values on the stack.
func (p *pickler) collect(op byte) bool {
	switch op {
	case '(':
		p.push(mark{})
	case ']', ')', 0x8f:
		p.push(&pickled{list: []any{}})
	case '}':
		p.push(&pickled{isMap: true, dict: object{}})
	case 'l', 't', 0x91:
		p.push(&pickled{list: p.marked()})
	case 0x85, 0x86, 0x87: // a tuple of one to three
		all := make([]any, op-0x84)
		for i := range all {
			all[len(all)-1-i] = p.pop()
		}
		p.push(&pickled{list: all})
	case 'a':
		v := p.pop()
		p.extend([]any{v})
	case 'e', 0x90:
		p.extend(p.marked())
	case 's':
		value := p.pop()
		p.set([]any{p.pop(), value})
	case 'u':
		p.set(p.marked())
	case '0':
		p.pop()
	case 'c':
		p.push(p.line() + "." + p.line())
	case 0x93:
		name := p.pop()
		p.push(textOf(p.pop()) + "." + textOf(name))
	case 'R', 0x81: // a call of a function or class
		args, _ := p.pop().(*pickled)
		class := textOf(p.pop())
		if args == nil || class == "" {
			return false
		}
		p.push(&pickled{class: class, list: args.list})
	case 0x92:
		p.pop() // named arguments
		return p.collect(0x81)
	case 'b':
		state := p.pop() // most have a dictionary of their attributes
		p.top().state = state
	default:
		return false
	}
	return true
}

func (p *pickler) extend(all []any) {
	top := p.top()
	top.list = append(top.list, all...)
}

func (p *pickler) set(pairs []any) {
	top := p.top()
	for i := 0; i+1 < len(pairs); i += 2 {
		top.dict = append(top.dict, field{pairs[i], pairs[i+1]})
	}
}

func (p *pickler) line() string { return p.until('\n') }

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
