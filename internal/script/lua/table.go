package lua

import (
	"math/bits"
	"unsafe"
)

// A Table maps values to values. As in PUC-Rio's Lua it has two parts, and they grow by its rules, so that # and the
// order of next are the same:
//
//	array   the values of 1, 2, ... len(array)
//	nodes   all others, by hash: collisions are chained through free nodes, which are taken from the end
//
// When no node is free, both parts are sized anew: the array gets the largest power of two of which more than half is
// in use.
type Table struct {
	array    []Value
	nodes    []node // as many as a power of two, or none
	meta     *Table
	state    *State // which counts the memory; nil: it is not counted
	free     int32  // all nodes from here on were used at some time
	seen     uint32 // see walk
	absent   uint8  // events that the table, as a metatable, does not have, by bit; see metatable.go
	readonly bool
}

// node is a field of a table. One whose value is nil keeps its key, so that next finds the way from there.
type node struct {
	key, val Value
	hash     uint32 // of a key that is a string
	next     int32  // 1 + the index of the next node of the chain; 0: none
}

const (
	maxArrayBits = 26
	valueBytes   = int(unsafe.Sizeof(Value{}))
	nodeBytes    = int(unsafe.Sizeof(node{}))
	tableBytes   = int(unsafe.Sizeof(Table{}))
)

// noRegion is the region of tables whose memory is not counted.
var noRegion region

// NewTable returns a table with room for so many elements and other fields, whose memory is not counted.
func NewTable(elements, fields int) *Table { return noRegion.makeTable(elements, fields) }

// region is where the table takes its memory from.
func (t *Table) region() *region {
	if t.state == nil {
		return &noRegion
	}
	return &t.state.region
}

// setNodes gives the table nodes that were never used.
func (t *Table) setNodes(nodes []node) { t.nodes, t.free = nodes, int32(len(nodes)) }

// ceilLog2 is the least power of two that is no less than n, which is positive.
func ceilLog2(n int) int { return bits.Len(uint(n - 1)) }

// hashText is the hash of a text in Redis's Lua, which decides about the order of next.
func hashText(s string) uint32 {
	h := uint32(len(s))
	step := len(s)>>12 + 1 // of long keys only some bytes count
	for i := len(s); i >= step; i -= step {
		h ^= h<<5 + h>>2 + uint32(s[i-1])
	}
	return h
}

// place is the index of the node where a key belongs. There are nodes.
func (t *Table) place(key Value, hash uint32) int {
	n := uint32(len(t.nodes))
	switch {
	case key.isNumber():
		if key.float() == 0 { // and minus zero
			return 0
		}
		return int((uint32(key.n) + uint32(key.n>>32)) % ((n - 1) | 1))
	case key.isString():
		return int(hash & (n - 1))
	case key == Null:
		return 0
	case key.n&^lengths == tagBoolean:
		return int(uint32(key.n&1) & (n - 1))
	}
	return int(uint32(uintptr(key.p)) % ((n - 1) | 1))
}

// hashOf is what place and find need beside a key.
func hashOf(key Value) uint32 {
	if key.isString() {
		return hashText(key.text())
	}
	return 0
}

// arrayIndex is the index of a key in an array of any length, or -1.
func arrayIndex(key Value) int {
	if key.isNumber() {
		f := key.float()
		if i := int(f); float64(i) == f && i > 0 {
			return i - 1
		}
	}
	return -1
}

// textAt is the value of a key that is a string, or nil.
func (t *Table) textAt(key Value, hash uint32) Value {
	if len(t.nodes) == 0 {
		return Value{}
	}
	n := &t.nodes[int(hash)&(len(t.nodes)-1)]
	for {
		if n.hash == hash && n.key.n == key.n && (n.key.p == key.p || n.key.text() == key.text()) {
			return n.val
		}
		if n.next == 0 {
			return Value{}
		}
		n = &t.nodes[n.next-1]
	}
}

// find returns where the value of a key lies, or nil if the table has no such key.
func (t *Table) find(key Value, hash uint32) *Value {
	if i := arrayIndex(key); uint(i) < uint(len(t.array)) {
		return &t.array[i]
	}
	if i := t.findNode(key, hash); i >= 0 {
		return &t.nodes[i].val
	}
	return nil
}

