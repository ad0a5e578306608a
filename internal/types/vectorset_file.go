package types

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/graph"
	"vermilion/internal/storage/object"
)

// VectorSetVersion is that of the form that vector sets have in files:
//
//	dimensions | elements | code, links << 8 | flags | [From, matrix of the reduction]
//	name | [attributes] | vector | how many numbers follow | ID | level, version << 24 |
//	    for each level, from 0 on: links | room for links | IDs of the neighbours | [the farthest of them] |
//	    norm, scale << 32
//	name ...
//
// The farthest neighbours are there in version 1 of an element only. This server writes version 0: Redis finds them out
// then when it loads the file.
const VectorSetVersion = 0

const (
	withReduction  = 1 << 0 // flags
	withAttributes = 1 << 1

	mostDimensions = 1 << 16
	mostLinks      = 4096
	mostLevels     = 17
	mostNumbers    = 2 + mostLevels*(3+4*mostLinks) + 1 // of an element
)

// vectorForm is what a vector set is like, apart from its elements.
type vectorForm struct {
	graph.Options
	reduction  *Reduction
	elements   int
	attributes bool // some elements have attributes
}

func (s VectorSet) form() vectorForm {
	return vectorForm{s.graph.Options(), s.reduction, s.Len(), s.attributes != 0}
}

// saveHead writes what comes before the elements.
func (f *vectorForm) saveHead(to object.Writer) {
	to.Uint(uint64(f.Dim))
	to.Uint(uint64(f.elements))
	to.Uint(uint64(f.Code) | uint64(f.Links)<<8)
	flags := uint64(0)
	if f.reduction != nil {
		flags |= withReduction
	}
	if f.attributes {
		flags |= withAttributes
	}
	to.Uint(flags)
	if f.reduction != nil {
		to.Uint(uint64(f.reduction.From))
		to.Text(f.reduction.file())
	}
}

func (f *vectorForm) saveElement(to object.Writer, name, attributes []byte, n *graph.Saved) {
	to.Text(name)
	if f.attributes {
		to.Text(attributes)
	}
	to.Text(n.Vector)
	params := 3 + 2*len(n.Links)
	for _, links := range n.Links {
		params += len(links)
	}
	to.Uint(uint64(params))
	to.Uint(n.ID)
	to.Uint(uint64(len(n.Links) - 1))
	room := 2 * f.Links
	for _, links := range n.Links {
		to.Uint(uint64(len(links)))
		to.Uint(uint64(max(room, len(links))))
		for _, id := range links {
			to.Uint(id)
		}
		room = f.Links
	}
	to.Uint(uint64(math.Float32bits(n.Norm)) | uint64(math.Float32bits(n.Scale))<<32)
}

func visitVectorSet(a *arena.Arena, e entry.Entry, v Visitor) {
	s := VectorSetOf(a, e)
	v.Object(entry.VectorSet, func(to object.Writer) {
		form, frozen := s.form(), s.graph.Freeze()
		defer frozen.Close()
		form.saveHead(to)
		for n := (graph.Saved{}); frozen.Next(&n); {
			name, attributes, _ := s.Element(graph.Node(n.ID))
			form.saveElement(to, name, attributes, &n)
		}
	})
}

// TempVectorSet is a vector set that is read from a file.
type TempVectorSet struct{ tempEntry }

var errVectorForm = errors.New("a vector set with parameters out of range")

// LoadVectorSet reads a vector set, of which it trusts nothing, into the arena a. room is called before size more bytes
// are needed there. The value is to be taken or freed.
func LoadVectorSet(a *arena.Arena, from object.Reader, room func(size int) error) (t TempVectorSet, err error) {
	f, err := loadVectorForm(from)
	if err != nil {
		return t, err
	}
	load := graph.Load(f.Options, f.elements)
	defer load.Close()
	t = TempVectorSet{newTempEntry(a, entry.VectorSet, entry.Own, newVectorRoot(a, &vectors{reduction: f.reduction}))}
	s := VectorSetOf(a, t.at)
	l := elementLoader{vectorForm: f, from: from, into: s, nodes: load, room: room}
	for range f.elements {
		if err = l.element(); err != nil {
			break
		}
	}
	var g *graph.Graph
	if err == nil {
		g, err = load.Graph()
	}
	if err != nil {
		t.Free()
		return t, err
	}
	s.graph = share(g)
	for n := range f.elements {
		s.levels[g.Level(graph.Node(n+1))]++
	}
	s.charge(a)
	return t, nil
}