// findNode is the index of a key's node, or -1.
func (t *Table) findNode(key Value, hash uint32) int {
	if len(t.nodes) == 0 || key.p == nil {
		return -1
	}
	for i := t.place(key, hash); ; i = int(t.nodes[i].next) - 1 {
		n := &t.nodes[i]
		if n.key == key || Equal(n.key, key) {
			return i
		}
		if n.next == 0 {
			return -1
		}
	}
}

// Get returns the value of a key, or nil.
func (t *Table) Get(key Value) Value {
	if key.isString() {
		return t.textAt(key, hashText(key.text()))
	}
	if v := t.find(key, 0); v != nil {
		return *v
	}
	return Value{}
}

// Field is Get of a text.
func (t *Table) Field(name string) Value { return t.textAt(String(name), hashText(name)) }

// Index is Get of an integer.
func (t *Table) Index(i int) Value {
	if uint(i-1) < uint(len(t.array)) {
		return t.array[i-1]
	}
	if len(t.nodes) == 0 {
		return Value{}
	}
	return t.Get(Number(float64(i)))
}

// Set gives a key a value. The key must neither be nil nor NaN.
func (t *Table) Set(key, v Value) {
	hash := hashOf(key)
	t.absent = 0
	if at := t.find(key, hash); at != nil {
		*at = v
		return
	}
	*t.insert(key, hash) = v
}

// SetField is Set of a text.
func (t *Table) SetField(name string, v Value) { t.Set(String(name), v) }

// SetIndex is Set of an integer.
func (t *Table) SetIndex(i int, v Value) {
	if uint(i-1) < uint(len(t.array)) {
		t.array[i-1] = v
		return
	}
	t.Set(Number(float64(i)), v)
}

// insert makes room for a key that the table does not have, and returns where its value goes.
func (t *Table) insert(key Value, hash uint32) *Value {
	if len(t.nodes) == 0 {
		return t.grow(key, hash)
	}
	at := t.place(key, hash)
	home := &t.nodes[at]
	if home.val.p != nil {
		empty := t.freeNode()
		if empty < 0 {
			return t.grow(key, hash)
		}
		if other := t.place(home.key, home.hash); other != at {
			// The node belongs to another chain: it moves, and the key gets its place.
			for int(t.nodes[other].next)-1 != at {
				other = int(t.nodes[other].next) - 1
			}
			t.nodes[other].next = int32(empty + 1)
			t.nodes[empty] = *home
			home.next = 0
		} else {
			t.nodes[empty].next = home.next
			home.next = int32(empty + 1)
			home = &t.nodes[empty]
		}
	}
	home.key, home.hash, home.val = key, hash, Value{}
	return &home.val
}

// freeNode is the index of a node that never had a key, or -1.
func (t *Table) freeNode() int {
	for t.free > 0 {
		t.free--
		if t.nodes[t.free].key.p == nil {
			return int(t.free)
		}
	}
	return -1
}

// counts has how many keys there are between 2^(i-1) and 2^i.
type counts [maxArrayBits + 1]int

func (c *counts) add(key Value) (isIndex bool) {
	i := arrayIndex(key)
	if i < 0 || i >= 1<<maxArrayBits {
		return false
	}
	c[ceilLog2(i+1)]++
	return true
}

// grow sizes both parts anew so that they take another key, and inserts it.
func (t *Table) grow(key Value, hash uint32) *Value {
	all, numbers := 1, key.isNumber() || len(t.array) > 0
	for i := range t.nodes {
		if t.nodes[i].val.p != nil {
			all++
			numbers = numbers || t.nodes[i].key.isNumber()
		}
	}
	if !numbers { // as most tables with names
		t.resize(0, all)
		return t.insert(key, hash)
	}
	var c counts
	indexes := t.countArray(&c)
	all += indexes
	for i := range t.nodes {
		if t.nodes[i].val.p != nil && c.add(t.nodes[i].key) {
			indexes++
		}
	}
	if c.add(key) {
		indexes++
	}
	size, within := arraySize(&c, indexes)
	t.resize(size, all-within)
	if i := arrayIndex(key); uint(i) < uint(len(t.array)) {
		return &t.array[i]
	}
	return t.insert(key, hash)
}

func (t *Table) countArray(c *counts) (n int) {
	i := 0
	for power := 0; power <= maxArrayBits && i < len(t.array); power++ {
		for end := min(1<<power, len(t.array)); i < end; i++ {
			if t.array[i].p != nil {
				c[power]++
				n++
			}
		}
	}
	return n
}