func loadVectorForm(from object.Reader) (f vectorForm, err error) {
	var n [4]uint64
	for i := range n {
		if n[i], err = from.Uint(); err != nil {
			return f, err
		}
	}
	f.Dim, f.elements, f.attributes = int(uint32(n[0])), int(n[1]), n[3]&withAttributes != 0
	f.Code, f.Links = graph.Code(n[2]), int(n[2]>>8&0xFFFF)
	if f.Links == 0 {
		f.Links = 16 // files of the first version of Redis with vector sets
	}
	if f.Dim < 1 || f.Dim > mostDimensions || f.Code > graph.BIN || f.Links > mostLinks ||
		f.elements < 1 || n[1] > math.MaxUint32 {
		return f, errVectorForm
	}
	if n[3]&withReduction == 0 {
		return f, nil
	}
	input, err := from.Uint()
	if err != nil {
		return f, err
	}
	if input < 1 || input > mostDimensions || input*uint64(f.Dim) > MostReduced {
		return f, errVectorForm
	}
	matrix, err := from.Text()
	if err != nil {
		return f, err
	}
	if len(matrix) != 4*int(input)*f.Dim {
		return f, errVectorForm
	}
	f.reduction = &Reduction{From: int(input), To: f.Dim}
	f.reduction.setFile(matrix)
	return f, nil
}

// elementLoader reads the elements of a vector set.
type elementLoader struct {
	vectorForm
	from  object.Reader
	into  VectorSet
	nodes *graph.Loader
	room  func(size int) error

	// Of the last element; the next one uses their memory again.
	name, attribute []byte
	numbers         []uint64
	node            graph.Saved // its links are slices of numbers
}

// element reads an element into the set, and its node into the graph.
func (l *elementLoader) element() (err error) {
	if l.name, err = l.text(l.name); err != nil {
		return err
	}
	if arena.CanPeek { // the name's bucket arrives while the rest is read
		prefetch.Line(l.into.table().BucketLine(l.into.a, hashField(l.name)))
	}
	if l.attributes {
		if l.attribute, err = l.text(l.attribute); err != nil {
			return err
		}
	}
	if err := l.room(len(l.name) + len(l.attribute)); err != nil {
		return err
	}
	if l.node.Vector, err = l.text(l.node.Vector); err != nil {
		return err
	}
	if err := l.readNumbers(); err != nil {
		return err
	}
	if err := l.parseNode(l.numbers); err != nil {
		return err
	}
	node, err := l.nodes.Add(&l.node)
	if err != nil {
		return err
	}
	if _, twice := l.into.find(l.name); twice {
		return fmt.Errorf("element %.100q is there twice", l.name)
	}
	l.into.insert(l.name, l.attribute, node)
	return nil
}

// text reads a text into the memory of old.
func (l *elementLoader) text(old []byte) ([]byte, error) {
	text, err := l.from.Text()
	return append(old[:0], text...), err
}

// readNumbers reads the numbers of a node, and how many they are.
func (l *elementLoader) readNumbers() error {
	count, err := l.from.Uint()
	if err != nil {
		return err
	}
	if count > mostNumbers {
		return errVectorForm
	}
	l.numbers = slices.Grow(l.numbers[:0], int(count))[:count]
	for i := range l.numbers {
		if l.numbers[i], err = l.from.Uint(); err != nil {
			return err
		}
	}
	return nil
}

var errFewNumbers = errors.New("an element of a vector set with too few parameters")

// parseNode fills in what the numbers say of the node. It passes over those behind the ones that it knows.
func (l *elementLoader) parseNode(numbers []uint64) error {
	if len(numbers) < 2 {
		return errFewNumbers
	}
	n := &l.node
	n.ID, n.Links = numbers[0], n.Links[:0]
	levels, version := numbers[1]&0xFF+1, numbers[1]>>24&0xFF
	if version > 1 {
		return fmt.Errorf("an element of a vector set in version %d", version)
	}
	numbers = numbers[2:]
	room := 3 * l.Links // Redis lets a node have some more links than others
	for range levels {
		if len(numbers) < 2 {
			return errFewNumbers
		}
		count, most := numbers[0], numbers[1]
		if count > most || most > uint64(room) {
			return errVectorForm
		}
		end := 2 + count + version // version 1 has the farthest neighbour
		if uint64(len(numbers)) < end {
			return errFewNumbers
		}
		n.Links = append(n.Links, numbers[2:2+count])
		numbers, room = numbers[end:], 2*l.Links
	}
	if len(numbers) == 0 {
		return errFewNumbers
	}
	n.Norm, n.Scale = math.Float32frombits(uint32(numbers[0])), math.Float32frombits(uint32(numbers[0]>>32))
	return nil
}