// arraySize is the largest power of two so that more than half of the indexes up to it are in use, and how many that
// are.
func arraySize(c *counts, indexes int) (size, within int) {
	sum := 0
	for i, power := 0, 1; power/2 < indexes; i, power = i+1, power*2 {
		if c[i] > 0 {
			sum += c[i]
			if sum > power/2 {
				size, within = power, sum
			}
		}
		if sum == indexes {
			break
		}
	}
	return size, within
}

// resize gives the parts new sizes and moves what is in them.
func (t *Table) resize(elements, fields int) {
	if t.state != nil {
		t.state.charge(elements*valueBytes + fields*nodeBytes)
	}
	old, oldNodes := t.array, t.nodes
	if elements != len(old) {
		t.array = t.region().makeValues(elements)
		copy(t.array, old)
	}
	t.setNodes(nil)
	if fields > 0 {
		t.setNodes(t.region().makeNodes(1 << ceilLog2(fields)))
	}
	for i := elements; i < len(old); i++ {
		if old[i].p != nil {
			t.SetIndex(i+1, old[i])
		}
	}
	for i := len(oldNodes) - 1; i >= 0; i-- {
		n := &oldNodes[i]
		if n.val.p == nil {
			continue
		}
		if i := arrayIndex(n.key); uint(i) < uint(len(t.array)) {
			t.array[i] = n.val
		} else {
			*t.insert(n.key, n.hash) = n.val
		}
	}
	t.region().freeNodes(oldNodes)
}

// reserve makes the array at least so long.
func (t *Table) reserve(elements int) {
	if elements > len(t.array) {
		t.resize(elements, len(t.nodes))
	}
}

// Len is #t: an index n so that t[n] is not nil and t[n+1] is, or 0.
func (t *Table) Len() int {
	n := len(t.array)
	if n > 0 && t.array[n-1].p == nil {
		present, absent := 0, n
		for absent-present > 1 {
			if m := (present + absent) / 2; t.array[m-1].p == nil {
				absent = m
			} else {
				present = m
			}
		}
		return present
	}
	if len(t.nodes) == 0 {
		return n
	}
	present, absent := n, n+1
	for t.Index(absent).p != nil {
		present = absent
		absent *= 2
		if absent > 1<<31-3 { // the table was made so that a binary search fails
			n = 1
			for t.Index(n).p != nil {
				n++
			}
			return n - 1
		}
	}
	for absent-present > 1 {
		if m := (present + absent) / 2; t.Index(m).p == nil {
			absent = m
		} else {
			present = m
		}
	}
	return present
}

// Next returns the key behind the given one, and its value; the first if it is nil, and nil behind the last. ok is
// false if the table has no such key.
func (t *Table) Next(key Value) (k, v Value, ok bool) {
	i := 0
	if key.p != nil {
		i = arrayIndex(key) + 1
		if uint(i-1) >= uint(len(t.array)) {
			i = t.findNode(key, hashOf(key))
			if i < 0 {
				return Value{}, Value{}, false
			}
			i += len(t.array) + 1
		}
	}
	k, v = t.from(i)
	return k, v, true
}

// from is the first field that is no nil, the array's elements being numbered from 0 and the nodes behind them.
func (t *Table) from(i int) (k, v Value) {
	for ; i < len(t.array); i++ {
		if t.array[i].p != nil {
			return Number(float64(i + 1)), t.array[i]
		}
	}
	for i -= len(t.array); i < len(t.nodes); i++ {
		if t.nodes[i].val.p != nil {
			return t.nodes[i].key, t.nodes[i].val
		}
	}
	return Value{}, Value{}
}

// All yields the fields in the order of Next. The table must not get new fields meanwhile.
func (t *Table) All(yield func(k, v Value) bool) {
	for i := range t.array {
		if t.array[i].p != nil && !yield(Number(float64(i+1)), t.array[i]) {
			return
		}
	}
	for i := range t.nodes {
		if t.nodes[i].val.p != nil && !yield(t.nodes[i].key, t.nodes[i].val) {
			return
		}
	}
}

// Seal makes the table unchangeable for Lua's code.
func (t *Table) Seal() { t.readonly = true }

// Readonly says whether the table was sealed.
func (t *Table) Readonly() bool { return t.readonly }

// Metatable returns the metatable, or nil.
func (t *Table) Metatable() *Table { return t.meta }

// SetMetatable gives the table a metatable, or takes it away.
func (t *Table) SetMetatable(meta *Table) { t.meta = meta }

// HasFields says whether the table has, or had, keys outside its array.
func (t *Table) HasFields() bool { return len(t.nodes) > 0 }
